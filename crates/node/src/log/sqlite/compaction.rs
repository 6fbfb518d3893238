//! The storage side of a compaction: copies a part of a log to a new one, and puts that in place.
//!
//! A `CopyPlan` says which events of an `OldLog` are dropped. A `NewLog` gets the others at new positions, with the
//! same keys and secrets. `services/compaction.rs` decides what is wanted, and explains the whole.
//!
//! ```text
//! FOLDER/compacting/   the new log and the snapshots of its views, until it is complete
//! FOLDER/archives/1/   a replaced log, as a data folder of its own
//! ```

pub(super) mod ancestry;
mod new_log;
mod old_log;
mod plan;
mod position_set;
mod switch;

pub(crate) use new_log::{CopyOutcome, NewLog};
pub(crate) use old_log::OldLog;
pub(crate) use plan::{CopyPlan, Retention};
pub(super) use switch::forget_successor;
pub(crate) use switch::{
    check_archives, lock_folder, note_successor, remove_old_archives, remove_unfinished,
    successor_of,
};

/// The folder of an unfinished compaction, in a data folder.
pub(crate) const WORK_FOLDER: &str = "compacting";

/// Gets the position that a long task has reached. An error ends the task.
pub(crate) type OnProgress<'a, E> = &'a mut dyn FnMut(everview_core::Position) -> Result<(), E>;
