//! JSON text within a value that serde reads or writes, with all its digits. It takes `serde_json` as the format.

use alloc::boxed::Box;
use alloc::string::String;
use core::fmt::Display;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};
use serde_json::value::RawValue;

/// Writes a JSON text as the value that it stands for.
///
/// # Errors
///
/// Returns an error if the text is no JSON.
pub fn serialize<S: Serializer>(json: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serde_json::from_str::<&RawValue>(json).map_err(ser::Error::custom)?.serialize(serializer)
}

/// Reads any value as its JSON text.
///
/// # Errors
///
/// Returns the error of the deserializer.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Box::<RawValue>::deserialize(deserializer).map(|raw| raw.get().into())
}

/// Reads a value with a function for its JSON text.
///
/// # Errors
///
/// Returns the error of the deserializer or of the function.
pub fn read<'de, D: Deserializer<'de>, T, E: Display>(
    deserializer: D,
    from_json: impl FnOnce(&str) -> Result<T, E>,
) -> Result<T, D::Error> {
    from_json(&deserialize(deserializer)?).map_err(de::Error::custom)
}
