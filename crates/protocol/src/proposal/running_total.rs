//! Finds the numbers that restate earlier events, so that their sum would count something twice.
//!
//! That shows only from one event of a stream to its next. So this sample has whole streams, where that of the
//! profile has single events from the whole log.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Decimal, Log, Position, Value};

use super::fields::values_of;
use super::profile::number;

const MAX_STREAMS: usize = 200;
const MAX_EVENTS: usize = 1_000;

/// The maximum number of events among which those of the streams are looked for.
const MAX_SEARCHED: usize = 200_000;

/// The first events of the first streams, each with its stream and the values of its fields.
pub(super) struct StreamSample(Vec<(u32, BTreeMap<String, Value>)>);

/// The steps of a number from each event to the next one of its group.
#[derive(Default)]
struct Steps {
    all: usize,
    rises: usize,
    falls: usize,
}

impl Steps {
    fn of<G: Ord>(numbers: impl Iterator<Item = (G, Decimal)>) -> Self {
        let mut previous = BTreeMap::new();
        let mut steps = Self::default();
        for (group, number) in numbers {
            if let Some(before) = previous.insert(group, number) {
                steps.all += 1;
                steps.rises += usize::from(before < number);
                steps.falls += usize::from(number < before);
            }
        }
        steps
    }
}

impl StreamSample {
    pub(super) fn of(log: &Log) -> Self {
        let mut streams = BTreeSet::new();
        let positions = (log.base().next().get()..=log.head().get()).map(Position::new);
        let events = positions.take(MAX_SEARCHED).filter_map(|position| {
            let stream = log.stream_code(position)?;
            if streams.len() < MAX_STREAMS {
                streams.insert(stream);
            }
            let event = streams.contains(&stream).then(|| log.get(position))??;
            Some((stream, values_of(&event.data)))
        });
        Self(events.take(MAX_EVENTS).collect())
    }

    /// Returns true if a field is a running total, or if the events of a stream repeat it. A file may have its
    /// newest events first, so either direction counts.
    pub(super) fn is_restated(&self, path: &str) -> bool {
        let numbers: Vec<_> =
            self.0.iter().filter_map(|event| Some((event, number(event.1.get(path)?)?))).collect();
        let Some(((_, first_fields), first)) = numbers.first() else { return false };
        // A fixed fee with a few exceptions restates nothing.
        let is_varied = 4 <= numbers.iter().filter(|(_, number)| number != first).count();
        let Steps { all, rises, falls } =
            Steps::of(numbers.iter().map(|((stream, _), number)| (stream, *number)));
        // A table without streams may have a running total for each value of a column, such as a country.
        let runs_within = |by: &String| {
            let Steps { rises, falls, .. } =
                Steps::of(numbers.iter().map(|((_, fields), number)| (fields.get(by), *number)));
            (numbers.len() / 4).max(30).max(rises.min(falls) * 50) <= rises.max(falls)
        };
        is_varied && 4 <= all && rises.min(falls) * 10 <= all
            || first_fields.keys().any(runs_within)
    }
}
