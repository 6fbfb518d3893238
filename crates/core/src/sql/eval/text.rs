//! Evaluates functions of texts.

use alloc::string::String;
use alloc::vec::Vec;

use super::argument::{self, text};
use super::error::{EvaluateError, fits};
use crate::Value;
use crate::sql::ast::function::Function;
use crate::value::collation::folded;

impl Function {
    pub(super) fn of_texts(self, arguments: &[Value]) -> Result<Value, EvaluateError> {
        let text = &*text(&arguments[0]);
        let second = || argument::text(&arguments[1]);
        Ok(match self {
            Self::Length => count(text).into(),
            Self::Lower if text.is_ascii() => Value::text(&text.to_ascii_lowercase()),
            Self::Upper if text.is_ascii() => Value::text(&text.to_ascii_uppercase()),
            Self::Lower => Value::text(&text.chars().map(lower).collect::<String>()),
            Self::Upper => Value::text(&text.chars().map(upper).collect::<String>()),
            Self::Substr => {
                let start = self.integer(&arguments[1])?;
                let length = arguments.get(2).map(|length| self.integer(length)).transpose()?;
                Value::text(substr(text, start, length))
            }
            Self::Left | Self::Right => {
                let all = count(text);
                // A negative length is that of the part which is left out.
                let length = match self.integer(&arguments[1])? {
                    length @ ..0 => (all + length).max(0),
                    length => length.min(all),
                };
                let start = if self == Self::Left { 1 } else { all - length + 1 };
                Value::text(substr(text, start, Some(length)))
            }
            Self::Instr => {
                let found = text.find(&*second());
                found.map_or(0, |byte| count(&text[..byte]) + 1).into()
            }
            Self::Contains => text.contains(&*second()).into(),
            Self::StartsWith => text.starts_with(&*second()).into(),
            Self::EndsWith => text.ends_with(&*second()).into(),
            Self::Reverse => Value::text(&text.chars().rev().collect::<String>()),
            Self::Repeat => {
                let times =
                    usize::try_from(self.integer(&arguments[1])?.max(0)).unwrap_or(usize::MAX);
                fits(self.name(), text.len().saturating_mul(times))?;
                Value::text(&text.repeat(times))
            }
            Self::PadEnd | Self::PadStart => {
                let filling = arguments.get(2).map_or(" ".into(), argument::text);
                self.pad(text, self.integer(&arguments[1])?.max(0), &filling)?
            }
            Self::SplitPart => {
                Value::text(split_part(text, &second(), self.integer(&arguments[2])?))
            }
            Self::Like | Self::LikeInAnyCase => {
                let escape = arguments.get(2).map_or(Ok(Some('\\')), |it| self.escape(it))?;
                let fold: fn(char) -> char =
                    if self == Self::Like { |letter| letter.to_ascii_lowercase() } else { folded };
                is_like(text, &second(), escape, fold).into()
            }
            Self::Replace => self.replace(text, &second(), &argument::text(&arguments[2]))?,
            Self::Trim | Self::TrimEnd | Self::TrimStart => {
                let cut = if arguments.len() > 1 { second() } else { " ".into() };
                let text = match self {
                    Self::TrimEnd => text,
                    _ => text.trim_start_matches(|c| cut.contains(c)),
                };
                Value::text(match self {
                    Self::TrimStart => text,
                    _ => text.trim_end_matches(|c| cut.contains(c)),
                })
            }
            _ => Value::Null,
        })
    }

    /// Returns the character after which a wildcard stands for itself. An empty text gives none.
    fn escape(self, value: &Value) -> Result<Option<char>, EvaluateError> {
        let text = text(value);
        let mut letters = text.chars();
        match (letters.next(), letters.next()) {
            (escape, None) => Ok(escape),
            _ => Err(self.misread("one character after ESCAPE", &text)),
        }
    }

    /// Evaluates `concat` and `concat_ws`, which skip NULL.
    pub(super) fn joined(self, values: Vec<Value>) -> Result<Value, EvaluateError> {
        let mut values = values.into_iter();
        let between = if self == Self::ConcatWith { values.next() } else { Some("".into()) };
        let Some(between) = between.filter(|between| *between != Value::Null) else {
            return Ok(Value::Null);
        };
        let between = text(&between);
        let mut out = String::new();
        for (number, value) in values.filter(|value| *value != Value::Null).enumerate() {
            if number > 0 {
                out.push_str(&between);
            }
            let text = text(&value);
            fits(self.name(), out.len() + text.len() + between.len())?;
            out.push_str(&text);
        }
        Ok(Value::text(&out))
    }

    /// Evaluates `lpad` and `rpad`, which also cut a text that is too long.
    fn pad(self, text: &str, length: i64, filling: &str) -> Result<Value, EvaluateError> {
        let text = substr(text, 1, Some(length));
        let missing = usize::try_from(length - count(text)).unwrap_or(usize::MAX);
        let mut out = String::new();
        for letter in filling.chars().cycle().take(missing) {
            fits(self.name(), out.len() + letter.len_utf8() + text.len())?;
            out.push(letter);
        }
        out.insert_str(if self == Self::PadEnd { 0 } else { out.len() }, text);
        Ok(Value::text(&out))
    }

    fn replace(self, text: &str, from: &str, to: &str) -> Result<Value, EvaluateError> {
        if from.is_empty() {
            return Ok(Value::text(text));
        }
        let mut out = String::new();
        let mut rest = text;
        while let Some(at) = rest.find(from) {
            fits(self.name(), out.len() + at + to.len())?;
            out.push_str(&rest[..at]);
            out.push_str(to);
            rest = &rest[at + from.len()..];
        }
        fits(self.name(), out.len() + rest.len())?;
        out.push_str(rest);
        Ok(Value::text(&out))
    }
}

/// Only `İ` has a lower case of two characters, of which the first is the letter.
fn lower(letter: char) -> char {
    letter.to_lowercase().next().unwrap_or(letter)
}

/// A letter stays as it is if its upper case would be several, as for `ß`.
fn upper(letter: char) -> char {
    let mut upper = letter.to_uppercase();
    upper.next().filter(|_| upper.len() == 0).unwrap_or(letter)
}

fn count(text: &str) -> i64 {
    let count = if text.is_ascii() { text.len() } else { text.chars().count() };
    i64::try_from(count).unwrap_or(i64::MAX)
}

/// Returns the part with this number, which counts from 1 or, if negative, from the end. A part that
/// does not exist is empty.
fn split_part<'a>(text: &'a str, between: &str, number: i64) -> &'a str {
    if between.is_empty() {
        return if number.unsigned_abs() == 1 { text } else { "" };
    }
    let parts = || text.split(between);
    let count = || i64::try_from(parts().count()).unwrap_or(i64::MAX);
    let index = if number < 0 { count() + number } else { number - 1 };
    usize::try_from(index).ok().and_then(|index| parts().nth(index)).unwrap_or("")
}

/// Returns true if a text matches a pattern. `%` stands for any characters and `_` for one. Two
/// letters match if `fold` makes them equal.
///
/// Only the last `%` is tried again, one character further on. An earlier `%` need not be, because
/// the last one can match whatever the earlier one would. So the time is at most the product of the
/// two lengths.
fn is_like(text: &str, pattern: &str, escape: Option<char>, fold: fn(char) -> char) -> bool {
    let mut text = text.chars();
    let mut pattern = pattern.chars();
    let mut again = None;
    loop {
        let mut rest = pattern.clone();
        let mut wanted = rest.next();
        let is_escaped = escape.is_some() && wanted == escape;
        if is_escaped {
            wanted = rest.next();
        }
        match (wanted, text.clone().next()) {
            (Some('%'), _) if !is_escaped => {
                again = Some((text.clone(), rest.clone()));
                pattern = rest;
                continue;
            }
            (None, None) => return !is_escaped,
            (Some(wanted), Some(c)) if wanted == '_' && !is_escaped || fold(wanted) == fold(c) => {
                text.next();
                pattern = rest;
                continue;
            }
            _ => {}
        }
        let Some((start, after)) = &mut again else { return false };
        if start.next().is_none() {
            return false;
        }
        text = start.clone();
        pattern = after.clone();
    }
}

/// Returns `length` characters from `start`, which counts from 1 or, if negative, from the end. A
/// negative length takes the characters before `start`. As in `SQLite`, 0 is the place before the
/// first character.
fn substr(text: &str, start: i64, length: Option<i64>) -> &str {
    let is_ascii = text.is_ascii();
    let count = count(text);
    let mut begin = match start {
        0 => -1,
        start if start < 0 => count.saturating_add(start),
        start => start - 1,
    };
    let mut end = match length {
        None => count,
        Some(length) => begin.saturating_add(length),
    };
    if end < begin {
        core::mem::swap(&mut begin, &mut end);
    }
    // The number lies within the text, so it fits.
    let place = |number: i64| usize::try_from(number.clamp(0, count)).unwrap_or(0);
    let byte = |place: usize| {
        if is_ascii {
            return place;
        }
        text.char_indices().nth(place).map_or(text.len(), |(byte, _)| byte)
    };
    &text[byte(place(begin))..byte(place(end))]
}
