//! The query options of `everview replay`.

use everview_core::{Engine, Read, ReadError};
use everview_node::platform::logging::{eprint_line, printable};

use super::output::RowListing;
use super::replay::ReplayError;

/// A query over the one view that is written.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Query over one view")]
pub(crate) struct QueryOptions {
    /// Write only rows for which this is true, an SQL expression over the view's columns
    #[arg(long = "where", value_name = "CONDITION")]
    filter: Option<String>,

    /// Sort by these columns, such as `total DESC, region`
    #[arg(long, value_name = "COLUMNS")]
    order_by: Option<String>,

    /// Write at most this many rows; if there are more, the cursor for `--after` is printed
    #[arg(long, value_name = "ROWS")]
    limit: Option<usize>,

    /// Continue after this cursor
    #[arg(long, value_name = "CURSOR")]
    after: Option<String>,

    /// Write aggregates over the rows instead, such as `COUNT(*), SUM(total) AS revenue`
    #[arg(long, value_name = "AGGREGATES")]
    aggregate: Option<String>,

    /// Print how the rows were found
    #[arg(long)]
    explain: bool,
}

impl QueryOptions {
    /// Returns true if any of the options is set.
    pub(crate) const fn is_used(&self) -> bool {
        self.filter.is_some()
            || self.order_by.is_some()
            || self.limit.is_some()
            || self.after.is_some()
            || self.aggregate.is_some()
            || self.explain
    }

    /// Returns true if the cursor refers to a row as it was at the previous page.
    pub(crate) fn needs_history(&self) -> bool {
        let read = Read { after: self.after.clone(), ..Read::default() };
        everview_core::Selection::from(read).cursor_position().is_some()
    }

    /// Returns the selected rows of a view. Notes about them go to standard error.
    pub(crate) fn listing<'a>(
        &self,
        engine: &mut Engine,
        view: &'a str,
    ) -> Result<RowListing<'a>, ReplayError> {
        let selection = Read {
            view: view.to_owned(),
            filter: self.filter.clone(),
            order: self.order_by.clone(),
            limit: self.limit,
            after: self.after.clone(),
        }
        .into();
        let result = match &self.aggregate {
            Some(aggregates) => engine.find_aggregates(&selection, aggregates, None)?,
            None => engine.find(&selection, None)?,
        };
        for advice in engine.spelling_advice(&selection) {
            eprint_line(&format!("--where: unlike in PostgreSQL, {advice}"));
        }
        if self.explain {
            eprint_line(&format!("found by: {}", result.explain));
        }
        for (key, error) in &result.errors {
            let row: Vec<String> = key.iter().map(ToString::to_string).collect();
            eprint_line(&format!("left out: {}: {error}", printable(&row.join(", "))));
        }
        if let Some(next) = &result.next {
            eprint_line(&format!("there are more rows: continue with --after {next}"));
        }
        Ok(RowListing {
            name: view,
            digest: result.as_of.digest,
            columns: result.columns,
            len: result.rows.len(),
            rows: Box::new(result.rows.into_iter()),
        })
    }
}

/// Returns the text of an error, with the option that it is about.
pub(super) fn query_problem(error: &ReadError) -> String {
    match error {
        ReadError::Sql { place: "where", problem } => format!("--where: {problem}"),
        ReadError::Sql { place: "order by", problem } => format!("--order-by: {problem}"),
        ReadError::Sql { place: "aggregates", problem } => format!("--aggregate: {problem}"),
        ReadError::Cursor(problem) => format!("--after: {problem}"),
        other => format!("the query: {other}"),
    }
}
