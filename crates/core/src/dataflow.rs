//! Incremental view maintenance: the operators that update a `SELECT` from changed rows.
//!
//! A [`Dataflow`] computes one statement, with a [`SelectBranch`] for each part of its `UNION ALL`.
//! Nested SELECTs are views with dataflows of their own, so the pipeline has a fixed shape:
//!
//! ```text
//!  changed rows ─► joins ─► WHERE ─► GROUP BY, HAVING ─► top-k or window functions ─► table
//! ```
//!
//! A [`RowDelta`] is a row before and after a change. An operator retracts the contribution of the
//! old row and adds that of the new one. The engine calls [`Dataflow::take`] for each changed
//! source, and then [`Dataflow::finish`], which computes each changed group and the window
//! functions once.
//!
//! A row that cannot be computed is left out, and its error is recorded until the row changes. A
//! [`BudgetMeter`] checks memory during an update, since one change can make a join very large.
//!
//! Invariants:
//!
//! - Derived views keep no undo history. They are computed from the tables that they read, so a
//!   seek backwards is just another batch of changes. A [`DataflowState`] in a checkpoint only
//!   saves time.
//! - The result depends on the rows of the sources, not on the order in which they arrived. So sums
//!   are exact, and row keys break ties in every sort.
//! - `1` and `1.0` are one key and one group, but divide differently. So replacing one by the other
//!   is a change.
//! - Conditions that are pushed into a join only narrow it. Filters and ranges drop pairs early,
//!   and `WHERE` is still computed for those that stay. A join skips a change of a cell that only
//!   such a condition reads, so later operators may hold an old value with the same effect.

mod aggregate;
mod bind;
mod budget_meter;
mod delta_batch;
mod explain;
mod group;
mod join;
mod key_layout;
mod lineage;
mod moves;
mod outline;
mod result;
mod stale;
mod top_k;
mod unnest;
mod window_fn;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::vec::Vec;

use crate::sql::{EnumLabels, EvalScope, EvaluateError, Expr, JsonNesting, NumberType};
use crate::table::{ChangedRow, Slot, Table};
use crate::value::cell::{Cell, Dictionary};
use crate::{Key, OverBudget};
pub(crate) use bind::{SourceShape, bind, sources};
use budget_meter::BudgetMeter;
use delta_batch::{DeltaBatch, RowDelta};
pub(crate) use explain::{CellOrigin, OriginRow};
use group::{GroupOperator, GroupState};
use join::{JoinOperator, JoinState};
pub use key_layout::KeyLayout;
pub(crate) use moves::MovedRows;
use result::{ResultItems, ResultRows, ResultState};
pub(crate) use stale::DataflowView;
pub(crate) use top_k::{SortCollation, TopKSortKey};
use unnest::Unnest;

/// The source of a value in an expression of a query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operand {
    /// A column of the row, by number.
    Column(usize),
    Constant(Cell),
}

/// The state of a derived view's query.
#[derive(Debug, Clone)]
pub(crate) struct Dataflow {
    /// The parts of a UNION ALL, or a single one.
    branches: Vec<SelectBranch>,
    /// For each source, the branch that reads it, and its number in that branch.
    inputs: Vec<(usize, usize)>,
    /// The extent to which each column is JSON.
    pub(crate) nesting: Vec<JsonNesting>,
    /// The labels of each column that is an enum.
    pub(crate) enums: Vec<Option<EnumLabels>>,
    pub(crate) numbers: Vec<NumberType>,
    /// True if a division has operands whose types are unknown.
    pub(crate) divides_unknown_types: bool,
    /// See [`SourceShape::identity`].
    pub(crate) identity: u64,
    /// True if all parts of a row's key are known to be among its columns.
    pub(crate) shows_key: bool,
    result: ResultRows,
    errors: Rc<RowErrors>,
    /// True until it has read the rows of its sources.
    is_new: bool,
    /// The bytes that it has added to the dictionary.
    computed: u64,
    work: u64,
}

/// The table that a query writes to, and the bytes that it may take.
pub(crate) struct DataflowOutput<'a> {
    pub(crate) table: &'a mut Table,
    pub(crate) dictionary: &'a mut Dictionary,
    pub(crate) budget: u64,
}

/// A `SELECT … FROM … WHERE … GROUP BY …`.
#[derive(Debug, Clone)]
struct SelectBranch {
    /// For each source, the columns that are used.
    reads: Vec<Vec<usize>>,
    /// For each source, its place in the order in which they are joined.
    places: Vec<usize>,
    /// The number of sources that the text names. Those that were joined for subqueries follow them.
    written_sources: usize,
    /// The first join combines the first two sources. Each further one adds the next source.
    joins: Vec<JoinOperator>,
    plan: ResultPlan,
    items: ResultItems,
    /// The keys and aggregates of the group that is being computed.
    group_row: Vec<Cell>,
    prefix: Vec<Cell>,
    key_width: usize,
    /// The number of its first stage, under which errors are noted.
    stage: u16,
}

#[derive(Debug, Clone)]
enum ResultPlan {
    /// A result row for each source row, with the key of the source row.
    Each(Option<Expr<Operand>>),
    /// A result row for each group, with the group's values as its key.
    Group(Box<GroupOperator>),
    Unnest(Unnest),
}

/// The state of a query that depends on the rows of its sources, taken when no change is under way.
#[derive(Debug, Clone)]
pub(crate) struct DataflowState {
    branches: Vec<BranchState>,
    result: ResultState,
    errors: Rc<RowErrors>,
}

/// The part of a [`SelectBranch`] that depends on the rows.
#[derive(Debug, Clone)]
struct BranchState {
    joins: Vec<JoinState>,
    group: Option<GroupState>,
}

/// The rows that could not be computed, by stage and key.
type RowErrors = BTreeMap<(u16, Key), FailedRow>;

/// An error, and the input row of the stage that failed. The row is empty for a group, which has
/// only its key.
#[derive(Debug, Clone)]
struct FailedRow {
    error: EvaluateError,
    row: Vec<Cell>,
}

/// The data that all operators use.
struct OperatorContext<'a> {
    /// The table of the result.
    table: &'a mut Table,
    dictionary: &'a mut Dictionary,
    errors: &'a mut RowErrors,
    /// The work done in this context. A compared pair of rows counts as 1.
    work: u64,
}

impl OperatorContext<'_> {
    /// Notes why a row could not be computed at a stage. Without an error, removes an earlier one.
    #[inline]
    fn record(
        &mut self,
        stage: u16,
        error: Option<EvaluateError>,
        key: &[&[Cell]],
        row: &[Option<&[Cell]>],
    ) {
        if error.is_some() || !self.errors.is_empty() {
            self.note(stage, error, key, row);
        }
    }

    #[cold]
    #[inline(never)]
    fn note(
        &mut self,
        stage: u16,
        error: Option<EvaluateError>,
        key: &[&[Cell]],
        row: &[Option<&[Cell]>],
    ) {
        let key: Vec<Cell> = key.concat();
        let place = (stage, self.dictionary.values(&key));
        match error {
            Some(error) => {
                let row = row.iter().flat_map(|part| part.unwrap_or_default()).copied().collect();
                self.errors.insert(place, FailedRow { error, row });
            }
            None => drop(self.errors.remove(&place)),
        }
    }
}

/// The stages of a branch under which errors are noted. Those of the joins come after them.
const EACH: u16 = 0;
const GROUPED: u16 = 1;
const JOINED: u16 = 2;

/// The number of changes that pass the joins together.
const BATCH_SIZE: usize = 1_024;

/// The number of changes after which the budget is checked. Each may add a text of 1 MiB.
const BUDGET_CHECK_INTERVAL: usize = 64;

/// The work of a change that reaches the result.
const CHANGE_WORK: u64 = 8;

impl Dataflow {
    pub(crate) fn key_width(&self) -> usize {
        self.branches.first().map_or(0, |branch| branch.key_width)
    }

    /// Returns the rows in the order of the query, if it sorts or limits them.
    pub(crate) fn ordered(&self) -> Option<impl Iterator<Item = Slot>> {
        self.result.ordered()
    }

    /// Returns the moves of its rows, if it sorts them by something else than its columns.
    pub(crate) const fn moves(&self) -> &MovedRows {
        &self.result.moves
    }

    /// Returns the cells of a result row, followed by the further ones that it is sorted by.
    pub(crate) fn sorted_cells(&self, slot: Slot) -> Option<&[Cell]> {
        self.result.cells(slot)
    }

    /// Returns those of the [`Dataflow::sorted_cells`] that it sorts by.
    pub(crate) fn all_terms(&self) -> &[TopKSortKey] {
        self.result.all_terms()
    }

    /// Returns the columns that it uses of the source with the number `input`.
    pub(crate) fn columns_of(&self, input: usize) -> &[usize] {
        let (branch, input) = self.inputs[input];
        &self.branches[branch].reads[input]
    }

    /// Returns true if it needs neither the rows of a source nor their keys after it has taken them in.
    pub(crate) fn only_groups(&self, input: usize) -> bool {
        let SelectBranch { joins, plan, .. } = &self.branches[self.inputs[input].0];
        joins.is_empty() && matches!(plan, ResultPlan::Group(it) if !it.aggregates.reads_keys())
    }

    /// Returns the columns that it sorts by. Returns none if it does not sort, or not by its
    /// columns alone.
    pub(crate) fn terms(&self) -> Option<&[TopKSortKey]> {
        self.result.terms()
    }

    /// Like [`Dataflow::terms`], but returns an empty list if the query does not sort.
    pub(crate) fn order(&self) -> Option<&[TopKSortKey]> {
        if self.ordered().is_some() { self.terms() } else { Some(&[]) }
    }

    /// Returns the rows that are left out because they could not be computed, with the error.
    pub(crate) fn errors(&self) -> impl ExactSizeIterator<Item = (&Key, &EvaluateError)> {
        self.errors.iter().map(|((_, key), failed)| (key, &failed.error))
    }

    /// Prepares a new, empty result. Without GROUP BY, an aggregate has its one row from the start.
    pub(crate) fn begin(&mut self, table: &mut Table, dictionary: &mut Dictionary) {
        for branch in &mut self.branches {
            if let ResultPlan::Group(group) = &mut branch.plan {
                group.begin(table);
            }
        }
        // A row of constants is within any budget that matters.
        let _ = self.finish(&mut DataflowOutput { table, dictionary, budget: u64::MAX });
        self.is_new = true;
    }

    /// Frees all state of a view that has failed. The query takes no changes after this.
    pub(crate) fn drop_state(&mut self) {
        self.branches = Vec::new();
        self.errors = Rc::default();
        self.result = ResultRows::new(0, 0, Vec::new(), [None, None], None);
    }

    /// Returns all work so far. A compared pair of rows counts as 1.
    pub(crate) const fn work(&self) -> u64 {
        self.work
    }

    /// Returns the current state. Copies share what neither of them changes.
    pub(crate) fn checkpoint(&self) -> DataflowState {
        DataflowState {
            branches: self.branches.iter().map(SelectBranch::checkpoint).collect(),
            result: self.result.checkpoint(),
            errors: Rc::clone(&self.errors),
        }
    }

    /// Goes back to an earlier state.
    pub(crate) fn restore(&mut self, kept: &DataflowState) {
        for (branch, kept) in self.branches.iter_mut().zip(&kept.branches) {
            branch.restore(kept);
        }
        self.result.restore(&kept.result);
        self.errors.clone_from(&kept.errors);
    }

    /// Returns true if the source with the number `input` has rows or changes for [`Dataflow::take`].
    pub(crate) fn waits_for(&self, input: usize, source: &Table) -> bool {
        self.is_new || source.changes().any(|change| affects(self.columns_of(input), change))
    }

    /// Takes in the net changes of the source with the number `input`. The first time, takes all
    /// its rows.
    pub(crate) fn take(
        &mut self,
        input: usize,
        source: &Table,
        output: &mut DataflowOutput<'_>,
    ) -> Result<(), OverBudget> {
        let mut rows = source.rows();
        let mut changes = source.changes();
        let changes: &mut dyn Iterator<Item = _> =
            if self.is_new { &mut rows } else { &mut changes };
        self.take_changes(input, source, changes, output)
    }

    /// Takes in these changes of a source. After an error, the query cannot be used.
    pub(crate) fn take_changes(
        &mut self,
        input: usize,
        source: &Table,
        changes: &mut dyn Iterator<Item = ChangedRow<'_>>,
        output: &mut DataflowOutput<'_>,
    ) -> Result<(), OverBudget> {
        let (branch, input) = self.inputs[input];
        let meter = self.meter(branch, output);
        let branch = &mut self.branches[branch];
        let errors = Rc::make_mut(&mut self.errors);
        let mut context =
            OperatorContext { table: output.table, dictionary: output.dictionary, errors, work: 0 };
        let reads = core::mem::take(&mut branch.reads[input]);
        let changes = changes.filter(|change| affects(&reads, *change));
        if branch.joins.is_empty() {
            for (number, (slot, before, after)) in (1_usize..).zip(changes) {
                let change = RowDelta { slot, key: source.key(slot), before, after };
                branch.change(change, &mut self.result, &mut context);
                // One row may have hundreds of thousands of elements.
                if number.is_multiple_of(BUDGET_CHECK_INTERVAL)
                    || matches!(branch.plan, ResultPlan::Unnest(_))
                {
                    meter.check(branch, &context)?;
                }
            }
        } else {
            let mark = branch.mark(input);
            let mut batch = DeltaBatch::new(source.key_width() + mark.len(), reads.len());
            let mut rows = [Vec::new(), Vec::new()];
            for (slot, before, after) in changes {
                for (row, from) in rows.iter_mut().zip([before, after]) {
                    row.clear();
                    row.extend(from.iter().flat_map(|from| reads.iter().map(|read| from[*read])));
                }
                let [before, after] = [(before, &rows[0]), (after, &rows[1])]
                    .map(|(is_there, row)| is_there.map(|_| [&**row, &[]]));
                batch.push(slot, [source.key(slot), mark], before, after);
                context.work += CHANGE_WORK;
                if batch.len() == BATCH_SIZE {
                    branch.join(input, &batch, &mut self.result, meter, &mut context)?;
                    batch.clear();
                }
            }
            branch.join(input, &batch, &mut self.result, meter, &mut context)?;
        }
        branch.reads[input] = reads;
        self.work += context.work;
        self.computed += context.dictionary.computed() - meter.computed;
        Ok(())
    }

    /// Updates the result with the changes that were taken in. Returns the [bytes](Dataflow::bytes)
    /// that the query takes now.
    pub(crate) fn finish(&mut self, output: &mut DataflowOutput<'_>) -> Result<u64, OverBudget> {
        let DataflowOutput { table, dictionary, budget } = output;
        let errors = Rc::make_mut(&mut self.errors);
        let before = dictionary.computed();
        let mut context = OperatorContext { table, dictionary, errors, work: 0 };
        for branch in &mut self.branches {
            branch.finish(&mut self.result, &mut context);
        }
        self.result.finish(&mut context);
        self.work += context.work;
        self.computed += dictionary.computed() - before;
        self.is_new = false;
        let bytes = self.bytes(table);
        if bytes > *budget { Err(OverBudget::Memory { bytes: *budget }) } else { Ok(bytes) }
    }
}

impl DataflowState {
    pub(crate) fn share(&mut self, other: &Self) {
        for (branch, other) in self.branches.iter_mut().zip(&other.branches) {
            for (join, other) in branch.joins.iter_mut().zip(&other.joins) {
                join.share(other);
            }
            if let (Some(group), Some(other)) = (&mut branch.group, &other.group) {
                group.share(other);
            }
        }
        self.result.share(&other.result);
    }
}

impl SelectBranch {
    /// Returns the cells that follow the key of a source in the key of a joined row.
    fn mark(&self, input: usize) -> &'static [Cell] {
        self.places[input].checked_sub(1).map_or(&[], |join| self.joins[join].mark())
    }

    fn checkpoint(&self) -> BranchState {
        let group = match &self.plan {
            ResultPlan::Group(group) => Some(group.checkpoint()),
            ResultPlan::Each(_) | ResultPlan::Unnest(_) => None,
        };
        BranchState { joins: self.joins.iter().map(JoinOperator::checkpoint).collect(), group }
    }

    fn restore(&mut self, state: &BranchState) {
        for (join, kept) in self.joins.iter_mut().zip(&state.joins) {
            join.restore(kept);
        }
        if let (ResultPlan::Group(group), Some(kept)) = (&mut self.plan, &state.group) {
            group.restore(kept);
        }
    }

    /// Passes the changes of a source through the joins. The pairs that a join makes go on in
    /// batches, since there may be far more of them than memory.
    fn join(
        &mut self,
        input: usize,
        changes: &DeltaBatch,
        result: &mut ResultRows,
        meter: BudgetMeter,
        context: &mut OperatorContext<'_>,
    ) -> Result<(), OverBudget> {
        let input = self.places[input];
        let first = input.saturating_sub(1);
        let mut next_change = 0;
        // The pairs that wait for the joins after the first, each with the index of the next one.
        let mut waiting: Vec<(DeltaBatch, usize)> = Vec::new();
        loop {
            let number = first + waiting.len();
            let (batch, next) = match waiting.last_mut() {
                Some((batch, next)) => (&*batch, next),
                None => (changes, &mut next_change),
            };
            if *next == batch.len() {
                if waiting.pop().is_none() {
                    return Ok(());
                }
                continue;
            }
            let mut out = self.joins[number].empty_batch();
            if number == first && input > 0 {
                self.joins[number].change_right(batch, next, &mut out, context);
            } else {
                self.joins[number].change_left(batch, next, &mut out, context);
            }
            meter.check(self, context)?;
            if number + 1 < self.joins.len() {
                waiting.push((out, 0));
                continue;
            }
            for (number, change) in (1_usize..).zip(out.iter_from(0)) {
                self.change(change, result, context);
                if number.is_multiple_of(BUDGET_CHECK_INTERVAL) {
                    meter.check(self, context)?;
                }
            }
        }
    }

    /// Takes in a change of a row that has passed the joins.
    fn change(
        &mut self,
        change: RowDelta<'_>,
        result: &mut ResultRows,
        context: &mut OperatorContext<'_>,
    ) {
        context.work += CHANGE_WORK;
        let error = match &mut self.plan {
            ResultPlan::Group(group) => group.change(change, context),
            ResultPlan::Unnest(unnest) => unnest.change(&self.items.exprs, change, context),
            ResultPlan::Each(filter) => {
                let computed = change.after.map_or(Ok(false), |row| {
                    let mut scope = RowScope { row, dictionary: context.dictionary };
                    Ok(passes(filter.as_ref(), "WHERE", &mut scope)?
                        && self.items.compute(&mut scope).map(|()| true)?)
                });
                let key = result.key(&self.prefix, change.key, self.key_width);
                let slot = context.table.slot(key);
                let (is_there, error) = split_error(computed);
                let row = is_there.then(|| self.items.row());
                result.put(self.items.branch, slot, row, context);
                error
            }
        };
        context.record(self.stage + EACH, error, &[change.key], &[change.after]);
    }

    /// Computes the rows of the groups that changed.
    fn finish(&mut self, result: &mut ResultRows, context: &mut OperatorContext<'_>) {
        let ResultPlan::Group(group) = &mut self.plan else { return };
        let row = &mut self.group_row;
        while let Some(slot) = group.next_changed() {
            let dictionary = &mut *context.dictionary;
            let computed = group.result(slot, context.table, dictionary, row).and_then(|is_seen| {
                let mut scope = RowScope { row, dictionary };
                Ok(is_seen && self.items.compute(&mut scope).map(|()| true)?)
            });
            let (is_there, error) = split_error(computed);
            let row = is_there.then(|| self.items.row());
            result.put(self.items.branch, slot, row, context);
            if error.is_some() || !context.errors.is_empty() {
                let key = context.table.key(slot).to_vec();
                context.record(self.stage + GROUPED, error, &[&key], &[]);
            }
        }
    }
}

/// Returns true if a change adds or removes a row, or changes one of these columns.
#[inline]
fn affects(columns: &[usize], (_, before, after): ChangedRow<'_>) -> bool {
    before
        .zip(after)
        .is_none_or(|(before, after)| columns.iter().any(|at| before[*at] != after[*at]))
}

fn split_error(computed: Result<bool, EvaluateError>) -> (bool, Option<EvaluateError>) {
    match computed {
        Ok(is_there) => (is_there, None),
        Err(error) => (false, Some(error)),
    }
}

/// The row for which an expression is computed.
pub(crate) struct RowScope<'a> {
    pub(crate) row: &'a [Cell],
    pub(crate) dictionary: &'a mut Dictionary,
}

impl EvalScope<Operand> for RowScope<'_> {
    fn leaf(&mut self, operand: &Operand) -> Result<Cell, EvaluateError> {
        Ok(match *operand {
            Operand::Column(index) => self.row[index],
            Operand::Constant(cell) => cell,
        })
    }

    fn dictionary(&mut self) -> &mut Dictionary {
        self.dictionary
    }
}

#[inline]
fn passes(
    condition: Option<&Expr<Operand>>,
    clause: &'static str,
    scope: &mut RowScope<'_>,
) -> Result<bool, EvaluateError> {
    condition.map_or(Ok(true), |condition| condition.is_true(clause, scope))
}

#[cfg(test)]
mod tests;
