#![doc = include_str!("../README.md")]
#![no_std]

extern crate alloc;

mod budget;
mod cell;
mod closest;
mod cold;
pub mod command;
mod dataflow;
mod decimal;
mod definition;
mod digest;
mod domain;
mod engine;
mod hashed;
mod input;
pub mod json;
mod letters;
mod limits;
mod log;
mod order;
#[cfg(feature = "orders")]
pub mod orders;
mod pack;
mod pages;
mod position;
mod projection;
mod reading;
mod rng;
mod simd;
mod sorted;
mod sql;
mod stale;
mod table;
#[cfg(feature = "testkit")]
pub mod testkit;
mod text;
mod time;
#[cfg(feature = "serde")]
pub mod typed;
mod unwind;
mod upcast;
mod value;
mod version;

pub use budget::{OverBudget, VIEW_BUDGET, ViewSize};
pub use cold::{ColdError, ColdFile, ColdStorage};
pub use command::{Command, CommandBus, Decider, DispatchError, EventStore, Outcome};
pub use decimal::{Decimal, DecimalError};
pub use definition::{
    Append, Clause, ColumnDefinition, ColumnType, DefineError, DefineProblem, Definitions,
    IndexDefinition, Retain, Split, TableDefinition, Upcaster, UpcasterProblem, ViewDefinition,
};
pub use digest::Digest;
pub use domain::Domain;
#[doc(hidden)]
pub use engine::RangeScan;
pub use engine::{
    Basis, Breakage, Capsule, CapsuleError, Cause, Changeover, Checkpointed, CompareError, Concern,
    Contribution, Diff, Divergence, Doubt, Edit, Engine, Fork, ForkError, ForkPlan, Forks,
    ImageReader, ImageWriter, InsertError, Inserted, Intake, ListEdit, ListUpdate, LiveList,
    LogEnd, LogHalf, Memory, Progress, Quarantined, Rehearsal, RestoreError, RowHistory, Scan,
    ScanStep, SourceRow, StreamReader, Trial, Unmatched, View, ViewsHalf, Warning, Why, WhyError,
    Written,
};
pub use input::{
    EventParser, Format, Mapping, MappingError, Notice, Reader, RefuseReason, Refused, Remark,
    sample, text_of,
};
pub use limits::{DUPLICATE_WINDOW, Limits};
pub use log::event::{Event, NewEvent, USER_ATTRIBUTE};
pub use log::{AppendError, AtTime, Disorder, Gap, Log, OutOfOrder, StoredError, Stretch};
pub use position::{Epoch, Position};
pub use projection::{BatchProjector, ProjectError, Projector, RowChange, Rows};
pub use reading::{
    Access, Answer, AsOf, Batch, Columns, CursorError, Explain, Found, LeftOut, Read, ReadError,
    Selection, Since, Violation, contains_in_any_case, is_safe_integer, write_csv,
};
pub use rng::Rng;
pub use sql::{
    EvaluateError, Rollup, RollupColumn, RollupKind, SqlError, SqlProblem, quote_name,
    sql_enclosed, sql_literal, sql_name,
};
pub use stale::{Stale, StaleRow};
pub use table::Delta;
pub(crate) use time::Civil;
pub use time::zone::{TimeZone, missing_zones};
pub use time::{
    Date, DateError, TimeFormat, TimeFormatError, TimeProblem, Timestamp, TimestampError,
};
pub use upcast::{UpcastError, UpcastProblem};
pub use value::{Key, Row, Value};
