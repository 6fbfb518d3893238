//! A client that wants no past, and so starts from a snapshot of the node's views.
//!
//! The events always give the same rows. So whenever a snapshot cannot be used, the client loads
//! them instead, and a notice says why.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_cluster::Lineage;
use everview_core::{Digest, Engine, Position};

use super::exchange::Purpose;
use super::{AnswerHead, Client, Phase};
use crate::wire::{Mirror, bits, cursor};

/// The state of a client's start from a snapshot.
#[derive(Debug, Default)]
pub(super) struct SnapshotState {
    stage: Stage,
    /// The cursor and the digest in the headers of the answer.
    label: Option<((Lineage, Position), Digest)>,
    /// The reason why the client does without snapshots from now on.
    refusal: Option<String>,
}

#[derive(Debug, Default, PartialEq, Eq)]
enum Stage {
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
        matches!(self.stage, Stage::Arrived(_))
    }

    pub(super) fn hear_head(&mut self, head: AnswerHead<'_>) {
        let digest = head.get("everview-digest").and_then(bits).map(Digest::from_u128);
        self.label = head.get("everview-cursor").and_then(cursor).zip(digest);
    }

    pub(super) fn notice(&self) -> Option<String> {
        let reason = self.refusal.as_ref()?;
        Some(format!("all events are loaded instead of a snapshot: {reason}"))
    }

    fn refuse(&mut self, reason: String) {
        (self.stage, self.refusal) = (Stage::Unused, Some(reason));
    }
}

impl Client {
    /// Decides how a new link begins.
    pub(super) fn plan_start(&mut self) {
        self.abort(&|purpose| purpose == Purpose::Snapshot);
        if !self.target.starts_from_snapshot || self.snapshot.refusal.is_some() {
            self.snapshot.stage = Stage::Unused;
        } else if self.keeping.is_on {
            self.snapshot.refuse("`keep` needs them".into());
        } else if self.filter.is_some() || self.needs_slice() {
            self.snapshot.refuse("only a part of the log is followed".into());
        } else {
            self.snapshot.stage = Stage::Wanted;
        }
    }

    /// Asks for a snapshot if one is needed. Returns true while the events have to wait for it.
    pub(super) fn awaits_snapshot(&mut self) -> bool {
        if let Some(link) = self.link().filter(|_| self.snapshot.stage == Stage::Restored)
            && link.follower.base() == Position::START
        {
            // The log has changed before the snapshot. The next one could fail as soon.
            if link.is_unconfirmed {
                self.snapshot.refuse("the node's log does not go on from it".into());
            }
            self.start_again();
        }
        if self.snapshot.stage == Stage::Wanted {
            self.snapshot.stage = Stage::Asked;
            self.get(Purpose::Snapshot, self.feed.node, "/snapshot");
        }
        self.snapshot.stage == Stage::Asked || self.snapshot.has_arrived()
    }

    /// Handles the end of the request: the bytes of a snapshot, or why there is none.
    pub(super) fn hear_snapshot(&mut self, answer: Result<Vec<u8>, String>) {
        self.opening.note_progress(self.now);
        match answer {
            Ok(bytes) => self.snapshot.stage = Stage::Arrived(bytes),
            Err(reason) => self.snapshot.refuse(reason),
        }
    }

    /// Gives an engine without events the snapshot that has arrived. Returns true if it has rows then.
    pub(super) fn restore(&mut self, engine: &mut Engine) -> bool {
        let Stage::Arrived(bytes) = core::mem::take(&mut self.snapshot.stage) else { return false };
        self.is_due(self.now + 1);
        let restored = match self.snapshot.label {
            None => Err("the answer has no cursor or no digest".into()),
            Some(((_, Position::START), _)) => return false,
            // Views with the same columns would accept the rows, and go on with other clauses.
            _ if !self.agreement.is_of(engine) => Err("the views are not the node's".into()),
            Some((after, digest)) => engine
                .resume_at(&bytes, after.1, digest)
                .map(|()| after)
                .map_err(|error| error.to_string()),
        };
        match (restored, &mut self.mirror) {
            (Ok((lineage, position)), Some(mirror)) => {
                mirror.link_mut().start_after(lineage, position);
                self.snapshot.stage = Stage::Restored;
            }
            (Ok(_), None) => {}
            (Err(reason), _) => self.snapshot.refuse(reason),
        }
        self.snapshot.stage == Stage::Restored
    }

    /// Drops the snapshot once the log has events of two regions: a late one may belong before it.
    pub(super) fn check_regions(&mut self) {
        if self.snapshot.stage == Stage::Restored
            && self.mirror.as_ref().is_some_and(Mirror::has_stamps)
        {
            self.snapshot.refuse("the node is one of two regions".into());
            self.start_again();
        }
    }

    /// Replaces the snapshot by a new one, or by all events.
    pub(super) fn start_again(&mut self) {
        let goal = self.opening.goal.filter(|_| self.phase == Phase::Loading);
        self.reload();
        self.opening.goal = goal;
        self.is_due(self.now + 1);
    }
}
