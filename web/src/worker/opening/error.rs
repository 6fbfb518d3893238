//! The reasons why a file cannot be opened.

use everview_core::{MappingError, RefuseReason};

use super::{LIMITS, SUSPICIOUS_RATIO};
use crate::worker::text_decoder::Malformed;
use crate::worker::unpack::UnpackError;

/// The advice for files that are too long.
const ELSEWHERE: &str = "`everview replay` reads files of any length";

/// The reason why a file cannot be opened.
#[derive(Debug, thiserror::Error)]
pub(in crate::worker) enum OpeningError {
    /// It cannot be unpacked.
    #[error(transparent)]
    Unpack(#[from] UnpackError),
    /// It cannot be decoded.
    #[error(transparent)]
    Decode(#[from] Malformed),
    /// It is empty.
    #[error("it is empty")]
    Empty,
    /// It is HTML or XML, which servers send for wrong URLs. It would be read as CSV.
    #[error("it is HTML or XML; events are read from NDJSON, a JSON array or CSV")]
    Markup,
    /// It has another format.
    #[error("{0}")]
    Foreign(RefuseReason),
    /// It is a capsule among other files.
    #[error("it is a capsule, which can only be opened alone")]
    Capsule,
    /// Each of several files was left out.
    #[error("{0}")]
    AllLeftOut(String),
    /// It is too long, which is known before it is read.
    #[error("it has {} MB, and {} MB are the most that is opened here: {ELSEWHERE}", found >> 20, LIMITS.input_bytes >> 20)]
    TooLong {
        /// Its size in bytes.
        found: u64,
    },
    /// It is too long, which was not known before: it was packed, or had no length.
    #[error("it goes on after {} MB, the most that is opened here: {ELSEWHERE}", LIMITS.input_bytes >> 20)]
    GoesOn,
    /// Its events take too much memory.
    #[error("its first {events} events take {} MB of memory, and a tab can hold no more: {ELSEWHERE}", bytes >> 20)]
    Full {
        /// The number of events that were read.
        events: u64,
        /// The bytes that they take.
        bytes: u64,
    },
    /// It unpacks to far more than events do.
    #[error(
        "it unpacks to more than {SUSPICIOUS_RATIO} times its size, as a file does that is made to do harm"
    )]
    Bomb,
    /// It contains no events.
    #[error("none of its {refused} records is an event; the first, in line {line}: {reason}")]
    NoEvent {
        /// The number of records.
        refused: u64,
        /// The line of the first record.
        line: u64,
        /// The reason why the first record is refused.
        reason: String,
    },
    /// A field of the mapping cannot be read.
    #[error("the mapping is not usable: {0}")]
    Mapping(#[from] MappingError),
}
