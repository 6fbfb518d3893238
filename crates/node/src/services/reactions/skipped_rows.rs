//! Finds the rows that a reaction has skipped.
//!
//! A ledger knows each row that has got work, or was there when the reaction began. Any other row of
//! the view is skipped: an import, an erasure or other definitions have brought it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use everview_core::{Engine, Key, Row};
use serde::{Deserialize, Serialize};

use super::id::{HashedId, ShortId};

/// The names of the rows that are not skipped. A row that leaves by an event is forgotten; one that
/// other definitions hide is not, so that a rollback repeats nothing.
pub(super) type KnownRows = Arc<BTreeSet<ShortId>>;

/// The result of comparing a view with the known rows, kept up as rows come and go.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SkippedRows {
    /// Names the view and its definitions; none if the reaction was away or had others since.
    pub(super) view: Option<HashedId>,
    /// The first lineage of the log at that time. It tells any later worker of an erasure since.
    pub(super) lineage: Option<HashedId>,
    pub(super) skipped: u64,
    /// An operator's decision about these rows, until it is carried out.
    pub(super) decision: Option<OperatorDecision>,
    /// An earlier release may have posted the rows of the events up to here, under ids of its kind.
    pub(super) named_by_position: u64,
}

/// The two ways for an operator to resolve failed work or skipped rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum OperatorDecision {
    Retry,
    Discard,
}

/// Sorts rows as their view has stored them. No event is known for them, and this is the nearest to
/// the order of their events.
pub(super) fn oldest_first(
    engine: &Engine,
    view: &str,
    mut rows: Vec<(Key, Row)>,
) -> Vec<(Key, Row)> {
    let Some(view) = engine.view(view).filter(|_| 1 < rows.len()) else { return rows };
    let mut ages: BTreeMap<Row, usize> = rows.iter().map(|(_, row)| (Row::clone(row), 0)).collect();
    for (age, row) in view.sample(usize::MAX).enumerate() {
        ages.entry(row).and_modify(|it| *it = age);
    }
    rows.sort_by_cached_key(|(_, row)| ages[row]);
    rows
}
