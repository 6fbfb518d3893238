//! The open work of one reaction, and the changes that the journal records of it.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::chain::CausationChain;
use super::id::{HashedId, ShortId, ShortIds};
use super::receiver_backoff::ReceiverBackoff;
use super::request::RequestProgress;
use super::skipped_rows::{KnownRows, SkippedRows};
use crate::views::JOB_BYTES;

/// The maximum number of characters of a reason that are kept.
const MAX_REASON_CHARS: usize = 240;

/// The maximum number of keys in a change, which is then about as long as one with work.
const MAX_CHANGE_KEYS: usize = 32;

/// The estimated bytes of a known row.
const KNOWN_ROW_BYTES: u64 = 20;

/// A job that has no outcome yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ReactionJob {
    /// The key of its row, or none if the row has left while the work was under way, or if the
    /// rules have rejected its response.
    pub(super) key: Option<HashedId>,
    /// The position of the event that made the row appear; 0 for an old row.
    pub(super) position: u64,
    /// The time of that event, in milliseconds since 1970.
    pub(super) time: i64,
    /// Names the view and the definitions in which the row has that key.
    pub(super) view: HashedId,
    pub(super) chain: CausationChain,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) trouble: Option<JobFailure>,
    /// Names the stream of that event or of the row's `subject`, for an ordered webhook.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) stream: Option<HashedId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) delivery: Option<DeliveryState>,
    /// Names the cells in the columns of `identity`, by which its row is found under another key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) identity: Option<HashedId>,
    /// Orders work without a position.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) rank: Option<u64>,
    /// None until a receiver is first called.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) request: Option<Box<RequestProgress>>,
}

/// How far a request has come whose response the rules have to get.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum DeliveryState {
    /// The receiver may have acted.
    Sent,
    Accepted,
}

impl ReactionJob {
    /// Returns its place among the work of one time.
    pub(super) fn order(&self) -> u64 {
        self.rank.unwrap_or(self.position)
    }

    /// Returns what the receiver may have seen of a job that is due at a time.
    pub(super) fn progress(&self, due: i64) -> RequestProgress {
        self.request.as_deref().copied().unwrap_or_else(|| {
            // Earlier releases noted no time, so the earliest possible one counts.
            let was_sent = self.delivery.is_some() || 0 < self.attempts();
            let unconfirmed_since = was_sent.then_some(self.time.max(due));
            RequestProgress { unconfirmed_since, ..RequestProgress::default() }
        })
    }

    /// Returns the number of attempts that have failed.
    pub(super) fn attempts(&self) -> u32 {
        self.trouble.as_ref().map_or(0, |failure| failure.attempts)
    }

    /// Returns true if it waits for a stale row. Other held work has no next attempt.
    pub(super) fn is_stale(&self) -> bool {
        self.trouble.as_ref().is_some_and(|it| it.state == WorkState::Held && 0 < it.next)
    }

    pub(super) fn state(&self) -> WorkState {
        self.trouble.as_ref().map_or(WorkState::Waiting, |failure| failure.state)
    }
}

/// The states of open work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(super) enum WorkState {
    /// It waits for an operator.
    Failed,
    /// It has failed, and is tried again.
    Retrying,
    /// Its row lacks a time or a stream, and may get one. Or a row that it needs is stale.
    Held,
    /// It waits for its time, or is under way.
    Waiting,
}

/// The names of the states, in their order.
pub(super) const STATES: [&str; 4] = ["failed", "retrying", "held", "waiting"];

/// The reason why work is not done.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct JobFailure {
    pub(super) state: WorkState,
    pub(super) reason: String,
    pub(super) attempts: u32,
    /// The earliest time of the next attempt, in milliseconds since 1970.
    pub(super) next: i64,
}

impl JobFailure {
    pub(super) fn new(state: WorkState, reason: &str) -> Self {
        Self { state, reason: shortened(reason), attempts: 0, next: 0 }
    }
}

pub(super) fn shortened(reason: &str) -> String {
    reason.chars().take(MAX_REASON_CHARS).collect()
}

/// The ways in which work ends.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum JobOutcome {
    Done,
    /// The rules did not allow the command, or they were told that the webhook has failed.
    Rejected,
    /// The row left first.
    Left,
    /// An operator gave it up.
    Discarded,
}

/// The names of the outcomes, in their order.
pub(super) const OUTCOMES: [&str; 4] = ["done", "rejected", "left", "discarded"];

/// A change of a ledger. One about unknown work changes nothing, so a reader may begin at a checkpoint.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum LedgerChange {
    /// The reaction is defined. With `old`, the rows at the cursor are still to be noted.
    Begin {
        cursor: u64,
        old: bool,
    },
    /// The reaction is no longer defined.
    End,
    /// The rows that appeared up to this position are noted.
    Cursor(u64),
    /// There is this work, in place of any with the same name.
    Note(HashedId, ReactionJob),
    Trouble(HashedId, Option<JobFailure>),
    Finish(HashedId, JobOutcome),
    /// The reason why the rules last rejected a command.
    Rejection(String),
    /// The number of each outcome so far.
    Totals([u64; 4]),
    Paused(bool),
    /// The backoff of one URL, or the end of all.
    Backoff(Option<ReceiverBackoff>),
    /// Without a count of skipped rows, no row is known.
    Census(Option<SkippedRows>),
    Remember(ShortIds),
    Forget(ShortIds),
}

impl LedgerChange {
    pub(super) fn remembering(keys: &[ShortId]) -> impl Iterator<Item = Self> {
        keys.chunks(MAX_CHANGE_KEYS).map(|keys| Self::Remember(ShortIds(keys.into())))
    }

    /// Returns true if a node of an earlier release can work without it. Such changes and the others
    /// concern different fields, so their order among each other does not count.
    pub(super) const fn is_optional(&self) -> bool {
        matches!(self, Self::Backoff(_) | Self::Census(_) | Self::Remember(_) | Self::Forget(_))
    }
}

/// The state of a reaction.
#[derive(Debug, Default)]
pub(super) struct JobLedger {
    /// None unless the reaction is defined.
    pub(super) cursor: Option<u64>,
    pub(super) wants_old: bool,
    pub(super) open: BTreeMap<HashedId, ReactionJob>,
    /// The open work of each row.
    pub(super) by_key: BTreeMap<HashedId, HashedId>,
    /// The number of open jobs in each chain that another job has begun.
    pub(super) by_chain: BTreeMap<u64, u32>,
    /// The number of open work in each of the [`STATES`].
    pub(super) states: [u64; 4],
    /// The number of each of the [`OUTCOMES`].
    pub(super) totals: [u64; 4],
    pub(super) rejection: Option<String>,
    pub(super) is_paused: bool,
    /// By the name of a URL.
    pub(super) backoffs: BTreeMap<HashedId, ReceiverBackoff>,
    /// None until the rows at the cursor are known.
    pub(super) skipped_count: Option<SkippedRows>,
    pub(super) known: KnownRows,
    /// True if a release that counts no skipped rows has last moved the cursor.
    pub(super) is_of_earlier_release: bool,
}

impl JobLedger {
    /// Returns the number of rows that have got no work.
    pub(super) fn skipped(&self) -> u64 {
        self.cursor.and(self.skipped_count).map_or(0, |skipped_count| skipped_count.skipped)
    }

    /// Returns the memory that it takes on the node that does the work. Any node may come to do so.
    pub(super) fn bytes(&self) -> u64 {
        self.open.len() as u64 * JOB_BYTES + self.known.len() as u64 * KNOWN_ROW_BYTES
    }

    /// Returns about the number of changes that restate it.
    pub(super) fn length(&self) -> usize {
        self.open.len() + self.backoffs.len() + self.known.len() / MAX_CHANGE_KEYS
    }

    pub(super) fn apply(&mut self, change: LedgerChange) {
        match change {
            LedgerChange::Begin { cursor, old } => {
                self.cursor = Some(cursor);
                self.wants_old = old;
            }
            LedgerChange::End => (self.cursor, self.wants_old) = (None, false),
            LedgerChange::Cursor(cursor) => (self.cursor, self.wants_old) = (Some(cursor), false),
            LedgerChange::Note(id, work) => {
                self.remove(id);
                self.insert(id, work);
            }
            LedgerChange::Trouble(id, trouble) => {
                if let Some(work) = self.remove(id) {
                    self.insert(id, ReactionJob { trouble, ..work });
                }
            }
            LedgerChange::Finish(id, outcome) => {
                self.totals[outcome as usize] += u64::from(self.remove(id).is_some());
            }
            LedgerChange::Rejection(reason) => self.rejection = Some(reason),
            LedgerChange::Totals(totals) => self.totals = totals,
            LedgerChange::Paused(is_paused) => self.is_paused = is_paused,
            LedgerChange::Backoff(None) => self.backoffs.clear(),
            LedgerChange::Backoff(Some(it)) if it.is_ended() => {
                self.backoffs.remove(&it.url());
            }
            LedgerChange::Backoff(Some(it)) => drop(self.backoffs.insert(it.url(), it)),
            LedgerChange::Census(skipped_count) => {
                self.skipped_count = skipped_count;
                self.is_of_earlier_release = false;
                if skipped_count.is_none() {
                    self.known = KnownRows::default();
                }
            }
            LedgerChange::Remember(keys) => Arc::make_mut(&mut self.known).extend(keys.0),
            LedgerChange::Forget(keys) => {
                for key in keys.0 {
                    Arc::make_mut(&mut self.known).remove(&key);
                }
            }
        }
    }

    fn insert(&mut self, id: HashedId, work: ReactionJob) {
        self.states[work.state() as usize] += 1;
        self.by_key.extend(work.key.map(|key| (key, id)));
        if let Some(chain) = work.chain.inherited_by(id) {
            *self.by_chain.entry(chain).or_default() += 1;
        }
        self.open.insert(id, work);
    }

    fn remove(&mut self, id: HashedId) -> Option<ReactionJob> {
        let work = self.open.remove(&id)?;
        self.states[work.state() as usize] -= 1;
        if let Some(key) = work.key {
            self.by_key.remove(&key);
        }
        if let Some(chain) = work.chain.inherited_by(id)
            && let Some(count @ 2..) = self.by_chain.remove(&chain)
        {
            self.by_chain.insert(chain, count - 1);
        }
        Some(work)
    }

    /// Returns changes that make this ledger of an empty one, and leave this one as it is.
    pub(super) fn restated(&self) -> Vec<LedgerChange> {
        let mut changes = Vec::new();
        changes
            .extend(self.cursor.map(|cursor| LedgerChange::Begin { cursor, old: self.wants_old }));
        changes.extend(self.open.iter().map(|(id, work)| LedgerChange::Note(*id, work.clone())));
        changes.extend(self.rejection.clone().map(LedgerChange::Rejection));
        changes.push(LedgerChange::Totals(self.totals));
        changes.extend(self.is_paused.then_some(LedgerChange::Paused(true)));
        changes.extend(self.backoffs.values().cloned().map(Some).map(LedgerChange::Backoff));
        changes.extend(LedgerChange::remembering(&self.known.iter().copied().collect::<Vec<_>>()));
        changes.extend(
            self.skipped_count.map(|skipped_count| LedgerChange::Census(Some(skipped_count))),
        );
        changes
    }
}
