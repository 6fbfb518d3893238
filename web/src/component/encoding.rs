//! A dialog for the encoding of a file that is not UTF-8.

use everview_protocol::session::{EncodingChoice, EncodingQuestion};
use leptos::prelude::*;

use crate::component::dialog::Dialog;
use crate::model::format::grouped;
use crate::reactive::part;
use crate::store::Store;

/// Shows one line of the file in each encoding. A press on one reads on with it.
#[component]
pub(crate) fn EncodingDialog() -> impl IntoView {
    let store = expect_context::<Store>();
    let choice = move |EncodingChoice { label, hint, preview }| {
        let about = format!("{label}: {hint}");
        view! {
            <button type="button" class="choice" on:click=move |_| store.choose_encoding(label.clone())>
                <span class="choice-name"><bdo dir="ltr">{preview}</bdo><small>{about}</small></span>
            </button>
        }
    };
    let asked = move || {
        store.file().encoding.get().map(|EncodingQuestion { name, line, choices }| {
            view! {
                <p><strong>{name}</strong>{format!(" is not UTF-8. Choose the text that line {} should have.", grouped(line))}</p>
                <div role="group" aria-label="Encodings">{choices.into_iter().map(choice).collect_view()}</div>
            }
        })
    };
    view! {
        <Dialog
            title="Which text is right?"
            is_open=Signal::derive(move || store.file().encoding.with(Option::is_some))
            on_close=move |()| store.cancel_opening()
        >
            <div class="workspace-question">{part(asked)}</div>
        </Dialog>
    }
}
