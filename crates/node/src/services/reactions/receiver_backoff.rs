//! Reactions with the same `post` have one receiver, and share its backoff and its rate limit.

use everview_protocol::definitions::reactions::{Reaction, ReactionAction};
use serde::{Deserialize, Serialize};

use super::action::AttemptResult;
use super::id::HashedId;
use super::journal::ReactionJournal;
use super::ledger::LedgerChange;

/// The first backoff that a receiver has not measured itself, which doubles with each one, and the
/// longest.
const INITIAL_BACKOFF_MILLIS: i64 = 1_000;
const MAX_BACKOFF_MILLIS: i64 = 300_000;

/// Names the receiver of a reaction, if it has one.
pub(super) fn receiver_of(reaction: &Reaction) -> Option<HashedId> {
    let ReactionAction::Post(url) = &reaction.action else { return None };
    Some(HashedId::of(&[0; 32], url.as_bytes()))
}

/// A backoff that a receiver has asked for. After it, requests go one at a time until one gets through.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ReceiverBackoff {
    receiver: HashedId,
    /// In milliseconds since 1970, or none if only an operator ends it.
    pub(super) until: Option<i64>,
    pub(super) reason: String,
    /// The number of backoffs in a row before this one.
    earlier: u32,
}

impl ReactionJournal {
    pub(super) fn backoff(&self, reaction: &Reaction) -> Option<&ReceiverBackoff> {
        self.backoff_with_reaction(reaction).map(|(_, backoff)| backoff)
    }

    /// Returns the backoff of a receiver, after the name of the reaction that was told of it.
    fn backoff_with_reaction(&self, reaction: &Reaction) -> Option<(&String, &ReceiverBackoff)> {
        let mut all =
            self.ledgers.iter().filter_map(|(name, it)| Some((name, it.backoff.as_ref()?)));
        all.find(|(_, backoff)| Some(backoff.receiver) == receiver_of(reaction))
    }

    /// Returns false if the receiver had no backoff.
    pub(super) fn end_backoff(&mut self, reaction: &Reaction) -> bool {
        let Some((name, _)) = self.backoff_with_reaction(reaction) else { return false };
        self.change(&name.clone(), LedgerChange::Backoff(None));
        true
    }

    /// Begins, lengthens or ends the backoff of a receiver, as the end of an attempt says.
    pub(super) fn note_response(
        &mut self,
        reaction: &Reaction,
        attempt_result: &AttemptResult,
        now: i64,
    ) {
        let Some(receiver) = receiver_of(reaction) else { return };
        let known = self.backoff(reaction);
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
                    self.end_backoff(reaction);
                }
                return;
            }
        };
        let until = wait.map(|wait| now + wait.max(INITIAL_BACKOFF_MILLIS));
        if known_end < until.unwrap_or(i64::MAX) {
            self.end_backoff(reaction);
            let backoff = ReceiverBackoff { receiver, until, reason: reason.clone(), earlier };
            self.change(&reaction.name, LedgerChange::Backoff(Some(backoff)));
        }
    }
}
