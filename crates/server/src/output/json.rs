//! Writes views as one JSON object, row by row.

use std::io;

use everview_core::json::{Json, quote};
use everview_core::{Position, Value};
use everview_protocol::number::{exact_float, is_safe};

use super::Listing;

/// Writes the position, and each view with its digest and rows.
pub(super) fn write(
    position: Position,
    views: Vec<Listing<'_>>,
    out: &mut impl io::Write,
) -> io::Result<()> {
    write!(out, "{{\"position\":{},\"views\":{{", position.get())?;
    for (index, view) in views.into_iter().enumerate() {
        let comma = if index == 0 { "" } else { "," };
        let name = quoted(view.name);
        write!(out, "{comma}\n{name}:{{\"digest\":\"{}\",\"rows\":[", view.digest)?;
        write_rows(view, out)?;
        out.write_all(b"]}")?;
    }
    out.write_all(b"}}\n")
}

fn write_rows(view: Listing<'_>, out: &mut impl io::Write) -> io::Result<()> {
    // All rows have the same names, so they are quoted only once.
    let names: Vec<String> = view.columns.iter().map(|name| quoted(name)).collect();
    let mut line = String::new();
    for (index, row) in view.rows.enumerate() {
        line.clear();
        line.push_str(if index == 0 { "\n" } else { ",\n" });
        push_row(&names, &view.nested, &row, &mut line);
        out.write_all(line.as_bytes())?;
    }
    Ok(())
}

/// Writes each row as a line.
pub(super) fn write_lines(view: Listing<'_>, out: &mut impl io::Write) -> io::Result<()> {
    let names: Vec<String> = view.columns.iter().map(|name| quoted(name)).collect();
    let mut line = String::new();
    for row in view.rows {
        line.clear();
        push_row(&names, &view.nested, &row, &mut line);
        writeln!(out, "{line}")?;
    }
    Ok(())
}

/// Adds a row as an object. The names are already quoted.
pub(crate) fn push_row(names: &[String], nested: &[usize], row: &[Value], out: &mut String) {
    out.push('{');
    for (column, (name, value)) in names.iter().zip(row).enumerate() {
        if column > 0 {
            out.push(',');
        }
        out.push_str(name);
        out.push(':');
        push_cell(value, nested.contains(&column), out);
    }
    out.push('}');
}

/// Adds a cell as JSON. In a nested column, that is the JSON in its text.
pub(crate) fn push_cell(value: &Value, is_nested: bool, out: &mut String) {
    match is_nested.then(|| value.as_json()).flatten() {
        Some(json) => json.write_compact(out),
        None => push_value(value, out),
    }
}

/// Adds a cell as JSON in which no reader rounds a number. `fromJson` of the npm package reads it.
pub(crate) fn push_exact(value: &Value, is_nested: bool, out: &mut String) {
    if let Some(json) = is_nested.then(|| value.as_json()).flatten() {
        return push_exact_json(json, out);
    }
    let (before, after) = match value {
        Value::Int(number) if !is_safe(*number) => ("{\"integer\":\"", "\"}"),
        Value::Decimal(number) if exact_float(*number).is_none() => ("\"", "\""),
        _ => ("", ""),
    };
    out.push_str(before);
    push_value(value, out);
    out.push_str(after);
}

fn push_exact_json(json: Json<'_>, out: &mut String) {
    let (open, close) = match json.text().as_bytes()[0] {
        b'[' => ("[", "]"),
        // So that it is never taken for an integer.
        b'{' => ("{\"object\":{", "}}"),
        _ => {
            let value = Value::from_json(json).unwrap_or_else(|| Value::text(json.text()));
            return push_exact(&value, false, out);
        }
    };
    out.push_str(open);
    let elements = json.elements().map(|element| (None, element));
    let members = json.members().map(|(name, member)| (Some(name), member));
    for (index, (name, part)) in elements.chain(members).enumerate() {
        out.push_str(if index == 0 { "" } else { "," });
        if let Some(name) = name {
            quote(&name, out);
            out.push(':');
        }
        push_exact_json(part, out);
    }
    out.push_str(close);
}

/// Adds a value as JSON.
pub(crate) fn push_value(value: &Value, out: &mut String) {
    match value {
        Value::Null => out.push_str("null"),
        Value::Bool(truth) => out.push_str(if *truth { "true" } else { "false" }),
        Value::Int(number) => out.push_str(&number.to_string()),
        Value::Decimal(number) => out.push_str(&number.to_string()),
        Value::Text(text) => quote(text, out),
    }
}

/// Returns a text as a JSON string.
pub(crate) fn quoted(text: &str) -> String {
    let mut out = String::new();
    quote(text, &mut out);
    out
}
