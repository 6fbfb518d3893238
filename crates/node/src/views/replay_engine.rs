//! An engine beside the serving engine, which is brought to a position in short steps.
//!
//! It gets its table views from a snapshot, from the other engine or from nothing, folds the log
//! into them, and computes its derived views last.

use everview_core::{Definitions, Engine, Position, TableDumpReader, TableDumpWriter};

use super::bounded_engine::BoundedEngine;
use super::snapshot::SnapshotReader;
use super::{FoldError, ViewArchive};

/// The maximum number of events that are folded in a step between tasks.
pub(super) const STEP_EVENTS: usize = 2_048;

/// The same for a read of the past. It need not catch up with a moving head, so other reads come first.
const PAST_STEP_EVENTS: usize = 512;

/// The intervals between the snapshots of an engine that is far behind the log. Most would be thinned out.
pub(super) const CATCHING_UP: u64 = 3;

/// The same for the past. It writes only where snapshots are missing.
const MENDING: u64 = 8;

/// The reason for a replay engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReplayPurpose {
    /// The same views without garbage.
    GarbageCollection,
    /// The same views with all events after a position.
    Whole(Position),
    /// The same views at a position before the window.
    Past,
    /// New definitions.
    Build,
    /// A draft or a part of the views, which leaves nothing on disk.
    DryRun,
}

/// A replay engine, and how far it is.
pub(super) struct ReplayEngine {
    pub(super) definitions: Definitions,
    pub(super) purpose: ReplayPurpose,
    stage: SecondStage,
    has_derived: bool,
    /// The maximum number of events of its next step.
    pub(super) pace: usize,
}

enum SecondStage {
    Copying(Box<(TableDumpWriter, TableDumpReader)>),
    Loading(Box<SnapshotReader>),
    Folding(Box<BoundedEngine>),
}

impl ReplayEngine {
    /// Begins a copy of the rows of an engine. Returns none if it is not at its head.
    pub(super) fn for_collection(engine: &Engine) -> Option<Self> {
        let definitions = engine.definitions().clone();
        let reader = TableDumpReader::new(engine.blank_tables(&definitions).ok()?);
        let stage = SecondStage::Copying((engine.image()?, reader).into());
        Some(Self {
            definitions,
            purpose: ReplayPurpose::GarbageCollection,
            stage,
            has_derived: false,
            pace: STEP_EVENTS,
        })
    }

    /// Begins with the last snapshot up to a position, and may take so many bytes.
    pub(super) fn new(
        original: &Engine,
        definitions: &Definitions,
        purpose: ReplayPurpose,
        position: Position,
        bytes: u64,
        archive: &ViewArchive,
    ) -> Result<Self, FoldError> {
        let mut blank = original.blank_tables(definitions)?;
        blank.set_memory_budget(bytes);
        let is_past = purpose == ReplayPurpose::Past;
        if is_past && original.views_bytes() <= bytes {
            blank.reserve_like(original);
        }
        let stage =
            SecondStage::Loading(SnapshotReader::new(blank, &archive.snapshots, position).into());
        Ok(Self {
            definitions: definitions.clone(),
            purpose,
            stage,
            has_derived: false,
            pace: if is_past { PAST_STEP_EVENTS } else { STEP_EVENTS },
        })
    }

    /// Keeps an engine that has answered for questions about its events.
    pub(super) fn retired(engine: Engine) -> Self {
        let definitions = engine.definitions().clone();
        let stage = SecondStage::Folding(BoundedEngine::new(engine, None).into());
        Self {
            definitions,
            purpose: ReplayPurpose::Past,
            stage,
            has_derived: true,
            pace: STEP_EVENTS,
        }
    }

    /// Returns the engine, once it has rows.
    pub(super) fn engine(&mut self) -> Option<&mut Engine> {
        let SecondStage::Folding(bounded) = &mut self.stage else { return None };
        Some(&mut bounded.folded.engine)
    }

    pub(super) fn into_bounded(self) -> Option<BoundedEngine> {
        let SecondStage::Folding(bounded) = self.stage else { return None };
        Some(*bounded)
    }

    /// Returns the first and the last position that it has, or will have when it is loaded.
    pub(super) fn range(&self) -> (Position, Position) {
        match &self.stage {
            SecondStage::Copying(_) => Default::default(),
            SecondStage::Loading(reader) => (reader.position, reader.position),
            SecondStage::Folding(it) => (it.engine().log().base(), it.engine().head()),
        }
    }

    pub(super) fn bytes(&self) -> u64 {
        let SecondStage::Folding(bounded) = &self.stage else { return 0 };
        bounded.bytes()
    }

    /// Sets the bytes that its views may take.
    pub(super) fn limit(&mut self, bytes: u64) {
        match &mut self.stage {
            SecondStage::Copying(copy) => copy.1.set_memory_budget(bytes),
            SecondStage::Loading(_) => {}
            SecondStage::Folding(bounded) => bounded.folded.engine.set_memory_budget(bytes),
        }
    }

    /// Takes a step. Returns true if all views have reached `target`.
    ///
    /// # Errors
    ///
    /// Why they cannot.
    pub(super) fn step(
        &mut self,
        original: &Engine,
        target: Position,
        archive: &mut ViewArchive,
    ) -> Result<bool, FoldError> {
        let mut engine = match &mut self.stage {
            SecondStage::Folding(_) => return self.fold(original, target, archive),
            SecondStage::Loading(reader) => match reader.step(&archive.snapshots) {
                Some(engine) => engine,
                None => return Ok(false),
            },
            SecondStage::Copying(copy) => {
                let (writer, reader) = &mut **copy;
                if let Some(chunk) = writer.next_piece(original) {
                    reader.take(&chunk)?;
                    return if reader.is_over_budget() { Err(no_room(archive)) } else { Ok(false) };
                }
                reader.finish().ok_or(FoldError::IncompleteCopy)?
            }
        };
        let spacing = match self.purpose {
            ReplayPurpose::GarbageCollection | ReplayPurpose::Whole(_) | ReplayPurpose::DryRun => {
                None
            }
            ReplayPurpose::Past => Some(MENDING),
            ReplayPurpose::Build => Some(CATCHING_UP),
        };
        if !matches!(self.purpose, ReplayPurpose::Build | ReplayPurpose::DryRun) {
            engine.fail_like(original);
        }
        // Rows that were just loaded have no garbage, and those of the past mostly grow to the present size.
        let present = if self.purpose == ReplayPurpose::Past { original.views_bytes() } else { 0 };
        let expected = engine.views_bytes().max(present);
        let mut bounded = BoundedEngine::new(engine, spacing).expecting(expected);
        if let ReplayPurpose::Whole(position) = self.purpose {
            bounded.kept_after = Some(position);
        }
        self.stage = SecondStage::Folding(bounded.into());
        Ok(false)
    }

    fn fold(
        &mut self,
        original: &Engine,
        target: Position,
        archive: &mut ViewArchive,
    ) -> Result<bool, FoldError> {
        let SecondStage::Folding(bounded) = &mut self.stage else { return Ok(false) };
        if bounded.has_maintenance() {
            bounded.work(archive);
            bounded.retired = None;
            return Ok(false);
        }
        if bounded.engine().head() < target {
            bounded.folded.read_up_to(&mut *archive.log, target, self.pace)?;
            // The events up to a position of the past are about to be asked for.
            if bounded.engine().head() < target || self.purpose != ReplayPurpose::Past {
                bounded.tend(archive);
            }
        }
        let has_maintenance = bounded.has_maintenance();
        let engine = &mut bounded.folded.engine;
        if !self.has_derived && !has_maintenance && target <= engine.head() {
            engine.begin_derive(&self.definitions)?;
            if !matches!(self.purpose, ReplayPurpose::Build | ReplayPurpose::DryRun) {
                engine.fail_like(original);
            }
            self.has_derived = true;
        }
        if engine.building().is_some() {
            engine.build_step(self.pace);
        }
        if let Some(failure) = engine.failure() {
            return Err(FoldError::Spill(failure.clone()));
        }
        if matches!(self.purpose, ReplayPurpose::GarbageCollection | ReplayPurpose::Whole(_))
            && has_more_failures(engine, original)
        {
            return Err(no_room(archive));
        }
        Ok(self.has_derived
            && !has_maintenance
            && engine.building().is_none()
            && target <= engine.head())
    }
}

/// Returns true if a view has failed in an engine, and not in the original.
pub(super) fn has_more_failures(engine: &Engine, original: &Engine) -> bool {
    let is_sound = |name| original.view(name).is_some_and(|view| view.failure().is_none());
    engine.views().any(|view| view.failure().is_some() && is_sound(view.name()))
}

pub(super) fn no_room(archive: &ViewArchive) -> FoldError {
    FoldError::OverBudget { mebibytes: archive.budget.bytes >> 20 }
}
