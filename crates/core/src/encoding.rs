//! Byte-level formats that the rest of the engine builds on.
//!
//! - `json` validates a text once and then reads it in place. It has its own scanner because most
//!   of an event is never read, and building a tree of it would cost more than everything else.
//! - `simd` examines 16 bytes at a time, for the hot loops that read records.
//! - `varint` has the variable-length integers of undo histories and stored formats.
//! - `binary_text` puts binary data into a line of text.
//! - `digest` fingerprints a set of rows. It is a sum of hashes, so it can be updated row by row.
//! - `format_version` words the error for a stored format that this release cannot read.
//!
//! Input is untrusted. The JSON scanner limits nesting and does not recurse, so no text can
//! overflow the stack. Validation happens once, where bytes enter: later readers of JSON and
//! varints assume valid data, and return no errors.

pub(crate) mod binary_text;
pub(crate) mod digest;
#[cfg(feature = "serde")]
pub mod embedded;
pub(crate) mod format_version;
pub mod json;
pub(crate) mod simd;
pub(crate) mod varint;
