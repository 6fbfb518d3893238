//! Gives an engine the events of a stream that it has forgotten.

use std::cell::RefCell;

use everview_core::{NewEvent, Position, StreamReader};

use crate::feed::uniform;
use crate::log::LogReader;

/// The maximum number of events that are read at a time.
const PAGE_EVENTS: usize = 1_024;

#[derive(Debug)]
pub(crate) struct LogStreams(pub(crate) RefCell<Box<dyn LogReader>>);

impl StreamReader for LogStreams {
    fn read(&self, stream: &str, mut after: Position) -> Option<Vec<(Position, NewEvent)>> {
        let mut events = Vec::new();
        loop {
            let records = self.0.borrow_mut().stream(stream, after, PAGE_EVENTS).ok()?;
            let Some(last) = records.last() else { return Some(events) };
            after = last.position;
            for record in records {
                events.push((record.position, NewEvent::from_json(&uniform(&record.json)).ok()?));
            }
        }
    }
}
