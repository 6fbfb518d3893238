//! Compaction: writes a new log that has only the events that are still wanted.
//!
//! ```text
//! survey    reads from the views which streams are in use
//! plan      goes through the old log, and marks the events to drop
//! copy      writes the other events and their receipts, at positions from 1
//! guard     folds the new log, compares the rows, and refuses it if a view differs
//! finish    while nobody writes: adds the events since, asks the guard again, and restates the metadata records
//! ```
//!
//! `Compactor` takes these steps. `command` runs it for `everview compact`, with a views thread of its own. `online`
//! runs it on a node, whose writes wait only for the last step and the switch of the files.
//!
//! # Invariants
//!
//! - **The views are the fold of the log that is there.** No stored state takes the place of dropped events, so
//!   deciders, slices, new views and erasures need no second way.
//! - **The new log has a new lineage.** Followers of every release find another history and load again, as after a
//!   restore. Gaps in the positions would instead reach the checksums, the sums of slices and all old clients.
//! - **The guard and `keep` decide at the position of the switch.** A later event may join a row that is about to be
//!   dropped. So that writes wait only briefly, the last look is only at digests and at the rows that have changed.
//!   An erasure, new definitions or an event in a dropped stream make the compaction start over.
//! - **Nothing is dropped that may still have an effect**: a quarantined event, one that a reaction has not seen, or
//!   the cause of an open job.

mod command;
mod compactor;
mod earlier;
mod error;
mod guard;
mod keep;
mod metadata;
mod online;
mod rules;
mod schedule;
mod survey;

pub use command::{CompactCommand, CompactOutcome};
pub use compactor::{CompactionProgress, CompactionReport};
pub use error::CompactionError;
pub use guard::describe_change;
pub(crate) use online::{CompactionMode, CompactionState};
pub use rules::{CompactionCut, CompactionRules, GroupFilter};
pub use schedule::CompactionSchedule;
