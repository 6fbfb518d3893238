//! Writes names and values into SQL.

use alloc::format;
use alloc::string::{String, ToString as _};

use super::expression::parse_expr;
use super::lexer::{TokenKind, tokens};
use crate::Value;
use crate::sql::ast::expr::{Expr, Leaf};

/// Returns the name of a view or column as SQL, in quotes only if it needs them.
///
/// ```
/// assert_eq!(["total", "order"].map(everview_core::sql_name), ["total", "\"order\""]);
/// ```
pub fn sql_name(name: &str) -> String {
    let is_plain = name.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '_')
        && !["all", "top", "values"].iter().any(|word| word.eq_ignore_ascii_case(name))
        && matches!(parse_expr(name), Ok(Expr::Leaf(Leaf::Name(_))));
    if is_plain { name.into() } else { quote_name(name) }
}

/// Returns a value as SQL.
///
/// ```
/// assert_eq!(everview_core::sql_literal(&"it's".into()), "'it''s'");
/// ```
pub fn sql_literal(value: &Value) -> String {
    let text = value.to_string();
    match value {
        Value::Text(_) => format!("'{}'", text.replace('\'', "''")),
        // After a minus, another one would begin a comment.
        _ if text.starts_with('-') => format!("({text})"),
        _ => text,
    }
}

/// Returns SQL in parentheses, unless a `)` of its own would close them.
///
/// ```
/// assert_eq!(everview_core::sql_enclosed("a OR b = ')'").unwrap(), "(a OR b = ')')");
/// assert_eq!(everview_core::sql_enclosed("a) OR (b"), None);
/// ```
pub fn sql_enclosed(sql: &str) -> Option<String> {
    tokens(sql).unwrap_or_default().iter().try_fold(0_usize, |depth, token| match token.kind {
        TokenKind::Symbol("(") => Some(depth + 1),
        TokenKind::Symbol(")") => depth.checked_sub(1),
        _ => Some(depth),
    })?;
    Some(format!("({sql}{})", if sql.contains("--") { "\n" } else { "" }))
}

/// Replaces each `:name` outside of texts and comments. Invalid SQL stays as it is, for the parser to refuse.
pub(crate) fn bind_parameter(sql: &str, name: &str, value: &Value) -> String {
    let mut bound = String::from(sql);
    for pair in tokens(sql).unwrap_or_default().windows(2).rev() {
        if pair[0].kind == TokenKind::Sign(':')
            && matches!(&pair[1].kind, TokenKind::Word(word) if word == name)
        {
            bound.replace_range(pair[0].offset..pair[1].offset + name.len(), &sql_literal(value));
        }
    }
    bound
}

/// Returns a name between double quotes, as SQL, mappings and CSV have them.
pub fn quote_name(name: &str) -> String {
    alloc::format!("\"{}\"", name.replace('"', "\"\""))
}
