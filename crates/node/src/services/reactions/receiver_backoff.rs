//! The backoffs that receivers ask for.
//!
//! Reactions with the same `post` have one receiver. If that has values of the row, each of its URLs
//! has a backoff of its own.

use everview_sync::definitions::reactions::{Reaction, ReactionAction};
use serde::{Deserialize, Serialize};

use super::action::{AttemptResult, DueJob};
use super::id::HashedId;
use super::journal::ReactionJournal;
use super::ledger::{LedgerChange, WorkState};

/// The first backoff that a receiver has not measured itself, which doubles with each one, and the
/// longest.
const INITIAL_BACKOFF_MILLIS: i64 = 1_000;
const MAX_BACKOFF_MILLIS: i64 = 300_000;

/// How long the backoff of a row's URL is remembered after its end, if no request follows.
const UNUSED_MILLIS: i64 = 3_600_000;

/// The time by which a change ends a backoff. Earlier releases read it as one that has passed.
const ENDED: Option<i64> = Some(0);

/// Names the receiver of a reaction, if it has one.
pub(super) fn receiver_of(reaction: &Reaction) -> Option<HashedId> {
    let ReactionAction::Post(url) = &reaction.action else { return None };
    Some(HashedId::of(&[0; 32], url.as_bytes()))
}

/// A backoff that a receiver has asked for. After it, requests go one at a time until one gets through.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ReceiverBackoff {
    receiver: HashedId,
    /// None if it holds for all requests to the receiver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    url: Option<HashedId>,
    /// In milliseconds since 1970, or none if only an operator ends it.
    pub(super) until: Option<i64>,
    pub(super) reason: String,
    /// The number of backoffs in a row before this one.
    earlier: u32,
}

impl ReceiverBackoff {
    pub(super) fn url(&self) -> HashedId {
        self.url.unwrap_or(self.receiver)
    }

    pub(super) fn is_ended(&self) -> bool {
        self.until == ENDED
    }
}

impl ReactionJournal {
    /// Returns the backoff that holds for all requests of a reaction.
    pub(super) fn backoff(&self, reaction: &Reaction) -> Option<&ReceiverBackoff> {
        self.backoff_of(receiver_of(reaction)?)
    }

    pub(super) fn backoff_of(&self, url: HashedId) -> Option<&ReceiverBackoff> {
        self.ledgers.values().find_map(|ledger| ledger.backoffs.get(&url))
    }

    fn all_backoffs(&self) -> impl Iterator<Item = &ReceiverBackoff> {
        self.ledgers.values().flat_map(|ledger| ledger.backoffs.values())
    }

    /// Returns the backoffs of all URLs of a reaction.
    pub(super) fn backoffs(&self, reaction: &Reaction) -> impl Iterator<Item = &ReceiverBackoff> {
        let receiver = receiver_of(reaction);
        self.all_backoffs().filter(move |backoff| Some(backoff.receiver) == receiver)
    }

    /// Returns true if a URL of a reaction has asked for a pause, and no request has got through since.
    pub(super) fn is_throttled(&self, reaction: &Reaction, now: i64) -> bool {
        let ledger = self.ledgers.get(&reaction.name);
        let is_retrying = ledger.is_some_and(|it| 0 < it.states[WorkState::Retrying as usize]);
        self.backoffs(reaction).filter_map(|it| it.until).any(|until| now < until || is_retrying)
    }

    /// Ends the backoffs of a reaction's URLs. Returns false if there were none.
    pub(super) fn end_backoffs(&mut self, reaction: &Reaction) -> bool {
        let urls: Vec<_> = self.backoffs(reaction).map(ReceiverBackoff::url).collect();
        self.end_backoffs_of(&urls);
        !urls.is_empty()
    }

    /// Forgets the backoffs of URLs that no row seems to have any more.
    pub(super) fn end_unused_backoffs(&mut self, now: i64) {
        let unused = self.all_backoffs().filter(|it| it.until < Some(now - UNUSED_MILLIS));
        self.end_backoffs_of(&unused.filter_map(|it| it.url).collect::<Vec<_>>());
    }

    pub(super) fn end_backoffs_of(&mut self, urls: &[HashedId]) {
        for url in urls {
            let mut ledgers = self.ledgers.iter();
            if let Some((name, known)) =
                ledgers.find_map(|(name, it)| Some((name, it.backoffs.get(url)?)))
            {
                let ended = ReceiverBackoff { until: ENDED, reason: String::new(), ..*known };
                self.change(&name.clone(), LedgerChange::Backoff(Some(ended)));
            }
        }
    }

    /// Begins, lengthens or ends the backoff of a URL, as the end of an attempt says.
    pub(super) fn note_response(
        &mut self,
        task: &DueJob,
        attempt_result: &AttemptResult,
        now: i64,
    ) {
        let reaction = &task.reaction;
        let Some(receiver) = receiver_of(reaction) else { return };
        let url = task.own_url();
        // An earlier release may have paused all URLs of the receiver.
        if url.and(self.backoff(reaction)).and_then(|it| it.until).is_some_and(|until| until <= now)
        {
            self.end_backoffs_of(&[receiver]);
        }
        let known = self.backoff_of(task.progress.url);
        let known_end = known.map_or(now, |it| it.until.unwrap_or(i64::MAX));
        // Requests that were under way when the backoff began say nothing about the time after it.
        let is_over = known_end <= now;
        let earlier = known.map_or(0, |it| it.earlier.saturating_add(is_over.into()));
        let doubled = (INITIAL_BACKOFF_MILLIS << earlier.min(20)).min(MAX_BACKOFF_MILLIS);
        let (reason, wait) = match attempt_result {
            AttemptResult::Gone(reason) => (reason, None),
            AttemptResult::Throttled { reason, wait } => (reason, wait.or(Some(doubled))),
            AttemptResult::Failed { reason, wait, is_overloaded: true } => {
                (reason, wait.or(Some(0)))
            }
            _ => {
                if is_over {
                    self.end_backoffs_of(&[task.progress.url]);
                }
                return;
            }
        };
        let until = wait.map(|wait| now + wait.max(INITIAL_BACKOFF_MILLIS));
        if known_end < until.unwrap_or(i64::MAX) {
            self.end_backoffs_of(&[task.progress.url]);
            let backoff = ReceiverBackoff { receiver, url, until, reason: reason.clone(), earlier };
            self.change(&reaction.name, LedgerChange::Backoff(Some(backoff)));
        }
    }
}
