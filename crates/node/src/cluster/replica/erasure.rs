//! Keeps erasures that the store has lost, as when an asynchronous replica was promoted.
//!
//! A node never takes back the secret of a stream that it has seen erased, and appends the erasure
//! again for the nodes that have not.

use super::Replica;
use crate::cluster::entry::EntryChange;
use crate::log::{LogError, erased_name};
use crate::platform::logging;

impl Replica {
    /// Reads the erasures that the copy has seen. They apply to the next secrets that are loaded.
    pub(super) fn read_erasures(&mut self) -> Result<(), LogError> {
        (self.store.erased, self.erased_streams) = self.copy.erasures()?;
        Ok(())
    }

    /// Loads all secrets. The copy has to be a beginning of the store's log.
    pub(super) fn load_secrets(&mut self) -> Result<(), LogError> {
        self.store.load_secrets(0)?;
        // A restored log may lack the entry of an erasure, and the first release noted none.
        for slot in self.store.unknown_erasures(self.mark.slots) {
            self.copy.note_erasure(slot)?;
            self.store.forget_secret(slot)?;
        }
        self.publish_erasures(&[]);
        self.keep_secrets(0..usize::MAX)
    }

    /// Applies the entry of an erasure.
    pub(super) fn erase(&mut self, slots: &[u32]) -> Result<(), LogError> {
        slots.iter().try_for_each(|slot| self.store.forget_secret(*slot))?;
        self.publish_erasures(slots);
        slots.iter().try_for_each(|slot| self.copy.note_erasure(*slot))?;
        self.keep_erasures(slots)?;
        self.cluster.members().erasures.slots_to_destroy.extend(slots);
        self.destroy_secrets().map(drop)
    }

    /// Destroys the erased secrets of one block in the store, so that writes go on between the
    /// blocks. Returns true if there are more.
    pub(crate) fn destroy_secrets(&mut self) -> Result<bool, LogError> {
        let slots_to_destroy = self.cluster.members().erasures.slots_to_destroy.clone();
        self.store.destroy_secrets(&slots_to_destroy)?;
        let slots_to_destroy = &mut self.cluster.members().erasures.slots_to_destroy;
        slots_to_destroy.retain(|slot| self.store.undestroyed.contains(slot));
        Ok(!slots_to_destroy.is_empty())
    }

    /// Gets the secrets for the next entry, except those of streams that were erased before.
    pub(super) fn prepare_secrets(&mut self, erased: &[u32], count: u32) -> Result<(), LogError> {
        let are_loaded = self.store.need_secrets(count)?;
        erased.iter().try_for_each(|slot| self.store.forget_secret(*slot))?;
        if are_loaded || !erased.is_empty() {
            self.publish_erasures(&[]);
        }
        self.keep_secrets(self.stored_secrets..usize::MAX)?;
        self.keep_erasures(erased)
    }

    /// Appends the erasures whose secrets the store has again.
    pub(crate) fn erase_again(&mut self) -> Result<(), LogError> {
        while self.lost_erasure().is_some()
            && self.wait_for_write_turn()?
            && let Some(slot) = self.lost_erasure()
        {
            if self.send(&self.entry(EntryChange::Erasure(slot))?)? {
                let stream = erased_name(slot);
                logging::warn!("the shared log had lost an erasure: {stream} is erased again");
                self.cluster.members().erased_again.push(stream);
            }
        }
        Ok(())
    }

    fn lost_erasure(&self) -> Option<u32> {
        self.store
            .undestroyed
            .difference(&self.cluster.members().erasures.slots_to_destroy)
            .next()
            .copied()
    }

    /// Notifies the node if more is erased now. `slots` are those of an entry, if that is the reason.
    fn publish_erasures(&mut self, slots: &[u32]) {
        if self.copy.notice_erasures() {
            self.publisher.rewritten(&mut self.copy, slots.iter().map(|slot| erased_name(*slot)));
        }
    }
}
