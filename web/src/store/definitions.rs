//! The draft of the definitions. The tab keeps it for its source, also through a reload.

use everview_protocol::release::Releases;
use everview_protocol::session::{DraftRequest, Reply, Request};
use gloo::storage::{SessionStorage, Storage as _};
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use super::Store;
use super::publishing::{InUse, editable};
use crate::model::release::line_of_view;
use crate::model::route::SourceLink;

/// Definitions that are not in use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DraftText {
    pub(crate) text: String,
    /// The text that was in use when the draft began.
    pub(crate) base: String,
    /// The reason for the change, for the list of versions.
    pub(crate) reason: String,
}

/// The draft and the versions of the open source.
#[derive(Clone, Copy, Default)]
pub(crate) struct DefinitionsState {
    pub(crate) draft: RwSignal<Option<DraftText>>,
    /// The node's versions, while their page is shown.
    pub(crate) releases: RwSignal<Option<Releases>>,
}

impl Store {
    /// Returns the draft and the versions.
    pub(crate) fn editing(self) -> DefinitionsState {
        self.editing.get_value()
    }

    fn draft_key(self) -> Option<String> {
        let source =
            self.session.with_untracked(|open| Some(SourceLink::of(&open.as_ref()?.source)));
        Some(format!("everview-draft:{}", source?))
    }

    /// Loads the draft that the tab has kept, unless it has one already.
    pub(crate) fn restore_draft(self) {
        let kept: Option<[String; 3]> =
            self.draft_key().and_then(|key| SessionStorage::get(key).ok());
        if let (Some([text, base, reason]), None) = (kept, self.editing().draft.get_untracked()) {
            self.editing().draft.set(Some(DraftText { text, base, reason }));
        }
    }

    /// Replaces or discards the draft.
    pub(crate) fn keep_draft(self, draft: Option<DraftText>) {
        match (self.draft_key(), &draft) {
            // If the browser stores nothing, the draft lasts until the page is closed.
            (Some(key), Some(DraftText { text, base, reason })) => {
                drop(SessionStorage::set(key, [text, base, reason]));
            }
            (Some(key), None) => SessionStorage::delete(key),
            (None, _) => {}
        }
        self.editing().draft.set(draft);
    }

    /// Adds the definition of a view to the node's draft, and opens that.
    pub(crate) fn add_to_draft(self, view: String, definition: String) {
        spawn_local(async move {
            let InUse { text, .. } = match self.definitions_in_use().await {
                Ok(in_use) => in_use,
                Err(error) => return self.notice.set(Some(format!("No draft was made: {error}."))),
            };
            self.restore_draft();
            let new = || DraftText { base: text.clone(), text, reason: String::new() };
            let draft = self.editing().draft.get_untracked().unwrap_or_else(new);
            let request = DraftRequest::Add { text: draft.text.clone(), addition: definition };
            self.ask(Request::Draft(request), move |reply| {
                let Reply::Definitions(text) = reply else { return };
                // A view of that name is shown as it is.
                if line_of_view(&draft.text, &view).is_none() {
                    self.keep_draft(Some(DraftText { text: editable(text), ..draft }));
                }
                self.go(&self.route.get_untracked().on_draft(&view));
            });
        });
    }
}
