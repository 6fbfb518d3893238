//! The struct of a view's rows, by which rules and pages read that view.

use alloc::format;
use alloc::vec::Vec;

use serde::de::DeserializeOwned;

use super::key::part_value;
use super::{AsKey, AsKeyPart, NamedRow, RowKey};
use crate::command::{Context, FoundRow, RowRange};
use crate::{ColumnType, Engine, Selection, quote_name, sql_literal};

/// The struct of a view's rows, with the name of that view and the fields of its key. Derive it.
///
/// The view may be a [`TableView`](super::TableView) of this struct, or any other with such columns.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not the row of a view",
    note = "write `#[derive(ViewRow)]` and `#[view(name = \"…\")]` above the struct, and `#[key]` before the fields of its key"
)]
pub trait ViewRow: DeserializeOwned + 'static {
    /// The name of the view.
    const VIEW: &'static str;

    /// The columns of the key.
    const KEY: &'static [&'static str];

    /// The columns whose fields serde writes as texts, although they are numbers or times. A
    /// [`TableView`](super::TableView) stores them with these types, so that queries sort and compare them rightly.
    const COLUMN_TYPES: &'static [(&'static str, ColumnType)] = &[];

    /// A tuple with the types of these columns.
    type Key: RowKey;

    /// Returns the key of this row.
    fn row_key(&self) -> Self::Key;

    /// Sets the fields of the key.
    fn set_row_key(&mut self, key: Self::Key);

    /// Selects all rows of the view.
    fn select_all() -> Selection {
        Selection::new(Self::VIEW)
    }

    /// Selects the row with a key.
    fn select(key: impl AsKey<Self::Key>) -> Selection {
        let parts = Self::KEY.iter().zip(key.to_key().to_values());
        let conditions: Vec<_> = parts
            .map(|(column, value)| format!("{} = {}", quote_name(column), sql_literal(&value)))
            .collect();
        Self::select_all().filter(conditions.join(" AND "))
    }
}

impl Context<'_> {
    /// Returns the row with a key as its struct, with the guarantees of [`Context::row`]. If the row does not
    /// fit the struct, the command is undecided.
    pub fn find<R: ViewRow>(&self, key: impl AsKey<R::Key>) -> Option<R> {
        // A node has its engine on another thread, so there only a row that is found can be checked.
        if let Some(Err(error)) = self.engine().map(Engine::check_key::<R>) {
            self.leave_undecided(format!("{error}"));
        }
        let key = key.to_key().to_values();
        let row: R = self.typed_row(R::VIEW, self.row(R::VIEW, &key)?, R::COLUMN_TYPES)?;
        if row.row_key().to_values() != key {
            self.leave_undecided(format!(
                "a row of `{}` has another key than was asked for: check its `#[key]` fields",
                R::VIEW
            ));
        }
        Some(row)
    }

    /// Returns the rows whose key begins with a value, within the limit of [`Context::rows`].
    pub fn find_all<R: ViewRow>(&self, first: impl AsKeyPart<<R::Key as RowKey>::First>) -> Vec<R> {
        let column = R::KEY.first().copied().unwrap_or_default();
        let range = RowRange::new(R::VIEW).eq(column, part_value(&first.to_key_part()));
        self.typed_rows(&range, R::COLUMN_TYPES)
    }

    /// Returns the rows of [`Context::rows`] as structs.
    pub fn query<T: DeserializeOwned>(&self, range: &RowRange) -> Vec<T> {
        self.typed_rows(range, &[])
    }

    fn typed_rows<T: DeserializeOwned>(
        &self,
        range: &RowRange,
        types: &[(&str, ColumnType)],
    ) -> Vec<T> {
        let rows = self.rows(range).into_iter();
        rows.filter_map(|row| self.typed_row(range.view(), row, types)).collect()
    }

    fn typed_row<T: DeserializeOwned>(
        &self,
        view: &str,
        row: FoundRow,
        types: &[(&str, ColumnType)],
    ) -> Option<T> {
        let read =
            NamedRow::new(row.columns, row.cells).with_nested(&row.nested).with_types(types).to();
        read.map_err(|error| {
            self.leave_undecided(format!("a row of `{view}` cannot be read: {error}"));
        })
        .ok()
    }
}
