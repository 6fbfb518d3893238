//! The frame of a tile: its title, what it covers, and its menu.

use everview_protocol::board::{
    BoardSpan, Divisor, Kind, Period, Size, TileAnswer, TileContent, TileQuestion, TileSpec,
};
use leptos::html;
use leptos::prelude::*;
use web_sys::{DragEvent, KeyboardEvent};

use super::BoardState;
use super::alert::TileAlerts;
use super::content::content;
use super::menu::TileMenu;
use super::reading::ShownTile;
use crate::component::icon::Icon;
use crate::dom::{focus, save, show_later};
use crate::model::board::{dated, days_name, period_name, rolling_name, title};
use crate::model::route::Page;
use crate::model::unit::words;
use crate::reactive::{part, react};
use crate::store::Store;

/// The width that a floating box needs, in pixels.
const FLOATING: f64 = 320.0;

/// One place on the board, with the tile that is there.
#[derive(Clone, Copy)]
pub(super) struct Slot {
    pub(super) board_state: BoardState,
    pub(super) index: usize,
    pub(super) tile: Memo<TileSpec>,
    pub(super) content: Memo<Option<ShownTile>>,
    pub(super) title: Memo<String>,
    /// The time in a chart that the pointer or the keys have chosen.
    pub(super) pointed: RwSignal<Option<i64>>,
}

impl Slot {
    fn new(board_state: BoardState, index: usize) -> Self {
        let tile = Memo::new(move |_| {
            board_state
                .board
                .with(|it| it.as_ref().and_then(|it| it.tiles.get(index).cloned()))
                .unwrap_or_default()
        });
        let content =
            Memo::new(move |_| tile.with(|tile| board_state.contents.with(|all| all.of(tile))));
        let named = Memo::new(move |_| {
            content.with(|it: &Option<ShownTile>| heading(&tile.get(), it.as_ref()))
        });
        Self { board_state, index, tile, content, title: named, pointed: RwSignal::new(None) }
    }

    fn press(self, event: &KeyboardEvent) {
        let Self { board_state, index, .. } = self;
        match (event.alt_key(), event.key().as_str()) {
            (true, "ArrowLeft" | "ArrowUp") => board_state.shift(index, index.saturating_sub(1)),
            (true, "ArrowRight" | "ArrowDown") => board_state.shift(index, index + 1),
            (false, "Delete") => board_state.remove(index, &self.title.get_untracked()),
            _ => return,
        }
        event.prevent_default();
    }
}

pub(super) fn heading(tile: &TileSpec, shown: Option<&ShownTile>) -> String {
    let window = match shown.map(|shown| &shown.reading.content) {
        Some(TileContent::Lines { window_ms, .. }) => *window_ms,
        _ => None,
    };
    let row_groups = shown.map_or_default(|shown| &*shown.reading.row_groups);
    title(tile, shown.map_or_default(|shown| shown.period), window, row_groups)
}

/// Returns true if words such as "today" and "last" are true of a tile's range. They need a real clock.
pub(super) fn is_present(board_state: BoardState, shown: &ShownTile) -> bool {
    board_state.clock_ms().is_some()
        && board_state.store().is_following()
        && shown.range_ms.contains(&shown.now_ms)
}

/// Returns the name of the times that a tile with a range covers.
fn range_name(board_state: BoardState, shown: &ShownTile) -> String {
    let ShownTile { period, range_ms, .. } = shown;
    let zone = board_state.zone();
    let days = |from: i64, to: i64| days_name(&zone.date(from), &zone.date(to - 1));
    let is_present = is_present(board_state, shown);
    if let Some(span) = shown.choice.span() {
        let end = || period_name(&zone.date(range_ms.end), Period::Minute);
        return match (rolling_name(span), span) {
            (Some(name), _) if is_present => format!("in the {name}"),
            (_, BoardSpan::LastHours(hours)) => format!("in the {hours} hours to {}", end()),
            _ => days(range_ms.start, range_ms.end),
        };
    }
    match &shown.reading.content {
        TileContent::Lines { times, .. } if (times.0..times.1) != *range_ms => {
            days(times.0, times.1)
        }
        TileContent::Columns(columns) => {
            days(columns.first().map_or(range_ms.start, |it| it.0), range_ms.end)
        }
        _ if !is_present => period_name(&zone.date(range_ms.start), *period),
        _ if *period == Period::Day => "today".to_owned(),
        _ => format!("this {}", period.name()),
    }
}

/// Returns the words beside the title, which say what the numbers cover.
pub(super) fn caption(board_state: BoardState, tile: &TileSpec, shown: &ShownTile) -> String {
    let reading = &shown.reading;
    let covered = match &reading.time {
        _ if matches!(reading.content, TileContent::Problem(_) | TileContent::Later) => None,
        Some(dating) => Some(dated(&range_name(board_state, shown), dating)),
        None if tile.names_range() => Some(range_name(board_state, shown)),
        // A query may have bounds of its own.
        None if tile.kind == Kind::Query => Some("not limited to the period".to_owned()),
        None => Some("all time".to_owned()),
    };
    let is_of_rows = (tile.is_median || tile.measure.per == Divisor::Rows)
        && !matches!(tile.kind, Kind::Table | Kind::Query);
    let rows = (is_of_rows && reading.row_groups.is_empty())
        .then(|| format!("of {}", words(&tile.measure.view)));
    let filter = (!tile.filter.is_empty() && tile.kind != Kind::Query)
        .then(|| format!("where {}", tile.filter));
    [rows, covered, filter].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// Saves the answer to a question for CSV as a file. The worker reads a large view in several steps.
fn download(store: Store, question: TileQuestion, file_name: String) {
    let asked = question.clone();
    let finish = move |response| {
        let problem = match response {
            TileAnswer::Csv(text) => return save(&file_name, text.as_bytes()),
            TileAnswer::Later if !untrack(|| store.is_remote()) => {
                return download(store, question, file_name);
            }
            TileAnswer::Problem(problem) => problem,
            _ => "The node took too long to read them.".to_owned(),
        };
        store.notice.set(Some(format!("The rows were not downloaded. {problem}")));
    };
    store.ask_tiles(&asked, Box::new(finish));
}

fn download_button(slot: Slot) -> impl IntoView {
    let save_rows = move |_| {
        let question = TileQuestion::Csv {
            tile: slot.tile.get_untracked(),
            range: untrack(|| slot.board_state.range()),
        };
        download(slot.board_state.store(), question, format!("{}.csv", slot.title.get_untracked()));
    };
    view! {
        <button type="button" class="icon tile-download" title="Download the rows as CSV" aria-label=Signal::derive(move || format!("Download {} as CSV", slot.title.get())) on:click=save_rows>
            {Icon::Save.draw()}
        </button>
    }
}

const fn size_class(size: Size) -> &'static str {
    match size {
        Size::Small => "small",
        Size::Medium => "medium",
        Size::Wide => "wide",
        Size::Large => "large",
        Size::Full => "full",
    }
}

#[component]
pub(super) fn TileSlot(
    board_state: BoardState,
    index: usize,
    wide_area: Signal<String>,
    narrow_area: Signal<String>,
) -> impl IntoView {
    let slot = Slot::new(board_state, index);
    let store = board_state.store();
    let frame = NodeRef::<html::Section>::new();
    let is_target = RwSignal::new(false);
    let may_change = Memo::new(move |_| store.may_change_boards());
    let has_menu = Memo::new(move |_| board_state.menu.get() == Some(index));
    let is_outdated = Memo::new(move |_| {
        board_state.contents.with(|it| it.problem.is_some())
            || slot.content.with(|it| {
                it.as_ref().is_none_or(|it| it.is_outdated || it.choice != board_state.choice.get())
            })
    });
    let class = move || {
        let size = size_class(slot.tile.with(|tile| tile.size));
        let dragged = if board_state.dragged.get() == Some(index) { " tile-dragged" } else { "" };
        format!(
            "tile tile-{size}{dragged}{}",
            if is_target.get() || board_state.is_draft(index) { " tile-target" } else { "" }
        )
    };
    let begin = move |event: DragEvent| {
        if let (Some(data), Some(frame)) = (event.data_transfer(), frame.get_untracked()) {
            // Firefox drags nothing without data.
            let _ = data.set_data("application/x-everview-tile", "");
            data.set_drag_image(&frame, 24, 24);
        }
        board_state.open_menu(None);
        board_state.dragged.set(Some(index));
    };
    let over = move |event: DragEvent| {
        if let Some(from) = board_state.dragged.get_untracked() {
            event.prevent_default();
            is_target.set(from != index);
        }
    };
    let land = move |_| {
        is_target.set(false);
        if let Some(from) = board_state.dragged.try_update(Option::take).flatten() {
            board_state.shift(from, index);
        }
    };
    let covered = Signal::derive(move || {
        slot.content
            .with(|it| it.as_ref().map(|it| caption(board_state, &slot.tile.get(), it)))
            .unwrap_or_default()
    });
    let side = RwSignal::new("");
    react(move || {
        let _ = slot.tile.with(|tile| tile.size);
        let Some(frame) = frame.get().filter(|_| has_menu.get()) else { return };
        let own = frame.get_bounding_client_rect();
        let width = window().inner_width().ok();
        side.set(match width.and_then(|width| width.as_f64()).unwrap_or_default() - own.right() {
            room if FLOATING <= room => "floating floating-after",
            _ if FLOATING <= own.left() && own.width() < 2.0 * FLOATING => {
                "floating floating-before"
            }
            _ => "floating",
        });
    });
    let float = move || {
        has_menu.get().then(|| {
            request_animation_frame(|| focus("floating"));
            show_later("floating".to_owned());
            view! { <div id="floating" class=side role="dialog" aria-label="Menu of the tile" tabindex="-1"><TileMenu slot_of=slot /></div> }
        })
    };
    let has_rows = Memo::new(move |_| slot.tile.with(|tile| tile.kind != Kind::Number));
    let opens = Memo::new(move |_| {
        slot.tile.with(|tile| {
            (tile.kind != Kind::Query && tile.size != Size::Small && tile.size != Size::Medium)
                .then(|| tile.measure.view.clone())
        })
    });
    let open = move || {
        let href =
            opens.get().map(|view| store.route.with(|it| it.on(Page::View(view)).to_string()));
        href.map(|href| view! { <a class="button button-quiet tile-open" href=href title="Open as a view">"Open"</a> })
    };
    let menu = move || {
        may_change.get().then(|| view! {
            <button
                type="button"
                id=format!("tile-menu-{index}")
                class="icon tile-menu"
                aria-label=Signal::derive(move || format!("Menu of {}", slot.title.get()))
                aria-expanded=Signal::derive(move || has_menu.get().to_string())
                aria-keyshortcuts="Alt+ArrowLeft Alt+ArrowRight Delete"
                title="Change this tile. Alt and an arrow key move it, Delete removes it."
                on:click=move |_| board_state.open_menu((!has_menu.get_untracked()).then_some(index))
                on:keydown=move |event| slot.press(&event)
            >
                {Icon::More.draw()}
            </button>
        })
    };
    view! {
        <section
            node_ref=frame
            class=Signal::derive(class)
            style:--wide-area=wide_area
            style:--narrow-area=narrow_area
            aria-busy=Signal::derive(move || is_outdated.get().to_string())
            on:dragover=over
            on:dragleave=move |_| is_target.set(false)
            on:drop=land
        >
            <div class="tile-head" draggable=Signal::derive(move || may_change.get().to_string()) on:dragstart=begin on:dragend=move |_| board_state.dragged.set(None)>
                <div class="tile-name">
                    <h2>{Signal::derive(move || slot.title.get())}</h2>
                    <span class="tile-caption">{covered}</span>
                </div>
                {part(open)}
                {part(move || has_rows.get().then(|| download_button(slot)))}
                {part(menu)}
            </div>
            <div class="tile-body">{part(move || content(slot))}</div>
            <TileAlerts slot_of=slot />
            {part(float)}
        </section>
    }
}
