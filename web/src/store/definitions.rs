//! The draft of the definitions, and the view in the builder. The tab keeps both for their source, also
//! through a reload.

use everview_protocol::release::Releases;
use everview_protocol::session::{DraftRequest, Reply, Request, ViewEdit};
use gloo::storage::{SessionStorage, Storage as _};
use js_sys::Object;
use leptos::prelude::*;
use serde::Serialize;
use wasm_bindgen_futures::spawn_local;

use super::Store;
use super::publishing::InUse;
use crate::model::route::SourceLink;
use crate::model::view_edit::TypedView;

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
        hold(self.draft_key(), draft.as_ref().map(|it| [&it.text, &it.base, &it.reason]));
        self.editing().draft.set(draft);
    }

    /// Loads the definitions that an edited view goes into: on a server those of the draft, if there is one.
    pub(crate) fn with_edited_definitions(self, then: impl FnOnce(String) + 'static) {
        if !self.is_server() {
            return self.ask(Request::Definitions, move |reply| {
                if let Reply::Definitions(text) = reply {
                    then(text);
                }
            });
        }
        self.restore_draft();
        if let Some(draft) = self.editing().draft.get_untracked() {
            return then(draft.text);
        }
        spawn_local(async move {
            match self.definitions_in_use().await {
                Ok(InUse { text, .. }) => then(text),
                Err(error) => self.notice.set(Some(format!("No view can be edited: {error}."))),
            }
        });
    }

    /// Puts an edited view among the views of the tab, or into the draft that it names.
    pub(crate) fn keep_view(self, edit: ViewEdit, on_reply: impl FnOnce(Reply) + 'static) {
        let base = edit.draft.clone().unwrap_or_default();
        self.ask(Request::Draft(DraftRequest::Keep(edit)), move |reply| {
            if let Reply::Definitions(text) = &reply {
                let text = text.clone();
                self.keep_draft(Some(match self.editing().draft.get_untracked() {
                    Some(draft) => DraftText { text, ..draft },
                    None => DraftText { text, base, reason: String::new() },
                }));
            }
            on_reply(reply);
        });
    }

    fn typed_view_key(self, replaces: Option<&str>) -> Option<String> {
        Some(format!("{}:view:{}", self.draft_key()?, replaces.unwrap_or_default()))
    }

    /// Returns what was left in the builder, for a view that is changed or for a new one.
    pub(crate) fn typed_view(self, replaces: Option<&str>) -> Option<TypedView> {
        SessionStorage::get(self.typed_view_key(replaces)?).ok()
    }

    /// Holds the content of the builder through a reload or a visit to another page, or forgets it.
    pub(crate) fn hold_typed_view(self, replaces: Option<&str>, typed: Option<&TypedView>) {
        hold(self.typed_view_key(replaces), typed);
    }

    /// Deletes the draft and the builder's texts for the open source, so that the next user finds none.
    pub(super) fn forget_drafts(self) {
        let Some(prefix) = self.draft_key() else { return };
        let keys =
            Object::keys(&SessionStorage::raw()).into_iter().filter_map(|key| key.as_string());
        keys.filter(|key| key.starts_with(&prefix)).for_each(SessionStorage::delete);
    }
}

/// Writes a value to the tab's storage, or deletes it there.
fn hold(key: Option<String>, value: Option<impl Serialize>) {
    let Some(key) = key else { return };
    let Some(value) = value else { return SessionStorage::delete(key) };
    if let Err(error) = SessionStorage::set(key, value) {
        leptos::logging::warn!("the text will not survive a reload: {error}");
    }
}
