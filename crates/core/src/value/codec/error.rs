//! The error of the serde format. It is also how the form of a type is found out.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString as _};
use core::fmt::{self, Display};

use serde::de::{self, Expected, Unexpected};

/// A value that does not fit its type, or that has no JSON.
#[derive(Debug)]
pub struct SerdeError(Box<ErrorDetails>);

#[derive(Debug)]
struct ErrorDetails {
    message: String,
    kind: ErrorKind,
    /// The outermost field around the value.
    field: Option<String>,
    /// The next field within that one.
    inner_field: Option<String>,
    depth: usize,
    options: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ErrorKind {
    InvalidType,
    MissingField(&'static str),
    UnknownField,
    /// The names are those of the variants that there are.
    UnknownVariant(&'static [&'static str]),
    /// The value is a placeholder, for which the type has asked in this way.
    Requested(RequestedKind),
    Other,
}

/// The kind of value that a type requests from a deserializer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RequestedKind {
    Any,
    /// The JSON text itself, as a `Decimal` wants it.
    RawJson,
    Null,
    /// The content of a variant that has none.
    UnitVariant,
    Bool,
    Signed {
        bits: u32,
    },
    Unsigned {
        bits: u32,
    },
    Float,
    Text,
    List,
    Tuple {
        len: usize,
    },
    Map,
    Struct {
        fields: &'static [&'static str],
    },
    Enum {
        variants: &'static [&'static str],
    },
}

impl SerdeError {
    #[cold]
    pub(super) fn new(kind: ErrorKind, message: &dyn Display) -> Self {
        let message = message.to_string();
        Self(Box::new(ErrorDetails {
            message,
            kind,
            field: None,
            inner_field: None,
            depth: 0,
            options: 0,
        }))
    }

    pub(crate) fn other(message: &dyn Display) -> Self {
        Self::new(ErrorKind::Other, message)
    }

    pub(crate) fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// Returns the outermost field around the value.
    pub(crate) fn field(&self) -> Option<&str> {
        self.0.field.as_deref()
    }

    /// Returns the number of lists, objects and variants around the value.
    pub(crate) fn depth(&self) -> usize {
        self.0.depth
    }

    /// Returns the number of `Option`s right around the value.
    pub(crate) fn options(&self) -> usize {
        self.0.options
    }

    /// Returns the message with the outermost field, for which `noun` is the word.
    pub(crate) fn describe(&self, noun: &str) -> String {
        self.field().map_or_else(|| self.to_string(), |field| format!("{noun} `{field}`: {self}"))
    }

    #[cold]
    pub(crate) fn in_field(mut self, name: &str) -> Self {
        self.0.inner_field = self.0.field.replace(name.into());
        self.in_container()
    }

    /// Returns the error as that of the value in its outermost field.
    pub(crate) fn within_field(mut self) -> Self {
        self.0.field = self.0.inner_field.take();
        self
    }

    pub(super) fn in_container(mut self) -> Self {
        self.0.depth += 1;
        self
    }

    pub(super) fn in_option(mut self) -> Self {
        self.0.options += usize::from(self.0.depth == 0);
        self
    }
}

impl Display for SerdeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.message)
    }
}

impl core::error::Error for SerdeError {}

impl serde::ser::Error for SerdeError {
    fn custom<T: Display>(message: T) -> Self {
        Self::other(&message)
    }
}

/// The messages are serde's own.
impl de::Error for SerdeError {
    fn custom<T: Display>(message: T) -> Self {
        Self::other(&message)
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        let found = if found == Unexpected::Unit { Unexpected::Other("null") } else { found };
        Self::new(ErrorKind::InvalidType, &de::value::Error::invalid_type(found, expected))
    }

    fn missing_field(field: &'static str) -> Self {
        Self::new(ErrorKind::MissingField(field), &de::value::Error::missing_field(field))
    }

    fn unknown_field(field: &str, expected: &'static [&'static str]) -> Self {
        Self::new(ErrorKind::UnknownField, &de::value::Error::unknown_field(field, expected))
    }

    fn unknown_variant(variant: &str, expected: &'static [&'static str]) -> Self {
        let message = de::value::Error::unknown_variant(variant, expected);
        Self::new(ErrorKind::UnknownVariant(expected), &message)
    }
}
