//! The events whose version an upcaster of the module cannot tell from their fields.
//!
//! The host finds the kinds of such events in the application (`version-ambiguities.ts` of the npm
//! package). A node gives the notice about a kind if its log has such an event, or if it would
//! refuse to deploy the module.

use everview_core::Log;
use serde::Deserialize;

use crate::log::OWN_SOURCE;

/// A kind of events that could be of an old version or of the latest.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct VersionAmbiguity {
    pub(crate) notice: String,
    event_type: String,
    /// The fields that such an event has, and those that it lacks.
    present: Vec<String>,
    absent: Vec<String>,
    severity: AmbiguitySeverity,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum AmbiguitySeverity {
    Possible,
    Likely,
    /// A stored module goes on running, but no such module is deployed.
    Refused,
}

impl VersionAmbiguity {
    pub(super) fn is_refused(&self) -> bool {
        self.severity == AmbiguitySeverity::Refused
    }

    pub(crate) fn needs_notice(&self, log: &Log) -> bool {
        self.is_refused() || self.occurs_in(log)
    }

    fn occurs_in(&self, log: &Log) -> bool {
        log.has_event_with(&self.event_type, |source, has_field| {
            // Erased events have the node's source, and no data in any version.
            source != OWN_SOURCE
                && self.present.iter().all(|field| has_field(field))
                && !self.absent.iter().any(|field| has_field(field))
        })
    }
}
