//! Reads a JSON text into a tree.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};

use everview_core::json::{Json, quote};

use super::{KeyName, TableForm, TreeNode, TreeTable, TreeValue, UnplacedError};

pub(super) fn read(text: &str) -> Result<TreeNode<'_>, UnplacedError> {
    let json = Json::parse(text);
    let json = json.map_err(|error| UnplacedError::at(error.offset, error.problem.to_string()))?;
    node(json, text)
}

/// Returns the tree of a part of a text. The scanner limits how deep it is.
fn node<'t>(json: Json<'t>, whole: &'t str) -> Result<TreeNode<'t>, UnplacedError> {
    let written = json.text();
    let value = match written.as_bytes().first() {
        Some(b'{') => TreeValue::Table(table(json, whole)?),
        Some(b'[') => TreeValue::List(
            json.elements().map(|json| node(json, whole)).collect::<Result<_, _>>()?,
        ),
        Some(b'"') => TreeValue::Text(json.as_str().unwrap_or_default()),
        _ => match (json.as_bool(), json.as_i64()) {
            (Some(truth), _) => TreeValue::Bool(truth),
            (_, Some(number)) => TreeValue::Integer(number),
            _ if json.is_null() => TreeValue::Null,
            _ => {
                let is_integer = written.bytes().all(|byte| byte == b'-' || byte.is_ascii_digit());
                let kind = if is_integer { "integer" } else { "floating point" };
                TreeValue::Other(kind, Cow::Borrowed(written))
            }
        },
    };
    Ok(TreeNode { at: offset(json, whole), value })
}

/// Returns the tree of an object. It is an error if a name occurs twice: JSON allows it, but one of
/// the values would be lost.
fn table<'t>(json: Json<'t>, whole: &'t str) -> Result<TreeTable<'t>, UnplacedError> {
    let mut table = TreeTable::new(TableForm::Inline);
    let mut members = json.members();
    while let Some((name, value)) = members.next_as_written() {
        let at = offset(name, whole);
        let name = KeyName { at, text: name.as_str().unwrap_or_default() };
        if table.place(&name).is_some() {
            return Err(UnplacedError::at(at, format!("`{}` is there twice", name.text)));
        }
        table.push(name, node(value, whole)?)?;
    }
    Ok(table)
}

/// Returns the offset of a part of a text.
fn offset(part: Json<'_>, whole: &str) -> usize {
    part.text().as_ptr().addr() - whole.as_ptr().addr()
}

impl TreeNode<'_> {
    /// Adds the parts of another table that this one lacks.
    pub(crate) fn add(&mut self, other: Self) -> Result<(), UnplacedError> {
        let (TreeValue::Table(own), TreeValue::Table(other)) = (&mut self.value, other.value)
        else {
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
            TreeValue::Null => out.push_str("null"),
            TreeValue::Bool(_) | TreeValue::Integer(_) => out.extend(self.as_plain()),
            TreeValue::Text(text) => quote(text, out),
            TreeValue::Other(_, written) => out.push_str(written),
            TreeValue::List(nodes) => {
                out.push('[');
                for (at, node) in nodes.iter().enumerate() {
                    out.push_str(comma(at));
                    node.write_json(out);
                }
                out.push(']');
            }
            TreeValue::Table(table) => {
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
