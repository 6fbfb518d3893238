//! Finds out the form of a serde type, without a value of it.
//!
//! A type is given JSON with a placeholder, such as `{"lines":[?]}`. Reading stops at the placeholder, and
//! the error says what the type has asked for there. serde hides the types within `flatten` and within tagged
//! and untagged enums, so these ask for anything.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{Datum, DecodeAttempt, ErrorKind, PLACEHOLDER, RequestedKind, SerdeError};
use crate::encoding::json::{Json, quote};

/// The maximum number of places of a type that are looked at, since a type may contain itself.
const MAX_PLACES: usize = 500;

/// A place within a type, as the JSON text before and after its value.
#[derive(Debug, Clone, Default)]
pub(crate) struct TypePlace {
    before: String,
    after: String,
}

impl TypePlace {
    pub(crate) fn between(&self, before: &str, after: &str) -> Self {
        Self { before: [&self.before, before].concat(), after: [after, &self.after].concat() }
    }

    /// Returns the place of a field, of the content of a variant, or of a value in a map.
    pub(crate) fn member(&self, name: &str) -> Self {
        let mut before = String::from("{");
        quote(name, &mut before);
        self.between(&(before + ":"), "}")
    }

    /// Reads JSON that has a value here and nothing beside it. Returns the error, if there is one.
    pub(crate) fn try_value(
        &self,
        value: &str,
        attempt: &mut DecodeAttempt<'_>,
    ) -> Option<SerdeError> {
        let json = [&self.before, value, &self.after].concat();
        attempt(Datum::from(Json::from_checked(&json)).into()).err()
    }

    /// Returns what the type asks for here, with the error that has the depth and the options.
    pub(crate) fn probe(
        &self,
        attempt: &mut DecodeAttempt<'_>,
    ) -> Option<(RequestedKind, SerdeError)> {
        let error = self.try_value(PLACEHOLDER, attempt)?;
        let ErrorKind::Requested(requested) = error.kind() else { return None };
        Some((requested, error))
    }
}

/// Returns the reason why some values of a type would not come back from JSON, if it has one.
pub(crate) fn unsupported(attempt: &mut DecodeAttempt<'_>) -> Option<String> {
    let mut places = Vec::from([TypePlace::default()]);
    for index in 0..MAX_PLACES {
        let place = places.get(index)?.clone();
        let Some((requested, error)) = place.probe(attempt) else { continue };
        let problem = |problem| Some(format!("{}{problem}", error.describe("field")));
        match requested {
            _ if error.options() > usize::from(requested != RequestedKind::Null) => {
                return problem("`None` and a `Some` of nothing are both null: use an enum");
            }
            RequestedKind::Map if has_compound_keys(&place, attempt) => {
                return problem("the keys of a map must be texts or numbers: use a list of pairs");
            }
            RequestedKind::Map => places.push(place.member("1")),
            RequestedKind::List | RequestedKind::Tuple { .. } => {
                places.push(place.between("[", "]"));
            }
            RequestedKind::Struct { fields: names } | RequestedKind::Enum { variants: names } => {
                places.extend(names.iter().map(|name| place.member(name)));
            }
            _ => {}
        }
    }
    None
}

fn has_compound_keys(map: &TypePlace, attempt: &mut DecodeAttempt<'_>) -> bool {
    use RequestedKind::{List, Map, Struct, Tuple};

    map.between("{", " :null}").probe(attempt).is_some_and(|(key, error)| {
        0 < error.options() || matches!(key, List | Map | Struct { .. } | Tuple { .. })
    })
}
