//! Evaluates the functions that read a time, which is a text with a date. They count in UTC.

use alloc::format;
use alloc::string::String;
use core::fmt::Write as _;

use super::argument::text;
use super::error::{EvaluateError, fits};
use crate::sql::ast::function::{CastType, Function};
use crate::sql::ast::modifier::DateModifier;
use crate::sql::ast::time::{DatePart, SECOND};
use crate::value::cell::{Cell, Dictionary};
use crate::value::time::TEXT_BYTES;
use crate::{Decimal, Timestamp, Value};

impl Function {
    /// Returns the moment in a cell, in microseconds since 1970.
    pub(super) fn micros(self, cell: Cell, dictionary: &Dictionary) -> Result<i64, EvaluateError> {
        if let Some(time) = dictionary.time(cell) {
            return Ok(time.micros());
        }
        let value = dictionary.value(cell);
        Err(match &value {
            Value::Text(text) => self.misread("a time such as 2026-11-22T10:00:00Z", text),
            _ => self.wrong("a time", &value),
        })
    }

    /// Evaluates `substr(moment, 1, length)` without allocating the whole text. Other calls return
    /// `None`.
    pub(super) fn of_moment_text(
        self,
        arguments: &[Cell],
        dictionary: &mut Dictionary,
    ) -> Option<Cell> {
        let (Self::Substr, [moment, start, length]) = (self, arguments) else { return None };
        let time = Timestamp::from_micros(moment.micros()?);
        let (1, length) = (start.small_integer()?, usize::try_from(length.small_integer()?).ok()?)
        else {
            return None;
        };
        // Rows are mostly in the order of their times, so the next one often has the same minute.
        let minute = time.micros().div_euclid(60_000_000);
        let key = (length <= "2026-01-02T10:00".len()).then_some((minute, length));
        if let Some((_, cell)) = dictionary.last_minute.filter(|(known, _)| Some(*known) == key) {
            return Some(cell);
        }
        let mut buffer = [0; TEXT_BYTES];
        let text = time.write_bytes(&mut buffer);
        let cell = dictionary.text_bytes(text.get(..length).unwrap_or(text));
        dictionary.last_minute = key.map(|key| (key, cell));
        Some(cell)
    }

    /// Evaluates a function of moments. Other functions return `None`.
    pub(super) fn of_moment(
        self,
        arguments: &[Cell],
        dictionary: &mut Dictionary,
    ) -> Result<Option<Cell>, EvaluateError> {
        let moment = |dictionary: &Dictionary| self.modified(arguments, dictionary);
        Ok(Some(match self {
            Self::DatePart(unit) => {
                let part = unit.part(moment(dictionary)?);
                dictionary.integer(part)
            }
            Self::UnixEpoch => {
                let part = DatePart::Epoch.part(moment(dictionary)?);
                dictionary.integer(part)
            }
            Self::Cast(CastType::Date) | Self::Date | Self::DateTime | Self::Time => {
                let format = match self {
                    Self::Cast(_) | Self::Date => "%Y-%m-%d",
                    Self::Time => "%H:%M:%S",
                    _ => "%Y-%m-%d %H:%M:%S",
                };
                let text = self.format(format, moment(dictionary)?)?;
                dictionary.text(&text)
            }
            Self::Strftime => {
                let format = dictionary.value(arguments[0]);
                let text = self.format(&text(&format), moment(dictionary)?)?;
                dictionary.text(&text)
            }
            _ => return Ok(None),
        }))
    }

    /// Returns the moment in the arguments, after all modifiers.
    fn modified(self, arguments: &[Cell], dictionary: &Dictionary) -> Result<i64, EvaluateError> {
        let arguments = &arguments[usize::from(self == Self::Strftime)..];
        let moment = arguments[0];
        let modifiers = &arguments[1..];
        if modifiers.is_empty() {
            return self.micros(moment, dictionary);
        }
        let overflow = || EvaluateError::Overflow { operation: self.name() };
        let mut micros = None;
        for modifier in modifiers {
            let modifier = dictionary.value(*modifier);
            let modifier = text(&modifier);
            let modifier = DateModifier::parse(&modifier)
                .ok_or_else(|| self.misread(DateModifier::KNOWN, &modifier))?;
            let from = match (micros, modifier) {
                (Some(micros), _) => micros,
                (None, DateModifier::UnixEpoch) => {
                    let seconds = dictionary.value(moment);
                    let seconds = seconds
                        .as_decimal()
                        .ok_or_else(|| EvaluateError::no_number(self.name(), &seconds))?;
                    let micros = seconds.checked_mul(SECOND.into()).map(Decimal::trunc);
                    micros.and_then(Decimal::to_i64).ok_or_else(overflow)?
                }
                (None, _) => self.micros(moment, dictionary)?,
            };
            // A moment outside the years 0000 to 9999 is an overflow.
            let is_in = |micros: &i64| Timestamp::from_micros(*micros).micros() == *micros;
            micros = Some(modifier.apply(from).filter(is_in).ok_or_else(overflow)?);
        }
        micros.ok_or_else(overflow)
    }

    /// Returns the cell of a moment, or an error if it is outside the years 0000 to 9999.
    pub(super) fn within(self, micros: i64) -> Result<Cell, EvaluateError> {
        let time = Timestamp::from_micros(micros);
        if time.micros() != micros {
            return Err(EvaluateError::Overflow { operation: self.name() });
        }
        Ok(Dictionary::moment(time))
    }

    fn format(self, format: &str, micros: i64) -> Result<String, EvaluateError> {
        let part = |unit: DatePart| unit.part(micros);
        let mut out = String::new();
        let mut rest = format.chars();
        while let Some(c) = rest.next() {
            fits(self.name(), out.len() + 8)?;
            if c != '%' {
                out.push(c);
                continue;
            }
            let letter = rest.next();
            // Writing to a String cannot fail.
            let _ = match letter {
                Some('Y') => write!(out, "{:04}", part(DatePart::Year)),
                Some('m') => write!(out, "{:02}", part(DatePart::Month)),
                Some('d') => write!(out, "{:02}", part(DatePart::Day)),
                Some('H') => write!(out, "{:02}", part(DatePart::Hour)),
                Some('M') => write!(out, "{:02}", part(DatePart::Minute)),
                Some('S') => write!(out, "{:02}", part(DatePart::Second)),
                Some('f') => {
                    let millis = micros.rem_euclid(SECOND) / 1_000;
                    write!(out, "{:02}.{millis:03}", part(DatePart::Second))
                }
                Some('j') => write!(out, "{:03}", part(DatePart::Doy)),
                Some('w') => write!(out, "{}", part(DatePart::Dow)),
                Some('s') => write!(out, "{}", part(DatePart::Epoch)),
                Some('F') => {
                    let month = part(DatePart::Month);
                    let day = part(DatePart::Day);
                    write!(out, "{:04}-{month:02}-{day:02}", part(DatePart::Year))
                }
                Some('T') => {
                    let minute = part(DatePart::Minute);
                    let second = part(DatePart::Second);
                    write!(out, "{:02}:{minute:02}:{second:02}", part(DatePart::Hour))
                }
                Some('%') => out.write_char('%'),
                other => {
                    let found = other.map_or("%".into(), |c| format!("%{c}"));
                    return Err(self.misread(Self::FORMATS, &found));
                }
            };
        }
        Ok(out)
    }
}
