//! Reads from the tokens of a condition what kind of work it is, before it is parsed.

use alloc::string::String;
use alloc::vec::Vec;

use super::lexer::{Token, TokenKind, tokens};

/// The words before a parenthesis that call nothing.
const GROUPING_WORDS: [&str; 10] =
    ["and", "or", "not", "in", "exists", "select", "from", "where", "on", "between"];

/// Returns true if a condition has a `SELECT` in it.
pub(crate) fn has_subquery(condition: &str) -> bool {
    let begins_select = |pair: &[Token]| match &pair[0].kind {
        // A column may be called `values`.
        TokenKind::Word(word) if word.eq_ignore_ascii_case("values") => {
            pair[1].kind == TokenKind::Symbol("(")
        }
        TokenKind::Word(word) => word.eq_ignore_ascii_case("select"),
        _ => false,
    };
    condition.contains('(') && tokens(condition).is_ok_and(|all| all.windows(2).any(begins_select))
}

/// Returns the functions of a condition, and its operators that go through whole texts, in lower case.
pub(crate) fn operations(condition: &str) -> Vec<String> {
    let all = tokens(condition).unwrap_or_default();
    let operations = all.windows(2).filter_map(|pair| match &pair[0].kind {
        TokenKind::Symbol(symbol @ ("||" | "->" | "->>" | "::")) => Some((*symbol).into()),
        TokenKind::Word(word) | TokenKind::Quoted(word) => {
            let word = word.to_lowercase();
            let is_call =
                pair[1].kind == TokenKind::Symbol("(") && !GROUPING_WORDS.contains(&&*word);
            (is_call || ["like", "ilike", "glob", "collate"].contains(&&*word)).then_some(word)
        }
        _ => None,
    });
    operations.collect()
}
