//! Evaluates the steps: functions that make one time of another.
//!
//! A time without an offset is local, and stays so until `AT TIME ZONE` or `TIMESTAMPTZ` makes a
//! moment of it. Steps pass a time on as a number, since the text of each local time would stay in
//! the dictionary.

use super::error::EvaluateError;
use crate::Timestamp;
use crate::sql::ast::function::{CastType, Function};
use crate::sql::ast::time::{DatePart, SECOND};
use crate::sql::ast::zone::ZoneStep;
use crate::value::cell::{Cell, Dictionary};
use crate::value::time::zone::Zone;
use crate::value::time::{TEXT_BYTES, moment, parse};

/// The longest window that is one of its own when the clock repeats it.
const HOUR: i64 = 3_600 * SECOND;

/// A moment or a local time, in microseconds since 1970.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StepTime {
    pub(crate) micros: i64,
    pub(super) kind: TimeKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TimeKind {
    Moment,
    /// A local time in the form that functions write.
    Local,
    /// A date, or another text without an offset. It is local, but may stand among moments in UTC.
    Loose,
    /// The start of a window of a loose time. It is written with a `Z`, so that a window is one group
    /// however its times are spelt.
    LooseWindow,
}

impl StepTime {
    /// Returns the time in a cell, or `None` for NULL. Errors name `caller`.
    pub(super) fn of(
        cell: Cell,
        caller: Function,
        dictionary: &Dictionary,
    ) -> Result<Option<Self>, EvaluateError> {
        if cell.is_null() {
            return Ok(None);
        }
        let text = cell.text_code().map(|code| dictionary.text_at(code));
        let kind = match text.map(str::as_bytes) {
            Some(text) if moment::is_local_form(text) => TimeKind::Local,
            Some(text) if !parse::has_offset(text) => TimeKind::Loose,
            _ => TimeKind::Moment,
        };
        Ok(Some(Self { micros: caller.micros(cell, dictionary)?, kind }))
    }

    /// Returns the start of a window that has this time, or an error if it is before the year 0000.
    pub(crate) fn window(self, start: i64, caller: Function) -> Result<Self, EvaluateError> {
        let kind = if self.kind == TimeKind::Loose { TimeKind::LooseWindow } else { self.kind };
        caller.within(start).map(|_| Self { micros: start, kind })
    }

    /// Returns its cell. A local time is written without an offset.
    #[inline(never)]
    pub(crate) fn cell(self, dictionary: &mut Dictionary) -> Cell {
        if matches!(self.kind, TimeKind::Moment | TimeKind::LooseWindow) {
            return self.digits();
        }
        let mut buffer = [0; TEXT_BYTES];
        let text = Timestamp::from_micros(self.micros).write_bytes(&mut buffer);
        dictionary.text_bytes(&text[..text.len() - 1])
    }

    /// Returns the cell of the moment that has the same digits in UTC.
    pub(super) fn digits(self) -> Cell {
        Dictionary::moment(Timestamp::from_micros(self.micros))
    }
}

impl Function {
    /// Applies this step. `name` is its zone, unless that is part of the function.
    #[inline(never)]
    pub(super) fn step(
        self,
        time: StepTime,
        name: Option<Cell>,
        dictionary: &Dictionary,
    ) -> Result<Option<StepTime>, EvaluateError> {
        let is_moment = time.kind == TimeKind::Moment;
        let (micros, kind) = match self {
            Self::DateTrunc(part) => {
                return time.window(part.truncate(time.micros), self).map(Some);
            }
            Self::Tumble(size) => return time.window(size.start(time.micros), self).map(Some),
            Self::Shift(span) => (span.after(time.micros, true).unwrap_or(i64::MAX), time.kind),
            Self::Zoned(step, zone) => {
                let name = name.filter(|name| !name.is_null());
                let named = name.map(|name| self.zone(name, dictionary)).transpose()?;
                let Some(zone) = named.or(zone) else { return Ok(None) };
                let is_local = step == ZoneStep::Convert && is_moment;
                let kind = if is_local { TimeKind::Local } else { TimeKind::Moment };
                (self.in_zone(step, time, zone)?, kind)
            }
            Self::Cast(CastType::Moment) if !is_moment => (time.micros, TimeKind::Local),
            _ => (time.micros, TimeKind::Moment),
        };
        self.within(micros).map(|_| Some(StepTime { micros, kind }))
    }

    fn in_zone(self, step: ZoneStep, time: StepTime, zone: Zone) -> Result<i64, EvaluateError> {
        let start = |micros| match step {
            ZoneStep::Truncate(part) => part.truncate(micros),
            ZoneStep::Tumble(size) => size.start(micros),
            ZoneStep::Convert => micros,
        };
        let is_short = match step {
            ZoneStep::Convert if time.kind == TimeKind::Moment => {
                return Ok(zone.local(time.micros));
            }
            ZoneStep::Convert => return Ok(zone.moment(time.micros)),
            ZoneStep::Tumble(size) => size.micros() <= HOUR,
            ZoneStep::Truncate(part) => matches!(
                part,
                DatePart::Hour | DatePart::Minute | DatePart::Second | DatePart::Millisecond
            ),
        };
        if is_short {
            return Ok(zone.entered(time.micros, &start));
        }
        let local = start(zone.local(time.micros));
        self.within(local)?;
        Ok(zone.first(local))
    }

    fn zone(self, name: Cell, dictionary: &Dictionary) -> Result<Zone, EvaluateError> {
        const EXPECTED: &str = "a time zone such as Europe/Berlin";
        let Some(name) = name.text_code().map(|code| dictionary.text_at(code)) else {
            return Err(self.wrong(EXPECTED, &dictionary.value(name)));
        };
        Zone::find(name.as_bytes()).ok_or_else(|| self.misread(EXPECTED, name))
    }
}
