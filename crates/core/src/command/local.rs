//! Commands for an engine that has the only copy of its log.

use alloc::format;
use alloc::vec::Vec;

use super::store::UserStore;
use super::{CommandBus, DispatchError, Envelope, Outcome, Past};
use crate::{Breakage, Engine, Epoch, NewEvent, Timestamp};

impl CommandBus {
    /// Dispatches a command as a node does: its events name their sender, and must not break a
    /// [critical view](CommandBus::critical_views). The playhead moves to the head.
    ///
    /// # Errors
    ///
    /// Returns an error if the command could not be decided, or would break such a view.
    pub fn dispatch_checked(
        &mut self,
        engine: &mut Engine,
        epoch: Epoch,
        now: Timestamp,
        envelope: &Envelope,
    ) -> Result<Outcome, DispatchError> {
        engine.seek(engine.head());
        if let Some(Breakage { view, error, .. }) = self.breakage(engine, epoch, now, envelope) {
            let command_type = envelope.command.command_type.clone();
            let problem = format!("it would break the view `{view}`: {error}");
            return Err(DispatchError::Undecided { command_type, problem });
        }
        UserStore::decide(engine, envelope.identity(), |store| {
            self.dispatch_envelope(store, epoch, now, envelope)
        })
    }

    /// Returns the error that a command would cause in a critical view. The dispatch reports all others.
    fn breakage(
        &mut self,
        engine: &mut Engine,
        epoch: Epoch,
        now: Timestamp,
        envelope: &Envelope,
    ) -> Option<Breakage> {
        self.critical_views().next()?;
        let mut past = Past::new(engine.log(), engine.head()).with_views(engine);
        self.predict(&mut past, epoch, now, (&envelope.command, &envelope.metadata)).1.ok()?;
        let mut events: Vec<(NewEvent, u64)> = Vec::new();
        for event in past.into_events() {
            let earlier = events.iter().filter(|(other, _)| other.subject == event.subject).count();
            let version = engine.log().version(&event.subject) + earlier as u64 + 1;
            events.push((event, version));
        }
        let views: Vec<_> = self.critical_views().collect();
        engine.trial(&views)?.fold(&events, envelope.identity()).ok()?
    }
}
