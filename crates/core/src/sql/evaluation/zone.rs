//! Evaluates the functions that know time zones and local times.

use super::error::EvaluateError;
use crate::Timestamp;
use crate::cell::{Cell, Dictionary};
use crate::sql::tree::function::Function;
use crate::sql::tree::time::{DatePart, SECOND};
use crate::sql::tree::zone::ZoneStep;
use crate::time::zone::Zone;
use crate::time::{TEXT_BYTES, written};

/// The longest window that is one of its own when the clock repeats it.
const HOUR: i64 = 3_600 * SECOND;

/// A moment or a local time, in microseconds since 1970.
#[derive(Debug, Clone, Copy)]
pub(super) struct StepTime {
    micros: i64,
    is_local: bool,
}

/// Returns the cell of a time. A local time is written without an offset.
#[inline(never)]
pub(super) fn cell_of(time: Option<StepTime>, dictionary: &mut Dictionary) -> Cell {
    let Some(StepTime { micros, is_local }) = time else { return Cell::NULL };
    let time = Timestamp::from_micros(micros);
    if !is_local {
        return Dictionary::moment(time);
    }
    let mut buffer = [0; TEXT_BYTES];
    let text = time.write_bytes(&mut buffer);
    dictionary.text_bytes(&text[..text.len() - 1])
}

impl Function {
    #[inline(never)]
    pub(super) fn step_time(
        self,
        cell: Cell,
        dictionary: &Dictionary,
    ) -> Result<Option<StepTime>, EvaluateError> {
        if cell.is_null() {
            return Ok(None);
        }
        let text = cell.text_code().map(|code| dictionary.text_at(code));
        let is_local = text.is_some_and(|text| !written::has_offset(text.as_bytes()));
        Ok(Some(StepTime { micros: self.micros(cell, dictionary)?, is_local }))
    }

    /// Applies the step of this function. `name` is its zone, unless that is part of the function.
    #[inline(never)]
    pub(super) fn step(
        self,
        StepTime { micros, is_local }: StepTime,
        name: Option<Cell>,
        dictionary: &Dictionary,
    ) -> Result<Option<StepTime>, EvaluateError> {
        let Self::Zoned(step, mut zone) = self else { return Ok(None) };
        match name {
            Some(Cell::NULL) => return Ok(None),
            Some(name) => zone = Some(self.zone(name, dictionary)?),
            None => {}
        }
        let start = |micros| match step {
            ZoneStep::Truncate(part) => part.truncate(micros),
            ZoneStep::Tumble(size) => size.start(micros),
            _ => micros,
        };
        let is_short = match step {
            ZoneStep::Tumble(size) => size.micros() <= HOUR,
            _ => matches!(
                step,
                ZoneStep::Truncate(
                    DatePart::Hour | DatePart::Minute | DatePart::Second | DatePart::Millisecond
                )
            ),
        };
        let (micros, is_local) = match (step, zone) {
            (ZoneStep::Convert, Some(zone)) if is_local => (zone.moment(micros), false),
            (ZoneStep::Convert, Some(zone)) => (zone.local(micros), true),
            (_, Some(zone)) if is_short => (zone.entered(micros, &start), false),
            (_, Some(zone)) => {
                let local = start(zone.local(micros));
                self.within(local)?;
                (zone.first(local), false)
            }
            (ZoneStep::Shift(span), None) => {
                (span.after(micros, true).unwrap_or(i64::MAX), is_local)
            }
            (_, None) => (start(micros), is_local && step != ZoneStep::Read),
        };
        self.within(micros)?;
        Ok(Some(StepTime { micros, is_local }))
    }

    fn zone(self, name: Cell, dictionary: &Dictionary) -> Result<Zone, EvaluateError> {
        const EXPECTED: &str = "a time zone such as Europe/Berlin";
        let Some(name) = name.text_code().map(|code| dictionary.text_at(code)) else {
            return Err(self.wrong(EXPECTED, &dictionary.value(name)));
        };
        Zone::find(name.as_bytes()).ok_or_else(|| self.misread(EXPECTED, name))
    }
}
