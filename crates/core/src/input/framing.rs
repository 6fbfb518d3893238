//! Cuts a stream of bytes into records.

use alloc::vec::Vec;

use super::embedded_json::RECORD_SEPARATOR;
use super::{BYTE_ORDER_MARK, Format, InputPlace, RefuseReason};
use crate::encoding::json::{JsonError, JsonProblem, plain_bytes};
use crate::log::RecordEnd;

/// A record or a refused range, as the framer cuts it from the input.
pub(super) enum InputFrame<'a> {
    /// The bytes of one record.
    Record(&'a [u8]),
    /// Bytes that are not a record, with the reason. If there are too many, these are only the
    /// first of them.
    Refused(&'a [u8], RefuseReason),
}

/// Receives the frames of an input.
pub(super) trait FrameSink {
    /// Takes records of known layouts at the start of `rest`, without a search for their
    /// ends. Returns their number and their bytes, or none if the first one was not taken.
    fn known_records(&mut self, rest: &[u8], end: RecordEnd) -> Option<(u64, usize)>;

    /// Takes a frame that begins at `place`.
    fn take_frame(&mut self, place: InputPlace, frame: InputFrame<'_>);
}

/// Cuts an input into records. The bytes may come in chunks of any size.
#[derive(Debug, Clone, Default)]
pub(super) struct Framer {
    state: FramerState,
    record_bytes: usize,
    /// The beginning of a record whose end has not come yet.
    carry: Vec<u8>,
    /// Where the record begins.
    start: InputPlace,
    /// Where the next byte is.
    next: InputPlace,
    /// The current record was refused because it is too long. Its end is still to come.
    skipping: bool,
    /// A line ends its record even within quotes. This is set while lines are read again that an
    /// unclosed quote had swallowed. Each of them could swallow the others once more.
    lines_only: bool,
}

impl Default for InputPlace {
    fn default() -> Self {
        Self { line: 1, offset: 0 }
    }
}

/// The position in the format's grammar, which decides what the next byte means.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum FramerState {
    #[default]
    Line,
    Csv(CsvState),
    Array(ArrayState),
    /// JSON values one after the other, each of any number of lines.
    Values(ArrayState),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CsvState {
    FieldStart,
    Unquoted,
    Quoted,
    /// After a quote within quotes: the end of the field, or the first half of a doubled quote.
    Quote,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ArrayState {
    Before,
    /// In a comment before the array: after its first `/`, up to the end of the line, up to `*/`, and
    /// after a `*` there.
    Slash,
    LineComment,
    Comment,
    Star,
    Between,
    /// Inside an element, with the number of open brackets.
    Element(u64),
    String(u64),
    Escape(u64),
    After,
    /// In text that does not belong after an array.
    Rest,
}

/// The step that a byte causes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FrameStep {
    /// The byte is part of the record.
    Take,
    /// The byte is between records.
    Skip,
    /// The byte is the last of the record.
    TakeAndEnd,
    /// The record ended before the byte.
    End,
}

impl Framer {
    pub(super) fn new(format: Format, record_bytes: usize) -> Self {
        let state = match format {
            Format::Ndjson => FramerState::Line,
            Format::Csv => FramerState::Csv(CsvState::FieldStart),
            Format::JsonArray => FramerState::Array(ArrayState::Before),
        };
        Self { state, record_bytes, ..Self::default() }
    }

    /// Returns a framer that continues in the middle of an input.
    #[cfg(test)]
    pub(super) fn at(self, place: InputPlace) -> Self {
        Self { start: place, next: place, ..self }
    }

    /// Expects JSON values one after the other from here on, each of any number of lines.
    pub(super) const fn expect_values(&mut self) {
        self.state = FramerState::Values(ArrayState::Between);
    }

    pub(super) const fn bytes(&self) -> u64 {
        self.next.offset
    }

    pub(super) const fn place(&self) -> InputPlace {
        self.next
    }

    /// Returns true if each line is a record.
    pub(super) fn cuts_lines(&self) -> bool {
        self.state == FramerState::Line
    }

    pub(super) const fn is_between_records(&self) -> bool {
        self.carry.is_empty() && !self.skipping
    }

    pub(super) const fn is_skipping(&self) -> bool {
        self.skipping
    }

    /// Passes over whole records that were taken without a search for their ends.
    #[inline]
    pub(super) const fn skip_lines(&mut self, lines: u64, bytes: usize) {
        self.next.offset += bytes as u64;
        self.next.line += lines;
        self.start = self.next;
    }

    /// Returns true if a record ends within the next bytes.
    pub(super) fn ends_record_in(&self, next: &[u8]) -> bool {
        if self.state == FramerState::Line {
            return next.contains(&b'\n');
        }
        let mut ahead = Self { state: self.state, ..Self::default() };
        next.iter().any(|byte| matches!(ahead.step(*byte), FrameStep::End | FrameStep::TakeAndEnd))
    }

    pub(super) fn feed(&mut self, chunk: &[u8], sink: &mut impl FrameSink) {
        // The start of the current record's part in this chunk.
        let mut from = 0;
        let mut at = 0;
        while at < chunk.len() {
            if from == at
                && let Some(taken) = self.offer_known(&chunk[at..], sink)
            {
                at += taken;
                from = at;
                continue;
            }
            let inert = self.state.inert_bytes(&chunk[at..]);
            at += inert;
            self.next.offset += inert as u64;
            let Some(&byte) = chunk.get(at) else { break };
            let mut step = self.step(byte);
            if self.lines_only && byte == b'\n' {
                self.state = FramerState::Csv(CsvState::FieldStart);
                step = FrameStep::End;
            }
            let is_empty = self.carry.is_empty() && from == at && !self.skipping;
            self.next.offset += 1;
            self.next.line += u64::from(byte == b'\n');
            at += 1;
            match step {
                FrameStep::Take => {}
                // Space in text that does not belong after an array is part of that text.
                FrameStep::Skip if !is_empty => {}
                FrameStep::TakeAndEnd => {
                    self.emit(&chunk[from..at], sink);
                    from = at;
                    self.start = self.next;
                }
                FrameStep::End | FrameStep::Skip => {
                    if step == FrameStep::End && !is_empty {
                        self.emit(&chunk[from..at - 1], sink);
                    }
                    from = at;
                    self.start = self.next;
                }
            }
        }
        self.carry_over(&chunk[from..], sink);
    }

    /// Lets the sink take the next records, if one begins here. Returns their bytes.
    #[inline]
    fn offer_known(&mut self, rest: &[u8], sink: &mut impl FrameSink) -> Option<usize> {
        let end = match (self.state, rest) {
            _ if !self.is_between_records() => return None,
            (FramerState::Line, _) => RecordEnd::Line(self.record_bytes),
            (
                FramerState::Array(ArrayState::Between) | FramerState::Values(ArrayState::Between),
                [b'{', ..],
            ) => RecordEnd::Brace(self.record_bytes),
            _ => return None,
        };
        let (records, taken) = sink.known_records(rest, end)?;
        let line_feeds = || memchr::memchr_iter(b'\n', &rest[..taken]).count() as u64;
        self.skip_lines(if self.cuts_lines() { records } else { line_feeds() }, taken);
        Some(taken)
    }

    /// Keeps the beginning of a record for the next chunk, unless it is too long already.
    #[inline(never)]
    fn carry_over(&mut self, part: &[u8], sink: &mut impl FrameSink) {
        if self.skipping {
            return;
        }
        self.carry.extend_from_slice(part);
        if self.carry.len() > self.record_bytes {
            if self.state == FramerState::Csv(CsvState::Quoted) {
                if memchr::memchr(b'\n', &self.carry).is_some() {
                    let carry = core::mem::take(&mut self.carry);
                    return self.reread_after_quote(&carry, sink);
                }
                // The rest of this line belongs to the record, which ends with the line.
                self.state = FramerState::Csv(CsvState::Unquoted);
            }
            let reason = RefuseReason::TooLong { limit: self.record_bytes };
            sink.take_frame(self.start, InputFrame::Refused(&self.carry, reason));
            self.carry = Vec::new();
            self.skipping = true;
        }
    }

    fn emit(&mut self, part: &[u8], sink: &mut impl FrameSink) {
        if core::mem::take(&mut self.skipping) {
            return;
        }
        if self.carry.is_empty() {
            return self.send(part, sink);
        }
        let mut whole = core::mem::take(&mut self.carry);
        whole.extend_from_slice(part);
        self.send(&whole, sink);
        whole.clear();
        self.carry = whole;
    }

    fn send(&self, bytes: &[u8], sink: &mut impl FrameSink) {
        let bytes = if self.start.offset == 0 {
            bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes)
        } else {
            bytes
        };
        if bytes.len() > self.record_bytes {
            let reason = RefuseReason::TooLong { limit: self.record_bytes };
            return sink.take_frame(self.start, InputFrame::Refused(bytes, reason));
        }
        if !bytes.trim_ascii().is_empty() {
            sink.take_frame(self.start, InputFrame::Record(bytes));
        }
    }

    /// Ends the input.
    pub(super) fn finish(&mut self, sink: &mut impl FrameSink) {
        let carry = core::mem::take(&mut self.carry);
        if core::mem::take(&mut self.skipping) {
            return;
        }
        match (self.state, carry.first()) {
            (FramerState::Csv(CsvState::Quoted), _) => {
                self.reread_after_quote(&carry, sink);
                self.finish(sink);
            }
            (FramerState::Array(ArrayState::Before), _) if self.next.offset == 0 => {}
            (FramerState::Array(ArrayState::After | ArrayState::Rest), None) => {}
            (FramerState::Array(ArrayState::Rest), Some(found)) => {
                let problem = JsonProblem::Unexpected { expected: "the end", found: *found };
                let reason = RefuseReason::Json(JsonError { offset: 0, problem });
                sink.take_frame(self.start, InputFrame::Refused(&carry, reason));
            }
            (FramerState::Array(_), _) => {
                sink.take_frame(self.start, InputFrame::Refused(&carry, RefuseReason::Unfinished));
            }
            (FramerState::Line | FramerState::Csv(_) | FramerState::Values(_), _) => {
                self.send(&carry, sink);
            }
        }
    }

    /// Refuses the line of a quote that is never closed, and reads the lines again that it
    /// swallowed. `carry` has all of them.
    fn reread_after_quote(&mut self, carry: &[u8], sink: &mut impl FrameSink) {
        let line = memchr::memchr(b'\n', carry).unwrap_or(carry.len());
        let offset = memchr::memchr(b'"', carry).unwrap_or(0);
        let reason = if self.record_bytes < line {
            RefuseReason::TooLong { limit: self.record_bytes }
        } else {
            RefuseReason::Quote { problem: "a quote that is never closed", offset }
        };
        sink.take_frame(self.start, InputFrame::Refused(&carry[..line], reason));
        let rest = carry.get(line + 1..).unwrap_or(&[]);
        self.state = FramerState::Csv(CsvState::FieldStart);
        self.next =
            InputPlace { line: self.start.line + 1, offset: self.start.offset + line as u64 + 1 };
        self.start = self.next;
        self.lines_only = true;
        self.feed(rest, sink);
        self.lines_only = false;
    }

    fn step(&mut self, byte: u8) -> FrameStep {
        match &mut self.state {
            FramerState::Line => FrameStep::End,
            FramerState::Csv(csv) => csv.step(byte),
            // After an array, there may be another one or single events.
            FramerState::Array(ArrayState::After) if matches!(byte, b'[' | b'{') => {
                self.expect_values();
                self.step(byte)
            }
            FramerState::Array(array) => array.step(byte),
            FramerState::Values(value) => value.step_between_lines(byte),
        }
    }
}

impl FramerState {
    /// Returns the number of leading bytes that need no step: they are part of the record, have no line feed, and
    /// leave no trace in the state after the next byte.
    #[inline]
    fn inert_bytes(self, rest: &[u8]) -> usize {
        let before = |found: Option<usize>| found.unwrap_or(rest.len());
        match self {
            Self::Line => before(memchr::memchr(b'\n', rest)),
            Self::Csv(CsvState::Quoted) => before(memchr::memchr2(b'\n', b'"', rest)),
            // The last byte before any spaces says whether a quote begins a field.
            Self::Csv(_) => {
                let run = &rest[..before(memchr::memchr2(b'\n', b'"', rest))];
                run.iter().rposition(|byte| *byte != b' ').unwrap_or(run.len().saturating_sub(1))
            }
            Self::Array(ArrayState::String(_)) | Self::Values(ArrayState::String(_)) => {
                plain_bytes(rest)
            }
            Self::Array(_) | Self::Values(_) => 0,
        }
    }
}

/// Follows the brackets of a JSON value that comes line by line.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct BracketDepth(Option<ArrayState>);

impl BracketDepth {
    /// Reads a line. Returns false if the value can go on in the next one.
    pub(super) fn is_closed_by(&mut self, line: &str) -> bool {
        let state = self.0.get_or_insert(ArrayState::Between);
        for byte in line.bytes() {
            state.step_between_lines(byte);
        }
        !matches!(state, ArrayState::Element(_))
    }
}

impl CsvState {
    fn step(&mut self, byte: u8) -> FrameStep {
        let quoted = *self == Self::Quoted;
        *self = match (*self, byte) {
            (Self::Quoted, b'"') => Self::Quote,
            (Self::FieldStart | Self::Quote, b'"') | (Self::Quoted, _) => Self::Quoted,
            (Self::FieldStart, b' ') | (_, b',' | b';' | b'\t' | b'|' | b'\n') => Self::FieldStart,
            _ => Self::Unquoted,
        };
        if byte == b'\n' && !quoted { FrameStep::End } else { FrameStep::Take }
    }
}

impl ArrayState {
    fn step(&mut self, byte: u8) -> FrameStep {
        let space = byte.is_ascii_whitespace();
        let (next, step) = match (*self, byte) {
            (Self::Before, b'[') | (Self::Between, b',') => (Self::Between, FrameStep::Skip),
            (Self::Between, b']') => (Self::After, FrameStep::Skip),
            (Self::Before, b'/') => (Self::Slash, FrameStep::Skip),
            (Self::Before, b'#') | (Self::Slash, b'/') => (Self::LineComment, FrameStep::Skip),
            (Self::Comment | Self::Star, b'*') => (Self::Star, FrameStep::Skip),
            (Self::LineComment, b'\n' | b'\r') | (Self::Star, b'/') => {
                (Self::Before, FrameStep::Skip)
            }
            (Self::Slash, b'*') | (Self::Star, _) => (Self::Comment, FrameStep::Skip),
            (Self::Slash, _) => (Self::Before, FrameStep::Skip),
            (Self::Before | Self::LineComment | Self::Comment, _) => (*self, FrameStep::Skip),
            (Self::Between | Self::After, _) if space => (*self, FrameStep::Skip),
            (Self::After, _) => (Self::Rest, FrameStep::Take),
            (Self::Between, b'"') => (Self::String(0), FrameStep::Take),
            (Self::Between, b'{' | b'[') => (Self::Element(1), FrameStep::Take),
            (Self::Between, _) => (Self::Element(0), FrameStep::Take),
            (Self::Element(depth), b'{' | b'[') => (Self::Element(depth + 1), FrameStep::Take),
            (Self::Element(0), b']') => (Self::After, FrameStep::End),
            (Self::Element(0), b',') => (Self::Between, FrameStep::End),
            (Self::Element(1), b'}' | b']') => (Self::Between, FrameStep::TakeAndEnd),
            (Self::Element(depth), b'}' | b']') => {
                (Self::Element(depth.saturating_sub(1)), FrameStep::Take)
            }
            (Self::String(depth), b'\\') => (Self::Escape(depth), FrameStep::Take),
            (Self::String(depth), b'"') => (Self::Element(depth), FrameStep::Take),
            (Self::Element(depth), b'"') | (Self::Escape(depth), _) => {
                (Self::String(depth), FrameStep::Take)
            }
            (state, _) => (state, FrameStep::Take),
        };
        *self = next;
        step
    }

    /// Does the same for values without an array around them. Text other than an object or array
    /// goes up to the end of its line.
    fn step_between_lines(&mut self, byte: u8) -> FrameStep {
        let is_between = byte.is_ascii_whitespace() || byte == RECORD_SEPARATOR || byte == b',';
        match (*self, byte) {
            (Self::Between, _) if is_between || BYTE_ORDER_MARK.contains(&byte) => FrameStep::Skip,
            (Self::Between, b'{' | b'[') => self.step(byte),
            // RFC 7464 goes on after a truncated record.
            (Self::Rest, b'\n') | (_, RECORD_SEPARATOR) => {
                *self = Self::Between;
                FrameStep::End
            }
            (Self::Between | Self::Rest, _) => {
                *self = Self::Rest;
                FrameStep::Take
            }
            _ => self.step(byte),
        }
    }
}
