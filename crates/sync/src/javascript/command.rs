//! Commands from JavaScript, and their outcomes.

use everview_core as core;
use everview_core::command::RejectionReason;
use everview_core::{DispatchError, Position};
use serde::{Deserialize, Serialize};
use tsify::Tsify;

use super::ArgumentError;
use super::argument::read;

/// A request to change one stream.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Command {
    /// The type, such as `PayOrder`.
    pub r#type: String,
    /// The stream.
    pub stream: String,
    /// The data, as JSON text.
    pub data: String,
    /// The idempotency key, of 1 to 255 bytes. It identifies the request, so a command that is sent
    /// again must have the same one. The ids of the command's events are derived from it, here and
    /// on the server.
    pub key: String,
    /// The version that the stream must have, so that the command fails if another one came first.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub expected_version: Option<u64>,
}

/// The outcome of a command, or the expected one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(tag = "status", rename_all = "kebab-case")]
pub enum Outcome {
    /// The command was accepted.
    Accepted {
        /// The positions of its events; empty if there was nothing to do.
        positions: Vec<u64>,
        /// The version of the stream after them.
        version: u64,
    },
    /// The rules do not allow the command.
    Rejected {
        /// The reason.
        reason: String,
        /// The data that the rule has given with it, as JSON.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[tsify(optional)]
        details: Option<String>,
    },
    /// The command could not be decided.
    Undecided {
        /// The error.
        error: String,
    },
}

/// A command that is or was shown ahead of the server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Pending {
    /// The command. It may be sent any number of times with the same key.
    pub command: Command,
    /// The time of its dispatch, and of its events, in RFC 3339.
    pub time: String,
    /// The expected outcome with the log as it is now.
    pub outcome: Outcome,
}

impl Command {
    /// Reads a command.
    ///
    /// ```
    /// use everview_sync::javascript::Command;
    ///
    /// let json = r#"{"type": "Pay", "stream": "order-1", "data": "{}", "key": "k-1"}"#;
    /// assert_eq!(Command::from_json(json)?.idempotency_key.as_deref(), Some("k-1"));
    /// # Ok::<(), everview_sync::javascript::ArgumentError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns [`ArgumentError`] if it has another shape.
    pub fn from_json(json: &str) -> Result<core::Command, ArgumentError> {
        read(json, |node| {
            let fields = node.fields(&["type", "stream", "data", "key", "expectedVersion"])?;
            let need = |field| fields.need(field)?.text();
            Ok(core::Command {
                metadata: Vec::new(),
                command_type: need("type")?,
                stream: need("stream")?,
                data: need("data")?,
                idempotency_key: Some(need("key")?),
                expected_version: fields
                    .get("expectedVersion")
                    .map(|version| version.count("u64"))
                    .transpose()?,
            })
        })
    }
}

impl From<core::Outcome> for Outcome {
    fn from(outcome: core::Outcome) -> Self {
        match outcome {
            core::Outcome::Accepted { positions, version } => Self::Accepted {
                positions: positions.into_iter().map(Position::get).collect(),
                version,
            },
            core::Outcome::Rejected(reason) => {
                let RejectionReason { message, typed, .. } = RejectionReason::split(&reason);
                let details = typed.and_then(|typed| typed.get("data")).map(|it| it.text().into());
                Self::Rejected { reason: message.into(), details }
            }
        }
    }
}

impl From<&core::command::Pending> for Pending {
    fn from(pending: &core::command::Pending) -> Self {
        let core::Command { command_type, stream, data, idempotency_key, expected_version, .. } =
            pending.command.clone();
        let undecided = |error: DispatchError| Outcome::Undecided { error: error.to_string() };
        Self {
            command: Command {
                r#type: command_type,
                stream,
                data,
                key: idempotency_key.unwrap_or_default(),
                expected_version,
            },
            time: pending.now.to_string(),
            outcome: pending.prediction.clone().map_or_else(undecided, Outcome::from),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Command;

    #[test]
    fn a_command_of_another_shape_is_refused() {
        let refused = |json| Command::from_json(json).unwrap_err().to_string();
        assert_eq!(refused(r#"{"type": "Pay"}"#), "missing field `stream`");
        assert_eq!(
            refused(r#"{"type": "Pay", "stream": "s", "data": {}, "key": "k"}"#),
            "invalid type: a table, expected a string"
        );
    }
}
