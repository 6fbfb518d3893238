//! Checks the versions and ids of events, and adds them to a group.

use everview_core::{NewEvent, Position};

use super::{Append, Appended, Group, WriteError, WriterThread};
use crate::log::{EventLog, LogError};

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Adds events to a group, except those that the log already has.
    pub(super) fn append(
        &mut self,
        group: &mut Group,
        append: Append,
    ) -> Result<Appended, WriteError> {
        let start = group.savepoint();
        let result = self.add(group, append);
        if result.is_err() {
            group.roll_back(start);
        }
        result
    }

    /// Stamps the events of a group that are this region's own, if there are regions.
    pub(super) fn stamp(&mut self, group: &mut Group) -> Result<(), LogError> {
        let Some(clock) = &mut self.clock else { return Ok(()) };
        clock.stamp(&mut *self.reader, group.after, &mut group.drafts)
    }

    fn add(&mut self, group: &mut Group, append: Append) -> Result<Appended, WriteError> {
        let conflict = match append.expected {
            Some((stream, expected)) => {
                let found = group.version(&stream, self.log.as_mut())?;
                (found != expected).then_some(WriteError::Version { stream, expected, found })
            }
            None => None,
        };
        let (start, mut version) = (group.len(), 0);
        let mut positions = Vec::with_capacity(append.events.len());
        for (event, json) in append.events {
            version = group.version(&event.subject, self.log.as_mut())?;
            let known = self.find(group, &event)?;
            version += u64::from(known.is_none());
            positions.push(known.unwrap_or_else(|| group.add(event, json, version)));
        }
        let is_repeated = group.len() == start;
        match conflict {
            Some(conflict) if !is_repeated => Err(conflict),
            _ => Ok(Appended { positions, version, is_repeated }),
        }
    }

    /// Returns the position of an event that is in the log or in the group. If another event has
    /// its source and id, this is an error.
    fn find(&mut self, group: &Group, event: &NewEvent) -> Result<Option<Position>, WriteError> {
        let known = match group.find(&event.source, &event.id) {
            Some((position, known)) => Some((position, known.clone())),
            None => match self.log.as_mut().find(&event.source, &event.id)? {
                Some(position) => {
                    let records = self.reader.read(position.previous(), 1)?;
                    let known = records.first().and_then(|record| record.event().ok());
                    known.map(|known| (position, known))
                }
                None => None,
            },
        };
        match known {
            Some((position, known)) if known != *event => Err(WriteError::OtherEvent {
                source_name: event.source.clone(),
                id: event.id.clone(),
                position,
            }),
            known => Ok(known.map(|(position, _)| position)),
        }
    }
}
