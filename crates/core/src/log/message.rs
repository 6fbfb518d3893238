//! Commands and events as a type name and JSON.

#[cfg(feature = "serde")]
#[doc(hidden)]
pub mod derived;

use alloc::borrow::{Cow, ToOwned as _};
use alloc::string::String;
use core::fmt::Write as _;

use crate::encoding::json::{Json, quote};
#[cfg(feature = "serde")]
use derived::{DatumReader, SerdeError};

/// A command or an event that can be written as a type name with JSON data, and read back.
///
/// ```
/// use everview::values::json::Json;
/// use everview::command::{Fields, Message, MessageError, ObjectWriter};
///
/// #[derive(Debug, PartialEq)]
/// enum Counter {
///     Raised { by: i64 },
/// }
///
/// impl Message for Counter {
///     const TYPES: &'static [&'static str] = &["Raised"];
///
///     fn type_name(&self) -> &'static str {
///         "Raised"
///     }
///
///     fn data(&self) -> String {
///         let Self::Raised { by } = self;
///         ObjectWriter::new().integer("by", *by).finish()
///     }
///
///     fn read(_: &str, data: Json<'_>) -> Result<Self, MessageError> {
///         Ok(Self::Raised { by: Fields::of(data).integer("by")? })
///     }
/// }
///
/// let raised = Counter::Raised { by: 2 };
/// assert_eq!(raised.data(), r#"{"by":2}"#);
/// assert_eq!(Counter::read("Raised", Json::parse(&raised.data()).unwrap()), Ok(raised));
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` is neither a command nor an event",
    label = "it lacks `Message`",
    note = "write `#[derive(Serialize, Deserialize, Message)]` above the type"
)]
pub trait Message: Sized {
    /// Every type name that [`Message::read`] understands, each once.
    const TYPES: &'static [&'static str];

    /// The types of the recorded events that it reads: [`Message::TYPES`], followed by the other names that serde
    /// has for them. Commands have no other names, since permissions and middleware go by the type.
    #[doc(hidden)]
    const RECORDED_TYPES: &'static [&'static str] = Self::TYPES;

    /// Each of these other names, with the type that it stands for.
    #[doc(hidden)]
    const TYPE_ALIASES: &'static [(&'static str, &'static str)] = &[];

    /// Returns the type name of this value: one of [`Message::TYPES`].
    fn type_name(&self) -> &'static str;

    /// Returns the other fields of this value as JSON text.
    fn data(&self) -> String;

    /// Reads a value back.
    ///
    /// # Errors
    ///
    /// Returns an error that names the type or the field that does not fit.
    fn read(type_name: &str, data: Json<'_>) -> Result<Self, MessageError>;

    /// Reads the type with this index by serde, which needs no JSON text. The derive fills this in.
    #[cfg(feature = "serde")]
    #[doc(hidden)]
    fn decode_by_serde(_: usize, _: DatumReader<'_>) -> Option<Result<Self, SerdeError>> {
        None
    }
}

/// A command or an event that cannot be read. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MessageError {
    /// The type name is none of those that are understood.
    #[error("unknown type `{found}`")]
    Type {
        /// The type name.
        found: String,
    },
    /// A field is missing or has another type.
    #[error("field `{field}`: expected {expected}, found {found}")]
    Field {
        /// The field's name.
        field: &'static str,
        /// The expected type.
        expected: &'static str,
        /// The start of the JSON text that was found, or `nothing`.
        found: String,
    },
    /// The data does not fit a type that is read by serde.
    #[error("{problem}")]
    Data {
        /// The field, if it is known, and the message of serde.
        problem: String,
    },
    /// A schema refuses the data.
    #[error("{}{problem}", if field.is_empty() { String::new() } else { ["field `", field, "`: "].concat() })]
    Invalid {
        /// The path of the field, such as `lines.0.quantity`. It is empty for the data as a whole.
        field: String,
        /// The message of the schema.
        problem: String,
    },
}

impl MessageError {
    /// Returns the error for a type name that is not among [`Message::TYPES`].
    pub fn unknown_type(found: &str) -> Self {
        Self::Type { found: found.to_owned() }
    }
}

/// The name of an integer in error messages.
pub(crate) const WHOLE_NUMBER: &str = "a whole number";

/// Reads the fields of a message's data by type.
#[derive(Debug, Clone, Copy)]
pub struct Fields<'a> {
    data: Json<'a>,
}

impl<'a> Fields<'a> {
    /// Reads the fields of `data`, which has none if it is no object.
    pub const fn of(data: Json<'a>) -> Self {
        Self { data }
    }

    /// Returns a text field.
    ///
    /// # Errors
    ///
    /// Returns an error if the field is missing or has another type.
    pub fn text(self, field: &'static str) -> Result<Cow<'a, str>, MessageError> {
        let value = self.data.get(field);
        value.and_then(Json::as_str).ok_or_else(|| wrong_field(field, "a text", value))
    }

    /// Returns an integer field of 64 bits.
    ///
    /// # Errors
    ///
    /// Returns an error if the field is missing or has another type.
    pub fn integer(self, field: &'static str) -> Result<i64, MessageError> {
        let value = self.data.get(field);
        value.and_then(Json::as_i64).ok_or_else(|| wrong_field(field, WHOLE_NUMBER, value))
    }
}

fn wrong_field(
    field: &'static str,
    expected: &'static str,
    value: Option<Json<'_>>,
) -> MessageError {
    const MAX_EXCERPT_CHARS: usize = 60;
    let text = value.map_or("nothing", Json::text);
    MessageError::Field { field, expected, found: text.chars().take(MAX_EXCERPT_CHARS).collect() }
}

/// Writes a JSON object field by field.
///
/// ```
/// use everview::command::ObjectWriter;
///
/// let data = ObjectWriter::new().text("sku", "tea").integer("quantity", 2).finish();
/// assert_eq!(data, r#"{"sku":"tea","quantity":2}"#);
/// ```
#[derive(Debug, Clone)]
pub struct ObjectWriter {
    out: String,
}

impl ObjectWriter {
    /// Begins an object without fields.
    pub fn new() -> Self {
        Self { out: "{".to_owned() }
    }

    /// Adds a text field.
    pub fn text(mut self, field: &str, value: &str) -> Self {
        self.name(field);
        quote(value, &mut self.out);
        self
    }

    /// Adds an integer field.
    pub fn integer(mut self, field: &str, value: i64) -> Self {
        self.name(field);
        // Writing to a String cannot fail.
        let _ = write!(self.out, "{value}");
        self
    }

    /// Returns the JSON text.
    pub fn finish(mut self) -> String {
        self.out.push('}');
        self.out
    }

    fn name(&mut self, field: &str) {
        if self.out.len() > 1 {
            self.out.push(',');
        }
        quote(field, &mut self.out);
        self.out.push(':');
    }
}

impl Default for ObjectWriter {
    fn default() -> Self {
        Self::new()
    }
}
