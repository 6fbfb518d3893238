//! A dry run of a draft, in short steps between the tasks of the views.
//!
//! Two replay engines stop at the position at which it began, one with the definitions in use and one
//! with the draft. The serving engine goes on meanwhile.

use std::time::{Duration, Instant};

use everview_core::{Definitions, Engine, Position};
use everview_protocol::release::{Comparison, DryRun, Mistake, ReactionChange, check};
use tokio::sync::oneshot;

use super::replay_engine::{ReplayEngine, ReplayPurpose, STEP_EVENTS, has_more_failures, no_room};
use super::{FoldError, ViewArchive};

/// The maximum number of rows that are compared in a step.
const STEP_ROWS: usize = 10_000;

/// How long a step should take. Everybody who reads all events may send a draft, however slow.
const STEP_TIME: Duration = Duration::from_millis(25);

/// The longest time of a dry run.
const TIME_LIMIT: Duration = Duration::from_mins(10);

/// The reason why a dry run has no result.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DryRunError {
    #[error(transparent)]
    Mistake(#[from] Mistake),
    #[error("another dry run is under way, and a node makes one at a time: send it again")]
    Busy,
    #[error("the dry run was given up: {0}")]
    GivenUp(String),
}

impl From<FoldError> for DryRunError {
    fn from(error: FoldError) -> Self {
        Self::GivenUp(error.to_string())
    }
}

/// Returns the effect on reactions, from the views in use and those of the draft.
pub(crate) type ReactionForecast = Box<dyn Fn(&Engine, &Engine) -> Vec<ReactionChange> + Send>;

/// The definitions that a dry run tries.
pub(crate) struct DryRunDraft {
    pub(crate) text: String,
    /// An event that is to be listed if it is refused.
    pub(crate) event: Option<u64>,
    pub(crate) has_event_schemas: bool,
}

impl DryRunDraft {
    fn comparison(&self, before: &Engine, after: &Engine) -> Comparison {
        Comparison::new(before, after).with_event_schemas(self.has_event_schemas)
    }
}

/// A request for a dry run.
pub(super) struct DryRunRequest {
    pub(super) draft: DryRunDraft,
    pub(super) forecast: ReactionForecast,
    pub(super) reply: oneshot::Sender<Result<DryRun, DryRunError>>,
}

/// The dry run that is under way, if there is one.
#[derive(Default)]
pub(super) struct DryRuns(Option<Box<DryRunReplay>>);

struct DryRunReplay {
    request: DryRunRequest,
    begun: Instant,
    position: Position,
    /// The definitions in use and the draft, each with its engine and true once that has arrived.
    sides: [(Definitions, Option<ReplayEngine>, bool); 2],
    comparison: Option<Comparison>,
}

impl DryRuns {
    pub(super) const fn has_work(&self) -> bool {
        self.0.is_some()
    }

    /// Begins a dry run. A mistake is answered at once, also while another one is under way.
    pub(super) fn begin(&mut self, request: DryRunRequest, engine: &mut Engine) {
        self.0.take_if(|run| run.request.reply.is_closed());
        let DryRunDraft { text, event, .. } = &request.draft;
        let outcome = match check(engine, text) {
            Err(mistake) => Err(mistake.into()),
            Ok(draft) if draft == *engine.definitions() => {
                let comparison = request.draft.comparison(engine, engine);
                let mut run = comparison.report(engine, engine, text, *event);
                run.reactions = (request.forecast)(engine, engine);
                Ok(run)
            }
            Ok(_) if self.has_work() => Err(DryRunError::Busy),
            Ok(draft) => {
                let sides = [engine.definitions().clone(), draft].map(|it| (it, None, false));
                let begun = Instant::now();
                let position = engine.head();
                let run = DryRunReplay { request, begun, position, sides, comparison: None };
                self.0 = Some(run.into());
                return;
            }
        };
        // The client may have hung up.
        let _ = request.reply.send(outcome);
    }

    /// Ends the dry run, since events of the past have changed.
    pub(super) fn give_up(&mut self) {
        if let Some(run) = self.0.take() {
            let reason = "events of the past have changed meanwhile. Send it again";
            // The client may have hung up.
            let _ = run.request.reply.send(Err(DryRunError::GivenUp(reason.into())));
        }
    }

    /// Takes a step with so many bytes. Returns true if that ended a dry run.
    pub(super) fn work(&mut self, engine: &Engine, bytes: u64, archive: &mut ViewArchive) -> bool {
        let Some(mut run) = self.0.take() else { return false };
        if run.request.reply.is_closed() {
            return true;
        }
        match run.step(engine, bytes / 2, archive).transpose() {
            None => self.0 = Some(run),
            Some(outcome) => drop(run.request.reply.send(outcome)),
        }
        self.0.is_none()
    }
}

impl DryRunReplay {
    fn step(
        &mut self,
        original: &Engine,
        bytes: u64,
        archive: &mut ViewArchive,
    ) -> Result<Option<DryRun>, DryRunError> {
        if TIME_LIMIT < self.begun.elapsed() {
            let minutes = TIME_LIMIT.as_secs() / 60;
            return Err(DryRunError::GivenUp(format!("it takes more than {minutes} minutes")));
        }
        let mut sides = self.sides.iter_mut().zip([ReplayPurpose::Past, ReplayPurpose::DryRun]);
        if let Some(((definitions, slot, has_arrived), purpose)) =
            sides.find(|((.., has_arrived), _)| !*has_arrived)
        {
            let position = self.position;
            let begin = || {
                let mut replay =
                    ReplayEngine::new(original, definitions, purpose, position, bytes, archive)?;
                replay.pace = 1;
                Ok::<_, FoldError>(replay)
            };
            let replay = slot.take().map_or_else(begin, Ok)?;
            let replay = slot.insert(replay);
            replay.limit(bytes);
            let clock = Instant::now();
            let step = replay.step(original, self.position, archive);
            let pace = if clock.elapsed() < STEP_TIME { 2 * replay.pace } else { replay.pace / 2 };
            replay.pace = pace.clamp(1, STEP_EVENTS);
            *has_arrived = step?;
            let Some(engine) = replay.engine() else { return Ok(None) };
            if purpose == ReplayPurpose::Past && has_more_failures(engine, original) {
                return Err(no_room(archive).into());
            }
            return match engine.failed_definition().filter(|_| purpose == ReplayPurpose::DryRun) {
                Some(error) => {
                    Err(Mistake::of_defining(&self.request.draft.text, &error, None).into())
                }
                None => Ok(None),
            };
        }
        let [Some(before), Some(after)] =
            self.sides.each_mut().map(|(_, replay, _)| replay.as_mut()?.engine())
        else {
            return Ok(None);
        };
        let draft = &self.request.draft;
        let mut comparison =
            self.comparison.take().unwrap_or_else(|| draft.comparison(before, after));
        if !comparison.step(before, after, STEP_ROWS) {
            self.comparison = Some(comparison);
            return Ok(None);
        }
        let reactions = (self.request.forecast)(before, after);
        let mut run = comparison.finish((before, after), &draft.text, draft.event);
        run.reactions = reactions;
        Ok(Some(run))
    }
}
