//! The definitions in the editor.

use everview_protocol::session::{Reply, Request};
use leptos::prelude::*;

use super::Store;

/// The result of applying a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Applied {
    /// It is not known yet.
    Asked,
    /// The text is valid. Its views are shown once they are built.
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
        self.ask(Request::Define { text }, move |reply| applied.set(Some(outcome(reply))));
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
            applied.set(Some(outcome(reply)));
            self.load_definitions();
        });
    }
}

fn outcome(reply: Reply) -> Applied {
    match reply {
        Reply::Invalid(problem) | Reply::Impossible(problem) => Applied::Invalid(problem),
        _ => Applied::Valid,
    }
}
