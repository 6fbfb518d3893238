//! The messages that a node sends, and the code that copies its log into an engine.
//!
//! A node responds to `GET /events?after=CURSOR` with server-sent events: first a
//! [`Frame::Continue`] or a [`Frame::Rewind`], then the events in order, with a
//! [`Frame::Heartbeat`] from time to time. The id of each event is its
//! [`Cursor`](everview_cluster::Cursor), so a browser's `EventSource` resumes by itself. A follower
//! that sends [`ACCEPT_PIECES`] gets chunks of many events while it is behind. On the wire, a chunk
//! is called a `piece`. The [`Client`](crate::client::Client) also asks for binary [`block`]s, which
//! take their place while it is far behind.
//!
//! ```text
//! bytes ─► Decoder ─► Link ─► Mirror ─► Merger ─► engine
//! ```
//!
//! The [`Decoder`] parses frames. The [`Link`] passes them to the state machine `Follower` of
//! `everview-cluster`, which checks their order and chooses the node. The [`Mirror`] buffers the
//! resulting appends and rewinds until it is given the engine, and the [`Merger`] orders the events
//! of two regions.
//!
//! The module also has the JSON of a node's reports, such as [`StatusReport`] and
//! [`ClusterReport`].
//!
//! # Invariants
//!
//! - **A chunk is only a faster way to the same state.** If its digest fits, the follower sees only
//!   its first and last event, and the engine reads the lines like those of a file. Any other chunk
//!   goes through the follower event by event. So does a block whose events are not the next ones.
//! - **Events reach the engine only once their [`transaction`] has ended**, so no view shows half
//!   of a command.
//! - **Unknown messages are ignored**, so that later nodes can add some.

mod application;
#[doc(hidden)]
pub mod block;
mod chunk;
mod cluster;
mod conflict;
mod decode;
#[doc(hidden)]
pub mod digests;
mod failover;
mod incident;
mod link;
mod merge;
mod mirror;
mod resume;
mod slice;
mod status;
pub mod transaction;

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use everview_cluster::{History, Lineage, Role};
use everview_core::json::quote;
use everview_core::{Digest, Epoch, Position};

use crate::event_line::write_line;

pub use application::{
    CommandOutcome, CommandsReport, RecentCommand, UserRows, UserView, ViewAsRequest,
};
pub use chunk::{ACCEPT_PIECES, PieceWriter};
pub use cluster::{ClusterReport, IncidentReport, MemberReport, MemberRole, RegionReport};
pub use conflict::{ConflictState, VersionState};
pub use decode::{Decoder, FrameError};
pub(crate) use decode::{bits, cursor};
pub use failover::{FailoverState, IncidentMoment, IncidentState, Phase};
pub use incident::{AbsenceReason, Incident, NodeAbsence, StorePromotion, Takeover, WriteOutage};
pub(crate) use link::{LONE_SUSPICION_MS, PastSummary, SUSPICION_MS, SliceProof};
pub use link::{Link, LinkInput, LinkOutput};
pub use merge::{EventStamp, Merger};
pub use mirror::{Mirror, MirrorError, Mirrored, Request, Wanted};
pub use resume::{Resume, ResumeError};
pub use slice::{
    ACCEPT_PADDED_SNAPSHOT, COMPARE, EXPIRY_HEADER, NO_TAG, RIGHTS_HEADER, ROLE_HEADER,
    SLICE_HEADER, SliceSum, StreamFinder, USER_HEADER, own_key, write_later, write_left,
};
pub use status::{
    FollowerStatus, FollowersReport, HistoryReport, Lag, Liveness, LogStatus, NodeStatus, Period,
    ReactionStatus, Sample, ServerState, SourcePhase, SourceStatus, StatusReport, StoreServer,
    StoreStatus,
};

/// The stream in which a guarded node records changes of its settings, erasures and refusals.
pub const AUDIT_STREAM: &str = "$audit";

pub use crate::AUDIT_TYPE;

/// A server-sent event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Frame {
    /// The events after the client's cursor follow.
    Continue {
        /// The leader's epoch.
        epoch: Epoch,
        /// The history of the log.
        history: History,
        /// The id of the event at the cursor.
        event_id: Option<String>,
    },
    /// The client has events that are not in the log. The events after `position` follow.
    Rewind {
        /// The leader's epoch.
        epoch: Epoch,
        /// The history of the log.
        history: History,
        /// The last position that client and log share.
        position: Position,
    },
    /// An event.
    Event {
        /// The lineage of the term in which it was accepted.
        lineage: Lineage,
        /// Its position.
        position: Position,
        /// The event as the server received it: a `CloudEvent` in JSON.
        json: String,
    },
    /// The state of the node, which also shows that it is alive.
    Heartbeat(NodeHeartbeat),
}

/// The state of a node, as it sends it in heartbeats.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeHeartbeat {
    /// The node's name.
    pub node: String,
    /// Its role.
    pub role: Role,
    /// Its epoch.
    pub epoch: Epoch,
    /// The latest lineage of its log.
    pub lineage: Lineage,
    /// The last event of its log.
    pub head: Position,
    /// The position of its views.
    pub position: Position,
    /// The digest of its views at that position.
    pub digest: Digest,
    /// The digest of the text of the node's definitions.
    pub definitions: Option<Digest>,
    /// The number of clients that follow the node.
    pub followers: Option<u64>,
    /// For a follower with a filter, the position up to which it was sent all that passes.
    pub sent: Option<Position>,
    /// For a follower of a slice, the sum over its events up to there.
    pub sum: Option<SliceSum>,
    /// For a follower of a slice, true if a part of it is closed until the views are repaired.
    pub is_closed: bool,
    /// For a follower of a slice, the views in which the slice gives other rows than the node has.
    pub differing: Vec<String>,
    /// If the node reads tables of a database, true while it has their latest changes.
    pub is_source_current: Option<bool>,
}

impl Frame {
    /// Appends the frame to `out` in the format of server-sent events.
    pub fn write(&self, out: &mut String) {
        // Writing to a String cannot fail, here and below.
        match self {
            Self::Continue { epoch, history, event_id } => {
                let _ = write!(out, "event: continue\ndata: {{\"epoch\":{},", epoch.get());
                write_history(history, out);
                if let Some(id) = event_id {
                    out.push_str(",\"event_id\":");
                    quote(id, out);
                }
                out.push('}');
            }
            Self::Rewind { epoch, history, position } => {
                let epoch = epoch.get();
                let position = position.get();
                let _ = write!(out, "event: rewind\ndata: {{\"epoch\":{epoch},");
                write_history(history, out);
                let _ = write!(out, ",\"position\":{position}}}");
            }
            Self::Event { lineage, position, json } => {
                write_event(*lineage, *position, json, out);
                return;
            }
            Self::Heartbeat(pulse) => return digests::write_heartbeat(pulse, None, out),
        }
        out.push_str("\n\n");
    }
}

/// Appends an event to `out` in the format of server-sent events, with its cursor as its id. Line
/// breaks in its JSON become spaces, which mean the same there.
pub fn write_event(lineage: Lineage, position: Position, json: &str, out: &mut String) {
    // Writing to a String cannot fail.
    let _ = write!(out, "id: {lineage}.{}\ndata: ", position.get());
    write_data(json, out);
}

fn write_data(json: &str, out: &mut String) {
    write_line(json, out);
    out.push('\n');
}

impl NodeHeartbeat {
    /// Appends the members of its JSON object to `out`.
    fn write_members(&self, out: &mut String) {
        // Writing to a String cannot fail, here and below.
        out.push_str("\"node\":");
        quote(&self.node, out);
        let Self { role, epoch, lineage, head, position, digest, .. } = self;
        let _ = write!(
            out,
            ",\"role\":\"{role}\",\"epoch\":{},\"lineage\":\"{lineage}\",\"head\":{},\
             \"views\":{{\"position\":{},\"digest\":\"{digest}\"}}",
            epoch.get(),
            head.get(),
            position.get()
        );
        if let Some(definitions) = self.definitions {
            let _ = write!(out, ",\"definitions\":\"{definitions}\"");
        }
        if let Some(followers) = self.followers {
            let _ = write!(out, ",\"followers\":{followers}");
        }
        if let Some(sent) = self.sent {
            let _ = write!(out, ",\"sent\":{}", sent.get());
        }
        if let Some(sum) = self.sum {
            let _ = write!(out, ",\"sum\":\"{sum}\"");
        }
        if let Some(is_current) = self.is_source_current {
            let _ = write!(out, ",\"source\":{is_current}");
        }
        if self.is_closed {
            out.push_str(",\"closed\":true");
        }
        for (index, view) in self.differing.iter().enumerate() {
            out.push_str(if index == 0 { ",\"differing\":[" } else { "," });
            quote(view, out);
        }
        if !self.differing.is_empty() {
            out.push(']');
        }
    }
}

fn write_history(history: &History, out: &mut String) {
    out.push_str("\"history\":[");
    for (number, term) in history.terms().iter().enumerate() {
        let comma = if number == 0 { "" } else { "," };
        let lineage = term.lineage;
        let epoch = term.epoch.get();
        let first = term.first.get();
        let _ =
            write!(out, "{comma}{{\"lineage\":\"{lineage}\",\"epoch\":{epoch},\"first\":{first}}}");
    }
    out.push(']');
}

#[cfg(test)]
mod tests;
