//! Computes aggregates over the rows of a query.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::ReadError;
use crate::dataflow::{self, Dataflow, SourceShape};
use crate::sql::{InnerSelect, SqlError, parse_select};
use crate::table::{Slot, Table};
use crate::value::cell::Dictionary;
use crate::{EvaluateError, Key, Row};

/// The results of aggregates over some rows.
#[derive(Debug)]
pub(crate) struct AggregateResults {
    pub(crate) columns: Arc<[String]>,
    pub(crate) row: Row,
    /// The rows that were left out because an aggregate could not be computed with them.
    pub(crate) errors: Vec<(Key, EvaluateError)>,
}

const SELECT: &str = "SELECT ";

fn wrong(items: &str, SqlError { offset, problem }: SqlError) -> ReadError {
    let offset = offset.saturating_sub(SELECT.len()).min(items.len());
    ReadError::Sql { place: "aggregates", problem: SqlError { offset, problem } }
}

/// Returns the query and the columns for a list of aggregates, such as `COUNT(*) AS orders,
/// SUM(total)`.
pub(crate) fn bind_aggregates(
    items: &str,
    shape: SourceShape<'_>,
    dictionary: &mut Dictionary,
) -> Result<(Dataflow, Vec<String>), ReadError> {
    let wrong = |error| wrong(items, error);
    // FROM is on a line of its own, so that a comment in `items` cannot hide it.
    let sql = alloc::format!("{SELECT}{items}\nFROM view_rows");
    let selects = parse_select(&sql).map_err(wrong)?;
    let [InnerSelect { statement, .. }] = selects.as_slice() else {
        return Err(wrong(SqlError::unsupported("a SELECT among aggregates", SELECT.len())));
    };
    if dataflow::sources(statement).count() != 1 {
        return Err(wrong(SqlError::unsupported("UNION ALL", SELECT.len())));
    }
    let shape = SourceShape { key_width: shape.key_width.max(1), ..shape };
    let (query, columns) = dataflow::bind(statement, &[shape], dictionary).map_err(wrong)?;
    if query.key_width() != 0 {
        let problem = SqlError::unsupported("what is no aggregate", SELECT.len());
        return Err(wrong(problem));
    }
    Ok((query, columns))
}

/// Computes bound aggregates over rows of a table. The results are those of a derived view over these
/// rows.
pub(crate) fn aggregate(
    mut query: Dataflow,
    columns: Vec<String>,
    table: &Table,
    slots: &[Slot],
    dictionary: &mut Dictionary,
) -> Result<AggregateResults, ReadError> {
    let mut rows = Table::new(table.columns.to_vec(), table.key_width());
    for slot in slots {
        let to = rows.slot(table.key(*slot));
        rows.put(to, table.row(*slot), &mut |_| {});
    }
    rows.settle(dictionary);
    let mut result = Table::new(columns, 0);
    query.begin(&mut result, dictionary);
    let output = &mut dataflow::DataflowOutput { table: &mut result, dictionary, budget: u64::MAX };
    // Without a join, it takes no more than the rows do.
    let _ = query.take(0, &rows, output).and_then(|()| query.finish(output));
    result.settle(dictionary);
    let row = result.find(&[]).and_then(|slot| result.row(slot));
    let mut errors = query.errors().map(|(key, error)| (key.clone(), error.clone()));
    match row {
        Some(row) => Ok(AggregateResults {
            row: dictionary.values(row),
            columns: Arc::clone(&result.columns),
            errors: errors.collect(),
        }),
        None => match errors.find(|(key, _)| key.is_empty()) {
            Some((_, error)) => Err(error.into()),
            None => Err(wrong("", SqlError::unsupported("what has no row", SELECT.len()))),
        },
    }
}
