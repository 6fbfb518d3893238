//! An engine that evicts old events, so memory grows with the rows and not with the log.
//!
//! It also writes snapshots. Texts and keys that no row has any more stay
//! in an engine, so it is garbage-collected when they outweigh the rows: a copy with only the rows catches up
//! with it, and takes its place.

mod garbage_collection;
mod pressure;

use std::time::{Duration, Instant};

use everview_core::{Engine, Position, SwapDiff};

use super::admission::TrialFork;
use super::replay_engine::ReplayEngine;
use super::snapshot::SnapshotWriter;
use super::{LogEngine, ViewArchive};
use pressure::LastCollection;
pub(crate) use pressure::MemoryPressure;

/// The maximum number of events since the last snapshot for which a node that stops or pauses writes
/// none, and their maximum size.
const FEW_EVENTS: u64 = 20_000;
const FEW_BYTES: u64 = 8 << 20;

/// The maximum number of events that an engine numbers before it is garbage-collected. It has 32 bits
/// for that.
const MAX_EVENTS: u64 = 1 << 31;

/// How long a garbage collection waits until the events before it are no longer needed.
const PARKING_TIME: Duration = Duration::from_secs(10);

/// An engine, and the work that bounds its memory.
pub(super) struct BoundedEngine {
    pub(super) folded: LogEngine,
    /// The position after which it forgets no events, but spills them.
    pub(super) kept_after: Option<Position>,
    /// The head at the last look, if events before it were still needed then.
    held_until: Option<Position>,
    /// The intervals between its snapshots, if it writes any.
    pub(super) spacing: Option<u64>,
    /// The bytes outside the engine that count towards its budget.
    pub(super) beside: u64,
    /// The engine before the last garbage collection. It has the latest events up to there.
    pub(super) retired: Option<Engine>,
    /// The fork in which limited writes were last tried.
    pub(super) trial_fork: Option<TrialFork>,
    pressure: MemoryPressure,
    last_collection: Option<LastCollection>,
    maintenance: Option<MaintenanceJob>,
    /// Since when a complete garbage collection has waited, because events before it are still needed.
    parked: Option<Instant>,
    /// True if the views took too much memory at the last look.
    is_over: bool,
    /// True if it has spilled, and there was no room to collect its garbage.
    is_stuck: bool,
    /// The positions at which the engine began, and of its last snapshot.
    first: Position,
    snapshot: Position,
    /// The bytes of the views and of their rows when the views had no garbage.
    fresh: (u64, u64),
    /// The bytes of the views when their rows were last measured.
    measured: u64,
    /// The bytes of the constants of live queries after the last garbage collection.
    fresh_constants: u64,
}

/// Work that is done in steps.
enum MaintenanceJob {
    Snapshot(Box<SnapshotWriter>),
    GarbageCollection(Box<ReplayEngine>),
}

impl BoundedEngine {
    pub(super) fn new(engine: Engine, spacing: Option<u64>) -> Self {
        Self {
            first: engine.head(),
            snapshot: engine.head(),
            folded: LogEngine::new(engine),
            kept_after: None,
            held_until: None,
            parked: None,
            spacing,
            beside: 0,
            retired: None,
            trial_fork: None,
            pressure: MemoryPressure::default(),
            last_collection: None,
            maintenance: None,
            is_over: false,
            is_stuck: false,
            fresh: (0, 0),
            measured: 0,
            fresh_constants: 0,
        }
    }

    pub(super) const fn engine(&self) -> &Engine {
        &self.folded.engine
    }

    /// Returns the bytes of its engines.
    pub(super) fn bytes(&self) -> u64 {
        let collected = match &self.maintenance {
            Some(MaintenanceJob::GarbageCollection(replay)) => replay.bytes(),
            _ => 0,
        };
        self.engine().views_bytes() + self.engine().window_bytes() + self.beside + collected
    }

    /// Goes on as another one, and returns the present engine.
    pub(super) fn hand_over(&mut self, next: Self) -> Engine {
        self.maintenance = None;
        self.first = next.first;
        self.fresh = next.fresh;
        self.measured = 0;
        self.snapshot = next.snapshot;
        self.is_stuck = false;
        self.fresh_constants = 0;
        self.trial_fork = None;
        self.folded.unchecked = u64::MAX;
        self.folded.engine.hand_over(next.folded.engine)
    }

    /// Goes on as one that has folded other events, and drops the present engine.
    pub(super) fn change_over(&mut self, mut next: Self, swap_diff: SwapDiff) {
        let mut engine = std::mem::take(&mut self.folded.engine);
        engine.change_over(next.folded.engine, swap_diff);
        next.folded.engine = engine;
        next.folded.unchecked = u64::MAX;
        // A snapshot that is under way has its file in another folder.
        *self = Self { spacing: self.spacing, maintenance: None, ..next };
    }

    /// Looks for no garbage until the views have outgrown so many bytes. That reads all rows in one step.
    pub(super) fn expecting(self, bytes: u64) -> Self {
        Self { measured: bytes, ..self }
    }

    /// Gives up a garbage collection, because the engine may have other views written in Rust now.
    pub(super) fn cancel_collection(&mut self) {
        self.maintenance
            .take_if(|maintenance| matches!(maintenance, MaintenanceJob::GarbageCollection(_)));
    }

    /// Bounds the memory and begins the chore that is due, if enough events came since the last time,
    /// or those that had to stay then are no longer needed.
    pub(super) fn tend(&mut self, archive: &ViewArchive) {
        let is_held = |head: &Position| self.kept_after.is_some_and(|kept| kept < *head);
        if archive.budget.window / 32 < self.folded.unchecked
            || self.maintenance.is_none() && self.has_many_constants(archive)
        {
            self.held_until = Some(self.folded.engine.head()).filter(is_held);
        } else if self.held_until.take_if(|head| !is_held(head)).is_none() {
            return;
        }
        self.folded.unchecked = 0;
        if self.parked.take_if(|since| PARKING_TIME < since.elapsed()).is_some() {
            self.cancel_collection();
        }
        self.forget(archive);
        self.check_views(archive);
        self.measure();
        if let Some(spacing) = self.spacing {
            let views = self.engine().views_bytes();
            let events = spacing * archive.budget.interval(views);
            self.save_after(events, spacing * archive.budget.interval_bytes(views), archive);
        }
    }

    /// Uses a pause of the events for a snapshot, unless folding the new ones takes only a moment.
    pub(super) fn save_while_idle(&mut self, archive: &ViewArchive) {
        let views = self.engine().views_bytes();
        let events = FEW_EVENTS.max(archive.budget.interval(views) / 8);
        self.save_after(events, FEW_BYTES.max(views), archive);
    }

    /// Begins a snapshot if there are so many new events, or if they have so many bytes.
    fn save_after(&mut self, events: u64, bytes: u64, archive: &ViewArchive) {
        let is_due = events <= self.unsaved() || bytes <= self.folded.unsaved_bytes;
        if self.maintenance.is_none() && !archive.keeps_all && is_due {
            archive.save_event_index(self.engine().head());
            self.folded.unsaved_bytes = 0;
            let begun = SnapshotWriter::begin(self.engine(), &archive.snapshots);
            self.maintenance = begun.map(|writer| MaintenanceJob::Snapshot(writer.into()));
            self.snapshot = self.engine().head();
        }
    }

    /// Returns the number of events since the last snapshot.
    fn unsaved(&self) -> u64 {
        self.engine().head().get().saturating_sub(self.snapshot.get())
    }

    /// Notes that the earlier measures say nothing about the present views.
    pub(super) fn note_other_views(&mut self) {
        self.trial_fork = None;
        self.last_collection = None;
        self.fresh = (0, 0);
        self.measured = 0;
        self.folded.unchecked = u64::MAX;
    }

    /// Notes that the snapshots so far are those of other table views.
    pub(super) fn lose_snapshots(&mut self) {
        self.maintenance = None;
        self.snapshot = Position::START;
        self.folded.unchecked = u64::MAX;
    }

    fn forget(&mut self, archive: &ViewArchive) {
        let engine = &mut self.folded.engine;
        let window = archive.budget.window;
        let kept = if archive.keeps_all { Some(Position::START) } else { self.kept_after };
        let forget = |engine: &mut Engine, quarters| {
            engine.forget_up_to(part_of_window(engine, quarters).min(kept.unwrap_or(engine.head())))
        };
        while window < engine.window_bytes() && (1..=4).any(|quarters| forget(engine, quarters)) {}
        if kept.is_some_and(|kept| kept <= part_of_window(engine, 1)) || engine.storage().is_some()
        {
            return archive.spilling.bound(engine);
        }
        // Events all over a large table make each checkpoint a copy of it.
        let limit = window + engine.views_bytes() / 4;
        while limit < engine.checkpointed().rows as u64 && engine.thin() {}
    }

    pub(super) fn has_maintenance(&self) -> bool {
        match &self.maintenance {
            Some(MaintenanceJob::GarbageCollection(replay)) => {
                self.parked.is_none() || !self.must_wait(replay)
            }
            maintenance => maintenance.is_some(),
        }
    }

    /// Does a step of the chore.
    pub(super) fn work(&mut self, archive: &mut ViewArchive) {
        let engine = &self.folded.engine;
        match self.maintenance.take() {
            None => {}
            Some(MaintenanceJob::Snapshot(mut writer)) => {
                let has_more = writer.step(engine, &archive.snapshots);
                self.maintenance = has_more.then_some(MaintenanceJob::Snapshot(writer));
            }
            Some(MaintenanceJob::GarbageCollection(replay))
                if replay.definitions != *engine.definitions() =>
            {
                self.measured = 0;
            }
            Some(MaintenanceJob::GarbageCollection(mut replay)) => {
                replay.limit(self.room_for_copy(archive));
                match replay.step(engine, engine.head(), archive) {
                    Ok(false) => self.maintenance = Some(MaintenanceJob::GarbageCollection(replay)),
                    Ok(true) if self.must_wait(&replay) => {
                        self.parked.get_or_insert_with(Instant::now);
                        self.maintenance = Some(MaintenanceJob::GarbageCollection(replay));
                    }
                    outcome => {
                        self.end_collection(
                            outcome.ok().and_then(|_| replay.into_bounded()),
                            archive,
                        );
                    }
                }
            }
        }
    }

    /// Writes a snapshot for the next start, unless folding the new events takes only a moment.
    pub(super) fn write_for_next_start(&mut self, archive: &ViewArchive) {
        let is_unfinished = matches!(self.maintenance.take(), Some(MaintenanceJob::Snapshot(_)));
        let is_due = FEW_EVENTS <= self.unsaved()
            || FEW_BYTES.max(self.engine().views_bytes()) <= self.folded.unsaved_bytes;
        if !archive.keeps_all
            && (is_unfinished || is_due)
            && let Some(mut writer) = SnapshotWriter::begin(self.engine(), &archive.snapshots)
        {
            archive.save_event_index(self.engine().head());
            while writer.step(self.engine(), &archive.snapshots) {}
        }
    }
}

/// Returns the position after so many quarters of the events that an engine has.
fn part_of_window(engine: &Engine, quarters: u64) -> Position {
    let base = engine.log().base().get();
    Position::new(base + (engine.head().get() - base).div_ceil(4) * quarters)
}
