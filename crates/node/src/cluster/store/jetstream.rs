//! The shared log in NATS `JetStream`: a message for each entry, so that none can be half written.
//!
//! Entries are read by direct get, since consumers may stall after a server is lost.

mod login;
mod server_urls;
mod streams;

use std::sync::atomic::Ordering;
use std::time::Duration;

use async_nats::{Client, HeaderMap, Message, RequestErrorKind};
use async_trait::async_trait;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use everview_sync::wire::{ServerState, StoreServer, StoreStatus};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::{
    AppendOutcome, GossipHandler, PAGE_BYTES, PAGE_ENTRIES, SharedLogStore, StoreAddress,
    StoreObservation, StoreReport, unavailable,
};
use crate::log::LogError;
use login::{PermissionDenial, is_lasting};
use server_urls::NatsServers;

/// The error codes of `JetStream` for a missing message, and for another last message.
const NO_MESSAGE: &[u64] = &[10_037];
const OTHER_SEQUENCE: &[u64] = &[10_071, 10_164];

/// The error codes for a message above `max_msg_size`, for a limit of the account or the server, and
/// for a message that the stream has not stored.
const TOO_LARGE: u64 = 10_054;
const NO_RESOURCES: &[u64] = &[10_002, 10_023, 10_028, 10_047];
const NOT_STORED: u64 = 10_077;

/// The maximum number of bytes of the headers of a message.
const HEADER_BYTES: usize = 128;

/// The silence after which a question is asked once more, and how often it is asked at most.
const HEDGE_DELAY: Duration = Duration::from_millis(100);
const MAX_HEDGED_REQUESTS: usize = 10;

/// The nanoseconds without a sign of a replica after which it counts as down. It gives one each second.
const SILENT_NANOS: u64 = 3_000_000_000;

/// The number of entries that a replica may lack while it keeps up.
const IN_FLIGHT: u64 = 16;

/// A notice that no node understands.
const ECHO: &[u8] = b"echo";

pub(super) struct JetStream {
    client: Client,
    address: NatsServers,
    /// The beginning of the subjects of the API.
    api: String,
    denial: PermissionDenial,
    writes: bool,
    listening: JoinSet<()>,
}

/// Connects to the server of this `attempt`, or to a later one while that stays silent.
pub(super) async fn connect(
    store: &StoreAddress,
    attempt: usize,
    on_gossip: GossipHandler,
) -> Result<JetStream, LogError> {
    let servers = NatsServers::read(&store.settings.log)?.servers.len();
    first_response(servers, |turn| {
        connect_to(store, attempt + turn, GossipHandler::clone(&on_gossip))
    })
    .await
}

/// Makes a call, and up to `most` in all while none has succeeded. Only an error of the first one counts.
async fn first_response<T, F: Future<Output = Result<T, LogError>>>(
    most: usize,
    call: impl Fn(usize) -> F,
) -> Result<T, LogError> {
    let mut first = Box::pin(call(0));
    let mut later = FuturesUnordered::new();
    let mut turn = 1;
    loop {
        tokio::select! {
            biased;
            response = &mut first => return response,
            Some(response) = later.next() => if Result::is_ok(&response) { return response },
            () = tokio::time::sleep(HEDGE_DELAY), if turn < most => {
                later.push(call(turn));
                turn += 1;
            }
        }
    }
}

async fn connect_to(
    store: &StoreAddress,
    attempt: usize,
    on_gossip: GossipHandler,
) -> Result<JetStream, LogError> {
    let address = NatsServers::read(&store.settings.log)?;
    let (client, denial) = login::connect(store, &address, attempt).await?;
    let api =
        address.domain.as_ref().map_or("$JS.API".into(), |domain| format!("$JS.{domain}.API"));
    let writes = store.writes();
    let listening = JoinSet::new();
    let mut connected = JetStream { client, address, api, denial, writes, listening };
    let subject = format!("{}.notices", connected.address.name);
    let mut notices = connected.client.subscribe(subject.clone()).await.map_err(unavailable)?;
    // Nodes that do not receive each other's gossip would depose each other for ever.
    let echo = async {
        connected.announce(Bytes::from_static(ECHO)).await?;
        while let Some(notice) = notices.next().await.filter(|notice| notice.payload != ECHO) {
            on_gossip(&notice.payload);
        }
        Ok(())
    };
    connected.unless_denied(&subject, echo).await?;
    connected.listening.spawn(async move {
        while let Some(notice) = notices.next().await {
            on_gossip(&notice.payload);
        }
    });
    Ok(connected)
}

impl JetStream {
    /// Waits for the response to a message on a subject, unless the server denies what that needs.
    async fn unless_denied<T>(
        &self,
        subject: &str,
        response: impl Future<Output = Result<T, LogError>>,
    ) -> Result<T, LogError> {
        let mut denial = self.denial.clone();
        let denied = async move {
            // An earlier denial of this subject was for an earlier message.
            let mut is_new = false;
            loop {
                let text = denial.borrow_and_update().clone().unwrap_or_default();
                let is_own = is_new && text.contains(&format!("\"{subject}\""));
                if is_own || (!text.is_empty() && is_lasting(&text)) {
                    let reason = format!(
                        "NATS answers: {text}. docs/operate/stores.md lists the permissions"
                    );
                    let is_write = !is_lasting(&text) && !subject.starts_with("$JS.");
                    return Some(if is_write {
                        LogError::Refused(reason)
                    } else {
                        LogError::Unsuitable(reason)
                    });
                }
                denial.changed().await.ok()?;
                is_new = true;
            }
        };
        tokio::select! {
            biased;
            Some(error) = denied => Err(error),
            response = response => response,
        }
    }

    /// Sends a request, and returns the JSON of its response.
    async fn request(
        &self,
        subject: String,
        headers: HeaderMap,
        body: Bytes,
    ) -> Result<Value, LogError> {
        let response = async {
            let response = self.client.request_with_headers(subject.clone(), headers, body).await;
            response.map_err(|error| match error.kind() {
                RequestErrorKind::NoResponders => self.missing(),
                _ => unavailable(error),
            })
        };
        let response = self.unless_denied(&subject, response).await?;
        self.check_connection()?;
        serde_json::from_slice(&response.payload).map_err(unavailable)
    }

    /// Returns the error for a request that no server listens for.
    fn missing(&self) -> LogError {
        let server = self.client.server_info();
        match &self.address.domain {
            Some(domain) => LogError::Unavailable(format!("no JetStream answers in the domain {domain}")),
            None if server.jetstream => LogError::Unavailable("no JetStream answers".into()),
            // A leaf node names a cluster, and may be cut off from its hub for now.
            None if server.cluster.is_some() => LogError::Unavailable(
                "this server has no JetStream: on a leaf node, name that of the hub with ?domain=NAME".into(),
            ),
            None => LogError::Unsuitable("JetStream is off: start NATS with --jetstream".into()),
        }
    }

    /// Calls the API. Its response may have an `error`.
    async fn ask(&self, path: &str, body: &Value) -> Result<Value, LogError> {
        // Some requests must have no body at all.
        let body = if body.is_null() { Bytes::new() } else { body.to_string().into() };
        self.request(format!("{}.{path}", self.api), HeaderMap::new(), body).await
    }

    /// Calls the API. Returns none for the errors in `expected`.
    async fn call(
        &self,
        path: String,
        body: Value,
        expected: &[u64],
    ) -> Result<Option<Value>, LogError> {
        let response = self.ask(&path, &body).await?;
        let Some(error) = response.get("error") else { return Ok(Some(response)) };
        if has_code(error, expected) { Ok(None) } else { Err(LogError::Unavailable(reason(error))) }
    }

    /// Publishes a message if the sequence that a header names is as expected.
    async fn publish(
        &self,
        subject: String,
        header: &str,
        sequence: u64,
        bytes: Bytes,
    ) -> Result<AppendOutcome, LogError> {
        let mut headers = HeaderMap::new();
        let found = bytes.len();
        headers.insert(header, sequence.to_string());
        let response = self.request(subject, headers, bytes).await?;
        match response.get("error") {
            None => Ok(AppendOutcome::Placed),
            Some(error) if has_code(error, OTHER_SEQUENCE) => Ok(AppendOutcome::Overtaken),
            Some(error) if has_code(error, &[TOO_LARGE]) => {
                let stream = response["stream"].as_str().unwrap_or(&self.address.name);
                let info = self.call(format!("STREAM.INFO.{stream}"), json!({}), &[]).await?;
                let most = info.and_then(|info| info["config"]["max_msg_size"].as_u64());
                let most = most.and_then(|most| usize::try_from(most).ok()).unwrap_or(found);
                Err(LogError::TooLarge { most: most.saturating_sub(HEADER_BYTES), found })
            }
            Some(error) if is_refusal(error) => Err(LogError::Refused(reason(error))),
            Some(error) => Err(LogError::Unavailable(reason(error))),
        }
    }

    /// The library cannot be kept from reconnecting.
    fn check_connection(&self) -> Result<(), LogError> {
        match self.client.statistics().connects.load(Ordering::Relaxed) {
            0 | 1 => Ok(()),
            _ => Err(LogError::Unavailable("the connection was lost".into())),
        }
    }
}

fn is_down(replica: &Value) -> bool {
    replica["offline"] == true
        || replica["active"].as_u64().is_none_or(|it| it == 0 || SILENT_NANOS < it)
}

/// Returns true if a stream has a leader that reaches a majority. One that is cut off goes on
/// answering.
fn is_led(cluster: &Value) -> bool {
    let replicas = cluster["replicas"].as_array().map_or(&[][..], Vec::as_slice);
    cluster["leader"].is_string()
        && 2 * replicas.iter().filter(|it| is_down(it)).count() <= replicas.len()
}

fn has_code(error: &Value, codes: &[u64]) -> bool {
    codes.iter().any(|code| error["err_code"] == *code)
}

/// Returns true if the message is in no replica of the stream, and would be refused again.
fn is_refusal(error: &Value) -> bool {
    // A disk that fails has the same code as `maximum bytes exceeded`.
    let is_limit = error["description"].as_str().is_some_and(|text| text.starts_with("maximum"));
    error["code"] == 400
        || has_code(error, NO_RESOURCES)
        || (is_limit && has_code(error, &[NOT_STORED]))
}

fn reason(error: &Value) -> String {
    format!("JetStream answers {}", error["description"])
}

#[async_trait]
impl SharedLogStore for JetStream {
    async fn examine(&self, may_create: bool) -> Result<StoreReport, LogError> {
        let version = self.client.server_info().version;
        if !self.client.is_server_compatible(2, 12, 0) {
            return Err(LogError::Unsuitable(format!(
                "expected NATS 2.12 or later, found {version}"
            )));
        }
        let (caveats, has_log) = self.examine_streams(may_create).await?;
        let name = format!("NATS JetStream {version}");
        Ok(StoreReport { name, caveats, changing_caveats: Vec::new(), has_log })
    }

    fn max_entry_bytes(&self) -> usize {
        // Headers count too.
        self.client.max_payload().saturating_sub(1_024)
    }

    fn staleness(&self) -> Duration {
        // A leader steps down 10 s after it has lost its quorum.
        Duration::from_secs(12)
    }

    async fn observe(&self) -> Result<StoreObservation, LogError> {
        let info = self.call(format!("STREAM.INFO.{}", self.address.name), json!({}), &[]).await?;
        let cluster = &info.unwrap_or_default()["cluster"];
        let mut status = StoreStatus::default();
        let replica = |replica: &Value| {
            let state = match replica["lag"].as_u64() {
                _ if is_down(replica) => ServerState::Down,
                Some(lag) if IN_FLIGHT < lag => ServerState::Behind,
                _ => ServerState::Current,
            };
            StoreServer { name: replica["name"].as_str().unwrap_or_default().into(), state }
        };
        status.servers =
            cluster["replicas"].as_array().into_iter().flatten().map(replica).collect();
        let name = match cluster["leader"].as_str() {
            Some(leader) => leader.into(),
            None if status.servers.is_empty() => self.client.server_info().server_name,
            None => return Err(LogError::Unavailable("JetStream has no leader".into())),
        };
        status.servers.push(StoreServer { name, state: ServerState::Leads });
        status.servers.sort_by(|one, other| one.name.cmp(&other.name));
        status.needs_majority = true;
        let running = status.servers.iter().filter(|server| server.state != ServerState::Down);
        status.has_second_copy = Some(1 < running.count());
        Ok(StoreObservation { status, ..StoreObservation::default() })
    }

    async fn head(&self) -> Result<u64, LogError> {
        // A request during an election gets no response, also not from the winner.
        let ask = |_| async {
            let info =
                self.call(format!("STREAM.INFO.{}", self.address.name), json!({}), &[]).await?;
            let info = info.filter(|info| info.get("cluster").is_none_or(is_led));
            let head = info.and_then(|info| info["state"]["last_seq"].as_u64());
            head.ok_or_else(|| LogError::Unavailable("JetStream has no leader".into()))
        };
        first_response(MAX_HEDGED_REQUESTS, ask).await
    }

    async fn read(&self, after: u64) -> Result<Vec<(u64, Bytes)>, LogError> {
        let subject = &format!("{}.DIRECT.GET.{}", self.api, self.address.name);
        let log = format!("{}.log", self.address.name);
        let page = &json!({
            "seq": after + 1, "next_by_subj": log, "batch": PAGE_ENTRIES, "max_bytes": PAGE_BYTES,
        });

        let ask = |turn| async move {
            if 0 < turn {
                // On a slow line, the first page comes before this response, and is not sent twice.
                self.ask(&format!("STREAM.INFO.{}", self.address.name), &json!({})).await?;
            }
            let inbox = self.client.new_inbox();
            let mut responses = self.client.subscribe(inbox.clone()).await.map_err(unavailable)?;
            let asked =
                self.client.publish_with_reply(subject.clone(), inbox, page.to_string().into());
            asked.await.map_err(unavailable)?;
            let first = responses.next().await;
            Ok(futures_util::stream::iter(first).chain(responses))
        };
        let entries = async {
            // NATS gives the request to any replica, also to a silent one.
            let mut responses = first_response(MAX_HEDGED_REQUESTS, ask).await?;
            let mut entries = Vec::new();
            while let Some(Message { status, headers, payload, .. }) = responses.next().await {
                let number =
                    headers.and_then(|all| all.get("Nats-Sequence")?.as_str().parse().ok());
                match (status.map(|status| status.as_u16()), number) {
                    (None, Some(number)) => entries.push((number, payload)),
                    // The end of the page, or of the log.
                    (Some(204 | 404), _) => return self.check_connection().map(|()| entries),
                    _ => break,
                }
            }
            Err(LogError::Unavailable("no server of JetStream has the log".into()))
        };
        self.unless_denied(subject, entries).await
    }

    async fn append(&self, after: u64, entry: Bytes) -> Result<AppendOutcome, LogError> {
        self.publish(
            format!("{}.log", self.address.name),
            "Nats-Expected-Last-Sequence",
            after,
            entry,
        )
        .await
    }

    async fn secrets(&self, block: u32) -> Result<Option<(u64, Bytes)>, LogError> {
        let last = json!({ "last_by_subj": format!("{}.secrets.{block}", self.address.name) });
        let found =
            self.call(format!("STREAM.MSG.GET.{}_secrets", self.address.name), last, NO_MESSAGE);
        let Some(found) = found.await? else { return Ok(None) };
        let bytes = BASE64_STANDARD.decode(found["message"]["data"].as_str().unwrap_or_default());
        let revision = found["message"]["seq"].as_u64().unwrap_or_default();
        Ok(Some((revision, bytes.map_err(unavailable)?.into())))
    }

    async fn set_secrets(&self, block: u32, revision: u64, bytes: Bytes) -> Result<(), LogError> {
        let header = "Nats-Expected-Last-Subject-Sequence";
        self.publish(format!("{}.secrets.{block}", self.address.name), header, revision, bytes)
            .await
            .map(drop)
    }

    async fn clear(&self) -> Result<(), LogError> {
        // The stream of the log allows no purge.
        for suffix in ["_secrets", ""] {
            self.call(format!("STREAM.DELETE.{}{suffix}", self.address.name), Value::Null, &[])
                .await?;
        }
        self.examine(true).await.map(drop)
    }

    async fn announce(&self, notice: Bytes) -> Result<(), LogError> {
        self.client
            .publish(format!("{}.notices", self.address.name), notice)
            .await
            .map_err(unavailable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_silent_server_and_a_failing_one_are_passed_over() {
        let call = |turn| async move {
            match turn {
                0 => std::future::pending().await,
                1 => Err(LogError::Full),
                _ => Ok(turn),
            }
        };
        assert_eq!(first_response(3, call).await.ok(), Some(2));
        assert_eq!(first_response(3, |turn| call(turn + 1)).await.ok(), None);
    }

    #[test]
    fn a_leader_needs_a_majority_with_itself() {
        for (silences, expected) in
            [(&[][..], true), (&[9], false), (&[1, 9], true), (&[9, 9], false)]
        {
            let replicas: Value =
                silences.iter().map(|it| json!({ "active": it * 1_000_000_000_u64 })).collect();
            assert_eq!(
                is_led(&json!({ "leader": "a", "replicas": replicas })),
                expected,
                "{silences:?}"
            );
        }
    }
}
