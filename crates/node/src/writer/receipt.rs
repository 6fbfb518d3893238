//! The stored form of a command's receipt.

use everview_core::command::{Outcome, Receipt};
use everview_core::{Epoch, Position};
use serde::{Deserialize, Serialize};

use crate::log::LogError;

/// A receipt as the log stores it.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredReceipt {
    command: u64,
    /// The positions of the events, and the version of the stream after them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    accepted: Option<(Vec<u64>, u64)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rejected: Option<String>,
    /// The position and epoch of the last event in the stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    last: Option<(u64, u64)>,
}

impl StoredReceipt {
    pub(super) fn new(receipt: &Receipt) -> Self {
        let (accepted, rejected) = match &receipt.outcome {
            Outcome::Accepted { positions, version } => {
                let positions = positions.iter().map(|position| position.get()).collect();
                (Some((positions, *version)), None)
            }
            Outcome::Rejected(reason) => (None, Some(reason.clone())),
        };
        let last = receipt.last.map(|(position, epoch)| (position.get(), epoch.get()));
        Self { command: receipt.command, accepted, rejected, last }
    }

    pub(super) fn read(key: &str, receipt_json: &str) -> Result<Receipt, LogError> {
        let corrupt = |detail: String| LogError::Corrupt {
            detail: format!("the answer to the command `{key}` cannot be read: {detail}"),
        };
        let stub: Self =
            serde_json::from_str(receipt_json).map_err(|error| corrupt(error.to_string()))?;
        let outcome = match (stub.accepted, stub.rejected) {
            (Some((positions, version)), None) => {
                let positions = positions.into_iter().map(Position::new).collect();
                Outcome::Accepted { positions, version }
            }
            (None, Some(reason)) => Outcome::Rejected(reason),
            _ => return Err(corrupt("it is neither accepted nor rejected".into())),
        };
        let last = stub.last.map(|(position, epoch)| (Position::new(position), Epoch::new(epoch)));
        Ok(Receipt::new(key, stub.command, outcome, last))
    }
}
