//! The line above the tiles: which board, which period, as of when, and where the board is saved.

use everview_protocol::board::{BoardSpec, MOST_CHARACTERS, MOST_TILES, TileSpec, ViewFacts};
use everview_protocol::session::Keeping;
use leptos::html;
use leptos::prelude::*;

use super::BoardState;
use super::range::{FilterChips, MeasureChooser, RangeChooser};
use crate::component::icon::Icon;
use crate::dom::close_elsewhere;
use crate::model::board::free_name;
use crate::model::route::{Page, RangeChoice};
use crate::reactive::{When, part};
use crate::store::SaveState;

impl BoardState {
    fn show(self, name: &str) {
        self.store()
            .go(&self.store().route.with_untracked(|route| route.on(Page::Board(name.into()))));
    }

    /// Returns where the board is saved, more about that, and true if it is safe there.
    fn save_status(self) -> (&'static str, String, bool) {
        let boards = self.store().boards();
        let none = String::new();
        let keeping = self.store().session.with(|open| open.as_ref().map(|it| it.keeping.clone()));
        let is_proposed = boards.all.with(|all| all.as_ref().is_none_or(Vec::is_empty));
        let may_change = self.store().may_change_boards();
        match (boards.saving.get(), keeping.unwrap_or_default()) {
            (SaveState::Busy, _) => ("Saving…", none, false),
            (SaveState::Failed(_) | SaveState::Disputed(..), _) => ("Not saved", none, false),
            _ if is_proposed && may_change => {
                ("Proposed from the views", "Your first change saves it.".into(), false)
            }
            _ if is_proposed => ("Proposed from the views · operators can change it", none, false),
            _ if self.store().is_server() => {
                let (by, time) = boards.saved.with(|saved| (saved.by.clone(), saved.time_ms));
                let by = by.map_or_default(|by| format!(" by {by}"));
                let date = self.zone().date(time.unwrap_or_default());
                let more = format!(
                    "Saved{by} on {}, {}. Everyone who may read the log sees it.",
                    date.long(),
                    date.minute()
                );
                (
                    if may_change {
                        "Saved on the server"
                    } else {
                        "Saved on the server · operators can change it"
                    },
                    more,
                    true,
                )
            }
            (_, Keeping::Kept) => (
                "Saved in the workspace",
                "In this browser. A capsule takes it along.".into(),
                true,
            ),
            (_, Keeping::Writing) => ("Saving…", none, false),
            _ => ("Only in this tab", "A capsule takes it along.".into(), false),
        }
    }
}

#[component]
pub(super) fn BoardBar(board_state: BoardState) -> impl IntoView {
    let store = board_state.store();
    let is_past = Memo::new(move |_| {
        store
            .session
            .with(|open| open.as_ref().is_some_and(|it| it.position < it.head && !it.is_following))
    });
    let flag = move || {
        let date = is_past
            .get()
            .then(|| board_state.contents.with(|it| it.last.now_ms))?
            .map(|it| board_state.zone().date(it));
        let moment = date
            .map(|date| view! { ", as of "<b>{format!("{}, {}", date.long(), date.clock)}</b> });
        Some(view! { <p class="board-past">"All tiles show the past"{moment}</p> })
    };
    let save_status = Memo::new(move |_| board_state.save_status());
    let saved = move || {
        let (words, more, is_safe) = save_status.get();
        view! { <span title=more>{is_safe.then(|| Icon::Check.draw())}{words}</span> }
    };
    let add = move |_| {
        let views = board_state
            .outline
            .with_untracked(|it| it.as_ref().map(|it| it.views.clone()))
            .unwrap_or_default();
        let measure = views.first().map_or_default(ViewFacts::measure);
        let tile = TileSpec { measure, ..TileSpec::default() };
        board_state.begin_draft(tile);
    };
    let may_add = move || {
        store.may_change_boards()
            && board_state.board.with(Option::is_some)
            && board_state.count() < MOST_TILES
            && board_state.outline.with(|it| it.as_ref().is_some_and(|it| !it.views.is_empty()))
    };
    view! {
        <div class="board-bar">
            <Chooser board_state />
            <MeasureChooser board_state />
            <RangeChooser board_state />
            <FilterChips board_state />
            {part(flag)}
            <p class="board-saved" role="status">{part(saved)}</p>
            <When is_true=may_add>
                <button type="button" class="button button-strong board-add" on:click=add>{Icon::Plus.draw()}"Add tile"</button>
            </When>
        </div>
    }
}

/// The name of the board, which opens the list of all.
#[component]
fn Chooser(board_state: BoardState) -> impl IntoView {
    let store = board_state.store();
    let list = NodeRef::<html::Details>::new();
    close_elsewhere(list);
    let shut = move || list.get_untracked().inspect(|list| list.set_open(false));
    let name = Memo::new(move |_| {
        board_state.board.with(|it| it.as_ref().map(|it| it.name.clone())).unwrap_or_default()
    });
    let link = move |board: &BoardSpec| {
        let page = Page::Board(board.name.clone());
        let is_shown = board.name == name.get();
        let href = store.route.with(|route| route.on(page).to_string());
        view! { <a class="hit" href=href aria-current=is_shown.then_some("true") on:click=move |_| { shut(); }>{board.name.clone()}</a> }
    };
    let create = move |tiles: Vec<TileSpec>| {
        let mut boards = board_state.boards.get_untracked();
        let name = free_name(&boards);
        boards.push(BoardSpec::new(name.clone(), tiles));
        store.change_boards(boards);
        board_state.show(&name);
    };
    let proposed = move || board_state.outline.get_untracked().unwrap_or_default().proposed.tiles;
    let rename = move |event| {
        let wanted = event_target_value(&event).trim().to_owned();
        let before = board_state.boards.get_untracked();
        board_state.change(&|board| board.name.clone_from(&wanted));
        if before != board_state.boards.get_untracked() && !board_state.name.get_value().is_empty()
        {
            board_state.show(&wanted);
        }
    };
    let save_period = move || {
        let RangeChoice::Calendar { period, .. } = board_state.choice.get().range? else {
            return None;
        };
        let save = move |_| {
            board_state.change(&|board| board.period = Some(period));
            shut();
        };
        let is_new = board_state
            .board
            .with(|board| board.as_ref().is_some_and(|it| it.period != Some(period)));
        is_new.then(|| view! { <button type="button" class="button button-quiet" on:click=save>{format!("Save “{}” as its period", period.name())}</button> })
    };
    let delete = move |_| {
        let before = board_state.boards.get_untracked();
        let name = name.get_untracked();
        store.change_boards(before.iter().filter(|board| board.name != name).cloned().collect());
        board_state.offer_undo(before, format!("The board “{name}” was deleted."));
        shut();
    };
    view! {
        <details class="menu board-name" node_ref=list>
            <summary class="button button-quiet" title="Other boards">
                <span>{Signal::derive(move || Some(name.get()).filter(|name| !name.is_empty()).unwrap_or_else(|| "Boards".to_owned()))}</span>
                {Icon::Down.draw()}
            </summary>
            <div class="menu-list">
                {part(move || board_state.boards.with(|boards| boards.iter().map(link).collect_view()))}
                <When is_true=move || store.may_change_boards()>
                    <button type="button" class="button button-quiet" on:click=move |_| create(Vec::new())>"New empty board"</button>
                    <button type="button" class="button button-quiet" on:click=move |_| create(proposed())>"New board from the views"</button>
                    <When is_true=move || board_state.board.with(Option::is_some)>
                        <label class="field"><span>"Name"</span><input maxlength=MOST_CHARACTERS.to_string() prop:value=Signal::derive(move || name.get()) on:change=rename /></label>
                        {part(save_period)}
                        <button type="button" class="button button-quiet" on:click=delete>"Delete this board"</button>
                    </When>
                </When>
            </div>
        </details>
    }
}

/// Says what went wrong with saving, and offers to undo a removal.
#[component]
pub(super) fn Remarks(board_state: BoardState) -> impl IntoView {
    let store = board_state.store();
    let button = |words: &'static str, act: Box<dyn Fn()>| {
        view! { <button type="button" class="button" on:click=move |_| act()>{words}</button> }
    };
    let save_failure = move || {
        let (text, buttons) = match store.boards().saving.get() {
            SaveState::Done | SaveState::Busy | SaveState::Closed => return None,
            SaveState::Unread(reason) => {
                (format!("The saved boards cannot be read: {reason}."), vec![])
            }
            SaveState::Failed(reason) => (
                format!("Your change is not saved: {reason}."),
                vec![button("Try again", Box::new(move || store.save_boards()))],
            ),
            SaveState::Disputed(theirs, names) => (
                format!(
                    "{} has changed “{}” meanwhile, so your change is not saved.",
                    theirs.by.as_deref().unwrap_or("Somebody else"),
                    names.join("”, “")
                ),
                vec![
                    button("Take their version", Box::new(move || store.settle_boards(false))),
                    button("Replace it with mine", Box::new(move || store.settle_boards(true))),
                ],
            ),
        };
        Some(view! { <div class="board-remark" role="alert"><p>{text}</p>{buttons}</div> })
    };
    let problem = Memo::new(move |_| {
        board_state
            .contents
            .with(|it| it.problem.clone())
            .filter(|_| board_state.board.with(Option::is_some))
    });
    let undo = move || {
        // It would also undo what others have saved since.
        let undo = board_state
            .undo
            .get()
            .filter(|([_, after], _)| board_state.boards.with(|now| now == after));
        undo.map(|([boards, _], text)| {
            let restore = move |_| {
                store.change_boards(boards.clone());
                board_state.undo.set(None);
                crate::dom::focus("main");
            };
            view! {
                <div class="board-remark">
                    <p id="board-removed">{text}</p>
                    <button type="button" id="board-undo" class="button" aria-describedby="board-removed" on:click=restore>"Undo"</button>
                    <button type="button" class="icon" aria-label="Dismiss" on:click=move |_| board_state.undo.set(None)>{Icon::Close.draw()}</button>
                </div>
            }
        })
    };
    view! {
        {part(save_failure)}
        {part(move || problem.get().map(|problem| view! { <div class="board-remark"><p>{format!("The tiles are not up to date. {problem}")}</p></div> }))}
        {part(undo)}
    }
}
