//! Commands and events in JSON, as they travel between a page and its backend.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Command;
use crate::NewEvent;
use crate::encoding::embedded;

/// It has no metadata: a request must not name its own sender.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct SentCommand {
    r#type: String,
    stream: String,
    #[serde(with = "embedded", default = "no_data")]
    data: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    expected_version: Option<u64>,
}

fn no_data() -> String {
    "{}".into()
}

/// Writes `{ type, stream, data, key }` in JSON, as the npm package sends it. The metadata stays behind.
impl Serialize for Command {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { command_type, stream, data, idempotency_key: key, expected_version, .. } =
            self.clone();
        SentCommand { r#type: command_type, stream, data, key, expected_version }
            .serialize(serializer)
    }
}

/// Reads that form. It never has metadata, so add the sender yourself.
impl<'de> Deserialize<'de> for Command {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let SentCommand { r#type, stream, data, key, expected_version } =
            SentCommand::deserialize(deserializer)?;
        let metadata = Vec::new();
        Ok(Self {
            command_type: r#type,
            stream,
            data,
            idempotency_key: key,
            expected_version,
            metadata,
        })
    }
}

/// Writes the object of [`NewEvent::to_json`].
impl Serialize for NewEvent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        embedded::serialize(&self.to_json(), serializer)
    }
}

/// Reads the object of [`NewEvent::from_json`].
impl<'de> Deserialize<'de> for NewEvent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        embedded::read(deserializer, Self::from_json)
    }
}
