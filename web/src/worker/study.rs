//! A study of designs, which runs one year at a time.

use std::time::Duration;

use everview_cluster::availability::{Availability, AvailabilityError, Objective};
use everview_cluster::study::{
    self, Configuration, Measuring, Recovery, Study, StudyConfig, Summary,
};
use everview_protocol::session::{DesignState, DesignVerdict, StudyQuery, StudyRow, StudyState};

/// The number of failures of each kind that are simulated, the same as in `everview study`.
const FAILURES: u32 = 50;

/// The maximum number of years for each design.
const MAX_YEARS: u32 = 10_000;

/// A study and its progress.
#[derive(Debug)]
pub(super) struct StudyRun {
    stage: StudyStage,
    query: StudyQuery,
    objective: Objective,
    is_running: bool,
    /// The progress when the page was last informed.
    reported: Option<u64>,
}

#[derive(Debug)]
enum StudyStage {
    /// The failures are measured first.
    Measuring(Measuring),
    Years(Box<Study>),
    /// The study failed, with the reason.
    Nothing(String),
}

impl StudyRun {
    /// Creates a study that has not begun.
    ///
    /// # Errors
    ///
    /// Returns what is wrong with the objective.
    pub(super) fn new(query: StudyQuery) -> Result<Self, AvailabilityError> {
        let availability = query.objective.parse::<Availability>()?;
        let query = StudyQuery {
            years: query.years.clamp(1, MAX_YEARS),
            machine_days: query.machine_days.max(1),
            ..query
        };
        let stage = StudyStage::Measuring(Measuring::new(0, FAILURES));
        let objective = Objective { availability, ..Objective::default() };
        Ok(Self { stage, query, objective, is_running: true, reported: None })
    }

    /// Returns the settings, once the failures are measured.
    fn config(&self, recovery: Recovery) -> StudyConfig {
        let mut config = StudyConfig {
            years: self.query.years,
            objective: self.objective,
            ..StudyConfig::new(recovery)
        };
        config.load.writes_per_second = self.query.writes_per_second;
        let days = u64::from(self.query.machine_days);
        config.rates.machine.between_failures = Duration::from_hours(24 * days);
        config
    }

    pub(super) const fn is_running(&self) -> bool {
        self.is_running
    }

    /// Simulates a failure, or runs a year of a design.
    pub(super) fn step(&mut self) {
        let next = match &mut self.stage {
            StudyStage::Measuring(measuring) => match measuring.step() {
                Ok(true) => return,
                Ok(false) => {
                    let recovery = measuring.clone().finish();
                    Study::new(self.config(recovery)).map_or_else(
                        |error| StudyStage::Nothing(error.to_string()),
                        |study| StudyStage::Years(Box::new(study)),
                    )
                }
                Err(broken) => StudyStage::Nothing(broken.to_string()),
            },
            StudyStage::Years(study) => {
                self.is_running = study.next().is_some();
                return;
            }
            StudyStage::Nothing(_) => return self.is_running = false,
        };
        self.stage = next;
    }

    pub(super) const fn cancel(&mut self) {
        self.is_running = false;
    }

    /// Returns the state of the study, if it has changed visibly.
    pub(super) fn news(&mut self) -> Option<StudyState> {
        let total = u64::from(self.query.years) * Configuration::standard().len() as u64;
        let (done, summaries, conditions): (_, Vec<Summary>, _) = match &self.stage {
            StudyStage::Measuring(_) => (0, Vec::new(), Vec::new()),
            StudyStage::Years(study) => {
                (study.progress().done, study.summaries(), study::conditions(study.config()))
            }
            StudyStage::Nothing(problem) => (0, Vec::new(), vec![problem.clone()]),
        };
        // The last percent is reported twice, the second time when the study is over.
        let now = done * 100 / total.max(1) * 2 + u64::from(!self.is_running);
        if self.reported.replace(now) == Some(now) {
            return None;
        }
        let objective = self.objective;
        let milliseconds = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        let design = |one: &Summary| DesignState {
            name: one.name.clone(),
            verdict: match one.verdict {
                study::Verdict::Met => DesignVerdict::Met,
                study::Verdict::MetInMostYears => DesignVerdict::MetInMostYears,
                study::Verdict::Missed => DesignVerdict::Missed,
            },
            machines: one.machines,
            down_ms: milliseconds(one.availability.low.downtime(objective.period)),
        };
        let rows = study::table(&summaries, objective);
        Some(StudyState {
            done,
            total,
            is_running: self.is_running,
            objective: objective.to_string(),
            allowed_ms: milliseconds(objective.allowed_time()),
            conditions,
            designs: summaries.iter().map(design).collect(),
            rows: rows.into_iter().map(|(label, figures)| StudyRow { label, figures }).collect(),
        })
    }
}
