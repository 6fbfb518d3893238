//! The requests in flight, with their responses and timeouts.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::json::Json;

use super::{AnswerHead, Client, ClientError, ClientOutput, Fetch, Phase, STALE_MS};
use crate::wire::{LONE_SUSPICION_MS, SUSPICION_MS, USER_HEADER};

/// The timeout for getting a token, and for the start of another server's response, in
/// milliseconds. Some send their headers only with their first message.
const LONG_TIMEOUT_MS: i64 = 60_000;

/// The timeout for the first response of a node, before anything is known about the network.
const FIRST_TIMEOUT_MS: i64 = 15_000;

/// The minimum timeout for the response of one node among several.
pub(super) const RESPONSE_TIMEOUT_MS: i64 = 1_000;

/// The longest `Retry-After` that is obeyed: an hour.
const MAX_RETRY_S: u32 = 3_600;

/// The largest snapshot, and the largest other response but events, in MiB.
const MAX_SNAPSHOT_MIB: usize = 512;
const MAX_RESPONSE_MIB: usize = 32;

/// The reason for a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RequestPurpose {
    /// Whatever is at the URL that the program gave.
    Source,
    Cluster,
    Definitions,
    Views,
    Commands,
    Snapshot,
    SliceCheck,
    /// The events, with the number that the link gave this request.
    Events(u64),
    /// The command with this ticket.
    Command(u64),
    /// The next commands of the queue.
    Batch,
    /// The calls of a backend. Its push is a `Command`.
    Pull,
    Listen,
}

/// A request, with as much of its response as has come.
#[derive(Debug)]
pub(super) struct PendingRequest {
    number: u64,
    pub(super) purpose: RequestPurpose,
    /// The index of the node.
    pub(super) node: usize,
    is_sent: bool,
    pub(super) begun: i64,
    /// The time of the last sign of life.
    pub(super) alive: i64,
    status: Option<u16>,
    /// True if the response is server-sent events, whose bytes are passed on and not kept.
    pub(super) is_stream: bool,
    retry_ms: Option<i64>,
    body: Vec<u8>,
}

/// A request that has not got what it asked for.
#[derive(Debug)]
pub(super) struct RequestFailure {
    pub(super) error: ClientError,
    /// The status, if the whole response came.
    pub(super) status: Option<u16>,
    /// The backoff that the server asks for.
    pub(super) retry_ms: Option<i64>,
}

impl RequestFailure {
    pub(super) fn lost(message: String) -> Self {
        let error = ClientError::new("server-unreachable", message);
        Self { error, status: None, retry_ms: None }
    }

    /// Returns true if the same request would be refused again.
    pub(super) fn is_final(&self) -> bool {
        self.status.is_some_and(|it| (400..500).contains(&it) && ![408, 425, 429].contains(&it))
    }
}

/// Returns a text in a JSON object.
pub(super) fn text_at(json: Json<'_>, name: &str) -> Option<String> {
    json.get(name)?.as_str().map(Into::into)
}

impl Client {
    /// Asks the driver for a request to a node.
    pub(super) fn fetch(
        &mut self,
        purpose: RequestPurpose,
        node: usize,
        address: String,
        headers: Vec<(&'static str, String)>,
        body: Option<String>,
    ) {
        let request = self.begin_request(purpose, node);
        let check = self.user_check_url(purpose, node).filter(|_| body.is_some());
        let fetch = Fetch { request, address, headers, body, check };
        self.outputs.push_back(ClientOutput::Fetch(fetch));
    }

    /// Notes that a request is in flight, and returns its number.
    pub(super) fn begin_request(&mut self, purpose: RequestPurpose, node: usize) -> u64 {
        self.last_request += 1;
        self.in_flight.push(PendingRequest {
            number: self.last_request,
            purpose,
            node,
            is_sent: false,
            begun: self.now,
            alive: self.now,
            status: None,
            is_stream: false,
            retry_ms: None,
            body: Vec::new(),
        });
        self.last_request
    }

    /// Asks for a path of a node.
    pub(super) fn get(&mut self, purpose: RequestPurpose, node: usize, path: &str) {
        let address = [&self.nodes[node], path].concat();
        self.fetch(purpose, node, address, Vec::new(), None);
    }

    pub(super) fn abort(&mut self, is_meant: &dyn Fn(RequestPurpose) -> bool) {
        while let Some(at) = self.in_flight.iter().position(|one| is_meant(one.purpose)) {
            self.abort_at(at);
        }
    }

    pub(super) fn abort_at(&mut self, at: usize) -> PendingRequest {
        let pending = self.in_flight.remove(at);
        self.outputs.push_back(ClientOutput::Abort(pending.number));
        pending
    }

    pub(super) fn has_request(&self, is_meant: &dyn Fn(RequestPurpose) -> bool) -> bool {
        self.in_flight.iter().any(|pending| is_meant(pending.purpose))
    }

    pub(super) fn is_streaming(&self) -> bool {
        self.in_flight.iter().any(|pending| pending.is_stream)
    }

    /// Notes that a request has ended, and returns its purpose unless it was aborted.
    pub(super) fn take_request(&mut self, request: u64) -> Option<RequestPurpose> {
        self.place_of(request).map(|at| self.in_flight.remove(at).purpose)
    }

    pub(super) fn place_of(&self, request: u64) -> Option<usize> {
        self.in_flight.iter().position(|pending| pending.number == request)
    }

    /// Returns the URL of a node, or else the one that the program gave.
    pub(super) fn name_of(&self, node: usize) -> &str {
        self.nodes.get(node).or(self.target.addresses.first()).map_or("", String::as_str)
    }

    pub(super) fn note_sent(&mut self, request: u64) {
        if let Some(at) = self.place_of(request) {
            let pending = &mut self.in_flight[at];
            pending.is_sent = true;
            pending.begun = self.now;
            pending.alive = self.now;
        }
    }

    pub(super) fn receive_user_check(&mut self, request: u64, head: AnswerHead<'_>) {
        let Some(at) = self.place_of(request) else { return };
        self.in_flight[at].alive = self.now;
        if head.get(USER_HEADER).is_some() {
            self.compare_permissions(head);
            if self.keeping.is_on {
                return self.check_user(head, false);
            }
            self.receive_identity(head);
            return self.check_sender();
        }
        let pending = self.abort_at(at);
        let reason = format!("an answer with {} names no user for the token", head.status);
        self.conclude(&pending, Some(&reason));
    }

    pub(super) fn receive_head(&mut self, request: u64, head: AnswerHead<'_>) {
        let Some(at) = self.place_of(request) else { return };
        let kind = head.get("content-type").and_then(|kind| kind.get(..17));
        let is_stream = head.status == 200
            && kind.is_some_and(|kind| kind.eq_ignore_ascii_case("text/event-stream"));
        self.check_user(head, is_stream && self.mirror.is_some());
        if self.phase == Phase::Closed {
            return;
        }
        if is_stream && self.mirror.is_some() {
            // A node that no longer asks for keys names nobody, and would pass no check.
            self.identity.name = None;
        }
        self.receive_identity(head);
        let pending = &mut self.in_flight[at];
        let purpose = pending.purpose;
        // Other responses may wait for the log or the views.
        if matches!(purpose, RequestPurpose::Cluster | RequestPurpose::Events(_))
            && head.status == 200
        {
            self.timeouts.note_latency(self.now - pending.alive);
        }
        let seconds = head.get("retry-after").and_then(|seconds| seconds.parse::<u32>().ok());
        pending.status = Some(head.status);
        pending.alive = self.now;
        pending.retry_ms = seconds.map(|seconds| i64::from(seconds.min(MAX_RETRY_S)) * 1_000);
        pending.is_stream =
            is_stream && matches!(purpose, RequestPurpose::Source | RequestPurpose::Events(_));
        if matches!(purpose, RequestPurpose::Events(_)) {
            self.resubscription.note_token(head, pending.begun);
        } else if purpose == RequestPurpose::Source {
            self.receive_source(head, is_stream);
        } else if purpose == RequestPurpose::Snapshot {
            self.snapshot.receive_head(head);
        }
    }

    pub(super) fn receive_bytes(&mut self, request: u64, bytes: &[u8]) {
        let Some(at) = self.place_of(request) else { return };
        let has_lasted = self.now - self.in_flight[at].begun > 2 * self.idle_timeout_ms(at);
        let pending = &mut self.in_flight[at];
        let gap = self.now - core::mem::replace(&mut pending.alive, self.now);
        let max_mib = if pending.purpose == RequestPurpose::Snapshot {
            MAX_SNAPSHOT_MIB
        } else {
            MAX_RESPONSE_MIB
        };
        match pending.purpose {
            RequestPurpose::Source if pending.is_stream => self.receive_messages(bytes),
            RequestPurpose::Events(request) if pending.is_stream => {
                self.timeouts.note_gap(gap);
                if has_lasted {
                    self.timeouts.forget_misses();
                }
                self.receive_events(request, bytes);
            }
            _ if pending.body.len() + bytes.len() > max_mib << 20 => {
                let pending = self.abort_at(at);
                self.conclude(&pending, Some(&format!("its answer is longer than {max_mib} MiB")));
            }
            _ => pending.body.extend_from_slice(bytes),
        }
    }

    pub(super) fn receive_end(&mut self, request: u64, error: Option<&str>) {
        if let Some(at) = self.place_of(request) {
            let pending = self.in_flight.remove(at);
            if (pending.purpose, pending.status, error)
                == (RequestPurpose::Snapshot, Some(200), None)
            {
                return self.receive_snapshot(Ok(pending.body));
            }
            self.conclude(&pending, error);
        }
    }

    /// Returns the time for which a request may show no sign of life.
    fn idle_timeout_ms(&self, at: usize) -> i64 {
        let PendingRequest { purpose, is_sent, status, is_stream, .. } = self.in_flight[at];
        let has_others = self.nodes.len() > 1 && self.phase != Phase::Loading;
        let min_ms = match purpose {
            RequestPurpose::Listen => return i64::from(i32::MAX),
            RequestPurpose::Pull => return self.timeouts.call_timeout_ms(FIRST_TIMEOUT_MS),
            _ if !is_sent => return LONG_TIMEOUT_MS,
            RequestPurpose::Source if is_stream => return i64::from(i32::MAX),
            RequestPurpose::Source => return LONG_TIMEOUT_MS,
            RequestPurpose::Command(_) | RequestPurpose::Batch => return self.attempt_timeout_ms(),
            RequestPurpose::Events(_) if has_others && status.is_some() => SUSPICION_MS,
            RequestPurpose::Events(_) if has_others => RESPONSE_TIMEOUT_MS,
            RequestPurpose::Events(_) => LONE_SUSPICION_MS,
            _ => FIRST_TIMEOUT_MS,
        };
        self.timeouts.idle_timeout_ms(min_ms, self.nodes.len(), status.is_some())
    }

    /// Gives up the requests that have been silent for too long.
    pub(super) fn expire(&mut self) {
        let mut at = 0;
        while let Some(&PendingRequest { alive, purpose, is_sent, .. }) = self.in_flight.get(at) {
            if !self.is_due(alive + self.idle_timeout_ms(at)) {
                at += 1;
                continue;
            }
            match purpose {
                RequestPurpose::Command(_) | RequestPurpose::Batch => self.queue.misses += 1,
                _ if is_sent => self.timeouts.note_miss(),
                _ => {}
            }
            let pending = self.abort_at(at);
            let lacks_token = !is_sent && !self.has_backend();
            let reason = if lacks_token { NO_TOKEN } else { "it has been silent for too long" };
            self.conclude(&pending, Some(reason));
            // Concluding it may have aborted other requests.
            at = 0;
        }
    }

    /// Returns the cause, if a request has been silent for a noticeable time.
    pub(super) fn silence(&self) -> Option<String> {
        let silent = self.in_flight.iter().find(|pending| match pending.purpose {
            RequestPurpose::Listen | RequestPurpose::Command(_) if self.has_backend() => false,
            RequestPurpose::Source if pending.is_stream => false,
            RequestPurpose::Command(_) | RequestPurpose::Batch | RequestPurpose::SliceCheck
                if pending.is_sent =>
            {
                false
            }
            RequestPurpose::Events(_) if pending.is_stream => {
                self.now - self.received_at > STALE_MS
            }
            _ => self.now - pending.alive > STALE_MS,
        })?;
        let node = self.name_of(silent.node);
        Some(if silent.is_sent { format!("{node} is silent") } else { NO_TOKEN.into() })
    }

    /// Passes the result of a request that has ended to the part that made it.
    fn conclude(&mut self, pending: &PendingRequest, error: Option<&str>) {
        let PendingRequest { purpose, node, status, retry_ms, is_stream, .. } = *pending;
        if self.has_backend() {
            return self.lose_call(purpose, pending.begun, error.unwrap_or("it has ended"));
        }
        let name = self.name_of(node);
        let text = String::from_utf8_lossy(&pending.body);
        let json = Json::parse(&text).unwrap_or(Json::NULL);
        let failure = match (error, status) {
            (Some(error), _) => RequestFailure::lost(format!("{name} does not answer: {error}")),
            (None, Some(status)) if !is_stream => {
                // Only the responses of a node have codes that programs know.
                let code = text_at(json, "code").filter(|_| purpose != RequestPurpose::Source);
                let hint = if status == 200 { ", but not with what was asked for" } else { "" };
                let said = || format!("{name} answers {status}{hint}");
                let message = text_at(json, "detail").unwrap_or_else(said);
                let error = ClientError::new(code.as_deref().unwrap_or("server-refused"), message);
                RequestFailure { error, status: Some(status), retry_ms }
            }
            (None, _) => RequestFailure {
                retry_ms,
                ..RequestFailure::lost(format!("{name} has ended the connection"))
            },
        };
        let is_read = failure.status == Some(200);
        match purpose {
            RequestPurpose::Events(_) if is_stream && error.is_none() && self.has_expired() => {
                self.resubscribe(0);
            }
            RequestPurpose::Events(request) => self.lose_events(request, node, failure),
            RequestPurpose::Command(ticket) => self.receive_decision(ticket, node, json, failure),
            RequestPurpose::Batch => self.receive_batch(node, json, failure),
            RequestPurpose::Source if pending.is_sent && self.may_be_bare_path(&failure) => {
                self.probe_below(failure);
            }
            RequestPurpose::Source => self.retry_handshake(failure),
            RequestPurpose::Cluster if self.phase == Phase::Probing => self.receive_probe(json),
            RequestPurpose::Snapshot => self.receive_snapshot(Err(failure.error)),
            RequestPurpose::SliceCheck => self.slice_check.receive(json),
            RequestPurpose::Cluster if self.mirror.is_some() && is_read => {
                self.receive_nodes(node, json);
            }
            _ if self.mirror.is_some() && is_read => self.receive_views(purpose, &text, json),
            // These requests are repeated as long as there is a reason to.
            _ if self.mirror.is_some() => {}
            _ if is_read => self.receive_handshake(purpose, node, &text, json),
            _ if failure.is_final() && self.can_do_without(purpose) => {
                self.receive_handshake(purpose, node, "", Json::NULL);
            }
            _ => self.retry_handshake(failure),
        }
    }
}

const NO_TOKEN: &str = "the function for the token has not returned one";
