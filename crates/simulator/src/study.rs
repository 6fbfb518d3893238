//! Studies: designs compared over many simulated years.

use everview_cluster::availability::{Availability, Objective};
use everview_cluster::study::{self, Recovery, StudyConfig};
use serde::{Deserialize, Serialize};
use tsify::{Ts, Tsify};
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::shape::{count, share};
use crate::{broken, error, out};

/// The number of simulated failovers to draw from, as in `everview study`.
const FAILOVERS: u32 = 50;

/// The decimal places of availabilities, which are rounded down.
const DIGITS: usize = 6;

/// The progress of a study.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Tsify)]
pub struct Progress {
    /// The number of years that were run, of all designs together.
    pub done: u64,
    /// The number of years to run.
    pub total: u64,
}

/// The results of a design.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    /// The name of the design.
    pub name: String,
    /// The number of machines to pay for.
    pub machines: u32,
    /// The percentage of machine time in which requests were answered.
    pub used: String,
    /// The number of years.
    pub years: u64,
    /// The availability of the years, as percentages, rounded down.
    pub availability: Spread<String>,
    /// The number of years that met the objective.
    pub met: u64,
    /// Whether the objective is met: in 19 of 20 years, in half of them, or not.
    #[tsify(type = "\"yes\" | \"in most years\" | \"no\"")]
    pub verdict: String,
    /// The number of failovers.
    pub failovers: u64,
    /// The length of the failovers in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub recovery: Option<Spread<f64>>,
    /// The number of acknowledged writes that were lost in a year.
    pub writes_lost: Spread<u64>,
    /// The expected number of conflicts in a year.
    pub conflicts: Spread<u64>,
}

/// The percentiles of a figure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
pub struct Spread<T> {
    /// The 5th percentile: one value in twenty is at most this.
    pub low: T,
    /// The median.
    pub median: T,
    /// The 95th percentile: one value in twenty is at least this.
    pub high: T,
}

/// A study in progress that compares active-passive, active-active and several regions.
#[wasm_bindgen]
#[derive(Debug)]
pub struct Study(study::Study);

#[wasm_bindgen]
impl Study {
    /// Creates a study of a number of years for each design. The years count their seeds from
    /// `seed` (0 by default). The objective is a percentage such as `99.99`.
    ///
    /// Throws `study-invalid`, or `promise-broken` if a simulated failover breaks one.
    #[wasm_bindgen(constructor)]
    pub fn new(years: f64, seed: Option<f64>, objective: Option<String>) -> Result<Study, JsValue> {
        let mut objectives = Objective::default();
        if let Some(text) = objective {
            let parsed: Result<Availability, _> = text.parse();
            objectives.availability =
                parsed.map_err(|problem| error("study-invalid", &problem.to_string()))?;
        }
        let seed = seed.map_or(0, count);
        let recovery = Recovery::measured(seed, FAILOVERS).map_err(broken)?;
        let config = StudyConfig {
            years: u32::try_from(count(years)).unwrap_or(u32::MAX),
            first_seed: seed,
            objective: objectives,
            ..StudyConfig::new(recovery)
        };
        let study = study::Study::new(config);
        study.map(Self).map_err(|problem| error("study-invalid", &problem.to_string()))
    }

    /// Runs a number of further years, or as many as are left. Returns the progress.
    pub fn run(&mut self, years: f64) -> Result<Ts<Progress>, JsValue> {
        self.0.by_ref().take(usize::try_from(count(years)).unwrap_or(usize::MAX)).for_each(drop);
        let study::Progress { done, total } = self.0.progress();
        out(&Progress { done, total })
    }

    /// Returns the results so far, for each design with at least one year.
    pub fn summaries(&self) -> Result<Vec<Ts<Summary>>, JsValue> {
        self.0.summaries().iter().map(|summary| out(&Summary::of(summary))).collect()
    }
}

impl Summary {
    fn of(summary: &study::Summary) -> Self {
        let percent = |availability: Availability| format!("{availability:.DIGITS$}");
        Self {
            name: summary.name.clone(),
            machines: summary.machines,
            used: percent(summary.used),
            years: summary.years as u64,
            availability: spread(&summary.availability, percent),
            met: summary.met as u64,
            verdict: summary.verdict.to_string(),
            failovers: summary.failovers as u64,
            recovery: summary
                .recovery
                .as_ref()
                .map(|all| spread(all, |micros| share(micros, 1_000))),
            writes_lost: spread(&summary.writes_lost, |writes| writes),
            conflicts: spread(&summary.conflicts, |conflicts| conflicts),
        }
    }
}

fn spread<T: Copy, U>(spread: &study::Spread<T>, map: impl Fn(T) -> U) -> Spread<U> {
    Spread { low: map(spread.low), median: map(spread.median), high: map(spread.high) }
}
