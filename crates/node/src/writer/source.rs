//! Writes the events of a source together with its cursor, and keeps other writes out of its way.

use std::collections::BTreeSet;

use everview_core::{Epoch, NewEvent, Position};
use everview_sync::definitions::sources::SourceTable;

use super::commit_batch::{CommitBatch, Savepoint};
use super::{VIEWS_TIMEOUT, WriteError, Writer, WriterJob, WriterThread, metadata};
use crate::log::metadata::metadata_key;
use crate::log::{EventLog, LogError, LogReader, OWN_SOURCE, Record};

/// An event of a source.
#[derive(Debug, Clone)]
pub(crate) struct SourceEvent {
    pub(crate) event: NewEvent,
    /// The id that it gets instead of its own, unless that is taken.
    pub(crate) command_id: Option<String>,
    /// True if its id comes from its row, so that the log may have it.
    pub(crate) may_repeat: bool,
    /// True if a transaction ends with it.
    pub(crate) is_end: bool,
}

/// The events and metadata records of one group.
#[derive(Debug, Clone)]
pub(crate) struct SourceBatch {
    pub(crate) events: Vec<SourceEvent>,
    pub(crate) metadata_records: Vec<(String, String)>,
    /// True if nobody may see the events before a later batch.
    pub(crate) is_held: bool,
    /// The epoch in which the source has read its progress. On a node's own log, only a compaction ends it.
    pub(crate) epoch: Epoch,
}

/// The result of a [`SourceBatch`].
#[derive(Debug)]
pub(crate) enum SourceReceipt {
    /// The batch is written, apart from the events that the log has. For these sources, it has one of
    /// them with other content.
    Written { differing: BTreeSet<String> },
    /// Nothing is written, since another node has taken the name of a metadata record, or the log was
    /// compacted.
    Overtaken,
}

/// Returns the plain table to which the stream or the type of an event belongs.
pub fn table_of<'a>(event: &NewEvent, tables: &'a [SourceTable]) -> Option<&'a str> {
    let mut names = tables.iter().filter(|it| it.layout.is_none()).map(|it| it.name.as_str());
    names.find(|name| {
        event.subject.strip_prefix(name).is_some_and(|rest| rest.starts_with('/'))
            || matches!(
                event.event_type.strip_prefix(name),
                Some(".inserted" | ".updated" | ".deleted")
            )
    })
}

/// Returns the name of the metadata record which shows that an event is in the log under the id of a command.
fn alias_of(source: &str, id: &str) -> String {
    format!("sources/id/{source}/{id}")
}

impl Writer {
    /// Writes a batch as a group of its own. Events of erased streams are left out.
    pub(crate) async fn write_batch(
        &self,
        batch: SourceBatch,
    ) -> Result<SourceReceipt, WriteError> {
        self.send(|reply| WriterJob::Source(batch, reply)).await
    }

    /// Returns a reader that also sees the events that are held back.
    pub(crate) async fn reader(&self) -> Result<Box<dyn LogReader>, WriteError> {
        Ok(self.read_only(|_, log| log.reader()).await??)
    }

    /// Returns the position of the last event, also if it is held back.
    pub(crate) async fn head(&self) -> Result<Position, WriteError> {
        self.read_only(|_, log| log.head()).await
    }

    /// Returns true if the log has the event that a row of an event table is.
    pub(crate) async fn has_source_event(
        &self,
        source: String,
        id: String,
    ) -> Result<bool, WriteError> {
        let has = self.read_only(move |_, log| -> Result<bool, LogError> {
            Ok(log.find(&source, &id)?.is_some()
                || metadata::read(log, &alias_of(&source, &id))?.is_some())
        });
        Ok(has.await??)
    }

    pub(crate) async fn is_erased(&self, stream: String) -> Result<bool, WriteError> {
        self.read_only(move |_, log| matches!(log.version(&stream), Err(LogError::Erased))).await
    }

    /// Waits until no transaction is written in parts.
    pub(super) async fn wait_for_release(&self) -> Result<(), WriteError> {
        if !self.hold.borrow().is_on() {
            return Ok(());
        }
        // A program may call without a runtime, and so without timers.
        if tokio::runtime::Handle::try_current().is_err() {
            return Err(WriteError::ViewsLate);
        }
        let mut hold = self.hold.clone();
        let released = tokio::time::timeout(VIEWS_TIMEOUT, hold.wait_for(|hold| !hold.is_on()));
        released
            .await
            .map_err(|_| WriteError::ViewsLate)?
            .map(drop)
            .map_err(|_| WriteError::Stopped)
    }
}

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Ends the transaction of a command or an append, or rolls it back if it is in the way of the source.
    pub(super) fn close_transaction(
        &self,
        group: &mut CommitBatch,
        start: Savepoint,
    ) -> Result<(), WriteError> {
        let events = || group.between(start, None).iter().map(|draft| &draft.event);
        let refusal = if let Some(table) =
            events().find_map(|event| table_of(event, self.tables.as_ref()?))
        {
            WriteError::SourceTable(table.into())
        } else if !self.hold.borrow().is_on() {
            return group.close_transaction(start);
        } else if events().all(|event| event.source == OWN_SOURCE) {
            // The audit must not wait for a database.
            group.continue_transaction(start);
            return Ok(());
        } else {
            WriteError::ViewsLate
        };
        group.roll_back(start);
        Err(refusal)
    }

    /// Adds a batch to an empty group.
    pub(super) fn add_batch(
        &mut self,
        group: &mut CommitBatch,
        batch: SourceBatch,
    ) -> Result<SourceReceipt, WriteError> {
        let SourceBatch { events, mut metadata_records, is_held, .. } = batch;
        let start = group.savepoint();
        let hold = *self.hold.borrow();
        metadata_records.extend((hold.is_on() != is_held).then(|| hold.toggle(group.after)));
        if !self.add_metadata_records(group, &metadata_records)? {
            return Ok(SourceReceipt::Overtaken);
        }
        self.add_transactions(group, events).inspect_err(|_| group.roll_back(start))
    }

    fn add_transactions(
        &mut self,
        group: &mut CommitBatch,
        events: Vec<SourceEvent>,
    ) -> Result<SourceReceipt, WriteError> {
        let mut differing = BTreeSet::new();
        let mut start = group.savepoint();
        for event in events {
            let is_end = event.is_end;
            match self.add_unless_known(group, event, &mut differing) {
                Ok(()) | Err(LogError::Erased) => {}
                Err(error) => return Err(error.into()),
            }
            if is_end {
                group.close_transaction(start)?;
                start = group.savepoint();
            }
        }
        group.continue_transaction(start);
        Ok(SourceReceipt::Written { differing })
    }

    fn add_unless_known(
        &mut self,
        group: &mut CommitBatch,
        SourceEvent { mut event, command_id, may_repeat, .. }: SourceEvent,
        differing: &mut BTreeSet<String>,
    ) -> Result<(), LogError> {
        let version = group.version(&event.subject, self.log.as_mut())? + 1;
        let alias = may_repeat.then(|| alias_of(&event.source, &event.id));
        if let Some(alias) = &alias {
            if let Some(known) = self.known(group, &event.source, &event.id)? {
                // A row without a time gets that of its commit or of the copy.
                if event != (NewEvent { time: event.time, ..known }) {
                    differing.insert(event.source);
                }
                return Ok(());
            }
            if group.remembered(&metadata_key(alias)).is_some()
                || metadata::read(self.log.as_mut(), alias)?.is_some()
            {
                return Ok(());
            }
        }
        if let Some(id) = command_id
            && self.known(group, &event.source, &id)?.is_none()
        {
            event.id = id;
            if let Some(alias) = alias {
                group.remember(metadata_key(&alias), String::new());
            }
        }
        let json = event.to_json();
        group.add(event, json, version);
        Ok(())
    }

    fn known(
        &mut self,
        group: &CommitBatch,
        source: &str,
        id: &str,
    ) -> Result<Option<NewEvent>, LogError> {
        if let Some((_, draft)) = group.find(source, id) {
            return Ok(Some(draft.event.clone()));
        }
        let Some(position) = self.log.as_mut().find(source, id)? else { return Ok(None) };
        self.reader.read(position.previous(), 1)?.first().map(Record::stored_event).transpose()
    }
}
