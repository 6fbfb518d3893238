//! Follows the transactions of the slot.

mod change;

use std::collections::HashMap;
use std::time::{Duration, Instant};

use everview_core::NewEvent;
use everview_sync::wire::SourcePhase;
use futures_util::FutureExt as _;
use pg_walstream::{ColumnInfo, LogicalReplicationMessage as Message, LogicalReplicationParser};
use tokio::sync::watch;
use tokio::time::timeout_at;

use super::database::RESPONSE_TIMEOUT;
use super::error::SourceError;
use super::progress::{CommitRecord, WalCursor};
use super::replication::{MessageReceiver, ReplicationConnection, WalMessage};
use super::session::SourceSession;
use super::snapshot::SnapshotStep;
use crate::platform::logging;
pub(super) use change::RowChange;
use change::SentChange;

/// The longest time for which the catalogue is not asked. DDL is in the WAL before it shows there.
const CATALOG_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// A cursor without events is stored after so much WAL or time, since metadata records stay for
/// ever. The server frees WAL only at some later cursor, so the interval is short while it retains
/// that much.
const IDLE_BYTES: u64 = 16 << 20;
const IDLE_SAVE_INTERVAL: Duration = Duration::from_mins(10);
const RETAINING_SAVE_INTERVAL: Duration = Duration::from_secs(5);

/// The prefix of the messages in which an application names its command.
const KEY_PREFIX: &str = "everview";
const MAX_KEY_BYTES: usize = 255;

struct SlotReader<'a> {
    session: &'a mut SourceSession,
    /// The LSN of the snapshot at which it ends, if it does.
    until: Option<u64>,
    /// The end of the WAL at its beginning, until it has got there.
    goal: Option<u64>,
    /// Carries the LSNs that may be confirmed.
    confirmed: watch::Sender<u64>,
    /// True until it has passed the transactions that the log has, and the last of them so far.
    is_repeating: bool,
    repeated: Option<CommitRecord>,
    /// The columns of each relation, as the server sends them now.
    relations: HashMap<u32, Vec<ColumnInfo>>,
    /// The relation that was described last, until the next change or commit. The first change of a
    /// partition follows its description, although it names only the table.
    described: Option<u32>,
    transaction: Option<SourceTransaction>,
    catalog_asked: Instant,
    /// The LSN in the status.
    reported: u64,
}

struct SourceTransaction {
    commit: CommitRecord,
    xid: u32,
    /// The number of its changes so far.
    changes: u64,
    /// The key of the application's command, and the number of events that are named after it.
    key: Option<(String, u64)>,
}

impl SourceSession {
    /// Collects the transactions before an LSN. Without one, it writes them until a stale table
    /// holds back the others, and repairs isolated tables in between.
    pub(super) async fn stream(&mut self, until: Option<u64>) -> Result<(), SourceError> {
        self.database.free_slot().await?;
        let mut connection = ReplicationConnection::connect(&self.database).await?;
        connection.start(&self.database).await?;
        // Another reader may have moved it before this one had it.
        let slot = self.database.slot().await?;
        let slot = slot.filter(|_| self.goes_on(slot)).ok_or(SourceError::Changed)?;
        let (confirmed, to_confirm) = watch::channel(0);
        let stream = SlotReader {
            until,
            goal: Some(self.database.wal_end().await?),
            confirmed,
            is_repeating: true,
            repeated: self.batch.cursor.last.filter(|last| last.lsn < slot.confirmed),
            relations: HashMap::new(),
            described: None,
            transaction: None,
            catalog_asked: Instant::now(),
            reported: 0,
            session: self,
        };
        tokio::select! {
            biased;
            ended = stream.read(connection.receiver) => ended,
            Err(error) = connection.sender.confirm(to_confirm) => Err(error),
        }
    }

    /// Makes a table stale, since the log lacks a change of a transaction.
    fn miss(&mut self, index: usize, commit: CommitRecord) {
        self.batch.state_of(&self.tables[index]).shape = None;
        if let Some(repair) = &mut self.repair {
            repair.miss(index, commit);
        }
    }

    /// Adds the events of a change, or leaves it to a repair. Returns false if it cannot be understood.
    async fn route(
        &mut self,
        index: usize,
        commit: CommitRecord,
        change: Option<RowChange<'_>>,
        events: &mut Vec<NewEvent>,
    ) -> Result<bool, SourceError> {
        let table = &mut self.tables[index];
        let is_isolated = self.batch.is_isolated(&table.definition);
        let state = self.batch.state_of(table);
        let Some(change) = change else {
            if table.is_outbox() && state.is_copied {
                state
                    .notices
                    .insert("rows that lacked a column are missing if they were deleted".into());
            }
            return Ok(false);
        };
        // The copy brings the events of a stale table in their order, but not those of an outbox.
        // The row in a change of another form would not show which of its values are news.
        let waits_for_copy =
            is_isolated || (table.has_events() || table.change.is_any()) && state.shape.is_none();
        if state.is_copied && (table.is_outbox() || !waits_for_copy) {
            return change.add_events(table, &mut self.batch, events).await;
        }
        if table.change.is_any() {
            change.touch(table, &mut self.batch, commit.lsn);
        }
        if let Some(repair) = &mut self.repair {
            repair.defer(index, commit, change);
        }
        Ok(true)
    }
}

impl SlotReader<'_> {
    async fn read(mut self, mut receiver: MessageReceiver) -> Result<(), SourceError> {
        let mut parser = LogicalReplicationParser::with_protocol_version(1);
        while !self.is_done() {
            if let Some(step) = self.next_step().now_or_never() {
                self.session.take_step(step).await?;
            }
            let message = match receiver.next().now_or_never() {
                Some(message) => message,
                None => self.wait(&mut receiver).await?,
            };
            match self.or_give_up(message).await? {
                WalMessage::Change(bytes) => {
                    let parsed = parser.parse_wal_message_bytes(bytes);
                    let parsed =
                        parsed.map_err(|_| SourceError::Unexpected("a message of pgoutput"));
                    let message = self.or_give_up(parsed).await?.message;
                    self.take(message).await?;
                }
                WalMessage::Keepalive { lsn, wants_reply } if self.transaction.is_none() => {
                    self.pass(lsn).await?;
                    // A shutdown waits until all is confirmed.
                    if wants_reply
                        && self.session.batch.stored_lsn() < self.session.batch.cursor.lsn
                    {
                        self.session.batch.write().await?;
                    }
                }
                WalMessage::Keepalive { .. } => {}
            }
        }
        Ok(())
    }

    /// Gives up a slot that no session could read any further, so that the next one compares the tables.
    async fn or_give_up<T>(&mut self, received: Result<T, SourceError>) -> Result<T, SourceError> {
        if received.as_ref().is_err_and(SourceError::is_in_wal) {
            self.session.batch.write_committed().await?;
            self.session.give_up_slot().await?;
        }
        received
    }

    /// Waits for the next step of a repair, which may only come between two transactions.
    async fn next_step(&mut self) -> SnapshotStep {
        let is_free = self.until.is_none() && self.transaction.is_none() && !self.is_repeating;
        match &mut self.session.repair {
            Some(repair) if is_free => repair.next(self.session.batch.cursor.lsn).await,
            _ => std::future::pending().await,
        }
    }

    /// Waits for the next message, and settles before that and for each sample of the WAL. The inner
    /// error is that of the stream.
    async fn wait(
        &mut self,
        receiver: &mut MessageReceiver,
    ) -> Result<Result<WalMessage, SourceError>, SourceError> {
        let mut samples = self.session.batch.services.source.wal.subscribe();
        let deadline = Instant::now() + RESPONSE_TIMEOUT;
        loop {
            self.settle().await?;
            tokio::select! {
                biased;
                message = timeout_at(deadline.into(), receiver.next()) => return Ok(message?),
                step = self.next_step() => self.session.take_step(step).await?,
                _ = samples.changed() => {}
            }
        }
    }

    fn is_done(&self) -> bool {
        let batch = &self.session.batch;
        match self.until {
            Some(until) => !self.is_repeating && until <= batch.cursor.lsn,
            None => self.transaction.is_none() && self.session.needs_hold(),
        }
    }

    /// Writes what has committed, and reports it to the server and in the status.
    async fn settle(&mut self) -> Result<(), SourceError> {
        if self.is_repeating {
            return Ok(());
        }
        let batch = &mut self.session.batch;
        batch.write_committed().await?;
        if self.transaction.is_none() {
            while let Ok(cleared) = self.session.cleared_slots.try_recv() {
                batch.state.old_slots.retain(|slot| *slot != cleared);
            }
            batch.write_state().await?;
            let unstored = batch.cursor.lsn.saturating_sub(batch.stored_lsn());
            let retained = batch.services.source.wal.borrow().retained_bytes;
            let save_interval = if Some(IDLE_BYTES) < retained {
                RETAINING_SAVE_INTERVAL
            } else {
                IDLE_SAVE_INTERVAL
            };
            if IDLE_BYTES < unstored || 0 < unstored && save_interval < batch.stored_at.elapsed() {
                batch.write().await?;
            }
        }
        // The server answers each confirmation with a keepalive, so only news is sent.
        if *self.confirmed.borrow() != batch.stored_lsn() {
            self.confirmed.send_replace(batch.stored_lsn());
        }
        if self.until.is_none() && batch.is_shown() { self.report().await } else { Ok(()) }
    }

    /// Reports how far the views equal the tables. Only the catalogue shows that no DDL was missed, so
    /// this is done when a sample of the WAL is reached, and not for each commit.
    async fn report(&mut self) -> Result<(), SourceError> {
        let lsn = self.session.batch.cursor.lsn;
        let watch = &self.session.batch.services.source;
        let has_caught_up = self.goal.take_if(|goal| *goal <= lsn).is_some();
        let has_sample =
            watch.wal.borrow().ends.iter().any(|end| self.reported < end.lsn && end.lsn <= lsn);
        if has_caught_up || has_sample || CATALOG_POLL_INTERVAL <= self.catalog_asked.elapsed() {
            self.session.batch.check_catalog().await?;
            self.session.check_fitness().await?;
            self.session.begin_repair();
            self.catalog_asked = Instant::now();
            self.reported = lsn;
            self.session.batch.services.source.report(|status| status.lsn = lsn);
        }
        if has_caught_up {
            self.session.settle_shapes();
            self.session.batch.state.blocked.clear();
            self.session.batch.write_state().await?;
            logging::info!("the source is followed");
            self.session.enter(SourcePhase::Following);
        }
        Ok(())
    }

    /// Notes that all transactions before an LSN were sent.
    async fn pass(&mut self, lsn: u64) -> Result<(), SourceError> {
        let cursor = &mut self.session.batch.cursor;
        if lsn < cursor.lsn {
            return Ok(());
        }
        let lacks_begun = 0 < cursor.changes && cursor.lsn < lsn;
        if std::mem::take(&mut self.is_repeating) && self.repeated != cursor.last || lacks_begun {
            logging::warn!("the database has another history than the log, as after a restore");
            self.session.give_up_slot().await?;
            return Err(SourceError::Changed);
        }
        cursor.lsn = self.until.map_or(lsn, |until| until.min(lsn));
        Ok(())
    }

    async fn take(&mut self, message: Message) -> Result<(), SourceError> {
        match message {
            Message::Begin { final_lsn: lsn, timestamp: time, xid } => {
                if let Some(guard) = &mut self.session.batch.guard {
                    guard.note_transaction(xid);
                }
                self.pass(lsn).await?;
                self.transaction = Some(SourceTransaction {
                    commit: CommitRecord { lsn, time },
                    xid,
                    changes: 0,
                    key: None,
                });
            }
            Message::Commit { end_lsn, .. } => {
                self.described = None;
                let last = self.transaction.take().map(|transaction| transaction.commit);
                if self.is_repeating {
                    self.repeated = last;
                } else {
                    self.session.batch.commit(WalCursor { lsn: end_lsn, changes: 0, last });
                }
                // A busy stream never pauses.
                if *self.confirmed.borrow() != self.session.batch.stored_lsn() {
                    self.settle().await?;
                }
            }
            Message::Relation { relation_id, columns, .. } => {
                self.described = Some(relation_id);
                self.relations.insert(relation_id, columns);
            }
            _ if self.is_repeating => {}
            Message::Insert { relation_id, tuple } => {
                self.change(
                    relation_id,
                    SentChange { old: None, new: Some(&tuple), is_insert: true },
                )
                .await?;
            }
            Message::Update { relation_id, old_tuple, new_tuple, .. } => {
                self.change(
                    relation_id,
                    SentChange { old: old_tuple.as_ref(), new: Some(&new_tuple), is_insert: false },
                )
                .await?;
            }
            Message::Delete { relation_id, old_tuple, .. } => {
                self.change(
                    relation_id,
                    SentChange { old: Some(&old_tuple), new: None, is_insert: false },
                )
                .await?;
            }
            Message::Truncate { relation_ids, .. } => {
                let transaction = self.transaction.as_ref();
                let commit = transaction.ok_or(SourceError::Unexpected("a transaction"))?.commit;
                for index in 0..self.session.tables.len() {
                    if relation_ids.contains(&self.session.tables[index].oid) {
                        self.session.miss(index, commit);
                    }
                }
            }
            Message::Message { prefix, content, .. } if prefix == KEY_PREFIX => {
                self.name_command(&content);
            }
            _ => {}
        }
        Ok(())
    }

    fn name_command(&mut self, key: &[u8]) {
        let key = str::from_utf8(key).ok().filter(|key| (1..=MAX_KEY_BYTES).contains(&key.len()));
        if key.is_none() || self.transaction.is_none() {
            logging::warn!(
                "a key is ignored: expected a transactional message with 1 to {MAX_KEY_BYTES} bytes of text"
            );
        }
        if let Some(transaction) = &mut self.transaction {
            transaction.key = key.map(|key| (key.into(), 0));
        }
    }

    async fn change(&mut self, relation: u32, change: SentChange<'_>) -> Result<(), SourceError> {
        let session = &mut *self.session;
        let transaction =
            self.transaction.as_mut().ok_or(SourceError::Unexpected("a transaction"))?;
        let columns = self.relations.get(&relation).ok_or(SourceError::Unexpected("a relation"))?;
        let described = self.described.take();
        transaction.changes += 1;
        if transaction.changes <= session.batch.cursor.changes {
            return Ok(());
        }
        let mut events: Vec<NewEvent> = Vec::new();
        let SourceTransaction { commit, xid, .. } = *transaction;
        let mended = session.batch.mended.clone();
        for index in 0..session.tables.len() {
            let table = &session.tables[index];
            if table.oid != relation || table.has_events() && !change.is_insert {
                continue;
            }
            let may_vanish = described.is_some_and(|part| !table.shape.keeps_rows_in(part, xid));
            let key = table.change.has_other_key.then(|| change.of_key(table, columns)).flatten();
            let change = change.of_table(table, columns);
            if let Some(key) = key {
                key.touch(&mut session.tables[index], &mut session.batch, commit.lsn);
            }
            if !session.route(index, commit, change, &mut events).await? || may_vanish {
                session.miss(index, commit);
            }
        }
        let is_mending = session.has_mended_for_reaction(&mended);
        let batch = &mut session.batch;
        let time = commit.timestamp();
        let mut events: Vec<_> =
            events.into_iter().map(|event| batch.complete(event, time)).collect();
        if let Some((key, count)) = &mut transaction.key {
            for event in &mut events {
                *count += 1;
                event.command_id = Some(format!("command/{key}/{count}"));
            }
        }
        if is_mending {
            batch.add_mending(events).await?;
        } else {
            batch.add(events).await?;
        }
        batch.cursor.changes = transaction.changes;
        Ok(())
    }
}
