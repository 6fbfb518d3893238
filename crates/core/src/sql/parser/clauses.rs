//! Finds the places of the clauses of a `SELECT` in its text, for code that edits it.
//!
//! Only the outermost level is looked at, and parameters such as `:from` need no values yet. The engine
//! parses the edited text, and reports what is invalid.

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use super::lexer::{Token, TokenKind, tokens};

/// The words that begin the clauses after `WHERE`.
const LATER_CLAUSES: [&str; 8] =
    ["GROUP", "HAVING", "WINDOW", "QUALIFY", "ORDER", "LIMIT", "OFFSET", "FETCH"];

/// The words after the name of a view that are no alias.
const JOIN_WORDS: [&str; 10] =
    ["JOIN", "INNER", "LEFT", "RIGHT", "FULL", "CROSS", "NATURAL", "ON", "USING", ","];

/// The clauses of a single `SELECT` without `WITH`.
#[derive(Debug)]
#[non_exhaustive]
pub struct SelectClauses {
    /// The views after `FROM` and `JOIN`.
    pub sources: Vec<ViewSource>,
    /// The end of `FROM` with its joins.
    pub sources_end: usize,
    /// The place of the condition after `WHERE`.
    pub condition: Option<Range<usize>>,
    /// The end of the text, without a comment or a semicolon there.
    pub end: usize,
    /// The columns of the form `function(argument) AS name`: their names, and their functions in lower case.
    pub calls: Vec<(String, String)>,
}

/// A view after `FROM` or `JOIN`.
#[derive(Debug)]
#[non_exhaustive]
pub struct ViewSource {
    /// Its name.
    pub view: String,
    /// The name that qualifies its columns.
    pub alias: String,
    /// True if an outer join may keep rows that have no match in it.
    pub is_optional: bool,
    /// The place of both names.
    pub place: Range<usize>,
}

impl Token {
    fn is(&self, words: &[&str]) -> bool {
        match &self.kind {
            TokenKind::Word(own) => words.iter().any(|word| word.eq_ignore_ascii_case(own)),
            TokenKind::Symbol(own) => words.contains(own),
            TokenKind::Sign(':') => words.contains(&":"),
            _ => false,
        }
    }

    fn name(&self) -> Option<String> {
        match &self.kind {
            TokenKind::Word(name) | TokenKind::Quoted(name) | TokenKind::Text(name) => {
                Some(name.clone())
            }
            _ => None,
        }
    }
}

impl SelectClauses {
    /// Returns none for another text, and if a quote, a comment or a parenthesis lacks its counterpart.
    pub fn of(sql: &str) -> Option<Self> {
        let all = tokens(sql).ok()?;
        let outer = outside_parentheses(&all)?;
        if outer.iter().any(|it| it.is(&["WITH", "UNION", "EXCEPT", "INTERSECT"])) {
            return None;
        }
        // `IS DISTINCT FROM` begins no clause, and neither do `:from` and `orders.limit`.
        let clause = |words: &[&str], after: usize| {
            (after + 1..outer.len())
                .find(|at| outer[*at].is(words) && !outer[at - 1].is(&["DISTINCT", "AS", ":", "."]))
        };
        let from = clause(&["FROM"], 0)?;
        let filter = clause(&["WHERE"], from);
        let later = clause(&LATER_CLAUSES, filter.unwrap_or(from)).unwrap_or(outer.len());
        let joined = &outer[from..filter.unwrap_or(later)];
        let starts = (0..joined.len()).filter(|at| *at == 0 || joined[*at].is(&["JOIN", ","]));
        let items = outer[1..from].split(|it| it.is(&[","]));
        Some(Self {
            sources: starts.filter_map(|at| view_source(joined, at + 1)).collect(),
            sources_end: joined.last()?.end,
            condition: filter.map(|at| outer[at].end..outer[later - 1].end),
            end: outer.last()?.end,
            calls: items.filter_map(|item| call(item, &all)).collect(),
        })
    }
}

/// Returns the source that begins at a token of `FROM`, if it is a view whose columns keep their names.
fn view_source(joined: &[&Token], start: usize) -> Option<ViewSource> {
    let (before, after) = joined.split_at(start);
    let own = after
        .split(|it| it.is(&JOIN_WORDS))
        .next()
        .filter(|own| !own.iter().any(|it| it.is(&[")"])))?;
    let (view, alias) = own.first().zip(own.last())?;
    Some(ViewSource {
        view: view.name()?,
        alias: alias.name()?,
        is_optional: before.iter().any(|it| it.is(&["LEFT", "FULL"]))
            || after.iter().any(|it| it.is(&["RIGHT", "FULL"])),
        place: view.offset..alias.end,
    })
}

/// Returns one of the [`SelectClauses::calls`], unless its argument is a list, a call or `DISTINCT`.
fn call(item: &[&Token], all: &[Token]) -> Option<(String, String)> {
    let [function, close, word, name] = item else { return None };
    let mut argument =
        all.iter().filter(|it| function.end <= it.offset && it.end < close.end).skip(1);
    (close.is(&[")"]) && word.is(&["AS"]) && !argument.any(|it| it.is(&["(", ",", "DISTINCT"])))
        .then_some((name.name()?, function.name()?.to_ascii_lowercase()))
}

/// Returns the tokens of the outermost level. Of a pair of parentheses, only the closing one is there.
fn outside_parentheses(all: &[Token]) -> Option<Vec<&Token>> {
    let mut outer = Vec::new();
    let mut depth = 0_usize;
    for token in all {
        depth = (depth + usize::from(token.is(&["("]))).checked_sub(token.is(&[")"]).into())?;
        if depth == 0 && !token.is(&[";"]) && token.kind != TokenKind::End {
            outer.push(token);
        }
    }
    (depth == 0).then_some(outer)
}
