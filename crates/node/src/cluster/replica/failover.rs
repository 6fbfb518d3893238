//! A standby takes over by claiming the lease, once `members/failover_timeout.rs` finds it expired.
//!
//! The shared log is the register of the lease: a term is a write to it, and its epoch the revision.

use std::time::Instant;

use everview_cluster::{Grant, LeaseAsk, LeaseRegister, LeaseRequest, Reading, Timing};
use everview_core::Epoch;
use everview_sync::wire::Takeover;

use super::Replica;
use crate::cluster::members::THIS_NODE;
use crate::log::{EventLog as _, LogError};
use crate::platform::metrics::Fact;
use crate::platform::{clock, logging};

impl Replica {
    /// Takes the lease if it is free, by the rules of the simulated nodes.
    pub(super) fn ask_for_lease(&mut self) -> Result<(), LogError> {
        let ask = LeaseAsk::Acquire(self.copy.history().epoch());
        let request = LeaseRequest { asked: clock::now(), ask };
        self.ask(THIS_NODE, request, Timing::default().lease_ms).map(drop)
    }

    /// Takes note of the leader that the latest term names instead of the one of the mark.
    pub(super) fn change_leader(&mut self, leader: Option<&str>) {
        let claimed_ms = self.claimed_ms.take();
        let mut members = self.cluster.members();
        members.leader = leader.map(Into::into);
        members.listening = Instant::now();
        if self.starting.is_some() {
            return;
        }
        let from = self.mark.leader.as_deref();
        let epoch = self.copy.history().epoch().get();
        logging::info!(from, to = leader, epoch, "the leader has changed");
        // A node that copies the log anew passes its old terms again.
        let is_new = self.highest.get() < epoch;
        if let Some(from) = from.filter(|_| is_new && leader == Some(&members.own.node)) {
            let mut takeover = Takeover::default();
            takeover.at_ms = clock::now().millis().unsigned_abs();
            takeover.from = from.into();
            takeover.to.clone_from(&members.own.node);
            takeover.claimed_ms = claimed_ms;
            takeover.epoch = epoch;
            takeover.position = self.copy.head().get();
            members.new_facts.push(Fact::TookOver(takeover));
        }
    }
}

/// The copy may lag behind. That does no harm, since the store then refuses the write.
impl LeaseRegister for Replica {
    type Error = LogError;

    fn read(&mut self) -> Result<Reading, LogError> {
        Ok(self.cluster.members().lease(self.copy.history().epoch(), Instant::now()))
    }

    fn compare_and_set(
        &mut self,
        expected: Epoch,
        grant: Option<Grant>,
        _: i64,
    ) -> Result<Option<Epoch>, LogError> {
        self.claimed_ms = Some(clock::now().millis().unsigned_abs());
        let is_set = expected == self.copy.history().epoch()
            && self.begin_term(grant.map(|_| self.name()))?;
        self.claimed_ms = None;
        Ok(is_set.then(|| self.copy.history().epoch()))
    }
}
