//! The open work of one reaction, and the changes that the journal records of it.

use std::collections::BTreeMap;
use std::fmt;
use std::num::ParseIntError;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::chain::Chain;

/// The most characters of a reason that are kept.
const REASON_CHARS: usize = 240;

/// A keyed hash: the name of a piece of work, or of a row's key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(super) struct Id(pub(super) u128);

impl Id {
    pub(super) fn of(salt: &[u8; 32], bytes: &[u8]) -> Self {
        let hash = blake3::keyed_hash(salt, bytes);
        Self(u128::from_le_bytes(std::array::from_fn(|index| hash.as_bytes()[index])))
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl From<Id> for String {
    fn from(id: Id) -> Self {
        id.to_string()
    }
}

impl TryFrom<String> for Id {
    type Error = ParseIntError;

    fn try_from(text: String) -> Result<Self, ParseIntError> {
        u128::from_str_radix(&text, 16).map(Self)
    }
}

/// A piece of work that has no outcome yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Work {
    /// The key of its row, or none if the row has left while the work was under way.
    pub(super) key: Option<Id>,
    /// The position of the event that made the row appear; 0 for an old row.
    pub(super) position: u64,
    /// The time of that event, in milliseconds since 1970.
    pub(super) time: i64,
    /// Names the view and the definitions in which the row has that key.
    pub(super) view: Id,
    pub(super) chain: Chain,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) trouble: Option<WorkTrouble>,
}

impl Work {
    /// Returns true if it waits for a stale row. Other held work has no next attempt.
    pub(super) fn is_stale(&self) -> bool {
        self.trouble.as_ref().is_some_and(|it| it.state == WorkState::Held && 0 < it.next)
    }

    pub(super) fn state(&self) -> WorkState {
        self.trouble.as_ref().map_or(WorkState::Waiting, |trouble| trouble.state)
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
pub(super) struct WorkTrouble {
    pub(super) state: WorkState,
    pub(super) reason: String,
    pub(super) attempts: u32,
    /// The earliest time of the next attempt, in milliseconds since 1970.
    pub(super) next: i64,
}

impl WorkTrouble {
    pub(super) fn new(state: WorkState, reason: &str) -> Self {
        Self { state, reason: shortened(reason), attempts: 0, next: 0 }
    }
}

pub(super) fn shortened(reason: &str) -> String {
    reason.chars().take(REASON_CHARS).collect()
}

/// The ways in which work ends.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Outcome {
    Done,
    /// The rules did not allow the command.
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
    Note(Id, Work),
    Trouble(Id, Option<WorkTrouble>),
    Finish(Id, Outcome),
    /// The reason why the rules last rejected a command.
    Rejection(String),
    /// The number of each outcome so far.
    Totals([u64; 4]),
}

/// The state of a reaction.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    /// None unless the reaction is defined.
    pub(super) cursor: Option<u64>,
    pub(super) wants_old: bool,
    pub(super) open: BTreeMap<Id, Work>,
    /// The open work of each row.
    pub(super) by_key: BTreeMap<Id, Id>,
    /// The number of open work in each of the [`STATES`].
    pub(super) states: [u64; 4],
    /// The number of each of the [`OUTCOMES`].
    pub(super) totals: [u64; 4],
    pub(super) rejection: Option<String>,
}

impl Ledger {
    pub(super) fn apply(&mut self, change: LedgerChange) {
        match change {
            LedgerChange::Begin { cursor, old } => {
                (self.cursor, self.wants_old) = (Some(cursor), old);
            }
            LedgerChange::End => (self.cursor, self.wants_old) = (None, false),
            LedgerChange::Cursor(cursor) => (self.cursor, self.wants_old) = (Some(cursor), false),
            LedgerChange::Note(id, work) => {
                self.remove(id);
                self.insert(id, work);
            }
            LedgerChange::Trouble(id, trouble) => {
                if let Some(work) = self.remove(id) {
                    self.insert(id, Work { trouble, ..work });
                }
            }
            LedgerChange::Finish(id, outcome) => {
                self.totals[outcome as usize] += u64::from(self.remove(id).is_some());
            }
            LedgerChange::Rejection(reason) => self.rejection = Some(reason),
            LedgerChange::Totals(totals) => self.totals = totals,
        }
    }

    fn insert(&mut self, id: Id, work: Work) {
        self.states[work.state() as usize] += 1;
        self.by_key.extend(work.key.map(|key| (key, id)));
        self.open.insert(id, work);
    }

    fn remove(&mut self, id: Id) -> Option<Work> {
        let work = self.open.remove(&id)?;
        self.states[work.state() as usize] -= 1;
        if let Some(key) = work.key {
            self.by_key.remove(&key);
        }
        Some(work)
    }

    /// Returns changes that make this ledger of an empty one, and leave this one as it is.
    pub(super) fn restated(&self) -> impl Iterator<Item = LedgerChange> {
        let begin = self.cursor.map(|cursor| LedgerChange::Begin { cursor, old: self.wants_old });
        let notes = self.open.iter().map(|(id, work)| LedgerChange::Note(*id, work.clone()));
        let rejection = self.rejection.clone().map(LedgerChange::Rejection);
        begin.into_iter().chain(notes).chain(rejection).chain([LedgerChange::Totals(self.totals)])
    }
}
