//! Decides whether two rows are a pair, and how the pair changed.

use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::NO_PARTNER;
use super::side::{JoinSide, SideParts};
use crate::dataflow::delta_batch::DeltaBatch;
use crate::dataflow::{Operand, OperatorContext, RowScope};
use crate::sql::Expr;
use crate::table::Slot;
use crate::value::cell::Cell;

/// The parts that a join is made from.
pub(in crate::dataflow) struct JoinParts {
    pub(in crate::dataflow) sides: [SideParts; 2],
    /// The rest of the condition, over the cells of both rows.
    pub(in crate::dataflow) residual: Option<Expr<Operand>>,
    pub(in crate::dataflow) is_left: bool,
    pub(in crate::dataflow) is_right: bool,
    pub(in crate::dataflow) is_last: bool,
    /// For each cell in the key of a pair, the cell of the two keys that it is. It is empty if they
    /// are in order already.
    pub(in crate::dataflow) key_order: Vec<usize>,
    /// The stage under which errors of the left side are noted. The next one is for the right side,
    /// and the one after that for pairs.
    pub(in crate::dataflow) stage: u16,
}

#[derive(Debug, Clone)]
pub(super) struct PairMatcher {
    pub(super) residual: Option<Expr<Operand>>,
    /// The numbers of the pairs, by which a further join recognises them.
    numbers: Option<HashMap<(Slot, Slot), Slot, FixedState>>,
    pub(super) stage: u16,
    row: Vec<Cell>,
}

/// One of the two rows of a pair, before and after.
#[derive(Debug, Clone, Copy)]
pub(super) struct PairHalf<'a> {
    pub(super) slot: Slot,
    pub(super) key: &'a [Cell],
    pub(super) before: Option<&'a [Cell]>,
    pub(super) after: Option<&'a [Cell]>,
}

impl PairHalf<'_> {
    /// Returns 1 if the row comes, -1 if it goes, and 0 if it stays.
    pub(super) fn growth(self) -> i64 {
        i64::from(self.after.is_some()) - i64::from(self.before.is_some())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PairVerdict {
    NoPair,
    Pair,
    /// The condition could not be computed. The pair is left out but counts as a partner, because
    /// it is not known that there is none.
    Unknown,
}

impl PairVerdict {
    pub(super) fn counts(self) -> bool {
        self != Self::NoPair
    }
}

/// Whether two rows match, before and after a change.
#[derive(Debug, Clone, Copy)]
pub(super) struct PairTransition {
    pub(super) before: PairVerdict,
    pub(super) after: PairVerdict,
}

impl PairMatcher {
    pub(super) fn new(residual: Option<Expr<Operand>>, is_last: bool, stage: u16) -> Self {
        let numbers = (!is_last).then(HashMap::default);
        Self { residual, numbers, stage, row: Vec::new() }
    }

    pub(super) fn bytes(&self) -> usize {
        self.numbers.as_ref().map_or(0, HashMap::allocation_size)
    }

    /// Returns whether two rows were a pair, and whether they are one now.
    pub(super) fn judge(
        &mut self,
        left: PairHalf<'_>,
        right: PairHalf<'_>,
        context: &mut OperatorContext<'_>,
    ) -> PairTransition {
        context.work += 1;
        let was = self.holds(left.before, right.before, context);
        let is = self.holds(left.after, right.after, context);
        if self.residual.is_some() {
            let error = is.as_ref().err().cloned();
            context.record(
                self.stage + 2,
                error,
                &[left.key, right.key],
                &[left.after, right.after],
            );
        }
        PairTransition {
            before: was.unwrap_or(PairVerdict::Unknown),
            after: is.unwrap_or(PairVerdict::Unknown),
        }
    }

    fn holds(
        &mut self,
        left: Option<&[Cell]>,
        right: Option<&[Cell]>,
        context: &mut OperatorContext<'_>,
    ) -> Result<PairVerdict, crate::EvaluateError> {
        let (Some(left), Some(right)) = (left, right) else { return Ok(PairVerdict::NoPair) };
        let Some(residual) = &self.residual else { return Ok(PairVerdict::Pair) };
        self.row.clear();
        self.row.extend_from_slice(left);
        self.row.extend_from_slice(right);
        let mut scope = RowScope { row: &self.row, dictionary: context.dictionary };
        let holds = residual.is_true("ON", &mut scope)?;
        Ok(if holds { PairVerdict::Pair } else { PairVerdict::NoPair })
    }

    /// Adds the change of a pair to `out`, if there is one.
    pub(super) fn emit(
        &mut self,
        left: PairHalf<'_>,
        right: PairHalf<'_>,
        transition: PairTransition,
        out: &mut DeltaBatch,
    ) {
        let rows = |verdict, left, right| match (verdict, left, right) {
            (PairVerdict::Pair, Some(left), Some(right)) => Some([left, right]),
            _ => None,
        };
        let before = rows(transition.before, left.before, right.before);
        let after = rows(transition.after, left.after, right.after);
        if before.is_some() || after.is_some() {
            let slot = self.number(left.slot, right.slot);
            out.push(slot, [left.key, right.key], before, after);
        }
    }

    /// Adds the change of a left row without partners. The columns of the right side are NULL.
    pub(super) fn emit_left_unmatched(
        &mut self,
        left: PairHalf<'_>,
        right: &JoinSide,
        out: &mut DeltaBatch,
    ) {
        let (key, row) = right.null_row();
        let slot = self.number(left.slot, NO_PARTNER);
        out.push(
            slot,
            [left.key, key],
            left.before.map(|left| [left, row]),
            left.after.map(|left| [left, row]),
        );
    }

    /// Adds the coming or going of a right row without partners.
    #[inline(never)]
    pub(super) fn emit_right_unmatched(
        &mut self,
        left: &JoinSide,
        right: PairHalf<'_>,
        out: &mut DeltaBatch,
    ) {
        let (key, row) = left.null_row();
        let slot = self.number(NO_PARTNER, right.slot);
        let [before, after] = [right.before, right.after].map(|it| it.map(|right| [row, right]));
        if before.is_some() || after.is_some() {
            out.push(slot, [key, right.key], before, after);
        }
    }

    fn number(&mut self, left: Slot, right: Slot) -> Slot {
        let Some(numbers) = &mut self.numbers else { return 0 };
        let next = Slot::try_from(numbers.len()).unwrap_or(Slot::MAX);
        *numbers.entry((left, right)).or_insert(next)
    }
}
