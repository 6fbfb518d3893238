//! Gives the tables of a definitions file the order of their enums.
//!
//! The order is part of the definitions, since every node, client and replay must sort alike without
//! the database. A node writes it into the text, and leaves the author's comments and layout as they are.

#[cfg(feature = "client")]
pub(crate) mod order;

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use everview_core::json::quote;

use super::sources::{self, SourceTable};
use super::tree;

/// Returns a text in which the `enums` of each plain table have the labels that `labels_of` returns for
/// its columns. A text that cannot be read stays as it is.
pub fn write<'a>(
    text: &str,
    labels_of: impl Fn(&SourceTable, &str) -> Option<&'a [String]>,
) -> String {
    let mut text = String::from(text);
    for table in sources::parse(&text).iter().flatten().filter(|it| it.layout.is_none()) {
        for column in table.key.iter().chain(&table.columns) {
            let Some(labels) =
                labels_of(table, column).filter(|it| table.labels(column) != Some(it))
            else {
                continue;
            };
            let has_labels = |edited: &String| {
                let tables = sources::parse(edited).unwrap_or_default();
                tables.iter().any(|it| it.name == table.name && it.labels(column) == Some(labels))
            };
            let plain = text.strip_prefix('\u{feff}').unwrap_or(&text);
            let edited = Edit::find(plain, &table.name, column, labels)
                .and_then(|edit| edit.results(plain).find(has_labels));
            text = edited.unwrap_or(text);
        }
    }
    text
}

/// Returns a text with those `enums` of earlier definitions that it does not have itself.
pub fn carry_over(text: &str, earlier: &str) -> String {
    let earlier = sources::parse(earlier).unwrap_or_default();
    write(text, |table, column| {
        let known = earlier.iter().find(|it| it.name == table.name && it.table == table.table)?;
        known.labels(column).filter(|_| table.labels(column).is_none())
    })
}

/// The change of a text that gives one column its labels. TOML has many spellings for a table, and the
/// tree has only the beginnings of values, so there are several candidates, of which one can be read.
struct Edit {
    start: usize,
    /// The end of the text that is replaced, and what takes its place.
    candidates: Vec<(usize, String)>,
}

impl Edit {
    fn find(text: &str, table: &str, column: &str, labels: &[String]) -> Option<Self> {
        let file = tree::read(text).ok()?;
        let table = file.member("tables")?.member(table)?;
        let list =
            format!("[{}]", labels.iter().map(|it| quoted(it)).collect::<Vec<_>>().join(", "));
        let enums = table.member("enums");
        if let Some(old) = enums.and_then(|it| it.member(column)) {
            let start = old.source_offset(text, None);
            let rest = text.get(start..)?;
            let closing = if rest.starts_with('[') { ']' } else { rest.chars().next()? };
            let ends = rest.match_indices(closing).map(|(at, _)| (start + at + 1, list.clone()));
            return Some(Self { start, candidates: ends.collect() });
        }
        let is_json = text.trim_start().starts_with('{');
        let is_bare = column.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
        let name = if is_bare && !is_json { column.into() } else { quoted(column) };
        let entry = match (is_json, enums) {
            (false, None) => format!("enums.{name} = {list}"),
            (false, Some(_)) => format!("{name} = {list}"),
            (true, None) => format!("\"enums\": {{{name}: {list}}}"),
            (true, Some(_)) => format!("{name}: {list}"),
        };
        let Some(start) = enums.unwrap_or(table).first_name_offset() else {
            let start = enums.map(|it| it.source_offset(text, None) + 1)?;
            return Some(Self { start, candidates: vec![(start, entry)] });
        };
        // The entry takes over what stands before its neighbour, such as `tables.issues.`, and repeats it.
        let before = text.get(..start)?.rsplit(['\n', '{', ',']).next()?;
        let candidates = ["\n", ","].map(|between| (start, [&entry, between, before].concat()));
        Some(Self { start, candidates: candidates.into() })
    }

    fn results(self, text: &str) -> impl Iterator<Item = String> {
        let Self { start, candidates } = self;
        let result = move |(end, new): (usize, String)| {
            Some([text.get(..start)?, &new, text.get(end..)?].concat())
        };
        candidates.into_iter().filter_map(result)
    }
}

/// TOML reads the strings of JSON.
fn quoted(text: &str) -> String {
    let mut out = String::new();
    quote(text, &mut out);
    out
}

#[cfg(test)]
mod tests {
    use everview_core::Engine;

    use super::order::with_order_of;
    use super::*;
    use crate::definitions::parse;

    const PLAIN: &str = "# Issues\n[tables.t]\nkey = 'id'\ncolumns = ['a', 'b c']";

    fn ordered(text: &str) -> String {
        let labels = [String::from("low"), "it's \"high\"]".into()];
        write(text, |_, column| (column != "id").then_some(&labels[..]))
    }

    #[test]
    fn every_spelling_of_a_table_gets_the_labels_and_keeps_the_rest() {
        let expected = parse(&ordered(PLAIN)).unwrap();
        assert_ne!(expected, parse(PLAIN).unwrap());
        assert!(ordered(PLAIN).starts_with("# Issues\n[tables.t]\nenums."));
        for text in [
            "tables.t = { key = 'id', columns = ['a', 'b c'] }",
            "tables = { t.key = 'id', t.columns = ['a', 'b c'] }",
            "\u{feff}  tables.t.key = 'id'\n  tables.t.columns = ['a', 'b c']",
            &[PLAIN, "\nenums = {}"].concat(),
            &[PLAIN, "\nenums = { a = 'low' }"].concat(),
            &[PLAIN, "\n[tables.t.enums]\na = [ # [old]\n 'x]', 'low' ]\n"].concat(),
            r#"{"tables":{"t":{"key":"id","columns":["a","b c"]}}}"#,
            r#"{ "tables": { "t": { "key": "id", "columns": ["a", "b c"], "enums": { "a": ["x"] } } } }"#,
        ] {
            assert_eq!(parse(&ordered(text)).as_ref(), Ok(&expected), "{}", ordered(text));
        }
    }

    #[test]
    fn a_file_that_is_read_again_gives_the_stored_text_unless_it_has_labels_of_its_own() {
        let stored = ordered(PLAIN);
        assert_eq!(carry_over(PLAIN, &stored), stored);
        assert!(carry_over(&[PLAIN, "\nenums.a = ['own']"].concat(), &stored).contains("'own'"));
    }

    #[test]
    fn a_page_takes_only_the_order_from_its_node() {
        let mut engine = Engine::default();
        engine.define(&parse(PLAIN).unwrap()).unwrap();
        let theirs = parse(&ordered(PLAIN)).unwrap();

        assert_eq!(with_order_of(&engine, &theirs), Some(theirs));
        assert_eq!(with_order_of(&engine, engine.definitions()), None);
        let other = ordered(&PLAIN.replace("'b c'", "'d'"));
        assert_eq!(with_order_of(&engine, &parse(&other).unwrap()), None);
    }
}
