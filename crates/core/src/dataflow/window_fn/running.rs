//! Window functions that depend on all rows from the start of the partition: ranks and running
//! aggregates. Each row keeps the state up to it, from which that of the next one follows.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::cmp::Ordering;

use super::pass::WindowPass;
use super::values::RunningState;
use crate::dataflow::aggregate::part;
use crate::dataflow::top_k::RowAt;
use crate::sql::{Aggregation, EvaluateError, WindowFrame, WindowFunction};
use crate::table::Slot;
use crate::value::cell::Cell;

impl WindowPass<'_> {
    /// Goes on from each mark until a row has the state that it had. `marks` are the places of the
    /// `marked` rows, in order.
    pub(super) fn run(&mut self, marks: &[RowAt], marked: &BTreeSet<Slot>) {
        let function = self.function;
        let order = self.order;
        let reads_peers = function.frame == WindowFrame::ToEqual
            && matches!(function.function, WindowFunction::Last | WindowFunction::Aggregate(_));
        let mut marks = marks.iter().copied().peekable();
        let mut passed = Vec::new();
        let mut resumed: Option<RowAt> = None;
        loop {
            let mark = marks.peek().copied();
            let is_first = |row: &RowAt| mark.is_none_or(|mark| row.place < mark.place);
            let Some(start) = resumed.take().filter(is_first).or(mark) else { break };
            let mut before = order.before(start);
            let mut next = Some(start);
            while let Some(row) = next {
                let running = self.advance(before, row);
                let differs = self.values.set_running(row.slot, function.number, running);
                if marks.next_if_eq(&row).is_none() && !differs {
                    // Peers keep their rank when their number changes, but the rows after them do not.
                    if function.function == WindowFunction::Rank && self.is_peer(before, row) {
                        resumed = order.after(order.outer_peer(row, true, self.sort_context()));
                    }
                    break;
                }
                if reads_peers {
                    passed.push(row);
                } else {
                    let value = self.value(running);
                    self.set(row.slot, value);
                }
                before = Some(row);
                next = order.after(row);
            }
        }
        self.set_peers(&passed, marked);
    }

    /// Gives these rows and their peers the value of the last peer.
    fn set_peers(&mut self, mut rows: &[RowAt], marked: &BTreeSet<Slot>) {
        let order = self.order;
        while let Some(row) = rows.first() {
            let [first, last] =
                [false, true].map(|is| order.outer_peer(*row, is, self.sort_context()));
            let value = self.value(self.values.running(last.slot, self.function.number));
            let mut next = Some(first);
            while let Some(peer) = next.filter(|peer| peer.place <= last.place) {
                // All peers without a mark had one value.
                if !self.set(peer.slot, value.clone()) && !marked.contains(&peer.slot) {
                    break;
                }
                next = order.after(peer);
            }
            while let Some((row, rest)) = rows.split_first()
                && row.place <= last.place
            {
                self.set(row.slot, value.clone());
                rows = rest;
            }
        }
    }

    fn is_peer(&self, before: Option<RowAt>, row: RowAt) -> bool {
        before.is_some_and(|before| self.order.is_equal(before.slot, row.slot, self.sort_context()))
    }

    /// Returns the state in a row, from that in the row before it.
    fn advance(&mut self, before: Option<RowAt>, row: RowAt) -> RunningState {
        let earlier = before.map(|before| self.values.running(before.slot, self.function.number));
        let RunningState { mut cell, mut sum } = earlier.unwrap_or_default();
        let own = self.argument(row.slot);
        match self.function.function {
            WindowFunction::RowNumber | WindowFunction::Rank | WindowFunction::DenseRank => {
                let rank = self.rank(cell.small_integer().unwrap_or(0), before, row);
                cell = self.dictionary.integer(rank.min(self.function.max_rank.saturating_add(1)));
            }
            WindowFunction::First if before.is_some() => {}
            WindowFunction::First | WindowFunction::Last | WindowFunction::Lag(_) => cell = own,
            WindowFunction::Aggregate(aggregate @ (Aggregation::Min | Aggregation::Max)) => {
                let is_least = aggregate == Aggregation::Min;
                let better = if is_least { Ordering::Less } else { Ordering::Greater };
                if cell.is_null() || !own.is_null() && self.dictionary.compare(own, cell) == better
                {
                    cell = own;
                }
            }
            WindowFunction::Aggregate(aggregate) => {
                match part(own, aggregate != Aggregation::Count, self.dictionary) {
                    Ok(part) => sum.add(1, part),
                    Err(_) => cell = own,
                }
            }
        }
        RunningState { cell, sum }
    }

    /// Returns the rank of a row, from the `earlier` one of the row before it.
    fn rank(&self, earlier: i64, before: Option<RowAt>, row: RowAt) -> i64 {
        match (self.function.function, before) {
            (WindowFunction::RowNumber, _) => earlier + 1,
            _ if earlier > self.function.max_rank || self.is_peer(before, row) => earlier,
            (WindowFunction::Rank, Some(before)) => {
                let first = self.order.outer_peer(before, false, self.sort_context());
                earlier + i64::try_from(self.order.distance(first, row)).unwrap_or(0)
            }
            _ => earlier + 1,
        }
    }

    fn value(&mut self, RunningState { cell, sum }: RunningState) -> Result<Cell, EvaluateError> {
        match self.function.function {
            WindowFunction::Aggregate(Aggregation::Min | Aggregation::Max) => Ok(cell),
            WindowFunction::Aggregate(aggregate) => {
                part(cell, true, self.dictionary)?;
                sum.result(aggregate, self.dictionary)
            }
            _ => Ok(cell),
        }
    }
}
