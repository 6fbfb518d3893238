//! Dry runs and versions in words.

use everview_core::{SqlPath, sql_paths};
use everview_protocol::board::Unit;
use everview_protocol::inquiry::rows::is_identifier;
use everview_protocol::release::{
    ChangedCell, DefinitionsVersion, DryRun, Mistake, RefusedEvent, ViewChange, ViewFate,
};

use super::figure::difference;
use super::format::{counted, grouped};
use super::unit;

pub(crate) mod application;
#[cfg(test)]
mod tests;

/// A short sentence: its key words, and the rest.
pub(crate) type Statement = (String, String);

/// Returns a name as it is spoken.
pub(crate) fn spoken(name: &str) -> String {
    name.replace('_', " ")
}

/// Returns the name of a version, or of definitions without one.
pub(crate) fn version_name(version: Option<u64>) -> String {
    match version {
        Some(0) => "the proposed text".into(),
        Some(version) => format!("version {version}"),
        None => "the text in use".into(),
    }
}

fn verb(count: u64, one: &'static str, several: &'static str) -> &'static str {
    if count == 1 { one } else { several }
}

const fn differing(view: &ViewChange) -> u64 {
    view.added + view.removed + view.changed
}

/// Returns the views that the draft neither adds nor removes.
fn staying(run: &DryRun) -> impl Iterator<Item = &ViewChange> {
    run.views.iter().filter(|view| !matches!(view.change, ViewFate::Added | ViewFate::Removed))
}

/// Returns the removed parts that are not among the views, such as `reactions late, notify`, each
/// kind with its number.
fn removed_beside_views(run: &DryRun) -> Vec<(String, u64)> {
    let of_kind = |[one, several]: [&'static str; 2]| {
        let names = run.removed.iter().filter_map(|it| it.strip_prefix(several)?.strip_prefix('.'));
        let names: Vec<&str> = names.collect();
        let count = names.len() as u64;
        (0 < count).then(|| (format!("{} {}", verb(count, one, several), names.join(", ")), count))
    };
    let module = run.removed.iter().any(|it| it == "app").then(|| ("module of rules".into(), 1));
    let events = run.removed.iter().filter_map(|it| it.strip_prefix("events."));
    let events = events.map(|name| (format!("event table {name}"), 1));
    let kinds = [["reaction", "reactions"], ["upcaster", "upcasters"], ["table", "tables"]];
    kinds.into_iter().filter_map(of_kind).chain(events).chain(module).collect()
}

/// Returns the headline of a dry run's result.
pub(crate) fn headline(run: &DryRun) -> Vec<Statement> {
    let views = |fate| run.views.iter().filter(|view| view.change == fate).count() as u64;
    let counts = [
        (run.repaired, "refused event", "repaired"),
        (run.newly_refused, "event", "newly refused"),
        (views(ViewFate::Added), "view", "added"),
        (views(ViewFate::Removed), "view", "removed"),
    ];
    let statement = |(count, thing, fate): (u64, &str, &str)| {
        (counted(count, thing), format!(" {} {fate}.", verb(count, "is", "are")))
    };
    let mut all: Vec<_> =
        counts.into_iter().filter(|(count, ..)| 0 < *count).map(statement).collect();
    for (parts, count) in removed_beside_views(run) {
        all.push((format!("The {parts}"), format!(" {} removed.", verb(count, "is", "are"))));
    }
    match staying(run).map(differing).sum::<u64>() {
        0 if !run.copied.is_empty() => {}
        0 if 0 < views(ViewFate::Added) + views(ViewFate::Removed) => {}
        0 => all.push(("No row".into(), " differs.".into())),
        rows => all.push((counted(rows, "row"), verb(rows, " differs.", " differ.").into())),
    }
    if !run.copied.is_empty() {
        let fate =
            " will be copied from the database into the log, for good and for its followers.";
        all.push((run.copied.join(", "), fate.into()));
    }
    for change in &run.reactions {
        for (rows, fate) in [(change.scheduled, "scheduled"), (change.skipped, "skipped")] {
            let fate = format!("{fate} by the reaction {}", change.name);
            all.extend((0 < rows).then(|| statement((rows, "new row", &fate))));
        }
        let fate = format!("taken from the reaction {}", change.name);
        all.extend((0 < change.lost).then(|| statement((change.lost, "waiting row", &fate))));
    }
    all
}

/// Returns the sentences below the headline.
pub(crate) fn summary(run: &DryRun) -> String {
    let refused = match run.newly_refused + run.still_refused {
        0 => "none".into(),
        count => grouped(count),
    };
    let sum = |of: fn(&ViewChange) -> u64| staying(run).map(of).sum::<u64>();
    let moved = |count: u64, one, several| {
        (0 < count).then(|| format!("{} {}", counted(count, "row"), verb(count, one, several)))
    };
    let left_out = run.views.iter().map(|view| view.left_out).sum();
    let parts = [
        moved(sum(|view| view.added), "comes", "come"),
        moved(sum(|view| view.removed), "goes", "go"),
        moved(left_out, "is refused", "are refused"),
    ];
    let mut rows = parts.into_iter().flatten().collect::<Vec<_>>().join(", ");
    if rows.is_empty() && staying(run).count() == run.views.len() {
        rows = "no row comes or goes".into();
    }
    let cells = sum(|view| view.cells);
    let cells = (0 < cells)
        .then(|| format!("{} {}", counted(cells, "cell"), verb(cells, "changes", "change")));
    let rest =
        [Some(format!("It refuses {refused}")), cells, Some(rows).filter(|it| !it.is_empty())];
    let events = match run.position {
        0 => "No event was".into(),
        1 => "1 event was".into(),
        count => format!("All {} were", counted(count, "event")),
    };
    format!(
        "{events} replayed with the draft. {}.",
        rest.into_iter().flatten().collect::<Vec<_>>().join("; ")
    )
}

/// Returns the title of the views that a draft concerns, and a note on why.
pub(crate) fn rebuilt_views(views: &[&ViewChange]) -> (String, String) {
    let count = views.len() as u64;
    let is_rebuilt =
        |view: &&ViewChange| matches!(view.change, ViewFate::Edited | ViewFate::Rebuilt);
    let fate = if views.iter().all(is_rebuilt) { "rebuilt" } else { "concerned" };
    let title = format!("{} {} {fate}", counted(count, "view"), verb(count, "is", "are"));
    let readers =
        views.iter().filter(|view| view.change == ViewFate::Rebuilt && !view.reads.is_empty());
    let note =
        match (views.iter().find(|view| view.change == ViewFate::Edited), readers.count() as u64) {
            (Some(edited), readers) if 0 < readers && readers + 1 == count => {
                format!(
                    "{}, and the {readers} that {} it",
                    spoken(&edited.name),
                    verb(readers, "reads", "read")
                )
            }
            _ => String::new(),
        };
    (title, note)
}

/// Returns what a draft does to the rows and columns of a view.
pub(crate) fn effect_on_view(view: &ViewChange) -> String {
    let all = view.rows_before + view.added;
    let mut words = match (view.change, differing(view)) {
        (ViewFate::Added, _) => format!("new, with {}", counted(view.rows_after, "row")),
        (ViewFate::Removed, _) => format!("removed, with {}", counted(view.rows_before, "row")),
        (_, 0) => "no row differs".into(),
        (_, rows) => {
            format!(
                "{} of {} {}",
                grouped(rows),
                counted(all, "row"),
                verb(rows, "differs", "differ")
            )
        }
    };
    for (verb, columns) in [("; gains ", &view.added_columns), ("; loses ", &view.removed_columns)]
    {
        if !columns.is_empty() {
            words.extend([verb, &spoken(&columns.join(", "))]);
        }
    }
    words
}

/// Returns the unit of a column if that is money. Other units round, which could hide a difference.
fn money_of(column: &str) -> Unit {
    Some(Unit::of_column(column)).filter(|unit| unit.is_money()).unwrap_or_default()
}

/// Returns the name of a column as it is spoken, without the unit that its cells show.
pub(crate) fn column_name(column: &str) -> String {
    if money_of(column) == Unit::Plain { spoken(column) } else { unit::words(column) }
}

/// Returns the text of a cell, with a dash for NULL.
pub(crate) fn cell_text(column: &str, text: Option<&str>) -> String {
    let text = text.unwrap_or("–");
    if is_identifier(column) { text.into() } else { unit::cell(text, money_of(column)) }
}

/// Returns by how much a number changes, or nothing for other cells.
pub(crate) fn change_by(cell: &ChangedCell) -> String {
    let both =
        cell.before.as_deref().zip(cell.after.as_deref()).filter(|_| !is_identifier(&cell.column));
    let exact = both.and_then(|(before, after)| difference(before, after)).unwrap_or_default();
    match (money_of(&cell.column), exact.replace(',', "").replace('−', "-").parse::<f64>()) {
        (Unit::Plain, _) | (_, Err(_)) => exact,
        (money, Ok(by)) => unit::change(by, money),
    }
}

/// Returns why a view refuses an event. The editor marks the place that a reason begins with.
pub(crate) fn refusal(view: &str, reason: &str) -> String {
    let without_place = reason.split_once(": ").filter(|(place, _)| place.starts_with("on."));
    format!("refuses it in {}: {}.", spoken(view), without_place.map_or(reason, |(_, rest)| rest))
}

/// Returns what an event does that is not refused, as far as that is known.
pub(crate) fn taking(effect: Option<&[ChangedCell]>) -> String {
    let words = |cell: &ChangedCell| {
        let column = column_name(&cell.column);
        let by = change_by(cell);
        let value = if by.is_empty() { cell_text(&cell.column, cell.after.as_deref()) } else { by };
        format!("{column} {value}")
    };
    match effect {
        None => "does not refuse it.".into(),
        Some([]) => "does not refuse it, and changes no cell.".into(),
        Some(cells) => {
            format!("takes it: {}.", cells.iter().take(4).map(words).collect::<Vec<_>>().join(", "))
        }
    }
}

fn has_word(text: &str, word: &str) -> bool {
    let goes_on = |sign: char| sign.is_alphanumeric() || sign == '_';
    text.match_indices(word).any(|(at, _)| !text[at + word.len()..].starts_with(goes_on))
}

/// Returns true if an expression reads a field of the data.
pub(crate) fn names_field(expression: &str, field: &str) -> bool {
    let is_read = |path: &SqlPath| {
        let is_within = |length: usize| path.steps[1..length].join(".") == field;
        path.has_root("data") && (2..=path.steps.len()).any(is_within)
    };
    sql_paths(expression).iter().any(is_read)
}

/// Returns the line at which the definition of a view begins, from 1.
pub(crate) fn line_of_view(text: &str, view: &str) -> Option<usize> {
    let bare = format!("views.{view}");
    let quoted = [format!("views.\"{view}\""), format!("\"{view}\": {{")];
    let names = |line: &str| has_word(line, &bare) || quoted.iter().any(|it| line.contains(it));
    Some(text.lines().position(names)? + 1)
}

/// Returns a reason for a version whose author gives none.
pub(crate) fn suggested_reason(run: &DryRun) -> String {
    let repair =
        (0 < run.repaired).then(|| format!("Repair {}", counted(run.repaired, "refused event")));
    let of = |(fate, verb): (ViewFate, &str)| {
        let views = run.views.iter().filter(|view| view.change == fate).take(3);
        let names: Vec<String> = views.map(|view| spoken(&view.name)).collect();
        (!names.is_empty()).then(|| format!("{verb} {}", names.join(", ")))
    };
    let fates =
        [(ViewFate::Edited, "Change"), (ViewFate::Added, "Add"), (ViewFate::Removed, "Remove")];
    let others =
        removed_beside_views(run).into_iter().map(|(parts, _)| format!("Remove the {parts}"));
    let changes = repair.into_iter().chain(fates.into_iter().filter_map(of)).chain(others);
    let reason = changes.collect::<Vec<_>>().join(". ");
    reason.chars().take(200).collect()
}

/// Returns who made a version, or else how it came.
pub(crate) fn author(release: &DefinitionsVersion) -> String {
    let way = match &*release.via {
        "dashboard" => "the dashboard",
        "http" => "HTTP",
        "module" => "a module",
        "program" => "the program",
        "start" | "proposal" => "the node",
        _ => "unknown",
    };
    release.by.clone().unwrap_or_else(|| way.into())
}

/// Returns why a version was made.
pub(crate) fn reason_of(release: &DefinitionsVersion) -> String {
    match &*release.via {
        _ if !release.reason.is_empty() => release.reason.as_str(),
        "proposal" => "Proposed from the events",
        "module" => "A new module",
        _ => "No reason was given",
    }
    .into()
}

/// Reads a node's words for a mistake, such as `line 4, column 18: …`.
pub(crate) fn mistake_in(words: &str) -> Mistake {
    let read = || {
        let (place, message) = words.strip_prefix("line ")?.split_once(": ")?;
        let (line, column) = place.split_once(", column ")?;
        Some((line.parse().ok()?, column.parse().ok()?, message))
    };
    let (line, column, message) = read().unwrap_or((1, 1, words));
    let mut mistake = Mistake::default();
    mistake.line = line;
    mistake.column = column;
    mistake.message = message.into();
    mistake
}

/// Returns the marks of the editor: a line for each, with tabs between its parts.
pub(crate) fn marks(
    error: Option<&Mistake>,
    warnings: &[Mistake],
    refused: Option<&RefusedEvent>,
) -> String {
    let mark = |severity: &str, at: &Mistake, length: usize, message: &str| {
        let message = message.replace(['\n', '\t'], " ");
        format!("{severity}\t{}\t{}\t{length}\t{message}\n", at.line, at.column)
    };
    let refusing = refused.and_then(|event| {
        let reason = event.after.as_ref()?;
        let at = event.expression.as_ref()?;
        Some(mark("info", at, at.message.encode_utf16().count(), reason))
    });
    let errors = error.iter().map(|it| mark("error", it, 0, &it.message));
    errors
        .chain(warnings.iter().map(|it| mark("warning", it, 0, &it.message)))
        .chain(refusing)
        .collect()
}

/// Returns the numbers of added and of removed lines in words.
pub(crate) fn changed_lines(counts: &[u32]) -> String {
    match *counts {
        [added @ (1..), 0] => format!("{} added", counted(added.into(), "line")),
        [0, removed @ (1..)] => format!("{} removed", counted(removed.into(), "line")),
        [added @ (1..), removed] => {
            format!("{} added, {removed} removed", counted(added.into(), "line"))
        }
        _ => String::new(),
    }
}
