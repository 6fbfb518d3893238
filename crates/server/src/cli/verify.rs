//! `everview verify`: checks a log, a backup or a shared log to its end.

use std::path::PathBuf;
use std::sync::Arc;

use everview_node::log::program::RustProgram;
use everview_node::log::{DefinitionsMismatch, LogError, LogKeys, SourceLog, SqliteLog};
use everview_node::platform::logging::eprint_line;
use everview_sync::definitions;

use super::progress::{TaskBar, counted};
use super::serve::usual_folder;
use super::source::{self, SecretsOption};
use super::store::StoreOptions;

/// The options of `everview verify`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Exit codes:
  0  nothing is damaged
  1  something is damaged, or could not be read")]
pub(crate) struct VerifyOptions {
    /// A backup, a data folder or a lost-TIME.sqlite; without it, the log of --data or --log
    #[arg(value_name = "FILE", conflicts_with = "data")]
    file: Option<PathBuf>,

    /// The folder of the log, as for `serve`; the node may run
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,

    /// Also decrypt everything, with the keys in this file
    #[arg(long, value_name = "FILE")]
    log_keys: Option<PathBuf>,

    #[command(flatten)]
    secrets: SecretsOption,

    #[command(flatten)]
    store: StoreOptions,
}

impl VerifyOptions {
    /// Runs `everview verify`.
    pub(crate) fn run(self) -> Result<(), LogError> {
        let given = self.file.or(self.data);
        let store = if given.is_none() && self.store.is_given() {
            let keys = self.log_keys.as_deref().map(LogKeys::read).transpose()?;
            self.store.open(None, keys.map(Arc::new))?
        } else {
            None
        };
        let (path, name) = if let Some(store) = &store {
            (store.folder.clone(), "the shared log".into())
        } else {
            let path = given.unwrap_or_else(usual_folder);
            (path.clone(), path.display().to_string())
        };
        SqliteLog::check_complete(&path)?;
        let mut log = source::open(&path)?;
        if let Some(keys) = &self.log_keys {
            if !log.is_encrypted {
                return Err(LogError::Keys { file: name, problem: "it is not encrypted".into() });
            }
            self.secrets.unlock(&mut log, keys)?;
        }
        let mut bar = TaskBar::new(false);
        bar.begin("events", Some(log.head.get()));
        log.verify(|position| bar.show(position.get()))?;
        drop(bar);
        if let Some(mismatch) = DefinitionsMismatch::verify(&log.file, log.keys.as_ref())? {
            eprint_line(&format!("everview: note: {mismatch}"));
        }
        let definitions = if check_definitions(&log)? { "definitions" } else { "no definitions" };
        eprint_line(&format!(
            "everview: {name} is whole: {}, {}, {definitions}",
            counted(log.head.get(), "event", "events"),
            counted(
                log.receipt_count()?,
                "receipt or metadata record",
                "receipts and metadata records"
            ),
        ));
        if !log.is_readable() {
            eprint_line("everview: note: it is encrypted. --log-keys checks that it can be read");
            source::print_needed_files(&log);
        }
        Ok(())
    }
}

/// Checks the definitions of a log, names the views that need its Rust program, and returns true if it has any.
fn check_definitions(log: &SourceLog) -> Result<bool, LogError> {
    let stored = log.definitions()?;
    if !log.is_readable() {
        return Ok(stored.is_some());
    }
    let program = RustProgram::read(&mut |name| log.metadata_record(name))?;
    let text = program.definitions_beside(stored, log.keys.as_ref())?;
    let corrupt =
        |error| LogError::Corrupt { detail: format!("its definitions cannot be read: {error}") };
    let parsed = text.as_deref().map(definitions::parse).transpose().map_err(corrupt)?;
    if let Some(absent) = program.absent_with(&parsed.unwrap_or_default()) {
        eprint_line(&format!("everview: note: {absent}"));
    }
    Ok(text.is_some())
}
