//! The rows of each view that the reader of a paced query may see.

use everview_core::{Engine, Selection};
use everview_sync::definitions::public;

use crate::reads::{RowsError, narrow};
use crate::slices::{Slice, matches};

#[derive(Clone)]
pub(crate) enum ReadPermissions {
    /// All rows of public views.
    Public,
    /// Also all rows of the views that match some patterns, and the rows of a user's groups.
    Limited {
        views: Vec<String>,
        slice: Option<Slice>,
    },
    Everything,
}

impl ReadPermissions {
    /// Returns a selection of only the rows that may be read.
    pub(super) fn narrow(
        &self,
        engine: &Engine,
        selection: Selection,
    ) -> Result<Selection, RowsError> {
        let name = selection.view();
        match self {
            Self::Everything => Ok(selection),
            // The engine would take `changes(view)` for a name, and read the past.
            _ if engine.view(name).is_none() => Err(RowsError::Closed),
            Self::Limited { views, .. } if matches(views, name) => Ok(selection.without_sources()),
            // A deletion must not wait for the repair of a view, as other changes of a public row do.
            _ if engine.view(&public::marker_of(name)).is_some() => {
                let leaving = engine.leaving_rows(name);
                Ok(selection.without_sources().excluding(leaving))
            }
            Self::Limited { slice: Some(slice), .. } => {
                narrow(engine, &selection, Some(&slice.groups()))
            }
            _ => Err(RowsError::Closed),
        }
    }

    pub(super) const fn is_limited(&self) -> bool {
        !matches!(self, Self::Everything)
    }
}
