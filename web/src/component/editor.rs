//! An editor of definitions. It completes names, and finds those that no event has.

use everview_protocol::session::{Reply, Request, TypeFields};
use leptos::html;
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::word::{Completion, completion};
use crate::reactive::{part, react};
use crate::store::Store;

#[component]
pub(crate) fn Editor(
    /// The accessible name.
    label: &'static str,
    #[prop(into)] text: Signal<String>,
    /// Called with the text whenever it changes.
    #[prop(into)]
    on_write: Callback<String>,
    /// Called when the user is done: with Ctrl+Enter or, if `is_eager`, on leaving the text.
    #[prop(into)]
    on_done: Callback<()>,
    #[prop(optional)] is_eager: bool,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let area = NodeRef::<html::Textarea>::new();
    let found = RwSignal::new(Completion::default());
    let types = RwSignal::new(Vec::<TypeFields>::new());
    let generation =
        Memo::new(move |_| store.session.with(|open| open.as_ref().map(|open| open.generation)));
    react(move || {
        let _ = generation.get();
        store.ask(Request::Fields, move |reply| {
            if let Reply::Fields(fields) = reply {
                types.try_set(fields);
            }
        });
    });
    let look = move || {
        let Some(area) = area.get_untracked() else { return };
        let caret = area.selection_start().ok().flatten().unwrap_or_default() as usize;
        found.set(types.with_untracked(|types| completion(&area.value(), caret, types)));
    };
    let complete = move |name: &str| {
        let Some(area) = area.get_untracked() else { return };
        let caret = area.selection_start().ok().flatten().unwrap_or_default();
        let from = u32::try_from(found.with_untracked(|found| found.from)).unwrap_or(caret);
        // The browser keeps the other text, and can undo this.
        if area.set_range_text_with_start_and_end(name, from, caret).is_ok() {
            let end = from + u32::try_from(name.encode_utf16().count()).unwrap_or_default();
            let _ = area.set_selection_range(end, end);
            let _ = area.focus();
            found.set(Completion::default());
            on_write.run(area.value());
        }
    };
    let press = move |event: leptos::ev::KeyboardEvent| {
        if !event.ctrl_key() && !event.meta_key() {
            return;
        }
        let first = found.with_untracked(|found| found.names.first().cloned());
        match (event.key().as_str(), first) {
            ("Enter", _) => on_done.run(()),
            (" ", Some(name)) => complete(&name),
            _ => return,
        }
        event.prevent_default();
    };
    let offered = move || {
        let offer = |name: String| {
            let shown = name.clone();
            view! {
                <button type="button" class="chip" on:click=move |_| complete(&name)>{shown}</button>
            }
        };
        found.with(|found| found.names.clone()).into_iter().map(offer).collect_view()
    };
    let hint = move || match found.with(|found| found.names.len()) {
        0 => "Names are completed as you type.",
        _ => "Ctrl+Space takes the first:",
    };
    view! {
        <textarea
            id="definitions-text"
            class="definitions-text"
            node_ref=area
            aria-label=label
            spellcheck="false"
            autocomplete="off"
            wrap="off"
            prop:value=text
            on:input:target=move |event| {
                on_write.run(event.target().value());
                look();
            }
            on:click=move |_| look()
            on:change=move |_| if is_eager { on_done.run(()) }
            on:keydown=press
        ></textarea>
        <div class="chips editor-names" role="group" aria-label="Names that fit">
            <span class="hint">{hint}</span>
            {part(offered)}
        </div>
        <Misspelt generation />
    }
}

/// The names in the views that no event has, each with the closest one.
#[component]
fn Misspelt(generation: Memo<Option<u32>>) -> impl IntoView {
    let store = expect_context::<Store>();
    let found = RwSignal::new(Vec::<String>::new());
    react(move || {
        let _ = generation.get();
        store.ask(Request::Misspelt, move |reply| {
            if let Reply::Misspelt(names) = reply {
                found.try_set(names);
            }
        });
    });
    let warning = |words: String| {
        view! { <li><Badge tone=Signal::stored(Tone::Warn) word=Signal::stored(words) /></li> }
    };
    let list = move || found.get().into_iter().map(warning).collect_view();
    view! { <div id="misspelt" role="status"><ul class="checks">{part(list)}</ul></div> }
}
