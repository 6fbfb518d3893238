//! The nodes, servers and balancers that the simulator runs. No real node uses them.
//!
//! `failover` is an active-passive cluster that replicates one log. `server` decides commands on a
//! copy of that log, and `balance` spreads commands over such servers. `exchange` is active-active
//! replication between regions. All are state machines without a clock or I/O, so the caller
//! chooses the order of all events.

pub mod balance;
pub mod exchange;
pub(crate) mod failover;
pub(crate) mod server;
