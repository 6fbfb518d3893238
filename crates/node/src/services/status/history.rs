//! Reports the uptime and the incidents, for `/status/history` and `/cluster`.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_protocol::session::{FailoverState, IncidentState, Phase};
use everview_sync::wire::{HistoryReport, Incident, IncidentReport, Period, WriteOutage};

use super::incidents::{discard_false_proofs, incidents, writers};
use super::promotions::{discard_abandoned, promotions};
use super::{MAX_GAP_MS, lock, now_ms};
use crate::platform::metrics::{Fact, Observations, TimeInterval};
use crate::services::Services;

/// The maximum number of incidents in `/status/history`, and in `/cluster`.
const MAX_INCIDENTS: usize = 200;
const MAX_FAILOVERS: usize = 10;

/// Every client asks for `/cluster` when it connects, so they share one analysis for this long.
const CACHE_LIFETIME: Duration = Duration::from_millis(200);

/// How long a request waits for a node that is still reading the observations in the log.
const LOAD_TIMEOUT: Duration = Duration::from_secs(1);

/// The reports that follow from the observations at one time.
#[derive(Debug)]
pub(super) struct UptimeAnalysis {
    computed_at: Instant,
    history: HistoryReport,
    failovers: Vec<IncidentReport>,
}

impl UptimeAnalysis {
    /// `stored` are the failovers that earlier releases have written to the log.
    fn new(mut observations: Observations, stored: Vec<IncidentReport>, now_ms: u64) -> Self {
        // Those releases may have been killed before they saved the outage of a failover.
        for IncidentReport { failover, cause, .. } in &stored {
            let length_ms = failover.total_ms.unwrap_or_default();
            let outage =
                TimeInterval::new(failover.at_ms, failover.at_ms.saturating_add(length_ms));
            let is_saved =
                observations.during(outage).any(|fact| matches!(fact, Fact::Down { .. }));
            if MAX_GAP_MS < length_ms && outage.to_ms <= now_ms && !is_saved {
                observations.add(Fact::Down { cause: cause.clone() }, outage);
            }
        }
        let promotions = promotions(&observations);
        for promotion in &promotions {
            discard_abandoned(&mut observations, promotion);
        }
        discard_false_proofs(&mut observations);
        let promotions = promotions.into_iter().map(|promotion| promotion.report).collect();
        let incidents = incidents(&observations, promotions, now_ms);
        let is_new = |incident: &&Incident| {
            stored.iter().all(|old| MAX_GAP_MS < old.failover.at_ms.abs_diff(incident.at_ms))
        };
        let failovers =
            incidents.iter().filter(is_new).filter_map(|it| failover(it, &observations));
        let mut failovers: Vec<_> = failovers.take(MAX_FAILOVERS).collect();
        failovers.extend(stored);
        failovers.sort_by_key(|report| Reverse(report.failover.at_ms));
        failovers.truncate(MAX_FAILOVERS);
        Self { history: history(&observations, incidents), failovers, computed_at: Instant::now() }
    }
}

fn history(observations: &Observations, mut incidents: Vec<Incident>) -> HistoryReport {
    let mut report = HistoryReport::default();
    for &TimeInterval { from_ms, to_ms } in observations.of(&Fact::Up).all() {
        report.up.extend((from_ms < to_ms).then(|| Period {
            from_ms,
            to_ms,
            cause: String::new(),
        }));
    }
    for incident in incidents.iter().rev() {
        if let Some(outage @ WriteOutage { from_ms, to_ms, .. }) = incident.outage {
            report.down.push(Period { from_ms, to_ms, cause: incident.cause.clone() });
            report.uncertain_ms += outage.max_ms() - outage.min_ms;
        }
    }
    incidents.truncate(MAX_INCIDENTS);
    report.incidents = Some(incidents);
    report
}

/// Returns an incident in the form of `/cluster`, if it is over and has affected writes.
fn failover(incident: &Incident, observations: &Observations) -> Option<IncidentReport> {
    let takeover = incident.takeovers.first();
    let total_ms = match incident.outage {
        Some(outage) if outage.is_ongoing => return None,
        Some(outage) => outage.max_ms(),
        None if takeover.is_some() || 0 < incident.lost_events => 0,
        None => return None,
    };
    let at_ms = incident.at_ms;
    let phase = |name: &str, ms| Phase { name: name.into(), ms };
    let failover = if let Some(takeover) = takeover {
        let detect_ms = takeover.claimed_ms.unwrap_or(at_ms).saturating_sub(at_ms).min(total_ms);
        let has_length = incident.outage.is_none_or(|outage| !outage.has_unknown_start);
        let phases = [phase("detect", detect_ms), phase("fence", total_ms - detect_ms)];
        FailoverState {
            at_ms,
            position: takeover.position,
            from: takeover.from.clone(),
            to: Some(takeover.to.clone()),
            epoch: Some(takeover.epoch),
            total_ms: has_length.then_some(total_ms),
            phases: if has_length { phases.into() } else { Vec::new() },
        }
    } else {
        let near = |ms| TimeInterval::at(ms).widened(MAX_GAP_MS);
        let writer = |ms| writers(observations, near(ms)).first().map(|&node| node.to_owned());
        let position = observations.during(near(at_ms + total_ms)).find_map(|fact| match fact {
            Fact::Head { position } => Some(*position),
            Fact::Lost { position, .. } => position.checked_sub(1),
            _ => None,
        })?;
        FailoverState {
            at_ms,
            position,
            from: writer(at_ms)?,
            to: writer(at_ms + total_ms),
            epoch: None,
            total_ms: Some(total_ms),
            phases: vec![phase("store", total_ms)],
        }
    };
    let course = IncidentState { moments: Vec::new(), lost: incident.lost_events };
    Some(IncidentReport { cause: incident.cause.clone(), failover, course })
}

impl Services {
    /// Returns none until the log is read, since a part of the observations would show false outages.
    async fn uptime_analysis(&self) -> Option<Arc<UptimeAnalysis>> {
        if !*self.status.has_observations.borrow() {
            return None;
        }
        let mut cache = self.status.analysis.lock().await;
        if cache.as_ref().is_none_or(|cached| CACHE_LIFETIME < cached.computed_at.elapsed()) {
            let stored = self.node.report().incidents;
            let observations = lock(&self.status.observations).all.clone();
            let analyse = move || Arc::new(UptimeAnalysis::new(observations, stored, now_ms()));
            *cache = tokio::task::spawn_blocking(analyse).await.ok();
        }
        cache.clone()
    }

    /// Returns the last hour, the uptime and the incidents.
    pub(crate) async fn history_report(&self) -> HistoryReport {
        let mut has_observations = self.status.has_observations.subscribe();
        let _ = tokio::time::timeout(LOAD_TIMEOUT, has_observations.wait_for(|it| *it)).await;
        let analysis = self.uptime_analysis().await;
        let mut report = analysis.map_or_default(|analysis| analysis.history.clone());
        report.now_ms = now_ms();
        report.hour = lock(&self.status.hour).samples();
        report
    }

    /// Returns the latest failovers of a cluster, the latest first.
    pub(crate) async fn failovers(&self) -> Option<Vec<IncidentReport>> {
        self.node.cluster.as_ref()?;
        Some(self.uptime_analysis().await?.failovers.clone())
    }
}
