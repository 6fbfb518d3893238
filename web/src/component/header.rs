//! The header: the source of the events, the pages, and what helps on every page.

use everview_protocol::session::{ConnectionState, SessionState, Source};
use leptos::prelude::*;

use crate::component::health::HealthMark;
use crate::component::icon::Icon;
use crate::component::page_status::PageConnection;
use crate::model::format::host;
use crate::model::route::{ClusterSection, Page, Route};
use crate::store::FIRST_SEED;
use crate::theme::Theme;

/// The actions of the header.
#[derive(Clone, Copy)]
pub(crate) struct HeaderCalls {
    /// Opens something else.
    pub(crate) open: Callback<()>,
    /// Looks for a page, a view or an event.
    pub(crate) find: Callback<()>,
    /// Shows the help for the keys.
    pub(crate) help: Callback<()>,
}

#[component]
pub(crate) fn Header(
    /// The open session.
    #[prop(into)]
    session: Signal<Option<SessionState>>,
    /// The connection, which may have moved to another node than the one that was opened.
    connection: RwSignal<Option<ConnectionState>>,
    /// The current route.
    #[prop(into)]
    route: Signal<Route>,
    /// True if no source could be opened.
    is_stranded: RwSignal<bool>,
    calls: HeaderCalls,
    /// The buttons for a link and for the login.
    children: Children,
) -> impl IntoView {
    let source = move || {
        let followed = || connection.with(|it| it.as_ref().map(|it| host(&it.url).to_owned()));
        let open = session.with(|session| {
            let source = &session.as_ref()?.source;
            let node = matches!(source, Source::Server { .. }).then(followed).flatten();
            Some(node.unwrap_or_else(|| name(source)))
        });
        open.unwrap_or_else(|| if is_stranded.get() { "Nothing open" } else { "…" }.into())
    };
    let theme = Theme::load();
    let link = move |page: Page| {
        Signal::derive(move || route.with(|route| route.on(page.clone()).to_string()))
    };
    view! {
        <header class="header">
            <a class="brand" href=link(Page::Overview) aria-label="Everview, overview">
                <svg class="brand-sign" viewBox="0 0 24 20" aria-hidden="true">
                    <path d="M1 8h2v6H1zM5 5h2v9H5zM9 9h2v5H9zM17 7h2v7h-2zM21 10h2v4h-2z" />
                    <path class="brand-here" d="M13 0h2v20h-2z" />
                </svg>
                <span class="brand-name">"Everview"</span>
            </a>
            <button
                type="button"
                class="source"
                title="Open a file, an address or the simulation"
                on:click=move |_| calls.open.run(())
            >
                <span class="source-name">{Signal::derive(source)}</span>
                {Icon::Down.draw()}
            </button>
            <Pages route />
            <span class="header-space"></span>
            <HealthMark />
            <PageConnection />
            <button
                type="button"
                class="button button-quiet"
                title="Find a page, a view or an event (Ctrl + K)"
                on:click=move |_| calls.find.run(())
            >
                {Icon::Find.draw()}
                <span class="button-word">"Find"</span>
            </button>
            {children()}
            <a class="icon header-help" aria-label="Settings" title="Settings" href=link(Page::Settings)>
                {Icon::Settings.draw()}
            </a>
            <button
                type="button"
                class="icon"
                aria-label=Signal::derive(move || format!("Colours: {}", theme.name()))
                title=Signal::derive(move || format!("Colours: {}", theme.name()))
                on:click=move |_| theme.turn()
            >
                {Icon::Theme.draw()}
            </button>
            <button
                type="button"
                class="icon header-help"
                aria-label="Keys"
                title="Keys (?)"
                on:click=move |_| calls.help.run(())
            >
                "?"
            </button>
        </header>
    }
}

/// Links to the pages, which keep the rest of the route. A narrow screen shows them as a list
/// under the name of the current one.
#[component]
fn Pages(route: Signal<Route>) -> impl IntoView {
    let is_open = RwSignal::new(false);
    let store = expect_context::<crate::store::Store>();
    // The name stays while the node does not respond.
    let is_cluster = Memo::new(move |before: Option<&bool>| {
        let has_store = store.with_status(|status| status.store.is_some());
        store.is_server() && has_store.or(before.copied()).unwrap_or(false)
    });
    let area = move |page: &Page| match page {
        Page::Cluster(_) if store.is_server() && !is_cluster.get() => "Server",
        page => area(page),
    };
    let current = Memo::new(move |_| route.with(|route| area(&route.page)));
    let link = move |page: Page| {
        let page = StoredValue::new(page);
        let word = Signal::derive(move || page.with_value(area));
        let href = move || route.with(|route| route.on(page.get_value()).to_string());
        view! {
            <a
                class="pages-link"
                hidden=Signal::derive(move || !store.offers(&page.get_value()))
                href=Signal::derive(href)
                aria-current=Signal::derive(move || (current.get() == word.get()).then_some("page"))
                on:click=move |_| is_open.set(false)
            >
                {word}
            </a>
        }
    };
    view! {
        <button
            type="button"
            class="pages-button"
            aria-expanded=Signal::derive(move || is_open.get().to_string())
            on:click=move |_| is_open.update(|is_open| *is_open = !*is_open)
        >
            {current}
            {Icon::Down.draw()}
        </button>
        <nav class="pages" class:pages-open=is_open aria-label="Pages">
            {AREAS.map(link).collect_view()}
        </nav>
    }
}

const AREAS: [Page; 7] = [
    Page::Overview,
    Page::Streams,
    Page::Views,
    Page::Queries,
    Page::Application,
    Page::Cluster(ClusterSection::Map),
    Page::Chaos,
];

/// Returns the name of the area to which a page belongs.
const fn area(page: &Page) -> &'static str {
    match page {
        Page::Overview | Page::Board(_) => "Overview",
        Page::Streams | Page::Commands => "Events",
        Page::Views | Page::View(_) | Page::Definitions | Page::Build => "Views",
        Page::Queries => "Queries",
        Page::Application => "Application",
        Page::Cluster(_) => "Cluster",
        Page::Chaos => "Faults",
        Page::Settings => "Settings",
    }
}

/// Returns the name of a source.
pub(crate) fn name(source: &Source) -> String {
    match source {
        Source::Simulation { seed: FIRST_SEED } => "A made-up shop".to_owned(),
        Source::Simulation { seed } => format!("A made-up shop, seed {seed}"),
        Source::Scenario { text } => Source::title(text).to_owned(),
        Source::Server { url } => host(url).to_owned(),
        Source::File { name, .. } if source.page().is_some() => format!("Page: {name}"),
        Source::File { name, .. } => name.clone(),
    }
}
