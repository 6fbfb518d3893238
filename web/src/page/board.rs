//! A board: tiles that all follow the time bar.
//!
//! All parts share a `BoardState`. `reading` requests the contents of the tiles, from the worker
//! or, while the tab lacks the log, from the node. Edits of tiles are saved by `store/boards.rs`.
//! The range, the filters and the measure of a proposed board belong to the reader, so they are in the route.

mod alert;
mod bar;
mod content;
mod menu;
mod range;
mod reading;
mod table;
mod tile;
mod why;

use everview_protocol::board::{BoardSpec, Outline, Period, TileAnswer, TileQuestion, TileSpec};
use leptos::prelude::*;
use wasm_bindgen::JsCast as _;
use web_sys::{Element, HtmlElement, KeyboardEvent};

use crate::dom::{focus, on_window};
use crate::model::board::layout::{TileArea, arrange};
use crate::model::board::selector::MeasureSelector;
use crate::model::route::{BoardChoice, SelectedFigure};
use crate::page::overview::Summary;
use crate::reactive::{part, react};
use crate::store::Store;
use crate::zone::Zone;
use bar::{BoardBar, Remarks};
use reading::TileContents;
use tile::TileSlot;
pub(crate) use why::FigureDrawer;

/// The number of events each of which may bring the first group or time of a new application.
const FIRST_EVENTS: u64 = 32;

/// The state of the page, which all its parts share.
#[derive(Clone, Copy)]
struct BoardState {
    /// Behind one handle, since every closure copies this state.
    outside: StoredValue<(Store, Zone)>,
    /// The name in the route; empty for the first board.
    name: StoredValue<String>,
    outline: RwSignal<Option<Outline>>,
    /// All boards. While none is saved, this is the proposed one.
    boards: Memo<Vec<BoardSpec>>,
    board: Memo<Option<BoardSpec>>,
    /// The reader's choices in the link.
    choice: Memo<BoardChoice>,
    contents: RwSignal<TileContents>,
    /// A new tile after the others, which is not saved before the user confirms it.
    draft: RwSignal<Option<TileSpec>>,
    /// The tile whose menu is open.
    menu: RwSignal<Option<usize>>,
    /// The figure that the drawer explains, as the route has it.
    asked: Memo<Option<SelectedFigure>>,
    /// The element that opened one of them, and gets the focus back.
    opener: StoredValue<Option<HtmlElement>, LocalStorage>,
    /// The boards before and after the last removal, and what was removed.
    undo: RwSignal<Option<([Vec<BoardSpec>; 2], String)>>,
    /// The tile that is being dragged.
    dragged: RwSignal<Option<usize>>,
}

impl BoardState {
    fn new(name: String) -> Self {
        let store = expect_context::<Store>();
        let name = StoredValue::new(name);
        let outline = RwSignal::new(None::<Outline>);
        let choice = Memo::new(move |_| store.route.with(|route| route.board.clone()));
        let proposed = move |outline: &Outline| {
            let chosen = choice.get().measure.zip(MeasureSelector::of(outline));
            let switched = chosen.and_then(|(measure, selector)| selector.board(&measure));
            switched.unwrap_or_else(|| outline.proposed.clone())
        };
        let boards = Memo::new(move |_| match store.boards().all.get() {
            Some(all) if all.is_empty() => outline.with(|it| it.iter().map(proposed).collect()),
            all => all.unwrap_or_default(),
        });
        let draft = RwSignal::new(None);
        let board = Memo::new(move |_| {
            let name = name.get_value();
            let mut board = boards.with(|all: &Vec<BoardSpec>| {
                all.iter().find(|it| name.is_empty() || it.name == name).cloned()
            })?;
            board.tiles.extend(draft.get());
            Some(board)
        });
        Self {
            outside: StoredValue::new((store, Zone::of_page())),
            name,
            outline,
            boards,
            board,
            choice,
            contents: RwSignal::default(),
            draft,
            menu: RwSignal::new(None),
            asked: Memo::new(move |_| store.route.with(|route| route.figure.clone())),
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

    /// Opens the drawer of a figure, or closes it.
    fn select(self, figure: Option<SelectedFigure>) {
        if self.asked.get_untracked() != figure {
            self.store().route.update(|route| route.figure = figure);
        }
    }

    /// Changes the board that is shown, and saves it.
    fn change(self, change: &dyn Fn(&mut BoardSpec)) {
        let mut boards = self.boards.get_untracked();
        let name = self.name.get_value();
        if let Some(board) = boards.iter_mut().find(|board| name.is_empty() || board.name == name) {
            change(board);
            self.undo.set(None);
            self.store().change_boards(boards);
        }
    }

    fn change_tile(self, index: usize, change: &dyn Fn(&mut TileSpec)) {
        if untrack(|| self.is_draft(index)) {
            return self.draft.update(|draft| draft.iter_mut().for_each(change));
        }
        self.change(&|board| board.tiles.get_mut(index).into_iter().for_each(change));
    }

    fn is_draft(self, index: usize) -> bool {
        self.draft.with(Option::is_some) && index + 1 == self.count()
    }

    fn count(self) -> usize {
        self.board.with(|board| board.as_ref().map_or(0, |board| board.tiles.len()))
    }

    /// Shows a new tile with its menu.
    fn begin_draft(self, tile: TileSpec) {
        self.open_menu(None);
        self.menu.set(Some(untrack(|| self.count())));
        self.draft.set(Some(tile));
    }

    fn remove(self, index: usize, title: &str) {
        let before = self.boards.get_untracked();
        self.open_menu(None);
        self.change(&|board| drop((index < board.tiles.len()).then(|| board.tiles.remove(index))));
        self.offer_undo(before, format!("“{title}” was removed."));
    }

    fn offer_undo(self, before: Vec<BoardSpec>, removed: String) {
        self.undo.set(Some(([before, self.boards.get_untracked()], removed)));
        crate::dom::focus_later("board-undo");
    }

    /// Moves a tile to another place. Its menu and the focus go with it.
    fn shift(self, from: usize, to: usize) {
        self.draft.set(None);
        self.select(None);
        if from == to || untrack(|| self.count()) <= from.max(to) {
            return;
        }
        self.change(&|board| {
            let tile = board.tiles.remove(from);
            board.tiles.insert(to, tile);
        });
        self.opener.set_value(None);
        if self.menu.get_untracked() == Some(from) {
            self.menu.set(Some(to));
        } else {
            request_animation_frame(move || focus(&format!("tile-menu-{to}")));
        }
    }

    /// Closes what is open, and opens the menu of a tile or none.
    fn open_menu(self, index: Option<usize>) {
        self.opener.set_value(document().active_element().and_then(|it| it.dyn_into().ok()));
        self.draft.set(None);
        self.select(None);
        self.menu.set(index);
    }

    fn close(self) {
        let Some(index) =
            self.menu.get_untracked().or(self.asked.get_untracked().map(|it| it.tile))
        else {
            return;
        };
        let opener = self.opener.get_value().filter(|opener| opener.is_connected());
        self.open_menu(None);
        match opener {
            // This has no effect on an element that cannot have the focus.
            Some(opener) => drop(opener.focus()),
            None => focus(&format!("tile-menu-{index}")),
        }
    }

    /// Closes a menu when the user presses something else, or Escape.
    fn close_elsewhere(self) {
        on_window("pointerdown", move |event| {
            let target = event.target().and_then(|target| target.dyn_into::<Element>().ok());
            let own = ".floating, .tile-menu, .time-bar";
            let is_elsewhere =
                target.is_some_and(|it| it.closest(own).is_ok_and(|it| it.is_none()));
            if is_elsewhere && self.draft.with_untracked(Option::is_none) {
                // A field reports its text only when it loses the focus.
                focus("floating");
                self.menu.set(None);
            }
        });
        on_window("keydown", move |event| {
            if event.unchecked_ref::<KeyboardEvent>().key() == "Escape" {
                self.close();
            }
        });
    }

    /// Asks for the columns of the views: for new views, for each of the first events, whenever the log has doubled,
    /// and when an import of older events reaches the present.
    fn keep_outline(self) {
        let store = self.store();
        let history = store.history();
        let has_reached_present = Memo::new(move |before: Option<&bool>| {
            let event_ms = store.session.with(|open| open.as_ref()?.time_ms);
            let age_ms = self.clock_ms().zip(event_ms).map(|(now, event)| now - event);
            before == Some(&true) || age_ms.is_some_and(|age| age < Period::Hour.length_ms())
        });
        let log = Memo::new(move |_| {
            let names = store.session.with(|open| {
                open.iter()
                    .flat_map(|open| &open.views)
                    .map(|it| it.name.clone())
                    .collect::<Vec<_>>()
            });
            let growth = (
                store.head().min(FIRST_EVENTS),
                store.head().checked_ilog2(),
                has_reached_present.get(),
            );
            (history.get().0, store.is_remote(), growth, names)
        });
        react(move || {
            let (generation, ..) = log.get();
            let question = untrack(|| TileQuestion::Outline {
                is_live: store.goes_on(),
                clock_ms: self.clock_ms(),
            });
            let on_reply = move |response| match response {
                _ if log.try_get_untracked().is_none_or(|now| now.0 != generation) => {}
                TileAnswer::Outline(outline) => self.outline.set(Some(outline)),
                TileAnswer::Problem(problem) => {
                    self.contents.update(|it| it.problem = Some(problem));
                }
                _ => {}
            };
            store.ask_tiles(&question, Box::new(on_reply));
        });
    }
}

/// The board with a name, or the first one.
#[component]
pub(crate) fn BoardPage(name: String) -> impl IntoView {
    let board_state = BoardState::new(name);
    board_state.keep_outline();
    board_state.keep_reading();
    board_state.keep_asking();
    board_state.close_elsewhere();
    let tiles = move || (0..board_state.count()).collect::<Vec<_>>();
    // The style sheet chooses between the layouts for a wide and a narrow board.
    let layouts = Memo::new(move |_| {
        let sizes: Vec<_> = board_state
            .board
            .with(|board| board.iter().flat_map(|it| &it.tiles).map(|tile| tile.size).collect());
        [4, 2].map(|across| arrange(&sizes, across))
    });
    let tile = move |index: usize| {
        let areas = [0, 1].map(|layout: usize| {
            Signal::derive(move || {
                layouts.with(|all| all[layout].get(index).map_or_default(TileArea::to_css))
            })
        });
        view! { <TileSlot board_state index wide_area=areas[0] narrow_area=areas[1] /> }
    };
    let note = Memo::new(move |_| {
        let has_views = board_state.outline.with(|it| it.as_ref().map(|it| !it.views.is_empty()));
        match board_state.board.with(|board| board.as_ref().map(|board| board.tiles.is_empty())) {
            Some(false) => None,
            Some(true) if has_views == Some(false) => {
                Some("There are no views yet, so there is nothing to show.".to_owned())
            }
            Some(true) => Some("This board has no tiles yet.".to_owned()),
            None if board_state.boards.with(Vec::is_empty) => Some(
                board_state
                    .contents
                    .with(|it| it.problem.clone())
                    .unwrap_or_else(|| "Reading the views…".to_owned()),
            ),
            None => Some(format!(
                "There is no board “{}”. Choose another one above.",
                board_state.name.get_value()
            )),
        }
    });
    view! {
        <div class="page board-page">
            <Summary />
            <BoardBar board_state />
            <Remarks board_state />
            <div class="board">
                <For each=tiles key=|index| *index children=tile />
            </div>
            {part(move || note.get().map(|note| view! { <p class="empty">{note}</p> }))}
        </div>
    }
}
