//! Fetches the events of the other region, merges them into the log, and asks how that region stands.
//!
//! The log drops those that it has. So whenever either log may have lost events, all are fetched.

use std::collections::BTreeSet;
use std::error::Error;
use std::io::{BufRead as _, BufReader, Read as _};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use everview_cluster::Role;
use everview_core::{Epoch, EventParser, Limits, Position};
use everview_sync::wire::{EventStamp, Resume};
use futures_executor::block_on;
use reqwest::Url;
use reqwest::blocking::{Client, Response};
use serde::Deserialize;
use tokio_rustls::rustls::ClientConfig;

use super::Region;
use super::comparison::RegionDigests;
use super::deciding_region::PeerAccess;
use super::duplicates::{MergePlan, StampedEvent, replacement_records};
use super::watch::PeerAnswer;
use crate::log::transaction::{halves, may_end_batch};
use crate::log::{LogError, SUPERSEDED_TYPE, epoch_of_clock};
use crate::node::{EndedPart, Node};
use crate::platform::http_client::{self, ProxyPolicy};
use crate::platform::logging::printable;
use crate::platform::tls::CertificateError;
use crate::platform::{clock, logging};
use crate::services::Services;
use crate::writer::{AppendRequest, ClusterJob, WriteError};

/// The time between two requests, as in the simulation.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The time between two requests for the peer's digests.
const STATE_INTERVAL: Duration = Duration::from_secs(1);

/// How long a peer may take to begin its response, and may be silent within it.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);

/// The maximum number of microseconds by which an event may be ahead of this machine's clock.
const MAX_AHEAD: u64 = 300_000_000;

/// The bytes of JSON after which events are appended.
const BATCH_BYTES: usize = 256 << 10;

/// The most bytes of the peer's state that are read.
const MAX_STATE_BYTES: u64 = 64 << 10;

/// How often a batch is planned anew because a local write has taken one of its ids meanwhile.
const MAX_PLANS: usize = 5;

/// The state of the exchange.
pub(crate) struct RegionExchange {
    settings: Region,
    tls: ClientConfig,
    /// Made on the thread of the exchange, since it must not be made within a runtime.
    client: Option<Client>,
    /// The number of rewrites of the own log before the cursor was reached, and whether the node led.
    own_state: (u64, bool),
    /// The cursor in the other log up to which there is nothing to fetch.
    cursor: String,
    /// The erased streams that the other log has before the cursor.
    unerased: BTreeSet<String>,
    state_fetched: Option<Instant>,
    /// An epoch above those of any log that this region had before the node started.
    fresh_epoch: Epoch,
}

/// The part of a peer's `/conflicts` that is read.
#[derive(Deserialize)]
struct PeerState {
    region: Option<u8>,
    digests: Option<RegionDigests>,
}

impl RegionExchange {
    /// Starts its thread, which ends with the node.
    pub(crate) fn start(self, services: &Arc<Services>) -> std::io::Result<()> {
        services.region.peer_access.get_or_init(|| PeerAccess {
            urls: self.settings.peers.clone(),
            tls: self.tls.clone(),
            reactions_in: self.settings.reactions_in,
        });
        let supervisor = services.node.supervisor.clone();
        let services = Arc::downgrade(services);
        let run = move || {
            if catch_unwind(AssertUnwindSafe(|| self.run(&services))).is_err() {
                supervisor.report(EndedPart::Thread("exchange"));
            }
        };
        thread::Builder::new().name("exchange".into()).spawn(run).map(drop)
    }

    /// `own` are the files of the node's certificate and key.
    pub(crate) fn new(settings: Region, own: Option<&[PathBuf]>) -> Result<Self, CertificateError> {
        let own = settings.peer_certificate.as_deref().or(own);
        let tls = http_client::tls(settings.peer_trust.as_deref(), own)?;
        let (cursor, unerased, state_fetched) = Default::default();
        Ok(Self {
            settings,
            tls,
            client: None,
            own_state: (0, false),
            cursor,
            unerased,
            state_fetched,
            fresh_epoch: epoch_of_clock(),
        })
    }

    /// Runs until the node is dropped, which it does not hold while it waits for a peer.
    fn run(mut self, services: &Weak<Services>) {
        loop {
            let fetched = self.fetch_events(services).and_then(|()| self.fetch_state(services));
            let problem = fetched
                .err()
                .map(|error| format!("{}: {error}", without_user(&self.settings.peers[0])));
            if problem.is_some() {
                self.settings.peers.rotate_left(1);
                // The next peer may need another route.
                self.client = None;
            }
            let tell = |services: Arc<Services>| {
                std::mem::replace(&mut services.region.summary().problem, problem.clone())
            };
            let Some(before) = services.upgrade().map(tell) else { return };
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

    fn begin_again(&mut self) {
        self.cursor.clear();
        self.unerased.clear();
    }

    fn fetch_events(&mut self, services: &Weak<Services>) -> Result<(), Box<dyn Error>> {
        let held = || services.upgrade().ok_or(WriteError::Stopped);
        let is_leader = held()?.node.node_heartbeat().role == Role::Leader;
        let rewrites = held()?.node.feed.rewrites();
        if std::mem::replace(&mut self.own_state, (rewrites, is_leader)) != self.own_state {
            self.begin_again();
        }
        // A standby only looks for erased streams, until the other region has confirmed its erasures.
        let is_awaited = 0 < held()?.region.peer_clean_since.receiver_count();
        if !is_leader && !is_awaited && held()?.region.summary().unerased == 0 {
            return Ok(());
        }
        let cursor = self.cursor.clone();
        let response = self.ask("events", ("after", &cursor))?;
        if response.status() == 410 {
            self.begin_again();
            return Ok(());
        }
        let header = |name| response.headers().get(name).and_then(|text| text.to_str().ok());
        let end = header("everview-cursor").map(String::from);
        let end = end.ok_or_else(|| format!("it answers {}", response.status()))?;
        self.check_region(header("everview-region").and_then(|text| text.parse().ok()))?;
        let mut position = cursor.parse::<Resume>().unwrap_or_default().position();
        let mut lines = BufReader::new(response);
        let mut events = Vec::new();
        let mut bytes = 0;
        loop {
            let mut line = String::new();
            let is_end =
                lines.by_ref().take(Limits::default().record_bytes as u64).read_line(&mut line)?
                    == 0;
            let json = line.trim_end();
            if !is_end {
                check_clock(json)?;
                position = position.next();
                bytes += json.len();
                let event =
                    StampedEvent { event: EventParser::default().parse(json)?, json: json.into() };
                events.push((position, event));
            }
            if is_end && 0 < bytes || BATCH_BYTES < bytes && may_end_batch(json, bytes) {
                self.take(&*held()?, std::mem::take(&mut events), is_leader)?;
                bytes = 0;
            }
            if is_end {
                break;
            }
        }
        self.cursor = end;
        let state = &held()?.region;
        state.summary().unerased = self.unerased.len() as u64;
        state.peer_clean_since.send_replace(self.unerased.is_empty().then_some(rewrites));
        Ok(())
    }

    fn take(
        &mut self,
        services: &Services,
        mut fetched: Vec<(Position, StampedEvent)>,
        is_leader: bool,
    ) -> Result<(), WriteError> {
        block_on(services.leave_out_erased(&mut fetched, &mut self.unerased))?;
        // The others are from the backup that both regions began with, or are erased there.
        let is_stamped = |event: &StampedEvent| is_leader && EventStamp::of(&event.json).is_some();
        let events: Vec<_> =
            fetched.into_iter().map(|(_, event)| event).filter(is_stamped).collect();
        for event in &events {
            block_on(services.note_asked_erasures(event))?;
        }
        for _ in 1..MAX_PLANS {
            match merge(&services.node, self.fresh_epoch, events.clone()) {
                Err(WriteError::OtherEvent { .. }) => {}
                merged => return merged,
            }
        }
        merge(&services.node, self.fresh_epoch, events)
    }

    /// Asks the peer for its digests. On a standby, only this shows whether the peer can be reached.
    fn fetch_state(&mut self, services: &Weak<Services>) -> Result<(), Box<dyn Error>> {
        if self.state_fetched.is_some_and(|time| time.elapsed() < STATE_INTERVAL) {
            return Ok(());
        }
        let response = self.ask("conflicts", ("limit", "0"))?;
        if !response.status().is_success() {
            return Err(format!("it answers {}", response.status()).into());
        }
        self.state_fetched = Some(Instant::now());
        let state = serde_json::from_reader(BufReader::new(response.take(MAX_STATE_BYTES)))?;
        let PeerState { region, digests: Some(digests) } = state else { return Ok(()) };
        let answer = PeerAnswer {
            region: self.check_region(region)?,
            heard_ms: clock::now().millis(),
            digests,
        };
        services
            .upgrade()
            .ok_or(WriteError::Stopped)?
            .region
            .peer_answer
            .send_replace(Some(answer));
        Ok(())
    }

    fn check_region(&self, found: Option<u8>) -> Result<u8, &'static str> {
        found
            .filter(|it| *it != self.settings.number)
            .ok_or("expected a node with another --region")
    }

    /// Asks the first peer for a route.
    fn ask(&mut self, route: &str, parameter: (&str, &str)) -> Result<Response, String> {
        let mut ask = || -> Result<Response, Box<dyn Error>> {
            let address = format!("{}/{route}", self.settings.peers[0].trim_end_matches('/'));
            let url = Url::parse_with_params(&address, [parameter])?;
            let builder = || http_client::builder(self.tls.clone(), ProxyPolicy::to(&address));
            let new = || http_client::blocking(builder(), Some(RESPONSE_TIMEOUT));
            let client = self.client.take().map_or_else(new, Ok)?;
            Ok(self.client.insert(client).get(url).headers(http_client::key()).send()?)
        };
        ask().map_err(|error| http_client::reason(&*error))
    }
}

fn check_clock(json: &str) -> Result<(), &'static str> {
    let latest = clock::now().micros().unsigned_abs() + MAX_AHEAD;
    match EventStamp::of(json) {
        Some(stamp) if latest < stamp.time => {
            Err("an event is more than 5 minutes ahead: correct the clocks")
        }
        _ => Ok(()),
    }
}

/// Merges fetched events into the log.
fn merge(node: &Node, fresh_epoch: Epoch, events: Vec<StampedEvent>) -> Result<(), WriteError> {
    if events.is_empty() {
        return Ok(());
    }
    let MergePlan { appended, replaced } =
        block_on(node.writer.read_only(move |_, log| MergePlan::new(log, events)))??;
    let was_lost = |it: &StampedEvent| {
        EventStamp::of(&it.json).map(|stamp| stamp.region) == node.region
            && it.event.event_type != SUPERSEDED_TYPE
    };
    // The region was rebuilt, and the clients of its former log refuse a lower epoch.
    if appended.iter().any(was_lost) {
        block_on(node.writer.in_cluster(ClusterJob::RaiseEpoch(fresh_epoch)))?;
    }
    append(node, &appended)?;
    if !replaced.is_empty() {
        let count = replaced.len();
        let records = node.writer.read_only(move |_, log| replacement_records(log, &replaced));
        // If another node has taken these numbers, it has rewritten the log, and all is fetched again.
        if block_on(node.writer.add_metadata_records(block_on(records)??))? {
            logging::info!(
                count,
                "earlier events of the other region replace events with their ids"
            );
        }
    }
    Ok(())
}

/// Appends events, except one that is too large for the store.
fn append(node: &Node, events: &[StampedEvent]) -> Result<(), WriteError> {
    if events.is_empty() {
        return Ok(());
    }
    let lines = events.iter().map(|it| (it.event.clone(), it.json.clone())).collect();
    match block_on(node.writer.append_own(AppendRequest { events: lines, expected: None })) {
        Err(WriteError::Log(error)) if matches!(*error, LogError::TooLarge { .. }) => {
            if events.len() == 1 {
                node.metrics.left_out.inc();
                logging::warn!("left out an event of the other region: {error}");
                return Ok(());
            }
            let (first, second) = halves(events, |event| &event.json);
            append(node, first).and_then(|()| append(node, second))
        }
        appended => appended.map(drop),
    }
}

/// Returns a URL without the user and the password that it may have.
fn without_user(address: &str) -> &str {
    address.rsplit_once('@').map_or(address, |(_, rest)| rest)
}
