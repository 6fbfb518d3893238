//! Finds out which columns hold objects and lists, and which are enums or integers.

use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::Columns;
use crate::dataflow::SourceShape;
use crate::engine::{Engine, FoldStrategy, View, ViewState};
use crate::query::bind_aggregates;
use crate::sql::{EnumLabels, JsonNesting, NumberType};
use crate::value::cell::Dictionary;

impl FoldStrategy {
    /// Returns the labels of each column that is an enum.
    pub(crate) fn enums(&self) -> &[Option<EnumLabels>] {
        match self {
            Self::Declared(declared) => &declared.enums,
            Self::Query { query, .. } => &query.enums,
            Self::Copied(shape) => &shape.enums,
            Self::Projector(_) | Self::Batched(_) => &[],
        }
    }

    /// Returns the type of the numbers in each column.
    pub(crate) fn numbers(&self) -> &[NumberType] {
        match self {
            Self::Declared(declared) => &declared.numbers,
            Self::Query { query, .. } => &query.numbers,
            Self::Copied(shape) => &shape.numbers,
            Self::Projector(projector) => projector.numbers(),
            Self::Batched(_) => &[],
        }
    }
}

impl ViewState {
    pub(crate) fn nesting(&self) -> &[JsonNesting] {
        match &self.fold {
            FoldStrategy::Declared(declared) => &declared.nesting,
            FoldStrategy::Query { query, .. } => &query.nesting,
            FoldStrategy::Copied(shape) => &shape.nesting,
            FoldStrategy::Projector(projector) => projector.nesting(),
            FoldStrategy::Batched(_) => &[],
        }
    }

    pub(crate) fn columns(&self) -> Columns {
        Columns {
            names: Arc::clone(&self.table.columns),
            nested: nested(self.nesting()),
            structured: columns_with(self.nesting(), JsonNesting::ForSerde),
            numerals: columns_with(self.nesting(), JsonNesting::Numeral),
        }
    }

    /// Returns what a query over the view needs to know of it.
    pub(crate) fn shape(&self) -> SourceShape<'_> {
        let order = match &self.fold {
            FoldStrategy::Query { query, .. } => query.order(),
            FoldStrategy::Copied(shape) => shape.order.as_deref(),
            FoldStrategy::Declared(_) | FoldStrategy::Projector(_) | FoldStrategy::Batched(_) => {
                Some(&[][..])
            }
        };
        let columns = &self.table.columns;
        let key_width = self.table.key_width();
        let key_columns = if self.key_columns == key_width { key_width } else { 0 };
        let identity = match &self.fold {
            FoldStrategy::Query { query, .. } => query.identity,
            FoldStrategy::Copied(shape) => shape.identity,
            _ if key_columns < u64::BITS as usize => (1 << key_columns) - 1,
            _ => 0,
        };
        SourceShape {
            columns,
            key_width,
            key_columns,
            identity,
            nesting: self.nesting(),
            enums: self.fold.enums(),
            numbers: self.fold.numbers(),
            order,
        }
    }
}

impl View<'_> {
    /// Returns the indexes of the columns that are made by `json_object`, `json_group_array` and their
    /// like. Their cells are texts with JSON, see [`Value::as_json`](crate::Value::as_json).
    pub fn nested_columns(self) -> Vec<usize> {
        nested(self.state.nesting())
    }
}

impl From<View<'_>> for Columns {
    fn from(view: View<'_>) -> Self {
        view.state.columns()
    }
}

impl Engine {
    /// Returns the [`View::nested_columns`] of a view, or none if there is no such view.
    #[doc(hidden)]
    pub fn nested_columns(&self, view: &str) -> Vec<usize> {
        self.view(view).map_or_default(View::nested_columns)
    }

    /// Returns the nested columns in the result of [`Engine::aggregate`]. Invalid aggregates have
    /// none.
    #[doc(hidden)]
    pub fn nested_aggregates(&self, view: &str, aggregates: &str) -> Vec<usize> {
        let bind = |view: View<'_>| {
            bind_aggregates(aggregates, view.state.shape(), &mut Dictionary::default()).ok()
        };
        self.view(view).and_then(bind).map_or_default(|(query, _)| nested(&query.nesting))
    }
}

pub(crate) fn nested(nesting: &[JsonNesting]) -> Vec<usize> {
    columns_with(nesting, JsonNesting::Nested)
}

fn columns_with(nesting: &[JsonNesting], wanted: JsonNesting) -> Vec<usize> {
    (0..nesting.len()).filter(|column| nesting[*column] == wanted).collect()
}
