//! `everview backup` and `everview restore`: copies the log of a node to one file, and back.

use std::fs;
use std::path::PathBuf;

use everview_core::Position;

use super::serve::usual_folder;
use super::{eprint_line, source};
use crate::cluster::check_not_in_cluster;
use crate::log::{CHOSEN, LogError, LogKeys, REPLACED, RestoreOptions, SqliteLog};

/// The options of `everview backup`.
#[derive(Debug, clap::Args)]
pub(crate) struct Backup {
    /// The file to write; it must not exist yet
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// The folder of the log, as for `serve`
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,
}

impl Backup {
    /// Runs `everview backup`.
    pub(crate) fn run(self) -> Result<(), LogError> {
        let folder = self.data.unwrap_or_else(usual_folder);
        SqliteLog::check_complete(&folder)?;
        source::open(&folder)?.back_up(&self.file)?;
        eprint_line(&format!(
            "everview: copied the log in {} to {}",
            folder.display(),
            self.file.display()
        ));
        Ok(())
    }
}

/// The options of `everview restore`.
#[derive(Debug, clap::Args)]
pub(crate) struct Restore {
    /// The backup; the file of a damaged log works too
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// The folder of the log, as for `serve`
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,

    /// Replace the log in the folder; the old log is kept in a folder beside it
    #[arg(long)]
    replace: bool,

    /// Encrypt the log with the keys in this file, if the backup is not encrypted
    #[arg(long, value_name = "FILE")]
    log_keys: Option<PathBuf>,

    /// The file with the secrets of subjects, as for `serve`
    #[arg(long, value_name = "FILE", requires = "log_keys")]
    log_subjects: Option<PathBuf>,

    /// Restore only the events up to this position
    #[arg(long, value_name = "POSITION")]
    until: Option<u64>,
}

impl Restore {
    /// Runs `everview restore`.
    pub(crate) fn run(self) -> Result<(), LogError> {
        let folder = self.data.unwrap_or_else(usual_folder);
        check_not_in_cluster(&folder)?;
        let options =
            RestoreOptions { replace: self.replace, until: self.until.map(Position::new) };
        let definitions = || fs::read(folder.join(CHOSEN)).ok();
        let before = definitions();
        let restored = match &self.log_keys {
            Some(keys) => {
                let keys = LogKeys::read_apart(keys, self.log_subjects.as_deref())?;
                SqliteLog::restore_with(&self.file, &folder, &options, &keys)?
            }
            None => SqliteLog::restore(&self.file, &folder, &options)?,
        };
        let head = restored.head;
        eprint_line(&format!(
            "everview: restored the log in {} up to event {head}",
            folder.display()
        ));
        if let Some(kept) = restored.replaced {
            eprint_line(&format!("everview: the old log is in {}", kept.display()));
        }
        if before.is_some() && before != definitions() {
            let kept = folder.join(REPLACED);
            eprint_line(&format!("everview: the old definitions are in {}", kept.display()));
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
