//! Copies the entries of the shared log, and notices when that has become another history.

use std::thread;
use std::time::{Duration, Instant};

use bytes::Bytes;
use everview_cluster::{Lineage, Term};
use everview_core::Epoch;
use everview_sync::wire::IncidentReport;
use serde::{Deserialize, Serialize};

use super::{Replica, StartTimeout, of_other_log};
use crate::cluster::entry::{EntryChange, EntryHash, SharedLogEntry, encode, hash, read_or_skip};
use crate::cluster::store::PostgresTimeline;
use crate::log::{BatchRows, EventLog as _, LogError};
use crate::platform::metrics::{Fact, TimelineArrival};
use crate::platform::traces::Spans;
use crate::platform::{clock, logging};

/// The names of the notes in the copy.
const MARK: &str = "mark";
const DEFINITIONS: &str = "definitions";
const INCIDENTS: &str = "incidents";
const FENCE: &str = "fence";
const TIMELINE: &str = "timeline";

/// The number of incidents that a node lists.
const MAX_INCIDENTS: usize = 10;

/// How long the server that a node reads from may lag behind the store's leader.
const MAX_READ_LAG: Duration = Duration::from_secs(1);

/// How far the shared log is copied.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct ReplicationMark {
    /// The number of the last entry.
    pub(super) number: u64,
    pub(super) last: EntryHash,
    /// The first entry, which tells this log from all others.
    first: EntryHash,
    /// The position of the last event.
    head: u64,
    /// The first slot that no subject has.
    pub(super) slots: u32,
    pub(super) leader: Option<String>,
}

impl Replica {
    pub(super) fn read_notes(&mut self) -> Result<(), LogError> {
        let mark = self.copy.note(MARK)?.and_then(|bytes| postcard::from_bytes(&bytes).ok());
        self.mark = mark.unwrap_or_default();
        if self.mark.head != self.copy.head().get() {
            return self.start_over();
        }
        self.read_erasures()?;
        self.fence = self.copy.note(FENCE)?.and_then(|bytes| postcard::from_bytes(&bytes).ok());
        let definitions =
            self.copy.note(DEFINITIONS)?.map(|bytes| self.store.codec.open(0, &bytes));
        let definitions = definitions.transpose()?.and_then(|text| String::from_utf8(text).ok());
        self.cluster.definitions.send_replace(definitions);
        let incidents = self.copy.note(INCIDENTS)?.unwrap_or_default();
        let mut members = self.cluster.members();
        members.facts.incidents = serde_json::from_slice(&incidents).unwrap_or_default();
        members.leader.clone_from(&self.mark.leader);
        Ok(())
    }

    /// Makes the copy a beginning of the shared log, which ends at the entry `head`.
    pub(super) fn verify(&mut self, head: u64) -> Result<(), LogError> {
        self.is_verified = false;
        let known = self.copy.note(TIMELINE)?.and_then(|bytes| postcard::from_bytes(&bytes).ok());
        let timeline = self.store.current()?.timeline(known);
        let timeline = timeline.map_err(|error| self.store.give_up(error.to_string()))?;
        let arrival = timeline.map(|timeline| self.arrival(known, timeline)).transpose()?.flatten();
        let ReplicationMark { number, first, .. } = self.mark;
        if head < number
            && self.ahead_since.get_or_insert_with(Instant::now).elapsed()
                < self.store.current()?.staleness()
        {
            return Err(self.store.give_up(format!("expected {number} entries, found {head}")));
        }
        if head < number || self.last_differs()? {
            if head == 0 || self.hash_of(1)? != first {
                return Err(of_other_log(&self.folder));
            }
            self.give_back(head)?;
        } else if self.copy.is_damaged() {
            logging::error!("this node's copy of the log is damaged, and is made anew");
            self.start_over()?;
        }
        if let Some(timeline) = timeline {
            self.copy.set_note((TIMELINE, &encode(&timeline)?))?;
        }
        // It says that this node has reported its lost events, so it comes after those.
        self.cluster.members().new_facts.extend(arrival.map(Fact::Arrived));
        // After a restore, secrets may be lost or erased without an entry that says so.
        self.load_secrets()?;
        self.is_verified = true;
        self.ahead_since = None;
        Ok(())
    }

    /// Returns the fact that this node has reached a promoted server for the first time, if so.
    fn arrival(
        &self,
        known: Option<PostgresTimeline>,
        timeline: PostgresTimeline,
    ) -> Result<Option<TimelineArrival>, LogError> {
        if known == Some(timeline) || timeline.number() == 1 {
            return Ok(None);
        }
        let server = self.store.current()?.promotion();
        let mut members = self.cluster.members();
        // The nodes that were silent on the old timeline may have run on this one.
        members.connected = Instant::now();
        Ok(Some(TimelineArrival {
            // A node that starts may have no name yet. The observer adds it.
            node: String::new(),
            at_ms: clock::now().millis().unsigned_abs(),
            timeline: timeline.number(),
            server: server.name,
            replayed_ms: server.replayed_ms,
            has_earlier_copy: known.is_some_and(|known| known.is_replaced_by(timeline)),
            was_synchronous: members.store.is_synchronous,
        }))
    }

    /// Notices a store that was restored while this node did not look. If it has grown to its old
    /// length, no number shows that, and this node's next entry would be void for all others.
    pub(super) fn compare_after_gap(&mut self) -> Result<(), LogError> {
        if self.store.take_gap() { self.compare_last() } else { Ok(()) }
    }

    /// Ends the connection unless the store has the last entry of the copy.
    fn compare_last(&mut self) -> Result<(), LogError> {
        if self.last_differs()? {
            return Err(self.store.give_up("it has become another history".into()));
        }
        Ok(())
    }

    /// Returns true if the store has another entry in the place of the copy's last one.
    fn last_differs(&mut self) -> Result<bool, LogError> {
        Ok(0 < self.mark.number && self.hash_of(self.mark.number)? != self.mark.last)
    }

    /// Replaces a copy whose end the store has lost. The old one is kept for the operator.
    fn give_back(&mut self, head: u64) -> Result<(), LogError> {
        let history = self.copy.history().clone();
        let end = self.copy.head();
        let file = self.folder.join(format!("lost-{}.sqlite", clock::now().millis()));
        self.copy.reader()?.back_up(&file)?;
        logging::error!(
            "the shared log has lost its latest entries. {} is a backup with them",
            file.display()
        );
        self.start_over()?;
        self.read_to(head)?;
        let shared = history.parting(end, self.copy.history()).min(self.copy.head());
        let events = end.get() - shared.get();
        let position = shared.next().get();
        let epoch = history.terms().iter().rfind(|term| term.first.get() <= position);
        let epoch = epoch.map_or(0, |term| term.epoch.get());
        let mut members = self.cluster.members();
        members.all_lost += events;
        members.new_facts.extend((0 < events).then_some(Fact::Lost { position, epoch, events }));
        logging::warn!(events, "the log is copied anew, without the lost events");
        Ok(())
    }

    pub(super) fn start_over(&mut self) -> Result<(), LogError> {
        self.cluster.members().is_copying_anew = true;
        self.copy.clear()?;
        self.sent.is_copied = false;
        self.mark = ReplicationMark::default();
        self.fence = None;
        self.needs_term = true;
        self.waiting_since = None;
        self.publisher.rewritten(&mut self.copy, []);
        self.read_erasures()?;
        self.load_secrets()
    }

    fn hash_of(&mut self, number: u64) -> Result<EntryHash, LogError> {
        Ok(hash(&self.page(number - 1)?[0].1))
    }

    /// Returns at least one entry. The store is known to have the next one.
    pub(super) fn page(&mut self, after: u64) -> Result<Vec<(u64, Bytes)>, LogError> {
        let start = Instant::now();
        while start.elapsed() < MAX_READ_LAG {
            let page = self.store.call(async |store| store.read(after).await)?;
            if !page.is_empty() {
                return Ok(page);
            }
            thread::sleep(start.elapsed() / 2);
        }
        Err(self.store.give_up(format!("expected entry {}, found none", after + 1)))
    }

    /// Copies the entries up to this one at least.
    pub(super) fn read_to(&mut self, last: u64) -> Result<(), LogError> {
        if self.starting.is_some() {
            return self.read_in_batches(last);
        }
        while self.mark.number < last {
            for (number, bytes) in self.page(self.mark.number)? {
                self.apply(number, &bytes)?;
            }
        }
        Ok(())
    }

    /// Copies the next entry. A group is written together with the mark. Other changes may be
    /// applied again after a crash.
    pub(super) fn apply(&mut self, number: u64, bytes: &[u8]) -> Result<(), LogError> {
        if number != self.mark.number + 1 {
            let next = self.mark.number + 1;
            return Err(LogError::Unsuitable(format!(
                "expected entry {next}, found entry {number}. If no node wrote that one, delete \
                 it; otherwise restore the store"
            )));
        }
        self.cluster.members().blockage.note_entry(Instant::now());
        let entry = read_or_skip(number, bytes, &self.store.codec, &self.skipped);
        let entry = entry.map_err(|error| {
            LogError::Unsuitable(format!(
                "this node stops before entry {number} ({error}). If no node wrote it, start \
                 every node with --skip-entry {number}"
            ))
        })?;
        let mut mark = ReplicationMark { number, last: hash(bytes), ..self.mark.clone() };
        if number == 1 {
            mark.first = mark.last;
        }
        let change = match entry {
            Some(SharedLogEntry { previous, change, .. }) if previous == self.mark.last => change,
            other => return self.pass_over(mark, other.is_some()),
        };
        match change {
            EntryChange::Group(rows) => return self.insert(rows, mark),
            EntryChange::Term { lineage, epoch, leader } => {
                let lineage = Lineage::new(lineage);
                let epoch = Epoch::new(epoch);
                self.copy.begin(Term { lineage, epoch, first: self.copy.head().next() })?;
                self.publisher.begin_term(&self.copy);
                if leader != mark.leader {
                    self.change_leader(leader.as_deref());
                }
                self.highest = self.highest.max(epoch);
                mark.leader = leader;
            }
            EntryChange::Erasure(slot) => self.erase(&[slot])?,
            EntryChange::Erasures(slots) => self.erase(&slots)?,
            EntryChange::DroppedStreams(streams) => {
                mark.slots =
                    streams.iter().map(|it| it.slot.saturating_add(1)).fold(mark.slots, u32::max);
                self.prepare_secrets(&self.erased_streams.slots_of_dropped(&streams), mark.slots)?;
                self.copy.add_dropped_streams(&streams)?;
            }
            EntryChange::Fence => {
                self.copy.set_note((FENCE, &encode(&number)?))?;
                self.fence = Some(number);
            }
            EntryChange::Definitions(text) => {
                self.copy.set_note((DEFINITIONS, &self.store.codec.wrap(0, text.as_bytes())?))?;
                self.cluster.definitions.send_replace(Some(text));
            }
            EntryChange::Incident(json) => self.list_incident(serde_json::from_str(&json).ok())?,
        }
        self.copy.set_note((MARK, &encode(&mark)?))?;
        self.sent.is_copied |= self.sent.hash == mark.last;
        self.mark = mark;
        Ok(())
    }

    /// Moves the mark past an entry without effect: one that follows another entry than the copy's
    /// last, or one that no node wrote.
    fn pass_over(&mut self, mark: ReplicationMark, is_of_node: bool) -> Result<(), LogError> {
        // Either its writer had another history, or this node has.
        self.compare_last()?;
        let before = self.mark.number;
        if !is_of_node {
            logging::warn!(
                "entry {} of the shared log is skipped, since no node wrote it",
                mark.number
            );
        } else if 0 < before
            && SharedLogEntry::read(before, &self.page(before - 1)?[0].1, &self.store.codec)
                .is_err()
        {
            // The writer of this entry read something else there, which must not be dropped.
            let detail = format!("entry {before} of the shared log was changed");
            return Err(LogError::Corrupt { detail });
        }
        self.copy.set_note((MARK, &encode(&mark)?))?;
        self.mark = mark;
        Ok(())
    }

    /// Returns true if the shared log has had these definitions. This may read all of it.
    pub(crate) fn has_had_definitions(&mut self, text: &str) -> Result<bool, LogError> {
        let mut after = 0;
        StartTimeout::ToStart.run(|| {
            self.catch_up()?;
            while after < self.mark.number {
                for (number, bytes) in self.page(after)? {
                    let change = SharedLogEntry::read(number, &bytes, &self.store.codec);
                    let change = change.map(|entry| entry.change);
                    if matches!(change, Ok(EntryChange::Definitions(known)) if known == text) {
                        return Ok(true);
                    }
                    after = number;
                }
            }
            Ok(false)
        })
    }

    pub(super) fn insert(
        &mut self,
        rows: BatchRows,
        mut mark: ReplicationMark,
    ) -> Result<(), LogError> {
        mark.slots = mark.slots.max(rows.slots());
        self.prepare_secrets(&self.erased_streams.slots_in(&rows), mark.slots)?;
        // At the start nobody needs the events. But a secret that does not fit has to be noticed.
        let is_read = self.starting.is_none() || self.store.codec.0.is_some();
        let events = if is_read { self.copy.drafts(&rows)? } else { Vec::new() };
        mark.head += rows.count();
        self.copy.insert(rows, (MARK, &encode(&mark)?))?;
        let is_own = self.sent.hash == mark.last;
        self.sent.is_copied |= is_own;
        let spans = if is_own { std::mem::take(&mut self.sent.spans) } else { Spans::default() };
        spans.end();
        self.mark = mark;
        if self.starting.is_none() {
            self.publisher.appended(&mut self.copy, events, spans);
        }
        Ok(())
    }

    fn list_incident(&mut self, incident: Option<IncidentReport>) -> Result<(), LogError> {
        let mut members = self.cluster.members();
        let all = &mut members.facts.incidents;
        all.retain(|other| Some(other) != incident.as_ref());
        all.splice(..0, incident);
        all.truncate(MAX_INCIDENTS);
        let json = serde_json::to_vec(all).unwrap_or_default();
        drop(members);
        self.copy.set_note((INCIDENTS, &json))
    }
}
