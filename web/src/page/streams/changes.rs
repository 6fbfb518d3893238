//! The rows that the current event changed in every view, before and after.

use everview_protocol::inquiry::changes::{ChangeReason, EventChanges, ViewChanges};
use everview_protocol::session::{
    CellKind, DiffCell, DiffPage, DiffRow, Reply, Request, RowChange,
};
use leptos::prelude::*;

use super::chooser::stream_name;
use crate::component::page_commands::PredictedBy;
use crate::model::changes::{
    amount_words, changed_fields, changed_rows, is_notable, reason_words, side_text, why_nothing,
};
use crate::model::column::{ColumnFormat, EMPTY, KeyedCell};
use crate::model::difference::FieldDifference;
use crate::model::format::{grouped, position};
use crate::model::inspected::column_title;
use crate::model::route::Page;
use crate::reactive::{When, part, react};
use crate::store::{SerialRequests, Store};
use crate::zone::Zone;

/// The number of unchanged cells that are shown beside the changed ones of a row.
const CONTEXT_COLUMNS: usize = 2;

/// The maximum number of fields that are listed for a cell.
const MAX_FIELDS: usize = 12;

/// The reply of the worker, once there is one.
type KnownChanges = Option<Result<Option<Box<EventChanges>>, String>>;

/// What the current event did, and what can be done with it.
#[component]
pub(super) fn Changes() -> impl IntoView {
    let store = expect_context::<Store>();
    let known = RwSignal::<KnownChanges>::new(None);
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let on_reply = move |reply| {
            if let Reply::Changes(changes) = reply {
                known.try_set(Some(changes));
            }
        };
        (Request::Changes, on_reply)
    };
    let history = store.history();
    let asked = Memo::new(move |_| {
        let position = store.session.with(|open| open.as_ref().map(|open| open.position));
        let filter = store.route.with(|route| route.filter.clone());
        (history.get(), position, filter, store.filtered_events())
    });
    react(move || {
        // A memo that is only tracked is never computed, and so never changes.
        let _ = asked.get();
        store.ask_serially(turn, want);
    });
    // Events of other streams leave the screen alone, and with it the focus and a selection.
    let known = Memo::new(move |_| known.get());
    let at = Memo::new(move |_| Some(known.get()?.ok()??.event.position));
    let left_out = Memo::new(move |_| store.left_out_views());
    let body = move || {
        match known.get() {
        None => ().into_any(),
        Some(Ok(Some(changes))) => explained(&changes, &left_out.get(), store).into_any(),
        Some(Ok(None)) if store.search.with(|search| search.found == 0) => ().into_any(),
        Some(Ok(None)) => {
            view! { <p class="empty">"Press Play, or choose an event, to see the rows that it changes."</p> }.into_any()
        }
        Some(Err(reason)) => {
            view! { <p class="empty">{format!("The changes cannot be shown: {reason}.")}</p> }.into_any()
        }
    }
    };
    let without = move |_| at.get_untracked().into_iter().for_each(|at| store.replay_without(at));
    view! {
        <section class="replay-changes" id="changes" aria-label="Changes" data-position=move || at.get()>
            {part(body)}
            <When is_true=move || at.get().is_some()>
                <div class="row">
                    <button type="button" class="button" on:click=without>"Replay without it"</button>
                    <button type="button" class="button" on:click=move |_| store.route.update(|route| route.event = at.get_untracked())>
                        "Whole event"
                    </button>
                </div>
            </When>
        </section>
    }
}

fn explained(changes: &EventChanges, left_out: &[String], store: Store) -> impl IntoView + use<> {
    let zone = Zone::of_page();
    let event = &changes.event;
    let amount = amount_words(changes, left_out);
    let (notable, rest): (Vec<_>, Vec<_>) = changes.views.iter().partition(|it| is_notable(it));
    let unchanged = rest.iter().map(|it| &*it.view).collect::<Vec<_>>().join(", ");
    let is_cut = (changes.data.len() as u64) < event.size;
    let stream = event.stream.clone();
    let own_events = move || store.route.with(|route| route.on_stream(&stream).to_string());
    view! {
        <h2 class="answer"><b>{event.event_type.clone()}</b>" changed "<b>{amount}</b></h2>
        {why_nothing(changes, left_out).map(|words| view! { <p class="says">{words}</p> })}
        <p class="replay-facts">
            {position(event.position)} " in "
            <a href=Signal::derive(own_events)>{stream_name(&event.stream)}</a>
            {event.time_ms.map(|time| format!(" · {}", zone.moment(time)))}
        </p>
        <PredictedBy position=event.position />
        <pre class="replay-code replay-data" tabindex="0">{changes.data.clone()} {is_cut.then_some("…")}</pre>
        {notable.into_iter().map(|it| of_view(it, store, zone)).collect_view()}
        {(!unchanged.is_empty()).then(|| view! { <p class="replay-facts">{format!("Unchanged: {unchanged}")}</p> })}
        {(!left_out.is_empty()).then(|| view! { <p class="replay-facts">{format!("Not replayed: {}", left_out.join(", "))}</p> })}
    }
}

fn of_view(changes: &ViewChanges, store: Store, zone: Zone) -> impl IntoView + use<> {
    let name = changes.view.clone();
    let rows = move || store.route.with(|route| route.on(Page::View(name.clone())).to_string());
    let code = match &changes.reason {
        ChangeReason::Applied(texts) | ChangeReason::ConditionsFalse(texts) => texts.join("\n"),
        ChangeReason::Quarantined(Some(error)) | ChangeReason::Failed(error) => error.clone(),
        _ => String::new(),
    };
    let listed = changes.rows.as_ref().map_or(0, |page| page.rows.len() as u64);
    let more = changed_rows(changes) - listed;
    view! {
        <div class="replay-view" data-view=changes.view.clone()>
            <h3><a href=Signal::derive(rows)>{changes.view.clone()}</a> " " <small>{reason_words(changes)}</small></h3>
            {changes.rows.as_ref().map(|page| table(&changes.view, page, store, zone))}
            {(0 < more).then(|| view! { <p class="replay-facts">{format!("and {} more", grouped(more))}</p> })}
            {(!code.is_empty()).then(|| view! { <pre class="replay-code">{code}</pre> })}
        </div>
    }
}

/// A column in the table of a view's changes.
struct ShownColumn {
    /// Its index among the cells of a row.
    index: usize,
    format: ColumnFormat,
    is_number: bool,
    /// True if it is no key and nothing in it changed, so that a narrow screen can leave it out.
    is_context: bool,
}

/// Draws the key of each row, all cells that changed, and the first few of the others.
fn table(view: &str, page: &DiffPage, store: Store, zone: Zone) -> impl IntoView + use<> {
    let cells =
        |index: usize| page.rows.iter().filter_map(move |row| Some((row, row.cells.get(index)?)));
    let keys = page.columns.iter().filter(|column| column.is_key).count().max(1);
    let shown: Vec<_> = (page.columns.iter().enumerate())
        .map(|(index, column)| {
            let texts =
                cells(index).map(|(row, cell)| KeyedCell { key: &row.key, text: &cell.text });
            ShownColumn {
                index,
                format: ColumnFormat::new(column, texts),
                is_number: 0 < index && column.kind == CellKind::Number,
                is_context: keys <= index && !cells(index).any(|(row, cell)| is_changed(row, cell)),
            }
        })
        .filter(|column| !column.is_context || column.index < keys + CONTEXT_COLUMNS)
        .collect();
    let title = |ShownColumn { format, is_number, is_context, .. }: &ShownColumn| {
        view! {
            <th scope="col" class:number=*is_number class:replay-context=*is_context>
                {column_title(&format.name).to_owned()}
            </th>
        }
    };
    let row = |row: &DiffRow| {
        let cell = |ShownColumn { index, format, is_number, is_context }: &ShownColumn| {
            let cell = row.cells.get(*index)?;
            let readable = |text: &str| zone.readable(&format.text(text));
            // Rounding must not hide a change, such as that of a time within one second.
            let is_hidden = cell.before.as_deref().map(readable) == Some(readable(&cell.text));
            let text = |text: &str| if is_hidden { text.to_owned() } else { readable(text) };
            let before =
                cell.before.as_deref().map(|before| view! { <small>{text(before)} " → "</small> });
            let value = text(&cell.text);
            let (view, key, column) = (view.to_owned(), row.key.clone(), format.name.clone());
            let why =
                move || store.route.with(|it| it.on_cell(&view, &key, Some(&column)).to_string());
            let sign = match row.change {
                RowChange::Added => "new ",
                RowChange::Changed => "",
                RowChange::Removed => "removed ",
            };
            let fields = changed_fields(cell.before.as_deref(), &cell.text);
            let content = if fields.is_empty() {
                view! { {before} <a href=Signal::derive(why) title="Why?">{value}</a> }.into_any()
            } else {
                view! { <a class="replay-fields" href=Signal::derive(why) title="Why?">{field_list(fields)}</a> }.into_any()
            };
            Some(view! {
                <td class:number=*is_number class:replay-context=*is_context class:replay-changed=is_changed(row, cell)>
                    {(*index == 0 && !sign.is_empty()).then(|| view! { <small>{sign}</small> })}
                    {content}
                </td>
            })
        };
        view! { <tr class:replay-removed=row.change == RowChange::Removed>{shown.iter().map(cell).collect_view()}</tr> }
    };
    view! {
        <div class="table-scroll">
            <table class="table">
                <thead><tr>{shown.iter().map(title).collect_view()}</tr></thead>
                <tbody>{page.rows.iter().map(row).collect_view()}</tbody>
            </table>
        </div>
    }
}

/// Draws a line for each of the first fields that changed within a cell.
fn field_list(fields: Vec<FieldDifference>) -> impl IntoView {
    let more = fields.len().saturating_sub(MAX_FIELDS) as u64;
    let line = |FieldDifference { path, before, after }| {
        let before = format!("{} → ", side_text(before.as_deref()));
        view! { <span><b>{path}</b> " " <small>{before}</small> {side_text(after.as_deref()).to_owned()}</span> }
    };
    view! {
        {fields.into_iter().take(MAX_FIELDS).map(line).collect_view()}
        {(0 < more).then(|| view! { <small>{format!("and {} more", grouped(more))}</small> })}
    }
}

/// Returns true if the event changed a cell. In a row that it added or removed, that is each one with a value.
fn is_changed(row: &DiffRow, cell: &DiffCell) -> bool {
    cell.before.is_some() || row.change != RowChange::Changed && cell.text != EMPTY
}
