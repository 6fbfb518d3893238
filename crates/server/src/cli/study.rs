//! `everview study`: compares cluster designs by their simulated availability.

mod rate;
mod table;

use std::io::{self, BufWriter};
use std::ops::Range;

use everview_cluster::availability::{Availability, Objective};
use everview_cluster::sim::Violation;
use everview_cluster::study::{
    self, Configuration, ConfigurationError, Load, Rates, Recovery, Study, StudyConfig,
};
use everview_node::platform::logging::eprint_line;

use super::progress::ProgressDisplay;
use rate::RateAssignment;

/// The options of `everview study`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Failures are random, and independent for each kind of part. Failovers take as long as in the \
simulator, with and without servers behind a balancer. The documentation of everview_cluster::study \
describes the model.

Exit codes:
  0  the study ran; the table says which designs reach the availability
  1  the output could not be written
  2  the arguments are invalid
  5  a simulated cluster broke a guarantee, so there is no result"
)]
pub(crate) struct StudyOptions {
    /// How many years to simulate of each design
    #[arg(long, value_name = "YEARS", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    seeds: u32,

    /// The seed of the first year and of the failovers
    #[arg(long, value_name = "SEED", default_value_t = 0)]
    seed: u64,

    /// The availability to reach in a year, as a percentage
    #[arg(long, value_name = "PERCENT", default_value = "99.99")]
    objective: Availability,

    /// How often a kind of part fails and how long its repair takes, such as machine=90d/10min or
    /// region=never; may be repeated
    #[arg(long = "rate", value_name = "PART=BETWEEN/REPAIR")]
    rates: Vec<RateAssignment>,

    /// Acknowledged writes per second
    #[arg(long, value_name = "COUNT", default_value_t = Load::default().writes_per_second)]
    writes: u32,

    /// The percentage of requests that only read
    #[arg(long, value_name = "PERCENT", default_value_t = Load::default().reads_percent, value_parser = clap::value_parser!(u8).range(0..=100))]
    reads: u8,

    /// How many failures of each kind to simulate; the years draw their failovers from them
    #[arg(long, value_name = "COUNT", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    failovers: u32,
}

/// Why a study wrote no table.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StudyError {
    #[error("the output: {0}")]
    Write(#[from] io::Error),
    #[error(transparent)]
    Configuration(#[from] ConfigurationError),
    #[error("the simulator: {0}")]
    Violation(#[from] Violation),
}

impl StudyError {
    /// Returns the exit code, as listed in the help.
    pub(crate) const fn exit_code(&self) -> u8 {
        match self {
            Self::Write(_) => 1,
            Self::Configuration(_) => 2,
            Self::Violation(_) => 5,
        }
    }
}

/// Runs the study and writes its table to standard output.
pub(crate) fn run(options: &StudyOptions) -> Result<(), StudyError> {
    let mut progress = ProgressDisplay::start();
    let recovery = Recovery::measured(options.seed, options.failovers)?;
    let mut rates = Rates::default();
    for assignment in &options.rates {
        assignment.apply(&mut rates);
    }
    let objective = Objective { availability: options.objective, ..Objective::default() };
    let load =
        Load { writes_per_second: options.writes, reads_percent: options.reads, ..Load::default() };
    let config = StudyConfig {
        configurations: Configuration::standard(),
        rates,
        load,
        objective,
        first_seed: options.seed,
        years: options.seeds,
        recovery,
    };
    print_conditions(&config);
    let mut study = Study::new(config)?;
    for done in study.by_ref() {
        progress.show(|_| format!("{} of {} years", done.done, done.total));
    }
    progress.clear();
    let done = study.progress().done;
    eprint_line(&progress.described(done, "years"));
    table::write(&study.summaries(), objective, BufWriter::new(io::stdout().lock()))?;
    Ok(())
}

/// Prints the assumptions behind the numbers.
fn print_conditions(config: &StudyConfig) {
    let seeds = seeds(config);
    let first = seeds.start;
    let last = seeds.end - 1;
    let count = config.recovery.phases().len();
    eprint_line(&format!("seeds {first} to {last}, failovers drawn from {count} simulated ones"));
    for line in study::conditions(config) {
        eprint_line(&line);
    }
}

const fn seeds(config: &StudyConfig) -> Range<u128> {
    let first = config.first_seed as u128;
    first..first + config.years as u128
}
