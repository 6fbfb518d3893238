//! The simulations: the cluster that is the source, regions beside another source, and studies.

use everview_cluster::sim::Script;
use everview_core::{Engine, Limits};
use everview_protocol::session::{
    Onsets, RegionsRequest, Reply, Source, StepState, StudyQuery, Update, WorkerMessage,
};
use everview_sync::definitions;

use super::{Session, SessionMode};
use crate::worker::cluster::Cluster;
use crate::worker::example::shop_definitions;
use crate::worker::opening::OpenedLog;
use crate::worker::saved_session::ReadReport;
use crate::worker::shell;
use crate::worker::study::StudyRun;
use crate::worker::workspace::Workspace;

/// The views over the rows of regions with a log each. They read the merged log.
const REGIONS: &str = r#"# Rows as the merged log has them. Every region comes to the same, once it knows the same changes.
# Which of two changes at once is kept, and why, the page of conflicts tells by the rule of the field.

[views.rows]
key = "subject"
[[views.rows.on.Written]]
set = { last_field = "data.field", last_value = "data.value", last_by = "source", last_time = "time" }
add = { writes = "1" }
[[views.rows.on.Written]]
when = "data.field = 'note'"
set = { note = "data.value" }

[views.writes]
key = ["source", "data.field"]
[views.writes.on.Written]
set = { last_time = "time" }
add = { writes = "1" }
"#;

/// The longest scenario, in bytes.
const MAX_SCENARIO_BYTES: usize = 100_000;

/// The state of the page about conflicts.
#[derive(Default)]
pub(super) struct RegionsPage {
    /// Regions with a log each, which are simulated beside the open log.
    pub(super) beside: Option<Cluster>,
    /// True while the page is shown.
    pub(super) is_watched: bool,
}

impl Session {
    /// Returns the positions of conflicts between regions, after a position of the log itself.
    pub(super) fn conflicts_after(&self, after: u64) -> Onsets {
        let cluster = self.mode.cluster().filter(|_| self.fork_set.current().is_none());
        let positions = cluster.map_or_default(|cluster| cluster.conflicts_after(after));
        Onsets { positions, reached: self.fork_set.engine().head().get() }
    }

    /// Opens the simulated cluster of a seed, unless it is open.
    pub(in crate::worker) fn simulate(&mut self, seed: u64) -> Reply {
        self.leave(|shell| shell::give_up(shell));
        let source = Source::Simulation { seed };
        if !self.is_open() || self.source != source {
            self.follow_cluster(source, Cluster::shop(seed));
        }
        Reply::Done
    }

    /// Opens the simulated cluster of a seed, and does to it again what was done.
    pub(super) fn replay(&mut self, seed: u64, steps: &[StepState], at: Option<u64>) -> Reply {
        self.leave(|shell| shell::give_up(shell));
        self.follow_cluster(Source::Simulation { seed }, Cluster::replayed(seed, steps, at));
        Reply::Done
    }

    /// Opens the simulated cluster of a scenario.
    pub(super) fn open_scenario(&mut self, text: String) -> Reply {
        self.leave(|shell| shell::give_up(shell));
        self.play_scenario(text)
    }

    /// Makes a cluster the source.
    fn follow_cluster(&mut self, source: Source, mut cluster: Cluster) {
        let mut engine = Engine::new(Limits::default());
        cluster.feed(&mut engine);
        let definitions = match () {
            () if cluster.is_regional() => REGIONS.to_owned(),
            () if cluster.is_shop() => shop_definitions(),
            () => definitions::ANY_STREAM.to_owned(),
        };
        if let Ok(parsed) = definitions::parse(&definitions) {
            // These definitions are part of this program, and tests check that they are valid.
            let defined = engine.define(&parsed);
            debug_assert_eq!(defined, Ok(()));
            cluster.define(&parsed);
        }
        cluster.compare(&engine);
        self.open(OpenedLog {
            source,
            engine,
            definitions,
            workspace: Workspace::default(),
            forks: Vec::new(),
            is_stored: false,
            report: ReadReport::default(),
        });
        self.mode = SessionMode::Simulation(cluster.into());
    }

    /// Simulates some milliseconds of the cluster that is the source.
    pub(super) fn advance_cluster(&mut self, milliseconds: i64) {
        let Some(cluster) = self.mode.cluster_mut() else { return };
        cluster.advance(milliseconds);
        let engine = self.fork_set.root_mut();
        let base = engine.log().earliest();
        let position = engine.position();
        let news = cluster.feed(engine);
        // A simulation does not run long enough to fill the memory.
        let _ = self.follow_log(base, position, news);
        let Some(cluster) = self.mode.cluster_mut() else { return };
        cluster.compare(self.fork_set.root());
        let decided = cluster.decided();
        self.outbox.push(WorkerMessage::Update(Update::Cluster(Box::new(cluster.state()))));
        self.outbox.extend(
            decided
                .into_iter()
                .map(|(id, outcome)| WorkerMessage::Reply { id, reply: Reply::Command(outcome) }),
        );
    }

    fn play_scenario(&mut self, text: String) -> Reply {
        if MAX_SCENARIO_BYTES < text.len() {
            return Reply::Invalid(format!("expected at most {MAX_SCENARIO_BYTES} bytes"));
        }
        match text.parse::<Script>() {
            Ok(script) => self.follow_cluster(Source::Scenario { text }, Cluster::of(script)),
            Err(error) => return Reply::Invalid(error.to_string()),
        }
        Reply::Done
    }

    pub(super) fn change_regions(&mut self, request: RegionsRequest) -> Reply {
        let done = match request {
            RegionsRequest::Watch { is_watched } => {
                self.regions.is_watched = is_watched;
                Ok(())
            }
            RegionsRequest::Restart => match &self.source {
                Source::Scenario { text } if self.is_regional() => {
                    return self.play_scenario(text.clone());
                }
                _ => {
                    self.regions.beside = None;
                    Ok(())
                }
            },
            RegionsRequest::Step { text } => self.regions_shown().inject(&text),
            RegionsRequest::Restore { region, number } => {
                self.regions_shown().restore(region, number)
            }
        };
        self.send_regions();
        done.map_or_else(|error| Reply::Invalid(error.to_string()), |()| Reply::Done)
    }

    /// Returns the simulated cluster as it was when its client had an event as the last one.
    pub(super) fn cluster_at(&self, position: u64, at_ms: Option<u64>) -> Reply {
        let cluster = self.mode.cluster();
        let past = cluster.and_then(|cluster| cluster.state_at(position, at_ms));
        Reply::Cluster(past.map(Box::new))
    }

    /// Returns true if regions with a log each are the source.
    pub(super) fn is_regional(&self) -> bool {
        self.mode.cluster().is_some_and(Cluster::is_regional)
    }

    /// Returns the regions that are the source, or else those beside it.
    pub(super) fn regions_shown(&mut self) -> &mut Cluster {
        let source = self.mode.cluster_mut().filter(|cluster| cluster.is_regional());
        source.unwrap_or_else(|| self.regions.beside.get_or_insert_with(Cluster::beside))
    }

    pub(super) fn send_regions(&mut self) {
        let is_source = self.is_regional();
        let conflicts = self.regions_shown().conflicts(is_source);
        self.outbox.push(WorkerMessage::Update(Update::Regions(conflicts)));
    }

    pub(super) fn inject(&mut self, text: &str) -> Reply {
        let Some(cluster) = self.mode.cluster_mut() else {
            return Reply::Impossible("a file has no cluster".into());
        };
        if let Err(problem) = cluster.inject(text) {
            return Reply::Invalid(problem.to_string());
        }
        self.outbox.push(WorkerMessage::Update(Update::Cluster(Box::new(cluster.state()))));
        Reply::Done
    }

    pub(super) fn begin_study(&mut self, query: StudyQuery) -> Reply {
        match StudyRun::new(query) {
            Ok(study) => self.study = Some(study),
            Err(problem) => return Reply::Impossible(problem.to_string()),
        }
        Reply::Done
    }

    pub(super) fn cancel_study(&mut self) -> Reply {
        if let Some(study) = &mut self.study {
            study.cancel();
        }
        Reply::Done
    }

    /// Continues the study. Returns true if there is more to do.
    pub(super) fn study_on(&mut self, is_due: &mut dyn FnMut() -> bool) -> bool {
        let Some(study) = &mut self.study else { return false };
        while study.is_running() && !is_due() {
            study.step();
        }
        if let Some(news) = study.news() {
            self.outbox.push(WorkerMessage::Update(Update::Study(news)));
        }
        study.is_running()
    }
}
