//! The imports that reactions have to know of, since history is not news.
//!
//! An import announces each batch in a metadata record before it writes the events. So they stay as
//! they were written, and are told from the live events between them, also after any crash.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::id::{HashedId, ShortId, ShortIds};

/// How long the reactions rest after an import has announced a batch.
const REST_MILLIS: i64 = 120_000;

/// The number that stands for the copies of a source. That of an import is a hash.
const COPY: u32 = u32::MAX;

/// The number that stands for the changes by which unknown values of a source become known.
const MENDING: u32 = u32::MAX - 1;

/// The next step of an import.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ImportStep {
    /// A number that all steps of an import share.
    pub(crate) import: u32,
    pub(crate) stage: ImportStage,
    /// True if its rows are work even if that is overdue.
    #[serde(default)]
    pub(crate) overdue: bool,
    /// The hashes of the events that come next, in Base64.
    #[serde(default)]
    #[schema(value_type = String)]
    events: ShortIds,
    /// True if it is of the copy that a source makes after a restore.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(ignore)]
    is_restored: bool,
}

/// The stages of an import.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ImportStage {
    /// The batches so far are written, and another one follows.
    Batch,
    /// All batches are written.
    End,
    /// It was given up. Its last batch may still arrive.
    Stop,
}

/// The response to a step.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct ImportReceipt {
    /// False if there is no reaction that could rest.
    pub has_reactions: bool,
    /// The number of skipped rows of each reaction, at the end and if they are counted by then.
    pub skipped: Option<BTreeMap<String, u64>>,
}

/// The text of one of the metadata records.
#[derive(Debug, Serialize, Deserialize)]
pub struct ImportRecord {
    /// The head of the log.
    pub position: u64,
    /// In milliseconds since 1970.
    pub time: i64,
    pub step: ImportStep,
}

impl ImportStep {
    pub fn new(import: u32, stage: ImportStage, overdue: bool) -> Self {
        Self { import, stage, overdue, events: ShortIds::default(), is_restored: false }
    }

    /// Creates a step of the first copy of a source, or of the one after a restore.
    #[cfg(feature = "postgres")]
    pub(crate) fn of_copy(stage: ImportStage, is_restored: bool) -> Self {
        Self { is_restored, ..Self::new(COPY, stage, false) }
    }

    /// Creates a step for changes that replace unknown values. Their rows may have been in a view all along.
    #[cfg(feature = "postgres")]
    pub(crate) fn of_mending(stage: ImportStage) -> Self {
        Self::new(MENDING, stage, false)
    }

    pub fn add_event(&mut self, source: &str, id: &str) {
        if !self.overdue {
            self.events.0.push(event_id(source, id).short());
        }
    }
}

/// Returns a name for an event that is the same in every log.
pub(super) fn event_id(source: &str, id: &str) -> HashedId {
    HashedId::of(&[0; 32], format!("{} {source}{id}", source.len()).as_bytes())
}

#[derive(Debug)]
struct ImportBatch {
    /// The number of its metadata record.
    number: u64,
    import: u32,
    is_first_copy: bool,
    /// Its events are after this position, and up to `end` once the import has gone on.
    after: u64,
    end: Option<u64>,
    time: i64,
    rests_until: i64,
    /// Sorted.
    events: Vec<ShortId>,
}

/// The batches that some reaction has not passed yet.
#[derive(Debug, Default)]
pub(super) struct PendingImports {
    /// The number of the last metadata record that was read.
    pub(super) last: u64,
    batches: VecDeque<ImportBatch>,
}

impl PendingImports {
    /// Takes in the next metadata record.
    pub(super) fn add(&mut self, ImportRecord { position, time, step }: ImportRecord) {
        let ImportStep { import, stage, overdue, events: ShortIds(mut events), is_restored } = step;
        self.last += 1;
        let before = self.batches.iter_mut().rfind(|it| it.import == import && it.end.is_none());
        if let Some(before) = before {
            before.rests_until = i64::MIN;
            before.end = (stage != ImportStage::Stop).then_some(position);
        }
        if stage == ImportStage::Batch {
            events.sort_unstable();
            // Overdue work would act on the half of a history that an interrupted import leaves.
            let rests_until = if overdue { i64::MAX } else { time.saturating_add(REST_MILLIS) };
            self.batches.push_back(ImportBatch {
                number: self.last,
                import,
                is_first_copy: import == COPY && !is_restored,
                after: position,
                end: None,
                time,
                rests_until,
                events,
            });
        }
    }

    /// Drops the batches up to a position.
    pub(super) fn pass(&mut self, position: u64) {
        self.batches.retain(|batch| batch.end.is_none_or(|end| position < end));
    }

    /// Returns the number of metadata records that no reader needs.
    pub(super) fn passed(&self) -> u64 {
        self.batches.front().map_or(self.last, |batch| batch.number - 1)
    }

    /// Returns the last positions of the batches, as far as they are known.
    pub(super) fn ends(&self) -> impl Iterator<Item = u64> {
        self.batches.iter().filter_map(|batch| batch.end)
    }

    /// Returns the imports for which the reactions rest.
    pub(super) fn running(&self, now: i64) -> impl Iterator<Item = u32> {
        self.batches.iter().filter(move |batch| now < batch.rests_until).map(|batch| batch.import)
    }

    /// Returns the time at which an event was imported as history, if it was. A first copy is no history
    /// for a reaction that `takes_old` rows.
    pub(super) fn time_of(&self, position: u64, event: HashedId, takes_old: bool) -> Option<i64> {
        let mut batches = self.batches_with(position, event);
        batches.find(|batch| !(takes_old && batch.is_first_copy)).map(|batch| batch.time)
    }

    /// Returns true if an event has replaced an unknown value of a source.
    pub(super) fn is_mending(&self, position: u64, event: HashedId) -> bool {
        self.batches_with(position, event).any(|batch| batch.import == MENDING)
    }

    fn batches_with(&self, position: u64, event: HashedId) -> impl Iterator<Item = &ImportBatch> {
        self.batches.iter().take_while(move |batch| batch.after < position).filter(move |batch| {
            batch.end.is_none_or(|end| position <= end)
                && batch.events.binary_search(&event.short()).is_ok()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_import_holds_the_reactions_for_a_while_and_its_events_stay_history() {
        let mut imports = PendingImports::default();
        for (import, overdue) in [(1, false), (2, true)] {
            let mut step = ImportStep::new(import, ImportStage::Batch, overdue);
            step.add_event("/old", &import.to_string());
            imports.add(ImportRecord { position: 5, time: 0, step });
        }
        imports.pass(100);

        assert_eq!(imports.running(REST_MILLIS - 1).collect::<Vec<_>>(), [1, 2]);
        assert_eq!(imports.running(REST_MILLIS).collect::<Vec<_>>(), [2]);
        let times = [(5, "1"), (101, "1"), (101, "2")]
            .map(|(at, id)| imports.time_of(at, event_id("/old", id), false));
        assert_eq!(times, [None, Some(0), None]);
    }

    #[test]
    #[cfg(feature = "postgres")]
    fn the_copy_after_a_restore_ends_a_first_copy_that_the_backup_has_in_part() {
        let mut imports = PendingImports::default();
        for (position, stage, is_restored) in [
            (0, ImportStage::Batch, false),
            (1, ImportStage::Batch, true),
            (2, ImportStage::End, true),
        ] {
            let mut step = ImportStep::of_copy(stage, is_restored);
            step.add_event("/table", "row");
            imports.add(ImportRecord { position, time: 0, step });
        }

        assert_eq!(imports.running(0).count(), 0);
        let times = [1, 2].map(|at| imports.time_of(at, event_id("/table", "row"), true));
        assert_eq!(times, [None, Some(0)]);
        imports.pass(2);
        assert_eq!(imports.passed(), 3);
    }
}
