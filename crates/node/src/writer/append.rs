//! Checks the versions and ids of events, and adds them to a group.

use std::borrow::Cow;

use everview_core::json::Json;
use everview_core::{NewEvent, Position, USER_ATTRIBUTE};
use everview_sync::wire::EventStamp;

use super::{AppendReceipt, AppendRequest, CommitBatch, WriteError, WriterThread};
use crate::log::{EventLog, LogError};

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Adds events to a group as one transaction, except those that the log already has.
    pub(super) fn append(
        &mut self,
        group: &mut CommitBatch,
        append: AppendRequest,
    ) -> Result<AppendReceipt, WriteError> {
        let start = group.savepoint();
        let result = self.add(group, append);
        if result.is_err() {
            group.roll_back(start);
        }
        self.close_transaction(group, start)?;
        result
    }

    /// Stamps the events of a group that are this region's own, if there are regions.
    pub(super) fn stamp(&mut self, group: &mut CommitBatch) -> Result<(), LogError> {
        let Some(clock) = &mut self.clock else { return Ok(()) };
        clock.observe_replacements(self.log.as_mut(), &mut *self.reader)?;
        clock.stamp(&mut *self.reader, group.after, &mut group.drafts)
    }

    fn add(
        &mut self,
        group: &mut CommitBatch,
        append: AppendRequest,
    ) -> Result<AppendReceipt, WriteError> {
        let mut conflict = Ok(());
        let mut version = 0;
        if let Some((stream, precondition)) = &append.expected {
            let found = group.version(stream, self.log.as_mut())?;
            conflict = precondition.check(stream, found);
            if append.events.is_empty() {
                let positions = Vec::new();
                return conflict.map(|()| AppendReceipt {
                    positions,
                    version: found,
                    is_repeated: true,
                });
            }
        }
        let last = append.events.last().map_or_default(|(event, _)| event.subject.clone());
        let start = group.len();
        let mut positions = Vec::with_capacity(append.events.len());
        group.drafts.reserve(append.events.len());
        for (number, (event, json)) in (1..).zip(append.events) {
            let named = |error| match error {
                LogError::Erased => {
                    WriteError::ErasedStream { stream: event.subject.clone(), event: Some(number) }
                }
                other => other.into(),
            };
            let next = group.version(&event.subject, self.log.as_mut()).map_err(named)? + 1;
            let counts = event.subject == last;
            let known = self.find(group, &event, &json)?;
            let (position, own) = known.unwrap_or_else(|| (group.add(event, json, next), next));
            // Not the present version: the sender has not seen the events that came since.
            version = version.max(if counts { own } else { 0 });
            positions.push(position);
        }
        let is_repeated = group.len() == start;
        match conflict {
            Err(conflict) if !is_repeated => Err(conflict),
            _ => Ok(AppendReceipt { positions, version, is_repeated }),
        }
    }

    /// Returns the position and version of an event that is in the log or in the group. If another
    /// event has its source and id, this is an error.
    fn find(
        &mut self,
        group: &CommitBatch,
        event: &NewEvent,
        json: &str,
    ) -> Result<Option<(Position, u64)>, WriteError> {
        let is_same = |known: &NewEvent, known_json: &str| {
            // An equal event of the other region may belong before the known one.
            let stamp = EventStamp::of(json);
            let known_sender = || attribute_of(known_json, USER_ATTRIBUTE);
            NewEvent { attributes: event.attributes.clone(), ..known.clone() } == *event
                && event.caused_by().is_none_or(|user| known_sender() == Some(user))
                && (known_json == json || bytes_of(known_json) == bytes_of(json))
                && (stamp.is_none() || stamp == EventStamp::of(known_json))
        };
        let known = match group.find(&event.source, &event.id) {
            Some((position, draft)) => {
                Some((position, draft.version, is_same(&draft.event, &draft.json)))
            }
            None => match self.log.as_mut().find(&event.source, &event.id)? {
                Some(position) => {
                    self.reader.read(position.previous(), 1)?.pop().and_then(|record| {
                        Some((
                            position,
                            record.version,
                            is_same(&record.event().ok()?, &record.json),
                        ))
                    })
                }
                None => None,
            },
        };
        match known {
            Some((position, _, false)) => Err(WriteError::OtherEvent {
                source_name: event.source.clone(),
                id: event.id.clone(),
                position,
            }),
            known => Ok(known.map(|(position, version, _)| (position, version))),
        }
    }
}

/// Returns the `data_base64` of an event, which the writer does not parse.
fn bytes_of(json: &str) -> Option<Cow<'_, str>> {
    attribute_of(json, "data_base64")
}

fn attribute_of<'a>(json: &'a str, name: &str) -> Option<Cow<'a, str>> {
    Json::parse(json).ok()?.get(name)?.as_str()
}
