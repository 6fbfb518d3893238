//! Active-active regions: each keeps a log, takes writes at any time, and sends them to the others.
//!
//! A [`Site`] holds the state of a region: a log of all changes, its own and the others', in the
//! order in which it learned of them, and the rows that follow from them. It sends each new change
//! to the other sites, and tells them repeatedly which changes it has, so that they send again what
//! was lost. No region waits for another: they go on when cut off, and agree once they are not.
//!
//! Whatever follows from the set of changes is the same everywhere, whatever the order of arrival:
//! the merged log, ordered by [`Stamp`]s, and the rows with their conflicts ([`crate::conflict`]).
//!
//! ```
//! use everview_cluster::clock::Region;
//! use everview_cluster::conflict::{Deed, Policy, Write};
//! use everview_cluster::exchange::{Site, SiteConfig, SiteInput, SiteOutput};
//! use everview_core::{Timestamp, Value};
//!
//! let [one, two] = [1, 2].map(Region::new);
//! let site = |region, peer| Site::new(SiteConfig::new(region, vec![peer], Policy::by_field()), vec![]);
//! let (mut here, mut there) = (site(one, two).unwrap(), site(two, one).unwrap());
//! let now = Timestamp::from_millis(1_000);
//!
//! let deed = Deed::write([("city", Write::Put(Value::text("Bern")))]);
//! let mut out = Vec::new();
//! here.step(now, SiteInput::Write { row: "customer-7".into(), deed, data: "{}".into() }, &mut out);
//! for output in out {
//!     if let SiteOutput::Send { message, .. } = output {
//!         there.step(now, SiteInput::Message { from: one, message }, &mut Vec::new());
//!     }
//! }
//! assert_eq!(here.resolved("customer-7"), there.resolved("customer-7"));
//! ```

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use everview_core::{NewEvent, Timestamp};

use crate::broken_rule::BrokenRule;
use crate::clock::{HybridClock, HybridTime, Inbox, MergedLog, Region, Stamp, VersionVector};
use crate::conflict::{Change, ChangeError, Deed, Policy, Resolved, Row};

/// The maximum number of changes that are held back until their causes are there.
const MAX_HELD_BACK: usize = 10_000;

/// The maximum number of milliseconds by which a change may be ahead of a site's clock.
const MAX_AHEAD_MS: i64 = 300_000;

/// The settings of a site.
#[derive(Debug, Clone)]
pub struct SiteConfig {
    /// The site's region.
    pub region: Region,
    /// The other regions.
    pub peers: Vec<Region>,
    /// The policy for conflicting changes; the same in all regions.
    pub policy: Arc<Policy>,
    /// The milliseconds between two announcements of the site's version vector; at least 1.
    pub every_ms: i64,
    /// The maximum number of changes in one message; at least 1.
    pub batch: usize,
    /// The rule that it breaks. Only the simulator sets one.
    pub(crate) weakness: BrokenRule,
}

impl SiteConfig {
    /// Creates the settings of a site that tells its peers every 250 ms which changes it has, and
    /// sends up to 64 changes at once.
    pub fn new(region: Region, peers: Vec<Region>, policy: Policy) -> Self {
        let policy = Arc::new(policy);
        Self { region, peers, policy, every_ms: 250, batch: 64, weakness: BrokenRule::default() }
    }
}

/// An input of a site.
#[derive(Debug, Clone)]
pub enum SiteInput {
    /// Time has passed.
    Tick,
    /// A client changes a row.
    Write {
        /// The row.
        row: String,
        /// The operation on the row.
        deed: Deed,
        /// The data of the event, as JSON.
        data: String,
    },
    /// A client wants an overruled change back.
    Restore {
        /// The stamp of that change.
        stamp: Stamp,
    },
    /// Another site sent a message.
    Message {
        /// Its region.
        from: Region,
        /// The message.
        message: SiteMessage,
    },
}

/// A message between sites.
#[derive(Debug, Clone)]
pub enum SiteMessage {
    /// The sender has these changes.
    Have(VersionVector),
    /// Changes, causes before effects.
    Changes(Vec<Arc<Change>>),
}

/// An output of a site. The log that the site has then must be on disk before any of them is
/// carried out: a number that others know must not be given to another change after a crash.
#[derive(Debug, Clone)]
pub enum SiteOutput {
    /// Send a message to another site.
    Send {
        /// Its region.
        to: Region,
        /// The message.
        message: SiteMessage,
    },
    /// Tell the client that its change was made.
    Made(Arc<Change>),
    /// A change was inserted into the merged log.
    Merged {
        /// The change.
        change: Arc<Change>,
        /// The number of changes that follow it.
        following: usize,
    },
    /// Step again at this time at the latest.
    WaitUntil(Timestamp),
}

/// The state of a region.
#[derive(Debug)]
pub struct Site {
    config: SiteConfig,
    clock: HybridClock,
    inbox: Inbox<Arc<Change>>,
    /// In the order in which the site learned of them.
    log: Vec<Arc<Change>>,
    merged: MergedLog<Arc<Change>>,
    rows: BTreeMap<String, Row>,
    /// When the site next announces its version vector.
    due: Timestamp,
}

impl Site {
    /// Creates a site from its stored log.
    ///
    /// # Errors
    ///
    /// Returns an error if the log has a change that the policy has no rule for.
    pub fn new(config: SiteConfig, log: Vec<Arc<Change>>) -> Result<Self, ChangeError> {
        let latest = log.iter().map(|change| change.stamp.time).max();
        let mut site = Self {
            clock: HybridClock::new(MAX_AHEAD_MS, latest.unwrap_or(HybridTime::default())),
            inbox: Inbox::new(MAX_HELD_BACK),
            log: Vec::new(),
            merged: MergedLog::default(),
            rows: BTreeMap::new(),
            due: Timestamp::MIN,
            config,
        };
        for change in log {
            let mut ready = Vec::new();
            // A log has causes before effects, so none of its changes is held back.
            let taken = site.inbox.offer(change.stamp, change.seen.clone(), change, &mut ready);
            debug_assert_eq!(taken, Ok(()));
            ready.into_iter().try_for_each(|change| site.store(&change).map(drop))?;
        }
        Ok(site)
    }

    /// Returns all changes in the order in which the site learned of them. This has to be on disk.
    pub fn log(&self) -> &[Arc<Change>] {
        &self.log
    }

    /// Returns the changes in the order that all regions agree on.
    pub fn merged(&self) -> impl Iterator<Item = &Arc<Change>> {
        let is_by_arrival = self.config.weakness.merges_by_arrival();
        let agreed = (!is_by_arrival).then(|| self.merged.iter().map(|(_, change)| change));
        let arrived = is_by_arrival.then_some(&self.log);
        agreed.into_iter().flatten().chain(arrived.into_iter().flatten())
    }

    /// Returns which changes are here.
    pub const fn seen(&self) -> &VersionVector {
        self.inbox.seen()
    }

    /// Returns the number of changes that wait for their causes.
    pub fn held_back(&self) -> usize {
        self.inbox.waiting()
    }

    /// Returns the names of the rows, in order.
    pub fn rows(&self) -> impl Iterator<Item = &str> {
        self.rows.keys().map(String::as_str)
    }

    /// Returns what a row shows and its conflicts, or `None` if it was never written to.
    pub fn resolved(&self, row: &str) -> Option<Resolved> {
        self.rows.get(row).map(Row::resolve)
    }

    /// Handles an input at a time of the machine's clock, and adds to `out` what is to be done.
    ///
    /// A change that the policy has no rule for is not made here, and not accepted from elsewhere.
    pub fn step(&mut self, now: Timestamp, input: SiteInput, out: &mut Vec<SiteOutput>) {
        match input {
            SiteInput::Tick => {}
            SiteInput::Write { row: subject, deed, data } => {
                let event_type = "Written".into();
                let id = String::new();
                let source = String::new();
                let event = NewEvent {
                    id,
                    source,
                    event_type,
                    subject,
                    time: None,
                    data,
                    attributes: Vec::new(),
                };
                self.make(now, event, deed, out);
            }
            SiteInput::Restore { stamp } => {
                let known = self.log.iter().find(|change| change.stamp == stamp).cloned();
                if let Some(change) = known {
                    self.make(now, (*change.event).clone(), change.deed.clone(), out);
                }
            }
            SiteInput::Message { from, message: SiteMessage::Have(seen) } => {
                self.send_lacking(from, &seen, out);
            }
            SiteInput::Message { from: to, message: SiteMessage::Changes(changes) } => {
                let is_full = self.config.batch <= changes.len();
                for change in changes {
                    self.take_in(now, change, out);
                }
                if is_full {
                    // The sender may have more.
                    let message = SiteMessage::Have(self.seen().clone());
                    out.push(SiteOutput::Send { to, message });
                }
            }
        }
        // A clock that was set back does not silence the site.
        let next = now.plus_millis(self.config.every_ms.max(1));
        if self.due <= now || next < self.due {
            self.due = next;
            for &to in &self.config.peers {
                let message = SiteMessage::Have(self.seen().clone());
                out.push(SiteOutput::Send { to, message });
            }
        }
        out.push(SiteOutput::WaitUntil(self.due));
    }

    fn make(&mut self, now: Timestamp, event: NewEvent, deed: Deed, out: &mut Vec<SiteOutput>) {
        let region = self.config.region;
        let number = self.seen().get(region) + 1;
        let source = format!("/region/{}", region.get());
        let event = NewEvent { id: number.to_string(), source, ..event };
        let stamp = Stamp { time: self.clock.latest(), region, number };
        let mut change =
            Change { stamp, seen: self.seen().clone(), event: Arc::new(event.clone()), deed };
        // Checked before a number is used up.
        if self.config.policy.check(&change).is_err() {
            return;
        }
        self.inbox.make(region);
        change.stamp.time = self.clock.tick(now);
        change.event = Arc::new(NewEvent { time: Some(change.stamp.time.wall), ..event });
        let change = Arc::new(change);
        self.merge(&change, out);
        out.push(SiteOutput::Made(change.clone()));
        for &to in &self.config.peers {
            let message = SiteMessage::Changes([change.clone()].into());
            out.push(SiteOutput::Send { to, message });
        }
    }

    /// Sends a batch of the changes that another site lacks. It asks for the next one itself.
    fn send_lacking(&self, to: Region, seen: &VersionVector, out: &mut Vec<SiteOutput>) {
        // The other site mostly has everything.
        if seen.includes(self.seen()) {
            return;
        }
        let lacking = self.log.iter().filter(|change| !seen.has_seen(&change.stamp));
        let changes: Vec<_> = lacking.take(self.config.batch.max(1)).cloned().collect();
        if !changes.is_empty() {
            out.push(SiteOutput::Send { to, message: SiteMessage::Changes(changes) });
        }
    }

    fn take_in(&mut self, now: Timestamp, change: Arc<Change>, out: &mut Vec<SiteOutput>) {
        // A change that is too far ahead, that has no rule, or for which the inbox is full is
        // dropped here: the other site sends it again.
        if self.config.policy.check(&change).is_err()
            || self.clock.hear(now, change.stamp.time).is_err()
        {
            return;
        }
        let mut ready = Vec::new();
        let mut seen = change.seen.clone();
        if self.config.weakness.ignores_causes() {
            seen = VersionVector::new();
        }
        if self.inbox.offer(change.stamp, seen, change, &mut ready).is_ok() {
            for change in &ready {
                self.merge(change, out);
            }
        }
    }

    fn merge(&mut self, change: &Arc<Change>, out: &mut Vec<SiteOutput>) {
        // The change was checked before.
        if let Ok(following) = self.store(change) {
            let following = if self.config.weakness.merges_by_arrival() { 0 } else { following };
            out.push(SiteOutput::Merged { change: change.clone(), following });
        }
    }

    /// Adds a change to the log, the merged log and its row. Returns the number of changes after
    /// it.
    fn store(&mut self, change: &Arc<Change>) -> Result<usize, ChangeError> {
        let row = self.rows.entry(change.event.subject.clone());
        let policy = &self.config.policy;
        row.or_insert_with(|| Row::new(policy.clone())).insert((**change).clone())?;
        self.log.push(change.clone());
        Ok(self.merged.insert(change.stamp, change.clone()).unwrap_or(0))
    }
}

#[cfg(test)]
mod tests;
