//! Watches the WAL of the source. Every node does so, since it also grows while none leads.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use everview_sync::wire::{SourcePhase, SourceStatus};
use tokio::time::{sleep, timeout};

use super::database::SourceDatabase;
use super::error::SourceError;
use super::slot::ReplicationSlot;
use crate::platform::logging;
use crate::services::Services;
use crate::services::sources::{Source, WalEnd, WalSamples};

/// The usual interval between two samples, and the shortest one when requests ask for them.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
const MIN_SAMPLE_INTERVAL: Duration = Duration::from_millis(50);

/// How often the lag is worked out while no status arrives.
const LAG_INTERVAL: Duration = Duration::from_millis(200);

/// The maximum number of ends that are kept. Beyond that, each one replaces the last.
const MAX_ENDS: usize = 4_096;

const WAL_PAGE_BYTES: u64 = 8 << 10;

const STANDBY_WAIT: &str = "
    SELECT to_json(current_setting('synchronized_standby_slots', true))::text
    FROM pg_stat_activity WHERE pid = $1::int AND wait_event = 'WaitForStandbyConfirmation'";

/// The place at which the slot stands.
#[derive(Debug, Clone, Copy)]
struct StalledSlot {
    confirmed: u64,
    /// The end of the WAL when that was first seen.
    since: u64,
}

pub(super) async fn run(services: &Services, source: &Source) -> Infallible {
    let mut standstill = None;
    loop {
        // The session reports the same failure to the operator.
        let Err(error) = watch(services, source, &mut standstill).await;
        tracing::debug!("the WAL of the source is not known: {error}");
        services.source.wal.send_modify(|wal| {
            wal.retained_bytes = None;
            wal.pending_since.get_or_insert_with(Instant::now);
        });
        sleep(SAMPLE_INTERVAL).await;
    }
}

/// Tells the views for how long the log may have lacked changes, for the tables with a `max_lag`.
pub(super) async fn report_lag(services: &Services) -> Infallible {
    let mut statuses = services.source.own.subscribe();
    let mut current_at = None;
    let mut reported = Duration::MAX;
    loop {
        let status = services.source_status().filter(|it| it.phase == SourcePhase::Following);
        let known =
            status.and_then(|it| Instant::now().checked_sub(Duration::from_millis(it.lag_ms)));
        current_at = current_at.max(known);
        // Whole seconds keep a source that is current from waking the views.
        let lag =
            current_at.map_or(Duration::MAX, |time| Duration::from_secs(time.elapsed().as_secs()));
        if lag != std::mem::replace(&mut reported, lag) {
            services.node.views.set_source_lag(lag);
        }
        sleep(MIN_SAMPLE_INTERVAL).await;
        let _ = timeout(LAG_INTERVAL, statuses.changed()).await;
    }
}

async fn watch(
    services: &Services,
    source: &Source,
    standstill: &mut Option<StalledSlot>,
) -> Result<Infallible, SourceError> {
    let database = SourceDatabase::connect(source).await?;
    loop {
        let asked = Instant::now();
        services.source.wal.send_modify(|wal| _ = wal.pending_since.get_or_insert(asked));
        let lsn = database.wal_end().await?;
        let slot = database.slot().await?;
        let status = services.source_status().unwrap_or_default();
        services.source.wal.send_modify(|wal| wal.add(WalEnd { asked, lsn }, slot, status.lsn));
        if lsn % WAL_PAGE_BYTES == 0
            && status.lsn < lsn
            && slot.is_some_and(|it| it.reader.is_some())
        {
            // The flushed WAL may end within a record, which no stream reaches before the next commit.
            database.run("SELECT pg_current_xact_id()").await?;
        }
        let reader = slot.and_then(|slot| slot.reader).filter(|_| !status.is_current());
        let cause: Option<String> = match reader {
            Some(pid) => database.ask(STANDBY_WAIT, &[&pid.to_string()]).await?,
            None => None,
        };
        let notice = cause.map(|slots| {
            format!(
                "PostgreSQL sends no changes before the standbys in synchronized_standby_slots \
                 ({slots}) have them: start these, or take them out of the setting"
            )
        });
        services.source.warn("standby slots", notice.into_iter().collect());
        *standstill = slot.map(|ReplicationSlot { confirmed, .. }| {
            standstill
                .filter(|it| it.confirmed == confirmed)
                .unwrap_or(StalledSlot { confirmed, since: lsn })
        });
        if slot.is_some_and(|slot| is_unread(&slot, &status))
            && standstill.is_some_and(|it| source.max_wal_bytes() < lsn.saturating_sub(it.since))
        {
            database.drop_slot(&database.slot_name()).await?;
            logging::error!("the slot is dropped, since the WAL has grown beyond --source-max-wal");
        }
        sleep(MIN_SAMPLE_INTERVAL).await;
        let _ = timeout(SAMPLE_INTERVAL, services.source.sample_wanted.notified()).await;
    }
}

fn is_unread(slot: &ReplicationSlot, status: &SourceStatus) -> bool {
    slot.reader.is_none() && matches!(status.phase, SourcePhase::Connecting | SourcePhase::Stopped)
}

impl WalSamples {
    /// Adds the latest end. The log has the changes up to `reached`.
    fn add(&mut self, end: WalEnd, slot: Option<ReplicationSlot>, reached: u64) {
        // A restored database has an earlier end.
        self.ends.retain(|earlier| reached < earlier.lsn && earlier.lsn <= end.lsn);
        self.ends.truncate(MAX_ENDS);
        self.ends.push_back(end);
        self.pending_since = None;
        self.retained_bytes = Some(slot.map_or(0, |slot| slot.retained_bytes));
    }
}
