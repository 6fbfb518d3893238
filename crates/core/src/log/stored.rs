//! Stored events: events in Everview's own format, to keep elsewhere and to read back quickly.
//!
//! The magic and the version are followed by the names of types and sources, the kinds of records, the epochs and
//! the sequence numbers. Then come the blocks as a log has them in memory, each after the edges that it is the first
//! to use. The last 16 bytes are the digest of everything before them. `docs/internals/formats.md` has every field.
//!
//! Each edge is parsed and each block is checked before anything is accepted: a checksum is no protection against
//! an attacker. Versions 1 and 2 had packed values in place of blocks, and are [converted](legacy) when they are read.
//!
//! A [`StoredBlock`] is one such block by itself, for followers.

mod blob;
mod legacy;
mod merge;
mod read;
mod single_block;
mod write;

use crate::AppendError;
use crate::encoding::format_version::unread;
use crate::spill::ColdError;
pub use single_block::StoredBlock;

/// The first bytes of all stored events.
const MAGIC: &[u8; 8] = b"evstored";

/// The first version of the format, and the one that is written.
const FIRST_VERSION: u64 = 1;
const VERSION: u64 = 3;

/// The maximum number of kinds of records in stored events.
const MAX_KINDS: usize = 1 << 14;

/// The size of the magic and the version.
const HEAD_BYTES: usize = 16;

const CHECKSUM_BYTES: usize = 16;

/// Stored events that cannot be used. None of them was accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StoredError {
    /// The bytes are no stored events.
    #[error("these are no stored events of Everview")]
    Foreign,
    /// The layout is one that this release cannot read, mostly because a later one wrote it.
    #[error("the stored events are of {}", unread(*.found, VERSION))]
    Version {
        /// The version of the layout.
        found: u64,
    },
    /// Bytes are missing or changed.
    #[error("the stored events are damaged: {detail} at byte {offset}")]
    Damaged {
        /// The offset from the start, in bytes.
        offset: usize,
        /// The reason.
        detail: &'static str,
    },
    /// The bytes are more than [`crate::Limits::input_bytes`].
    #[error("expected at most {limit} bytes, found {found}")]
    TooLarge {
        /// The maximum number of bytes that are allowed.
        limit: u64,
        /// The number of bytes.
        found: u64,
    },
    /// The events before them were spilled and cannot be read back.
    #[error(transparent)]
    Cold(#[from] ColdError),
    /// The log refuses one of the events.
    #[error("event {number} of those stored: {error}")]
    Append {
        /// The number of that event, counted from 1.
        number: u64,
        /// The reason.
        error: AppendError,
    },
}

/// The outcome of reading stored events.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct MergeOutcome {
    pub(crate) accepted: u64,
    /// Events that were in the log already.
    pub(crate) duplicates: u64,
    pub(crate) gaps: alloc::vec::Vec<super::Gap>,
}

#[cfg(test)]
mod tests;
