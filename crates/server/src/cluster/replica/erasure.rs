//! Keeps erasures that the store has lost, as when an asynchronous replica was promoted.
//!
//! A node never takes back the secret of a stream that it has seen erased, and appends the erasure
//! again for the nodes that have not.

use super::Replica;
use crate::cluster::entry::Change;
use crate::log::{ERASED_STREAM, EventLog as _, GroupRows, LogError};
use crate::logging;
use crate::writer::LogChange;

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
        self.publish_erasures();
        self.keep_secrets(0..usize::MAX)
    }

    /// Applies the entry of an erasure.
    pub(super) fn erase(&mut self, slot: u32) -> Result<(), LogError> {
        self.store.forget_secret(slot)?;
        self.publish_erasures();
        self.copy.note_erasure(slot)?;
        self.keep_erasure(slot)?;
        self.store.destroy_secret(slot)
    }

    /// Gets the secrets for the next group, except those of streams that were erased before.
    pub(super) fn prepare_secrets(&mut self, rows: &GroupRows, count: u32) -> Result<(), LogError> {
        let (are_loaded, erased) =
            (self.store.need_secrets(count)?, self.erased_streams.slots_in(rows));
        erased.iter().try_for_each(|slot| self.store.forget_secret(*slot))?;
        if are_loaded || !erased.is_empty() {
            self.publish_erasures();
        }
        self.keep_secrets(self.kept_secrets..usize::MAX)?;
        erased.into_iter().try_for_each(|slot| self.keep_erasure(slot))
    }

    /// Appends the erasures whose secrets the store has again.
    pub(crate) fn erase_again(&mut self) -> Result<(), LogError> {
        while !self.store.undestroyed.is_empty()
            && self.take_turn()?
            && let Some(&slot) = self.store.undestroyed.first()
        {
            if self.send(&self.entry(Change::Erasure(slot))?)? {
                let stream = format!("{ERASED_STREAM}{slot}");
                logging::warn!("the shared log had lost an erasure: {stream} is erased again");
                self.cluster.members().erased_again.push(stream);
            }
        }
        Ok(())
    }

    fn publish_erasures(&mut self) {
        if self.copy.notice_erasures() {
            (self.publish)(LogChange::Rewritten(self.copy.history().clone(), self.copy.head()));
        }
    }
}
