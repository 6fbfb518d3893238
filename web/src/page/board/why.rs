//! Shows Why for a figure of a tile, and goes on doing so while the playhead moves.

use everview_protocol::board::{Period, TileAnswer, TileFigure, TileQuestion, TileTime, Unit};
use everview_protocol::session::WhyPage;
use leptos::prelude::*;

use super::BoardState;
use super::content::{code, label};
use super::tile::{caption, heading};
use crate::component::icon::Icon;
use crate::component::why::Why;
use crate::model::board::period_name;
use crate::model::route::SelectedFigure;
use crate::reactive::{When, part, react};
use crate::store::{AskedFigure, SerialRequests, Store};

impl BoardState {
    /// Passes the chosen figure to the drawer, and again whenever its tile has changed.
    pub(super) fn keep_asking(self) {
        let why = self.store().boards().why;
        let asked = Memo::new(move |_| {
            let SelectedFigure { tile: index, figure } = self.asked.get()?;
            let tile = self.board.with(|board| board.as_ref()?.tiles.get(index).cloned())?;
            Some((self.contents.with(|all| all.of(&tile))?, tile, figure))
        });
        react(move || {
            why.set(asked.get().map(|(shown, tile, figure)| {
                let mut unit = tile.shown_unit();
                let covered = caption(self, &tile, &shown);
                let which = match &figure {
                    TileFigure::Column(start) => {
                        period_name(&self.zone().date(*start), shown.period)
                    }
                    TileFigure::Group(Some(group)) => {
                        format!("{}, {covered}", label(group, self.zone()))
                    }
                    TileFigure::Cell { row, column } => {
                        unit = Unit::of_column(column);
                        format!("{column} in row {}", row + 1)
                    }
                    _ => covered,
                };
                let filters = shown
                    .choice
                    .filters
                    .iter()
                    .filter(|it| !shown.reading.ignored_filters.contains(&it.column));
                let parts = [heading(&tile, Some(&shown)), which]
                    .into_iter()
                    .chain(filters.map(|it| self.filter_name(it)));
                let title = parts.collect::<Vec<_>>().join(" / ");
                let time_name = |time: i64| period_name(&self.zone().date(time), Period::Minute);
                let is_by_rows = shown.reading.time != Some(TileTime::Events);
                let comparison =
                    shown.comparison.map(|it| it.explained(&tile, is_by_rows, time_name));
                AskedFigure {
                    comparison,
                    title,
                    unit,
                    question: TileQuestion::Why { tile, range: self.range(), figure },
                }
            }));
        });
        let is_closed = Memo::new(move |_| why.with(Option::is_none));
        react(move || {
            if is_closed.get() && asked.with_untracked(Option::is_some) {
                self.close();
            }
        });
        on_cleanup(move || why.set(None));
    }
}

/// An answer with the title and the unit that belong to it.
type WhyResult = Option<(String, Unit, TileAnswer)>;

fn ask(store: Store, turn: StoredValue<SerialRequests>, found: RwSignal<WhyResult>) {
    let Some(AskedFigure { title, unit, question, .. }) = store.boards().why.get() else {
        return found.set(None);
    };
    if turn.get_value() != SerialRequests::Free {
        return turn.set_value(SerialRequests::AskAgain);
    }
    turn.set_value(SerialRequests::Asked);
    let on_reply = move |mut response: TileAnswer| {
        // Other events leave the drawer alone, and with it the focus.
        if let TileAnswer::Why { why: WhyPage { position, .. }, .. } = &mut response {
            *position = 0;
        }
        let is_complete = response.is_complete();
        if is_complete {
            found.try_set(Some((title, unit, response)));
        }
        if turn
            .try_update_value(std::mem::take)
            .is_some_and(|it| it == SerialRequests::AskAgain || !is_complete)
        {
            untrack(|| ask(store, turn, found));
        }
    };
    store.ask_tiles(&question, Box::new(on_reply));
}

/// The drawer of the figure that is asked for.
#[component]
pub(crate) fn FigureDrawer() -> impl IntoView {
    let store = expect_context::<Store>();
    let asked = store.boards().why;
    let turn = StoredValue::new(SerialRequests::Free);
    let found = RwSignal::new(None);
    react(move || ask(store, turn, found));
    let title = Memo::new(move |_| asked.with(|it| it.as_ref().map(|it| it.title.clone())));
    let found = Memo::new(move |_| found.get().filter(|it| Some(&it.0) == title.get().as_ref()));
    let comparison = Memo::new(move |_| asked.with(|it| it.as_ref()?.comparison.clone()));
    let by_size = RwSignal::new(false);
    let body = move || match found.get() {
        Some((_, unit, TileAnswer::Why { sql, why })) => {
            let select = sql.clone();
            view! { <Why why unit by_size sql>{code(&select)}</Why> }.into_any()
        }
        Some((.., TileAnswer::Problem(problem))) => {
            view! { <p class="empty">{problem}</p> }.into_any()
        }
        _ => view! { <p class="empty">"Reading the rows…"</p> }.into_any(),
    };
    view! {
        <When is_true=move || title.with(Option::is_some)>
            <aside class="drawer" id="drawer" tabindex="-1" aria-label="Why">
                <header class="drawer-head">
                    <h2 class="drawer-about">{part(move || title.get())}</h2>
                    <button type="button" class="icon" aria-label="Close" title="Close (Esc)" on:click=move |_| asked.set(None)>{Icon::Close.draw()}</button>
                </header>
                {part(move || comparison.get().map(|text| view! { <p class="why-comparison">{text}</p> }))}
                {part(body)}
            </aside>
        </When>
    }
}
