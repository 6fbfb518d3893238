//! Finds the cells that both regions have set without knowing of each other.

use std::collections::BTreeMap;
use std::sync::Arc;

use everview_cluster::clock::{HybridTime, Region, Stamp};
use everview_cluster::conflict::{Change, Deed, Policy, Row, Write};
use everview_core::command::EventStore;
use everview_core::{
    Engine, NewEvent, Position, TableDefinition, Timestamp, Value, ViewDefinition, Written,
};
use everview_protocol::session::ConflictState;
use everview_protocol::wire::EventStamp;

/// The number of latest events that are searched.
const SEARCHED: u64 = 10_000;

/// The maximum number of conflicts that are returned, and the maximum number of changes of a row
/// that are compared.
const MAX_CONFLICTS: usize = 50;
const MAX_CHANGES: usize = 200;

/// Returns the latest conflicts in the views whose key is the subject.
pub(crate) fn conflicts(engine: &mut Engine) -> Vec<ConflictState> {
    let mut found = Vec::new();
    let views = engine.definitions().views.clone();
    for (stream, regions) in contested(engine) {
        for (view, definition) in &views {
            let ViewDefinition::Table(table) = definition else { continue };
            let Ok(history) = engine.history(view, &[Value::text(&stream)], MAX_CHANGES) else {
                continue;
            };
            let mut row = Row::new(Arc::new(Policy::by_field()));
            for written in &history.written {
                // This policy has a rule for every change.
                let _ = change(engine, table, &history.columns, written, regions)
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
    found.truncate(MAX_CONFLICTS);
    found
}

/// Returns the streams in which an event follows one that its region had not seen, with the regions.
fn contested(engine: &Engine) -> BTreeMap<String, [u8; 2]> {
    let mut last = BTreeMap::new();
    let mut streams = BTreeMap::new();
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
    table: &TableDefinition,
    columns: &[String],
    written: &Written,
    regions: [u8; 2],
) -> Option<Change> {
    let event = engine.log().get(written.position)?;
    let EventStamp { time, region, seen } = EventStamp::of(&event.raw)?;
    let upcast = EventStore::upcast(engine, &event).ok()?;
    let event_type = upcast.as_ref().map_or(event.event_type, |it| &it.event_type);
    let applies =
        |types: &str| types.split(',').any(|name| ["*", event_type].contains(&name.trim()));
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

#[cfg(test)]
mod tests {
    use everview_core::{Format, Limits, Mapping, Reader};
    use everview_protocol::definitions::parse;

    use super::*;

    #[test]
    fn an_old_event_conflicts_like_the_one_that_it_is_upcast_to() {
        let views = "upcasters.Called.to = 'Named'
            views.names = { key = 'subject', on.Named.set.name = 'data.name' }";
        let mut engine = Engine::default();
        engine.define(&parse(views).unwrap()).unwrap();
        let mut reader =
            Reader::new(Format::Ndjson, &Mapping::cloud_events(), "log", Limits::default())
                .unwrap();
        for (region, event_type) in [(1_u8, "Called"), (2, "Named")] {
            let json = format!(
                r#"{{"specversion":"1.0","id":"{region}","source":"/s","type":"{event_type}","subject":"a","data":{{"name":{region}}}}}"#
            );
            let stamped = EventStamp { time: region.into(), region, seen: 0 }.on(&json);
            engine.read(&mut reader, (stamped + "\n").as_bytes());
        }

        let found = conflicts(&mut engine).into_iter().map(|it| (it.field, it.versions.len()));

        assert_eq!(found.collect::<Vec<_>>(), [(Some("name".into()), 2)]);
    }
}
