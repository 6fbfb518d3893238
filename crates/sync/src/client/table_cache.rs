//! A second visit that is live before it has folded its stored events.
//!
//! Beside its blocks of events, a driver stores the rows that the table views had at the end of one block. The next
//! client gives these rows to its engine, folds only the later blocks, and follows the node. A second engine then
//! folds all events, in steps that the driver asks for, and replaces the first.
//!
//! ```text
//! stored:   [block][block][block][block]│[block][bl]
//! shown:                    cached rows │──────────── new events ──►┐
//! second:   ────────────────────────────┴───────────────────────────┴─► shown
//! ```
//!
//! # Invariants
//!
//! - **The tables are only a cache.** If they do not fit, all events are folded at the start. If they do, the fold of the
//!   events still replaces them.
//! - **Until then, the shown engine only appends.** The client loads the rest of the past before it removes or moves
//!   events. The driver does so before it predicts a command, replaces the views or reads the past. So no result
//!   depends on how far the second engine has got.

use alloc::boxed::Box;
use alloc::format;
use alloc::vec::Vec;
use core::panic::AssertUnwindSafe;

use everview_core::json::Json;
use everview_core::{Engine, Position};

use super::Client;
use crate::wire::{PastSummary, SliceSum};

/// A stored result of [`Client::kept_tables`].
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct CachedTables<'a> {
    /// The line `LAST SUM` with the summary of their events, followed by a table dump.
    pub bytes: &'a [u8],
    /// The number of stored blocks that have these events.
    pub blocks: usize,
}

impl Client {
    /// Returns the rows of the table views after the first events, which must be all but 1 to 4,096 of them. The
    /// engine must show no predictions. Returns none if it has projectors or is in the past, for two regions,
    /// and for a log that begins with a state, whose rows each catch-up reads.
    #[doc(hidden)]
    pub fn kept_tables(&self, engine: &mut Engine, count: u64) -> Option<Vec<u8>> {
        let mirror = self.mirror.as_ref().filter(|_| self.backend.tail.origin.is_empty())?;
        let PastSummary { last, sum } = mirror.link().summarise_first(count)?;
        let dump = mirror.dump_tables(engine, Position::new(count))?;
        Some([format!("{} {sum}\n", last.get()).as_bytes(), &dump].concat())
    }

    /// Returns true while the engine lacks the events of the cached tables that it has started from.
    #[doc(hidden)]
    pub const fn lacks_past(&self) -> bool {
        self.keeping.past.is_some()
    }

    /// Folds up to so many blocks of these events. After the last one, the engine has all events. If the blocks turn
    /// out to be damaged, the client loads the node's log anew.
    #[doc(hidden)]
    pub fn load_past(&mut self, engine: &mut Engine, max_blocks: usize) {
        let Some(mirror) = &mut self.mirror else { return };
        let Some(mut whole) = self.keeping.past.take() else { return };
        for _ in 0..max_blocks {
            if engine.head() <= whole.head() {
                break;
            }
            if mirror.extend_past(&mut whole, engine.log()).is_none() {
                return self.start_again();
            }
            whole.fold_ahead();
        }
        let head = whole.head();
        whole.seek(head);
        if head < engine.head() {
            self.keeping.past = Some(whole);
        } else {
            whole.set_later_events(engine.later_events().into());
            engine.go_on_as(*whole.0);
        }
    }

    /// Gives an engine the rows of cached tables, and takes the blocks that they cover. Returns none, and changes
    /// nothing, if the tables do not fit.
    pub(super) fn start_from_tables(
        &mut self,
        engine: &mut Engine,
        head: Json<'_>,
        blocks: &mut dyn Iterator<Item = Vec<u8>>,
        tables: CachedTables<'_>,
    ) -> Option<()> {
        let (header, dump) = tables.bytes.split_at(memchr::memchr(b'\n', tables.bytes)?);
        let (last, sum) = str::from_utf8(header).ok()?.split_once(' ')?;
        let summary =
            PastSummary { last: Position::new(last.parse().ok()?), sum: SliceSum::parse(sum)? };
        engine.set_partial(self.is_partial());
        let shown = engine.with_tables(&dump[1..])?;
        let whole = Box::new(engine.blank().ok()?);
        let link = self.mirror.as_mut()?.link_mut();
        link.skip_past(head, blocks.take(tables.blocks).collect(), shown.head().get(), summary)?;
        self.keeping.past = Some(AssertUnwindSafe(whole));
        engine.go_on_as(shown);
        Some(())
    }
}
