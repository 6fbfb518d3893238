//! `everview import`: moves event files or a whole log into a node or a store.
//!
//! An import keeps no state. It compares the target with the source and adds the rest, so an
//! interrupted import is simply run again.
//!
//! A log knows idempotency keys, metadata records and erased streams only by their fingerprints.
//! The names cannot be hashed anew, so new log keys hash the old fingerprints once more.

mod announcer;
mod archives;
mod files;
mod log;
mod node;
mod senders;
mod tally;
mod target;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use everview_core::{DefineError, NewEvent};
use everview_node::log::transaction::may_end_batch;
use everview_node::log::{ImportOutcome, LogError, LogKeys, MovedEvent, SourceLog};
use everview_node::platform::logging::printable;
use everview_node::platform::tls::CertificateError;
use everview_node::services::reactions::{ImportReceipt, ImportStep};
use everview_node::views::PointInTime;
use everview_sync::definitions::DefinitionsError;

use self::announcer::ImportAnnouncer;
use self::node::RunningNode;
use self::tally::ImportTally;
use self::target::LogTarget;
use super::replay::{FileOptions, ReplayError, ReplayOutcome};
use super::serve::usual_folder;
use super::source::{self, SecretsOption};
use super::store::{OpenStore, StoreOptions};

/// The maximum number of bytes that are written at once, apart from the rest of a transaction.
/// Stores and proxies often take 1 MiB.
const BATCH_BYTES: usize = 512 << 10;

/// The options of `everview import`.
#[derive(Debug, clap::Args)]
#[command(after_help = "After an interruption, run the same command again. A node with --access \
needs the key of a writer in the variable EVERVIEW_KEY.

Exit codes:
  0  everything is there
  1  the import stopped
  2  the arguments are invalid for this input, or leave open how to read it
  4  some records were refused or dropped, or lack a column; the rest is there")]
pub(crate) struct ImportOptions {
    /// Event files in any form that `replay` reads; or one log: a backup, the data folder of a node,
    /// or a lost-TIME.sqlite
    ///
    /// With `--map`, it reads all files before it writes. It imports nothing if that needs a guess, or if time runs
    /// backwards within a stream and neither `--by-time` nor `--file-order` is given. CloudEvents keep the order of
    /// their file, since that may be the export of a log.
    ///
    /// A CloudEvent with a `subject` is stored exactly as written. Any other record is converted to a CloudEvent, and
    /// views find its fields as `data.NAME`. If `--map` selects one field as the data, the remaining fields become
    /// attributes, except those named `id`, `source`, `type`, `subject`, `time` or `data`.
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,

    /// Into the log in this folder, while its node is stopped; with --log, the folder for the copy
    ///
    /// With --log, the import first copies the shared log, by default into a temporary folder (`TMPDIR`).
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,

    /// Into the running node at this address
    ///
    /// The node sets `everviewuser` and `everviewmore`. If that would take a stream from its owner, or any other
    /// permission that the events give by their sender, the import stores nothing and exits with 2. A server with
    /// permissions is also protected from rows that would change with `caused_by`. Import such events with `--data` or
    /// `--log`, which keep the senders.
    ///
    /// For a node with permissions, the import first holds two more copies of the events in memory, also of a log, to
    /// check the owners.
    #[arg(long, value_name = "URL", conflicts_with = "data")]
    node: Option<String>,

    /// Trust the certificates in this PEM file for --node, instead of the system's and the public ones
    #[arg(long, value_name = "FILE", requires = "node")]
    trust: Option<PathBuf>,

    /// The keys of the log that is written
    #[arg(long, value_name = "FILE")]
    log_keys: Option<PathBuf>,

    /// The file with the secrets of subjects of the log that is written, as for `serve`
    #[arg(long, value_name = "FILE", requires = "log_keys")]
    log_subjects: Option<PathBuf>,

    /// The keys of the log that is read, if they are others
    ///
    /// If the target has unrelated keys or none, you can import only the events, with `--append`. An unencrypted log is
    /// encrypted with the target's keys.
    ///
    /// The import also needs the log's subject secrets. Unless you pass `--secrets FILE`, it reads `copy/subjects` for
    /// a cluster node's folder or a file in it, and otherwise the file beside the keys. If that is missing, it uses the
    /// `--log` store, provided that it has the same keys.
    ///
    /// An erased stream keeps its placeholder name, such as `$erased-17`, unless the target's secrets file belongs to
    /// another log.
    #[arg(long, value_name = "FILE")]
    from_keys: Option<PathBuf>,

    #[command(flatten)]
    secrets: SecretsOption,

    /// Append the events of a log even if they cannot keep their positions
    ///
    /// It is also needed to send a log to `--node`, which imports only the events, as if they came from a file. A log
    /// from before a compaction and one from after it count as unrelated.
    ///
    /// If two logs diverge, erasures of streams in their shared prefix carry over. The target retains its own
    /// definitions and metadata records.
    #[arg(long)]
    append: bool,

    /// Let reactions also do the work that is overdue, once the import is complete
    ///
    /// With `--node`, this needs an operator's key.
    ///
    /// If an import is killed, reactions resume after 2 minutes. With `--overdue`, they would act on half a history, so
    /// they stay paused until you complete the import or call `POST /reactions/resume`.
    #[arg(long)]
    overdue: bool,

    /// Import a log only up to this position, or time such as 2026-01-31T12:00:00Z
    #[arg(long, value_name = "POSITION")]
    until: Option<PointInTime>,

    #[command(flatten)]
    reading: FileOptions,

    /// Report only problems, without progress and totals
    #[arg(long, short)]
    quiet: bool,

    #[command(flatten)]
    store: StoreOptions,
}

/// Why an import stopped.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ImportError {
    #[error(transparent)]
    Read(#[from] ReplayError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    #[error("the definitions of the target cannot be read: {0}")]
    Definitions(#[from] DefinitionsError),
    #[error("the views of the target cannot be computed: {0}")]
    Permissions(#[from] DefineError),
    #[error(
        "nothing was imported, since a running node replaces the sender of each event, and so would take \
         streams from their owners or change rows: `{view}` would lack the row {row}. To keep the senders, stop \
         the node and import with --data, or import into the store of a cluster with --log"
    )]
    LosesSenders { view: String, row: String },
    #[error("{0}")]
    Arguments(String),
    #[error("the node in {0} is running: stop it, or send events to its address with --node")]
    Running(String),
    #[error(
        "a receipt or a metadata record of the source is damaged, or several, and the target may lack them. \
         All else is imported. Look at its definitions, boards and reactions"
    )]
    DamagedReceipts,
    #[error("{node} {problem}")]
    Node { node: String, problem: String },
    #[error(
        "the event `{id}` of `{source_name}` is too large: {reason}. Raise that limit (max_payload \
         of NATS, or that of a proxy), then run this again"
    )]
    TooLarge { source_name: String, id: String, reason: String },
}

impl ImportError {
    /// Returns the exit code, as listed in the help.
    pub(crate) const fn exit_code(&self) -> u8 {
        match self {
            Self::Read(error) => error.exit_code(),
            Self::Arguments(_) | Self::LosesSenders { .. } => 2,
            _ => 1,
        }
    }

    fn too_large(moved: &MovedEvent, reason: &str) -> Self {
        let source_name = printable(&moved.event.source);
        let id = printable(&moved.event.id);
        Self::TooLarge { source_name, id, reason: printable(reason) }
    }
}

/// Takes events, and skips those that it has.
trait EventTarget {
    /// Appends the events in their order, and returns the outcome for each.
    fn append(&mut self, events: &[MovedEvent]) -> Result<Vec<ImportOutcome>, ImportError>;

    /// Notifies its reactions of a step, if it has any.
    fn announce(&mut self, step: &ImportStep) -> Result<ImportReceipt, ImportError>;

    /// Returns true if it has to [check](EventTarget::check) all events before it takes the first.
    fn needs_check(&self) -> bool {
        false
    }

    /// Returns an error if the events would give other permissions or rows here than where they were written.
    fn check(&self, _events: &mut dyn Iterator<Item = NewEvent>) -> Result<(), ImportError> {
        Ok(())
    }
}

impl ImportOptions {
    /// Runs `everview import`.
    pub(crate) fn run(&self) -> Result<ReplayOutcome, ImportError> {
        let mut tally = ImportTally::new(self.quiet, ImportAnnouncer::new(self.overdue));
        let done = match (self.files.iter().find(|file| SourceLog::is_at(file)), &self.files[..]) {
            (None, _) => self.import_files(&mut tally),
            (Some(log), [_]) => self.import_log(log, &mut tally),
            (Some(log), _) => Err(ImportError::Arguments(format!(
                "expected event files or one log, found {} among others",
                log.display()
            ))),
        };
        tally.finish(done)
    }

    fn import_files(&self, tally: &mut ImportTally) -> Result<(), ImportError> {
        if self.until.is_some() {
            return Err(ImportError::Arguments("--until is for a log, and these are files".into()));
        }
        files::check(&self.files)?;
        let mut target: Box<dyn EventTarget> = match &self.node {
            Some(address) => Box::new(self.open_node(address)?),
            None => Box::new(self.open_target()?),
        };
        let done = files::import(&self.files, &self.reading, &mut *target, tally);
        tally.end_rest(&mut *target, done)
    }

    fn import_log(&self, path: &Path, tally: &mut ImportTally) -> Result<(), ImportError> {
        let refuse = |problem: &str| Err(ImportError::Arguments(problem.into()));
        if self.reading.changes_events() {
            return refuse("--map, --time-format and --by-time are for files, and this is a log");
        }
        if self.node.is_some() && !self.append {
            return refuse(
                "a running node takes only the events of a log, at new positions. To keep \
                 positions, idempotency keys, definitions and erasures, name a folder with --data \
                 or a store with --log; or else add --append",
            );
        }
        let mut source = source::open(path)?;
        self.unlock(&mut source)?;
        let moment = self.until.map(|until| source::moment(&source, until)).transpose()?;
        source.rewind(moment.flatten())?;
        if let Some(address) = &self.node {
            let mut node = self.open_node(address)?;
            let done = log::append_events(&source, &mut node, tally);
            return tally.end_rest(&mut node, done);
        }
        let keys = self.log_keys.as_deref().map(LogKeys::read).transpose()?;
        let has_names = |known| keys.as_ref().is_some_and(|keys| keys.follow(known));
        let keeps_names = source.keys.as_ref().is_none_or(has_names);
        if !keeps_names && !self.append {
            return refuse(
                "an encrypted log moves whole only to its own keys, or to those that `everview \
                 log-key NEW --retire OLD` has made: name them with --log-keys. With --append, only \
                 its events move",
            );
        }
        let mut target = self.open_target()?;
        target.lend_secrets(&source);
        source.check_secrets()?;
        let done = if keeps_names {
            let pauses = self.until.is_some() || source.has_pending_pause()?;
            log::import(
                &source,
                &mut target,
                log::LogImport { may_append: self.append, pauses },
                tally,
            )
        } else {
            log::append_events(&source, &mut target, tally)
        };
        tally.end_rest(&mut target, done)
    }

    fn unlock(&self, source: &mut SourceLog) -> Result<(), ImportError> {
        match self.from_keys.as_ref().or(self.log_keys.as_ref()) {
            Some(keys) => self.secrets.unlock(source, keys).map_err(|error| match error {
                LogError::OtherKeys { .. } => {
                    LogError::Other(format!("{error}: name its own with --from-keys").into()).into()
                }
                error => error.into(),
            }),
            None if source.is_encrypted => Err(ImportError::Arguments(format!(
                "{} is encrypted: name its keys with --log-keys",
                source.file.display()
            ))),
            None => Ok(()),
        }
    }

    fn open_node(&self, address: &str) -> Result<RunningNode, ImportError> {
        RunningNode::open(address, self.trust.as_deref(), self.store.tls.as_deref())
    }

    fn open_target(&self) -> Result<LogTarget, ImportError> {
        let read = |file| LogKeys::read_apart(file, self.log_subjects.as_deref());
        let keys = self.log_keys.as_deref().map(read).transpose()?.map(Arc::new);
        match self.store.open(self.data.as_deref(), keys.clone())? {
            Some(store) => Ok(LogTarget::Store(Box::new(store))),
            None => LogTarget::in_folder(self.data.clone().unwrap_or_else(usual_folder), keys),
        }
    }
}

/// Fills a new shared log with a compacted one. Unlike an import, this does not count as a restore.
pub(super) fn fill_store(
    source: &SourceLog,
    store: OpenStore,
    is_quiet: bool,
) -> Result<(), ImportError> {
    let mut tally = ImportTally::new(is_quiet, ImportAnnouncer::new(false));
    let done = log::move_lossless(source, &mut LogTarget::Store(store.into()), &mut tally);
    tally.finish(done).map(drop)
}

/// Divides events into batches of at most [`BATCH_BYTES`] and the rest of a transaction.
fn batches<T>(mut items: &[T], text: impl Fn(&T) -> &str) -> impl Iterator<Item = &[T]> {
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let mut may_end = false;
        let fits = |item: &&T| {
            bytes += text(item).len();
            let fits = bytes <= BATCH_BYTES || !may_end;
            may_end = may_end_batch(text(item), bytes);
            fits
        };
        let count = items.iter().take_while(fits).count().max(1);
        items.split_off(..count)
    })
}
