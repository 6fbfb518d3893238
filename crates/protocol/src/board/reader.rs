//! Computes what tiles show, by running their `SELECT`s.
//!
//! A `ReadPass` computes one result. When its deadline passes, the result is marked incomplete. The
//! `SELECT`s stay open in the [`TileReader`], so repeating the question continues the work.

mod chart;
mod comparison;
mod range;
mod selects;
mod table;
mod why;

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Engine, SelectFacts, Timestamp};

use super::calendar::{Calendar, TimeGrain, TimeSpan};
use super::error::TileError;
use super::plan::{TilePlan, row_groups};
use super::times::{log_sample, time_at, usual_span};
use super::{
    BoardFilter, BoardRange, BoardReading, BoardSpan, BoardsError, Kind, MAX_FILTERS, MOST_TILES,
    Outline, Period, TileAnswer, TileComparison, TileContent, TileQuestion, TileReading, TileSpec,
    TileTime, alert,
};
pub(super) use chart::MAX_LINES;
use selects::OpenSelects;

/// The bytes that each `SELECT` may take by default.
const BUDGET: u64 = 256 << 20;

/// Answers questions about tiles. The engine follows their `SELECT`s, so a later answer reads only the rows
/// that have changed. A reading without tiles ends them all.
///
/// ```
/// use everview_protocol::board::{BoardRange, Kind, TileAnswer, TileContent, TileQuestion, TileReader, TileSpec};
///
/// let mut tile = TileSpec::default();
/// tile.kind = Kind::Query;
/// tile.sql = "SELECT 6 * 7 AS answer".into();
/// let question = TileQuestion::Read { tiles: vec![tile], range: BoardRange::default() };
/// let mut engine = everview_core::Engine::default();
/// let answer = TileReader::default().answer(&mut engine, &question, &mut || false);
/// let TileAnswer::Reading(reading) = answer else { panic!() };
/// assert!(matches!(&reading.tiles[0].content, TileContent::Table(it) if it.rows[0].cells == ["42"]));
/// ```
#[derive(Debug)]
pub struct TileReader {
    tiles: OpenSelects,
    why: OpenSelects,
    csv: OpenSelects,
}

impl Default for TileReader {
    fn default() -> Self {
        Self::with_budget(BUDGET)
    }
}

/// The times of an answer, in milliseconds since 1970.
#[derive(Debug, Clone, Copy)]
pub(super) struct BoardTimes {
    pub(super) now: i64,
    /// The time that is now at the head of the log.
    last: i64,
    range: TimeSpan,
}

/// One answer, while it is made.
pub(super) struct ReadPass<'a> {
    pub(super) engine: &'a mut Engine,
    selects: &'a mut OpenSelects,
    is_due: &'a mut dyn FnMut() -> bool,
    pub(super) calendar: Calendar,
    pub(super) period: Period,
    times: Option<BoardTimes>,
    chosen_span: Option<BoardSpan>,
    filters: Vec<BoardFilter>,
    is_complete: bool,
    /// The `SELECT` to show for the tile that is being read.
    shown_sql: String,
    /// The caveats of the tile that is being read.
    caveats: Vec<String>,
    /// The comparison of the tile that is being read.
    comparison: Option<TileComparison>,
}

impl TileReader {
    /// Creates a reader each of whose `SELECT`s may take so many bytes. A tile has up to three.
    pub const fn with_budget(bytes: u64) -> Self {
        Self {
            tiles: OpenSelects::new(bytes),
            why: OpenSelects::new(bytes),
            csv: OpenSelects::new(bytes),
        }
    }

    /// Answers a question at the playhead. Once `is_due` returns true, large views are not read any further, and the
    /// answer may be [incomplete](TileAnswer::is_complete).
    pub fn answer(
        &mut self,
        engine: &mut Engine,
        question: &TileQuestion,
        is_due: &mut dyn FnMut() -> bool,
    ) -> TileAnswer {
        let answer = match question {
            TileQuestion::Outline { is_live, clock_ms } => {
                Ok(TileAnswer::Outline(Outline::of(engine, *is_live, clock_ms.map(in_calendar))))
            }
            TileQuestion::Read { tiles, range } => {
                ReadPass::new(engine, &mut self.tiles, range, is_due).and_then(|it| it.read(tiles))
            }
            TileQuestion::Why { tile, range, figure } => self
                .side_pass(engine, range, is_due)
                .and_then(|mut it| it.why(&it.in_range(tile), figure)),
            TileQuestion::Alert { tile, range, threshold } => self
                .side_pass(engine, &BoardRange { span: None, ..range.clone() }, is_due)
                .and_then(|mut it| alert::of_tile(&mut it, tile, threshold)),
            TileQuestion::Csv { tile, range } => {
                let csv = ReadPass::new(engine, &mut self.csv, range, is_due)
                    .and_then(|mut it| it.csv(&it.in_range(tile)));
                if csv != Err(TileError::Later) {
                    self.csv.close_unused();
                }
                csv
            }
        };
        if matches!(question, TileQuestion::Read { tiles, .. } if tiles.is_empty()) {
            self.why.close_unused();
        }
        answer.unwrap_or_else(Into::into)
    }

    /// Begins a pass that leaves the `SELECT`s of the tiles open.
    fn side_pass<'a>(
        &'a mut self,
        engine: &'a mut Engine,
        range: &BoardRange,
        is_due: &'a mut dyn FnMut() -> bool,
    ) -> Result<ReadPass<'a>, TileError> {
        ReadPass::new(engine, &mut self.why, range, is_due)
    }
}

impl From<TileError> for TileAnswer {
    fn from(error: TileError) -> Self {
        if error == TileError::Later { Self::Later } else { Self::Problem(error.to_string()) }
    }
}

/// Returns the nearest time within the years 0 to 9999.
fn in_calendar(time: i64) -> i64 {
    Timestamp::from_millis(time).millis()
}

impl Drop for ReadPass<'_> {
    fn drop(&mut self) {
        self.selects.close_unused();
    }
}

impl<'a> ReadPass<'a> {
    fn new(
        engine: &'a mut Engine,
        selects: &'a mut OpenSelects,
        range: &BoardRange,
        is_due: &'a mut dyn FnMut() -> bool,
    ) -> Result<Self, TileError> {
        if MAX_FILTERS < range.filters.len() {
            return Err(TileError::Filters);
        }
        let calendar = Calendar::of(range)?;
        let log = engine.log();
        let suited = || usual_span(log_sample(log)).map(|it| Period::of_span(it.to - it.from));
        let mut period = range.period.or_else(suited).unwrap_or_default();
        let time = |position| range.clock_ms.map(in_calendar).or_else(|| time_at(log, position));
        let mut times = time(engine.position()).zip(time(log.head())).map(|(now, last)| {
            let within = range.within_ms.map_or(now, in_calendar);
            BoardTimes {
                now,
                last: last.max(now),
                range: calendar.around(TimeGrain::Period(period), within),
            }
        });
        if let Some((times, span)) = times.as_mut().zip(range.span.as_ref()) {
            times.range = range::bounds(span, &calendar, times.now)?;
            period = range::step(times.range);
        }
        Ok(Self {
            engine,
            selects,
            is_due,
            calendar,
            period,
            times,
            chosen_span: range.span.clone(),
            filters: range.filters.clone(),
            is_complete: true,
            shown_sql: String::new(),
            caveats: Vec::new(),
            comparison: None,
        })
    }

    pub(super) fn times(&self) -> Result<BoardTimes, TileError> {
        self.times.ok_or(TileError::Undated)
    }

    pub(super) fn plan(&self, tile: &TileSpec) -> Result<TilePlan, TileError> {
        TilePlan::filtered(self.engine, tile, &self.filters)?.date(
            self.engine,
            tile,
            &self.calendar,
        )
    }

    fn read(mut self, tiles: &[TileSpec]) -> Result<TileAnswer, TileError> {
        if MOST_TILES < tiles.len() {
            return Err(BoardsError::Tiles(tiles.len()).into());
        }
        let tiles = tiles.iter().map(|tile| self.reading(tile)).collect();
        Ok(TileAnswer::Reading(BoardReading {
            position: self.engine.position().get(),
            now_ms: self.times.map(|times| times.now),
            period: self.period,
            range_ms: self.times.map(|times| (times.range.from, times.range.to)),
            is_complete: self.is_complete,
            tiles,
        }))
    }

    fn content(&mut self, tile: &TileSpec) -> Result<TileContent, TileError> {
        match tile.kind {
            Kind::Number => self.number(tile),
            Kind::Lines => self.lines(tile),
            Kind::Columns => self.columns(tile),
            Kind::Bars => self.bars(tile),
            Kind::Table | Kind::Query => self.table(tile),
        }
    }

    fn reading(&mut self, saved: &TileSpec) -> TileReading {
        let tile = &self.in_range(saved);
        let content = self.content(tile).unwrap_or_else(|error| match error {
            TileError::Later => TileContent::Later,
            error => TileContent::Problem(error.to_string()),
        });
        self.note_refused(tile);
        let mut reading = TileReading {
            content,
            sql: core::mem::take(&mut self.shown_sql),
            time: None,
            times: Vec::new(),
            caveats: core::mem::take(&mut self.caveats),
            ignored_filters: Vec::new(),
            filter_columns: Vec::new(),
            is_recomputed: false,
            row_groups: row_groups(self.engine, &tile.measure.view),
            alerts: alert::alerts_of(self, saved),
            comparison: self.comparison.take(),
        };
        if let TileContent::Table(table) = &reading.content
            && let Ok(plan) = self.table_plan(tile)
        {
            reading.filter_columns = self.filter_columns(tile, table);
            reading.time = plan.time_column.map(TileTime::Column);
            reading.ignored_filters = plan.ignored_filters;
            reading.is_recomputed = plan.is_recomputed;
        } else if let Ok(plan) = TilePlan::filtered(self.engine, tile, &self.filters) {
            if tile.needs_time() {
                reading.times = plan.times(self.engine, tile);
                reading.time = tile.time.as_ref().or(reading.times.first()).cloned();
            }
            reading.ignored_filters = plan.ignored_filters;
        }
        reading
    }

    /// Parses the `SELECT` of a tile, with values for its parameters.
    fn facts_of(&self, tile: &TileSpec) -> SelectFacts {
        SelectFacts::of(self.selection(&tile.sql, 0).describe().0.unwrap_or_default())
    }

    /// Notes the events up to the playhead that the views of a tile have in quarantine.
    fn note_refused(&mut self, tile: &TileSpec) {
        let facts = self.facts_of(tile);
        let views: Vec<&str> = if tile.kind == Kind::Query {
            facts.views().collect()
        } else {
            [&*tile.measure.view].into()
        };
        for (view, positions) in self.engine.basis(&views).quarantine() {
            match positions.partition_point(|position| *position <= self.engine.position()) {
                0 => {}
                1 => self.caveats.push(format!("Without 1 event that {view} has refused.")),
                count => {
                    self.caveats.push(format!("Without {count} events that {view} has refused."));
                }
            }
        }
    }
}
