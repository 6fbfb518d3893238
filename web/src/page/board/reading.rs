//! Asks for the contents of the tiles, with one question under way at a time.
//!
//! While the playhead moves, only what is quick is computed. Large views are read when it rests.

use std::time::Duration;

use everview_protocol::board::{
    BoardAnswer, BoardQuery, Period, Question, Reading, Tile, TileContent,
};
use leptos::prelude::*;

use super::Desk;
use crate::dom::now_ms;
use crate::reactive::react;

/// The time after which the playhead counts as resting.
const REST_MS: f64 = 120.0;

/// The least time between two readings of a live log: by the worker, and by the node.
const LIVE: Duration = Duration::from_millis(200);
const REMOTE: Duration = Duration::from_secs(1);

/// The contents of the tiles.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Contents {
    /// Each content with what was asked for it.
    all: Vec<(Tile, TileReading)>,
    /// The time and the period of the last reading.
    pub(super) time_ms: Option<i64>,
    pub(super) period: Option<Period>,
    /// The reason why there is no newer one.
    pub(super) problem: Option<String>,
}

/// The content of a tile.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct TileReading {
    pub(super) shown: TileContent,
    pub(super) time_ms: Option<i64>,
    pub(super) period: Period,
    /// True if it is that of an earlier position.
    pub(super) is_outdated: bool,
}

/// Returns a tile without what only changes its look.
fn question_of(tile: &Tile) -> Tile {
    Tile { title: String::new(), unit: None, ..tile.clone() }
}

impl Contents {
    pub(super) fn of(&self, tile: &Tile) -> Option<TileReading> {
        let asked = question_of(tile);
        self.all.iter().find(|(known, _)| *known == asked).map(|(_, content)| content.clone())
    }

    fn take(&mut self, tiles: Vec<Tile>, reading: Reading, is_remote: bool, is_last: bool) {
        let Reading { time_ms, period, tiles: shown, .. } = reading;
        let content = |(tile, shown): (Tile, TileContent)| {
            let is_missing = match &shown {
                TileContent::Lines { lines, .. } => {
                    !is_remote && lines.iter().any(|line| line.points.is_empty())
                }
                // An old content would stay for good if no better reading follows.
                other => !is_last && *other == TileContent::Later,
            };
            let known = is_missing.then(|| self.of(&tile)).flatten();
            let known = known.map(|known| TileReading { is_outdated: true, ..known });
            (tile, known.unwrap_or(TileReading { shown, time_ms, period, is_outdated: false }))
        };
        let all = tiles.into_iter().zip(shown).map(content).collect();
        *self = Self { all, time_ms, period: Some(period), problem: None };
    }
}

/// Everything on which the contents depend.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Wanted {
    query: BoardQuery,
    /// The generation, the rewinds and the position.
    place: (u32, u32, u64),
    is_remote: bool,
}

#[derive(Debug, Clone, Default)]
struct Turns {
    is_busy: bool,
    answered: Option<Wanted>,
    is_complete: bool,
    /// The times from which on a thorough reading may begin: at rest, and in motion.
    at_rest_ms: f64,
    in_motion_ms: f64,
}

impl Desk {
    pub(super) fn keep_reading(self) {
        let (store, zone) = (self.store(), self.zone());
        let suited = Memo::new(move |_| {
            store.travel().moments.with(|moments| {
                let times = || moments.iter().map(|moment| moment.time_ms);
                Some(Period::of_span(times().max()? - times().min()?))
            })
        });
        let wanted = Memo::new(move |_| {
            let (place, is_remote, time) = store.session.with(|open| {
                open.as_ref()
                    .map(|it| ((it.generation, it.rewinds, it.position), it.is_remote, it.time_ms))
            })?;
            let query = self.board.with(|board| {
                board.as_ref().map(|board| BoardQuery {
                    tiles: board.tiles.iter().map(question_of).collect(),
                    period: self.period.get().or(board.period).or(suited.get()),
                    ahead_minutes: i16::try_from(zone.ahead(time.unwrap_or_default()) / 60_000)
                        .unwrap_or_default(),
                    is_thorough: false,
                })
            })?;
            Some(Wanted { query, place, is_remote })
        });
        let turns = StoredValue::new(Turns::default());
        react(move || {
            wanted.with(|_| ());
            untrack(|| self.read(wanted, turns));
        });
    }

    fn read(self, wanted: Memo<Option<Wanted>>, turns: StoredValue<Turns>) {
        let Some(last) = turns.try_get_value().filter(|turns| !turns.is_busy) else { return };
        let Some(asked) = wanted.get_untracked() else { return };
        let again = move |pause: Duration| {
            let go_on = move || {
                turns.try_update_value(|turns| turns.is_busy = false);
                untrack(|| self.read(wanted, turns));
            };
            if pause.is_zero() { go_on() } else { set_timeout(go_on, pause) }
        };
        let (is_same, begun) = (last.answered.as_ref() == Some(&asked), now_ms());
        if is_same && last.is_complete {
            return;
        }
        turns.update_value(|turns| turns.is_busy = true);
        if is_same && begun < last.at_rest_ms {
            return again(Duration::from_millis(16));
        }
        let is_live = self.store().goes_on() && self.store().is_following();
        let moves = is_live || self.store().is_playing.get_untracked();
        let is_thorough = is_same || moves && last.answered.is_some() && last.in_motion_ms < begun;
        let question = Question::Read(BoardQuery { is_thorough, ..asked.query.clone() });
        let answer = move |answer| {
            let Some(mut next) = turns.try_get_value() else { return };
            let (now, is_remote) = (now_ms(), asked.is_remote);
            let spent = if is_thorough { now - begun } else { 0.0 };
            next.at_rest_ms = now + REST_MS.max(2.0 * spent);
            if is_thorough {
                next.in_motion_ms =
                    now + (10.0 * spent).max(if is_remote { 5_000.0 } else { 500.0 });
            }
            if let BoardAnswer::Reading(reading) = answer {
                // The node keeps nothing between two readings, so a further one would lack the same.
                next.is_complete = reading.is_complete || is_remote && is_thorough;
                let tiles = asked.query.tiles.clone();
                self.contents.update(|it| it.take(tiles, reading, is_remote, next.is_complete));
            } else if let BoardAnswer::Problem(problem) = answer {
                (next.is_complete, next.at_rest_ms) = (false, now + 2_000.0);
                self.contents.update(|contents| {
                    contents.problem = Some(problem);
                    contents.all.iter_mut().for_each(|(_, content)| content.is_outdated = true);
                });
            }
            let is_first = next.answered.replace(asked).is_none();
            turns.set_value(next);
            again(if is_first || !is_live {
                Duration::ZERO
            } else if is_remote {
                REMOTE
            } else {
                LIVE
            });
        };
        self.store().ask_board(question, Box::new(answer));
    }
}
