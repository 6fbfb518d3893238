//! Finds the parts that errors name in the text of a file.

use alloc::format;
use alloc::string::String;

use super::{TreeNode, TreeValue};

/// Returns the line and the column of a byte, both from 1.
pub(crate) fn line_and_column(text: &str, at: usize) -> (usize, usize) {
    let before = text.get(..at).unwrap_or(text);
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    (before.matches('\n').count() + 1, before[line_start..].chars().count() + 1)
}

impl TreeNode<'_> {
    /// Returns the part at a path such as `views.orders.on.Paid[1].when`, or the last one on the way
    /// there. Names may have dots.
    pub(crate) fn find(&self, path: &str) -> &Self {
        let path = path.strip_prefix('.').unwrap_or(path);
        let next = match &self.value {
            // The expression of `append` is one level down.
            TreeValue::Table(_) if path.is_empty() => {
                self.member("value").filter(|_| self.member("limit").is_some()).map(|it| (it, ""))
            }
            TreeValue::Table(table) => {
                let entries = table.entries.iter();
                let rests =
                    entries.filter_map(|(name, it)| Some((it, path.strip_prefix(&*name.text)?)));
                let whole =
                    rests.filter(|(_, rest)| rest.is_empty() || rest.starts_with(['.', '[']));
                whole.min_by_key(|(_, rest)| rest.len())
            }
            TreeValue::List(nodes) => {
                match path.strip_prefix('[').and_then(|it| it.split_once(']')) {
                    Some((index, rest)) => {
                        index.parse().ok().and_then(|at: usize| nodes.get(at)).map(|it| (it, rest))
                    }
                    None => nodes.first().filter(|_| nodes.len() == 1).map(|it| (it, path)),
                }
            }
            _ => None,
        };
        next.map_or(self, |(node, rest)| node.find(rest))
    }

    /// Returns the offset in the file of the first name in a table whose value is no table.
    pub(crate) fn first_name_offset(&self) -> Option<usize> {
        let TreeValue::Table(table) = &self.value else { return None };
        table.entries.iter().find(|(_, node)| !node.is_table()).map(|(name, _)| name.at)
    }

    /// Returns the path of the part at a line and column of a file in JSON, with a dot before each name.
    pub(crate) fn path_to(&self, file: &str, place: (usize, usize)) -> String {
        let has_begun = |at| line_and_column(file, at) <= place;
        let path = match &self.value {
            TreeValue::Table(table) => {
                let begun = table.entries.partition_point(|(name, _)| has_begun(name.at));
                let entry = table.entries[..begun].last();
                entry.map(|(name, node)| [".", &name.text, &node.path_to(file, place)].concat())
            }
            TreeValue::List(nodes) => {
                let index = nodes.partition_point(|node| has_begun(node.at)).checked_sub(1);
                index.map(|index| format!("[{index}]{}", nodes[index].path_to(file, place)))
            }
            _ => None,
        };
        path.unwrap_or_default()
    }

    /// Returns the offset in the file of this part, or of a byte of its text. Escapes make the text
    /// shorter than it is written.
    pub(crate) fn source_offset(&self, file: &str, offset: Option<usize>) -> usize {
        let (Some(mut left), TreeValue::Text(_)) = (offset, &self.value) else { return self.at };
        let written = file.get(self.at..).unwrap_or_default();
        let has_escapes = written.starts_with('"');
        let mut rest = match written.strip_prefix("\"\"\"").or(written.strip_prefix("'''")) {
            Some(long) => long.strip_prefix("\r\n").or(long.strip_prefix('\n')).unwrap_or(long),
            None => written.get(1..).unwrap_or_default(),
        };
        while let Some(sign) = rest.chars().next() {
            let (length, read) = if has_escapes && sign == '\\' {
                escape(rest)
            } else {
                (sign.len_utf8(), sign.len_utf8())
            };
            let Some(less) = left.checked_sub(read) else { break };
            left = less;
            rest = rest.get(length..).unwrap_or_default();
        }
        file.len() - rest.len()
    }
}

/// Returns the bytes of the escape at the start of a text, and those that it stands for.
fn escape(text: &str) -> (usize, usize) {
    let digits = match text.as_bytes().get(1) {
        Some(b'x') => 2,
        Some(b'u') => 4,
        Some(b'U') => 8,
        Some(sign) if sign.is_ascii_whitespace() => {
            return (text.len() - text[1..].trim_start().len(), 0);
        }
        _ => return (2, 1),
    };
    let code = text.get(2..2 + digits).and_then(|code| u32::from_str_radix(code, 16).ok());
    // In JSON, two escapes of surrogates stand for four bytes.
    (2 + digits, code.and_then(char::from_u32).map_or(2, char::len_utf8))
}
