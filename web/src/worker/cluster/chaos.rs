//! The steps of a scenario, and those that the user injects.

use everview_cluster::sim::{Action, Edits, Fault, Script, Step, Violation, Work};
use everview_core::{Position, Timestamp};
use everview_protocol::session::{ChaosState, FaultState, StepState};

use super::world::World;

/// The maximum number of future steps that are sent to the page.
const MAX_FUTURE_STEPS: usize = 20;

/// The maximum number of past steps that are sent to the page.
const MAX_PAST_STEPS: usize = 200;

/// The time at the end of a script for all to agree after everything was mended, in milliseconds.
const PEACE: i64 = 10_000;

/// A script that is playing, with the steps that the user adds.
#[derive(Debug)]
pub(super) struct Chaos {
    /// The script, with past steps only.
    played: Script,
    /// The future steps, in order.
    next: Vec<Step>,
    /// The last events that the page's client had when each step began and ended.
    places: Vec<Places>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Places {
    begun: Option<Position>,
    ended: Option<Position>,
}

impl Chaos {
    pub(super) fn new(mut script: Script) -> Self {
        let next = std::mem::take(&mut script.steps);
        Self { played: script, next, places: Vec::new() }
    }

    pub(super) const fn is_shop(&self) -> bool {
        matches!(self.played.work, Work::Orders { .. })
    }

    pub(super) const fn has_servers(&self) -> bool {
        !self.played.config.servers.is_empty()
    }

    /// Simulates until a time, and runs the steps that are due.
    pub(super) fn advance(&mut self, world: &mut World, to: Timestamp) -> Result<(), Violation> {
        let until = Timestamp::from_millis(to.millis_since(world.start_time()));
        let due = self.next.partition_point(|step| step.at <= until);
        let steps = self.next.drain(..due).collect();
        let part = Script { steps, until, ..Script::default() };
        let played = world.play(&part);
        part.steps.into_iter().for_each(|step| self.record(step));
        played
    }

    /// Runs a step now.
    pub(super) fn happen(&mut self, world: &mut World, step: Step) -> Result<(), Violation> {
        let happened = world.happen(&step);
        self.record(step);
        happened
    }

    fn record(&mut self, step: Step) {
        self.played.steps.push(step);
        self.places.push(Places::default());
    }

    /// Records the client's last event for steps that have just begun or ended.
    pub(super) fn note(&mut self, passed_ms: i64, head: Position) {
        for (step, places) in
            self.played.steps.iter().zip(&mut self.places).rev().take(MAX_PAST_STEPS)
        {
            places.begun.get_or_insert(head);
            let is_over = end(step).is_some_and(|end| end <= passed_ms);
            if is_over {
                places.ended.get_or_insert(head);
            }
        }
    }

    /// Finds the positions of steps again after the log was reordered by the times of its events.
    pub(super) fn relocate(&mut self, passed_ms: i64, position_at: impl Fn(i64) -> Position) {
        for (step, places) in
            self.played.steps.iter().zip(&mut self.places).rev().take(MAX_PAST_STEPS)
        {
            places.begun = Some(position_at(step.at.millis()));
            let end = end(step).filter(|end| *end <= passed_ms);
            places.ended = end.map(&position_at);
        }
    }

    /// Returns a script of the steps so far, with time for all to agree at the end.
    pub(super) fn script(&self, passed_ms: i64) -> Script {
        let now = Timestamp::from_millis(passed_ms);
        let end = now.plus_millis(PEACE);
        let mut script = self.played.clone();
        script.work = match script.work {
            Work::Orders { pace, until } => {
                Work::Orders { pace, until: Some(until.map_or(now, |until| until.min(now))) }
            }
            Work::Regions(Some(edits)) => {
                Work::Regions(Some(Edits { until: edits.until.min(now), ..edits }))
            }
            other => other,
        };
        if !script.steps.is_empty() {
            script.steps.push(Step { at: now, action: Action::Fault(Fault::Mend), for_ms: None });
        }
        script.until = end;
        script
    }

    /// Returns the state for the page.
    pub(super) fn state(&self) -> ChaosState {
        let about = self.played.about.join("\n");
        let latest = self.played.steps.iter().zip(&self.places).rev().take(MAX_PAST_STEPS);
        ChaosState {
            about: (!about.is_empty()).then_some(about),
            next: self.next.iter().take(MAX_FUTURE_STEPS).map(step_state).collect(),
            queued: self.next.len() as u64,
            done: latest.map(|(step, places)| fault_state(step, *places)).collect(),
        }
    }
}

/// Returns the time at which a step ends by itself, in milliseconds since the start.
fn end(step: &Step) -> Option<i64> {
    step.for_ms.map(|lasts| step.at.millis().saturating_add(lasts))
}

fn step_state(step: &Step) -> StepState {
    let line = step.to_string();
    // Without the time, such as `at 1.5 s `.
    let text = line.splitn(4, ' ').nth(3).unwrap_or_default().to_owned();
    StepState { at_ms: whole(step.at.millis()), text }
}

fn fault_state(step: &Step, places: Places) -> FaultState {
    FaultState {
        step: step_state(step),
        position: places.begun.unwrap_or_default().get(),
        until_ms: end(step).map(whole),
        until_position: places.ended.map(Position::get),
        mends: mends(&step.action),
        is_write: matches!(
            step.action,
            Action::Pay { .. } | Action::Edit { .. } | Action::Restore { .. }
        ),
    }
}

const fn mends(action: &Action) -> bool {
    matches!(
        action,
        Action::Fault(
            Fault::Restart(_)
                | Fault::Thaw(_)
                | Fault::ResumeDisk(_)
                | Fault::Drift(_, 0)
                | Fault::Undrain(_)
                | Fault::Heal
                | Fault::Calm
                | Fault::Mend
        )
    )
}

fn whole(millis: i64) -> u64 {
    u64::try_from(millis).unwrap_or(0)
}
