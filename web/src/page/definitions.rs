//! The draft of the definitions, what a replay with it changes, and its release.
//!
//! When the user stops typing, `drafting` starts a dry run: in the tab if that has all events, and
//! else on the node. `effect` shows the cells that differ, and `cause` a refused event. The views
//! in use stay as they are until `release` publishes the draft or applies it to the tab.
//! `application` offers the changes for the source of an application, where they last.

mod application;
mod cause;
mod drafting;
mod effect;
mod release;

use leptos::prelude::*;

use crate::component::badge::Tone;
use crate::component::editor::CodeEditor;
use crate::component::icon::Icon;
use crate::dom::{focus, save};
use crate::model::release::{changed_lines, spoken};
use crate::model::route::Page;
use crate::reactive::{When, depend_on, part};
use crate::store::Store;
use drafting::DraftEditor;

#[component]
pub(crate) fn DefinitionsPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let source = Memo::new(move |_| {
        store.session.with(|open| open.as_ref().map(|open| open.source.clone()))
    });
    part(move || {
        depend_on(source);
        untrack(|| {
            let drafting = DraftEditor::begin(store);
            view! {
                <div class="definitions">
                    {head(drafting)}
                    {text(drafting)}
                    <div class="draft-effect">
                        {effect::result(drafting)}
                        {effect::rebuilt(drafting)}
                        {application::to_copy(drafting)}
                        {release::publish(drafting)}
                        {release::versions(drafting)}
                    </div>
                </div>
            }
        })
    })
}

/// Draws a button with a word.
fn button(class: &'static str, word: impl Into<String>, act: impl Fn() + 'static) -> AnyView {
    let word: String = word.into();
    let act: Box<dyn Fn()> = Box::new(act);
    view! { <button type="button" class=class on:click=move |_| act()>{word}</button> }.into_any()
}

/// Draws the title of a section, a note, and what can be done there.
fn caption(title: String, note: String, actions: AnyView) -> AnyView {
    view! {
        <div class="draft-caption">
            <h2>{title}</h2>
            <span class="draft-note">{note}</span>
            <span class="space"></span>
            {actions}
        </div>
    }
    .into_any()
}

fn head(drafting: DraftEditor) -> AnyView {
    let store = drafting.store();
    let views = move || store.route.with(|route| route.on(Page::Views).to_string());
    let edited = Memo::new(move |_| {
        let refusing = || Some(drafting.refused.get()?.view);
        store
            .route
            .with(|route| route.edited.clone().or_else(|| route.refused.and_then(|_| refusing())))
    });
    let title = move || {
        edited
            .get()
            .map_or_else(|| "Definitions".into(), |view| format!("Change “{}”", spoken(&view)))
    };
    let state = move || {
        drafting.has_draft.get().then(|| {
            let (pill, note) = if drafting.is_server {
                let note = format!("The server and everyone else still use {}.", drafting.name());
                ("Draft, only in this tab", note)
            } else {
                ("Draft, not applied", "The views of this tab have not changed yet.".into())
            };
            view! {
                <p class="draft-pill">{Tone::Idle.sign()} {pill}</p>
                <p class="draft-state">{note}</p>
            }
        })
    };
    let save_text = move |_| {
        let text = drafting.text();
        let is_json = text.trim_start().starts_with('{');
        save(if is_json { "views.json" } else { "views.toml" }, text.as_bytes());
    };
    let can_go_back = Memo::new(move |_| {
        !drafting.is_server
            && store.session.with(|open| open.as_ref().is_some_and(|it| it.can_go_back))
    });
    let actions = move || {
        let quiet = "button button-quiet";
        let has_draft = drafting.has_draft.get();
        let back = (can_go_back.get() && !has_draft)
            .then(|| button(quiet, "Restore the previous views", move || drafting.apply(None)));
        let undo = drafting.discarded.with(Option::is_some);
        let undo =
            undo.then(|| button(quiet, "Bring my draft back", move || drafting.bring_back()));
        let discard =
            has_draft.then(|| button(quiet, "Discard draft", move || drafting.replace(None)));
        (back, undo, discard)
    };
    view! {
        <div class="page-head">
            <h1>
                <a href=Signal::derive(views)>"Views"</a>
                <span aria-hidden="true">" / "</span>
                {part(title)}
            </h1>
            {part(state)}
            <div class="page-actions">
                <button type="button" class="button button-quiet draft-save" on:click=save_text>
                    {Icon::Save.draw()} "Save as a file"
                </button>
                {part(actions)}
            </div>
        </div>
    }
    .into_any()
}

fn text(drafting: DraftEditor) -> AnyView {
    let store = drafting.store();
    let annotations = drafting.annotations;
    let title = move || match (drafting.has_draft.get(), drafting.is_server) {
        (true, _) => format!("Draft against {}", drafting.name()),
        (false, true) => format!("The text of {}", drafting.name()),
        (false, false) => "The text in use".into(),
    };
    let tab = move |folds: bool, word: &'static str| {
        view! {
            <button
                type="button"
                class="tab"
                aria-pressed=Signal::derive(move || (annotations.folds.get() == folds).to_string())
                on:click=move |_| annotations.folds.set(folds)
            >
                {word}
            </button>
        }
    };
    let builder = move || store.route.with(|route| route.on(Page::Build).to_string());
    let on_write = Callback::new(move |text| drafting.write(text));
    let on_done = Callback::new(move |()| {
        if drafting.is_server {
            focus(release::REASON_ID);
        } else {
            drafting.release();
        }
    });
    let is_loaded = move || drafting.in_use.with(Option::is_some);
    view! {
        <section class="draft-text" aria-label="The draft">
            <div class="draft-caption">
                <h2>{part(title)}</h2>
                <span class="draft-note">{part(move || annotations.counts.with(|it| changed_lines(it)))}</span>
                <span class="space"></span>
                <div class="tabs" role="group" aria-label="Show">
                    {tab(true, "Changes")}
                    {tab(false, "All text")}
                    <a class="tab" href=Signal::derive(builder)>"Builder"</a>
                </div>
            </div>
            <When is_true=is_loaded>
                <CodeEditor
                    label="Definitions of the views, in TOML"
                    text=Signal::derive(move || drafting.text())
                    on_write
                    on_done
                    annotations
                />
            </When>
            {cause::refused_event(drafting)}
        </section>
    }
    .into_any()
}
