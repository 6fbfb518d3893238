//! The shared log in NATS `JetStream`: a message for each entry, so that none can be half written.
//!
//! Entries are read by direct get, since consumers may stall after a server is lost.

use std::sync::atomic::Ordering;
use std::time::Duration;

use async_nats::{Client, ConnectOptions, HeaderMap, Message, ServerAddr};
use async_trait::async_trait;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use everview_protocol::wire::{ServerState, StoreServer, StoreStatus};
use futures_util::StreamExt as _;
use futures_util::future::select_all;
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::{
    CONNECT_TIMEOUT, Findings, Hear, PAGE_BYTES, PAGE_ENTRIES, Placing, Store, StoreAddress,
    unavailable,
};
use crate::log::LogError;

/// The error codes of `JetStream` for a missing stream, a missing message, and another last message.
const NO_STREAM: &[u64] = &[10_059];
const NO_MESSAGE: &[u64] = &[10_037];
const OTHER_SEQUENCE: &[u64] = &[10_071, 10_164];

/// The error codes for a message above `max_msg_size`, for a limit of the account or the server, and
/// for a message that the stream has not stored.
const TOO_LARGE: u64 = 10_054;
const NO_RESOURCES: &[u64] = &[10_002, 10_023, 10_028, 10_047];
const NOT_STORED: u64 = 10_077;

/// The most bytes of the headers of a message.
const HEADER_BYTES: usize = 128;

/// The time after which the head is asked for once more.
const ASK_AGAIN: Duration = Duration::from_millis(100);

/// The nanoseconds without a sign of a replica after which it counts as down. It gives one each second.
const SILENT_NANOS: u64 = 3_000_000_000;

/// The number of entries that a replica may lack while it keeps up.
const IN_FLIGHT: u64 = 16;

pub(super) struct JetStream {
    client: Client,
    /// The name of the stream, and the beginning of all subjects.
    name: String,
    _listening: JoinSet<()>,
}

/// Connects to one server of `[USER:PASSWORD@]HOST[,HOST…][/NAME]`.
pub(super) async fn connect(
    address: &StoreAddress,
    rest: &str,
    attempt: usize,
    hear: Hear,
) -> Result<JetStream, LogError> {
    let (login, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
    let (hosts, name) = rest.trim_end_matches('/').split_once('/').unwrap_or((rest, "everview"));
    if !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)) {
        return Err(LogError::Unsuitable(format!(
            "expected nats://HOST,HOST/NAME with letters, digits, - and _ in NAME, found `{name}`"
        )));
    }
    let servers: Result<Vec<ServerAddr>, _> = hosts.split(',').map(str::parse).collect();
    let servers = servers.map_err(|error| LogError::Unsuitable(error.to_string()))?;
    servers.iter().try_for_each(|server| address.check_guarded(server.host()))?;
    let decoded = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let mut options = match login.split_once(':') {
        Some((user, word)) => ConnectOptions::with_user_and_password(decoded(user), decoded(word)),
        None if login.is_empty() => ConnectOptions::new(),
        None => ConnectOptions::with_token(decoded(login)),
    };
    if let Some(tls) = address.tls.clone() {
        options = options.require_tls(true).tls_client_config(tls);
    }
    let options = options.ignore_discovered_servers().max_reconnects(1).name("everview");
    let connected = options.connect(&servers[attempt % servers.len()]);
    let connected = tokio::time::timeout(CONNECT_TIMEOUT, connected).await.map_err(unavailable)?;
    let client = connected.map_err(unavailable)?;
    let mut notices = client.subscribe(format!("{name}.notices")).await.map_err(unavailable)?;
    let mut listening = JoinSet::new();
    listening.spawn(async move {
        while let Some(notice) = notices.next().await {
            hear(&notice.payload);
        }
    });
    Ok(JetStream { client, name: name.into(), _listening: listening })
}

impl JetStream {
    /// Calls the API. Returns none for the errors in `expected`.
    async fn call(
        &self,
        path: String,
        body: Value,
        expected: &[u64],
    ) -> Result<Option<Value>, LogError> {
        let answer = self.client.request(format!("$JS.API.{path}"), body.to_string().into()).await;
        let answer = self.parse(&answer.map_err(unavailable)?)?;
        let Some(error) = answer.get("error") else { return Ok(Some(answer)) };
        if has_code(error, expected) { Ok(None) } else { Err(LogError::Unavailable(reason(error))) }
    }

    /// Publishes a message if the sequence that a header names is as expected.
    async fn publish(
        &self,
        subject: String,
        (header, sequence): (&str, u64),
        bytes: Bytes,
    ) -> Result<Placing, LogError> {
        let (mut headers, found) = (HeaderMap::new(), bytes.len());
        headers.insert(header, sequence.to_string());
        let answer = self.client.request_with_headers(subject, headers, bytes).await;
        let answer = self.parse(&answer.map_err(unavailable)?)?;
        match answer.get("error") {
            None => Ok(Placing::Placed),
            Some(error) if has_code(error, OTHER_SEQUENCE) => Ok(Placing::Overtaken),
            Some(error) if has_code(error, &[TOO_LARGE]) => {
                let stream = answer["stream"].as_str().unwrap_or(&self.name);
                let info = self.call(format!("STREAM.INFO.{stream}"), json!({}), &[]).await?;
                let most = info.and_then(|info| info["config"]["max_msg_size"].as_u64());
                let most = most.and_then(|most| usize::try_from(most).ok()).unwrap_or(found);
                Err(LogError::TooLarge { most: most.saturating_sub(HEADER_BYTES), found })
            }
            Some(error) if is_refusal(error) => Err(LogError::Refused(reason(error))),
            Some(error) => Err(LogError::Unavailable(reason(error))),
        }
    }

    fn parse(&self, message: &Message) -> Result<Value, LogError> {
        self.check_connection()?;
        serde_json::from_slice(&message.payload).map_err(unavailable)
    }

    /// The library cannot be kept from reconnecting.
    fn check_connection(&self) -> Result<(), LogError> {
        match self.client.statistics().connects.load(Ordering::Relaxed) {
            0 | 1 => Ok(()),
            _ => Err(LogError::Unavailable("the connection was lost".into())),
        }
    }

    /// Returns the settings of a stream, which is created with `wanted` if it is missing.
    async fn stream(&self, name: &str, mut wanted: Value) -> Result<Value, LogError> {
        let mut info = self.call(format!("STREAM.INFO.{name}"), json!({}), NO_STREAM).await?;
        if info.is_none() {
            let is_clustered = self.client.server_info().cluster.is_some();
            wanted["num_replicas"] = if is_clustered { 3 } else { 1 }.into();
            wanted["name"] = name.into();
            info = self.call(format!("STREAM.CREATE.{name}"), wanted.clone(), &[]).await?;
        }
        let found = info.unwrap_or_default()["config"].take();
        let lasting = json!({ "storage": "file", "retention": "limits", "max_age": 0 });
        for (setting, value) in
            [&wanted, &lasting].into_iter().filter_map(Value::as_object).flatten()
        {
            if found[setting] != *value {
                let found = &found[setting];
                return Err(LogError::Unsuitable(format!(
                    "expected {value} as {setting} of the stream {name}, found {found}"
                )));
            }
        }
        Ok(found)
    }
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
impl Store for JetStream {
    async fn examine(&self, may_create: bool) -> Result<Findings, LogError> {
        let (name, version) = (&self.name, self.client.server_info().version);
        if !self.client.is_server_compatible(2, 12, 0) {
            return Err(LogError::Unsuitable(format!(
                "expected NATS 2.12 or later, found {version}"
            )));
        }
        if !self.client.server_info().jetstream {
            return Err(LogError::Unsuitable(
                "JetStream is off: start NATS with --jetstream".into(),
            ));
        }
        let title = format!("NATS JetStream {version}");
        let info = || self.call(format!("STREAM.INFO.{name}"), json!({}), NO_STREAM);
        let secrets = || self.call(format!("STREAM.INFO.{name}_secrets"), json!({}), NO_STREAM);
        if !may_create && (info().await?.is_none() || secrets().await?.is_none()) {
            return Ok(Findings { name: title, caveats: Vec::new(), has_log: false });
        }
        let log = json!({
            "subjects": [format!("{name}.log")], "max_msgs_per_subject": -1, "discard": "new",
            "allow_direct": true, "deny_delete": true, "deny_purge": true,
        });
        let log = self.stream(name, log).await?;
        let secrets = json!({
            "subjects": [format!("{name}.secrets.*")], "max_msgs_per_subject": 1, "discard": "new",
        });
        self.stream(&format!("{name}_secrets"), secrets).await?;
        let mut caveats = vec![
            "A power cut loses answered writes unless NATS has sync_interval: always, which a \
             node cannot see"
                .to_owned(),
        ];
        if log["num_replicas"].as_u64() < Some(3) {
            caveats
                .push("The log has fewer than 3 replicas: it stops when a server is lost".into());
        }
        Ok(Findings { name: title, caveats, has_log: true })
    }

    fn most_bytes(&self) -> usize {
        // Headers count too.
        self.client.max_payload().saturating_sub(1_024)
    }

    fn staleness(&self) -> Duration {
        // A leader steps down 10 s after it has lost its quorum.
        Duration::from_secs(12)
    }

    async fn servers(&self) -> Result<StoreStatus, LogError> {
        let info = self.call(format!("STREAM.INFO.{}", self.name), json!({}), &[]).await?;
        let (cluster, mut status) = (&info.unwrap_or_default()["cluster"], StoreStatus::default());
        let replica = |replica: &Value| {
            let is_silent =
                replica["active"].as_u64().is_none_or(|it| it == 0 || SILENT_NANOS < it);
            let state = match replica["lag"].as_u64() {
                _ if replica["offline"] == true || is_silent => ServerState::Down,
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
        Ok(status)
    }

    async fn head(&self) -> Result<u64, LogError> {
        // A request during an election gets no answer, also not from the winner.
        let ask = async |turn: u32| {
            if 0 < turn {
                tokio::time::sleep(turn * ASK_AGAIN).await;
            }
            let info = self.call(format!("STREAM.INFO.{}", self.name), json!({}), &[]).await?;
            let is_led =
                |info: &Value| info.get("cluster").is_none_or(|of| of["leader"].is_string());
            let head = info.filter(is_led).and_then(|info| info["state"]["last_seq"].as_u64());
            head.ok_or_else(|| LogError::Unavailable("JetStream has no leader".into()))
        };
        select_all((0..10).map(|turn| Box::pin(ask(turn)))).await.0
    }

    async fn read(&self, after: u64) -> Result<Vec<(u64, Bytes)>, LogError> {
        let inbox = self.client.new_inbox();
        let mut answers = self.client.subscribe(inbox.clone()).await.map_err(unavailable)?;
        let (subject, log) =
            (format!("$JS.API.DIRECT.GET.{}", self.name), format!("{}.log", self.name));
        let page = json!({
            "seq": after + 1, "next_by_subj": log, "batch": PAGE_ENTRIES, "max_bytes": PAGE_BYTES,
        });
        let asked = self.client.publish_with_reply(subject, inbox, page.to_string().into()).await;
        asked.map_err(unavailable)?;
        let mut entries = Vec::new();
        while let Some(Message { status, headers, payload, .. }) = answers.next().await {
            let number = headers.and_then(|all| all.get("Nats-Sequence")?.as_str().parse().ok());
            match (status.map(|status| status.as_u16()), number) {
                (None, Some(number)) => entries.push((number, payload)),
                // The end of the page, or of the log.
                (Some(204 | 404), _) => return self.check_connection().map(|()| entries),
                _ => break,
            }
        }
        Err(LogError::Unavailable("no server of JetStream has the log".into()))
    }

    async fn append(&self, after: u64, entry: Bytes) -> Result<Placing, LogError> {
        self.publish(format!("{}.log", self.name), ("Nats-Expected-Last-Sequence", after), entry)
            .await
    }

    async fn secrets(&self, block: u32) -> Result<Option<(u64, Bytes)>, LogError> {
        let last = json!({ "last_by_subj": format!("{}.secrets.{block}", self.name) });
        let found = self.call(format!("STREAM.MSG.GET.{}_secrets", self.name), last, NO_MESSAGE);
        let Some(found) = found.await? else { return Ok(None) };
        let bytes = BASE64_STANDARD.decode(found["message"]["data"].as_str().unwrap_or_default());
        let revision = found["message"]["seq"].as_u64().unwrap_or_default();
        Ok(Some((revision, bytes.map_err(unavailable)?.into())))
    }

    async fn set_secrets(&self, block: u32, revision: u64, bytes: Bytes) -> Result<(), LogError> {
        let expected = ("Nats-Expected-Last-Subject-Sequence", revision);
        self.publish(format!("{}.secrets.{block}", self.name), expected, bytes).await.map(drop)
    }

    async fn announce(&self, notice: Bytes) -> Result<(), LogError> {
        self.client.publish(format!("{}.notices", self.name), notice).await.map_err(unavailable)
    }
}
