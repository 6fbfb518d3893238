//! Appends what an import brings to the shared log. Nodes may write beside it.

use std::time::{Duration, Instant};

use everview_cluster::Term;
use everview_core::{Epoch, Position};

use super::{Replica, StartTimeout};
use crate::cluster::entry::EntryChange;
use crate::log::{EventLog as _, LogError, MovedEvent, MovedReceipt, MovedRows};
use crate::platform::traces::Spans;

/// How long it may take to find out whether an entry has arrived.
const TIMEOUT: Duration = Duration::from_secs(30);

impl Replica {
    /// Returns true if no heartbeat of a node arrives.
    pub fn is_alone(&self) -> bool {
        self.cluster.listen();
        self.cluster.members().alive(Instant::now()).next().is_none()
    }

    /// Appends the change that `prepare` returns, if any. It is made again if another entry came first.
    pub(super) fn import<T>(
        &mut self,
        mut prepare: impl FnMut(&mut Self) -> Result<(Option<EntryChange>, T), LogError>,
    ) -> Result<T, LogError> {
        loop {
            if !StartTimeout::ToStart.run(|| self.wait_for_write_turn())? {
                continue;
            }
            let (change, made) = prepare(self)?;
            let Some(change) = change else { return Ok(made) };
            if self.append(change, Spans::default(), Instant::now() + TIMEOUT)? {
                return Ok(made);
            }
        }
    }

    /// Appends the events that the log lacks. They move whole if they have to come `after` a position.
    pub fn import_events(
        &mut self,
        events: &[MovedEvent],
        after: Option<Position>,
    ) -> Result<MovedRows, LogError> {
        self.import(|Self { copy, store, mark, inherited_slots, .. }| {
            let mut next = mark.slots.max(inherited_slots.last().map_or(0, |last| last + 1));
            let mut made = copy.prepare_events(events, after, &mut |keys, kept| {
                if let Some(slot) = kept.filter(|slot| inherited_slots.contains(slot)) {
                    return Ok(slot);
                }
                let Some(slot) = kept.filter(|slot| next <= *slot) else {
                    return store.allocate_slot(keys, &mut next);
                };
                next = slot.saturating_add(1);
                store.provide_secret(keys, slot).map(|()| slot)
            })?;
            let rows = std::mem::take(&mut made.rows);
            Ok(((0 < rows.count()).then_some(EntryChange::Group(rows)), made))
        })
    }

    /// Appends receipts. If a node gives one of them meanwhile, that one stays.
    pub fn import_receipts(&mut self, receipts: &[MovedReceipt]) -> Result<(), LogError> {
        self.import(|replica| {
            Ok((Some(EntryChange::Group(replica.copy.prepare_receipts(receipts)?)), ()))
        })
    }

    pub fn import_erasure(&mut self, slot: u32) -> Result<(), LogError> {
        self.import(|_| Ok((Some(EntryChange::Erasure(slot)), ())))
    }

    pub fn import_definitions(&mut self, text: &str) -> Result<(), LogError> {
        self.import(|_| Ok((Some(EntryChange::Definitions(text.into())), ())))
    }

    /// Goes on in the term of another log. It has to be the last one of the copy, or begin at its end.
    pub fn import_term(&mut self, term: Term) -> Result<(), LogError> {
        self.needs_term = false;
        self.import(|replica| {
            let is_next = term.first == replica.copy.head().next();
            let lineage = term.lineage.get();
            let epoch = term.epoch.get();
            let leader = replica.mark.leader.clone();
            Ok((is_next.then_some(EntryChange::Term { lineage, epoch, leader }), ()))
        })
    }

    /// Begins a term with a higher epoch than this one, and than all of the log.
    pub fn begin_after(&mut self, epoch: Epoch) -> Result<(), LogError> {
        self.highest = self.highest.max(epoch);
        self.needs_term = true;
        self.import(|_| Ok((None, ())))
    }
}
