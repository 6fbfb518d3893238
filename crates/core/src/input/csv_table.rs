//! Finds the header and the rows of a CSV file among its lines.

use alloc::string::String;

use super::csv::CsvHeader;
use super::csv_columns::CsvColumns;
use super::{NoticeKind, RefuseReason};

/// The number of lines in which the header is looked for.
const MAX_HEADER_LINES: u32 = 5;

/// The state of reading a CSV file.
#[derive(Debug, Clone, Default)]
pub(super) struct CsvTable {
    header: Option<CsvHeader>,
    /// The delimiter from a line such as `sep=;`, which spreadsheets write.
    delimiter: Option<u8>,
    lines: u32,
    /// True once the notices about the columns were reported.
    is_remarked: bool,
    pub(super) columns: CsvColumns,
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
        let Some(header) = &self.header else {
            let separator = line.trim_ascii().strip_prefix("sep=").map(str::as_bytes);
            if let Some([separator]) = separator {
                self.delimiter = Some(*separator);
            } else if line.trim_ascii().eq_ignore_ascii_case("sep=") {
                // The tab was trimmed.
                self.delimiter = Some(b'\t');
            } else {
                self.header = Some(CsvHeader::parse(line, self.delimiter)?);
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
        header.object(line, &mut self.columns).map(CsvLine::Row)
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
