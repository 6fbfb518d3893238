//! One view in a text of definitions: reading, replacing and removing it.
//!
//! A view by itself is a declaration: TOML that begins with its header, such as `[views.orders]`.
//! The definitions may be TOML or JSON. Only the view's own part of them is rewritten, so the other
//! views keep their text, their comments and their order. Nothing is validated here.

mod json;
pub(super) mod statement;
#[cfg(test)]
mod tests;

use std::ops::Range;

use everview_core::json::Json;
use everview_sync::definitions::with_toml;

use statement::{Statement, statements};

/// Returns the names of the views that are declared, in order.
pub(crate) fn view_names(definitions: &str) -> Vec<String> {
    names_in(definitions, "views")
}

/// Returns the names in a part of the definitions, such as `tables`.
pub(super) fn names_in(definitions: &str, part: &str) -> Vec<String> {
    let file = compact_json(definitions);
    let members = part_of(&file, part).into_iter().flat_map(Json::members);
    members.map(|(name, _)| name.into_owned()).collect()
}

/// Returns the declaration of a view, with its comments.
pub(crate) fn declaration_of(definitions: &str, name: &str) -> Option<String> {
    let text = without_mark(definitions);
    let runs = if is_json(text) { Vec::new() } else { runs_of(&statements(text), name) };
    if runs.is_empty() || runs.iter().any(|run| !run.is_section) {
        let file = compact_json(text);
        return Some(json::declaration(name, part_of(&file, "views")?.get(name)?));
    }
    let sections: Vec<&str> = runs.into_iter().map(|run| text[run.lines].trim_end()).collect();
    Some(sections.join("\n\n") + "\n")
}

/// Returns the definitions with a declaration in the place of a view, or without that view. A view
/// that they lack is added after their last one.
pub(crate) fn with_view(definitions: &str, name: &str, declaration: Option<&str>) -> String {
    let text = without_mark(definitions);
    if is_json(text) {
        return json::with_view(text, name, declaration);
    }
    let mut text = with_open_views(text);
    let all = statements(&text);
    let runs = runs_of(&all, name);
    let replaced = runs.iter().position(|run| run.is_section).filter(|_| declaration.is_some());
    let declaration = declaration.map(|it| it.trim().to_owned() + "\n");
    // The later parts change first, so that the offsets of the earlier ones hold.
    if let (Some(declaration), None) = (&declaration, replaced) {
        let last = all.iter().rfind(|it| it.is_under_views);
        let end = last.map_or(text.len(), |it| it.lines.end);
        let before = &text[..end];
        let missing = ["", "\n", "\n\n"].iter().filter(|it| !before.ends_with(**it)).count();
        let gap = "\n".repeat(if before.is_empty() { 0 } else { missing });
        text.insert_str(end, &(gap + declaration));
    }
    for (index, run) in runs.into_iter().enumerate().rev() {
        match declaration.as_ref().filter(|_| replaced == Some(index)) {
            Some(declaration) => text.replace_range(run.lines, declaration),
            None => remove(&mut text, run.lines),
        }
    }
    // Definitions without a view still need the table of views.
    if !statements(&text).iter().any(|it| it.path.first().is_some_and(|key| key == "views")) {
        text.push_str(if text.is_empty() { "[views]\n" } else { "\n[views]\n" });
    }
    text
}

/// Returns definitions in either syntax as JSON without blanks.
pub(super) fn compact_json(definitions: &str) -> String {
    let text = without_mark(definitions);
    if is_json(text) { with_toml(text, "") } else { with_toml("{}", text) }
}

fn part_of<'t>(file: &'t str, part: &str) -> Option<Json<'t>> {
    Json::parse(file).ok()?.get(part)
}

fn is_json(text: &str) -> bool {
    text.trim_start().starts_with('{')
}

fn without_mark(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text)
}

/// Statements of one view that follow each other.
struct Run {
    lines: Range<usize>,
    /// True if it begins with a header. Its lines then mean the same anywhere in the file.
    is_section: bool,
}

fn runs_of(statements: &[Statement], view: &str) -> Vec<Run> {
    let chunks = statements.chunk_by(|one, next| one.view() == next.view());
    let run = |chunk: &[Statement]| {
        let first = chunk.first().filter(|first| first.view() == Some(view))?;
        Some(Run { lines: first.lines.start..chunk.last()?.lines.end, is_section: first.is_header })
    };
    chunks.filter_map(run).collect()
}

/// Removes lines, and one of the blank lines that would meet.
fn remove(text: &mut String, Range { start, end }: Range<usize>) {
    let follows_blank = text[..start].ends_with("\n\n");
    let lines = match &text[end..] {
        "" if follows_blank => start - 1..end,
        rest if rest.starts_with('\n') && (follows_blank || start == 0) => start..end + 1,
        _ => start..end,
    };
    text.replace_range(lines, "");
}

/// Gives each view of `views = { … }` a line of its own, since TOML lets nothing be added to such a
/// table.
fn with_open_views(text: &str) -> String {
    let mut text = text.to_owned();
    let is_whole = |it: &Statement| !it.is_header && it.path == ["views"];
    if let Some(whole) = statements(&text).into_iter().find(is_whole) {
        let file = compact_json(&text[whole.lines.clone()]);
        let views = part_of(&file, "views").into_iter().flat_map(Json::members);
        let lines = views.map(|(name, view)| ["views.", &json::entry(&name, view), "\n"].concat());
        text.replace_range(whole.start..whole.lines.end, &lines.collect::<String>());
    }
    text
}
