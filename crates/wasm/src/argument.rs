//! The arguments of a program. Objects cross as their JSON, in one step. `npm/src/border.ts` has
//! already checked that texts are texts, numbers are numbers and so on.

use everview_core::json::Json;
use everview_core::{Decimal, Value};
use everview_sync::javascript::ArgumentError;
use js_sys::{JSON, Number};
use wasm_bindgen::JsValue;

use crate::error::{Code, with_code};

/// Reads an object from its JSON.
pub(crate) fn read<T>(
    object: &JsValue,
    from_json: impl FnOnce(&str) -> Result<T, ArgumentError>,
) -> Result<T, JsValue> {
    from_json(&json(object)?).map_err(with_code(Code::ArgumentInvalid))
}

/// Converts a count to the nearest integer in range.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a float becomes the nearest integer in range"
)]
pub(crate) fn count(number: f64) -> usize {
    number as usize
}

/// Reads the value of a cell. A number keeps the digits that it is printed with.
pub(crate) fn value(cell: &JsValue) -> Result<Value, JsValue> {
    let is_plain = match cell.as_f64() {
        Some(number) => number.is_finite(),
        None => !cell.is_object() && !cell.is_function() && !cell.is_symbol(),
    };
    let value = if cell.is_bigint() {
        let integer = i128::try_from(cell.clone()).ok().and_then(|it| Decimal::new(it, 0));
        integer.map(|it| it.to_i64().map_or(Value::Decimal(it), Value::Int))
    } else if is_plain {
        Json::parse(&json(cell)?).ok().and_then(Value::from_json)
    } else {
        None
    };
    value.ok_or_else(|| {
        let expected = "null, a boolean, an exact number, a bigint of 128 bits or a string";
        let digits = |_| Number::from(cell.clone()).to_string_with_radix(10).ok();
        let digits = cell.as_f64().and_then(digits).map(String::from);
        let found = digits.or_else(|| cell.js_typeof().as_string()).unwrap_or_default();
        Code::ArgumentInvalid.error(format_args!("expected {expected}, found {found}"))
    })
}

fn json(value: &JsValue) -> Result<String, JsValue> {
    // This fails for a bigint inside an object and for a cycle, and gives no text for undefined.
    let text = JSON::stringify(value).map_err(|error| {
        let message = js_sys::Error::from(error).message();
        Code::ArgumentInvalid.error(String::from(message))
    })?;
    Ok(JsValue::from(text).as_string().unwrap_or_else(|| "null".to_owned()))
}
