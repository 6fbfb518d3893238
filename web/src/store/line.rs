//! The part of the log that the time bar shows.

use everview_protocol::session::{Reply, Request};
use leptos::prelude::*;

use super::{SerialRequests, Store};
use crate::model::axis::{Axis, AxisKind};
use crate::model::line::{LogRange, TimeScale, ViewportChange};
use crate::reactive::react;

/// The stretches of the shown part. The times of events are loaded again when one changes.
const COARSE: u64 = 250;

impl Store {
    /// Returns the axis of the whole log.
    pub(crate) fn axis(self) -> Axis {
        let ends = (self.base(), self.head());
        match self.route.with(|route| route.axis) {
            AxisKind::Clock => self.travel().moments.with(|moments| Axis::of_times(moments, ends)),
            AxisKind::Position | AxisKind::Gap => Axis::even(ends),
        }
    }

    /// Returns the line of the time bar.
    pub(crate) fn line(self) -> TimeScale {
        TimeScale::new(self.axis(), self.travel().shown.get())
    }

    /// Shows another part of the log.
    pub(crate) fn change_viewport(self, change: ViewportChange) {
        self.show(untrack(|| self.line()).range_after(change));
    }

    /// Zooms by a factor, around the playhead if it is on the line.
    pub(crate) fn zoom(self, times: f64) {
        let at = self.playhead.get_untracked();
        let line = untrack(|| self.line());
        let at = if line.shows(at) { line.percent(at) / 100.0 } else { 0.5 };
        self.show(line.range_after(ViewportChange::Zoom { at, times }));
    }

    fn show(self, shown: Option<LogRange>) {
        self.travel().shown.set(shown);
        self.route.update(|route| route.zoom = shown.map(LogRange::rounded));
    }

    /// Shows the part that a newly opened route names.
    pub(super) fn keep_zoom(self) {
        let zoom = Memo::new(move |_| self.route.with(|route| route.zoom));
        react(move || {
            let zoom = zoom.get();
            if self.travel().shown.get_untracked().map(LogRange::rounded) != zoom {
                self.travel().shown.set(zoom.map(LogRange::from));
            }
        });
    }

    /// Keeps the times of events up to date, in more detail for the shown part.
    pub(super) fn keep_moments(self) {
        let history = self.history();
        // They are loaded again only when one of the stretches between them has changed.
        let coarse = Memo::new(move |_| {
            let zoom = self.travel().shown.get().map(LogRange::rounded);
            let (from, to) = zoom.unwrap_or((0, self.head()));
            let stretch = ((to - from) / COARSE).max(1);
            (history.get(), zoom.is_some(), stretch, from / stretch, to / stretch)
        });
        let turn = StoredValue::new(SerialRequests::Free);
        let want = move || {
            let closer = self.travel().shown.get_untracked().map(LogRange::rounded);
            let on_reply = move |reply| {
                if let Reply::Moments(moments) = reply {
                    self.travel().moments.set(moments);
                }
            };
            (Request::Moments { closer }, on_reply)
        };
        react(move || {
            let _ = coarse.get();
            self.ask_serially(turn, want);
        });
    }

    /// Keeps the playhead on the line when it moves off, or when the user moves it. If the user
    /// looks elsewhere while it moves by itself, the line stays.
    pub(super) fn keep_in_sight(self) {
        let last = StoredValue::new(0);
        let playhead = Memo::new(move |_| self.playhead.get());
        react(move || {
            let at = playhead.get();
            let before = last.get_value();
            last.set_value(at);
            let line = untrack(|| self.line());
            let goes_by_itself = self.is_playing.get_untracked() || untrack(|| self.is_following());
            if !line.is_whole() && !line.shows(at) && (line.shows(before) || !goes_by_itself) {
                self.show(line.revealing(at));
            }
        });
    }
}
