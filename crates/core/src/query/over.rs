//! Computes window functions: columns whose values depend on the other rows of a partition.
//!
//! The rows of each partition are kept in order. When one of them changes, the values in its whole
//! partition are computed anew.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::rc::Rc;
use alloc::vec::Vec;
use core::ops::Range;

use super::aggregate::{Sum, part};
use super::top::{Ground, ResultCells, Top, TopState};
use super::{Operand, QueryContext, RowScope};
use crate::cell::{Cell, Dictionary};
use crate::pages::Pages;
use crate::sql::{Aggregation, EvaluateError, Expr, Frame, OverFunction};
use crate::table::Slot;

/// The stage under which errors are noted. Only a query without further branches has window
/// functions, so no other stage has this number.
const STAGE: u16 = u16::MAX;

/// The window functions of a query.
#[derive(Debug, Clone)]
pub(super) struct Overs {
    /// The orders of the rows, each with the functions over it.
    orders: Vec<(Top, Vec<OverColumn>)>,
    /// The columns of the result in which there are window functions, with their expressions over a
    /// row and the values of all functions after it.
    computed: Vec<(usize, Expr<Operand>)>,
    state: OverValues,
    /// The partitions with changed rows, each after the number of its order.
    changed: BTreeSet<(usize, u32)>,
    /// The rows to show anew.
    touched: BTreeSet<Slot>,
}

/// A window function.
#[derive(Debug, Clone, Copy)]
pub(super) struct OverColumn {
    pub(super) function: OverFunction,
    /// The column of the row that it reads.
    pub(super) argument: Option<usize>,
    pub(super) frame: Frame,
    /// Its number among all window functions of the query.
    pub(super) number: usize,
}

/// The values of the functions in each row.
#[derive(Debug, Clone)]
struct OverValues {
    cells: Pages<Cell>,
    /// Why there is no value, by row and function.
    errors: Rc<BTreeMap<(Slot, usize), EvaluateError>>,
}

/// The part of [`Overs`] that depends on the rows.
#[derive(Debug, Clone)]
pub(super) struct OverState {
    orders: Vec<TopState>,
    values: OverValues,
}

impl OverState {
    pub(super) fn share(&mut self, other: &Self) {
        for (order, other) in self.orders.iter_mut().zip(&other.orders) {
            order.share(other);
        }
        self.values.cells.share(&other.values.cells);
    }
}

impl Overs {
    pub(super) fn new(
        orders: Vec<(Top, Vec<OverColumn>)>,
        computed: Vec<(usize, Expr<Operand>)>,
    ) -> Self {
        let functions = orders.iter().map(|(_, functions)| functions.len()).sum();
        Self {
            orders,
            computed,
            state: OverValues { cells: Pages::new(functions), errors: Rc::default() },
            changed: BTreeSet::new(),
            touched: BTreeSet::new(),
        }
    }

    pub(super) fn checkpoint(&self) -> OverState {
        let orders = self.orders.iter().map(|(order, _)| order.checkpoint()).collect();
        OverState { orders, values: self.state.clone() }
    }

    pub(super) fn restore(&mut self, kept: &OverState) {
        for ((order, _), kept) in self.orders.iter_mut().zip(&kept.orders) {
            order.restore(kept);
        }
        self.state.clone_from(&kept.values);
    }

    /// Replaces a row, or removes it if `after` is `None`. [`Overs::finish`] shows it.
    pub(super) fn put(
        &mut self,
        slot: Slot,
        after: Option<&[Cell]>,
        rows: &mut ResultCells,
        context: &mut QueryContext<'_>,
    ) {
        if rows.get(slot) == after {
            return;
        }
        self.touched.insert(slot);
        let QueryContext { table, dictionary, .. } = context;
        if rows.get(slot).is_some() {
            let ground = Ground { rows, table, dictionary };
            for (number, (order, _)) in self.orders.iter_mut().enumerate() {
                self.changed.insert((number, order.partition_of(slot)));
                order.remove(slot, ground);
            }
        }
        rows.put(slot, after);
        if after.is_some() {
            let ground = Ground { rows, table, dictionary };
            for (number, (order, _)) in self.orders.iter_mut().enumerate() {
                order.insert(slot, ground);
                self.changed.insert((number, order.partition_of(slot)));
            }
        }
    }

    /// Computes the partitions that changed, and shows the rows with other values. The first
    /// `columns` cells of a row are those of the result.
    pub(super) fn finish(
        &mut self,
        rows: &ResultCells,
        columns: usize,
        context: &mut QueryContext<'_>,
    ) {
        while let Some((number, partition)) = self.changed.pop_first() {
            let (order, functions) = &self.orders[number];
            let QueryContext { table, dictionary, .. } = context;
            let slots: Vec<Slot> = order.rows_of(partition).collect();
            let ground = Ground { rows, table, dictionary };
            let equal = |a: &Slot, b: &Slot| order.is_equal(*a, *b, ground);
            let mut start = 0;
            let groups: Vec<Range<usize>> = slots
                .chunk_by(equal)
                .map(|group| {
                    let group = start..start + group.len();
                    start = group.end;
                    group
                })
                .collect();
            for function in functions {
                let partition = OrderedRows { slots: &slots, groups: &groups, rows };
                partition.compute(function, dictionary, &mut |slot, value| {
                    if self.state.set(slot, function.number, value) {
                        self.touched.insert(slot);
                    }
                });
            }
        }
        let mut row = Vec::new();
        while let Some(slot) = self.touched.pop_first() {
            let shown = rows.get(slot).map(|cells| {
                row.clear();
                row.extend_from_slice(cells);
                row.extend(self.state.cells.get(slot as usize).into_iter().flatten());
                self.row(slot, &row, columns, context.dictionary)
            });
            let (shown, error) = match shown.transpose() {
                Ok(shown) => (shown, None),
                Err(error) => (None, Some(error)),
            };
            context.table.put(slot, shown.as_deref(), &mut |_| {});
            if error.is_some() || !context.errors.is_empty() {
                let key = context.table.key(slot).to_vec();
                context.record(STAGE, error, &[&key]);
            }
        }
    }

    /// Returns a row of the result, from the cells of the row and the values of the functions.
    fn row(
        &self,
        slot: Slot,
        row: &[Cell],
        columns: usize,
        dictionary: &mut Dictionary,
    ) -> Result<Vec<Cell>, EvaluateError> {
        if let Some((_, error)) = self.state.errors.range((slot, 0)..=(slot, usize::MAX)).next() {
            return Err(error.clone());
        }
        let mut shown = row[..columns].to_vec();
        for (column, expr) in &self.computed {
            shown[*column] = expr.evaluate(&mut RowScope { row, dictionary })?;
        }
        Ok(shown)
    }
}

impl OverValues {
    /// Sets the value of a function in a row. Returns true if it changed.
    fn set(&mut self, slot: Slot, function: usize, value: Result<Cell, EvaluateError>) -> bool {
        let key = (slot, function);
        let (cell, error) = match value {
            Ok(cell) => (cell, None),
            Err(error) => (Cell::NULL, Some(error)),
        };
        let is_other_error = self.errors.get(&key) != error.as_ref();
        if is_other_error {
            let errors = Rc::make_mut(&mut self.errors);
            match error {
                Some(error) => drop(errors.insert(key, error)),
                None => drop(errors.remove(&key)),
            }
        }
        let known = self.cells.get(slot as usize).map(|cells| cells[function]);
        if known != Some(cell) {
            self.cells.get_mut(slot as usize)[function] = cell;
        }
        is_other_error || known != Some(cell)
    }
}

/// The rows of a partition in order, and the groups of those that are equal in it.
struct OrderedRows<'a> {
    slots: &'a [Slot],
    groups: &'a [Range<usize>],
    rows: &'a ResultCells,
}

impl OrderedRows<'_> {
    /// Calls `set` with the value of a function in each row.
    fn compute(
        &self,
        column: &OverColumn,
        dictionary: &mut Dictionary,
        set: &mut impl FnMut(Slot, Result<Cell, EvaluateError>),
    ) {
        let number = |number: usize| i64::try_from(number).unwrap_or(i64::MAX);
        let argument = |place: usize| match (column.argument, self.slots.get(place)) {
            (Some(argument), Some(slot)) => {
                self.rows.get(*slot).map_or(Cell::NULL, |row| row[argument])
            }
            _ => Cell::NULL,
        };
        let mut moving = Moving::default();
        for (group_number, group) in self.groups.iter().enumerate() {
            for place in group.clone() {
                let frame = match column.frame {
                    Frame::ToEqual => 0..group.end,
                    Frame::Rows(before) => {
                        let before = usize::try_from(before).unwrap_or(usize::MAX);
                        place.saturating_sub(before)..place + 1
                    }
                };
                let value = match column.function {
                    OverFunction::RowNumber => Ok(dictionary.integer(number(place + 1))),
                    OverFunction::Rank => Ok(dictionary.integer(number(group.start + 1))),
                    OverFunction::DenseRank => Ok(dictionary.integer(number(group_number + 1))),
                    OverFunction::Lag(rows) => {
                        let place = usize::try_from(number(place).saturating_sub(rows));
                        Ok(place.map_or(Cell::NULL, argument))
                    }
                    OverFunction::First => Ok(argument(frame.start)),
                    OverFunction::Last => Ok(argument(frame.end - 1)),
                    OverFunction::Aggregate(aggregate @ (Aggregation::Min | Aggregation::Max)) => {
                        let is_least = aggregate == Aggregation::Min;
                        Ok(moving.extreme(frame, is_least, argument, dictionary))
                    }
                    OverFunction::Aggregate(aggregate) => {
                        let cell = |place| match column.argument {
                            Some(_) => argument(place),
                            // COUNT(*) counts each row.
                            None => Cell::TRUE,
                        };
                        moving.sum(frame, aggregate, cell, dictionary)
                    }
                };
                set(self.slots[place], value);
            }
        }
    }
}

/// An aggregate over frames that only move forwards.
#[derive(Debug, Default)]
struct Moving {
    /// The rows that were added, and those of them that were removed again.
    end: usize,
    start: usize,
    sum: Sum,
    /// The last row that could not be summed.
    error: Option<(usize, EvaluateError)>,
    /// The rows that are or may become the extreme one, the extreme one first.
    best: VecDeque<usize>,
}

impl Moving {
    fn sum(
        &mut self,
        frame: Range<usize>,
        aggregate: Aggregation,
        cell: impl Fn(usize) -> Cell,
        dictionary: &mut Dictionary,
    ) -> Result<Cell, EvaluateError> {
        let is_number = aggregate != Aggregation::Count;
        while self.end < frame.end {
            match part(cell(self.end), is_number, dictionary) {
                Ok(part) => self.sum.add(1, part),
                Err(error) => self.error = Some((self.end, error)),
            }
            self.end += 1;
        }
        while self.start < frame.start {
            // A row that could not be added is not removed either.
            if let Ok(part) = part(cell(self.start), is_number, dictionary) {
                self.sum.add(-1, part);
            }
            self.start += 1;
        }
        match &self.error {
            Some((place, error)) if frame.start <= *place => Err(error.clone()),
            _ => self.sum.result(aggregate, dictionary),
        }
    }

    fn extreme(
        &mut self,
        frame: Range<usize>,
        is_least: bool,
        cell: impl Fn(usize) -> Cell,
        dictionary: &Dictionary,
    ) -> Cell {
        while self.end < frame.end {
            let new = cell(self.end);
            if !new.is_null() {
                while let Some(last) = self.best.back() {
                    let order = dictionary.compare(cell(*last), new);
                    if if is_least { order.is_le() } else { order.is_ge() } {
                        break;
                    }
                    self.best.pop_back();
                }
                self.best.push_back(self.end);
            }
            self.end += 1;
        }
        while self.best.front().is_some_and(|first| *first < frame.start) {
            self.best.pop_front();
        }
        self.best.front().map_or(Cell::NULL, |first| cell(*first))
    }
}
