//! The guided tour. It starts only when the user chooses an entry point, and can be left at any
//! time.

use leptos::prelude::*;

use crate::component::icon::Icon;
use crate::model::route::Page;
use crate::model::tour::EntryPoint;
use crate::reactive::{part, react};
use crate::store::Store;

/// The current step, with buttons to go on and to leave.
#[component]
pub(super) fn Tour() -> impl IntoView {
    let store = expect_context::<Store>();
    // The tour advances when the user does what a step says.
    let is_view = Memo::new(move |_| store.route.with(|route| matches!(route.page, Page::View(_))));
    react(move || {
        if is_view.get() && store.travel().tour.get_untracked() == Some((EntryPoint::Events, 0)) {
            store.travel().tour.set(Some((EntryPoint::Events, 1)));
        }
    });
    let step = move || {
        store.travel().tour.get().and_then(|(entry_point, at)| {
            let steps = entry_point.steps();
            let words = *steps.get(at)?;
            let is_last = at + 1 == steps.len();
            let next = move |_| store.travel().tour.set((!is_last).then_some((entry_point, at + 1)));
            Some(view! {
                <div class="tour" role="status">
                    <span class="tour-number">{format!("{} of {}", at + 1, steps.len())}</span>
                    <span class="tour-words">{words}</span>
                    <button type="button" class="button" on:click=next>{if is_last { "Done" } else { "Next" }}</button>
                    <button type="button" class="icon" aria-label="Leave the tour" title="Leave the tour" on:click=move |_| store.travel().tour.set(None)>
                        {Icon::Close.draw()}
                    </button>
                </div>
            })
        })
    };
    part(step)
}
