//! Time zones: the offsets of the IANA database, and local times.
//!
//! `zone/zones.txt` has a line for each name, sorted without regard to case. After the name comes
//! that of an equal zone, or else these numbers. Times and offsets are in seconds.
//!
//! 1. The offsets in winter and in summer, from the last listed change on.
//! 2. If they differ, the start and the end of summer. Each has a month, a week (5 is the last), a
//!    day of the week, and the local time before the change.
//! 3. The listed changes, from the last to the first. Each has the time until the one after it, or
//!    until 1970 for the last, and the offset before it.
//!
//! The text is read in place, so core needs no state for it. Recent times come first and so are
//! found soonest. A test makes the file, and compares it.

use core::cmp::Ordering;

use memchr::{memchr, memrchr};

use super::{CivilTime, MICROS_PER_DAY as DAY, Timestamp, days_from_civil, days_in_month};

static ZONES: &[u8] = include_bytes!("zone/zones.txt");

// A carriage return would be read as a digit, and give wrong times in silence.
const _: () = assert!(
    !matches!(include_bytes!("zone/zones.txt").as_slice(), [.., b'\r', _]),
    "zones.txt has CRLF line ends: check it out again, with the project's .gitattributes"
);

const SECOND: i64 = 1_000_000;

/// A time zone of the IANA database, as views know it.
///
/// ```
/// let berlin = everview::values::TimeZone::named("Europe/Berlin").unwrap();
/// let moment = "2026-07-01T22:30:00Z".parse()?;
/// assert_eq!(berlin.local(moment), "2026-07-02T00:30:00Z".parse()?);
/// assert_eq!(berlin.first_moment(berlin.local(moment)), moment);
/// # Ok::<(), everview_core::TimestampError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeZone(Zone);

impl TimeZone {
    /// Returns the zone with this name, in any case.
    pub fn named(name: &str) -> Option<Self> {
        Zone::find(name.as_bytes()).map(Self)
    }

    /// Returns the zone's local time at a moment, as if that were in UTC.
    pub fn local(self, moment: Timestamp) -> Timestamp {
        Timestamp::from_micros(self.0.local(moment.micros()))
    }

    /// Returns the first moment at which its clocks show a time or a later one.
    pub fn first_moment(self, local: Timestamp) -> Timestamp {
        Timestamp::from_micros(self.0.first(local.micros()))
    }
}

/// A time zone: the place of its numbers. All times are microseconds since 1970, in UTC or on the
/// local clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Zone(usize);

/// The offset at some moment, and the moment of the last change. A change may leave the offset as it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ZonePeriod {
    since: i64,
    offset: i64,
}

impl Zone {
    /// Returns the zone with this name, in any case.
    pub(crate) fn find(name: &[u8]) -> Option<Self> {
        let mut low = 0;
        let mut high = ZONES.len();
        while low < high {
            let before = memrchr(b'\n', &ZONES[low..low.midpoint(high)]);
            let start = before.map_or(low, |at| low + at + 1);
            let end = start + memchr(b'\n', &ZONES[start..])?;
            let rest = start + memchr(b' ', &ZONES[start..end])? + 1;
            let known = ZONES[start..rest - 1].iter().map(u8::to_ascii_lowercase);
            match known.cmp(name.iter().map(u8::to_ascii_lowercase)) {
                Ordering::Less => low = end + 1,
                Ordering::Greater => high = start,
                Ordering::Equal if ZONES[rest].is_ascii_alphabetic() => {
                    return Self::find(&ZONES[rest..end]);
                }
                Ordering::Equal => return Some(Self(rest)),
            }
        }
        None
    }

    /// Returns the names of all zones.
    pub(crate) fn names() -> impl Iterator<Item = &'static str> {
        let lines = ZONES.split(|byte| *byte == b'\n');
        lines.filter_map(|line| core::str::from_utf8(&line[..memchr(b' ', line)?]).ok())
    }

    #[inline(never)]
    fn period(self, moment: i64) -> ZonePeriod {
        let mut numbers = ZoneNumbers(&ZONES[self.0..]);
        let mut next = || numbers.next().unwrap_or_default();
        let winter = next();
        let summer = next();
        let mut rules = [[0; 4]; 2];
        if winter != summer {
            rules.as_flattened_mut().fill_with(next);
        }
        let mut since = numbers.next().map_or(i64::MIN, |back| -back * SECOND);
        let mut offset = winter;
        if since <= moment && winter != summer {
            let this_year = CivilTime::of(moment).year;
            let mut last = i64::MIN;
            for year in [this_year - 1, this_year] {
                for (rule, before, after) in
                    [(rules[0], winter, summer), (rules[1], summer, winter)]
                {
                    let change = local_change(year, rule) - before * SECOND;
                    if last < change && change <= moment {
                        last = change;
                        offset = after;
                    }
                }
            }
            since = since.max(last);
        }
        while moment < since {
            offset = numbers.next().unwrap_or_default();
            since = numbers.next().map_or(i64::MIN, |back| since - back * SECOND);
        }
        ZonePeriod { since, offset: offset * SECOND }
    }

    /// Returns the local time at a moment.
    pub(crate) fn local(self, moment: i64) -> i64 {
        moment + self.period(moment).offset
    }

    /// Returns the moment of a local time, as `PostgreSQL` does: the later one if the time is
    /// repeated, and with the offset before the change if it is skipped.
    pub(crate) fn moment(self, local: i64) -> i64 {
        // No offset is as long as a day.
        let mut period = self.period(local + DAY);
        while local - period.offset < period.since {
            period = self.period(period.since - 1);
        }
        local - period.offset
    }

    /// Returns the first moment at which the clock shows a local time, or jumps over it.
    pub(crate) fn first(self, local: i64) -> i64 {
        let mut end = local + DAY;
        let mut first = local;
        while local - DAY < end {
            let ZonePeriod { since, offset } = self.period(end - 1);
            if local - offset < end {
                first = since.max(local - offset);
            }
            end = since;
        }
        first
    }

    /// Returns the last moment up to this one at which the clock showed the start of its window, or
    /// jumped into the window. `start` returns the start of the window of a local time.
    pub(crate) fn entered(self, moment: i64, start: &dyn Fn(i64) -> i64) -> i64 {
        let mut period = self.period(moment);
        let local = start(moment + period.offset);
        while local - period.offset < period.since {
            let before = self.period(period.since - 1);
            if start(period.since - 1 + before.offset) != local {
                return period.since;
            }
            period = before;
        }
        local - period.offset
    }
}

/// Returns the local time at which a rule changes the clock in a year.
#[inline(never)]
fn local_change(year: i64, [month, week, weekday, seconds]: [i64; 4]) -> i64 {
    let first = days_from_civil(year, month, 1);
    // 1970 began on a Thursday.
    let day = (weekday - first - 4).rem_euclid(7) + 7 * (week - 1);
    let day = if day < days_in_month(year, month) { day } else { day - 7 };
    (first + day) * DAY + seconds * SECOND
}

/// The numbers in the rest of a line.
struct ZoneNumbers(&'static [u8]);

impl ZoneNumbers {
    #[inline(never)]
    fn next(&mut self) -> Option<i64> {
        let mut number = None;
        let mut sign = 1;
        while let [byte, rest @ ..] = self.0
            && *byte != b'\n'
        {
            self.0 = rest;
            match byte {
                b' ' => break,
                b'-' => sign = -1,
                digit => number = Some(number.unwrap_or(0) * 10 + i64::from(digit & 0xf)),
            }
        }
        Some(sign * number?)
    }
}

#[cfg(test)]
mod tests;
