//! `json_group_array`, `json_group_object` and `group_concat`: the values of a group in an order.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::cmp::Ordering;

use super::multiset::Multiset;
use crate::encoding::json::quote;
use crate::sql::{EvaluateError, ListAggregate, ListForm, fits};
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};

/// A number for each entry that a list ever had. The list's multiset has these numbers.
#[derive(Debug, Clone, Default)]
pub(super) struct ListEntries {
    /// An entry is a key here: the value, the name or separator, the terms to sort by, and the key of
    /// the row.
    numbers: Option<Table>,
    entry: Vec<Cell>,
}

impl ListEntries {
    pub(super) fn bytes(&self) -> usize {
        self.numbers.as_ref().map_or(0, Table::memory)
    }

    /// Adds the entry of a row with a key to a group. With a sign of -1, removes it.
    pub(super) fn add(
        &mut self,
        list: ListAggregate,
        multiset: &mut Multiset,
        group: Slot,
        sign: i64,
        [cells, key]: [&[Cell]; 2],
        dictionary: &Dictionary,
    ) {
        let entry = &mut self.entry;
        entry.clear();
        entry.extend_from_slice(cells);
        // Without their keys, equal rows are one entry. So DISTINCT costs what its result does.
        if !list.is_distinct {
            entry.extend_from_slice(key);
        }
        let numbers = self.numbers.get_or_insert_with(|| Table::new(Vec::new(), entry.len()));
        let number = Cell::of_count(numbers.slot(entry) as usize);
        let by_cells = |held: &[Cell]| {
            // The terms and the key come first, then the name and the value.
            let columns =
                (ListAggregate::VALUES..entry.len()).chain((0..ListAggregate::VALUES).rev());
            let mut orders = columns.enumerate().map(|(term, column)| {
                let order = dictionary.compare(held[column], entry[column]);
                let is_downwards =
                    term < ListAggregate::MAX_TERMS && list.downwards >> term & 1 == 1;
                if is_downwards { order.reverse() } else { order }
            });
            orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
        };
        let place = multiset
            .find(|held| held.group.cmp(&group).then_with(|| by_cells(of(numbers, held.cell))));
        multiset.count(place, group, number, sign);
    }

    /// Returns the list of a group. `is_json` is true if its values are JSON.
    pub(super) fn result(
        &self,
        list: ListAggregate,
        is_json: bool,
        multiset: &Multiset,
        group: Slot,
        dictionary: &mut Dictionary,
    ) -> Result<Cell, EvaluateError> {
        let held = multiset.iter_from(multiset.edge(group, Ordering::Greater));
        let mut held = held.take_while(|held| held.group == group).peekable();
        let (Some(numbers), Some(_)) = (&self.numbers, held.peek()) else {
            return Ok(list.empty().map_or(Cell::NULL, |empty| dictionary.text(empty)));
        };
        let (open, close) = match list.form {
            ListForm::Array => ("[", "]"),
            ListForm::Object => ("{", "}"),
            ListForm::Joined => ("", ""),
        };
        let mut out = String::from(open);
        let mut is_first = true;
        let mut seen = list.is_distinct.then(|| Table::new(Vec::new(), ListAggregate::VALUES));
        for held in held {
            let cells = &of(numbers, held.cell)[..ListAggregate::VALUES];
            if seen.as_mut().is_some_and(|seen| seen.slots() != seen.slot(cells)) {
                continue;
            }
            let value = dictionary.value(cells[0]);
            let beside = || dictionary.value(cells[1]);
            for _ in 0..if list.is_distinct { 1 } else { held.times } {
                let is_later = !core::mem::take(&mut is_first);
                if list.is_json() {
                    out.extend(is_later.then_some(','));
                    if list.form == ListForm::Object {
                        quote(&beside().to_string(), &mut out);
                        out.push(':');
                    }
                    value.write_json(is_json, &mut out);
                } else {
                    if is_later && !cells[1].is_null() {
                        out.push_str(&beside().to_string());
                    }
                    out.push_str(&value.to_string());
                }
                fits(list.name(), out.len() + close.len())?;
            }
        }
        out.push_str(close);
        Ok(dictionary.version(&out))
    }
}

/// Returns the entry with a number.
fn of(numbers: &Table, number: Cell) -> &[Cell] {
    let slot = number.small_integer().and_then(|number| Slot::try_from(number).ok());
    numbers.key(slot.unwrap_or(0))
}
