//! Rewords errors in the definitions of a module.
//!
//! Their text is generated, so its lines and bytes mean nothing to the module's author, and neither
//! do the views that `group` and `slices` become. These errors name the written part instead, and
//! quote the SQL.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{DefineError, DefineProblem, SqlProblem};

use super::{DefinitionsError, NO_APP, app_of, slices, text_at, tree};

/// The maximum number of words of SQL that an error quotes.
const QUOTED_WORDS: usize = 5;

/// Returns true if definitions have the form that a node gives those of a module.
pub fn is_generated(text: &str) -> bool {
    text.starts_with('{') && app_of(text).is_some_and(|app| app != NO_APP)
}

/// Rewords an error of reading the definitions `text`.
pub fn of_reading(text: &str, error: DefinitionsError) -> DefinitionsError {
    let (DefinitionsError::Shape { line, column, problem }, Ok(file)) = (&error, tree::read(text))
    else {
        return error;
    };
    let path = file.path_to(text, (*line, *column));
    let place = match path.strip_prefix(".events") {
        Some(rest) => ["eventTables", rest].concat(),
        None => path.trim_start_matches('.').into(),
    };
    DefinitionsError::Meaning { place, problem: problem.clone() }
}

/// Rewords an error of compiling the views of the definitions `text`.
pub fn of_defining(text: &str, error: &DefineError) -> DefinitionsError {
    let DefineError { view, place, problem } = error;
    // A view that the reader of definitions adds is named after its place.
    let is_added = slices::is_about_rights(view);
    let place = match view.as_str() {
        "" => place.clone(),
        _ if is_added && view.starts_with(slices::STREAMS) => slices::STREAMS.into(),
        _ if is_added => view.clone(),
        _ if is_table(text, view) => format!("tables.{view}.{place}"),
        _ => format!("views.{view}.{place}"),
    };
    let DefineProblem::Sql(sql) = problem else {
        return DefinitionsError::Meaning { place, problem: problem.to_string() };
    };
    let mut problem = sql.problem.clone();
    if let SqlProblem::UnknownView { known, .. } = &mut problem {
        let is_written = |name: &&str| !slices::is_about_rights(name);
        *known = known.split(", ").filter(is_written).collect::<Vec<_>>().join(", ");
    }
    let written = text_at(text, &place).filter(|_| !view.starts_with("views."));
    let quoted = written.and_then(|written| excerpt(&written, sql.offset)).unwrap_or_default();
    DefinitionsError::Meaning { place, problem: problem.to_string() + &quoted }
}

/// Returns true if a view is a table of a database.
fn is_table(text: &str, view: &str) -> bool {
    tree::read(text)
        .is_ok_and(|file| file.member("tables").and_then(|it| it.member(view)).is_some())
}

/// Quotes the words from a byte on, or the last words if the text ends there.
fn excerpt(sql: &str, offset: usize) -> Option<String> {
    let next: Vec<&str> = sql.get(offset..)?.split_ascii_whitespace().take(QUOTED_WORDS).collect();
    if !next.is_empty() {
        return Some([" (at `", &next.join(" "), "`)"].concat());
    }
    let words: Vec<&str> = sql.split_ascii_whitespace().collect();
    Some([" (after `", &words.rchunks(QUOTED_WORDS).next()?.join(" "), "`)"].concat())
}
