//! Conditions on events, such as `data.quantity > 2`.
//!
//! A condition is the `when` of a view in a small engine of its own, so it means exactly what it
//! means in definitions.

use alloc::borrow::ToOwned as _;
use alloc::collections::BTreeSet;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use alloc::{format, vec};
use core::cmp::Reverse;

use everview_core::json::quote;
use everview_core::{
    Clause, DefineError, DefineProblem, Definitions, Engine, Epoch, Event, Limits, NewEvent,
    SqlError, SqlProblem, TableDefinition, Value, ViewDefinition, sql_paths,
};

use crate::proposal::field_name;
use crate::session::TypeFields;

#[cfg(test)]
mod tests;

/// The name of the view.
const VIEW: &str = "condition";

/// The names that the small engine knows by itself.
const ENVELOPE: [&str; 6] = ["id", "source", "type", "subject", "time", "epoch"];

/// The names that it would answer otherwise than the log. It gets them inside the data.
const CARRIED: [&str; 4] = ["data", "position", "stream_version", "caused_by"];

/// The words that compare.
const COMPARING: [&str; 5] = ["is", "in", "like", "ilike", "between"];

/// The maximum number of fields that a hint names.
const MAX_SUGGESTIONS: usize = 5;

/// A valid condition.
#[derive(Debug, Clone)]
pub struct EventCondition {
    definitions: Definitions,
}

impl EventCondition {
    /// Returns the condition in a search text. Returns nothing if the text is to be searched for,
    /// since it compares nothing or is invalid.
    pub fn of(text: &str) -> Option<Self> {
        is_condition(text).then(|| Self::parse(text).ok())?
    }

    fn parse(text: &str) -> Result<Self, DefineError> {
        // The places of errors are those in the text as it was written.
        engine(&definitions(text.to_owned()))?;
        let mut carried = text.to_owned();
        for path in sql_paths(text).into_iter().rev() {
            // A name in quotes is no name of the envelope.
            let root = path.place.start..path.place.start + path.steps[0].len();
            if !path.is_call && text.get(root.clone()).is_some_and(|it| is_among(it, &CARRIED)) {
                carried.replace_range(root, &format!("data.\"{}\"", path.steps[0].to_lowercase()));
            }
        }
        let definitions = definitions(carried);
        engine(&definitions).map(|_| Self { definitions })
    }

    /// Returns the positions of the events for which it holds, in order. It does not hold where it
    /// cannot be worked out.
    pub fn matches(&self, events: &[Event<'_>]) -> Vec<u64> {
        let Ok(mut engine) = engine(&self.definitions) else { return Vec::new() };
        let mut positions = Vec::with_capacity(events.len());
        for event in events {
            let mut data = format!(
                r#"{{"data":{},"position":{},"stream_version":{}"#,
                event.data,
                event.position.get(),
                event.version
            );
            if let Some(name) = event.caused_by() {
                data.push_str(r#","caused_by":"#);
                quote(&name, &mut data);
            }
            data.push('}');
            if engine.append(event.epoch, &NewEvent { data, ..event.to_new() }).is_ok() {
                positions.push(event.position.get());
            }
        }
        let position = |row: everview_core::Row| match row.first()? {
            Value::Int(number) => positions.get(usize::try_from(number - 1).ok()?).copied(),
            _ => None,
        };
        engine.view(VIEW).map_or_else(Vec::new, |view| view.rows().filter_map(position).collect())
    }
}

/// Returns what is wrong with the condition in a search text, and what may help. `types` is called
/// only for a condition.
pub fn advice(text: &str, types: impl FnOnce() -> Vec<TypeFields>) -> Option<String> {
    let types = is_condition(text).then(types)?;
    let paths: BTreeSet<&str> =
        types.iter().flat_map(|known| &known.fields).map(|field| &*field.path).collect();
    if let Err(error) = EventCondition::parse(text) {
        let problem = match &error.problem {
            DefineProblem::Sql(error) => explained(error, text, &paths),
            problem => format!("This is no condition: {problem}."),
        };
        return Some(format!("{problem} For now, it is searched for as text."));
    }
    let mut used = sql_paths(text).into_iter().map(|path| &text[path.place]);
    let unknown = used.find(|name| name.starts_with("data.") && !is_known(name, &paths, &types));
    match unknown.filter(|_| !paths.is_empty()) {
        Some(name) => {
            Some(format!("No event of a sample has {name}. They have {}.", closest(name, &paths)))
        }
        None => failure(text, &types),
    }
}

/// Returns true if the sample has a field. Its lists and objects are seen only in the examples.
fn is_known(name: &str, paths: &BTreeSet<&str>, types: &[TypeFields]) -> bool {
    let field = name.split('[').next().unwrap_or(name);
    let member = format!("\"{}\"", field_name(field));
    let is_nested = |known: &TypeFields| {
        let mut after = known.example.split(&member).skip(1);
        after.any(|rest| rest.trim_start_matches([':', ' ']).starts_with(['[', '{', 'n']))
    };
    paths.iter().any(|path| path.replace('"', "") == field.replace('"', ""))
        || types.iter().any(is_nested)
}

fn explained(error: &SqlError, text: &str, paths: &BTreeSet<&str>) -> String {
    if let SqlProblem::UnknownColumn { name, .. } = &error.problem {
        let is_meant = |path: &&&str| field_name(path).eq_ignore_ascii_case(&field_name(name));
        return match paths.iter().find(is_meant) {
            Some(path) => format!("An event has no {name}. Did you mean {path}?"),
            None if name == "stream" => "The stream of an event is called subject.".into(),
            None => format!(
                "An event has no {name}. A text stands in single quotes, '{}', and a field begins with “data.”.",
                name.trim_matches('"')
            ),
        };
    }
    let problem = &error.problem;
    match text.get(..error.offset).map(str::trim_end).filter(|before| !before.is_empty()) {
        Some(before) => format!("After “{before}”: {problem}."),
        None => format!("At the start: {problem}."),
    }
}

/// Returns the fields whose names begin most like this one.
fn closest(name: &str, paths: &BTreeSet<&str>) -> String {
    let name = field_name(name).to_lowercase();
    let mut paths: Vec<&str> = paths.iter().copied().collect();
    paths.sort_by_cached_key(|path| {
        let other = field_name(path).to_lowercase();
        Reverse(other.chars().zip(name.chars()).take_while(|(one, other)| one == other).count())
    });
    let more = if MAX_SUGGESTIONS < paths.len() { " and others" } else { "" };
    paths.truncate(MAX_SUGGESTIONS);
    paths.join(", ") + more
}

/// Tries the condition on an event of each type, and returns why it cannot be worked out for one.
fn failure(text: &str, types: &[TypeFields]) -> Option<String> {
    types.iter().find_map(|known| {
        let mut engine = engine(&definitions(text.to_owned())).ok()?;
        let event = NewEvent {
            id: "1".into(),
            source: "/".into(),
            event_type: known.event_type.clone(),
            subject: "1".into(),
            time: None,
            data: known.example.clone(),
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).ok()?;
        let error = engine.quarantine().next()?.error.to_string();
        Some(format!("Events of the type {} are left out: {error}.", known.event_type))
    })
}

fn definitions(condition: String) -> Definitions {
    let clause = Clause { when: Some(condition), ..Clause::default() };
    let table = TableDefinition::of_events(clause);
    let views = vec![(VIEW.into(), ViewDefinition::Table(table))];
    Definitions { views, ..Definitions::default() }
}

fn engine(definitions: &Definitions) -> Result<Engine, DefineError> {
    // The log has accepted these events already.
    let mut engine = Engine::new(Limits { record_bytes: 1 << 30, ..Limits::default() });
    engine.define(definitions)?;
    Ok(engine)
}

/// Returns true if a search text compares something. `a=b` and `<b>` are texts.
fn is_condition(text: &str) -> bool {
    let names: Vec<_> = sql_paths(text).into_iter().map(|path| path.place).collect();
    let words = || names.iter().map(|name| &text[name.clone()]);
    let Some(first) = names.first() else { return false };
    let is_field = |word: &str| word.starts_with("data.") || word.starts_with("data[");
    let lead = &text[first.clone()];
    let is_about_events =
        words().any(is_field) || is_among(lead, &ENVELOPE) || is_among(lead, &CARRIED);
    if is_about_events {
        return text.contains(['<', '>', '=']) || words().any(|word| is_among(word, &COMPARING));
    }
    let rest = &text[first.end..];
    let is_call = rest.starts_with('(') && rest.contains(['<', '>', '=']);
    first.start == 0
        && (is_call
            || rest.trim_start().starts_with(['<', '>'])
            || rest.starts_with(" =")
            || rest.starts_with(" !="))
}

fn is_among(word: &str, words: &[&str]) -> bool {
    words.iter().any(|known| known.eq_ignore_ascii_case(word))
}
