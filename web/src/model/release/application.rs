//! Writes the changes of a draft as TypeScript, in the form that `defineApp` takes.

use everview_core::json::{Json, quote};

use crate::model::view_text::compact_json;

/// The parts that an application declares as a definitions file does.
const SECTIONS: [&str; 6] = ["views", "upcasters", "tables", "events", "slices", "reactions"];

/// The maximum length of a value that stays in one line.
const MAX_INLINE_BYTES: usize = 60;

/// Returns the new and changed entries of each part, and names the removed ones. Returns none if
/// there are none, or if the draft cannot be read.
pub(crate) fn changes_for_application(in_use: &str, draft: &str) -> Option<String> {
    let [in_use, draft] = [in_use, draft].map(compact_json);
    let in_use = Json::parse(&in_use).ok()?;
    let draft = Json::parse(&draft).ok()?;
    let mut text = String::new();
    for section in SECTIONS {
        let [before, after] = [in_use, draft].map(|file| file.get(section));
        let mut lines = String::new();
        for (name, value) in after.into_iter().flat_map(Json::members) {
            if before.and_then(|all| all.get(&name)).map(Json::text) != Some(value.text()) {
                lines.extend(["  ", &property(&name), &literal(value, 1), ",\n"]);
            }
        }
        for (name, _) in before.into_iter().flat_map(Json::members) {
            if after.and_then(|all| all.get(&name)).is_none() {
                lines.extend(["  // Remove ", &quoted(&name), ".\n"]);
            }
        }
        if !lines.is_empty() {
            // An application's `events` are their schemas.
            let field = if section == "events" { "eventTables" } else { section };
            text.extend([field, ": {\n", &lines, "},\n"]);
        }
    }
    Some(text).filter(|text| !text.is_empty())
}

fn quoted(text: &str) -> String {
    let mut out = String::new();
    quote(text, &mut out);
    out
}

fn property(name: &str) -> String {
    let is_identifier = name.starts_with(|sign: char| !sign.is_ascii_digit())
        && name.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '_');
    (if is_identifier { name.into() } else { quoted(name) }) + ": "
}

fn literal(value: Json<'_>, level: usize) -> String {
    let (items, [open, close], padding): (Vec<String>, _, _) = match value.text().as_bytes() {
        [b'{', b'"', ..] => {
            let items = value.members().map(|(name, it)| property(&name) + &literal(it, level + 1));
            (items.collect(), ["{", "}"], " ")
        }
        [b'[', ..] => (value.elements().map(|it| literal(it, level + 1)).collect(), ["[", "]"], ""),
        _ => return value.text().into(),
    };
    let inline = [open, padding, &items.join(", "), padding, close].concat();
    if inline.len() <= MAX_INLINE_BYTES {
        return inline;
    }
    let indent = "  ".repeat(level);
    let lines = items.iter().flat_map(|item| [&indent, "  ", item, ",\n"]);
    [open, "\n"].into_iter().chain(lines).chain([&indent, close]).collect()
}

#[cfg(test)]
mod tests {
    use super::changes_for_application;

    const IN_USE: &str = r#"{ "app": "abc", "views": {
        "debts": { "key": "subject", "on": { "Spent.v2": { "add": { "cents": "data.net" } } } },
        "same": { "sql": "SELECT 1" },
        "old": { "sql": "SELECT 2" } } }"#;

    #[test]
    fn only_the_changed_views_are_written_whatever_the_syntax() {
        let draft = r#"
            app = "abc"
            views.debts = { key = "subject", on."Spent.v2".add.cents = "data.gross" }
            views.same.sql = "SELECT 1""#;

        assert_eq!(
            changes_for_application(IN_USE, draft).unwrap(),
            r#"views: {
  debts: {
    key: "subject",
    on: { "Spent.v2": { add: { cents: "data.gross" } } },
  },
  // Remove "old".
},
"#
        );
        assert_eq!(changes_for_application(IN_USE, &IN_USE.replace(": ", ":")), None);
        assert_eq!(changes_for_application(IN_USE, "{"), None);
        assert_eq!(changes_for_application(IN_USE, "[views"), None);
    }
}
