//! The format that all numbers of a column share.

use everview_protocol::board::Unit;
use everview_protocol::inquiry::rows::is_identifier;
use everview_protocol::session::{CellKind, Column};

use super::figure::{figure, places};
use super::unit::{cell, cell_change, in_column};

#[cfg(test)]
mod tests;

/// The text of a cell that is NULL.
pub(crate) const EMPTY: &str = "–";

/// A cell of a column, with the text of its row's key.
pub(crate) struct KeyedCell<'a> {
    pub(crate) key: &'a str,
    pub(crate) text: &'a str,
}

/// The way in which the cells of a column are written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ColumnFormat {
    pub(crate) name: String,
    /// True for texts, keys and ids, whose digits are never grouped or subtracted.
    pub(crate) is_label: bool,
    decimals: usize,
}

impl ColumnFormat {
    /// Returns the format that suits the visible cells of a column.
    pub(crate) fn new<'a>(column: &Column, cells: impl Iterator<Item = KeyedCell<'a>>) -> Self {
        let cells: Vec<_> = cells.filter(|cell| cell.text != EMPTY).collect();
        // A derived view does not say which of its columns are its key.
        let is_in_key = |cell: &KeyedCell<'_>| cell.key.split(',').any(|part| part == cell.text);
        let is_key = column.is_key || !cells.is_empty() && cells.iter().all(is_in_key);
        let is_text = !cells.is_empty() && column.kind == CellKind::Text;
        let has_unit = Unit::of_column(&column.name) != Unit::Plain;
        Self {
            name: column.name.clone(),
            is_label: is_text || is_key && !has_unit || is_identifier(&column.name),
            decimals: common_decimals(cells.iter().map(|cell| cell.text)),
        }
    }

    /// Returns a cell as it is shown.
    pub(crate) fn text(&self, text: &str) -> String {
        if self.is_label { text.to_owned() } else { in_column(text, &self.name, self.decimals) }
    }

    /// Returns the amount by which a cell has changed, if it is a quantity.
    pub(crate) fn change(&self, before: &str, after: &str) -> Option<String> {
        cell_change(before, after, Unit::of_column(&self.name)).filter(|_| !self.is_label)
    }
}

/// Returns the decimals with which numbers line up, and none loses a digit.
pub(crate) fn common_decimals<'a>(texts: impl Iterator<Item = &'a str>) -> usize {
    texts.filter(|text| text.parse::<f64>().is_ok()).map(places).max().unwrap_or(0)
}

/// Returns a number of a list with its unit or, if it has none, with the decimals of the list.
pub(crate) fn aligned(text: &str, unit: Unit, decimals: usize) -> String {
    if unit == Unit::Plain { figure(text, decimals) } else { cell(text, unit) }
}
