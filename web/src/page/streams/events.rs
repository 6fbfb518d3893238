//! The events that pass the filter, in the order of the log.

use everview_protocol::session::{EventPage, EventRow, Filter, Reply, Request};
use leptos::prelude::*;

use super::Refused;
use super::chooser::stream_name;
use crate::component::grid::{ColumnSorting, Grid, GridColumn, GridRow, GridRows, RowMark};
use crate::component::noticed::NoticedButton;
use crate::model::format::{counted, duration, gap, grouped, position};
use crate::page::overview::facts;
use crate::reactive::{When, part, react};
use crate::store::{SerialRequests, Store};
use crate::zone::Zone;

/// The index of the cell with the time since the event before.
const GAP_CELL: usize = 2;

/// The name of the list, the number of its events and the time that they cover.
#[component]
pub(super) fn ListHeading() -> impl IntoView {
    let store = expect_context::<Store>();
    let title = move || match store.route.with(|route| route.filter.stream.clone()) {
        Some(stream) => stream_name(&stream),
        None => "All streams".to_owned(),
    };
    let count = Memo::new(move |_| store.filtered_events());
    let first = time_of_row(store, Signal::derive(move || count.get().map(|_| 0)));
    let last = time_of_row(store, Signal::derive(move || count.get()?.checked_sub(1)));
    let predicted = predicted_rows(store);
    let words = move || {
        let Some(count) = count.get() else {
            let facts = store.session.with(|open| open.as_ref().map(facts)).unwrap_or_default();
            return match store.base() {
                0 => facts,
                base => format!("{facts} · up to {} only as a snapshot", position(base)),
            };
        };
        let span = first.get().zip(last.get()).filter(|(first, last)| first < last);
        let span = span.map(|(first, last)| format!(" in {}", duration(last.abs_diff(first))));
        let predicted = Some(predicted.get()).filter(|rows| 0 < *rows);
        let predicted = predicted.map(|rows| format!(" · {} predicted", grouped(rows)));
        counted(count, "event") + &span.unwrap_or_default() + &predicted.unwrap_or_default()
    };
    view! {
        <div class="replay-head">
            <h2 id="replay-title">{Signal::derive(title)}</h2>
            <p class="page-summary">{Signal::derive(words)}</p>
            <Refused />
            <NoticedButton />
        </div>
    }
}

/// Returns a value that changes whenever an index of the list may mean another event.
fn listing(store: Store) -> Memo<((u32, u32), Filter, u64)> {
    let history = store.history();
    Memo::new(move |_| {
        let filter = store.route.with(|route| route.filter.clone());
        (history.get(), filter, store.search.with(|search| search.found))
    })
}

/// Returns the number of predicted events among those that pass the filter.
fn predicted_rows(store: Store) -> RwSignal<u64> {
    let rows = RwSignal::new(0);
    let listing = listing(store);
    let first = Memo::new(move |_| store.predicted_events().next());
    react(move || {
        let (.., found) = listing.get();
        let Some(position) = first.get() else { return rows.set(0) };
        store.ask(Request::RowOf { position: position.saturating_sub(1) }, move |reply| {
            let is_current = first.try_get_untracked() == Some(Some(position));
            if let (Reply::Place(confirmed), true) = (reply, is_current) {
                rows.try_set(found.saturating_sub(confirmed.map_or(0, |row| row + 1)));
            }
        });
    });
    rows
}

/// Returns the time of the event at an index of the list.
fn time_of_row(store: Store, row: Signal<Option<u64>>) -> RwSignal<Option<i64>> {
    let time = RwSignal::new(None);
    let listing = listing(store);
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let on_reply = move |reply| {
            if let Reply::Events(page) = reply {
                time.try_set(page.rows.first().and_then(|row| row.time_ms));
            }
        };
        (Request::Events { first: row.get_untracked().unwrap_or_default(), count: 1 }, on_reply)
    };
    react(move || {
        let _ = listing.get();
        if row.get().is_some() {
            store.ask_serially(turn, want);
        }
    });
    time
}

/// The list. Choosing an event moves the playhead there.
#[component]
pub(super) fn EventList() -> impl IntoView {
    let store = expect_context::<Store>();
    let count =
        Memo::new(move |_| store.filtered_events().unwrap_or_else(|| store.head() - store.base()));
    let known = RwSignal::new(EventPage::default());
    let shown = RwSignal::new((0_u64, 0_u64));
    let reveal = RwSignal::new(None::<u64>);
    let listing = listing(store);
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        // The first visible row needs the time of the one before it.
        let (first, fit) = shown.get_untracked();
        let count = u32::try_from(fit + 1).unwrap_or(u32::MAX);
        let on_reply = move |reply| {
            if let Reply::Events(page) = reply {
                known.try_set(page);
            }
        };
        (Request::Events { first: first.saturating_sub(1), count }, on_reply)
    };
    react(move || {
        let _ = (shown.get(), listing.get(), count.get());
        store.ask_serially(turn, want);
    });
    // The list follows new events only if its last row is visible.
    let is_tailing = Memo::new(move |_| store.is_following() && store.goes_on());
    // While a search runs, more rows appear above the playhead's.
    let is_found = Memo::new(move |_| {
        store.search.with(|search| !search.is_filtered || search.head <= search.scanned)
    });
    let current = Memo::new(move |_| store.travel().row.get());
    react(move || {
        if !is_tailing.get() && is_found.get() {
            reveal.set(current.get().or(Some(0)));
        }
    });
    let zone = Zone::of_page();
    let is_one_stream = Memo::new(move |_| store.route.with(|route| route.filter.stream.is_some()));
    let rows = Signal::derive(move || {
        let top = shown.get().0;
        known.with(|page| {
            let mut earlier = None;
            let one = |(index, event): (u64, &EventRow)| {
                let mark = match Some(index).cmp(&current.get()) {
                    std::cmp::Ordering::Less => RowMark::Plain,
                    std::cmp::Ordering::Equal => RowMark::Playhead,
                    std::cmp::Ordering::Greater => RowMark::Later,
                };
                let is_predicted = store.is_predicted(event.position);
                let mut cells = cells(event, earlier, zone, index == top);
                if is_predicted {
                    // Its time is the page's own, so the gap to a confirmed event means nothing.
                    cells[GAP_CELL] = "predicted".into();
                }
                earlier = event.time_ms.or(earlier);
                GridRow { cells, mark, is_predicted, ..GridRow::default() }
            };
            GridRows { first: page.first, rows: (page.first..).zip(&page.rows).map(one).collect() }
        })
    });
    let open = move |row: u64| {
        store.is_playing.set(false);
        store.with_position(row, move |position| store.jump(position));
    };
    view! {
        <div class="grid-frame grid-events" class:grid-one-stream=is_one_stream>
            <When is_true=move || count.get() == 0>
                <Empty />
            </When>
            <Grid
                label="Events"
                columns=columns()
                count
                rows
                on_window=move |window| shown.set(window)
                on_open=open
                reveal=reveal.into()
                is_tailing
                is_tall=true
            />
            <Pill count shown is_tailing on_press=move |()| reveal.set(Some(count.get_untracked().saturating_sub(1))) />
        </div>
    }
}

/// The reason why the list is empty, and a button that clears the filter.
#[component]
fn Empty() -> impl IntoView {
    let store = expect_context::<Store>();
    let is_filtered = move || store.search.with(|search| search.is_filtered);
    let words = move || {
        if is_filtered() {
            let search = store.search.get();
            let closed = " The audit and the streams of others are not in this slice.";
            let closed = if store.is_slice() { closed } else { "" };
            format!("0 of {} match the filter.{closed}", counted(search.scanned, "event"))
        } else {
            "No event yet.".to_owned()
        }
    };
    view! {
        <div class="empty">
            <p>{Signal::derive(words)}</p>
            <When is_true=is_filtered>
                <button
                    type="button"
                    class="button"
                    on:click=move |_| store.filter(|filter| *filter = Filter::default())
                >
                    "Show every event"
                </button>
            </When>
        </div>
    }
}

/// A button that says how many events were added below the visible ones. The list does not move.
#[component]
fn Pill(
    /// The number of rows.
    count: Memo<u64>,
    /// The first visible row, and the number of visible ones.
    shown: RwSignal<(u64, u64)>,
    /// True if the list follows new events.
    is_tailing: Memo<bool>,
    /// Called to show the last row.
    #[prop(into)]
    on_press: Callback<()>,
) -> impl IntoView {
    let seen = RwSignal::new(0_u64);
    react(move || {
        let (first, fit) = shown.get();
        let count = count.get();
        if count <= first + fit {
            seen.set(count);
        }
    });
    let new =
        move || count.get().checked_sub(seen.get()).filter(|&new| is_tailing.get() && 0 < new);
    part(move || {
        new().map(|new| {
            view! {
                <button type="button" class="pill" on:click=move |_| on_press.run(())>
                    {format!("{} new ↓", grouped(new))}
                </button>
            }
        })
    })
}

fn columns() -> Vec<GridColumn> {
    let column = |title: &str| GridColumn {
        title: title.into(),
        width_ch: 0,
        is_number: false,
        sorting: ColumnSorting::Never,
    };
    ["position", "time", "gap", "type", "stream", "data"].map(column).into()
}

/// Returns the cells of an event that is listed after one with an earlier time. The day stands at the top of the
/// list, and wherever it changes.
fn cells(event: &EventRow, earlier: Option<i64>, zone: Zone, is_top: bool) -> Vec<String> {
    let time = event.time_ms.map(|time| {
        let date = zone.date(time);
        let is_same_day = earlier.is_some_and(|it| zone.date(it).with_year() == date.with_year());
        if is_same_day && !is_top { date.clock } else { date.with_time() }
    });
    let since = event.time_ms.zip(earlier).map(|(time, earlier)| gap(time.saturating_sub(earlier)));
    vec![
        position(event.position),
        time.unwrap_or_default(),
        since.unwrap_or_default(),
        event.event_type.clone(),
        event.stream.clone(),
        event.brief.clone(),
    ]
}
