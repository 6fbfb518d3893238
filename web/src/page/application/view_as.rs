//! The rows that a user sees, and why they see a stream or not.

use everview_sync::wire::{UserRows, UserView, ViewAsRequest};
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use super::table;
use crate::dom::show_later;
use crate::model::format::counted;
use crate::reactive::part;
use crate::store::{NodeError, Store, json};

/// The fields of the form, and the last response with its request.
#[derive(Clone, Copy, Default)]
pub(super) struct UserForm {
    user: RwSignal<String>,
    stream: RwSignal<String>,
    found: RwSignal<Option<(ViewAsRequest, Result<UserView, NodeError>)>>,
}

impl UserForm {
    /// Asks once, since the audit records each request.
    pub(super) fn show(self, store: Store, user: &str, stream: &str) {
        self.user.set(user.into());
        self.stream.set(stream.into());
        self.found.set(None);
        let mut request = ViewAsRequest::default();
        request.user = user.into();
        request.stream = (!stream.is_empty()).then(|| stream.into());
        spawn_local(async move {
            let found = store.post_json("/application/view-as", &json(&request)).await;
            self.found.try_set(Some((request, found)));
            show_later("view-as".into());
        });
    }
}

#[component]
pub(super) fn ViewAs(form: UserForm) -> impl IntoView {
    let store = expect_context::<Store>();
    let submit = move |event: web_sys::SubmitEvent| {
        event.prevent_default();
        form.show(store, form.user.get_untracked().trim(), form.stream.get_untracked().trim());
    };
    let field = |label: &'static str, text: RwSignal<String>| {
        view! { <input aria-label=label placeholder=label required={ text == form.user } prop:value=Signal::derive(move || text.get()) on:input=move |event| text.set(event_target_value(&event)) /> }
    };
    let found = move || {
        match form.found.get() {
        None => view! { <p class="hint">"Shows a user’s rows, and why they see a stream or not. The audit records that you looked."</p> }.into_any(),
        Some((_, Err(error))) => view! { <p class="problem">{format!("This cannot be shown: {error}.")}</p> }.into_any(),
        Some((request, Ok(view))) => report(&request, view),
    }
    };
    view! {
        <section id="view-as" aria-label="View as a user">
            <form class="row" on:submit=submit>
                <h2>"View as"</h2>
                {field("User", form.user)}
                {field("Stream, if any", form.stream)}
                <button type="submit" class="button button-strong">"Show"</button>
            </form>
            <div aria-live="polite">{part(found)}</div>
        </section>
    }
}

fn report(ViewAsRequest { user, stream, .. }: &ViewAsRequest, view: UserView) -> AnyView {
    let verdict = stream.as_ref().zip(view.sees_stream).map(|(stream, sees)| {
        view! { <p class="says"><b>{format!("{user} {} {stream}.", if sees { "sees" } else { "does not see" })}</b></p> }
    });
    let groups = if view.groups.is_empty() { "no group".into() } else { view.groups.join(", ") };
    let whole = view
        .streams
        .map(|count| format!("{user} is in {groups}, and sees {}.", counted(count, "stream")));
    let sentences = view.reasons.into_iter().chain(whole).chain(view.caveats);
    let rows = |UserRows { view, columns, rows, total, .. }| {
        let first = if (rows.len() as u64) < total {
            format!("the first {} of ", rows.len())
        } else {
            String::new()
        };
        let row = |row: Vec<String>| view! { <tr>{row.into_iter().map(|cell| view! { <td>{cell}</td> }).collect_view()}</tr> };
        view! {
            <details>
                <summary>{format!("{view}: {first}{}", counted(total, "row"))}</summary>
                {table(view.clone(), &columns, rows.into_iter().map(row).collect_view().into_any())}
            </details>
        }
    };
    view! {
        {verdict}
        <ul>{sentences.map(|sentence| view! { <li>{sentence}</li> }).collect_view()}</ul>
        {view.views.into_iter().map(rows).collect_view()}
    }
    .into_any()
}
