//! Turns values into bytes and texts, and back.

pub(crate) mod digest;
pub(crate) mod format_version;
pub mod json;
pub(crate) mod simd;
pub(crate) mod varint;
