//! Moments as people name them.

use everview_core::Timestamp;

#[cfg(test)]
mod tests;

/// The milliseconds of a day.
pub(crate) const DAY_MS: i64 = 86_400_000;

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// The days of the week, beginning with that of the first day of 1970.
const WEEKDAYS: [&str; 7] = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"];

/// A date and a time of day.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Date {
    /// Its four digits.
    pub(crate) year: String,
    /// The month, from 1.
    pub(crate) month: usize,
    /// The day of the month, from 1.
    pub(crate) day: i64,
    weekday: &'static str,
    /// The time of day: `16:59:58`.
    pub(crate) clock: String,
}

impl Date {
    /// Returns the date of a moment, in milliseconds since 1970 in the wanted time zone.
    pub(crate) fn of(ms: i64) -> Self {
        let text = Timestamp::from_millis(ms).to_string();
        let part = |from: usize, to: usize| text.get(from..to).unwrap_or_default();
        let weekday = usize::try_from(ms.div_euclid(DAY_MS).rem_euclid(7)).unwrap_or_default();
        Self {
            year: part(0, 4).to_owned(),
            month: part(5, 7).parse().unwrap_or(1),
            day: part(8, 10).parse().unwrap_or(1),
            weekday: WEEKDAYS.get(weekday).copied().unwrap_or_default(),
            clock: part(11, 19).to_owned(),
        }
    }

    /// Returns the time of day without seconds: `16:59`.
    pub(crate) fn minute(&self) -> &str {
        self.clock.get(..5).unwrap_or_default()
    }

    /// Returns the name of the month: `Oct`.
    pub(crate) fn month_name(&self) -> &'static str {
        MONTHS.get(self.month - 1).copied().unwrap_or_default()
    }

    /// Returns the day without the year: `3 Oct`.
    pub(crate) fn short(&self) -> String {
        format!("{} {}", self.day, self.month_name())
    }

    /// Returns the day with the year: `3 Oct 2019`.
    pub(crate) fn with_year(&self) -> String {
        format!("{} {}", self.short(), self.year)
    }

    /// Returns the day and the time, in the form of all pages: `3 Oct 2019, 16:59:58`.
    pub(crate) fn with_time(&self) -> String {
        format!("{}, {}", self.with_year(), self.clock)
    }

    /// Returns the whole day: `Thu 3 Oct 2019`.
    pub(crate) fn long(&self) -> String {
        format!("{} {} {}", self.weekday, self.short(), self.year)
    }
}

/// Returns a day or a time in ISO 8601 as people write it, and nothing for other texts.
///
/// A time in UTC moves to the wanted time zone, which is `ahead` of UTC by some milliseconds. Any
/// other is a local time that the view has chosen, and keeps its clock and its offset.
pub(crate) fn readable_time(text: &str, ahead: impl Fn(i64) -> i64) -> Option<String> {
    let time_of_day = text.get(10..).filter(|_| text.get(4..5) == Some("-"))?;
    // Views by the hour cut a time off before its minutes.
    if time_of_day.len() == 3 && time_of_day.starts_with('T') {
        return readable_time(&format!("{text}:00"), ahead);
    }
    let ms = text.parse::<Timestamp>().ok()?.millis();
    let zone_start = time_of_day.find(['Z', '+', '-']).unwrap_or(time_of_day.len());
    let (local, zone) = text.split_at(10 + zone_start);
    if !local.ends_with(|last: char| last.is_ascii_digit()) {
        return None;
    }
    let date = Date::of(match zone {
        "Z" => ms.saturating_add(ahead(ms)),
        _ => local.parse::<Timestamp>().ok()?.millis(),
    });
    let shown = match local.matches(':').count() {
        0 => date.with_year(),
        1 => format!("{}, {}", date.with_year(), date.minute()),
        _ => date.with_time(),
    };
    Some(if matches!(zone, "" | "Z") { shown } else { format!("{shown} {zone}") })
}
