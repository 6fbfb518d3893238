//! An error message that does not stop the page.

use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::reactive::part;

/// A message that stays until it is dismissed.
#[component]
pub(crate) fn Notice(
    /// The message, if there is one.
    text: RwSignal<Option<String>>,
) -> impl IntoView {
    let shown = move || {
        text.get().map(|text_now| {
            view! {
                <div class="notice">
                    <Badge tone=Signal::stored(Tone::Crit) word=Signal::stored("failed".to_owned()) />
                    <span class="notice-text">{text_now}</span>
                    <button type="button" class="button" on:click=move |_| text.set(None)>
                        "Dismiss"
                    </button>
                </div>
            }
        })
    };
    view! { <div role="alert" class="notices">{part(shown)}</div> }
}
