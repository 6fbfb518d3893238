//! Two regions with a log each. Both take writes at any time, and fetch those of the other.
//!
//! A region stamps its events with a hybrid time. Engines fold them in the order of the stamps
//! ([`Merger`](everview_protocol::wire::Merger)), so regions with the same events have equal views.

mod conflicts;
mod exchange;

use std::path::PathBuf;

use everview_core::Position;
use everview_protocol::wire::EventStamp;

use crate::clock;
use crate::log::{LogError, LogReader};
pub(crate) use conflicts::conflicts;
pub(crate) use exchange::Exchange;

/// The settings of a node in one of two regions, for [`Server::region`](crate::Server::region).
#[derive(Debug, Clone, clap::Args)]
#[command(next_help_heading = "Regions")]
pub struct Region {
    /// The number of this node's region, which differs from that of the other
    #[arg(long = "region", value_name = "NUMBER", required = false, requires = "peers")]
    pub(crate) number: u8,

    #[arg(long = "peer", value_name = "URL", requires = "number")]
    #[arg(
        help = "A node of the other region; may be repeated. EVERVIEW_KEY is a viewer's key there"
    )]
    peers: Vec<String>,

    /// Trust the certificates in this PEM file instead of the public authorities
    #[arg(long, value_name = "FILE", requires = "number")]
    peer_trust: Option<PathBuf>,
}

impl Region {
    /// Creates the settings from the number of this region, and a node of the other one. The
    /// variable `EVERVIEW_KEY` has a key for it, if it asks for one.
    pub fn new(number: u8, peer: impl Into<String>) -> Self {
        Self { number, peers: vec![peer.into()], peer_trust: None }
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
}

/// Returns the times of the latest events of both regions in a log, as a stamp of `region`. They
/// are read from the log, since any node of the region may have written them.
pub(crate) fn latest(
    log: &mut dyn LogReader,
    head: Position,
    region: u8,
) -> Result<EventStamp, LogError> {
    let mut seen = 0;
    for before in (0..head.get()).rev() {
        let found = log.read(Position::new(before), 1)?.pop();
        match found.and_then(|record| EventStamp::of(&record.json)) {
            Some(own) if own.region == region => {
                return Ok(EventStamp { seen: seen.max(own.seen), ..own });
            }
            Some(other) => seen = seen.max(other.time),
            None => {}
        }
    }
    Ok(EventStamp { time: 0, region, seen })
}

/// Returns the stamp of the event after the latest ones.
pub(crate) fn next(latest: EventStamp) -> EventStamp {
    let time = (latest.time.max(latest.seen) + 1).max(clock::now().micros().unsigned_abs());
    EventStamp { time, ..latest }
}
