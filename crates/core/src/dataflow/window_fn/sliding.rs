//! Window functions that read a fixed number of rows beside each row: `LAG`, `LEAD` and those with
//! `ROWS n PRECEDING`. They keep no state, since a change reaches only so many rows.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::ops::Range;

use super::pass::WindowPass;
use crate::dataflow::aggregate::{ExactSum, part};
use crate::dataflow::top_k::RowAt;
use crate::sql::{Aggregation, EvaluateError, WindowFunction};
use crate::value::cell::{Cell, Dictionary};

impl WindowPass<'_> {
    /// Computes the rows that have a mark within their reach. The marks are in order.
    pub(super) fn slide(&mut self, marks: &[RowAt], reach: i64) {
        let rows = usize::try_from(reach.unsigned_abs()).unwrap_or(usize::MAX);
        let mut marks = marks.iter().peekable();
        let mut slots = Vec::new();
        let mut cells = Vec::new();
        while let Some(&mark) = marks.next() {
            // The stretch goes from the reach before a mark to the reach after the last one in it.
            let mut row = mark;
            let mut first = 0;
            while first < rows
                && let Some(before) = self.order.before(row)
            {
                row = before;
                first += 1;
            }
            let mut next = Some(row);
            let mut last = first;
            slots.clear();
            cells.clear();
            while let Some(row) = next.filter(|_| slots.len().saturating_sub(last) <= rows) {
                if marks.next_if_eq(&&row).is_some() {
                    last = slots.len();
                }
                slots.push(row.slot);
                cells.push(self.argument(row.slot));
                next = self.order.after(row);
            }
            let mut sliding = SlidingAggregate::default();
            for place in if reach < 0 { 0..last + 1 } else { first..slots.len() } {
                let frame = place.saturating_sub(rows)..place + 1;
                let value = match self.function.function {
                    WindowFunction::Lag(_) => {
                        let read = if reach < 0 {
                            place.checked_add(rows)
                        } else {
                            place.checked_sub(rows)
                        };
                        Ok(read.and_then(|read| cells.get(read)).copied().unwrap_or_default())
                    }
                    WindowFunction::First => Ok(cells[frame.start]),
                    WindowFunction::Aggregate(
                        aggregate @ (Aggregation::Min | Aggregation::Max),
                    ) => {
                        let is_least = aggregate == Aggregation::Min;
                        Ok(sliding.extreme(frame, is_least, &cells, self.dictionary))
                    }
                    WindowFunction::Aggregate(aggregate) => {
                        sliding.sum(frame, aggregate, &cells, self.dictionary)
                    }
                    _ => Ok(cells[place]),
                };
                self.set(slots[place], value);
            }
        }
    }
}

/// An aggregate over frames that only move forwards.
#[derive(Debug, Default)]
struct SlidingAggregate {
    /// The rows that were added, and those of them that were removed again.
    end: usize,
    start: usize,
    sum: ExactSum,
    /// The last row that could not be summed.
    error: Option<(usize, EvaluateError)>,
    /// The rows that are or may become the extreme one, the extreme one first.
    best: VecDeque<usize>,
}

impl SlidingAggregate {
    fn sum(
        &mut self,
        frame: Range<usize>,
        aggregate: Aggregation,
        cells: &[Cell],
        dictionary: &mut Dictionary,
    ) -> Result<Cell, EvaluateError> {
        let is_number = aggregate != Aggregation::Count;
        while self.end < frame.end {
            match part(cells[self.end], is_number, dictionary) {
                Ok(part) => self.sum.add(1, part),
                Err(error) => self.error = Some((self.end, error)),
            }
            self.end += 1;
        }
        while self.start < frame.start {
            // A row that could not be added is not removed either.
            if let Ok(part) = part(cells[self.start], is_number, dictionary) {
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
        cells: &[Cell],
        dictionary: &Dictionary,
    ) -> Cell {
        while self.end < frame.end {
            let new = cells[self.end];
            if !new.is_null() {
                while let Some(last) = self.best.back() {
                    let order = dictionary.compare(cells[*last], new);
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
        self.best.front().map_or(Cell::NULL, |first| cells[*first])
    }
}
