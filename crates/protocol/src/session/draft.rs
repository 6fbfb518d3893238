//! Drafts of definitions, and of single views.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{ChartPage, Sort, ViewPage};
use crate::release::Mistake;

/// A request about a draft. Only [`DraftRequest::Keep`] changes the views.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DraftRequest {
    /// Replays the open log with a draft. It ends the dry run before it.
    DryRun {
        /// The text of the definitions that the draft is compared with.
        in_use: String,
        /// The text of the draft.
        text: String,
        /// The position of an event that is to be listed if it is refused.
        event: Option<u64>,
    },
    /// Folds an edited view apart from the others. It ends the preview before it.
    Preview {
        /// The view.
        edit: ViewEdit,
        /// The order of its rows.
        sort: Option<Sort>,
    },
    /// Puts an edited view among the others: those of its draft, which is returned, or else those in use.
    Keep(ViewEdit),
    /// Ends the dry run and the preview.
    Cancel,
}

/// One view, as a person wrote it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViewEdit {
    /// Its name.
    pub name: String,
    /// A `SELECT`, or a declaration in TOML.
    pub text: String,
    /// The view whose place it takes; none for a new view.
    pub replaces: Option<String>,
    /// The definitions that it is a part of; none for those in use.
    pub draft: Option<String>,
}

/// An edited view at the playhead.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ViewPreview {
    /// Its first rows.
    pub rows: ViewPage,
    /// Its chart, if it has one.
    pub chart: Option<ChartPage>,
    /// The number of events that it set aside, plus that of the rows that it leaves out.
    pub refused: u64,
    /// A sentence for each name in it that no event has, with the closest one.
    pub misspelt: Vec<String>,
}

/// The reason why an edited view cannot be kept.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ViewProblem {
    /// Another view has this name.
    NameTaken(String),
    /// A mistake, at its place in [`ViewEdit::text`].
    InText(Mistake),
    /// An error that the edit causes in another part of the definitions.
    Elsewhere(String),
}
