//! A simulated failover as a story: its cause, how long it took, and what it cost.

use core::fmt::Write as _;

use everview_protocol::session::{FailoverState, FaultState, IncidentMoment, IncidentState};

use super::format::{counted, duration};
use super::quorum::Quorum;

#[cfg(test)]
mod tests;

/// The longest time from a fault to the failover that it causes, in milliseconds. A slow link may
/// take a while to matter.
const CAUSE_MS: u64 = 10_000;

/// Returns what happened, in a few words: `A was killed`. `faults` are the latest first.
pub(crate) fn cause<'a>(
    failover: &FailoverState,
    faults: impl IntoIterator<Item = &'a FaultState>,
) -> String {
    let is_before = |fault: &&FaultState| {
        let at = fault.step.at_ms;
        !fault.mends && at <= failover.at_ms && failover.at_ms <= at + CAUSE_MS
    };
    let fault = faults.into_iter().find(is_before);
    fault.map_or_else(
        || format!("{} was lost", failover.from),
        |fault| deed(&fault.step.text, &failover.from),
    )
}

/// Says what a step of a script did. `leader` is the node that led.
pub(crate) fn deed(step: &str, leader: &str) -> String {
    let mut words = step.split(' ');
    let kind = words.next().unwrap_or_default();
    let whom = words.next().map_or(leader, |name| if name == "leader" { leader } else { name });
    match kind {
        "kill" | "torn-write" => format!("{whom} was killed"),
        "power-loss" => format!("{whom} lost its power"),
        "store-loss" => format!("{whom} lost its store"),
        "freeze" => format!("{whom} was frozen"),
        "fill-disk" => format!("The disk of {whom} was full"),
        "stall-disk" => format!("The disk of {whom} stopped"),
        "isolate" | "partition" => format!("{whom} was cut off"),
        "zone-outage" => format!("Zone {whom} lost its power"),
        "region-outage" => format!("Region {whom} lost its power"),
        "hand-over" => format!("{whom} took over, as planned"),
        "cut" | "slow" | "lossy" | "duplicating" | "reordering" => "The network failed".to_owned(),
        "skew" | "drift" => format!("The clock of {whom} was wrong"),
        "restart" | "thaw" => format!("{whom} came back"),
        "heal" | "mend" => "Everything was mended".to_owned(),
        _ => step.to_owned(),
    }
}

/// Returns the time until a new leader took writes, in milliseconds. This is the length of a
/// failover wherever one is shown.
pub(crate) fn led_after(failover: &FailoverState) -> Option<u64> {
    failover.phases.iter().find(|phase| phase.name == "catch up")?;
    Some(failover.phases.iter().filter(|phase| phase.name != "reroute").map(|phase| phase.ms).sum())
}

/// Returns the length of a failover or a phase, from a second on to the nearest tenth.
pub(crate) fn rounded_duration(ms: u64) -> String {
    duration(if ms < 1_000 { ms } else { ms.saturating_add(50) })
}

/// Returns the story in a sentence. Its key words are marked. `quorum` is that of the present.
pub(crate) fn story(
    failover: &FailoverState,
    cause: &str,
    lost: u64,
    quorum: Option<Quorum>,
) -> Vec<(String, bool)> {
    let mut words = vec![(format!("{cause}."), true)];
    if let (Some(to), Some(after)) = (&failover.to, led_after(failover)) {
        let led = if *to == failover.from { "led again after" } else { "led after" };
        words.push((format!(" {to} {led} "), false));
        words.push((rounded_duration(after), true));
        let cost = match lost {
            0 => ". Nothing was lost.".to_owned(),
            lost => format!(
                ". {} lost.",
                if lost == 1 { "1 write was".to_owned() } else { format!("{lost} writes were") }
            ),
        };
        words.push((cost, false));
    } else if let Some(quorum) = quorum.filter(|quorum| !quorum.is_met()) {
        words.push((format!(" No leader can be chosen: {}.", quorum.words()), false));
    } else {
        words.push((" Nobody leads yet.".to_owned(), false));
    }
    words
}

/// Returns what a phase is called, and who acts in it.
pub(crate) fn phase_words(name: &str, to: &str) -> (String, &'static str) {
    match name {
        "detect" => ("Detection".to_owned(), "The leader is silent."),
        "elect" => ("Election".to_owned(), "Waiting for the lease."),
        "fence" => ("Fencing".to_owned(), "A majority has to agree."),
        "catch up" => (format!("{to} takes over"), "It fetches the events that it lacks."),
        _ => ("Clients move".to_owned(), "They go on where they were."),
    }
}

/// A part of a lane, in percent of its width.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct LaneSpan {
    pub(crate) at: f64,
    pub(crate) width: f64,
    pub(crate) words: Option<String>,
}

/// The bars of writes.
const BARS: u64 = 48;

/// The least age at the top of its lane, in milliseconds.
const AGE_MS: u64 = 1_000;

/// The lanes of an incident.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Lanes {
    pub(crate) from_ms: u64,
    pub(crate) to_ms: u64,
    /// The leaders; without words, nobody led.
    pub(crate) leaders: Vec<LaneSpan>,
    /// The outlines of writes that were committed, and of those that waited, 100 high.
    pub(crate) committed: String,
    pub(crate) waited: String,
    /// The outline of the age of what people saw, 100 high.
    pub(crate) age: String,
    /// The maximum number of writes that waited at once, and the greatest age.
    pub(crate) max_waiting: u64,
    pub(crate) oldest_ms: u64,
}

impl Lanes {
    /// Lays out the moments of an incident.
    pub(crate) fn new(incident: &IncidentState) -> Option<Self> {
        let moments = &incident.moments;
        let from = moments.first()?.at_ms;
        let to = moments.last()?.at_ms;
        let place = |at: u64| percent(at.saturating_sub(from), to - from);
        let max_waiting = moments.iter().map(|one| one.waiting).max()?;
        let oldest_ms = moments.iter().map(|one| one.stale_ms).max()?;
        let mut lanes =
            Self { from_ms: from, to_ms: to, max_waiting, oldest_ms, ..Self::default() };
        // The usual wait for a heartbeat must not look like an outage.
        let top_ms = oldest_ms.max(AGE_MS);
        lanes.age.push_str("M0 100");
        for (one, next) in moments.iter().zip(moments.iter().skip(1)) {
            let at = place(one.at_ms);
            let end = place(next.at_ms);
            match lanes.leaders.last_mut() {
                Some(last) if last.words == one.leader => last.width = end - last.at,
                _ => {
                    lanes.leaders.push(LaneSpan { at, width: end - at, words: one.leader.clone() });
                }
            }
            let [low, high] = [one, next].map(|one| 100.0 - percent(one.stale_ms, top_ms));
            // Writing to a String cannot fail.
            let _ = write!(lanes.age, "L{at:.2} {low:.1}L{end:.2} {high:.1}");
        }
        lanes.age.push_str("L100 100z");
        lanes.draw_writes(moments);
        Some(lanes)
    }

    /// Draws how many writes were answered in each part of the time, or how many began to wait.
    fn draw_writes(&mut self, moments: &[IncidentMoment]) {
        let at = |bar: u64| self.from_ms + (self.to_ms - self.from_ms) * bar / BARS;
        let until = |time: u64| {
            let next = moments.partition_point(|moment| moment.at_ms <= time);
            next.checked_sub(1).and_then(|last| moments.get(last))
        };
        let bars: Vec<(u64, u64)> = (0..BARS)
            .filter_map(|bar| {
                let before = until(at(bar))?;
                let after = until(at(bar + 1))?;
                // While a node leads, a write that is under way does not wait.
                let waiting =
                    |at: &IncidentMoment| if at.leader.is_none() { at.waiting } else { 0 };
                let began = waiting(after).saturating_sub(waiting(before));
                Some((after.committed.saturating_sub(before.committed), began))
            })
            .collect();
        let most =
            bars.iter().map(|(committed, waiting)| *committed.max(waiting)).max().unwrap_or(0);
        for (place, (committed, waiting)) in (0..).zip(bars) {
            let (number, outline) = match (committed, waiting) {
                (0, 0) => continue,
                (0, waiting) => (waiting, &mut self.waited),
                (committed, _) => (committed, &mut self.committed),
            };
            let left = percent(place, BARS);
            let top = 100.0 - percent(number, most);
            let right = left + percent(1, BARS) * 0.76;
            // Writing to a String cannot fail.
            let _ = write!(outline, "M{left:.2} 100V{top:.1}H{right:.2}V100z");
        }
    }

    /// Returns the places and labels of round times after a moment. They leave room for its label.
    pub(crate) fn ticks(&self, at_ms: u64) -> Vec<(f64, String)> {
        let least = (self.to_ms - self.from_ms) / 7;
        let steps = [200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 30_000];
        let step = steps.into_iter().find(|step| least <= *step);
        let step = step.unwrap_or(least.next_multiple_of(60_000));
        let tick = |after: u64| {
            let place = self.place(at_ms + after).filter(|place| *place < 90.0)?;
            Some((place, format!("+{}", duration(after))))
        };
        (1..).map_while(|count| tick(count * step)).collect()
    }

    /// Returns the place of a moment.
    pub(crate) fn place(&self, at_ms: u64) -> Option<f64> {
        let is_inside = (self.from_ms..=self.to_ms).contains(&at_ms);
        is_inside.then(|| percent(at_ms - self.from_ms, self.to_ms - self.from_ms))
    }

    /// Returns the moment at a place.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a share of a few seconds"
    )]
    pub(crate) fn moment(&self, share: f64) -> u64 {
        self.from_ms
            + (super::axis::float(self.to_ms - self.from_ms) * share.clamp(0.0, 1.0)) as u64
    }
}

fn percent(part: u64, whole: u64) -> f64 {
    if whole == 0 { 0.0 } else { super::axis::float(part) / super::axis::float(whole) * 100.0 }
}

/// Says how many writes waited.
pub(crate) fn waited(lanes: &Lanes) -> String {
    match lanes.max_waiting {
        0 => "No write had to wait".to_owned(),
        count => format!("{} had to wait", counted(count, "write")),
    }
}
