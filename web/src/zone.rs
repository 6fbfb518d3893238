//! Recorded times, shown in UTC or in the user's local time.

use leptos::prelude::*;

use crate::model::date::{Date, readable_time};
use crate::model::format;
use crate::preference::Preference;

const KEY: &str = "everview-local-time";

/// The time zone for all times on the page, which components get from the context.
#[derive(Clone, Copy)]
pub(crate) struct Zone {
    is_local: Preference,
}

impl Zone {
    /// Loads the choice of the last visit, which is UTC at first.
    pub(crate) fn load() -> Self {
        Self { is_local: Preference::kept(KEY) }
    }

    /// Returns the time zone of the page.
    pub(crate) fn of_page() -> Self {
        expect_context()
    }

    /// Switches to the other time zone.
    pub(crate) fn turn(self) {
        self.is_local.set(!self.is_local.is_on().get_untracked());
    }

    /// Returns its name.
    pub(crate) fn name(self) -> &'static str {
        if self.is_local.is_on().get() { "local" } else { "UTC" }
    }

    /// Returns its name in the IANA database, unless it is UTC.
    pub(crate) fn iana_name(self) -> Option<String> {
        let format = self.is_local.is_on().get().then(js_sys::Intl::DateTimeFormat::default)?;
        js_sys::Reflect::get(&format.resolved_options(), &"timeZone".into()).ok()?.as_string()
    }

    /// Returns a moment with its time zone.
    pub(crate) fn moment(self, milliseconds: i64) -> String {
        let offset = if self.is_local.is_on().get() { offset(milliseconds) } else { None };
        format::moment(milliseconds, offset)
    }

    /// Returns the milliseconds by which the time zone is ahead of UTC at a moment.
    pub(crate) fn ahead(self, milliseconds: i64) -> i64 {
        let is_local = self.is_local.is_on().get();
        let minutes = if is_local { offset(milliseconds) } else { None };
        i64::from(minutes.unwrap_or_default()) * 60_000
    }

    /// Returns the date of a moment.
    pub(crate) fn date(self, milliseconds: i64) -> Date {
        Date::of(milliseconds.saturating_add(self.ahead(milliseconds)))
    }

    /// Returns the text of a cell, with a day or a time in the form of all pages.
    pub(crate) fn readable(self, text: &str) -> String {
        readable_time(text, |ms| self.ahead(ms)).unwrap_or_else(|| text.to_owned())
    }
}

/// Returns the minutes by which local time is ahead of UTC at a moment, if that is a valid date.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    reason = "milliseconds since 1970 fit, and a day has few minutes"
)]
fn offset(milliseconds: i64) -> Option<i32> {
    let minutes = js_sys::Date::new(&(milliseconds as f64).into()).get_timezone_offset();
    minutes.is_finite().then(|| -minutes.round() as i32)
}
