//! Answers the requests of the replay screen.

use std::collections::BTreeSet;

use everview_core::{Engine, Log, Position};
use everview_protocol::inquiry::changes::changes;
use everview_protocol::session::{Reply, StreamList};

use super::Session;
use crate::worker::find::STRETCH;
use crate::worker::list::contains;

/// The maximum number of streams that are listed.
const MAX_STREAMS: usize = 60;

/// The number of latest events by which the streams are ordered.
const RECENT_EVENTS: u64 = 5_000;

impl Session {
    pub(super) fn streams(&self, text: &str) -> Option<StreamList> {
        let chosen = self.list.rest().0.stream.as_deref();
        self.absence().is_none().then(|| streams(self.fork_set.engine().log(), text.trim(), chosen))
    }

    pub(super) fn changed_row(&mut self, view: &str) -> Option<u64> {
        if self.mode.remote().is_some() {
            return None;
        }
        changed_row(self.fork_set.engine_mut(), view)
    }

    /// Replies with what the current event did. If the tab lacks the log, the node is asked first.
    pub(super) fn reply_with_changes(&mut self, id: u32) {
        match self.current_event() {
            Some(position) if self.mode.remote().is_some() => self.ask_for_changes(id, position),
            position => {
                let found = position.and_then(|at| changes(self.fork_set.engine_mut(), at));
                self.reply(id, Reply::Changes(Ok(found.map(Box::new))));
            }
        }
    }
}

/// Lists the streams with the latest events or, with a text, the first ones whose names have it.
fn streams(log: &Log, text: &str, chosen: Option<&str>) -> StreamList {
    let lower = text.to_lowercase();
    let matching = || {
        log.streams().filter(|(name, count)| 0 < *count && contains(name, &lower)).map(|it| it.0)
    };
    let head = log.head().get();
    let recent = (head.saturating_sub(RECENT_EVENTS)..=head).rev();
    let recent =
        recent.filter(|_| text.is_empty()).filter_map(|at| log.stream_at(Position::new(at)));
    let exact = Some(text).filter(|text| !text.is_empty() && 0 < log.version(text));
    let mut seen = BTreeSet::new();
    let names = exact.into_iter().chain(recent).chain(matching()).filter(|name| seen.insert(*name));
    let mut names: Vec<&str> = names.take(MAX_STREAMS).collect();
    if let Some(chosen) = chosen.filter(|chosen| !names.contains(chosen)) {
        names.insert(0, chosen);
    }
    let listed = names.iter().filter(|name| 0 < log.version(name) && contains(name, &lower));
    let rest = matching().count().saturating_sub(listed.count()) as u64;
    StreamList {
        streams: names.iter().map(|name| ((*name).to_owned(), log.version(name))).collect(),
        rest,
    }
}

/// Returns the index of a row that one of the latest events has changed. A derived view has none: its
/// own order puts what matters at the top.
fn changed_row(engine: &mut Engine, view: &str) -> Option<u64> {
    let now = engine.position();
    let diff = |engine: &mut Engine, events: u64| {
        let diff = engine.diff(view, Position::new(now.get().saturating_sub(events)), now).ok()?;
        diff.deltas.into_iter().rfind(|delta| delta.after.is_some()).map(|delta| delta.key)
    };
    let key = [1, 16, 256, STRETCH].into_iter().find_map(|events| diff(engine, events))?;
    let view = engine.view(view).filter(|view| !view.is_derived())?;
    let (mut first, mut end) = (0, view.len());
    while first < end {
        let middle = first.midpoint(end);
        if view.keyed(middle, 1).next()?.0 < key {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    Some(first as u64)
}
