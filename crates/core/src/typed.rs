//! Commands, events and rows as the program's own types, by serde. Needs the feature `serde`.
//!
//! A [`ViewRow`] is the struct of a view's rows, with the view's name and the type of its key. A
//! [`TableView`] folds events into such rows, and a [`Projection`] is its short form for one row per
//! stream. Rules, programs and pages read the rows into the same struct.
//!
//! The engine stores cells, not structs. So each event takes this way:
//!
//! ```text
//! values in the log ─► event ─┐
//!                             ├─► the program's function ─► struct ─► cells
//! cells of the row ──► struct ┘
//! ```
//!
//! No struct outlives its event. That is why a rewind, a snapshot or another size of batch cannot change
//! a row, whatever the struct leaves out when it is serialized.

mod cells;
mod declared_type;
mod event;
mod field_buffer;
mod handler;
mod key;
mod layout;
mod order_check;
mod page;
mod projection;
mod rejection;
mod routes;
mod row;
mod scalar;
mod schema;
mod table;
mod upcaster;
mod view_row;

#[doc(hidden)]
pub use crate::log::message::derived as message;
pub use event::EventContext;
pub use handler::handler;
pub use key::{AsKey, AsKeyPart, RowKey};
pub use page::RowPage;
pub use projection::Projection;
pub use rejection::Rejection;
pub use row::{IntoKey, NamedRow, RowError};
pub use table::{Projected, TableRows, TableView};
pub use view_row::ViewRow;
