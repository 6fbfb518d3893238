//! Binds the `ORDER BY` of a selection to the columns of its view.

use alloc::vec::Vec;

use super::filter;
use super::run::ReadSource;
use crate::dataflow::{SortCollation, TopKSortKey};
use crate::sql::{EnumLabels, Expr, Function, Leaf, SortTerm, SqlError, parse_order};

pub(super) fn terms(text: &str, source: &ReadSource<'_>) -> Result<Vec<TopKSortKey>, SqlError> {
    let term = |SortTerm { expr, is_downwards, offset, nulls }| {
        if let Some(offset) = nulls {
            return Err(SqlError::unsupported("NULLS; write it in a SELECT", offset));
        }
        let (expr, is_collated) = match &expr {
            Expr::Call(Function::Collate, sorted) => (&sorted[0], true),
            expr => (expr, false),
        };
        let Expr::Leaf(Leaf::Name(name)) = expr else {
            let construct = "sorting by what is no column; write it in a SELECT";
            return Err(SqlError::unsupported(construct, offset));
        };
        let column = filter::column(name, source.name, &source.table.columns)?;
        let mut key =
            TopKSortKey::new(column, is_downwards, EnumLabels::of_column(source.enums, column));
        if is_collated {
            key.collation = Some(SortCollation::Unicode);
        }
        Ok(key)
    };
    parse_order(text)?.into_iter().map(term).collect()
}
