//! Notices about the numbers that a decider gets rounded, or not as a `number`.
//!
//! Only the values show this, so a node names a field once it has passed such a value to the rules.

use std::collections::BTreeMap;

use everview_core::Decimal;
use everview_core::json::Json;

use super::exact_numbers::{NumberForm, NumberOptions, is_integer, is_response};

/// Shorter integers are always exact.
const MIN_ROUNDED_DIGITS: usize = 16;

/// Senders choose the types of events and the names of fields, so both are bounded.
const MAX_NOTICES: usize = 30;
const MAX_NAME_BYTES: usize = 100;

/// The notices since the module was loaded.
#[derive(Debug, Default)]
pub(super) struct NumberNotices {
    options: NumberOptions,
    by_place: BTreeMap<String, String>,
    has_changed: bool,
}

impl NumberNotices {
    pub(super) fn new(options: NumberOptions) -> Self {
        Self { options, ..Self::default() }
    }

    /// Returns all notices, if there are new ones since the last call.
    pub(super) fn take_changed(&mut self) -> Option<Vec<String>> {
        std::mem::take(&mut self.has_changed).then(|| self.by_place.values().cloned().collect())
    }

    /// Checks the data of an event or a command. `kind` is one of these two words.
    pub(super) fn check_message(&mut self, kind: &str, message_type: &str, data: &str) {
        let mut digit_runs = data.as_bytes().split(|byte| !byte.is_ascii_digit());
        if !self.options.has_bigints
            && self.by_place.len() < MAX_NOTICES
            && digit_runs.any(|run| MIN_ROUNDED_DIGITS <= run.len())
            && let Ok(data) = Json::parse(data)
            && has_scalar(data, &is_rounded_integer)
        {
            let field = data.members().find(|(_, value)| has_scalar(*value, &is_rounded_integer));
            let field = field.map_or("data".into(), |(name, _)| name);
            let place = format!("the {kind} `{}`", shortened(message_type));
            let text = format!("{place} {}", rounding(shortened(&field)));
            self.add(place, text);
        }
    }

    /// Checks the data of a reaction's command: a row, or a response with its row.
    pub(super) fn check_reaction(&mut self, reaction: &str, data: Json<'_>) {
        let mut problems = Vec::new();
        if is_response(data) {
            for (column, value) in data.get("row").into_iter().flat_map(Json::members) {
                problems.extend(self.in_response(&format!("row.{column}"), value, false));
            }
            problems.extend(data.get("body").and_then(|body| self.in_response("body", body, true)));
        } else if !self.options.has_bigints {
            let rounded = data.members().filter(|(_, it)| has_scalar(*it, &is_rounded_integer));
            problems.extend(rounded.map(|(column, _)| rounding(&column)));
        }
        for problem in problems {
            let text = format!("the reaction `{reaction}` {problem}");
            self.add(text.clone(), text);
        }
    }

    fn in_response(&self, field: &str, value: Json<'_>, is_body: bool) -> Option<String> {
        let has = |form| has_scalar(value, &|text| self.options.form_of(text, is_body) == form);
        if !is_body && has(NumberForm::Text) {
            return Some(format!(
                "gives its decider `{field}` as a string, since it has more digits than a number, \
                 and `+` joins strings: write `round(…, 2)` in the view, or `CAST(… AS TEXT)` to \
                 keep all digits"
            ));
        }
        // An application with `bigints` was written for these types.
        (!self.options.has_bigints && (has(NumberForm::BigInt) || has(NumberForm::Text))).then(
            || {
                format!(
                    "gives its decider a long number in `{field}` as a bigint or a string: let \
                     the decider take both, and confirm that with `bigints: true`"
                )
            },
        )
    }

    fn add(&mut self, place: String, text: String) {
        self.by_place.entry(place).or_insert_with(|| {
            self.has_changed = true;
            text
        });
    }
}

fn rounding(field: &str) -> String {
    format!(
        "has an integer beyond 2^53 in `{field}`, which its decider gets rounded: add \
         `bigints: true` to the application"
    )
}

fn shortened(name: &str) -> &str {
    &name[..name.floor_char_boundary(MAX_NAME_BYTES)]
}

/// Returns true if JavaScript would write an integer back with other digits.
fn is_rounded_integer(json: &str) -> bool {
    is_integer(json) && json.parse().ok().and_then(Decimal::to_exact_f64).is_none()
}

/// Returns true if the JSON of any scalar in a value passes a test. The scanner limits the depth.
fn has_scalar(value: Json<'_>, test: &dyn Fn(&str) -> bool) -> bool {
    if !value.text().starts_with(['{', '[']) {
        return test(value.text());
    }
    value.members().map(|(_, it)| it).chain(value.elements()).any(|part| has_scalar(part, test))
}
