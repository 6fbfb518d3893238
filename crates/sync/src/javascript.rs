//! The data that programs and the npm package exchange.
//!
//! The TypeScript types of the package are generated from these types and their comments. There,
//! names are in camel case.
//!
//! Arguments arrive as JSON text. The reader of definitions files parses them, so unknown fields
//! are refused with the same messages. Results are converted from the types of core, and
//! `everview-wasm` serializes them into JavaScript values.

mod argument;
mod building;
mod cell;
mod command;
mod follower;
mod fork;
mod reading;
mod timeline;

use everview_core as core;
use serde::{Deserialize, Serialize};
use tsify::Tsify;

pub use argument::{ArgumentError, InputForm, selection_from_json};
pub use building::{Progress, Quarantined, Rehearsal};
pub use cell::Cell;
pub use command::{Command, Outcome, Pending};
pub use follower::{
    BackendRead, CommandStage, FeedPace, FollowerError, FollowerOutput, FollowerProgress,
    FollowerState, FollowerStatus, FollowerStep, HttpHeader, HttpRequest, KeptEvents,
};
pub use fork::{Edit, Inserted, NewEvent};
pub use reading::{Answer, AsOf, Batch, Explain, Index, Query, RowError, Violation, moment};
pub use timeline::{AtTime, Cause, Contribution, Diff, RowHistory, SourceRow, Why, Written};

/// The arrangement of the records in an input.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "kebab-case")]
pub enum Format {
    /// A JSON object on each line.
    Ndjson,
    /// One JSON array of objects.
    JsonArray,
    /// Lines of fields, after a line with their names.
    Csv,
}

/// The field of a record for each part of an event: a name, or a path such as `meta.type`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Mapping {
    /// The id of the event. Without it, the number of the record in its input is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub id: Option<String>,
    /// The source of the event. Without it, the name of the input is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub source: Option<String>,
    /// The type of the event. Without it, every event is a `record`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub r#type: Option<String>,
    /// The stream of the event. Without it, the source is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub subject: Option<String>,
    /// The time of the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub time: Option<String>,
    /// The number that the source gave the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub sequence: Option<String>,
    /// The data of the event. Without it, the whole record is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub data: Option<String>,
}

/// The options for reading an input.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ReadOptions {
    /// The name of the input, which is the source of events that have none. The default is
    /// `/input`.
    #[tsify(optional)]
    pub name: Option<String>,
    /// The format. Without it, the first bytes decide.
    #[tsify(optional)]
    pub format: Option<Format>,
    /// The mapping of fields. Without it, the records must be CloudEvents.
    #[tsify(optional)]
    pub mapping: Option<Mapping>,
}

/// The results of reading all inputs so far.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Intake {
    /// The number of events that were added to the log.
    pub accepted: u64,
    /// The number of events that were dropped, because the log already had them.
    pub duplicates: u64,
    /// The number of records that were refused.
    pub refused: u64,
    /// The first 1,000 refused records.
    pub refusals: Vec<Refusal>,
    /// The number of gaps in the numbers that sources give their events.
    pub gaps: u64,
}

/// The bytes of memory by purpose, without the internal state of derived views.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Memory {
    /// The events of the log.
    pub log: u64,
    /// The index that finds duplicate events.
    pub duplicates: u64,
    /// The rows of all views.
    pub rows: u64,
    /// The changes that events made to the rows, which are needed to go back.
    pub history: u64,
    /// The texts and large numbers of all rows.
    pub dictionary: u64,
    /// The rows at checkpoints that have changed since.
    pub checkpoints: u64,
    /// The number of checkpoints. A seek starts at the nearest one, and goes on event by event.
    pub checkpoint_count: u64,
    /// The sum of these, which the budget limits.
    pub total: u64,
    /// The budget, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub budget: Option<u64>,
    /// The bytes in the engine's file, including those of its forks.
    pub spilled: u64,
    /// The reason why the file took no more, if it refused data.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub full: Option<String>,
    /// The memory that all engines together have taken from the host. It is never given back.
    pub taken: u64,
}

/// A record that was refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Refusal {
    /// The line in which it begins, from 1.
    pub line: u64,
    /// The number of bytes before it in the input.
    pub offset: u64,
    /// The reason.
    pub reason: String,
    /// The beginning of the record.
    pub excerpt: String,
}

/// A view without its rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct ViewSummary {
    /// Its name.
    pub name: String,
    /// The names of its columns.
    pub columns: Vec<String>,
    /// The number of leading columns that show the key; 0 in a derived view.
    pub key_columns: u64,
    /// The number of rows.
    pub rows: u64,
    /// The digest, 32 hexadecimal digits that are equal for equal rows.
    pub digest: String,
    /// The number of events up to the playhead that the view refused.
    pub quarantined: u64,
}

/// Rows of a view, with the position that they reflect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct Page {
    /// The names of the columns.
    pub columns: Vec<String>,
    /// The rows in the view's order, with a cell for each column.
    pub rows: Vec<Vec<Cell>>,
    /// The number of rows in the view.
    pub total: u64,
    /// The position that the rows reflect.
    pub position: u64,
    /// The epoch at that position.
    pub epoch: u64,
    /// The digest of the view.
    pub digest: String,
}

/// The net change of a row. Without `before` the row is new, without `after` it is gone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct Delta {
    /// The key of the row.
    pub key: Vec<Cell>,
    /// The row before.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub before: Option<Vec<Cell>>,
    /// The row after.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub after: Option<Vec<Cell>>,
}

/// A recorded event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct RecordedEvent {
    /// The position in the log.
    pub position: u64,
    /// The epoch in which the event was accepted.
    pub epoch: u64,
    /// The number in the stream, from 1.
    pub version: u64,
    /// The id, unique within the source.
    pub id: String,
    /// The source.
    pub source: String,
    /// The type.
    pub r#type: String,
    /// The stream.
    pub subject: String,
    /// The time at which it happened, in RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub time: Option<String>,
    /// The data, as JSON text.
    pub data: String,
}

impl From<Format> for core::Format {
    fn from(format: Format) -> Self {
        match format {
            Format::Ndjson => Self::Ndjson,
            Format::JsonArray => Self::JsonArray,
            Format::Csv => Self::Csv,
        }
    }
}

impl From<Mapping> for core::Mapping {
    fn from(mapping: Mapping) -> Self {
        Self {
            id: mapping.id,
            source: mapping.source,
            event_type: mapping.r#type,
            subject: mapping.subject,
            time: mapping.time,
            sequence: mapping.sequence,
            data: mapping.data,
        }
    }
}

impl From<core::Mapping> for Mapping {
    fn from(mapping: core::Mapping) -> Self {
        Self {
            id: mapping.id,
            source: mapping.source,
            r#type: mapping.event_type,
            subject: mapping.subject,
            time: mapping.time,
            sequence: mapping.sequence,
            data: mapping.data,
        }
    }
}

impl From<&core::Engine> for Memory {
    fn from(engine: &core::Engine) -> Self {
        let memory = engine.memory();
        let checkpointed = engine.checkpointed();
        let storage = engine.storage();
        Self {
            log: memory.log as u64,
            duplicates: memory.duplicates as u64,
            rows: memory.rows as u64,
            history: memory.history as u64,
            dictionary: memory.dictionary as u64,
            checkpoints: checkpointed.rows as u64,
            checkpoint_count: checkpointed.count as u64,
            total: (memory.total() + checkpointed.rows) as u64,
            budget: None,
            spilled: storage.map_or(0, core::ColdStorage::bytes),
            full: storage.and_then(core::ColdStorage::full).map(ToString::to_string),
            taken: 0,
        }
    }
}

impl From<&core::Intake> for Intake {
    fn from(intake: &core::Intake) -> Self {
        Self {
            accepted: intake.accepted,
            duplicates: intake.duplicates,
            refused: intake.refused,
            refusals: intake.refusals.iter().map(Refusal::from).collect(),
            gaps: intake.gap_count,
        }
    }
}

impl From<&core::Refused> for Refusal {
    fn from(refused: &core::Refused) -> Self {
        Self {
            line: refused.line,
            offset: refused.offset,
            reason: refused.reason.to_string(),
            excerpt: refused.excerpt.clone(),
        }
    }
}

impl From<core::Delta> for Delta {
    fn from(delta: core::Delta) -> Self {
        let cells = |row: core::Row| row.iter().map(Cell::from).collect();
        Self {
            key: delta.key.iter().map(Cell::from).collect(),
            before: delta.before.map(cells),
            after: delta.after.map(cells),
        }
    }
}

impl From<core::Event<'_>> for RecordedEvent {
    fn from(event: core::Event<'_>) -> Self {
        Self {
            position: event.position.get(),
            epoch: event.epoch.get(),
            version: event.version,
            id: event.id.into(),
            source: event.source.into(),
            r#type: event.event_type.into(),
            subject: event.subject.into(),
            time: event.time.map(|time| time.to_string()),
            data: event.data.into(),
        }
    }
}
