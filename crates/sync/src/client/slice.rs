//! The owner of a client's key or token, and the slice that it may have in place of the whole log.

use alloc::string::String;

use super::url::decoded;
use super::{AnswerHead, Client};
use crate::wire::{Link, NO_TAG, SLICE_HEADER, SliceProof, USER_HEADER};

/// The minimum backoff between two reloads of a slice, in milliseconds, and how often it doubles. A
/// difference may have a lasting cause.
const RELOAD_BACKOFF_MS: i64 = 250;
const MAX_RELOAD_DOUBLINGS: u32 = 10;

/// The owner of a key or token, as a node knows them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Identity {
    /// Their name; none if the node asks for no key.
    pub name: Option<String>,
    /// True if they may read only a slice.
    pub has_slice: bool,
    /// The tag in the ids of their events, if their idempotency keys are their own.
    pub tag: Option<String>,
}

impl Client {
    /// Returns the owner of the key or token, as the nodes have last reported it.
    pub const fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Returns true if it follows a slice or has a filter, so that its views may lack rows.
    pub const fn is_partial(&self) -> bool {
        self.identity.has_slice || self.filter.is_some()
    }

    pub(super) fn receive_identity(&mut self, head: AnswerHead<'_>) {
        // The response of a proxy says nothing, nor does the one to an expired token.
        let Some(name) = head.get(USER_HEADER) else { return };
        let slice = head.get(SLICE_HEADER);
        let tag = slice.filter(|tag| *tag != NO_TAG).map(Into::into);
        self.identity = Identity { name: Some(decoded(name)), has_slice: slice.is_some(), tag };
    }

    /// Returns a sentence if the node has closed a part of the slice.
    pub(super) fn closure(&self) -> Option<&'static str> {
        let text = "a part of this user's data is closed until an operator repairs the views";
        self.link()?.decoder.heartbeat.as_ref()?.is_closed.then_some(text)
    }

    /// Returns true if a new link has to follow a slice.
    pub(super) const fn needs_slice(&self) -> bool {
        self.identity.has_slice && self.filter.is_none()
    }

    /// Loads the events anew if they are not the slice, or if the token has come to have one, or none.
    pub(super) fn repair_slice(&mut self) {
        let proof = self.link().and_then(Link::proof);
        let is_wrong =
            proof == Some(SliceProof::Different) || proof.is_some() != self.needs_slice();
        if is_wrong && self.is_due(self.next_slice_reload) {
            self.next_slice_reload =
                self.now + (RELOAD_BACKOFF_MS << self.reloads.min(MAX_RELOAD_DOUBLINGS));
            self.reload();
        }
    }
}
