//! The values of window functions in each row, and what running ones have gathered up to it.

use alloc::rc::Rc;
use alloc::vec;
use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use crate::collections::paged::PagedRows;
use crate::dataflow::aggregate::ExactSum;
use crate::sql::EvaluateError;
use crate::table::Slot;
use crate::value::cell::Cell;

#[derive(Debug, Clone)]
pub(super) struct WindowValues {
    /// The value of each function, and then the cell of its [`RunningState`].
    cells: PagedRows<Cell>,
    /// The sums of each function. Those that sum nothing have no pages.
    sums: Vec<PagedRows<ExactSum>>,
    /// The errors of missing values, by row and function.
    errors: Rc<HashMap<(Slot, usize), EvaluateError, FixedState>>,
}

/// The state of a function after the rows of a partition up to one of them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct RunningState {
    /// The rank, or the first, last or extreme value. Beside a sum, the last value that could not
    /// be added.
    pub(super) cell: Cell,
    pub(super) sum: ExactSum,
}

impl WindowValues {
    pub(super) fn new(functions: usize) -> Self {
        let cells = PagedRows::new(2 * functions);
        let sums = vec![PagedRows::new(1); functions];
        Self { cells, sums, errors: Rc::default() }
    }

    pub(super) fn share(&mut self, other: &Self) {
        self.cells.share(&other.cells);
        for (sums, other) in self.sums.iter_mut().zip(&other.sums) {
            sums.share(other);
        }
    }

    /// Returns the values of all functions in a row.
    pub(super) fn of(&self, slot: Slot) -> &[Cell] {
        self.cells.get(slot as usize).map_or(&[], |cells| &cells[..self.sums.len()])
    }

    /// Returns the first reason why a function has no value in a row.
    pub(super) fn error(&self, slot: Slot) -> Option<&EvaluateError> {
        (0..self.sums.len()).find_map(|function| self.errors.get(&(slot, function)))
    }

    /// Sets the value of a function in a row. Returns true if it changed.
    pub(super) fn set(
        &mut self,
        slot: Slot,
        function: usize,
        value: Result<Cell, EvaluateError>,
    ) -> bool {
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

    pub(super) fn running(&self, slot: Slot, function: usize) -> RunningState {
        let cell = self.cells.get(slot as usize).map(|cells| cells[self.sums.len() + function]);
        let sum = self.sums[function].get(slot as usize).map(|sums| sums[0]);
        RunningState { cell: cell.unwrap_or_default(), sum: sum.unwrap_or_default() }
    }

    /// Sets the state of a function in a row. Returns true if it changed.
    pub(super) fn set_running(
        &mut self,
        slot: Slot,
        function: usize,
        running: RunningState,
    ) -> bool {
        let known = self.running(slot, function);
        if known.cell != running.cell {
            self.cells.get_mut(slot as usize)[self.sums.len() + function] = running.cell;
        }
        if known.sum != running.sum {
            self.sums[function].get_mut(slot as usize)[0] = running.sum;
        }
        known != running
    }
}
