//! Sessions and memory in the browser.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// Whether the open session will be there again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Keeping {
    /// It is never stored: the simulated cluster begins anew from its seed, and a file at a URL is
    /// fetched again.
    #[default]
    Never,
    /// It is being written.
    Writing,
    /// Its events and definitions are stored.
    Kept,
    /// The user deleted it.
    Deleted,
    /// It could not be written.
    Failed {
        /// The reason, in a sentence.
        reason: String,
    },
}

/// A stored session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptSession {
    /// Its name.
    pub name: String,
    /// The number of its events.
    pub events: u64,
    /// Its size in bytes.
    pub bytes: u64,
    /// The time when it was last opened or changed, in milliseconds since 1970.
    pub used_ms: i64,
}

/// The stored sessions, and their limits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptSessions {
    /// The sessions, the last used one first.
    pub sessions: Vec<KeptSession>,
    /// The maximum number of sessions that are stored.
    pub most: u32,
    /// The maximum number of bytes that they may take together.
    pub most_bytes: u64,
}

/// The memory of the engine, in bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemoryState {
    /// The events.
    pub log: u64,
    /// The keys by which repeated events are recognised.
    pub duplicates: u64,
    /// The rows of all views.
    pub rows: u64,
    /// The changes of rows, by which events are undone.
    pub history: u64,
    /// The texts and large numbers of the rows.
    pub dictionary: u64,
    /// Rows as they were at checkpoints.
    pub checkpoints: u64,
    /// The number of checkpoints.
    pub checkpoint_count: u64,
    /// The limit that the engine tries not to exceed.
    pub budget: u64,
    /// True if anything was dropped or spilled for that.
    pub is_thinned: bool,
    /// The size of the spilled data in a file of the browser; none if there is no such file.
    pub spilled: Option<u64>,
    /// True if that file took no more.
    pub is_disk_full: bool,
    /// The memory that the whole worker has taken from the browser, which it never gives back; none
    /// if that is unknown.
    pub taken: Option<u64>,
}

impl MemoryState {
    /// Returns the memory that counts against the budget.
    pub const fn total(&self) -> u64 {
        self.log + self.duplicates + self.rows + self.history + self.dictionary + self.checkpoints
    }
}
