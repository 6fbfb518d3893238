//! SQL queries over the views, which leave the engine's definitions alone.
//!
//! A query is a derived view in an engine of its own. The events of that engine are the rows of the
//! views that it names: all of them at first, and then those that differ after each seek.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use alloc::{format, vec};
use core::fmt::Write as _;

use everview_core::json::quote;
use everview_core::{
    Clause, Contribution, DefineError, DefineProblem, Definitions, Engine, Format, Limits, Mapping,
    Position, Reader, Row, SqlProblem, TableDefinition, Value, View, ViewDefinition,
};

use super::levels::{Allowance, Miss, float, view};
use super::table::{room, table};
use super::{Contributor, Explanation, Size, TileTable, quoted, why};
use crate::inquiry::key::text_from_key;

/// The name of the query's view.
const RESULT: &str = "result_of_the_query";

/// The rows that could be read in the time in which one is copied.
const COPYING: u64 = 10;

/// The bytes that a query may take.
const BUDGET: u64 = 256 << 20;

/// The most bytes of a `SELECT`.
const MOST_BYTES: usize = 8_000;

/// A query with its result at one position.
#[derive(Debug)]
pub(super) struct TileQuery {
    pub(super) sql: String,
    /// The views that it names.
    sources: Vec<String>,
    engine: Engine,
    /// The position whose rows the engine has.
    position: Position,
}

fn problem(error: impl core::fmt::Display) -> Miss {
    Miss::Problem(format!("The query fails: {error}."))
}

impl TileQuery {
    /// Returns a query at the playhead, from among the known ones if it is there.
    pub(super) fn at_playhead<'a>(
        known: &'a mut Vec<Self>,
        engine: &mut Engine,
        sql: &str,
        allowance: &mut Allowance,
    ) -> Result<&'a mut Self, Miss> {
        let index = known.iter().position(|query| query.sql == sql);
        if let Some(index) = index {
            let query = &mut known[index];
            let rows = rows_of(engine, &query.sources)?;
            let events = query.position.get().abs_diff(engine.position().get());
            // Otherwise beginning again is less work, or frees what the earlier rows take.
            if events <= rows.max(500) && query.engine.head().get() < 4 * rows + 10_000 {
                allowance.spend(events * COPYING)?;
                let followed = query.follow(engine);
                return followed.map(|()| &mut known[index]);
            }
        }
        let query = Self::new(engine, sql, allowance)?;
        known.retain(|other| other.sql != sql);
        let last = known.len();
        known.push(query);
        Ok(&mut known[last])
    }

    fn new(source: &Engine, sql: &str, allowance: &mut Allowance) -> Result<Self, Miss> {
        if sql.trim().is_empty() {
            return Err(Miss::Problem("Write a SELECT in the menu of this tile.".into()));
        } else if MOST_BYTES < sql.len() {
            return Err(problem(format!(
                "expected at most {MOST_BYTES} bytes, found {}",
                sql.len()
            )));
        }
        let lower = sql.to_lowercase();
        let views = || source.views().filter(|view| has_word(&lower, &view.name().to_lowercase()));
        let mut definitions = Definitions::default();
        definitions.views.extend(views().enumerate().flat_map(copy));
        definitions.views.push((RESULT.into(), ViewDefinition::Query(sql.into())));
        let mut engine = Engine::new(Limits::default());
        engine.set_view_budget(BUDGET);
        engine.define(&definitions).map_err(|error| invalid(source, sql, error))?;
        let sources: Vec<String> = views().map(|view| view.name().into()).collect();
        allowance.spend(rows_of(source, &sources)? * COPYING)?;
        let mut query = Self { sql: sql.into(), sources, engine, position: source.position() };
        for (number, view) in views().enumerate() {
            query.put(number, &mut view.keyed(0, usize::MAX).map(|(key, row)| (key, Some(row))))?;
        }
        Ok(query)
    }

    /// Takes in the rows that differ at the playhead.
    fn follow(&mut self, source: &mut Engine) -> Result<(), Miss> {
        let playhead = source.position();
        if self.position == playhead {
            return Ok(());
        }
        for number in 0..self.sources.len() {
            let diff = source.diff(&self.sources[number], self.position, playhead);
            let deltas = diff.map_err(problem)?.deltas;
            self.put(number, &mut deltas.into_iter().map(|delta| (delta.key, delta.after)))?;
        }
        self.position = playhead;
        Ok(())
    }

    /// Replaces or deletes rows of a source.
    fn put(
        &mut self,
        source: usize,
        rows: &mut dyn Iterator<Item = (Row, Option<Row>)>,
    ) -> Result<(), Miss> {
        let (engine, mapping) = (&mut self.engine, Mapping::cloud_events());
        let reader = Reader::new(Format::Ndjson, &mapping, "/rows", engine.limits());
        let (mut reader, mut lines) = (reader.map_err(problem)?, String::new());
        for (id, (key, row)) in (engine.head().get()..).zip(rows) {
            let verb = if row.is_some() { "put" } else { "drop" };
            // Writing to a String cannot fail.
            let _ =
                write!(lines, r#"{{"id":"{id}","source":"/","type":"{verb}{source}","subject":"#);
            quote(&format!(":{}", text_from_key(&key)), &mut lines);
            lines.push_str(r#","data":{"k":0"#);
            for (index, cell) in row.iter().flat_map(|row| row.iter()).enumerate() {
                let _ = write!(lines, r#","c{index}":"#);
                write_json(cell, &mut lines);
            }
            lines.push_str("}}\n");
            if 1 << 18 < lines.len() {
                engine.read(&mut reader, core::mem::take(&mut lines).as_bytes());
            }
        }
        engine.read(&mut reader, lines.as_bytes());
        engine.finish(&mut reader);
        Ok(())
    }

    /// Returns the result, unless it lacks rows.
    fn result(&self) -> Result<View<'_>, Miss> {
        let result = self.engine.view(RESULT).ok_or(Miss::Later)?;
        let refused = self.engine.intake().refusals.first().map(|it| problem(&it.reason));
        let refused =
            refused.or_else(|| self.engine.quarantine().next().map(|it| problem(&it.error)));
        let failure = refused.or_else(|| result.failure().map(problem));
        failure
            .or_else(|| result.errors().next().map(|(_, error)| problem(error)))
            .map_or(Ok(result), Err)
    }

    /// Returns the first rows. The text of the query takes the room of two.
    pub(super) fn table(&self, size: Size) -> Result<TileTable, Miss> {
        let result = self.result()?;
        Ok(table(result, &result.keyed(0, room(size).max(3) - 2).collect::<Vec<_>>()))
    }

    /// Returns the rows from which a cell is computed.
    pub(super) fn sources(&mut self, row: u32, column: &str) -> Result<Explanation, Miss> {
        let key = self.result()?.keyed(row as usize, 1).next();
        let (key, _) = key.ok_or_else(|| Miss::Problem("The row is gone.".into()))?;
        let found = self.engine.why(RESULT, &key, column, why::PARTS).map_err(problem)?;
        let part = |contribution: &Contribution| {
            let row = contribution.rows.iter().find(|row| self.sources.contains(&row.view));
            let key = row.or(contribution.rows.first()).map(|row| &*row.key).unwrap_or_default();
            let name = match key {
                [Value::Text(text)] if row.is_some() => text.get(1..).unwrap_or_default().into(),
                key => text_from_key(key),
            };
            Contributor {
                name,
                cell: row.map(|row| (row.view.clone(), row.columns.first().cloned())),
                amount: contribution.amount.as_decimal().and_then(float),
                ..Contributor::default()
            }
        };
        let parts = found.contributions.iter().map(part).collect();
        Ok(Explanation { parts, rest: found.rest as u64, ..Explanation::default() })
    }
}

fn write_json(cell: &Value, out: &mut String) {
    match cell {
        Value::Null => out.push_str("null"),
        Value::Bool(truth) => out.push_str(if *truth { "true" } else { "false" }),
        Value::Text(text) => quote(text, out),
        // A whole decimal divides otherwise than an integer.
        Value::Decimal(number) if number.scale() == 0 && number.exponent() == 0 => {
            out.push_str(&(number.to_string() + ".0"));
        }
        number => out.push_str(&number.to_string()),
    }
}

fn rows_of(engine: &Engine, views: &[String]) -> Result<u64, Miss> {
    views.iter().map(|name| Ok(view(engine, name)?.len() as u64)).sum()
}

/// Returns true if a text has a word, and not only as a part of another.
pub(super) fn has_word(text: &str, word: &str) -> bool {
    let is_letter = |sign: char| sign.is_alphanumeric() || sign == '_';
    text.match_indices(word).any(|(at, _)| {
        !text[..at].ends_with(is_letter) && !text[at + word.len()..].starts_with(is_letter)
    })
}

/// Returns a table for the rows of a view, and a view of it with the names of the original. A table
/// could not have all of these names.
fn copy((number, view): (usize, View<'_>)) -> [(String, ViewDefinition); 2] {
    let columns = || view.columns().iter().enumerate();
    let set = columns().map(|(index, _)| (format!("c{index}"), format!("data.c{index}"))).collect();
    let on = vec![
        (format!("put{number}"), Clause { set, ..Clause::default() }),
        (format!("drop{number}"), Clause { delete: true, ..Clause::default() }),
    ];
    let table = TableDefinition { key: vec!["subject".into()], on, ..TableDefinition::default() };
    let named: Vec<_> =
        columns().map(|(index, name)| format!("c{index} AS {}", quoted(name))).collect();
    let name = format!("rows_of_source_{number}");
    let select = format!("SELECT {} FROM {name}", named.join(", "));
    [(name, ViewDefinition::Table(table)), (view.name().into(), ViewDefinition::Query(select))]
}

/// Returns the error of a query without the names that only its own engine has.
fn invalid(source: &Engine, sql: &str, error: DefineError) -> Miss {
    let DefineProblem::Sql(error) = error.problem else { return problem(error.problem) };
    if let SqlProblem::UnknownView { name, .. } = &error.problem {
        let views: Vec<&str> = source.views().map(View::name).collect();
        return problem(format!("there is no view `{name}`. There are {}", views.join(", ")));
    }
    let line = sql.get(..error.offset).unwrap_or_default().split('\n').count();
    problem(format!("in line {line}, {}", error.problem))
}
