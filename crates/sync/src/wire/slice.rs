//! The messages that only a follower of a slice exchanges with a node.
//!
//! A slice is the streams that one key or token may read. The node keeps no record of its follower
//! between connections, so the follower says what it has: `GET /slice?after=CURSOR&sum=SUM`. If that
//! is not the slice up to the cursor, the node sends [`COMPARE`], and the follower asks again by
//! `POST`, with the number of events that it has of each stream.
//!
//! The node then names the streams that have left ([`write_left`]), and sends the missing events in
//! order, also those before the cursor. A heartbeat with a sum ends each change.

use alloc::format;
use alloc::string::String;
use core::fmt::{self, Write as _};

use everview_core::Digest;
use everview_core::json::quote;
use memchr::memchr;
use memchr::memmem::Finder;

use super::decode::bits;
use super::write_data;

/// The header of each response to a key or token that has a slice. Its value is the tag of a user
/// ([`own_key`]), or [`NO_TAG`].
pub const SLICE_HEADER: &str = "everview-slice";

/// The tag of those who share their idempotency keys with others.
pub const NO_TAG: &str = "-";

/// The header with the name of the key or token, percent-encoded.
pub const USER_HEADER: &str = "everview-user";

/// The header with their role, such as `operator`.
pub const ROLE_HEADER: &str = "everview-role";

/// The header with a text that differs between keys or tokens that may read different events.
pub const RIGHTS_HEADER: &str = "everview-rights";

/// The header with the milliseconds until their token expires.
pub const EXPIRY_HEADER: &str = "everview-expires-in";

/// The last message of a connection whose follower has to list its streams.
pub const COMPARE: &str = "event: compare\ndata: {}\n\n";

/// The `Accept` header of a follower that waits for a snapshot while line feeds arrive. If a node needs long, it
/// sends these in place of the headers with the cursor and the digest. Then comes the line `CURSOR DIGEST` and the
/// snapshot, or a line with the reason why there is none.
#[doc(hidden)]
pub const ACCEPT_PADDED_SNAPSHOT: &str = "application/octet-stream; padded=1";

/// The bytes of names after which a message ends, since lines are limited.
const LEFT_BYTES: usize = 1 << 20;

/// Appends the message that streams are no longer in the slice.
pub fn write_left<'a>(streams: impl Iterator<Item = &'a str>, out: &mut String) {
    let mut streams = streams.peekable();
    while streams.peek().is_some() {
        let start = out.len();
        out.push_str("event: left\ndata: [");
        while let Some(stream) = streams.next_if(|_| out.len() - start < LEFT_BYTES) {
            quote(stream, out);
            out.push(',');
        }
        out.pop();
        out.push_str("]\n\n");
    }
}

/// Appends an event that lies a distance after the last one that was sent, in the same lineage. After
/// compression, whole cursors would take nearly half as many bytes as small events.
pub fn write_later(distance: u64, json: &str, out: &mut String) {
    // Writing to a String cannot fail.
    let _ = write!(out, "id: +{distance}\ndata: ");
    write_data(json, out);
}

/// Returns the idempotency key under which a node knows a command of the user with this tag. No
/// header can hold such a key, so nobody else can use it.
pub fn own_key(tag: &str, key: &str) -> String {
    format!("{tag}·{key}")
}

/// Finds the streams of events that a node has checked, without parsing them.
#[doc(hidden)]
#[derive(Debug)]
pub struct StreamFinder(Finder<'static>);

impl Default for StreamFinder {
    fn default() -> Self {
        Self(Finder::new("\"subject\""))
    }
}

impl StreamFinder {
    /// Returns the `subject` of an event, or none if only a parser can tell it.
    pub fn find<'a>(&self, json: &'a str) -> Option<&'a str> {
        let bytes = json.as_bytes();
        let at = self.0.find(bytes)?;
        let value = json.get(at + self.0.needle().len()..)?.strip_prefix(":\"")?;
        let is_plain = memchr(b'\\', bytes).is_none()
            && memchr(b'{', bytes.get(1..at)?).is_none()
            && self.0.find(value.as_bytes()).is_none();
        value.get(..memchr(b'"', value.as_bytes())?).filter(|name| is_plain && !name.is_empty())
    }
}

/// A sum over events that does not depend on their order.
///
/// Each event that a follower has adds the digest of its stream's name. In a heartbeat, each event
/// that was sent on this connection also adds the digest of its JSON.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SliceSum(Digest);

impl SliceSum {
    /// Reads a sum as it is displayed.
    pub fn parse(text: &str) -> Option<Self> {
        bits(text).map(|bits| Self(Digest::from_u128(bits)))
    }

    /// Adds a number of events of a stream.
    pub fn add(&mut self, stream: &str, events: u64) {
        self.0 = self.0.with(times(stream, events));
    }

    /// Takes away a number of events of a stream.
    pub fn remove(&mut self, stream: &str, events: u64) {
        self.0 = self.0.without(times(stream, events));
    }

    /// Adds the JSON of an event that was sent.
    pub fn add_json(&mut self, json: &str) {
        self.add(json, 1);
    }

    /// Returns the sum of two sums.
    pub const fn with(self, other: Self) -> Self {
        Self(self.0.with(other.0))
    }
}

impl fmt::Display for SliceSum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

fn times(text: &str, count: u64) -> Digest {
    Digest::from_u128(Digest::of(text.as_bytes()).to_u128().wrapping_mul(count.into()))
}

#[cfg(test)]
mod tests {
    use super::StreamFinder;

    #[test]
    fn a_stream_is_found_only_where_a_parser_would_agree() {
        let finder = StreamFinder::default();
        assert_eq!(finder.find(r#"{"id":"1","subject":"ä-1","data":{}}"#), Some("ä-1"));
        for unclear in [
            r#"{"data":{"subject":"a"}}"#,
            r#"{"subject":"a","subject":"b"}"#,
            r#"{"subject":"a","s\u0075bject":"b"}"#,
            r#"{"type":"subject","subject":"a"}"#,
            r#"{"subject":"a\"b"}"#,
            r#"{"subject":7}"#,
            r#"{"subject":""}"#,
        ] {
            assert_eq!(finder.find(unclear), None, "{unclear}");
        }
    }
}
