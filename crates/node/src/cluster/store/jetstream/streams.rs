//! Creates the streams that are missing, and checks their settings and the node's permissions.

use async_nats::HeaderMap;
use bytes::Bytes;
use futures_util::future::{join, try_join};
use serde_json::{Value, json};

use super::{JetStream, has_code, reason};
use crate::log::LogError;

/// The error codes of `JetStream` for a missing stream, and for an account without `JetStream`.
const NO_STREAM: u64 = 10_059;
const NOT_ENABLED: &[u64] = &[10_039, 10_076];

/// The error codes for replicas on a lone server, and in an account that may not have so many.
const NO_REPLICAS: &[u64] = &[10_074, 10_120];

/// The error codes for too few servers, and for an account that demands `max_bytes`.
const NO_PEERS: u64 = 10_005;
const NO_MAX_BYTES: u64 = 10_113;

/// The part of `max_bytes` that the secrets get beside the log, and the least that they need.
const SECRETS_SHARE: u64 = 4;
const SECRETS_BYTES: u64 = 1 << 20;

impl JetStream {
    /// Checks the streams, after creating those that are missing if it `may_create`. Returns the
    /// promises that do not hold, and true if both exist.
    pub(super) async fn examine_streams(
        &self,
        may_create: bool,
    ) -> Result<(Vec<String>, bool), LogError> {
        let name = &self.address.name;
        let bytes = self.address.max_bytes;
        let log = json!({
            "name": name, "subjects": [format!("{name}.log")], "max_msgs_per_subject": -1,
            "discard": "new", "allow_direct": true, "deny_delete": true, "deny_purge": true,
        });
        let secrets = json!({
            "name": format!("{name}_secrets"), "subjects": [format!("{name}.secrets.*")],
            "max_msgs_per_subject": 1, "discard": "new",
        });
        let for_secrets = bytes.map(|bytes| SECRETS_BYTES.max(bytes / SECRETS_SHARE));
        let found = try_join(
            self.stream(log, bytes, may_create),
            self.stream(secrets, for_secrets, may_create),
        );
        let (log, secrets) = found.await?;
        let mut caveats = vec![
            "A power cut loses answered writes unless NATS has sync_interval: always, which a \
             node cannot see"
                .to_owned(),
        ];
        let (Some(log), Some(secrets)) = (log, secrets) else { return Ok((caveats, false)) };
        if log["num_replicas"].as_u64() < Some(3) {
            caveats
                .push("The log has fewer than 3 replicas: it stops when a server is lost".into());
        }
        for stream in [&log, &secrets].into_iter().filter(|it| it["persist_mode"] == "async") {
            let name = stream["name"].as_str().unwrap_or_default();
            caveats.push(format!(
                "A crash of NATS loses answered writes, since the stream {name} has persist_mode: async"
            ));
        }
        if self.writes {
            match join(self.try_subject("log"), self.try_subject("secrets.none")).await {
                (Err(LogError::Refused(reason)), _) => return Err(LogError::Unsuitable(reason)),
                (Ok(()), Err(LogError::Refused(reason))) => {
                    caveats.push(format!("With --log-keys, writes fail: {reason}"));
                }
                (log, secrets) => log.and(secrets)?,
            }
        }
        Ok((caveats, true))
    }

    /// Finds out whether the node may publish on a subject, with a message that no stream takes.
    async fn try_subject(&self, subject: &str) -> Result<(), LogError> {
        let name = &self.address.name;
        let mut headers = HeaderMap::new();
        headers.insert("Nats-Expected-Stream", format!("not_{name}"));
        self.request(format!("{name}.{subject}"), headers, Bytes::new()).await.map(drop)
    }

    /// Returns the settings of a stream, which have to include those that are `wanted`.
    async fn stream(
        &self,
        wanted: Value,
        max_bytes: Option<u64>,
        may_create: bool,
    ) -> Result<Option<Value>, LogError> {
        let name = wanted["name"].as_str().unwrap_or_default();
        let mut info = self.ask(&format!("STREAM.INFO.{name}"), &json!({})).await?;
        if has_code(&info["error"], &[NO_STREAM]) {
            if !may_create {
                return Ok(None);
            }
            info = self.create(name, wanted.clone(), max_bytes).await?;
        }
        if let Some(error) = info.get("error") {
            return Err(failure(error));
        }
        let found = info["config"].take();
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
        Ok(Some(found))
    }

    /// Creates a stream with three replicas, or with one where there cannot be more. The server does
    /// not tell that beforehand: a lone leaf node names a cluster too.
    async fn create(
        &self,
        name: &str,
        mut settings: Value,
        max_bytes: Option<u64>,
    ) -> Result<Value, LogError> {
        let path = format!("STREAM.CREATE.{name}");
        settings["num_replicas"] = self.address.replicas.unwrap_or(3).into();
        settings["max_bytes"] = max_bytes.map_or(json!(-1), Value::from);
        let response = self.ask(&path, &settings).await?;
        if self.address.replicas.is_some() || !has_code(&response["error"], NO_REPLICAS) {
            return Ok(response);
        }
        settings["num_replicas"] = 1.into();
        self.ask(&path, &settings).await
    }
}

fn failure(error: &Value) -> LogError {
    let reason = reason(error);
    if has_code(error, &[NO_MAX_BYTES]) {
        LogError::Unsuitable(format!("{reason}: add ?max_bytes=NUMBER to the address"))
    } else if has_code(error, &[NO_PEERS]) {
        LogError::Unavailable(format!(
            "{reason}. With fewer than 3 servers, add ?replicas=1 to the address"
        ))
    } else if has_code(error, NOT_ENABLED) || has_code(error, NO_REPLICAS) {
        LogError::Unsuitable(reason)
    } else {
        LogError::Unavailable(reason)
    }
}
