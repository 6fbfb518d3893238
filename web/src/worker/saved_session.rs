//! Sessions as bytes: for the browser to keep, and as capsules to share.
//!
//! A kept session has two parts: the events as the engine stores them, and their description, which
//! is a capsule without events. That of a server's log has the cursor in place of definitions.

use everview_core::{
    Capsule, CapsuleError, DefineError, Divergence, Engine, Position, StoredError,
};
use everview_protocol::session::{
    OpenedCapsule, RefusedRecord, SharedCapsule, SharedPlace, Source, Verdict,
};
use everview_sync::definitions;
use serde::{Deserialize, Serialize};

use super::fork_set::ForkSet;
use super::opening::{LIMITS, OpenedLog};
use crate::model::format::host;

/// The maximum number of bytes of a description.
const MAX_ABOUT_BYTES: u64 = 64 << 20;

/// The maximum number of bytes of all kept sessions together.
pub(super) const MAX_KEPT: u64 = 1 << 30;

/// The maximum number of bytes of the events in a capsule. Every release opens capsules of up to 64 MiB, and the
/// rest is left for definitions and forks.
const INSIDE_BYTES: usize = 60 << 20;

/// The number of positions at which the views of a capsule are compared.
const DIGESTS: u32 = 64;

/// The beginning of the name of a session that was opened from a capsule.
const CAPSULE_OF: &str = "capsule of ";

/// Boards are stored among the breakpoints of a capsule, under this name, which no view can have.
/// So capsules with boards have the layout of those without.
const BOARDS: &str = "";

/// The name of a [`ReadReport`] among the breakpoints of a description. Earlier releases ignore it.
const READ_REPORT: &str = ".read";

/// What was refused, dropped or guessed while a file was read. Its stored events do not show that.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ReadReport {
    pub(super) refused: u64,
    pub(super) duplicates: u64,
    /// The first refused records.
    pub(super) refusals: Vec<RefusedRecord>,
    pub(super) notices: Vec<String>,
}

impl ReadReport {
    /// Returns it as an entry among breakpoints, unless it is empty.
    fn to_entry(&self) -> Option<(String, String)> {
        let json = serde_json::to_string(self).ok().filter(|_| *self != Self::default())?;
        Some((READ_REPORT.into(), json))
    }

    fn from_entries(breakpoints: &[(String, String)]) -> Option<Self> {
        let (_, json) = breakpoints.iter().find(|(name, _)| name == READ_REPORT)?;
        serde_json::from_str(json).ok()
    }
}

/// Returns boards as an entry among breakpoints, if there are any.
pub(super) fn entry_of(boards: &str) -> Option<(String, String)> {
    (!boards.is_empty()).then(|| (BOARDS.into(), boards.into()))
}

/// The parts of a session that the browser has to keep.
pub(super) struct SessionParts {
    /// Its name.
    pub(super) name: String,
    /// The description of the events.
    pub(super) about: Vec<u8>,
    /// The events, unless they are kept already.
    pub(super) events: Option<Vec<u8>>,
    /// True if it only replaces what is kept, which another tab may have deleted.
    pub(super) is_renewal: bool,
}

/// The session is too large to be kept.
#[derive(Debug, thiserror::Error)]
#[error("it takes {} MB, and {} MB is the most that is kept", bytes >> 20, MAX_KEPT >> 20)]
pub(super) struct TooLarge {
    bytes: u64,
}

impl TooLarge {
    /// Returns an error if this is more than can be kept.
    pub(super) const fn check(bytes: u64) -> Result<(), Self> {
        if bytes <= MAX_KEPT { Ok(()) } else { Err(Self { bytes }) }
    }
}

/// The reason why a kept session or a capsule cannot be opened.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReopenError {
    /// Its description cannot be read.
    #[error(transparent)]
    About(#[from] CapsuleError),
    /// Its events cannot be read.
    #[error(transparent)]
    Events(#[from] StoredError),
    /// Its definitions cannot be read.
    #[error("its definitions cannot be read: {0}")]
    Parse(String),
    /// Its views cannot be defined.
    #[error("its views cannot be defined: {0}")]
    Define(#[from] DefineError),
    /// Its views differ from those that were kept.
    #[error("it is not what was kept: {0}")]
    Other(#[from] Divergence),
}

impl SessionParts {
    pub(super) fn of(
        name: &str,
        definitions: &str,
        boards: &str,
        report: &ReadReport,
        fork_set: &mut ForkSet,
        is_whole: bool,
    ) -> Self {
        let forks = fork_set.plans();
        let engine = fork_set.root_mut();
        let capsule = Capsule {
            name: name.into(),
            definitions: definitions.into(),
            proof: Capsule::proof(engine, 1),
            breakpoints: entry_of(boards).into_iter().chain(report.to_entry()).collect(),
            forks,
            ..Capsule::default()
        };
        let events = is_whole.then(|| engine.store(Position::START));
        Self { name: name.into(), about: capsule.to_bytes(), events, is_renewal: false }
    }

    /// Reads the name and the number of events from a description.
    pub(super) fn title(about: &[u8]) -> Result<(String, u64), CapsuleError> {
        let capsule = Capsule::from_bytes(about, MAX_ABOUT_BYTES)?;
        let events = capsule.head().get();
        Ok((capsule.name, events))
    }
}

/// Returns true for the name of a server's log, which is its URL. No file has such a name.
pub(super) fn is_log(name: &str) -> bool {
    name.starts_with("http://") || name.starts_with("https://")
}

/// Reads the kept log of a server into an engine. Returns its cursor, unless a part is damaged.
pub(super) fn log_in(about: &[u8], events: Vec<u8>, engine: &mut Engine) -> Option<String> {
    let capsule = Capsule::from_bytes(about, MAX_ABOUT_BYTES).ok()?;
    everview_heap::reserve_for_stored(events.len());
    engine.take_stored(events.into()).ok()?;
    Some(capsule.definitions)
}

/// Opens a kept session.
///
/// # Errors
///
/// Returns an error if a part is damaged, or if events are missing.
pub(super) fn reopen(about: &[u8], events: &[u8]) -> Result<OpenedLog, ReopenError> {
    let capsule = Capsule::from_bytes(about, MAX_ABOUT_BYTES)?;
    let mut engine = replay(&capsule, events)?;
    match capsule.check(&mut engine) {
        // The views were just folded from the events. A release may have corrected their results.
        Ok(_) | Err(Divergence::Views { .. }) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(opened(capsule, engine, true))
}

/// Opens a capsule with its events. The session gets another name, so that it does not replace the
/// kept session from which the capsule was made.
///
/// # Errors
///
/// Returns an error if a part is damaged, or if the views cannot be defined.
pub(super) fn uncapsule(
    mut capsule: Capsule,
    events: &[u8],
) -> Result<(OpenedLog, OpenedCapsule), ReopenError> {
    let mut engine = replay(&capsule, events)?;
    let opened_capsule = OpenedCapsule {
        name: capsule.name.clone(),
        place: place_of(&capsule),
        verdict: verdict(&capsule, &mut engine),
    };
    capsule.name.insert_str(0, CAPSULE_OF);
    Ok((opened(capsule, engine, false), opened_capsule))
}

fn replay(capsule: &Capsule, events: &[u8]) -> Result<Engine, ReopenError> {
    let parsed = definitions::parse(&capsule.definitions)
        .map_err(|error| ReopenError::Parse(error.to_string()))?;
    let mut engine = Engine::new(LIMITS);
    engine.define(&parsed)?;
    everview_heap::reserve_for_stored(events.len());
    engine.read_stored(events)?;
    Ok(engine)
}

fn opened(capsule: Capsule, engine: Engine, is_stored: bool) -> OpenedLog {
    let Capsule { name, definitions, forks, breakpoints, .. } = capsule;
    let report = ReadReport::from_entries(&breakpoints).unwrap_or_default();
    let boards = breakpoints.into_iter().find(|(view, _)| view == BOARDS).unwrap_or_default().1;
    let source = Source::File { name, url: None };
    OpenedLog { source, engine, definitions, boards, forks, is_stored, report }
}

fn verdict(capsule: &Capsule, engine: &mut Engine) -> Verdict {
    let divergence = match capsule.check(engine) {
        Ok(digest) => {
            let digest = digest.to_string();
            let positions = capsule.proof.len() as u64;
            return Verdict::Reproduced { digest, positions };
        }
        Err(divergence) => divergence,
    };
    let reason = divergence.to_string();
    let (after, at) = if let Divergence::Views { after, at, .. } = divergence {
        (after.get(), at.get())
    } else {
        let common = engine.head().min(capsule.head()).get();
        (common, common + 1)
    };
    Verdict::Diverged { after, at, reason }
}

fn place_of(capsule: &Capsule) -> SharedPlace {
    let number = |(position, name): &(Position, String)| (position.get(), name.clone());
    SharedPlace {
        position: capsule.position.map(Position::get),
        marks: capsule.marks.map(|mark| mark.map(Position::get)),
        bookmarks: capsule.bookmarks.iter().map(number).collect(),
        breakpoints: capsule
            .breakpoints
            .iter()
            .filter(|(view, _)| view != BOARDS)
            .cloned()
            .collect(),
    }
}

/// Makes a capsule, with the events if they fit. Returns nothing if they do not and their
/// source is not a file, which others could have.
pub(super) fn capsule(
    source: &Source,
    definitions: &str,
    fork_set: &mut ForkSet,
    place: SharedPlace,
) -> Option<SharedCapsule> {
    let forks = fork_set.plans();
    let engine = fork_set.root_mut();
    // The estimate comes first, since making the bytes could take all the memory.
    let is_few = engine.log().stored_bytes() <= 2 * INSIDE_BYTES;
    let events = is_few.then(|| engine.store(Position::START));
    let events = events.filter(|events| events.len() <= INSIDE_BYTES);
    let name = match source {
        Source::Simulation { seed } => format!("simulation-{seed}"),
        Source::Scenario { .. } => "simulated-scenario".to_owned(),
        Source::Server { url } => host(url).to_owned(),
        Source::File { name, .. } => name.trim_start_matches(CAPSULE_OF).to_owned(),
    };
    let has_events = events.is_some();
    let is_kept = matches!(source, Source::File { url: None, .. });
    (has_events || is_kept).then(|| {
        let position = |(position, name)| (Position::new(position), name);
        let capsule = Capsule {
            name: name.clone(),
            events,
            definitions: definitions.into(),
            proof: Capsule::proof(engine, DIGESTS),
            position: place.position.map(Position::new),
            marks: place.marks.map(|mark| mark.map(Position::new)),
            bookmarks: place.bookmarks.into_iter().map(position).collect(),
            breakpoints: place.breakpoints,
            forks,
        };
        SharedCapsule { name: format!("{name}.everview"), bytes: capsule.to_bytes(), has_events }
    })
}
