//! Folding: applies events to table views, and the changes of those to derived views.
//!
//! 1. [`ViewSet::fold`] reads a batch of events, upcasts them, and locates the fields that views
//!    use.
//! 2. Each table view folds the whole batch by its [`FoldStrategy`], and records the changed cells
//!    in its undo history. Common clauses take a fast path, [`ViewSet::fold_flat`]. [`retention`]
//!    removes expired rows as a part of the same events.
//! 3. [`ViewSet::settle`] passes the net changes to the derived views, sources first, and to the
//!    indexes. It may follow many batches, so a row that changed often is passed on once.
//!
//! A [`trial`] folds events and undoes them, to find errors before a commit.
//!
//! Rows are folded one by one. Passes over whole columns would save 4 % in WebAssembly, which does
//! not pay for a second way to fold.
//!
//! Invariants:
//!
//! - An event that a view cannot fold goes into that view's [`quarantine`]. Later events of the
//!   same key wait behind it, since they build on it. Other keys and views go on.
//! - A view that outgrows its budget fails with the views that read it ([`over_budget`]), so that
//!   the others can go on.
//! - Folding reaches SQL only through the function pointers in [`interpreter`], so the linker can
//!   drop SQL from a program whose views are all in Rust. A Cargo feature could not do that, since
//!   programs with `default-features = false` have SQL. `tests/small` checks the size.

pub(super) mod event_types;
pub(super) mod interpreter;
mod later_events;
mod over_budget;
pub(super) mod quarantine;
pub(super) mod retention;
mod row_events;
pub(super) mod trial;

use alloc::vec::Vec;
use core::cell::Cell;

use super::{FoldStrategy, Timeline, ViewSet, ViewState};
use crate::collections::sort;
use crate::dataflow::DataflowOutput;
use crate::log::EventBlock;
use crate::log::rows::{ROW_STREAM, START_TYPE, view_of_type};
use crate::projection::{
    BATCH_EVENTS, BatchEvent, BatchSource, BatchedProjection, EventScope, FlatData, KindOf,
    PendingEvent, ProjectorInput, ROW_EVENT, ROW_PLAN,
};
use crate::table::{ChangeRecorder, EventTimeClock};
use crate::value::cell::Dictionary;
use crate::{Event, Log, OverBudget, Position, ProjectError};
use event_types::EventKind;

/// An event that a view refused, with the index of the view.
type FoldRefusal = (Position, usize, ProjectError);
type FoldRefusals = Vec<FoldRefusal>;

/// The place from which a batch is folded.
#[derive(Debug, Clone, Copy)]
pub(super) struct FoldSource<'a> {
    log: &'a Log,
    timeline: &'a Timeline,
    /// The block that has the batch.
    block: &'a EventBlock,
}

impl ViewSet {
    pub(super) fn reads(&self, event_type: &str) -> bool {
        let mut types = self.upcasters.ends(event_type);
        types.push(event_type);
        let is_read = |name: &&str| {
            let by_any_view = || self.all.iter().any(|view| view.clauses(name).is_some());
            self.kinds.find(name).map_or_else(by_any_view, |kind| kind.is_read)
        };
        types.iter().any(is_read)
    }

    /// Folds the next batch of events, but none after `last`. Returns the last position that is
    /// folded now. It stays the same if the events cannot be read back.
    pub(super) fn fold(&mut self, log: &Log, timeline: &Timeline, last: Position) -> Position {
        let last = last.min(Position::new(timeline.folded.get() + BATCH_EVENTS));
        let Some(last) = log.fetch(timeline.folded, last) else { return timeline.folded };
        let Some((segment, _)) = log.segment_of(timeline.folded.next()) else { return last };
        let last = self.read_batch(log, timeline.folded, last);
        let source = FoldSource { log, timeline, block: &segment.block };
        let mut refused = self.upcast_failures(log);
        if !log.later_events.is_empty() {
            self.withhold_later_events(log, timeline.folded, last, &mut refused);
        }
        for index in 0..self.all.len() {
            match self.all[index].fold {
                _ if self.is_outside_trial.get(index) == Some(&true) => {}
                FoldStrategy::Query { .. } | FoldStrategy::Copied(_) => {}
                _ if self.all[index].failure.is_some() => {}
                FoldStrategy::Batched(_) => self.fold_together(index, source, &mut refused),
                FoldStrategy::Projector(_) => self.fold_each(index, source, &mut refused),
                FoldStrategy::Declared(_) => self.fold_view(index, source, &mut refused),
            }
        }
        self.retention_sweep.pass(&self.batch.events);
        if !refused.is_empty() {
            self.quarantine_refused(refused, source);
        }
        last
    }

    /// Returns the events of the batch that could not be upcast, for each view that would read them.
    #[inline(never)]
    fn upcast_failures(&self, log: &Log) -> FoldRefusals {
        let mut refused = Vec::new();
        for (event_type, position, error) in &self.batch.upcast_failures {
            let ends = self.upcasters.ends(event_type);
            let stream = log.stream_code(*position).map_or("", |code| log.subject_name(code));
            for (index, view) in self.all.iter().enumerate() {
                let skips =
                    matches!(&view.fold, FoldStrategy::Projector(it) if !it.streams().has(stream));
                if !skips && ends.iter().any(|end| view.clauses(end).is_some()) {
                    refused.push((*position, index, ProjectError::Upcast(error.clone())));
                }
            }
        }
        refused
    }

    #[inline(never)]
    fn quarantine_refused(
        &mut self,
        mut refused: FoldRefusals,
        FoldSource { log, block, .. }: FoldSource<'_>,
    ) {
        // Nobody could mend an erased event, and a view that has failed within the batch has lost its quarantine.
        refused.retain(|(position, view, _)| {
            !log.is_erased(*position) && self.all[*view].failure.is_none()
        });
        sort::sort(&mut refused, |(a, ..), (b, ..)| a.cmp(b));
        for (position, index, error) in refused {
            self.hold(index, position, log, block);
            let ViewState { quarantine, name, .. } = &mut self.all[index];
            quarantine.add(position, name, error, self.kept);
        }
    }

    /// Reads the next batch, and returns its last position.
    pub(super) fn read_batch(&mut self, log: &Log, after: Position, last: Position) -> Position {
        let Self { all, kinds, upcasters, paths, streams, dictionary, batch, .. } = self;
        let is_retaining = self.retention_sweep.is_active();
        let upcasters = &*upcasters;
        let mut kind_of = |name: &str| {
            let classify = || {
                let clauses: Vec<_> = all.iter().map(|view| view.clauses(name)).collect();
                let is_read = clauses.iter().any(Option::is_some);
                EventKind { clauses, is_read, may_be_upcast: upcasters.concern(name) }
            };
            let number = kinds.named(name, classify);
            let EventKind { is_read, may_be_upcast, .. } = *kinds.get(number);
            KindOf { number, is_read, may_be_upcast }
        };
        let kind_of = &mut kind_of;
        let all = is_retaining;
        let reading = BatchSource { log, paths, streams, dictionary, upcasters, all, kind_of };
        batch.read(&mut { reading }, after, last)
    }

    fn fold_view(&mut self, index: usize, source: FoldSource<'_>, refused: &mut FoldRefusals) {
        let mut clock = self.retention_sweep.clock();
        let mut next = 0;
        while self.all[index].failure.is_none()
            && next < self.batch.events.len()
            && let Some(number) =
                self.interpreter.map_or(Some(next), |it| (it.fold_flat)(self, index, next, source))
        {
            let before = self.dictionary.computed();
            refused.extend(self.fold_event(index, number, source, &mut clock));
            let computed = self.dictionary.computed() - before;
            if computed > 0 {
                let bytes = self.all[index].bytes + computed;
                let max_bytes = self.budget.bytes();
                let over = OverBudget::Memory { bytes: max_bytes };
                self.account(index, if bytes > max_bytes { Err(over) } else { Ok(bytes) });
            }
            next = number + 1;
        }
    }

    /// Folds the events of the batch from one on, as long as flat steps do. Returns the first other one.
    ///
    /// Browsers compile a busy function again as a whole, so the rest is in another one.
    #[inline(never)]
    pub(super) fn fold_flat(
        &mut self,
        index: usize,
        first: usize,
        FoldSource { timeline, block, .. }: FoldSource<'_>,
    ) -> Option<usize> {
        let Self { all, kinds, dictionary, batch, changes, .. } = self;
        let ViewState { fold, table, .. } = &mut all[index];
        let (events, values) = batch.open(block);
        let mut data = FlatData { values, dictionary };
        for (number, event) in (first..).zip(events.get(first..)?) {
            let (FoldStrategy::Declared(declared), None) = (&*fold, &table.retention) else {
                return Some(number);
            };
            let Some(plan) = kinds.clauses(event.kind, index) else { continue };
            if declared
                .fold_flat(plan, event, &mut data, ChangeRecorder { table, changes })
                .is_none()
            {
                return Some(number);
            }
            table.history.push(timeline.event(event.position), changes);
        }
        None
    }

    /// Folds an event of the batch into a declared view. Returns the refusal, if the view refuses it.
    #[inline(never)]
    fn fold_event(
        &mut self,
        index: usize,
        number: usize,
        FoldSource { log, timeline, block }: FoldSource<'_>,
        clock: &mut EventTimeClock,
    ) -> Option<FoldRefusal> {
        let Self { all, kinds, paths, dictionary, batch, scratch, changes, .. } = self;
        let ViewState { fold, table, .. } = &mut all[index];
        let (events, values) = batch.open(block);
        let event = &events[number];
        let clauses = kinds.clauses(event.kind, index);
        let event_number = timeline.event(event.position);
        if table.retention.is_some() {
            retention::begin(table, event, clock);
        }
        changes.clear();
        let mut recorder = ChangeRecorder { table, changes };
        let result = match (&mut *fold, clauses) {
            (FoldStrategy::Declared(declared), Some(clauses))
                if let Some(interpreter) = self.interpreter =>
            {
                let mut scope = EventScope { event, values, paths, log, dictionary };
                (interpreter.fold)(declared, clauses, &mut scope, scratch, &mut recorder)
            }
            _ => Ok(()),
        };
        if result.is_ok() {
            table.history.push(event_number, changes);
        }
        if table.retention.is_some() {
            retention::remove_due(table, event_number, changes);
        }
        result.err().map(|error| (event.position, index, error))
    }

    /// Folds the events of the batch into a view in Rust, one at a time.
    #[inline(never)]
    fn fold_each(&mut self, index: usize, source: FoldSource<'_>, refused: &mut FoldRefusals) {
        let FoldSource { log, timeline, block } = source;
        let Self { all, kinds, upcasters, dictionary, batch, changes, .. } = self;
        let ViewState { fold: FoldStrategy::Projector(projector), table, .. } = &mut all[index]
        else {
            return;
        };
        let upcasters = Some(&*upcasters).filter(|all| !all.is_empty());
        let buffer = &Cell::default();
        for event in &batch.events {
            let Some(type_index) = kinds.clauses(event.kind, index) else { continue };
            changes.clear();
            let input = ProjectorInput { log, block, event, upcasters, buffer };
            match projector.fold_or_block(
                type_index,
                &input,
                dictionary,
                &mut ChangeRecorder { table, changes },
            ) {
                Ok(()) => table.history.push(timeline.event(event.position), changes),
                Err(error) => refused.push((event.position, index, error)),
            }
        }
    }

    /// Folds the events of the batch into a view that takes them together.
    #[inline(never)]
    fn fold_together(
        &mut self,
        index: usize,
        FoldSource { log, timeline, .. }: FoldSource<'_>,
        refused: &mut FoldRefusals,
    ) {
        let Self { all, kinds, upcasters, dictionary, batch, changes, .. } = self;
        let ViewState { fold: FoldStrategy::Batched(projector), table, .. } = &mut all[index]
        else {
            return;
        };
        let pending = |seen: &BatchEvent| {
            let type_index = kinds.clauses(seen.kind, index)?;
            let event = log.get(seen.position)?;
            if view_of_type(event.event_type).is_some() && event.subject != ROW_STREAM {
                return None;
            }
            let converted = upcasters.upcast(&event).ok().flatten();
            let number = timeline.event(seen.position);
            Some(PendingEvent { event, converted, type_index, stream: seen.stream, number })
        };
        let events = batch.events.iter().filter_map(pending).collect();
        let mut refuse = |event: &Event<'_>, error| refused.push((event.position, index, error));
        let projector = &**projector;
        BatchedProjection { projector, table, dictionary, changes }.fold(events, &mut refuse);
    }

    /// Updates the derived views with the changes of the views that they read.
    pub(super) fn settle(&mut self) {
        self.stale_cache.clear();
        self.settle_among(|_| true);
        for view in &mut self.all {
            view.follow_with_indexes(&self.dictionary);
        }
    }

    /// Settles only some views, without their indexes. All sources of these views must be among
    /// them.
    pub(super) fn settle_among(&mut self, is_among: impl Fn(usize) -> bool) {
        for (index, view) in self.all.iter_mut().enumerate() {
            if !matches!(view.fold, FoldStrategy::Query { .. }) && is_among(index) {
                view.table.settle(&self.dictionary);
            }
        }
        let Some(code) = self.dataflow else { return };
        for number in 0..self.derived.len() {
            let index = self.derived[number];
            if is_among(index) && self.all[index].failure.is_none() {
                if let Some(bytes) = (code.update_derived)(self, index).transpose() {
                    self.account(index, bytes);
                }
                self.all[index].table.settle(&self.dictionary);
            }
        }
    }

    /// Gives a derived view the changes of its sources. If there were any, returns the bytes that it
    /// takes now.
    pub(super) fn update_derived(&mut self, index: usize) -> Result<Option<u64>, OverBudget> {
        let Self { all, dictionary, budget, .. } = self;
        let mut has_taken = false;
        let budget = budget.bytes();
        for input in 0.. {
            let FoldStrategy::Query { sources, query, .. } = &all[index].fold else { break };
            let Some(source) = sources.get(input).copied() else { break };
            if !query.waits_for(input, &all[source].table) {
                continue;
            }
            let Ok([view, source]) = all.get_disjoint_mut([index, source]) else { break };
            if let ViewState { fold: FoldStrategy::Query { query, .. }, table, .. } = view {
                query.take(
                    input,
                    &source.table,
                    &mut DataflowOutput { table, dictionary, budget },
                )?;
                has_taken = true;
            }
        }
        let (ViewState { fold: FoldStrategy::Query { query, .. }, table, .. }, true) =
            (&mut all[index], has_taken)
        else {
            return Ok(None);
        };
        query.finish(&mut DataflowOutput { table, dictionary, budget }).map(Some)
    }
}

impl ViewState {
    /// Updates the indexes with the changes that the last settling found.
    pub(super) fn follow_with_indexes(&mut self, dictionary: &Dictionary) {
        for index in &mut self.indexes {
            index.follow(&self.table, dictionary);
        }
    }

    /// Returns the number of the clauses with which the view folds events of this type, if it reads
    /// them.
    pub(super) fn clauses(&self, event_type: &str) -> Option<usize> {
        let rows_of = view_of_type(event_type);
        let is_own = rows_of == Some(&self.name);
        match &self.fold {
            _ if self.is_elsewhere => None,
            FoldStrategy::Declared(_) if is_own => Some(ROW_PLAN),
            FoldStrategy::Projector(projector) if is_own => {
                projector.takes_rows().then_some(ROW_EVENT)
            }
            FoldStrategy::Batched(projector) if rows_of.is_some() || event_type == START_TYPE => {
                (is_own && projector.takes_rows()).then_some(0)
            }
            FoldStrategy::Declared(declared) => declared.clauses(event_type),
            FoldStrategy::Projector(projector) => projector.type_index(event_type),
            FoldStrategy::Batched(projector) => {
                BatchedProjection::type_index(&**projector, event_type)
            }
            FoldStrategy::Query { .. } | FoldStrategy::Copied(_) => None,
        }
    }
}
