//! Commands, events and rows as the program's own types, by serde. Needs the feature `serde`.

mod handler;
#[doc(hidden)]
pub mod message;
mod page;
mod projection;
mod row;
mod scalar;

pub use handler::handler;
pub use page::RowPage;
pub use projection::Projection;
pub use row::{IntoKey, NamedRow, RowError};
