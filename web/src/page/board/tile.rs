//! The frame of a tile: its title, what it covers, and its menu.

use everview_protocol::board::{Kind, Period, Size, TileContent, TileSpec};
use leptos::html;
use leptos::prelude::*;
use web_sys::{DragEvent, KeyboardEvent};

use super::Desk;
use super::content::content;
use super::menu::TileMenu;
use super::reading::Shown;
use crate::component::icon::Icon;
use crate::dom::{focus, show_later};
use crate::model::address::Page;
use crate::model::board::{period_name, time_name, title};
use crate::model::format::counted;
use crate::reactive::{part, react};

/// The width that a floating box needs, in pixels.
const FLOATING: f64 = 320.0;

/// One place on the board, with the tile that is there.
#[derive(Clone, Copy)]
pub(super) struct Slot {
    pub(super) desk: Desk,
    pub(super) index: usize,
    pub(super) tile: Memo<TileSpec>,
    pub(super) content: Memo<Option<Shown>>,
    pub(super) title: Memo<String>,
    /// The time in a chart that the pointer or the keys have chosen.
    pub(super) pointed: RwSignal<Option<i64>>,
}

impl Slot {
    fn new(desk: Desk, index: usize) -> Self {
        let tile = Memo::new(move |_| {
            desk.board
                .with(|it| it.as_ref().and_then(|it| it.tiles.get(index).cloned()))
                .unwrap_or_default()
        });
        let content = Memo::new(move |_| tile.with(|tile| desk.contents.with(|all| all.of(tile))));
        let named = Memo::new(move |_| {
            content.with(|it: &Option<Shown>| heading(&tile.get(), it.as_ref()))
        });
        Self { desk, index, tile, content, title: named, pointed: RwSignal::new(None) }
    }

    fn press(self, event: &KeyboardEvent) {
        let Self { desk, index, .. } = self;
        match (event.alt_key(), event.key().as_str()) {
            (true, "ArrowLeft" | "ArrowUp") => desk.shift(index, index.saturating_sub(1)),
            (true, "ArrowRight" | "ArrowDown") => desk.shift(index, index + 1),
            (false, "Delete") => desk.remove(index, &self.title.get_untracked()),
            _ => return,
        }
        event.prevent_default();
    }
}

pub(super) fn heading(tile: &TileSpec, shown: Option<&Shown>) -> String {
    let window = match shown.map(|shown| &shown.reading.content) {
        Some(TileContent::Lines { window_ms, .. }) => *window_ms,
        _ => None,
    };
    title(tile, shown.map(|shown| shown.period).unwrap_or_default(), window)
}

/// Returns the words beside the title, which say what the numbers cover.
pub(super) fn caption(
    desk: Desk,
    tile: &TileSpec,
    Shown { reading, period, .. }: &Shown,
) -> String {
    let zone = desk.zone();
    let now = desk.clock_ms().filter(|_| desk.store().is_following()).map(|it| it + zone.ahead(it));
    let covered = |start: Option<i64>| match start {
        None => "in total".to_owned(),
        Some(start) if now.map(|now| period.start(now)) != Some(start + zone.ahead(start)) => {
            period_name(&zone.date(start), *period)
        }
        Some(_) if *period == Period::Day => "today".to_owned(),
        Some(_) => format!("this {}", period.name()),
    };
    let what = match &reading.content {
        TileContent::Number { line, .. } => Some(covered(line.figure.since_ms)),
        TileContent::Bars { bars, .. } => bars.first().map(|bar| covered(bar.since_ms)),
        TileContent::Lines { times, .. } => {
            let [from, to] = [times.0, times.1 - 1].map(|time| zone.date(time).long());
            Some(if from == to { from } else { format!("{from} to {to}") })
        }
        TileContent::Table(table) if tile.kind == Kind::Query => {
            Some(format!("{} of {}", table.rows.len(), counted(table.total, "row")))
        }
        _ => None,
    };
    let filter = (!tile.filter.is_empty() && tile.kind != Kind::Query)
        .then(|| format!("where {}", tile.filter));
    let dating = reading.time.as_ref().map(|time| format!("by {}", time_name(time)));
    [what, filter, dating].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

#[component]
pub(super) fn TileSlot(desk: Desk, index: usize) -> impl IntoView {
    let (slot, store) = (Slot::new(desk, index), desk.store());
    let frame = NodeRef::<html::Section>::new();
    let is_target = RwSignal::new(false);
    let may_change = Memo::new(move |_| store.may_change_boards());
    let has_menu = Memo::new(move |_| desk.menu.get() == Some(index));
    let is_outdated = Memo::new(move |_| {
        desk.contents.with(|it| it.problem.is_some())
            || slot.content.with(|it| it.as_ref().is_none_or(|it| it.is_outdated))
    });
    let class = move || {
        let size = match slot.tile.with(|tile| tile.size) {
            Size::Small => "small",
            Size::Medium => "medium",
            Size::Wide => "wide",
            Size::Large => "large",
            Size::Full => "full",
        };
        let dragged = if desk.dragged.get() == Some(index) { " tile-dragged" } else { "" };
        format!(
            "tile tile-{size}{dragged}{}",
            if is_target.get() || desk.is_draft(index) { " tile-target" } else { "" }
        )
    };
    let begin = move |event: DragEvent| {
        if let (Some(data), Some(frame)) = (event.data_transfer(), frame.get_untracked()) {
            // Firefox drags nothing without data.
            let _ = data.set_data("application/x-everview-tile", "");
            data.set_drag_image(&frame, 24, 24);
        }
        desk.open_menu(None);
        desk.dragged.set(Some(index));
    };
    let over = move |event: DragEvent| {
        if let Some(from) = desk.dragged.get_untracked() {
            event.prevent_default();
            is_target.set(from != index);
        }
    };
    let land = move |_| {
        is_target.set(false);
        if let Some(from) = desk.dragged.try_update(Option::take).flatten() {
            desk.shift(from, index);
        }
    };
    let covered = Signal::derive(move || {
        slot.content
            .with(|it| it.as_ref().map(|it| caption(desk, &slot.tile.get(), it)))
            .unwrap_or_default()
    });
    let side = RwSignal::new("");
    react(move || {
        let _ = slot.tile.with(|tile| tile.size);
        let Some(frame) = frame.get().filter(|_| has_menu.get()) else { return };
        let (own, width) = (frame.get_bounding_client_rect(), window().inner_width().ok());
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
    let opens = Memo::new(move |_| {
        slot.tile.with(|tile| {
            (tile.kind != Kind::Query && tile.size != Size::Small && tile.size != Size::Medium)
                .then(|| tile.measure.view.clone())
        })
    });
    let open = move || {
        let href =
            opens.get().map(|view| store.address.with(|it| it.on(Page::View(view)).to_string()));
        href.map(|href| view! { <a class="button button-quiet tile-open" href=href title="Open as a view">"Open"</a> })
    };
    let menu =
        move || {
            may_change.get().then(|| view! {
            <button
                type="button"
                id=format!("tile-menu-{index}")
                class="icon tile-menu"
                aria-label=Signal::derive(move || format!("Menu of {}", slot.title.get()))
                aria-expanded=Signal::derive(move || has_menu.get().to_string())
                aria-keyshortcuts="Alt+ArrowLeft Alt+ArrowRight Delete"
                title="Change this tile. Alt and an arrow key move it, Delete removes it."
                on:click=move |_| desk.open_menu((!has_menu.get_untracked()).then_some(index))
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
            aria-busy=Signal::derive(move || is_outdated.get().to_string())
            on:dragover=over
            on:dragleave=move |_| is_target.set(false)
            on:drop=land
        >
            <div class="tile-head" draggable=Signal::derive(move || may_change.get().to_string()) on:dragstart=begin on:dragend=move |_| desk.dragged.set(None)>
                <h2 title=Signal::derive(move || slot.title.get())>{Signal::derive(move || slot.title.get())}</h2>
                <span class="tile-caption" title=covered>{covered}</span>
                {part(menu)}
                {part(open)}
            </div>
            <div class="tile-body">{part(move || content(slot))}</div>
            {part(float)}
        </section>
    }
}
