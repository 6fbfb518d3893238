//! The events whose version an upcaster of the module cannot tell from their fields.
//!
//! The host finds the kinds of such events in the application (`version-ambiguities.ts` of the npm
//! package). A node gives the notice about a kind if its log has such an event, or if releases
//! read that kind differently.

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
    /// The sources whose events are not meant.
    except_sources: Vec<String>,
    differs_by_release: bool,
}

impl VersionAmbiguity {
    pub(crate) fn needs_notice(&self, log: &Log) -> bool {
        self.differs_by_release || self.occurs_in(log)
    }

    fn occurs_in(&self, log: &Log) -> bool {
        log.has_event_with(&self.event_type, |source, has_field| {
            // Erased events have the node's source, and no data in any version.
            source != OWN_SOURCE
                && self.except_sources.iter().all(|excepted| excepted != source)
                && self.present.iter().all(|field| has_field(field))
                && !self.absent.iter().any(|field| has_field(field))
        })
    }
}
