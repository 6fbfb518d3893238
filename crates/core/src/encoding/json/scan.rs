//! A scanner that checks JSON text in one pass and finds where its values begin and end.

use alloc::borrow::Cow;

use super::{Json, MAX_DEPTH};
use crate::encoding::simd::{self, LANES};

/// A text that is not valid JSON. Nothing was read from it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{problem} at byte {offset}")]
pub struct JsonError {
    /// The offset in the text, in bytes.
    pub offset: usize,
    /// The problem there.
    pub problem: JsonProblem,
}

/// The problem with a JSON text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum JsonProblem {
    /// The text ends too early.
    #[error("expected {expected}, found the end")]
    End {
        /// The expected text.
        expected: &'static str,
    },
    /// The grammar does not allow this character.
    #[error("expected {expected}, found `{}`", char::from(*found).escape_default())]
    Unexpected {
        /// The expected text.
        expected: &'static str,
        /// The first byte of the character.
        found: u8,
    },
    /// Nested deeper than [`MAX_DEPTH`].
    #[error("nested deeper than {MAX_DEPTH}")]
    TooDeep,
    /// Half of a surrogate pair, which is no character.
    #[error("a lone surrogate, which is no character")]
    LoneSurrogate,
}

/// A value that was just scanned.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ScannedValue<'a> {
    pub(crate) json: Json<'a>,
    /// True if it is a string without escapes.
    plain: bool,
}

impl<'a> ScannedValue<'a> {
    pub(crate) fn as_str(self) -> Option<Cow<'a, str>> {
        if self.plain {
            let text = self.json.text();
            return Some(Cow::Borrowed(&text[1..text.len() - 1]));
        }
        self.json.as_str()
    }
}

impl<'a> From<Json<'a>> for ScannedValue<'a> {
    fn from(json: Json<'a>) -> Self {
        Self { json, plain: false }
    }
}

/// Reads the values of a text one after the other.
#[derive(Debug, Clone)]
pub(crate) struct JsonScanner<'a> {
    bytes: &'a [u8],
    /// The same bytes as a text, from which values are cut. It is empty if they are only measured.
    text: &'a str,
    at: usize,
    /// True if a value was already read in the current object or array.
    begun: bool,
}

impl<'a> JsonScanner<'a> {
    pub(crate) const fn new(text: &'a str) -> Self {
        Self { bytes: text.as_bytes(), text, at: 0, begun: false }
    }

    /// Returns a scanner after the first byte of `text`, if that is the bracket `open`.
    pub(crate) fn inside(text: &'a str, open: u8) -> Option<Self> {
        (text.as_bytes().first() == Some(&open)).then_some(Self { at: 1, ..Self::new(text) })
    }

    pub(crate) const fn position(&self) -> usize {
        self.at
    }

    fn peek(&self) -> Option<u8> {
        self.bytes.get(self.at).copied()
    }

    pub(crate) fn space(&mut self) {
        // Mostly there is no space, and all other bytes of JSON are greater.
        while let Some(byte) = self.peek()
            && byte <= b' '
            && matches!(byte, b' ' | b'\t' | b'\n' | b'\r')
        {
            self.at += 1;
        }
    }

    fn unexpected(&self, expected: &'static str) -> JsonError {
        let problem = match self.peek() {
            None => JsonProblem::End { expected },
            Some(found) => JsonProblem::Unexpected { expected, found },
        };
        JsonError { offset: self.at, problem }
    }

    fn expect(&mut self, byte: u8, expected: &'static str) -> Result<(), JsonError> {
        if self.peek() == Some(byte) {
            self.at += 1;
            return Ok(());
        }
        Err(self.unexpected(expected))
    }

    /// Accepts only space up to the end of the text.
    pub(crate) fn end(&mut self) -> Result<(), JsonError> {
        self.space();
        if self.at < self.bytes.len() { Err(self.unexpected("the end")) } else { Ok(()) }
    }

    pub(crate) fn spanned_value(&mut self) -> Result<ScannedValue<'a>, JsonError> {
        self.space();
        let start = self.at;
        let mut plain = false;
        match self.peek() {
            Some(b'"') => plain = self.string("a string")?,
            Some(b'-' | b'0'..=b'9') => self.number()?,
            _ => self.value()?,
        }
        let json = Json::from_checked(&self.text[start..self.at]);
        Ok(ScannedValue { json, plain })
    }

    /// Reads the next field's name if it is this one. `field` has the quotes, the colon and, except
    /// for the first field, the comma before the name, all without spaces. Otherwise reads nothing.
    pub(crate) fn take_member(&mut self, field: &str) -> bool {
        let found = starts_with(&self.bytes[self.at..], field.as_bytes());
        if found {
            self.at += field.len();
            self.begun = true;
        }
        found
    }

    /// Reads the name of the next field in the current object, quotes included. Returns none at the
    /// closing bracket.
    pub(crate) fn member_name(&mut self) -> Result<Option<&'a str>, JsonError> {
        self.space();
        if self.peek() == Some(b'}') {
            self.at += 1;
            return Ok(None);
        }
        if self.begun {
            self.expect(b',', "`,` or `}`")?;
            self.space();
        }
        self.begun = true;
        let start = self.at;
        let end = self.name()?;
        Ok(Some(&self.text[start..end]))
    }

    /// Steps into an object or array, if the next value begins with the bracket `open`.
    pub(super) fn enter(&mut self, open: u8) -> bool {
        self.space();
        let is_open = self.peek() == Some(open);
        if is_open {
            self.at += 1;
            self.begun = false;
        }
        is_open
    }

    /// Notes that the object or array which was entered last has ended, and is a value of the one around it.
    pub(super) const fn leave(&mut self) {
        self.begun = true;
    }

    /// Steps to the next element of the current array. Returns false at the closing bracket.
    pub(super) fn next_element(&mut self) -> Result<bool, JsonError> {
        self.space();
        if self.peek() == Some(b']') {
            self.at += 1;
            return Ok(false);
        }
        if core::mem::replace(&mut self.begun, true) {
            self.expect(b',', "`,` or `]`")?;
            self.space();
        }
        Ok(true)
    }

    /// Reads a field's name and the colon. Returns where the name ends.
    fn name(&mut self) -> Result<usize, JsonError> {
        self.string("a field name")?;
        let end = self.at;
        self.space();
        self.expect(b':', "`:`")?;
        Ok(end)
    }

    /// Reads one value that is nested at most [`MAX_DEPTH`] deep.
    pub(crate) fn value(&mut self) -> Result<(), JsonError> {
        self.value_within(MAX_DEPTH)
    }

    /// Reads one value that is nested at most `deepest` deep, which may be up to twice
    /// [`MAX_DEPTH`]. It does not recurse, so a hostile text cannot overflow the stack.
    pub(crate) fn value_within(&mut self, deepest: usize) -> Result<(), JsonError> {
        // Each level has a bit, which is set for an object. The first levels are put aside while
        // there are more.
        let mut levels: u128 = 0;
        let mut first_levels: u128 = 0;
        let mut depth = 0;
        loop {
            self.space();
            match self.peek() {
                Some(open @ (b'{' | b'[')) => {
                    let is_object = open == b'{';
                    self.at += 1;
                    self.space();
                    if self.peek() == Some(if is_object { b'}' } else { b']' }) {
                        self.at += 1;
                    } else {
                        if depth == deepest {
                            return Err(JsonError {
                                offset: self.at,
                                problem: JsonProblem::TooDeep,
                            });
                        }
                        if depth == MAX_DEPTH {
                            first_levels = levels;
                        }
                        depth += 1;
                        levels = levels << 1 | u128::from(is_object);
                        if is_object {
                            self.name()?;
                        }
                        continue;
                    }
                }
                Some(b'"') => drop(self.string("a string")?),
                Some(b'-' | b'0'..=b'9') => self.number()?,
                Some(b't') => self.literal("true")?,
                Some(b'f') => self.literal("false")?,
                Some(b'n') => self.literal("null")?,
                _ => return Err(self.unexpected("a value")),
            }
            loop {
                if depth == 0 {
                    return Ok(());
                }
                self.space();
                let is_object = levels & 1 == 1;
                match self.peek() {
                    Some(b',') => {
                        self.at += 1;
                        if is_object {
                            self.space();
                            self.name()?;
                        }
                        break;
                    }
                    Some(b'}') if is_object => {}
                    Some(b']') if !is_object => {}
                    _ if is_object => return Err(self.unexpected("`,` or `}`")),
                    _ => return Err(self.unexpected("`,` or `]`")),
                }
                self.at += 1;
                depth -= 1;
                levels = if depth == MAX_DEPTH { first_levels } else { levels >> 1 };
            }
        }
    }

    fn literal(&mut self, word: &'static str) -> Result<(), JsonError> {
        if self.bytes[self.at..].starts_with(word.as_bytes()) {
            self.at += word.len();
            return Ok(());
        }
        Err(self.unexpected("`true`, `false` or `null`"))
    }

    /// Reads a string. Returns true if it has no escapes.
    fn string(&mut self, expected: &'static str) -> Result<bool, JsonError> {
        self.expect(b'"', expected)?;
        let mut plain = true;
        loop {
            self.at += plain_bytes(&self.bytes[self.at..]);
            match self.peek() {
                Some(b'"') => {
                    self.at += 1;
                    return Ok(plain);
                }
                Some(b'\\') => {
                    plain = false;
                    self.escape()?;
                }
                _ => return Err(self.unexpected("`\"` or a character of the string")),
            }
        }
    }

    fn escape(&mut self) -> Result<(), JsonError> {
        let start = self.at;
        self.at += 1;
        match self.peek() {
            Some(b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't') => {
                self.at += 1;
                Ok(())
            }
            Some(b'u') => {
                self.at += 1;
                let lone = JsonError { offset: start, problem: JsonProblem::LoneSurrogate };
                match self.hex4()? {
                    0xdc00..=0xdfff => Err(lone),
                    0xd800..=0xdbff => {
                        if !self.bytes[self.at..].starts_with(b"\\u") {
                            return Err(lone);
                        }
                        self.at += 2;
                        if matches!(self.hex4()?, 0xdc00..=0xdfff) { Ok(()) } else { Err(lone) }
                    }
                    _ => Ok(()),
                }
            }
            _ => Err(self.unexpected("an escape such as `\\n`")),
        }
    }

    fn hex4(&mut self) -> Result<u32, JsonError> {
        let mut code = 0;
        for _ in 0..4 {
            let Some(digit) = self.peek().and_then(|byte| char::from(byte).to_digit(16)) else {
                return Err(self.unexpected("four hexadecimal digits"));
            };
            code = code << 4 | digit;
            self.at += 1;
        }
        Ok(code)
    }

    fn number(&mut self) -> Result<(), JsonError> {
        if self.peek() == Some(b'-') {
            self.at += 1;
        }
        if self.peek() == Some(b'0') {
            self.at += 1;
        } else {
            self.digits()?;
        }
        if self.peek() == Some(b'.') {
            self.at += 1;
            self.digits()?;
        }
        if matches!(self.peek(), Some(b'e' | b'E')) {
            self.at += 1;
            if matches!(self.peek(), Some(b'+' | b'-')) {
                self.at += 1;
            }
            self.digits()?;
        }
        Ok(())
    }

    fn digits(&mut self) -> Result<(), JsonError> {
        let start = self.at;
        while matches!(self.peek(), Some(b'0'..=b'9')) {
            self.at += 1;
        }
        if self.at == start { Err(self.unexpected("a digit")) } else { Ok(()) }
    }
}

/// Returns true if `bytes` begin with `start`. Most names are so short that a call to a function
/// that compares memory would take longer.
#[inline]
pub(crate) fn starts_with(bytes: &[u8], start: &[u8]) -> bool {
    fn ends<const N: usize>(bytes: &[u8]) -> Option<([u8; N], [u8; N])> {
        Some((*bytes.first_chunk()?, *bytes.last_chunk()?))
    }
    let Some(bytes) = bytes.get(..start.len()) else { return false };
    match start.len() {
        0..4 => bytes.iter().eq(start),
        4..8 => ends::<4>(bytes) == ends(start),
        8..=16 => ends::<8>(bytes) == ends(start),
        _ => {
            bytes.last_chunk::<8>() == start.last_chunk()
                && bytes.as_chunks::<8>().0.iter().eq(start.as_chunks::<8>().0)
        }
    }
}

/// Returns the number of leading bytes that need no escape in a string: no quote, backslash or
/// control character.
pub(crate) fn plain_bytes(bytes: &[u8]) -> usize {
    plain_run::<false>(bytes)
}

/// Returns the number of leading bytes that need no escape and are ASCII.
#[inline]
pub(crate) fn plain_ascii(bytes: &[u8]) -> usize {
    plain_run::<true>(bytes)
}

#[inline]
fn plain_run<const ONLY_ASCII: bool>(bytes: &[u8]) -> usize {
    let (all, rest) = bytes.as_chunks();
    let mut at = 0;
    for lanes in all {
        let plain = simd::plain(lanes, ONLY_ASCII);
        if plain < LANES {
            return at + plain;
        }
        at += LANES;
    }
    let is_plain =
        |byte: &&u8| !matches!(byte, b'"' | b'\\' | 0..0x20) && (byte.is_ascii() || !ONLY_ASCII);
    at + rest.iter().take_while(is_plain).count()
}

/// Returns the length of the JSON value at the start of `bytes`, if it is valid and nested at most so deep.
pub(crate) fn value_len(bytes: &[u8], max_depth: usize) -> Option<usize> {
    let mut scanner = JsonScanner { bytes, ..JsonScanner::new("") };
    scanner.value_within(max_depth).ok()?;
    is_utf8(&bytes[..scanner.at]).then_some(scanner.at)
}

/// Returns the length of the string at the start of `bytes` with its quotes, and true if it has no escapes.
pub(crate) fn string_len(bytes: &[u8]) -> Option<(usize, bool)> {
    let mut scanner = JsonScanner { bytes, ..JsonScanner::new("") };
    let is_plain = scanner.string("a string").ok()?;
    is_utf8(&bytes[..scanner.at]).then_some((scanner.at, is_plain))
}

/// Returns true if bytes are one JSON value without space around it. It may be deeper than [`MAX_DEPTH`], as the
/// record around data of that depth is.
pub(crate) fn is_value(bytes: &[u8]) -> bool {
    bytes.first() > Some(&b' ') && value_len(bytes, 2 * MAX_DEPTH) == Some(bytes.len())
}

fn is_utf8(bytes: &[u8]) -> bool {
    bytes.is_ascii() || core::str::from_utf8(bytes).is_ok()
}

#[cfg(test)]
mod tests {
    use super::{plain_ascii, plain_bytes, starts_with};

    #[test]
    fn words_are_read_like_single_bytes() {
        for (len, at) in (0..35).flat_map(|len| (0..len).map(move |at| (len, at))) {
            for (byte, filler) in
                (0..=u8::MAX).flat_map(|byte| b" !#]\x7f\xa2".map(|filler| (byte, filler)))
            {
                let mut bytes = alloc::vec![filler; len];
                bytes[at] = byte;
                let plain =
                    || bytes.iter().take_while(|byte| !matches!(byte, b'"' | b'\\' | 0..0x20));
                assert_eq!(plain_bytes(&bytes), plain().count());
                assert_eq!(plain_ascii(&bytes), plain().take_while(|byte| byte.is_ascii()).count());
                assert_eq!(starts_with(&[filler; 40], &bytes), byte == filler);
            }
        }
    }
}
