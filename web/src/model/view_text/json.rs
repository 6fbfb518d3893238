//! Views in definitions that are JSON, and their declarations in TOML.

use std::ops::Range;

use everview_core::json::{Json, quote};
use toml_writer::{ToTomlKey as _, ToTomlValue as _};

use super::{compact_json, part_of};
use crate::model::json_tree::indented;

/// Writes a view as a declaration, with a section for each clause.
pub(super) fn declaration(name: &str, view: Json<'_>) -> String {
    let path = format!("views.{}", name.to_toml_key());
    let clauses = view.get("on").filter(|on| on.members().next().is_some());
    let own = entries(view, clauses.map(|_| "on"));
    let mut sections = vec![section(&format!("[{path}]"), &own)];
    for (types, clause) in clauses.into_iter().flat_map(Json::members) {
        let path = format!("{path}.on.{}", types.to_toml_key());
        if clause.text().starts_with('[') {
            let header = format!("[[{path}]]");
            sections.extend(clause.elements().map(|it| section(&header, &entries(it, None))));
        } else {
            sections.push(section(&format!("[{path}]"), &entries(clause, None)));
        }
    }
    sections.join("\n")
}

fn section(header: &str, entries: &[String]) -> String {
    entries.iter().fold(format!("{header}\n"), |text, entry| text + entry + "\n")
}

/// Writes the members of an object, but for one. A null counts as missing, and TOML has none.
fn entries(object: Json<'_>, except: Option<&str>) -> Vec<String> {
    let members = object.members().filter(|(key, it)| !it.is_null() && except != Some(key));
    members.map(|(key, it)| entry(&key, it)).collect()
}

/// Writes a member of an object as a key with its value.
pub(super) fn entry(key: &str, json: Json<'_>) -> String {
    format!("{} = {}", key.to_toml_key(), value(json))
}

fn value(json: Json<'_>) -> String {
    match json.text().as_bytes().first() {
        Some(b'{') if json.members().next().is_none() => "{}".into(),
        Some(b'{') => format!("{{ {} }}", entries(json, None).join(", ")),
        Some(b'[') => format!("[{}]", json.elements().map(value).collect::<Vec<_>>().join(", ")),
        _ => json.as_str().map_or_else(|| json.text().into(), |text| text.to_toml_value()),
    }
}

/// See [`super::with_view`].
pub(super) fn with_view(text: &str, name: &str, declaration: Option<&str>) -> String {
    let Ok(file) = Json::parse(text) else { return text.into() };
    let declared = declaration.map_or_default(compact_json);
    let new = part_of(&declared, "views").into_iter().flat_map(Json::members);
    let layout = Layout { is_indented: file.text().contains('\n') };
    let new = new.map(|(name, view)| layout.member(&name, &layout.view(view))).collect();
    let views = layout.object(2, &replaced(text, file.get("views"), name, new));
    let (place, value) = if let Some(old) = file.get("views") {
        (span(text, old), views)
    } else {
        let members = replaced(text, Some(file), "views", vec![layout.member("views", &views)]);
        (span(text, file), layout.object(1, &members))
    };
    [&text[..place.start], &value, &text[place.end..]].concat()
}

/// Returns the members of an object as they are written, with others in the place of one or else at
/// the end.
fn replaced(text: &str, object: Option<Json<'_>>, name: &str, mut new: Vec<String>) -> Vec<String> {
    let Some(mut members) = object.map(Json::members) else { return new };
    let mut all = Vec::new();
    while let Some((key, value)) = members.next_as_written() {
        if key.as_str().as_deref() == Some(name) {
            all.append(&mut new);
        } else {
            all.push(text[span(text, key).start..span(text, value).end].to_owned());
        }
    }
    all.append(&mut new);
    all
}

/// Returns the bytes of a text that a value in it takes.
fn span(text: &str, part: Json<'_>) -> Range<usize> {
    let start = part.text().as_ptr().addr() - text.as_ptr().addr();
    start..start + part.text().len()
}

/// The form of a file: a single line, or one for each member.
#[derive(Clone, Copy)]
struct Layout {
    is_indented: bool,
}

impl Layout {
    fn line_break(self, level: usize) -> String {
        if self.is_indented { format!("\n{}", "  ".repeat(level)) } else { String::new() }
    }

    fn view(self, view: Json<'_>) -> String {
        if self.is_indented {
            indented(view.text()).replace('\n', &self.line_break(2))
        } else {
            view.text().into()
        }
    }

    fn member(self, name: &str, value: &str) -> String {
        let mut member = String::new();
        quote(name, &mut member);
        member + if self.is_indented { ": " } else { ":" } + value
    }

    /// Writes an object whose members are at a level.
    fn object(self, level: usize, members: &[String]) -> String {
        if members.is_empty() {
            return "{}".into();
        }
        let inner = self.line_break(level);
        format!("{{{inner}{}{}}}", members.join(&format!(",{inner}")), self.line_break(level - 1))
    }
}
