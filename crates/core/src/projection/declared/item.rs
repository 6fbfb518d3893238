//! The elements of the array in `each`, for which an event is folded one by one.

use crate::encoding::json::{Elements, Json};
use crate::projection::field;
use crate::sql::{EvaluateError, PathStep, QualifiedName};
use crate::value::cell::{Cell, Dictionary};

/// The element that is being folded.
#[derive(Debug, Clone, Copy)]
pub(super) struct ArrayItem<'a> {
    /// Its index in the array.
    pub(super) index: usize,
    pub(super) element: Json<'a>,
    /// The paths into it, by number. Their first step is `item`.
    pub(super) paths: &'a [QualifiedName],
}

impl ArrayItem<'_> {
    /// Returns the value at a path, or NULL if there is none.
    pub(super) fn value(
        &self,
        path: usize,
        dictionary: &mut Dictionary,
    ) -> Result<Cell, EvaluateError> {
        let name = &self.paths[path];
        let mut json = self.element;
        for step in &name.steps[1..] {
            let found = match step {
                PathStep::Field(field) => json.get(field),
                PathStep::Element(index) => json.elements().nth(*index),
            };
            let Some(found) = found else { return Ok(Cell::NULL) };
            json = found;
        }
        field::cell(json, name, dictionary)
    }
}

/// Returns the elements of an array, or none if the event has no array.
pub(super) fn elements(json: Option<Json<'_>>) -> Result<Option<Elements<'_>>, EvaluateError> {
    let Some(json) = json.filter(|json| !json.is_null()) else { return Ok(None) };
    let found = match json.text().as_bytes().first() {
        Some(b'[') => return Ok(Some(json.elements())),
        Some(b'{') => "an object",
        Some(b'"') => "a text",
        Some(b't' | b'f') => "a boolean",
        _ => "a number",
    };
    Err(EvaluateError::Type { operation: "each", expected: "an array", found })
}
