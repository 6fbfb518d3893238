//! An error or a warning that does not stop the page.

use everview_protocol::session::Warning;
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::reactive::part;

/// Messages that stay until they are dismissed.
#[component]
pub(crate) fn Notice(
    /// The message about something that has failed, if there is one.
    text: RwSignal<Option<String>>,
    warning: RwSignal<Option<Warning>>,
) -> impl IntoView {
    let failed = move || {
        let dismiss = Callback::new(move |()| text.set(None));
        text.get().map(|text| line(Tone::Crit, "failed".into(), text, dismiss))
    };
    let warned = move || {
        let dismiss = Callback::new(move |()| warning.set(None));
        warning.get().map(|Warning { word, text }| line(Tone::Warn, word, text, dismiss))
    };
    view! { <div role="alert" class="notices">{part(failed)} {part(warned)}</div> }
}

fn line(tone: Tone, word: String, text: String, dismiss: Callback<()>) -> impl IntoView {
    view! {
        <div class="notice">
            <Badge tone=Signal::stored(tone) word=Signal::stored(word) />
            <span class="notice-text">{text}</span>
            <button type="button" class="button" on:click=move |_| dismiss.run(())>
                "Dismiss"
            </button>
        </div>
    }
}
