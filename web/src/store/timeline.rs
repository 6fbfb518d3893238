//! Moving the playhead.

use std::time::Duration;

use everview_protocol::session::{Pace, Reply, Request};
use leptos::leptos_dom::helpers::IntervalHandle;
use leptos::prelude::*;

use super::Store;
use crate::dom::{focus_later, now_ms};
use crate::model::playback::fitting_pace;
use crate::model::route::{Mark, Page};

/// The time between two movements of a playing playhead: about one frame.
const TICK: Duration = Duration::from_millis(16);

const SECOND_MS: i64 = 1_000;

impl Store {
    /// Moves the playhead. Of the positions that come faster than the worker answers, only the last
    /// is sent.
    pub(crate) fn seek(self, position: u64) {
        let head = self.session.with_untracked(|session| session.as_ref().map(|open| open.head));
        let position = head.map_or(position, |head| position.min(head));
        self.playhead.set(position);
        self.note_playhead(position, false);
        let now = self.seeks.try_update_value(|seeks| seeks.queue.want(position)).flatten();
        self.send_seek(now);
    }

    /// Moves the playhead to another place. The browser's Back returns to where it was.
    pub(crate) fn jump(self, position: u64) {
        self.note_jump();
        self.seek(position);
    }

    fn send_seek(self, position: Option<u64>) {
        let Some(position) = position else { return };
        self.ask(Request::Seek { position }, move |_| {
            let next = self.seeks.try_update_value(|seeks| seeks.queue.done()).flatten();
            if next.is_none() {
                self.show_playhead();
            }
            self.send_seek(next);
        });
    }

    fn forget_preference(self) -> Option<u64> {
        self.seeks.try_update_value(|seeks| seeks.queue.forget()).flatten()
    }

    /// Shows the position of the worker's playhead, since no seek is under way.
    pub(super) fn show_playhead(self) {
        let stands = self.session.with_untracked(|session| {
            session.as_ref().map(|session| (session.position, session.is_following))
        });
        if let Some((position, is_following)) = stands {
            self.playhead.set(position);
            self.note_playhead(position, is_following);
        }
    }

    /// Sets a mark at the playhead, or removes it from there.
    pub(crate) fn mark(self, mark: Mark) {
        let position = self.playhead.get_untracked();
        self.note_jump();
        self.route.update(|route| route.marks.toggle(mark, position));
    }

    /// Shows what differs between the marks, or the rows again.
    pub(crate) fn toggle_diff(self) {
        self.route.update(|route| {
            if matches!(route.page, Page::View(_)) {
                route.is_diff = !route.is_diff;
            }
        });
    }

    /// Keeps the playhead at the head.
    pub(crate) fn follow(self) {
        self.is_playing.set(false);
        // A seek that waits for its turn would undo this.
        self.forget_preference();
        self.send(Request::Follow);
    }

    /// Moves to the next or previous event that passes the filter.
    pub(crate) fn step(self, forward: bool) {
        self.move_by(Request::Step { forward });
    }

    /// Moves by a second of recorded time.
    pub(crate) fn step_second(self, is_forward: bool) {
        let milliseconds = if is_forward { SECOND_MS } else { -SECOND_MS };
        self.move_by(Request::StepTime { milliseconds });
    }

    fn move_by(self, request: Request) {
        self.is_playing.set(false);
        // The worker steps from its own position, so a seek that waits for its turn is sent first.
        if let Some(position) = self.forget_preference() {
            self.send(Request::Seek { position });
        }
        self.send(request);
    }

    /// Explains the value of the selected cell.
    pub(crate) fn show_why(self) {
        let is_chosen = self.route.with_untracked(|route| {
            matches!(route.page, Page::View(_)) && route.selected.is_some()
        });
        if !is_chosen {
            return self.say("Choose a cell of a view: w explains its value.".into());
        }
        self.route.update(|route| (route.is_explained, route.event) = (true, None));
        focus_later("drawer");
    }

    /// Closes the drawer of the event or, if there is none, that of the row.
    pub(crate) fn close(self) {
        self.route.update(|route| {
            if route.event.take().is_none() {
                route.is_explained = false;
            }
        });
    }

    /// Goes to the last event. If the playhead is there already, follows the head.
    pub(crate) fn to_end(self) {
        if self.playhead.get_untracked() == self.head_now() {
            self.follow();
        } else {
            self.seek(self.head_now());
        }
    }

    /// Plays from the playhead, or from the start if it is at the end; or pauses.
    pub(crate) fn toggle_playing(self) {
        let starts = !self.is_playing.get_untracked();
        let at = self.playhead.get_untracked();
        if let Some((from, to)) = self.looped().filter(|_| starts)
            && !(from..to).contains(&at)
        {
            self.seek(from);
        } else if let Some(events) = untrack(|| self.filtered_events()).filter(|_| starts) {
            if self.travel().row.get_untracked().is_none_or(|row| events <= row + 1) {
                return self.with_position(0, move |first| {
                    self.seek(first);
                    self.is_playing.set(true);
                });
            }
        } else if starts && at == self.head_now() {
            self.seek(0);
        }
        self.is_playing.set(starts);
    }

    /// Returns the pace that the user chose, or else the one that suits a replay from a position.
    pub(crate) fn pace_from(self, start: u64) -> Pace {
        self.travel().pace.get_untracked().unwrap_or_else(|| {
            let rest = || self.head_now().saturating_sub(start.max(untrack(|| self.base())));
            let looped = self.looped().map(|(from, to)| to - from);
            fitting_pace(untrack(|| self.filtered_events()).or(looped).unwrap_or_else(rest))
        })
    }

    pub(super) fn head_now(self) -> u64 {
        self.session.with_untracked(|session| session.as_ref().map_or(0, |session| session.head))
    }

    /// Moves the playhead while the log plays.
    pub(super) fn keep_playing(self) {
        Effect::new(move |running: Option<Option<IntervalHandle>>| {
            if let Some(handle) = running.flatten() {
                handle.clear();
            }
            if !self.is_playing.get() {
                return None;
            }
            self.travel().outcome.set(None);
            let last = StoredValue::new(now_ms());
            let is_asked = StoredValue::new(false);
            let start = self.playhead.get_untracked();
            let tick = move || {
                if is_asked.get_value() {
                    return;
                }
                is_asked.set_value(true);
                let now = now_ms();
                let elapsed_ms = whole_ms(now - last.get_value());
                last.set_value(now);
                let at = self.playhead.get_untracked();
                let limit = self.play_limit();
                let request = Request::Play { elapsed_ms, pace: self.pace_from(start), limit };
                self.ask(request, move |reply| {
                    is_asked.try_set_value(false);
                    match reply {
                        Reply::Place(Some(position)) => self.played(at, position),
                        _ => self.played_list(),
                    }
                });
            };
            set_interval_with_handle(tick, TICK).ok()
        });
    }

    /// Stops or repeats after the last event that passes the filter.
    fn played_list(self) {
        match self.looped().filter(|(begin, _)| *begin < self.playhead.get_untracked()) {
            Some((begin, _)) if self.is_playing.get_untracked() => self.seek(begin),
            _ => self.is_playing.set(false),
        }
    }

    /// Stops, repeats or follows the head after the worker has played to a position.
    fn played(self, from: u64, to: u64) {
        if !self.is_playing.get_untracked() {
            return;
        }
        let stop = (from < to).then(|| self.stops_at(to)).flatten();
        if let Some(words) = stop {
            self.is_playing.set(false);
            self.say(words);
        } else if let Some((begin, _)) = self.looped().filter(|(_, end)| from < *end && *end <= to)
        {
            self.seek(begin);
        } else if self.head_now() <= to {
            self.follow();
        }
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the time between two ticks fits many times over, and clocks of pages do not go back"
)]
fn whole_ms(milliseconds: f64) -> u32 {
    milliseconds.round() as u32
}
