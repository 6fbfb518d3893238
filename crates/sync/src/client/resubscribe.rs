//! Restarts a healthy request for events: for another token, or to leave its connection to other
//! pages. The client stays live meanwhile, for as long as its last news is recent.

use alloc::string::String;

use everview_core::Timestamp;

use super::pending_request::RequestPurpose;
use super::{AnswerHead, Client, FeedPace, Phase};
use crate::wire::{EXPIRY_HEADER, RIGHTS_HEADER};

/// The interval between two requests of a client that polls, in milliseconds.
const POLL_INTERVAL_MS: i64 = 1_000;

/// The time by which the clocks of a node and its client may drift apart during a token, in milliseconds.
const DRIFT_MS: i64 = 1_000;

#[derive(Debug, Default)]
pub(super) struct Resubscription {
    pub(super) pace: FeedPace,
    /// True from the end of such a request until the next one is followed, or has failed.
    pub(super) is_under_way: bool,
    /// The permissions of the request's token, and the time at which that expires.
    permissions: Option<String>,
    expiry: Option<i64>,
}

impl Resubscription {
    /// Takes the head of a request for events that was sent at a time.
    pub(super) fn note_token(&mut self, head: AnswerHead<'_>, sent: i64) {
        self.permissions = head.get(RIGHTS_HEADER).map(Into::into);
        self.expiry = head.get(EXPIRY_HEADER).and_then(|left| sent.checked_add(left.parse().ok()?));
    }
}

impl Client {
    pub(super) fn has_expired(&self) -> bool {
        self.is_followed()
            && self.resubscription.expiry.is_some_and(|expiry| expiry <= self.now + DRIFT_MS)
    }

    /// Asks for the events anew if a response shows that the present token has other permissions.
    pub(super) fn compare_permissions(&mut self, head: AnswerHead<'_>) {
        let differs = |known: &mut String| head.get(RIGHTS_HEADER).is_some_and(|it| it != known);
        if self.resubscription.permissions.take_if(differs).is_some() {
            self.resubscribe(0);
        }
    }

    /// Ends the request for events, and asks the same node again after a delay.
    pub(super) fn resubscribe(&mut self, delay_ms: i64) {
        if self.has_backend() {
            return self.restart_backend();
        }
        self.resubscription.is_under_way |= self.is_followed();
        self.abort(&|purpose| matches!(purpose, RequestPurpose::Events(_)));
        self.is_due(self.now + delay_ms);
        self.subscription.next = None;
        if let Some(mirror) = &mut self.mirror {
            mirror.link_mut().pause_until(Timestamp::from_millis(self.now + delay_ms));
        }
    }

    pub(super) fn set_pace(&mut self, pace: FeedPace) {
        self.resubscription.pace = pace;
        if pace == FeedPace::Away {
            self.resubscribe(0);
            self.resubscription.is_under_way = false;
            self.abort(&|purpose| purpose == RequestPurpose::Source);
        }
    }

    /// Ends the request of a client that polls once it has all events. While a command waits for
    /// its events, the client polls again at once.
    pub(super) fn poll(&mut self) {
        let is_followed = self.is_followed();
        self.resubscription.is_under_way &= !is_followed;
        let polls = self.resubscription.pace == FeedPace::Poll && self.phase == Phase::Following;
        let Some(mirror) = self.mirror.as_mut().filter(|_| polls) else { return };
        let link = mirror.link_mut();
        // Only a heartbeat says whether the definitions have changed.
        let has_heartbeat =
            link.decoder.heartbeat.as_ref().is_some_and(|it| it.definitions.is_some());
        if !self.queue.awaits_events() {
            if is_followed && has_heartbeat && link.head <= link.reached() {
                self.resubscribe(POLL_INTERVAL_MS);
            }
        } else if self.resubscription.is_under_way && link.follower.is_pausing() {
            self.resubscribe(1);
        }
    }
}
