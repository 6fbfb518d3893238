//! The list of events, with its filters.

mod filters;
mod refused;

use everview_protocol::session::{EventPage, EventRow, Filter, Reply, Request};
use leptos::prelude::*;

use crate::component::grid::{ColumnSorting, Grid, GridColumn, GridRow, GridRows, RowMark};
use crate::component::noticed::NoticedButton;
use crate::model::axis::AxisKind;
use crate::model::format::{counted, gap, grouped, position};
use crate::model::route::Page;
use crate::reactive::{When, part, react};
use crate::store::{SerialRequests, Store};
use crate::zone::Zone;
use filters::Filters;
pub(crate) use refused::Refused;

/// The events in the order of the log.
#[component]
pub(crate) fn StreamsPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let count = Memo::new(move |_| list_length(store));
    let known = RwSignal::new(EventPage::default());
    let shown = RwSignal::new((0_u64, 0_u64));
    let reveal = RwSignal::new(None::<u64>);
    let version = store.version();
    let filter = Memo::new(move |_| store.route.with(|route| route.filter.clone()));

    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let (first, fit) = shown.get_untracked();
        let count = u32::try_from(fit).unwrap_or(u32::MAX);
        let on_reply = move |reply| {
            if let Reply::Events(page) = reply {
                known.try_set(page);
            }
        };
        (Request::Events { first, count }, on_reply)
    };
    react(move || {
        let _ = (shown.get(), version.get(), count.get(), filter.get());
        store.ask_serially(turn, want);
    });
    // The list follows new events only if its last row is visible.
    let is_tailing = Memo::new(move |_| store.is_following() && store.goes_on());
    // While a search runs, more rows appear above the playhead's.
    let is_found = Memo::new(move |_| {
        store.search.with(|search| !search.is_filtered || search.head <= search.scanned)
    });
    react(move || {
        let _ = filter.get();
        if !is_tailing.get() && is_found.get() {
            find_row(store, store.playhead.get(), reveal);
        }
    });

    let zone = Zone::of_page();
    let rows = Signal::derive(move || {
        let playhead = store.playhead.get();
        known.with(|page| GridRows {
            first: page.first,
            rows: page.rows.iter().map(|event| row(event, zone, playhead)).collect(),
        })
    });
    let open = move |place: u64| {
        let event = known.with_untracked(|page| {
            let index = usize::try_from(place.checked_sub(page.first)?).ok()?;
            page.rows.get(index).map(|event| event.position)
        });
        if event.is_some() {
            store.route.update(|route| route.event = event);
        }
    };
    let commands = move || store.route.with(|route| route.on(Page::Commands).to_string());
    view! {
        <div class="page page-fills streams">
            <div class="page-head">
                <h1>"Events"</h1>
                <Summary />
                <Refused />
                <NoticedButton />
                <When is_true=move || store.goes_on()>
                    <a class="button button-quiet page-actions" href=Signal::derive(commands)>"Send a command"</a>
                </When>
            </div>
            <Filters />
            <div
                class="grid-frame grid-events"
                class:grid-gaps=move || store.route.with(|route| route.axis == AxisKind::Gap)
            >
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
                />
                <Pill count shown is_tailing on_press=move |()| reveal.set(Some(count.get_untracked().saturating_sub(1))) />
            </div>
        </div>
    }
}

/// The number of events, streams, duplicates and gaps.
#[component]
fn Summary() -> impl IntoView {
    let store = expect_context::<Store>();
    let words = move || {
        store.session.with(|session| {
            session.as_ref().map(|session| {
                let intake = session.intake;
                let words = format!(
                    "{} in {} · {} · {}",
                    counted(session.head, "event"),
                    counted(session.streams, "stream"),
                    counted(intake.duplicates, "duplicate"),
                    counted(intake.gaps, "gap"),
                );
                match session.base {
                    // The node does not count streams.
                    _ if session.is_remote => counted(session.head, "event"),
                    0 => words,
                    base => format!("{words} · up to {} only as a snapshot", position(base)),
                }
            })
        })
    };
    view! { <p class="page-summary">{Signal::derive(words)}</p> }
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

/// Scrolls to the last row at or before a position.
fn find_row(store: Store, position: u64, reveal: RwSignal<Option<u64>>) {
    store.ask(Request::RowOf { position }, move |reply| {
        if let Reply::Place(Some(place)) = reply {
            reveal.set(Some(place));
        }
    });
}

fn list_length(store: Store) -> u64 {
    let search = store.search.get();
    if search.is_filtered { search.found } else { store.head() - store.base() }
}

fn columns() -> Vec<GridColumn> {
    let column = |title: &str, width_ch, is_number| GridColumn {
        title: title.into(),
        width_ch,
        is_number,
        sorting: ColumnSorting::Never,
    };
    vec![
        column("position", 8, true),
        column("time", 30, false),
        column("gap", 8, true),
        column("type", 18, false),
        column("stream", 14, false),
        column("data", 60, false),
    ]
}

fn row(event: &EventRow, zone: Zone, playhead: u64) -> GridRow {
    let mark = match event.position.cmp(&playhead) {
        std::cmp::Ordering::Less => RowMark::Plain,
        std::cmp::Ordering::Equal => RowMark::Playhead,
        std::cmp::Ordering::Greater => RowMark::Later,
    };
    let cells = vec![
        position(event.position),
        event.time_ms.map(|time| zone.moment(time)).unwrap_or_default(),
        event.gap_ms.map(gap).unwrap_or_default(),
        event.event_type.clone(),
        event.stream.clone(),
        event.brief.clone(),
    ];
    GridRow { cells, mark, ..GridRow::default() }
}
