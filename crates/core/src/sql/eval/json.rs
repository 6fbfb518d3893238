//! Reads parts of JSON texts for `->`, `->>` and `json_extract`, and merges them for `||`.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::argument::text;
use super::error::EvaluateError;
use crate::Value;
use crate::collections::sort;
use crate::encoding::json::{Json, quote};
use crate::sql::ast::function::Function;
use crate::sql::ast::nesting::container_in;

impl Function {
    /// Returns the part of a JSON text at `place`, or NULL if there is none. The place is a name,
    /// an index or a path such as `$.items[0].price`. An index counts from 0 or, if negative, from
    /// the end.
    pub(super) fn of_json(self, json: &Value, place: &Value) -> Result<Value, EvaluateError> {
        let whole = text(json);
        let whole = Json::parse(&whole).map_err(|_| self.misread("JSON", &whole))?;
        let places = match &place.canonical() {
            Value::Text(path) if path.starts_with('$') => places(&path[1..])
                .ok_or_else(|| self.misread("a path such as $.items[0].price", path))?,
            step @ (Value::Int(_) | Value::Text(_)) => vec![step.clone()],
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

/// Returns `a || b` as in `PostgreSQL`, if both are objects or arrays. Two objects give one, in which
/// the members of `b` prevail. Otherwise the result is an array, in which an object is one element.
pub(super) fn merged(a: &Value, b: &Value) -> Option<String> {
    let both = [container_in(a)?, container_in(b)?];
    let is_object = |json: &Json<'_>| json.text().starts_with('{');
    let are_objects = both.iter().all(is_object);
    let mut out = String::from(if are_objects { "{" } else { "[" });
    let mut add = |name: Option<&str>, value: Json<'_>| {
        if out.len() > 1 {
            out.push(',');
        }
        if let Some(name) = name {
            quote(name, &mut out);
            out.push(':');
        }
        value.write_compact(&mut out);
    };
    if are_objects {
        let mut replaced: Vec<String> = both[1].members().map(|(name, _)| name.into()).collect();
        sort::sort(&mut replaced, Ord::cmp);
        let is_kept = |name: &str| replaced.binary_search_by(|it| it.as_str().cmp(name)).is_err();
        let kept = both[0].members().filter(|(name, _)| is_kept(name));
        for (name, value) in kept.chain(both[1].members()) {
            add(Some(&name), value);
        }
    } else {
        for json in both {
            for element in is_object(&json).then_some(json).into_iter().chain(json.elements()) {
                add(None, element);
            }
        }
    }
    out.push(if are_objects { '}' } else { ']' });
    Some(out)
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
