//! A client that wants no past, and so starts from a snapshot of the node's views, or of its slice.
//!
//! The events always give the same rows. So whenever a snapshot cannot be used, the client loads
//! them instead, and a notice says why.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use alloc::{format, vec};

use everview_cluster::Lineage;
use everview_core::{Digest, Engine, Position, RestoreError};

use super::pending_request::RequestPurpose;
use super::{AnswerHead, Client, ClientError, Phase};
use crate::wire::{ACCEPT_PADDED_SNAPSHOT, Link, Mirror, bits, cursor};

/// The number of reloads after which a slice is loaded by its events. Then a stream that enters or
/// leaves costs only its own.
const MAX_RELOADS: u32 = 3;

/// The characters that are shown of the reason why a node has no snapshot.
const MAX_REASON_LENGTH: usize = 200;

/// The reason why an engine cannot take a snapshot.
#[derive(Debug, thiserror::Error)]
enum UnfitSnapshot {
    #[error("the views are not the node's")]
    OtherViews,
    #[error(transparent)]
    Restore(RestoreError),
}

/// The state of a client's start from a snapshot.
#[derive(Debug, Default)]
pub(super) struct SnapshotState {
    stage: SnapshotStage,
    /// The cursor and the digest in the headers of the response.
    label: Option<((Lineage, Position), Digest)>,
    /// The reason why the client does without snapshots from now on.
    refusal: Option<String>,
}

#[derive(Debug, Default, PartialEq, Eq)]
enum SnapshotStage {
    /// The link begins with the first event.
    #[default]
    Unused,
    Wanted,
    Asked,
    Arrived(Vec<u8>),
    Restored,
}

impl SnapshotState {
    pub(super) const fn has_arrived(&self) -> bool {
        matches!(self.stage, SnapshotStage::Arrived(_))
    }

    pub(super) fn receive_head(&mut self, head: AnswerHead<'_>) {
        let digest = head.get("everview-digest").and_then(bits).map(Digest::from_u128);
        self.label = head.get("everview-cursor").and_then(cursor).zip(digest);
    }

    /// Reads a response as [`ACCEPT_PADDED_SNAPSHOT`] describes it.
    fn receive_padded(&mut self, bytes: &[u8]) {
        let mut parts = bytes.trim_ascii_start().splitn(2, |byte| *byte == b'\n');
        let line = String::from_utf8_lossy(parts.next().unwrap_or_default());
        let (place, digest) = line.split_once(' ').unwrap_or_default();
        self.label = cursor(place).zip(bits(digest).map(Digest::from_u128));
        match (self.label, parts.next()) {
            (Some(_), Some(snapshot)) => self.stage = SnapshotStage::Arrived(snapshot.into()),
            _ => self.refuse(line.chars().take(MAX_REASON_LENGTH).collect()),
        }
    }

    pub(super) fn notice(&self) -> Option<String> {
        let reason = self.refusal.as_ref()?;
        Some(format!("all events are loaded instead of a snapshot: {reason}"))
    }

    fn refuse(&mut self, reason: String) {
        self.stage = SnapshotStage::Unused;
        self.refusal = Some(reason);
    }
}

impl Client {
    /// Returns true if it was to start from a snapshot, and loads the events instead.
    pub const fn lacks_snapshot(&self) -> bool {
        self.snapshot.refusal.is_some()
    }

    /// Decides how a new link begins.
    pub(super) fn plan_start(&mut self) {
        self.abort(&|purpose| purpose == RequestPurpose::Snapshot);
        if !self.target.starts_from_snapshot || self.snapshot.refusal.is_some() {
            self.snapshot.stage = SnapshotStage::Unused;
        } else if self.keeping.is_on {
            self.snapshot.refuse("`keep` needs them".into());
        } else if self.filter.is_some() {
            self.snapshot.refuse("only a part of the log is followed".into());
        } else if self.needs_slice() && MAX_RELOADS < self.reloads {
            self.snapshot.refuse("streams often enter or leave the slice".into());
        } else {
            self.snapshot.stage = SnapshotStage::Wanted;
        }
    }

    /// Asks for a snapshot if one is needed. Returns true while the events have to wait for it.
    pub(super) fn awaits_snapshot(&mut self) -> bool {
        if let Some(link) = self.link().filter(|_| self.snapshot.stage == SnapshotStage::Restored)
            && link.follower.base() == Position::START
        {
            // The log has changed before the snapshot. The next one could fail as soon.
            if link.is_unconfirmed {
                self.snapshot.refuse("the node's log does not go on from it".into());
            }
            self.start_again();
        }
        if self.snapshot.stage == SnapshotStage::Wanted {
            self.snapshot.stage = SnapshotStage::Asked;
            let definitions = Digest::of(self.agreement.text.as_bytes());
            let of_slice = format!("/slice/snapshot?definitions={definitions}");
            let path = if self.follows_slice() { &of_slice } else { "/snapshot" };
            let node = self.subscription.node;
            let url = [&self.nodes[node], path].concat();
            let headers = vec![("accept", ACCEPT_PADDED_SNAPSHOT.into())];
            self.fetch(RequestPurpose::Snapshot, node, url, headers, None);
        }
        self.snapshot.stage == SnapshotStage::Asked || self.snapshot.has_arrived()
    }

    /// Handles the end of the request: the bytes of a snapshot, or why there is none.
    pub(super) fn receive_snapshot(&mut self, response: Result<Vec<u8>, ClientError>) {
        self.handshake.note_progress(self.now);
        match response {
            Ok(bytes) if bytes.starts_with(b"\n") => self.snapshot.receive_padded(&bytes),
            Ok(bytes) => self.snapshot.stage = SnapshotStage::Arrived(bytes),
            Err(error) => self.snapshot.refuse(error.message),
        }
    }

    /// Gives an engine without events the snapshot that has arrived. Returns true if it has rows then.
    pub(super) fn restore(&mut self, engine: &mut Engine) -> bool {
        let SnapshotStage::Arrived(bytes) = core::mem::take(&mut self.snapshot.stage) else {
            return false;
        };
        self.is_due(self.now + 1);
        let restored = match self.snapshot.label {
            None => Err("the answer has no cursor or no digest".into()),
            Some(((_, Position::START), _)) => return false,
            Some((after, digest)) => self
                .give(engine, &bytes, after.1, digest)
                .map(|()| after)
                .map_err(|error| error.to_string()),
        };
        match (restored, &mut self.mirror) {
            (Ok((lineage, position)), Some(mirror)) => {
                mirror.link_mut().start_after(lineage, position, engine.log());
                self.snapshot.stage = SnapshotStage::Restored;
            }
            (Ok(_), None) => {}
            (Err(reason), _) => self.snapshot.refuse(reason),
        }
        self.snapshot.stage == SnapshotStage::Restored
    }

    fn follows_slice(&self) -> bool {
        self.link().and_then(Link::proof).is_some()
    }

    /// Resumes a snapshot with the views of which it has the digest, and gives the engine its own again.
    fn give(
        &self,
        engine: &mut Engine,
        bytes: &[u8],
        position: Position,
        digest: Digest,
    ) -> Result<(), UnfitSnapshot> {
        // Views with the same columns would accept the rows, and go on with other clauses.
        let theirs = self.agreement.with_tables_of(engine).ok_or(UnfitSnapshot::OtherViews)?;
        let own = engine.definitions().clone();
        let mut resume = || -> Result<(), RestoreError> {
            let expected = if self.follows_slice() {
                engine.define(&theirs.tables())?;
                // The sum of the slice will show whether it has the events up to that position.
                None
            } else {
                engine.define(theirs)?;
                Some((position, digest))
            };
            engine.go_on_as(engine.with_rows_of(bytes, expected)?);
            Ok(engine.define(&own)?)
        };
        let Err(error) = resume() else { return Ok(()) };
        let undone = engine.clear().and_then(|()| engine.define(&own));
        Err(UnfitSnapshot::Restore(undone.map_or_else(RestoreError::from, |()| error)))
    }

    /// Ends the request for a snapshot that an engine with views of its own could not use.
    pub(super) fn check_own_views(&mut self, engine: &Engine) {
        if self.snapshot.stage == SnapshotStage::Asked
            && self.target.has_views
            && !engine.definitions().views.is_empty()
            && self.agreement.with_tables_of(engine).is_none()
        {
            self.abort(&|purpose| purpose == RequestPurpose::Snapshot);
            self.snapshot.refuse(UnfitSnapshot::OtherViews.to_string());
            self.is_due(self.now + 1);
        }
    }

    /// Drops the snapshot of a slice if a stream enters or leaves that has events before it.
    pub(super) fn check_splices(&mut self, engine: &Engine) {
        if self.snapshot.stage == SnapshotStage::Restored
            && self.mirror.as_ref().is_some_and(|it| it.splices_before(engine.log().base()))
        {
            self.start_again();
        }
    }

    /// Drops the snapshot once the log has events of two regions: a late one may belong before it.
    pub(super) fn check_regions(&mut self) {
        if self.snapshot.stage == SnapshotStage::Restored
            && self.mirror.as_ref().is_some_and(Mirror::has_stamps)
        {
            self.snapshot.refuse("the node is one of two regions".into());
            self.start_again();
        }
    }

    /// Replaces the snapshot by a new one, or by all events.
    pub(super) fn start_again(&mut self) {
        let goal = self.handshake.goal.filter(|_| self.phase == Phase::Loading);
        self.reload();
        self.handshake.goal = goal;
        self.is_due(self.now + 1);
    }
}
