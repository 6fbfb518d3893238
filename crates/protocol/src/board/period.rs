//! The periods of the calendar by which a board compares.

use alloc::format;
use alloc::string::ToString as _;

use everview_core::Timestamp;
use serde::{Deserialize, Serialize};

const SECOND: i64 = 1_000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;

/// A period of the calendar. Times are milliseconds since 1970 in the wanted time zone.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum Period {
    /// A minute.
    Minute,
    /// An hour.
    Hour,
    /// A day.
    #[default]
    Day,
    /// A week, from Monday.
    Week,
    /// A month.
    Month,
    /// A year.
    Year,
}

impl Period {
    /// All periods, from the shortest.
    pub const ALL: [Self; 6] =
        [Self::Minute, Self::Hour, Self::Day, Self::Week, Self::Month, Self::Year];

    /// Returns the period for a log that covers so many milliseconds.
    pub const fn of_span(span_ms: i64) -> Self {
        match span_ms / HOUR {
            ..2 => Self::Minute,
            2..48 => Self::Hour,
            48..1_440 => Self::Day,
            1_440..8_760 => Self::Week,
            8_760..87_600 => Self::Month,
            _ => Self::Year,
        }
    }

    /// Returns its name: `day`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Minute => "minute",
            Self::Hour => "hour",
            Self::Day => "day",
            Self::Week => "week",
            Self::Month => "month",
            Self::Year => "year",
        }
    }

    /// Returns its usual length.
    pub const fn length_ms(self) -> i64 {
        match self {
            Self::Minute => MINUTE,
            Self::Hour => HOUR,
            Self::Day => DAY,
            Self::Week => 7 * DAY,
            Self::Month => 30 * DAY,
            Self::Year => 365 * DAY,
        }
    }

    /// Returns a time that suits a sliding window within it.
    pub const fn window_ms(self) -> i64 {
        match self {
            Self::Minute => 10 * SECOND,
            Self::Hour => 5 * MINUTE,
            Self::Day => HOUR,
            Self::Week | Self::Month => DAY,
            Self::Year => 7 * DAY,
        }
    }

    /// Returns the start of the period with a time.
    pub fn start(self, time: i64) -> i64 {
        let day = time - time.rem_euclid(DAY);
        let first = |digits: usize, rest: &str| {
            let text = Timestamp::from_millis(time).to_string();
            let first = format!("{}{rest}", text.get(..digits).unwrap_or_default());
            first.parse().map_or(day, Timestamp::millis)
        };
        match self {
            Self::Minute | Self::Hour | Self::Day => time - time.rem_euclid(self.length_ms()),
            // 1970 began on a Thursday.
            Self::Week => day - (day / DAY + 3).rem_euclid(7) * DAY,
            Self::Month => first(7, "-01"),
            Self::Year => first(4, "-01-01"),
        }
    }

    /// Returns the start of the period after the one with a time.
    pub fn end(self, time: i64) -> i64 {
        self.start(self.start(time) + self.length_ms() * 11 / 10)
    }

    /// Returns the same time of the previous period, or its last moment if it is shorter.
    pub fn earlier(self, time: i64) -> i64 {
        let start = self.start(time);
        (self.start(start - 1) + time - start).min(start - 1)
    }
}
