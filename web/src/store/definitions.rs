//! The definitions in the editor.

use everview_protocol::session::{Reply, Request};
use leptos::prelude::*;

use super::Store;

/// The result of applying a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Applied {
    /// It is not known yet.
    Asked,
    /// The text is valid, and its views are built.
    Valid,
    /// The user cancelled. The views are as they were.
    Cancelled,
    /// The text is invalid, with the reason. The views are as they were.
    Invalid(String),
}

impl Store {
    /// Loads the applied definitions into the editor.
    pub(crate) fn load_definitions(self) {
        let before = self.definitions.get_untracked();
        self.ask(Request::Definitions, move |reply| {
            // Text that the user typed in the meantime stays.
            if let Reply::Definitions(text) = reply
                && self.definitions.with_untracked(|now| *now == before)
            {
                self.definitions.set(Some(text));
            }
        });
    }

    /// Applies the text of the editor, and sets `applied` to the result.
    pub(crate) fn apply_definitions(self, applied: RwSignal<Option<Applied>>) {
        let Some(text) = self.definitions.get_untracked() else { return };
        applied.set(Some(Applied::Asked));
        self.ask(Request::Define { text }, move |reply| conclude(applied, reply));
    }

    /// Cancels the views that are being built.
    pub(crate) fn cancel_definitions(self, applied: RwSignal<Option<Applied>>) {
        self.send(Request::CancelDefine);
        applied.set(Some(Applied::Cancelled));
    }

    /// Restores the previous definitions, and loads them into the editor.
    pub(crate) fn undo_definitions(self, applied: RwSignal<Option<Applied>>) {
        applied.set(Some(Applied::Asked));
        self.ask(Request::UndoDefine, move |reply| {
            conclude(applied, reply);
            self.load_definitions();
        });
    }
}

/// Shows the reply, which comes when the build is over. The page may be gone by then.
fn conclude(applied: RwSignal<Option<Applied>>, reply: Reply) {
    applied.try_update(|applied| match reply {
        Reply::Invalid(problem) | Reply::Impossible(problem) => {
            *applied = Some(Applied::Invalid(problem));
        }
        _ if *applied == Some(Applied::Cancelled) => {}
        _ => *applied = Some(Applied::Valid),
    });
}
