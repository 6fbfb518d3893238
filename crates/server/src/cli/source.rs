//! Opens a log that a command only reads, with its keys and secrets.

use std::path::{Path, PathBuf};

use everview_node::log::metadata::CompactionRecord;
use everview_node::log::{
    COPY, FileLocations, LogError, LogKeys, RestorePoint, SECRETS, SourceLog, SqliteLog,
};
use everview_node::platform::logging::{eprint_line, printable};
use everview_node::views::PointInTime;
use everview_sync::wire::transaction::is_marked;

use super::progress::counted;

/// The option that names the secrets of an encrypted log.
#[derive(Debug, clap::Args)]
pub(super) struct SecretsOption {
    /// The secrets of the subjects of the log that is read, if they are not where its node kept them
    #[arg(long, value_name = "FILE")]
    secrets: Option<PathBuf>,
}

/// Opens a backup, or the log or the copy in a data folder.
pub(super) fn open(path: &Path) -> Result<SourceLog, LogError> {
    // The remains of the log are worth reading.
    if let Err(LogError::Incomplete { file, problem, .. }) = SqliteLog::check_complete(path) {
        super::eprint_line(&format!("everview: note: {file} {problem}"));
    }
    let copy = path.join(COPY);
    let is_copy = !SqliteLog::is_in(path) && SqliteLog::is_in(&copy);
    SourceLog::open(if is_copy { &copy } else { path }).map_err(|error| match error {
        // A repair has two logs.
        LogError::Corrupt { detail } => {
            LogError::Corrupt { detail: format!("{}: {detail}", path.display()) }
        }
        other => other,
    })
}

/// Returns the moment of a log at a position or time, or none for a time after all that it has.
pub(super) fn moment(
    log: &SourceLog,
    point: PointInTime,
) -> Result<Option<RestorePoint>, LogError> {
    let moment = match point {
        PointInTime::Position(position) => {
            if log.head < position {
                eprint_line(&format!(
                    "everview: note: the log ends at event {}, before {position}",
                    log.head
                ));
            }
            Some(RestorePoint::of_event(position))
        }
        PointInTime::Time(time) => {
            log.restore_point_at(time, |note| eprint_line(&format!("everview: note: {note}")))?
        }
    };
    if let Some(moment) = moment
        && let Ok(Some(compaction)) = CompactionRecord::read(&mut |name| log.metadata_record(name))
        && moment.position.get() < compaction.position
    {
        eprint_line(&format!(
            "everview: note: the log was compacted at event {}. Up to there, it lacks the dropped events, and has \
             the jobs of reactions as they were at the compaction. Its archive has the exact past",
            compaction.position
        ));
    }
    // A log can be restored without its keys, and up to its damage.
    if let Some(last) = moment.map(|it| it.position).filter(|last| 0 < last.get())
        && let Ok(events) = log.events(last.previous())
        && events.first().is_some_and(|event| is_marked(&event.json))
    {
        eprint_line(&format!(
            "everview: note: event {last} is not the last of its command or batch, so only a part of \
             that is kept. To keep all or none of it, choose an event without `everviewmore`"
        ));
    }
    Ok(moment)
}

/// Prints the files without which a log cannot be read.
pub(super) fn print_needed_files(log: &SourceLog) {
    let needed = match log.locations() {
        _ if !log.is_encrypted => return,
        Some(FileLocations { keys: Some(keys), secrets, .. }) => {
            format!("the keys in {keys}, and the secrets in {secrets}")
        }
        Some(FileLocations { secrets, .. }) => format!(
            "the cluster's --log-keys, and the secrets in {secrets}. Name a copy of those with \
             --log-subjects, or with --secrets for `import` and `verify`"
        ),
        None => "the node's --log-keys, and its secrets: KEYFILE.subjects, the file of \
                 --log-subjects, or copy/subjects in a cluster"
            .into(),
    };
    eprint_line(&format!(
        "everview: it can be read only with two other files: {}",
        printable(&needed)
    ));
}

impl SecretsOption {
    /// Gives a log the keys in a file, if it is encrypted.
    pub(super) fn unlock(&self, log: &mut SourceLog, keys: &Path) -> Result<(), LogError> {
        if !log.is_encrypted {
            return Ok(());
        }
        if let Some(file) = self.secrets.as_ref().filter(|file| !file.is_file()) {
            let file = file.display().to_string();
            let problem = "there is no such file".into();
            return Err(LogError::Keys { file, problem });
        }
        let keys = LogKeys::read(keys)?;
        match self.secrets.clone().or_else(|| secrets_of_cluster(&log.file)) {
            Some(secrets) => log.unlock(keys.with_secrets(secrets)?)?,
            None => log.unlock(keys)?,
        }
        if 0 < log.undestroyed {
            eprint_line(&format!(
                "everview: note: the file of secrets is an older copy, which still has {}. The log \
                 does not show them, and its node destroys them at its next start",
                counted(log.undestroyed, "erased subject", "erased subjects")
            ));
        }
        Ok(())
    }
}

/// Returns the file with the secrets of a node's copy, or of a backup in that node's data folder.
fn secrets_of_cluster(file: &Path) -> Option<PathBuf> {
    let file = file.canonicalize().ok()?;
    let copies = [file.ancestors().nth(2).map(PathBuf::from), Some(file.with_file_name(COPY))];
    let mut copies = copies.into_iter().flatten();
    copies.find(|copy| copy.ends_with(COPY) && SqliteLog::is_in(copy)).map(|it| it.join(SECRETS))
}
