//! Columns that are lists. They hold the text of a JSON array.

use alloc::string::String;

use crate::Value;
use crate::encoding::json::Json;
use crate::sql::EvaluateError;
use crate::value::cell::{Cell, Dictionary};

/// Appends an element to a list, and removes as many from its start as exceed the limit. NULL is
/// the empty list. Appending NULL changes nothing.
pub(super) fn append(
    list: Cell,
    value: Cell,
    is_json: bool,
    limit: usize,
    dictionary: &mut Dictionary,
) -> Result<Cell, EvaluateError> {
    if value.is_null() {
        return Ok(list);
    }
    let mut out = String::from("[");
    let count = match (dictionary.value(list), dictionary.list_len(list)) {
        (Value::Null, _) => 0,
        // An earlier `append` wrote it, so only the elements that leave have to be read.
        (Value::Text(text), Some(count)) => {
            let left = Json::from_checked(&text).elements().take((count + 1).saturating_sub(limit));
            let start = 1 + left.map(|element| element.text().len() + 1).sum::<usize>();
            out.push_str(text.get(start..text.len() - 1).unwrap_or_default());
            count
        }
        (other, _) => {
            let Some(array) = array(&other) else {
                let found = other.kind();
                return Err(EvaluateError::Type { operation: "append", expected: "a list", found });
            };
            let count = array.elements().count();
            for element in array.elements().skip((count + 1).saturating_sub(limit)) {
                separate(&mut out);
                out.push_str(element.text());
            }
            count
        }
    };
    let kept = out.len() - 1;
    separate(&mut out);
    dictionary.value(value).write_json(is_json, &mut out);
    out.push(']');
    Ok(dictionary.list(&out, limit.min(count + 1), list, kept))
}

/// Returns the JSON array in a value, if it is one.
fn array(list: &Value) -> Option<Json<'_>> {
    let Value::Text(text) = list else { return None };
    Json::parse(text).ok().filter(|json| json.text().starts_with('['))
}

/// Writes a comma, unless the array has no element yet.
fn separate(out: &mut String) {
    if out.len() > 1 {
        out.push(',');
    }
}
