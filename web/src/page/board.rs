//! A board: tiles that all follow the time bar.

mod alert;
mod bar;
mod content;
mod menu;
mod reading;
mod tile;
mod why;

use everview_protocol::board::{Board, BoardAnswer, MOST_TILES, Outline, Period, Question, Tile};
use leptos::prelude::*;
use wasm_bindgen::JsCast as _;
use web_sys::{Element, HtmlElement, KeyboardEvent};

use crate::dom::{focus, on_window};
use crate::page::overview::Summary;
use crate::reactive::{part, react};
use crate::store::Store;
use crate::zone::Zone;
use bar::{BoardBar, Remarks};
use reading::Contents;
use tile::TileSlot;
use why::Explained;

/// The state of the page, which all its parts share.
#[derive(Clone, Copy)]
struct Desk {
    /// Behind one handle, since every closure copies the desk.
    outside: StoredValue<(Store, Zone)>,
    /// The name in the address; empty for the first board.
    name: StoredValue<String>,
    outline: RwSignal<Option<Outline>>,
    /// All boards. While none is saved, this is the proposed one.
    boards: Memo<Vec<Board>>,
    board: Memo<Option<Board>>,
    /// The period that a user who cannot save has chosen.
    period: RwSignal<Option<Period>>,
    contents: RwSignal<Contents>,
    /// The tile beside which something floats, and what that is.
    floating: RwSignal<Option<(usize, Floating)>>,
    /// The element that opened it, and gets the focus back.
    opener: StoredValue<Option<HtmlElement>, LocalStorage>,
    /// The boards before and after the last removal, and what was removed.
    undo: RwSignal<Option<([Vec<Board>; 2], String)>>,
    /// The tile that is being dragged.
    dragged: RwSignal<Option<usize>>,
}

/// The thing that floats beside a tile.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Floating {
    Menu,
    Why(Explained),
}

impl Desk {
    fn new(name: String) -> Self {
        let store = expect_context::<Store>();
        let (name, outline) = (StoredValue::new(name), RwSignal::new(None::<Outline>));
        let boards = Memo::new(move |_| match store.boards().all.get() {
            Some(all) if all.is_empty() => {
                outline.with(|outline| outline.iter().map(|it| it.proposed.clone()).collect())
            }
            all => all.unwrap_or_default(),
        });
        let board = Memo::new(move |_| {
            let name = name.get_value();
            boards.with(|all: &Vec<Board>| {
                all.iter().find(|it| name.is_empty() || it.name == name).cloned()
            })
        });
        Self {
            outside: StoredValue::new((store, Zone::of_page())),
            name,
            outline,
            boards,
            board,
            period: RwSignal::new(None),
            contents: RwSignal::default(),
            floating: RwSignal::new(None),
            opener: StoredValue::new_local(None),
            undo: RwSignal::new(None),
            dragged: RwSignal::new(None),
        }
    }

    fn store(self) -> Store {
        self.outside.get_value().0
    }

    fn zone(self) -> Zone {
        self.outside.get_value().1
    }

    /// Changes the board that is shown, and saves it.
    fn change(self, change: &dyn Fn(&mut Board)) {
        let (mut boards, name) = (self.boards.get_untracked(), self.name.get_value());
        if let Some(board) = boards.iter_mut().find(|board| name.is_empty() || board.name == name) {
            change(board);
            self.undo.set(None);
            self.store().change_boards(boards);
        }
    }

    fn change_tile(self, index: usize, change: &dyn Fn(&mut Tile)) {
        self.change(&|board| board.tiles.get_mut(index).into_iter().for_each(change));
    }

    fn count(self) -> usize {
        self.board.with(|board| board.as_ref().map_or(0, |board| board.tiles.len()))
    }

    /// Inserts a tile, and opens its menu.
    fn insert(self, index: usize, tile: &Tile) {
        let has_room = untrack(|| self.count()) < MOST_TILES;
        self.change(&|board| board.tiles.insert(index.min(board.tiles.len()), tile.clone()));
        if has_room {
            self.opener.set_value(None);
            self.floating.set(Some((index, Floating::Menu)));
        }
    }

    fn remove(self, index: usize, title: &str) {
        let before = self.boards.get_untracked();
        self.floating.set(None);
        self.change(&|board| drop((index < board.tiles.len()).then(|| board.tiles.remove(index))));
        self.offer_undo(before, format!("“{title}” was removed."));
    }

    fn offer_undo(self, before: Vec<Board>, removed: String) {
        self.undo.set(Some(([before, self.boards.get_untracked()], removed)));
        crate::dom::focus_later("board-undo");
    }

    /// Moves a tile to another place. Its menu and the focus go with it.
    fn shift(self, from: usize, to: usize) {
        if from == to || untrack(|| self.count()) <= from.max(to) {
            return;
        }
        self.change(&|board| {
            let tile = board.tiles.remove(from);
            board.tiles.insert(to, tile);
        });
        self.opener.set_value(None);
        if self.floating.get_untracked() == Some((from, Floating::Menu)) {
            self.floating.set(Some((to, Floating::Menu)));
        } else {
            request_animation_frame(move || focus(&format!("tile-menu-{to}")));
        }
    }

    /// Opens something beside a tile, or closes it if it is open.
    fn toggle(self, index: usize, floating: Floating) {
        let wanted = Some((index, floating));
        if self.floating.get_untracked() == wanted {
            return self.close();
        }
        self.opener.set_value(document().active_element().and_then(|it| it.dyn_into().ok()));
        self.floating.set(wanted);
    }

    fn close(self) {
        let Some((index, _)) = self.floating.get_untracked() else { return };
        self.floating.set(None);
        match self.opener.get_value().filter(|opener| opener.is_connected()) {
            // This has no effect on an element that cannot have the focus.
            Some(opener) => drop(opener.focus()),
            None => focus(&format!("tile-menu-{index}")),
        }
    }

    /// Closes what floats when the user presses something else, or Escape.
    fn close_elsewhere(self) {
        on_window("pointerdown", move |event| {
            let target = event.target().and_then(|target| target.dyn_into::<Element>().ok());
            let own = ".floating, .ask, .tile-menu, .time-bar, .tile .plot";
            if target.is_some_and(|target| target.closest(own).is_ok_and(|found| found.is_none())) {
                // A field reports its text only when it loses the focus.
                focus("floating");
                self.floating.set(None);
            }
        });
        on_window("keydown", move |event| {
            if event.unchecked_ref::<KeyboardEvent>().key() == "Escape" {
                self.close();
            }
        });
    }

    /// Asks for the columns of the views: for new views, and whenever the log has doubled.
    fn keep_outline(self) {
        let log = Memo::new(move |_| {
            self.store().session.with(|open| {
                let open = open.as_ref()?;
                let names: Vec<String> = open.views.iter().map(|view| view.name.clone()).collect();
                Some((
                    open.source.goes_on(),
                    open.generation,
                    open.is_remote,
                    open.head.checked_ilog2(),
                    names,
                ))
            })
        });
        let is_connected = Memo::new(move |_| self.store().connection().with(Option::is_some));
        react(move || {
            let (Some(asked), _) = (log.get(), is_connected.get()) else { return };
            let question = Question::Outline { is_live: asked.0 };
            let answer = move |answer| {
                if log.try_get_untracked().flatten().is_some_and(|now| now.1 == asked.1) {
                    match answer {
                        BoardAnswer::Outline(outline) => self.outline.set(Some(outline)),
                        BoardAnswer::Problem(problem) => {
                            self.contents.update(|it| it.problem = Some(problem));
                        }
                        BoardAnswer::Reading(_) | BoardAnswer::Explanation(_) => {}
                    }
                }
            };
            self.store().ask_board(question, Box::new(answer));
        });
    }
}

/// The board with a name, or the first one.
#[component]
pub(crate) fn BoardPage(name: String) -> impl IntoView {
    let desk = Desk::new(name);
    desk.keep_outline();
    desk.keep_reading();
    desk.close_elsewhere();
    let tiles = move || (0..desk.count()).collect::<Vec<_>>();
    let note = Memo::new(move |_| {
        let has_views = desk.outline.with(|it| it.as_ref().map(|it| !it.views.is_empty()));
        match desk.board.with(|board| board.as_ref().map(|board| board.tiles.is_empty())) {
            Some(false) => None,
            Some(true) if has_views == Some(false) => {
                Some("There are no views yet, so there is nothing to show.".to_owned())
            }
            Some(true) => Some("This board has no tiles yet.".to_owned()),
            None if desk.boards.with(Vec::is_empty) => Some(
                desk.contents
                    .with(|it| it.problem.clone())
                    .unwrap_or_else(|| "Reading the views…".to_owned()),
            ),
            None => Some(format!(
                "There is no board “{}”. Choose another one above.",
                desk.name.get_value()
            )),
        }
    });
    view! {
        <div class="page board-page">
            <Summary />
            <BoardBar desk />
            <Remarks desk />
            <div class="board">
                <For each=tiles key=|index| *index children=move |index| view! { <TileSlot desk index /> } />
            </div>
            {part(move || note.get().map(|note| view! { <p class="empty">{note}</p> }))}
        </div>
    }
}
