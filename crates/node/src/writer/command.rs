//! Decides commands from the events of their streams.
//!
//! The receipt of a command is written with its events. A repeated idempotency key therefore gets
//! the original outcome for as long as the log exists, also if that was a rejection.
//!
//! Nothing that is written to one stream can block a command on another: the idempotency keys of
//! limited senders count within their stream, and an event whose id is taken gets a longer one.
//!
//! Two regions share no receipts. A key that the other one has accepted is known by its events.

use std::borrow::Cow;
use std::cell::{OnceCell, RefCell};
use std::collections::BTreeSet;

use everview_core::command::{
    AnyDecider, Command, CommandBus, DispatchError, Draft, EventStore, FoundRow, LookupError,
    Outcome, Receipt, RowAnswer, RowRange, StoreError, StreamMark,
};
use everview_core::json::Json;
use everview_core::{AppendError, Epoch, Event, NewEvent, Position, Timestamp, UpcastError, Value};
use everview_sync::wire::EventStamp;

use super::command_mark;
use super::commit_batch::CommitBatch;
use super::permissions::{WritePermission, remember_refusal, with_cause};
use super::receipt::StoredReceipt;
use super::region_clock::RegionClock;
use super::rows::{NotYet, WriterViews};
use super::{DispatchRequest, WriteError, WriterThread, as_line, with_user};
use crate::log::{ERASED_STREAM, EventLog, LogError, LogReader, Record};
use crate::platform::clock;
use crate::slices::is_personal;

/// Why a command has no outcome.
pub(super) enum CommandHalt {
    Error(WriteError),
    /// An error that its key gets for good.
    Forbidden(WriteError),
    NotYet(NotYet),
}

impl<E: Into<WriteError>> From<E> for CommandHalt {
    fn from(error: E) -> Self {
        Self::Error(error.into())
    }
}

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Decides a command, and adds its events and its receipt to a group. Returns none if the group
    /// must be written first, which an empty one never must.
    pub(super) fn decide(
        &mut self,
        group: &mut CommitBatch,
        dispatch: &DispatchRequest,
    ) -> Option<Result<Outcome, WriteError>> {
        let now = dispatch.time.get().copied().unwrap_or_else(clock::now);
        match self.try_decide(group, dispatch, now) {
            Ok(outcome) => Some(Ok(outcome)),
            Err(CommandHalt::Error(error)) => Some(Err(error)),
            Err(CommandHalt::Forbidden(error)) => {
                remember_refusal(group, &dispatch.command);
                Some(Err(with_cause(error, dispatch, self.reader.as_mut())))
            }
            Err(CommandHalt::NotYet(NotYet::LateViews)) => Some(Err(WriteError::ViewsLate)),
            Err(CommandHalt::NotYet(NotYet::Stale(stale))) => {
                Some(Err(WriteError::RowStale(stale)))
            }
            Err(CommandHalt::NotYet(NotYet::LongRange(range))) => {
                dispatch.time.get_or_init(|| now);
                Some(Err(WriteError::LongRange(range)))
            }
            Err(CommandHalt::NotYet(NotYet::OpenGroup)) => None,
        }
    }

    fn try_decide(
        &mut self,
        group: &mut CommitBatch,
        dispatch: &DispatchRequest,
        now: Timestamp,
    ) -> Result<Outcome, CommandHalt> {
        let DispatchRequest { command, precondition, slice, row, .. } = dispatch;
        let crosses_groups = slice.is_some() && self.bus.crosses_groups(&command.command_type);
        let is_withheld = slice.is_some()
            && self.bus.is_withheld_from_users(&command.command_type, &self.reaction_commands);
        let permission = WritePermission { dispatch, crosses_groups, is_withheld };
        permission.check_own(group, self.log.as_mut())?;
        if let Some(row) = row
            && !self.views.has(group, row).map_err(CommandHalt::NotYet)?
        {
            let found = group.version(&command.stream, self.log.as_mut())?;
            return Err(WriteError::Precondition { stream: command.stream.clone(), found }.into());
        }
        let resolutions = self.new_resolutions(group, dispatch)?;
        let last_late = self.last_late(group, &command.stream)?;
        let folded = self.fold_ahead(group, dispatch, last_late);
        self.views.check_upcasters().map_err(CommandHalt::NotYet)?;
        folded?;
        let mut completed = Cow::Borrowed(command);
        let mut unmet = None;
        if command.expected_version.is_none() && !precondition.is_empty() {
            let found = group.version(&command.stream, self.log.as_mut())?;
            unmet = precondition.check(&command.stream, found).err();
            // The bus refuses it only if it is not repeated.
            completed.to_mut().expected_version = Some(found + u64::from(unmet.is_some()));
        }
        if let Some(slice) = slice {
            let mut groups = slice.groups();
            groups.retain(|group| !is_personal(group));
            let groups = serde_json::json!(groups).to_string();
            completed = Cow::Owned(completed.into_owned().metadata("groups", groups));
        }
        let start = group.savepoint();
        let epoch = self.log.as_mut().history().epoch();
        let (bus, store) = self.bus_and_store(group, permission);
        let mut store = DecisionLog { last_late, ..store };
        let outcome = bus.dispatch(&mut store, epoch, now, &completed);
        let failure =
            store.failure.take().or(self.views.check_upcasters().err().map(CommandHalt::NotYet));
        if matches!(outcome, Ok(Outcome::Accepted { .. })) {
            for crate::log::Draft { event, json, version } in resolutions {
                group.add(event, json, version);
            }
        }
        self.close_transaction(group, start)?;
        match failure {
            // The command was decided without some events, rows or receipts, so neither its events nor its
            // receipt may be written.
            Some(error) => {
                group.roll_back(start);
                Err(error)
            }
            None => outcome.map_err(|error| match (error, unmet) {
                (DispatchError::Conflict { .. }, Some(unmet)) => unmet.into(),
                (error, _) => error.into(),
            }),
        }
    }

    /// Returns the events that resolve the conflicts of a correction, unless one of these is resolved.
    fn new_resolutions(
        &mut self,
        group: &mut CommitBatch,
        dispatch: &DispatchRequest,
    ) -> Result<Vec<crate::log::Draft>, WriteError> {
        let log = self.log.as_mut();
        let mut drafts = Vec::new();
        for (event, json) in dispatch.resolutions.iter().cloned() {
            let NewEvent { source, id, subject, .. } = &event;
            if group.find(source, id).is_some() || log.find(source, id)?.is_some() {
                return Err(WriteError::ConflictResolved);
            }
            let version = group.version(subject, log)? + 1;
            drafts.push(crate::log::Draft { event, json, version });
        }
        Ok(drafts)
    }

    /// Returns the original outcome of a command without asking its rules, which may be others by now.
    pub(super) fn original_outcome(
        &mut self,
        group: &mut CommitBatch,
        dispatch: &DispatchRequest,
    ) -> Option<Outcome> {
        let command = &dispatch.command;
        let key = command.idempotency_key.as_deref()?;
        let permission = WritePermission { dispatch, crosses_groups: false, is_withheld: false };
        let (_, store) = self.bus_and_store(group, permission);
        if let Some(receipt) = store.receipt(key) {
            return receipt.is_of(command).then_some(receipt.outcome);
        }
        let stream = store.region.map(|_| store.stream(&command.stream))?;
        command_mark::outcome_under_other_rules(&stream, command, store.module)
    }

    /// Returns true if the log has a receipt for the key of a command or, in a region, events of that key.
    pub(super) fn knows_key(
        &mut self,
        group: &mut CommitBatch,
        dispatch: &DispatchRequest,
    ) -> bool {
        let Command { command_type, stream, idempotency_key, .. } = &dispatch.command;
        let Some(key) = idempotency_key else { return false };
        let permission = WritePermission { dispatch, crosses_groups: false, is_withheld: false };
        let (bus, store) = self.bus_and_store(group, permission);
        let source = bus.decider(command_type).map(AnyDecider::source);
        let has_events = |source| store.events_named(stream, source, key).is_none();
        store.receipt(key).is_some() || store.region.is_some() && source.is_some_and(has_events)
    }

    fn bus_and_store<'a>(
        &'a mut self,
        group: &'a mut CommitBatch,
        permission: WritePermission<'a>,
    ) -> (&'a mut CommandBus, DecisionLog<'a>) {
        let Self { bus, log, reader, views, clock, rules, .. } = self;
        let DispatchRequest { command, patterns, .. } = permission.dispatch;
        let store = DecisionLog {
            log_and_group: LogAndGroup { log: log.as_mut(), reader: reader.as_mut(), group }.into(),
            views: views.into(),
            command,
            user: command.identity(),
            is_limited: patterns.is_some(),
            permission,
            region: clock.as_ref().map(RegionClock::region),
            last_late: u64::MAX,
            module: rules.module_hash().unwrap_or_default(),
            streams: ReadStreams::default(),
            failure: RefCell::default(),
        };
        (bus, store)
    }
}

/// Returns the id that an event of a stream gets in place of `id`, if the last attempt is taken.
fn longer_id(id: &str, taken: &str, stream: &str) -> String {
    format!("{id}~{}", &blake3::hash(format!("{taken}\n{stream}").as_bytes()).to_hex()[..16])
}

/// The log, and the group that will be appended to it.
struct LogAndGroup<'a> {
    log: &'a mut dyn EventLog,
    reader: &'a mut dyn LogReader,
    group: &'a mut CommitBatch,
}

impl LogAndGroup<'_> {
    /// Returns the events of a stream after a version, in the log and in the group.
    fn stream(&mut self, stream: &str, after: u64) -> Result<Vec<StreamEvent>, LogError> {
        let records = self.reader.stream_after(stream, after)?;
        let mut known: Vec<_> =
            records.into_iter().map(StreamEvent::of).collect::<Result<_, _>>()?;
        let epoch = self.log.history().epoch();
        let drafts = self.group.stream(stream).filter(|(_, draft)| after < draft.version);
        known.extend(drafts.map(|(position, draft)| {
            let event = draft.event.clone();
            let json = draft.json.clone();
            StreamEvent { position, epoch, version: draft.version, event, json }
        }));
        // A decider sees the order that the views show. Own events of this group have no stamp yet.
        let mut latest = None;
        known.sort_by_cached_key(|event| {
            let stamp = EventStamp::of(&event.json).or(latest);
            latest = latest.max(stamp);
            stamp
        });
        Ok(known)
    }
}

/// An event that was read for a decision.
pub(super) struct StreamEvent {
    position: Position,
    epoch: Epoch,
    version: u64,
    event: NewEvent,
    json: String,
}

impl StreamEvent {
    pub(super) fn of(record: Record) -> Result<Self, LogError> {
        let event = record.stored_event()?;
        let Record { position, epoch, version, json } = record;
        Ok(Self { position, epoch, version, event, json })
    }

    pub(super) fn copy_of(event: &Event<'_>) -> Self {
        let Event { position, epoch, version, .. } = *event;
        Self {
            position,
            epoch,
            version,
            event: event.with_attributes(Vec::new()),
            json: event.raw.to_string(),
        }
    }

    pub(super) fn as_event(&self) -> Event<'_> {
        let NewEvent { id, source, event_type, subject, time, data, .. } = &self.event;
        Event {
            position: self.position,
            epoch: self.epoch,
            version: self.version,
            id: Cow::Borrowed(id),
            source,
            event_type,
            subject,
            time: *time,
            data: Cow::Borrowed(data),
            raw: Cow::Borrowed(&self.json),
        }
    }
}

/// The streams that were read for a decision. Deciders borrow events from it, so it only grows.
#[derive(Default)]
struct ReadStreams(OnceCell<Box<(Vec<StreamEvent>, ReadStreams)>>);

impl ReadStreams {
    fn add(&self, events: Vec<StreamEvent>) -> &[StreamEvent] {
        let mut last = self;
        while let Some(read) = last.0.get() {
            last = &read.1;
        }
        &last.0.get_or_init(|| Box::new((events, Self::default()))).0
    }
}

/// The log as the command bus reads and writes it.
struct DecisionLog<'a> {
    log_and_group: RefCell<LogAndGroup<'a>>,
    views: RefCell<&'a mut WriterViews>,
    command: &'a Command,
    user: Option<&'a str>,
    is_limited: bool,
    permission: WritePermission<'a>,
    region: Option<u8>,
    /// The version of the command's stream from which it has the order of the log.
    last_late: u64,
    /// The hash of the module in force, or empty.
    module: &'a str,
    streams: ReadStreams,
    /// An error that is not passed to the bus. Nothing that was decided after it may be written.
    failure: RefCell<Option<CommandHalt>>,
}

impl DecisionLog<'_> {
    fn read<T>(&self, read: impl FnOnce(&mut LogAndGroup<'_>) -> Result<T, LogError>) -> Option<T> {
        read(&mut self.log_and_group.borrow_mut())
            .map_err(|error| {
                self.failure.borrow_mut().get_or_insert(error.into());
            })
            .ok()
    }

    fn events(&self, stream: &str, after: u64) -> Vec<Event<'_>> {
        let known = self.read(|log_and_group| log_and_group.stream(stream, after));
        self.streams.add(known.unwrap_or_default()).iter().map(StreamEvent::as_event).collect()
    }

    /// Returns true if the log or the group has an event with this source and id.
    fn has(&self, source: &str, id: &str) -> bool {
        let has = self.read(|LogAndGroup { log, group, .. }| {
            Ok(group.find(source, id).is_some() || log.find(source, id)?.is_some())
        });
        has == Some(true)
    }

    /// Returns true if a region has written an event with this source and id. An older one may be that of
    /// a limited sender, and has its receipt in both regions.
    fn has_stamped(&self, source: &str, id: &str) -> bool {
        let has = self.read(|LogAndGroup { log, reader, group }| {
            if let Some((_, draft)) = group.find(source, id) {
                return Ok(EventStamp::of(&draft.json).is_some());
            }
            let Some(position) = log.find(source, id)? else { return Ok(false) };
            let Some(record) = reader.read(position.previous(), 1)?.pop() else { return Ok(false) };
            // An erased event has lost its stamp.
            Ok(EventStamp::of(&record.json).is_some()
                || record.stored_event()?.subject.starts_with(ERASED_STREAM))
        });
        has == Some(true)
    }

    /// Returns true if the other region has accepted a key for the stream of the command.
    fn is_accepted_in_other_region(&self, key: &str) -> bool {
        self.region.is_some_and(|own| {
            self.stream(&self.command.stream).iter().any(|event| {
                command_mark::mark_of(event, key).is_some()
                    && EventStamp::of(&event.raw).is_some_and(|stamp| stamp.region != own)
            })
        })
    }

    /// Returns an event with an id that no other one has. Clients still see by its beginning which
    /// command caused it.
    fn with_free_id<'e>(&self, event: &'e NewEvent) -> Cow<'e, NewEvent> {
        let mut free = Cow::Borrowed(event);
        if let Some(region) = self.region.filter(|_| self.command.idempotency_key.is_none()) {
            // The other region counts the same versions, and so does this one after it was rebuilt.
            let random = getrandom::u64().unwrap_or_else(|_| clock::now().micros().unsigned_abs());
            free.to_mut().id = format!("{}~{region}-{random:016x}", event.id);
        }
        // The other region may take the key of a limited sender for another stream meanwhile.
        let mut may_be_taken = self.is_limited && self.region.is_some() && free.id == event.id;
        while std::mem::take(&mut may_be_taken) || self.has(&free.source, &free.id) {
            free.to_mut().id = longer_id(&event.id, &free.id, &event.subject);
        }
        free
    }

    /// Returns the name under which the log has a key that counts only within the command's stream.
    /// No header can hold such a name.
    fn in_stream(&self, key: &str) -> String {
        format!("{key}\n{}", self.command.stream)
    }

    fn check_other_streams(&mut self, events: &[NewEvent]) -> Result<(), CommandHalt> {
        let streams = events.iter().map(|event| &event.subject);
        let others: BTreeSet<_> =
            streams.filter(|stream| **stream != self.command.stream).collect();
        if self.region.is_some() && !others.is_empty() {
            return Err(WriteError::TwoRegions("write to other streams than its own").into());
        }
        let LogAndGroup { log, group, .. } = self.log_and_group.get_mut();
        others.into_iter().try_for_each(|stream| self.permission.check(stream, group, &mut **log))
    }

    fn stored_receipt(&self, name: &str, key: &str) -> Option<Receipt> {
        self.read(|LogAndGroup { log, group, .. }| {
            let receipt_json = match group.remembered(name) {
                Some(receipt_json) => Some(receipt_json.to_owned()),
                None => log.answer(name)?,
            };
            receipt_json.map(|receipt_json| StoredReceipt::read(key, &receipt_json)).transpose()
        })
        .flatten()
    }
}

impl EventStore for DecisionLog<'_> {
    fn version(&self, stream: &str) -> u64 {
        let LogAndGroup { log, group, .. } = &mut *self.log_and_group.borrow_mut();
        group.version(stream, &mut **log).unwrap_or_else(|error| {
            let error = match error {
                LogError::Erased if stream != self.command.stream => {
                    WriteError::ErasedStream { stream: stream.into(), event: None }
                }
                other => other.into(),
            };
            self.failure.borrow_mut().get_or_insert(error.into());
            0
        })
    }

    fn stream(&self, stream: &str) -> Vec<Event<'_>> {
        self.events(stream, 0)
    }

    fn has_fixed_order(&self) -> bool {
        // A late event of another region may belong before others.
        self.region.is_none()
    }

    fn stream_after(&self, stream: &str, version: u64) -> Option<Vec<Event<'_>>> {
        (self.last_late <= version).then(|| self.events(stream, version))
    }

    fn events_named(&self, stream: &str, source: &str, key: &str) -> Option<Vec<Event<'_>>> {
        let first = format!("command/{key}/1");
        // In a region, the ids of a limited sender are longer from the start.
        let has_longer =
            self.region.is_some() && self.has(source, &longer_id(&first, &first, stream));
        (!has_longer && !self.has(source, &first)).then(Vec::new)
    }

    /// The position only has to tell a state with events of the group from one that has none.
    fn stream_mark(&self, stream: &str, version: u64) -> Option<StreamMark> {
        let LogAndGroup { log, group, .. } = &*self.log_and_group.borrow();
        let position = group.stream(stream).last().map_or_else(|| log.head(), |(last, _)| last);
        (self.last_late <= version).then(|| StreamMark { position, ..StreamMark::default() })
    }

    fn stream_seen_by(&self, event: &Event<'_>) -> Option<Vec<Event<'_>>> {
        let EventStamp { region, seen, .. } = EventStamp::of(&event.raw)?;
        let mut events = self.stream(event.subject);
        // Events without a stamp are older than the regions if they come before it.
        events.truncate(events.iter().position(|it| it.position == event.position)?);
        events.retain(|it| {
            EventStamp::of(&it.raw).is_none_or(|it| it.region == region || it.time <= seen)
        });
        Some(events)
    }

    fn row(&self, view: &str, key: &[Value]) -> RowAnswer {
        let row = self.views.borrow_mut().row(self.log_and_group.borrow().group, view, key);
        row.unwrap_or_else(|reason| {
            self.failure.borrow_mut().get_or_insert(CommandHalt::NotYet(reason));
            Ok(None)
        })
    }

    fn rows(&self, range: &RowRange) -> Result<Vec<FoundRow>, LookupError> {
        let rows = if self.region.is_some() {
            Err(WriteError::TwoRegions("read the rows of a range").into())
        } else {
            self.views
                .borrow_mut()
                .rows(self.log_and_group.borrow().group, range)
                .map_err(CommandHalt::NotYet)
        };
        rows.unwrap_or_else(|halt| {
            self.failure.borrow_mut().get_or_insert(halt);
            Ok(Vec::new())
        })
    }

    fn takes_several_streams(&self) -> bool {
        true
    }

    fn upcast(&self, event: &Event<'_>) -> Result<Option<Draft>, UpcastError> {
        EventStore::upcast(&self.views.borrow().upcasters, event)
    }

    fn upcast_types(&self, event_type: &str) -> Vec<String> {
        self.views.borrow().upcasters.upcast_types(event_type)
    }

    fn append_all(
        &mut self,
        _epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError> {
        self.check_version(expected_version, events)?;
        if let Err(halt) = self.check_other_streams(events) {
            self.failure.get_mut().get_or_insert(halt);
            return Ok(Vec::new());
        }
        let start = self.log_and_group.get_mut().group.savepoint();
        let mut positions = Vec::with_capacity(events.len());
        for event in events {
            let version = self.version(&event.subject) + 1;
            let event = self.with_free_id(event);
            let needs_mark = self.region.is_some()
                && self.command.idempotency_key.is_some()
                && positions.is_empty();
            let group = &mut *self.log_and_group.get_mut().group;
            if let Err(error) = Json::parse(&event.data) {
                group.roll_back(start);
                return Err(AppendError::InvalidData { id: event.id.clone(), error }.into());
            }
            let line = as_line(&event).and_then(|(event, json)| {
                let mut json = with_user(json, self.user)?;
                if needs_mark {
                    json = command_mark::with_mark(json, &event.data, self.command, self.module)?;
                }
                Ok((event, json))
            });
            match line {
                Ok((event, json)) => positions.push(group.add(event, json, version)),
                Err(reason) => *self.failure.get_mut() = Some(reason.into()),
            }
        }
        Ok(positions)
    }

    fn has_event(&mut self, source: &str, id: &str) -> bool {
        self.region.is_some() && !self.is_limited && self.has_stamped(source, id)
    }

    fn receipt(&self, key: &str) -> Option<Receipt> {
        let receipt = self.stored_receipt(&self.in_stream(key), key).or_else(|| {
            let shared = self.stored_receipt(key, key)?;
            (!self.is_limited || shared.is_of(self.command)).then_some(shared)
        })?;
        let is_done = receipt.is_of(self.command)
            && matches!(&receipt.outcome, Outcome::Accepted { positions, .. } if !positions.is_empty());
        // While the regions were apart, this one may have rejected the key, or given it to another command.
        (is_done || !self.is_accepted_in_other_region(key)).then_some(receipt)
    }

    fn keep_receipt(&mut self, receipt: Receipt) -> Option<Receipt> {
        let Ok(receipt_json) = serde_json::to_string(&StoredReceipt::new(&receipt)) else {
            return Some(receipt);
        };
        let key =
            if self.is_limited { self.in_stream(&receipt.key) } else { receipt.key.to_string() };
        self.log_and_group.get_mut().group.remember(key, receipt_json);
        None
    }
}
