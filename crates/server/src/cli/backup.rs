//! `everview backup` and `everview restore`: copies the log of a node to one file, and back.

use std::fs;
use std::path::PathBuf;

use everview_node::cluster::check_not_in_cluster;
use everview_node::log::metadata::RESTORES;
use everview_node::log::{CHOSEN, LogError, LogKeys, REPLACED, RestorePoint, SqliteLog, restore};
use everview_node::platform::logging::eprint_line;
use everview_node::views::PointInTime;

use super::jobs::note_of_restore;
use super::serve::usual_folder;
use super::source;

/// The options of `everview backup`.
#[derive(Debug, clap::Args)]
pub(crate) struct BackupOptions {
    /// The file to write; it must not exist yet
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// The folder of the log, as for `serve`
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,
}

impl BackupOptions {
    /// Runs `everview backup`.
    pub(crate) fn run(self) -> Result<(), LogError> {
        let folder = self.data.unwrap_or_else(usual_folder);
        SqliteLog::check_complete(&folder)?;
        let log = source::open(&folder)?;
        log.back_up(&self.file)?;
        eprint_line(&format!(
            "everview: copied the log in {} to {}",
            folder.display(),
            self.file.display()
        ));
        source::print_needed_files(&log);
        eprint_line(if log.is_encrypted {
            "everview: copy both now, to another place. Keep the node's settings, access file and certificates too"
        } else {
            "everview: it can be read by itself. Keep the node's settings, access file and certificates too"
        });
        Ok(())
    }
}

/// The options of `everview restore`.
#[derive(Debug, clap::Args)]
pub(crate) struct RestoreOptions {
    /// The backup; the file of a damaged log works too
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// The folder of the log, as for `serve`
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,

    /// Replace the log in the folder; the old log is kept in a folder beside it
    ///
    /// Definitions that differ are saved as `views.replaced.toml`. The epoch jumps to about the current Unix time.
    #[arg(long)]
    replace: bool,

    /// The keys of the backup; one that is not encrypted yet is encrypted with them
    #[arg(long, value_name = "FILE")]
    log_keys: Option<PathBuf>,

    /// The file with the secrets of subjects, as for `serve`
    #[arg(long, value_name = "FILE", requires = "log_keys")]
    log_subjects: Option<PathBuf>,

    /// Restore events, definitions, module and boards as they were at this position, or at a time
    /// such as 2026-01-31T12:00:00Z; reactions begin paused
    ///
    /// Position 120 means the moment when event 120 was accepted, without definitions and boards saved after it. If
    /// that is inside a transaction, clients see only its first part.
    ///
    /// A time ends before the first event, definitions or boards dated later, which may be an audit event that precedes
    /// imported events. Events are dated by their `time` attribute. The command fails if the log ends with undated
    /// events and nothing is dated after your time.
    ///
    /// An encrypted backup needs `--log-keys` for a time, and for a position before the log's first definitions or
    /// before an import into a cluster's store. Other positions need no keys.
    #[arg(long, value_name = "POSITION")]
    until: Option<PointInTime>,
}

impl RestoreOptions {
    fn keys(&self) -> Result<Option<LogKeys>, LogError> {
        let read = |file| LogKeys::read_apart(file, self.log_subjects.as_deref());
        self.log_keys.as_deref().map(read).transpose()
    }

    fn moment(&self) -> Result<Option<RestorePoint>, LogError> {
        let Some(until) = self.until else { return Ok(None) };
        let mut backup = source::open(&self.file)?;
        if let Some(keys) = self.keys()?.filter(|_| backup.is_encrypted) {
            backup.unlock(keys)?;
        }
        // A moment after the end restores all, and still pauses the reactions.
        Ok(source::moment(&backup, until)?.or(Some(RestorePoint::of_event(backup.head.next()))))
    }

    /// Says which of the two logs an error is about.
    fn explained(&self, error: LogError) -> LogError {
        let text = match &error {
            LogError::Exists { file } => format!(
                "{file} already exists: add --replace, or choose another folder with --data"
            ),
            LogError::Damaged { .. } | LogError::Corrupt { .. } => {
                format!("{}: {error}", self.file.display())
            }
            _ => return error,
        };
        LogError::Other(text.into())
    }

    /// Runs `everview restore`.
    pub(crate) fn run(self) -> Result<(), LogError> {
        let folder = self.data.clone().unwrap_or_else(usual_folder);
        check_not_in_cluster(&folder)?;
        if !self.file.is_file() {
            let file = self.file.display();
            return Err(LogError::Other(format!("expected the file of a backup at {file}").into()));
        }
        let definitions = || fs::read(folder.join(CHOSEN)).ok();
        let before = definitions();
        let restored =
            restore(&self.file, &folder, self.moment()?, self.replace, self.keys()?.as_ref())
                .map_err(|error| self.explained(error))?;
        let head = restored.head;
        eprint_line(&format!(
            "everview: restored the log in {} up to event {head}",
            folder.display()
        ));
        if self.until.is_some() && head.get() == 0 {
            eprint_line(
                "everview: the restored log is empty, since --until is before the first event of the backup",
            );
        }
        let mut log = source::open(&folder)?;
        match self.keys()? {
            None => source::print_needed_files(&log),
            Some(keys) => {
                if let Err(error) = log.unlock(keys).and_then(|()| log.check_secrets_reach()) {
                    eprint_line(&format!("everview: note: no node can start with it yet: {error}"));
                }
            }
        }
        if let Some(kept) = restored.replaced {
            eprint_line(&format!("everview: the old log is in {}", kept.display()));
        }
        if before.is_some() && before != definitions() {
            let kept = folder.join(REPLACED);
            eprint_line(&format!("everview: the old definitions are in {}", kept.display()));
            if self.until.is_none() {
                eprint_line(
                    "everview: note: a start with --views or --app replaces the restored ones",
                );
            }
        }
        // Without the keys, nobody can tell whether the log has reactions.
        if !log.is_readable() || !matches!(log.metadata_record(&RESTORES.name(1)), Ok(None)) {
            eprint_line(&format!("everview: {}", note_of_restore(self.until.is_some())));
        }
        Ok(())
    }
}

/// Add a key to a file, which encrypts all new records of a log. The file is created if needed
#[derive(Debug, clap::Args)]
pub(crate) struct NewLogKey {
    /// The file; keep it outside of the data folder, and a copy of it elsewhere
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// Make a new file that takes the place of this one, as after a leak; `everview import` then moves
    /// the log to it
    #[arg(long, value_name = "OLD")]
    retire: Option<PathBuf>,
}

impl NewLogKey {
    /// Runs `everview log-key`.
    pub(crate) fn run(&self) -> Result<(), LogError> {
        if let Some(old) = &self.retire {
            LogKeys::read(old)?.retire(&self.file)?;
            eprint_line(&format!(
                "everview: wrote a key to {0}. The log has its old keys until it has moved: everview \
                 import FOLDER --from-keys {1} --log-keys {0}, with a new --data or --log",
                self.file.display(),
                old.display()
            ));
            return Ok(());
        }
        let count = LogKeys::add(&self.file)?;
        eprint_line(&format!(
            "everview: wrote key {count} to {0}. Without this file and {0}.subjects, which the node \
             writes, nobody can read the log again",
            self.file.display()
        ));
        Ok(())
    }
}
