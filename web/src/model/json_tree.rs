//! JSON as a tree that is parsed branch by branch.

use everview_core::json::{Json, quote};

#[cfg(test)]
mod tests;

/// The number of members that a branch shows at once.
pub(crate) const MEMBERS_AT_ONCE: usize = 200;

/// A value of a JSON text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum JsonNode {
    /// An object or an array.
    Branch {
        /// True for an array.
        is_array: bool,
        /// The number of its members.
        members: usize,
        /// Its text, from which [`members`] are parsed when the user opens it.
        text: String,
    },
    /// A string without its quotes.
    Text(String),
    /// A number, `true`, `false` or `null`, exactly as written.
    Literal(String),
}

/// Parses the value of a JSON text. A text that is not JSON is a string.
pub(crate) fn node(text: &str) -> JsonNode {
    Json::parse(text).map_or_else(|_| JsonNode::Text(text.into()), of)
}

/// Returns the members of a branch with their names or, in an array, their indices.
pub(crate) fn members(text: &str) -> Vec<(String, JsonNode)> {
    let Ok(json) = Json::parse(text) else { return Vec::new() };
    if json.text().starts_with('[') {
        json.elements().enumerate().map(|(place, value)| (place.to_string(), of(value))).collect()
    } else {
        json.members().map(|(name, value)| (name.into_owned(), of(value))).collect()
    }
}

/// Returns a JSON text with line breaks and two spaces for each level.
pub(crate) fn indented(text: &str) -> String {
    let mut out = String::with_capacity(text.len() * 2);
    write(&node(text), 0, &mut out);
    out
}

fn of(json: Json<'_>) -> JsonNode {
    match json.text().as_bytes().first() {
        Some(b'{') => JsonNode::Branch {
            is_array: false,
            members: json.members().count(),
            text: json.text().into(),
        },
        Some(b'[') => JsonNode::Branch {
            is_array: true,
            members: json.elements().count(),
            text: json.text().into(),
        },
        _ => match json.as_str() {
            Some(text) => JsonNode::Text(text.into_owned()),
            None => JsonNode::Literal(json.text().into()),
        },
    }
}

fn write(node: &JsonNode, level: usize, out: &mut String) {
    match node {
        JsonNode::Text(text) => quote(text, out),
        JsonNode::Literal(text) => out.push_str(text),
        JsonNode::Branch { is_array, members: 0, .. } => {
            out.push_str(if *is_array { "[]" } else { "{}" });
        }
        JsonNode::Branch { is_array, text, .. } => {
            out.push(if *is_array { '[' } else { '{' });
            for (index, (name, value)) in members(text).iter().enumerate() {
                out.push_str(if index == 0 { "\n" } else { ",\n" });
                out.push_str(&"  ".repeat(level + 1));
                if !is_array {
                    quote(name, out);
                    out.push_str(": ");
                }
                write(value, level + 1, out);
            }
            out.push('\n');
            out.push_str(&"  ".repeat(level));
            out.push(if *is_array { ']' } else { '}' });
        }
    }
}
