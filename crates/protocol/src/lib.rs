//! The data that the parts of Everview exchange: definitions files, and messages to the dashboard's
//! worker, to JavaScript and to the followers of a server.

pub mod definitions;
#[cfg(feature = "javascript")]
pub mod javascript;
pub mod proposal;
pub mod session;
pub mod wire;
