//! Runs `SELECT`s in steps, and keeps them open from one answer to the next.

use alloc::format;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use everview_core::{Found, LiveList, ReadError, Selection};

use super::ReadPass;
use crate::board::calendar::moment;
use crate::board::error::TileError;

/// The rows that are read between two checks of the deadline.
const STEP_ROWS: usize = 2_048;

/// The maximum number of bytes of a `SELECT`.
const MAX_BYTES: usize = 16_000;

#[derive(Debug)]
pub(super) struct OpenSelects {
    all: Vec<OpenSelect>,
    /// The bytes that each may take.
    budget: u64,
}

#[derive(Debug)]
struct OpenSelect {
    selection: Selection,
    list: LiveList,
    is_used: bool,
}

impl OpenSelects {
    pub(super) const fn new(budget: u64) -> Self {
        Self { all: Vec::new(), budget }
    }

    /// Closes those that were not read since the last call.
    pub(super) fn close_unused(&mut self) {
        self.all.retain_mut(|open| core::mem::take(&mut open.is_used));
    }

    pub(super) fn list(&self, selection: &Selection) -> Option<&LiveList> {
        self.all.iter().find(|open| open.selection == *selection).map(|open| &open.list)
    }
}

impl ReadPass<'_> {
    /// Returns the selection of the first rows of a `SELECT`, with the bounds of the range as its parameters.
    pub(super) fn selection(&self, sql: &str, max_rows: usize) -> Selection {
        let selection =
            Selection::select(sql).budget(self.selects.budget).limit(max_rows).counted();
        let Some(times) = self.times else { return selection };
        selection.bind("from", &moment(times.range.from)).bind("to", &moment(times.range.to))
    }

    /// Returns the first rows of a `SELECT`, and the number of all.
    pub(in crate::board) fn select(
        &mut self,
        sql: &str,
        max_rows: usize,
    ) -> Result<Found, TileError> {
        self.find(&self.selection(sql, max_rows), sql)
    }

    /// Returns the rows of a selection, unless some cannot be computed. Errors name a line of `sql`.
    pub(super) fn find(&mut self, selection: &Selection, sql: &str) -> Result<Found, TileError> {
        if MAX_BYTES < sql.len() {
            return Err(TileError::Query(format!(
                "expected at most {MAX_BYTES} bytes, found {}",
                sql.len()
            )));
        }
        let mut found = self.advance(selection);
        if let Err(ReadError::UnknownSubscription { .. }) = found {
            // Another engine has taken over.
            self.selects.all.retain(|open| open.selection != *selection);
            found = self.advance(selection);
        }
        let found = found.map_err(|error| TileError::of_select(sql, error))?;
        self.is_complete &= found.is_some();
        match found.ok_or(TileError::Later)? {
            Found { left_out: Some(left_out), .. } => {
                Err(TileError::Query(left_out.error.to_string()))
            }
            found => Ok(found),
        }
    }

    /// Returns none if the time is up. One step is always taken, so small views and changes never wait for large ones.
    fn advance(&mut self, selection: &Selection) -> Result<Option<Found>, ReadError> {
        let all = &mut self.selects.all;
        let index = all.iter().position(|open| open.selection == *selection).unwrap_or(all.len());
        if index == all.len() {
            let list = self.engine.open_list(selection)?;
            all.push(OpenSelect { selection: selection.clone(), list, is_used: true });
        }
        let open = &mut all[index];
        open.is_used = true;
        while !self.engine.advance_list(&open.list, STEP_ROWS)? {
            if (self.is_due)() {
                return Ok(None);
            }
        }
        self.engine.read_list(&open.list, 0..usize::MAX).map(Some)
    }
}
