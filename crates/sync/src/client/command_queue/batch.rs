//! Sends a long queue in batches. A node decides the commands of one in order, and may leave the last ones out.

use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use everview_core::Command;
use everview_core::json::{Json, quote};

use super::CommandQueue;
use crate::client::pending_request::{RequestFailure, RequestPurpose, text_at};
use crate::client::{Client, ClientError};

/// The fewest commands of a batch. Fewer get a request each, which shows in a browser's tools and a proxy's log.
const MIN_COMMANDS: usize = 8;

/// The maximum number of commands of a batch, and the maximum number of bytes of their data and streams.
const MAX_COMMANDS: usize = 250;
const MAX_BYTES: usize = 64 << 10;

impl CommandQueue {
    /// Returns the next commands of one user, if there are enough for a batch.
    fn batch(&self) -> Option<Vec<&Command>> {
        let user = &self.current().filter(|_| !self.sends_singly)?.user;
        let undecided = self.all.iter().skip_while(|it| it.accepted.is_some());
        let ready = undecided.take_while(|it| it.user == *user);
        let mut bytes = 0;
        let fitting = ready.map_while(|it| it.command.as_ref()).take_while(|command| {
            bytes += command.data.len() + command.stream.len();
            bytes <= MAX_BYTES && command.idempotency_key.is_some()
        });
        Some(fitting.take(MAX_COMMANDS).collect::<Vec<_>>()).filter(|all| MIN_COMMANDS <= all.len())
    }
}

impl Client {
    /// Sends a batch to a node. Returns false if there is none.
    pub(super) fn send_batch(&mut self, node: usize) -> bool {
        let Some(commands) = self.queue.batch() else { return false };
        let mut body = String::new();
        for command in commands {
            body.push(if body.is_empty() { '[' } else { ',' });
            for (member, text) in [
                ("{\"type\":", &*command.command_type),
                (",\"stream\":", &command.stream),
                (",\"key\":", command.idempotency_key.as_deref().unwrap_or_default()),
                (",\"data\":", &command.data),
            ] {
                body.push_str(member);
                quote(text, &mut body);
            }
            if let Some(version) = command.expected_version {
                body.extend([",\"expected_version\":", &version.to_string()]);
            }
            body.push('}');
        }
        self.queue.batch_bytes = body.len();
        let url = [&self.nodes[node], "/commands"].concat();
        let headers = vec![("content-type", "application/json".into())];
        self.fetch(RequestPurpose::Batch, node, url, headers, Some(body + "]"));
        true
    }

    /// Handles the end of a batch's request. `failure` applies unless it has responses.
    pub(in crate::client) fn receive_batch(
        &mut self,
        node: usize,
        json: Json<'_>,
        failure: RequestFailure,
    ) {
        let first = self.queue.current().map(|it| it.ticket);
        for response in json.get("responses").into_iter().flat_map(Json::elements) {
            let Some(next) = self.queue.current() else { break };
            let key = next.command.as_ref().and_then(|it| it.idempotency_key.as_ref());
            if failure.status != Some(200) || key != text_at(response, "key").as_ref() {
                break;
            }
            let status = response.get("status").and_then(|it| it.as_i64()?.try_into().ok());
            let body = response.get("body").unwrap_or(Json::NULL);
            let [code, detail] = ["code", "detail"].map(|it| text_at(body, it).unwrap_or_default());
            let failure =
                RequestFailure { error: ClientError::new(&code, detail), status, retry_ms: None };
            self.receive_decision(next.ticket, node, body, failure);
        }
        if first == self.queue.current().map(|it| it.ticket) {
            // A proxy may not know the route.
            self.queue.sends_singly |=
                failure.status == Some(200) || failure.is_final() && failure.status != Some(401);
            // Each command needs its own response to a token that is refused.
            self.queue.sends_singly |= failure.status == Some(401) && !self.queue.outlasts_login;
            self.try_again(node, failure);
        }
    }
}
