//! A table dump in one buffer, which a follower stores beside its events so that its next start need not fold them.
//!
//! It begins with a digest of everything but the events that decides the rows. The chunks follow, each after its
//! length. Unlike a node's dump, it has no examples of events, since the follower has the events themselves. But it has
//! the versions of all streams, since views may read them, and the events that a follower gets do not carry theirs.

use alloc::vec::Vec;
use core::hash::{Hash as _, Hasher};

use twox_hash::XxHash64;

use super::{BlobWriter, DumpChunk, TableDumpReader, TableDumpWriter};
use crate::engine::Engine;
use crate::log::LogSummary;

impl Engine {
    /// Returns true if the playhead is at the head, and all table views are declared and whole. A projector or an
    /// upcaster in code has no version, so nobody could tell whether its stored rows still hold.
    #[doc(hidden)]
    pub fn can_dump_tables(&self) -> bool {
        self.can_dump()
            && !self.has_code()
            && self.log.later_events.is_empty()
            && self.views.all.iter().all(|view| view.failure.is_none())
    }

    /// Returns the rows of all table views, for [`Engine::with_tables`].
    #[doc(hidden)]
    pub fn dump_tables(&self) -> Option<Vec<u8>> {
        let mut out = BlobWriter::default();
        out.number(self.folding_digest()?);
        let log =
            LogSummary { head: self.head(), epoch: self.log.epoch(), ..LogSummary::default() };
        // The dump has only digests that are known, and the next start would have to compute the others.
        let _ = self.digest();
        // A stream whose events were removed must leave no name behind.
        let mut streams = self.log.streams().filter(|(_, version)| 0 < *version);
        let mut writer = self.begin_dump(&log, &mut streams);
        while let Some(chunk) = writer.next_piece(self) {
            out.number(chunk.len() as u64);
            out.bytes(&chunk);
        }
        Some(out.finish())
    }

    /// Returns an engine with the views of this one and the rows of a dump, whose log begins after the dump. Returns
    /// none if the dump is incomplete, or is of other table views or another version of folding.
    #[doc(hidden)]
    pub fn with_tables(&self, dump: &[u8]) -> Option<Self> {
        let mut dump = DumpChunk::new(dump);
        if dump.number().ok()? != self.folding_digest()? {
            return None;
        }
        let mut reader = TableDumpReader::new(self.blank_tables(&self.definitions).ok()?);
        while dump.end().is_err() {
            reader.take(dump.sized().ok()?).ok()?;
        }
        let mut engine = reader.finish()?;
        engine.define(&self.definitions).ok()?;
        Some(engine)
    }

    /// Another build may compute another digest for the same views, which only costs one fold.
    fn folding_digest(&self) -> Option<u64> {
        // `lower` and its like go by the tables of the compiler.
        let version = (TableDumpWriter::FOLDING_VERSION, char::UNICODE_VERSION);
        let mut hasher = ChainedHasher(0);
        (version, self.definitions.tables()).hash(&mut hasher);
        self.can_dump_tables().then_some(hasher.finish())
    }
}

/// Seeds the hash of each part with that of the parts before. The usual hashers are inlined for every field, which
/// would add 8 KB to a page's engine.
struct ChainedHasher(u64);

impl Hasher for ChainedHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    #[inline(never)]
    fn write(&mut self, bytes: &[u8]) {
        self.0 = XxHash64::oneshot(self.0, bytes);
    }
}
