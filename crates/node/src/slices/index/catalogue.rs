//! The streams that all users read, kept once for all followers.
//!
//! Their changes go into one journal, which each follower reads when it takes its change. So the thread
//! of the views does not work for each pair of event and follower. A returning follower costs only the
//! streams that have changed.

use std::collections::{BTreeSet, VecDeque};
use std::mem::{replace, take};
use std::sync::Arc;

use everview_core::Position;
use everview_sync::wire::SliceSum;

use super::{IndexedStream, PendingChanges, SliceFollower};

/// The length of the journal. A follower that is further behind has to connect again.
pub(super) const MAX_CHANGES: usize = 1 << 16;

#[derive(Debug, Default)]
pub(super) struct PublicStreams {
    /// The numbers of its streams, by the positions of their last events.
    streams: BTreeSet<(Position, usize)>,
    pub(super) sum: SliceSum,
    journal: VecDeque<CatalogueChange>,
    /// The number of changes so far, with those that the journal has dropped.
    pub(super) changes: u64,
    /// The number at the last waking of the followers.
    announced: u64,
    /// True if a stream has left since then.
    has_lost: bool,
}

#[derive(Debug)]
struct CatalogueChange {
    stream: Arc<str>,
    /// The number of its events that all users had before.
    had: u64,
    hidden: u64,
    /// The position of a new event; none if the stream has entered or left.
    event: Option<Position>,
}

impl PublicStreams {
    /// Changes a stream, which may be in the catalogue before or afterwards.
    pub(super) fn edit(
        &mut self,
        number: usize,
        stream: &mut IndexedStream,
        edit: impl FnOnce(&mut IndexedStream),
    ) {
        let shared = |it: &IndexedStream| if it.is_for_everyone() { it.version } else { 0 };
        let IndexedStream { version, hidden, .. } = *stream;
        let had = shared(stream);
        if had > 0 {
            self.streams.remove(&(stream.last, number));
            self.sum.remove(&stream.name, had);
        }
        edit(stream);
        let has = shared(stream);
        if has > 0 {
            self.streams.insert((stream.last, number));
            self.sum.add(&stream.name, has);
        }
        if has == had {
            return;
        }
        if self.journal.len() == MAX_CHANGES {
            self.journal.pop_front();
        }
        let event = (version < stream.version).then_some(stream.last);
        self.journal.push_back(CatalogueChange {
            stream: Arc::clone(&stream.name),
            had,
            hidden,
            event,
        });
        self.has_lost |= has < had;
        self.changes += 1;
        stream.journaled = self.changes;
    }

    /// Returns the streams that may have events after a position.
    pub(super) fn after(&self, position: Position) -> impl Iterator<Item = usize> {
        self.streams.range((position, usize::MAX)..).map(|(_, number)| *number)
    }

    /// Wakes the users among some followers, if the journal has grown.
    pub(super) fn announce<'a>(&mut self, followers: impl Iterator<Item = &'a SliceFollower>) {
        if replace(&mut self.announced, self.changes) == self.changes {
            return;
        }
        let has_lost = take(&mut self.has_lost);
        for follower in followers.filter(|it| it.is_user()) {
            if has_lost {
                follower.lose();
            }
            follower.signal.news.notify_one();
        }
    }

    /// Lets a user note the changes that they have not read. Returns false if some are dropped.
    pub(super) fn catch_up(&self, follower: &mut SliceFollower) -> bool {
        let unread = usize::try_from(self.changes - follower.journaled).unwrap_or(usize::MAX);
        let Some(first) = self.journal.len().checked_sub(unread) else { return false };
        for (journaled, change) in (follower.journaled..).zip(self.journal.range(first..)) {
            let new = PendingChanges {
                had: change.had,
                hidden: change.hidden,
                journaled,
                positions: Vec::new(),
            };
            let noted = follower.noted.entry(Arc::clone(&change.stream)).or_insert(new);
            // Only the earliest note says what the follower has.
            if journaled < noted.journaled {
                noted.had = change.had;
                noted.hidden = change.hidden;
                noted.journaled = journaled;
            }
            if let Some(position) = change.event {
                noted.add(position);
            }
        }
        follower.journaled = self.changes;
        true
    }
}
