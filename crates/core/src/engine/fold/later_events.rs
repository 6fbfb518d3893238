//! Events that a later release of the application has written, and that this one cannot read.
//!
//! Only the program can tell them, so it names their positions. Each view that would read such an event
//! quarantines it, and assumes that any of its clauses may apply. So only the rows that the event may touch are
//! stale, and nothing waits behind it.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::FoldRefusals;
use crate::engine::{Engine, ViewSet, ViewState};
use crate::projection::KindOf;
use crate::upcast::unversioned;
use crate::{Log, Position, ProjectError};

/// A projector does not list its types, so it is asked about each version up to this one.
const MAX_VERSION: u64 = 32;

/// A type that only the clauses for any type read.
const UNNAMED_TYPE: &str = "\0";

impl Engine {
    /// Sets the positions of these events, in ascending order, and folds the log again from the first difference.
    /// A position is forgotten when its event is removed.
    #[doc(hidden)]
    pub fn set_later_events(&mut self, mut positions: Vec<Position>) {
        positions.retain(|position| self.log.base() < *position && *position <= self.log.head());
        let known = &self.log.later_events;
        let equal = known.iter().zip(&positions).take_while(|(one, other)| one == other).count();
        let differing = known.get(equal).into_iter().chain(positions.get(equal));
        let Some(first) = differing.min().copied() else { return };
        let playhead = self.position();
        if self.rewind_views(first.previous()) {
            self.log.later_events = positions;
            self.seek(playhead);
        }
    }

    /// Returns the positions that [`Engine::set_later_events`] has set.
    #[doc(hidden)]
    pub fn later_events(&self) -> &[Position] {
        &self.log.later_events
    }

    /// Returns the views that lack such an event, also through the views that they read.
    #[doc(hidden)]
    pub fn views_behind_later_events(&self) -> Vec<&str> {
        let lacks_one =
            |view: &ViewState| self.log.later_events.iter().any(|it| view.quarantine.has(*it));
        let lacking: Vec<bool> = self.views.all.iter().map(lacks_one).collect();
        let is_behind = |name: &&str| {
            let is_read = self.views.dependencies_of(&[name]);
            is_read.iter().zip(&lacking).any(|(is_read, lacks)| *is_read && *lacks)
        };
        self.views().map(crate::View::name).filter(is_behind).collect()
    }

    /// Returns true if a view or an upcaster names a type of event. Clauses for any type do not count.
    #[doc(hidden)]
    pub fn names_type(&self, event_type: &str) -> bool {
        self.views.names_type(event_type)
    }

    /// Returns the types in the log whose version is above all that are named or `declared`: `Paid.v2` if only
    /// `Paid` is.
    #[doc(hidden)]
    pub fn later_versions(&self, declared: &[String]) -> Vec<&str> {
        let is_known = |name: &String| declared.contains(name) || self.names_type(name);
        let is_later = |event_type: &&str| {
            let Some(number) = number_of(event_type) else { return false };
            // A type without a number counts as the first version.
            let known = versions(unversioned(event_type)).filter(is_known);
            let latest = known.map(|it| number_of(&it).unwrap_or(1)).max();
            latest.is_some_and(|latest| latest < number) && !is_known(&String::from(*event_type))
        };
        let types = self.log.types().filter(|(_, count)| 0 < *count);
        types.map(|(event_type, _)| event_type).filter(is_later).collect()
    }
}

impl ViewSet {
    fn names_type(&self, event_type: &str) -> bool {
        let names = |view: &ViewState| view.clauses(event_type) != view.clauses(UNNAMED_TYPE);
        self.upcasters.concern(event_type) || self.all.iter().any(names)
    }

    /// Hides the later releases' events in the batch from all views, and adds a refusal for each view that reads one.
    #[inline(never)]
    pub(super) fn withhold_later_events(
        &mut self,
        log: &Log,
        after: Position,
        last: Position,
        refused: &mut FoldRefusals,
    ) {
        let all = &log.later_events;
        let first = all.partition_point(|position| *position <= after);
        let positions = &all[first..all.partition_point(|position| *position <= last)];
        refused.retain(|(position, ..)| positions.binary_search(position).is_err());
        let mut readers: Option<(u32, Vec<usize>)> = None;
        for &position in positions {
            // The event stays in the batch, since it moves the clock by which rows are retained.
            if let Ok(at) = self.batch.events.binary_search_by_key(&position, |it| it.position) {
                self.batch.events[at].kind = KindOf::NONE.number;
            }
            let Some(code) = log.type_code(position) else { continue };
            readers.take_if(|(known, _)| *known != code);
            let (_, views) =
                readers.get_or_insert_with(|| (code, self.readers_of(log.type_name(code))));
            refused.extend(views.iter().map(|view| (position, *view, ProjectError::LaterRelease)));
        }
    }

    /// Returns the views that read a type, after upcasting too. For a type that none names, any version counts.
    fn readers_of(&self, event_type: &str) -> Vec<usize> {
        let mut types = Vec::from([String::from(event_type)]);
        if !self.names_type(event_type) {
            types.extend(versions(unversioned(event_type)));
        }
        let reads = |view: &ViewState, name: &str| {
            let mut ends = self.upcasters.ends(name).into_iter().chain([name]);
            ends.any(|end| view.clauses(end).is_some())
        };
        let is_reader = |at: &usize| types.iter().any(|name| reads(&self.all[*at], name));
        (0..self.all.len()).filter(is_reader).collect()
    }
}

/// Returns a type without a version, and with each.
fn versions(name: &str) -> impl Iterator<Item = String> {
    let all = (1..=MAX_VERSION).map(move |number| format!("{name}.v{number}"));
    [String::from(name)].into_iter().chain(all)
}

fn number_of(version: &str) -> Option<u64> {
    version[unversioned(version).len()..].strip_prefix(".v")?.parse().ok()
}
