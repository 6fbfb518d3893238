//! Views that are built while others answer.

use everview_core as core;
use serde::{Deserialize, Serialize};
use tsify::Tsify;

/// The progress of views that are being built.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Progress {
    /// The number of events that are folded.
    pub done: u64,
    /// The number of events to fold. When all are done, the new views replace the old ones.
    pub total: u64,
}

/// An event that a view set aside.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Quarantined {
    /// The event's position.
    pub position: u64,
    /// The view.
    pub view: String,
    /// The reason.
    pub error: String,
    /// The position of the refused event of the same key that it waits behind. It is missing if the
    /// view refused this event itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub behind: Option<u64>,
}

/// The events whose quarantine other definitions would change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Rehearsal {
    /// The events that are set aside now and that the views would accept, as far as they are kept.
    pub mended: Vec<Quarantined>,
    /// The events that the views would set aside, as far as they would be kept.
    pub refused: Vec<Quarantined>,
    /// The number of all events that the views would set aside.
    pub refused_count: u64,
}

impl From<core::Progress> for Progress {
    fn from(core::Progress { done, total }: core::Progress) -> Self {
        Self { done, total }
    }
}

impl From<&core::Quarantined> for Quarantined {
    fn from(refused: &core::Quarantined) -> Self {
        Self {
            position: refused.position.get(),
            view: refused.view.clone(),
            error: refused.error.to_string(),
            behind: refused.behind().map(core::Position::get),
        }
    }
}

impl From<core::Rehearsal> for Rehearsal {
    fn from(rehearsal: core::Rehearsal) -> Self {
        let all = |events: &[core::Quarantined]| events.iter().map(Into::into).collect();
        Self {
            mended: all(&rehearsal.mended),
            refused: all(&rehearsal.refused),
            refused_count: rehearsal.refused_count,
        }
    }
}
