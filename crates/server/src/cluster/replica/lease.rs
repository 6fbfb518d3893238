//! The shared log as the register of the lease: a term is a write to it, and its epoch the revision.

use std::time::Instant;

use everview_cluster::{Grant, LeaseAsk, LeaseRegister, LeaseRequest, Reading, Timing};
use everview_core::Epoch;

use super::Replica;
use crate::clock;
use crate::cluster::members::THIS_NODE;
use crate::log::{EventLog as _, LogError};

impl Replica {
    /// Takes the lease if it is free, by the rules of the simulated nodes.
    pub(super) fn ask_for_lease(&mut self) -> Result<(), LogError> {
        let ask = LeaseAsk::Acquire(self.copy.history().epoch());
        let request = LeaseRequest { asked: clock::now(), ask };
        self.ask(THIS_NODE, request, Timing::default().lease_ms).map(drop)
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
        self.cluster.members().claim(Instant::now());
        let is_set = expected == self.copy.history().epoch()
            && self.begin_term(grant.map(|_| self.name()))?;
        Ok(is_set.then(|| self.copy.history().epoch()))
    }
}
