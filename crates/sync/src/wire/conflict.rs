//! A write conflict between regions, as `GET /conflicts` reports it.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use everview_cluster::conflict::{Conflict, Version};
use serde::{Deserialize, Serialize};

/// Changes to the same row or field that were made without knowledge of each other.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ConflictState {
    /// The row.
    pub row: String,
    /// The field; none for the whole row.
    pub field: Option<String>,
    /// The changes, in the agreed order.
    pub versions: Vec<VersionState>,
    /// The rule that decided.
    pub rule: String,
    /// The reason for the decision.
    pub reason: String,
    /// True if a person still has to decide.
    pub is_open: bool,
    /// A later change that was made with knowledge of all of them, if there is one.
    pub settled: Option<String>,
}

/// One of the changes in conflict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct VersionState {
    /// The value that it wrote.
    pub value: String,
    /// The region that made it.
    pub region: u8,
    /// The number of the change there.
    pub number: u64,
    /// Its time, by the regions' hybrid clocks.
    pub time: String,
    /// The changes of each region that it knew.
    pub knew: String,
    /// True if it was overruled.
    pub is_overruled: bool,
}

impl ConflictState {
    /// Describes a conflict of a row.
    pub fn new(row: &str, conflict: &Conflict) -> Self {
        let overruled: Vec<_> = conflict.overruled().map(|version| version.change.stamp).collect();
        let version = |version: &Version| VersionState {
            value: version.value.as_ref().map_or_else(|| "the row".into(), ToString::to_string),
            region: version.change.stamp.region.get(),
            number: version.change.stamp.number,
            time: version.change.stamp.time.to_string(),
            knew: version
                .change
                .seen
                .iter()
                .map(|(region, number)| format!("{number} of {region}"))
                .collect::<Vec<_>>()
                .join(", "),
            is_overruled: overruled.contains(&version.change.stamp),
        };
        Self {
            row: row.into(),
            field: conflict.field.as_ref().map(ToString::to_string),
            versions: conflict.versions.iter().map(version).collect(),
            rule: conflict.basis.to_string(),
            reason: conflict.reason(),
            is_open: conflict.is_open(),
            settled: conflict.settled.map(|by| format!("{} of {}", by.number, by.region)),
        }
    }
}
