//! A modal dialog.

use leptos::html;
use leptos::prelude::*;

use crate::component::icon::Icon;
use crate::reactive::{When, react};

/// The browser's own dialog: it keeps the focus inside, closes on Escape and returns the focus.
#[component]
pub(crate) fn Dialog(
    title: &'static str,
    #[prop(into)] is_open: Signal<bool>,
    /// Called when the user closes it.
    #[prop(into)]
    on_close: Callback<()>,
    children: ChildrenFn,
) -> impl IntoView {
    let dialog = NodeRef::<html::Dialog>::new();
    react(move || {
        let Some(dialog) = dialog.get() else { return };
        if is_open.get() && !dialog.open() {
            // This fails only for a dialog that is open already or not in the document.
            let _ = dialog.show_modal();
        } else if !is_open.get() && dialog.open() {
            dialog.close();
        }
    });
    let closed = move |_| {
        if is_open.get_untracked() {
            on_close.run(());
        }
    };
    view! {
        <dialog class="dialog" node_ref=dialog aria-label=title on:close=closed>
            <header class="dialog-head">
                <h2>{title}</h2>
                <button type="button" class="icon" aria-label="Close" on:click=move |_| on_close.run(())>
                    {Icon::Close.draw()}
                </button>
            </header>
            <When is_true=move || is_open.get()>{children()}</When>
        </dialog>
    }
}
