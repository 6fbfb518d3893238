//! `everview capsule`: makes a capsule, or replays one and checks that its views are the same.

use std::fs;
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use everview_core::{
    Capsule, CapsuleError, DefineError, Digest, Divergence, Engine, ForkError, Forks, Limits,
    Position, StoredError,
};
use everview_protocol::session::{CapsuleTexts, SeenDigest, place_field};
use everview_sync::definitions::{self, DefinitionsError};

use super::replay::{ReplayError, ReplayOutcome, ReplaySources};

/// The largest capsule that is read, in bytes.
const MAX_BYTES: u64 = 64 << 20;

/// The number of positions at which the views of a new capsule are compared.
const DIGESTS: u32 = 64;

/// The options of `everview capsule`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Exit codes:
  0  the views are the same as when the capsule was made
  1  the file could not be read, or the output not written
  2  the capsule does not contain its events, or the arguments leave open how to read them
  3  it is damaged, or its definitions are wrong
  4  a capsule was made, but some rows are missing or in doubt
  5  the views differ")]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(crate) struct CapsuleOptions {
    /// The capsule to check
    #[arg(value_name = "FILE", required = true)]
    file: Option<PathBuf>,

    #[command(subcommand)]
    command: Option<CapsuleCommand>,
}

#[derive(Debug, clap::Subcommand)]
enum CapsuleCommand {
    /// Make a capsule of events and views, which the dashboard opens
    Make {
        #[command(flatten)]
        sources: ReplaySources,

        /// The capsule to write, such as shop.everview; it must not exist yet
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
}

/// Why a capsule could not be made or checked, or what differed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CapsuleFailure {
    #[error("{file}: {error}")]
    File { file: String, error: io::Error },
    #[error(transparent)]
    Replay(#[from] ReplayError),
    #[error("expected a capsule of at most {} MiB: take fewer events", MAX_BYTES >> 20)]
    TooLarge,
    #[error("the output: {0}")]
    Write(#[from] io::Error),
    #[error("the capsule does not contain its events, which are in {name}")]
    Elsewhere { name: String },
    #[error("{file}: {error}")]
    Capsule { file: String, error: CapsuleError },
    #[error(transparent)]
    Events(#[from] StoredError),
    #[error("its definitions: {0}")]
    Parse(#[from] DefinitionsError),
    #[error("its definitions: {0}")]
    Define(#[from] DefineError),
    #[error("✗ diverged: {0}")]
    Diverged(#[from] Divergence),
    #[error("✗ diverged: its what-if cannot be made: {0}")]
    Fork(#[from] ForkError),
    #[error("✗ diverged: its sender saw the digest {} at #{}, found {found}", seen.digest, seen.position)]
    Unseen { seen: SeenDigest, found: Digest },
}

impl CapsuleFailure {
    /// Returns the exit code, as listed in the help.
    pub(crate) fn exit_code(&self) -> u8 {
        match self {
            Self::File { .. } | Self::Write(_) => 1,
            Self::Replay(error) => error.exit_code(),
            Self::Elsewhere { .. } | Self::TooLarge => 2,
            Self::Capsule { .. } | Self::Events(_) | Self::Parse(_) | Self::Define(_) => 3,
            Self::Diverged(_) | Self::Fork(_) | Self::Unseen { .. } => 5,
        }
    }
}

/// Runs `everview capsule`.
pub(crate) fn run(options: CapsuleOptions) -> Result<ReplayOutcome, CapsuleFailure> {
    match options.command {
        Some(CapsuleCommand::Make { sources, out }) => make(&sources, &out),
        None => check(&options.file.unwrap_or_default()).map(|()| ReplayOutcome::Clean),
    }
}

fn make(sources: &ReplaySources, out: &Path) -> Result<ReplayOutcome, CapsuleFailure> {
    let (definitions, parsed) = sources.definitions()?;
    let (mut engine, mut report) = sources.replay(&parsed, None, Limits::default(), true)?;
    let names: Vec<String> = engine.views().map(|view| view.name().into()).collect();
    sources.check_order(&engine, &names, None)?;
    let outcome = report.finish(&engine);
    let name = out.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let proof = Capsule::proof(&mut engine, DIGESTS);
    let events = Some(engine.store(Position::START));
    let bytes = Capsule { name, events, definitions, proof, ..Capsule::default() }.to_bytes();
    // The limit is on the unpacked bytes.
    Capsule::from_bytes(&bytes, MAX_BYTES).map_err(|_| CapsuleFailure::TooLarge)?;
    let written = fs::File::create_new(out).and_then(|mut file| file.write_all(&bytes));
    written.map_err(|error| CapsuleFailure::File { file: out.display().to_string(), error })?;
    Ok(outcome)
}

/// Checks a capsule and writes the result to standard output.
fn check(file: &Path) -> Result<(), CapsuleFailure> {
    let capsule = Capsule::from_bytes(&read(file)?, MAX_BYTES)
        .map_err(|error| CapsuleFailure::Capsule { file: file.display().to_string(), error })?;
    let mut out = io::stdout().lock();
    writeln!(
        out,
        "{}: {} events, {} forks",
        capsule.name,
        capsule.head().get(),
        capsule.forks.len()
    )?;
    let Some(events) = &capsule.events else {
        return Err(CapsuleFailure::Elsewhere { name: capsule.name });
    };
    let mut engine = Engine::new(Limits::default());
    engine.define(&definitions::parse(&capsule.definitions)?)?;
    engine.read_stored(events)?;
    let digest = capsule.check(&mut engine)?;
    check_place(&capsule, &mut engine)?;
    writeln!(out, "✓ reproduced at {} positions, hash {digest}", capsule.proof.len())?;
    Ok(())
}

/// Compares the views that the sender had on the screen, in the what-if if there was one.
fn check_place(capsule: &Capsule, engine: &mut Engine) -> Result<(), CapsuleFailure> {
    let place = CapsuleTexts::of(capsule).place.unwrap_or_default();
    let Some(seen) = SeenDigest::in_place(place) else { return Ok(()) };
    let mut forks;
    let shown = match place_field(place, "fork").map(str::parse) {
        Some(Ok(number)) => {
            forks = Forks::of_plans(engine, capsule.forks.clone())?;
            &mut forks.get_mut(number).ok_or(ForkError::Unknown { number })?.engine
        }
        _ => engine,
    };
    shown.seek(Position::new(seen.position));
    let found = shown.digest();
    if found.to_string() != seen.digest {
        return Err(CapsuleFailure::Unseen { seen, found });
    }
    Ok(())
}

fn read(path: &Path) -> Result<Vec<u8>, CapsuleFailure> {
    let named = |error| CapsuleFailure::File { file: path.display().to_string(), error };
    let mut bytes = Vec::new();
    let file = fs::File::open(path).map_err(named)?;
    // Reading one byte more shows that a file is too large.
    file.take(MAX_BYTES + 1).read_to_end(&mut bytes).map_err(named)?;
    Ok(bytes)
}
