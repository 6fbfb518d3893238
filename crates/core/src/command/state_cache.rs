//! The states of the long streams that a decider in Rust has lately decided for.
//!
//! A state is stored with the mark of its stream, and is used while the log gives the same mark. So an engine may
//! rewind, reorder or replace its events without a report. A node's marks never change: it reports lost events instead.

use alloc::boxed::Box;
use alloc::string::String;
use core::any::Any;
use core::mem;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::Context;
use crate::Position;

/// The maximum number of states of one generation of the cache, which has two.
const MAX_GENERATION_STATES: usize = 5_000;

/// The state of a stream at a version.
#[derive(Debug)]
pub struct FoldedState {
    pub(super) state: Box<dyn Any>,
    pub(super) version: u64,
}

struct CachedState {
    folded: FoldedState,
    /// The content of the stream's mark.
    content: u64,
    /// The position of the last event that it has folded.
    position: Position,
}

#[derive(Default)]
pub(super) struct StateCache {
    /// A state is young until a generation of others has been used.
    young: HashMap<String, CachedState, FixedState>,
    old: HashMap<String, CachedState, FixedState>,
    /// No state has folded a later event.
    latest: Position,
}

impl StateCache {
    /// Takes the state of a context's stream out, if it still holds.
    pub(super) fn take(&mut self, context: &Context<'_>) -> Option<FoldedState> {
        let stream = context.stream;
        let cached = self.young.remove(stream).or_else(|| self.old.remove(stream))?;
        (context.mark(cached.folded.version)?.content == cached.content).then_some(cached.folded)
    }

    pub(super) fn insert(&mut self, context: &Context<'_>, folded: FoldedState) {
        let Some(mark) = context.mark(folded.version) else { return };
        if MAX_GENERATION_STATES <= self.young.len() {
            self.old = mem::take(&mut self.young);
        }
        self.latest = self.latest.max(mark.position);
        let cached = CachedState { folded, content: mark.content, position: mark.position };
        self.young.insert(context.stream.into(), cached);
    }

    pub(super) fn forget_after(&mut self, position: Position) {
        if position < self.latest {
            self.young.retain(|_, cached| cached.position <= position);
            self.old.retain(|_, cached| cached.position <= position);
            self.latest = position;
        }
    }
}
