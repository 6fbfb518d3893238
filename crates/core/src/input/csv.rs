//! Turns CSV lines into JSON objects.

use alloc::borrow::Cow;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::RefuseReason;
use super::csv_columns::CsvColumns;
use crate::encoding::json::quote;
use crate::value::time::parse;

/// The header of a CSV file: the names of the fields and the separator.
#[derive(Debug, Clone)]
pub(super) struct CsvHeader {
    names: Vec<String>,
    /// The JSON before each value of a row, such as `,"total":`.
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
        let prefix = |(column, name): (usize, &String)| {
            let mut prefix = String::from(if column == 0 { "{" } else { "," });
            quote(name, &mut prefix);
            prefix + ":"
        };
        Ok(Self { prefixes: names.iter().enumerate().map(prefix).collect(), names, dialect })
    }

    /// Returns the number of names that are not empty.
    pub(super) fn filled(&self) -> usize {
        self.names.iter().filter(|name| !name.is_empty()).count()
    }

    /// Returns true if this line may be a title, a comment or a line of headings above the header.
    pub(super) fn is_title(&self) -> bool {
        self.filled() < 2 || self.filled() * 2 <= self.names.len() || self.is_comment()
    }

    /// Returns true if a field is an amount or a count rather than a name.
    pub(super) fn has_number(&self) -> bool {
        self.names.iter().any(|name| super::csv_columns::is_number(name))
    }

    /// Returns true if this is the first row of a table without a header. Dates or years alone may be names.
    pub(super) fn is_row(&self) -> bool {
        self.has_number() && self.names.iter().any(|name| parse::read(name.as_bytes()).is_some())
    }

    pub(super) fn is_comment(&self) -> bool {
        self.names[0].starts_with('#')
    }

    /// Returns a name that several columns share.
    pub(super) fn repeated_name(&self) -> Option<String> {
        let mut names: Vec<&String> = self.names.iter().filter(|name| !name.is_empty()).collect();
        crate::collections::sort::sort(&mut names, Ord::cmp);
        names.windows(2).find(|pair| pair[0] == pair[1]).map(|pair| pair[0].clone())
    }

    /// Returns true if a line has only delimiters and space.
    pub(super) fn is_empty(&self, line: &str) -> bool {
        line.bytes().all(|byte| byte == self.dialect.delimiter || byte.is_ascii_whitespace())
    }

    pub(super) const fn delimiter(&self) -> u8 {
        self.dialect.delimiter
    }

    pub(super) fn name(&self, column: usize) -> Option<&str> {
        self.names.get(column).map(String::as_str)
    }

    /// Returns a line as a JSON object. An empty field becomes null. The kind of its column decides
    /// about any other.
    pub(super) fn object(
        &self,
        line: &str,
        columns: &mut CsvColumns,
    ) -> Result<String, RefuseReason> {
        let mut fields = fields(line, self.dialect, self.names.len())?;
        while fields.len() > self.names.len() && fields.last().is_some_and(|last| last.is_empty()) {
            fields.pop();
        }
        if fields.len() != self.names.len() {
            let expected = self.names.len();
            let found = fields.len();
            return Err(RefuseReason::FieldCount { expected, found });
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
pub(super) const NEVER_CLOSED: &str = "a quote that is never closed";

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
