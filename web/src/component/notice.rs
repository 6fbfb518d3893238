//! An error or a warning that does not stop the page.

use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::reactive::part;

/// Messages that stay until they are dismissed.
#[component]
pub(crate) fn Notice(
    /// The message about something that has failed, if there is one.
    text: RwSignal<Option<String>>,
    /// The message about the parts of several files that were left out, if there is one.
    left_out: RwSignal<Option<String>>,
) -> impl IntoView {
    let shown = move |text: RwSignal<Option<String>>, tone: Tone, word: &str| {
        let word = word.to_owned();
        text.get().map(|text_now| {
            view! {
                <div class="notice">
                    <Badge tone=Signal::stored(tone) word=Signal::stored(word) />
                    <span class="notice-text">{text_now}</span>
                    <button type="button" class="button" on:click=move |_| text.set(None)>
                        "Dismiss"
                    </button>
                </div>
            }
        })
    };
    view! {
        <div role="alert" class="notices">
            {part(move || shown(text, Tone::Crit, "failed"))}
            {part(move || shown(left_out, Tone::Warn, "opened in part"))}
        </div>
    }
}
