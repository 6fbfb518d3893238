//! The kinds of failures that call for an operator's decision.
//!
//! The journal stores only a sentence, so its beginning is the format of the kind, and must not change.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::ledger::{JobFailure, ReactionJob, WorkState};

/// The cause of a job's failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FailureKind {
    /// It was open in a restored backup, so it may be done already, or moot.
    Restored,
    /// The outcome of its request is unknown, and the idempotency window has passed.
    Expired,
    /// Its request was made before a release, and lacks columns.
    Outdated,
    /// Its stored request was erased.
    Erased,
    /// A decider has rejected the response to its request.
    Unrecorded,
    /// Its row has left before the response to its request came.
    Unanswered,
    /// Any other cause. A retry is safe.
    Other,
}

/// A step that an operator is asked to consider for a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum JobAction {
    /// A retry that is safe.
    Retry,
    /// A retry by its id or its kind, although it may be done already, or moot.
    Run,
    /// A retry by its id or its kind, after which the receiver may have acted twice.
    Resend,
    /// A retry by its id or its kind, which gives the rules a row from before a release.
    RetryOldRow,
    Discard,
}

const BEGINNINGS: [(&str, FailureKind); 6] = [
    ("it was open in a restored backup", FailureKind::Restored),
    ("the outcome of its request is unknown", FailureKind::Expired),
    ("its request was made before a release", FailureKind::Outdated),
    ("its stored request was erased", FailureKind::Erased),
    ("its request was sent, but", FailureKind::Unrecorded),
    ("its row has left after a request was sent", FailureKind::Unanswered),
];

impl ReactionJob {
    /// Returns the kind of its failure, if it waits for an operator or is retried.
    pub(super) fn failure_kind(&self) -> Option<FailureKind> {
        self.trouble.as_ref().filter(|it| it.state <= WorkState::Retrying).map(JobFailure::kind)
    }
}

impl JobFailure {
    pub(super) fn kind(&self) -> FailureKind {
        let known = BEGINNINGS.iter().find(|(beginning, _)| self.reason.starts_with(beginning));
        known.map_or(FailureKind::Other, |(_, kind)| *kind)
    }

    pub(super) fn actions(&self) -> Vec<JobAction> {
        match self.kind() {
            FailureKind::Restored => vec![JobAction::Run, JobAction::Discard],
            FailureKind::Expired => vec![JobAction::Resend, JobAction::Discard],
            FailureKind::Outdated => vec![JobAction::RetryOldRow, JobAction::Discard],
            FailureKind::Erased | FailureKind::Unrecorded | FailureKind::Unanswered => {
                vec![JobAction::Discard]
            }
            FailureKind::Other if self.state <= WorkState::Retrying => vec![JobAction::Retry],
            FailureKind::Other => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::action::UNRECORDED;
    use super::super::outdated_rows::OUTDATED;
    use super::super::request::{ERASED, EXPIRED};
    use super::super::restores::RESTORED;
    use super::super::scheduler::locating::NO_RESPONSE;
    use super::*;

    #[test]
    fn each_sentence_that_is_stored_has_its_kind() {
        let kinds = [
            RESTORED,
            EXPIRED,
            OUTDATED,
            ERASED,
            UNRECORDED,
            NO_RESPONSE,
            "the receiver answers 500",
        ]
        .map(|reason| JobFailure::new(WorkState::Failed, reason).kind());

        assert_eq!(kinds[..6], BEGINNINGS.map(|(_, kind)| kind));
        assert_eq!(kinds[6], FailureKind::Other);
    }
}
