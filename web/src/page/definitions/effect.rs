//! The result of a replay with the draft: a sentence, the cells, and the views that are rebuilt.

use everview_protocol::release::{ChangedRow, DryRun, ViewChange, ViewFate};
use leptos::prelude::*;

use super::drafting::{DraftEditor, ReleaseStep, ReplayResult};
use super::{button, caption};
use crate::component::badge::{Badge, Tone};
use crate::component::editor::point_at;
use crate::model::format::{counted, grouped};
use crate::model::release::{
    Statement, cell_text, change_by, column_name, effect_on_view, headline, rebuilt_views, spoken,
    summary,
};
use crate::model::sheet::upper;
use crate::reactive::part;
use crate::store::Store;

/// The rows that are shown at first, of all views together, and the cells of each.
const FIRST_ROWS: usize = 4;
const FIRST_CELLS: usize = 3;

/// The maximum number of views between which arrows are drawn.
const MAX_JOINED_VIEWS: usize = 4;

pub(super) fn result(drafting: DraftEditor) -> AnyView {
    let heading = move || {
        let (statements, says, action) = words(drafting);
        let statement = |(key, rest): Statement| view! { <span><b>{key}</b>{rest}</span>" " };
        view! {
            <h2 class="answer">{statements.into_iter().map(statement).collect_view()}</h2>
            <p class="draft-says">{says}" "{action}</p>
        }
    };
    let shows_all = RwSignal::new(false);
    let details = move || {
        let Some(ReplayResult::Done(run)) = drafting.replayed.get() else { return None };
        let warning = |warning: everview_protocol::release::Mistake| {
            let word = Signal::stored(format!("Line {}: {}", warning.line, warning.message));
            view! { <li><Badge tone=Signal::stored(Tone::Warn) word /></li> }
        };
        let table = drafting.has_draft.get().then(|| cells(drafting, &run, shows_all));
        let warnings = run.warnings.into_iter().map(warning).collect_view();
        Some(view! { {table} <ul class="checks" id="misspelt">{warnings}</ul> })
    };
    view! {
        <section class="draft-result" aria-label="What would change" aria-busy=Signal::derive(move || drafting.is_replaying.get().to_string())>
            <div class="definitions-result" role="status">{part(heading)}</div>
            {part(details)}
        </section>
    }
    .into_any()
}

/// Returns the headline, the sentence below it, and what can be done about it.
fn words(drafting: DraftEditor) -> (Vec<Statement>, String, Option<AnyView>) {
    let one = |key: &str, rest: &str| vec![(key.to_owned(), rest.to_owned())];
    let again = || Some(button("link", "Replay again", move || untrack(|| drafting.replay())));
    let has_draft = drafting.has_draft.get();
    let is_replaying = drafting.is_replaying.get();
    match drafting.replayed.get() {
        _ if !has_draft && drafting.step.get() == ReleaseStep::Done && drafting.is_server => {
            let says = if drafting.is_of_application() {
                "It is published on the server. Pages keep the views of their bundle, and the \
                 application’s next build replaces it."
            } else {
                "It is published: the server and everyone else use it now."
            };
            (one(&upper(&drafting.name()), " is in use."), says.into(), None)
        }
        _ if !has_draft && drafting.step.get() == ReleaseStep::Done => {
            let says =
                "The text was applied to every event that is open. No file or server has changed.";
            (one("Applied", " to this tab."), says.into(), None)
        }
        _ if is_replaying && has_draft => {
            let head = untrack(|| drafting.store().head());
            let store = drafting.store();
            let place = if untrack(|| store.lacks_log()) { "on the node" } else { "in this tab" };
            let says = format!("{} are folded {place}. Nothing changes.", counted(head, "event"));
            (one("Replaying", " the log with the draft…"), says, None)
        }
        Some(ReplayResult::Mistake(mistake)) if !is_replaying => {
            let place = (mistake.line, mistake.column);
            let go = button("link", "Go there", move || point_at(place, true));
            let line = format!("Line {}", grouped(mistake.line as u64));
            (one(&line, " has a mistake."), upper(&format!("{mistake}.")), Some(go))
        }
        Some(ReplayResult::Impossible(reason)) => {
            (one("No replay", " was possible."), upper(&format!("{reason}.")), again())
        }
        Some(ReplayResult::Done(run)) if has_draft => {
            let position = run.position;
            let is_behind = Memo::new(move |_| position < drafting.store().head());
            let again = part(move || {
                is_behind
                    .get()
                    .then(|| button("link", "Replay again", move || untrack(|| drafting.replay())))
            });
            (headline(&run), summary(&run), Some(again.into_any()))
        }
        Some(ReplayResult::Done(run)) if 0 < run.still_refused && !is_replaying => {
            let verb = if run.still_refused == 1 { " is refused." } else { " are refused." };
            let says =
                "Edit the text: the log is replayed with your draft, which shows what it repairs.";
            (one(&counted(run.still_refused, "event"), verb), says.into(), None)
        }
        _ => {
            let end = if drafting.is_server { "it is published" } else { "you apply it" };
            let says = format!(
                "An edit is a draft. The log is replayed with it, and nothing changes until {end}."
            );
            (one("No draft", " yet."), says, None)
        }
    }
}

/// Draws the cells that differ.
fn cells(drafting: DraftEditor, run: &DryRun, shows_all: RwSignal<bool>) -> Option<AnyView> {
    let views = || run.views.iter().filter(|view| !view.rows.is_empty());
    let each = (FIRST_ROWS / views().count().max(1)).max(1);
    let (rows, cells) =
        if shows_all.get() { (usize::MAX, usize::MAX) } else { (each, FIRST_CELLS) };
    let store = drafting.store();
    let of_view = |view: &ViewChange| {
        let listed = view.rows.iter().take(rows).enumerate();
        listed.flat_map(|(at, row)| lines(store, view, at == 0, row, cells)).collect::<Vec<_>>()
    };
    let body: Vec<AnyView> = views().flat_map(of_view).collect();
    let is_cut = |view: &ViewChange| {
        each < view.rows.len() || view.rows.iter().any(|row| FIRST_CELLS < row.cells.len())
    };
    let more = views().any(is_cut).then(|| {
        let word = Signal::derive(move || if shows_all.get() { "Show fewer" } else { "Show more" });
        view! { <button type="button" class="link draft-note" on:click=move |_| shows_all.set(!shows_all.get_untracked())>{word}</button> }
    });
    let before = if drafting.is_server { upper(&drafting.name()) } else { "Now".into() };
    (!body.is_empty()).then(|| {
        view! {
            <table class="table draft-cells" aria-label="Cells that differ">
                <thead>
                    <tr>
                        <th scope="col">"View"</th>
                        <th scope="col">"Row"</th>
                        <th scope="col">"Column"</th>
                        <th scope="col" class="number draft-before">{before}</th>
                        <th scope="col" class="number">"With the draft"</th>
                    </tr>
                </thead>
                <tbody>{body}</tbody>
            </table>
            {more}
        }
        .into_any()
    })
}

/// Draws a line for each cell of a row.
fn lines(
    store: Store,
    view: &ViewChange,
    is_first: bool,
    row: &ChangedRow,
    most: usize,
) -> Vec<AnyView> {
    let key = if row.key.is_empty() { "the only row" } else { &row.key };
    let line = |at: usize, column: &str, [before, by, after]: [String; 3]| {
        let name = if at == 0 && !row.is_added {
            let route = store.route.get_untracked().on_cell(
                &view.name,
                &row.key,
                Some(column).filter(|it| !it.is_empty()),
            );
            view! { <a href=route.to_string()>{key.to_owned()}</a> }.into_any()
        } else {
            view! { <span class:draft-repeated={0 < at}>{key.to_owned()}</span> }.into_any()
        };
        view! {
            <tr class:draft-goes-on={0 < at}>
                <td class="draft-view"><span class:draft-repeated={0 < at || !is_first}>{spoken(&view.name)}</span></td>
                <th scope="row">{name}</th>
                <td class="draft-column">{column_name(column)}</td>
                <td class="number draft-before">{before}</td>
                <td class="number draft-after"><small>{by}</small><b>{after}</b></td>
            </tr>
        }
        .into_any()
    };
    if row.is_removed {
        return vec![line(0, "", ["a row".into(), String::new(), "no row".into()])];
    }
    if row.cells.is_empty() {
        return vec![line(0, "", ["no row".into(), String::new(), "a row".into()])];
    }
    let cells = row.cells.iter().take(most).enumerate().map(|(at, cell)| {
        let [before, after] =
            [&cell.before, &cell.after].map(|text| cell_text(&cell.column, text.as_deref()));
        let texts = if row.is_added {
            ["no row".into(), String::new(), after]
        } else {
            [before, change_by(cell), after]
        };
        line(at, &cell.column, texts)
    });
    cells.collect()
}

pub(super) fn rebuilt(drafting: DraftEditor) -> AnyView {
    part(move || {
        let Some(ReplayResult::Done(run)) = drafting.replayed.get() else { return None };
        let views: Vec<&ViewChange> = run.views.iter().filter(|it| it.change != ViewFate::Same).collect();
        let (first, others) = views.split_first().filter(|_| drafting.has_draft.get())?;
        let is_joined = views.len() <= MAX_JOINED_VIEWS && !others.is_empty()
            && others.iter().all(|view| view.reads.contains(&first.name));
        let item = |view: &&ViewChange| {
            view! { <li><b>{spoken(&view.name)}</b><span>{effect_on_view(view)}</span></li> }
        };
        let (title, note) = rebuilt_views(&views);
        Some(view! {
            <section class="draft-rebuilt" aria-label="Views that are rebuilt" aria-busy=Signal::derive(move || drafting.is_replaying.get().to_string())>
                {caption(title, note, ().into_any())}
                <ul class="draft-views" class:draft-joined=is_joined>{views.iter().map(item).collect_view()}</ul>
            </section>
        })
    })
    .into_any()
}
