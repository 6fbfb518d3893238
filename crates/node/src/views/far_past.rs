//! Questions about a position, which a replay engine answers if it lies before the window.

use std::collections::VecDeque;
use std::sync::Weak;
use std::time::{Duration, Instant};

use everview_core::{AtTime, DigestScan, Engine, Position, Scan, View};

use super::replay_engine::{ReplayEngine, ReplayPurpose, has_more_failures};
use super::{FoldError, NodeStopped, NotInLog, PointInTime, ViewArchive, snapshot};

/// How long an engine with more of the past stays after it was last needed.
pub(super) const KEEP_TIME: Duration = Duration::from_mins(1);

/// Why the views cannot show the past.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum PastError {
    #[error(transparent)]
    Stopped(#[from] NodeStopped),
    #[error(transparent)]
    NotInLog(#[from] NotInLog),
    #[error("the past cannot be shown: {0}")]
    Unreachable(String),
}

/// The engine that shows a position within the window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PastEngine {
    /// The engine that serves the latest rows goes there and back, and keeps the indexes that it builds.
    Shared,
    /// A fork goes there, and is dropped. A derived view that outgrows its budget in the past then
    /// fails only for this read.
    Fork,
}

impl PastEngine {
    /// Returns the engine for a caller who has limited permissions or not.
    pub(crate) const fn for_caller(is_limited: bool) -> Self {
        if is_limited { Self::Fork } else { Self::Shared }
    }
}

/// An engine at the wanted position.
pub(super) struct PastViews<'a> {
    pub(super) engine: &'a mut Engine,
    /// For a time, what was found there.
    pub(super) at: Option<AtTime>,
    /// The place for a long query, if the engine can stay at this position between its turns.
    pub(super) scan: Option<&'a mut Option<Scan>>,
}

/// A closure that reads the past. It returns false if it needs another turn for its scan.
pub(super) type PastTask = Box<dyn FnMut(Result<PastViews<'_>, PastError>) -> bool + Send>;

/// A task, and its position or time.
pub(super) struct PastQuestion {
    pub(super) point: PointInTime,
    pub(super) engine: PastEngine,
    /// The view whose digest the task reads, if that is known.
    pub(super) view: Option<String>,
    pub(super) task: PastTask,
    /// Gone if nobody waits for the result any more.
    pub(super) asker: Weak<()>,
}

impl PastQuestion {
    /// Runs the task on the engine that serves the latest rows, which has the position.
    fn run_in_window(mut self, latest: &mut Engine, position: Position, at: Option<AtTime>) {
        // Table views do not grow by going back.
        let may_grow = position != latest.position() && latest.views().any(View::is_derived);
        if self.engine == PastEngine::Shared || !may_grow {
            let playhead = latest.position();
            self.run(position, PastViews { engine: latest, at, scan: None });
            latest.seek(playhead);
            return;
        }
        match latest.fork(&[]) {
            Ok(mut fork) => _ = self.run(position, PastViews { engine: &mut fork, at, scan: None }),
            Err(error) => self.fail(PastError::Unreachable(error.to_string())),
        }
    }

    /// Moves an engine to the position, and gives the task a turn. Returns true if it is done.
    fn run(&mut self, position: Position, views: PastViews<'_>) -> bool {
        views.engine.seek(position);
        let failure = views.engine.failure().map(|it| PastError::Unreachable(it.to_string()));
        (self.task)(failure.map_or(Ok(views), Err))
    }

    fn fail(mut self, error: PastError) {
        (self.task)(Err(error));
    }
}

/// The questions that wait, and the engine that is brought to the first one's position.
#[derive(Default)]
pub(super) struct FarPast {
    waiting: VecDeque<(PastQuestion, Position, Option<AtTime>)>,
    replay: Option<(ReplayEngine, Instant)>,
    /// The position for which that engine was chosen.
    chosen: Option<Position>,
    /// The digest for the first question, while the engine rests at its position.
    digest: DigestScan,
    /// Its query, once that has begun.
    scan: Option<Scan>,
}

impl FarPast {
    /// Answers a question at once if an engine has its position, and queues it otherwise.
    pub(super) fn ask(
        &mut self,
        question: PastQuestion,
        latest: &mut Engine,
        archive: &mut ViewArchive,
    ) {
        match archive.find(question.point, latest.log()) {
            Err(error) => question.fail(error),
            Ok((position, at)) if latest.log().base() <= position => {
                question.run_in_window(latest, position, at);
            }
            Ok((position, at)) => self.waiting.push_back((question, position, at)),
        }
    }

    /// Drops the engine, and returns the questions that wait.
    pub(super) fn clear(&mut self) -> impl Iterator<Item = PastQuestion> + use<> {
        std::mem::take(self).waiting.into_iter().map(|(question, ..)| question)
    }

    pub(super) fn has_work(&self) -> bool {
        !self.waiting.is_empty()
    }

    pub(super) const fn has_engine(&self) -> bool {
        self.replay.is_some()
    }

    pub(super) fn bytes(&self) -> u64 {
        self.replay.as_ref().map_or(0, |(replay, _)| replay.bytes())
    }

    /// Takes an engine that has the events before the window, unless another one is at work.
    pub(super) fn keep(&mut self, engine: Engine) {
        if !self.has_work() {
            self.replay = Some((ReplayEngine::retired(engine), Instant::now()));
            self.chosen = None;
        }
    }

    /// Drops an engine that was not needed for a while. Returns true if there was one.
    pub(super) fn release_if_old(&mut self) -> bool {
        !self.has_work() && self.replay.take_if(|(_, used)| KEEP_TIME < used.elapsed()).is_some()
    }

    /// Takes a step towards the first answer, with an engine of at most so many bytes.
    pub(super) fn work(&mut self, latest: &mut Engine, bytes: u64, archive: &mut ViewArchive) {
        let Some((mut question, position, at)) = self.waiting.pop_front() else { return };
        let mut digest = std::mem::take(&mut self.digest);
        let mut scan = self.scan.take();
        if question.asker.strong_count() == 0 {
            if let Some(engine) = self.replay.as_mut().and_then(|(replay, _)| replay.engine()) {
                engine.seek(engine.head());
            }
            return;
        }
        if latest.log().base() <= position {
            return question.run_in_window(latest, position, at);
        }
        let stepped = self.choose(latest, position, bytes, archive).and_then(|mut replay| {
            replay.limit(bytes);
            Ok((replay.step(latest, position, archive)?, replay))
        });
        let (has_arrived, mut replay) = match stepped {
            Ok(stepped) => stepped,
            Err(problem) => return question.fail(PastError::Unreachable(problem.to_string())),
        };
        let mut engine = replay.engine().filter(|it| has_arrived && it.log().base() <= position);
        if let Some(view) = question.view.as_ref().filter(|_| scan.is_none())
            && engine.take_if(|it| !digest.step(it, view)).is_some()
        {
            self.digest = digest;
        }
        if let Some(engine) = engine
            && question.run(position, PastViews { engine, at, scan: Some(&mut scan) })
        {
            engine.seek(engine.head());
            // The view may fit at another position, or when there is more room.
            if has_more_failures(engine, latest) {
                return;
            }
        } else {
            self.scan = scan;
            self.waiting.push_front((question, position, at));
        }
        self.replay = Some((replay, Instant::now()));
    }

    /// Returns the engine that is kept, unless a snapshot leads to the position much sooner.
    fn choose(
        &mut self,
        latest: &Engine,
        position: Position,
        bytes: u64,
        archive: &ViewArchive,
    ) -> Result<ReplayEngine, FoldError> {
        let definitions = latest.definitions();
        let is_chosen = self.chosen.replace(position) == Some(position);
        let serves = |replay: &ReplayEngine| {
            let (base, head) = replay.range();
            let is_near = || {
                let nearest = snapshot::nearest(
                    &archive.snapshots,
                    &snapshot::label(latest, definitions),
                    position,
                );
                nearest.get() <= head.get() + archive.budget.interval(replay.bytes())
            };
            replay.definitions == *definitions
                && base <= position
                && (is_chosen || position <= head || is_near())
        };
        match self.replay.take().map(|(replay, _)| replay).filter(serves) {
            Some(replay) => Ok(replay),
            None => ReplayEngine::new(
                latest,
                definitions,
                ReplayPurpose::Past,
                position,
                bytes,
                archive,
            ),
        }
    }
}
