//! Moving the playhead.

use everview_core::Position;
use everview_protocol::session::{Pace, Reply};

use super::Session;
use crate::model::playback::Playback;
use crate::worker::list::{Ends, EventList, later};

/// The position before the first event of a log, in the tab or on a node, and that of its last one.
struct LogEnds(Position, Position);

impl Ends for LogEnds {
    fn base(&self) -> Position {
        self.0
    }

    fn head(&self) -> Position {
        self.1
    }
}

/// A moment of playing.
#[derive(Clone, Copy)]
pub(super) struct PlayTick {
    pub(super) elapsed_ms: u32,
    pub(super) pace: Pace,
    /// The position at which playing stops.
    pub(super) limit: Option<u64>,
}

impl PlayTick {
    /// Returns the position to which the events of a list are played from `at`, or nothing once a
    /// filter has no further event. `time` returns the milliseconds of the event at a position.
    pub(super) fn advance(
        self,
        playback: &mut Playback,
        (list, log): (&EventList, &impl Ends),
        at: u64,
        time: impl Fn(u64) -> Option<i64>,
    ) -> Option<u64> {
        let search = list.state(log);
        let played = list.place(log, at).map_or(0, |row| row + 1);
        if search.is_filtered && played == search.found && !list.is_busy(log) {
            return None;
        }
        let position = |number: u64| list.positions(log, number.checked_sub(1)?, 1).pop();
        let gap = |number: u64| match number {
            // Before the first event there is nothing to wait for.
            ..=1 => Some(0),
            _ => Some(time(position(number)?)?.saturating_sub(time(position(number - 1)?)?)),
        };
        let due = playback.advance(self.elapsed_ms, played, self.pace, gap);
        let next = position((played + due).min(search.found)).unwrap_or(at);
        Some(next.min(self.limit.unwrap_or(next)).max(at))
    }
}

impl Session {
    pub(super) fn seek(&mut self, position: u64) -> Reply {
        self.fork_set.engine_mut().seek(Position::new(position));
        // A file does not grow, so at its end the playhead always stays at the head.
        self.set_following(!self.source.goes_on() && self.is_at_head());
        Reply::Done
    }

    /// Moves to the head, and keeps the playhead there.
    pub(super) fn follow(&mut self) -> Reply {
        let engine = self.fork_set.engine_mut();
        engine.seek(engine.head());
        self.set_following(true);
        Reply::Done
    }

    /// Moves to the next or previous event that passes the filter.
    pub(super) fn step(&mut self, is_forward: bool, is_filtered: bool) -> Reply {
        let place = self.stepped(is_forward, is_filtered);
        self.go_to(place)
    }

    /// Returns the position to which a step leads.
    pub(super) fn stepped(&self, is_forward: bool, is_filtered: bool) -> Option<u64> {
        let (at, ends) = self.place_in_log();
        if !is_filtered {
            return EventList::default().step(&ends, at, is_forward);
        }
        // The playhead may be after the current event, and a step back must still leave that.
        self.list.step(&ends, self.current_event().unwrap_or(at), is_forward)
    }

    /// Returns the position of the last event of the list at or before the playhead.
    pub(super) fn current_event(&self) -> Option<u64> {
        let (at, ends) = self.place_in_log();
        self.listed_position(self.list.place(&ends, at)?)
    }

    /// Returns the position of the event at an index of the list.
    pub(super) fn listed_position(&self, row: u64) -> Option<u64> {
        self.list.positions(&self.place_in_log().1, row, 1).pop()
    }

    /// Returns the position from which the playhead moves on, and the ends of the log.
    fn place_in_log(&self) -> (u64, LogEnds) {
        let engine = self.fork_set.engine();
        match self.mode.remote() {
            Some(remote) => (remote.origin(), LogEnds(Position::START, remote.end())),
            None => (engine.position().get(), LogEnds(engine.log().earliest(), engine.head())),
        }
    }

    /// Moves by recorded time.
    pub(super) fn step_time(&mut self, milliseconds: i64) -> Reply {
        let engine = self.fork_set.engine();
        let place = later(engine.log(), engine.position(), milliseconds);
        self.go_to(place)
    }

    fn go_to(&mut self, place: Option<u64>) -> Reply {
        if let Some(position) = place {
            self.seek(position);
        }
        Reply::Place(place)
    }

    /// Moves by the events that are due after some time, up to a limit.
    pub(super) fn play(&mut self, tick: PlayTick) -> Reply {
        let engine = self.fork_set.engine();
        let (log, at) = (engine.log(), engine.position().get());
        let time = |position| Some(log.time(Position::new(position))?.millis());
        let place = tick.advance(&mut self.playback, (&self.list, log), at, time);
        if let Some(position) = place.filter(|position| at < *position) {
            self.fork_set.engine_mut().seek(Position::new(position));
        }
        self.set_following(false);
        Reply::Place(place)
    }

    /// Sets if the head of the log itself is followed. Nothing is added to a fork, so it has no
    /// head to follow.
    fn set_following(&mut self, is_following: bool) {
        if self.fork_set.current().is_none() {
            self.is_following = is_following;
            self.share_playhead();
        }
    }

    pub(super) fn is_at_head(&self) -> bool {
        let engine = self.fork_set.engine();
        engine.position() == engine.head()
    }
}
