//! Computes what tiles show.
//!
//! Values are computed when they are asked for. The points of curves are only noted as wanted, and
//! [`BoardReader::work`] computes each of them once.

mod chart;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::rc::Rc;
use alloc::vec::Vec;

use everview_core::{Engine, Log, Position, Timestamp};

use super::levels::{Allowance, Level, Levels, MOST_GROUPS, Miss};
use super::query::TileQuery;
use super::{
    BoardAnswer, BoardQuery, BoardsError, Kind, MOST_TILES, Measure, Outline, Period, Question,
    Reading, Tile, TileContent, table, why,
};

/// The rows that are read for an answer that is wanted at once.
const QUICK_ROWS: u64 = 20_000;

/// The points of curves that a reading computes itself, so that a live curve has no gaps.
const QUICK_POINTS: u8 = 8;

/// The most steps back from the end of the log whose levels are computed before they are wanted.
const SPARE_STEPS: i64 = 1_000;

/// The most groups of a measure for which that is done.
const SPARE_GROUPS: usize = 16;

/// The most times whose positions are kept.
const MOST_PLACES: usize = 20_000;

/// The work that a thorough answer may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effort {
    /// Any: the engine has one user.
    Unbounded,
    /// At most so many rows are read, since others wait for the engine.
    Rows(u64),
}

/// Answers the questions of a board, and keeps what makes later answers quick.
///
/// It belongs to one log with one set of views. Events may be appended; after any other change, a
/// new reader is needed.
#[derive(Debug, Default)]
pub struct BoardReader {
    levels: Levels,
    /// The position before each time that was asked for.
    places: BTreeMap<i64, Option<u64>>,
    /// The levels that the last reading lacked.
    wanted: BTreeSet<(u64, Measure)>,
    /// The levels that a reading at another position would lack.
    spare: BTreeSet<(u64, Measure)>,
    /// The measures for which these were noted, each with the time between two levels.
    prepared: BTreeSet<(Measure, i64)>,
    queries: Vec<TileQuery>,
}

/// The times of a reading, in milliseconds since 1970.
#[derive(Debug, Clone, Copy)]
struct Times {
    /// The times of the log's first event, of the playhead, and of the last event.
    first: i64,
    now: i64,
    last: i64,
    period: Period,
    /// The time by which the wanted time zone is ahead of UTC.
    ahead: i64,
}

impl Times {
    fn of(engine: &Engine, query: &BoardQuery) -> Option<Self> {
        let log = engine.log();
        let latest = |position| log.latest_up_to(position).map(|(time, _)| time.millis());
        let (first, last) = (first_time(log)?, latest(log.head())?);
        Some(Self {
            first,
            now: latest(engine.position()).unwrap_or(first),
            last,
            period: query.period.unwrap_or(Period::of_span(last - first)),
            ahead: i64::from(query.ahead_minutes) * 60_000,
        })
    }

    fn start(self, time: i64) -> i64 {
        self.period.start(time + self.ahead) - self.ahead
    }

    fn end(self) -> i64 {
        self.period.end(self.now + self.ahead) - self.ahead
    }

    fn earlier(self) -> i64 {
        self.period.earlier(self.now + self.ahead) - self.ahead
    }
}

/// Returns the time of the first event that has one.
fn first_time(log: &Log) -> Option<i64> {
    let latest = |position| log.latest_up_to(Position::new(position));
    let (mut without, mut with) = (log.base().get(), log.head().get());
    while without + 1 < with {
        let middle = without.midpoint(with);
        if latest(middle).is_some() { with = middle } else { without = middle }
    }
    latest(with).map(|(time, _)| time.millis())
}

/// One reading, while it is made.
struct Pass<'a> {
    reader: &'a mut BoardReader,
    engine: &'a mut Engine,
    allowance: Allowance,
    playhead: u64,
    /// The points that may still be computed at once.
    points: u8,
}

impl Pass<'_> {
    /// Returns the last position before a time, unless the log has forgotten it.
    fn before(&mut self, time: i64) -> Option<u64> {
        let (places, log) = (&mut self.reader.places, self.engine.log());
        if let Some(known) = places.get(&time) {
            return *known;
        }
        let found = log.at_time(Timestamp::from_millis(time - 1)).map(|at| at.position.get());
        if MOST_PLACES <= places.len() {
            places.clear();
        }
        // At the head, the next event may still be before the time.
        if found != Some(log.head().get()) {
            places.insert(time, found);
        }
        found
    }

    /// Returns a level now.
    fn level(&mut self, measure: &Measure, position: u64) -> Result<Rc<Level>, Miss> {
        self.reader.levels.at(self.engine, (measure, position), &mut self.allowance)
    }

    /// Returns the level before a time if it is known, and otherwise notes it as wanted.
    fn sample(&mut self, measure: &Measure, time: i64) -> Option<(u64, Rc<Level>)> {
        let position = self.before(time)?;
        let mut known = self.reader.levels.known(measure, position);
        if known.is_none() && 0 < self.points {
            self.points -= 1;
            known = self.level(measure, position).ok();
            if let Some(level) = &known {
                self.reader.levels.keep(measure, position, level);
            }
        }
        if known.is_none() {
            self.reader.wanted.insert((position, measure.clone()));
        }
        Some((position, known?))
    }

    /// Notes the levels that curves within other periods need.
    fn prepare(&mut self, measure: &Measure, times: Times, groups: usize) {
        let step = times.period.step_ms();
        if SPARE_GROUPS < groups || !self.reader.prepared.insert((measure.clone(), step)) {
            return;
        }
        let start = times.start(times.last);
        let last = start + (times.last - start) / step * step;
        let grid = (0..SPARE_STEPS).map(|back| last - back * step);
        for time in grid.take_while(|time| times.first < *time + step) {
            let position = self.before(time);
            self.reader.spare.extend(position.map(|position| (position, measure.clone())));
        }
    }

    fn tile(&mut self, tile: &Tile, times: Option<Times>) -> Result<TileContent, Miss> {
        let (measure, reach) = (&measure_of(tile), tile.reach);
        let known = times.ok_or_else(|| Miss::Problem("No event so far has a time.".into()));
        match tile.kind {
            Kind::Number => self.number(measure, reach, times),
            Kind::Lines => self.lines(measure, reach, known?),
            Kind::Columns => self.columns(measure, reach, known?),
            Kind::Bars => self.bars(measure, reach, times),
            Kind::Table => {
                let levels = &mut self.reader.levels;
                table::of_view(self.engine, tile, levels, &mut self.allowance)
                    .map(TileContent::Table)
            }
            Kind::Query => {
                let queries = &mut self.reader.queries;
                let query =
                    TileQuery::at_playhead(queries, self.engine, &tile.sql, &mut self.allowance);
                query?.table(self.engine, tile.size).map(TileContent::Table)
            }
        }
    }
}

/// Returns the measure of a tile, without groups unless it shows them.
fn measure_of(tile: &Tile) -> Measure {
    let by = tile.measure.by.clone().filter(|_| matches!(tile.kind, Kind::Lines | Kind::Bars));
    Measure { by, ..tile.measure.clone() }
}

impl BoardReader {
    /// Answers a question at the playhead, which stays where it is.
    pub fn answer(
        &mut self,
        engine: &mut Engine,
        question: &Question,
        effort: Effort,
    ) -> BoardAnswer {
        let mut allowance = Allowance(match effort {
            Effort::Unbounded => u64::MAX,
            Effort::Rows(rows) => rows,
        });
        let answer = match question {
            Question::Outline { is_live } => {
                Ok(BoardAnswer::Outline(Outline::of(engine, *is_live, allowance.0)))
            }
            Question::Read(query) if MOST_TILES < query.tiles.len() => {
                Err(Miss::Problem(format!("{}", BoardsError::Tiles(query.tiles.len()))))
            }
            Question::Read(query) => Ok(BoardAnswer::Reading(self.read(engine, query, allowance))),
            Question::Changes { measure, group, positions } => {
                let asked = (measure, group.as_deref(), *positions);
                why::changes(engine, asked, &mut self.levels, &mut allowance)
                    .map(BoardAnswer::Explanation)
            }
            Question::Sources { sql, row, column } => {
                let query = TileQuery::at_playhead(&mut self.queries, engine, sql, &mut allowance);
                query
                    .and_then(|query| query.sources(engine, *row, column))
                    .map(BoardAnswer::Explanation)
            }
        };
        self.levels.forget_diffs();
        answer.unwrap_or_else(|miss| match miss {
            Miss::Problem(problem) => BoardAnswer::Problem(problem),
            Miss::Later | Miss::Many => {
                BoardAnswer::Problem("The view is too large for that.".into())
            }
        })
    }

    fn read(&mut self, engine: &mut Engine, query: &BoardQuery, most: Allowance) -> Reading {
        let measures: Vec<Measure> = query.tiles.iter().map(measure_of).collect();
        self.levels.retain(|measure| measures.contains(measure));
        if self.prepared.iter().any(|(measure, _)| !measures.contains(measure)) {
            (self.prepared, self.spare) = Default::default();
        }
        self.queries.retain(|known| query.tiles.iter().any(|tile| tile.sql == known.sql));
        self.wanted.clear();
        let (times, position) = (Times::of(engine, query), engine.position().get());
        let allowance = if query.is_thorough { most } else { Allowance(most.0.min(QUICK_ROWS)) };
        let mut pass =
            Pass { reader: self, engine, allowance, playhead: position, points: QUICK_POINTS };
        let mut read = |tile: &Tile| match pass.tile(tile, times) {
            Ok(shown) => shown,
            Err(Miss::Later) => TileContent::Later,
            Err(Miss::Problem(problem)) => TileContent::Problem(problem),
            Err(Miss::Many) => TileContent::Problem(format!(
                "`{}` has more than {MOST_GROUPS} values, too many for lines. Bars show the largest.",
                tile.measure.by.as_deref().unwrap_or_default()
            )),
        };
        let shown: Vec<TileContent> = query.tiles.iter().map(&mut read).collect();
        Reading {
            position,
            time_ms: times.map(|times| times.now),
            period: times.map(|times| times.period).or(query.period).unwrap_or_default(),
            is_complete: self.wanted.is_empty() && !shown.contains(&TileContent::Later),
            tiles: shown,
        }
    }

    /// Computes the points that the last reading lacked, until `is_due` returns true. Returns true
    /// if some are left.
    pub fn work(&mut self, engine: &mut Engine, is_due: &mut dyn FnMut() -> bool) -> bool {
        Self::sample(&mut self.levels, engine, &mut self.wanted, is_due)
    }

    /// Does the same for the points that readings at other positions will need.
    pub fn work_ahead(&mut self, engine: &mut Engine, is_due: &mut dyn FnMut() -> bool) -> bool {
        Self::sample(&mut self.levels, engine, &mut self.spare, is_due)
    }

    fn sample(
        levels: &mut Levels,
        engine: &mut Engine,
        open: &mut BTreeSet<(u64, Measure)>,
        is_due: &mut dyn FnMut() -> bool,
    ) -> bool {
        while !is_due()
            && let Some((position, measure)) = open.pop_last()
        {
            match levels.at(engine, (&measure, position), &mut Allowance(u64::MAX)) {
                Ok(level) => levels.keep(&measure, position, &level),
                Err(miss) => levels.fail(&measure, miss),
            }
            if open.last().is_none_or(|(next, _)| *next != position) {
                levels.forget_diffs();
            }
        }
        levels.forget_diffs();
        !open.is_empty()
    }
}
