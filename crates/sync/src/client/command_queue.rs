//! The queue of a client's commands, with their retries.
//!
//! One command or one batch is sent at a time, until a node decides it, so commands keep their
//! order. If a node is slow, the request is hedged to the next one; the idempotency key makes that
//! harmless. An accepted command stays queued until its events have arrived, and is sent again if a
//! failover may have lost them.

mod adoption;
mod batch;
mod push;

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use everview_core::json::Json;
use everview_core::{Command, Outcome, Position};

use super::final_response::{breakage_in, is_problem, is_refusal, outcome_in};
use super::handshake::position_in;
use super::pending_request::{RESPONSE_TIMEOUT_MS, RequestFailure, RequestPurpose, text_at};
use super::url::encoded;
use super::{Client, ClientError, ClientOutput, Phase, STALE_MS, Status, check_key};

/// The least time after which a command is sent to the same node again, in milliseconds.
const ATTEMPT_TIMEOUT_MS: i64 = 5_000;

/// The upload rate that is assumed for the slowest network. A body on its way gives no sign of life.
const MIN_BYTES_PER_MS: usize = 8;

/// The number of rounds over all nodes after which the backoff doubles. A failover takes fewer.
const QUICK_ROUNDS: usize = 16;

/// The maximum backoff before a command is sent again that was too large for a proxy, in milliseconds.
const MAX_TOO_LARGE_BACKOFF_MS: i64 = 30_000;

/// The maximum backoff after a failed push. It ends early when the backend's pulls work again.
const MAX_PUSH_BACKOFF_MS: i64 = 10_000;

/// The commands that are not decided, or whose events have not arrived.
#[derive(Debug, Default)]
pub(super) struct CommandQueue {
    /// Accepted commands come first.
    all: VecDeque<QueuedCommand>,
    /// The index of the node that is asked next.
    node: usize,
    /// The time of the next attempt.
    due: i64,
    /// For each node, the time before which it does not want to be asked.
    pub(super) retry_after: Vec<i64>,
    /// The number of attempts that have failed, and of those that got no response in time.
    failures: usize,
    /// Their number when a backend's events last expired.
    failures_before_expiry: usize,
    pub(super) misses: usize,
    /// The reason for the last failure.
    problem: Option<String>,
    /// The size of the batch that is being sent, or 0.
    batch_bytes: usize,
    /// True from the refusal of a batch until the queue is empty.
    sends_singly: bool,
    /// True if a command is sent again after its token was refused.
    pub(super) outlasts_login: bool,
}

#[derive(Debug)]
struct QueuedCommand {
    ticket: u64,
    command: Option<Command>,
    /// The user whom the nodes had last named when it was sent.
    user: Option<String>,
    /// The time since which it waits.
    since: i64,
    /// The outcome of an accepted command, the last position of its events, and the time of the response.
    accepted: Option<(Outcome, Position, i64)>,
    /// True if a backend had accepted it when the latest catch-up began.
    precedes_catch_up: bool,
    /// The last position when a live client first pushed it. Earlier events with its key may be another command's.
    pushed_after: Option<Position>,
    /// The id of an event that the log must have before a backend gets it.
    awaited_event: Option<String>,
    /// True if a state was loaded after a push of it had failed. Nothing tells whether that state has its effect.
    may_be_in_state: bool,
}

impl CommandQueue {
    /// Returns the command that is being sent.
    fn current(&self) -> Option<&QueuedCommand> {
        self.all.iter().find(|queued| queued.accepted.is_none())
    }

    fn upload_ms(&self) -> i64 {
        let command = self.current().and_then(|queued| queued.command.as_ref());
        let bytes = command.map_or(0, |command| command.data.len()).max(self.batch_bytes);
        (bytes / MIN_BYTES_PER_MS).try_into().unwrap_or_default()
    }

    /// Returns true if an accepted command waits for its events.
    pub(super) fn awaits_events(&self) -> bool {
        self.all.front().is_some_and(|first| first.accepted.is_some())
    }
}

pub(super) const fn is_command(purpose: RequestPurpose) -> bool {
    matches!(purpose, RequestPurpose::Command(_) | RequestPurpose::Batch)
}

/// Refuses a command that no request can carry. All later commands would wait behind it.
fn check_request(command: &Command) -> Result<(), ClientError> {
    // Its URL would be another route.
    if let name @ ("" | "." | "..") = &*command.command_type {
        let message = format!("expected the type of a command, found `{name}`");
        return Err(ClientError::new("argument-invalid", message));
    }
    Ok(command.idempotency_key.as_deref().map_or(Ok(()), check_key)?)
}

impl Client {
    pub(super) fn enqueue(&mut self, ticket: u64, command: Option<Command>) {
        if let Some(Err(error)) = command.as_ref().map(check_request) {
            return self.outputs.push_back(ClientOutput::Decided { ticket, outcome: Err(error) });
        }
        if self.queue.current().is_none() {
            self.queue.sends_singly = false;
            self.begin_next();
        }
        let since = self.now;
        let user = self.identity.name.clone();
        self.queue.all.push_back(QueuedCommand {
            awaited_event: command.as_ref().and_then(adoption::awaited_event),
            may_be_in_state: false,
            ticket,
            command,
            user,
            since,
            accepted: None,
            precedes_catch_up: false,
            pushed_after: None,
        });
        if self.phase == Phase::Closed {
            self.end_queue();
        }
    }

    pub(super) fn cancel(&mut self, ticket: u64) {
        // A batch may have it, and may not have left yet.
        if self.queue.current().is_some_and(|current| current.ticket == ticket)
            || self.has_request(&|purpose| purpose == RequestPurpose::Batch)
        {
            self.begin_next();
        }
        self.queue.all.retain(|queued| queued.ticket != ticket);
    }

    /// Ends the command that is being sent if a node has just named another user than its own.
    pub(super) fn check_sender(&mut self) {
        let is_foreign = |it: &&QueuedCommand| it.user.is_some() && it.user != self.identity.name;
        let Some(&QueuedCommand { ticket, .. }) = self.queue.current().filter(is_foreign) else {
            return;
        };
        self.cancel(ticket);
        let message = "expected the token of the user who sent the command, found another";
        let outcome = Err(ClientError::new("user-changed", message.into()));
        self.outputs.push_back(ClientOutput::Decided { ticket, outcome });
    }

    /// Reports the outcomes that are known. For the other commands there will be none.
    pub(super) fn end_queue(&mut self) {
        while let Some(QueuedCommand { ticket, accepted, .. }) = self.queue.all.pop_front() {
            let reason = "the connection was closed before the server had answered";
            let outcome = accepted.map(|(outcome, ..)| outcome);
            let outcome = outcome.ok_or_else(|| ClientError::new("closed", reason.into()));
            self.outputs.push_back(ClientOutput::Decided { ticket, outcome });
        }
    }

    pub(super) fn send_all_again(&mut self) {
        for queued in &mut self.queue.all {
            queued.accepted = None;
            queued.pushed_after = None;
        }
        self.begin_next();
    }

    fn begin_next(&mut self) {
        self.abort(&is_command);
        let queue = &mut self.queue;
        queue.batch_bytes = 0;
        queue.due = self.now;
        queue.failures = 0;
        queue.failures_before_expiry = 0;
        queue.misses = 0;
        queue.problem = None;
    }

    /// Tries again at once, and no longer waits for attempts that should have been answered.
    pub(super) fn retry_commands_now(&mut self) {
        let since = self.now
            - self.timeouts.response_timeout_ms(RESPONSE_TIMEOUT_MS)
            - self.queue.upload_ms();
        while let Some(at) =
            self.in_flight.iter().position(|one| is_command(one.purpose) && one.alive < since)
        {
            self.abort_at(at);
        }
        if !self.has_request(&is_command) {
            self.queue.due = self.now;
        }
    }

    /// Returns the time after which an attempt is given up.
    pub(super) fn attempt_timeout_ms(&self) -> i64 {
        let once = self.timeouts.response_timeout_ms(ATTEMPT_TIMEOUT_MS) + self.queue.upload_ms();
        once << (self.queue.misses / self.nodes.len()).min(3)
    }

    /// Returns the cause, if a command has been waiting for a noticeable time.
    pub(super) fn delay(&self) -> Option<String> {
        let first =
            self.queue.all.front().filter(|first| self.now - first.since > RESPONSE_TIMEOUT_MS)?;
        let cause = match (&first.accepted, &self.queue.problem) {
            // `Client::progress` reports that wait.
            (Some(_), _) if self.phase == Phase::Loading => return None,
            (Some(_), _) => "its events have not arrived",
            (None, Some(problem)) => problem,
            (None, None) if self.has_backend() => "`push` has not returned",
            (None, None) => "no node has answered it",
        };
        let wait_ms =
            self.queue.retry_after.iter().min().map_or(0, |until| until.saturating_sub(self.now));
        let hint = if ATTEMPT_TIMEOUT_MS < wait_ms {
            ", and Retry-After asks for a long pause"
        } else {
            ""
        };
        Some(format!("a command waits: {cause}{hint}"))
    }

    /// Reports the outcomes whose events have arrived, and makes the attempt that is due.
    pub(super) fn send(&mut self) {
        self.finish_accepted();
        let Some(&QueuedCommand { ticket, .. }) = self.queue.current() else {
            return;
        };
        if !self.is_due(self.queue.due) {
            return;
        }
        let count = self.nodes.len();
        let is_free = |node: &usize| {
            self.queue.retry_after[*node] <= self.now
                && !self.in_flight.iter().any(|one| is_command(one.purpose) && one.node == *node)
        };
        let Some(node) = (0..count).map(|offset| (self.queue.node + offset) % count).find(is_free)
        else {
            self.queue.due = self.now + self.timeouts.backoff_ms(0, RESPONSE_TIMEOUT_MS);
            self.is_due(self.queue.due);
            return;
        };
        if !self.send_batch(node) {
            self.send_alone(ticket, node);
        }
        // If this node takes longer, the next one is asked too.
        self.queue.due = self.now
            + self.timeouts.response_timeout_ms(RESPONSE_TIMEOUT_MS)
            + self.queue.upload_ms();
        self.queue.node = (node + 1) % count;
    }

    fn send_alone(&mut self, ticket: u64, node: usize) {
        let Some(command) = self.queue.current().and_then(|queued| queued.command.as_ref()) else {
            let path =
                if self.is_source_current().is_some() { "/views?source=true" } else { "/views" };
            return self.get(RequestPurpose::Command(ticket), node, path);
        };
        let kind = encoded(&command.command_type);
        let stream = encoded(&command.stream);
        let url = format!("{}/commands/{kind}?stream={stream}", self.nodes[node]);
        let mut headers = vec![("content-type", "application/json".into())];
        headers.extend(command.idempotency_key.clone().map(|key| ("idempotency-key", key)));
        headers.extend(command.expected_version.map(|it| ("if-match", format!("\"{it}\""))));
        self.fetch(RequestPurpose::Command(ticket), node, url, headers, Some(command.data.clone()));
    }

    fn finish_accepted(&mut self) {
        let Some(link) = self.link() else { return };
        let reached = link.reached();
        let head = link.pulse().map(|heartbeat| heartbeat.head);
        while let Some(QueuedCommand { ticket, accepted: Some((outcome, last, at)), .. }) =
            self.queue.all.front()
        {
            if *last <= reached || self.subscription.is_held {
                let decided =
                    ClientOutput::Decided { ticket: *ticket, outcome: Ok(outcome.clone()) };
                self.outputs.push_back(decided);
                self.queue.all.pop_front();
                continue;
            }
            let is_overdue = self.received_at - at > self.timeouts.response_timeout_ms(STALE_MS);
            if is_overdue && self.status() == Status::Live && head.is_some_and(|it| it < *last) {
                // A failover may have lost the events. If not, the responses will be the same.
                self.send_all_again();
            }
            return;
        }
    }

    /// Handles the end of an attempt. `failure` applies unless the response is a decision.
    pub(super) fn receive_decision(
        &mut self,
        ticket: u64,
        node: usize,
        json: Json<'_>,
        mut failure: RequestFailure,
    ) {
        let Some(at) = self.queue.all.iter().position(|it| it.ticket == ticket) else { return };
        let has_command = self.queue.all[at].command.is_some();
        let outcome = if has_command {
            failure.status.and_then(|status| outcome_in(status, json))
        } else {
            position_in(json).map(|last| Outcome::Accepted { positions: vec![last], version: 0 })
        };
        let is_final = if has_command { is_refusal(json, &failure) } else { failure.is_final() };
        // A stored command waits for the next login.
        let is_expired = self.queue.outlasts_login && failure.status == Some(401);
        if outcome.is_none() && (!is_final || is_expired) {
            if let Some(status) = failure.status.filter(|_| !is_problem(json)) {
                let name = self.name_of(node);
                failure.error.message = format!("{name} answers {status}, but not as a node");
            }
            return self.try_again(node, failure);
        }
        self.begin_next();
        self.queue.node = node;
        match outcome {
            Some(Outcome::Accepted { positions, version }) => {
                let last = positions.iter().copied().max().unwrap_or_default();
                let outcome = Outcome::Accepted { positions, version };
                self.queue.all[at].accepted = Some((outcome, last, self.now));
                self.note_recovery(node);
            }
            other => {
                self.queue.all.remove(at);
                let field = text_at(json, "field");
                let error = ClientError { field, breakage: breakage_in(json), ..failure.error };
                let outcome = other.ok_or(error);
                self.outputs.push_back(ClientOutput::Decided { ticket, outcome });
            }
        }
    }

    pub(super) fn try_again(&mut self, node: usize, failure: RequestFailure) {
        let has_backend = self.has_backend();
        let queue = &mut self.queue;
        if let Some(backoff) = failure.retry_ms {
            queue.retry_after[node] = self.now + backoff + self.timeouts.jitter_ms(backoff / 4);
        }
        queue.failures += 1;
        queue.problem = Some(failure.error.message);
        let rounds = queue.failures / self.nodes.len();
        let rest = queue.failures % self.nodes.len();
        let backoff = if rest > 0 {
            0
        } else if has_backend {
            self.timeouts.backoff_ms(rounds - 1, MAX_PUSH_BACKOFF_MS)
        } else if failure.status == Some(413) {
            // Each attempt uploads the body again.
            self.timeouts.backoff_ms(
                rounds,
                queue.upload_ms().clamp(RESPONSE_TIMEOUT_MS, MAX_TOO_LARGE_BACKOFF_MS),
            )
        } else {
            self.timeouts.backoff_ms(rounds / QUICK_ROUNDS, RESPONSE_TIMEOUT_MS)
        };
        queue.due = self.now + backoff;
    }
}
