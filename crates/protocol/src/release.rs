//! A change of definitions as a release: the mistakes of a draft, its dry run, and the versions.
//!
//! A node and the dashboard's worker compute them with the same functions. The types are the JSON
//! of `/definitions/dry-run` and `/definitions/versions`.
//!
//! [`check`] reports a [`Mistake`] with its line and column. For a dry run, the caller folds the
//! same events into a second engine that has the draft. A [`Comparison`] then compares the rows of
//! both engines in bounded steps, so that other requests are served in between, and ends with a
//! [`DryRun`]. [`removed_parts`] lists the parts of the definitions that the draft drops.
//!
//! Nothing here changes the views in use, or stores a version.

mod application;
mod comparison;
mod mistake;
mod publishing;
mod refusals;
mod removal;
#[cfg(test)]
mod tests;

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

pub use application::{application_warning, is_of_application};
pub use comparison::Comparison;
pub use mistake::{Mistake, check, check_keeps_rules};
pub use removal::{HiddenPart, check_keeps_hidden, removed_parts};

/// The effect that a draft would have on the views. Nothing was changed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct DryRun {
    /// The position at which the views were compared.
    pub position: u64,
    /// The views of the draft, and then those that it removes.
    pub views: Vec<ViewChange>,
    /// The number of refused events that the draft no longer refuses.
    pub repaired: u64,
    /// The number of events that only the draft refuses.
    pub newly_refused: u64,
    /// The number of events that both refuse.
    pub still_refused: u64,
    /// The first events of each of these kinds, and the one that was asked for, in order.
    pub refused: Vec<RefusedEvent>,
    /// The names in the draft that no event has, the reactions whose open requests lack its columns, and
    /// a change that an application's next build would undo.
    pub warnings: Vec<Mistake>,
    /// The [`removed_parts`]. A [`Comparison`] leaves them to its caller, who has the text in use.
    #[serde(default)]
    pub removed: Vec<String>,
    /// The reactions whose work would change. Only a node knows them.
    #[serde(default)]
    pub reactions: Vec<ReactionChange>,
    /// The tables and columns of the source that would be copied. The rows above lack their values.
    #[serde(default)]
    pub copied: Vec<String>,
}

/// The rows that a draft brings to a reaction.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct ReactionChange {
    /// The reaction's name.
    pub name: String,
    /// The number of those that get work: their time has not come, or a new reaction has `old`.
    pub scheduled: u64,
    /// The number of those that get none, unless an operator asks for it.
    pub skipped: u64,
    /// The number of open jobs whose keys the view no longer has.
    pub lost: u64,
}

/// The effect of a draft on a view.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct ViewChange {
    /// The view's name.
    pub name: String,
    /// The reason why it is built again, if it is.
    pub change: ViewFate,
    /// The views that it reads and that are built again.
    pub reads: Vec<String>,
    /// Its columns with the draft.
    pub columns: Vec<String>,
    /// The columns that it gains.
    pub added_columns: Vec<String>,
    /// The columns that it loses.
    pub removed_columns: Vec<String>,
    /// The number of its rows now.
    pub rows_before: u64,
    /// The number of its rows with the draft.
    pub rows_after: u64,
    /// The number of rows that it gains.
    pub added: u64,
    /// The number of rows that it loses.
    pub removed: u64,
    /// The number of rows that stay, with other cells.
    pub changed: u64,
    /// The number of those cells.
    pub cells: u64,
    /// The number of rows that the draft leaves out, since they cannot be computed.
    pub left_out: u64,
    /// The first rows that differ.
    pub rows: Vec<ChangedRow>,
}

/// The reason why a view is built again.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ViewFate {
    /// It stays as it is.
    #[default]
    Same,
    /// It is new.
    Added,
    /// Its definition differs.
    Edited,
    /// A view that it reads differs, or an upcaster.
    Rebuilt,
    /// The draft lacks it.
    Removed,
}

/// A row that differs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct ChangedRow {
    /// Its key, as in [`ViewPage::keys`](crate::session::ViewPage::keys).
    pub key: String,
    /// True if only the draft has it.
    pub is_added: bool,
    /// True if the draft lacks it.
    pub is_removed: bool,
    /// The first cells that differ.
    pub cells: Vec<ChangedCell>,
}

/// A cell that differs. A text is none for NULL, and if there is no such row or column.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct ChangedCell {
    /// Its column.
    pub column: String,
    /// Its text before, or the beginning of that.
    pub before: Option<String>,
    /// Its text after, or the beginning of that.
    pub after: Option<String>,
}

/// An event that a view refuses now, or with the draft.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct RefusedEvent {
    /// The event's position.
    pub position: u64,
    /// The view.
    pub view: String,
    /// The reason why it is refused now, if it is.
    pub before: Option<String>,
    /// The reason why the draft refuses it, if it does.
    pub after: Option<String>,
    /// The expression of the draft that refuses it, or that has the place of the one that does now.
    pub expression: Option<Mistake>,
    /// The cells that it changes with the draft, if the engine still has the event and takes it.
    pub effect: Option<Vec<ChangedCell>>,
}

/// A version of a node's definitions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Release))]
#[non_exhaustive]
pub struct DefinitionsVersion {
    /// Its number, from 1. The views that the node proposed have 0.
    pub version: u64,
    /// The name of the key or token that sent it, or the flag of the node that read it.
    pub by: Option<String>,
    /// The way it came: `dashboard`, `http`, `file`, `module`, `program`, `start`, `source`, `proposal` or
    /// `unknown`.
    ///
    /// It is `unknown` if an earlier release stored the definitions, or if the server stopped before it recorded the
    /// version.
    pub via: String,
    /// Its time in RFC 3339, if that is known.
    pub time: Option<String>,
    /// The last position of the log at that time.
    pub position: Option<u64>,
    /// The reason that its author gave.
    pub reason: String,
    /// The BLAKE3 hash of its text, as in the audit.
    pub hash: String,
}

/// The latest versions of a node's definitions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct Releases {
    /// The number of the version in use.
    pub in_use: u64,
    /// The versions, the latest first.
    pub versions: Vec<DefinitionsVersion>,
}
