//! Asks for the contents of the tiles, with one question under way at a time.

use std::ops::Range;
use std::time::Duration;

use everview_protocol::board::{
    BoardRange, BoardReading, Period, TileAnswer, TileComparison, TileContent, TileQuestion,
    TileReading, TileSpec,
};
use leptos::prelude::*;

use super::BoardState;
use crate::dom::now_ms;
use crate::model::board::colours::GroupColours;
use crate::model::board::comparison::Comparison;
use crate::model::route::{BoardChoice, RangeChoice};
use crate::reactive::react;
use crate::store::SerialRequests;

/// The least time between two readings of a live log: by the worker, and by the node.
const LIVE: Duration = Duration::from_millis(200);
const REMOTE: Duration = Duration::from_secs(1);

/// The time after which the clock has moved on enough for a new reading.
const CLOCK: Duration = Duration::from_secs(5);

/// The contents of the tiles.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct TileContents {
    /// Each content with what was asked for it.
    all: Vec<(TileSpec, ShownTile)>,
    /// The last reading, without its tiles.
    pub(super) last: BoardReading,
    /// The reason why there is no newer one.
    pub(super) problem: Option<String>,
    colours: GroupColours,
}

/// The content of a tile.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct ShownTile {
    pub(super) reading: TileReading,
    pub(super) now_ms: i64,
    pub(super) period: Period,
    /// The bounds of the range.
    pub(super) range_ms: Range<i64>,
    /// The range and the filters that it was read with.
    pub(super) choice: BoardChoice,
    /// True if it is that of an earlier position or range.
    pub(super) is_outdated: bool,
    /// The comparison of a number. While the next one is pending, this is the last one that was known.
    pub(super) comparison: Option<Comparison>,
    /// The colour of each line.
    pub(super) colours: Vec<usize>,
}

/// Returns a tile without what only changes its look.
fn question_of(tile: &TileSpec) -> TileSpec {
    let mut asked = tile.clone();
    asked.title.clear();
    asked.unit = None;
    asked
}

impl TileContents {
    pub(super) fn of(&self, tile: &TileSpec) -> Option<ShownTile> {
        let asked = question_of(tile);
        self.all.iter().find(|(known, _)| *known == asked).map(|(_, content)| content.clone())
    }

    fn take(&mut self, tiles: Vec<TileSpec>, choice: &BoardChoice, mut last: BoardReading) {
        let mut all = Vec::new();
        for (tile, reading) in tiles.into_iter().zip(std::mem::take(&mut last.tiles)) {
            let mut shown = ShownTile {
                now_ms: last.now_ms.unwrap_or_default(),
                period: last.period,
                range_ms: last.range_ms.map_or(0..0, |(from, to)| from..to),
                choice: choice.clone(),
                is_outdated: reading.content == TileContent::Later,
                comparison: Comparison::of(&reading),
                colours: self.colours.of_lines(&tile, &reading.content),
                reading,
            };
            match self.of(&tile) {
                Some(known) if shown.is_outdated => {
                    shown = ShownTile { is_outdated: true, ..known }
                }
                Some(known) if shown.is_pending() => shown.keep_comparison(known),
                _ => {}
            }
            all.push((tile, shown));
        }
        self.all = all;
        self.last = last;
        self.problem = None;
    }
}

impl ShownTile {
    pub(super) fn is_pending(&self) -> bool {
        self.reading.comparison == Some(TileComparison::Pending)
    }

    /// Takes over the comparison and the curves of an earlier reading, unless that was about other rows.
    fn keep_comparison(&mut self, known: Self) {
        if (&known.choice, known.period) != (&self.choice, self.period) {
            return;
        }
        self.comparison = known.comparison;
        if let TileContent::Number { line, before, .. } = &mut self.reading.content
            && let TileContent::Number { line: known_line, before: known_before, .. } =
                known.reading.content
            && line.points.is_empty()
        {
            line.points = known_line.points;
            *before = known_before;
        }
    }
}

impl BoardState {
    /// Returns the time now, if a real clock dates the events.
    #[expect(clippy::cast_possible_truncation, reason = "milliseconds since 1970 fit")]
    pub(super) fn clock_ms(self) -> Option<i64> {
        self.store().is_server().then(|| js_sys::Date::now() as i64)
    }

    pub(super) fn range(self) -> BoardRange {
        let mut range = BoardRange::default();
        let own = self.board.with(|board| board.as_ref()?.period);
        range.period = own.or(self.outline.with(|outline| outline.as_ref()?.proposed.period));
        let choice = self.choice.get();
        range.span = choice.span().cloned();
        range.filters = choice.filters;
        if let Some(RangeChoice::Calendar { period, within_ms }) = choice.range {
            range.period = Some(period);
            range.within_ms = within_ms;
        }
        range.zone = self.zone().iana_name();
        // An event that is dated ahead must not move the past beyond the clock.
        let shown = self.store().session.with_untracked(|open| open.as_ref()?.time_ms);
        range.clock_ms = untrack(|| {
            self.clock_ms().filter(|now| self.store().is_following() || Some(*now) < shown)
        });
        range
    }

    pub(super) fn keep_reading(self) {
        let store = self.store();
        let place = Memo::new(move |_| {
            store.session.with(|open| {
                open.as_ref().map(|it| {
                    (it.generation, it.rewinds, it.position, it.is_remote, it.is_following)
                })
            })
        });
        let turn = StoredValue::new(SerialRequests::Free);
        react(move || {
            let _ = (place.get(), self.range());
            untrack(|| self.read(turn));
        });
        let tick = move || untrack(|| self.range().clock_ms.map_or((), |_| self.read(turn)));
        if let Ok(timer) = set_interval_with_handle(tick, CLOCK) {
            on_cleanup(move || timer.clear());
        }
        // The worker's engine follows the SELECTs of the last reading.
        on_cleanup(move || {
            let none = TileQuestion::Read { tiles: Vec::new(), range: BoardRange::default() };
            if !untrack(|| store.is_remote()) {
                store.ask_tiles(&none, Box::new(drop));
            }
        });
    }

    fn read(self, turn: StoredValue<SerialRequests>) {
        let store = self.store();
        let Some(board) = self.board.get().filter(|_| self.outline.with(Option::is_some)) else {
            return;
        };
        if turn.get_value() != SerialRequests::Free {
            return turn.set_value(SerialRequests::AskAgain);
        }
        turn.set_value(SerialRequests::Asked);
        let tiles: Vec<TileSpec> = board.tiles.iter().map(question_of).collect();
        let question = TileQuestion::Read { tiles: tiles.clone(), range: self.range() };
        let choice = self.choice.get();
        let begun = now_ms();
        let is_live = store.goes_on() && store.is_following();
        let is_remote = store.is_remote();
        let on_reply = move |response: TileAnswer| {
            let is_done = matches!(&response, TileAnswer::Reading(reading) if reading.is_complete);
            let pause = match &response {
                TileAnswer::Problem(_) => 2 * REMOTE,
                // The node computes each reading anew, and has other work.
                _ if is_remote && (is_live || !is_done) => {
                    REMOTE.mul_f64(((now_ms() - begun) / 250.0).max(1.0))
                }
                _ if is_live && is_done => LIVE,
                _ => Duration::ZERO,
            };
            self.contents.try_update(|contents| match response {
                TileAnswer::Reading(reading) => contents.take(tiles, &choice, reading),
                TileAnswer::Problem(problem) => contents.problem = Some(problem),
                _ => {}
            });
            let go_on = move || {
                if turn
                    .try_update_value(std::mem::take)
                    .is_some_and(|it| it == SerialRequests::AskAgain || !is_done)
                {
                    untrack(|| self.read(turn));
                }
            };
            if pause.is_zero() { go_on() } else { set_timeout(go_on, pause) }
        };
        store.ask_tiles(&question, Box::new(on_reply));
    }
}
