//! The earlier names of public types, so that programs which use them still compile.
//!
//! They are imports, since a type alias would break `use Old::Variant`.

pub use crate::release::DefinitionsVersion as Release;
pub use crate::session::WorkerMessage as Told;
