//! The leader lease: a register that at most one node holds at a time.
//!
//! A node asks for the lease with a [`LeaseRequest`] and gets a [`LeaseReply`]. Behind it is a
//! [`LeaseRegister`]: any store that can compare-and-set one value with a time-to-live, and whose
//! revisions only grow. The revision of the write that made a node the holder is the epoch. The
//! lease serves progress, not safety: a holder that renews too late is fenced by its epoch,
//! whatever its clock shows.

mod memory;

use everview_core::{Epoch, Timestamp};

use crate::NodeId;
pub use memory::{MemoryRegister, MemoryRegisterAt};

/// A node's request to the register.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct LeaseRequest {
    /// When the node asked, by its own clock. The reply repeats this time, and the lease counts
    /// from it, never from the arrival of the reply.
    pub asked: Timestamp,
    /// The kind of request.
    pub ask: LeaseAsk,
}

/// The kind of a request to the register.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum LeaseAsk {
    /// Acquire the lease, if it is free or the node's own, and this is still the latest epoch.
    Acquire(Epoch),
    /// Extend the lease, if the node still holds it at this epoch.
    Renew(Epoch),
    /// Release the lease, if the node still holds it at this epoch.
    Release(Epoch),
}

/// The register's reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct LeaseReply {
    /// The time in the request that this answers.
    pub asked: Timestamp,
    /// The state of the lease after the request.
    pub lease: Lease,
}

/// The state of the lease from one node's point of view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Lease {
    /// The node holds it at this epoch.
    Yours(Epoch),
    /// The node does not hold it.
    NotYours {
        /// The holder; `None` if the lease is free.
        holder: Option<NodeId>,
        /// The latest epoch, or a later revision, to send with the next request.
        revision: Epoch,
        /// The time until the lease expires unless it is renewed.
        remaining_ms: i64,
    },
}

/// The value of the register.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Grant {
    /// The node that holds the lease.
    pub holder: NodeId,
    /// The epoch of the lease; `None` in the write that makes the node the holder, because the
    /// revision of that write is the epoch.
    pub epoch: Option<Epoch>,
}

/// The content of the register at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reading {
    /// The value; `None` if there is none or it has expired.
    pub grant: Option<Grant>,
    /// The revision of the last write, even if its value has expired.
    pub revision: Epoch,
    /// The time until the value expires; 0 if there is none.
    pub remaining_ms: i64,
}

/// A **linearizable** register that several nodes read and set.
///
/// It can be a key with a time-to-live in etcd or in a bucket of NATS `JetStream`, or a row of
/// `PostgreSQL`. It has to follow these rules:
///
/// - A read sees every write that was answered before it began; a stale replica must not answer.
/// - A write that sets a [`Grant`] without an epoch gets a higher revision than all writes before,
///   also after restarts of the store and after values expired. Other writes may keep the revision
///   or raise it.
/// - A value expires after its time-to-live by the store's clock, and not much earlier. A store
///   whose clock is wrong costs time, not safety.
/// - After an error, the write may or may not have been made. The node then gets no reply, and asks
///   again.
///
/// A store with an asynchronous client can get a thread that blocks: a node asks three times a
/// lease.
///
/// ```
/// use everview_cluster::{Grant, Lease, LeaseAsk, LeaseRegister, LeaseRequest, NodeId, Reading};
/// use everview_core::{Epoch, Timestamp};
///
/// /// A key-value store that counts every write, as NATS does. Times to live are left out here.
/// #[derive(Default)]
/// struct Bucket {
///     value: Option<Grant>,
///     writes: u64,
/// }
///
/// impl LeaseRegister for Bucket {
///     type Error = std::convert::Infallible;
///
///     fn read(&mut self) -> Result<Reading, Self::Error> {
///         let remaining_ms = if self.value.is_some() { 1_500 } else { 0 };
///         Ok(Reading { grant: self.value, revision: Epoch::new(self.writes), remaining_ms })
///     }
///
///     fn compare_and_set(
///         &mut self,
///         expected: Epoch,
///         grant: Option<Grant>,
///         _time_to_live_ms: i64,
///     ) -> Result<Option<Epoch>, Self::Error> {
///         if expected.get() != self.writes {
///             return Ok(None);
///         }
///         (self.value, self.writes) = (grant, self.writes + 1);
///         Ok(Some(Epoch::new(self.writes)))
///     }
/// }
///
/// let [a, b] = [0, 1].map(NodeId::new);
/// let mut bucket = Bucket::default();
/// let mut ask = |node, ask| {
///     let request = LeaseRequest { asked: Timestamp::from_millis(0), ask };
///     bucket.ask(node, request, 1_500).unwrap().lease
/// };
/// let first = Epoch::new(1);
/// assert_eq!(ask(a, LeaseAsk::Acquire(Epoch::new(0))), Lease::Yours(first));
/// assert_eq!(ask(a, LeaseAsk::Renew(first)), Lease::Yours(first), "the second write");
/// let of_a = Lease::NotYours { holder: Some(a), revision: first, remaining_ms: 1_500 };
/// assert_eq!(ask(b, LeaseAsk::Acquire(first)), of_a);
/// ask(a, LeaseAsk::Release(first));
/// assert_eq!(ask(b, LeaseAsk::Acquire(Epoch::new(3))), Lease::Yours(Epoch::new(4)));
/// ```
pub trait LeaseRegister {
    /// The error when the store cannot be asked.
    type Error;

    /// Returns the content of the register.
    ///
    /// # Errors
    ///
    /// Returns an error if the store cannot be asked, or cannot be sure of its answer.
    fn read(&mut self) -> Result<Reading, Self::Error>;

    /// Sets the value for the time-to-live, if the revision is still `expected`. Returns the new
    /// revision, or `None` if it was another one. The value `None` frees the register.
    ///
    /// # Errors
    ///
    /// Returns an error if the store cannot be asked, or does not say whether it has set the value.
    fn compare_and_set(
        &mut self,
        expected: Epoch,
        grant: Option<Grant>,
        time_to_live_ms: i64,
    ) -> Result<Option<Epoch>, Self::Error>;

    /// Answers a node's request. `time_to_live_ms` is the length of a lease.
    ///
    /// # Errors
    ///
    /// Returns the errors of the store. The node then gets no reply.
    fn ask(
        &mut self,
        node: NodeId,
        request: LeaseRequest,
        time_to_live_ms: i64,
    ) -> Result<LeaseReply, Self::Error> {
        let asked = request.asked;
        let found = self.read()?;
        if !found.allows(node, request.ask) {
            return Ok(LeaseReply { asked, lease: found.refused() });
        }
        let wanted = match request.ask {
            LeaseAsk::Acquire(_) => Some(Grant { holder: node, epoch: None }),
            LeaseAsk::Renew(epoch) => Some(Grant { holder: node, epoch: Some(epoch) }),
            LeaseAsk::Release(_) => None,
        };
        let revision = self.compare_and_set(found.revision, wanted, time_to_live_ms)?;
        let lease = match (revision, wanted) {
            (Some(revision), Some(grant)) => Lease::Yours(grant.epoch.unwrap_or(revision)),
            // The lease was released, or another node was faster.
            _ => self.read()?.refused(),
        };
        Ok(LeaseReply { asked, lease })
    }
}

impl Reading {
    /// Returns the holder's epoch, or the revision if there is no holder.
    fn epoch(self) -> Epoch {
        self.grant.and_then(|grant| grant.epoch).unwrap_or(self.revision)
    }

    /// Returns true if the request of a node is granted.
    fn allows(self, node: NodeId, ask: LeaseAsk) -> bool {
        let holder = self.grant.map(|grant| grant.holder);
        match ask {
            LeaseAsk::Acquire(epoch) => {
                epoch == self.epoch() && holder.is_none_or(|holder| holder == node)
            }
            LeaseAsk::Renew(epoch) | LeaseAsk::Release(epoch) => {
                epoch == self.epoch() && holder == Some(node)
            }
        }
    }

    fn refused(self) -> Lease {
        let holder = self.grant.map(|grant| grant.holder);
        Lease::NotYours { holder, revision: self.epoch(), remaining_ms: self.remaining_ms }
    }
}

#[cfg(test)]
mod tests;
