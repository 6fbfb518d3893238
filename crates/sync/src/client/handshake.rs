//! The handshake before the first event: probes a URL, discovers the nodes and reads their definitions.

use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use everview_core::Position;
use everview_core::json::Json;

use super::pending_request::{RESPONSE_TIMEOUT_MS, RequestFailure, RequestPurpose, text_at};
use super::url::UrlError;
use super::{AnswerHead, Client, ClientError, ClientOutput, Phase, Signal, url};
use crate::wire::{Decoder, Frame};

/// A client that is not ready gives up after so many failures, and so many milliseconds without another event.
const GIVE_UP_FAILURES: usize = 3;
const GIVE_UP_MS: i64 = 15_000;

/// The maximum backoff before a node is asked again, and before another server is.
const MAX_NODE_BACKOFF_MS: i64 = 1_000;
const MAX_OTHER_BACKOFF_MS: i64 = 10_000;

/// The time for which a program waits for the first message of what may be a node of the first
/// release, which has no header of its own. A later message is still recognised.
const INTRODUCTION_MS: i64 = 2_000;

/// The maximum number of nodes of a cluster.
const MAX_NODES: usize = 255;

/// The state of a client until it is ready, and while it listens to another server.
#[derive(Debug, Default)]
pub(super) struct Handshake {
    pub(super) retries_forever: bool,
    /// True once a node has answered. Before that, the URL is probably wrong.
    pub(super) is_found: bool,
    /// The time of the next attempt, and the earliest one that the server allows.
    due: i64,
    allowed: i64,
    /// The time of the last progress, and the number of failures since.
    pub(super) progress: i64,
    failures: usize,
    /// The most informative failure of the nodes that were asked together, or that of a bare path.
    failure: Option<RequestFailure>,
    /// The position that the engine must reach; none until a node has reported it.
    pub(super) goal: Option<Position>,
    definitions: String,
    commands: String,
    /// Looks for the first message of a node, until it has seen another one.
    introduction: Option<Decoder>,
    /// The time at which another server counts as followed, until `Ready` is reported.
    ready: Option<i64>,
    is_first: bool,
    last_id: String,
    retry_ms: i64,
}

impl Handshake {
    pub(super) fn new(now: i64) -> Self {
        let introduction = Some(Decoder::default());
        Self { due: now, allowed: now, progress: now, introduction, ..Self::default() }
    }

    pub(super) fn note_resume(&mut self, id: Option<&str>, retry_ms: Option<i64>) {
        if let Some(id) = id {
            self.last_id = id.into();
        }
        self.retry_ms = retry_ms.unwrap_or(self.retry_ms).clamp(0, i32::MAX.into());
    }

    pub(super) const fn note_progress(&mut self, now: i64) {
        self.progress = now;
        self.failures = 0;
    }
}

impl Client {
    /// Takes the nodes and the filter from the URLs that the program gave.
    pub(super) fn read_urls(&mut self, is_events: bool) {
        let mut read = || {
            for (index, given) in self.target.addresses.iter().enumerate() {
                let (node, filter) = url::split(given, is_events)?;
                if index > 0 && filter != self.filter {
                    return Err(UrlError::DifferentFilters);
                }
                self.filter = filter;
                add(&mut self.nodes, &node);
            }
            self.nodes.first().map(drop).ok_or(UrlError::Missing)
        };
        if let Err(error) = read() {
            self.fail(ClientError::new("argument-invalid", error.to_string()));
        }
    }

    /// Makes the next attempt when its time has come.
    pub(super) fn open(&mut self) {
        if self.phase == Phase::Listening && self.handshake.ready.is_some_and(|at| self.is_due(at))
        {
            self.handshake.ready = None;
            self.outputs.push_back(ClientOutput::Ready { is_node: false });
        }
        let is_idle = matches!(self.phase, Phase::Probing | Phase::Listening | Phase::Finding)
            && self.in_flight.is_empty();
        if !is_idle || !self.is_due(self.handshake.due) {
            return;
        }
        if self.phase == Phase::Finding {
            return (0..self.nodes.len())
                .for_each(|at| self.get(RequestPurpose::Cluster, at, "/cluster"));
        }
        self.handshake.failure = None;
        let mut headers = vec![("accept", "text/event-stream".into())];
        if !self.handshake.last_id.is_empty() {
            headers.push(("last-event-id", self.handshake.last_id.clone()));
        }
        self.fetch(RequestPurpose::Source, 0, self.name_of(0).into(), headers, None);
    }

    pub(super) fn wake_handshake(&mut self) {
        self.handshake.due = self.handshake.allowed;
        let since = self.now - self.timeouts.response_timeout_ms(RESPONSE_TIMEOUT_MS);
        let is_lost = self.in_flight.iter().all(|one| !one.is_stream && one.alive < since);
        if self.mirror.is_none() && is_lost {
            self.abort(&|_| true);
            self.signal(Signal::Loss);
        }
    }

    /// Handles the beginning of the response at the URL that the program gave.
    pub(super) fn receive_source(&mut self, head: AnswerHead<'_>, is_stream: bool) {
        let is_probing = self.phase == Phase::Probing;
        if head.status == 204 {
            if is_probing || self.handshake.ready.is_some() {
                self.outputs.push_back(ClientOutput::Ready { is_node: false });
            }
            self.signal(Signal::NoContent);
            self.end(None);
        } else if is_stream && head.get("everview-cursor").is_some()
            || head.status == 403 && self.identity.has_slice
        {
            self.recognise(true);
        } else if is_stream {
            if is_probing {
                let may_be_node = self.name_of(0).contains("/events")
                    && head.get("cache-control").is_some_and(|value| value.contains("no-store"));
                self.handshake.ready = Some(self.now + i64::from(may_be_node) * INTRODUCTION_MS);
            }
            if let Some(decoder) = &mut self.handshake.introduction {
                *decoder = Decoder::default();
            }
            self.problem = None;
            self.handshake.is_first = true;
            self.signal(Signal::Stream);
        } else if is_probing && head.status == 200 {
            self.recognise(false);
        }
    }

    /// Returns true if a node may be below the URL that has failed. A proxy that serves `/everview/`
    /// may not know `/everview`, or redirect it to a port that clients cannot reach.
    pub(super) fn may_be_bare_path(&self, failure: &RequestFailure) -> bool {
        let url = self.name_of(0);
        self.phase == Phase::Probing
            && matches!(failure.status, None | Some(404))
            && !url.ends_with('/')
            && !url.contains('?')
    }

    /// Asks for the cluster below the URL. A page would prove nothing, since many servers have one
    /// for every path.
    pub(super) fn probe_below(&mut self, failure: RequestFailure) {
        self.handshake.failure = Some(failure);
        let url = [self.name_of(0), "/cluster"].concat();
        self.fetch(RequestPurpose::Cluster, 0, url, Vec::new(), None);
    }

    /// Handles the response to `probe_below`. Unless it is a node's, the URL's own failure counts.
    pub(super) fn receive_probe(&mut self, response: Json<'_>) {
        let failure = self.handshake.failure.take();
        let refuses_token = text_at(response, "code").as_deref() == Some("identity-unknown");
        if response.get("nodes").is_some() || refuses_token {
            self.recognise(false);
        } else if let Some(failure) = failure {
            self.retry_handshake(failure);
        }
    }

    /// Handles bytes of server-sent events that are not known to be a node's.
    pub(super) fn receive_messages(&mut self, bytes: &[u8]) {
        self.received_at = self.now;
        self.handshake.note_progress(self.now);
        if let Some(decoder) = &mut self.handshake.introduction {
            let mut first = None;
            let is_read = decoder.feed(bytes, &mut |frame| _ = first.get_or_insert(frame)).is_ok();
            if matches!(first, Some(Frame::Continue { .. } | Frame::Rewind { .. })) {
                return self.recognise(true);
            }
            if !is_read || first.is_some() || decoder.has_ignored {
                self.handshake.introduction = None;
                self.handshake.ready = self.handshake.ready.map(|_| self.now);
            }
        }
        let is_first = core::mem::take(&mut self.handshake.is_first);
        self.outputs.push_back(ClientOutput::Messages { is_first });
    }

    fn recognise(&mut self, is_events: bool) {
        self.abort(&|_| true);
        self.handshake.note_progress(self.now);
        self.signal(Signal::Node);
        self.read_urls(is_events);
    }

    /// Returns true if a client can go on although a node refuses this request, as it does to limited keys.
    pub(super) fn can_do_without(&self, purpose: RequestPurpose) -> bool {
        match purpose {
            RequestPurpose::Cluster => self.filter.is_some(),
            RequestPurpose::Definitions => self.target.has_views,
            _ => purpose == RequestPurpose::Commands,
        }
    }

    /// Handles a response of a node before its events are asked for.
    pub(super) fn receive_handshake(
        &mut self,
        purpose: RequestPurpose,
        node: usize,
        text: &str,
        json: Json<'_>,
    ) {
        match purpose {
            RequestPurpose::Cluster => return self.receive_cluster(node, json),
            RequestPurpose::Definitions => self.handshake.definitions = text.into(),
            RequestPurpose::Commands => self.handshake.commands = text.into(),
            // An event that was confirmed before the start is in the node's views.
            _ => self.handshake.goal = Some(position_in(json).unwrap_or_default()),
        }
        if self.in_flight.is_empty() {
            let definitions = core::mem::take(&mut self.handshake.definitions);
            let commands = core::mem::take(&mut self.handshake.commands);
            self.agreement.begin(&definitions, self.node_code);
            self.outputs.push_back(ClientOutput::Opened { definitions, commands });
            self.signal(Signal::Answer);
            self.older_types.requested = self.needed_older_types();
            self.begin_subscription();
        }
    }

    fn receive_cluster(&mut self, node: usize, report: Json<'_>) {
        self.abort(&|_| true);
        self.nodes.swap(0, node);
        add_members(&mut self.nodes, report);
        self.handshake.is_found = true;
        self.handshake.failure = None;
        self.problem = None;
        self.signal(Signal::Answer);
        self.get(RequestPurpose::Definitions, 0, "/definitions");
        if self.filter.is_none() {
            self.get(RequestPurpose::Views, 0, "/views");
        }
        if self.target.lists_commands {
            self.get(RequestPurpose::Commands, 0, "/commands");
        }
    }

    /// Handles a failure before events are asked for, or one with another server.
    pub(super) fn retry_handshake(&mut self, failure: RequestFailure) {
        let earlier = self.handshake.failure.take();
        let failure = earlier.filter(|earlier| earlier.status.is_some()).unwrap_or(failure);
        if self.phase == Phase::Finding && !self.in_flight.is_empty() {
            self.handshake.failure = Some(failure);
            return;
        }
        self.abort(&|_| true);
        let retry_ms = failure.retry_ms.unwrap_or_default();
        let failures = self.handshake.failures;
        if !self.note_failure(failure) {
            return;
        }
        self.signal(Signal::Loss);
        let is_other = self.phase == Phase::Listening;
        let max_ms = if is_other { MAX_OTHER_BACKOFF_MS } else { MAX_NODE_BACKOFF_MS };
        let backoff =
            self.timeouts.backoff_ms(failures, max_ms) + self.timeouts.jitter_ms(retry_ms / 4);
        self.handshake.allowed = self.now + retry_ms;
        self.handshake.due = self.now + retry_ms.max(self.handshake.retry_ms) + backoff;
    }

    /// Notes a failure. Returns false if the client gives up because of it.
    pub(super) fn note_failure(&mut self, failure: RequestFailure) -> bool {
        self.show_stored();
        self.resubscription.is_under_way = false;
        let handshake = &mut self.handshake;
        handshake.failures += 1;
        let retry_ms = failure.retry_ms.unwrap_or_default();
        let is_hopeless = if handshake.is_found || failure.retry_ms.is_some() {
            let is_late = self.now + retry_ms - handshake.progress >= GIVE_UP_MS;
            is_late && (handshake.failures >= GIVE_UP_FAILURES || retry_ms >= GIVE_UP_MS)
        } else {
            true
        };
        let gives_up = match self.phase {
            Phase::Following | Phase::Reloading => false,
            Phase::Listening => failure.is_final(),
            _ => failure.is_final() || is_hopeless && !handshake.retries_forever,
        };
        if gives_up {
            self.fail(failure.error);
        } else {
            self.problem = Some(failure.error.message);
        }
        !gives_up
    }
}

/// Returns the position in a response to `GET /views`.
pub(super) fn position_in(views: Json<'_>) -> Option<Position> {
    views.get("position")?.as_i64()?.try_into().ok().map(Position::new)
}

/// Adds the members in the report of the first node.
pub(super) fn add_members(nodes: &mut Vec<String>, report: Json<'_>) {
    let members = report.get("nodes").into_iter().flat_map(Json::elements);
    let mut addresses = members.map(|member| text_at(member, "address").unwrap_or_default());
    // Behind a balancer, the URLs of the nodes are not those that clients reach.
    if addresses.next().is_some_and(|own| own.trim_end_matches('/') == nodes[0]) {
        addresses.for_each(|address| add(nodes, &address));
    }
}

pub(super) fn add(nodes: &mut Vec<String>, node: &str) {
    let node = node.trim_end_matches('/');
    if !node.is_empty() && nodes.len() < MAX_NODES && !nodes.iter().any(|known| known == node) {
        nodes.push(node.into());
    }
}
