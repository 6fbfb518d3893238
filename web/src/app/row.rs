//! The drawer of a row: why a cell has its value, with the history of the row.

use everview_protocol::board::Unit;
use everview_protocol::session::{
    HistoryPage, HistoryQuery, Reply, Request, Version, WhyPage, WhyQuery,
};
use everview_sync::definitions::text_at;
use leptos::prelude::*;

use crate::component::history::event_list;
use crate::component::icon::Icon;
use crate::component::why::{Why, unit_of_other};
use crate::model::format::position;
use crate::model::route::Page;
use crate::model::why::row_events;
use crate::page::view::OpenView;
use crate::reactive::{When, part, react};
use crate::store::{SerialRequests, Store};
use crate::zone::Zone;

/// The number of changes to a row that are loaded at once.
const CHANGES: u32 = 50;

/// A row, as the name of its view and the text of its key.
type RowName = (String, String);

/// The drawer of the row that the route names.
#[component]
pub(super) fn RowDrawer() -> impl IntoView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    let row = Memo::new(move |_| {
        store.route.with(|route| match (&route.page, &route.selected) {
            (Page::View(view), Some(selected)) => Some((view.clone(), selected.key.clone())),
            _ => None,
        })
    });
    let is_open = Memo::new(move |_| {
        store.route.with(|route| route.is_explained) && row.with(Option::is_some)
    });
    let name = move || row.get().unwrap_or_default();
    view! {
        <When is_true=is_open>
            <aside class="drawer" id="drawer" tabindex="-1" aria-label="Row">
                <header class="drawer-head">
                    <h2 class="drawer-about">
                        {Signal::derive(move || format!("{} / {}", name().0, row_words(&name().1, zone)))}
                    </h2>
                    <button type="button" class="icon" aria-label="Close" title="Close (Esc)" on:click=move |_| store.close()>
                        {Icon::Close.draw()}
                    </button>
                </header>
                <WhyPane row />
            </aside>
        </When>
    }
}

/// The only row of a view without a key has nothing that names it.
fn row_words(key: &str, zone: Zone) -> String {
    if key.is_empty() { "its only row".into() } else { zone.readable(key) }
}

/// The version of the log and the position of the worker's playhead.
fn moment(store: Store) -> Memo<((u32, u32), u64)> {
    let history = store.history();
    Memo::new(move |_| {
        let position =
            store.session.with(|session| session.as_ref().map_or(0, |session| session.position));
        (history.get(), position)
    })
}

/// The explanation of the chosen cell's value.
#[component]
fn WhyPane(row: Memo<Option<RowName>>) -> impl IntoView {
    let store = expect_context::<Store>();
    let known = RwSignal::new(None::<Result<WhyPage, String>>);
    let column = Memo::new(move |_| {
        store.route.with(|route| route.selected.as_ref().and_then(|row| row.column.clone()))
    });
    let moment = moment(store);
    react(move || {
        let _ = moment.get();
        let Some((view, key)) = row.get() else { return };
        let query = WhyQuery { view, key, column: column.get() };
        let asked = query.clone();
        store.ask(Request::Why(query), move |reply| {
            let is_wanted = row.try_get_untracked().flatten() == Some((asked.view, asked.key))
                && column.try_get_untracked() == Some(asked.column);
            match reply {
                Reply::Why(why) if is_wanted => known.set(Some(Ok(why))),
                Reply::Impossible(reason) if is_wanted => known.set(Some(Err(reason))),
                _ => {}
            }
        });
    });
    // Other events leave the drawer alone, and with it the focus and an open list.
    let known = Memo::new(move |_| {
        known.get().map(|known| known.map(|why| WhyPage { position: 0, ..why }))
    });
    let open_view = expect_context::<RwSignal<OpenView>>();
    let open_view = Memo::new(move |_| open_view.get());
    let by_size = RwSignal::new(false);
    let loaded = RowHistory::load(store, row);
    let history = Memo::new(move |_| loaded.versions());
    part(move || {
        known.get().map(|known| match known {
            Ok(why) => {
                let OpenView { definition, labels } = open_view.get();
                let is_label = labels.contains(&why.column);
                let below = move || loaded.end();
                let name = row.get_untracked().map_or_default(|(view, _)| view);
                let sql = text_at(&definition, &format!("views.{name}.sql")).unwrap_or_default();
                view! { <Why unit=Unit::of_column(&why.column) why by_size is_label sql history below /> }.into_any()
            }
            // A row that is gone still has its history.
            Err(reason) => {
                let events = move || event_list(&row_events(&[], &history.read(), ""), "", &|_, column| unit_of_other(column));
                view! {
                    <p class="says" role="status">{format!("There is no value: {reason}.")}</p>
                    <div class="drawer-body" tabindex="0" role="region" aria-label="History of the row">
                        {part(events)} {loaded.end()}
                    </div>
                }
                .into_any()
            }
        })
    })
}

/// The changes of a row up to the playhead, as far back as they were looked for.
#[derive(Clone, Copy)]
struct RowHistory {
    store: Store,
    row: Memo<Option<RowName>>,
    /// The changes, with the row that they belong to.
    known: RwSignal<Option<(RowName, HistoryPage)>>,
    is_looking_back: RwSignal<bool>,
}

impl RowHistory {
    /// Loads the latest changes, and again whenever the playhead moves.
    fn load(store: Store, row: Memo<Option<RowName>>) -> Self {
        let history =
            Self { store, row, known: RwSignal::new(None), is_looking_back: RwSignal::new(false) };
        let moment = moment(store);
        let turn = StoredValue::new(SerialRequests::Free);
        let want = move || {
            let asked = row.get_untracked().unwrap_or_default();
            let request = query(&asked, None);
            let on_reply = move |reply| {
                history.is_looking_back.try_set(false);
                let page =
                    if let Reply::History(page) = reply { Some((asked, page)) } else { None };
                history.known.try_set(page);
            };
            (request, on_reply)
        };
        react(move || {
            let _ = (moment.get(), row.get());
            store.ask_serially(turn, want);
        });
        history
    }

    fn page(self) -> Option<HistoryPage> {
        self.known
            .get()
            .filter(|(row, _)| self.row.read().as_ref() == Some(row))
            .map(|known| known.1)
    }

    fn versions(self) -> Vec<Version> {
        self.page().map_or_default(|page| page.versions)
    }

    /// Goes back stretch by stretch until some earlier changes are found, or the user stops it.
    fn look_back(self) {
        let Some((row, page)) = self.known.get_untracked() else { return };
        // The next live event would start the list anew.
        if untrack(|| self.store.is_following() && self.store.goes_on()) {
            self.store.seek(page.position);
        }
        self.is_looking_back.set(true);
        self.store.ask(query(&row, page.next), move |reply| {
            if self.is_looking_back.try_get_untracked() != Some(true) {
                return;
            }
            let Reply::History(earlier) = reply else { return self.is_looking_back.set(false) };
            let goes_on = earlier.versions.is_empty() && earlier.next.is_some();
            let versions = [page.versions, earlier.versions].concat();
            self.known.set(Some((row, HistoryPage { versions, next: earlier.next, ..page })));
            if goes_on { self.look_back() } else { self.is_looking_back.set(false) }
        });
    }

    /// Says where the list of the row's changes ends, unless it is whole.
    fn end(self) -> AnyView {
        let ends = Memo::new(move |_| self.page().map(|page| (page.next, page.since)));
        let words = move || match ends.get()? {
            (Some(next), _) => {
                Some(format!("All changes of the row are listed back to {}.", position(next)))
            }
            (None, 0) => None,
            (None, since) => {
                Some(format!("The node has not looked at the row before {}.", position(since)))
            }
        };
        let toggle = move |_| {
            if self.is_looking_back.get_untracked() {
                self.is_looking_back.set(false);
            } else {
                self.look_back();
            }
        };
        view! {
            <p class="hint" role="status" id="history-words">{Signal::derive(words)}</p>
            <When is_true=move || matches!(ends.get(), Some((Some(_), _)))>
                <button type="button" class="button" on:click=toggle>
                    {move || if self.is_looking_back.get() { "Stop looking back" } else { "Look further back" }}
                </button>
            </When>
        }
        .into_any()
    }
}

fn query((view, key): &RowName, before: Option<u64>) -> Request {
    Request::History(HistoryQuery { view: view.clone(), key: key.clone(), before, count: CHANGES })
}
