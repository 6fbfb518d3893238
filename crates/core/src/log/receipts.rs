//! The receipts of commands in a log.

use alloc::rc::Rc;
use alloc::vec::Vec;

use super::receipt::{Receipt, ReceiptCache};
use super::{EventRun, Log};
use crate::Position;
use crate::collections::sort;

impl Log {
    /// Returns the receipts of the latest commands. The log has all events that they refer to.
    pub(crate) fn receipts(&self) -> &ReceiptCache {
        &self.receipts
    }

    /// Keeps a receipt, unless it refers to an event of another log.
    pub(crate) fn keep_receipt(&mut self, receipt: Receipt) {
        let is_of_this = receipt.last.is_none_or(|(last, epoch)| {
            last <= self.base || self.index(last).is_some_and(|index| self.epoch_of(index) == epoch)
        });
        if is_of_this {
            Rc::make_mut(&mut self.receipts).insert(receipt);
        }
    }

    /// Drops the receipts that refer to events after a position.
    pub(super) fn forget_receipts(&mut self, last: Position) {
        if self.receipts.reach_beyond(last) {
            let moved = |position: Position| (position <= last).then_some(position);
            self.receipts = self.receipts.moved(moved).into();
        }
    }

    /// Returns the receipts for when the events after a position are in the order of `runs`.
    pub(super) fn arranged_receipts(&self, after: Position, runs: &[EventRun]) -> Rc<ReceiptCache> {
        if !self.receipts.reach_beyond(after) {
            return Rc::clone(&self.receipts);
        }
        let mut next = after.get();
        let mut runs: Vec<_> = runs
            .iter()
            .map(|run| {
                next += run.count;
                (run.after.get(), run.count, next - run.count)
            })
            .collect();
        sort::sort(&mut runs, Ord::cmp);
        let moved = |position: Position| {
            if position <= after {
                return Some(position);
            }
            let number = runs.partition_point(|(before, ..)| *before < position.get());
            let (before, count, begin) = runs[number.checked_sub(1)?];
            let within = position.get() - before;
            (within <= count).then(|| Position::new(begin + within))
        };
        self.receipts.moved(moved).into()
    }
}
