//! Finds the header among the first lines of a CSV file: the first line of names that is as wide as the rows below it.

use alloc::borrow::Cow;
use alloc::vec::Vec;

use super::csv::CsvHeader;
use super::csv_columns::{is_missing, is_number};
use crate::value::time::parse;

/// The number of lines in which the header is looked for.
const MAX_HEADER_LINES: usize = 30;

/// The years that may be names of columns.
const YEARS: core::ops::RangeInclusive<u32> = 1800..=2200;

/// The line that stands above the rows.
pub(super) struct FoundHeader {
    /// Its index among the lines.
    pub(super) index: usize,
    pub(super) header: CsvHeader,
    /// True if other text than `sep=;` stands above it.
    pub(super) has_title: bool,
    /// True if some line below fits it.
    pub(super) has_rows: bool,
    /// True if it has values like the rows below it, so that the file has no header.
    pub(super) is_row: bool,
}

/// Returns the header of a file that begins with these lines, or none if no line has a field.
pub(super) fn find(lines: &[Cow<'_, str>]) -> Option<FoundHeader> {
    let delimiter = declared_delimiter(lines.first()?);
    let skipped = usize::from(delimiter.is_some());
    let mut candidates = (skipped..lines.len().min(MAX_HEADER_LINES)).filter_map(|index| {
        let header = CsvHeader::parse(&lines[index], delimiter).ok()?;
        (0 < header.width()).then_some((index, header))
    });
    let (mut index, mut header) = candidates.next()?;
    let first = index;
    for (later, other) in candidates {
        if is_better(&other, &header, &lines[index + 1..later], &lines[later + 1..]) {
            index = later;
            header = other;
        }
    }
    let rows = header.rows_among(&lines[index + 1..]);
    let is_row = is_row(&header, &rows);
    Some(FoundHeader {
        index,
        has_title: first < index,
        has_rows: !rows.is_empty(),
        is_row,
        header,
    })
}

/// Returns the delimiter of a line such as `sep=;`, which spreadsheets write.
fn declared_delimiter(line: &str) -> Option<u8> {
    match line.trim_matches([' ', '\r']).strip_prefix("sep=")?.as_bytes() {
        [delimiter] => Some(*delimiter),
        _ => None,
    }
}

/// Returns true if a later line stands above the rows, and the `earlier` one belongs to a title or to lines about an
/// account. `between` are the lines between the two, and `below` those after the later one.
fn is_better(
    later: &CsvHeader,
    earlier: &CsvHeader,
    between: &[Cow<'_, str>],
    below: &[Cow<'_, str>],
) -> bool {
    // Headings over groups of columns leave most cells empty.
    let is_sparse = 2 < earlier.names().len() && earlier.filled() * 2 <= earlier.names().len();
    let is_wider =
        earlier.width() < later.width() || is_sparse && earlier.filled() < later.filled();
    let passed = earlier.rows_among(between).len();
    // Lines about an account may be as wide as the table, but a row of units has no such line above it.
    let may_be_preface = 0 < passed || earlier.names().iter().any(|name| is_value(name));
    if may_be_preface && is_above_times(later, earlier, between, below) {
        return true;
    }
    if 0 < passed && !is_wider {
        return false;
    }
    let rows = later.rows_among(below);
    let disputed = earlier.rows_among(below).len();
    if rows.is_empty() {
        return below.is_empty() && earlier.filled() < 2 && is_wider && has_names(later, &rows);
    }
    // Otherwise the earlier line is the header of a longer table, which must not be dropped for this one.
    if rows.len() < passed && 2 < earlier.width() {
        return false;
    }
    if is_row(later, &rows) {
        return disputed == 0 && later.names().iter().any(|name| is_time(name));
    }
    // A spreadsheet pads a title with empty cells, so that all rows seem to fit it.
    let is_padded = earlier.width() < earlier.names().len();
    // If all is text, nothing tells the later line from the first row of a header that lacks a name.
    let is_telling = earlier.filled() < 2 || is_sparse || !is_wider || has_values(&rows);
    has_names(later, &rows)
        && is_telling
        && (disputed < rows.len() || is_wider && (disputed == rows.len() || is_padded))
}

/// Returns true if a line has only words, and stands above the first time in a column of times.
fn is_above_times(
    line: &CsvHeader,
    earlier: &CsvHeader,
    between: &[Cow<'_, str>],
    below: &[Cow<'_, str>],
) -> bool {
    if line.names().iter().any(|name| is_missing(name) || is_value(name)) {
        return false;
    }
    let rows = line.rows_among(below);
    let passed = earlier.rows_among(between);
    (0..line.width()).any(|column| {
        let is_kept = |row: &Vec<Cow<'_, str>>| is_time(&row[column]) || is_missing(&row[column]);
        // A word that stands there too, such as `never`, is a value of the column.
        let is_value = |field: &Cow<'_, str>| is_time(field) || *field == line.names()[column];
        rows.first().is_some_and(|row| is_time(&row[column]))
            && rows.iter().all(is_kept)
            && !passed.iter().filter_map(|row| row.get(column)).any(is_value)
    })
}

fn has_values(rows: &[Vec<Cow<'_, str>>]) -> bool {
    rows.iter().flatten().any(|field| is_value(field))
}

fn is_value(field: &str) -> bool {
    is_number(field) || is_time(field)
}

fn has_names(line: &CsvHeader, rows: &[Vec<Cow<'_, str>>]) -> bool {
    line.names().iter().any(|name| name.contains(char::is_alphabetic)) && !is_row(line, rows)
}

/// Returns true if a line has a time above times or a number above numbers, or both a time and a number.
/// Years, and counts that rise from column to column, may be names.
fn is_row(line: &CsvHeader, rows: &[Vec<Cow<'_, str>>]) -> bool {
    let below = |column: usize| rows.iter().filter_map(move |row| Some(&**row.get(column)?));
    let is_year = |field: &str| field.parse().is_ok_and(|year| YEARS.contains(&year));
    let mut counts = Vec::new();
    let mut has_time = false;
    let mut has_number = false;
    for (column, name) in line.names().iter().enumerate() {
        if is_time(name) {
            has_time = true;
            if below(column).any(is_time) {
                return true;
            }
        } else if is_number(name) {
            has_number = true;
            let is_heading = is_year(name) && !below(column).all(is_year);
            if !is_heading && below(column).any(is_number) {
                counts.push(name.parse::<u32>().ok());
            }
        }
    }
    // pandas numbers the columns that have no names, and leaves the one of its index empty.
    let is_numbered =
        counts == [Some(0), Some(1)] || counts == [Some(0)] && line.names()[0].is_empty();
    let is_rising =
        2 < counts.len() && counts.is_sorted_by(|one, next| one.is_some() && one < next);
    has_time && has_number || !(counts.is_empty() || is_numbered || is_rising)
}

fn is_time(field: &str) -> bool {
    parse::read(field.as_bytes()).is_some()
}
