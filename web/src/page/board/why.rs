//! Explains a number of a tile, and goes on doing so while the playhead moves.

use everview_protocol::board::{
    BoardAnswer, Contributor, Divisor, Explanation, Figure, Question, Tile, TileContent, Unit,
};
use leptos::prelude::*;

use super::tile::Slot;
use crate::component::icon::Icon;
use crate::dom::copy;
use crate::model::address::Page;
use crate::model::board::unit_of;
use crate::model::format::{counted, grouped};
use crate::model::unit::{amount, change, words};
use crate::reactive::{part, react};
use crate::store::Turn;

/// The number of a tile that is to be explained.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Explained {
    /// The number for a group, or for all rows.
    Group(Option<String>),
    /// The column that begins at a time.
    Column(i64),
    /// The cell of a query, by the index of its row and the name of its column.
    Cell(u32, String),
}

impl Explained {
    fn figure(&self, shown: &TileContent) -> Option<Figure> {
        let of_group = |figure: &&Figure| *self == Self::Group(figure.group.clone());
        match shown {
            TileContent::Number { line, .. } => Some(&line.figure),
            TileContent::Lines { lines, .. } => {
                lines.iter().map(|line| &line.figure).find(of_group)
            }
            TileContent::Bars { bars, .. } => bars.iter().find(of_group),
            TileContent::Columns(all) => {
                all.iter().find(|it| *self == Self::Column(it.0)).map(|it| &it.1)
            }
            TileContent::Table(_) | TileContent::Later | TileContent::Problem(_) => None,
        }
        .cloned()
    }
}

/// A question, and the figure that it is about.
type WhyQuestion = Option<(Question, Option<Figure>)>;

fn ask(
    slot: Slot,
    wanted: Memo<WhyQuestion>,
    turn: StoredValue<Turn>,
    found: RwSignal<Option<(BoardAnswer, Option<Figure>)>>,
) {
    if turn.get_value() != Turn::Free {
        return turn.set_value(Turn::AskAgain);
    }
    let Some((question, figure)) = wanted.get_untracked() else {
        return found
            .set(Some((BoardAnswer::Problem("It is not there at this moment.".into()), None)));
    };
    turn.set_value(Turn::Asked);
    let answer = move |answer| {
        found.try_set(Some((answer, figure)));
        if turn.try_update_value(std::mem::take) == Some(Turn::AskAgain) {
            ask(slot, wanted, turn, found);
        }
    };
    slot.desk.store().ask_board(question, Box::new(answer));
}

/// Returns the sentence that says how a figure is computed.
fn sentence(slot: Slot, tile: &Tile, figure: &Figure, explanation: &Explanation) -> String {
    let (measure, unit) = (&tile.measure, unit_of(tile));
    let name = measure.column.as_deref().map_or_else(|| "rows".to_owned(), words);
    let group = figure.group.as_ref().map(|group| format!(" of {group}")).unwrap_or_default();
    let what = match figure.since_ms.map(|time| slot.desk.zone().date(time)) {
        Some(date) => format!("the {name}{group} gained since {}, {}", date.short(), date.minute()),
        None => format!("all {name}{group}"),
    };
    let what = format!("{what}, in the view {}", measure.view);
    let value = figure.value.map_or_else(|| "Nothing".to_owned(), |value| amount(value, unit));
    match (explanation.sum, explanation.divisor) {
        (Some(sum), Some(divisor)) => {
            let things = if let Divisor::Column(name) = &measure.per {
                words(name)
            } else {
                "rows".to_owned()
            };
            format!(
                "{value} is {} divided by {} {things}: {what}.",
                amount(sum, unit),
                amount(divisor, Unit::Plain)
            )
        }
        _ => format!("{value} is {what}."),
    }
}

/// A line of the explanation: when, what and how much.
struct Reason {
    texts: [String; 3],
    part: Option<Contributor>,
}

fn reasons(slot: Slot, explanation: &Explanation, unit: Unit) -> Vec<Reason> {
    let zone = slot.desk.zone();
    let today =
        slot.content.with_untracked(|it| it.as_ref()?.time_ms).map(|now| zone.date(now).long());
    let reason = |part: &Contributor| {
        let when = part.time_ms.map(|time| zone.date(time)).map(|date| {
            if Some(date.long()) == today {
                date.clock
            } else {
                format!("{}, {}", date.short(), date.minute())
            }
        });
        let when = when.or(part.position.map(|at| format!("#{}", grouped(at)))).unwrap_or_default();
        let amount = part.amount.map(|by| change(by, unit)).unwrap_or_default();
        Reason { texts: [when, part.name.clone(), amount], part: Some(part.clone()) }
    };
    let mut all: Vec<Reason> = explanation.parts.iter().map(reason).collect();
    let listed: f64 = explanation.parts.iter().filter_map(|part| part.amount).sum();
    let earlier = explanation.sum.map(|sum| sum - listed).filter(|rest| 1e-6 < rest.abs());
    let rest = earlier.map(|rest| ["earlier events".to_owned(), change(rest, unit)]);
    let others =
        (0 < explanation.rest).then(|| [counted(explanation.rest, "other row"), String::new()]);
    all.extend(
        rest.or(others)
            .map(|[what, amount]| Reason { texts: [String::new(), what, amount], part: None }),
    );
    all
}

#[component]
pub(super) fn WhyBox(slot_of: Slot, asked: Explained) -> impl IntoView {
    let (slot, store) = (slot_of, slot_of.desk.store());
    let column = if let Explained::Cell(_, column) = &asked { Some(column.clone()) } else { None };
    let wanted = Memo::new(move |_| {
        let tile = slot.tile.get();
        if let Explained::Cell(row, column) = asked.clone() {
            return Some((Question::Sources { sql: tile.sql, row, column }, None));
        }
        let figure = slot.content.with(|content| asked.figure(&content.as_ref()?.shown))?;
        let (group, positions) = (figure.group.clone(), figure.positions);
        Some((Question::Changes { measure: tile.measure, group, positions }, Some(figure)))
    });
    let (turn, found) = (StoredValue::new(Turn::Free), RwSignal::new(None));
    let is_cell = column.is_some();
    react(move || {
        wanted.with(|_| is_cell.then(|| slot.content.with(|_| ())));
        ask(slot, wanted, turn, found);
    });
    let is_copied = RwSignal::new(false);
    let body = move || {
        let (answer, figure) = found.get()?;
        let explanation = match answer {
            BoardAnswer::Explanation(explanation) => explanation,
            BoardAnswer::Problem(problem) => return Some(view! { <p>{problem}</p> }.into_any()),
            BoardAnswer::Outline(_) | BoardAnswer::Reading(_) => return None,
        };
        let tile = slot.tile.get();
        let unit = column.as_deref().map_or(unit_of(&tile), Unit::of_column);
        let said = figure.map_or_else(
            || {
                format!(
                    "It is computed from {}.",
                    counted(explanation.parts.len() as u64 + explanation.rest, "row")
                )
            },
            |figure| sentence(slot, &tile, &figure, &explanation),
        );
        let reasons = reasons(slot, &explanation, unit);
        let lines = reasons.iter().map(|reason| reason.texts.join("\t"));
        let text = [said.clone()].into_iter().chain(lines).collect::<Vec<_>>().join("\n");
        let at = store.session.with_untracked(|open| open.as_ref().map(|open| open.position));
        let line = |Reason { texts: [when, what, amount], part }| {
            let is_last =
                part.as_ref().is_some_and(|part| part.position.is_some() && part.position == at);
            let is_plain =
                part.as_ref().is_none_or(|part| part.position.is_none() && part.cell.is_none());
            let open = move |_| match &part {
                Some(Contributor { cell: Some((view, column)), name, .. }) => {
                    store.go(&store
                        .address
                        .with_untracked(|it| it.on_cell(view, name, column.as_deref())));
                }
                Some(Contributor { position, .. }) => {
                    store.address.update(|address| address.event = *position);
                }
                None => {}
            };
            view! {
                <li class:changed=is_last>
                    <button type="button" disabled=is_plain on:click=open><span>{when}</span><span>{what}</span><span>{amount}</span></button>
                </li>
            }
        };
        let href =
            store.address.with(|it| it.on(Page::View(tile.measure.view.clone())).to_string());
        Some(view! {
            <p>{said}</p>
            <ol class="reasons">{reasons.into_iter().map(line).collect_view()}</ol>
            <div class="row">
                {(!is_cell).then(|| view! { <a class="button" href=href>"Show the rows"</a> })}
                <button type="button" class="button button-quiet" on:click=move |_| copy(&text, is_copied)>
                    {if is_copied.get() { "Copied" } else { "Copy as text" }}
                </button>
            </div>
        }.into_any())
    };
    view! {
        <div class="floating-head">
            <h3>"Why?"</h3>
            <button type="button" class="icon" aria-label="Close" on:click=move |_| slot.desk.close()>{Icon::Close.draw()}</button>
        </div>
        {part(body)}
    }
}
