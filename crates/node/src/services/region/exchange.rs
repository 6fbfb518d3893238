//! Fetches the events of the other region, and appends them to the log.
//!
//! The log drops those that it has. So whenever either log may have lost events, all are fetched.

use std::error::Error;
use std::io::{BufRead as _, BufReader, Read as _};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::thread;
use std::time::Duration;

use everview_cluster::Role;
use everview_core::{Limits, NewEvent};
use everview_protocol::wire::EventStamp;
use futures_executor::block_on;
use reqwest::Url;
use reqwest::blocking::{Client, Response};
use tokio_rustls::rustls::ClientConfig;

use super::Region;
use crate::log::LogError;
use crate::log::transaction::{halves, may_end_batch};
use crate::node::{EndedPart, Node};
use crate::platform::http_client::{self, ProxyPolicy};
use crate::platform::logging::printable;
use crate::platform::tls::CertificateError;
use crate::platform::{clock, logging};
use crate::writer::{AppendRequest, WriteError};

/// The time between two requests, as in the simulation.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// How long a peer may take to begin its response, and may be silent within it.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);

/// The maximum number of microseconds by which an event may be ahead of this machine's clock.
const MAX_AHEAD: u64 = 300_000_000;

/// The bytes of JSON after which events are appended.
const BATCH_BYTES: usize = 256 << 10;

/// The state of the exchange.
pub(crate) struct RegionExchange {
    settings: Region,
    tls: ClientConfig,
    /// Made on the thread of the exchange, since it must not be made within a runtime.
    client: Option<Client>,
    /// The number of rewrites of the own log before the cursor was reached.
    rewrites: u64,
    /// The cursor in the other log up to which there is nothing to fetch.
    cursor: String,
}

impl RegionExchange {
    /// Starts its thread, which ends with the node.
    pub(crate) fn start(self, node: &Arc<Node>) -> std::io::Result<()> {
        let supervisor = node.supervisor.clone();
        let node = Arc::downgrade(node);
        let run = move || {
            if catch_unwind(AssertUnwindSafe(|| self.run(&node))).is_err() {
                supervisor.report(EndedPart::Thread("exchange"));
            }
        };
        thread::Builder::new().name("exchange".into()).spawn(run).map(drop)
    }

    /// `own` are the files of the node's certificate and key.
    pub(crate) fn new(settings: Region, own: Option<&[PathBuf]>) -> Result<Self, CertificateError> {
        let own = settings.peer_certificate.as_deref().or(own);
        let tls = http_client::tls(settings.peer_trust.as_deref(), own)?;
        Ok(Self { settings, tls, client: None, rewrites: 0, cursor: String::new() })
    }

    /// Runs until the node is dropped, which it does not hold while it waits for a peer.
    fn run(mut self, node: &Weak<Node>) {
        loop {
            let fetched = self.fetch(node);
            let problem = fetched
                .err()
                .map(|error| format!("{}: {error}", without_user(&self.settings.peers[0])));
            if problem.is_some() {
                self.settings.peers.rotate_left(1);
                // The next peer may need another route.
                self.client = None;
            }
            let Some(before) =
                node.upgrade().map(|node| node.exchange_problem.send_replace(problem.clone()))
            else {
                return;
            };
            match (before, problem) {
                (None, Some(problem)) => {
                    logging::warn!("no events of the other region from {}", printable(&problem));
                }
                (Some(_), None) => logging::info!("events of the other region arrive again"),
                _ => {}
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    fn fetch(&mut self, node: &Weak<Node>) -> Result<(), Box<dyn Error>> {
        let held = || node.upgrade().ok_or(WriteError::Stopped);
        if held()?.node_heartbeat().role != Role::Leader {
            return Ok(());
        }
        if std::mem::replace(&mut self.rewrites, held()?.feed.rewrites()) != self.rewrites {
            self.cursor.clear();
        }
        let response = self.ask().map_err(|error| http_client::reason(&*error))?;
        if response.status() == 410 {
            self.cursor.clear();
            return Ok(());
        }
        let cursor = response
            .headers()
            .get("everview-cursor")
            .ok_or_else(|| format!("it answers {}", response.status()))?
            .to_str()?
            .to_owned();
        let region = response
            .headers()
            .get("everview-region")
            .and_then(|text| text.to_str().ok()?.parse().ok());
        if region.is_none_or(|region: u8| region == self.settings.number) {
            return Err("expected a node with another --region".into());
        }
        let mut lines = BufReader::new(response);
        let mut events = Vec::new();
        let mut bytes = 0;
        loop {
            let mut line = String::new();
            let is_end =
                lines.by_ref().take(Limits::default().record_bytes as u64).read_line(&mut line)?
                    == 0;
            if self.may_be_new(&line)? {
                bytes += line.len();
                events.push((NewEvent::from_json(&line)?, line.trim_end().to_owned()));
            }
            if is_end || BATCH_BYTES < bytes && may_end_batch(line.trim_end(), bytes) {
                append(&*held()?, &std::mem::take(&mut events))?;
                bytes = 0;
            }
            if is_end {
                self.cursor = cursor;
                return Ok(());
            }
        }
    }

    /// Asks the first peer for the events after the cursor.
    fn ask(&mut self) -> Result<Response, Box<dyn Error>> {
        let events = format!("{}/events", self.settings.peers[0].trim_end_matches('/'));
        let url = Url::parse_with_params(&events, [("after", &self.cursor)])?;
        let builder = || http_client::builder(self.tls.clone(), ProxyPolicy::to(&events));
        let new = || http_client::blocking(builder(), Some(RESPONSE_TIMEOUT));
        let client = self.client.take().map_or_else(new, Ok)?;
        Ok(self.client.insert(client).get(url).headers(http_client::key()).send()?)
    }

    /// Returns true for the events of the other region, and the first time for own ones too.
    fn may_be_new(&self, json: &str) -> Result<bool, &'static str> {
        let stamp = EventStamp::of(json)
            .filter(|stamp| stamp.region != self.settings.number || self.cursor.is_empty());
        let Some(stamp) = stamp else { return Ok(false) };
        if clock::now().micros().unsigned_abs() + MAX_AHEAD < stamp.time {
            return Err("an event is more than 5 minutes ahead: correct the clocks");
        }
        Ok(true)
    }
}

/// Appends events, except those that the log can never take.
fn append(node: &Node, events: &[(NewEvent, String)]) -> Result<(), WriteError> {
    if events.is_empty() {
        return Ok(());
    }
    let Err(error) =
        block_on(node.writer.append_own(AppendRequest { events: events.into(), expected: None }))
    else {
        return Ok(());
    };
    let is_final = match &error {
        _ if error.is_erased() => true,
        WriteError::Log(error) => matches!(**error, LogError::TooLarge { .. }),
        other => matches!(other, WriteError::OtherEvent { .. }),
    };
    match events.len() {
        _ if !is_final => Err(error),
        1 => {
            node.metrics.left_out.inc();
            // The error of a taken id names it.
            let reason = match error {
                WriteError::OtherEvent { position, .. } => format!("event {position} has its id"),
                error => error.to_string(),
            };
            logging::warn!("left out an event of the other region: {reason}");
            Ok(())
        }
        _ => {
            let (first, second) = halves(events, |(_, json)| json);
            append(node, first).and_then(|()| append(node, second))
        }
    }
}

/// Returns a URL without the user and the password that it may have.
fn without_user(address: &str) -> &str {
    address.rsplit_once('@').map_or(address, |(_, rest)| rest)
}
