//! Views that anybody may read.
//!
//! `public = true` becomes a derived view without rows, named after its place in the file. So a view opens
//! and closes in the same instant as its definition changes, and released clients meet no unknown field.

use alloc::format;
use alloc::string::String;

use everview_core::{ViewDefinition, quote_name};

use super::tree::{KnownFields, UnplacedError};

/// Returns the name of the view that marks another one as public.
pub fn marker_of(view: &str) -> String {
    format!("views.{view}.public")
}

/// Returns the marker of a view, if its fields make it public.
pub(super) fn read(
    view: &str,
    fields: KnownFields<'_, '_>,
) -> Result<Option<(String, ViewDefinition)>, UnplacedError> {
    match fields.get("public") {
        Some(node) if node.truth()? => {
            if fields.get("group").is_some() {
                let problem =
                    "expected `public` or `group`, found both: a public view shows all its rows";
                return Err(UnplacedError::meaning(marker_of(view), problem));
            }
            let sql = format!("SELECT 1 AS public FROM {} WHERE 1 = 0", quote_name(view));
            Ok(Some((marker_of(view), ViewDefinition::Query(sql))))
        }
        _ => Ok(None),
    }
}
