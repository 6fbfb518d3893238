//! Finds the columns that identify a row, so that grouping by them allows its other columns.

use super::names::{SelectInput, SelectNames};
use crate::dataflow::Operand;
use crate::dataflow::unnest::Unnest;
use crate::sql::Expr;

impl SelectInput<'_> {
    /// Returns the columns that identify a row, by their indexes among those of all sources.
    fn identifying(&self) -> impl Iterator<Item = usize> {
        let columns = (0..u64::BITS as usize).filter(|column| self.identity >> column & 1 == 1);
        columns.map(|column| self.start + column)
    }
}

impl SelectNames<'_> {
    /// Returns true if the keys of the groups identify a row of the source that has this column.
    pub(super) fn is_fixed_by_group(&self, column: usize) -> bool {
        let keys = self.group.as_deref().unwrap_or_default();
        let is_key = |column| keys.contains(&Expr::Leaf(Operand::Column(column)));
        let input = self.inputs.iter().rfind(|input| input.start <= column);
        // After USING in an outer join, a name may stand for the columns of two sources.
        self.stand_ins.iter().all(|[first, _]| *first != column)
            && input.is_some_and(|input| input.identity != 0 && input.identifying().all(is_key))
    }

    /// Returns true if each row is one of its joined sources, and the result has the identifying columns of all.
    pub(super) fn has_keys(&self, items: &[Expr<Operand>]) -> bool {
        let is_item = |column| items.contains(&Expr::Leaf(Operand::Column(column)));
        let mut own = self.inputs.iter().filter(|input| !input.is_helper);
        self.group.is_none()
            && Unnest::of(items).is_none()
            && own.all(|input| input.identity != 0 && input.identifying().all(is_item))
    }

    /// Returns a bit for each of the result's columns that together identify its rows, or 0.
    pub(super) fn identity(&self, items: &[Expr<Operand>]) -> u64 {
        let bits = |columns: &mut dyn Iterator<Item = usize>| {
            let bit = |column| {
                let shown =
                    items.iter().position(|it| *it == Expr::Leaf(Operand::Column(column)))?;
                1_u64.checked_shl(u32::try_from(shown).ok()?)
            };
            columns.map(bit).sum::<Option<u64>>().unwrap_or(0)
        };
        let mut own = self.inputs.iter().filter(|input| !input.is_helper);
        match (&self.group, own.next(), own.next()) {
            (Some(keys), ..) => bits(&mut (0..keys.len())),
            (None, Some(only), None) if Unnest::of(items).is_none() => {
                bits(&mut only.identifying())
            }
            _ => 0,
        }
    }
}
