//! A symmetric hash join, for inner and outer joins.
//!
//! Each [`side`] stores its rows, indexed by the values that must be equal. A changed row probes
//! the other side, where interval trees ([`ranges`]) narrow the search for inequalities.
//! [`pairing`] checks the rest of the condition and emits the changed pairs. An outer join counts
//! each row's partners, and pads the row with NULL while it has none.

mod pairing;
mod ranges;
mod side;
mod stale;

use alloc::vec::Vec;

use super::delta_batch::{DeltaBatch, RowDelta};
use super::{BATCH_SIZE, Operand, OperatorContext};
use crate::collections::paged::PagedRows;
use crate::sql::Expr;
use crate::table::Slot;
use crate::value::cell::{Cell, Dictionary};
pub(super) use pairing::JoinParts;
use pairing::{PairHalf, PairMatcher};
pub(super) use ranges::RangeExprs;
pub(super) use side::SideParts;
use side::{JoinSide, PartnerRow, SideState};

/// An inner, left, right or full join. It keeps both sides, each with an index of the cells that must be equal.
/// So a change on one side finds its partners without looking at other rows.
#[derive(Debug, Clone)]
pub(super) struct JoinOperator {
    left: JoinSide,
    right: JoinSide,
    matcher: PairMatcher,
    /// For a left join, the number of partners of each left row.
    partners: Option<PagedRows<u32>>,
    /// For a right join, the number of partners of each right row.
    right_partners: Option<PagedRows<u32>>,
    /// The number of pairs with equal join values and ranges that meet, whatever the rest of the
    /// condition says.
    pub(super) pairs: u64,
    key_order: Vec<usize>,
    candidates: Vec<PartnerRow>,
}

/// The state of a join that depends on the rows of its sides.
#[derive(Debug, Clone)]
pub(super) struct JoinState {
    left: SideState,
    right: SideState,
    partners: Option<PagedRows<u32>>,
    right_partners: Option<PagedRows<u32>>,
    pairs: u64,
}

impl JoinState {
    pub(super) fn share(&mut self, other: &Self) {
        self.left.share(&other.left);
        self.right.share(&other.right);
        if let (Some(partners), Some(other)) = (&mut self.partners, &other.partners) {
            partners.share(other);
        }
        if let (Some(partners), Some(other)) = (&mut self.right_partners, &other.right_partners) {
            partners.share(other);
        }
    }
}

impl JoinOperator {
    pub(super) fn new(parts: JoinParts) -> Self {
        let [left, right] = parts.sides.map(JoinSide::new);
        Self {
            left,
            right,
            matcher: PairMatcher::new(parts.residual, parts.is_last, parts.stage),
            partners: parts.is_left.then(|| PagedRows::new(1)),
            right_partners: parts.is_right.then(|| PagedRows::new(1)),
            pairs: 0,
            key_order: parts.key_order,
            candidates: Vec::new(),
        }
    }

    /// Returns the expressions that are equal in a pair: one over the left row, one over the right.
    pub(super) fn equalities(&self) -> impl Iterator<Item = (&Expr<Operand>, &Expr<Operand>)> {
        self.left.parts.equal.iter().zip(&self.right.parts.equal)
    }

    /// Returns the rest of the condition, which is over both rows.
    pub(super) const fn residual(&self) -> Option<&Expr<Operand>> {
        self.matcher.residual.as_ref()
    }

    /// Returns for the left and the right side if its rows stay without a partner.
    pub(super) const fn keeps_unmatched(&self) -> [bool; 2] {
        [self.partners.is_some(), self.right_partners.is_some()]
    }

    pub(super) fn checkpoint(&self) -> JoinState {
        let left = self.left.checkpoint();
        let right = self.right.checkpoint();
        JoinState {
            left,
            right,
            partners: self.partners.clone(),
            right_partners: self.right_partners.clone(),
            pairs: self.pairs,
        }
    }

    pub(super) fn restore(&mut self, kept: &JoinState) {
        self.left.restore(&kept.left);
        self.right.restore(&kept.right);
        self.partners.clone_from(&kept.partners);
        self.right_partners.clone_from(&kept.right_partners);
        self.pairs = kept.pairs;
    }

    /// Returns the memory of both sides and of the numbers of pairs, roughly, in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.left.bytes() + self.right.bytes() + self.matcher.bytes()
    }

    /// Increases the numbers of the stages under which errors are noted.
    pub(super) fn shift_stages(&mut self, by: u16) {
        self.matcher.stage += by;
    }

    /// Returns the cells that follow the key of a right row. In a full join, the mark tells a right
    /// row without a partner from a left one, even if both keys are NULL.
    pub(super) const fn mark(&self) -> &'static [Cell] {
        if self.right_partners.is_some() { &[Cell::TRUE] } else { &[] }
    }

    /// Returns an empty batch for the changes of pairs.
    pub(super) fn empty_batch(&self) -> DeltaBatch {
        let left = &self.left;
        let right = &self.right;
        DeltaBatch::new(left.key_width + right.key_width, left.width + right.width)
    }

    /// Takes in changes of the left side from the index `next` on, and adds the changes of pairs to
    /// `out`. It stops once a batch of pairs is compared, so that `out` stays small.
    pub(super) fn change_left(
        &mut self,
        changes: &DeltaBatch,
        next: &mut usize,
        out: &mut DeltaBatch,
        context: &mut OperatorContext<'_>,
    ) {
        let Self { left, right, matcher, partners, right_partners, pairs, key_order, candidates } =
            self;
        let end = context.work + BATCH_SIZE as u64;
        for change in changes.iter_from(*next) {
            if end <= context.work {
                break;
            }
            *next += 1;
            left.arrive(change, matcher.stage, context);
            if left.is_idle(change.slot) {
                left.settle(change, context.dictionary);
                continue;
            }
            let alone = PairHalf { key: change.key, after: None, ..left.standing(change.slot) };
            let had = partners
                .as_mut()
                .map(|partners| core::mem::take(&mut partners.get_mut(change.slot as usize)[0]));
            let was_alone = had == Some(0) && alone.before.is_some();
            if was_alone {
                matcher.emit_left_unmatched(alone, right, out);
            }
            let mut count = 0;
            left.meet(change.slot, partners.is_some(), right, candidates, context);
            for candidate in &*candidates {
                let half = left.half(change, *candidate);
                let partner = right.standing(candidate.partner);
                *pairs = pairs.wrapping_add_signed(half.growth());
                let verdicts = matcher.judge(half, partner, context);
                if let Some(all) = right_partners {
                    let count = &mut all.get_mut(partner.slot as usize)[0];
                    let had = *count;
                    *count = had + u32::from(verdicts.after.counts())
                        - u32::from(verdicts.before.counts());
                    if had == 0 && *count > 0 {
                        matcher.emit_right_unmatched(
                            left,
                            PairHalf { after: None, ..partner },
                            out,
                        );
                    }
                    matcher.emit(half, partner, verdicts, out);
                    if had > 0 && *count == 0 {
                        matcher.emit_right_unmatched(
                            left,
                            PairHalf { before: None, ..partner },
                            out,
                        );
                    }
                } else {
                    matcher.emit(half, partner, verdicts, out);
                }
                count += u32::from(verdicts.after.counts());
            }
            if let Some(partners) = partners {
                partners.get_mut(change.slot as usize)[0] = count;
                let after = left.arriving(change);
                if count == 0 && after.is_some() {
                    if was_alone {
                        out.pop();
                    }
                    let before = alone.before.filter(|_| was_alone);
                    matcher.emit_left_unmatched(PairHalf { before, after, ..alone }, right, out);
                }
            }
            left.settle(change, context.dictionary);
        }
        out.arrange_keys(key_order);
    }

    /// Calls `see` with each pair, and with each row that stays without a partner, as new.
    pub(super) fn all(
        &mut self,
        see: &mut dyn FnMut(RowDelta<'_>, &mut Dictionary),
        context: &mut OperatorContext<'_>,
    ) {
        let out = &mut self.empty_batch();
        let Self { left, right, matcher, partners, right_partners, key_order, candidates, .. } =
            self;
        for slot in 0..left.slots() {
            let new = PairHalf { before: None, ..left.standing(slot) };
            if new.after.is_none() {
                continue;
            }
            let mut count = 0;
            candidates.clear();
            left.search(slot, false, true, right, candidates, context);
            for candidate in &*candidates {
                let partner = right.standing(candidate.partner);
                let verdicts = matcher.judge(new, partner, context);
                matcher.emit(new, partner, verdicts, out);
                count += u32::from(verdicts.after.counts());
            }
            if count == 0 && partners.is_some() {
                matcher.emit_left_unmatched(new, right, out);
            }
            out.arrange_keys(key_order);
            out.iter_from(0).for_each(|change| see(change, context.dictionary));
            out.clear();
        }
        for (slot, count) in (0..).zip(right_partners.iter().flat_map(PagedRows::rows)) {
            if count[0] == 0 {
                matcher.emit_right_unmatched(
                    left,
                    PairHalf { before: None, ..right.standing(slot) },
                    out,
                );
                out.iter_from(0).for_each(|change| see(change, context.dictionary));
                out.clear();
            }
        }
    }

    /// Takes in changes of the right side, like [`JoinOperator::change_left`].
    pub(super) fn change_right(
        &mut self,
        changes: &DeltaBatch,
        next: &mut usize,
        out: &mut DeltaBatch,
        context: &mut OperatorContext<'_>,
    ) {
        let Self { left, right, matcher, partners, right_partners, pairs, key_order, candidates } =
            self;
        let end = context.work + BATCH_SIZE as u64;
        for change in changes.iter_from(*next) {
            if end <= context.work {
                break;
            }
            *next += 1;
            right.arrive(change, matcher.stage + 1, context);
            if !right.is_idle(change.slot) {
                let own =
                    right_partners.as_mut().map(|all| &mut all.get_mut(change.slot as usize)[0]);
                let alone = PairHalf { key: change.key, ..right.standing(change.slot) };
                let mut found = 0;
                if own.as_deref() == Some(&0) {
                    matcher.emit_right_unmatched(left, PairHalf { after: None, ..alone }, out);
                }
                right.meet(change.slot, own.is_some(), left, candidates, context);
                for candidate in &*candidates {
                    let half = right.half(change, *candidate);
                    let partner = left.standing(candidate.partner);
                    *pairs = pairs.wrapping_add_signed(half.growth());
                    let verdicts = matcher.judge(partner, half, context);
                    let was = verdicts.before.counts();
                    let is = verdicts.after.counts();
                    found += u32::from(is);
                    let mut count =
                        partners.as_mut().map(|all| &mut all.get_mut(partner.slot as usize)[0]);
                    // A pair may have the same key as the left row alone, which has to be removed
                    // first.
                    if let Some(count) = &mut count
                        && !was
                        && is
                    {
                        if **count == 0 {
                            let gone = PairHalf { after: None, ..partner };
                            matcher.emit_left_unmatched(gone, right, out);
                        }
                        **count += 1;
                    }
                    matcher.emit(partner, half, verdicts, out);
                    if let Some(count) = count
                        && was
                        && !is
                    {
                        *count -= 1;
                        if *count == 0 {
                            let back = PairHalf { before: None, ..partner };
                            matcher.emit_left_unmatched(back, right, out);
                        }
                    }
                }
                if let Some(own) = own {
                    *own = found;
                    let after = right.arriving(change).filter(|_| found == 0);
                    matcher.emit_right_unmatched(
                        left,
                        PairHalf { before: None, after, ..alone },
                        out,
                    );
                }
            }
            right.settle(change, context.dictionary);
        }
        out.arrange_keys(key_order);
    }
}

/// The missing other row of a row without a partner.
const NO_PARTNER: Slot = Slot::MAX;
