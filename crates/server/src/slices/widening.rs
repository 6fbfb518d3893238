//! Finds a right that an erasure would bring back, by folding the log with and without the stream.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::{Engine, Position};
use everview_protocol::wire::Merger;

use super::closing::{Closing, RELATIONS, fold, pair_of};
use crate::log::{ERASED_STREAM, LogReader, erased_json};
use crate::views::Spilling;

/// The most events that are read at a time.
const PAGE_EVENTS: usize = 4_096;

/// The groups of streams and of users that count, in the order of [`RELATIONS`].
type Rights = [BTreeSet<(String, String)>; 2];

/// Returns a sentence on a right that erasing a stream would add to those at `head`, if there is one.
/// `blank` has the views and no events.
pub(crate) fn gained_right(
    blank: &Engine,
    (log, spilling): (&mut dyn LogReader, &Spilling),
    stream: &str,
    head: Position,
) -> Result<Option<String>, String> {
    let before = rights(blank.clone(), (log, spilling), head, None)?;
    let after = rights(blank.clone(), (log, spilling), head, Some(stream))?;
    Ok(before.iter().zip(&after).find_map(|(before, after)| gain(before, after, stream)))
}

fn gain(
    [streams, members]: &Rights,
    [later_streams, later_members]: &Rights,
    erased: &str,
) -> Option<String> {
    // Nobody is an erased user, and erased streams have no data.
    let counts = |(name, _): &&(String, String)| !name.starts_with(ERASED_STREAM);
    let user = later_members.difference(members).filter(counts).find(|(_, group)| {
        !group.starts_with(ERASED_STREAM)
            || later_streams.iter().filter(counts).any(|(_, its)| its == group)
    });
    if let Some((user, group)) = user {
        return Some(format!("the user `{user}` would gain the group `{group}`"));
    }
    let gained = later_streams.difference(streams).filter(counts).find(|(name, _)| name != erased);
    gained.map(|(name, group)| format!("the stream `{name}` would gain the group `{group}`"))
}

/// Returns the rights that count, and those that would count if nothing were closed. A gain among the
/// latter would show when the data is mended.
fn rights(
    mut engine: Engine,
    (log, spilling): (&mut dyn LogReader, &Spilling),
    head: Position,
    erased: Option<&str>,
) -> Result<[Rights; 2], String> {
    let mut merger = Merger::new(engine.limits());
    while engine.head() < head {
        let after = engine.head();
        let most =
            usize::try_from(head.get() - after.get()).unwrap_or(PAGE_EVENTS).min(PAGE_EVENTS);
        let mut records = log.read(after, most).map_err(|error| error.to_string())?;
        for record in records.iter_mut().filter(|_| erased.is_some()) {
            let event = record.event().map_err(|error| error.to_string())?;
            if erased == Some(&event.subject) {
                record.json =
                    erased_json(record.position.get(), u32::MAX, &event.event_type, event.time);
            }
        }
        fold(&mut engine, &mut merger, &records);
        spilling.bound(&mut engine);
        if records.last().map(|record| record.position) != Some(engine.head()) {
            return Err(format!("the events after {after} cannot be folded"));
        }
    }
    if let Some(view) = engine.basis(&RELATIONS).failed() {
        return Err(format!("the view `{view}` has outgrown its budget"));
    }
    let closed = Closing::default().update(&mut engine, log);
    if let Some(failure) = engine.failure() {
        return Err(failure.to_string());
    }
    let [streams, members] = RELATIONS.map(|name| {
        engine
            .view(name)
            .into_iter()
            .flat_map(everview_core::View::rows)
            .filter_map(|row| pair_of(&row))
            .collect::<BTreeSet<_>>()
    });
    let mut groups = BTreeMap::<&str, usize>::new();
    for (stream, _) in &streams {
        *groups.entry(stream).or_default() += 1;
    }
    let single: BTreeSet<_> =
        streams.iter().filter(|(stream, _)| groups[&**stream] == 1).cloned().collect();
    let is_open = |(name, group): &&(String, String)| {
        !closed.is_all && !closed.names.contains(name) && !closed.names.contains(group)
    };
    let open = [
        single.difference(&closed.streams).filter(is_open).cloned().collect(),
        members.difference(&closed.members).filter(is_open).cloned().collect(),
    ];
    Ok([open, [single, members]])
}
