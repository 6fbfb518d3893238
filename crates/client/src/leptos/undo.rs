//! The buttons for undo and redo.

use leptos::prelude::*;

use super::{use_connection, use_follower};
use crate::Error;

/// The result of [`use_undo`].
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Undo {
    /// Takes the last step back. Its value is false if there was none.
    pub undo: Action<(), Result<bool, Error>>,
    /// Brings back the step that was undone last.
    pub redo: Action<(), Result<bool, Error>>,
    /// True while there is a step to undo.
    pub can_undo: Signal<bool>,
    /// True while there is a step to redo.
    pub can_redo: Signal<bool>,
}

impl std::fmt::Debug for Undo {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Undo").finish_non_exhaustive()
    }
}

/// Returns [undo](crate::follow::Follower::undo) and redo of a local log, as actions with their signals.
pub fn use_undo() -> Undo {
    let connection = use_connection();
    let undoing = use_follower();
    let redoing = undoing.clone();
    Undo {
        undo: Action::new_local(move |()| undoing.undo()),
        redo: Action::new_local(move |()| redoing.redo()),
        can_undo: Signal::derive(move || connection.read().can_undo),
        can_redo: Signal::derive(move || connection.read().can_redo),
    }
}
