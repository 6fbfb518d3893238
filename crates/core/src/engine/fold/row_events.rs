//! Tells whoever writes [row events](crate::rows) what the views take.

use alloc::string::String;
use alloc::vec::Vec;

use crate::ProjectError;
use crate::encoding::json::Json;
use crate::engine::{Engine, FoldStrategy};

impl Engine {
    /// Returns the fields of a row that are its key, or none if there is no view of this name that takes rows.
    #[doc(hidden)]
    pub fn key_fields(&self, view: &str) -> Option<Vec<String>> {
        match &self.views.all[self.views.index(view)?].fold {
            FoldStrategy::Declared(declared) => Some(declared.key_fields()),
            FoldStrategy::Batched(projector) if projector.takes_rows() => Some(projector.key()),
            _ => None,
        }
    }

    /// Checks that the columns of a declared view can hold a row, whose key is a JSON list.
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
            _ => Ok(()),
        }
    }
}
