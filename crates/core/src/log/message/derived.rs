//! Reads and writes commands and events. `#[derive(Message)]` calls the public functions.

use alloc::format;
pub use alloc::string::String;
use alloc::vec::Vec;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Message, MessageError, WHOLE_NUMBER};
use crate::encoding::json::Json;
use crate::value::codec::row_reader::with_members;
use crate::value::codec::{self, Datum, DecodeAttempt, NamedDatum, probe, row_reader};
pub use crate::value::codec::{DatumReader, SerdeError};

/// Where serde puts the name of a variant. A message has it as its type instead, and not in its data.
#[derive(Debug, Clone, Copy)]
pub enum Tagging {
    /// Nowhere: this is a struct, or an untagged variant.
    None,
    External,
    Internal {
        tag: &'static str,
    },
    Adjacent {
        tag: &'static str,
        content: &'static str,
    },
}

/// Returns a value as JSON. If it has none, returns the reason, which buses and logs refuse.
pub fn write(value: &impl Serialize) -> String {
    codec::to_json(value).unwrap_or_else(|error| format!("<{error}>"))
}

impl Tagging {
    /// Returns the data of a message from its JSON.
    pub fn remove_tag(self, tagged: String) -> String {
        let Ok(json) = Json::parse(&tagged) else { return tagged };
        let data = match self {
            Self::None => return tagged,
            Self::External => json.members().next().map(|(_, content)| content),
            Self::Adjacent { content, .. } => json.get(content),
            Self::Internal { tag } => {
                let mut data = String::new();
                with_members(json, |mut fields| {
                    fields.retain(|(name, _)| *name != tag);
                    Datum::Fields(&fields).write_json(&mut data);
                });
                return data;
            }
        };
        data.unwrap_or(json).text().into()
    }

    /// Reads a struct, or the variant with this index, from the data of a message.
    #[inline]
    pub fn decode<T: DeserializeOwned>(
        self,
        variant: u32,
        data: DatumReader<'_>,
    ) -> Result<T, SerdeError> {
        let tag_value = Datum::Variant(variant, &Datum::Null);
        match self {
            Self::None => T::deserialize(data),
            Self::External => T::deserialize(data.of(Datum::Variant(variant, &data.datum))),
            Self::Adjacent { tag, content } => {
                T::deserialize(data.of(Datum::Fields(&[(tag, tag_value), (content, data.datum)])))
            }
            Self::Internal { tag } => {
                let decode = |mut fields: Vec<NamedDatum<'_>>| {
                    fields.retain(|(name, _)| *name != tag);
                    fields.push((tag, tag_value));
                    T::deserialize(data.of(Datum::Fields(&fields)))
                };
                match data.datum {
                    Datum::Fields(fields) => decode(fields.into()),
                    Datum::Json(json) if json.text().starts_with('{') => with_members(json, decode),
                    _ => Err(SerdeError::other(&"expected an object as the data")),
                }
            }
        }
    }
}

/// Returns an untagged variant if serde has chosen the one that the type of the message names.
pub fn check_variant<M: Message>(message: M, expected: &str) -> Result<M, SerdeError> {
    match message.type_name() {
        found if found == expected => Ok(message),
        found => Err(SerdeError::other(&format_args!(
            "expected the variant `{expected}`, but its data also fits `{found}`: remove `untagged`"
        ))),
    }
}

/// Reads a derived message whose type has this index. `needed` has the fields that it cannot do without,
/// and for each whether it is a number.
pub fn read_derived<M: Message>(
    type_index: usize,
    needed: &[(&'static str, bool)],
    data: Json<'_>,
) -> Result<M, MessageError> {
    let decode = |reader: DatumReader<'_>| decode_message(type_index, reader);
    codec::decoding(decode, |attempt| codec::read(data.into(), attempt))
        .map_err(|error| message_error(&error, needed, data))
}

/// Reads the data of a command or an event as any type.
pub(crate) fn read_any<T: DeserializeOwned>(data: Json<'_>) -> Result<T, MessageError> {
    codec::decoding(codec::decode, |attempt| codec::read(data.into(), attempt))
        .map_err(|error| message_error(&error, &[], data))
}

/// Returns an error if the data of a command has a field that its type would drop. The type has read it before.
pub(crate) fn check_declared(
    data: Json<'_>,
    attempt: &mut DecodeAttempt<'_>,
) -> Result<(), MessageError> {
    let strictly = &mut |mut reader: DatumReader<'_>| {
        reader.is_strict = true;
        attempt(reader)
    };
    codec::read(data.into(), strictly).map_err(|error| message_error(&error, &[], data))
}

/// Reads the command of a reaction, whose data is a row or has one. Returns none if it is none of this type.
pub(crate) fn read_row<T>(
    data: Json<'_>,
    decode: impl Fn(DatumReader<'_>) -> Result<T, SerdeError>,
) -> Option<T> {
    let read = |attempt: &mut DecodeAttempt<'_>| row_reader::read_reaction_data(data, attempt);
    data.text().starts_with('{').then(|| codec::decoding(decode, read).ok())?
}

/// Reads a message by serde. That fails for one whose `Message` is written by hand.
#[inline]
pub(crate) fn decode_message<M: Message>(
    type_index: usize,
    reader: DatumReader<'_>,
) -> Result<M, SerdeError> {
    M::decode_by_serde(type_index, reader).unwrap_or_else(|| Err(SerdeError::other(&"")))
}

/// Reads a message and drops it. Returns none unless serde reads that type.
pub(crate) fn try_data<M: Message>(
    type_name: &str,
    data: DatumReader<'_>,
) -> Option<Result<(), SerdeError>> {
    let type_index = M::TYPES.iter().position(|known| *known == type_name)?;
    Some(M::decode_by_serde(type_index, data)?.map(drop))
}

/// Returns a sentence for each type of a message that JSON cannot hold.
pub(crate) fn unsupported_types<M: Message>() -> impl Iterator<Item = String> {
    M::TYPES.iter().enumerate().filter_map(|(index, name)| {
        let problem =
            probe::unsupported(&mut |reader| decode_message::<M>(index, reader).map(drop))?;
        Some(format!("`{name}`: {problem}"))
    })
}

fn message_error(
    error: &SerdeError,
    needed: &[(&'static str, bool)],
    data: Json<'_>,
) -> MessageError {
    // `CommandBus::needs` finds the fields of a form by this error.
    if let Some(&(field, is_number)) = needed.iter().find(|(name, _)| data.get(name).is_none()) {
        let expected = if is_number { WHOLE_NUMBER } else { "a value" };
        return MessageError::Field { field, expected, found: "nothing".into() };
    }
    MessageError::Data { problem: error.describe("field") }
}
