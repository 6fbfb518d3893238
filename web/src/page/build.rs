//! The builder, which edits one view: by choices, as SQL or as a declaration.
//!
//! `choices` and `text` are two ways to change the same view, and `result` shows its rows after each
//! change. These are a preview, which the worker folds apart from the other views. So the definitions
//! change only when the view is kept.

mod choices;
mod filters;
mod result;
mod state;
mod text;

use everview_protocol::session::ViewProblem;
use leptos::prelude::*;

use crate::model::release::spoken;
use crate::model::route::{Page, Route};
use crate::model::view_edit::{self, TypedView};
use crate::reactive::{When, depend_on, part};
use crate::store::Store;
use choices::Choices;
use result::PreviewPane;
use state::{Failure, Stage, ViewBuilder, span};
use text::TextPane;

#[component]
pub(crate) fn BuildPage() -> impl IntoView {
    let store = expect_context::<Store>();
    // Another source has views of its own.
    let source = Memo::new(move |_| store.source());
    let edited = Memo::new(move |_| store.route.with(|route| route.edited.clone()));
    part(move || {
        depend_on(source);
        let replaces = edited.get();
        let building = untrack(|| ViewBuilder::begin(store, replaces));
        let content = move || match building.stage.get() {
            Stage::Loading => ().into_any(),
            Stage::Choosing | Stage::Writing => editing(building),
            Stage::OtherPart | Stage::Code => elsewhere(building),
        };
        view! { <div class="page page-fills build">{part(content)}</div> }
    })
}

fn editing(building: ViewBuilder) -> AnyView {
    let has_choices = building.stage.get() == Stage::Choosing;
    let says = move || match (building.draft.get(), building.replaces.get_value()) {
        (Some(draft), _) => sentence(draft.sentence()),
        (None, Some(view)) => format!("Change “{}”", spoken(&view)).into_any(),
        (None, None) => "A view as you wrote it".into_any(),
    };
    let refusal = Memo::new(move |_| match building.failure()? {
        Failure::Problem(taken @ ViewProblem::NameTaken(_)) => Some(view_edit::sentence(&taken)),
        Failure::NotKept(reason) => Some(format!("The view was not kept: {reason}.")),
        _ => None,
    });
    let keep = move || format!("Keep as “{}”", spoken(&building.typed.with(TypedView::name)));
    view! {
        <div class="build-head">
            <h1 class="answer">{part(says)}</h1>
            <div class="page-actions">
                <input
                    type="text"
                    aria-label="Name of the view"
                    placeholder="A name of your own"
                    maxlength="60"
                    autocomplete="off"
                    prop:value=Signal::derive(move || building.typed.get().words)
                    on:input:target=move |event| building.rename(event.target().value())
                />
                <button type="button" class="button button-quiet" on:click=move |_| building.cancel()>"Cancel"</button>
                <button type="button" class="button button-strong" disabled=move || !building.can_keep() on:click=move |_| building.keep()>
                    {part(keep)}
                </button>
            </div>
            <p class="problem" role="alert">{part(move || refusal.get())}</p>
        </div>
        <div class="build-parts" class:is-written=!has_choices>
            <When is_true=has_choices otherwise=move || view! { <TextPane building /> }><Choices building /></When>
            <PreviewPane building />
            <When is_true=has_choices><TextPane building /></When>
        </div>
    }
    .into_any()
}

/// Says where a view is written that has no declaration.
fn elsewhere(building: ViewBuilder) -> AnyView {
    let store = building.store();
    let name = building.replaces.get_value().unwrap_or_default();
    let route = store.route.get_untracked();
    let title = format!("Change “{}”", spoken(&name));
    let explain = |reason: &'static str, action: &'static str, target: Route| {
        view! {
            <div class="build-head"><h1 class="answer">{title}</h1></div>
            <div class="build-elsewhere">
                <p>{reason}</p>
                <a class="button" href=target.to_string()>{action}</a>
            </div>
        }
        .into_any()
    };
    match building.stage.get() {
        Stage::OtherPart => explain(
            "This view follows from a table or a permission in the definitions.",
            "Edit the definitions",
            route.on_draft(&name),
        ),
        _ if building.has_view(&name) => explain(
            "This view lives in the application’s code, as a reducer or in Rust. Change it there.",
            "Back to its rows",
            route.on(Page::View(name)),
        ),
        _ => explain("There is no view of this name.", "All views", route.on(Page::Views)),
    }
}

/// Draws a sentence with spaces between its words. What was chosen is marked.
fn sentence(words: Vec<(String, bool)>) -> AnyView {
    let part = |(words, is_chosen): (String, bool)| {
        let space = if words.starts_with(',') { "" } else { " " };
        if is_chosen {
            view! { {space}<b>{words}</b> }.into_any()
        } else {
            format!("{space}{words}").into_any()
        }
    };
    words.into_iter().map(part).collect_view().into_any()
}
