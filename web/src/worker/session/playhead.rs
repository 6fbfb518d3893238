//! Moving the playhead.

use everview_core::Position;
use everview_protocol::session::{Pace, Reply};

use super::Session;
use crate::worker::list::{EventList, later};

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
        let engine = self.fork_set.engine();
        let every = EventList::default();
        let list = if is_filtered { &self.list } else { &every };
        let place = list.step(engine.log(), engine.position().get(), is_forward);
        self.go_to(place)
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
    pub(super) fn play(&mut self, elapsed_ms: u32, pace: Pace, limit: Option<u64>) -> Reply {
        let log = self.fork_set.engine().log();
        let at = self.fork_set.engine().position().get();
        let time = |position| log.time(Position::new(position));
        let gap = |position: u64| {
            // Before the first event there is nothing to wait for.
            if position <= 1 {
                return Some(0);
            }
            Some(time(position)?.millis_since(time(position - 1)?))
        };
        let events = self.playback.advance(elapsed_ms, at, pace, gap);
        let end = limit.map_or(log.head().get(), |limit| limit.min(log.head().get()).max(at));
        let position = (at + events).min(end);
        if at < position {
            self.fork_set.engine_mut().seek(Position::new(position));
        }
        self.set_following(false);
        Reply::Place(Some(position))
    }

    /// Sets if the head of the log itself is followed. Nothing is added to a fork, so it has no
    /// head to follow.
    fn set_following(&mut self, is_following: bool) {
        if self.fork_set.current().is_none() {
            self.is_following = is_following;
        }
    }

    pub(super) fn is_at_head(&self) -> bool {
        let engine = self.fork_set.engine();
        engine.position() == engine.head()
    }
}
