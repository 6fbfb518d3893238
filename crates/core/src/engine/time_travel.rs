//! Time travel: views at earlier positions, and in alternative histories.
//!
//! A seek does not replay the log from its start. It starts from the playhead, the position that is
//! shown, or from a [`checkpoint`] that is clearly nearer. It moves the table views, those that are
//! folded from events, along their undo histories, and updates the derived views from the net
//! changes. Checkpoints share unchanged pages, so many of them fit in memory. The [`timeline`] has
//! the playhead and the last folded position, which is where the histories end.
//!
//! [`diff`], [`row_history`] and [`search`] inspect other positions. For that, a [`scoped_seek`]
//! moves only one view and its sources. [`why`] traces a cell back to source rows and events. A
//! [`fork`] is a copy of the engine with an edited log, which shares all equal data with its
//! parent.
//!
//! Invariants:
//!
//! - Inspecting another position leaves the playhead where it is, and subscriptions see no change.
//! - Checkpoints only save time, so they may be dropped to free memory.
//! - A long load writes its history afterwards, in a second fold ([`deferred_past`]), so that rows
//!   appear sooner. Any call that goes back, changes these events or replaces the views completes
//!   that fold first. The second fold therefore sees the same events and definitions as the first.

pub(super) mod checkpoint;
pub(super) mod deferred_past;
pub(super) mod diff;
pub(super) mod fork;
pub(super) mod fork_tree;
pub(super) mod row_history;
pub(super) mod row_writes;
mod scoped_seek;
mod search;
pub(super) mod timeline;
pub(super) mod why;
