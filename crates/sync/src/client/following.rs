//! The subscription to events. The link chooses the node, and the client the time of each request.

use alloc::vec::Vec;
use alloc::{format, vec};

use everview_core::Timestamp;

use super::pending_request::{PendingRequest, RESPONSE_TIMEOUT_MS, RequestFailure, RequestPurpose};
use super::{Client, ClientOutput, Phase, STALE_MS, Signal};
use crate::wire::block::ACCEPT_BLOCKS;
use crate::wire::{ACCEPT_PIECES, Link, LinkInput, Mirror, Request, SliceProof};

/// The followers of a lost node spread their next requests over a time that grows with their number.
const SPREAD_PER_FOLLOWER_MS: u64 = 2;
const MAX_SPREAD_MS: u64 = 3_000;

/// The spread if the node has not reported the number of its followers.
const DEFAULT_SPREAD_MS: u64 = 100;

/// The backoff that a node without its log asks for, with maximum jitter, in milliseconds.
const OUTAGE_BACKOFF_MS: i64 = 1_250;

/// The state of the request for events.
#[derive(Debug, Default)]
pub(super) struct EventSubscription {
    /// The index of the node that is followed, or was followed last.
    pub(super) node: usize,
    /// The next request, and its time.
    pub(super) next: Option<(Request, i64)>,
    /// For each node, the time before which it does not want to be asked.
    retry_after: Vec<i64>,
    /// The number of followers that the node has reported.
    followers: Option<u64>,
    /// True while the driver wants no events.
    pub(super) is_held: bool,
}

const fn is_events(purpose: RequestPurpose) -> bool {
    matches!(purpose, RequestPurpose::Events(_))
}

impl Client {
    /// Stops asking for events, or begins to. Meanwhile, commands are decided without their events.
    pub fn hold_events(&mut self, is_held: bool) {
        self.subscription.is_held = is_held;
        if is_held {
            self.abort(&is_events);
        }
    }

    /// Returns true if a node sends events that fit those here.
    pub(super) fn is_followed(&self) -> bool {
        self.link().is_some_and(|link| {
            link.address().is_some() && link.proof().is_none_or(|proof| proof == SliceProof::Equal)
        })
    }

    pub(super) fn new_link(&mut self) -> Link {
        let seed = self.timeouts.rng.next_u64();
        let now = Timestamp::from_millis(self.now);
        let mut link = Link::new(self.nodes.clone(), seed, now);
        if let Some(path) = self.widened_filter() {
            link.narrow(path);
        } else if self.needs_slice() {
            link.narrow_to_slice();
        }
        self.plan_start();
        link
    }

    pub(super) fn begin_subscription(&mut self) {
        self.subscription.retry_after = vec![self.now; self.nodes.len()];
        self.queue.retry_after.clone_from(&self.subscription.retry_after);
        self.mirror = Some(Mirror::over(self.new_link()));
    }

    /// Removes all events, and asks for them again.
    pub(super) fn reload(&mut self) {
        self.reloads += 1;
        self.keeping.past = None;
        self.resubscription.is_under_way = false;
        self.abort(&is_events);
        self.subscription.next = None;
        self.handshake.goal = Some(self.position());
        self.older_types.requested = self.needed_older_types();
        let link = self.new_link();
        if let Some(mirror) = &mut self.mirror {
            mirror.start_over(link);
        }
        if self.has_backend() {
            self.reload_backend();
        }
        self.signal(Signal::Difference);
    }

    /// Makes the request that is due, and notices when the engine has caught up.
    pub(super) fn follow(&mut self) {
        if self.subscription.is_held || self.awaits_snapshot() {
            return;
        }
        self.step_link(LinkInput::Tick);
        let due = self.subscription.next.as_ref().map(|(_, at)| *at);
        let is_due = due.is_some_and(|at| self.is_due(at));
        let next = self.subscription.next.take_if(|_| is_due);
        let Some(link) = self.link() else { return };
        let node = link.asked;
        let reached = link.reached();
        let accept = if link.wants_blocks { ACCEPT_BLOCKS } else { ACCEPT_PIECES };
        let is_followed = self.is_followed();
        let head = link.pulse().map(|heartbeat| heartbeat.head);
        if let Some((Request { number, address }, _)) = next {
            let mut headers = vec![("accept", accept.into())];
            let body = self.mirror.as_mut().and_then(|mirror| mirror.link_mut().body.take());
            headers.extend(body.as_ref().map(|_| ("content-type", "application/json".into())));
            self.fetch(RequestPurpose::Events(number), node, address, headers, body);
        }
        self.handshake.goal = self.handshake.goal.or(head);
        // The log may have lost events since the goal was reported. But a first heartbeat may be old.
        let since = |one: &PendingRequest| one.begun.max(self.handshake.progress);
        let is_recent =
            self.in_flight.iter().any(|it| it.is_stream && since(it) + STALE_MS < self.received_at);
        let goal = self.handshake.goal.min(head.filter(|_| is_recent).or(self.handshake.goal));
        if is_followed && goal.is_some_and(|goal| goal <= reached) {
            if self.phase == Phase::Loading {
                self.outputs.push_back(ClientOutput::Ready { is_node: true });
            }
            self.keeping.is_behind = false;
            self.signal(Signal::CaughtUp);
        }
    }

    pub(super) fn receive_events(&mut self, request: u64, bytes: &[u8]) {
        let Some(was_followed) = self.link().map(|link| link.address().is_some()) else { return };
        self.received_at = self.now;
        self.step_link(LinkInput::Bytes { request, bytes });
        let Some(link) = self.link().filter(|link| link.address().is_some()) else { return };
        let followers = link.decoder.heartbeat.as_ref().and_then(|it| it.followers);
        self.subscription.node = link.asked;
        self.subscription.followers = followers;
        if self.phase != Phase::Closed {
            self.problem = None;
        }
        if !was_followed && !self.resubscription.is_under_way {
            // The network is back.
            self.retry_commands_now();
        }
    }

    pub(super) fn lose_events(&mut self, request: u64, node: usize, mut failure: RequestFailure) {
        if let Some(reported) =
            self.mirror.as_mut().and_then(|it| it.link_mut().decoder.problem.take())
        {
            failure.error.message = reported;
        }
        if let Some(backoff) = failure.retry_ms {
            self.subscription.retry_after[node] =
                self.now + backoff + self.timeouts.jitter_ms(backoff / 4);
        }
        // The list of a slice's streams may be too long for the node, or for a proxy.
        if failure.status == Some(413) && self.needs_slice() && self.position().get() > 0 {
            return self.reload();
        }
        if self.note_failure(failure) {
            self.step_link(LinkInput::Closed { request });
        }
    }

    pub(super) fn wake_subscription(&mut self) {
        let since = self.now - self.timeouts.idle_timeout_ms(RESPONSE_TIMEOUT_MS, 1, false);
        let silent = self.in_flight.iter().find(|one| is_events(one.purpose) && one.alive < since);
        if let Some(RequestPurpose::Events(request)) = silent.map(|silent| silent.purpose) {
            self.abort(&is_events);
            self.step_link(LinkInput::Closed { request });
        }
        self.end_subscription_backoff();
    }

    /// Notes that a node has accepted a command. Its outage is over, so a short `Retry-After` no
    /// longer applies.
    pub(super) fn note_recovery(&mut self, node: usize) {
        if self.subscription.retry_after[node] < self.now + OUTAGE_BACKOFF_MS {
            self.subscription.retry_after[node] = self.now;
            self.end_subscription_backoff();
        }
    }

    fn end_subscription_backoff(&mut self) {
        if let Some(mirror) = &mut self.mirror {
            mirror.link_mut().follower.end_pause(Timestamp::from_millis(self.now));
        }
    }

    fn step_link(&mut self, input: LinkInput<'_>) {
        if let Some(code) = self.node_code {
            (code.step_link)(self, input);
        }
    }

    pub(super) fn step_node_link(&mut self, mut input: LinkInput<'_>) {
        let now = Timestamp::from_millis(self.now);
        while let Some(mirror) = self.mirror.as_mut().filter(|_| self.phase != Phase::Closed) {
            // The client measures the latency, so it decides how long a node may be silent.
            mirror.link_mut().follower.keep_until(now.plus_millis(1));
            let was_followed = mirror.link().address().is_some();
            let position = mirror.link().last_received();
            let wanted = mirror.step(now, input);
            if position != mirror.link().last_received() {
                self.handshake.note_progress(self.now);
            }
            let node = mirror.link().asked;
            let is_pausing = mirror.link().follower.is_pausing();
            let is_listing = wanted.open.is_some() && mirror.link().body.is_some();
            if is_pausing {
                self.is_due(wanted.until.millis());
            } else if wanted.open.is_none() {
                return;
            }
            // The node has asked for the streams of the slice, which is no failure.
            if is_listing {
                self.abort(&is_events);
                self.subscription.next = wanted.open.map(|request| (request, self.now));
                return;
            }
            self.leave_node();
            self.subscription.next = None;
            let Some(request) = wanted.open else { return };
            if self.now < self.subscription.retry_after[node] {
                input = LinkInput::Closed { request: request.number };
                continue;
            }
            let spread = self.subscription.followers.map_or(DEFAULT_SPREAD_MS, |all| {
                all.min(MAX_SPREAD_MS / SPREAD_PER_FOLLOWER_MS) * SPREAD_PER_FOLLOWER_MS
            });
            let backoff =
                if was_followed { self.timeouts.jitter_ms(spread.cast_signed()) } else { 0 };
            self.subscription.next = Some((request, self.now + backoff));
            return;
        }
    }

    /// Ends the request for events if the link has given it up because of what the node sent.
    fn leave_node(&mut self) {
        let Some(at) = self.in_flight.iter().position(|one| is_events(one.purpose)) else { return };
        let node = self.abort_at(at).node;
        let reason = self.link().and_then(Link::problem).unwrap_or("its log has another history");
        self.note_failure(RequestFailure::lost(format!(
            "{} cannot be followed: {reason}",
            self.name_of(node)
        )));
    }
}
