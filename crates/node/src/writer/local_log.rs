//! Writes to a log that the node has to itself.

use std::collections::VecDeque;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use everview_core::{Epoch, Position};

use super::commit_batch::{BatchParts, CommitBatch};
use super::trial::OWN_TRIAL_TIME;
use super::{
    ClusterJob, EraseOutcome, EraseRequest, ReplySender, SourceReceipt, WriteError, Writer,
    WriterJob, WriterRequest, WriterThread,
};
use crate::feed::CommitPublisher;
use crate::log::{EventLog, LogError, new_term};

/// How often a log that refused events is tried again.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct OwnLog {
    pub(super) log: Box<dyn EventLog>,
    pub(super) publisher: CommitPublisher,
}

impl OwnLog {
    fn raise_epoch(&mut self, epoch: Epoch) -> Result<(), LogError> {
        if let Some(log) = self.log.as_sqlite().filter(|log| log.history().epoch() < epoch) {
            log.begin(new_term(epoch, log.head())?)?;
            self.publisher.begin_term(log);
        }
        Ok(())
    }
}

impl AsMut<dyn EventLog> for OwnLog {
    fn as_mut(&mut self) -> &mut (dyn EventLog + 'static) {
        &mut *self.log
    }
}

pub(super) type ReplaceLog = Box<dyn FnOnce(&mut dyn EventLog, &mut CommitPublisher) + Send>;

impl Writer {
    /// Runs a task that may replace a node's own log, between two groups.
    pub(crate) async fn replace_log<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut dyn EventLog, &mut CommitPublisher) -> T + Send + 'static,
    ) -> Result<T, WriteError> {
        let job = |reply: ReplySender<T>| {
            WriterJob::ReplaceLog(Box::new(|log, publisher| {
                drop(reply.send(Ok(task(log, publisher))));
            }))
        };
        self.send(job).await
    }
}

impl WriterThread<OwnLog> {
    pub(super) fn run(mut self, jobs: &Receiver<WriterRequest>) {
        let mut queue = VecDeque::new();
        let mut retry_at = None;
        while let Some(first) = queue.pop_front().or_else(|| self.next(jobs, &mut retry_at)) {
            let mut group = self.new_group();
            queue.push_front(first);
            while !group.is_full() && !self.rules.is_batch_over() {
                if queue.is_empty() && retry_at.is_none_or(|time| Instant::now() < time) {
                    queue.extend(jobs.try_iter());
                    self.sort_for_trial(queue.make_contiguous(), |(_, job, _)| job);
                }
                let Some(job) = queue.pop_front() else { break };
                self.take(job, &mut group);
            }
            self.commit(group);
        }
    }

    /// Waits for the next request. Returns None when the last `Writer` is dropped. If the log
    /// refused events, this tries it again meanwhile, because clients may wait for `/readyz` before
    /// they send more. Requests do not put `retry_at` off, since those that only read never cease.
    fn next(
        &mut self,
        jobs: &Receiver<WriterRequest>,
        retry_at: &mut Option<Instant>,
    ) -> Option<WriterRequest> {
        loop {
            if self.failure.borrow().is_none() && !self.rules.has_failure() {
                *retry_at = None;
                return jobs.recv().ok();
            }
            let now = Instant::now();
            if retry_at.take_if(|time| *time <= now).is_some() {
                let failure = self.log.as_mut().can_append().err().map(|error| error.to_string());
                self.failure.send_replace(failure);
                self.advance_rules();
                continue;
            }
            match jobs.recv_timeout(*retry_at.get_or_insert(now + RETRY_INTERVAL) - now) {
                Err(RecvTimeoutError::Timeout) => {}
                received => return received.ok(),
            }
        }
    }

    fn take(&mut self, (trace, job, _): WriterRequest, group: &mut CommitBatch) {
        if matches!(
            job,
            WriterJob::Append(..) | WriterJob::LimitedAppend(..) | WriterJob::Command(..)
        ) {
            group.spans.begin("append", &trace);
        }
        if !group.shares_trial_with(&job) {
            self.end_trial(group);
        }
        match job {
            WriterJob::Append(append, reply) => {
                let result = self.append(group, append);
                group.reply_later(result, reply);
            }
            WriterJob::LimitedAppend(append, reply) => {
                let result = self.take_limited(group, &append, group.requests());
                group.reply_later(result, reply);
            }
            WriterJob::Command(command, reply) => {
                let result = loop {
                    match self.take_command(group, &command, group.requests()) {
                        Some(result) => break result,
                        None => self.begin_anew(group),
                    }
                };
                group.reply_later(result, reply);
            }
            WriterJob::Metadata(metadata_records, reply) => {
                let result = self.add_metadata_records(group, &metadata_records);
                group.reply_later(result, reply);
            }
            WriterJob::Source(batch, reply) if batch.epoch != self.log.log.history().epoch() => {
                drop(reply.send(Ok(SourceReceipt::Overtaken)));
            }
            WriterJob::Source(batch, reply) => {
                self.begin_anew(group);
                let result = self.add_batch(group, batch);
                group.reply_later(result, reply);
                self.begin_anew(group);
            }
            WriterJob::Erase(erase, reply) => {
                // The group may have events of the stream, which need its key to be written.
                self.begin_anew(group);
                // The client may have hung up.
                let _ = reply.send(self.erase(&erase));
            }
            WriterJob::Cluster(
                ClusterJob::Define(text) | ClusterJob::Replace { text, .. },
                reply,
            ) => {
                self.define_text(&text);
                drop(reply.send(Ok(())));
            }
            WriterJob::Cluster(ClusterJob::RaiseEpoch(epoch), reply) => {
                self.begin_anew(group);
                drop(reply.send(self.log.raise_epoch(epoch).map_err(Into::into)));
            }
            // A node on its own leads, has every event, and has nobody to notify.
            WriterJob::Cluster(_, reply) => drop(reply.send(Ok(()))),
            WriterJob::ReplaceLog(replace) => {
                self.begin_anew(group);
                replace(&mut *self.log.log, &mut self.log.publisher);
                self.rules.forget(&self.bus);
                *group = self.new_group();
            }
            WriterJob::ReadOnly(task) => self.run_read_only(task),
        }
    }

    fn erase(&mut self, erase: &EraseRequest) -> Result<EraseOutcome, WriteError> {
        if let Err(objection) = self.check_erasure(erase) {
            return Ok(Err(objection));
        }
        let OwnLog { log, publisher } = &mut self.log;
        let lineage = log.history().lineage();
        let streams: Vec<_> = erase.plan.slots.keys().cloned().collect();
        let erased =
            log.erase_all(&streams).map(|all| all.into_iter().flatten().collect::<Vec<_>>());
        // An erasure may count although its last step has failed.
        if erased.is_ok() || lineage != log.history().lineage() {
            publisher.rewritten(&mut **log, erased.iter().flatten().map(|it| it.stream.clone()));
            self.rules.forget(&self.bus);
        }
        Ok(Ok(erased?))
    }

    /// Writes a group, and puts an empty one in its place.
    fn begin_anew(&mut self, group: &mut CommitBatch) {
        self.commit(std::mem::replace(group, CommitBatch::new(Position::START)));
        *group = self.new_group();
    }

    fn end_trial(&mut self, group: &mut CommitBatch) {
        for (request, error) in self.try_writes(group, OWN_TRIAL_TIME) {
            group.refuse(request, error);
        }
    }

    fn commit(&mut self, mut group: CommitBatch) {
        self.end_trial(&mut group);
        if let Err(error) = self.stamp(&mut group) {
            return group.into_parts().replies.send(&Err(error.into()));
        }
        let (events, receipts) = group.content();
        if events.is_empty() && receipts.is_empty() {
            group.spans.end();
            return group.into_parts().replies.send(&Ok(()));
        }
        let start = Instant::now();
        let written = self.log.as_mut().append(events, receipts);
        let took = start.elapsed();
        let BatchParts { events, replies, spans } = group.into_parts();
        spans.end();
        if let Err(error) = written {
            self.failure.send_replace(Some(error.to_string()));
            return replies.send(&Err(error.into()));
        }
        self.rules.note_written(events.len());
        self.metrics.committed(events.len(), took);
        self.failure.send_if_modified(|failure| failure.take().is_some());
        self.log.publisher.appended(&mut *self.log.log, events, spans);
        replies.send(&Ok(()));
    }
}
