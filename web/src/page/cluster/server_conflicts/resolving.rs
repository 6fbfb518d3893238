//! The buttons and the form by which an operator resolves conflicts.

use std::collections::{BTreeMap, BTreeSet};

use js_sys::encode_uri_component;
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use crate::component::command_form::{CommandForm, FormState};
use crate::component::press_guard::PressGuard;
use crate::model::conflict::{Conflict, StreamConflicts};
use crate::model::form::{CommandDraft, FilledCommand, InvalidInput};
use crate::model::format::grouped;
use crate::reactive::{When, part};
use crate::store::{NodeError, Store};

/// The conflict whose form is open.
#[derive(Clone, PartialEq)]
struct Correction {
    conflict: String,
    row: String,
}

/// The state that all controls for resolving share, since they move when a conflict leaves the list.
#[derive(Clone, Copy)]
pub(super) struct Resolving {
    store: Store,
    guard: PressGuard,
    /// The subjects of the requests that are under way, and the conflicts that this page has resolved.
    sent: RwSignal<BTreeSet<Subject>>,
    correction: RwSignal<Option<Correction>>,
    draft: RwSignal<CommandDraft>,
    /// The drafts of the other conflicts whose forms were open.
    drafts: StoredValue<BTreeMap<String, CommandDraft>>,
}

/// The conflicts that a request resolves.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Conflict(String),
    Stream(StreamConflicts),
}

impl Subject {
    fn path(&self) -> String {
        match self {
            Self::Conflict(id) => {
                format!("/conflicts/resolve?conflict={}", encode_uri_component(id))
            }
            Self::Stream(StreamConflicts { stream, open }) => {
                format!("/conflicts/accept?stream={}&at_most={open}", encode_uri_component(stream))
            }
        }
    }
}

impl Resolving {
    pub(super) fn new(store: Store) -> Self {
        Self {
            store,
            guard: PressGuard::default(),
            sent: RwSignal::default(),
            correction: RwSignal::default(),
            draft: RwSignal::default(),
            drafts: StoredValue::default(),
        }
    }

    fn is_sent(self, subject: Subject) -> Signal<bool> {
        Signal::derive(move || self.sent.with(|sent| sent.contains(&subject)))
    }

    /// Posts to a subject's path with further parameters.
    async fn post(
        self,
        subject: &Subject,
        more: &str,
        body: Option<&str>,
    ) -> Result<(), NodeError> {
        self.sent.write().insert(subject.clone());
        let headers = [("content-type", "application/json")];
        let path = format!("{}{more}", subject.path());
        let response = self.store.call("POST", &path, &headers, body).await;
        // A conflict stays resolved, whereas a stream may get new ones.
        if response.is_err() || matches!(subject, Subject::Stream(_)) {
            self.sent.try_update(|sent| sent.remove(subject));
        }
        response.map(drop)
    }

    fn accept_button(self, word: String, subject: Subject) -> AnyView {
        let is_sent = self.is_sent(subject.clone());
        let accept = Callback::new(move |()| {
            let subject = subject.clone();
            spawn_local(async move {
                if let Err(error) = self.post(&subject, "", None).await {
                    self.store.notice.set(Some(failure(&error)));
                }
            });
        });
        self.guard.button(word, is_sent, accept)
    }

    /// Returns the button that accepts all open conflicts of a stream, but no more than it names.
    pub(super) fn stream_button(self, conflicts: StreamConflicts) -> AnyView {
        let word = format!("Accept all {} of {}", grouped(conflicts.open), conflicts.stream);
        self.accept_button(word, Subject::Stream(conflicts))
    }

    /// Returns the buttons for an open conflict.
    pub(super) fn buttons(self, conflict: &Conflict) -> AnyView {
        let subject = Subject::Conflict(conflict.id.clone());
        let correction = Correction { conflict: conflict.id.clone(), row: conflict.row.clone() };
        // The later event was decided without the earlier one.
        let first_draft = CommandDraft::for_stream(&conflict.later.stream);
        let correct = Callback::new(move |()| self.open(correction.clone(), &first_draft));
        view! {
            <div class="row">
                {self.accept_button("Accept".into(), subject.clone())}
                {self.guard.button("Correct…".into(), self.is_sent(subject), correct)}
            </div>
        }
        .into_any()
    }

    fn open(self, correction: Correction, first_draft: &CommandDraft) {
        self.close();
        let draft = self.drafts.with_value(|drafts| drafts.get(&correction.conflict).cloned());
        self.draft.set(draft.unwrap_or_else(|| first_draft.clone()));
        self.correction.set(Some(correction));
    }

    fn close(self) {
        if let Some(Correction { conflict, .. }) = self.correction.get_untracked() {
            let draft = self.draft.get_untracked();
            self.drafts.update_value(|drafts| drop(drafts.insert(conflict, draft)));
            self.correction.set(None);
        }
    }

    /// Returns the form, while a conflict is being corrected.
    pub(super) fn form(self) -> AnyView {
        part(move || self.correction.get().map(|correction| self.form_of(correction))).into_any()
    }

    fn form_of(self, correction: Correction) -> AnyView {
        let offered = Memo::new(move |_| self.store.server_commands());
        let state = FormState::new(self.draft, offered, self.guard);
        let title = format!("Correct {}", correction.row);
        let is_blocked = self.is_sent(Subject::Conflict(correction.conflict.clone()));
        let error = RwSignal::new(None::<NodeError>);
        let refused = Signal::derive(move || {
            let error = error.get()?;
            if let NodeError::Refused { field: Some(path), detail, .. } = &error {
                return state.refusal(path, detail);
            }
            Some(InvalidInput { field: None, problem: failure(&error) })
        });
        let on_send = Callback::new(move |command| {
            error.set(None);
            spawn_local(self.correct(correction.clone(), command, error));
        });
        let cancel = move || {
            let cancel = Callback::new(move |()| self.close());
            self.guard.button("Cancel".into(), Signal::stored(false), cancel)
        };
        let none = move || {
            let words = "This server takes no commands. Append a correcting event, then accept the conflict.";
            view! { <div class="row" role="alert">{words}{cancel()}</div> }
        };
        let action = Signal::stored("Send and resolve".to_owned());
        // The button that opens the form may be far below it.
        let heading = NodeRef::<leptos::html::H2>::new();
        heading.on_load(|heading| request_animation_frame(move || drop(heading.focus())));
        view! {
            <section class="stack" aria-label=title.clone()>
                <h2 tabindex="-1" node_ref=heading>{title.clone()}</h2>
                <When is_true=move || offered.with(|all| !all.is_empty()) otherwise=none>
                    <CommandForm state stream_label="Stream" refused action is_blocked on_send>{cancel()}</CommandForm>
                </When>
            </section>
        }
        .into_any()
    }

    /// Has the server decide a command and resolve the conflict in one step.
    async fn correct(
        self,
        correction: Correction,
        FilledCommand { command_type, stream, data }: FilledCommand,
        error: RwSignal<Option<NodeError>>,
    ) {
        let command_type = encode_uri_component(&command_type);
        let more = format!("&command={command_type}&stream={}", encode_uri_component(&stream));
        let subject = Subject::Conflict(correction.conflict.clone());
        let result = self.post(&subject, &more, Some(&data)).await;
        let is_shown = self.correction.try_get_untracked().flatten().as_ref() == Some(&correction);
        match result {
            Ok(()) if is_shown => self.close(),
            Ok(()) => {}
            Err(failed) if is_shown && !error.is_disposed() => error.set(Some(failed)),
            Err(failed) => {
                self.store.notice.set(Some(format!("{}: {}", correction.row, failure(&failed))));
            }
        }
    }
}

fn failure(error: &NodeError) -> String {
    match error {
        NodeError::Refused { code, .. } if code == "command-rejected" => {
            format!("The command was rejected: {error}.")
        }
        NodeError::Refused { status: ..500, .. } => format!("The node has refused it: {error}."),
        _ => format!("The node has not confirmed it: {error}. Send it again; it counts once."),
    }
}
