//! Asynchronous replication between two regions, each with a log of its own.
//!
//! Both regions accept writes at any time, without waiting for each other. [`Region`] has the
//! settings. On each region's leader, a `RegionExchange` polls `/events` of a peer and appends the
//! other region's events. After a failure it tries the next peer.
//!
//! The two logs thus have their events in different orders. A region stamps its events with a
//! hybrid time, and engines fold them in the order of the stamps
//! ([`Merger`](everview_sync::wire::Merger)), so regions with the same events have equal views.
//!
//! - `duplicates` decides which event counts if both regions have accepted one id or key.
//! - `concurrency` finds the events that did not know of each other, and `conflicts` keeps track of them.
//! - `conflict_events` writes the events by which views get conflicts as rows, and by which these end.
//! - `resolution` ends each conflict once, and `deciding_region` has one region do that for both.
//! - `erasures` carries an erasure to the other region.
//! - `comparison` tells how far the regions are apart, and whether they agree.
//! - `watch` runs these on every node, and `listing` reports them.
//!
//! # Invariants
//!
//! - Fetching is idempotent, since the log drops events that it already has. So the cursor is not
//!   stored: after a start, or if either log may have lost events, all are fetched again, including
//!   this region's own.
//! - Conflicts follow from the stamps and the definitions alone, so both regions find the same ones
//!   without asking each other. Only their resolution has to be an event, which one of them decides.
//! - An event that is more than five minutes ahead of the local clock holds up the exchange.
//! - An event that the log can never accept, such as one of an erased subject, is left out and
//!   counted, so that it does not block those after it.

mod comparison;
mod concurrency;
mod conflict_events;
mod conflicts;
mod deciding_region;
mod duplicates;
mod erasures;
mod exchange;
mod listing;
mod resolution;
mod stamps;
mod watch;

use std::path::PathBuf;

use everview_sync::wire::EventStamp;

use crate::log::EventLog;
use crate::platform::logging;
use crate::writer::NodeLog;
pub(crate) use conflict_events::{ACCEPT_COMMAND, CONFLICT_COLUMN, check_not_of_conflicts};
pub(crate) use deciding_region::{ForwardedRequest, PeerResponse, VIA_REGION};
#[doc(hidden)]
pub use erasures::OTHER_REGION;
pub(crate) use exchange::RegionExchange;
pub(crate) use listing::ConflictList;
pub(crate) use resolution::{OpenConflicts, Resolution, ResolveError};
pub(crate) use watch::{RegionState, RegionSummary};

/// The settings of a node in one of two regions, for `Server::region`.
#[derive(Debug, Clone)]
#[cfg_attr(feature = "clap", derive(clap::Args))]
#[cfg_attr(feature = "clap", command(next_help_heading = "Regions"))]
pub struct Region {
    /// The number of this node's region, which differs from that of the other
    ///
    /// Deciders in Rust recognise the retry of the other region's command only while it would cause the same events.
    ///
    /// Do not pass a position from a response to `at`. Responses and cursors use the order of arrival, whereas `at` and
    /// the time bar use that of the stamps.
    ///
    /// Rows of projectors and reducers have no conflicts of their own. Events that a region wrote before and after it
    /// was rebuilt do not conflict with each other.
    ///
    /// `everview.ConflictFound` leaves out the events' data if it exceeds 256 KiB.
    ///
    /// What remains of erased events stays in the regions that had them, under a name that each gives the stream. A
    /// rebuilt region gets none. Rows that count them then differ, and rows are no longer compared.
    ///
    /// A region that never had an erased stream does not know its name. It accepts a write to it, which is erased when
    /// it reaches the other region.
    ///
    /// A conflict leaves the list when one of its events is erased.
    ///
    /// If concurrent events made a row appear, its repeated job keeps its id only if they have one stream and type, and
    /// the region was not rebuilt. Equal event ids and rows give equal job ids, so two installations with regions
    /// should not share a receiver.
    ///
    /// A row that appears only because an event was replaced is skipped.
    ///
    /// If both regions accept one idempotency key or event id, and the types or the data differ, the later event stays
    /// in its stream as the data of an event `everview.Superseded`, and is listed as a conflict.
    ///
    /// Once a command's events have arrived, the other region accepts each retry, and refuses the key for another
    /// stream or other data with `key-reused`. It tells them apart by deciding the command again. If another release of
    /// the app has decided it, the type and the fields that its first event took from it have to be equal instead. The
    /// server notes that in the event's attribute `everviewcommand`. A rejection, or a command without events, is known
    /// only in its own region.
    #[cfg_attr(
        feature = "clap",
        arg(long = "region", value_name = "NUMBER", required = false, requires = "peers")
    )]
    pub(crate) number: u8,

    #[cfg_attr(feature = "clap", arg(long = "peer", value_name = "URL", requires = "number"))]
    #[cfg_attr(
        feature = "clap",
        arg(
            help = "A node of the other region; may be repeated. EVERVIEW_KEY is a viewer's key there"
        )
    )]
    peers: Vec<String>,

    /// Trust the certificates in this PEM file, or their issuer, instead of the system's and the public ones
    #[cfg_attr(feature = "clap", arg(long, value_name = "FILE", requires = "number"))]
    peer_trust: Option<PathBuf>,

    /// Show the peer this client certificate instead of that of --tls
    #[cfg_attr(feature = "clap", arg(long, num_args = 2, value_names = ["CERTIFICATE", "KEY"], requires = "number"))]
    pub(crate) peer_certificate: Option<Vec<PathBuf>>,

    /// The region that does the work of reactions and resolves conflicts; the nodes of both name the same one
    ///
    /// The other region passes a request to resolve a conflict on to this one, with the operator's key or token, so
    /// both must accept it. While it cannot reach this one, it answers 503 `region-unavailable`.
    ///
    /// After a takeover, each job has the id that it had in the first region, so commands count once, and a receiver
    /// can recognise a repeated webhook. Its body is made anew from the current row. A webhook that was due longer ago
    /// than its `idempotency_window` waits for you instead.
    #[cfg_attr(feature = "clap", arg(long, value_name = "NUMBER", requires = "number"))]
    pub(crate) reactions_in: Option<u8>,
}

impl Region {
    /// Creates the settings from the number of this region, and a node of the other one. The
    /// variable `EVERVIEW_KEY` has a key for it, if it asks for one.
    pub fn new(number: u8, peer: impl Into<String>) -> Self {
        let peers = vec![peer.into()];
        Self { number, peers, peer_trust: None, peer_certificate: None, reactions_in: None }
    }

    /// Adds a node of the other region, for when the first one does not answer.
    pub fn peer(mut self, url: impl Into<String>) -> Self {
        self.peers.push(url.into());
        self
    }

    /// Trusts the certificates in a PEM file. If a peer asks for one, the node shows its own.
    pub fn trust(self, file: impl Into<PathBuf>) -> Self {
        Self { peer_trust: Some(file.into()), ..self }
    }

    /// Shows the peer this client certificate instead of the node's own. Both files are PEM.
    pub fn certificate(self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        Self { peer_certificate: Some(vec![certificate.into(), key.into()]), ..self }
    }

    /// Names the region that does the work of reactions and resolves conflicts. The nodes of both name
    /// the same one.
    pub fn reactions_in(self, number: u8) -> Self {
        Self { reactions_in: Some(number), ..self }
    }
}

/// Warns an operator who may have forgotten `--region`. Leaving a region is allowed, as when the
/// other one is gone for good.
pub(crate) fn note_if_left(log: &NodeLog) {
    let log: &dyn EventLog = match log {
        NodeLog::Own(log) => &**log,
        NodeLog::Shared(replica) => &replica.copy,
    };
    let last = log.reader().and_then(|mut reader| reader.read(log.head().previous(), 1));
    if last.unwrap_or_default().iter().any(|record| EventStamp::of(&record.json).is_some()) {
        logging::warn!(
            "this log was that of a region. Without --region, the other one never \
             gets the events that this node writes",
        );
    }
}
