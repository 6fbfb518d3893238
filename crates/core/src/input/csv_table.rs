//! Reads the lines of a CSV file as rows. The first lines wait until they show which of them is the header.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;

use super::csv::CsvHeader;
use super::csv_columns::CsvColumns;
use super::framing::InputFrame;
use super::{
    DetectionStage, InputPlace, InputSink, Nesting, NoticeKind, Reader, RefuseReason, csv_header,
};

/// The number of lines from which the header is chosen.
const MAX_HELD_LINES: usize = 200;

/// The number of lines after which a single word is the header of a single column, and no title.
const MAX_TITLE_LINES: usize = 5;

/// The state of reading a CSV file.
#[derive(Debug, Clone, Default)]
pub(super) struct CsvTable {
    held: Vec<(InputPlace, Vec<u8>)>,
    layout: Option<CsvLayout>,
    pub(super) columns: CsvColumns,
}

/// The header of a file, and what is to be said about it.
#[derive(Debug, Clone)]
struct CsvLayout {
    header: CsvHeader,
    line: u64,
    notices: Vec<NoticeKind>,
    /// The reason why no row can be read.
    problem: Option<RefuseReason>,
}

impl CsvTable {
    /// Chooses the header from the lines so far. Unless that `is_final`, it needs a row below it.
    fn choose_header(&mut self, is_final: bool) {
        if self.layout.is_some() {
            return;
        }
        let lines: Vec<Cow<'_, str>> =
            self.held.iter().map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect();
        let Some(found) = csv_header::find(&lines) else { return };
        let may_be_title = found.header.filled() < 2 && lines.len() <= MAX_TITLE_LINES;
        if !is_final && (!found.has_rows || may_be_title) {
            return;
        }
        let (place, bytes) = &self.held[found.index];
        let problem = match core::str::from_utf8(bytes) {
            Err(error) => Some(RefuseReason::Utf8 { offset: error.valid_up_to() }),
            Ok(_) => found.is_row.then_some(RefuseReason::NoHeader),
        };
        let mut header = found.header;
        let mut notices = header.rename_repeated();
        notices.extend(found.has_title.then_some(NoticeKind::Title));
        self.layout = Some(CsvLayout { header, line: place.line, notices, problem });
    }

    /// Goes on from the table of an earlier file of the same log.
    pub(super) fn follow(&mut self, earlier: &Self) {
        let names = earlier.layout.as_ref().map_or(&[][..], |layout| layout.header.names());
        self.columns.follow(&earlier.columns, names);
    }

    pub(super) const fn has_header(&self) -> bool {
        self.layout.is_some()
    }

    /// Takes the header that a copy of this table has found by reading ahead.
    pub(super) fn take_header_of(&mut self, ahead: &Self) {
        if self.layout.is_none() {
            self.layout.clone_from(&ahead.layout);
        }
    }

    /// Returns the problem with a file that has no rows. A single word is not a header, but an
    /// error message that was downloaded in place of the file.
    pub(super) fn only_header(&self) -> Option<Result<NoticeKind, RefuseReason>> {
        Some(if 1 < self.layout.as_ref()?.header.filled() {
            Ok(NoticeKind::NoRows)
        } else {
            let found = "a line of text";
            let instead = "the address or the file may be another one";
            Err(RefuseReason::Foreign { found, instead })
        })
    }

    /// Returns true if semicolons separate the fields.
    pub(super) fn has_semicolons(&self) -> bool {
        self.layout.as_ref().is_some_and(|layout| layout.header.delimiter() == b';')
    }
}

impl Reader {
    /// Takes a line that is no row, or may be none. Returns false if it is to be read as a row.
    #[inline]
    pub(super) fn take_above_rows(
        &mut self,
        place: InputPlace,
        bytes: &[u8],
        sink: &mut impl InputSink,
    ) -> bool {
        let is_row = |it: &CsvLayout| it.line < place.line && it.problem.is_none();
        !self.table.layout.as_ref().is_some_and(is_row) && self.take_preface(place, bytes, sink)
    }

    #[inline(never)]
    fn take_preface(&mut self, place: InputPlace, bytes: &[u8], sink: &mut impl InputSink) -> bool {
        let Some(layout) = &self.table.layout else {
            self.table.held.push((place, bytes.into()));
            if MAX_HELD_LINES <= self.table.held.len() {
                self.release_rows(true, sink);
            }
            return true;
        };
        if place.line < layout.line {
            // A broken quote may have swallowed rows.
            if let Err(reason) = CsvHeader::parse(&String::from_utf8_lossy(bytes), None) {
                self.refuse(place, reason, bytes, sink);
            }
        } else if place.line == layout.line {
            if let Some(reason) = layout.problem.clone() {
                self.stage = DetectionStage::NoEvents;
                self.refuse(place, reason, bytes, sink);
            } else {
                layout.notices.iter().for_each(|notice| sink.remark(place, notice.clone()));
            }
        }
        true
    }

    /// Reads the lines that wait, if they show the header. If that `is_final`, the others are refused.
    pub(super) fn release_rows(&mut self, is_final: bool, sink: &mut impl InputSink) {
        if self.table.held.is_empty() {
            return;
        }
        self.table.choose_header(is_final);
        if self.table.layout.is_some() {
            for (place, bytes) in core::mem::take(&mut self.table.held) {
                self.record(place, InputFrame::Record(&bytes), sink);
            }
        } else if is_final {
            for (place, bytes) in core::mem::take(&mut self.table.held) {
                if let Err(reason) = CsvHeader::parse(&String::from_utf8_lossy(&bytes), None) {
                    self.refuse(place, reason, &bytes, sink);
                }
            }
        }
    }

    /// Reads a row. It has several lines if a quoted field does.
    pub(super) fn row(&mut self, place: InputPlace, line: &str, sink: &mut impl InputSink) {
        let CsvTable { layout: Some(CsvLayout { header, .. }), columns, .. } = &mut self.table
        else {
            return;
        };
        if header.is_empty(line) {
            return;
        }
        match header.object(line, columns) {
            Ok(object) => {
                for notice in columns.take_notices(header.names()) {
                    sink.remark(place, notice);
                }
                self.object(place, &object, Nesting::Element, sink);
            }
            // A quote that is not closed in its own line has swallowed the lines after it. With any
            // other error, the quotes are closed, so the lines are one record.
            Err(RefuseReason::Quote { .. }) if line.contains('\n') => {
                let mut place = place;
                for line in line.split_inclusive('\n') {
                    self.row(place, line.trim_end_matches(['\n', '\r']), sink);
                    place = place.after(line);
                }
            }
            Err(reason) => self.refuse(place, reason, line.as_bytes(), sink),
        }
    }
}
