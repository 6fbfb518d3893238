//! A condition with a subquery, which is computed as `SELECT * FROM view WHERE condition`.

use alloc::string::String;
use alloc::vec::Vec;

use super::{ReadError, Selection};
use crate::sql::{
    STATE_INDEX, SourceKind, has_state_index, has_subquery, operations, parse_select, quote_name,
    sql_enclosed,
};
use crate::{SqlError, dataflow};

/// The name under which such a condition reads the `SELECT` of its selection.
const SELECTED_ROWS: &str = "(sql)";

/// The parts of a condition by which a server decides whether it computes the condition for a reader.
#[doc(hidden)]
#[derive(Debug, Clone, Default)]
pub struct ConditionOutline {
    /// The views that its subqueries read, with the view of the selection.
    pub views: Vec<String>,
    /// The number of its subqueries, and of the views and lists that these read.
    pub sources: usize,
    /// Its functions, and its operators that go through whole texts.
    pub operations: Vec<String>,
}

/// Returns a condition in parentheses, if it has a subquery and cannot close them itself.
pub(crate) fn enclose_if_subquery(condition: Option<&String>) -> Option<String> {
    sql_enclosed(condition.filter(|it| has_subquery(it))?)
}

impl Selection {
    /// Returns true if its condition has a subquery.
    #[doc(hidden)]
    pub const fn has_subquery(&self) -> bool {
        self.subquery_condition.is_some()
    }

    /// Returns the name of the rows that its condition is about.
    pub(crate) fn filtered_name(&self) -> &str {
        if self.select.is_some() { SELECTED_ROWS } else { self.view() }
    }

    /// Returns the `SELECT` that computes a condition with a subquery.
    pub(crate) fn subquery_select(&self) -> Option<String> {
        self.subquery_select_over(&[])
    }

    /// Returns that `SELECT` for a view with these columns. Unlike `*` alone, it passes on the index of a state.
    pub(crate) fn subquery_select_over(&self, columns: &[String]) -> Option<String> {
        let condition = self.subquery_condition.as_ref()?;
        Some(self.subquery_prefix(columns) + condition)
    }

    fn subquery_prefix(&self, columns: &[String]) -> String {
        let view = quote_name(self.filtered_name());
        let mut items = String::from("*");
        if has_state_index(columns) {
            items += &[", ", &view, ".", &quote_name(STATE_INDEX)].concat();
        }
        ["SELECT ", &items, " FROM ", &view, " WHERE "].concat()
    }

    /// Moves an error of that `SELECT` to its place in the condition.
    pub(crate) fn place_in_condition(&self, error: ReadError, columns: &[String]) -> ReadError {
        let ReadError::Sql { problem: SqlError { offset, problem }, .. } = error else {
            return error;
        };
        let offset = offset.saturating_sub(self.subquery_prefix(columns).len() + "(".len());
        ReadError::Sql { place: "where", problem: SqlError { offset, problem } }
    }

    /// Returns the outline of its condition. An invalid condition reads nothing, and fails later.
    #[doc(hidden)]
    pub fn condition_outline(&self) -> ConditionOutline {
        let selects = self.subquery_select().and_then(|sql| parse_select(&sql).ok());
        let mut views = Vec::new();
        // The parser repeats some sources when it turns subqueries into joins.
        let mut offsets = Vec::new();
        for (reads, offset) in
            selects.iter().flatten().flat_map(|it| dataflow::sources(&it.statement))
        {
            if let SourceKind::View(name) = reads
                && !views.contains(name)
            {
                views.push(name.clone());
            }
            offsets.push(offset);
        }
        offsets.sort_unstable();
        offsets.dedup();
        let operations = operations(self.read.filter.as_deref().unwrap_or_default());
        ConditionOutline { views, sources: offsets.len().saturating_sub(1), operations }
    }
}
