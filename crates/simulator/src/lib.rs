//! The npm module `everview/simulator`: simulated clusters. Their followers and the rules of their
//! lease are those of real clients and servers; their nodes are a model of a replicating store.
//!
//! It is a separate module, so that a program that only needs views does not load it.
//!
//! The simulator itself is in `everview-cluster`. [`Simulation`] wraps it for JavaScript, `shape`
//! has the objects that it returns, and `study` compares designs over many simulated years. Time
//! passes only when the program advances it, and a scenario gives the same transcript on every
//! machine.

mod shape;
mod study;

use core::fmt;

use everview_cluster::sim::{self, Script, Step, Violation};
use everview_cluster::{ClientId, FollowerOutput, Snapshot};
use everview_core::Timestamp;
use everview_heap as _;
use everview_sync::definitions;
use js_sys::{Error, Reflect};
use serde::Serialize;
use tsify::{Ts, Tsify};
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use shape::{Change, Failover, Status};
pub use study::Study;

/// Runs once when the module is loaded, and makes panics readable on the console.
#[wasm_bindgen(start)]
pub fn start() {
    console_error_panic_hook::set_once();
}

/// Runs a scenario and returns its transcript as text, the same on every machine.
///
/// Throws `scenario-invalid`.
#[wasm_bindgen]
pub fn transcript(scenario: &str) -> Result<String, JsValue> {
    Ok(parse(scenario)?.transcript())
}

/// A simulated cluster with its clients.
#[wasm_bindgen]
#[derive(Debug)]
pub struct Simulation {
    script: Script,
    cluster: sim::Simulation,
    /// The index of the next step in the script.
    next: usize,
}

#[wasm_bindgen]
impl Simulation {
    /// Creates the cluster of a scenario, ready to start. The text is the same as in the dashboard:
    /// a line such as `at 1 s kill leader for 2 s` for each step.
    ///
    /// Throws `scenario-invalid`, with the line.
    #[wasm_bindgen(constructor)]
    pub fn new(scenario: &str) -> Result<Simulation, JsValue> {
        let script = parse(scenario)?;
        if script.is_regional() {
            let problem = "its regions have a log each: only `transcript` runs it";
            return Err(error("scenario-invalid", problem));
        }
        let cluster = script.simulation(None);
        Ok(Self { script, cluster, next: 0 })
    }

    /// Sets the views that the nodes' snapshots contain, as the text of a definitions file. Use the
    /// definitions of the engine that applies a client's changes. Only a scenario with a line such
    /// as `retain 200 events` has snapshots.
    ///
    /// Throws `definitions-invalid`.
    pub fn define(&mut self, definitions: &str) -> Result<(), JsValue> {
        let invalid =
            |problem: &dyn fmt::Display| error("definitions-invalid", &problem.to_string());
        let definitions = definitions::parse(definitions).map_err(|problem| invalid(&problem))?;
        self.cluster.define(&definitions).map_err(|problem| invalid(&problem))
    }

    /// The milliseconds since the start.
    #[wasm_bindgen(getter)]
    pub fn now(&self) -> f64 {
        shape::share(self.passed().micros(), 1_000)
    }

    /// The milliseconds from the start to the end of the scenario.
    #[wasm_bindgen(getter)]
    pub fn until(&self) -> f64 {
        shape::share(self.script.until.micros(), 1_000)
    }

    /// Runs the simulation for some milliseconds, with the steps of the scenario in that time.
    ///
    /// Throws `promise-broken` if the cluster breaks one of its promises, and stops there. Throws
    /// `argument-invalid` if the time is infinite.
    pub fn advance(&mut self, milliseconds: f64) -> Result<(), JsValue> {
        if milliseconds.is_infinite() {
            return Err(error("argument-invalid", "expected milliseconds, found Infinity"));
        }
        #[expect(clippy::cast_possible_truncation, reason = "a float becomes the nearest in range")]
        let to = self.passed().plus_millis(milliseconds.max(0.0) as i64);
        self.script.play_steps(&mut self.cluster, &mut self.next, to).map_err(broken)?;
        self.cluster.advance(self.cluster.after_start(to)).map_err(broken)
    }

    /// Carries out a step now, written as in a scenario, such as `kill leader for 2 s`. The step
    /// becomes a part of the scenario.
    ///
    /// Throws `scenario-invalid` and `promise-broken`.
    pub fn inject(&mut self, what: &str) -> Result<(), JsValue> {
        let step = Step::parse(self.passed(), what)
            .map_err(|problem| error("scenario-invalid", &problem.to_string()))?;
        step.happen(&mut self.cluster).map_err(broken)?;
        self.script.steps.insert(self.next, step);
        self.next += 1;
        Ok(())
    }

    /// The scenario as text, with all injected steps. Running it again gives the same result.
    #[wasm_bindgen(getter)]
    pub fn scenario(&self) -> String {
        self.script.to_string()
    }

    /// Returns the status of all nodes, servers and followers.
    pub fn status(&self) -> Result<Ts<Status>, JsValue> {
        out(&Status::of(&self.cluster.status()))
    }

    /// Returns the failovers so far, with the length of their phases.
    pub fn failovers(&self) -> Result<Vec<Ts<Failover>>, JsValue> {
        let start = self.cluster.start_time();
        let failovers = self.cluster.failovers();
        failovers.iter().map(|failover| out(&Failover::of(failover, start))).collect()
    }

    /// Returns what happened since the last call, one line each, at most the latest 10,000.
    #[wasm_bindgen(js_name = drainTranscript)]
    pub fn drain_transcript(&mut self) -> Vec<String> {
        let start = self.cluster.start_time();
        let line = |line: sim::TraceLine| format!("{:>8}  {line}", line.at.millis_since(start));
        self.cluster.drain_trace().map(line).collect()
    }

    /// Returns the changes for a client's views since the last call, in order: events for
    /// `engine.read`, positions for `engine.rewind`, snapshots for `engine.resume` (see `define`),
    /// and `engine.clear`. Clients count from 0.
    #[wasm_bindgen(js_name = drainChanges)]
    pub fn drain_changes(&mut self, client: Option<f64>) -> Result<Vec<Ts<Change>>, JsValue> {
        let client = ClientId(client.map_or(0, shape::count));
        let changes = self.cluster.drain_of(client).filter_map(|output| match output {
            FollowerOutput::Apply(entry) => Some(Change::Event {
                position: entry.position.get(),
                epoch: entry.epoch.get(),
                line: entry.event.to_json(),
            }),
            FollowerOutput::Rewind(position) => Some(Change::Rewind { position: position.get() }),
            FollowerOutput::Restore(Snapshot { at, bytes, .. }) => {
                Some(Change::Resume { position: at.position.get(), snapshot: bytes.to_vec() })
            }
            FollowerOutput::Forget => Some(Change::Clear),
            FollowerOutput::Connect { .. }
            | FollowerOutput::Refuse { .. }
            | FollowerOutput::WaitUntil(_) => None,
        });
        changes.map(|change| out(&change)).collect()
    }
}

impl Simulation {
    /// Returns the time since the start.
    fn passed(&self) -> Timestamp {
        let start = self.cluster.start_time();
        Timestamp::from_micros(self.cluster.now().micros() - start.micros())
    }
}

fn parse(scenario: &str) -> Result<Script, JsValue> {
    scenario
        .parse()
        .map_err(|problem: sim::ScriptError| error("scenario-invalid", &problem.to_string()))
}

#[expect(clippy::needless_pass_by_value, reason = "errors are handed over")]
pub(crate) fn broken(violation: Violation) -> JsValue {
    error("promise-broken", &violation.to_string())
}

pub(crate) fn out<T: Tsify + Serialize>(value: &T) -> Result<Ts<T>, JsValue> {
    value.into_ts().map_err(|problem| error("answer-invalid", &problem.to_string()))
}

/// Creates an `Error` with a code.
pub(crate) fn error(code: &str, message: &str) -> JsValue {
    let error = Error::new(message);
    // Setting a property of a fresh object cannot fail.
    let _ = Reflect::set(&error, &"code".into(), &code.into());
    error.into()
}
