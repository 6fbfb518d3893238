//! Checks JSON once and then reads it in place.
//!
//! No tree is built: [`Json`] borrows the text of one valid value. After the one pass that checks
//! the text, only the values that are read cost anything.

mod list_reader;
mod scan;
mod walk;

use alloc::borrow::Cow;
use alloc::string::String;
use core::fmt::Write as _;

#[doc(hidden)]
pub use list_reader::{ListItem, ListMember, read_list};
pub use scan::{JsonError, JsonProblem};
pub(crate) use scan::{
    JsonScanner, ScannedValue, is_value, plain_ascii, plain_bytes, starts_with, string_len,
    value_len,
};
use walk::JsonWalker;

/// The greatest depth of nested objects and arrays that is read.
pub const MAX_DEPTH: usize = 128;

/// A valid JSON value, which borrows its text.
///
/// ```
/// use everview::values::json::Json;
///
/// let order = Json::parse(r#"{"total": 1299, "tags": ["new"]}"#)?;
/// assert_eq!(order.get("total").and_then(|total| total.as_i64()), Some(1299));
/// assert_eq!(order.get("tags").unwrap().elements().count(), 1);
/// # Ok::<(), everview_core::json::JsonError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Json<'a> {
    text: &'a str,
}

impl<'a> Json<'a> {
    /// The JSON `null`.
    pub const NULL: Self = Self { text: "null" };

    /// Checks a whole text and returns its value.
    ///
    /// # Errors
    ///
    /// Returns an error with the offset if the text is not one JSON value, or if the value is
    /// nested deeper than [`MAX_DEPTH`].
    pub fn parse(text: &'a str) -> Result<Self, JsonError> {
        let mut scanner = JsonScanner::new(text);
        scanner.space();
        let start = scanner.position();
        scanner.value()?;
        let end = scanner.position();
        scanner.end()?;
        Ok(Self { text: &text[start..end] })
    }

    /// Returns the value of a text that was checked before, for example as a part of a record.
    pub(crate) const fn from_checked(text: &'a str) -> Self {
        Self { text }
    }

    /// Returns the value's text, without the space around it.
    pub const fn text(self) -> &'a str {
        self.text
    }

    /// Appends the value's text without the space between its parts, so on one line.
    pub fn write_compact(self, out: &mut String) {
        let mut start = 0;
        let mut is_in_string = false;
        let mut is_escaped = false;
        for (at, byte) in self.text.bytes().enumerate() {
            is_in_string ^= byte == b'"' && !is_escaped;
            is_escaped = byte == b'\\' && !is_escaped;
            if byte <= b' ' && !is_in_string {
                out.push_str(&self.text[start..at]);
                start = at + 1;
            }
        }
        out.push_str(&self.text[start..]);
    }

    /// Returns the value's text with each escape replaced by its character. It is for people to read, and
    /// may not be valid JSON.
    ///
    /// ```
    /// use everview::values::json::Json;
    ///
    /// assert_eq!(Json::parse(r#"["Z\u00fcrich"]"#)?.unescaped(), r#"["Zürich"]"#);
    /// # Ok::<(), everview_core::json::JsonError>(())
    /// ```
    pub fn unescaped(self) -> Cow<'a, str> {
        if self.text.contains('\\') { Cow::Owned(unescape(self.text)) } else { self.text.into() }
    }

    /// Returns true if the value is `null`.
    pub fn is_null(self) -> bool {
        self.text == "null"
    }

    /// Returns the value if it is a boolean.
    pub fn as_bool(self) -> Option<bool> {
        match self.text {
            "true" => Some(true),
            "false" => Some(false),
            _ => None,
        }
    }

    /// Returns the value if it is a 64-bit integer, written without a fraction or an exponent.
    pub fn as_i64(self) -> Option<i64> {
        self.text.parse().ok()
    }

    /// Returns the value if it is a string, without quotes and with its escapes replaced.
    pub fn as_str(self) -> Option<Cow<'a, str>> {
        if self.text.as_bytes().first() != Some(&b'"') {
            return None;
        }
        let inner = self.text.get(1..self.text.len() - 1)?;
        // In a checked string, only a backslash begins an escape.
        let is_escaped = scan::plain_bytes(inner.as_bytes()) < inner.len();
        Some(if is_escaped { Cow::Owned(unescape(inner)) } else { Cow::Borrowed(inner) })
    }

    /// Returns the value of a field, if this is an object that has it. Of several fields with the
    /// same name, the last one counts.
    pub fn get(self, field: &str) -> Option<Self> {
        self.members().filter(|(name, _)| name == field).map(|(_, value)| value).last()
    }

    /// Returns the value that a path of fields leads to.
    pub(crate) fn at(self, path: &[alloc::string::String]) -> Option<Self> {
        path.iter().try_fold(self, |json, name| json.get(name))
    }

    /// Returns the fields of an object in their order, or none for any other value.
    pub fn members(self) -> Members<'a> {
        Members { walker: JsonWalker::inside(self.text, b'{') }
    }

    /// Returns true if two values differ only in space, in the order of fields and in how strings
    /// are escaped.
    pub(crate) fn is_same(self, other: Self) -> bool {
        if self.text == other.text {
            return true;
        }
        let first = |json: Self| json.text.as_bytes().first().copied();
        match (first(self), first(other)) {
            (Some(b'{'), Some(b'{')) => {
                let count = self.members().count();
                // An object with so many fields comes from a program, which writes them in the same
                // order each time. Comparing all orders would take too long.
                count <= 100
                    && other.members().count() == count
                    && self.members().all(|(name, value)| {
                        other.get(&name).is_some_and(|other| value.is_same(other))
                    })
            }
            (Some(b'['), Some(b'[')) => {
                self.elements().count() == other.elements().count()
                    && self.elements().zip(other.elements()).all(|(a, b)| a.is_same(b))
            }
            (Some(b'"'), Some(b'"')) => self.as_str() == other.as_str(),
            _ => false,
        }
    }

    /// Returns the elements of an array, or none for any other value.
    pub fn elements(self) -> Elements<'a> {
        Elements { walker: JsonWalker::inside(self.text, b'[') }
    }
}

/// An iterator over the fields of an object, with their names unescaped.
#[derive(Debug, Clone)]
pub struct Members<'a> {
    walker: JsonWalker<'a>,
}

impl<'a> Iterator for Members<'a> {
    type Item = (Cow<'a, str>, Json<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        let (name, value) = self.next_as_written()?;
        Some((name.as_str()?, value))
    }
}

impl<'a> Members<'a> {
    /// Returns the next field: its name with quotes and escapes, and its value.
    ///
    /// ```
    /// use everview::values::json::Json;
    ///
    /// let mut members = Json::parse(r#"{"tot\u0061l": 1299}"#)?.members();
    /// let (name, _) = members.next_as_written().unwrap();
    /// assert_eq!(name.text(), r#""tot\u0061l""#);
    /// # Ok::<(), everview_core::json::JsonError>(())
    /// ```
    pub fn next_as_written(&mut self) -> Option<(Json<'a>, Json<'a>)> {
        let name = Json { text: self.walker.next_value()? };
        Some((name, Json { text: self.walker.next_value()? }))
    }
}

/// An iterator over the elements of an array.
#[derive(Debug, Clone)]
pub struct Elements<'a> {
    walker: JsonWalker<'a>,
}

impl<'a> Iterator for Elements<'a> {
    type Item = Json<'a>;

    fn next(&mut self) -> Option<Self::Item> {
        Some(Json { text: self.walker.next_value()? })
    }
}

/// Returns true if a text may hold JSON, also in base64, judged by its first byte. Only such texts
/// are unpacked.
#[inline]
pub(crate) fn may_hold_json(text: &[u8]) -> bool {
    // In base64, a text with `{` at its start begins with `e`, and one with `[` begins with `W`.
    matches!(text.first(), Some(b'{' | b'[' | b'e' | b'W' | b'\\' | b' '))
}

/// Appends `text` to `out` as a JSON string, with quotes and escapes.
///
/// ```
/// let mut out = String::new();
/// everview::values::json::quote("a \"b\"\n", &mut out);
/// assert_eq!(out, r#""a \"b\"\n""#);
/// ```
pub fn quote(text: &str, out: &mut String) {
    let (plain, rest) = text.split_at(plain_ascii(text.as_bytes()));
    out.push('"');
    out.push_str(plain);
    for c in rest.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            c if c < ' ' => {
                // Writing to a String cannot fail.
                let _ = write!(out, "\\u{:04x}", u32::from(c));
            }
            c => out.push(c),
        }
    }
    out.push('"');
}

/// Replaces the escapes in a checked string, which is given without its quotes.
pub(crate) fn unescape(inner: &str) -> String {
    let mut out = String::with_capacity(inner.len());
    let mut rest = inner;
    while let Some(at) = rest.find('\\') {
        out.push_str(&rest[..at]);
        let escape = rest.as_bytes()[at + 1];
        rest = &rest[at + 2..];
        match escape {
            b'n' => out.push('\n'),
            b't' => out.push('\t'),
            b'r' => out.push('\r'),
            b'b' => out.push('\u{8}'),
            b'f' => out.push('\u{c}'),
            b'u' => {
                let mut code = hex4(rest);
                rest = &rest[4..];
                if (0xd800..0xdc00).contains(&code) {
                    code = 0x1_0000 + ((code - 0xd800) << 10) + (hex4(&rest[2..]) - 0xdc00);
                    rest = &rest[6..];
                }
                out.push(char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER));
            }
            other => out.push(char::from(other)),
        }
    }
    out.push_str(rest);
    out
}

fn hex4(text: &str) -> u32 {
    u32::from_str_radix(&text[..4], 16).unwrap_or(0xfffd)
}

#[cfg(test)]
mod tests;
