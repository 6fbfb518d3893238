//! Splits SQL text into tokens.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use crate::sql::error::{SqlError, SqlProblem};

/// A token with its place in the text.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Token {
    pub(super) kind: TokenKind,
    pub(super) offset: usize,
    pub(super) end: usize,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum TokenKind {
    /// A word without quotes: a keyword, a function or a column.
    Word(String),
    /// A name in double quotes or backticks: always a column.
    Quoted(String),
    Number(String),
    Text(String),
    Symbol(&'static str),
    /// A character that has no meaning here.
    Sign(char),
    End,
}

impl TokenKind {
    /// Returns the token as error messages show it.
    pub(super) fn describe(&self) -> String {
        match self {
            Self::Word(word) | Self::Number(word) => format!("`{word}`"),
            Self::Quoted(name) => format!("\"{name}\""),
            Self::Text(text) => format!("'{text}'"),
            Self::Symbol(symbol) => format!("`{symbol}`"),
            Self::Sign(sign) => format!("`{}`", sign.escape_debug()),
            Self::End => "the end".into(),
        }
    }
}

/// The symbols. A longer one comes before its own prefix, such as `<=` before `<`.
const SYMBOLS: [&str; 25] = [
    "<=>", "->>", "->", "::", "<>", "!=", "<=", ">=", "||", "==", "(", ")", ",", ".", "[", "]",
    "+", "-", "*", "/", "%", "=", "<", ">", ";",
];

/// Returns the tokens of a text. The last one is [`TokenKind::End`].
pub(super) fn tokens(text: &str) -> Result<Vec<Token>, SqlError> {
    let mut tokens = Vec::new();
    let mut at = 0;
    while let Some(c) = text[at..].chars().next() {
        let offset = at;
        let kind = match c {
            c if c.is_whitespace() => {
                at += c.len_utf8();
                continue;
            }
            '-' if text[at..].starts_with("--") => {
                at += text[at..].find('\n').unwrap_or(text.len() - at);
                continue;
            }
            '/' if text[at..].starts_with("/*") => {
                let Some(end) = text[at + 2..].find("*/") else {
                    let expected = "a closing `*/`";
                    let problem = SqlProblem::Unexpected { expected, found: "the end".into() };
                    return Err(SqlError { offset, problem });
                };
                at += 2 + end + 2;
                continue;
            }
            '\'' => TokenKind::Text(quoted(text, &mut at, '\'')?),
            '"' | '`' => TokenKind::Quoted(quoted(text, &mut at, c)?),
            c if c.is_ascii_digit() || is_fraction(text, at) => {
                TokenKind::Number(number(text, &mut at)?)
            }
            c if c.is_alphabetic() || c == '_' => {
                let rest = &text[at..];
                let end =
                    rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len());
                at += end;
                TokenKind::Word(rest[..end].to_string())
            }
            c => {
                let symbol = SYMBOLS.into_iter().find(|symbol| text[at..].starts_with(symbol));
                at += symbol.map_or(c.len_utf8(), str::len);
                symbol.map_or(TokenKind::Sign(c), TokenKind::Symbol)
            }
        };
        tokens.push(Token { kind, offset, end: at });
    }
    tokens.push(Token { kind: TokenKind::End, offset: text.len(), end: text.len() });
    Ok(tokens)
}

/// Reads a quoted text. A doubled quote stands for one.
fn quoted(text: &str, at: &mut usize, quote: char) -> Result<String, SqlError> {
    let offset = *at;
    let mut out = String::new();
    let mut rest = &text[offset + 1..];
    loop {
        let Some(end) = rest.find(quote) else {
            let expected = match quote {
                '"' => "a closing `\"`",
                '`' => "a closing backtick",
                _ => "a closing `'`",
            };
            let problem = SqlProblem::Unexpected { expected, found: "the end".into() };
            return Err(SqlError { offset, problem });
        };
        out.push_str(&rest[..end]);
        rest = &rest[end + 1..];
        let Some(after) = rest.strip_prefix(quote) else {
            *at = text.len() - rest.len();
            return Ok(out);
        };
        out.push(quote);
        rest = after;
    }
}

/// Returns true if a number such as `.5` begins at this place, and not a part of a name.
fn is_fraction(text: &str, at: usize) -> bool {
    matches!(text.as_bytes()[at..], [b'.', b'0'..=b'9', ..])
        && !text[..at].ends_with(|c: char| c.is_alphanumeric() || "_\"`])".contains(c))
}

#[inline(never)]
fn number(text: &str, at: &mut usize) -> Result<String, SqlError> {
    let bytes = text.as_bytes();
    let start = *at;
    let digits = |mut at: usize| {
        while bytes.get(at).is_some_and(u8::is_ascii_digit) {
            at += 1;
        }
        at
    };
    *at = digits(start);
    if bytes.get(*at) == Some(&b'.') {
        *at = digits(*at + 1);
    }
    if matches!(bytes.get(*at), Some(b'e' | b'E')) {
        let sign = usize::from(matches!(bytes.get(*at + 1), Some(b'+' | b'-')));
        let end = digits(*at + 1 + sign);
        if end > *at + 1 + sign {
            *at = end;
        }
    }
    // The rest of such a number would be taken for the name of the column.
    if matches!(bytes[start..], [b'0', b'x' | b'X', b'0'..=b'9' | b'a'..=b'f' | b'A'..=b'F', ..])
        || matches!(bytes[*at..], [b'_', b'0'..=b'9', ..])
    {
        return Err(SqlError::unsupported("a number with 0x or _; write decimal digits", start));
    }
    Ok(text[start..*at].to_string())
}
