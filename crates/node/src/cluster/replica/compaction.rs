//! The two stores of a cluster's compaction: the new one inherits the secrets, and the old one gets a fence.
//!
//! An archive can be read only with the secrets that its events were encrypted with. Since the new store has these in
//! the same slots, every other copy of them can be deleted, and an erasure then reaches the archive.

use super::Replica;
use crate::cluster::entry::EntryChange;
use crate::log::{DroppedStream, ERASED_SECRET, LogError, SourceLog};

/// The number of dropped streams in one entry. It is smaller than a block of secrets, so every store takes it.
const ENTRY_STREAMS: usize = 2_048;

impl Replica {
    /// Gives the store the secrets of a compacted log, before its events. Secrets that the store has already stay.
    pub fn inherit_secrets(
        &mut self,
        source: &SourceLog,
        dropped: &[DroppedStream],
    ) -> Result<(), LogError> {
        let Some((own, keys)) = self.copy.keys().zip(source.keys.as_ref()) else { return Ok(()) };
        // No erasure would find any other secret, such as one of a tenant that has moved.
        let mut slots = source.slots_of_events()?;
        slots.extend(dropped.iter().map(|stream| stream.slot));
        slots.retain(|slot| *slot < keys.subjects.count());
        let Some(&last) = slots.last() else { return Ok(()) };
        self.store.add_blocks(&own, last, |slot| {
            let secret = || Ok(keys.subjects.get(slot)?.unwrap_or(*ERASED_SECRET));
            slots.contains(&slot).then(secret).transpose()
        })?;
        for slot in slots {
            if own.subjects.get(slot)? == keys.subjects.get(slot)? {
                self.inherited_slots.insert(slot);
            }
        }
        self.load_secrets()
    }

    /// Appends the dropped streams and the erasures that belong to the inherited secrets, after the events. Returns the
    /// number of streams that are left out, since the store has other secrets in their slots.
    pub fn import_dropped_streams(
        &mut self,
        mut streams: Vec<DroppedStream>,
    ) -> Result<usize, LogError> {
        let count = streams.len();
        streams.retain(|stream| self.inherited_slots.contains(&stream.slot));
        for chunk in streams.chunks(ENTRY_STREAMS) {
            self.import(|_| Ok((Some(EntryChange::DroppedStreams(chunk.into())), ())))?;
        }
        for slot in self.store.unknown_erasures(self.mark.slots) {
            self.import_erasure(slot)?;
        }
        Ok(count - streams.len())
    }

    /// Returns the number of entries that the copy has before any fence. Every change of the shared log adds one.
    pub fn entries(&self) -> u64 {
        self.fence.map_or(self.mark.number, |fence| fence - 1)
    }

    /// Ends the shared log after the entries of the copy. Returns false if another entry came first.
    pub fn fence(&mut self) -> Result<bool, LogError> {
        Ok(self.fence.is_some() || self.send(&self.entry(EntryChange::Fence)?)?)
    }

    /// Deletes all of a fenced log but its fence, also from the copy. Returns false if the log is in use.
    pub fn retire(&mut self) -> Result<bool, LogError> {
        // An empty store may be that of an interrupted call, and needs its fence again.
        if self.fence.is_none() && 0 < self.mark.number {
            return Ok(false);
        }
        self.store.call(async |store| store.clear().await)?;
        self.start_over()?;
        self.fence()
    }

    pub(super) fn check_unfenced(&self) -> Result<(), LogError> {
        if self.fence.is_none() {
            return Ok(());
        }
        Err(LogError::Unsuitable(
            "a compaction has replaced it, so writes to it would be lost. Name the new log with --log, and an empty \
             folder with --data. To go back instead, `everview import` an old data folder into an empty store"
                .into(),
        ))
    }
}
