//! Bookmarks, which stay with their events when a newer file has those at other positions.

use everview_core::{Digest, Log, Position, Timestamp};
use everview_protocol::session::Bookmark;
use serde::{Deserialize, Serialize};

use super::merge::undisputed;
use crate::model::format::position;

/// A bookmark of a workspace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::worker) struct StoredBookmark {
    pub(in crate::worker) position: u64,
    name: String,
    /// Its event, if that is known.
    event: Option<EventFingerprint>,
}

/// The content of an event. Its id is no part of it, since that may be its place in the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct EventFingerprint {
    time_ms: Option<i64>,
    event_type: String,
    stream: String,
    /// The digest of its data.
    digest: String,
}

impl EventFingerprint {
    fn at(log: &Log, position: u64) -> Option<Self> {
        let event = log.get(Position::new(position))?.to_new();
        Some(Self {
            time_ms: event.time.map(Timestamp::millis),
            event_type: event.event_type,
            stream: event.subject,
            digest: Digest::of(event.data.as_bytes()).to_string(),
        })
    }

    /// Returns the position of such an event, which is `likely` if that has one. Its data may differ,
    /// as after a column was renamed, if no other event has its time, type and stream.
    fn find(&self, log: &Log, likely: u64) -> Option<u64> {
        // Times are compared first, since they are read far faster than data.
        let has_time =
            |at: &u64| log.time(Position::new(*at)).map(Timestamp::millis) == self.time_ms;
        if Self::at(log, likely).as_ref() == Some(self) {
            return Some(likely);
        }
        let mut similar = Vec::new();
        for at in (1..=log.head().get()).filter(has_time) {
            let Some(other) = Self::at(log, at) else { continue };
            if other == *self {
                return Some(at);
            }
            if other.event_type == self.event_type && other.stream == self.stream {
                similar.push(at);
            }
        }
        similar.first().copied().filter(|_| similar.len() == 1)
    }
}

impl StoredBookmark {
    /// Creates the bookmark. With the log of a file, it remembers its event.
    pub(in crate::worker) fn new(Bookmark { position, name }: Bookmark, log: Option<&Log>) -> Self {
        Self { position, name, event: log.and_then(|log| EventFingerprint::at(log, position)) }
    }

    pub(in crate::worker) fn shown(&self) -> Bookmark {
        Bookmark { position: self.position, name: self.name.clone() }
    }
}

/// Moves bookmarks to the positions that their events have in a log. The others stay, with a notice.
pub(in crate::worker) fn follow_events(
    bookmarks: &mut Vec<StoredBookmark>,
    log: &Log,
    notices: &mut Vec<String>,
) {
    let mut moved = Vec::new();
    for mut bookmark in std::mem::take(bookmarks) {
        match bookmark.event.as_ref().map(|event| event.find(log, bookmark.position)) {
            Some(Some(found)) => bookmark.position = found,
            Some(None) => {
                let at = position(bookmark.position);
                notices.push(format!(
                    "The bookmark at {at} was set on an event that this file lacks."
                ));
                bookmark.event = None;
            }
            None => {}
        }
        insert(&mut moved, bookmark);
    }
    *bookmarks = moved;
}

/// Inserts a bookmark in its order. If the position has one, that gets both names.
fn insert(bookmarks: &mut Vec<StoredBookmark>, new: StoredBookmark) {
    match bookmarks.binary_search_by_key(&new.position, |known| known.position) {
        Err(index) => bookmarks.insert(index, new),
        Ok(index) => {
            let known = &mut bookmarks[index];
            if known.name.is_empty() {
                known.name = new.name;
            } else if !new.name.is_empty() && new.name != known.name {
                known.name = format!("{} / {}", known.name, new.name);
            }
        }
    }
}

/// Merges two changes of `base`, position by position.
pub(super) fn merge(
    base: &[StoredBookmark],
    stored: &[StoredBookmark],
    own: &[StoredBookmark],
    notices: &mut Vec<String>,
) -> Vec<StoredBookmark> {
    let mut positions: Vec<u64> = stored.iter().chain(own).map(|it| it.position).collect();
    positions.sort_unstable();
    positions.dedup();
    let mut merged = Vec::new();
    for at in positions {
        let [was, theirs, ours] =
            [base, stored, own].map(|all| all.iter().find(|it| it.position == at));
        if let Some(chosen) = undisputed(&was, &theirs, &ours) {
            merged.extend(chosen.cloned());
            continue;
        }
        notices.push(format!(
            "The bookmark at {} was also changed elsewhere. Each name stays.",
            position(at)
        ));
        theirs.into_iter().chain(ours).for_each(|bookmark| insert(&mut merged, bookmark.clone()));
    }
    merged
}
