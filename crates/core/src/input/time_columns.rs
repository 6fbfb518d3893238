//! Joins a time that stands in several fields, which a mapping names as `Date+Time`.
//!
//! The log stores each record, and finds its time by one path. So the record gets one more field,
//! which has the whole name and the joined text.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;

use super::NoticeKind;
use super::times::is_none;
use crate::encoding::json::{Json, quote};

/// The fields from which the time of a record is joined.
#[derive(Debug, Clone)]
pub(super) struct TimeColumns {
    name: String,
    /// The name of each field, with true if some record had it.
    parts: Vec<(String, bool)>,
}

impl TimeColumns {
    /// Returns the fields that the path of a time names, if it names several.
    pub(super) fn of(path: &[String]) -> Option<Self> {
        let [name] = path else { return None };
        let parts = name.split('+').map(|part| (part.into(), false));
        name.contains('+').then(|| Self { name: name.clone(), parts: parts.collect() })
    }

    /// Returns a record with its joined time. Returns none if it has none of the fields, or has one
    /// with the whole name.
    #[inline(never)]
    pub(super) fn join(&mut self, record: &str) -> Option<String> {
        let record = Json::parse(record).ok().filter(|record| record.get(&self.name).is_none())?;
        let mut values = Vec::new();
        for (part, is_found) in &mut self.parts {
            let value = record.get(part);
            *is_found |= value.is_some();
            values.push(value);
        }
        values.iter().flatten().next()?;
        let mut out = String::from(record.text().strip_suffix('}')?);
        out.push(',');
        quote(&self.name, &mut out);
        out.push(':');
        match joined(&values) {
            Some(time) => quote(&time, &mut out),
            None => out.push_str("null"),
        }
        out.push('}');
        Some(out)
    }

    /// Returns a notice if no record had one of the fields, although some had another.
    pub(super) fn never_found(&self) -> Option<NoticeKind> {
        self.parts.iter().find(|(_, is_found)| *is_found)?;
        let (field, _) = self.parts.iter().find(|(_, is_found)| !is_found)?;
        Some(NoticeKind::NoField { field: field.clone(), role: "time", closest: None })
    }
}

/// Returns the texts of some values with spaces between them, or none if the first is empty.
pub(super) fn joined(values: &[Option<Json<'_>>]) -> Option<String> {
    let mut texts = values.iter().map(|value| {
        let value = value.filter(|value| !is_none(*value))?;
        Some(value.as_str().unwrap_or(Cow::Borrowed(value.text())))
    });
    let mut time = String::from(without_midnight(texts.next()??.trim_ascii()));
    for text in texts.flatten() {
        time.push(' ');
        time.push_str(text.trim_ascii());
    }
    Some(time)
}

/// Returns a date without the `00:00:00` that databases and spreadsheets write after it.
fn without_midnight(date: &str) -> &str {
    let is_midnight = |clock: &str| clock.bytes().all(|byte| b"0:.".contains(&byte));
    match date.rsplit_once([' ', 'T']) {
        Some((day, clock)) if clock.contains(':') && is_midnight(clock) => day,
        _ => date,
    }
}
