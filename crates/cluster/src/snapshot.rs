//! Snapshots of views, for clients that lack earlier events.

use alloc::sync::Arc;
use core::fmt;

use everview_core::{Digest, Engine, Epoch, Position, RestoreError};

use crate::{Cursor, History};

/// The views of an engine at a position of a log. Cheap to clone.
///
/// ```
/// use everview_cluster::{History, Snapshot};
/// use everview_cluster::sim::bank;
///
/// let mut engine = bank::engine();
/// let snapshot = Snapshot::of(&mut engine, &History::default());
///
/// let mut other = bank::engine();
/// snapshot.restore(&mut other)?;
/// assert_eq!(other.digest(), snapshot.digest);
/// # Ok::<(), everview_core::RestoreError>(())
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct Snapshot {
    /// The position of the views in the log. The next event comes after it.
    pub at: Cursor,
    /// The digest of all views.
    pub digest: Digest,
    /// The views, in the format of [`Engine::snapshot_of_views`].
    pub bytes: Arc<[u8]>,
}

impl Snapshot {
    /// Takes a snapshot at the head of an engine. `history` is that of its log, or of a longer one.
    pub fn of(engine: &mut Engine, history: &History) -> Self {
        let playhead = engine.position();
        let head = engine.head();
        engine.seek(head);
        let digest = engine.digest();
        let bytes = engine.snapshot_of_views().into();
        engine.seek(playhead);
        let event_id = engine.log().get(head).map(|event| event.id.into());
        let at = Cursor { history: history.until(head), position: head, event_id, base: head };
        Self { at, digest, bytes }
    }

    /// Restores the views into an engine with the same definitions, which then continues from here.
    ///
    /// # Errors
    ///
    /// Returns an error if the bytes are damaged, or are of other views or another position than
    /// stated. The engine is then unchanged.
    pub fn restore(&self, engine: &mut Engine) -> Result<(), RestoreError> {
        engine.resume_at(&self.bytes, self.at.position, self.digest)
    }
}

/// Leaves out the views.
impl fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { at, digest, bytes } = self;
        let size = bytes.len();
        f.debug_struct("Snapshot")
            .field("at", at)
            .field("digest", digest)
            .field("size", &size)
            .finish()
    }
}

/// The reason why a follower refused a snapshot.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotRefused {
    /// The follower needs every event, and has said so.
    #[error("expected events, found a snapshot at {found}")]
    Unasked {
        /// The position of the snapshot.
        found: Position,
    },
    /// The snapshot comes from a deposed leader.
    #[error("expected a snapshot from a leader of {expected} or later, found one of {found}")]
    LowerEpoch {
        /// The highest epoch that the follower knows.
        expected: Epoch,
        /// The leader's epoch.
        found: Epoch,
    },
    /// The snapshot is not of the leader's log.
    #[error(
        "expected a snapshot of the leader's log, found one at {found} that parts from it after {shared}"
    )]
    OtherLog {
        /// The position of the snapshot.
        found: Position,
        /// The last position up to which the two logs are the same.
        shared: Position,
    },
    /// The follower already has everything in the snapshot.
    #[error("expected a snapshot with events after {expected}, found one at {found}")]
    Older {
        /// The last position that the follower shares with the leader and can continue from.
        expected: Position,
        /// The position of the snapshot.
        found: Position,
    },
    /// The views could not be restored.
    #[error("{0}")]
    Unusable(#[from] RestoreError),
}
