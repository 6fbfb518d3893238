//! The definitions for followers, if a table has `enum_fallback`.
//!
//! A table with `enums` becomes a view that calls `enum`, which early clients refuse. A node cannot
//! tell clients apart, so it sends one text with two readings. The TOML has the tables without their
//! order, and the views that need the order read a view that no client has. So an early client
//! reports those as absent, or as outdated if it has its own. The first line is a comment with the
//! real definitions, which [`super::parse`] prefers as long as nobody has edited the rest.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::json::{Json, quote};
use everview_core::{Definitions, Digest, Engine, ViewDefinition};

use super::sources::{self, SourceTable, column_value};
use super::to_toml;

/// Begins the first line. The digest of the other lines and the real definitions follow.
const REAL_DEFINITIONS: &str = "# enum_fallback 1 ";

const ABSENT_QUERY: &str = "SELECT * FROM \"the order of enums\"";

/// Returns the text for followers of the `real` views of a `file`. `write` makes a text of views.
pub fn for_followers(
    file: &str,
    real: &Definitions,
    write: impl Fn(&Definitions) -> String,
) -> String {
    let tables = sources::parse(file).unwrap_or_default();
    let Some(fallback) = without_enums(real, &tables) else { return write(real) };
    let rest = write(&fallback);
    let mut text = format!("{REAL_DEFINITIONS}{} ", Digest::of(rest.as_bytes()));
    quote(&to_toml(real), &mut text);
    text + "\n" + &rest
}

/// Returns the real definitions in a text of [`for_followers`], if it has two readings.
pub(super) fn real_text(text: &str) -> Option<Cow<'_, str>> {
    let (line, rest) = text.strip_prefix(REAL_DEFINITIONS)?.split_once('\n')?;
    let (digest, quoted) = line.split_once(' ')?;
    Json::parse(quoted).ok()?.as_str().filter(|_| Digest::of(rest.as_bytes()).to_string() == digest)
}

/// Returns a sentence for each table with enums, unless the file says whether it wants the fallback.
pub fn warnings(file: &str) -> Vec<String> {
    let tables = sources::parse(file).unwrap_or_default();
    let is_undecided = tables.iter().all(|table| table.enum_fallback.is_none());
    let warning = |table: &SourceTable| {
        format!(
            "{}: clients from before `enums` cannot use this table: write `enum_fallback = true` \
             while you have such clients, and otherwise `enum_fallback = false`",
            table.place()
        )
    };
    tables.iter().filter(|table| is_undecided && !table.enums.is_empty()).map(warning).collect()
}

/// Returns none if no table asks for the fallback, or if no client could define the views anyway.
fn without_enums(real: &Definitions, tables: &[SourceTable]) -> Option<Definitions> {
    tables.iter().find(|table| table.enum_fallback == Some(true))?;
    let mut engine = Engine::default();
    engine.expect_server_views(real);
    engine.define(real).ok()?;

    let mut fallback = real.clone();
    for (name, view) in &mut fallback.views {
        if engine.basis(&[name.as_str()]).uses_enum_order() {
            *view = ViewDefinition::Query(ABSENT_QUERY.into());
        } else if let ViewDefinition::Table(view) = view
            && let Some(table) = tables.iter().find(|table| table.name == *name)
        {
            let columns = view.on.iter_mut().flat_map(|(_, clause)| &mut clause.set);
            let columns = columns.map(|(column, value)| (&*column, value));
            for (column, value) in table.key.iter().zip(&mut view.key).chain(columns) {
                if *value == table.column_value(column) {
                    *value = column_value(column, &[]);
                }
            }
        }
    }
    Some(fallback)
}
