//! The secrets of subjects in a cluster: in blocks beside the shared log, encrypted with the key
//! file. They are not part of the log, so an erasure can overwrite one. Nodes have them in memory.

use std::collections::BTreeSet;

use super::StoreConnection;
use crate::log::{ERASED_SECRET, LogError, LogKeys, SLOT_BYTES};

/// The number of secrets in a block.
const BLOCK: u32 = 2_048;

type ClusterSecrets = Vec<[u8; SLOT_BYTES]>;

impl StoreConnection {
    /// Reads the secrets from a slot on, instead of those in memory. Erased ones stay erased.
    pub(super) fn load_secrets(&mut self, from: u32) -> Result<(), LogError> {
        let Some(keys) = self.codec.0.clone() else { return Ok(()) };
        let first = from.min(known(&keys)) / BLOCK;
        let mut block = first;
        let mut found = Vec::new();
        while let Some((_, secrets)) = self.block(block)? {
            found.extend(secrets);
            block += 1;
        }
        let start = first * BLOCK;
        self.undestroyed.retain(|slot| *slot < start);
        for slot in self.erased.range(start..) {
            if found.get_mut((slot - start) as usize).is_some_and(erase) {
                self.undestroyed.insert(*slot);
            }
        }
        keys.subjects.change(|slots| drop(slots.splice(start as usize.., found)));
        Ok(())
    }

    /// Reads more secrets if there are fewer than `count` in memory. Returns true if it did.
    pub(super) fn need_secrets(&mut self, count: u32) -> Result<bool, LogError> {
        let Some(keys) = self.codec.0.clone().filter(|keys| known(keys) < count) else {
            return Ok(false);
        };
        self.load_secrets(count)?;
        if known(&keys) < count { Err(missing(count)) } else { Ok(true) }
    }

    /// Returns the slot for a new subject, which is `next` or a later one, and moves `next` on.
    pub(super) fn allocate_slot(
        &mut self,
        keys: &LogKeys,
        next: &mut u32,
    ) -> Result<u32, LogError> {
        loop {
            let slot = *next;
            self.provide_secret(keys, slot)?;
            *next += 1;
            // After a restore of the log, a later subject may have been erased in it.
            if keys.subjects.get(slot)?.is_some() {
                return Ok(slot);
            }
        }
    }

    /// Adds blocks of new secrets, until there is one in this slot.
    pub(super) fn provide_secret(&mut self, keys: &LogKeys, slot: u32) -> Result<(), LogError> {
        self.add_blocks(keys, slot, |_| Ok(None))
    }

    /// Adds blocks up to a slot. A slot for which `inherited` has no secret gets a new one.
    pub(super) fn add_blocks(
        &mut self,
        keys: &LogKeys,
        last: u32,
        inherited: impl Fn(u32) -> Result<Option<[u8; SLOT_BYTES]>, LogError>,
    ) -> Result<(), LogError> {
        while known(keys) <= last {
            let mut secrets = vec![[0; SLOT_BYTES]; BLOCK as usize];
            getrandom::fill(secrets.as_flattened_mut())
                .map_err(|error| LogError::Other(error.into()))?;
            for (slot, secret) in (known(keys)..).zip(&mut secrets) {
                *secret = inherited(slot)?.unwrap_or(*secret);
            }
            // If another node was faster, its secrets count.
            self.set_block(known(keys) / BLOCK, 0, &secrets)?;
            self.need_secrets(known(keys) + 1)?;
        }
        Ok(())
    }

    /// Erases a secret in memory, and keeps it from being read again.
    pub(super) fn forget_secret(&mut self, slot: u32) -> Result<(), LogError> {
        let keys = self.codec.0.clone().ok_or(LogError::NotEncrypted)?;
        if keys.subjects.get(slot)?.is_some() {
            keys.subjects.change(|slots| erase(&mut slots[slot as usize]));
            self.undestroyed.insert(slot);
        }
        self.erased.insert(slot);
        Ok(())
    }

    /// Destroys forgotten secrets in the store: those of `slots` that are in the block of the first.
    /// Every node does so, in case the first one dies.
    pub(super) fn destroy_secrets(&mut self, slots: &BTreeSet<u32>) -> Result<(), LogError> {
        let Some(&first) = slots.intersection(&self.undestroyed).next() else { return Ok(()) };
        let block = first / BLOCK;
        let slots: Vec<u32> = slots
            .intersection(&self.undestroyed)
            .copied()
            .take_while(|slot| slot / BLOCK == block)
            .collect();
        loop {
            let (revision, mut secrets) = self.block(block)?.ok_or_else(|| missing(first))?;
            let erased =
                slots.iter().filter(|slot| erase(&mut secrets[(*slot % BLOCK) as usize])).count();
            if erased == 0 {
                self.undestroyed.retain(|slot| !slots.contains(slot));
                return Ok(());
            }
            self.set_block(block, revision, &secrets)?;
        }
    }

    /// Returns the slots before `end` that only the store says are erased.
    pub(super) fn unknown_erasures(&self, end: u32) -> Vec<u32> {
        let Some(keys) = &self.codec.0 else { return Vec::new() };
        keys.subjects.change(|slots| {
            let erased = (0..end).zip(slots).filter(|(_, secret)| **secret == *ERASED_SECRET);
            erased.map(|(slot, _)| slot).filter(|slot| !self.erased.contains(slot)).collect()
        })
    }

    fn block(&mut self, block: u32) -> Result<Option<(u64, ClusterSecrets)>, LogError> {
        let found = self.call(async |store| store.secrets(block).await)?;
        let Some((revision, bytes)) = found else { return Ok(None) };
        Ok(Some((revision, self.codec.open(place(block), &bytes)?.as_chunks().0.to_vec())))
    }

    fn set_block(
        &mut self,
        block: u32,
        revision: u64,
        secrets: &ClusterSecrets,
    ) -> Result<(), LogError> {
        let bytes = self.codec.wrap(place(block), secrets.as_flattened())?;
        self.call(async |store| store.set_secrets(block, revision, bytes.into()).await)
    }
}

/// Overwrites a secret. Returns false if it was erased already.
fn erase(secret: &mut [u8; SLOT_BYTES]) -> bool {
    std::mem::replace(secret, *ERASED_SECRET) != *ERASED_SECRET
}

/// Returns a place that no entry has.
fn place(block: u32) -> u64 {
    u64::MAX - u64::from(block)
}

fn known(keys: &LogKeys) -> u32 {
    keys.subjects.change(|slots| slots.len()).try_into().unwrap_or(u32::MAX)
}

fn missing(count: u32) -> LogError {
    LogError::Unavailable(format!(
        "expected the secrets of {count} subjects, found fewer: after a restore, put back the latest ones"
    ))
}
