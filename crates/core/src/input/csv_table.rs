//! Finds the header and the rows of a CSV file among its lines.

use alloc::string::String;

use super::csv::CsvHeader;
use super::csv_columns::CsvColumns;
use super::{NoticeKind, RefuseReason};

/// The number of lines in which the header is looked for.
const MAX_HEADER_LINES: u32 = 5;

/// The number of lines above a header that is wider than they are, such as those about an account.
const MAX_PREFACE_LINES: u32 = 30;

/// The state of reading a CSV file.
#[derive(Debug, Clone, Default)]
pub(super) struct CsvTable {
    header: Option<CsvHeader>,
    /// The delimiter from a line such as `sep=;`, which spreadsheets write.
    delimiter: Option<u8>,
    lines: u32,
    /// The number of the header among the lines, if looking ahead has shown it. Otherwise 0.
    header_line: u32,
    wider: Option<WiderLine>,
    /// True if the first line is a row itself.
    lacks_header: bool,
    /// True once the notices about the columns were reported.
    is_remarked: bool,
    pub(super) columns: CsvColumns,
}

/// A line of names that is wider than the header, and below which no row has fitted the header.
#[derive(Debug, Clone, Copy)]
struct WiderLine {
    number: u32,
    fields: usize,
    has_rows: bool,
}

/// The kind of a line in a CSV file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum CsvLine {
    /// A row, as a JSON object.
    Row(String),
    /// The header, below a title that was taken for it before.
    HeaderBelow,
    /// A line without a row, such as the header.
    NoRow,
}

impl CsvTable {
    pub(super) fn take(&mut self, line: &str) -> Result<CsvLine, RefuseReason> {
        self.lines = self.lines.saturating_add(1);
        if self.lines < self.header_line {
            return Ok(CsvLine::NoRow);
        }
        if self.lines == self.header_line {
            self.header = Some(CsvHeader::parse(line, None)?);
            return Ok(CsvLine::HeaderBelow);
        }
        let Some(header) = &self.header else {
            let separator = line.trim_ascii().strip_prefix("sep=").map(str::as_bytes);
            if let Some([separator]) = separator {
                self.delimiter = Some(*separator);
            } else if line.trim_ascii().eq_ignore_ascii_case("sep=") {
                // The tab was trimmed.
                self.delimiter = Some(b'\t');
            } else {
                let header = CsvHeader::parse(line, self.delimiter)?;
                self.lacks_header = header.is_row() && !header.is_title();
                self.header = Some(header);
            }
            return Ok(CsvLine::NoRow);
        };
        if header.is_empty(line) {
            return Ok(CsvLine::NoRow);
        }
        if self.lines <= MAX_HEADER_LINES && header.is_title() {
            let below = CsvHeader::parse(line, self.delimiter)?;
            if below.filled() > header.filled() {
                self.header = Some(below);
                return Ok(CsvLine::HeaderBelow);
            }
            if header.is_comment() && below.is_comment() && header.filled() < 2 {
                return Ok(CsvLine::NoRow);
            }
        }
        let row = header.object(line, &mut self.columns);
        match (&row, &mut self.wider) {
            (Ok(_), _) if self.lacks_header => {
                let instead = "put a line with the names of its columns above it";
                return Err(RefuseReason::Foreign { found: "a table without a header", instead });
            }
            (Ok(_), wider) => *wider = None,
            (Err(RefuseReason::FieldCount { found, .. }), Some(wider))
                if wider.fields >= *found =>
            {
                wider.has_rows |= wider.fields == *found;
            }
            (Err(RefuseReason::FieldCount { expected, found }), wider)
                if expected < found
                    && self.lines <= MAX_PREFACE_LINES
                    && CsvHeader::parse(line, None).is_ok_and(|it| !it.has_number()) =>
            {
                *wider = Some(WiderLine { number: self.lines, fields: *found, has_rows: false });
            }
            _ => {}
        }
        row.map(CsvLine::Row)
    }

    /// Takes the header that a copy of this table has found further down. Returns false if there is none.
    pub(super) fn take_header_of(&mut self, ahead: &Self) -> bool {
        let found = ahead.wider.filter(|it| it.has_rows && self.lines + self.header_line == 0);
        found.inspect(|it| self.header_line = it.number).is_some()
    }

    /// Returns the problem with a file that has a header and no rows. A single word is not a
    /// header, but an error message that was downloaded in place of the file.
    pub(super) fn only_header(&self) -> Option<Result<NoticeKind, RefuseReason>> {
        let header = self.header.as_ref()?;
        Some(if header.filled() > 1 {
            Ok(NoticeKind::NoRows)
        } else {
            let found = "a line of text";
            let instead = "the address or the file may be another one";
            Err(RefuseReason::Foreign { found, instead })
        })
    }

    /// Returns true if semicolons separate the fields.
    pub(super) fn has_semicolons(&self) -> bool {
        self.header.as_ref().is_some_and(|header| header.delimiter() == b';')
    }

    /// Returns the new notices: those about the columns, which are made once, and those about odd
    /// values in the last row.
    pub(super) fn notice_kinds(&mut self) -> impl Iterator<Item = NoticeKind> {
        let odd = self.columns.take_odd();
        let unclear = self.columns.take_unclear();
        let respelled = self.columns.take_respelled();
        let header = self.header.as_ref();
        let is_first = !core::mem::replace(&mut self.is_remarked, true);
        let repeated = header.filter(|_| is_first).and_then(CsvHeader::repeated_name);
        let name = move |column| header.and_then(|header| header.name(column)).map(String::from);
        let odd = odd.into_iter().filter_map(move |(column, value)| {
            Some(NoticeKind::OddValue { value, column: name(column)? })
        });
        let unclear = unclear.into_iter().filter_map(move |(column, value)| {
            Some(NoticeKind::UnclearNumber { value, column: name(column)? })
        });
        let respelled = respelled.into_iter().filter_map(move |(column, value)| {
            Some(NoticeKind::TrailingZeros { value, column: name(column)? })
        });
        let repeated = repeated.map(|column| NoticeKind::SameColumn { column });
        repeated.into_iter().chain(unclear).chain(odd).chain(respelled)
    }
}
