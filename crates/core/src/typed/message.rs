//! The functions that `#[derive(Message)]` calls.

use alloc::format;
pub use alloc::string::String;
use alloc::string::ToString as _;

use serde::Serialize;
use serde::de::value::{MapAccessDeserializer, MapDeserializer};
use serde::de::{DeserializeOwned, IntoDeserializer};
use serde_json::Error;
use serde_json::de::{Deserializer, StrRead};

use crate::command::{MessageError, WHOLE_NUMBER};
use crate::json::Json;

/// Returns a value as JSON. If it has none, returns the reason, which buses and logs refuse.
pub fn write(value: &impl Serialize) -> String {
    serde_json::to_string(value).unwrap_or_else(|error| format!("<{error}>"))
}

/// Returns the content of an enum's variant as JSON.
pub fn write_variant(value: &impl Serialize) -> String {
    let tagged = write(value);
    let content = Json::parse(&tagged).ok().and_then(|json| json.members().next());
    content.map_or(&*tagged, |(_, content)| content.text()).into()
}

/// Reads a value, or the content of the variant with this index. `needed` has the fields that it
/// cannot do without, and for each whether it is a number.
pub fn read<T: DeserializeOwned>(
    variant: Option<u32>,
    needed: &[(&'static str, bool)],
    data: Json<'_>,
) -> Result<T, MessageError> {
    let mut content = Deserializer::from_str(data.text());
    let read = match variant {
        None => T::deserialize(&mut content),
        // By index, so that it does not matter how serde names the variant.
        Some(index) => {
            let tagged = MapDeserializer::new([(index, VariantContent(&mut content))].into_iter());
            T::deserialize(MapAccessDeserializer::new(tagged))
        }
    };
    read.map_err(|error| {
        // `CommandBus::needs` finds the fields of a form by this error.
        if let Some(&(field, is_number)) = needed.iter().find(|(name, _)| data.get(name).is_none())
        {
            let expected = if is_number { WHOLE_NUMBER } else { "a value" };
            return MessageError::Field { field, expected, found: "nothing".into() };
        }
        let problem = problem(&error);
        let named = field_at(&error, data).map(|field| format!("field `{field}`: {problem}"));
        MessageError::Data { problem: named.unwrap_or(problem) }
    })
}

/// Returns the message of an error without its line and column.
pub(super) fn problem(error: &Error) -> String {
    let text = error.to_string();
    text.rsplit_once(" at line ").map_or(&*text, |(problem, _)| problem).into()
}

/// Returns the field in whose value reading stopped.
fn field_at(error: &Error, data: Json<'_>) -> Option<String> {
    if ["missing field", "unknown field"].iter().any(|named| problem(error).starts_with(named)) {
        return None;
    }
    let lines = data.text().split_inclusive('\n').take(error.line().checked_sub(1)?);
    let place = data.text().as_ptr().addr() + lines.map(str::len).sum::<usize>() + error.column();
    let begun = data.members().take_while(|(_, value)| value.text().as_ptr().addr() <= place);
    begun.last().map(|(name, _)| name.into_owned())
}

struct VariantContent<'a, 'de>(&'a mut Deserializer<StrRead<'de>>);

impl<'a, 'de> IntoDeserializer<'de, Error> for VariantContent<'a, 'de> {
    type Deserializer = &'a mut Deserializer<StrRead<'de>>;

    fn into_deserializer(self) -> Self::Deserializer {
        self.0
    }
}
