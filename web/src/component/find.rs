//! A search for pages, views and events.

use leptos::html;
use leptos::prelude::*;
use web_sys::KeyboardEvent;

use crate::component::dialog::Dialog;
use crate::dom::focus_beside;
use crate::model::format::position;
use crate::model::route::{ClusterSection, Page, Route};
use crate::reactive::{part, react};
use crate::store::Store;

/// The maximum number of views that are listed.
const MAX_VIEWS: usize = 12;

/// The pages, with other words by which people look for them.
const PAGES: [(&str, &str, Page); 15] = [
    ("Overview", "start home", Page::Overview),
    ("Events", "streams log search", Page::Streams),
    ("Send a command", "write dispatch", Page::Commands),
    ("Views", "tables", Page::Views),
    ("New view", "build choose chart", Page::Build),
    ("Definitions", "edit views toml sql", Page::Definitions),
    ("Queries", "live waiting pending rejected commands", Page::Queries),
    ("Nodes", "cluster server map machines zones regions", Page::Cluster(ClusterSection::Map)),
    ("Application", "rejected commands users reactions webhooks", Page::Application),
    ("Failovers", "incidents outage", Page::Cluster(ClusterSection::Failovers)),
    ("Conflicts", "active-active merge", Page::Cluster(ClusterSection::Conflicts)),
    ("Uptime", "sla availability budget", Page::Cluster(ClusterSection::Availability)),
    ("Compare designs", "study topology years", Page::Cluster(ClusterSection::Study)),
    ("Faults", "chaos scenarios kill", Page::Chaos),
    ("Settings", "memory kept sessions time zone", Page::Settings),
];

/// A place to which the search leads.
#[derive(Debug, Clone, PartialEq)]
struct SearchHit {
    words: String,
    kind: &'static str,
    route: Route,
}

/// The search, as a dialog.
#[component]
pub(crate) fn FindDialog(is_open: RwSignal<bool>) -> impl IntoView {
    let store = expect_context::<Store>();
    let text = RwSignal::new(String::new());
    let list = NodeRef::<html::Ul>::new();
    react(move || {
        if is_open.get() {
            text.set(String::new());
        }
    });
    // At once, so that no letter that follows Ctrl+K is lost.
    let field = NodeRef::<html::Input>::new();
    react(move || {
        if let Some(field) = field.get() {
            // This has no effect before the dialog is shown, which looks for `autofocus` then.
            let _ = field.focus();
        }
    });
    let hits = Memo::new(move |_| hits(store, &text.get()));
    let go = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        if let Some(hit) = hits.with_untracked(|hits| hits.first().cloned()) {
            is_open.set(false);
            store.go(&hit.route);
        }
    };
    let row = move |hit: SearchHit| {
        let route = hit.route;
        view! {
            <li>
                <a class="hit" href=route.to_string() on:click=move |_| is_open.set(false)>
                    <span>{hit.words}</span>
                    <span class="hit-kind">{hit.kind}</span>
                </a>
            </li>
        }
    };
    let press = move |event: KeyboardEvent| {
        let is_forward = match event.key().as_str() {
            "ArrowDown" => true,
            "ArrowUp" => false,
            _ => return,
        };
        event.prevent_default();
        if let Some(list) = list.get_untracked() {
            focus_beside(&list, is_forward);
        }
    };
    view! {
        <Dialog title="Find" is_open on_close=move |()| is_open.set(false)>
            <form class="finder-form" on:submit=go on:keydown=press>
                <input
                    node_ref=field
                    autofocus=true
                    type="search"
                    aria-label="A page, a view, the number of an event, or a text in events"
                    placeholder="A page, a view, an event such as 1204, or a text"
                    autocomplete="off"
                    prop:value=text
                    on:input:target=move |event| text.set(event.target().value())
                />
                <ul class="hits" node_ref=list>
                    {part(move || hits.get().into_iter().map(row).collect_view())}
                </ul>
            </form>
        </Dialog>
    }
}

/// Returns the places that fit a text, the likeliest first.
fn hits(store: Store, text: &str) -> Vec<SearchHit> {
    let wanted = text.trim().to_lowercase();
    let here = store.route.get();
    let hit = |words: String, kind, route| SearchHit { words, kind, route };
    let fits = |text: &str| text.to_lowercase().contains(&wanted);
    let digits: String = wanted.chars().filter(char::is_ascii_digit).collect();
    let is_number = !digits.is_empty()
        && wanted.chars().all(|sign| sign.is_ascii_digit() || matches!(sign, '#' | ',' | ' '));
    let number =
        digits.parse::<u64>().ok().filter(|at| is_number && (1..=store.head()).contains(at));
    let event = number.map(|at| {
        let route = Route { at: Some(at), event: Some(at), ..here.on(Page::Streams) };
        hit(format!("Event {}", position(at)), "moment", route)
    });
    let views = store.session.with(|session| {
        let views = session.iter().flat_map(|open| &open.views);
        let names = views.map(|view| view.name.clone()).filter(|name| fits(name));
        names.take(MAX_VIEWS).collect::<Vec<_>>()
    });
    let views = views.into_iter().map(|name| {
        let route = here.on(Page::View(name.clone()));
        hit(name, "view", route)
    });
    let pages = PAGES.into_iter().filter(|(name, others, _)| fits(name) || fits(others));
    let pages = pages.filter(|(.., page)| match page {
        page if !store.offers(page) => false,
        Page::Cluster(
            ClusterSection::Map | ClusterSection::Failovers | ClusterSection::Availability,
        ) => true,
        Page::Cluster(ClusterSection::Conflicts) if store.is_server() => {
            store.with_status(|status| status.region.is_some()) == Some(true)
        }
        Page::Cluster(_) => !store.is_server(),
        _ => true,
    });
    let pages = pages.map(|(name, _, page)| hit(name.to_owned(), "page", here.on(page)));
    let in_events = (!wanted.is_empty()).then(|| {
        let mut route = here.on(Page::Streams);
        text.trim().clone_into(&mut route.filter.text);
        hit(format!("Events with “{}”", text.trim()), "search", route)
    });
    let mut named: Vec<SearchHit> = views.chain(pages).collect();
    // A whole name comes first, so that `events` leads to that page and not to a view of them.
    named.sort_by_key(|hit| hit.words.to_lowercase() != wanted);
    event.into_iter().chain(named).chain(in_events).collect()
}
