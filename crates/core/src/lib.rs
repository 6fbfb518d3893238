#![doc = include_str!("../README.md")]
#![no_std]

extern crate alloc;

mod budget;
mod collections;
pub mod command;
mod dataflow;
mod definition;
mod domain;
mod encoding;
mod engine;
mod input;
mod limits;
mod lineage;
mod log;
#[cfg(feature = "orders")]
pub mod orders;
mod position;
mod projection;
mod query;
mod rng;
mod spill;
mod sql;
mod stale;
mod suggest;
mod table;
#[cfg(feature = "serde")]
pub mod typed;
mod unwind;
mod upcast;
mod value;

pub use budget::{OverBudget, VIEW_BUDGET, ViewSize};
pub use command::{Command, CommandBus, Decider, DispatchError, EventStore, Outcome};
pub use dataflow::KeyLayout;
pub use definition::{
    Append, Clause, ColumnDefinition, ColumnType, DefineError, DefineProblem, Definitions,
    IndexDefinition, Retain, Split, TableDefinition, Upcaster, UpcasterProblem, ViewDefinition,
};
pub use domain::{DefinitionsFile, Domain};
pub use encoding::digest::Digest;
#[cfg(feature = "serde")]
#[doc(hidden)]
pub use encoding::embedded;
pub use encoding::json;
#[doc(hidden)]
pub use engine::RowWrite;
pub use engine::{
    Breakage, Capsule, CapsuleError, Cause, Checkpointed, CompareError, Contribution, Dependencies,
    Diff, Divergence, Edit, Engine, FoldStage, Fork, ForkError, ForkPlan, Forks, IngestStage,
    InputChunk, InsertError, Inserted, Intake, ListEdit, ListUpdate, LiveList, LogEnd, Memory,
    Progress, Quarantined, Rehearsal, RestoreError, RowHistory, Scan, ScanStep, SourceRow,
    StreamReader, SwapDiff, TableDumpReader, TableDumpWriter, Trial, Unmatched, View, Warning,
    WarningKind, Why, WhyError, Written,
};
#[doc(hidden)]
pub use engine::{DigestScan, ErasedCopy, RangeScan};
pub use input::{
    DecimalMark, EventParser, Format, Mapping, MappingError, Notice, NoticeKind, Reader,
    RefuseReason, Refused, UnlikelyForm, sample,
};
pub use limits::{DUPLICATE_WINDOW, Limits};
#[doc(hidden)]
pub use lineage::{FieldUse, Lineage, TextConversion, UseKind};
pub use log::event::{Event, NewEvent, USER_ATTRIBUTE};
#[doc(hidden)]
pub use log::rows;
pub use log::{
    AppendError, AtTime, Disorder, Gap, LineMatcher, Log, OutOfOrder, StoredBlock, StoredError,
    Stretch,
};
pub use position::{Epoch, Position};
#[doc(hidden)]
pub use projection::DirectProjector;
pub use projection::{BatchProjector, ClauseOutcome, ProjectError, RowChange};
pub use query::{
    Access, Answer, AsOf, Batch, Columns, ConditionOutline, CursorError, Explain, Found, LeftOut,
    Read, ReadError, Selection, Since, Violation, contains_in_any_case, is_safe_integer, write_csv,
};
pub use rng::Rng;
pub use spill::{ColdError, ColdFile, ColdStorage};
pub use sql::{
    EvaluateError, Rollup, RollupColumn, RollupKind, STATE_INDEX, SqlError, SqlProblem, quote_name,
    sql_enclosed, sql_literal, sql_name,
};
#[doc(hidden)]
pub use sql::{SelectClauses, SelectFacts, SqlPath, ViewSource, sql_paths};
#[doc(hidden)]
pub use stale::{SourceGaps, UnknownCells};
pub use stale::{Stale, StaleRow};
pub use table::Delta;
pub use upcast::{UpcastError, UpcastProblem};
pub use value::decimal::{Decimal, DecimalError};
pub(crate) use value::time::CivilTime;
pub use value::time::zone::TimeZone;
pub use value::time::{
    Date, DateError, TimeFormat, TimeFormatError, TimeProblem, Timestamp, TimestampError,
};
pub use value::{Key, Row, Value};
