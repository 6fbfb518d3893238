//! Writes to a shared log: decides requests on the node's copy, and again if the log has moved on.
//!
//! A group is appended even if all of its requests were refused. That proves that they were decided
//! on the latest events.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, TryRecvError};
use std::thread;
use std::time::{Duration, Instant};

use everview_core::Epoch;
use everview_core::command::Outcome;
use everview_sync::wire::MemberRole;
use opentelemetry::Context;

use super::commit_batch::CommitBatch;
use super::trial::SHARED_TRIAL_TIME;
use super::{
    AppendReceipt, EraseOutcome, SourceReceipt, WriteError, WriterJob, WriterRequest, WriterThread,
    metadata,
};
use crate::cluster::{EntryChange, Replica};
use crate::log::{Erasure, EventLog as _, LogError, OWN_SOURCE, erased_name};
use crate::platform::traces::Spans;

/// How long a request waits for the store or for a leader. An election of `JetStream` fits in.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The longest pause of the thread.
const TICK: Duration = Duration::from_millis(25);

/// A job that only a node in a cluster has.
#[derive(Debug)]
pub(crate) enum ClusterJob {
    /// Copy every entry that the store has now.
    CatchUp,
    /// Make the node with this name the leader.
    Lead(String),
    /// If this node leads, make a standby the leader.
    HandOver,
    /// Begin a term with at least this epoch, unless the log has it.
    RaiseEpoch(Epoch),
    /// Give all nodes these definitions.
    Define(String),
    /// Do the same if the log still has these definitions, and lacks the metadata record of the next version.
    /// Otherwise the result is [`WriteError::Precondition`].
    Replace { text: String, replaced: Option<String>, next_metadata: String },
}

/// A job that is not answered yet.
struct PendingJob {
    job: WriterJob,
    trace: Context,
    deadline: Instant,
}

/// The result of a job.
enum JobResult {
    Append(AppendReceipt),
    Command(Outcome),
    Metadata(bool),
    Source(SourceReceipt),
    Erase(EraseOutcome),
    Cluster,
}

/// The results of the first jobs. There are none if another node was faster.
type AppendAttempt = Result<Vec<Result<JobResult, WriteError>>, LogError>;

impl WriterThread<Replica> {
    pub(super) fn run(mut self, jobs: &Receiver<WriterRequest>) {
        self.log.cluster.writer.get_or_init(thread::current);
        self.log.write_failures.reason = self.failure.clone();
        let mut queue = VecDeque::new();
        let mut new = Vec::new();
        let mut stepped = Instant::now();
        while !self.log.cluster.has_left.load(Ordering::Relaxed) {
            // Jobs that only read may never cease, and must not keep the node from its store.
            let is_overdue = TICK < stepped.elapsed();
            match if is_overdue { Err(TryRecvError::Empty) } else { jobs.try_recv() } {
                Ok((_, WriterJob::ReadOnly(task), _)) => self.run_read_only(task),
                // No node replaces a shared log.
                Ok((_, WriterJob::ReplaceLog(_), _)) => {}
                Ok((trace, job, sent)) => {
                    new.push(PendingJob { job, trace, deadline: sent + TIMEOUT });
                }
                Err(TryRecvError::Disconnected) => return,
                Err(TryRecvError::Empty) => {
                    self.sort_for_trial(&mut new, |pending| &pending.job);
                    queue.extend(new.drain(..));
                    match self.step(&mut queue).inspect(|_| self.log.write_failures.pass()) {
                        Ok(false) if !is_overdue => thread::park_timeout(TICK),
                        Ok(_) => {}
                        Err(error) => {
                            self.log.write_failures.fail(&error);
                            refuse(&mut queue, error);
                            thread::sleep(2 * TICK);
                        }
                    }
                    stepped = Instant::now();
                }
            }
        }
    }

    /// Keeps up with the log, and tries the first jobs. Returns false if there was nothing to try.
    fn step(&mut self, queue: &mut VecDeque<PendingJob>) -> Result<bool, LogError> {
        self.log.keep_up()?;
        self.log.erase_again()?;
        let is_destroying = self.log.destroy_secrets()?;
        self.log.try_store();
        self.follow_log();
        if queue.is_empty() {
            return Ok(is_destroying);
        }
        let reads = |pending: &PendingJob| {
            matches!(pending.job, WriterJob::Cluster(ClusterJob::CatchUp, _))
        };
        // A standby may have been made the leader a moment ago.
        if queue.iter().any(reads) || !self.takes_writes() {
            self.log.catch_up()?;
            reply_to_jobs(queue, reads, || Ok(JobResult::Cluster));
        }
        let takes_writes = self.takes_writes();
        let is_for_other = |pending: &PendingJob| !takes_writes && pending.job.needs_leader();
        if !takes_writes && let Some(address) = self.other_writer() {
            reply_to_jobs(queue, is_for_other, || Err(WriteError::Elsewhere(address.clone())));
        }
        refuse(queue, LogError::Unavailable(format!("no node took the write within {TIMEOUT:?}")));
        queue.make_contiguous().sort_by_key(is_for_other);
        let count = queue.partition_point(|pending| !is_for_other(pending));
        if count == 0 || !self.log.wait_for_write_turn()? || self.takes_writes() != takes_writes {
            return Ok(0 < count);
        }
        let results = self.attempt(&queue.make_contiguous()[..count])?;
        for (pending, result) in queue.drain(..results.len()).zip(results) {
            pending.job.reply(result);
        }
        Ok(true)
    }

    /// Takes the latest definitions of the log, and drops the states of an earlier lineage.
    fn follow_log(&mut self) {
        if self.log.definitions.has_changed().unwrap_or_default() {
            let text = self.log.definitions.borrow_and_update().clone();
            // Until the log has definitions, those of the start hold.
            if let Some(text) = text {
                self.define_text(&text);
            }
        }
        self.advance_rules();
        self.rules.begin_batch(self.log.copy.history().lineage(), self.log.copy.head(), &self.bus);
    }

    fn takes_writes(&self) -> bool {
        matches!(self.log.cluster.members().role(), MemberRole::Leader | MemberRole::Active)
    }

    fn other_writer(&self) -> Option<String> {
        self.log.cluster.members().writer(Instant::now())
    }

    fn attempt(&mut self, jobs: &[PendingJob]) -> AppendAttempt {
        let (change, done) = match &jobs[0].job {
            WriterJob::Erase(erase, _) => {
                self.log.catch_up()?;
                if let Err(objection) = self.check_erasure(erase) {
                    return Ok(vec![Ok(JobResult::Erase(Err(objection)))]);
                }
                let erased = erase.plan.slots.iter().map(|(stream, slot)| {
                    Ok(Erasure {
                        events: self.log.copy.version(stream)?,
                        stream: erased_name(*slot),
                    })
                });
                let erased = erased.collect::<Result<_, LogError>>()?;
                (
                    EntryChange::erasure(erase.plan.slots.values().copied().collect()),
                    JobResult::Erase(Ok(erased)),
                )
            }
            WriterJob::Cluster(ClusterJob::Define(text), _) => {
                (EntryChange::Definitions(text.clone()), JobResult::Cluster)
            }
            WriterJob::Cluster(ClusterJob::Replace { text, replaced, next_metadata }, _) => {
                let has_changed = *self.log.cluster.definitions.borrow() != *replaced;
                if has_changed || metadata::read(&mut self.log.copy, next_metadata)?.is_some() {
                    let stream = next_metadata.clone();
                    return Ok(vec![Err(WriteError::Precondition { stream, found: 1 })]);
                }
                (EntryChange::Definitions(text.clone()), JobResult::Cluster)
            }
            WriterJob::Cluster(ClusterJob::RaiseEpoch(epoch), _) => {
                self.log.raise_epoch(*epoch);
                return Ok(vec![Ok(JobResult::Cluster)]);
            }
            WriterJob::Cluster(job, _) => return self.change_leader(job),
            WriterJob::Source(..) => return self.write_group(&jobs[..1]),
            WriterJob::Append(..)
            | WriterJob::LimitedAppend(..)
            | WriterJob::Command(..)
            | WriterJob::Metadata(..)
            | WriterJob::ReplaceLog(_)
            | WriterJob::ReadOnly(_) => {
                return self.write_group(jobs);
            }
        };
        Ok(settle(self.log.append(change, Spans::default(), jobs[0].deadline), vec![Ok(done)]))
    }

    fn change_leader(&mut self, job: &ClusterJob) -> AppendAttempt {
        let members = self.log.cluster.members();
        let standbys = members.alive(Instant::now()).filter(|it| it.role == MemberRole::Standby);
        let standby = standbys.min_by_key(|node| node.is_stopping);
        let leader = match (job, members.role(), standby) {
            (ClusterJob::Lead(to), ..) if members.leader.as_ref() != Some(to) => to.clone(),
            (ClusterJob::HandOver, MemberRole::Leader, Some(standby)) => standby.node.clone(),
            _ => return Ok(vec![Ok(JobResult::Cluster)]),
        };
        drop(members);
        // The next attempt sees whether it is done.
        self.log.begin_term(Some(leader)).map(|_| Vec::new())
    }

    fn end_trial(
        &mut self,
        group: &mut CommitBatch,
        results: &mut [Result<JobResult, WriteError>],
    ) {
        for (request, error) in self.try_writes(group, SHARED_TRIAL_TIME) {
            results[request] = Err(error);
        }
    }

    fn write_group(&mut self, jobs: &[PendingJob]) -> AppendAttempt {
        // All nodes change their rules at the same entry.
        self.follow_log();
        let mut group = self.new_group();
        let mut results = Vec::new();
        for PendingJob { job, trace, .. } in jobs {
            if !group.shares_trial_with(job) {
                self.end_trial(&mut group, &mut results);
            }
            results.push(match job {
                _ if group.is_full() || self.rules.is_batch_over() => break,
                WriterJob::Append(append, _) => {
                    self.append(&mut group, append.clone()).map(JobResult::Append)
                }
                WriterJob::LimitedAppend(append, _) => {
                    self.take_limited(&mut group, append, results.len()).map(JobResult::Append)
                }
                WriterJob::Command(command, _) => {
                    match self.take_command(&mut group, command, results.len()) {
                        Some(decided) => decided.map(JobResult::Command),
                        None => break,
                    }
                }
                WriterJob::Metadata(metadata_records, _) => {
                    self.add_metadata_records(&mut group, metadata_records).map(JobResult::Metadata)
                }
                WriterJob::Source(batch, _) if jobs.len() == 1 => {
                    self.add_batch(&mut group, batch.clone()).map(JobResult::Source)
                }
                _ => break,
            });
            group.spans.begin("append", trace);
        }
        self.end_trial(&mut group, &mut results);
        self.stamp(&mut group)?;
        let start = Instant::now();
        let events = group.len();
        let (drafts, receipts) = group.content();
        let change = self.log.group(drafts, receipts)?;
        let written = self.log.append(change, group.spans, jobs[0].deadline);
        match written {
            Err(LogError::TooLarge { .. } | LogError::Refused(_)) if 1 < results.len() => {
                return self.write_group(&jobs[..results.len() / 2]);
            }
            Ok(true) => {
                self.rules.note_written(events);
                self.metrics.committed(events, start.elapsed());
            }
            Ok(false) => drop(self.metrics.retries.inc()),
            Err(_) => {}
        }
        Ok(settle(written, results))
    }
}

/// Returns the results that hold after an entry was sent.
fn settle(
    written: Result<bool, LogError>,
    results: Vec<Result<JobResult, WriteError>>,
) -> Vec<Result<JobResult, WriteError>> {
    match written.map_err(WriteError::from) {
        Ok(true) => results,
        Ok(false) => Vec::new(),
        Err(error) => results.iter().map(|_| Err(error.clone())).collect(),
    }
}

/// Refuses the jobs that have waited long enough, or all if waiting does not help.
fn refuse(queue: &mut VecDeque<PendingJob>, error: LogError) {
    let may_pass = matches!(error, LogError::Unavailable(_));
    let now = Instant::now();
    let error = WriteError::from(error);
    reply_to_jobs(queue, |pending| !may_pass || pending.deadline <= now, || Err(error.clone()));
}

fn reply_to_jobs(
    queue: &mut VecDeque<PendingJob>,
    is_meant: impl Fn(&PendingJob) -> bool,
    result: impl Fn() -> Result<JobResult, WriteError>,
) {
    for pending in std::mem::take(queue) {
        if is_meant(&pending) { pending.job.reply(result()) } else { queue.push_back(pending) }
    }
}

impl WriterJob {
    /// Returns true for the writes of clients. Every node may write its audit and metadata records, erase
    /// and define.
    fn needs_leader(&self) -> bool {
        match self {
            Self::Append(append, _) => {
                append.events.iter().any(|(event, _)| event.source != OWN_SOURCE)
            }
            Self::LimitedAppend(..) | Self::Command(..) | Self::Source(..) => true,
            Self::Metadata(..)
            | Self::ReadOnly(_)
            | Self::Erase(..)
            | Self::Cluster(..)
            | Self::ReplaceLog(_) => false,
        }
    }

    /// Sends the result. The client may have hung up.
    fn reply(self, result: Result<JobResult, WriteError>) {
        match (self, result) {
            (Self::Append(_, to) | Self::LimitedAppend(_, to), Ok(JobResult::Append(done))) => {
                drop(to.send(Ok(done)));
            }
            (Self::Command(_, to), Ok(JobResult::Command(done))) => drop(to.send(Ok(done))),
            (Self::Metadata(_, to), Ok(JobResult::Metadata(done))) => drop(to.send(Ok(done))),
            (Self::Source(_, to), Ok(JobResult::Source(done))) => drop(to.send(Ok(done))),
            (Self::Erase(_, to), Ok(JobResult::Erase(done))) => drop(to.send(Ok(done))),
            (Self::Append(_, to) | Self::LimitedAppend(_, to), Err(error)) => {
                drop(to.send(Err(error)));
            }
            (Self::Command(_, to), Err(error)) => drop(to.send(Err(error))),
            (Self::Metadata(_, to), Err(error)) => drop(to.send(Err(error))),
            (Self::Source(_, to), Err(error)) => drop(to.send(Err(error))),
            (Self::Erase(_, to), Err(error)) => drop(to.send(Err(error))),
            (Self::Cluster(_, to), result) => drop(to.send(result.map(drop))),
            _ => unreachable!("each job gets the result of its own kind"),
        }
    }
}
