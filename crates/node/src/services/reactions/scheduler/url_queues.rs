//! Lets jobs wait for their own URL, while those with other URLs go on.
//!
//! The URL of a job is known only with its row. So a job leaves the queue when it is about to start,
//! and its URL has a backoff or has reached `url_rate`. The jobs of a URL come back one at a time.

use std::collections::BTreeMap;

use everview_sync::definitions::reactions::Reaction;

use super::{Scheduler, SchedulerContext};
use crate::services::reactions::id::HashedId;

/// The use of URLs by all reactions.
#[derive(Debug, Default)]
pub(in crate::services::reactions) struct UrlUsage {
    /// The URL of each request that is under way.
    in_flight: BTreeMap<HashedId, HashedId>,
    /// The times at which URLs with a rate take their next requests.
    next: BTreeMap<HashedId, i64>,
}

impl UrlUsage {
    pub(super) fn start(&mut self, work: HashedId, url: HashedId, reaction: &Reaction, now: i64) {
        self.in_flight.insert(work, url);
        if let Some(gap) = reaction.webhook.url_gap {
            let gap = gap.as_millis().try_into().unwrap_or(i64::MAX);
            self.next.insert(url, (now + 1).saturating_add(gap));
        }
    }

    pub(super) fn finish(&mut self, work: HashedId) {
        self.in_flight.remove(&work);
    }
}

impl SchedulerContext<'_> {
    /// Returns the time from which a URL takes one request, or none if it takes any number.
    fn url_opens(&self, url: HashedId) -> Option<i64> {
        let UrlUsage { in_flight, next } = &self.lanes.urls;
        let backoff = self.journal.backoff_of(url).map(|backoff| {
            let is_busy = in_flight.values().any(|busy| *busy == url);
            backoff.until.filter(|_| !is_busy).unwrap_or(i64::MAX)
        });
        backoff.max(next.get(&url).copied())
    }
}

impl Scheduler {
    /// Takes a job out of the queue if its URL takes no request now. Returns false if it does.
    pub(super) fn wait_for_url(
        &mut self,
        ctx: &SchedulerContext<'_>,
        id: HashedId,
        url: HashedId,
    ) -> bool {
        let Some(opens) = ctx.url_opens(url).filter(|opens| ctx.now < *opens) else { return false };
        if let Some(&(_, Some(slot))) = self.rows.get(&id) {
            self.queue.remove(&(slot, id));
            self.url_queues.entry(url).or_default().insert((slot, id));
            self.url_opens = self.url_opens.into_iter().chain([opens]).min();
        }
        true
    }

    /// Puts the first job of each URL that takes a request back into the queue.
    pub(super) fn wake_urls(&mut self, ctx: &mut SchedulerContext<'_>) {
        ctx.lanes.urls.next.retain(|_, next| ctx.now < *next);
        let mut woken = Vec::new();
        self.url_opens = None;
        self.url_queues.retain(|url, jobs| {
            let opens = ctx.url_opens(*url).unwrap_or_default();
            if opens <= ctx.now {
                woken.extend(jobs.pop_first());
            }
            self.url_opens = self.url_opens.into_iter().chain([opens]).min();
            !jobs.is_empty()
        });
        for (_, id) in woken {
            self.wake(id);
        }
    }
}
