//! Views at earlier positions, and in other histories.

pub(super) mod checkpoint;
pub(super) mod deferred_past;
pub(super) mod diff;
pub(super) mod fork;
pub(super) mod fork_tree;
pub(super) mod row_history;
mod scoped_seek;
mod search;
pub(super) mod timeline;
pub(super) mod why;
