#![doc = include_str!("../README.md")]
#![no_std]

extern crate alloc;

pub mod availability;
mod broken_rule;
pub mod clock;
pub mod conflict;
mod failure_detector;
mod follower;
mod history;
mod lease;
mod message;
mod node;
pub mod sim;
mod snapshot;
pub mod study;

use broken_rule::BrokenRule;
use failure_detector::HeartbeatIntervals;
pub use failure_detector::{Detection, Detector, Phi, Verdict};
pub use follower::{Follower, FollowerConfig, FollowerInput, FollowerOutput, Health};
pub use history::{Cursor, History, Lineage, Term};
pub use lease::{
    Grant, Lease, LeaseAsk, LeaseRegister, LeaseReply, LeaseRequest, MemoryRegister,
    MemoryRegisterAt, Reading,
};
pub use message::{
    Answer, ClientId, Entry, Heartbeat, PeerMessage, Reply, Request, Response, Session, Ticket,
};
pub use node::{NodeId, Place, Region, Role, ServerId, Timing, Zone};
pub use sim::model::failover::{
    Durable, Input, Node, NodeConfig, Note, Output, Replication, Rewound, Serve, StepDown,
};
pub use sim::model::server::{Server, ServerConfig, ServerInput, ServerNote, ServerOutput};
pub use sim::model::{balance, exchange};
pub use snapshot::{Snapshot, SnapshotRefused};
