//! Writes all compiled views as JSON, for type inference.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::nested_columns::nested;
use crate::engine::{Engine, FoldStrategy};
use crate::sql::outline::{list, node, text};

impl Engine {
    /// Returns the bound form of all views and nested SELECTs. Only the npm package of the same
    /// release reads it, and its `cli/types/outline.ts` describes the format.
    #[doc(hidden)]
    pub fn outline(&self) -> String {
        let views = &self.views;
        list(views.all.iter().map(|view| {
            let fold = match &view.fold {
                FoldStrategy::Declared(table) => {
                    node("table", [table.outline(&views.paths, &views.dictionary)])
                }
                FoldStrategy::Query { sources, query, .. } => {
                    let sources =
                        sources.iter().map(|at| (*at, views.all[*at].table.columns.len()));
                    node("sql", [query.outline(&sources.collect::<Vec<_>>(), &views.dictionary)])
                }
                FoldStrategy::Projector(_) | FoldStrategy::Batched(_) | FoldStrategy::Copied(_) => {
                    node("code", [view.key_columns.to_string()])
                }
            };
            let columns = list(view.table.columns.iter().map(|name| text(name)));
            let nested = list(nested(view.nesting()).iter().map(usize::to_string));
            list([text(&view.name), columns, nested, fold])
        }))
    }
}
