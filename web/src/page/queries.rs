//! The live queries and the commands of an inspected page.

use everview_sync::devtools::PageQuery;
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::page_commands::PageCommands;
use crate::model::format::{counted, grouped};
use crate::model::inspected::query_text;
use crate::model::route::Page;
use crate::reactive::{When, part};
use crate::store::Store;

/// The maximum number of queries that are drawn.
const MAX_QUERIES: usize = 500;

#[component]
pub(crate) fn QueriesPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let page = store.inspected();
    let queries = Memo::new(move |_| page.with_state(|state| state.queries.clone()));
    let count = Memo::new(move |_| queries.with(|all| all.as_ref().map(Vec::len)));
    let summary = move || match count.get() {
        None => "They are known only while the page is linked.".to_owned(),
        Some(0) => "The page has no live query.".to_owned(),
        Some(count @ ..=MAX_QUERIES) => format!("The page keeps {} live.", grouped(count as u64)),
        Some(count) => format!("The first {MAX_QUERIES} of {}.", grouped(count as u64)),
    };
    let commands = move || {
        let words = page.with_state(|state| match store.head().saturating_sub(state.confirmed) {
            _ if state.pending.is_empty() && state.rejected.is_empty() => {
                "No command waits, and the page keeps no rejected one.".to_owned()
            }
            0 => String::new(),
            events => format!("The log ends with {}.", counted(events, "predicted event")),
        });
        words.unwrap_or_default()
    };
    let rows = move || {
        let queries = queries.get().unwrap_or_default();
        queries.into_iter().take(MAX_QUERIES).map(|query| row(query, store)).collect_view()
    };
    view! {
        <div class="page queries">
            <div class="page-head">
                <h1>"Queries"</h1>
                <p class="page-summary">{Signal::derive(summary)}</p>
            </div>
            <When is_true=move || count.get().is_some_and(|count| 0 < count)>
                <div class="table-scroll" tabindex="0" role="region" aria-label="Live queries">
                    <table class="table">
                        <thead>
                            <tr>
                                <th scope="col">"view"</th>
                                <th scope="col">"query"</th>
                                <th scope="col" class="number">"rows"</th>
                            </tr>
                        </thead>
                        <tbody>{part(rows)}</tbody>
                    </table>
                </div>
            </When>
            <When is_true=move || count.get().is_some()>
                <div class="page-head">
                    <h2>"Commands"</h2>
                    <p class="page-summary">{Signal::derive(commands)}</p>
                </div>
                <PageCommands stream=Signal::stored(None::<String>) />
            </When>
        </div>
    }
}

fn row(query: PageQuery, store: Store) -> AnyView {
    let text = match query_text(&query) {
        text if text.is_empty() => "all rows".into_any(),
        text => view! { <code>{text}</code> }.into_any(),
    };
    let link = query.view.map(|name| {
        let page = Page::View(name.clone());
        let href = move || store.route.with(|route| route.on(page.clone()).to_string());
        view! { <a href=Signal::derive(href)>{name}</a> }
    });
    let error = query.error.map(|error| {
        view! { <p><Badge tone=Signal::stored(Tone::Crit) word=Signal::stored(error) /></p> }
    });
    view! {
        <tr>
            <td>{link}</td>
            <td>{text}{error}</td>
            <td class="number">{query.rows.map_or_else(|| "–".into(), grouped)}</td>
        </tr>
    }
    .into_any()
}
