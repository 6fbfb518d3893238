//! Erases streams of a node's own log.
//!
//! One transaction writes their tombstones, and from then on they are erased. Their secrets are
//! overwritten next, or else at the next start.

use std::collections::HashSet;

use everview_core::Position;

use super::fingerprint::Fingerprint;
use super::index::IndexColumn;
use super::locations::FileLocations;
use super::owner::SecretOwnership;
use super::tombstones::Tombstones;
use super::{LogKeys, SqliteLog, StreamEnd, dropped_streams, event, salvage};
use crate::log::{ERASED_STREAM, Erasure, LogError};
use crate::platform::logging;

/// The state of an open log's erasures, besides their slots.
#[derive(Debug, Default)]
pub(super) struct ErasureState {
    /// False if the log is plain, or if a cluster has its secrets.
    has_secrets: bool,
    pub(super) ownership: Option<SecretOwnership>,
    /// True if the file has the table of [`dropped_streams`].
    pub(super) has_dropped_streams: bool,
    /// The erased streams without events, as after a restore to before their first one.
    pub(super) without_events: HashSet<Fingerprint>,
    /// The tombstones that the file lacks, as while its disk is full.
    unsaved: Option<Tombstones>,
}

impl SqliteLog {
    /// Applies the tombstones of a log that was just opened, and destroys the secrets that are left.
    pub(super) fn resume_erasures(&mut self, keys: &LogKeys) -> Result<(), LogError> {
        self.erasing.has_secrets = true;
        self.erasing.has_dropped_streams =
            self.with_connection(|_, file| dropped_streams::exist(file))?;
        let recorded = self.with_connection(|_, file| Tombstones::read(file))?;
        if recorded.is_none() {
            let derived =
                self.with_connection(|log, file| Tombstones::derive(file, &log.shared, keys));
            self.erasing.unsaved = Some(derived?);
        }
        let tombstones = recorded.or_else(|| self.erasing.unsaved.clone()).unwrap_or_default();
        let mut slots = Vec::new();
        for (stream, slot) in tombstones.0 {
            // An import may have brought its events, and stopped before their tombstone.
            let slot = if slot.is_some() { slot } else { self.last_of(stream)?.1.slot };
            match slot {
                Some(slot) => slots.push((slot, stream)),
                None => drop(self.erasing.without_events.insert(stream)),
            }
        }
        // The secrets are read in pages.
        slots.sort_unstable_by_key(|(slot, _)| *slot);
        let mut left = Vec::new();
        for &(slot, stream) in &slots {
            if !keys.subjects.is_erased(slot)?
                && self.last_of(stream)?.1.slot == Some(slot)
                && salvage::unless_damaged(self.check_secret(stream))?.is_some()
            {
                left.push(slot);
            }
        }
        keys.subjects.hide(slots.iter().map(|(slot, _)| *slot))?;
        self.notice_erasures();
        // The secrets of another log look like damage, and nothing may be concluded from them.
        if !self.is_damaged() {
            self.keep_up_erasures(Position::START);
        }
        if self.erasing.ownership.is_some() && !left.is_empty() {
            keys.subjects.lock()?.destroy(&left)?;
            let file = keys.subjects.file().display();
            logging::warn!(subjects = left.len(), "{file} had erased secrets: they are destroyed");
        }
        Ok(())
    }

    /// Follows a write after `before`: saves the tombstones that wait, and claims the first secrets.
    pub(super) fn keep_up_erasures(&mut self, before: Position) {
        if self.erasing.unsaved.is_some()
            && let Err(error) = self.save_tombstones(&Tombstones::default())
        {
            logging::warn!("erasures are not recorded in the log yet: {error}");
        }
        let is_first = before == Position::START && before < self.end.position;
        if self.erasing.has_secrets
            && is_first
            && let Err(error) = self.claim_secrets()
        {
            logging::warn!("{error}");
        }
    }

    /// Erases all of the streams or none.
    pub(super) fn erase_streams(
        &mut self,
        streams: &[String],
    ) -> Result<Vec<Option<Erasure>>, LogError> {
        let keys = self.keys().ok_or(LogError::NotEncrypted)?;
        let mut tombstones = Tombstones::default();
        let mut erasures = Vec::with_capacity(streams.len());
        for stream in streams {
            let StreamEnd { version: events, slot } = self.end_of(stream)?;
            if slot.is_some() {
                let name = keys.hide(event::stream_of(stream));
                self.check_secret(name)?;
                tombstones.0.insert(name, slot);
            } else {
                // A damaged event may be of this stream.
                self.check_whole()?;
            }
            erasures.push(
                slot.map(|slot| Erasure { events, stream: format!("{ERASED_STREAM}{slot}") }),
            );
        }
        let slots = tombstones.slots();
        if slots.is_empty() {
            return Ok(erasures);
        }
        self.claim_secrets()?;
        // First, so that nothing is recorded if the secrets cannot be written.
        let secrets = keys.subjects.lock()?;
        match self.save_tombstones(&tombstones) {
            // Overwriting one secret needs neither space nor a transaction.
            Err(LogError::Full) if slots.len() == 1 => {
                self.erasing.unsaved.get_or_insert_default().extend(tombstones);
            }
            saved => saved?,
        }
        secrets.destroy(&slots)?;
        self.notice_erasures();
        Ok(erasures)
    }

    /// Erases the streams that an import found erased. A copy only hides them.
    #[doc(hidden)]
    pub fn import_tombstones(&mut self, tombstones: &Tombstones) -> Result<(), LogError> {
        let Some(keys) = self.keys().filter(|_| !tombstones.0.is_empty()) else { return Ok(()) };
        self.save_tombstones(tombstones)?;
        match self.claim_secrets() {
            Ok(()) => keys.subjects.lock()?.destroy(&tombstones.slots()),
            Err(LogError::NotOwner { .. }) => keys.subjects.hide(tombstones.slots()),
            Err(error) => Err(error),
        }
    }

    fn save_tombstones(&mut self, tombstones: &Tombstones) -> Result<(), LogError> {
        self.with_connection(|log, file| {
            let transaction = file.transaction()?;
            for tombstones in log.erasing.unsaved.iter().chain([tombstones]) {
                tombstones.insert(&transaction)?;
            }
            Ok(transaction.commit()?)
        })?;
        self.erasing.unsaved = None;
        Ok(())
    }

    fn claim_secrets(&mut self) -> Result<(), LogError> {
        if let Some(keys) = self.keys().filter(|_| self.erasing.ownership.is_none()) {
            let own = FileLocations::new(&self.file, &keys);
            let ownership = self.with_connection(|_, file| SecretOwnership::claim(file, &own))?;
            self.erasing.ownership = Some(ownership);
        }
        Ok(())
    }

    pub(super) fn last_of(
        &mut self,
        stream: Fingerprint,
    ) -> Result<(Position, StreamEnd), LogError> {
        self.look_up(|log, file| {
            Ok(log.last(file, IndexColumn::Stream, stream)?.unwrap_or_default())
        })
    }

    /// Returns an error unless the secret in a stream's slot is its own, and not that of another log.
    fn check_secret(&mut self, stream: Fingerprint) -> Result<(), LogError> {
        let last = self.last_of(stream)?.0;
        self.look_up(|log, file| log.shared.read(file, last.previous(), 1).map(drop))
    }
}
