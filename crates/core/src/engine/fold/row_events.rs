//! Tells whoever writes [row events](crate::rows) what the views take.

use alloc::string::String;
use alloc::vec::Vec;

use crate::encoding::json::Json;
use crate::engine::{Engine, FoldStrategy};
use crate::{ProjectError, ViewDefinition};

impl Engine {
    /// Returns the fields of a row that are its key, or none if there is no view of this name that takes rows.
    #[doc(hidden)]
    pub fn key_fields(&self, view: &str) -> Option<Vec<String>> {
        match &self.views.all[self.views.index(view)?].fold {
            FoldStrategy::Declared(declared) => Some(declared.key_fields()),
            FoldStrategy::Batched(projector) if projector.takes_rows() => Some(projector.key()),
            FoldStrategy::Projector(projector) if projector.takes_rows() => {
                Some(projector.columns().into_iter().take(projector.key_columns()).collect())
            }
            _ => None,
        }
    }

    /// Returns true for a view that reads no events, and so can only have a backend's rows.
    #[doc(hidden)]
    pub fn has_only_rows(&self, view: &str) -> bool {
        match self.views.index(view).map(|index| &self.views.all[index].fold) {
            Some(FoldStrategy::Projector(projector)) => projector.event_types().is_empty(),
            _ => {
                matches!(self.definitions().view(view), Some(ViewDefinition::Table(it)) if it.on.is_empty())
            }
        }
    }

    /// Checks that the columns of a view can hold a row, whose key is a JSON list.
    ///
    /// # Errors
    ///
    /// Returns the error for which the view would quarantine it.
    #[doc(hidden)]
    pub fn check_row(
        &mut self,
        view: &str,
        key: Json<'_>,
        row: Json<'_>,
    ) -> Result<(), ProjectError> {
        let views = &mut self.views;
        match views.index(view).map(|index| &views.all[index].fold) {
            Some(FoldStrategy::Declared(declared)) => {
                declared.check_row(key, row, &mut views.dictionary)
            }
            Some(FoldStrategy::Projector(projector)) => projector.check_row(row),
            _ => Ok(()),
        }
    }
}
