//! Turns the bytes of a file into UTF-8.
//!
//! A byte order mark declares the encoding. Without one, bytes pass as they are while they are ASCII, which
//! all other encodings on offer share. If the first line beyond ASCII is not UTF-8, the user is asked.

use everview_core::{Format, RefuseReason};
use everview_protocol::session::{EncodingChoice, EncodingQuestion};

use super::question::shortened;
use crate::worker::text_decoder::{Malformed, TextDecoder};

/// The label of the encoding that needs no decoder. The reader refuses single records that are not in it.
pub(super) const UTF_8: &str = "utf-8";

/// The encodings on offer: the label of each, and who uses it.
const ENCODINGS: [(&str, &str); 14] = [
    ("windows-1252", "Western European"),
    ("windows-1250", "Central European"),
    ("iso-8859-2", "Central European"),
    ("windows-1251", "Cyrillic"),
    ("windows-1253", "Greek"),
    ("windows-1254", "Turkish"),
    ("windows-1255", "Hebrew"),
    ("windows-1256", "Arabic"),
    ("windows-1257", "Baltic"),
    ("macintosh", "Excel for Mac"),
    ("shift_jis", "Japanese"),
    ("gb18030", "Simplified Chinese"),
    ("big5", "Traditional Chinese"),
    ("euc-kr", "Korean"),
];

/// The encodings on offer for a file that begins with zeros.
const WIDE_ENCODINGS: [(&str, &str); 2] = [("utf-16le", "Unicode"), ("utf-16be", "Unicode")];

/// The bytes that show a byte order mark, or the zeros of UTF-16.
const MARK_BYTES: usize = 4;

/// The bytes that are judged from the first one beyond ASCII on, unless their line ends earlier.
const JUDGED_BYTES: usize = 1 << 10;

/// The bytes of a preview that stand before the first one beyond ASCII.
const LEADING_BYTES: usize = 20;

/// The decoding of one file.
#[derive(Default)]
pub(super) struct Decoding {
    stage: DecodingStage,
    /// The bytes that wait for their encoding.
    held: Vec<u8>,
    /// The number of lines that have passed as ASCII, or none if no byte has.
    passed_lines: Option<u64>,
    /// The label that the user has chosen, for this file or an earlier one. A file in UTF-8 does not use it.
    pub(super) chosen: Option<String>,
}

#[derive(Default)]
enum DecodingStage {
    #[default]
    Open,
    Utf8,
    Other(TextDecoder),
}

/// The result of [`Decoding::take`].
pub(super) enum Decoded {
    Text(Vec<u8>),
    /// The bytes are not UTF-8, and wait for a choice.
    Unclear,
}

impl Decoding {
    pub(super) fn with_choice(chosen: Option<String>) -> Self {
        Self { chosen, ..Self::default() }
    }

    /// Returns the text of the next bytes, as far as it is known.
    pub(super) fn take(&mut self, bytes: Vec<u8>, is_last: bool) -> Result<Decoded, Malformed> {
        let mut bytes = if self.held.is_empty() {
            bytes
        } else {
            self.held.extend(bytes);
            std::mem::take(&mut self.held)
        };
        if matches!(self.stage, DecodingStage::Open) {
            let is_start = self.passed_lines.is_none();
            let is_wide = is_start && is_wide(&bytes);
            if !is_wide && bytes.is_ascii() && (!is_start || is_last || MARK_BYTES <= bytes.len()) {
                *self.passed_lines.get_or_insert(0) += count_lines(&bytes);
                return Ok(Decoded::Text(bytes));
            }
            let rest = &bytes[if is_wide { 0 } else { ascii_bytes(&bytes) }..];
            let line_end = rest.iter().take(JUDGED_BYTES).position(|byte| *byte == b'\n');
            let is_known = is_last || line_end.is_some() || JUDGED_BYTES <= rest.len();
            let line = &rest[..line_end.map_or(JUDGED_BYTES.min(rest.len()), |end| end + 1)];
            // Its last character may be cut off.
            let is_utf8 =
                !std::str::from_utf8(line).is_err_and(|error| error.error_len().is_some());
            let label = match bytes[..] {
                _ if !is_known => None,
                [0xff, 0xfe, ..] if is_start => Some("utf-16le"),
                [0xfe, 0xff, ..] if is_start => Some("utf-16be"),
                _ if is_utf8 && !is_wide => Some(UTF_8),
                _ => None,
            };
            let Some(label) = label else {
                self.held = bytes;
                return Ok(if is_known { Decoded::Unclear } else { Decoded::Text(Vec::new()) });
            };
            self.begin(label)?;
        }
        if let DecodingStage::Other(decoder) = &mut self.stage {
            bytes = decoder.decode(&bytes, is_last)?.into_bytes();
        }
        Ok(Decoded::Text(bytes))
    }

    /// Decodes the bytes that wait, and all later ones, with an encoding.
    pub(super) fn begin(&mut self, label: &str) -> Result<(), Malformed> {
        self.stage = match label {
            UTF_8 => DecodingStage::Utf8,
            label => DecodingStage::Other(TextDecoder::new(label)?),
        };
        Ok(())
    }

    pub(super) fn held(&self) -> &[u8] {
        &self.held
    }

    /// Returns the question about the bytes that wait. An encoding that does not allow them is not offered.
    pub(super) fn question(&self, name: &str) -> EncodingQuestion {
        let is_wide = self.passed_lines.is_none() && is_wide(&self.held);
        let (before, rest) = self.held.split_at(if is_wide { 0 } else { ascii_bytes(&self.held) });
        let in_line = before.iter().rev().take(LEADING_BYTES).take_while(|byte| **byte != b'\n');
        let start = before.len() - in_line.count();
        let bytes = &self.held[start..before.len() + rest.len().min(JUDGED_BYTES)];
        let first_line =
            |text: &str| shortened(text.split(['\r', '\n']).next().unwrap_or_default());
        let choice = |(label, users): &(&str, &str)| {
            let text = TextDecoder::new(label).and_then(|mut it| it.decode(bytes, false)).ok()?;
            // Encodings give these for the bytes that they do not use.
            if text.contains(|it| ('\u{80}'..'\u{a0}').contains(&it)) {
                return None;
            }
            Some(EncodingChoice {
                label: (*label).into(),
                hint: (*users).into(),
                preview: first_line(&text),
            })
        };
        let offered = if is_wide { &WIDE_ENCODINGS[..] } else { &ENCODINGS };
        let damaged = (!is_wide).then(|| EncodingChoice {
            label: UTF_8.into(),
            hint: "such lines are refused".into(),
            preview: first_line(&String::from_utf8_lossy(bytes)),
        });
        EncodingQuestion {
            name: name.into(),
            line: self.passed_lines.unwrap_or(0) + count_lines(before) + 1,
            choices: offered.iter().filter_map(choice).chain(damaged).collect(),
        }
    }
}

fn is_wide(start: &[u8]) -> bool {
    Format::foreign(start) == Some(RefuseReason::Utf16)
}

fn ascii_bytes(bytes: &[u8]) -> usize {
    bytes.iter().take_while(|byte| byte.is_ascii()).count()
}

fn count_lines(bytes: &[u8]) -> u64 {
    memchr::memchr_iter(b'\n', bytes).count() as u64
}
