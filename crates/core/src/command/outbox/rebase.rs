//! Puts the pending commands back behind the confirmed events.

use alloc::string::String;
use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::read_set::{RecordingStore, RowLookup, StreamSummary};
use super::{Outbox, Pending, PendingEntry};
use crate::command::store::UserStore;
use crate::{CommandBus, Digest, Engine, Outcome};

/// When the events of pending commands are folded.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Folding {
    Together,
    /// This tells which commands a view refuses.
    EachCommand,
}

impl PendingEntry {
    fn lookups(&self) -> &[RowLookup] {
        self.read_set.as_ref().map_or(&[], |read_set| &read_set.lookups)
    }
}

impl Outbox {
    /// Shows the pending commands again, and returns those that are confirmed. Their events are folded in one go,
    /// unless a decider has read rows that they can change, or a view refuses one.
    pub(super) fn rebase(&mut self, engine: &mut Engine, bus: &CommandBus) -> Vec<Pending> {
        let mut confirmed = self.show_again(engine, bus, Folding::Together);
        if self.hides_refused && engine.refusing_after(self.position, self.position).is_some() {
            engine.rewind(self.position);
            confirmed.extend(self.show_again(engine, bus, Folding::EachCommand));
        }
        confirmed
    }

    fn show_again(
        &mut self,
        engine: &mut Engine,
        bus: &CommandBus,
        folding: Folding,
    ) -> Vec<Pending> {
        let playhead = Some(engine.position()).filter(|it| *it < engine.head());
        let mut streams = HashMap::<String, StreamSummary, FixedState>::default();
        let mut confirmed = Vec::new();
        if self.entries.iter().any(|entry| !entry.lookups().is_empty()) {
            engine.seek(engine.head());
        }
        let mut unfolded_types = Vec::new();
        for mut entry in core::mem::take(&mut self.entries) {
            let name = &entry.pending.command.stream;
            let read = || StreamSummary::of(engine.log(), name, self.position);
            let stream = streams.entry(name.clone()).or_insert_with(read);
            if self.confirm(&mut entry.pending, stream, bus) {
                confirmed.push(entry.pending);
                continue;
            }
            let head = engine.head();
            if entry.lookups().iter().any(|lookup| lookup.depends_on(&unfolded_types, engine)) {
                engine.seek(head);
                unfolded_types.clear();
            }
            if let Some(outcome) = self.repeat(&entry, stream.digest, engine) {
                entry.pending.prediction = Ok(outcome);
            } else {
                self.decide_again(&mut entry, stream.digest, engine, bus);
            }
            if folding == Folding::EachCommand {
                engine.seek(engine.head());
                self.hide_if_refused(&mut entry, engine, head);
            }
            for event in entry.read_set.iter().flat_map(|read_set| &read_set.events) {
                if !unfolded_types.contains(&event.event_type) {
                    unfolded_types.push(event.event_type.clone());
                }
                if let Some(stream) = streams.get_mut(&event.subject) {
                    stream.add(&event.event_type, &event.data, self.user());
                }
            }
            if self.is_confirmed(&entry.pending) {
                confirmed.push(entry.pending);
            } else {
                self.entries.push(entry);
            }
        }
        engine.seek(playhead.unwrap_or(engine.head()));
        confirmed
    }

    /// Returns true if the log has the events of a command, and gives it their outcome.
    fn confirm(&self, pending: &mut Pending, stream: &mut StreamSummary, bus: &CommandBus) -> bool {
        if pending.until.is_some_and(|until| until <= self.position) {
            return true;
        }
        let key = [&self.key_prefix, pending.key()].concat();
        let Some((source, outcome)) = stream.outcomes.remove(&key) else { return false };
        let decider = bus.deciders.get(pending.command.command_type.as_str());
        let is_own = decider.is_some_and(|decider| decider.source() == source);
        if is_own {
            pending.prediction = Ok(outcome);
        }
        is_own
    }

    /// Appends the events of the last decision, unless its read set has changed.
    fn repeat(&self, entry: &PendingEntry, stream: Digest, engine: &mut Engine) -> Option<Outcome> {
        let read_set = entry.read_set.as_ref().filter(|read_set| read_set.stream == stream)?;
        let mut outcome = entry.pending.prediction.clone().ok()?;
        let head = engine.head();
        if !read_set.lookups.iter().all(|lookup| lookup.has_same_result(engine)) {
            return None;
        }
        if let Outcome::Accepted { positions, .. } = &mut outcome {
            let log = engine.log_mut();
            let appended: Result<_, _> = read_set
                .events
                .iter()
                .map(|it| log.append_by(log.epoch(), it, self.user()))
                .collect();
            // A new decision reports the error.
            *positions = appended.inspect_err(|_| engine.rewind(head)).ok()?;
        }
        Some(outcome)
    }

    fn decide_again(
        &self,
        PendingEntry { pending, read_set }: &mut PendingEntry,
        stream: Digest,
        engine: &mut Engine,
        bus: &CommandBus,
    ) {
        if read_set.as_ref().is_some_and(|read_set| !read_set.lookups.is_empty()) {
            engine.seek(engine.head());
        }
        let epoch = engine.log().epoch();
        UserStore::decide(engine, self.user(), |store| {
            let mut store = RecordingStore::new(store);
            pending.prediction = bus.decide_again(
                &mut store,
                epoch,
                pending.now,
                &pending.command,
                self.identity.as_slice(),
            );
            *read_set = pending.prediction.as_ref().ok().and_then(|it| store.finish(stream, it));
        });
    }
}
