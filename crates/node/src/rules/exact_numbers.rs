//! Writes the data of `on_response` and `on_failure` so that JavaScript rounds none of its numbers.
//!
//! Those that no float can hold become strings, and the member `~bigints` tells the host which of them
//! are integers. A reviver of `JSON.parse` would use up the time of the rules on a long response.

use everview_core::is_safe_integer;
use everview_core::json::Json;
use serde::Deserialize;

use crate::platform::quoting::quoted;

/// A number with more digits is not taken for the spelling of a float.
const MAX_FLOAT_DIGITS: usize = 100;

/// The facts about a module that decide how its deciders get numbers.
#[derive(Debug, Clone, Copy, Default, Deserialize)]
pub(super) struct NumberOptions {
    /// True if the application has `bigints`, so that the host itself reads integers exactly.
    pub(super) has_bigints: bool,
    /// True if the second release built it, whose deciders got every decimal as a number.
    rounds_decimals: bool,
}

/// The form in which a decider gets a scalar of a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NumberForm {
    Unchanged,
    BigInt,
    Text,
}

impl NumberOptions {
    pub(super) fn form_of(self, json: &str, is_in_body: bool) -> NumberForm {
        if is_integer(json) {
            let is_safe = json.parse().is_ok_and(is_safe_integer);
            return if is_safe { NumberForm::Unchanged } else { NumberForm::BigInt };
        }
        // A service may have printed a float with spare digits. In a row, every digit counts.
        let is_long = is_number(json) && !is_float(json, is_in_body);
        if is_long && !self.rounds_decimals { NumberForm::Text } else { NumberForm::Unchanged }
    }
}

fn is_number(json: &str) -> bool {
    json.starts_with(|it: char| it == '-' || it.is_ascii_digit())
}

pub(super) fn is_integer(json: &str) -> bool {
    is_number(json) && !json.contains(['.', 'e', 'E'])
}

/// Returns true for the data of `on_response` and `on_failure`.
pub(super) fn is_response(data: Json<'_>) -> bool {
    data.members().map(|(name, _)| name).take(3).eq(["row", "status", "body"])
}

/// Appends the data of a reaction's command.
pub(super) fn write_data(data: Json<'_>, options: NumberOptions, out: &mut String) {
    if !is_response(data) {
        return out.push_str(data.text());
    }
    if let Some(places) = write_parts(data, options, out, &|name| name == "body") {
        out.pop();
        out.extend([",\"~bigints\":", &places, "}"]);
    }
}

/// Appends an object or a list. Returns the places of its large integers, if it has any.
fn write_parts(
    value: Json<'_>,
    options: NumberOptions,
    out: &mut String,
    is_in_body: &dyn Fn(&str) -> bool,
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
        let inner = write_value(part, options, out, is_in_body(&name));
        places.extend(inner.map(|inner| format!("{}:{inner}", quoted(&name))));
    }
    out.push(if is_list { ']' } else { '}' });
    (!places.is_empty()).then(|| format!("{{{}}}", places.join(",")))
}

fn write_value(
    value: Json<'_>,
    options: NumberOptions,
    out: &mut String,
    is_in_body: bool,
) -> Option<String> {
    let text = value.text();
    if text.starts_with(['{', '[']) {
        return write_parts(value, options, out, &|_| is_in_body);
    }
    let form = options.form_of(text, is_in_body);
    let quote = if form == NumberForm::Unchanged { "" } else { "\"" };
    out.extend([quote, text, quote]);
    (form == NumberForm::BigInt).then(|| "true".into())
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
        let shortest = digits(&format!("{float:e}"));
        // Of two equally near spellings, Rust and JavaScript may print different ones.
        let has_allowed_length = allows_spare_digits || shortest.len() == own.len();
        shortest == own || has_allowed_length && digits(&format!("{float:.precision$e}")) == own
    })
}
