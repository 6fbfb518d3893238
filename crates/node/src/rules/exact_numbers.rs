//! Writes the data of `on_response` and `on_failure` so that JavaScript rounds none of its numbers.
//!
//! Those that no float can hold become strings, and the member `~bigints` tells the host which of them
//! are integers. A reviver of `JSON.parse` would use up the time of the rules on a long response.

use everview_core::json::Json;

use crate::platform::quoting::quoted;

const MAX_SAFE_INTEGER: u64 = (1 << 53) - 1;

/// A number with more digits is not taken for the spelling of a float.
const MAX_FLOAT_DIGITS: usize = 100;

/// Appends the data of a reaction's command.
pub(super) fn write_data(data: Json<'_>, out: &mut String) {
    if !data.members().map(|(name, _)| name).take(3).eq(["row", "status", "body"]) {
        return out.push_str(data.text());
    }
    // A service may have printed a float with spare digits. In a row, every digit counts.
    if let Some(places) = write_parts(data, out, &|name| name == "body") {
        out.pop();
        out.extend([",\"~bigints\":", &places, "}"]);
    }
}

/// Appends an object or a list. Returns the places of its large integers, if it has any.
fn write_parts(
    value: Json<'_>,
    out: &mut String,
    allows_spare_digits: &dyn Fn(&str) -> bool,
) -> Option<String> {
    let is_list = value.text().starts_with('[');
    let elements = value.elements().enumerate().map(|(index, it)| (index.to_string().into(), it));
    let mut places = Vec::new();
    out.push(if is_list { '[' } else { '{' });
    for (index, (name, part)) in value.members().chain(elements).enumerate() {
        out.push_str(if index == 0 { "" } else { "," });
        if !is_list {
            out.extend([&quoted(&name), ":"]);
        }
        let inner = write_value(part, out, allows_spare_digits(&name));
        places.extend(inner.map(|inner| format!("{}:{inner}", quoted(&name))));
    }
    out.push(if is_list { ']' } else { '}' });
    (!places.is_empty()).then(|| format!("{{{}}}", places.join(",")))
}

fn write_value(value: Json<'_>, out: &mut String, allows_spare_digits: bool) -> Option<String> {
    let text = value.text();
    if text.starts_with(['{', '[']) {
        return write_parts(value, out, &|_| allows_spare_digits);
    }
    let is_number = text.starts_with(|it: char| it == '-' || it.is_ascii_digit());
    let is_integer = is_number && !text.contains(['.', 'e', 'E']);
    let is_rounded = if is_integer {
        !text.parse().is_ok_and(|it: i64| it.unsigned_abs() <= MAX_SAFE_INTEGER)
    } else {
        is_number && !is_float(text, allows_spare_digits)
    };
    let quote = if is_rounded { "\"" } else { "" };
    out.extend([quote, text, quote]);
    (is_rounded && is_integer).then(|| "true".into())
}

/// Returns true if a number spells a float. `0.10000000000000001` does so with spare digits.
fn is_float(number: &str, allows_spare_digits: bool) -> bool {
    let digits = |number: &str| {
        let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
        mantissa.replace(['-', '.'], "").trim_matches('0').to_owned()
    };
    let own = digits(number);
    let precision = own.len().clamp(1, MAX_FLOAT_DIGITS) - 1;
    number.parse().is_ok_and(|float: f64| {
        digits(&format!("{float:e}")) == own
            || allows_spare_digits && digits(&format!("{float:.precision$e}")) == own
    })
}
