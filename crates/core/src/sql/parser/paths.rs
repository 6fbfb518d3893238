//! Lists the names in an expression, for code that cannot bind it: a text may be incomplete, and a page
//! should not download the binder for that.

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use super::lexer::{TokenKind, tokens};

/// A word, a quoted name, or a path such as `data.items[0]."unit price"`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct SqlPath {
    /// Its names and indexes, without quotes.
    pub steps: Vec<String>,
    /// Its place in the text.
    pub place: Range<usize>,
    /// True if a parenthesis follows.
    pub is_call: bool,
}

impl SqlPath {
    /// Returns true if it begins with a name, in any case.
    pub fn has_root(&self, name: &str) -> bool {
        self.steps[0].eq_ignore_ascii_case(name)
    }

    /// Returns true if it may read a field of an event's data.
    pub fn reads_data(&self, field: &str) -> bool {
        self.has_root("data") && self.steps.get(1).is_none_or(|first| first == field)
    }
}

/// Returns the paths outside of texts and comments, up to a quote or a comment that does not end.
pub fn sql_paths(text: &str) -> Vec<SqlPath> {
    let all = tokens(text).or_else(|error| tokens(&text[..error.offset])).unwrap_or_default();
    let mut paths: Vec<SqlPath> = Vec::new();
    // Present right after a path: true if its next step has to follow.
    let mut open = None;
    for token in all {
        let path = paths.last_mut().zip(open.take());
        match (token.kind, path) {
            (
                TokenKind::Word(step) | TokenKind::Quoted(step) | TokenKind::Number(step),
                Some((path, true)),
            ) => {
                path.steps.push(step);
                path.place.end = token.end;
                open = Some(false);
            }
            (TokenKind::Word(name) | TokenKind::Quoted(name), _) => {
                let place = token.offset..token.end;
                paths.push(SqlPath { steps: [name].into(), place, is_call: false });
                open = Some(false);
            }
            (TokenKind::Symbol(sign @ ("." | "[" | "]")), Some((path, false))) => {
                path.place.end = token.end;
                open = Some(sign != "]");
            }
            (TokenKind::Symbol("("), Some((path, _))) => path.is_call = true,
            _ => {}
        }
    }
    paths
}
