//! The nodes, servers and balancers that the simulator runs. No real node uses them.

pub mod balance;
pub mod exchange;
pub(crate) mod failover;
pub(crate) mod server;
