//! Opens a log that a command only reads, with its keys and secrets.

use std::path::{Path, PathBuf};

use crate::cluster::{COPY, SECRETS};
use crate::log::{LogError, LogKeys, SourceLog, SqliteLog};

/// The option that names the secrets of an encrypted log.
#[derive(Debug, clap::Args)]
pub(super) struct SecretsOption {
    /// The secrets of the subjects of the log that is read, if they are not where its node kept them
    #[arg(long, value_name = "FILE")]
    secrets: Option<PathBuf>,
}

/// Opens a backup, or the log or the copy in a data folder.
pub(super) fn open(path: &Path) -> Result<SourceLog, LogError> {
    // What is left of it is worth reading.
    if let Err(LogError::Incomplete { file, problem, .. }) = SqliteLog::check_complete(path) {
        super::eprint_line(&format!("everview: note: {file} {problem}"));
    }
    let copy = path.join(COPY);
    let is_copy = !SqliteLog::is_in(path) && SqliteLog::is_in(&copy);
    SourceLog::open(if is_copy { &copy } else { path })
}

impl SecretsOption {
    /// Gives a log the keys in a file, if it is encrypted.
    pub(super) fn unlock(&self, log: &mut SourceLog, keys: &Path) -> Result<(), LogError> {
        if !log.is_encrypted {
            return Ok(());
        }
        if let Some(file) = self.secrets.as_ref().filter(|file| !file.is_file()) {
            let (file, problem) = (file.display().to_string(), "there is no such file".into());
            return Err(LogError::Keys { file, problem });
        }
        let keys = LogKeys::read(keys)?;
        match self.secrets.clone().or_else(|| secrets_of_cluster(&log.file)) {
            Some(secrets) => log.unlock(keys.with_secrets(secrets)?),
            None => log.unlock(keys),
        }
    }
}

/// Returns the file with the secrets of a node's copy, or of a backup in that node's data folder.
fn secrets_of_cluster(file: &Path) -> Option<PathBuf> {
    let file = file.canonicalize().ok()?;
    let copies = [file.ancestors().nth(2).map(PathBuf::from), Some(file.with_file_name(COPY))];
    let mut copies = copies.into_iter().flatten();
    copies.find(|copy| copy.ends_with(COPY) && SqliteLog::is_in(copy)).map(|it| it.join(SECRETS))
}
