//! The list of views.

use everview_protocol::session::ViewSummary;
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::format::{grouped, position};
use crate::model::route::Page;
use crate::reactive::{When, part};
use crate::store::Store;

/// All views with their sizes and states.
#[component]
pub(crate) fn ViewsPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let editor = move || store.route.with(|route| route.on(Page::Definitions).to_string());
    let builder = move || store.route.with(|route| route.on(Page::Build).to_string());
    let rows = move || {
        store.session.with(|session| {
            session.as_ref().map(|session| {
                session.views.iter().map(|known| row(known, session.position, store)).collect_view()
            })
        })
    };
    let is_empty = move || {
        store.session.with(|session| session.as_ref().is_some_and(|open| open.views.is_empty()))
    };
    view! {
        <div class="page views">
            <div class="page-head">
                <h1>"Views"</h1>
                <div class="page-actions">
                    <a class="button button-quiet" href=Signal::derive(editor)>"Edit the definitions"</a>
                    <a class="button button-strong" href=Signal::derive(builder)>"New view"</a>
                </div>
            </div>
            <div class="table-scroll" tabindex="0" role="region" aria-label="Views">
                <table class="table">
                    <thead>
                        <tr>
                            <th scope="col">"view"</th>
                            <th scope="col">"state"</th>
                            <th scope="col" class="number">"rows"</th>
                            <th scope="col" class="number">"as of"</th>
                        </tr>
                    </thead>
                    <tbody>{part(rows)}</tbody>
                </table>
            </div>
            <When is_true=is_empty>
                <p class="empty">"No view is defined. Open the editor and write one."</p>
            </When>
        </div>
    }
}

fn row(known: &ViewSummary, at: u64, store: Store) -> impl IntoView + use<> {
    let page = Page::View(known.name.clone());
    let href = move || store.route.with(|route| route.on(page.clone()).to_string());
    let (tone, word) = match known.troubles {
        0 => (Tone::Ok, "current".to_owned()),
        refusals => (Tone::Warn, format!("{} refused", grouped(refusals))),
    };
    let state = view! { <Badge tone=Signal::stored(tone) word=Signal::stored(word) /> };
    let repair = store.route.with_untracked(|route| route.on_draft(&known.name).to_string());
    let state = if tone == Tone::Ok {
        state.into_any()
    } else {
        view! { <a href=repair>{state}</a> }.into_any()
    };
    view! {
        <tr>
            <th scope="row"><a href=Signal::derive(href)>{known.name.clone()}</a></th>
            <td>{state}</td>
            <td class="number">{grouped(known.rows)}</td>
            <td class="number">{position(at)}</td>
        </tr>
    }
}
