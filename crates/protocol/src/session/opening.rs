//! Opening a file.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::Mapping;
use serde::{Deserialize, Serialize};

/// The progress of opening a file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpeningState {
    /// The file's name.
    pub name: String,
    /// The number of bytes read.
    pub bytes: u64,
    /// The size of the file in bytes, if it is known.
    pub total: Option<u64>,
    /// The number of events so far.
    pub events: u64,
    /// The number of events per second so far.
    pub events_per_second: u64,
    /// The number of refused records so far.
    pub refused: u64,
    /// True if there are already events to show.
    pub can_show: bool,
    /// True if the events so far are shown while the rest is read.
    pub is_shown: bool,
    /// The wait for a server that does not answer.
    pub waiting: Option<Waiting>,
}

/// The wait for a server that does not answer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiting {
    /// The reason.
    pub problem: String,
    /// The other nodes that are tried, each with true if it runs but asks for a login of its own.
    pub others: Vec<(String, bool)>,
}

/// The format of a file's records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum InputFormat {
    /// One JSON object a line.
    Ndjson,
    /// One JSON array of objects.
    JsonArray,
    /// Comma-separated values with a header.
    Csv,
}

/// A question to the user, before a file is read that is not CloudEvents, or whose times can be
/// read in more than one way.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MappingQuestion {
    /// The file's name.
    pub name: String,
    /// The format that was detected.
    pub format: InputFormat,
    /// The fields that its first records have.
    pub fields: Vec<String>,
    /// A suggested answer.
    pub guess: Mapping,
    /// The first records. If there are no fields, these are refused records, each with its line
    /// number, its beginning and the reason.
    pub samples: Vec<SampleRecord>,
    /// The first time that can be read in more than one way, where that is the question.
    pub unclear_time: Option<String>,
}

/// One of the first records of a file: a text for each field of [`MappingQuestion::fields`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SampleRecord {
    /// The texts, in the order of the fields.
    pub values: Vec<String>,
}

/// Notices about the open events. The refused records are listed separately.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Noticed {
    /// The notices, each a sentence.
    pub notices: Vec<String>,
    /// A notice if the events are not in the order of their times.
    pub out_of_order: Option<String>,
}

/// A record that could not be read as an event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedRecord {
    /// Its line, from 1.
    pub line: u64,
    /// Its offset in bytes.
    pub offset: u64,
    /// The reason.
    pub reason: String,
}

/// The user's answer to a [`MappingQuestion`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChosenMapping {
    /// The fields.
    pub mapping: Mapping,
    /// The format of unclear times, such as `day-first`.
    pub times: Option<String>,
    /// The label of the encoding that was chosen for files that are not UTF-8. The worker sets it.
    #[serde(default)]
    pub encoding: Option<String>,
}

/// A question to the user about a file that is not UTF-8.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EncodingQuestion {
    /// The file's name.
    pub name: String,
    /// Its first line that is not UTF-8, from 1.
    pub line: u64,
    /// The encodings that allow that line.
    pub choices: Vec<EncodingChoice>,
}

/// An encoding that a file may have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EncodingChoice {
    /// Its label, such as `windows-1250`.
    pub label: String,
    /// A few words about it.
    pub hint: String,
    /// A part of the line in this encoding.
    pub preview: String,
}
