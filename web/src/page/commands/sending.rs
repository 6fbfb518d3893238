//! The end of each command form: the idempotency key and the button.

use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::reactive::When;
use crate::store::{Store, fresh_key};

/// The idempotency key of the draft, and the button that sends it.
#[component]
pub(super) fn Sending(
    /// The reason why no command can be sent now, if there is one.
    refusal: Signal<Option<&'static str>>,
    /// The error in the user's input, if there is one.
    #[prop(into)]
    problem: Signal<Option<String>>,
    /// The type of the command.
    name: Signal<String>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    view! {
        <div class="command-key">
            <label for="command-key">"Idempotency key"</label>
            <div class="row">
                <input
                    id="command-key"
                    type="text"
                    autocomplete="off"
                    prop:value=Signal::derive(move || store.draft.with(|draft| draft.key.clone()))
                    on:input:target=move |event| {
                        let key = event.target().value();
                        store.draft.update(|draft| draft.key = key);
                    }
                />
                <button
                    type="button"
                    class="button"
                    on:click=move |_| store.draft.update(|draft| draft.key = fresh_key())
                >
                    "New key"
                </button>
            </div>
            <p class="hint">"Sent twice with the same key, a command is done once."</p>
        </div>
        <p class="problem" role="alert">{problem}</p>
        <div class="row">
            <button type="submit" class="button button-strong" disabled=move || refusal.get().is_some()>
                {Signal::derive(move || format!("Send {}", name.get()))}
            </button>
            <Refusal refusal />
        </div>
    }
}

/// The reason why the button is disabled, with a button that leaves the past.
#[component]
fn Refusal(
    /// The reason.
    refusal: Signal<Option<&'static str>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    view! {
        <When is_true=move || refusal.get().is_some()>
            <Badge tone=Signal::stored(Tone::Idle) word=Signal::derive(move || refusal.get().unwrap_or_default().to_owned()) />
            <When is_true=move || !store.is_regional()>
                <button type="button" class="button" on:click=move |_| store.follow()>"To the latest"</button>
            </When>
        </When>
    }
}
