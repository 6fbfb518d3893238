//! Copies an event index in steps, with other names for some streams.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::Position;

use super::{BLOCK, EventIndex, EventIndexBlock, LABEL, TimeSpan, end_of};

/// The maximum number of files that a step links.
const STEP_BLOCKS: usize = 64;

/// An index as it was when the copy began, and how far it is copied.
pub(in crate::views) struct IndexCopy {
    spans: Vec<Option<TimeSpan>>,
    open: EventIndexBlock,
    /// The new name of each stream that gets one.
    names: BTreeMap<String, String>,
    /// The last position of each block that has one of these streams.
    changed: BTreeSet<Position>,
    next: usize,
}

impl IndexCopy {
    pub(in crate::views) fn new(index: &EventIndex, names: BTreeMap<String, String>) -> Self {
        let open = index.open.clone().renamed(&names);
        Self { spans: index.spans.clone(), open, names, changed: BTreeSet::new(), next: 0 }
    }

    /// Notes an event of one of the streams. All have to be noted before the first step.
    pub(in crate::views) fn note_event(&mut self, position: Position) {
        self.changed.insert(Position::new(position.get().next_multiple_of(BLOCK)));
    }

    /// Copies some blocks, and returns true after the last one.
    pub(in crate::views) fn step(&mut self, from: &EventIndex, to: &mut EventIndex) -> bool {
        if self.next == self.spans.len() {
            to.spans.clone_from(&self.spans);
            to.open = std::mem::take(&mut self.open);
            return true;
        }
        for end in (self.next..self.spans.len()).take(STEP_BLOCKS).map(end_of) {
            self.next += 1;
            if !self.changed.contains(&end) {
                to.folder.link(&from.folder, LABEL, end);
            } else if let Some(block) = from.read_block(end) {
                to.write(end, block.renamed(&self.names).frames());
                break;
            }
        }
        false
    }
}

impl EventIndexBlock {
    fn renamed(mut self, names: &BTreeMap<String, String>) -> Self {
        for (old, new) in names {
            if let Some(place) = self.places.remove(old) {
                self.streams[place].0.clone_from(new);
                self.places.insert(new.clone(), place);
            }
        }
        self
    }
}
