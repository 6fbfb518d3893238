//! Finds the cells that both regions have set without knowing of each other.

use std::collections::BTreeMap;
use std::sync::Arc;

use everview_cluster::clock::{HybridTime, Region, Stamp};
use everview_cluster::conflict::{Change, Deed, Policy, Row, Write};
use everview_core::{
    Engine, NewEvent, Position, TableDefinition, Timestamp, Value, ViewDefinition, Written,
};
use everview_protocol::session::ConflictState;
use everview_protocol::wire::EventStamp;

/// The number of latest events that are searched.
const SEARCHED: u64 = 10_000;

/// The most conflicts that are returned, and the most changes of a row that are compared.
const MOST: usize = 50;
const CHANGES: usize = 200;

/// Returns the latest conflicts in the views whose key is the subject.
pub(crate) fn conflicts(engine: &mut Engine) -> Vec<ConflictState> {
    let (mut found, views) = (Vec::new(), engine.definitions().views.clone());
    for (stream, regions) in contested(engine) {
        for (view, definition) in &views {
            let ViewDefinition::Table(table) = definition else { continue };
            let Ok(history) = engine.history(view, &[Value::text(&stream)], CHANGES) else {
                continue;
            };
            let mut row = Row::new(Arc::new(Policy::by_field()));
            for written in &history.written {
                // This policy has a rule for every change.
                let _ = change(engine, (table, &history.columns), written, regions)
                    .map(|change| row.insert(change));
            }
            let name = format!("{view}: {stream}");
            found.extend(
                row.resolve().conflicts.iter().map(|conflict| ConflictState::new(&name, conflict)),
            );
        }
    }
    found.sort_by_key(|conflict| {
        std::cmp::Reverse(conflict.versions.last().map(|last| last.number))
    });
    found.truncate(MOST);
    found
}

/// Returns the streams in which an event follows one that its region had not seen, with the regions.
fn contested(engine: &Engine) -> BTreeMap<String, [u8; 2]> {
    let (mut last, mut streams) = (BTreeMap::new(), BTreeMap::new());
    for event in engine.log().after(Position::new(engine.head().get().saturating_sub(SEARCHED))) {
        if let Some(stamp) = EventStamp::of(&event.raw)
            && let Some(before) = last.insert(event.subject, stamp)
            && before.region != stamp.region
            && stamp.seen < before.time
        {
            streams.insert(event.subject.into(), [before.region, stamp.region]);
        }
    }
    streams
}

/// Returns the cells that an event has set. Sums and extremes count all events, and so have no conflicts.
fn change(
    engine: &Engine,
    (table, columns): (&TableDefinition, &[String]),
    written: &Written,
    regions: [u8; 2],
) -> Option<Change> {
    let event = engine.log().get(written.position)?;
    let EventStamp { time, region, seen } = EventStamp::of(&event.raw)?;
    let applies =
        |types: &str| types.split(',').any(|name| ["*", event.event_type].contains(&name.trim()));
    let sets =
        table.on.iter().filter(|(types, _)| applies(types)).flat_map(|(_, clause)| &clause.set);
    let after = written.delta.after.as_ref()?;
    let set = written
        .delta
        .columns()
        .filter(|column| sets.clone().any(|(name, _)| *name == columns[*column]));
    let known = |of| (Region::new(of), if of == region { time.saturating_sub(1) } else { seen });
    let wall = Timestamp::from_micros(time.try_into().ok()?);
    Some(Change {
        // The times of a region only grow, so they serve as the numbers of its changes.
        stamp: Stamp {
            time: HybridTime { wall, count: 0 },
            region: Region::new(region),
            number: time,
        },
        seen: regions.into_iter().map(known).collect(),
        event: NewEvent::from_json(&event.raw).ok()?.into(),
        deed: Deed::write(set.map(|column| (&*columns[column], Write::Put(after[column].clone())))),
    })
}
