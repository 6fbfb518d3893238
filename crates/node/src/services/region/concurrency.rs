//! Finds the pairs of events that were written without knowledge of each other, and that touch one
//! stream or one row.
//!
//! A partition may leave thousands of events on each side of one stream, and all pairs would be
//! millions. So each event is paired only with the first one of the other region that it had not seen.
//! Every concurrent event is then in a conflict, and events that arrive later change no pair.
//!
//! Only declared table views have conflicts of rows. The code of a projector or reducer may add or
//! overwrite, and nothing says which.

use std::collections::BTreeMap;

use everview_core::{
    Engine, Key, Position, ReadError, RowWrite, TableDefinition, Timestamp, Value, ViewDefinition,
};
use everview_sync::wire::EventStamp;

use super::stamps::{StampId, StampedEvents};
use crate::log::OWN_SOURCE;

/// The most rows that are shown with a conflict.
const MAX_SHARED_ROWS: usize = 4;

/// What became of the earlier of two concurrent events, from the least to the most serious.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ConflictOutcome {
    #[default]
    BothCount,
    /// The later one has set a cell, whose values after both events are given.
    Overwritten {
        column: String,
        values: [String; 2],
    },
    /// The later one has brought back the row that the earlier one had deleted.
    Recreated,
    Deleted,
    /// Both had one id, so the later one does not count.
    Superseded,
}

/// The row on which two events met, if any, and the outcome.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ConflictEffect {
    /// A view, and a key as text.
    pub(super) row: Option<(String, String)>,
    pub(super) outcome: ConflictOutcome,
    /// Some rows that both events wrote, by view and key, even if they only added to them.
    pub(super) shared_rows: Vec<(String, Key)>,
}

/// An event, and the first one of the other region that it had not seen in one of its places.
pub(super) struct ConcurrentPair {
    pub(super) event: StampId,
    pub(super) unseen: StampId,
    /// The position of the later of both.
    pub(super) later: Position,
    pub(super) effect: ConflictEffect,
}

struct ComparedEvent {
    stamp: EventStamp,
    position: Position,
    stream: Option<u32>,
    time: Option<Timestamp>,
    /// The rows that it wrote, by their numbers in [`ComparedEvents::rows`].
    writes: BTreeMap<usize, CellWrites>,
}

/// What an event did to a row.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct CellWrites {
    deletes: bool,
    set: BTreeMap<String, Value>,
    /// The columns of sums, extremes and lists, which every event counts in.
    accumulated: Vec<String>,
}

impl CellWrites {
    fn new(
        table: &TableDefinition,
        columns: &[String],
        write: &RowWrite,
        time: Option<Timestamp>,
    ) -> Self {
        let mut writes = Self::default();
        for (_, clause) in write.clauses.iter().filter_map(|index| table.on.get(*index)) {
            writes.deletes = clause.delete;
            for (name, _) in &clause.set {
                let cell = columns.iter().zip(&*write.row).find(|(column, _)| *column == name);
                writes.set.extend(cell.map(|(_, value)| (name.clone(), value.clone())));
            }
            let sums = [&clause.add, &clause.max, &clause.min].into_iter().flatten();
            let names =
                sums.map(|(name, _)| name).chain(clause.append.iter().map(|(name, _)| name));
            writes.accumulated.extend(names.cloned());
        }
        // A total often has the time of its last event, which no application would want to resolve.
        if let Some(time) = time.filter(|_| !writes.accumulated.is_empty()) {
            writes.set.retain(|_, value| value.to_string().parse().ok() != Some(time));
        }
        writes
    }

    /// Returns a column that this write takes from an earlier one.
    fn overwritten(&self, earlier: &Self) -> Option<&String> {
        let differs = |(name, value): &(&String, &Value)| {
            earlier.accumulated.contains(name)
                || earlier.set.get(*name).is_some_and(|it| it != *value)
        };
        self.set.iter().find(differs).map(|(name, _)| name)
    }

    /// Returns false for additions to a total, also if they set its label to the same value.
    fn clashes_with(&self, other: &Self) -> bool {
        let only_sets = |it: &Self| it.accumulated.is_empty();
        let both_set = !self.set.is_empty() && !other.set.is_empty();
        self.deletes
            || other.deletes
            || both_set && (only_sets(self) || only_sets(other))
            || self.overwritten(other).or(other.overwritten(self)).is_some()
    }

    fn outcome_after(&self, earlier: &Self) -> ConflictOutcome {
        match (earlier.deletes, self.deletes, self.overwritten(earlier)) {
            (false, true, _) => ConflictOutcome::Deleted,
            (true, false, _) => ConflictOutcome::Recreated,
            (false, false, Some(column)) => {
                let value =
                    |it: &Self| it.set.get(column).map_or("an addition".into(), Value::to_string);
                let values = [value(earlier), value(self)];
                ConflictOutcome::Overwritten { column: column.clone(), values }
            }
            _ => ConflictOutcome::BothCount,
        }
    }
}

/// Some events in the agreed order, each of which is concurrent with another one.
struct ComparedEvents {
    events: Vec<ComparedEvent>,
    /// Each row that they wrote: a view and a key.
    rows: Vec<(String, Key)>,
}

/// Returns the pairs of all events whose stamps are later than `since`.
pub(super) fn pairs_since(
    engine: &mut Engine,
    unstamped: u64,
    since: u64,
) -> Result<Vec<ConcurrentPair>, ReadError> {
    let events = concurrent_events(StampedEvents { log: engine.log(), unstamped }, since);
    let mut compared = ComparedEvents { events, rows: Vec::new() };
    compared.read_writes(engine)?;
    let mut streams = BTreeMap::<_, Vec<_>>::new();
    let mut rows = vec![Vec::new(); compared.rows.len()];
    for event in &compared.events {
        streams.entry(event.stream).or_default().push(event);
        event.writes.keys().for_each(|row| rows[*row].push(event));
    }
    let mut pairs = Vec::new();
    for events in streams.values() {
        pairs.extend(first_unseen(events, since, |_| (), |(), ()| true));
    }
    for (row, events) in rows.iter().enumerate() {
        let found = first_unseen(events, since, |it| &it.writes[&row], CellWrites::clashes_with);
        pairs.extend(found.into_iter().filter(|(event, unseen)| event.stream != unseen.stream));
    }
    let pair = |(event, unseen): (&ComparedEvent, &ComparedEvent)| ConcurrentPair {
        event: event.stamp.into(),
        unseen: unseen.stamp.into(),
        later: event.position.max(unseen.position),
        effect: compared.effect(event, unseen),
    };
    Ok(pairs.into_iter().map(pair).collect())
}

/// Returns the events after `since` that are concurrent with any other, and those others.
fn concurrent_events(stamped: StampedEvents<'_>, since: u64) -> Vec<ComparedEvent> {
    let start = stamped.after(since).map(|(stamp, _)| stamp.seen).fold(since, u64::min);
    let compared = |(stamp, event): (EventStamp, everview_core::Event<'_>)| {
        (event.source != OWN_SOURCE).then(|| ComparedEvent {
            stamp,
            position: event.position,
            stream: stamped.log.stream_code(event.position),
            time: event.time,
            writes: BTreeMap::new(),
        })
    };
    let mut events: Vec<_> = stamped.after(start).filter_map(compared).collect();
    let mut regions = BTreeMap::<_, Vec<_>>::new();
    for event in &events {
        regions.entry(event.stamp.region).or_default().push(event.stamp);
    }
    events.retain(|ComparedEvent { stamp, .. }| {
        regions.iter().filter(|(region, _)| **region != stamp.region).any(|(_, others)| {
            let unseen = others.get(others.partition_point(|other| other.time <= stamp.seen));
            unseen.is_some_and(|unseen| unseen.seen < stamp.time)
        })
    });
    events
}

/// Pairs each event after `since` with the first concurrent one whose `kind` clashes with its own.
fn first_unseen<'a, Kind: Ord + Copy>(
    events: &[&'a ComparedEvent],
    since: u64,
    kind: impl Fn(&'a ComparedEvent) -> Kind,
    clash: impl Fn(Kind, Kind) -> bool,
) -> Vec<(&'a ComparedEvent, &'a ComparedEvent)> {
    // The events in the last search of each kind that did not clash. A busy total has no others.
    let mut skipped = BTreeMap::<_, std::ops::Range<usize>>::new();
    let mut pairs = Vec::new();
    for &event in events.iter().filter(|event| since < event.stamp.time) {
        let EventStamp { time, region, seen } = event.stamp;
        let start = events.partition_point(|other| other.stamp.time <= seen);
        let skipped = skipped.entry((region, kind(event))).or_default();
        if !(skipped.start..=skipped.end).contains(&start) {
            *skipped = start..start;
        }
        let mut others = events[skipped.end..].iter();
        skipped.end += others
            .position(|other| other.stamp.region != region && clash(kind(event), kind(other)))
            .unwrap_or(events.len() - skipped.end);
        let unseen = events.get(skipped.end).filter(|other| other.stamp.seen < time);
        pairs.extend(unseen.map(|unseen| (event, *unseen)));
    }
    pairs
}

impl ComparedEvents {
    fn read_writes(&mut self, engine: &mut Engine) -> Result<(), ReadError> {
        let positions: Vec<_> = self.events.iter().map(|event| event.position).collect();
        for (name, definition) in &engine.definitions().views.clone() {
            let view = engine.view(name).filter(|view| view.failure().is_none());
            let (ViewDefinition::Table(table), Some(view)) = (definition, view) else { continue };
            let columns = view.columns().to_vec();
            let mut numbers = BTreeMap::new();
            for write in engine.row_writes(name, &positions)? {
                let row = *numbers.entry(write.key.clone()).or_insert_with(|| {
                    self.rows.push((name.clone(), write.key.clone()));
                    self.rows.len() - 1
                });
                let event = &mut self.events[positions.partition_point(|it| *it < write.position)];
                event.writes.insert(row, CellWrites::new(table, &columns, &write, event.time));
            }
        }
        Ok(())
    }

    /// Returns the most serious effect among the rows on which two events clash.
    fn effect(&self, one: &ComparedEvent, other: &ComparedEvent) -> ConflictEffect {
        let (earlier, later) = if one.stamp < other.stamp { (one, other) } else { (other, one) };
        let effects = later.writes.iter().filter_map(|(row, writes)| {
            let before = earlier.writes.get(row).filter(|before| writes.clashes_with(before))?;
            let (view, key) = &self.rows[*row];
            Some((writes.outcome_after(before), (view.clone(), key_text(key))))
        });
        let (outcome, row) = effects.max().unzip();
        let shared = later.writes.keys().filter(|row| earlier.writes.contains_key(row));
        let mut shared: Vec<_> = shared.map(|row| &self.rows[*row]).collect();
        // The row of the outcome comes first.
        shared.sort_by_key(|(view, key)| {
            row.as_ref().is_none_or(|(own, text)| own != view || *text != key_text(key))
        });
        let shared_rows = shared.into_iter().take(MAX_SHARED_ROWS).cloned().collect();
        ConflictEffect { row, outcome: outcome.unwrap_or_default(), shared_rows }
    }
}

pub(super) fn key_text(key: &Key) -> String {
    key.iter().map(Value::to_string).collect::<Vec<_>>().join(", ")
}
