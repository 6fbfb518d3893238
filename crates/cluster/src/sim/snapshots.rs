//! Snapshots in the simulation: hosts give them to nodes, and clients start from them.
//!
//! A host makes a snapshot whenever its node's log has grown by the number of retained events. All
//! committed logs are the same, so the views are folded only once, and every host uses them.

use alloc::vec::Vec;

use everview_core::{DefineError, Definitions, Digest, Engine, Position};

use super::machine::{MachineState, Power};
use super::{SimEvent, Simulation, Sometimes, TraceEvent, Violation, bank};
use crate::{ClientId, FollowerOutput, Input, NodeId, Snapshot};

/// The time that a client needs to restore its views.
const RESTORE_MS: i64 = 20;

/// The views of the committed log, and their latest snapshot.
#[derive(Debug)]
pub(super) struct Snapshots {
    definitions: Definitions,
    views: Engine,
    made: Option<Snapshot>,
}

impl Default for Snapshots {
    fn default() -> Self {
        let views = bank::engine();
        Self { definitions: views.definitions().clone(), views, made: None }
    }
}

impl Snapshots {
    /// Removes committed events that were lost.
    pub(super) fn rewind(&mut self, head: Position) {
        if head < self.views.head() {
            self.views.rewind(head);
            self.made.take_if(|made| head < made.at.position);
        }
    }

    /// Returns the digest of the views at a position, or `None` if it is not committed.
    fn digest(&mut self, position: Position) -> Option<Digest> {
        let head = self.views.head();
        (position <= head).then(|| {
            self.views.seek(position);
            let digest = self.views.digest();
            self.views.seek(head);
            digest
        })
    }

    /// Creates an engine with the same views and no events.
    fn engine(&self) -> Result<Engine, DefineError> {
        let mut engine = Engine::default();
        engine.define(&self.definitions)?;
        Ok(engine)
    }
}

impl Simulation {
    /// Changes the views that snapshots are made of. The default is those of [`bank::engine`].
    ///
    /// # Errors
    ///
    /// Returns an error if the definitions are invalid.
    pub fn define(&mut self, definitions: &Definitions) -> Result<(), DefineError> {
        let definitions = definitions.clone();
        let snapshots = Snapshots { definitions, ..Snapshots::default() };
        let views = snapshots.engine()?;
        self.snapshots = Snapshots { views, ..snapshots };
        for machine in &mut self.machines {
            machine.snapshot = None;
        }
        Ok(())
    }

    /// Plans a snapshot of a node's log, if it is due.
    pub(super) fn plan_snapshot(&mut self, id: NodeId) {
        if self.due_snapshot(id).is_some() {
            self.plan(self.now, SimEvent::Snapshot(id));
        }
    }

    /// Returns the position of a node's next snapshot, if its log has reached it.
    fn due_snapshot(&self, id: NodeId) -> Option<Position> {
        let retain = self.config.retain?.max(1);
        let machine = self.machine(id);
        let last = machine.snapshot.as_ref().map_or(Position::START, |last| last.at.position);
        let due = Position::new(machine.committed.get() / retain * retain);
        (last < due).then_some(due)
    }

    pub(super) fn make_snapshot(&mut self, id: NodeId) -> Result<(), Violation> {
        let Some(due) = self.due_snapshot(id) else { return Ok(()) };
        let machine = &self.machines[usize::from(id.get())];
        if machine.state() != MachineState::Up || !self.checker.has(&machine.seen, due) {
            return Ok(());
        }
        let Snapshots { views, made, .. } = &mut self.snapshots;
        if views.head() < due {
            let missing = self.checker.committed().after(views.head());
            for event in missing.take_while(|event| event.position <= due) {
                // A refused event changes the digest, which the checker notices.
                drop(views.append(event.epoch, &event.to_new()));
            }
            *made = Some(Snapshot::of(views, machine.durable().history()));
        }
        let Some(made) = made.as_ref().filter(|made| made.at.position == due) else {
            return Ok(());
        };
        let mut snapshot = made.clone();
        snapshot.at.history = machine.durable().history().until(due);
        self.machine_mut(id).snapshot = Some(snapshot);
        self.give_snapshot(id)
    }

    pub(super) fn give_snapshot(&mut self, id: NodeId) -> Result<(), Violation> {
        let machine = self.machine(id);
        match (&machine.snapshot, &machine.power) {
            (Some(snapshot), Power::Up(_)) => self.step(id, Input::Snapshot(snapshot.clone())),
            _ => Ok(()),
        }
    }

    pub(super) fn begin_restore(&mut self, id: ClientId, snapshot: Snapshot) {
        let at = self.now.plus_millis(RESTORE_MS);
        self.plan(at, SimEvent::Restored(id, snapshot));
    }

    /// Ends restoring a client's views, and checks that they are the fold of the committed log.
    pub(super) fn end_restore(
        &mut self,
        id: ClientId,
        snapshot: Snapshot,
    ) -> Result<(), Violation> {
        let now = self.now;
        let position = snapshot.at.position;
        let mut outputs = Vec::new();
        let Ok(mut views) = self.snapshots.engine() else { return Ok(()) };
        let restored = snapshot.restore(&mut views);
        let client = self.client_mut(id);
        client.account(now);
        client.restored(now, restored, &mut outputs);
        if client.follower.base() == position {
            self.checker.starts(id, position);
            let is_right = self.snapshots.digest(position).is_none_or(|is| is == views.digest());
            if self.config.replication.is_lossless() && !is_right {
                return Err(Violation::ViewsDiffer { client: id, position });
            }
            self.coverage.reach(Sometimes::ClientStarted);
            self.trace(self.end_of(id), TraceEvent::Starts(position));
            self.client_mut(id).changes.push_back(FollowerOutput::Restore(snapshot));
        }
        self.handle_client_outputs(id, outputs)
    }
}
