//! Reads a JSON text into a tree.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};

use everview_core::json::{Json, quote};

use super::{Form, Name, Node, Table, Value, Wrong};

pub(super) fn read(text: &str) -> Result<Node<'_>, Wrong> {
    let json = Json::parse(text);
    let json = json.map_err(|error| Wrong::at(error.offset, error.problem.to_string()))?;
    node(json, text)
}

/// Returns the tree of a part of a text. The scanner limits how deep it is.
fn node<'t>(json: Json<'t>, whole: &'t str) -> Result<Node<'t>, Wrong> {
    let written = json.text();
    let value = match written.as_bytes().first() {
        Some(b'{') => Value::Table(table(json, whole)?),
        Some(b'[') => {
            Value::List(json.elements().map(|json| node(json, whole)).collect::<Result<_, _>>()?)
        }
        Some(b'"') => Value::Text(json.as_str().unwrap_or_default()),
        _ => match (json.as_bool(), json.as_i64()) {
            (Some(truth), _) => Value::Bool(truth),
            (_, Some(number)) => Value::Integer(number),
            _ if json.is_null() => Value::Null,
            _ => {
                let is_integer = written.bytes().all(|byte| byte == b'-' || byte.is_ascii_digit());
                let kind = if is_integer { "integer" } else { "floating point" };
                Value::Other(kind, Cow::Borrowed(written))
            }
        },
    };
    Ok(Node { at: offset(json, whole), value })
}

/// Returns the tree of an object. It is an error if a name occurs twice: JSON allows it, but one of
/// the values would be lost.
fn table<'t>(json: Json<'t>, whole: &'t str) -> Result<Table<'t>, Wrong> {
    let mut table = Table::new(Form::Inline);
    let mut members = json.members();
    while let Some((name, value)) = members.next_as_written() {
        let at = offset(name, whole);
        let name = Name { at, text: name.as_str().unwrap_or_default() };
        if table.place(&name).is_some() {
            return Err(Wrong::at(at, format!("`{}` is there twice", name.text)));
        }
        table.push(name, node(value, whole)?)?;
    }
    Ok(table)
}

/// Returns the offset of a part of a text.
fn offset(part: Json<'_>, whole: &str) -> usize {
    part.text().as_ptr().addr() - whole.as_ptr().addr()
}

impl Node<'_> {
    /// Adds the parts of another table that this one lacks.
    pub(crate) fn add(&mut self, other: Self) -> Result<(), Wrong> {
        let (Value::Table(own), Value::Table(other)) = (&mut self.value, other.value) else {
            return Ok(());
        };
        for (name, node) in other.entries {
            if let Some(place) = own.place(&name) {
                own.entries[place].1.add(node)?;
            } else {
                own.push(name, node)?;
            }
        }
        Ok(())
    }

    /// Writes it as one line of JSON.
    pub(crate) fn write_json(&self, out: &mut String) {
        let comma = |at: usize| if at == 0 { "" } else { "," };
        match &self.value {
            Value::Null => out.push_str("null"),
            Value::Bool(_) | Value::Integer(_) => out.extend(self.as_plain()),
            Value::Text(text) => quote(text, out),
            Value::Other(_, written) => out.push_str(written),
            Value::List(nodes) => {
                out.push('[');
                for (at, node) in nodes.iter().enumerate() {
                    out.push_str(comma(at));
                    node.write_json(out);
                }
                out.push(']');
            }
            Value::Table(table) => {
                out.push('{');
                for (at, (name, node)) in table.entries.iter().enumerate() {
                    out.push_str(comma(at));
                    quote(&name.text, out);
                    out.push(':');
                    node.write_json(out);
                }
                out.push('}');
            }
        }
    }
}
