//! A definitions file as a tree, read from TOML or JSON. Each value knows its place in the text.
//!
//! Both syntaxes give the same `TreeNode`s, so one reader checks their shape. An `UnplacedError`
//! has only a byte offset or a path; lines are counted when the error is reported.

mod json;
mod place;
mod toml;

use alloc::borrow::{Cow, ToOwned as _};
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use alloc::{format, vec};

use super::DefinitionsError;
pub(crate) use place::line_and_column;

/// A value, and its offset in the text in bytes.
#[derive(Debug)]
pub(crate) struct TreeNode<'t> {
    at: usize,
    value: TreeValue<'t>,
}

#[derive(Debug)]
enum TreeValue<'t> {
    Null,
    Bool(bool),
    Integer(i64),
    Text(Cow<'t, str>),
    /// A value that no definition has, such as a float or a date: its type and its text.
    Other(&'static str, Cow<'t, str>),
    List(Vec<TreeNode<'t>>),
    Table(TreeTable<'t>),
}

#[derive(Debug)]
struct TreeTable<'t> {
    form: TableForm,
    entries: Vec<(KeyName<'t>, TreeNode<'t>)>,
    /// The indexes of the entries in the order of their names.
    by_name: Vec<u16>,
}

impl<'t> TreeTable<'t> {
    const fn new(form: TableForm) -> Self {
        Self { form, entries: Vec::new(), by_name: Vec::new() }
    }

    fn search(&self, name: &KeyName<'_>) -> Result<usize, usize> {
        self.by_name.binary_search_by(|at| (*self.entries[usize::from(*at)].0.text).cmp(&name.text))
    }

    /// Returns the index of the entry with this name.
    fn place(&self, name: &KeyName<'_>) -> Option<usize> {
        self.search(name).ok().map(|at| self.by_name[at].into())
    }

    /// Adds an entry with a new name, and returns its index.
    fn push(&mut self, name: KeyName<'t>, node: TreeNode<'t>) -> Result<usize, UnplacedError> {
        let Ok(index) = u16::try_from(self.entries.len()) else {
            let problem = "too many columns, views or types: a table has at most 65,536 entries";
            return Err(UnplacedError::at(name.at, problem));
        };
        let (Ok(at) | Err(at)) = self.search(&name);
        self.by_name.insert(at, index);
        self.entries.push((name, node));
        Ok(index.into())
    }
}

/// The way in which a table was written. TOML allows additions to it accordingly.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TableForm {
    /// In braces, as a whole.
    Inline,
    /// With a header.
    Header,
    /// As a part of a longer header.
    Implicit,
    /// With a key that has dots.
    Dotted,
}

#[derive(Debug)]
struct KeyName<'t> {
    at: usize,
    text: Cow<'t, str>,
}

/// An error whose line is not known yet.
#[derive(Debug)]
pub(crate) enum UnplacedError {
    /// An error at a place in the text.
    Shape {
        /// The offset in bytes.
        at: usize,
        /// The expected and the found text.
        problem: String,
    },
    /// An error in a part that was read.
    Meaning {
        /// The part, such as `views.orders`.
        place: String,
        /// The problem.
        problem: String,
    },
}

impl UnplacedError {
    fn at(at: usize, problem: impl Into<String>) -> Self {
        Self::Shape { at, problem: problem.into() }
    }

    pub(crate) fn meaning(place: String, problem: impl Into<String>) -> Self {
        Self::Meaning { place, problem: problem.into() }
    }

    /// Returns the error with its line in the text.
    pub(crate) fn within(self, text: &str) -> DefinitionsError {
        match self {
            Self::Meaning { place, problem } => DefinitionsError::Meaning { place, problem },
            Self::Shape { at, problem } => {
                let (line, column) = line_and_column(text, at);
                DefinitionsError::Shape { line, column, problem }
            }
        }
    }
}

/// Reads an object that JavaScript turned into JSON.
#[cfg(feature = "javascript")]
pub(crate) fn from_json<T>(
    text: &str,
    read: impl FnOnce(&TreeNode<'_>) -> Result<T, UnplacedError>,
) -> Result<T, UnplacedError> {
    json::read(text).and_then(|node| read(&node))
}

/// Reads a text as JSON if the first character that is not blank is `{`, otherwise as TOML.
pub(crate) fn read(text: &str) -> Result<TreeNode<'_>, UnplacedError> {
    if text.trim_start().starts_with('{') { json::read(text) } else { toml::read(text) }
}

impl<'t> TreeNode<'t> {
    /// Returns an error at this place.
    pub(crate) fn wrong(&self, problem: impl Into<String>) -> UnplacedError {
        UnplacedError::at(self.at, problem)
    }

    /// Returns the error for another type than was expected.
    pub(crate) fn unlike(&self, expected: &str) -> UnplacedError {
        let found = match &self.value {
            TreeValue::Null => "null".to_owned(),
            TreeValue::Bool(truth) => format!("boolean `{truth}`"),
            TreeValue::Integer(number) => format!("integer `{number}`"),
            TreeValue::Text(text) => format!("string {text:?}"),
            TreeValue::Other(kind, written) => format!("{kind} `{written}`"),
            TreeValue::List(_) => "a list".to_owned(),
            TreeValue::Table(_) => "a table".to_owned(),
        };
        self.wrong(format!("invalid type: {found}, expected {expected}"))
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        if let TreeValue::Text(text) = &self.value { Some(text) } else { None }
    }

    /// Returns an integer or a boolean as it is written.
    pub(crate) fn as_plain(&self) -> Option<String> {
        match &self.value {
            TreeValue::Integer(number) => Some(number.to_string()),
            TreeValue::Bool(truth) => Some(truth.to_string()),
            _ => None,
        }
    }

    pub(crate) fn as_list(&self) -> Option<&[TreeNode<'t>]> {
        if let TreeValue::List(nodes) = &self.value { Some(nodes) } else { None }
    }

    pub(crate) fn is_table(&self) -> bool {
        matches!(self.value, TreeValue::Table(_))
    }

    pub(crate) fn text(&self) -> Result<String, UnplacedError> {
        self.as_str().map(str::to_owned).ok_or_else(|| self.unlike("a string"))
    }

    pub(crate) fn truth(&self) -> Result<bool, UnplacedError> {
        if let TreeValue::Bool(truth) = self.value {
            Ok(truth)
        } else {
            Err(self.unlike("a boolean"))
        }
    }

    /// Returns an integer, if it fits.
    pub(crate) fn count<N: TryFrom<i64>>(&self, expected: &str) -> Result<N, UnplacedError> {
        let TreeValue::Integer(number) = self.value else { return Err(self.unlike(expected)) };
        let wrong = || format!("invalid value: integer `{number}`, expected {expected}");
        N::try_from(number).map_err(|_| self.wrong(wrong()))
    }

    pub(crate) fn list(&self) -> Result<&[TreeNode<'t>], UnplacedError> {
        self.as_list().ok_or_else(|| self.unlike("a list"))
    }

    pub(crate) fn texts(&self) -> Result<Vec<String>, UnplacedError> {
        self.list()?.iter().map(Self::text).collect()
    }

    /// Returns a list of texts. A single text counts as a list of one.
    pub(crate) fn one_or_list(&self) -> Result<Vec<String>, UnplacedError> {
        match &self.value {
            TreeValue::Text(text) => Ok(vec![text.clone().into_owned()]),
            TreeValue::List(_) => self.texts(),
            _ => Err(self.unlike("an expression or a list of expressions")),
        }
    }

    /// Returns names that the user chose, with their values and in the order of the file.
    pub(crate) fn entries(
        &self,
    ) -> Result<impl Iterator<Item = (&str, &TreeNode<'t>)>, UnplacedError> {
        let TreeValue::Table(table) = &self.value else {
            return Err(self.unlike("a table of names"));
        };
        if let Some((name, _)) = table.entries.iter().find(|(name, _)| name.text.is_empty()) {
            return Err(UnplacedError::at(name.at, "an empty name"));
        }
        Ok(table.entries.iter().map(|(name, node)| (&*name.text, node)))
    }

    pub(crate) fn pairs(&self) -> Result<Vec<(String, String)>, UnplacedError> {
        self.entries()?.map(|(name, node)| Ok((name.to_owned(), node.text()?))).collect()
    }

    /// Returns a field of a table that may have any others. Null counts as missing.
    pub(crate) fn member(&self, field: &str) -> Option<&Self> {
        let TreeValue::Table(table) = &self.value else { return None };
        let (_, node) = table.entries.iter().find(|(name, _)| name.text == field)?;
        (!matches!(node.value, TreeValue::Null)).then_some(node)
    }

    /// Returns the fields of a table. It is an error if there are others than the known ones.
    pub(crate) fn fields(&self, known: &[&str]) -> Result<KnownFields<'_, 't>, UnplacedError> {
        let TreeValue::Table(table) = &self.value else { return Err(self.unlike("a table")) };
        let unknown = |(name, _): &&(KeyName<'_>, _)| !known.contains(&&*name.text);
        let Some((name, _)) = table.entries.iter().find(unknown) else {
            return Ok(KnownFields { node: self });
        };
        let quoted: Vec<_> = known.iter().map(|known| format!("`{known}`")).collect();
        let expected = match &quoted[..] {
            [one] => one.clone(),
            [one, other] => format!("{one} or {other}"),
            _ => format!("one of {}", quoted.join(", ")),
        };
        Err(UnplacedError::at(
            name.at,
            format!("unknown field `{}`, expected {expected}", name.text),
        ))
    }
}

/// The fields of a table, all of which are known.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KnownFields<'n, 't> {
    node: &'n TreeNode<'t>,
}

impl<'n, 't> KnownFields<'n, 't> {
    /// Returns a field, if there is one. Null counts as missing.
    pub(crate) fn get(self, field: &str) -> Option<&'n TreeNode<'t>> {
        self.node.member(field)
    }

    pub(crate) fn need(self, field: &str) -> Result<&'n TreeNode<'t>, UnplacedError> {
        self.get(field).ok_or_else(|| self.node.wrong(format!("missing field `{field}`")))
    }

    pub(crate) fn text(self, field: &str) -> Result<Option<String>, UnplacedError> {
        self.get(field).map(TreeNode::text).transpose()
    }

    /// Returns names with their texts, or none if the field is missing.
    pub(crate) fn pairs(self, field: &str) -> Result<Vec<(String, String)>, UnplacedError> {
        self.get(field).map_or_else(|| Ok(Vec::new()), TreeNode::pairs)
    }
}
