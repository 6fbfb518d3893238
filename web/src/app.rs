//! The frame around the pages, and the choice of the page by the route.
//!
//! `App` starts the `Store` and provides it as context. The files here connect the store to the
//! parts that all pages share: the time bar, the drawers, keyboard shortcuts, forks, sharing, and
//! the banners about the connection and the simulation. A new page needs a variant of `Page` in
//! `model/route.rs`, and its component here.

mod connection;
mod focus;
mod forks;
mod keys;
mod login;
mod markers;
mod origin;
mod range;
mod row;
mod share;
mod time;
mod tour;

use std::mem::Discriminant;

use everview_protocol::session::{EventDetail, Reply, Request};
use leptos::prelude::*;
use web_sys::DragEvent;

use crate::component::crash::Crash;
use crate::component::drawer::{Drawer, DrawerCalls};
use crate::component::encoding::EncodingDialog;
use crate::component::find::FindDialog;
use crate::component::header::{Header, HeaderCalls};
use crate::component::help::Help;
use crate::component::mapping::MappingDialog;
use crate::component::notice::Notice;
use crate::component::opener::Opener;
use crate::component::page_status::PageLinkBar;
use crate::component::progress::Progress;
use crate::component::workspaces::MisfitDialog;
use crate::dom::{focus, on_window};
use crate::model::route::Page;
use crate::page::application::ApplicationPage;
use crate::page::board::{BoardPage, FigureDrawer};
use crate::page::build::BuildPage;
use crate::page::chaos::{ChaosDrafts, ChaosPage};
use crate::page::cluster::ClusterPage;
use crate::page::commands::CommandsPage;
use crate::page::definitions::DefinitionsPage;
use crate::page::overview::OverviewPage;
use crate::page::queries::QueriesPage;
use crate::page::settings::SettingsPage;
use crate::page::streams::StreamsPage;
use crate::page::view::{OpenView, ViewPage};
use crate::page::views::ViewsPage;
use crate::reactive::{When, depend_on, part, react};
use crate::store::Store;
use crate::zone::Zone;
use connection::ConnectionBar;
use forks::WhatIfBar;
use login::LoginMenu;
use origin::{NothingOpen, PresentNote, SimulationFrame};
use row::RowDrawer;
use share::{CapsuleBar, SharePanel};
use time::{PositionSearch, Time};
use tour::Tour;

/// The dashboard.
#[component]
pub(crate) fn App() -> impl IntoView {
    let store = Store::start();
    provide_context(store);
    provide_context(ChaosDrafts::default());
    provide_context(RwSignal::new(OpenView::default()));
    provide_context(Zone::load());
    let is_opener_open = store.origin().is_choosing;
    let is_help_open = RwSignal::new(false);
    let is_finder_open = RwSignal::new(false);
    keys::listen(store, is_help_open, is_finder_open);
    focus::keep(store);
    let calls = HeaderCalls {
        open: Callback::new(move |()| is_opener_open.set(true)),
        find: Callback::new(move |()| is_finder_open.set(true)),
        help: Callback::new(move |()| is_help_open.set(true)),
    };
    let is_dropping = watch_drops(store);
    view! {
        <div
            class="app"
            class:app-what-if=move || store.fork().is_some()
            class:app-empty=move || store.source().is_none() && !store.is_simulation()
            class:app-simulated=move || store.is_simulation()
        >
            <button type="button" class="skip" on:click=|_| focus("main")>"Skip to the page"</button>
            <SimulationFrame />
            <Header session=store.session connection=store.connection() route=store.route is_stranded=store.origin().is_stranded calls>
                <SharePanel />
                <LoginMenu />
            </Header>
            <main id="main" class="main" tabindex="-1">
                <Progress
                    opening=store.file().progress
                    on_show=move |()| store.show_opening()
                    on_cancel=move |()| store.cancel_opening()
                />
                <Notice text=store.notice warning=store.warning />
                {part(move || store.crash.get().map(|message| view! { <Crash message=Signal::stored(message) /> }))}
                <ConnectionBar />
                <PageLinkBar />
                <CapsuleBar />
                <Tour />
                <WhatIfBar />
                <PresentNote />
                <CurrentPage />
                <PositionSearch />
            </main>
            <Beside />
            <Time />
        </div>
        <Opener
            is_open=is_opener_open
            on_files=move |files| store.open_files(&files)
            on_sort=move |is_sorted| store.send(Request::SortFiles(is_sorted))
            on_ask_mapping=move |asks| store.send(Request::AskMapping(asks))
            on_url=move |url: String| store.open_url(&url)
            on_connect=move |url: String| store.connect(&url)
            on_simulate=move |seed| store.simulate(seed)
        />
        <MappingDialog
            question=store.file().mapping
            problem=store.notice
            on_preview=Callback::new(move |(chosen, on_reply): (_, Callback<Reply>)| {
                store.ask(Request::PreviewMapping(chosen), move |reply| on_reply.run(reply));
            })
            on_confirm=move |chosen| store.confirm_mapping(chosen)
            on_cancel=move |()| store.cancel_opening()
        />
        <EncodingDialog />
        <MisfitDialog />
        <FindDialog is_open=is_finder_open />
        <Help is_open=is_help_open />
        <When is_true=move || is_dropping.get()>
            <div class="drop" aria-hidden="true"><p>"Drop it to open it"</p></div>
        </When>
    }
}

/// The page in the route.
#[component]
fn CurrentPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let page = Memo::new(move |_| store.route.with(|route| route.page.clone()));
    // While the engine starts, the node computes a board, and the simulation's first page says what
    // Everview is.
    // It does not read `page`: Leptos would not redraw for a memo that only the check of another one has updated.
    let is_open = Memo::new(move |_| match store.route.with(|route| route.page.clone()) {
        Page::Overview => store.source().is_some() || store.is_simulation(),
        Page::Board(_) => store.source().is_some(),
        _ => store.session.with(Option::is_some),
    });
    let is_simulation = Memo::new(move |_| store.is_simulation());
    let is_server = Memo::new(move |_| store.is_server());
    let source = Memo::new(move |_| store.source());
    // Otherwise the Tab key would have to pass the whole header again after each link.
    Effect::new(move |before: Option<Discriminant<Page>>| {
        let now = page.with(std::mem::discriminant);
        if before.is_some_and(|before| before != now) {
            // At once: a frame later, it would take the focus from where a key has just put it.
            focus("main");
        }
        now
    });
    part(move || {
        // The builder and a board keep what they have learned about their source.
        if !is_simulation.get() {
            depend_on(source);
        }
        if !is_open.get() {
            return view! { <NothingOpen /> }.into_any();
        }
        // A link to a page that this source lacks leads to its first one.
        let shown = match page.get() {
            Page::Cluster(_) | Page::Chaos if !is_simulation.get() && !is_server.get() => {
                Page::Overview
            }
            Page::Application if !is_server.get() => Page::Overview,
            Page::Queries | Page::Commands if !untrack(|| store.offers(&page.get())) => {
                Page::Overview
            }
            page => page,
        };
        match shown {
            Page::Application => view! { <ApplicationPage /> }.into_any(),
            Page::Overview => view! { <OverviewPage /> }.into_any(),
            Page::Board(name) => view! { <BoardPage name /> }.into_any(),
            Page::Streams => view! { <StreamsPage /> }.into_any(),
            Page::Views => view! { <ViewsPage /> }.into_any(),
            Page::View(name) => view! { <ViewPage name /> }.into_any(),
            Page::Definitions => view! { <DefinitionsPage /> }.into_any(),
            Page::Build => view! { <BuildPage /> }.into_any(),
            Page::Commands => view! { <CommandsPage /> }.into_any(),
            Page::Queries => view! { <QueriesPage /> }.into_any(),
            Page::Cluster(section) => view! { <ClusterPage section /> }.into_any(),
            Page::Chaos => view! { <ChaosPage /> }.into_any(),
            Page::Settings => view! { <SettingsPage /> }.into_any(),
        }
    })
}

/// The drawer beside the page, with an event or a row.
#[component]
fn Beside() -> impl IntoView {
    let store = expect_context::<Store>();
    let has_event = Memo::new(move |_| store.route.with(|route| route.event.is_some()));
    view! {
        <When is_true=has_event otherwise=|| view! { <RowDrawer /> <FigureDrawer /> }>
            <EventDrawer />
        </When>
    }
}

/// The drawer of the event in the route.
#[component]
fn EventDrawer() -> impl IntoView {
    let store = expect_context::<Store>();
    let wanted = Memo::new(move |_| store.route.with(|route| route.event));
    let generation = Memo::new(move |_| {
        store.session.with(|session| session.as_ref().map(|session| session.generation))
    });
    let event = RwSignal::new(None::<EventDetail>);
    react(move || {
        let _ = generation.get();
        match wanted.get() {
            None => event.set(None),
            Some(position) => store.ask(Request::Event { position }, move |reply| {
                // The drawer may be closed by now.
                if let Reply::Event(found) = reply
                    && wanted.try_get_untracked().flatten() == Some(position)
                {
                    event.set(found);
                }
            }),
        }
    });
    let calls = DrawerCalls {
        close: Callback::new(move |()| store.route.update(|route| route.event = None)),
        seek: Callback::new(move |position| store.jump(position)),
        open: Callback::new(move |position| {
            store.route.update(|route| route.event = Some(position));
        }),
        what_if: Callback::new(move |what| store.what_if(what)),
    };
    let link = Signal::derive(move || {
        let stream = event.with(|event| event.as_ref().map(|event| event.row.stream.clone()));
        store.route.with(|route| route.on_stream(&stream.unwrap_or_default()).to_string())
    });
    let head = Signal::derive(move || store.head());
    part(move || {
        let is_open = event.with(Option::is_some);
        is_open.then(|| {
            let event = Signal::derive(move || event.get().unwrap_or_else(nothing));
            view! { <Drawer event stream_link=link head calls is_simulated=untrack(|| store.is_simulation()) /> }
        })
    })
}

/// Opens the files that the user drops anywhere. Returns true while a file is over the page.
fn watch_drops(store: Store) -> RwSignal<bool> {
    use wasm_bindgen::JsCast as _;
    let is_dropping = RwSignal::new(false);
    on_window("dragover", move |event| {
        event.prevent_default();
        is_dropping.set(true);
    });
    on_window("dragleave", move |event| {
        if event.unchecked_ref::<DragEvent>().related_target().is_none() {
            is_dropping.set(false);
        }
    });
    on_window("drop", move |event| {
        event.prevent_default();
        is_dropping.set(false);
        let files =
            event.unchecked_ref::<DragEvent>().data_transfer().and_then(|data| data.files());
        if let Some(files) = files {
            store.open_files(&files);
        }
    });
    is_dropping
}

/// Returns an empty event, which the drawer shows while it closes.
fn nothing() -> EventDetail {
    EventDetail {
        row: everview_protocol::session::EventRow {
            position: 0,
            time_ms: None,
            gap_ms: None,
            event_type: String::new(),
            stream: String::new(),
            size: 0,
            brief: String::new(),
        },
        id: String::new(),
        source: String::new(),
        version: 0,
        epoch: 0,
        time: None,
        data: "null".into(),
        json: String::new(),
    }
}
