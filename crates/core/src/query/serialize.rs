//! Writes rows as JSON, as exact JSON and as CSV.

mod float;

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::Write as _;

use crate::encoding::json::{Json, quote};
use crate::{Value, quote_name};

/// The largest integer up to which the numbers of JavaScript are exact.
const MAX_SAFE_INTEGER: u64 = (1 << 53) - 1;

/// The columns of some rows. They know which cells hold JSON, and so can write the rows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Columns {
    pub(crate) names: Arc<[String]>,
    pub(crate) nested: Vec<usize>,
    /// The columns whose lists and objects only serde reads as such.
    pub(crate) structured: Vec<usize>,
    /// The columns whose numbers serde has written as texts.
    pub(crate) numerals: Vec<usize>,
}

impl Columns {
    /// Returns the names.
    pub const fn names(&self) -> &Arc<[String]> {
        &self.names
    }

    /// Returns the indexes of the columns with [objects and lists](crate::View::nested_columns).
    pub fn nested(&self) -> &[usize] {
        &self.nested
    }

    /// Appends a row as a JSON object.
    pub fn write_object(&self, row: &[Value], out: &mut String) {
        out.push('{');
        for (column, (name, value)) in self.names.iter().zip(row).enumerate() {
            separate(column, out);
            quote(name, out);
            out.push(':');
            value.write_json(self.nested.contains(&column), out);
        }
        out.push('}');
    }

    /// Appends a row as a JSON array.
    pub fn write_array(&self, row: &[Value], out: &mut String) {
        self.write_cells(row, Value::write_json, out);
    }

    /// Appends a row as an array of [exact JSON](Value::write_exact).
    pub fn write_exact(&self, row: &[Value], out: &mut String) {
        self.write_cells(row, Value::write_exact, out);
    }

    fn write_cells(&self, row: &[Value], write: fn(&Value, bool, &mut String), out: &mut String) {
        out.push('[');
        for (column, value) in row.iter().enumerate() {
            separate(column, out);
            write(value, self.nested.contains(&column), out);
        }
        out.push(']');
    }
}

impl Value {
    /// Appends the value as JSON. In a nested column, a text that is JSON is appended as that.
    pub fn write_json(&self, is_nested: bool, out: &mut String) {
        match self {
            Self::Null => out.push_str("null"),
            Self::Text(text) => match is_nested.then(|| self.as_json()).flatten() {
                Some(json) => json.write_compact(out),
                None => quote(text, out),
            },
            // Writing to a String cannot fail.
            other => drop(write!(out, "{other}")),
        }
    }

    /// Appends the value as JSON in which JavaScript rounds no integer. A long one becomes
    /// `{"integer":"…"}`, so an object is inside `{"object":…}`.
    pub fn write_exact(&self, is_nested: bool, out: &mut String) {
        if let Some(json) = is_nested.then(|| self.as_json()).flatten() {
            return write_exact_json(json, out);
        }
        let (before, after) = match self {
            Self::Int(number) if !is_safe_integer(*number) => ("{\"integer\":\"", "\"}"),
            Self::Decimal(number) if number.to_bigint().is_some() => ("{\"integer\":\"", "\"}"),
            _ => ("", ""),
        };
        out.push_str(before);
        self.write_json(false, out);
        out.push_str(after);
    }
}

fn write_exact_json(json: Json<'_>, out: &mut String) {
    let (open, close) = match json.text().as_bytes()[0] {
        b'[' => ("[", "]"),
        b'{' => ("{\"object\":{", "}}"),
        _ => {
            let value = Value::from_json(json).unwrap_or_else(|| Value::text(json.text()));
            return value.write_exact(false, out);
        }
    };
    out.push_str(open);
    let elements = json.elements().map(|element| (None, element));
    let members = json.members().map(|(name, member)| (Some(name), member));
    for (index, (name, part)) in elements.chain(members).enumerate() {
        separate(index, out);
        if let Some(name) = name {
            quote(&name, out);
            out.push(':');
        }
        write_exact_json(part, out);
    }
    out.push_str(close);
}

/// Appends a row as a line of CSV (RFC 4180). NULL is an empty field.
///
/// ```
/// use everview_core::{Value, write_csv};
///
/// let mut line = String::new();
/// write_csv(&["lamp, \"big\"".into(), Value::Null, 3.into()], &mut line);
/// assert_eq!(line, "\"lamp, \"\"big\"\"\",,3\r\n");
/// ```
pub fn write_csv(row: &[Value], out: &mut String) {
    let start = out.len();
    for (column, value) in row.iter().enumerate() {
        separate(column, out);
        match value {
            Value::Null => {}
            Value::Text(text) if text.contains([',', '"', '\n', '\r']) => {
                out.push_str(&quote_name(text));
            }
            other => drop(write!(out, "{other}")),
        }
    }
    // Readers skip an empty line.
    if out.len() == start {
        out.push_str("\"\"");
    }
    out.push_str("\r\n");
}

fn separate(index: usize, out: &mut String) {
    if index > 0 {
        out.push(',');
    }
}

/// Returns true if a number of JavaScript holds the integer exactly.
pub const fn is_safe_integer(integer: i64) -> bool {
    integer.unsigned_abs() <= MAX_SAFE_INTEGER
}

#[cfg(test)]
mod tests {
    use alloc::string::String;
    use alloc::vec;

    use super::{Columns, write_csv};
    use crate::Value;

    /// Clients and stored work of earlier releases depend on these bytes.
    #[test]
    fn each_format_keeps_its_bytes() {
        let decimal = |text: &str| Value::Decimal(text.parse().unwrap());
        let json = Value::text(r#"{"a": [9007199254740993, "x"]}"#);
        let row = [
            Value::Null,
            true.into(),
            i64::MAX.into(),
            decimal("0.5"),
            decimal("0.333333333333333333"),
            "ä\n\"".into(),
            json.clone(),
            json,
        ];
        let names = ["n", "t", "i", "d", "l", "\"s\"", "text", "nested"].map(String::from);
        let columns = Columns { names: names.into(), nested: vec![7], ..Columns::default() };
        let written = |write: &dyn Fn(&mut String)| {
            let mut out = String::new();
            write(&mut out);
            out
        };

        assert_eq!(
            written(&|out| columns.write_object(&row, out)),
            r#"{"n":null,"t":true,"i":9223372036854775807,"d":0.5,"l":0.333333333333333333,"\"s\"":"ä\n\"","text":"{\"a\": [9007199254740993, \"x\"]}","nested":{"a":[9007199254740993,"x"]}}"#
        );
        assert_eq!(
            written(&|out| columns.write_array(&row, out)),
            r#"[null,true,9223372036854775807,0.5,0.333333333333333333,"ä\n\"","{\"a\": [9007199254740993, \"x\"]}",{"a":[9007199254740993,"x"]}]"#
        );
        assert_eq!(
            written(&|out| columns.write_exact(&row, out)),
            r#"[null,true,{"integer":"9223372036854775807"},0.5,0.333333333333333333,"ä\n\"","{\"a\": [9007199254740993, \"x\"]}",{"object":{"a":[{"integer":"9007199254740993"},"x"]}}]"#
        );
        assert_eq!(
            written(&|out| write_csv(&row[..7], out)),
            ",true,9223372036854775807,0.5,0.333333333333333333,\"ä\n\"\"\",\"{\"\"a\"\": [9007199254740993, \"\"x\"\"]}\"\r\n"
        );
        assert_eq!(written(&|out| write_csv(&[Value::Null], out)), "\"\"\r\n");
    }
}
