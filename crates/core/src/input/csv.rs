//! Turns CSV lines into JSON objects.

use alloc::borrow::Cow;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::csv_columns::{CsvColumns, is_number};
use super::{NoticeKind, RefuseReason};
use crate::encoding::json::quote;

/// The header of a CSV file: the names of the fields and the separator.
#[derive(Debug, Clone)]
pub(super) struct CsvHeader {
    names: Vec<String>,
    width: usize,
    /// The JSON before each value of a row, such as `,"total":`, once the names are unique.
    prefixes: Vec<String>,
    dialect: CsvDialect,
}

/// How the fields of a line are separated.
#[derive(Debug, Clone, Copy)]
struct CsvDialect {
    delimiter: u8,
    /// The space around fields is not part of them.
    is_spaced: bool,
}

impl CsvHeader {
    /// Reads the header line. If no delimiter is given, it is the one that occurs most often in the
    /// line. If a space follows each delimiter, the space around fields is ignored.
    pub(super) fn parse(line: &str, delimiter: Option<u8>) -> Result<Self, RefuseReason> {
        let count = |delimiter: &u8| line.bytes().filter(|byte| byte == delimiter).count();
        // The last of several maxima wins, so the comma stands last.
        let most = || *b"|\t;,".iter().max_by_key(|delimiter| count(delimiter)).unwrap_or(&b',');
        let delimiter = delimiter.unwrap_or_else(most);
        let mut later = line.split(char::from(delimiter)).skip(1).peekable();
        let is_spaced = later.peek().is_some() && later.all(|field| field.starts_with(' '));
        let dialect = CsvDialect { delimiter, is_spaced };
        let fields = fields(line, dialect, 0)?;
        let names: Vec<String> = fields.iter().map(|name| name.trim_ascii().into()).collect();
        let width = names.iter().rposition(|name| !name.is_empty()).map_or(0, |last| last + 1);
        Ok(Self { names, width, prefixes: Vec::new(), dialect })
    }

    /// Gives each column a name of its own, such as `distance_2`, and returns the notices about that.
    pub(super) fn rename_repeated(&mut self) -> Vec<NoticeKind> {
        // The number of columns that had each name so far.
        let mut counts = BTreeMap::new();
        for name in &self.names {
            counts.insert(name.clone(), 0_usize);
        }
        let mut notices = Vec::new();
        for (column, name) in self.names.iter_mut().enumerate() {
            let count = counts.entry(name.clone()).or_default();
            *count += 1;
            if 1 < *count {
                let mut given = match name.as_str() {
                    "" => format!("column_{}", column + 1),
                    name => format!("{name}_{count}"),
                };
                while counts.contains_key(&given) {
                    given.push('_');
                }
                counts.insert(given.clone(), 1);
                let column = core::mem::replace(name, given.clone());
                notices.extend(
                    (!column.is_empty()).then_some(NoticeKind::SameColumn { column, given }),
                );
            }
            let mut prefix = String::from(if column == 0 { "{" } else { "," });
            quote(name, &mut prefix);
            self.prefixes.push(prefix + ":");
        }
        notices
    }

    pub(super) fn names(&self) -> &[String] {
        &self.names
    }

    /// Returns the number of names that are not empty.
    pub(super) fn filled(&self) -> usize {
        self.names.iter().filter(|name| !name.is_empty()).count()
    }

    /// Returns the number of columns up to the last one that has a name.
    pub(super) const fn width(&self) -> usize {
        self.width
    }

    /// Returns the fields of those lines that fit it.
    pub(super) fn rows_among<'a>(&self, lines: &'a [Cow<'_, str>]) -> Vec<Vec<Cow<'a, str>>> {
        let filled = lines.iter().filter(|line| !self.is_empty(line));
        filled.filter_map(|line| self.row(line).ok()).collect()
    }

    /// Returns a field for each column. Empty ones at the end may be missing if they have no name, or be too many.
    fn row<'a>(&self, line: &'a str) -> Result<Vec<Cow<'a, str>>, RefuseReason> {
        let expected = self.names.len();
        let mut fields = fields(line, self.dialect, expected)?;
        while expected < fields.len() && fields.last().is_some_and(|last| last.is_empty()) {
            fields.pop();
        }
        if !(self.width..=expected).contains(&fields.len()) {
            return Err(RefuseReason::FieldCount { expected, found: fields.len() });
        }
        fields.resize(expected, Cow::Borrowed(""));
        Ok(fields)
    }

    /// Returns true if a line has only delimiters and space.
    pub(super) fn is_empty(&self, line: &str) -> bool {
        line.bytes().all(|byte| byte == self.dialect.delimiter || byte.is_ascii_whitespace())
    }

    pub(super) const fn delimiter(&self) -> u8 {
        self.dialect.delimiter
    }

    /// Returns a line as a JSON object. An empty field becomes null. The kind of its column decides
    /// about any other.
    pub(super) fn object(
        &self,
        line: &str,
        columns: &mut CsvColumns,
    ) -> Result<String, RefuseReason> {
        let fields = self.row(line)?;
        if fields.iter().any(|field| field.is_empty()) && is_total(&fields) {
            return Err(RefuseReason::Total);
        }
        let prefix_bytes: usize = self.prefixes.iter().map(String::len).sum();
        let mut out = String::with_capacity(line.len() + prefix_bytes + 4 * fields.len());
        for (column, (prefix, field)) in self.prefixes.iter().zip(&fields).enumerate() {
            out.push_str(prefix);
            columns.put(column, field, &mut out);
        }
        out.push('}');
        Ok(out)
    }
}

/// The words that stand before the total of a table.
const TOTALS: [&str; 7] = ["total", "totals", "subtotal", "grand total", "sum", "summe", "gesamt"];

fn is_total(fields: &[Cow<'_, str>]) -> bool {
    let mut filled = fields.iter().filter(|field| !field.is_empty());
    let is_label = |field: &Cow<'_, str>| {
        TOTALS.iter().any(|word| field.trim_matches([' ', ':']).eq_ignore_ascii_case(word))
    };
    filled.next().is_some_and(is_label) && filled.all(|field| is_number(field))
}

/// Returns the fields of a line. In a field that does not begin with a quote, quotes are plain
/// characters. `expected` is their probable number.
fn fields(
    line: &str,
    dialect: CsvDialect,
    expected: usize,
) -> Result<Vec<Cow<'_, str>>, RefuseReason> {
    let CsvDialect { delimiter, is_spaced } = dialect;
    let line = line.strip_suffix('\r').unwrap_or(line);
    let bytes = line.as_bytes();
    let mut fields = Vec::with_capacity(expected.min(line.len() + 1));
    let mut at = 0;
    loop {
        let spaces = bytes[at..].iter().take_while(|byte| **byte == b' ').count();
        if bytes.get(at + spaces) == Some(&b'"') {
            let (field, end) = quoted(line, at + spaces)?;
            fields.push(field);
            at = end;
            if is_spaced {
                at += bytes[at..].iter().take_while(|byte| **byte == b' ').count();
            }
        } else {
            let rest = &bytes[at..];
            let end = memchr::memchr2(delimiter, b'\n', rest).unwrap_or(rest.len());
            if rest.get(end) == Some(&b'\n') {
                let offset = memchr::memchr(b'"', bytes).unwrap_or(0);
                return Err(RefuseReason::Quote { problem: NEVER_CLOSED, offset });
            }
            let field = &line[at..at + end];
            fields.push(Cow::Borrowed(if is_spaced { field.trim_ascii() } else { field }));
            at += end;
        }
        match bytes.get(at) {
            None => return Ok(fields),
            Some(byte) if *byte == delimiter => at += 1,
            Some(_) => {
                let problem = "text after the quote that closes a field";
                return Err(RefuseReason::Quote { problem, offset: at });
            }
        }
    }
}

/// The problem with a quote that swallows the following lines.
const NEVER_CLOSED: &str = "a quote that is never closed";

/// Returns the text of a quoted field that begins at `open`, and the offset after its closing
/// quote.
fn quoted(line: &str, open: usize) -> Result<(Cow<'_, str>, usize), RefuseReason> {
    let mut at = open + 1;
    loop {
        let Some(quote) = memchr::memchr(b'"', &line.as_bytes()[at..]) else {
            return Err(RefuseReason::Quote { problem: NEVER_CLOSED, offset: open });
        };
        at += quote + 1;
        if line.as_bytes().get(at) == Some(&b'"') {
            at += 1;
            continue;
        }
        let inner = &line[open + 1..at - 1];
        let field = if inner.contains('"') {
            Cow::Owned(inner.to_string().replace("\"\"", "\""))
        } else {
            Cow::Borrowed(inner)
        };
        return Ok((field, at));
    }
}
