//! Playing a log, by the number of events or by their recorded times.

use everview_protocol::session::Pace;

#[cfg(test)]
mod tests;

/// The paces to choose from: as it happened, and then by the number of events.
pub(crate) const PACES: [Pace; 6] = [
    Pace::Time(100),
    Pace::Count(1),
    Pace::Count(20),
    Pace::Count(100),
    Pace::Count(1_000),
    Pace::Count(10_000),
];

/// The longest time that a replay takes unless the user chooses a pace, in seconds.
const REPLAY_SECONDS: u64 = 30;

/// The shortest time without events that counts as idle, in milliseconds.
const IDLE: i64 = 2_000;

/// The time that is played for an idle time, or for an event without a time, in milliseconds.
const SHORTENED: i64 = 500;

/// The longest time that is played at once, in milliseconds, so that a tab that was in the
/// background does not jump.
const MAX_ELAPSED_MS: u32 = 250;

/// The maximum number of events that are played at once, even if more happened at the same time.
const MAX_EVENTS: u64 = 10_000;

/// Returns the pace at which some events are replayed unless the user chooses one: each for a second,
/// or faster if that would take too long.
pub(crate) fn fitting_pace(events: u64) -> Pace {
    Pace::Count(events.div_ceil(REPLAY_SECONDS).max(1).try_into().unwrap_or(u32::MAX))
}

/// Returns the next faster or slower pace of those to choose from.
pub(crate) fn other_pace(pace: Pace, is_faster: bool) -> Pace {
    let rank = |pace: Pace| if let Pace::Count(number) = pace { number } else { 0 };
    let mut paces = PACES.into_iter();
    if is_faster {
        paces.find(|known| rank(pace) < rank(*known)).unwrap_or(PACES[PACES.len() - 1])
    } else {
        paces.rfind(|known| rank(*known) < rank(pace)).unwrap_or(PACES[0])
    }
}

/// Returns a pace as the value of a select option.
pub(crate) fn pace_value(pace: Pace) -> String {
    match pace {
        Pace::Count(number) => format!("count:{number}"),
        Pace::Time(percent) => format!("time:{percent}"),
        Pace::RealTime(percent) => format!("real:{percent}"),
    }
}

/// Returns the pace of such a value.
pub(crate) fn pace_from_value(value: &str) -> Option<Pace> {
    PACES.into_iter().find(|pace| pace_value(*pace) == value)
}

/// Converts the time between two frames to whole events.
#[derive(Debug, Default)]
pub(crate) struct Playback {
    /// The time that is due but not played yet: thousandths of an event, or hundredths of a
    /// millisecond of recorded time.
    due: u64,
    /// The position and pace after the last call. After any other, nothing is due.
    last: Option<(u64, Pace)>,
}

impl Playback {
    /// Returns the number of events to play after `at` of them when `elapsed_ms` have passed.
    ///
    /// `gap` returns the recorded time in milliseconds between an event, counted from 1, and the one
    /// before it, if both have one.
    pub(crate) fn advance(
        &mut self,
        elapsed_ms: u32,
        at: u64,
        pace: Pace,
        gap: impl Fn(u64) -> Option<i64>,
    ) -> u64 {
        if self.last != Some((at, pace)) {
            self.due = 0;
        }
        let elapsed = u64::from(elapsed_ms.min(MAX_ELAPSED_MS));
        let events = match pace {
            Pace::Count(number) => {
                self.due += elapsed * u64::from(number);
                let events = self.due / 1_000;
                self.due %= 1_000;
                events
            }
            Pace::Time(percent) => self.happen(elapsed * u64::from(percent), at, |position| {
                gap(position).filter(|&gap| gap <= IDLE).unwrap_or(SHORTENED)
            }),
            Pace::RealTime(percent) => self.happen(elapsed * u64::from(percent), at, |position| {
                gap(position).unwrap_or(SHORTENED)
            }),
        };
        self.last = Some((at + events, pace));
        events
    }

    /// Plays recorded time, in hundredths of a millisecond. Returns the number of events.
    fn happen(&mut self, time: u64, at: u64, gap: impl Fn(u64) -> i64) -> u64 {
        self.due += time;
        let mut events = 0;
        while events < MAX_EVENTS {
            let wait = u64::try_from(gap(at + events + 1)).unwrap_or(0) * 100;
            if self.due < wait {
                break;
            }
            self.due -= wait;
            events += 1;
        }
        events
    }
}
