//! The headers and entries of a TOML text, with their places.

use std::ops::Range;

use toml_parser::Source;
use toml_parser::parser::{Event, EventKind, RecursionGuard, parse_document};

/// The deepest nesting that is read.
const MAX_DEPTH: u32 = 80;

/// A header, or a key with its value.
#[derive(Debug, Default)]
pub(in crate::model) struct Statement {
    pub(in crate::model) is_header: bool,
    /// True if it is a header that begins with `views`, or stands under one.
    pub(super) is_under_views: bool,
    /// Its keys, after those of the header above it.
    pub(in crate::model) path: Vec<String>,
    /// The bytes of the keys that it has itself.
    pub(in crate::model) keys: Vec<Range<usize>>,
    /// The offset of its first character.
    pub(in crate::model) start: usize,
    /// The bytes of its lines, and of the comments directly above them.
    pub(super) lines: Range<usize>,
}

impl Statement {
    /// Returns the view that it is a part of.
    pub(in crate::model) fn view(&self) -> Option<&str> {
        match self.path.as_slice() {
            [part, name, ..] if part == "views" => Some(name),
            _ => None,
        }
    }
}

/// Returns the statements of a text. The parser goes on after an error, so a text that is being typed
/// has statements too.
pub(in crate::model) fn statements(text: &str) -> Vec<Statement> {
    let source = Source::new(text);
    let mut events = Vec::<Event>::new();
    let mut guard = RecursionGuard::new(&mut events, MAX_DEPTH);
    parse_document(&source.lex().into_vec(), &mut guard, &mut ());

    let mut all = Vec::new();
    let mut open = None::<Statement>;
    let mut header = Vec::new();
    let mut depth = 0_u32;
    // The first line that the next statement takes along.
    let mut lead = 0;
    let mut is_comment = false;
    for event in events {
        let span = event.span().start()..event.span().end();
        let new =
            || Statement { start: span.start, lines: lead..text.len(), ..Statement::default() };
        match event.kind() {
            EventKind::ArrayOpen | EventKind::InlineTableOpen => depth += 1,
            EventKind::ArrayClose | EventKind::InlineTableClose => depth = depth.saturating_sub(1),
            _ if 0 < depth => {}
            EventKind::Comment => is_comment = open.is_none(),
            EventKind::StdTableOpen | EventKind::ArrayTableOpen => {
                header.clear();
                open = Some(Statement { is_header: true, ..new() });
            }
            EventKind::SimpleKey => {
                let mut key = String::new();
                if let Some(raw) = source.get(event) {
                    raw.decode_key(&mut key, &mut ());
                }
                let statement =
                    open.get_or_insert_with(|| Statement { path: header.clone(), ..new() });
                if statement.is_header {
                    header.push(key.clone());
                }
                statement.is_under_views = header.first().is_some_and(|it| it == "views");
                statement.path.push(key);
                statement.keys.push(span);
            }
            EventKind::Newline => {
                if let Some(mut statement) = open.take() {
                    statement.lines.end = span.end;
                    all.push(statement);
                }
                if !std::mem::take(&mut is_comment) {
                    lead = span.end;
                }
            }
            _ => {}
        }
    }
    all.extend(open);
    all
}
