//! Maps the fields of records that are not `CloudEvents` to those of an event.

use everview_core::json::Json;
use everview_core::{Format, Mapping, sample};
use everview_node::platform::logging::printable;

/// How many records at the start of a file are used to recognise its fields.
const SAMPLED_RECORDS: usize = 1_000;

/// An option `--map FIELD=PATH`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FieldAssignment {
    part: EventField,
    path: String,
}

/// A field of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum EventField {
    Id,
    Source,
    Type,
    Subject,
    Time,
    Sequence,
    Data,
}

impl EventField {
    const ALL: [(&'static str, Self); 7] = [
        ("id", Self::Id),
        ("source", Self::Source),
        ("type", Self::Type),
        ("subject", Self::Subject),
        ("time", Self::Time),
        ("sequence", Self::Sequence),
        ("data", Self::Data),
    ];

    fn of(self, mapping: &Mapping) -> Option<&String> {
        match self {
            Self::Id => mapping.id.as_ref(),
            Self::Source => mapping.source.as_ref(),
            Self::Type => mapping.event_type.as_ref(),
            Self::Subject => mapping.subject.as_ref(),
            Self::Time => mapping.time.as_ref(),
            Self::Sequence => mapping.sequence.as_ref(),
            Self::Data => mapping.data.as_ref(),
        }
    }

    fn of_mut(self, mapping: &mut Mapping) -> &mut Option<String> {
        match self {
            Self::Id => &mut mapping.id,
            Self::Source => &mut mapping.source,
            Self::Type => &mut mapping.event_type,
            Self::Subject => &mut mapping.subject,
            Self::Time => &mut mapping.time,
            Self::Sequence => &mut mapping.sequence,
            Self::Data => &mut mapping.data,
        }
    }
}

/// Why a text is no `FIELD=PATH`.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FieldAssignmentError {
    #[error("expected FIELD=PATH, such as type=event_name")]
    Syntax,
    #[error("expected one of {known} before `=`, found `{found}`")]
    UnknownField { known: String, found: String },
    #[error("expected the path of a field after `=`")]
    EmptyPath,
}

impl std::str::FromStr for FieldAssignment {
    type Err = FieldAssignmentError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (part, path) = text.split_once('=').ok_or(FieldAssignmentError::Syntax)?;
        let found = EventField::ALL.iter().find(|(name, _)| *name == part);
        let (_, part) = found.ok_or_else(|| {
            let names: Vec<&str> = EventField::ALL.iter().map(|(name, _)| *name).collect();
            FieldAssignmentError::UnknownField { known: names.join(", "), found: part.into() }
        })?;
        if path.is_empty() {
            return Err(FieldAssignmentError::EmptyPath);
        }
        Ok(Self { part: *part, path: path.to_owned() })
    }
}

/// Returns a mapping as these options change it. If a field is assigned twice, the last option counts.
pub(crate) fn assigned(mut mapping: Mapping, assignments: &[FieldAssignment]) -> Mapping {
    for FieldAssignment { part, path } in assignments {
        *part.of_mut(&mut mapping) = Some(path.clone());
    }
    mapping
}

/// The records are not `CloudEvents`, and no mapping was given.
#[derive(Debug, thiserror::Error)]
#[error("the records are not CloudEvents: use --map to say what their fields are{hint}")]
pub(crate) struct MappingNeeded {
    hint: String,
}

/// Returns the mapping for a file that begins with these bytes, if it has `CloudEvents` or no
/// records to judge by.
pub(crate) fn detected(format: Format, start: &[u8]) -> Result<Mapping, MappingNeeded> {
    let records = sample(format, start, SAMPLED_RECORDS);
    let is_object =
        |record: &&String| Json::parse(record).is_ok_and(|json| json.text().starts_with('{'));
    let Some(first) = records.iter().find(is_object) else {
        return Ok(Mapping::cloud_events());
    };
    match Mapping::suggest(&records) {
        Some(mapping) if mapping == Mapping::cloud_events() => Ok(mapping),
        guess => {
            let hint = guess.as_ref().map_or_else(|| fields_hint(first), guess_hint);
            Err(MappingNeeded { hint })
        }
    }
}

fn guess_hint(guess: &Mapping) -> String {
    let options: Vec<String> = EventField::ALL
        .iter()
        .filter_map(|(name, part)| {
            let path = part.of(guess)?;
            Some(format!("--map {}", shell_word(&format!("{name}={path}"))))
        })
        .collect();
    format!(". Judging by their names and values:\n  {}", options.join(" "))
}

fn fields_hint(record: &str) -> String {
    let fields = Json::parse(record).map(|json| {
        let names: Vec<String> = json.members().map(|(name, _)| name.into_owned()).collect();
        names.join(", ")
    });
    format!(". The fields are: {}", printable(&fields.unwrap_or_default()))
}

/// Quotes a word for a shell if needed.
fn shell_word(word: &str) -> String {
    let is_plain = |character: char| character.is_alphanumeric() || "=:._/-+".contains(character);
    if word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", printable(word).replace('\'', r"'\''"))
}
