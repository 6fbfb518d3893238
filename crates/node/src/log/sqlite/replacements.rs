//! Events that the log shows in the place of others.
//!
//! If two regions accept one id, the earlier event counts in both, and so one region has to take back
//! an event. Its row cannot change: it is part of a chain of checksums, and of a shared log. So a
//! metadata record has the event that is read at that position from then on. Followers, views and
//! deciders thus need to know nothing of duplicates.
//!
//! A replacement belongs to the same stream, so versions stay, and it goes with that stream's erasure.
//! Like an erasure, it changes all lineages, which makes followers read the log again.

use std::collections::{BTreeMap, HashMap};
use std::sync::{PoisonError, RwLock, RwLockReadGuard};

use everview_cluster::{History, Lineage, Term};
use everview_core::{NewEvent, Position};

use super::event::identity_of;
use super::fingerprint::Fingerprint;
use super::point_in_time::MetadataSource;
use crate::log::erasable::ErasableRecord;
use crate::log::metadata::REPLACEMENTS;
use crate::log::{LogError, Record};
use crate::platform::logging;

/// An index of the records [`REPLACEMENTS`]. It has no data of events, which an erasure would miss.
#[derive(Debug, Default)]
pub(super) struct Replacements(RwLock<ReplacementIndex>);

#[derive(Debug, Default)]
struct ReplacementIndex {
    /// The position in each record, in their order.
    positions: Vec<Position>,
    /// The number of the last record for each position.
    numbers: BTreeMap<Position, u64>,
    /// The position of each replacement by its source and id, which the log's own index lacks.
    identities: HashMap<Fingerprint, Position>,
}

impl Replacements {
    fn index(&self) -> RwLockReadGuard<'_, ReplacementIndex> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes in the records that are new, and returns true if there were any. An error is only logged,
    /// since a damaged log still serves the events that it can read.
    pub(super) fn catch_up(&self, source: MetadataSource<'_>) -> bool {
        let known = self.count();
        if let Err(error) = self.read_new(source) {
            logging::error!("the log cannot tell whether events are replaced: {error}");
        }
        known < self.count()
    }

    fn read_new(&self, source: MetadataSource<'_>) -> Result<(), LogError> {
        loop {
            let number = self.count() as u64 + 1;
            let Some(record) = source.text(&REPLACEMENTS.name(number))? else { return Ok(()) };
            let position = ErasableRecord::parse(&record).and_then(|it| it.events.first().copied());
            let position = Position::new(position.unwrap_or_default());
            let event = source.open_erasable(&record)?.and_then(|it| NewEvent::from_json(&it).ok());
            let mut index = self.0.write().unwrap_or_else(PoisonError::into_inner);
            index.positions.push(position);
            index.numbers.insert(position, number);
            if let Some(event) = event {
                let identity = identity_of(&event.source, &event.id);
                let identity = source.keys.map_or(identity, |keys| keys.hide(identity));
                index.identities.insert(identity, position);
            }
        }
    }

    pub(super) fn clear(&self) {
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = ReplacementIndex::default();
    }

    fn count(&self) -> usize {
        self.index().positions.len()
    }

    /// Returns the positions of the replacements after the first `known` ones.
    pub(super) fn positions(&self, known: usize) -> Vec<Position> {
        self.index().positions.get(known..).unwrap_or_default().to_vec()
    }

    pub(super) fn find(&self, identity: Fingerprint) -> Option<Position> {
        self.index().identities.get(&identity).copied()
    }

    /// Returns a stored event as it is read.
    pub(super) fn apply(
        &self,
        mut record: Record,
        source: MetadataSource<'_>,
    ) -> Result<Record, LogError> {
        let number = self.index().numbers.get(&record.position).copied();
        if let Some(number) = number
            && let Some(text) = source.text(&REPLACEMENTS.name(number))?
            && let Some(json) = source.open_erasable(&text)?
        {
            record.json = json;
        }
        Ok(record)
    }

    /// Returns a history with the lineages that it has after these replacements.
    pub(super) fn shown(&self, history: History) -> History {
        let mask = match self.count() as u64 {
            0 => return history,
            count => blake3::derive_key("everview replacements", &count.to_le_bytes()),
        };
        let mask = u128::from_le_bytes(std::array::from_fn(|index| mask[index]));
        let masked =
            |term: &Term| Term { lineage: Lineage::new(term.lineage.get() ^ mask), ..*term };
        history.terms().iter().map(masked).collect()
    }
}
