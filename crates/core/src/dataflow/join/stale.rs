//! Pairs stale rows with the rows that a join has, and with each other.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::JoinOperator;
use super::side::JoinSide;
use crate::dataflow::stale::{FailedRows, pick};
use crate::stale::{ROW_WORK, StaleSearch, ValuePattern, WantedRows, may_be_same, unknown};
use crate::value::cell::Cell;
use crate::{StaleRow, Value};

impl JoinOperator {
    pub(in crate::dataflow) const fn left_width(&self) -> usize {
        self.left.width
    }

    pub(in crate::dataflow) fn note_reads(&self, joined: &mut WantedRows) {
        joined.read(&self.left.parts.equal, 0);
        joined.read(&self.right.parts.equal, self.left.width);
        joined.read(self.matcher.residual.as_slice(), 0);
    }

    /// Returns the stale pairs, from the stale rows of the left and the right side.
    pub(in crate::dataflow) fn stale(
        &self,
        rows: [Vec<StaleRow>; 2],
        failed: &FailedRows<'_>,
        search: &mut StaleSearch<'_>,
    ) -> Vec<StaleRow> {
        let sides = [&self.left, &self.right];
        let mut pairs = Vec::new();
        for pair in failed(self.matcher.stage + 2, search) {
            let keys = pair.key.split_at(self.left.key_width);
            let cells = pair.cells.split_at(self.left.width);
            pairs.extend(self.alone(0, &pair.with(keys.0.into(), cells.0.into()), search));
            pairs.extend(self.alone(1, &pair.with(keys.1.into(), cells.1.into()), search));
            pairs.push(pair);
        }
        let mut missing_left: Vec<(ValuePattern, StaleRow)> = Vec::new();
        for (side, mut rows) in rows.into_iter().enumerate() {
            rows.extend(failed(self.matcher.stage + u16::from(side == 1), search));
            for row in rows {
                if search.is_exhausted() {
                    let key_width = self.left.key_width + self.right.key_width;
                    let width = self.left.width + self.right.width;
                    return StaleRow::everything(Arc::clone(&row.cause), key_width, width);
                }
                if !search.may_hold(&sides[side].parts.filters, &row.cells) {
                    continue;
                }
                pairs.extend(self.alone(side, &row, search));
                let mut equal = search.compute(&sides[side].parts.equal, &row.cells);
                if equal.iter().flatten().any(Value::is_null) {
                    continue;
                }
                for value in equal.iter_mut().flatten() {
                    *value = value.common();
                }
                let mut partners = sides[1 - side].partners(&row, &equal, search);
                if row.is_missing && side == 1 {
                    search.work += missing_left.len();
                    let fitting = missing_left.iter().filter(|(left, _)| may_be_same(left, &equal));
                    partners.extend(fitting.map(|(_, left)| left.clone()));
                }
                search.work += ROW_WORK * (1 + partners.len());
                for partner in partners {
                    let pair = paired(side, &row, &partner);
                    if search.may_hold(self.matcher.residual.as_slice(), &pair.cells) {
                        pairs.push(pair);
                        pairs.extend(self.alone(1 - side, &partner.opposite(), search));
                    }
                }
                if row.is_missing && side == 0 {
                    missing_left.push((equal, row));
                }
            }
        }
        for pair in pairs.iter_mut().filter(|_| !self.key_order.is_empty()) {
            pair.key = pick(&pair.key, &self.key_order);
        }
        pairs
    }

    /// Returns a row of a side without a partner, if the join keeps such rows.
    fn alone(&self, side: usize, row: &StaleRow, search: &StaleSearch<'_>) -> Option<StaleRow> {
        [&self.partners, &self.right_partners][side].as_ref()?;
        let (key, cells) = [&self.right, &self.left][side].null_row();
        Some(paired(side, row, &row.with(search.pattern(key), search.pattern(cells))))
    }
}

fn paired(side: usize, row: &StaleRow, partner: &StaleRow) -> StaleRow {
    let [left, right] = if side == 0 { [row, partner] } else { [partner, row] };
    row.with([&*left.key, &*right.key].concat(), [&*left.cells, &*right.cells].concat())
}

impl JoinSide {
    /// Returns the stored rows with some join values, each marked as stale like a row of the other
    /// side.
    fn partners(
        &self,
        row: &StaleRow,
        equal: &[Option<Value>],
        search: &mut StaleSearch<'_>,
    ) -> Vec<StaleRow> {
        if !equal.is_empty() && equal.iter().all(Option::is_none) {
            return [row.with(unknown(self.key_width), unknown(self.width))].into();
        }
        let cell = |value: &Option<Value>| {
            value.as_ref().map_or(Some(Cell::UNREADABLE), |value| search.dictionary.find(value))
        };
        let equal: Option<Vec<Cell>> = equal.iter().map(cell).collect();
        let slots = equal.map_or_default(|equal| self.rows_like(&equal, &mut search.work));
        let partner = |slot| {
            let (key, cells) = self.stored(slot);
            row.with(search.pattern(key), search.pattern(cells))
        };
        slots.into_iter().map(partner).collect()
    }
}
