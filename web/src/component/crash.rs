//! Tells the user that the worker has stopped, and offers a reload.

use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};

/// A card in the place of the page.
#[component]
pub(crate) fn Crash(
    /// The error of the worker.
    #[prop(into)]
    message: Signal<String>,
) -> impl IntoView {
    let reload = move |_| {
        // This fails only where reloading is forbidden. The button does nothing then.
        let _ = location().reload();
    };
    view! {
        <section class="crash" role="alert">
            <h1>
                <Badge
                    tone=Signal::stored(Tone::Crit)
                    word=Signal::stored("The engine has stopped".to_owned())
                />
            </h1>
            <p>"It runs in the background and cannot go on. This page shows its last state."</p>
            <pre class="crash-message">{message}</pre>
            <button type="button" class="button button-strong" on:click=reload>
                "Reload at this place"
            </button>
        </section>
    }
}
