//! The mistakes of a draft, each at its line and column.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{
    DefineError, DefineProblem, Definitions, Engine, IndexDefinition, Log, SqlProblem, Unmatched,
};
use serde::{Deserialize, Serialize};

use crate::proposal::fields;
use everview_sync::definitions::{self, DefinitionsError, NO_APP, app_of, module_errors};

/// A message about a place in the text of definitions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[error("line {line}, column {column}: {message}")]
#[non_exhaustive]
pub struct Mistake {
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    /// The message.
    pub message: String,
}

impl Mistake {
    /// Places a message at a part such as `views.orders.sql`, and there at a byte of its text.
    fn at(text: &str, place: &str, offset: Option<usize>, message: String) -> Self {
        let text = without_mark(text);
        let (line, column) = definitions::line_and_column_of(text, place, offset);
        Self { line, column, message }
    }

    /// Places an error of reading a text.
    pub fn of_reading(text: &str, error: &DefinitionsError) -> Self {
        match error {
            DefinitionsError::Shape { line, column, problem } => {
                Self { line: *line, column: *column, message: problem.clone() }
            }
            DefinitionsError::Meaning { place, .. } => {
                Self::at(text, place, None, error.to_string())
            }
            _ => Self { line: 1, column: 1, message: error.to_string() },
        }
    }

    /// Places an error of defining the views of a text. With a log, it names the field of the
    /// events that the author may have meant.
    pub fn of_defining(text: &str, error: &DefineError, log: Option<&Log>) -> Self {
        let DefineError { view, place, problem } = error;
        let (path, part) = if view.is_empty() {
            (place.clone(), place.clone())
        } else {
            (format!("views.{view}.{place}"), format!("view `{view}`, {place}"))
        };
        let DefineProblem::Sql(sql) = problem else {
            return Self::at(text, &path, None, error.to_string());
        };
        if module_errors::is_generated(text) {
            let message = module_errors::of_defining(text, error).to_string();
            return Self::at(text, &path, Some(sql.offset), message);
        }
        let meant = match (&sql.problem, log) {
            (SqlProblem::UnknownColumn { name, .. }, Some(log)) if place != "sql" => {
                let mut paths = fields(log).into_iter().flat_map(|known| known.fields);
                let path = paths.find(|field| field.path.rsplit('.').next() == Some(name));
                path.map(|field| format!("no `{name}`. Did you mean `{}`?", field.path))
            }
            _ => None,
        };
        let problem = meant.unwrap_or_else(|| sql.problem.to_string());
        Self::at(text, &path, Some(sql.offset), format!("{part}: {problem}"))
    }

    pub(super) fn of_unmatched(text: &str, unmatched: &Unmatched) -> Self {
        let path = format!("views.{}.{}", unmatched.view, unmatched.place);
        let offset = expression(text, &path).and_then(|it| it.find(&unmatched.name));
        Self::at(text, &path, offset, unmatched.to_string())
    }

    /// Returns the expression that a reason such as `on.ItemAdded.add.items: …` names, at its place.
    pub(super) fn of_refusal(text: &str, view: &str, reason: &str) -> Option<Self> {
        let mut parts = reason.split(": ");
        let place = parts.find(|part| !part.starts_with("element "))?;
        let place = if place == "the key is NULL" { "key" } else { place };
        let path = format!("views.{view}.{place}");
        Some(Self::at(text, &path, Some(0), expression(text, &path)?))
    }
}

fn without_mark(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text)
}

fn expression(text: &str, path: &str) -> Option<String> {
    definitions::text_at(without_mark(text), path)
}

/// Reads a draft and compiles its views as an engine would. No event is folded, and the engine stays
/// as it is.
///
/// # Errors
///
/// Returns the first mistake.
pub fn check(engine: &mut Engine, text: &str) -> Result<Definitions, Mistake> {
    let mut draft = definitions::parse(text).map_err(|error| Mistake::of_reading(text, &error))?;
    definitions::reactions::parse(text).map_err(|error| Mistake::of_reading(text, &error))?;
    if draft == *engine.definitions() {
        return Ok(draft);
    }
    // Indexes are compiled last, so one of no view ends a rehearsal before it folds.
    let end = IndexDefinition { view: String::new(), columns: Vec::new(), is_unique: false };
    draft.indexes.push(end);
    match engine.rehearse(&draft) {
        Err(error) if !(error.view.is_empty() && error.place == "indexes") => {
            Err(Mistake::of_defining(text, &error, Some(engine.log())))
        }
        _ => {
            draft.indexes.pop();
            Ok(draft)
        }
    }
}

/// Checks that definitions do not end the rules of the current ones without saying so.
///
/// # Errors
///
/// Returns an error that says how to keep or end them.
pub fn check_keeps_rules(current: &str, next: &str) -> Result<(), DefinitionsError> {
    let module = app_of(current).filter(|app| app != NO_APP);
    let (Some(hash), None) = (module, app_of(next)) else { return Ok(()) };
    let problem = format!(
        "the node has the rules of a module, and these definitions do not name it. Change the \
         module's views instead, or add app = \"{hash}\" to keep its rules, or app = \"{NO_APP}\" to \
         end them"
    );
    Err(DefinitionsError::Meaning { place: "app".into(), problem })
}
