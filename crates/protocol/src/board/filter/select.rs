//! Finds the sources and the `WHERE` of a `SELECT` in its text, so that conditions can be added.
//!
//! Only the outermost level is looked at. The engine parses the result, and reports what is invalid.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use everview_core::sql_name;

/// The words that begin the clauses after `WHERE`.
const LATER_CLAUSES: [&str; 8] =
    ["GROUP", "HAVING", "WINDOW", "QUALIFY", "ORDER", "LIMIT", "OFFSET", "FETCH"];

/// The words after the name of a view that are no alias.
const JOIN_WORDS: [&str; 10] =
    ["JOIN", "INNER", "LEFT", "RIGHT", "FULL", "CROSS", "NATURAL", "ON", "USING", ","];

/// A single `SELECT` without `WITH`.
#[derive(Debug)]
pub(super) struct OuterSelect<'a> {
    /// The text, without a comment or semicolon at its end.
    sql: &'a str,
    pub(super) sources: Vec<ViewSource>,
    /// The end of `FROM` with its joins.
    sources_end: usize,
    /// The place of the condition after `WHERE`.
    condition: Option<Range<usize>>,
}

/// A view after `FROM` or `JOIN`.
#[derive(Debug)]
pub(super) struct ViewSource {
    pub(super) view: String,
    pub(super) alias: String,
    /// True if an outer join may keep rows that have no match in it.
    pub(super) is_optional: bool,
    /// A `SELECT` to read in place of the view.
    pub(super) replacement: Option<String>,
    place: Range<usize>,
}

/// A word, a quoted text or a sign. Of a pair of parentheses, only the closing one is a token.
#[derive(Debug)]
struct SqlToken<'a> {
    text: &'a str,
    place: Range<usize>,
}

impl SqlToken<'_> {
    fn is(&self, words: &[&str]) -> bool {
        words.iter().any(|word| word.eq_ignore_ascii_case(self.text))
    }

    fn name(&self) -> String {
        self.text.trim_matches(['"', '`']).into()
    }
}

impl<'a> OuterSelect<'a> {
    pub(super) fn parse(sql: &'a str) -> Option<Self> {
        let tokens = outer_tokens(sql)?;
        if tokens.iter().any(|it| it.is(&["WITH", "UNION", "EXCEPT", "INTERSECT"])) {
            return None;
        }
        // `IS DISTINCT FROM` begins no clause, and neither do `:from` and `orders.limit`.
        let clause = |words: &[&str], after: usize| {
            (after + 1..tokens.len()).find(|at| {
                tokens[*at].is(words) && !tokens[at - 1].is(&["DISTINCT", "AS", ":", "."])
            })
        };
        let from = clause(&["FROM"], 0)?;
        let filter = clause(&["WHERE"], from);
        let later = clause(&LATER_CLAUSES, filter.unwrap_or(from)).unwrap_or(tokens.len());
        let joined = &tokens[from..filter.unwrap_or(later)];
        let starts = (0..joined.len()).filter(|at| *at == 0 || joined[*at].is(&["JOIN", ","]));
        Some(Self {
            sql: &sql[..tokens.last()?.place.end],
            sources: starts.filter_map(|at| view_source(joined, at + 1)).collect(),
            sources_end: joined.last()?.place.end,
            condition: filter.map(|at| tokens[at].place.end..tokens[later - 1].place.end),
        })
    }

    /// Returns the text with further conditions, and with the replacements of its sources.
    pub(super) fn to_sql(&self, conditions: &[String]) -> String {
        let mut sql = String::from(self.sql);
        let added = conditions.join("\n  AND ");
        match self.condition.clone() {
            _ if conditions.is_empty() => {}
            Some(place) => {
                let own = self.sql[place.clone()].trim_start();
                sql.replace_range(place, &format!(" ({own})\n  AND {added} "));
            }
            None => sql.insert_str(self.sources_end, &format!("\nWHERE {added} ")),
        }
        for ViewSource { alias, replacement, place, .. } in self.sources.iter().rev() {
            if let Some(select) = replacement {
                sql.replace_range(place.clone(), &format!("({select}) AS {}", sql_name(alias)));
            }
        }
        sql
    }
}

/// Returns the source that begins at a token of `FROM`, if it is a view whose columns keep their names.
fn view_source(joined: &[SqlToken<'_>], start: usize) -> Option<ViewSource> {
    let (before, after) = joined.split_at(start);
    let own = after.split(|it| it.is(&JOIN_WORDS)).next()?;
    let view = own.first()?;
    let alias = own.last()?;
    own.iter().all(|it| it.text != ")").then(|| ViewSource {
        view: view.name(),
        alias: alias.name(),
        is_optional: before.iter().any(|it| it.is(&["LEFT", "FULL"]))
            || after.iter().any(|it| it.is(&["RIGHT", "FULL"])),
        replacement: None,
        place: view.place.start..alias.place.end,
    })
}

/// Returns the tokens outside of parentheses, or none if a quote, comment or parenthesis lacks its counterpart.
fn outer_tokens(sql: &str) -> Option<Vec<SqlToken<'_>>> {
    let is_letter = |sign: char| sign.is_alphanumeric() || sign == '_';
    let mut tokens = Vec::new();
    let mut depth = 0_usize;
    let mut at = 0;
    while let Some(first) = sql[at..].chars().next() {
        let rest = &sql[at..];
        let is_comment = rest.starts_with("--") || rest.starts_with("/*");
        let length = match first {
            '-' if is_comment => rest.find('\n').unwrap_or(rest.len()),
            '/' if is_comment => rest[2..].find("*/")? + 4,
            '\'' | '"' | '`' => rest[1..].find(first)? + 2,
            _ if is_letter(first) => rest.find(|sign| !is_letter(sign)).unwrap_or(rest.len()),
            _ => first.len_utf8(),
        };
        depth = (depth + usize::from(first == '(')).checked_sub(usize::from(first == ')'))?;
        if depth == 0 && !is_comment && !first.is_whitespace() && first != ';' {
            tokens.push(SqlToken { text: &rest[..length], place: at..at + length });
        }
        at += length;
    }
    (depth == 0).then_some(tokens)
}
