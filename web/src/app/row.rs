//! The drawer of a row: why a cell has its value, and the history of the row.

use everview_protocol::board::Unit;
use everview_protocol::session::{HistoryPage, HistoryQuery, Reply, Request, WhyPage, WhyQuery};
use leptos::prelude::*;

use crate::component::history::RowHistory;
use crate::component::icon::Icon;
use crate::component::why::Why;
use crate::model::route::{DrawerPane, Page};
use crate::page::view::OpenView;
use crate::reactive::{When, part, react};
use crate::store::Store;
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
    let pane = Memo::new(move |_| store.route.with(|route| route.pane));
    let row = Memo::new(move |_| {
        store.route.with(|route| match (&route.page, &route.selected) {
            (Page::View(view), Some(selected)) => Some((view.clone(), selected.key.clone())),
            _ => None,
        })
    });
    let is_open = Memo::new(move |_| pane.get().is_some() && row.with(Option::is_some));
    let name = move || row.get().unwrap_or_default();
    let tab = move |word: &'static str, this: DrawerPane| {
        view! {
            <button
                type="button"
                class="tab"
                aria-pressed=Signal::derive(move || (pane.get() == Some(this)).to_string())
                on:click=move |_| store.route.update(|route| route.pane = Some(this))
            >
                {word}
            </button>
        }
    };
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
                <div class="tabs" role="group" aria-label="About the row">
                    {tab("Why", DrawerPane::Why)} {tab("History", DrawerPane::History)}
                </div>
                <When is_true=move || pane.get() == Some(DrawerPane::Why)>
                    <WhyPane row />
                </When>
                <When is_true=move || pane.get() == Some(DrawerPane::History)>
                    <HistoryPane row />
                </When>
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
    part(move || {
        known.get().map(|known| match known {
            Ok(why) => {
                let OpenView { definition, labels } = open_view.get();
                let is_label = labels.contains(&why.column);
                view! { <Why unit=Unit::of_column(&why.column) why by_size is_label sql=definition /> }.into_any()
            }
            Err(reason) => nothing(&reason).into_any(),
        })
    })
}

fn nothing(reason: &str) -> impl IntoView + use<> {
    view! { <p class="empty" role="status">{format!("Nothing to show: {reason}.")}</p> }
}

/// The history of the row.
#[component]
fn HistoryPane(row: Memo<Option<RowName>>) -> impl IntoView {
    let store = expect_context::<Store>();
    let known = RwSignal::new(None::<HistoryPage>);
    let is_asked = RwSignal::new(false);
    let moment = moment(store);
    let run = StoredValue::new(0_u32);
    react(move || {
        let now = moment.get();
        let Some(row) = row.get() else { return };
        // While events arrive, a query that is under way is finished first, or none would ever be.
        let is_new = known.with_untracked(Option::is_none);
        if is_asked.get_untracked() && store.is_following() && !is_new {
            return;
        }
        let number = run.get_value() + 1;
        run.set_value(number);
        is_asked.set(true);
        find_changes(ChangeSearch {
            store,
            known,
            is_asked,
            run,
            number,
            row,
            wanted: CHANGES,
            gathered: None,
        });
        let _ = now;
    });
    let further = move |()| {
        let (Some(row), Some(page)) = (row.get_untracked(), known.get_untracked()) else { return };
        let number = run.get_value() + 1;
        run.set_value(number);
        is_asked.set(true);
        find_changes(ChangeSearch {
            store,
            known,
            is_asked,
            run,
            number,
            row,
            wanted: CHANGES,
            gathered: Some(page),
        });
    };
    let stop = move |()| {
        run.set_value(run.get_value() + 1);
        is_asked.set(false);
    };
    let seek = Callback::new(move |position| {
        store.is_playing.set(false);
        store.jump(position);
    });
    view! { <RowHistory known is_asked on_further=further on_stop=stop on_seek=seek /> }
}

/// A search for the changes of a row, made in stretches.
struct ChangeSearch {
    store: Store,
    known: RwSignal<Option<HistoryPage>>,
    is_asked: RwSignal<bool>,
    /// The number of the latest search. An older one stops.
    run: StoredValue<u32>,
    number: u32,
    row: RowName,
    /// The number of changes to find.
    wanted: u32,
    gathered: Option<HistoryPage>,
}

fn find_changes(search: ChangeSearch) {
    let (view, key) = search.row.clone();
    let before = search.gathered.as_ref().and_then(|page| page.next);
    let query = HistoryQuery { view, key, before, count: search.wanted };
    search.store.ask(Request::History(query), move |reply| {
        let ChangeSearch { known, is_asked, run, number, wanted, gathered, .. } = search;
        if run.try_get_value() != Some(number) {
            return;
        }
        let Reply::History(page) = reply else {
            known.set(None);
            return is_asked.set(false);
        };
        let found = u32::try_from(page.versions.len()).unwrap_or(u32::MAX);
        let page = match gathered {
            Some(mut gathered) => {
                gathered.versions.extend(page.versions);
                gathered.next = page.next;
                gathered
            }
            None => page,
        };
        let left = wanted.saturating_sub(found);
        let is_over = left == 0 || page.next.is_none();
        known.set(Some(page.clone()));
        if is_over {
            return is_asked.set(false);
        }
        find_changes(ChangeSearch { wanted: left, gathered: Some(page), ..search });
    });
}
