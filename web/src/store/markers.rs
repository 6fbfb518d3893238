//! The bookmarks, and the breakpoints with the positions at which they stop.

use everview_protocol::session::{FailoverState, OnsetQuery, Reply, Request};
use leptos::prelude::*;

use super::Store;
use crate::dom::focus_later;
use crate::model::breakpoint::BreakpointScan;
use crate::model::format::position;
use crate::model::marker::{Marker, MarkerKind, beside, markers};
use crate::model::route::{Bookmark, Breakpoint, Page};
use crate::reactive::react;

/// Something at which playing can stop.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PlaybackStop {
    /// The positions at which a condition becomes true.
    Breakpoint(Breakpoint),
    /// The events that views refused, if the user wants that.
    Refusal,
    /// The conflicts between regions, if the user wants that.
    Conflict,
}

/// Something at which playing can stop, with the positions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WatchedStop {
    pub(crate) stop: PlaybackStop,
    /// The positions that were found so far.
    pub(crate) scan: BreakpointScan,
    /// The version of the log: the session's generation, and the number of rewinds.
    epoch: (u32, u32),
    is_asked: bool,
}

impl Store {
    /// Sets a bookmark at the playhead, or removes it from there.
    pub(crate) fn toggle_bookmark(self) {
        let at = self.playhead.get_untracked();
        let is_set = self
            .route
            .with_untracked(|route| route.bookmarks.iter().any(|known| known.position == at));
        let words = if is_set {
            self.remove_bookmark(at);
            "Bookmark removed from"
        } else {
            self.keep_bookmark(Bookmark { position: at, name: String::new() });
            "Bookmark set at"
        };
        self.say(format!("{words} {}.", position(at)));
    }

    /// Opens the form for a breakpoint, with a condition that holds for the selected cell.
    pub(crate) fn begin_breakpoint(self) {
        if !self.route.with_untracked(|route| matches!(route.page, Page::View(_))) {
            return self.say("Open a view: a breakpoint is a condition over its rows.".into());
        }
        if let Some(condition) = self.travel().cell_condition.get_untracked() {
            self.travel().condition.set(condition);
        }
        self.travel().is_finder_open.set(true);
        focus_later("condition");
    }

    pub(crate) fn add_breakpoint(self, breakpoint: Breakpoint) {
        self.say(format!("Playing stops where this becomes true: {}.", words(&breakpoint)));
        self.route.update(|route| {
            if !route.breakpoints.contains(&breakpoint) {
                route.breakpoints.push(breakpoint);
            }
        });
    }

    /// Returns all markers, in order.
    pub(crate) fn markers(self) -> Vec<Marker> {
        // Faults are not drawn among the markers, so a new one need not redraw them.
        let faults = untrack(|| self.faults());
        self.travel().watched.with(|watched| {
            let hits = watched.iter().map(|known| (known.stop.kind(), &*known.scan.hits));
            let faults = faults.iter().map(|(at, _)| *at);
            self.route.with(|route| markers(route, hits, faults))
        })
    }

    /// Goes to the next or previous marker.
    pub(crate) fn to_marker(self, is_forward: bool) {
        let at = self.playhead.get_untracked();
        match beside(&untrack(|| self.markers()), at, is_forward) {
            Some(position) => {
                self.is_playing.set(false);
                self.jump(position);
            }
            None if is_forward => self.say("No marker after this position.".into()),
            None => self.say("No marker before this position.".into()),
        }
    }

    /// Returns the faults in the cluster, each with the last event that the client had then.
    fn faults(self) -> Vec<(u64, String)> {
        self.simulated().cluster.with(|cluster| {
            let Some(cluster) = cluster else { return Vec::new() };
            let done = cluster.chaos.faults().filter(|fault| !fault.mends);
            let done = done.map(|fault| (fault.position, fault.step.text.clone()));
            let lost = |failover: &FailoverState| {
                (failover.position, format!("{} is lost", failover.from))
            };
            done.chain(cluster.failovers.iter().map(lost)).collect()
        })
    }

    /// Returns the faults at which playing stops.
    fn faults_in_the_way(self) -> Vec<(u64, String)> {
        let stops = self.travel().stops_at_faults.is_on().get_untracked();
        if stops { untrack(|| self.faults()) } else { Vec::new() }
    }

    fn is_stopped_by(self, watched: &WatchedStop) -> bool {
        match watched.stop {
            PlaybackStop::Breakpoint(_) => true,
            PlaybackStop::Refusal => self.travel().stops_at_refusals.is_on().get_untracked(),
            PlaybackStop::Conflict => self.travel().stops_at_conflicts.is_on().get_untracked(),
        }
    }

    /// Returns the position that playing must not pass, if there is one.
    pub(super) fn play_limit(self) -> Option<u64> {
        let at = self.playhead.get_untracked();
        let head = self.head_now();
        let limits = |watched: &Vec<WatchedStop>| {
            let stopping = watched.iter().filter(|known| self.is_stopped_by(known));
            stopping.filter_map(|known| known.scan.limit(at, head)).min()
        };
        let fault = self.faults_in_the_way().into_iter().map(|(place, _)| place);
        let fault = fault.filter(|place| at < *place).min();
        let end = self.looped().map(|(_, end)| end).filter(|end| at < *end);
        self.travel().watched.with_untracked(limits).into_iter().chain(fault).chain(end).min()
    }

    /// Returns the reasons for stopping at a position, in words.
    pub(super) fn stops_at(self, at: u64) -> Option<String> {
        let mut stops = self.travel().watched.with_untracked(|watched| {
            let stopping =
                watched.iter().filter(|known| self.is_stopped_by(known) && known.scan.stops_at(at));
            stopping.map(|known| known.stop.words()).collect::<Vec<_>>()
        });
        let faults = self.faults_in_the_way().into_iter().filter(|(place, _)| *place == at);
        stops.extend(faults.map(|(_, words)| format!("⚡ {words}")));
        (!stops.is_empty()).then(|| format!("Stopped at {}: {}.", position(at), stops.join("; ")))
    }

    /// Searches for positions at which playing can stop, when there are new reasons or events.
    pub(super) fn keep_watching(self) {
        let version = Memo::new(move |_| {
            self.session.with(|session| {
                session.as_ref().map(|open| ((open.generation, open.rewinds), open.head))
            })
        });
        let breakpoints = Memo::new(move |_| self.route.with(|route| route.breakpoints.clone()));
        react(move || {
            let Some((epoch, _)) = version.get() else { return };
            let before = self.travel().watched.get_untracked();
            let watch = |stop: PlaybackStop| {
                let is_it = |known: &&WatchedStop| known.stop == stop && known.epoch == epoch;
                let fresh = WatchedStop {
                    stop: stop.clone(),
                    scan: BreakpointScan::default(),
                    epoch,
                    is_asked: false,
                };
                before.iter().find(is_it).cloned().unwrap_or(fresh)
            };
            let now: Vec<WatchedStop> = breakpoints
                .get()
                .into_iter()
                .map(PlaybackStop::Breakpoint)
                .chain([PlaybackStop::Refusal, PlaybackStop::Conflict])
                .map(watch)
                .collect();
            if now != before {
                self.travel().watched.set(now);
            }
            self.go_on_watching();
        });
    }

    /// Searches the next stretch for each reason that has no request under way.
    fn go_on_watching(self) {
        let head = self.head_now();
        for index in 0..self.travel().watched.with_untracked(Vec::len) {
            let due = self.travel().watched.with_untracked(|watched| {
                watched
                    .get(index)
                    .filter(|known| {
                        !known.is_asked && known.scan.problem.is_none() && known.scan.reached < head
                    })
                    .cloned()
            });
            if let Some(known) = due {
                self.watch_stretch(known);
            }
        }
    }

    fn watch_stretch(self, known: WatchedStop) {
        let WatchedStop { stop, scan, epoch, .. } = known;
        let after = scan.reached;
        let request = match stop.clone() {
            PlaybackStop::Breakpoint(Breakpoint { view, condition }) => {
                Request::Onsets(OnsetQuery { view, condition, after })
            }
            PlaybackStop::Refusal => Request::SetAside { after },
            PlaybackStop::Conflict => Request::Conflicts { after },
        };
        let found = move |watched: &mut Vec<WatchedStop>, change: &dyn Fn(&mut WatchedStop)| {
            let is_it = |known: &&mut WatchedStop| known.stop == stop && known.epoch == epoch;
            watched.iter_mut().find(is_it).is_some_and(|known| {
                change(known);
                true
            })
        };
        self.travel().watched.update_untracked(|watched| {
            found(watched, &|known| known.is_asked = true);
        });
        self.ask(request, move |reply| {
            self.travel().watched.update(|watched| {
                found(watched, &|known| {
                    known.is_asked = false;
                    match &reply {
                        Reply::Onsets(onsets) => drop(known.scan.take(after, onsets.clone())),
                        Reply::Impossible(reason) => known.scan.problem = Some(reason.clone()),
                        _ => {}
                    }
                });
            });
            self.go_on_watching();
        });
    }
}

impl PlaybackStop {
    fn kind(&self) -> MarkerKind {
        match self {
            Self::Breakpoint(_) => MarkerKind::Breakpoint,
            Self::Refusal => MarkerKind::Refusal,
            Self::Conflict => MarkerKind::Conflict,
        }
    }

    fn words(&self) -> String {
        match self {
            Self::Breakpoint(breakpoint) => words(breakpoint),
            Self::Refusal => "a view refused the event".into(),
            Self::Conflict => "≠ regions wrote without knowing of each other".into(),
        }
    }
}

/// Returns the text for a breakpoint.
pub(crate) fn words(breakpoint: &Breakpoint) -> String {
    format!("{}: {}", breakpoint.view, breakpoint.condition)
}
