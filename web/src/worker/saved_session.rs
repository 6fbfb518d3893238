//! Sessions as bytes, for the browser to keep.
//!
//! A kept session has two parts: the events as the engine stores them, and their description, which
//! is a capsule without events. That of a server's log has the cursor in place of definitions.

use everview_core::{
    Capsule, CapsuleError, DefineError, Divergence, Engine, Position, StoredError,
};
use everview_protocol::session::{RefusedRecord, Source};
use everview_sync::definitions;
use serde::{Deserialize, Serialize};

use super::fork_set::ForkSet;
use super::opening::{LIMITS, OpenedLog};

/// The maximum number of bytes of a description.
const MAX_ABOUT_BYTES: u64 = 64 << 20;

/// The maximum number of bytes of all kept sessions together.
pub(super) const MAX_KEPT: u64 = 1 << 30;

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
fn entry_of(boards: &str) -> Option<(String, String)> {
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

/// Folds events into the views of a capsule.
pub(super) fn replay(capsule: &Capsule, events: &[u8]) -> Result<Engine, ReopenError> {
    let parsed = definitions::parse(&capsule.definitions)
        .map_err(|error| ReopenError::Parse(error.to_string()))?;
    let mut engine = Engine::new(LIMITS);
    engine.define(&parsed)?;
    everview_heap::reserve_for_stored(events.len());
    engine.read_stored(events)?;
    Ok(engine)
}

/// Returns the session of a capsule whose events an engine has.
pub(super) fn opened(capsule: Capsule, engine: Engine, is_stored: bool) -> OpenedLog {
    let Capsule { name, definitions, forks, breakpoints, .. } = capsule;
    let report = ReadReport::from_entries(&breakpoints).unwrap_or_default();
    let boards = breakpoints.into_iter().find(|(view, _)| view == BOARDS).unwrap_or_default().1;
    let source = Source::File { name, url: None };
    OpenedLog { source, engine, definitions, boards, forks, is_stored, report }
}
