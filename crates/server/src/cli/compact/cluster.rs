//! Compacts the shared log of a cluster into a new schema or stream.
//!
//! ```text
//! old store ─► FOLDER/copy ─► DATA/staging ─► new store, with its copy in DATA/copy
//!       catch up        compact         import
//! ```
//!
//! Invariant: the command succeeds only if the old store has the same entries at its end as before the compaction.
//! Heartbeats alone would miss a node that is frozen, or that starts in between. The fence is a conditional append
//! right after these entries, so no write can come between the check and the fence.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use everview_client::Server;
use everview_node::log::{COPY, LogError, LogKeys, SECRETS, SourceLog, SqliteLog};
use everview_node::platform::logging::eprint_line;
use everview_node::services::compaction::CompactOutcome;

use super::{CompactCommandError, CompactOptions};
use crate::cli::import::fill_store;
use crate::cli::store::{OpenStore, StoreOptions};

/// The folder in the new data folder that has the compacted log until the store has all of it.
const STAGING: &str = "staging";

/// The file in that folder with the number of entries that the old store had.
const OLD_ENTRIES: &str = "entries";

impl CompactOptions {
    /// Compacts the log of `--log` into that at `url`. A second run goes on where the first one has ended.
    pub(super) fn compact_cluster(
        &self,
        url: &str,
        folder: &Path,
        extend: fn(Server) -> Server,
    ) -> Result<CompactOutcome, CompactCommandError> {
        let new_store = self.store.for_log(url);
        let staging = folder.join(STAGING);
        if !SqliteLog::is_in(&staging) || !staging.join(OLD_ENTRIES).exists() {
            self.check_unused(&new_store, folder)?;
            if self.stage(&staging, extend)? == CompactOutcome::Unfinished {
                return Ok(CompactOutcome::Unfinished);
            }
        }
        let mut staged = SourceLog::open(&staging)?;
        if let Some(keys) = &self.log_keys {
            staged.unlock(LogKeys::read(keys)?.with_secrets(self.old.join(COPY).join(SECRETS))?)?;
        }
        let new = self.open_store(&new_store, Some(folder))?;
        if !new.replica.is_alone() {
            return Err(CompactCommandError::TargetInUse);
        }
        fill_store(&staged, new, self.quiet)?;
        drop(staged);
        let mut old = self.open_once_stopped()?.ok_or(CompactCommandError::NodesRunning)?;
        let is_unchanged =
            fs::read(staging.join(OLD_ENTRIES))? == old.replica.entries().to_string().as_bytes();
        // The copy of some groups does not replace the log of all others.
        let is_replaced = self.only_group.is_empty();
        if !is_unchanged || is_replaced && !old.replica.fence()? {
            return Err(CompactCommandError::OldLogChanged);
        }
        // First, so that no later run goes on from a log that is half removed.
        fs::remove_file(staging.join(OLD_ENTRIES))?;
        fs::remove_dir_all(&staging)?;
        if self.log_keys.is_some() {
            self.warn_of_old_secrets(folder);
        }
        Ok(CompactOutcome::Complete)
    }

    /// Names the copies of the secrets that no node of the new log can reach.
    fn warn_of_old_secrets(&self, folder: &Path) {
        eprint_line(
            "everview: erasures do not reach the secrets in the old store and in the old data folders of all nodes. \
             Delete these, and their backups of secrets, once the new log is served. `everview retire` empties the store",
        );
        // After a split, neither log has all secrets of the old one.
        if self.only_group.is_empty() && self.without_group.is_empty() {
            eprint_line(&format!(
                "everview: for an archive that erasures reach, first run `everview backup FILE --data {}`. To read \
                 that, import it with --secrets {}",
                self.old.display(),
                folder.join(COPY).join(SECRETS).display()
            ));
        }
    }

    fn check_unused(&self, store: &StoreOptions, folder: &Path) -> Result<(), CompactCommandError> {
        if SqliteLog::is_in(folder) || SqliteLog::is_in(&folder.join(COPY)) {
            return Err(LogError::Exists { file: format!("a log in {}", folder.display()) }.into());
        }
        // A temporary copy, since that of a wrong log would spoil the folder for the next attempt.
        let entries = self.open_store(store, None)?.replica.entries();
        if entries == 0 { Ok(()) } else { Err(CompactCommandError::TargetInUse) }
    }

    /// Compacts the copy into the staging folder. Beside the copy's node, this does only the first run.
    fn stage(
        &self,
        staging: &Path,
        extend: fn(Server) -> Server,
    ) -> Result<CompactOutcome, CompactCommandError> {
        // Without the number of entries, nothing says whether that log is complete.
        if SqliteLog::is_in(staging) {
            fs::remove_dir_all(staging)?;
        }
        let entries = self.open_once_stopped()?.map(|old| old.replica.entries());
        let outcome = self.compact_into(Some(staging), extend)?;
        let Some(entries) = entries.filter(|_| outcome == CompactOutcome::Complete) else {
            return Ok(CompactOutcome::Unfinished);
        };
        fs::write(staging.join(OLD_ENTRIES), entries.to_string())?;
        Ok(outcome)
    }

    /// Brings the copy of the old log up to date. Returns none while its own node runs, and an error while another
    /// one does.
    fn open_once_stopped(&self) -> Result<Option<OpenStore>, CompactCommandError> {
        match self.open_store(&self.store, Some(&self.old)) {
            Ok(old) if old.replica.is_alone() => Ok(Some(old)),
            Ok(_) => Err(CompactCommandError::NodesRunning),
            Err(CompactCommandError::Log(LogError::InUse { .. })) => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn open_store(
        &self,
        store: &StoreOptions,
        folder: Option<&Path>,
    ) -> Result<OpenStore, CompactCommandError> {
        // Each store has secrets of its own, which are loaded into its keys.
        let keys = self.log_keys.as_deref().map(LogKeys::read).transpose()?;
        store.open(folder, keys.map(Arc::new))?.ok_or(CompactCommandError::StoresMissing)
    }
}
