//! Workspaces, cached events and memory in the browser.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::Source;

/// Whether the open workspace, and the events of a file, will be there again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Keeping {
    /// Nothing is stored: there is no work yet, and the events come from elsewhere.
    #[default]
    Never,
    /// It is being written.
    Writing,
    /// It is stored.
    Kept,
    /// The user deleted it.
    Deleted,
    /// It could not be written.
    Failed {
        /// The reason, in a sentence.
        reason: String,
    },
}

/// A bookmarked position.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bookmark {
    /// The position.
    pub position: u64,
    /// The name that the user gave it.
    pub name: String,
}

/// A source of which the browser has work or events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedWorkspace {
    /// The source.
    pub source: Source,
    /// The work in words, such as `4 views, 1 board`; empty if there is none.
    pub work: String,
    /// Its events, if they are cached.
    pub cached: Option<CachedEvents>,
    /// True if only the user's file has its events.
    pub needs_file: bool,
    /// The time of its last use, in milliseconds since 1970.
    pub used_ms: i64,
}

/// The events of a source in the browser's cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CachedEvents {
    /// Their number.
    pub events: u64,
    /// Their size in bytes.
    pub bytes: u64,
}

/// The workspaces, and the limits of the cache.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedWorkspaces {
    /// The workspaces, the last used one first.
    pub workspaces: Vec<ListedWorkspace>,
    /// The maximum number of sources whose events are cached.
    pub max_cached: u32,
    /// The maximum number of bytes that these may take together.
    pub max_cached_bytes: u64,
}

/// A question to the user about a file whose events do not fit the workspace of its name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MisfitQuestion {
    /// The file's name.
    pub name: String,
    /// The views that do not fit, each with the reason.
    pub problems: Vec<String>,
}

/// The user's answer to a [`MisfitQuestion`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum MisfitAnswer {
    /// The file gets the workspace, and replaces its cached events.
    SameWorkspace,
    /// The file gets a workspace of its own, under another name.
    NewWorkspace,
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
