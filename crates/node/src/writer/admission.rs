//! Has the writes of limited senders judged by the views, before their group is written.
//!
//! `views/admission.rs` explains the verdicts. The group ends before a write that is refused, or that
//! has no verdict in time. Later writes are taken again, since they may rest on its events.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::commit_batch::CommitBatch;
use super::trial::UntriedWrite;
use super::{
    AppendReceipt, AppendRequest, VIEWS_TIMEOUT, WriteError, Writer, WriterJob, WriterThread,
};
use crate::log::{Draft, EventLog, Record};
use crate::platform::logging::{self, printable};
use crate::views::{AdmissionRequest, AdmissionTicket, LimitedWrite};

impl Writer {
    /// Appends the events of a limited sender like [`Writer::append`], if the views have room for them.
    pub(crate) async fn append_limited(
        &self,
        append: AppendRequest,
        sender: Option<&str>,
    ) -> Result<AppendReceipt, WriteError> {
        append.check_unreserved()?;
        let append = Arc::new(append);
        let ticket = AdmissionTicket::new(sender);
        self.with_admission(Some(&ticket), || self.append_when_ready(&append, &ticket)).await
    }

    async fn append_when_ready(
        &self,
        append: &Arc<AppendRequest>,
        ticket: &Arc<AdmissionTicket>,
    ) -> Result<AppendReceipt, WriteError> {
        let start = Instant::now();
        loop {
            self.wait_for_release().await?;
            let job = LimitedAppend { append: Arc::clone(append), ticket: Arc::clone(ticket) };
            let appended =
                self.timed(self.send(|reply| WriterJob::LimitedAppend(job, reply))).await;
            let is_late = matches!(appended, Err(WriteError::ViewsLate));
            if !is_late || VIEWS_TIMEOUT < start.elapsed() || !self.views.catch_up().await {
                return appended;
            }
        }
    }

    /// Runs a write, and once more if garbage may have caused its refusal. Reports a refusal to operators.
    pub(super) async fn with_admission<T, F: Future<Output = Result<T, WriteError>>>(
        &self,
        ticket: Option<&AdmissionTicket>,
        write: impl Fn() -> F,
    ) -> Result<T, WriteError> {
        let Some(ticket) = ticket else { return write().await };
        let collections = self.views.state().pressure.collections;
        let mut written = write().await;
        if matches!(written, Err(WriteError::ViewsFull(_)))
            && self.views.has_collected_since(collections).await
        {
            written = write().await;
        }
        if let Err(WriteError::ViewsFull(budget)) = &written {
            self.unadmitted.inc();
            logging::warn!(
                sender = &*printable(&ticket.sender),
                "a limited write was refused, since {} has no room for it: remove rows, or raise \
                 --memory and --view-budget",
                printable(&budget.to_string())
            );
        }
        written
    }
}

/// An attempt to append the events of a limited sender.
pub(super) struct LimitedAppend {
    append: Arc<AppendRequest>,
    ticket: Arc<AdmissionTicket>,
}

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Adds events to a group, and notes them for its trial. `request` is their number there.
    pub(super) fn take_limited(
        &mut self,
        group: &mut CommitBatch,
        job: &LimitedAppend,
        request: usize,
    ) -> Result<AppendReceipt, WriteError> {
        let ticket = Some(Arc::clone(&job.ticket));
        group.untried.push(UntriedWrite {
            request,
            start: group.savepoint(),
            dispatch: None,
            ticket,
        });
        self.append(group, AppendRequest::clone(&job.append))
    }

    /// Returns the index and the error of the first write that is not admitted.
    pub(super) fn first_unadmitted(
        &mut self,
        group: &CommitBatch,
        writes: &[UntriedWrite],
        time: Duration,
    ) -> Option<(usize, WriteError)> {
        let limited = writes.iter().enumerate().filter_map(|(index, write)| {
            let events = group.range(write.start, writes.get(index + 1).map(|it| it.start));
            let ticket = write.ticket.clone().filter(|_| !events.is_empty())?;
            Some((index, LimitedWrite { events, ticket }))
        });
        let limited: Vec<_> = limited.collect();
        let mut has_asked = false;
        for (number, (index, write)) in limited.iter().enumerate() {
            let after = group.position(write.events.start).previous();
            // An earlier attempt has counted on other events in front of it, unless there are none.
            let is_valid = |it: &Result<(), _>| has_asked || it.is_err() || after == group.after;
            let mut verdict = write.ticket.take_verdict(after).filter(is_valid);
            if verdict.is_none() && !has_asked {
                has_asked = true;
                let rest = limited[number..].iter().map(|(_, write)| write.clone()).collect();
                let request = self.admission_request(group, rest);
                let judged = self.views.admit(time, request).ok();
                verdict = judged.and_then(|()| write.ticket.take_verdict(after));
            }
            match verdict {
                Some(Ok(())) => {}
                Some(Err(budget)) => return Some((*index, WriteError::ViewsFull(budget))),
                None => return Some((*index, self.error_without_verdict())),
            }
        }
        None
    }

    /// Views that have stopped at a damaged event never catch up, and the log has the reason.
    fn error_without_verdict(&mut self) -> WriteError {
        let failure = self.views.views.state().failure;
        let refusal = failure.and_then(|_| self.log.as_mut().can_append().err());
        refusal.map_or(WriteError::ViewsLate, WriteError::from)
    }

    fn admission_request(
        &mut self,
        group: &CommitBatch,
        writes: Vec<LimitedWrite>,
    ) -> AdmissionRequest {
        let epoch = self.log.as_mut().history().epoch();
        let record = |(index, draft): (usize, &Draft)| Record {
            position: group.position(index),
            epoch,
            version: draft.version,
            json: draft.json.clone(),
        };
        AdmissionRequest {
            after: group.after,
            records: group.drafts.iter().enumerate().map(record).collect(),
            writes,
            reaction_views: Arc::clone(&self.critical.of_reactions),
        }
    }
}
