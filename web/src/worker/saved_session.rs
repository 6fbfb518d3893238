//! Cached events as bytes. The work on them is stored apart, as a [`Workspace`].
//!
//! The cache has two parts for a source: the events as the engine stores them, and their description,
//! which is a capsule without events. For a server's log, it has the cursor in place of definitions.

use everview_core::{
    Capsule, CapsuleError, DefineError, Divergence, Engine, Position, StoredError,
};
use everview_protocol::session::{RefusedRecord, Source};
use everview_sync::definitions;
use serde::{Deserialize, Serialize};

use super::fork_set::ForkSet;
use super::opening::{LIMITS, OpenedLog};
use super::workspace::Workspace;

/// The maximum number of bytes of a description.
const MAX_ABOUT_BYTES: u64 = 64 << 20;

/// The maximum number of bytes of all kept sessions together.
pub(super) const MAX_KEPT: u64 = 1 << 30;

/// Boards are stored among the breakpoints of a capsule, under this name, which no view can have.
/// So capsules with boards have the layout of those without.
const BOARDS: &str = "";

/// The name of a [`ReadReport`] among the breakpoints of a description. Earlier releases ignore it.
const READ_REPORT: &str = ".read";

/// The name of an empty entry by which a description says that its workspace is stored apart.
/// Without it, its definitions and boards are a person's work.
const WORKSPACE_APART: &str = ".workspace";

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
            breakpoints: [(WORKSPACE_APART.into(), String::new())]
                .into_iter()
                .chain(report.to_entry())
                .collect(),
            forks,
            ..Capsule::default()
        };
        let events = is_whole.then(|| engine.store(Position::START));
        Self { name: name.into(), about: capsule.to_bytes(), events, is_renewal: false }
    }
}

/// The facts that a description has about its events.
pub(super) struct Description {
    pub(super) source: Source,
    /// The number of the events.
    pub(super) events: u64,
    /// The workspace, if an earlier release has stored it here.
    pub(super) workspace: Option<Workspace>,
}

impl Description {
    pub(super) fn from_bytes(about: &[u8]) -> Result<Self, CapsuleError> {
        let capsule = Capsule::from_bytes(about, MAX_ABOUT_BYTES)?;
        let is_apart = capsule.breakpoints.iter().any(|(name, _)| name == WORKSPACE_APART);
        Ok(Self {
            events: capsule.head().get(),
            workspace: (!is_apart && !is_log(&capsule.name)).then(|| workspace_in(&capsule)),
            source: source_named(capsule.name),
        })
    }
}

/// Returns the source whose events are cached under a name.
pub(super) fn source_named(name: String) -> Source {
    if is_log(&name) { Source::Server { url: name } } else { Source::File { name, url: None } }
}

fn workspace_in(capsule: &Capsule) -> Workspace {
    let boards = capsule.breakpoints.iter().find(|(view, _)| view == BOARDS);
    let boards = boards.map_or_default(|(_, boards)| boards.clone());
    Workspace::of_file(capsule.definitions.clone(), boards)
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

/// Opens the cached events of a file with its workspace.
///
/// # Errors
///
/// Returns an error if a part is damaged, or if events are missing.
pub(super) fn reopen(
    about: &[u8],
    events: &[u8],
    workspace: Option<Workspace>,
) -> Result<OpenedLog, ReopenError> {
    let capsule = Capsule::from_bytes(about, MAX_ABOUT_BYTES)?;
    let workspace = workspace.or(Description::from_bytes(about)?.workspace).unwrap_or_default();
    let mut engine = Engine::new(LIMITS);
    // The session reports the views that cannot be defined.
    if workspace.define(&mut engine, &mut Vec::new()) {
        everview_heap::reserve_for_stored(events.len());
        engine.read_stored(events)?;
    } else {
        engine = replay(&capsule, events)?;
    }
    match capsule.check(&mut engine) {
        // The views were just folded from the events. The person or a release may have changed them.
        Ok(_) | Err(Divergence::Views { .. }) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(OpenedLog { workspace, ..opened(capsule, engine, true) })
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
    let workspace = workspace_in(&capsule);
    let Capsule { name, definitions, forks, breakpoints, .. } = capsule;
    let report = ReadReport::from_entries(&breakpoints).unwrap_or_default();
    let source = Source::File { name, url: None };
    OpenedLog { source, engine, definitions, workspace, forks, is_stored, report }
}
