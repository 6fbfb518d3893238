//! The question about a file that is not CloudEvents.

use std::borrow::Cow;

use everview_core::json::Json;
use everview_core::{Engine, Format, Mapping, RefuseReason, Refused, TimeProblem};
use everview_protocol::session::{InputFormat, MappingQuestion, SampleRecord};

/// The maximum number of fields from which the user can choose.
const MAX_FIELDS: usize = 100;

/// The number of records whose fields are offered.
const LISTED: usize = 1_000;

/// The number of records that are shown.
const SHOWN: usize = 5;

/// The longest text of a field that is shown.
const MAX_TEXT_LENGTH: usize = 60;

/// Returns true if a record is an event of CloudEvents.
pub(super) fn is_cloud_events(record: &str) -> bool {
    Mapping::guess(record) == Some(Mapping::cloud_events())
}

/// Returns the question, with the first records and a guess.
pub(super) fn question(name: &str, format: Format, records: &[String]) -> MappingQuestion {
    let fields = fields(&records[..records.len().min(LISTED)]);
    let sample = |record: &String| SampleRecord {
        values: fields.iter().map(|(path, _)| value(record, path)).collect(),
    };
    let guess = Mapping::suggest(records).unwrap_or_default();
    MappingQuestion {
        name: name.into(),
        format: match format {
            Format::Ndjson => InputFormat::Ndjson,
            Format::JsonArray => InputFormat::JsonArray,
            Format::Csv => InputFormat::Csv,
        },
        samples: records.iter().take(SHOWN).map(sample).collect(),
        unclear_time: None,
        fields: fields.into_iter().map(|(_, field)| field).collect(),
        guess,
    }
}

/// Returns the first refused records, each as its line number, its beginning and the reason.
pub(super) fn refused_samples(read: &Engine) -> Vec<SampleRecord> {
    let sample = |refused: &Refused| SampleRecord {
        values: vec![
            refused.line.to_string(),
            shortened(&refused.excerpt),
            refused.reason.to_string(),
        ],
    };
    read.intake().refusals.iter().take(SHOWN).map(sample).collect()
}

/// Returns the first time that can be read in more than one way.
pub(super) fn unclear_time(read: &Engine) -> Option<String> {
    read.intake().refusals.iter().find_map(|refused| match &refused.reason {
        RefuseReason::UnclearTime { found, problem: TimeProblem::EitherOrder, .. } => {
            Some(found.clone())
        }
        _ => None,
    })
}

/// Returns the paths of the records' fields down to the second level, each with its text in a
/// mapping.
fn fields(records: &[String]) -> Vec<(Vec<String>, String)> {
    let mut paths: Vec<Vec<String>> = Vec::new();
    let mut add = |path: Vec<String>| {
        if !paths.contains(&path) && paths.len() < MAX_FIELDS {
            paths.push(path);
        }
    };
    for record in records.iter().filter_map(|record| Json::parse(record).ok()) {
        for (name, value) in record.members() {
            add(vec![name.clone().into_owned()]);
            for (inner, _) in value.members() {
                add(vec![name.clone().into_owned(), inner.into_owned()]);
            }
        }
    }
    let written = |path: Vec<String>| {
        let text = path.iter().map(|name| quoted(name)).collect::<Vec<_>>().join(".");
        (path, text)
    };
    paths.into_iter().map(written).collect()
}

/// Returns a name as it is written in a mapping.
fn quoted(name: &str) -> String {
    if name.contains(['.', '"']) { everview_core::quote_name(name) } else { name.into() }
}

fn value(record: &str, path: &[String]) -> String {
    let Ok(json) = Json::parse(record) else { return String::new() };
    let found = path.iter().try_fold(json, |json, name| json.get(name));
    let text = found.map(|json| json.as_str().map_or_else(|| json.text().into(), Cow::into_owned));
    shortened(&text.unwrap_or_default())
}

pub(super) fn shortened(text: &str) -> String {
    match text.char_indices().nth(MAX_TEXT_LENGTH) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.into(),
    }
}
