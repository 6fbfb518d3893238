//! The actions for the events between the marks.

use leptos::prelude::*;

use crate::model::format::{counted, position};
use crate::model::line::ViewportChange;
use crate::reactive::When;
use crate::store::Store;

/// The actions, once both marks are set.
#[component]
pub(super) fn Range(
    /// Called when one is chosen.
    #[prop(into)]
    on_done: Callback<()>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let range = Memo::new(move |_| store.route.with(|route| route.marks.range()));
    let loops = store.travel().loops;
    let words = move || {
        let (from, to) = range.get().unwrap_or_default();
        let events = counted(to - from.max(1) + 1, "event");
        format!("{} to {}: {events}", position(from), position(to))
    };
    let act = move |act: fn(Store, (u64, u64))| {
        move |_| {
            on_done.run(());
            act(store, range.get_untracked().unwrap_or_default());
        }
    };
    view! {
        <When is_true=move || range.get().is_some()>
            <div class="range" role="group" aria-label="Range">
                <h2>{Signal::derive(words)}</h2>
            <label class="row">
                <input type="checkbox" prop:checked=loops on:change=move |_| store.toggle_loop() />
                "Repeat this range (l)"
            </label>
            <div class="row">
                <button type="button" class="button" on:click=act(Store::list_range)>"List these events"</button>
                <button type="button" class="button" on:click=act(Store::export)>"Save these events"</button>
                <button type="button" class="button" on:click=act(|store, range| store.change_viewport(ViewportChange::At(range.into())))>
                    "Zoom to these events"
                </button>
                <button type="button" class="button" on:click=act(|store, _| store.unmark())>"Remove A and B"</button>
            </div>
            </div>
        </When>
    }
}
