//! The calls that give a selection SQL which may need a `SELECT` of its own, and with it the [code](SqlCode) for that.

use alloc::format;
use alloc::string::String;

use super::select::SELECTS;
use crate::query::{CONDITIONS, SqlCode, among, enclose_if_subquery};
use crate::sql::sql_enclosed;
use crate::{Read, Selection, Value};

impl From<Read> for Selection {
    fn from(read: Read) -> Self {
        Self::of_read(read).with_sql()
    }
}

impl Selection {
    /// Selects all rows of a `SELECT` over the views. It is computed as a derived view is, but is in no
    /// digest, snapshot or list of views.
    ///
    /// It may also read `changes(view)` of a table view. For each event that changed a row, that has the row
    /// before with `change_sign` −1 and the row after with 1, and the event's `change_position` and `change_time`.
    pub fn select(sql: impl Into<String>) -> Self {
        let mut selection = Self::default().with_sql();
        selection.select = Some(sql.into());
        selection
    }

    /// Keeps the rows that meet a condition, in SQL over the columns, and also the earlier conditions.
    ///
    /// A subquery in it may read any view. For a condition from outside, add [`Selection::without_sources`].
    pub fn filter(mut self, condition: impl Into<String>) -> Self {
        let condition = match self.read.filter.take() {
            Some(earlier) => both(earlier, condition.into()),
            None => condition.into(),
        };
        self.read = self.read.filter(condition);
        self.with_sql()
    }

    /// Keeps the rows that have one of these values in a column. This is tested first, so neither the
    /// other conditions nor their errors reveal further rows. A subquery reads only these rows too.
    ///
    /// After several calls, the last one has this priority, and the others are ordinary conditions.
    pub fn within(
        mut self,
        column: impl Into<String>,
        values: impl IntoIterator<Item = Value>,
    ) -> Self {
        // Repeating a call must not make this another query for its cursors.
        match self.within.replace((column.into(), values.into_iter().collect())) {
            Some(earlier) if self.within.as_ref() != Some(&earlier) => {
                self.filter(among(&earlier.0, &earlier.1))
            }
            _ => self.with_sql(),
        }
    }

    fn with_sql(mut self) -> Self {
        self.subquery_condition = enclose_if_subquery(self.read.filter.as_ref());
        self.code = SqlCode { conditions: Some(&CONDITIONS), select: Some(&SELECTS) };
        self
    }
}

/// Returns the conjunction of two conditions. One that would close its own parentheses is invalid, and
/// is returned alone for the parser to refuse.
fn both(earlier: String, later: String) -> String {
    match (sql_enclosed(&earlier), sql_enclosed(&later)) {
        (Some(earlier), Some(later)) => format!("{earlier} AND {later}"),
        (None, _) => earlier,
        (_, None) => later,
    }
}
