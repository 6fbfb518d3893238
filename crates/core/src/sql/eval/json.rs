//! Reads parts of JSON texts for `->`, `->>` and `json_extract`.

use alloc::vec;
use alloc::vec::Vec;

use super::argument::text;
use super::error::EvaluateError;
use crate::Value;
use crate::encoding::json::Json;
use crate::sql::ast::function::Function;

impl Function {
    /// Returns the part of a JSON text at `place`, or NULL if there is none. The place is a name,
    /// an index or a path such as `$.items[0].price`. An index counts from 0 or, if negative, from
    /// the end.
    pub(super) fn of_json(self, json: &Value, place: &Value) -> Result<Value, EvaluateError> {
        let whole = text(json);
        let whole = Json::parse(&whole).map_err(|_| self.misread("JSON", &whole))?;
        let places = match place {
            Value::Text(path) if path.starts_with('$') => places(&path[1..])
                .ok_or_else(|| self.misread("a path such as $.items[0].price", path))?,
            Value::Int(_) | Value::Text(_) => vec![place.clone()],
            _ => return Err(self.wrong("a name, a number or a path", place)),
        };
        let Some(found) = places.iter().try_fold(whole, child) else { return Ok(Value::Null) };
        if self == Self::Part {
            return Ok(Value::text(found.text()));
        }
        Value::from_json(found).ok_or_else(|| EvaluateError::Number {
            path: text(place).into(),
            text: found.text().chars().take(60).collect(),
        })
    }
}

/// Returns the member or element at one step of a path.
fn child<'a>(json: Json<'a>, place: &Value) -> Option<Json<'a>> {
    let index = match place {
        Value::Text(name) => return json.get(name),
        Value::Int(index) if *index < 0 => {
            index.checked_add(i64::try_from(json.elements().count()).ok()?)?
        }
        Value::Int(index) => *index,
        _ => return None,
    };
    json.elements().nth(usize::try_from(index).ok()?)
}

/// Returns the names and indexes of a path without its `$`, or `None` if it is not a path.
fn places(path: &str) -> Option<Vec<Value>> {
    let mut rest = path;
    let mut places = Vec::new();
    while !rest.is_empty() {
        if let Some(index) = rest.strip_prefix('[') {
            let (index, after) = index.split_once(']')?;
            let index = match index.strip_prefix("#-") {
                Some(index) => index.parse::<i64>().ok()?.checked_neg()?,
                None => index.parse().ok()?,
            };
            places.push(Value::Int(index));
            rest = after;
            continue;
        }
        let name = rest.strip_prefix('.')?;
        let (name, after) = match name.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"')?,
            None => name.split_at(name.find(['.', '[']).unwrap_or(name.len())),
        };
        places.push(Value::text(name));
        rest = after;
    }
    Some(places)
}
