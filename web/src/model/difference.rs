//! The fields in which two JSON values differ.

use std::collections::BTreeMap;

use everview_core::json::{Json, quote};

#[cfg(test)]
mod tests;

/// A field that two values do not have alike. Its sides are JSON texts, with numbers exactly as written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FieldDifference {
    /// Its place, such as `lines[2].price`. It is empty for the values themselves.
    pub(crate) path: String,
    /// Its first value, unless that side lacks the field.
    pub(crate) before: Option<String>,
    /// Its second value, unless that side lacks the field.
    pub(crate) after: Option<String>,
}

/// Returns the innermost fields that differ between two JSON texts. Spaces, escapes and the order of an
/// object's members make no difference. Texts that are not both JSON are compared as they are.
pub(crate) fn differing_fields(before: &str, after: &str) -> Vec<FieldDifference> {
    let mut found = Vec::new();
    match (Json::parse(before), Json::parse(after)) {
        (Ok(before), Ok(after)) => compare(String::new(), Some(before), Some(after), &mut found),
        _ if before == after => {}
        _ => found.push(FieldDifference {
            path: String::new(),
            before: Some(before.into()),
            after: Some(after.into()),
        }),
    }
    found
}

fn compare(
    path: String,
    before: Option<Json<'_>>,
    after: Option<Json<'_>>,
    found: &mut Vec<FieldDifference>,
) {
    let both_begin_with = |bracket| {
        before.zip(after).filter(|(a, b)| [a, b].iter().all(|it| it.text().starts_with(bracket)))
    };
    if let Some((before, after)) = both_begin_with('{') {
        compare_objects(&path, before, after, found);
    } else if let Some((before, after)) = both_begin_with('[') {
        compare_arrays(&path, before, after, found);
    } else {
        let field = FieldDifference { path, before: before.map(text), after: after.map(text) };
        if field.before != field.after {
            found.push(field);
        }
    }
}

fn compare_objects(
    path: &str,
    before: Json<'_>,
    after: Json<'_>,
    found: &mut Vec<FieldDifference>,
) {
    let dot = if path.is_empty() { "" } else { "." };
    let mut unmatched: BTreeMap<_, _> = before.members().collect();
    for (name, value) in after.members() {
        compare(format!("{path}{dot}{name}"), unmatched.remove(&name), Some(value), found);
    }
    for (name, value) in unmatched {
        compare(format!("{path}{dot}{name}"), Some(value), None, found);
    }
}

fn compare_arrays(path: &str, before: Json<'_>, after: Json<'_>, found: &mut Vec<FieldDifference>) {
    let before: Vec<_> = before.elements().collect();
    let after: Vec<_> = after.elements().collect();
    // Without the common end, an element that is added or removed would shift all later ones.
    let is_same = |(a, b): &(&Json<'_>, &Json<'_>)| a.text() == b.text();
    let start = before.iter().zip(&after).take_while(is_same).count();
    let from_end = before[start..].iter().rev().zip(after[start..].iter().rev());
    let end = from_end.take_while(is_same).count();
    let before = &before[..before.len() - end];
    let after = &after[..after.len() - end];
    for index in start..before.len().max(after.len()) {
        let path = format!("{path}[{index}]");
        compare(path, before.get(index).copied(), after.get(index).copied(), found);
    }
}

/// Returns a value as JSON. A string has only the escapes that it needs.
fn text(value: Json<'_>) -> String {
    let Some(string) = value.as_str() else { return value.text().into() };
    let mut quoted = String::new();
    quote(&string, &mut quoted);
    quoted
}
