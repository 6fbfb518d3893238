//! The dates below a line of events, or their positions if they have no times.

use everview_protocol::session::Moment;

use super::axis::float;
use super::date::{DAY_MS, Date};
use super::format::grouped;
use super::line::TimeScale;

#[cfg(test)]
mod tests;

/// The maximum number of ticks on a line.
const MAX_TICKS: i64 = 9;

/// The same for ticks with seconds, whose texts are longer.
const MAX_TICKS_WITH_SECONDS: i64 = 6;

/// The number of ticks that no line is too narrow for. With a longer step, it might have none.
const MIN_TICKS: i64 = 5;

/// The width of a tick with a usual text.
const USUAL_PX: f64 = 60.0;

/// The width of a character of a tick's text, at most.
const CHAR_PX: f64 = 7.5;

/// The width of a tick without its text, and of the space up to the next one.
const MARGIN_PX: f64 = 10.0;

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;

/// The times between ticks, up to days.
const STEPS_MS: [i64; 15] = [
    1_000,
    5_000,
    10_000,
    30_000,
    MINUTE_MS,
    5 * MINUTE_MS,
    10 * MINUTE_MS,
    30 * MINUTE_MS,
    HOUR_MS,
    3 * HOUR_MS,
    6 * HOUR_MS,
    12 * HOUR_MS,
    DAY_MS,
    2 * DAY_MS,
    7 * DAY_MS,
];

/// The months between ticks.
const STEPS_MONTHS: [usize; 10] = [1, 3, 6, 12, 24, 60, 120, 240, 600, 1_200];

/// A place on a line with its text.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Tick {
    /// The place in percent of the line.
    pub(crate) percent: f64,
    pub(crate) text: String,
}

/// The time between ticks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TickStep {
    Ms(i64),
    Months(usize),
}

/// Returns the dates between two moments at which a step begins, with their texts.
pub(crate) fn dates(from: i64, to: i64) -> Vec<(i64, String)> {
    let step = step(from, to, f64::INFINITY);
    let mut year = None;
    let named = |start: i64| {
        let date = Date::of(start);
        let is_new_year = year.as_ref() != Some(&date.year);
        let text = text(step, &date, is_new_year);
        year = Some(date.year);
        (start, text)
    };
    starts(step, from, to).into_iter().map(named).collect()
}

/// Returns the ticks of a line whose texts have room in its width. `ahead` returns the milliseconds by which
/// the wanted time zone is ahead of UTC at a moment.
pub(crate) fn ticks(
    moments: &[Moment],
    line: &TimeScale,
    width_px: f64,
    ahead: impl Fn(i64) -> i64,
) -> Vec<Tick> {
    let times = in_order(moments, line);
    let (Some(first), Some(last)) = (times.first(), times.last()) else {
        return with_room(positions(line), width_px, Tick::clone);
    };
    let local = |ms: i64| ms.saturating_add(ahead(ms));
    let from = local(first.1);
    let to = local(last.1);
    let step = step(from, to, width_px);
    let all: Vec<(f64, i64)> = starts(step, from, to)
        .into_iter()
        .map(|start| (line.place(position_at(&times, start, local)), start))
        .collect();
    // Any date may turn out to be the first of its year, whose text is the longest.
    let longest =
        |&(percent, start): &(f64, i64)| Tick { percent, text: text(step, &Date::of(start), true) };
    let all = with_room(all, width_px, longest);
    let mut year = None;
    let text = |(percent, start): (f64, i64)| {
        let date = Date::of(start);
        let is_new_year = year.as_ref() != Some(&date.year);
        let text = text(step, &date, is_new_year);
        year = Some(date.year);
        Tick { percent: (percent * 10.0).round() / 10.0, text }
    };
    all.into_iter().map(text).collect()
}

/// Leaves out each tick whose text would reach the next one, or the end of the line. In a quiet stretch many
/// dates share a place. The last one stays, since it is true for the events that follow.
fn with_room<T>(mut all: Vec<T>, width_px: f64, tick: impl Fn(&T) -> Tick) -> Vec<T> {
    let mut next = 100.0;
    all.reverse();
    all.retain(|it| {
        let Tick { percent, text } = tick(it);
        let needed_px = float(text.chars().count() as u64) * CHAR_PX + MARGIN_PX;
        let has_room = needed_px <= (next - percent) / 100.0 * width_px;
        if has_room {
            next = percent;
        }
        has_room
    });
    all.reverse();
    all
}

/// Returns the events on the line with their times, which never go back: files are not always in
/// the order of time.
fn in_order(moments: &[Moment], line: &TimeScale) -> Vec<(u64, i64)> {
    let mut latest = i64::MIN;
    let shown = line.shown().rounded();
    let rising = moments.iter().map(|moment| {
        latest = latest.max(moment.time_ms);
        (moment.position, latest)
    });
    rising.filter(|(position, _)| (shown.0..=shown.1).contains(position)).collect()
}

/// Returns the shortest step with which a line does not have too many ticks.
fn step(from: i64, to: i64, width_px: f64) -> TickStep {
    let length = to.saturating_sub(from);
    let fits = |ticks: i64, max: i64| {
        ticks <= MIN_TICKS || ticks <= max && float(ticks.unsigned_abs()) * USUAL_PX <= width_px
    };
    let max_ticks = |step| if step < MINUTE_MS { MAX_TICKS_WITH_SECONDS } else { MAX_TICKS };
    let short = STEPS_MS.into_iter().find(|&step| fits(length / step, max_ticks(step)));
    let month_ms = 30 * DAY_MS;
    let months = || {
        let has_few = |months: &usize| {
            fits(length / month_ms / i64::try_from(*months).unwrap_or(i64::MAX), MAX_TICKS)
        };
        STEPS_MONTHS.into_iter().find(has_few).unwrap_or(STEPS_MONTHS[9])
    };
    short.map_or_else(|| TickStep::Months(months()), TickStep::Ms)
}

/// Returns the moments at which a step begins, after `from` and up to `to`.
fn starts(step: TickStep, from: i64, to: i64) -> Vec<i64> {
    let mut all = Vec::new();
    match step {
        TickStep::Ms(ms) => {
            let mut at = from.div_euclid(ms) * ms + ms;
            while at <= to {
                all.push(at);
                at += ms;
            }
        }
        TickStep::Months(months) => {
            let mut at = next_month(from);
            while at <= to {
                let date = Date::of(at);
                let since_0 = date.year.parse().unwrap_or(0) * 12 + date.month - 1;
                if since_0.is_multiple_of(months) {
                    all.push(at);
                }
                at = next_month(at);
            }
        }
    }
    all
}

/// Returns the start of the month after a moment.
fn next_month(ms: i64) -> i64 {
    let start = |ms: i64| (ms.div_euclid(DAY_MS) - Date::of(ms).day + 1) * DAY_MS;
    start(start(ms) + 32 * DAY_MS)
}

/// Returns the position at which a time is reached.
fn position_at(times: &[(u64, i64)], time: i64, local: impl Fn(i64) -> i64) -> f64 {
    let next = times.partition_point(|(_, ms)| local(*ms) < time);
    let after = times.get(next).map_or(0.0, |(position, _)| float(*position));
    let Some((before, from)) = next.checked_sub(1).and_then(|last| times.get(last)) else {
        return after;
    };
    let from = local(*from);
    let to = times.get(next).map_or(time, |(_, ms)| local(*ms));
    let share = float(time.abs_diff(from)) / float(to.abs_diff(from).max(1));
    float(*before) + share * (after - float(*before))
}

fn text(step: TickStep, date: &Date, is_new_year: bool) -> String {
    let year = date.year.get(2..).unwrap_or_default();
    match step {
        TickStep::Ms(ms) if ms < DAY_MS => match date.clock.as_str() {
            "00:00:00" => date.short(),
            clock if ms < MINUTE_MS => clock.to_owned(),
            _ => date.minute().to_owned(),
        },
        TickStep::Ms(_) if is_new_year => format!("{} ’{year}", date.short()),
        TickStep::Ms(_) => date.short(),
        TickStep::Months(months) if 12 <= months => date.year.clone(),
        // A narrow axis leaves ticks out, maybe every January, so each month names its year.
        TickStep::Months(_) => format!("{} ’{year}", date.month_name()),
    }
}

/// Returns ticks at round positions.
fn positions(line: &TimeScale) -> Vec<Tick> {
    let (from, to) = line.shown().rounded();
    let length = to.saturating_sub(from);
    // 1, 2, 10, 20, 100 and so on.
    let mut step = 1_u64;
    while length / step > MAX_TICKS.unsigned_abs() {
        step *= if step.to_string().starts_with('2') { 5 } else { 2 };
    }
    (from / step + 1..=to / step)
        .map(|number| number * step)
        .map(|at| Tick { percent: line.percent(at), text: grouped(at) })
        .collect()
}
