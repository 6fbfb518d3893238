//! Reads a TOML text into a tree.

use alloc::borrow::{Cow, ToOwned as _};
use alloc::format;
use alloc::vec::Vec;
use core::mem;
use core::slice::Iter;

use toml_parser::decoder::ScalarKind;
use toml_parser::lexer::Token;
use toml_parser::parser::{Event, EventKind, RecursionGuard, ValidateWhitespace, parse_document};
use toml_parser::{Expected, ParseError, Source};

use super::{KeyName, TableForm, TreeNode, TreeTable, TreeValue, UnplacedError};

/// The deepest nesting that is allowed.
const MAX_DEPTH: u32 = 80;

pub(super) fn read(text: &str) -> Result<TreeNode<'_>, UnplacedError> {
    let source = Source::new(text);
    let events = events(source)?;
    let mut root = TreeTable::new(TableForm::Header);
    TomlReader { source, events: events.iter() }.document(&mut root)?;
    Ok(TreeNode { at: 0, value: TreeValue::Table(root) })
}

/// Checks the grammar of a text. Returns the events of the parser without separators, space and
/// comments.
///
/// This and [`tokens`] are not inlined: WebAssembly engines take the loops of a large function for
/// hot ones, and compile all of it again.
#[inline(never)]
fn events(source: Source<'_>) -> Result<Vec<Event>, UnplacedError> {
    let tokens = tokens(source);
    let mut events = Vec::with_capacity(tokens.len());
    let mut error = None;
    let mut checked = ValidateWhitespace::new(&mut events, source);
    parse_document(&tokens, &mut RecursionGuard::new(&mut checked, MAX_DEPTH), &mut error);
    refuse(error)?;
    events.retain(|event| {
        use EventKind::{Comment, KeySep, KeyValSep, Newline, ValueSep, Whitespace};
        !matches!(event.kind(), Comment | KeySep | KeyValSep | Newline | ValueSep | Whitespace)
    });
    Ok(events)
}

#[inline(never)]
fn tokens(source: Source<'_>) -> Vec<Token> {
    source.lex().into_vec()
}

fn refuse(error: Option<ParseError>) -> Result<(), UnplacedError> {
    let Some(error) = error else { return Ok(()) };
    let mut problem = error.description().to_owned();
    for (place, expected) in error.expected().into_iter().flatten().enumerate() {
        problem.push_str(if place == 0 { ", expected " } else { ", " });
        match expected {
            Expected::Literal("\n") => problem.push_str("newline"),
            Expected::Literal(literal) => {
                problem.extend(["`", literal, "`"]);
            }
            Expected::Description(text) => problem.push_str(text),
            _ => problem.push_str("something else"),
        }
    }
    Err(UnplacedError::at(error.unexpected().map_or(0, |span| span.start()), problem))
}

/// Builds the tree from the events of a text with valid grammar.
struct TomlReader<'t, 'e> {
    source: Source<'t>,
    events: Iter<'e, Event>,
}

impl<'t> TomlReader<'t, '_> {
    fn document(&mut self, root: &mut TreeTable<'t>) -> Result<(), UnplacedError> {
        let mut table = &mut *root;
        while let Some(event) = self.events.next() {
            match event.kind() {
                EventKind::StdTableOpen | EventKind::ArrayTableOpen => {
                    let mut path = self.path()?;
                    self.events.next();
                    let Some(last) = path.pop() else { continue };
                    let parent = descend(root, path, TableForm::Implicit)?;
                    let is_list = event.kind() == EventKind::ArrayTableOpen;
                    table = open(parent, last, event.span().start(), is_list)?;
                }
                EventKind::SimpleKey => self.entry(event, table)?,
                _ => {}
            }
        }
        Ok(())
    }

    /// Reads a key, with or without dots, and its value.
    fn entry(&mut self, first: &Event, table: &mut TreeTable<'t>) -> Result<(), UnplacedError> {
        let mut last = self.name(first)?;
        let mut path = Vec::new();
        for next in self.path()? {
            path.push(mem::replace(&mut last, next));
        }
        let parent = descend(table, path, TableForm::Dotted)?;
        if parent.place(&last).is_some() {
            return Err(duplicate(last.at));
        }
        if let Some(event) = self.events.next() {
            let value = self.value(event)?;
            parent.push(last, value)?;
        }
        Ok(())
    }

    /// Reads the names that come next.
    fn path(&mut self) -> Result<Vec<KeyName<'t>>, UnplacedError> {
        let mut path = Vec::new();
        while let [event, ..] = self.events.as_slice()
            && event.kind() == EventKind::SimpleKey
        {
            self.events.next();
            path.push(self.name(event)?);
            if path.len() > MAX_DEPTH as usize {
                return Err(UnplacedError::at(event.span().start(), "recursion limit"));
            }
        }
        Ok(path)
    }

    #[inline(never)]
    fn name(&self, event: &Event) -> Result<KeyName<'t>, UnplacedError> {
        let mut text = Cow::Borrowed("");
        let mut error = None;
        if let Some(raw) = self.source.get(event) {
            raw.decode_key(&mut text, &mut error);
        }
        refuse(error)?;
        Ok(KeyName { at: event.span().start(), text })
    }

    fn value(&mut self, first: &Event) -> Result<TreeNode<'t>, UnplacedError> {
        let value = match first.kind() {
            EventKind::ArrayOpen => {
                let mut nodes = Vec::new();
                while let Some(event) = self.events.next()
                    && event.kind() != EventKind::ArrayClose
                {
                    nodes.push(self.value(event)?);
                }
                TreeValue::List(nodes)
            }
            EventKind::InlineTableOpen => {
                let mut table = TreeTable::new(TableForm::Inline);
                while let Some(event) = self.events.next()
                    && event.kind() != EventKind::InlineTableClose
                {
                    self.entry(event, &mut table)?;
                }
                TreeValue::Table(table)
            }
            _ => self.scalar(first)?,
        };
        Ok(TreeNode { at: first.span().start(), value })
    }

    #[inline(never)]
    fn scalar(&self, event: &Event) -> Result<TreeValue<'t>, UnplacedError> {
        let mut text = Cow::Borrowed("");
        let mut error = None;
        let Some(raw) = self.source.get(event) else { return Ok(TreeValue::Null) };
        let kind = raw.decode_scalar(&mut text, &mut error);
        refuse(error)?;
        Ok(match kind {
            ScalarKind::String => TreeValue::Text(text),
            ScalarKind::Boolean(truth) => TreeValue::Bool(truth),
            ScalarKind::DateTime => TreeValue::Other("datetime", text),
            ScalarKind::Float => TreeValue::Other("floating point", text),
            ScalarKind::Integer(radix) => i64::from_str_radix(&text, radix.value())
                .map_or_else(|_| TreeValue::Other("integer", text), TreeValue::Integer),
        })
    }
}

impl<'t> TreeTable<'t> {
    /// Returns the value of a name. Adds a table of this form if there is none.
    fn child(
        &mut self,
        name: KeyName<'t>,
        form: TableForm,
    ) -> Result<&mut TreeNode<'t>, UnplacedError> {
        let empty = TreeNode { at: name.at, value: TreeValue::Table(TreeTable::new(form)) };
        let place = self.place(&name).map_or_else(|| self.push(name, empty), Ok)?;
        Ok(&mut self.entries[place].1)
    }
}

/// Returns the table at a path, and adds the missing ones. The path is from a header if `form` is
/// implicit, otherwise from a key with dots. A header can add to any table that is not written as a
/// whole, and to the last one in a list of headers. A key with dots can only add to tables that
/// have no header.
fn descend<'n, 't>(
    mut table: &'n mut TreeTable<'t>,
    path: Vec<KeyName<'t>>,
    form: TableForm,
) -> Result<&'n mut TreeTable<'t>, UnplacedError> {
    for name in path {
        let at = name.at;
        let text = name.text.clone();
        let Some(next) = table.child(name, form)?.newest(form) else {
            return Err(UnplacedError::at(
                at,
                format!("`{text}` is not a table, so it has no parts"),
            ));
        };
        match (next.form, form) {
            (TableForm::Inline, _) => {
                return Err(UnplacedError::at(at, format!("`{text}` is a whole table already")));
            }
            (TableForm::Header, TableForm::Dotted) => return Err(duplicate(at)),
            (TableForm::Implicit, TableForm::Dotted) => next.form = form,
            _ => {}
        }
        table = next;
    }
    Ok(table)
}

/// Returns the table that a header opens.
fn open<'n, 't>(
    parent: &'n mut TreeTable<'t>,
    name: KeyName<'t>,
    at: usize,
    is_list: bool,
) -> Result<&'n mut TreeTable<'t>, UnplacedError> {
    let is_new = parent.place(&name).is_none();
    let name_at = name.at;
    let mut node = parent.child(name, TableForm::Implicit)?;
    if is_list {
        if is_new {
            *node = TreeNode { at, value: TreeValue::List(Vec::new()) };
        }
        let TreeValue::List(nodes) = &mut node.value else { return Err(duplicate(name_at)) };
        if !is_new && !nodes.last().is_some_and(TreeNode::has_header) {
            return Err(duplicate(name_at));
        }
        let table = TreeTable::new(TableForm::Implicit);
        node = nodes.push_mut(TreeNode { at, value: TreeValue::Table(table) });
    }
    match &mut node.value {
        TreeValue::Table(table) if table.form == TableForm::Implicit => {
            table.form = TableForm::Header;
            node.at = at;
            Ok(table)
        }
        _ => Err(duplicate(name_at)),
    }
}

impl<'t> TreeNode<'t> {
    /// Returns this table or, for a header, the last one in a list of headers.
    fn newest(&mut self, form: TableForm) -> Option<&mut TreeTable<'t>> {
        match &mut self.value {
            TreeValue::Table(table) => Some(table),
            TreeValue::List(nodes) if form == TableForm::Implicit => {
                nodes.last_mut().filter(|node| node.has_header())?.newest(form)
            }
            _ => None,
        }
    }

    fn has_header(&self) -> bool {
        matches!(&self.value, TreeValue::Table(table) if table.form == TableForm::Header)
    }
}

fn duplicate(at: usize) -> UnplacedError {
    UnplacedError::at(at, "duplicate key")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use toml::Value as Other;

    use super::super::{TreeNode, TreeValue, read};

    /// Returns the tree as the `toml` crate would have it, as far as definitions need it.
    fn same(node: &TreeNode<'_>) -> Other {
        match &node.value {
            TreeValue::Null => Other::String(String::new()),
            TreeValue::Bool(truth) => Other::Boolean(*truth),
            TreeValue::Integer(number) => Other::Integer(*number),
            TreeValue::Text(text) => Other::String(text.to_string()),
            TreeValue::Other(_, written) => Other::String(written.to_string()),
            TreeValue::List(nodes) => Other::Array(nodes.iter().map(same).collect()),
            TreeValue::Table(table) => Other::Table(
                table
                    .entries
                    .iter()
                    .map(|(name, node)| (name.text.to_string(), same(node)))
                    .collect(),
            ),
        }
    }

    fn any_path() -> impl Strategy<Value = String> {
        prop::collection::vec(prop::sample::select(&["a", "b", "\"c\"", "'d'"][..]), 1..4)
            .prop_map(|names| names.join("."))
    }

    fn any_value() -> impl Strategy<Value = String> {
        let plain = ["1", "0x1f", "true", "'x'", "\"\\u00e9\"", "'''\n y'''", "[]", "{}"];
        let plain = prop::sample::select(plain.to_vec()).prop_map(str::to_owned);
        plain.prop_recursive(2, 6, 3, |inner| {
            let entry = (any_path(), inner.clone()).prop_map(|(path, value)| path + " = " + &value);
            prop_oneof![
                prop::collection::vec(inner, 1..3)
                    .prop_map(|all| format!("[{}, ]", all.join(", "))),
                prop::collection::vec(entry, 1..3)
                    .prop_map(|all| format!("{{{}}}", all.join(", "))),
            ]
        })
    }

    fn any_line() -> impl Strategy<Value = String> {
        prop_oneof![
            any_path().prop_map(|path| format!("[{path}]")),
            any_path().prop_map(|path| format!("[[{path}]] # again")),
            (any_path(), any_value()).prop_map(|(path, value)| format!("{path} = {value}")),
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2_000))]

        #[test]
        fn a_text_is_read_as_another_reader_of_toml_does(
            lines in prop::collection::vec(any_line(), 0..6),
        ) {
            let text = lines.join("\n");
            let read = read(&text).map(|node| same(&node));
            match (read, toml::from_str::<toml::Table>(&text)) {
                (Ok(read), Ok(other)) => prop_assert_eq!(read, Other::Table(other)),
                (Err(_), Err(_)) => {}
                // The `toml` crate lets a key with dots add to such a list, which TOML does not.
                (Err(_), Ok(_)) => prop_assert!(text.contains("[["), "{text}"),
                (read, other) => prop_assert!(false, "{text}\n{read:?}\n{other:?}"),
            }
        }
    }
}
