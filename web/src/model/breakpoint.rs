//! The positions at which breakpoints stop.

use everview_protocol::session::Onsets;

#[cfg(test)]
mod tests;

/// The positions found for a breakpoint, and how far the log was searched.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct BreakpointScan {
    /// The positions at which its condition became true, in order.
    pub(crate) hits: Vec<u64>,
    /// The last position that was searched.
    pub(crate) reached: u64,
    /// The reason why it cannot be searched, if there is one.
    pub(crate) problem: Option<String>,
}

impl BreakpointScan {
    /// Adds the result of the stretch after `after`. Returns false if that was not the next one.
    pub(crate) fn take(&mut self, after: u64, onsets: Onsets) -> bool {
        let is_next = after == self.reached && self.problem.is_none();
        if is_next {
            self.hits.extend(onsets.positions);
            self.reached = onsets.reached.max(after);
        }
        is_next
    }

    /// Returns the first position after this one that playing must not pass: a hit, or the end of
    /// what was searched.
    pub(crate) fn limit(&self, position: u64, head: u64) -> Option<u64> {
        if self.problem.is_some() {
            return None;
        }
        let next = self.hits.partition_point(|&hit| hit <= position);
        let unknown = (self.reached < head).then_some(self.reached);
        self.hits.get(next).copied().or(unknown)
    }

    /// Returns true if the breakpoint stops at a position.
    pub(crate) fn stops_at(&self, position: u64) -> bool {
        self.hits.binary_search(&position).is_ok()
    }
}

/// A cell for a condition.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ConditionCell<'a> {
    pub(crate) column: &'a str,
    /// The text in it; a dash for null.
    pub(crate) text: &'a str,
    /// True if the text is a number.
    pub(crate) is_number: bool,
    /// True if the condition includes the cell.
    pub(crate) matters: bool,
}

/// Returns the condition that rows meet if they have the same values in these cells.
pub(crate) fn condition<'a>(cells: impl Iterator<Item = ConditionCell<'a>>) -> Option<String> {
    let part = |cell: ConditionCell<'_>| {
        let column = everview_core::quote_name(cell.column);
        match cell.text {
            "–" => format!("{column} IS NULL"),
            text if cell.is_number => format!("{column} = {text}"),
            text => format!("{column} = '{}'", text.replace('\'', "''")),
        }
    };
    let parts: Vec<String> = cells.filter(|cell| cell.matters).map(part).collect();
    (!parts.is_empty()).then(|| parts.join(" AND "))
}
