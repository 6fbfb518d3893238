//! The name of a view, what it shows in a sentence, and what can be done with it.

use everview_protocol::session::{
    ChartPage, Reply, Request, RowsFormat, RowsQuery, ViewPage as Page, ViewQuery,
};
use leptos::html;
use leptos::prelude::*;

use crate::component::icon::Icon;
use crate::component::noticed::NoticedButton;
use crate::dom::{close_elsewhere, copy, save};
use crate::model::chart::sentence;
use crate::model::format::{counted, position};
use crate::model::route::{self, Route, ViewForm};
use crate::model::sheet::upper;
use crate::reactive::{When, part};
use crate::store::Store;

/// The head of the page.
#[component]
pub(super) fn ViewHead(
    name: StoredValue<String>,
    /// The loaded rows.
    known: RwSignal<Option<Page>>,
    /// The rows as a chart.
    chart: RwSignal<Option<ChartPage>>,
    /// True if there is a chart to show.
    #[prop(into)]
    has_chart: Signal<bool>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let link = move |page: route::Page| {
        Signal::derive(move || store.route.with(|route| route.on(page.clone()).to_string()))
    };
    let tab = move |(form, _, word): (ViewForm, &'static str, &'static str)| {
        let is_it = move || store.route.with(|route| route.form == form);
        view! {
            <button
                type="button"
                class="tab"
                aria-pressed=Signal::derive(move || is_it().to_string())
                on:click=move |_| store.route.update(|route| route.form = form)
            >
                {word}
            </button>
        }
    };
    let says = move || {
        let said = chart.with(|page| page.as_ref().and_then(sentence));
        said.map(|(name, value)| view! { <b>{name}</b>{format!(" {value}")} })
    };
    let of = move |text_of: fn(&Page) -> String| {
        Signal::derive(move || known.with(|page| page.as_ref().map(text_of)))
    };
    let facts = of(|page| {
        format!("{} as of event {}", counted(page.total, "row"), position(page.position))
    });
    let digest = of(|page| page.digest.clone());
    view! {
        <div class="page-head">
            <h1>
                <a href=link(route::Page::Views)>"Views"</a>
                <span aria-hidden="true">" / "</span>
                {upper(&name.get_value().replace('_', " "))}
            </h1>
            <div class="page-actions">
                <NoticedButton />
                <When is_true=has_chart>
                    <div class="tabs" role="group" aria-label="Show as">{ViewForm::ALL.map(tab).collect_view()}</div>
                </When>
                <a class="button button-quiet" href=Signal::derive(move || store.route.with(|route| Route { edited: Some(name.get_value()), ..route.on(route::Page::Build) }.to_string()))>"Change this view"</a>
                <button
                    type="button"
                    class="button button-quiet"
                    aria-pressed=Signal::derive(move || store.route.with(|route| route.is_diff).to_string())
                    title="Show what differs between mark A and mark B, or the playhead (d)"
                    on:click=move |_| store.toggle_diff()
                >
                    "Compare"
                </button>
                <SaveRows name />
            </div>
        </div>
        <p class="says">{part(says)}</p>
        <div class="view-facts">
            {facts}
            <When is_true=move || known.with(Option::is_some)>
                <details id="view-digest" title=digest>
                    <summary>"Details"</summary>
                    "Digest "<code>{digest}</code>": equal rows have an equal digest, on every machine."
                </details>
            </When>
        </div>
    }
}

/// A menu that saves all rows, as they are filtered and sorted.
#[component]
fn SaveRows(name: StoredValue<String>) -> impl IntoView {
    let store = expect_context::<Store>();
    let menu = NodeRef::<html::Details>::new();
    close_elsewhere(menu);
    let is_copied = RwSignal::new(false);
    let take = move |format: RowsFormat| {
        is_copied.set(false);
        let (sort, filter) =
            store.route.with_untracked(|route| (route.sort.clone(), route.rows.clone()));
        let rows = ViewQuery { view: name.get_value(), sort, filter, first: 0, count: u32::MAX };
        store.ask(Request::Rows(RowsQuery { rows, format }), move |reply| {
            if let Reply::Impossible(reason) = &reply {
                store.notice.set(Some(format!("The rows cannot be saved: {reason}.")));
            }
            let Reply::Rows(Some(text)) = reply else { return };
            let file = |kind: &str| save(&format!("{}.{kind}", name.get_value()), text.as_bytes());
            match format {
                RowsFormat::Csv => file("csv"),
                RowsFormat::Json => file("json"),
                RowsFormat::Tabs => copy(&text, is_copied),
            }
        });
    };
    let button = move |format: RowsFormat, words: &'static str| {
        view! { <button type="button" class="button button-quiet" on:click=move |_| take(format)>{words}</button> }
    };
    view! {
        <details class="menu menu-right" node_ref=menu>
            <summary class="button button-quiet">{Icon::Save.draw()} "Save rows"</summary>
            <div class="menu-list" role="group" aria-label="Save rows">
                {button(RowsFormat::Csv, "As CSV")}
                {button(RowsFormat::Json, "As JSON")}
                {button(RowsFormat::Tabs, "Copy for a spreadsheet")}
                <p role="status">{Signal::derive(move || if is_copied.get() { "Copied." } else { "" })}</p>
            </div>
        </details>
    }
}
