//! The engine: an event log, the views over it, and the playhead.
//!
//! A view is a fold over the log, and the fold can be undone. So seeks, late events, forks and
//! failovers need no repair logic in the views: each goes back to a position and replays from
//! there.
//!
//! An [`Engine`] owns a [`Log`], a [`Timeline`] with the playhead, and a [`ViewSet`]. That set has
//! a [`ViewState`] for each view, and one dictionary for the texts of all their cells. Table views
//! are folded from events and record an undo history. Derived views are `SELECT`s over other views.
//!
//! ```text
//!         ingest        fold                 settle
//!  bytes ───────► log ───────► table views ─────────► derived views, indexes, subscriptions
//! ```
//!
//! To *settle* is to collect the net changes of each table and pass them on. Each folder adds
//! methods to `Engine`:
//!
//! - [`ingest`] adds events to the log, and [`fold`] applies them to the views.
//! - [`define`] compiles views and replaces them, and [`query`] reads them.
//! - [`time_travel`] seeks, compares positions and forks.
//! - [`snapshot`] serialises state, and [`memory`] spills or evicts it.
//! - [`diagnostics`] explains why rows may be wrong.
//!
//! The engine starts no thread and reads no clock, so the same code runs in a node and in a
//! browser. Long work is offered in steps, which the host schedules.
//!
//! The main invariant is the replay law: a snapshot and the events after it give the same state as
//! all events, in any batches and after any rewinds.

mod define;
mod diagnostics;
mod fold;
mod ingest;
mod memory;
pub(crate) mod query;
mod snapshot;
mod time_travel;

use alloc::boxed::Box;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use crate::budget::ViewBudget;
use crate::dataflow::Dataflow;
use crate::projection::{
    AnyProjector, BatchProjector, DeclaredProjection, EventBatch, PathTree, ScratchBuffers,
    StreamCells,
};
use crate::query::{ReferenceCache, SecondaryIndex};
use crate::table::{CellChange, Table};
use crate::upcast::{RustUpcaster, Upcasters};
use crate::value::cell::Dictionary;
use crate::{
    DefineError, Definitions, Digest, IndexDefinition, Limits, Log, Notice, OverBudget, Position,
};
use define::build::ViewBuild;
pub use define::build::{Progress, Rehearsal};
pub use define::dependencies::Dependencies;
pub use diagnostics::stale::StreamReader;
pub use diagnostics::unmatched_names::Unmatched;
pub use diagnostics::warning::{Warning, WarningKind};
use fold::event_types::EventTypes;
use fold::interpreter::{DATAFLOW, DataflowCode, INTERPRETER, SqlInterpreter};
use fold::quarantine::Quarantine;
pub use fold::quarantine::Quarantined;
use fold::retention::RetentionSweep;
pub use fold::trial::{Breakage, Trial};
pub use ingest::counters::Intake;
pub use ingest::late_events::{InsertError, Inserted};
pub use ingest::stages::{FoldStage, IngestStage, InputChunk, LogEnd};
pub use memory::digest_scan::DigestScan;
pub use memory::swap_diff::SwapDiff;
pub use memory::{Checkpointed, Memory};
pub use query::lookup::RangeScan;
pub use query::view::View;
use query::{CopiedShape, StaleCache, Subscriptions};
pub use query::{ListEdit, ListUpdate, LiveList, Scan, ScanStep};
pub use snapshot::RestoreError;
pub use snapshot::capsule::{Capsule, CapsuleError, Divergence};
pub use snapshot::table_dump::{ErasedCopy, TableDumpReader, TableDumpWriter};
use time_travel::checkpoint::Checkpoints;
use time_travel::deferred_past::DeferredPast;
pub use time_travel::diff::Diff;
pub use time_travel::fork::{CompareError, Edit, ForkError};
pub use time_travel::fork_tree::{Fork, ForkPlan, Forks};
pub use time_travel::row_history::{RowHistory, Written};
#[doc(hidden)]
pub use time_travel::row_writes::RowWrite;
use time_travel::timeline::Timeline;
pub use time_travel::why::{Cause, Contribution, SourceRow, Why, WhyError};

/// An event log and the views over it, which can be moved to any position.
///
/// The engine records how to undo each change of a row. [`Engine::seek`] uses that to move back and
/// forth. [`Engine::rewind`] moves back and then removes the later events. Derived views are
/// updated from the changed rows in both cases.
///
/// ```
/// use everview::engine::{Clause, Definitions, Engine, Epoch, TableDefinition, ViewDefinition};
/// use everview::values::Value;
/// use everview::{NewEvent, Position};
///
/// let mut engine = Engine::default();
/// engine.define(&Definitions {
///     views: vec![
///         (
///             "orders".into(),
///             ViewDefinition::Table(TableDefinition {
///                 key: vec!["subject".into()],
///                 on: vec![(
///                     "OrderPlaced".into(),
///                     Clause {
///                         set: vec![("total".into(), "data.total".into())],
///                         ..Clause::default()
///                     },
///                 )],
///                 ..TableDefinition::default()
///             }),
///         ),
///         ("turnover".into(), ViewDefinition::Query("SELECT SUM(total) AS total FROM orders".into())),
///     ],
///     ..Definitions::default()
/// })?;
/// for (id, total) in [("1", 1299), ("2", 801)] {
///     engine.append(
///         Epoch::new(1),
///         &NewEvent {
///             id: id.into(),
///             source: "/shop".into(),
///             event_type: "OrderPlaced".into(),
///             subject: format!("order-{id}"),
///             time: None,
///             data: format!(r#"{{"total":{total}}}"#),
///             attributes: Vec::new(),
///         },
///     )?;
/// }
/// let turnover = |engine: &Engine| engine.view("turnover").unwrap().rows().next().unwrap()[0].clone();
/// assert_eq!(turnover(&engine), Value::Int(2100));
/// engine.seek(Position::new(1));
/// assert_eq!(turnover(&engine), Value::Int(1299));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone)]
pub struct Engine {
    log: Log,
    limits: Limits,
    intake: Intake,
    notices: Vec<Notice>,
    definitions: Definitions,
    rust_code: RustCode,
    views: ViewSet,
    timeline: Timeline,
    /// The views that are being built, if there are any.
    building: Option<Box<ViewBuild>>,
    awaited: Option<Box<memory::successor::PendingRebuild>>,
    /// The reason why the last build was given up, if it was.
    build_error: Option<DefineError>,
    /// The previous definition of the views, with the tables that the current views did not take
    /// over.
    previous: Option<Box<ViewBuild>>,
    /// The indexes that were added with [`Engine::add_index`].
    indexes: Vec<IndexDefinition>,
    subscriptions: Subscriptions,
}

/// The views and upcasters that are written in Rust.
#[derive(Debug, Clone, Default)]
struct RustCode {
    projectors: Vec<(String, RegisteredProjector)>,
    upcasters: Vec<RustUpcaster>,
    /// The prefix of the names of streams that are never evicted.
    kept_streams: Option<String>,
    streams: Option<Rc<dyn StreamReader>>,
    /// The views that a server's definitions read without declaring them.
    server_views: Vec<String>,
    /// The names and the SQL of views that have waited for one of those, and do not fit the one that has come.
    misfits: Vec<(String, String)>,
    /// Stand-ins for the upcasters of another program. They refuse every event.
    server_upcasters: Vec<RustUpcaster>,
    /// True if the log is a slice or a filtered part of another one.
    is_partial: bool,
    /// None until the engine is given definitions.
    interpreter: Option<&'static SqlInterpreter>,
}

/// The views of one set of definitions.
#[derive(Debug, Clone, Default)]
pub(crate) struct ViewSet {
    /// Distinguishes this set from others, whose cells and slots mean something else.
    identity: Rc<()>,
    all: Vec<ViewState>,
    /// The indexes of the derived views, each after those of its sources.
    derived: Vec<usize>,
    /// The views that are left out, because they need a view that only the server has.
    absent: Vec<String>,
    /// None if all views are written in Rust.
    interpreter: Option<&'static SqlInterpreter>,
    /// None until a `SELECT` may be compiled.
    dataflow: Option<&'static DataflowCode>,
    /// The paths in the data that the declared views use.
    paths: PathTree,
    /// The batch of events that is being folded.
    batch: EventBatch,
    /// The values of the cells in all tables.
    dictionary: Dictionary,
    streams: StreamCells,
    scratch: ScratchBuffers,
    /// The changes by the current event to the view that is being folded.
    changes: Vec<CellChange>,
    kinds: EventTypes,
    upcasters: Upcasters,
    retention_sweep: RetentionSweep,
    checkpoints: Checkpoints,
    /// The events of a long load that have no history yet, if there are any.
    deferred: Option<Box<DeferredPast>>,
    /// True once [`Engine::thin`] was called with a storage. No history is deferred then.
    is_spilling: bool,
    /// The maximum number of refused events to keep for each view.
    kept: usize,
    budget: ViewBudget,
    /// True for each view that takes no part in a [`Trial`]. Empty, except in an engine that is made for one.
    is_outside_trial: Vec<bool>,
    /// Among the views of a private `SELECT`: the rows that its sources lack.
    left_out_of_copies: Option<crate::LeftOut>,
    stale_cache: StaleCache,
}

#[derive(Debug, Clone)]
pub(crate) struct ViewState {
    name: String,
    key_columns: usize,
    table: Table,
    fold: FoldStrategy,
    /// The indexes of the view. The first one is that of the key.
    indexes: Vec<SecondaryIndex>,
    references: ReferenceCache,
    quarantine: Quarantine,
    /// True if the current views have its table, while this view belongs to those being built.
    is_elsewhere: bool,
    /// The derived view whose text contains this view, if it is a nested SELECT. Only that view can
    /// read it.
    outer_view: Option<String>,
    /// The memory that counts towards its budget, in bytes.
    bytes: u64,
    failure: Option<OverBudget>,
    /// True if its rows come from a snapshot of a release that may have computed them wrongly.
    is_outdated: bool,
    /// What the log lacks of the events that this table view reads.
    gaps: diagnostics::stale::ViewGaps,
}

/// A view that is written in Rust.
#[derive(Debug, Clone)]
enum RegisteredProjector {
    Each(Rc<dyn AnyProjector>),
    Batched(Rc<dyn BatchProjector>),
}

/// The way in which a view is computed from the log.
#[derive(Debug, Clone)]
enum FoldStrategy {
    Declared(DeclaredProjection),
    Projector(Rc<dyn AnyProjector>),
    Batched(Rc<dyn BatchProjector>),
    /// A derived view, with the indexes of the views that it reads.
    Query {
        sources: Vec<usize>,
        query: Box<Dataflow>,
        code: &'static DataflowCode,
    },
    /// The copy of a view that a `SELECT` outside of the definitions reads.
    Copied(Rc<CopiedShape>),
}

impl FoldStrategy {
    fn query(&self) -> Option<&Dataflow> {
        if let Self::Query { query, .. } = self { Some(query) } else { None }
    }
}

impl Default for Engine {
    fn default() -> Self {
        Self::new(Limits::default())
    }
}

impl Engine {
    /// Creates an engine without events and views.
    pub fn new(limits: Limits) -> Self {
        Self {
            log: Log::with_window(limits.duplicate_window),
            limits,
            intake: Intake::default(),
            notices: Vec::new(),
            definitions: Definitions::default(),
            rust_code: RustCode::default(),
            views: ViewSet::new(limits),
            timeline: Timeline::default(),
            building: None,
            awaited: None,
            build_error: None,
            previous: None,
            indexes: Vec::new(),
            subscriptions: Subscriptions::default(),
        }
    }

    /// Returns the log.
    pub const fn log(&self) -> &Log {
        &self.log
    }

    /// Returns the log for changes that leave its events as they are.
    pub(crate) const fn log_mut(&mut self) -> &mut Log {
        &mut self.log
    }

    /// Returns the counts of events read, dropped and refused so far.
    #[doc(hidden)]
    pub const fn intake(&self) -> &Intake {
        &self.intake
    }

    /// Returns further notices about the inputs, at most [`Limits::kept`].
    #[doc(hidden)]
    pub fn notices(&self) -> &[Notice] {
        &self.notices
    }

    /// Returns the limits of the engine.
    pub const fn limits(&self) -> Limits {
        self.limits
    }

    /// Returns the position of the last event.
    pub fn head(&self) -> Position {
        self.log.head()
    }

    /// Returns the playhead: the position whose state the views show.
    pub const fn position(&self) -> Position {
        self.timeline.position
    }

    fn follows(&self) -> bool {
        self.timeline.position == self.log.head()
    }

    /// Moves the playhead and all views to a position. A position after the head means the head. A
    /// position before the first one kept means that one.
    ///
    /// If a part of the spilled data cannot be read back, the playhead stops before it and stays
    /// there. See [`Engine::failure`].
    pub fn seek(&mut self, position: Position) {
        self.seek_unsettled(self.within_past(position));
        self.settle();
    }

    /// Updates derived views and subscriptions from the changed rows.
    fn settle(&mut self) {
        self.views.settle();
        self.subscriptions.follow(&mut self.views);
    }

    /// Moves the views to a position without updating derived views. Returns true if they arrived.
    fn seek_tables(&mut self, position: Position) -> bool {
        let position = self.within_log(position);
        self.views.seek_tables(position, &self.log, &mut self.timeline)
    }

    /// Removes all events after `position` from the log and the views.
    pub fn rewind(&mut self, position: Position) {
        let position = self.within_log(position);
        let playhead = self.timeline.position.min(position);
        if self.rewind_views(position) {
            self.log.truncate(position);
            self.seek(playhead);
        }
    }

    /// Undoes the events after a position in all views, including those that are being built and
    /// the previous ones. Returns false if the data for that could not be read back.
    fn rewind_views(&mut self, position: Position) -> bool {
        self.require_past(position);
        if self.failure().is_some() {
            return false;
        }
        self.seek_checkpoint(position);
        let mut is_done = self.views.rewind(position, &self.log, &mut self.timeline);
        self.subscriptions.rewind(&mut self.views);
        for build in [&mut self.building, &mut self.previous].into_iter().flatten() {
            is_done &= build.views.rewind(position, &self.log, &mut build.timeline);
        }
        if !is_done {
            self.settle();
        }
        is_done
    }

    /// Returns the views in the order of their definitions. Those written in Rust come first.
    pub fn views(&self) -> impl Iterator<Item = View<'_>> {
        let ViewSet { all, dictionary, .. } = &self.views;
        let defined = all.iter().filter(|view| view.outer_view.is_none());
        defined.map(move |state| View { state, all, dictionary })
    }

    /// Returns the view with this name.
    pub fn view(&self, name: &str) -> Option<View<'_>> {
        self.views().find(|view| view.name() == name)
    }

    /// Returns the view with this name, if its rows can be read.
    ///
    /// # Errors
    ///
    /// Returns an error that lists the views if there is none of this name, and one if it has failed.
    #[doc(hidden)]
    pub fn readable_view(&self, name: &str) -> Result<View<'_>, crate::ReadError> {
        let ViewSet { all, dictionary, .. } = &self.views;
        Ok(View { state: &all[self.views.number(name)?], all, dictionary })
    }

    /// Returns the current definitions.
    pub const fn definitions(&self) -> &Definitions {
        &self.definitions
    }

    /// Returns one digest of all views and their names.
    pub fn digest(&self) -> Digest {
        let of_view = |view: View<'_>| {
            let mut bytes: Vec<u8> = view.digest().to_u128().to_le_bytes().into();
            bytes.extend_from_slice(view.name().as_bytes());
            Digest::of(&bytes)
        };
        self.views().map(of_view).fold(Digest::default(), Digest::with)
    }

    /// Returns the number of events in the log whose types no view reads.
    pub fn ignored(&self) -> u64 {
        self.ignored_types().map(|(_, count)| count).sum()
    }

    /// The types of events that no view reads, each with the number of its events.
    #[doc(hidden)]
    pub fn ignored_types(&self) -> impl Iterator<Item = (&str, u64)> {
        let types = self.log.types();
        types.filter(move |(event_type, count)| *count > 0 && !self.views.reads(event_type))
    }
}

impl ViewSet {
    fn new(limits: Limits) -> Self {
        let checkpoints = Checkpoints::new(limits.checkpoint_events);
        Self { kept: limits.kept, checkpoints, ..Self::default() }
    }

    /// Moves the views to a position of the log, and folds the events that they have not seen.
    /// Returns true if they arrived. Data that cannot be read back stops them on the way or keeps
    /// them from starting.
    fn seek_tables(&mut self, position: Position, log: &Log, timeline: &mut Timeline) -> bool {
        self.budget.events = log.head().get();
        if !timeline.seek_folded(position, &mut self.all) {
            return false;
        }
        while timeline.folded < position {
            let before = timeline.folded;
            timeline.folded = self.fold(log, timeline, position);
            if timeline.folded == before {
                timeline.position = before;
                return false;
            }
        }
        timeline.position = position;
        true
    }

    /// Undoes the events after a position, and removes what was stored to undo them. Returns false
    /// if the data for that could not be read back.
    fn rewind(&mut self, position: Position, log: &Log, timeline: &mut Timeline) -> bool {
        if !self.seek_tables(position.min(timeline.folded), log, timeline) {
            return false;
        }
        for view in &mut self.all {
            if !view.table.history.truncate() {
                return false;
            }
            view.quarantine.truncate(position);
        }
        timeline.folded = timeline.folded.min(position);
        self.checkpoints.truncate(timeline.event(timeline.folded));
        self.truncate(timeline.folded, log);
        self.batch.forget_block();
        log.failure().is_none()
    }

    fn index(&self, name: &str) -> Option<usize> {
        self.all.iter().position(|view| view.name == name)
    }
}

impl ViewState {
    /// Returns the name under which it was defined. For a nested SELECT, that is the name of the
    /// outer view.
    fn definition(&self) -> &str {
        self.outer_view.as_ref().unwrap_or(&self.name)
    }

    /// Returns true if a projector in Rust writes its rows.
    const fn has_typed_rows(&self) -> bool {
        matches!(self.fold, FoldStrategy::Projector(_))
    }
}

#[cfg(test)]
mod tests;
