//! Puts the pending commands back behind the confirmed events.

use alloc::vec::Vec;

use super::read_set::{ReadSet, RecordingStore, RowLookup};
use super::{Outbox, Pending, PendingEntry};
use crate::command::is_event_of;
use crate::command::store::UserStore;
use crate::{CommandBus, Engine, Log, Outcome};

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
        let mut confirmed = Vec::new();
        if self.entries.iter().any(|entry| !entry.lookups().is_empty()) {
            engine.seek(engine.head());
        }
        let mut unfolded_types = Vec::new();
        for mut entry in core::mem::take(&mut self.entries) {
            if self.confirm(&mut entry.pending, engine.log(), bus)
                || self.confirm_by_key(&mut entry, engine.log())
            {
                confirmed.push(entry.pending);
                continue;
            }
            let head = engine.head();
            if entry.lookups().iter().any(|lookup| lookup.depends_on(&unfolded_types, engine)) {
                engine.seek(head);
                unfolded_types.clear();
            }
            if let Some(outcome) = self.repeat(&entry, engine) {
                entry.pending.prediction = Ok(outcome);
            } else {
                self.decide_again(&mut entry, engine, bus);
            }
            if folding == Folding::EachCommand {
                engine.seek(engine.head());
                self.hide_if_refused(&mut entry, engine, head);
            }
            for event in entry.read_set.iter().flat_map(|read_set| &read_set.events) {
                if !unfolded_types.contains(&event.event_type) {
                    unfolded_types.push(event.event_type.clone());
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
    fn confirm(&self, pending: &mut Pending, log: &Log, bus: &CommandBus) -> bool {
        if pending.until.is_some_and(|until| until <= self.position) {
            return true;
        }
        let Some(decider) = bus.decider(&pending.command.command_type) else { return false };
        let key = [&self.key_prefix, pending.key()].concat();
        let mut events = log.stream_events_named(&pending.command.stream, &key);
        events.retain(|it| {
            it.position <= self.position
                && it.source == decider.source()
                && is_event_of(&key, &it.id)
        });
        let Some(version) = events.last().map(|event| event.version) else { return false };
        let positions = events.iter().map(|event| event.position).collect();
        pending.prediction = Ok(Outcome::Accepted { positions, version });
        true
    }

    /// Does the same if a backend's events stand where the predicted ones stood, with the command's key. Deciding it
    /// again would give its stream these events twice, and so spoil the cached state for the commands after it.
    fn confirm_by_key(
        &self,
        PendingEntry { pending, read_set }: &mut PendingEntry,
        log: &Log,
    ) -> bool {
        let Some(ReadSet { version, events: predicted, .. }) = read_set else { return false };
        let stream = &pending.command.stream;
        if log.version(stream) <= *version {
            return false;
        }
        let mut events = log.stream_page(stream, *version, predicted.len() + 1);
        events.retain(|it| {
            it.position <= self.position && it.command_key().as_deref() == Some(pending.key())
        });
        let last = events.last().filter(|_| events.len() == predicted.len());
        let Some(version) = last.map(|event| event.version) else { return false };
        let positions = events.iter().map(|event| event.position).collect();
        pending.prediction = Ok(Outcome::Accepted { positions, version });
        true
    }

    /// Appends the events of the last decision, unless its read set has changed.
    fn repeat(&self, entry: &PendingEntry, engine: &mut Engine) -> Option<Outcome> {
        let stream = &entry.pending.command.stream;
        let read_set =
            entry.read_set.as_ref().filter(|it| it.has_same_stream(engine.log(), stream))?;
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
        engine: &mut Engine,
        bus: &CommandBus,
    ) {
        if read_set.as_ref().is_some_and(|read_set| !read_set.lookups.is_empty()) {
            engine.seek(engine.head());
        }
        let epoch = engine.log().epoch();
        UserStore::decide(engine, self.user(), |store| {
            let mut store = RecordingStore::new(store, &pending.command.stream);
            pending.prediction = bus.decide_again(
                &mut store,
                epoch,
                pending.now,
                &pending.command,
                self.identity.as_slice(),
            );
            *read_set = pending.prediction.as_ref().ok().and_then(|it| store.finish(it));
        });
    }
}
