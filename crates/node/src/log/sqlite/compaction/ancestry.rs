//! Recognises the logs that compactions have made of one original.
//!
//! Their first lineages have the same upper half. Unlike a metadata record, that can be read without the keys, which a
//! restore need not have.

use everview_cluster::{History, Lineage, Term};

use crate::log::{SourceLog, SqliteLog};

const ORIGIN_BITS: u128 = u128::MAX << 64;

/// Returns what the stored history of a log shares with those of its copies and compactions.
pub(in crate::log::sqlite) fn origin_of(history: &History) -> Option<u128> {
    history.terms().first().map(|term| term.lineage.get() & ORIGIN_BITS)
}

/// Returns a new term for the compaction of a log with this stored history.
pub(super) fn inheriting(term: Term, old: &History) -> Term {
    let inherit = |origin| Lineage::new(origin | (term.lineage.get() & !ORIGIN_BITS));
    Term { lineage: origin_of(old).map_or(term.lineage, inherit), ..term }
}

impl SourceLog {
    /// Returns true if a compaction lies between this log and another one, so that their positions are unrelated.
    pub fn is_compacted_apart_from(&self, other: &SqliteLog) -> bool {
        let [own, other] = [&self.history, other.stored_history()];
        let first = |history: &History| history.terms().first().map(|term| term.lineage);
        origin_of(own) == origin_of(other) && first(own) != first(other)
    }
}
