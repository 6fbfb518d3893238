//! Records that were refused, and the reasons.

use alloc::string::String;

use crate::encoding::json::JsonError;
use crate::{AppendError, TimeProblem, TimestampError};

/// A record that was refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refused {
    /// The line it begins in, from 1.
    pub line: u64,
    /// The number of bytes before it in the unpacked input.
    pub offset: u64,
    /// The reason.
    pub reason: RefuseReason,
    /// The beginning of the record, with invalid characters replaced.
    pub excerpt: String,
}

/// The reason why a record was refused. The records around it are not affected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RefuseReason {
    /// The record is not valid JSON.
    #[error("not JSON: {0}")]
    Json(#[from] JsonError),
    /// The record is not UTF-8.
    #[error(
        "not UTF-8 at byte {offset}: if Excel saved the file, pass `--encoding windows-1252`, in npm \
         with `encoding`"
    )]
    Utf8 {
        /// Bytes from the start of the record.
        offset: usize,
    },
    /// The input begins with zero bytes, as UTF-16 does. Nothing is read from it.
    #[error(
        "not UTF-8: if the file is text, pass `--encoding utf-16le` or `utf-16be`, in npm with `encoding`"
    )]
    Utf16,
    /// The first line of a table has values instead of names. Nothing is read from it.
    #[error(
        "this is a table without a header: put a line with the names of its columns above it, or a \
         letter into names that are numbers"
    )]
    NoHeader,
    /// A row of a table has only numbers and a word such as `Total`, and would count the others twice.
    #[error("this row is a total of other rows: delete it")]
    Total,
    /// The record is JSON, but not an object.
    #[error("expected a JSON object, found {found}")]
    NoObject {
        /// The kind of value that was found.
        found: &'static str,
    },
    /// The record is longer than [`crate::Limits::record_bytes`].
    #[error("longer than the {limit} bytes that a record may have")]
    TooLong {
        /// The limit.
        limit: usize,
    },
    /// The input is longer than [`crate::Limits::input_bytes`]. Reading stops here.
    #[error(
        "the input goes on after the {limit} bytes that `Limits::input_bytes` allows: the rest is not read"
    )]
    InputTooLong {
        /// The limit.
        limit: u64,
    },
    /// The input is a file of another kind. Nothing is read from it.
    #[error("this is {found}, not a file of events: {instead}")]
    Foreign {
        /// The kind of file.
        found: &'static str,
        /// The advice what to do instead.
        instead: &'static str,
    },
    /// The input ends within the record.
    #[error("the input ends within this record")]
    Unfinished,
    /// A field of the envelope is missing.
    #[error("no `{field}`, which is the event's {role}")]
    Missing {
        /// The field.
        field: String,
        /// The part of the event that it was meant for.
        role: &'static str,
    },
    /// A field of the envelope is of the wrong kind.
    #[error("`{field}`: expected {expected}, found {found}")]
    Field {
        /// The field.
        field: String,
        /// The expected kind of value.
        expected: &'static str,
        /// The value that was found, or its kind.
        found: String,
    },
    /// A value is not a time.
    #[error("`{field}`: {error}")]
    Time {
        /// The field.
        field: String,
        /// The problem.
        error: TimestampError,
    },
    /// The time can be read in more than one way, or is written in another way than those before
    /// it.
    #[error(
        "`{field}`: the time `{found}` {problem}: say how times are written with `--time-format`, in npm \
         with `timeFormat`"
    )]
    UnclearTime {
        /// The field.
        field: String,
        /// The time as it is written.
        found: String,
        /// The problem.
        problem: TimeProblem,
    },
    /// The time would lie where no event does, so it is probably counted in another way.
    #[error("`{field}`: the time `{found}` {form}")]
    UnlikelyTime {
        /// The field.
        field: String,
        /// The time as it is written.
        found: String,
        /// What it looks like.
        form: UnlikelyForm,
    },
    /// A CSV line with more or fewer fields than the header.
    #[error("expected {expected} fields as in the header, found {found}")]
    FieldCount {
        /// The number of fields in the header.
        expected: usize,
        /// The number of fields in the line.
        found: usize,
    },
    /// A quote in a CSV line is not closed, or there is text after a quoted field.
    #[error("{problem} at byte {offset}")]
    Quote {
        /// The problem.
        problem: &'static str,
        /// Bytes from the start of the record.
        offset: usize,
    },
    /// A line of an access log is not a request in the Common or the Combined Log Format.
    #[error("expected a line of an access log, as in `client - user [time] \"request\" 200 511`")]
    NoRequest,
    /// The log refused the event.
    #[error("{0}")]
    Append(AppendError),
}

/// The likely form of a time that is not read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UnlikelyForm {
    /// Tenths of microseconds since the year 1.
    #[error("looks like ticks of .NET, which count from the year 1{CONVERT}")]
    Ticks,
    /// Tenths of microseconds since 1601.
    #[error("looks like a file time of Windows, which counts from 1601{CONVERT}")]
    FileTime,
    /// Microseconds since 1601.
    #[error("looks like a time of Chrome, which counts from 1601{CONVERT}")]
    Chrome,
    /// A year of the Buddhist era.
    #[error("looks like a Thai date, whose year is 543 ahead: convert it")]
    Thai,
    /// Any other time after 2200.
    #[error(
        "is after 2200: if that is meant, name its format with `--time-format`, in npm with `timeFormat`"
    )]
    FarFuture,
}

const CONVERT: &str = ": convert it first, since `--time-format` counts numbers from 1970";

/// Returns the beginning of a refused record as text.
pub(crate) fn excerpt(bytes: &[u8]) -> String {
    const MAX_EXCERPT_BYTES: usize = 200;
    String::from_utf8_lossy(&bytes[..bytes.len().min(MAX_EXCERPT_BYTES)]).into_owned()
}
