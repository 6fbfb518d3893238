//! The tiles that show a `SELECT` over the views.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Contribution, Engine, Found, LiveList, ReadError, Selection};

use super::levels::{Allowance, Miss, float};
use super::table::{room, table};
use super::{Contributor, Explanation, Size, TileTable, why};
use crate::inquiry::key::text_from_key;

/// The rows that could be read in the time in which a query takes one in.
const ROW_WORK: u64 = 3;

/// The bytes that a query may take.
const BUDGET: u64 = 256 << 20;

/// The most bytes of a `SELECT`.
const MOST_BYTES: usize = 8_000;

/// A query that the engine follows.
#[derive(Debug)]
pub(super) struct TileQuery {
    pub(super) sql: String,
    list: LiveList,
}

fn problem(error: impl core::fmt::Display) -> Miss {
    Miss::Problem(format!("The query fails: {error}."))
}

impl TileQuery {
    /// Returns a query, from among the known ones if it is there, and pays for bringing it to the playhead.
    pub(super) fn at_playhead<'a>(
        known: &'a mut Vec<Self>,
        engine: &mut Engine,
        sql: &str,
        allowance: &mut Allowance,
    ) -> Result<&'a Self, Miss> {
        let is_foreign = |query: &Self, engine: &mut Engine| {
            matches!(engine.list_backlog(&query.list), Err(ReadError::UnknownSubscription { .. }))
        };
        known.retain(|query| query.sql != sql || !is_foreign(query, engine));
        let index = known.iter().position(|query| query.sql == sql).unwrap_or(known.len());
        if index == known.len() {
            known.push(Self::new(engine, sql)?);
        }
        let query = &known[index];
        let backlog = engine.list_backlog(&query.list).map_err(|error| invalid(sql, error))?;
        allowance.spend(backlog as u64 * ROW_WORK)?;
        Ok(query)
    }

    fn new(engine: &mut Engine, sql: &str) -> Result<Self, Miss> {
        if sql.trim().is_empty() {
            return Err(Miss::Problem("Write a SELECT in the menu of this tile.".into()));
        } else if MOST_BYTES < sql.len() {
            return Err(problem(format!(
                "expected at most {MOST_BYTES} bytes, found {}",
                sql.len()
            )));
        }
        let selection = Selection::select(sql).budget(BUDGET).limit(room(Size::Large)).counted();
        let list = engine.open_list(&selection).map_err(|error| invalid(sql, error))?;
        Ok(Self { sql: sql.into(), list })
    }

    /// Returns the first rows, unless the result lacks some.
    fn first(&self, engine: &mut Engine, rows: usize) -> Result<Found, Miss> {
        let found = engine.read_list(&self.list, 0..rows).map_err(|it| invalid(&self.sql, it))?;
        match &found.left_out {
            Some(left_out) => Err(problem(&left_out.error)),
            None => Ok(found),
        }
    }

    /// Returns the first rows. The text of the query takes the room of two.
    pub(super) fn table(&self, engine: &mut Engine, size: Size) -> Result<TileTable, Miss> {
        Ok(table(&self.first(engine, room(size).max(3) - 2)?))
    }

    /// Returns the rows from which a cell is computed.
    pub(super) fn sources(
        &self,
        engine: &mut Engine,
        row: u32,
        column: &str,
    ) -> Result<Explanation, Miss> {
        let keys = self.first(engine, usize::MAX)?.keys;
        let key = keys.get(row as usize).ok_or_else(|| Miss::Problem("The row is gone.".into()))?;
        let (contributions, rest) =
            engine.list_contributions(&self.list, key, column, why::PARTS).map_err(problem)?;
        let part = |contribution: &Contribution| {
            // The others are rows of nested SELECTs.
            let row = contribution.rows.iter().find(|row| engine.view(&row.view).is_some());
            let key = row.or(contribution.rows.first()).map(|row| &*row.key).unwrap_or_default();
            Contributor {
                name: text_from_key(key),
                cell: row.map(|row| (row.view.clone(), row.columns.first().cloned())),
                amount: contribution.amount.as_decimal().and_then(float),
                ..Contributor::default()
            }
        };
        let parts = contributions.iter().map(part).collect();
        Ok(Explanation { parts, rest: rest as u64, ..Explanation::default() })
    }
}

fn invalid(sql: &str, error: ReadError) -> Miss {
    match error {
        ReadError::UnknownView { name, known } => {
            problem(format!("there is no view `{name}`. There are {known}"))
        }
        ReadError::Sql { problem: error, .. } => {
            let line = sql.get(..error.offset).unwrap_or_default().split('\n').count();
            problem(format!("in line {line}, {}", error.problem))
        }
        ReadError::SelectFailed(reason) => problem(reason),
        other => problem(other),
    }
}
