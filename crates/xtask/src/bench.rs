//! `cargo xtask bench`: measures speed and size, also of other programs for the same task.

mod calls;
mod change;
mod chart;
mod compaction;
mod contender;
mod declared;
mod derived;
mod document;
mod erasure;
mod failover;
mod fold;
mod follow;
mod growth;
mod lists;
mod load;
mod native;
mod package;
mod reducers;
mod report;
mod rules;
mod script;
mod simulator;
mod size;
mod source;
mod timeline;
mod typed;
mod untidy;
pub(crate) mod visit;
mod ways;

use std::path::PathBuf;

use anyhow::{Result, ensure};

use self::native::Peers;
use self::package::Package;
use self::report::Report;

/// Measure speed, memory and download sizes, beside other programs for the same task.
#[derive(Debug, clap::Args)]
pub(crate) struct BenchOptions {
    /// Write all figures to this file too.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write the figures to docs/reference/benchmarks.md and docs/speed.svg too.
    #[arg(long)]
    document: bool,
    /// The number of events.
    #[arg(long, value_name = "N", default_value_t = 1_000_000)]
    events: u64,
    /// The number of rounds in which all programs are measured; medians are reported.
    #[arg(long, value_name = "N", default_value_t = 5)]
    rounds: usize,
    /// Measure only this; can be given several times.
    #[arg(long, value_name = "WHAT", value_enum)]
    only: Vec<Bench>,
    /// Measure only this program and hand-written JavaScript; can be given several times.
    #[arg(long, value_name = "NAME")]
    who: Vec<String>,
    /// Use this built npm package for `replay`, `live`, `memory`, `ways`, `untidy`, `load`, `calls`
    /// and `reducers`; can be given several times.
    #[arg(long, value_name = "[LABEL=]FOLDER", value_parser = Package::parse)]
    package: Vec<Package>,
    /// Measure only this form of `untidy`; can be given several times.
    #[arg(long, value_name = "NAME", value_parser = untidy::FORMS.map(|(name, _)| name))]
    #[arg(conflicts_with = "document")]
    form: Vec<String>,
    /// Measure one round of 50,000 events, to see that everything runs. The figures mean little.
    #[arg(long, conflicts_with_all = ["events", "rounds"])]
    quick: bool,
}

/// A measurement.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Bench {
    /// The time to read and fold a file.
    Replay,
    /// The time to fold single events, and read the ten best customers after each.
    Live,
    /// The memory after a replay.
    Memory,
    /// The time of lines, an array, a stream, objects, a backend and a node, in Node.js and Chromium.
    Ways,
    /// The time to read and fold the same events in other forms, such as with optional fields.
    Untidy,
    /// The time of 20,000 events, of a file and a seek, and of the first event after stored ones.
    Load,
    /// The time of a page's first visit, commands, events and searches, beside `TanStack DB` and JavaScript.
    Calls,
    /// The time of a reducer as a `projection`, beside states as JSON.
    Reducers,
    /// The time of the views with a `TableView`, beside the same views declared.
    Declared,
    /// The speed of derived views, beside differential dataflow.
    Derived,
    /// The time of one more event after 10,000 and after 100,000, in views that could grow slow.
    Change,
    /// The time of one more event in a live list, through `Everview.live` and `/changes`.
    Lists,
    /// The time to seek, step, compare positions, show a row's history and reopen a session.
    Seek,
    /// The instructions of a `Projection` and a `TableView`, beside the same view declared.
    Typed,
    /// The speed of the simulator, and the length of its failovers.
    Simulator,
    /// The commands a second with rules in TypeScript, beside the same rules in Rust.
    Rules,
    /// A page's scripts, second visit and clicks in Chromium, beside two other programs.
    Visit,
    /// The bytes of a first visit to a slice, and the time to load a long log with `keep` or as a slice.
    Follow,
    /// The time in which a page sends 2,000 commands that have waited, and its longest task.
    Queue,
    /// The time until the dashboard of a node with this many events shows right rows.
    FirstRows,
    /// A node with a log of this many events and of ten times as many.
    Node,
    /// Erasures from logs of these two lengths, and the waits of another user meanwhile.
    Erasure,
    /// The time from an election of `JetStream` until commands are answered again.
    Failover,
    /// A first copy of this many rows of `PostgreSQL`, and following `pgbench`.
    Source,
    /// Ten rounds of this many updates to 1,000 rows of `PostgreSQL`, each followed by a compaction.
    Compaction,
    /// The download size of the npm package.
    Package,
    /// The download size of the dashboard.
    Dashboard,
}

impl BenchOptions {
    fn wants(&self, bench: Bench) -> bool {
        // These share a table of the document, which would otherwise lose columns.
        let shares_table = self.document
            && FOLDING_BENCHES.contains(&bench)
            && self.only.iter().any(|only| FOLDING_BENCHES.contains(only));
        self.only.is_empty() || self.only.contains(&bench) || shares_table
    }

    fn wants_who(&self, name: &str) -> bool {
        self.who.is_empty() || self.who.iter().any(|who| who == name)
    }

    fn wants_folding(&self) -> bool {
        FOLDING_BENCHES.iter().any(|bench| self.wants(*bench))
    }

    fn wants_package(&self) -> bool {
        let others = [Bench::Ways, Bench::Untidy, Bench::Load];
        self.wants_folding() || others.into_iter().any(|bench| self.wants(bench))
    }

    /// Returns whether the native program is built before all measurements.
    fn wants_native(&self) -> bool {
        let folds = self.wants_who("everview-native") || self.wants_who("sqlite-native");
        (self.wants_folding() && folds)
            || (self.wants_package() && self.package.is_empty())
            || NATIVE_BENCHES.iter().any(|bench| self.wants(*bench))
    }

    /// Returns a file with this many events. That of an earlier run is used if it saves a build.
    fn events_file(&self, count: u64) -> Result<PathBuf> {
        if !self.wants_native() {
            let earlier = native::events_path(count);
            if earlier.exists() {
                return Ok(earlier);
            }
            native::build(Peers::LeftOut)?;
        }
        native::events(count)
    }

    /// Returns whether the native benchmark is compiled with the other programs.
    fn native_peers(&self) -> Peers {
        let folds = self.wants_folding() && self.wants_who("sqlite-native");
        let derives = self.wants(Bench::Derived) && self.wants_who("differential-dataflow");
        if folds || derives { Peers::Compiled } else { Peers::LeftOut }
    }

    fn size(&self) -> Size {
        if self.quick {
            Size { events: 50_000, rounds: 1 }
        } else {
            Size { events: self.events, rounds: self.rounds }
        }
    }
}

/// The size of a measurement.
#[derive(Debug, Clone, Copy)]
struct Size {
    events: u64,
    rounds: usize,
}

/// The benchmarks in which all contenders fold the same file.
const FOLDING_BENCHES: [Bench; 3] = [Bench::Replay, Bench::Live, Bench::Memory];

/// The benchmarks that need the native program, beside those of folding.
const NATIVE_BENCHES: [Bench; 6] =
    [Bench::Declared, Bench::Derived, Bench::Change, Bench::Seek, Bench::Typed, Bench::Simulator];

/// Builds the programs, measures them and prints the figures.
pub(crate) fn run(options: &BenchOptions) -> Result<()> {
    let size = options.size();
    ensure!(size.rounds > 0 && size.events > 0, "there must be something to measure");
    let has_label = options.package.iter().any(|it| it.name != package::UNLABELLED);
    ensure!(
        !(options.document && has_label),
        "the document has one package: name it without a label"
    );
    let mut report = Report::default();
    if options.wants_native() {
        native::build(options.native_peers())?;
    }
    if options.wants_package() || options.wants(Bench::Calls) || options.wants(Bench::Reducers) {
        run_with_packages(options, size, &mut report)?;
    }
    if options.wants(Bench::Declared) && options.wants_who("everview-native") {
        declared::run(size, &mut report)?;
    }
    if options.wants(Bench::Derived) {
        derived::run(options, size, &mut report)?;
    }
    if options.wants(Bench::Change) && options.wants_who("everview-native") {
        change::run(size, &mut report)?;
    }
    if options.wants(Bench::Lists) && options.wants_who("everview-wasm") {
        lists::run(size, &mut report)?;
    }
    if options.wants(Bench::Seek) {
        timeline::run(options, size, &mut report)?;
    }
    if options.wants(Bench::Typed) && options.wants_who("everview-native") {
        typed::run(size, &mut report)?;
    }
    if options.wants(Bench::Simulator) && options.wants_who("everview-native") {
        simulator::run(size, &mut report)?;
    }
    if options.wants(Bench::Rules) && options.wants_who("everview-native") {
        rules::run(size, &mut report)?;
    }
    if options.wants(Bench::Visit) && options.wants_who("everview-chromium") {
        visit::run(size, &mut report)?;
    }
    if options.wants(Bench::Follow) && options.wants_who("everview-wasm") {
        follow::run(size, &mut report)?;
    }
    if options.wants(Bench::Queue) && options.wants_who("everview-chromium") {
        visit::queue(size, &mut report)?;
    }
    if options.wants(Bench::FirstRows) && options.wants_who("everview-chromium") {
        visit::first_rows(size, &mut report)?;
    }
    if options.wants_who("everview-native") {
        run_on_nodes(options, size, &mut report)?;
    }
    if options.wants(Bench::Package) {
        size::of_package(&mut report)?;
    }
    if options.wants(Bench::Dashboard) {
        size::of_dashboard(&mut report)?;
    }
    report.print();
    if let Some(path) = &options.json {
        report.write(path)?;
    }
    if options.document {
        document::write(&report, size)?;
        chart::write(&report)?;
    }
    Ok(())
}

/// Checks that the downloads are as large as the document says, and within their limits.
pub(crate) fn check_sizes() -> Result<()> {
    let mut report = Report::default();
    size::of_package(&mut report)?;
    size::of_dashboard(&mut report)?;
    report.print();
    visit::check_sizes(&crate::project::target("npm/everview"))?;
    document::check_sizes(&report)
}

/// Returns the median.
fn median(figures: impl Iterator<Item = f64>) -> f64 {
    let mut figures: Vec<f64> = figures.collect();
    figures.sort_by(f64::total_cmp);
    figures.get(figures.len() / 2).copied().unwrap_or(f64::NAN)
}

fn run_with_packages(options: &BenchOptions, size: Size, report: &mut Report) -> Result<()> {
    let packages = package::wanted(options)?;
    if options.wants_folding() {
        fold::run(options, &packages, size, report)?;
    }
    if let Some(package) = packages.first().filter(|_| options.wants(Bench::Ways)) {
        ways::run(options, *package, size, report)?;
    }
    if options.wants(Bench::Untidy) && !packages.is_empty() {
        untidy::run(options, &packages, size, report)?;
    }
    if let Some(package) = packages.first().filter(|_| options.wants(Bench::Calls)) {
        calls::run(*package, size, report)?;
    }
    if options.wants(Bench::Reducers) {
        reducers::run(&packages, size, report)?;
    }
    if options.wants(Bench::Load) && !packages.is_empty() {
        load::run(&packages, &options.events_file(size.events)?, size, report)?;
    }
    Ok(())
}

fn run_on_nodes(options: &BenchOptions, size: Size, report: &mut Report) -> Result<()> {
    if options.wants(Bench::Node) {
        growth::run(size, report)?;
    }
    if options.wants(Bench::Erasure) {
        erasure::run(size, report)?;
    }
    if options.wants(Bench::Failover) {
        failover::run(size, report)?;
    }
    if options.wants(Bench::Source) {
        source::run(size, report)?;
    }
    if options.wants(Bench::Compaction) {
        compaction::run(size, report)?;
    }
    Ok(())
}
