//! Percentiles. Each group marks the value at its percentile, and knows how many lie below that. A
//! change moves the mark by one or two values, so no group is ever counted through.

use super::collector::CollectorState;
use super::multiset::compare;
use crate::sql::{Percentile, PercentileChoice};
use crate::table::Slot;
use crate::value::cell::{Cell, Dictionary};
use crate::{Decimal, Value};

/// The totals of a group: the number of its values, and of those below the mark.
pub(super) const TOTALS: usize = 2;

impl CollectorState {
    /// Adds a value to a group. With a sign of -1, removes it.
    pub(super) fn add_ranked(
        &mut self,
        percentile: Percentile,
        group: Slot,
        cell: Cell,
        sign: i64,
        dictionary: &Dictionary,
    ) {
        let Self { multiset, totals, marks } = self;
        multiset.count(multiset.place(group, cell, dictionary), group, cell, sign);
        let ([count, below], [mark]) =
            (totals.get_mut(group as usize), marks.get_mut(group as usize))
        else {
            return;
        };
        let step = if sign < 0 { -1 } else { 1 };
        *count = count.wrapping_add_signed(step);
        if compare(cell, *mark, dictionary).is_lt() {
            *below = below.wrapping_add_signed(step);
        }
        if *count == 0 {
            *mark = Cell::NULL;
            return;
        }
        let (rank, _) = position(percentile, *count);
        loop {
            // The marked value may be gone. The next one has as many below it.
            let place = multiset.place(group, *mark, dictionary).unwrap_or_else(|place| place);
            if rank < *below {
                let Some(before) = multiset.before(place) else { return };
                *mark = before.cell;
                *below -= before.times;
                continue;
            }
            let Some(here) = multiset.get(place) else { return };
            *mark = here.cell;
            if rank < *below + here.times {
                return;
            }
            let next =
                multiset.place(group, here.cell, dictionary).ok().and_then(|at| multiset.after(at));
            let Some(next) = next else { return };
            *mark = next.cell;
            *below += here.times;
        }
    }

    /// Returns the percentile of a group, or `None` if it overflows.
    pub(super) fn percentile(
        &self,
        percentile: Percentile,
        group: Slot,
        dictionary: &mut Dictionary,
    ) -> Option<Cell> {
        let (Some(&[count @ (1..), below]), Some(&[mark])) =
            (self.totals.get(group as usize), self.marks.get(group as usize))
        else {
            return Some(Cell::NULL);
        };
        if percentile.choice != PercentileChoice::Interpolated {
            return Some(mark);
        }
        let (rank, rest) = position(percentile, count);
        let place = self.multiset.place(group, mark, dictionary).ok()?;
        let mut result = dictionary.value(mark).as_decimal()?;
        if rest > 0 && rank + 1 == below + self.multiset.get(place)?.times {
            let next = dictionary.value(self.multiset.after(place)?.cell).as_decimal()?;
            let rest = Decimal::new(rest.into(), Percentile::DIGITS)?;
            result = result.checked_add(next.checked_sub(result)?.checked_mul(rest)?)?;
        }
        Some(dictionary.cell(&Value::Decimal(result)))
    }
}

/// Returns the number of values below a percentile among `count`, and the fraction of the way to the
/// next value, in parts of [`Percentile::WHOLE`].
fn position(Percentile { fraction, choice, is_downwards }: Percentile, count: u32) -> (u32, u64) {
    let whole = u128::from(Percentile::WHOLE);
    let last = u128::from(count - 1);
    let fraction = u128::from(fraction);
    let at = match choice {
        PercentileChoice::Interpolated => fraction * last,
        PercentileChoice::Former => fraction * last / whole * whole,
        PercentileChoice::Reaching => {
            (fraction * (last + 1)).div_ceil(whole).saturating_sub(1) * whole
        }
    };
    let at = if is_downwards { last * whole - at } else { at };
    (u32::try_from(at / whole).unwrap_or(0), u64::try_from(at % whole).unwrap_or(0))
}
