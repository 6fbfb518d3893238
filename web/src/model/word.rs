//! The names that complete a word in the text of definitions.

use everview_protocol::session::TypeFields;

#[cfg(test)]
mod tests;

/// The most names that are offered.
const OFFERED: usize = 8;

/// The words of expressions besides fields: the attributes of an event, and functions.
const KNOWN: [&str; 46] = [
    "id",
    "source",
    "type",
    "subject",
    "time",
    "position",
    "epoch",
    "previous",
    "item",
    "item_index",
    "abs(",
    "ceil(",
    "coalesce(",
    "concat(",
    "concat_ws(",
    "date(",
    "datetime(",
    "day(",
    "floor(",
    "greatest(",
    "hour(",
    "instr(",
    "json_extract(",
    "least(",
    "left(",
    "length(",
    "lower(",
    "ltrim(",
    "minute(",
    "mod(",
    "month(",
    "nullif(",
    "replace(",
    "right(",
    "round(",
    "rtrim(",
    "second(",
    "sign(",
    "strftime(",
    "substr(",
    "trim(",
    "unixepoch(",
    "upper(",
    "year(",
    "CASE WHEN",
    "IS NOT NULL",
];

/// The names that complete the word before the caret.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Completion {
    /// The place in the text at which the word begins, in UTF-16 units as browsers count.
    pub(crate) from: usize,
    pub(crate) names: Vec<String>,
}

/// Returns the names that complete the word before the caret, whose place is in UTF-16 units.
pub(crate) fn completion(text: &str, caret: usize, types: &[TypeFields]) -> Completion {
    let before = String::from_utf16_lossy(&text.encode_utf16().take(caret).collect::<Vec<_>>());
    let line = before.rsplit('\n').next().unwrap_or_default();
    let (word, names) = if line.starts_with('[') {
        let Some((_, word)) = line.rsplit_once(".on.") else { return Completion::default() };
        (word, types.iter().map(|known| in_heading(&known.event_type)).collect())
    } else if line.matches('"').count() % 2 == 1 {
        let is_part = |sign: char| sign.is_alphanumeric() || "_.".contains(sign);
        let word = line.rsplit(|sign| !is_part(sign)).next().unwrap_or_default();
        (word, in_expression(&before, text, types))
    } else {
        return Completion::default();
    };
    let wanted = word.trim_start_matches('"').to_lowercase();
    let begins = |name: &str| name.trim_start_matches('"').to_lowercase().starts_with(&wanted);
    let fits = |name: &String| {
        name != word && (begins(name) || name.rsplit('.').next().is_some_and(begins))
    };
    let names = if wanted.is_empty() { Vec::new() } else { names };
    Completion {
        from: caret.saturating_sub(word.encode_utf16().count()),
        names: names.into_iter().filter(fits).take(OFFERED).collect(),
    }
}

/// Returns the fields of the type to which the last heading belongs, then the columns of the view,
/// and what every expression may have.
fn in_expression(before: &str, text: &str, types: &[TypeFields]) -> Vec<String> {
    let heading = before.lines().rfind(|line| line.starts_with('[')).unwrap_or_default();
    let (view, of_type) = heading.split_once(".on.").unwrap_or((heading.trim_end_matches(']'), ""));
    let is_read = |known: &&TypeFields| {
        of_type.is_empty() || of_type.contains('*') || of_type.contains(&known.event_type)
    };
    let fields = types.iter().filter(is_read).flat_map(|known| &known.fields);
    let mut names: Vec<String> = Vec::new();
    for name in fields.map(|field| field.path.clone()).chain(columns(view, text)) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names.extend(KNOWN.map(str::to_owned));
    names
}

/// Returns the columns that the sections of a view write.
fn columns(view: &str, text: &str) -> Vec<String> {
    let view = view.trim_start_matches('[');
    let mut columns = Vec::new();
    let mut is_inside = false;
    for line in text.lines() {
        if line.starts_with('[') {
            let heading = line.trim_start_matches('[');
            let rest = heading.strip_prefix(view);
            is_inside = rest.is_some_and(|rest| rest.starts_with(['.', ']']));
        } else if let Some((_, cells)) = line.split_once('{').filter(|_| is_inside) {
            // Between two quotes is an expression, so every other part has a name.
            let parts = cells.split('"').step_by(2);
            let names = parts.filter_map(|part| part.trim_end().strip_suffix('='));
            columns.extend(names.map(|name| name.trim_matches([' ', ',']).to_owned()));
        }
    }
    columns
}

/// Writes the name of a type as in the heading of a section.
fn in_heading(name: &str) -> String {
    let is_plain = name.chars().all(|sign| sign.is_ascii_alphanumeric() || "_-".contains(sign));
    if is_plain { name.to_owned() } else { format!("\"{name}\"") }
}
