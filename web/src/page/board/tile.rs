//! The frame of a tile: its title, its menu, and what floats beside it.

use everview_protocol::board::{Kind, Period, Size, Tile, TileContent};
use leptos::html;
use leptos::prelude::*;
use web_sys::{DragEvent, KeyboardEvent};

use super::content::content;
use super::menu::TileMenu;
use super::reading::TileReading;
use super::why::WhyBox;
use super::{Desk, Floating};
use crate::component::icon::Icon;
use crate::dom::{focus, show_later};
use crate::model::address::Page;
use crate::model::board::{since, title};
use crate::model::format::counted;
use crate::reactive::{part, react};

/// The width that a floating box needs, in pixels.
const FLOATING: f64 = 320.0;

/// One place on the board, with the tile that is there.
#[derive(Clone, Copy)]
pub(super) struct Slot {
    pub(super) desk: Desk,
    pub(super) index: usize,
    pub(super) tile: Memo<Tile>,
    pub(super) content: Memo<Option<TileReading>>,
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
        let heading = Memo::new(move |_| {
            let (period, window) = content.with(|content: &Option<TileReading>| match content {
                Some(TileReading {
                    shown: TileContent::Lines { window_ms, .. }, period, ..
                }) => (*period, *window_ms),
                Some(content) => (content.period, None),
                None => (Period::default(), None),
            });
            tile.with(|tile| title(tile, period, window))
        });
        Self { desk, index, tile, content, title: heading, pointed: RwSignal::new(None) }
    }

    /// Returns the words beside the title, which say what the numbers cover.
    fn caption(self) -> String {
        let zone = self.desk.zone();
        let is_query = self.tile.with(|tile| tile.kind == Kind::Query);
        self.content.with(|content| {
            let Some(TileReading { shown, period, .. }) = content else { return String::new() };
            let since = |start: Option<i64>| since(start.map(|it| zone.date(it)).as_ref(), *period);
            match shown {
                TileContent::Number { line, .. } => since(line.figure.since_ms),
                TileContent::Bars { bars, .. } => since(bars.first().and_then(|bar| bar.since_ms)),
                TileContent::Lines { times, rest, lines, .. } => {
                    let [from, to] = [times.0, times.1 - 1].map(|time| zone.date(time).long());
                    let days = if from == to { from } else { format!("{from} to {to}") };
                    let shown = lines.len() as u64;
                    if *rest == 0 {
                        days
                    } else {
                        format!("the largest {shown} of {}, {days}", shown + rest)
                    }
                }
                TileContent::Columns(columns) => counted(columns.len() as u64, period.name()),
                TileContent::Table(table)
                    if is_query && (table.rows.len() as u64) < table.total =>
                {
                    format!("{} of {}", table.rows.len(), counted(table.total, "row"))
                }
                TileContent::Table(_) if is_query => "an SQL query".to_owned(),
                TileContent::Table(_) | TileContent::Later | TileContent::Problem(_) => {
                    String::new()
                }
            }
        })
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

#[component]
pub(super) fn TileSlot(desk: Desk, index: usize) -> impl IntoView {
    let (slot, store) = (Slot::new(desk, index), desk.store());
    let frame = NodeRef::<html::Section>::new();
    let is_target = RwSignal::new(false);
    let may_change = Memo::new(move |_| store.may_change_boards());
    let floating =
        Memo::new(move |_| desk.floating.get().filter(|it| it.0 == index).map(|it| it.1));
    let is_outdated = Memo::new(move |_| {
        // A live log is a moment ahead of a large view all the time.
        let is_live = store.goes_on()
            && store.is_following()
            && desk.contents.with(|it| it.problem.is_none());
        slot.content.with(|it| it.as_ref().is_none_or(|it| it.is_outdated && !is_live))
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
        format!("tile tile-{size}{dragged}{}", if is_target.get() { " tile-target" } else { "" })
    };
    let begin = move |event: DragEvent| {
        if let (Some(data), Some(frame)) = (event.data_transfer(), frame.get_untracked()) {
            // Firefox drags nothing without data.
            let _ = data.set_data("application/x-everview-tile", "");
            data.set_drag_image(&frame, 24, 24);
        }
        desk.floating.set(None);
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
    let side = RwSignal::new("");
    react(move || {
        let _ = slot.tile.with(|tile| tile.size);
        let (Some(_), Some(frame)) = (floating.get(), frame.get()) else { return };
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
        let (label, inner) = match floating.get()? {
            Floating::Menu => ("Menu of the tile", view! { <TileMenu slot_of=slot /> }.into_any()),
            Floating::Why(asked) => ("Why", view! { <WhyBox slot_of=slot asked /> }.into_any()),
        };
        request_animation_frame(|| focus("floating"));
        show_later("floating".to_owned());
        Some(
            view! { <div id="floating" class=side role="dialog" aria-label=label tabindex="-1">{inner}</div> },
        )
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
    let menu = move || {
        may_change.get().then(|| view! {
            <button
                type="button"
                id=format!("tile-menu-{index}")
                class="icon tile-menu"
                aria-label=Signal::derive(move || format!("Menu of {}", slot.title.get()))
                aria-expanded=Signal::derive(move || (floating.get() == Some(Floating::Menu)).to_string())
                aria-keyshortcuts="Alt+ArrowLeft Alt+ArrowRight Delete"
                title="Change this tile. Alt and an arrow key move it, Delete removes it."
                on:click=move |_| desk.toggle(index, Floating::Menu)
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
                <span class="tile-caption">{Signal::derive(move || slot.caption())}</span>
                {part(menu)}
                {part(open)}
            </div>
            <div class="tile-body">{part(move || content(slot))}</div>
            {part(float)}
        </section>
    }
}
