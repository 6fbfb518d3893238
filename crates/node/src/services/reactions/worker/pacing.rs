//! Decides when a reaction may begin jobs, and how many.

use everview_sync::definitions::reactions::Reaction;

use super::ReactionWorker;
use crate::services::reactions::journal::ReactionJournal;
use crate::services::reactions::receiver_backoff::receiver_of;
use crate::services::reactions::scheduler::Scheduler;

/// The maximum number of jobs of a reaction that are under way at a time. Each command may need a
/// commit of its own, and the writes of clients wait behind them.
const MAX_IN_FLIGHT: usize = 16;

/// The work that a reaction may begin.
pub(super) struct JobAllowance {
    /// The earliest time, in milliseconds since 1970.
    pub(super) from: i64,
    pub(super) limit: usize,
    /// True if only one reaction of its receiver may use it.
    pub(super) is_shared: bool,
}

impl ReactionWorker {
    /// Returns none if the reaction waits for something else than a time.
    pub(super) fn allowance(
        &self,
        reaction: &Reaction,
        journal: &ReactionJournal,
        now: i64,
    ) -> Option<JobAllowance> {
        let free = MAX_IN_FLIGHT.saturating_sub(self.schedulers.get(&reaction.name)?.flying());
        let is_stopped = self.services.reactions.problem(reaction, journal).is_some();
        if free == 0 || is_stopped || journal.pause(&self.services, &reaction.name, now).is_some() {
            return None;
        }
        let receiver = receiver_of(reaction);
        let sharing = self
            .declared
            .reactions
            .iter()
            .filter(|it| receiver.is_some() && it.action == reaction.action);
        let schedulers = sharing.clone().filter_map(|it| self.schedulers.get(&it.name));
        // Another reaction may yet find an earlier row of the same stream.
        if !schedulers.clone().all(|it| it.is_planned() || it.problem.is_some()) {
            return None;
        }
        let backoff = journal.backoff(reaction).and_then(|it| it.until);
        if backoff.is_some() && 0 < schedulers.clone().map(Scheduler::flying).sum::<usize>() {
            return None;
        }
        let gap = sharing.filter_map(|it| it.webhook.gap).max();
        let by_rate = gap.zip(schedulers.map(|it| it.started).max()).map(|(gap, started)| {
            started.saturating_add(gap.as_millis().try_into().unwrap_or(i64::MAX)).saturating_add(1)
        });
        Some(match backoff.max(by_rate) {
            Some(from) => JobAllowance { from, limit: 1, is_shared: true },
            None => JobAllowance { from: i64::MIN, limit: free, is_shared: false },
        })
    }

    /// Returns the time at which a turn has something to do without further events, if there is one.
    pub(super) fn next_turn(&self, journal: &ReactionJournal, now: i64) -> Option<i64> {
        let of = |reaction: &Reaction| {
            let scheduler = self.schedulers.get(&reaction.name)?;
            if scheduler.is_busy() {
                return Some(now);
            }
            let due = scheduler.next_due().filter(|due| *due <= self.services.synced_until())?;
            Some(due.max(self.allowance(reaction, journal, now)?.from))
        };
        self.declared.reactions.iter().filter_map(|reaction| of(reaction)).min()
    }
}
