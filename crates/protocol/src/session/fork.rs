//! Forks of the open session.

use alloc::string::String;

use serde::{Deserialize, Serialize};

/// The change that a fork begins with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum WhatIf {
    /// An event did not happen.
    Without {
        /// Its position.
        position: u64,
    },
    /// An event had other data.
    Changed {
        /// Its position.
        position: u64,
        /// Its data, as JSON text.
        data: String,
    },
    /// Another event happened.
    Added {
        /// The position after which it is inserted.
        after: u64,
        /// Its type.
        event_type: String,
        /// Its stream.
        stream: String,
        /// Its data, as JSON text.
        data: String,
    },
    /// A command of the order domain was sent, and caused its events.
    Commanded {
        /// The position after which it is decided.
        after: u64,
        /// Its type.
        command_type: String,
        /// The stream.
        stream: String,
        /// Its data, as JSON text.
        data: String,
    },
}

/// A fork.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForkState {
    /// Its number, which is never used again.
    pub number: u64,
    /// The change, in words.
    pub name: String,
    /// The fork that it was made from; none if it was made from the log itself.
    pub parent: Option<u64>,
    /// The last position that it has in common with its parent.
    pub parting: u64,
    /// Its last position.
    pub head: u64,
}
