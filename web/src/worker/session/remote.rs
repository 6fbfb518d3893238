//! The node answers the page while the tab lacks the log.
//!
//! This has no network: the shell makes the [`Inquiry`]s, and passes on what becomes of them.

mod requests;

use std::collections::BTreeMap;

use everview_core::{Position, Timestamp};
use everview_protocol::inquiry::question::{Finding, LogHead, Playhead, Question};
use everview_protocol::session::{Condition, ConnectionState, Reply, Request, SessionState};

use super::Session;

/// The minimum and the maximum interval between two polls of the head, in milliseconds.
const POLL_INTERVAL_MS: (i64, i64) = (200, 3_000);

/// The backoff after a poll has failed.
const RETRY_MS: i64 = 400;

/// The time after which a node that has not sent its head counts as silent. It responds within one
/// second.
const SILENT_MS: i64 = 3_000;

/// The poll interval is this many times the slowest response, since each new head makes the page
/// ask again.
const POLL_INTERVAL_FACTOR: i64 = 4;

/// A question on its way to a node.
pub(in crate::worker) struct Inquiry {
    pub(in crate::worker) number: u64,
    pub(in crate::worker) node: String,
    pub(in crate::worker) question: Question,
    /// The position of the views; none for the latest.
    pub(in crate::worker) at: Option<u64>,
}

/// The reason why an inquiry has failed.
#[derive(Debug, thiserror::Error)]
pub(in crate::worker) enum InquiryError {
    /// It may succeed later, or at another node.
    #[error("{0}")]
    Lost(String),
    /// The node wants a login, or another one.
    #[error("{0}")]
    Locked(String),
    #[error("{0}")]
    Refused(String),
}

/// The tab's knowledge of a log that it lacks.
pub(super) struct RemoteLog {
    pub(super) head: LogHead,
    /// The playhead, unless it is at the head.
    past: Option<Playhead>,
    /// The position to which the playhead moves or has moved; none if it follows the head.
    pub(super) wanted: Option<u64>,
    /// The node that answers, and the one that is asked for its head next.
    node: String,
    next: String,
    last_received: Timestamp,
    problem: Option<String>,
    /// The question for the head that is under way, with its time.
    polling: Option<(u64, Timestamp)>,
    due: Timestamp,
    slowest_ms: i64,
    pending: BTreeMap<u64, PendingInquiry>,
    /// The requests that wait for the log.
    deferred: Vec<(u32, Request)>,
    /// The times of the events that are played next, by their positions.
    times: BTreeMap<u64, Option<i64>>,
}

/// An inquiry that waits for its response.
struct PendingInquiry {
    question: Question,
    at: Option<u64>,
    purpose: InquiryPurpose,
    is_lost: bool,
}

/// The purpose of an inquiry, which decides where its result goes.
enum InquiryPurpose {
    Page(u32, Request),
    /// A move of the playhead, and the reply once it is there.
    Move(Option<(u32, Reply)>),
    Search,
    /// The request of the replay screen for what an event did.
    Changes(u32),
}

impl RemoteLog {
    pub(super) fn new(node: String, mut head: LogHead, now: Timestamp) -> Self {
        Self {
            problem: head.problem.take(),
            head,
            past: None,
            wanted: None,
            next: node.clone(),
            node,
            last_received: now,
            polling: None,
            due: now,
            slowest_ms: 0,
            pending: BTreeMap::new(),
            deferred: Vec::new(),
            times: BTreeMap::new(),
        }
    }

    /// Goes on from what the page shows, until the node has answered.
    pub(super) fn after(shown: &SessionState, state: &ConnectionState, now: Timestamp) -> Self {
        let digest = shown.digest.clone();
        let views = shown.views.clone();
        let playhead = Playhead { position: shown.head, digest, views, ..Playhead::default() };
        let past = Playhead { position: shown.position, ..playhead.clone() };
        let types = shown.types.clone();
        let node = state.node.clone();
        let head = LogHead { playhead, types, node, ..LogHead::default() };
        let past = (!shown.is_following).then_some(past);
        let wanted = past.as_ref().map(|past| past.position);
        Self { past, wanted, ..Self::new(state.url.clone(), head, now) }
    }

    pub(super) const fn end(&self) -> Position {
        Position::new(self.head.playhead.position)
    }

    pub(super) fn playhead(&self) -> &Playhead {
        self.past.as_ref().unwrap_or(&self.head.playhead)
    }

    pub(super) const fn is_following(&self) -> bool {
        self.past.is_none()
    }

    /// Returns true if the key or token opens only some views.
    pub(super) const fn is_limited(&self) -> bool {
        self.head.node.is_none()
    }

    pub(super) fn node(&self) -> &str {
        &self.node
    }

    /// Returns the condition, the time at which the node was last heard, and the problem.
    pub(super) fn health(&self, now: Timestamp) -> (Condition, Timestamp, Option<String>) {
        let is_silent = self.polling.is_some_and(|(_, since)| SILENT_MS < now.millis_since(since));
        let condition = match &self.problem {
            Some(_) => Condition::Reconnecting,
            None if is_silent => Condition::Silent,
            None => Condition::Live,
        };
        (condition, self.last_received, self.problem.clone())
    }

    fn lineage(&self) -> Option<&str> {
        self.head.node.as_ref().map(|node| &*node.lineage)
    }
}

impl Session {
    /// Returns the questions for the shell since the last call.
    pub(in crate::worker) fn take_inquiries(&mut self) -> Vec<Inquiry> {
        std::mem::take(&mut self.inquiries.1)
    }

    fn inquire(&mut self, node: String, question: Question, at: Option<u64>) -> u64 {
        self.inquiries.0 += 1;
        let number = self.inquiries.0;
        self.inquiries.1.push(Inquiry { number, node, question, at });
        number
    }

    fn ask(&mut self, question: Question, at: Option<u64>, purpose: InquiryPurpose) {
        let Some(node) = self.mode.remote().map(|remote| remote.node.clone()) else { return };
        let number = self.inquire(node, question.clone(), at);
        if let Some(remote) = self.mode.remote_mut() {
            remote.pending.insert(number, PendingInquiry { question, at, purpose, is_lost: false });
        }
    }

    /// Asks for the head when its time has come, and goes on with the search of the list.
    pub(super) fn poll_node(&mut self, now: Timestamp) {
        self.search_remotely();
        let Some(remote) = self.mode.remote().filter(|it| it.polling.is_none() && it.due <= now)
        else {
            return;
        };
        let after = remote.problem.is_none().then(|| remote.end().get());
        let number = self.inquire(remote.next.clone(), Question::Head { after }, None);
        if let Some(remote) = self.mode.remote_mut() {
            remote.polling = Some((number, now));
        }
    }

    /// Handles the end of an inquiry, which took some milliseconds.
    pub(in crate::worker) fn receive_finding(
        &mut self,
        number: u64,
        found: Result<Finding, InquiryError>,
        now: Timestamp,
        took_ms: i64,
    ) {
        let Some(remote) = self.mode.remote_mut() else { return };
        if remote.polling.take_if(|(polled, _)| *polled == number).is_some() {
            return match found {
                Ok(Finding::Head(head)) => self.receive_head(*head, now),
                Ok(_) => self.lose_node("its answer is not understood".into(), now),
                Err(error) => self.lose_node(error.to_string(), now),
            };
        }
        if let Err(InquiryError::Lost(_) | InquiryError::Locked(_)) = found {
            remote.pending.entry(number).and_modify(|pending| pending.is_lost = true);
        } else if let Some(PendingInquiry { question, at, purpose, .. }) =
            remote.pending.remove(&number)
        {
            if at.is_none() && matches!(purpose, InquiryPurpose::Page(..)) {
                remote.slowest_ms = remote.slowest_ms.max(took_ms);
            }
            self.use_finding(&question, at, purpose, found);
        }
    }

    fn receive_head(&mut self, mut head: LogHead, now: Timestamp) {
        let Some(remote) = self.mode.remote_mut() else { return };
        if let Some(problem) = head.problem.take() {
            return self.lose_node(problem, now);
        }
        let is_back = remote.problem.take().is_some();
        let pause = (POLL_INTERVAL_FACTOR * std::mem::take(&mut remote.slowest_ms))
            .clamp(POLL_INTERVAL_MS.0, POLL_INTERVAL_MS.1);
        remote.last_received = now;
        remote.due = now.plus_millis(pause);
        remote.node.clone_from(&remote.next);
        head.definitions = head.definitions.or_else(|| remote.head.definitions.clone());
        let lineage = remote.lineage().map(str::to_owned);
        let before = std::mem::replace(&mut remote.head, head);
        let old = &before.playhead;
        let new = &remote.head.playhead;
        let is_rewound = lineage.as_deref() != remote.lineage() || new.position < old.position;
        let has_other_views = before.definitions != remote.head.definitions
            || new.position == old.position && new.views != old.views;
        let wanted = remote.wanted;
        let end = remote.end().get();
        // A node that hangs never completes its responses.
        let lost: Vec<_> = remote.pending.extract_if(.., |_, it| is_back || it.is_lost).collect();
        for (_, PendingInquiry { question, at, purpose, .. }) in lost {
            self.ask(question, at, purpose);
        }
        if is_rewound {
            self.rewinds += 1;
            self.list.restart();
        }
        if is_rewound || has_other_views {
            self.generation += 1;
            if let Some(position) = wanted {
                self.move_remotely(position.min(end), None);
            }
        }
    }

    /// Notes that the node that was asked has no current head, and turns to the next one.
    fn lose_node(&mut self, problem: String, now: Timestamp) {
        let nodes = self.mode.server().map_or_default(|it| it.nodes().to_vec());
        let Some(remote) = self.mode.remote_mut() else { return };
        if remote.next == remote.node || remote.problem.is_none() {
            remote.problem = Some(problem);
        }
        remote.due = now.plus_millis(RETRY_MS);
        let after = nodes.iter().position(|node| *node == remote.next).map_or(0, |at| at + 1);
        if let Some(next) = nodes.get(after).or(nodes.first()) {
            remote.next.clone_from(next);
        }
    }

    /// Lets the engine answer from now on, at the same position, and gives it the open requests.
    pub(super) fn take_over(&mut self) {
        let Some(RemoteLog { wanted, pending, deferred, .. }) = self.mode.take_remote() else {
            return;
        };
        let engine = self.fork_set.root_mut();
        engine.seek(wanted.map_or(engine.head(), Position::new));
        self.is_following = wanted.is_none();
        self.previous = None;
        // Some results of the node were bounded.
        self.generation += 1;
        self.diff.clear();
        self.handle_open_requests(pending, deferred);
    }

    /// Ends the open requests, since another log was opened.
    pub(super) fn leave_node(&mut self) {
        if let Some(RemoteLog { pending, deferred, .. }) = self.mode.take_remote() {
            let mut asked: Vec<u32> = deferred.into_iter().map(|(id, _)| id).collect();
            for PendingInquiry { purpose, .. } in pending.into_values() {
                match purpose {
                    InquiryPurpose::Page(id, _) | InquiryPurpose::Move(Some((id, _))) => {
                        asked.push(id);
                    }
                    InquiryPurpose::Changes(id) => {
                        self.reply(id, Reply::Changes(Ok(None)));
                    }
                    InquiryPurpose::Move(None) | InquiryPurpose::Search => {}
                }
            }
            for id in asked {
                self.reply(id, Reply::Impossible("another log was opened".into()));
            }
        }
    }

    /// Handles the requests again that wait for the log, since it will not come.
    pub(super) fn end_deferring(&mut self) {
        let deferred = self.mode.remote_mut().map(|remote| std::mem::take(&mut remote.deferred));
        self.handle_open_requests(BTreeMap::new(), deferred.unwrap_or_default());
    }

    fn handle_open_requests(
        &mut self,
        pending: BTreeMap<u64, PendingInquiry>,
        deferred: Vec<(u32, Request)>,
    ) {
        for PendingInquiry { purpose, .. } in pending.into_values() {
            match purpose {
                InquiryPurpose::Page(id, request) => self.handle(id, request),
                InquiryPurpose::Move(Some((id, reply))) => self.reply(id, reply),
                InquiryPurpose::Changes(id) => self.reply_with_changes(id),
                InquiryPurpose::Move(None) | InquiryPurpose::Search => {}
            }
        }
        for (id, request) in deferred {
            self.handle(id, request);
        }
    }
}
