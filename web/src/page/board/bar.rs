//! The line above the tiles: which board, which moment, and where the board is saved.

use everview_protocol::board::{Board, MOST_CHARACTERS, Period, Tile, ViewFacts};
use everview_protocol::session::{Keeping, Source};
use leptos::html;
use leptos::prelude::*;

use super::Desk;
use super::menu::choice;
use crate::component::icon::Icon;
use crate::dom::close_elsewhere;
use crate::model::address::Page;
use crate::model::board::{earlier, free_name};
use crate::reactive::{When, part};
use crate::store::Saving;

impl Desk {
    fn show(self, name: &str) {
        self.store().go(&self
            .store()
            .address
            .with_untracked(|address| address.on(Page::Board(name.into()))));
    }

    /// Returns where the board is saved, more about that, and true if it is safe there.
    fn whereabouts(self) -> (&'static str, String, bool) {
        let (boards, none) = (self.store().boards(), String::new());
        let open = self.store().session.with(|open| {
            open.as_ref().map(|it| (matches!(it.source, Source::Server { .. }), it.keeping.clone()))
        });
        let is_proposed = boards.all.with(|all| all.as_ref().is_none_or(Vec::is_empty));
        let may_change = self.store().may_change_boards();
        match (boards.saving.get(), open.unwrap_or_default()) {
            (Saving::Busy, _) => ("Saving…", none, false),
            (Saving::Failed(_) | Saving::Disputed(..), _) => ("Not saved", none, false),
            _ if is_proposed && may_change => {
                ("Proposed from the views", "Your first change saves it.".into(), false)
            }
            _ if is_proposed => ("Proposed from the views · operators can change it", none, false),
            (_, (true, _)) => {
                let (by, time) = boards.saved.with(|saved| (saved.by.clone(), saved.time_ms));
                let by = by.map(|by| format!(" by {by}")).unwrap_or_default();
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
            (_, (_, Keeping::Kept)) => {
                ("Saved with the file", "In this browser, and in the file’s capsule.".into(), true)
            }
            (_, (_, Keeping::Writing)) => ("Saving…", none, false),
            _ => ("Only in this tab", "A capsule takes it along.".into(), false),
        }
    }
}

#[component]
pub(super) fn BoardBar(desk: Desk) -> impl IntoView {
    let store = desk.store();
    let is_past = Memo::new(move |_| {
        store
            .session
            .with(|open| open.as_ref().is_some_and(|it| it.position < it.head && !it.is_following))
    });
    let moment = Memo::new(move |_| {
        let (time, period) = desk.contents.with(|contents| (contents.time_ms, contents.period));
        let date = time.map(|time| desk.zone().date(time));
        let clock = |date: &crate::model::date::Date| {
            if period == Some(Period::Minute) {
                date.clock.clone()
            } else {
                date.minute().to_owned()
            }
        };
        date.map(|date| format!("{}, {}", date.long(), clock(&date)))
    });
    let flag = move || {
        match (is_past.get(), moment.get()) {
        (true, moment) => view! { <p class="board-past">"All tiles show the past"{moment.map(|it| view! { ": "<b>{it}</b> })}</p> }.into_any(),
        (false, moment) => moment.map(|it| view! { <p class="board-last">{format!("Last event: {it}")}</p> }).into_any(),
    }
    };
    let period =
        Memo::new(move |_| desk.contents.with(|it| it.period.filter(|_| it.time_ms.is_some())));
    let compared = move || {
        let chosen = Period::ALL.iter().position(|it| Some(*it) == period.get())?;
        let choose = move |index: usize| {
            let period = Period::ALL.get(index).copied();
            if untrack(|| store.may_change_boards()) {
                desk.change(&|board| board.period = period);
            } else {
                desk.period.set(period);
            }
        };
        Some(choice("compared with", Period::ALL.map(earlier).into(), chosen, Box::new(choose)))
    };
    let whereabouts = Memo::new(move |_| desk.whereabouts());
    let saved = move || {
        let (words, more, is_safe) = whereabouts.get();
        view! { <span title=more>{is_safe.then(|| Icon::Check.draw())}{words}</span> }
    };
    let add = move |_| {
        let views = desk
            .outline
            .with_untracked(|it| it.as_ref().map(|it| it.views.clone()))
            .unwrap_or_default();
        let measure = views.first().map(ViewFacts::measure).unwrap_or_default();
        desk.insert(untrack(|| desk.count()), &Tile { measure, ..Tile::default() });
    };
    let may_add = move || {
        store.may_change_boards()
            && desk.board.with(Option::is_some)
            && desk.outline.with(|it| it.as_ref().is_some_and(|it| !it.views.is_empty()))
    };
    view! {
        <div class="board-bar">
            <Chooser desk />
            {part(flag)}
            <div class="board-compared">{part(compared)}</div>
            <p class="board-saved" role="status">{part(saved)}</p>
            <When is_true=may_add>
                <button type="button" class="button button-strong board-add" on:click=add>{Icon::Plus.draw()}"Add tile"</button>
            </When>
        </div>
    }
}

/// The name of the board, which opens the list of all.
#[component]
fn Chooser(desk: Desk) -> impl IntoView {
    let store = desk.store();
    let list = NodeRef::<html::Details>::new();
    close_elsewhere(list);
    let shut = move || list.get_untracked().inspect(|list| list.set_open(false));
    let name = Memo::new(move |_| {
        desk.board.with(|it| it.as_ref().map(|it| it.name.clone())).unwrap_or_default()
    });
    let link = move |board: &Board| {
        let (page, is_shown) = (Page::Board(board.name.clone()), board.name == name.get());
        let href = store.address.with(|address| address.on(page).to_string());
        view! { <a class="hit" href=href aria-current=is_shown.then_some("true") on:click=move |_| { shut(); }>{board.name.clone()}</a> }
    };
    let create = move |tiles: Vec<Tile>| {
        let mut boards = desk.boards.get_untracked();
        let name = free_name(&boards);
        boards.push(Board { name: name.clone(), period: None, tiles });
        store.change_boards(boards);
        desk.show(&name);
    };
    let proposed = move || desk.outline.get_untracked().unwrap_or_default().proposed.tiles;
    let rename = move |event| {
        let wanted = event_target_value(&event).trim().to_owned();
        let before = desk.boards.get_untracked();
        desk.change(&|board| board.name.clone_from(&wanted));
        if before != desk.boards.get_untracked() && !desk.name.get_value().is_empty() {
            desk.show(&wanted);
        }
    };
    let delete = move |_| {
        let (before, name) = (desk.boards.get_untracked(), name.get_untracked());
        store.change_boards(before.iter().filter(|board| board.name != name).cloned().collect());
        desk.offer_undo(before, format!("The board “{name}” was deleted."));
        shut();
    };
    view! {
        <details class="menu board-name" node_ref=list>
            <summary class="button button-quiet" title="Other boards">
                <span>{Signal::derive(move || Some(name.get()).filter(|name| !name.is_empty()).unwrap_or_else(|| "Boards".to_owned()))}</span>
                {Icon::Down.draw()}
            </summary>
            <div class="menu-list">
                {part(move || desk.boards.with(|boards| boards.iter().map(link).collect_view()))}
                <When is_true=move || store.may_change_boards()>
                    <button type="button" class="button button-quiet" on:click=move |_| create(Vec::new())>"New empty board"</button>
                    <button type="button" class="button button-quiet" on:click=move |_| create(proposed())>"New board from the views"</button>
                    <When is_true=move || desk.board.with(Option::is_some)>
                        <label class="field"><span>"Name"</span><input maxlength=MOST_CHARACTERS.to_string() prop:value=Signal::derive(move || name.get()) on:change=rename /></label>
                        <button type="button" class="button button-quiet" on:click=delete>"Delete this board"</button>
                    </When>
                </When>
            </div>
        </details>
    }
}

/// Says what went wrong with saving, and offers to undo a removal.
#[component]
pub(super) fn Remarks(desk: Desk) -> impl IntoView {
    let store = desk.store();
    let button = |words: &'static str, act: Box<dyn Fn()>| {
        view! { <button type="button" class="button" on:click=move |_| act()>{words}</button> }
    };
    let trouble = move || {
        let (text, buttons) = match store.boards().saving.get() {
            Saving::Done | Saving::Busy | Saving::Closed => return None,
            Saving::Unread(reason) => {
                (format!("The saved boards cannot be read: {reason}."), vec![])
            }
            Saving::Failed(reason) => (
                format!("Your change is not saved: {reason}."),
                vec![button("Try again", Box::new(move || store.save_boards()))],
            ),
            Saving::Disputed(theirs, names) => (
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
        desk.contents.with(|it| it.problem.clone()).filter(|_| desk.board.with(Option::is_some))
    });
    let undo = move || {
        // It would also undo what others have saved since.
        let undo = desk.undo.get().filter(|([_, after], _)| desk.boards.with(|now| now == after));
        undo.map(|([boards, _], text)| {
            let restore = move |_| {
                store.change_boards(boards.clone());
                desk.undo.set(None);
                crate::dom::focus("main");
            };
            view! {
                <div class="board-remark">
                    <p id="board-removed">{text}</p>
                    <button type="button" id="board-undo" class="button" aria-describedby="board-removed" on:click=restore>"Undo"</button>
                    <button type="button" class="icon" aria-label="Dismiss" on:click=move |_| desk.undo.set(None)>{Icon::Close.draw()}</button>
                </div>
            }
        })
    };
    view! {
        {part(trouble)}
        {part(move || problem.get().map(|problem| view! { <div class="board-remark"><p>{format!("The tiles are not up to date. {problem}")}</p></div> }))}
        {part(undo)}
    }
}
