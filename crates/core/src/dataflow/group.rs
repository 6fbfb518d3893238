//! `GROUP BY`: groups, and what rows contribute to them.

use alloc::vec::Vec;

use super::aggregate::{AggregateState, AggregateStates};
use super::delta_batch::RowDelta;
use super::{Operand, OperatorContext, RowScope, passes};
use crate::Value;
use crate::collections::paged::PagedRows;
use crate::sql::{EvaluateError, Expr, Function, StepTime};
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};

/// The groups of a query.
#[derive(Debug, Clone)]
pub(super) struct GroupOperator {
    pub(super) filter: Option<Expr<Operand>>,
    /// Expressions over the columns of the source.
    pub(super) keys: Vec<Expr<Operand>>,
    pub(super) aggregates: AggregateStates,
    /// An expression over the group's keys, followed by its aggregates.
    pub(super) having: Option<Expr<Operand>>,
    /// The cells before the keys in the key of a group's row.
    pub(super) prefix: Vec<Cell>,
    /// The number of cells in the key of a row.
    pub(super) key_width: usize,
    /// The number of rows of each group, by the slot of the group's row in the result.
    tallies: PagedRows<GroupTally>,
    /// True once a key has several spellings. The first of their slots has the aggregates of all.
    has_spellings: bool,
    /// For each key, true if `/` truncates it unless its cell is a decimal, as for the columns of `PostgreSQL`.
    pub(super) keeps_decimal: Vec<bool>,
    /// For each group and each such key, the number of rows in which it is a decimal without a fraction.
    decimals: PagedRows<u32>,
    /// The keys for which that holds in the row that was computed last.
    decimal_keys: Vec<usize>,
    /// The groups that changed and that [`GroupOperator::next_changed`] has not returned yet.
    changed: Vec<Slot>,
    key: Vec<Cell>,
    /// The place of the window in the key, and the starts of the windows that the row lies in.
    windows: (usize, Vec<Cell>),
}

/// The state of groups that depends on the rows of the source.
#[derive(Debug, Clone)]
pub(super) struct GroupState {
    tallies: PagedRows<GroupTally>,
    decimals: PagedRows<u32>,
    aggregates: AggregateState,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct GroupTally {
    rows: u32,
    is_changed: bool,
}

impl GroupState {
    pub(super) fn share(&mut self, other: &Self) {
        self.tallies.share(&other.tallies);
        self.decimals.share(&other.decimals);
        self.aggregates.share(&other.aggregates);
    }
}

impl GroupOperator {
    pub(super) fn new(
        filter: Option<Expr<Operand>>,
        keys: Vec<Expr<Operand>>,
        aggregates: AggregateStates,
        having: Option<Expr<Operand>>,
    ) -> Self {
        Self {
            filter,
            key_width: keys.len(),
            decimals: PagedRows::new(keys.len()),
            keys,
            aggregates,
            having,
            prefix: Vec::new(),
            tallies: PagedRows::new(1),
            has_spellings: false,
            keeps_decimal: Vec::new(),
            decimal_keys: Vec::new(),
            changed: Vec::new(),
            key: Vec::new(),
            windows: (0, Vec::new()),
        }
    }

    /// Returns the current state. No changed group may be waiting.
    pub(super) fn checkpoint(&self) -> GroupState {
        GroupState {
            tallies: self.tallies.clone(),
            decimals: self.decimals.clone(),
            aggregates: self.aggregates.checkpoint(),
        }
    }

    pub(super) fn restore(&mut self, kept: &GroupState) {
        self.tallies.clone_from(&kept.tallies);
        self.decimals.clone_from(&kept.decimals);
        self.aggregates.restore(&kept.aggregates);
        self.changed.clear();
    }

    /// Adds the one group that an aggregate without GROUP BY always has.
    pub(super) fn begin(&mut self, table: &mut Table) {
        if self.keys.is_empty() {
            self.key.clone_from(&self.prefix);
            self.key.resize(self.key_width, Cell::NULL);
            let slot = table.slot(&self.key);
            self.note(slot, 0);
        }
    }

    /// Takes back what the old row contributed, and adds what the new one does. Returns the error
    /// if the new row could not be computed.
    pub(super) fn change(
        &mut self,
        change: RowDelta<'_>,
        context: &mut OperatorContext<'_>,
    ) -> Option<EvaluateError> {
        let mut error = None;
        for (row, sign) in [(change.before, -1), (change.after, 1)] {
            let Some(row) = row else { continue };
            match self.compute(&mut RowScope { row, dictionary: context.dictionary }) {
                Ok(false) => {}
                Ok(true) => self.add(sign, change.key, context.table, context.dictionary),
                // The error of the old row was returned when it was new.
                Err(found) => error = (sign > 0).then_some(found),
            }
        }
        error
    }

    /// Computes what a row contributes, and to which groups. Returns false if it contributes
    /// nothing.
    fn compute(&mut self, scope: &mut RowScope<'_>) -> Result<bool, EvaluateError> {
        if !passes(self.filter.as_ref(), "WHERE", scope)? {
            return Ok(false);
        }
        self.windows.1.clear();
        self.key.clone_from(&self.prefix);
        self.decimal_keys.clear();
        for (part, expr) in self.keys.iter().enumerate() {
            if let Expr::Call(function @ Function::Hop { .. }, arguments) = expr {
                self.windows.0 = self.key.len();
                let time = arguments[0].time(*function, scope)?;
                windows(*function, time, scope.dictionary, &mut self.windows.1)?;
                self.key.push(Cell::NULL);
                continue;
            }
            let cell = expr.evaluate(scope)?;
            // `1` and `1.0` are one key. It must not show which of them came first.
            let canonical = scope.dictionary.canonical(cell);
            if canonical != cell && self.keeps_decimal[part] {
                self.decimal_keys.push(part);
            }
            self.key.push(canonical);
        }
        self.key.resize(self.key_width, Cell::NULL);
        self.aggregates.compute(scope)?;
        Ok(true)
    }

    /// Returns the first measure that an expression over the group's keys and aggregates uses.
    pub(super) fn measure_of(&self, expr: &Expr<Operand>) -> Option<usize> {
        let mut measure = None;
        expr.for_each_leaf(&mut |operand| {
            if let Operand::Column(column) = operand {
                measure = measure.or(column.checked_sub(self.keys.len()));
            }
        });
        measure
    }

    /// Returns what a row contributes to a measure of the group with this key, or none if the row
    /// is not in the group. Without a measure, that is NULL.
    pub(super) fn gives(
        &mut self,
        key: &[Cell],
        measure: Option<usize>,
        scope: &mut RowScope<'_>,
    ) -> Result<Option<Cell>, EvaluateError> {
        // Most rows belong to other groups, and nearly all of those differ in a text.
        let is_elsewhere = |(expr, key): (&Expr<Operand>, &Cell)| match expr {
            Expr::Leaf(Operand::Column(column)) => {
                scope.row[*column].is_text() && scope.row[*column] != *key
            }
            _ => false,
        };
        let keys = key.iter().skip(self.prefix.len());
        let has_spellings = self.has_spellings;
        if !has_spellings && self.keys.iter().zip(keys).any(is_elsewhere) || !self.compute(scope)? {
            return Ok(None);
        }
        let (place, windows) = &self.windows;
        let dictionary = &mut *scope.dictionary;
        let is_of_group = self.key.iter().zip(key).enumerate().all(|(at, (own, other))| {
            let own = if at == *place && !windows.is_empty() { &**windows } else { &[*own] };
            own.iter().any(|own| {
                own == other
                    || has_spellings && dictionary.common(*own) == dictionary.common(*other)
            })
        });
        if !is_of_group {
            return Ok(None);
        }
        measure.map_or(Ok(Some(Cell::NULL)), |measure| self.aggregates.gives(measure, scope))
    }

    fn add(&mut self, sign: i64, row: &[Cell], table: &mut Table, dictionary: &Dictionary) {
        for window in 0..self.windows.1.len().max(1) {
            if let Some(start) = self.windows.1.get(window) {
                self.key[self.windows.0] = *start;
            }
            let slot = table.slot(&self.key);
            let step = if sign < 0 { -1 } else { 1 };
            self.note(slot, step);
            for part in &self.decimal_keys {
                let count = &mut self.decimals.get_mut(slot as usize)[*part];
                *count = count.wrapping_add_signed(step);
            }
            let mut holder = slot;
            if table.has_spellings(dictionary) {
                // Any of the equal keys may show the row.
                for equal in table.other_spellings(slot, dictionary) {
                    self.has_spellings = true;
                    self.note(equal, 0);
                    holder = holder.min(equal);
                }
            }
            self.aggregates.add(holder, sign, row, dictionary);
        }
    }

    fn note(&mut self, slot: Slot, sign: i32) {
        let tally = &mut self.tallies.get_mut(slot as usize)[0];
        tally.rows = tally.rows.wrapping_add_signed(sign);
        if !core::mem::replace(&mut tally.is_changed, true) {
            self.changed.push(slot);
        }
    }

    /// Returns the next changed group. Each is returned once.
    pub(super) fn next_changed(&mut self) -> Option<Slot> {
        let slot = self.changed.pop()?;
        self.tallies.get_mut(slot as usize)[0].is_changed = false;
        Some(slot)
    }

    /// Returns the number of rows of a group.
    pub(super) fn size(&self, slot: Slot) -> u32 {
        self.tallies.get(slot as usize).map_or(0, |tally| tally[0].rows)
    }

    /// Writes the group's keys and aggregates to `row`. Returns true if the group is in the result.
    pub(super) fn result(
        &self,
        slot: Slot,
        table: &Table,
        dictionary: &mut Dictionary,
        row: &mut Vec<Cell>,
    ) -> Result<bool, EvaluateError> {
        let mut rows = self.size(slot);
        let mut holder = slot;
        if self.has_spellings {
            for equal in table.other_spellings(slot, dictionary) {
                // The least spelling shows the group, so it does not matter which came first.
                let size = self.size(equal);
                if 0 < size
                    && (self.size(slot) == 0 || table.by_key(equal, slot, dictionary).is_lt())
                {
                    return Ok(false);
                }
                rows += size;
                holder = holder.min(equal);
            }
        }
        if rows == 0 && !self.keys.is_empty() {
            return Ok(false);
        }
        row.clear();
        row.extend_from_slice(&table.key(slot)[self.prefix.len()..][..self.keys.len()]);
        for (cell, count) in
            row.iter_mut().zip(self.decimals.get(slot as usize).unwrap_or_default())
        {
            if 0 < *count
                && let Some(number) = dictionary.value(*cell).as_decimal()
            {
                *cell = dictionary.cell(&Value::Decimal(number));
            }
        }
        self.aggregates.results(holder, rows.into(), dictionary, row)?;
        passes(self.having.as_ref(), "HAVING", &mut RowScope { row, dictionary })
    }
}

/// Adds the starts of all windows that a time lies in. For NULL that is NULL.
#[inline(never)]
fn windows(
    hop: Function,
    time: Option<StepTime>,
    dictionary: &mut Dictionary,
    starts: &mut Vec<Cell>,
) -> Result<(), EvaluateError> {
    let Function::Hop { slide, size } = hop else { return Ok(()) };
    let Some(time) = time else {
        starts.push(Cell::NULL);
        return Ok(());
    };
    let mut start = slide.start(time.micros);
    while time.micros < start.saturating_add(size.micros()) {
        starts.push(time.window(start, hop)?.cell(dictionary));
        start -= slide.micros();
    }
    Ok(())
}
