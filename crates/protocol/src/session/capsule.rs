//! Places that are handed on, as links or in capsules.
//!
//! A place travels as the text that the dashboard has in its address bar, from `#` on.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use everview_core::Capsule;
use serde::{Deserialize, Serialize};

use super::SessionState;

/// Returns the value of a field in the text of a place, as it is written there.
pub fn place_field<'a>(place: &'a str, name: &str) -> Option<&'a str> {
    let (_, query) = place.split_once('?')?;
    query.rsplit('&').find_map(|field| field.strip_prefix(name)?.strip_prefix('='))
}

/// The texts that a capsule has among its breakpoints, in entries without a view. Every release
/// reads the first such entry as the boards, and skips the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CapsuleTexts<'a> {
    /// The boards as JSON; empty if there are none.
    pub boards: &'a str,
    /// The place; none if the command line or an earlier release made the capsule.
    pub place: Option<&'a str>,
}

impl<'a> CapsuleTexts<'a> {
    /// Reads the texts of a capsule.
    pub fn of(capsule: &'a Capsule) -> Self {
        let entries = capsule.breakpoints.iter().filter(|(view, _)| view.is_empty());
        let mut texts = entries.map(|(_, text)| text.as_str());
        Self { boards: texts.next().unwrap_or_default(), place: texts.next() }
    }

    /// Returns the entries for [`Capsule::breakpoints`].
    pub fn to_entries(self) -> Vec<(String, String)> {
        let texts = [self.boards].into_iter().chain(self.place);
        texts.map(|text| (String::new(), text.into())).collect()
    }
}

/// The digest of all views that the sender of a place saw, in the what-if if there was one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SeenDigest {
    /// The position of the playhead.
    pub position: u64,
    /// The digest there, in hexadecimal.
    pub digest: String,
}

impl SeenDigest {
    /// Returns the digest that a session shows.
    pub fn of(session: &SessionState) -> Self {
        Self { position: session.position, digest: session.digest.clone() }
    }

    /// Reads the field `seen` in the text of a place.
    pub fn in_place(place: &str) -> Option<Self> {
        let (position, digest) = place_field(place, "seen")?.split_once(':')?;
        Some(Self { position: position.parse().ok()?, digest: digest.into() })
    }
}

impl fmt::Display for SeenDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.position, self.digest)
    }
}

/// The worker's part in opening a link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectedLink {
    /// The setup, as [`Update::Setup`](super::Update::Setup) had it.
    pub setup: String,
    /// The position to which the link leads. A simulation goes on until it is there.
    pub position: Option<u64>,
    /// True if this browser wrote the link. Only its what-if is applied then.
    pub is_own: bool,
    /// True if the link is about the open source, and false if about the one that is opened next.
    pub is_open: bool,
}

/// A capsule of the open session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedCapsule {
    /// The name of its file.
    pub name: String,
    /// The capsule as bytes.
    pub bytes: Vec<u8>,
    /// True if the events are in it.
    pub has_events: bool,
}

/// The result of opening a capsule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenedCapsule {
    /// The text of the place that its sender had open.
    pub place: String,
    /// The comparison of the log's own views with those of the capsule.
    pub verdict: Verdict,
}

/// The comparison of views with those that a capsule was made from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// They are equal at all compared positions.
    Reproduced {
        /// Their digest at the head.
        digest: String,
        /// The number of compared positions.
        positions: u64,
    },
    /// They differ.
    Diverged {
        /// The last compared position at which they are equal.
        after: u64,
        /// The first compared position at which they differ.
        at: u64,
        /// The difference there, in a sentence.
        reason: String,
    },
}
