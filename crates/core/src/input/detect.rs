//! Detects the form of an input from its first bytes: its line ends, and how its records are
//! separated. It also recognises files that hold no events.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;

use super::{BYTE_ORDER_MARK, Format, RefuseReason, access_log, embedded_json};
use crate::encoding::json::{Json, JsonProblem};

/// The greatest number of bytes that are looked at.
const MAX_SNIFFED_BYTES: usize = 1 << 16;

/// The greatest number of lines that are looked at.
const MAX_SNIFFED_LINES: usize = 20;

/// The form of an input: how its lines are read.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct InputForm {
    /// Lines end with a carriage return alone.
    pub(super) is_return_only: bool,
    /// JSON objects end with their brackets, since they have several lines each or share a long one.
    pub(super) is_multiline: bool,
    /// Each line is a request to a web server.
    pub(super) is_access_log: bool,
}

impl Format {
    /// Detects the format of an input from its first bytes: an array after `[`, NDJSON after `{` or
    /// if lines have JSON objects after other text, and CSV otherwise. Comments may stand before JSON.
    /// An access log counts as NDJSON, since each of its lines is read as an object.
    pub fn detect(bytes: &[u8]) -> Self {
        let text = sniffed(bytes).trim_ascii_start();
        let rest = after_comments(text);
        match text.first().copied() {
            Some(b'/' | b'#') if is_array_of_objects(rest) => Self::JsonArray,
            Some(b'/' | b'#') if rest.starts_with(b"{") => Self::Ndjson,
            Some(b'[') if !embedded_json::is_log(first_line(text)) => Self::JsonArray,
            Some(b'{' | b'[' | embedded_json::RECORD_SEPARATOR) | None => Self::Ndjson,
            Some(_) if embedded_json::are_lines(lines(text).take(MAX_SNIFFED_LINES)) => {
                Self::Ndjson
            }
            Some(_) if access_log::is_first_line(first_line(text)) => Self::Ndjson,
            Some(_) => Self::Csv,
        }
    }

    /// Returns the reason why a file with these first bytes cannot be read, if it is a known kind
    /// of file without events: XML, HTML, a spreadsheet, an archive or the like.
    ///
    /// ```
    /// use everview_core::Format;
    ///
    /// let page = Format::foreign(b"<!DOCTYPE html>\n").unwrap();
    /// assert!(page.to_string().contains("HTML"));
    /// assert!(Format::foreign(b"{\"id\":\"1\"}").is_none());
    /// ```
    pub fn foreign(bytes: &[u8]) -> Option<RefuseReason> {
        let text = sniffed(bytes).trim_ascii_start();
        // UTF-16 may be valid UTF-8, with a zero beside each letter.
        let has_zeros =
            matches!(bytes, [1..=255, 0, ..] | [0, 1..=255, ..] | [_, _, 1..=255, 0, ..]);
        let known = if text.starts_with(b"<") { Some(markup(text)) } else { binary(bytes) };
        let foreign = known.map(|(found, instead)| RefuseReason::Foreign { found, instead });
        foreign.or(has_zeros.then_some(RefuseReason::Utf16))
    }
}

const AS_CSV: &str = "save it as CSV";
const UNPACK: &str = "unpack it and open the event files in it";
const EXPORT: &str = "export its events as CSV or as JSON lines";

/// Returns the kind of a text that begins with `<`, and what to do instead.
fn markup(text: &[u8]) -> (&'static str, &'static str) {
    let start = text[..text.len().min(1_000)].to_ascii_lowercase();
    let has = |part: &str| start.windows(part.len()).any(|it| it == part.as_bytes());
    if start.starts_with(b"<!doctype html") || has("<html") {
        ("a page in HTML", "the address may ask for a login or be another one")
    } else if has("xes") && has("<log") {
        ("an event log of process mining in XML (XES)", "export it as CSV")
    } else {
        ("XML", EXPORT)
    }
}

/// Returns the kind of a file that is not a text, and what to do instead.
fn binary(bytes: &[u8]) -> Option<(&'static str, &'static str)> {
    const KNOWN: [(&[u8], &str, &str); 14] = [
        (b"\xd0\xcf\x11\xe0", "a spreadsheet or another document of Microsoft Office", AS_CSV),
        (b"PAR1", "a Parquet file", EXPORT),
        (b"Obj\x01", "an Avro file", EXPORT),
        (b"ORC", "an ORC file", EXPORT),
        (b"SQLite format 3\0", "an SQLite database", EXPORT),
        (b"%PDF-", "a PDF document", EXPORT),
        (b"\x28\xb5\x2f\xfd", "packed with Zstandard", UNPACK),
        (b"\xfd7zXZ\0", "packed with xz", UNPACK),
        (b"BZh", "packed with bzip2", UNPACK),
        (b"\x1f\x8b", "packed with gzip", UNPACK),
        (b"7z\xbc\xaf\x27\x1c", "a 7z archive", UNPACK),
        (b"Rar!\x1a\x07", "a RAR archive", UNPACK),
        (b"\x89PNG", "an image", EXPORT),
        (b"\xff\xd8\xff", "an image", EXPORT),
    ];
    if bytes.starts_with(b"PK\x03\x04") {
        // The name of the archive's first file.
        let name = bytes.get(30..).unwrap_or_default();
        let is_document = [&b"[Content_Types].xml"[..], b"_rels/", b"xl/", b"mimetype"]
            .iter()
            .any(|first| name.starts_with(first));
        return Some(if is_document {
            ("a spreadsheet or another document of an office program", AS_CSV)
        } else {
            ("a ZIP archive", UNPACK)
        });
    }
    // A text may have these letters there too, but no zero bytes before them.
    let parts = bytes.split_at_checked(257);
    if parts.is_some_and(|(start, rest)| rest.starts_with(b"ustar") && start.contains(&0)) {
        return Some(("a tar archive", UNPACK));
    }
    // Short marks are also words that a CSV header may begin with, so they count only in a binary
    // file.
    let matches = |(mark, ..): &&(&[u8], &str, &str)| {
        bytes.starts_with(mark) && (mark.len() > 3 || !mark.is_ascii() || has_controls(bytes))
    };
    KNOWN.iter().find(matches).map(|(_, found, instead)| (*found, *instead))
}

fn has_controls(bytes: &[u8]) -> bool {
    bytes[..bytes.len().min(100)].contains(&0)
}

impl InputForm {
    /// Detects the form of an input that begins with `start`, or returns none if more bytes are
    /// needed. `is_all` says that no more follow.
    pub(super) fn of(
        format: Format,
        start: &[u8],
        is_all: bool,
    ) -> Option<Result<Self, RefuseReason>> {
        let is_clear = is_all || start.len() >= MAX_SNIFFED_BYTES;
        let start = &start[..start.len().min(MAX_SNIFFED_BYTES)];
        let has_line = memchr::memchr2(b'\n', b'\r', start).is_some();
        // The elements of an array can be read before a line ends.
        let is_array =
            format == Format::JsonArray && matches!(start, [b'[', next, ..] if *next != 0);
        // These files need more bytes to be told apart.
        let is_foreign = start.starts_with(b"PK") || start.trim_ascii_start().starts_with(b"<");
        if !is_clear && (!has_line && !is_array || is_foreign && start.len() < 1_000) {
            return None;
        }
        if let Some(reason) = Format::foreign(start) {
            return Some(Err(reason));
        }
        let text = sniffed(start);
        let is_return_only = format != Format::JsonArray && is_return_only(format, text, is_clear)?;
        let is_multiline =
            format == Format::Ndjson && is_multiline(after_comments(text), is_clear)?;
        let is_access_log = format == Format::Ndjson && access_log::is_first_line(first_line(text));
        Some(Ok(Self { is_return_only, is_multiline, is_access_log }))
    }

    /// Returns the next bytes with line feeds.
    #[inline]
    pub(super) fn text(self, bytes: &[u8]) -> Cow<'_, [u8]> {
        if self.is_return_only { Cow::Owned(with_line_feeds(bytes)) } else { Cow::Borrowed(bytes) }
    }
}

/// Returns a text without the comments at its beginning: after `//` or `#`, or between `/*` and `*/`.
fn after_comments(mut text: &[u8]) -> &[u8] {
    loop {
        let rest = text.trim_ascii_start();
        let end = match rest {
            [b'/', b'*', inside @ ..] => {
                inside.windows(2).position(|it| it == b"*/").map(|at| at + 4)
            }
            // A line of a log may begin so, and end with its event.
            [b'/', b'/', ..] | [b'#', ..] if !first_line(rest).ends_with(b"}") => {
                memchr::memchr2(b'\n', b'\r', rest)
            }
            _ => return rest,
        };
        text = &rest[end.unwrap_or(rest.len())..];
    }
}

fn is_array_of_objects(text: &[u8]) -> bool {
    let inside = text.strip_prefix(b"[").map(<[u8]>::trim_ascii_start);
    matches!(inside, Some([] | [b'{' | b']', ..]))
}

/// Returns the bytes that are looked at, without a byte order mark.
fn sniffed(bytes: &[u8]) -> &[u8] {
    let start = &bytes[..bytes.len().min(MAX_SNIFFED_BYTES)];
    start.strip_prefix(BYTE_ORDER_MARK).unwrap_or(start)
}

/// Returns true if the first line ends with a carriage return without a line feed, or none if that
/// is not clear yet.
fn is_return_only(format: Format, text: &[u8], is_clear: bool) -> Option<bool> {
    let mut is_quoted = false;
    for (at, byte) in text.iter().enumerate() {
        match byte {
            // A string of JSON has no line ends, and may have any number of quotes.
            b'"' if format == Format::Csv => is_quoted = !is_quoted,
            b'\n' if !is_quoted => return Some(false),
            b'\r' if !is_quoted => match text.get(at + 1) {
                Some(next) => return Some(!matches!(next, b'\n' | b'\r')),
                None => return is_clear.then_some(false),
            },
            _ => {}
        }
    }
    is_clear.then_some(false)
}

/// Returns true if the first object has several lines, as in pretty-printed JSON, or none if that
/// is not clear yet.
fn is_multiline(text: &[u8], is_clear: bool) -> Option<bool> {
    if text.trim_ascii_start().first() == Some(&embedded_json::RECORD_SEPARATOR) {
        return Some(true);
    }
    let mut lines = lines(text);
    let Some(first) = lines.next() else { return is_clear.then_some(false) };
    let is_whole = memchr::memchr2(b'\n', b'\r', text.trim_ascii_start()).is_some();
    if !is_whole && is_clear {
        return Some(embedded_json::split_concatenated(&String::from_utf8_lossy(first)).is_some());
    }
    if !is_whole || !is_unfinished(first) {
        return is_whole.then_some(false);
    }
    // The last line may be incomplete.
    let ends = text.last().is_some_and(|last| matches!(last, b'\n' | b'\r'));
    let next = lines.next();
    let is_next_whole = is_clear || ends || lines.next().is_some();
    match next {
        Some(next) if is_next_whole => Some(!is_object(next)),
        _ => is_clear.then_some(true),
    }
}

/// Returns true if an object begins in a line and ends in a later one. A line that ends within a
/// string is damaged instead.
fn is_unfinished(line: &[u8]) -> bool {
    let Ok(text) = core::str::from_utf8(line) else { return false };
    let is_end = |problem: JsonProblem| match problem {
        JsonProblem::End { expected } => {
            !expected.starts_with("`\"`") && !expected.starts_with("an escape")
        }
        _ => false,
    };
    text.starts_with('{') && Json::parse(text).is_err_and(|error| is_end(error.problem))
}

fn is_object(line: &[u8]) -> bool {
    line.starts_with(b"{") && core::str::from_utf8(line).is_ok_and(|text| Json::parse(text).is_ok())
}

/// Returns the lines of a text that are not empty, without the space around them.
fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(|byte| matches!(byte, b'\n' | b'\r'))
        .map(<[u8]>::trim_ascii)
        .filter(|line| !line.is_empty())
}

fn first_line(text: &[u8]) -> &[u8] {
    lines(text).next().unwrap_or_default()
}

/// Returns the first line of an input that is not empty.
pub(super) fn first_text_line(start: &[u8]) -> &[u8] {
    first_line(sniffed(start))
}

/// Replaces carriage returns by line feeds.
fn with_line_feeds(bytes: &[u8]) -> Vec<u8> {
    bytes.iter().map(|byte| if *byte == b'\r' { b'\n' } else { *byte }).collect()
}
