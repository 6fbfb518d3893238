//! Drops or reports the slots that a log has left behind, since each keeps all WAL of its server.
//!
//! Other logs have slots with the same prefix in other databases, and a restored copy of a log remembers
//! the slot of its original. So a slot is dropped only if it is still as this log has left it.

use std::convert::Infallible;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::sleep;

use super::database::{SourceDatabase, address_of};
use super::error::SourceError;
use crate::platform::{clock, logging};
use crate::services::sources::{Source, SourceWatch};

/// A standby's copy of a failover slot follows the primary, and goes with the original.
const SLOTS: &str = "
    SELECT coalesce(json_agg(json_build_object(
        'name', slot_name, 'database', database, 'is_active', active,
        'confirmed', coalesce(confirmed_flush_lsn - '0/0', 0)) ORDER BY slot_name), '[]')::text
    FROM pg_replication_slots s
    WHERE plugin = 'pgoutput' AND NOT temporary
        AND NOT (pg_is_in_recovery() AND to_jsonb(s) @> '{\"synced\": true}')";

/// How often the servers of old slots are asked. An old primary may come back at any time.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// How long a slot is reported if the address no longer leads to its server: a week.
const REPORT_MILLIS: i64 = 7 * 86_400_000;

const TOPIC: &str = "old slots";

/// The place of a slot that a log has made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SlotPlace {
    name: String,
    host: String,
    system: String,
    timeline: i32,
    database: String,
}

/// A slot that a log no longer reads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OldSlot {
    pub(super) place: SlotPlace,
    /// The log's last cursor in it.
    lsn: u64,
    /// When the log left it, in milliseconds since 1970.
    left: i64,
}

#[derive(Debug, Deserialize)]
pub(super) struct ListedSlot {
    pub(super) name: String,
    database: String,
    pub(super) is_active: bool,
    confirmed: u64,
}

impl SlotPlace {
    fn is_on_server_of(&self, other: &Self) -> bool {
        self.system == other.system && self.timeline == other.timeline
    }

    /// Returns true for the same slot, maybe under another address.
    pub(super) fn is(&self, other: &Self) -> bool {
        self.name == other.name && self.is_on_server_of(other)
    }

    pub(super) fn leave(self, lsn: u64) -> OldSlot {
        OldSlot { place: self, lsn, left: clock::now().millis() }
    }
}

fn notice(name: &str, database: &str, host: &str) -> String {
    format!(
        "the slot {name} of the database {database} at {host} keeps all WAL of its server while \
         nobody reads it. Unless another log needs it, run there: SELECT pg_drop_replication_slot('{name}');"
    )
}

impl ListedSlot {
    pub(super) fn notice(&self, host: &str) -> String {
        notice(&self.name, &self.database, host)
    }
}

impl SourceDatabase {
    pub(super) fn slot_place(&self) -> SlotPlace {
        SlotPlace {
            name: self.slot_name(),
            host: self.host.name.clone(),
            system: self.server.system.clone(),
            timeline: self.server.timeline,
            database: self.server.database.clone(),
        }
    }

    fn has_prefix(&self, slot: &str) -> bool {
        slot.rsplit_once('_')
            .is_some_and(|(prefix, oid)| prefix == self.prefix && oid.parse::<u32>().is_ok())
    }

    /// Returns the slots of this source's name in all databases of the server.
    pub(super) async fn slots_with_prefix(&self) -> Result<Vec<ListedSlot>, SourceError> {
        let slots: Vec<ListedSlot> = self.ask(SLOTS, &[]).await?;
        Ok(slots.into_iter().filter(|slot| self.has_prefix(&slot.name)).collect())
    }
}

pub(super) fn report(slots: &[OldSlot], watch: &SourceWatch) {
    let notices = slots.iter().map(|OldSlot { place, .. }| {
        format!("if it still exists, {}", notice(&place.name, &place.database, &place.host))
    });
    watch.warn(TOPIC, notices.collect());
}

/// Looks after old slots for as long as a session lasts, and sends those that the log may forget.
pub(super) async fn clear(
    mut slots: Vec<OldSlot>,
    primary: &SourceDatabase,
    source: &Source,
    watch: &SourceWatch,
    cleared: UnboundedSender<OldSlot>,
) -> Infallible {
    loop {
        for slot in std::mem::take(&mut slots) {
            if matches!(slot.clear(primary, source).await, Ok(true)) {
                // Without a receiver, the next session finds the same.
                let _ = cleared.send(slot);
            } else {
                slots.push(slot);
            }
        }
        report(&slots, watch);
        sleep(POLL_INTERVAL).await;
    }
}

impl OldSlot {
    /// Returns true if the slot is gone now, or is another log's.
    async fn clear(&self, primary: &SourceDatabase, source: &Source) -> Result<bool, SourceError> {
        let Self { place, lsn, left } = self;
        let current = primary.slot_place();
        let is_here = place.is_on_server_of(&current);
        let mut other;
        let server = if is_here {
            primary
        } else {
            let mut hosts = address_of(source)?.hosts.into_iter();
            let Some(host) = hosts.find(|it| it.name == place.host && it.name != current.host)
            else {
                return Ok(left + REPORT_MILLIS < clock::now().millis());
            };
            other = SourceDatabase::connect_to(host, source.prefix()).await?;
            other.identify().await?;
            &other
        };
        let slots: Vec<ListedSlot> = server.ask(SLOTS, &[]).await?;
        let is_taken_over = |it: &ListedSlot| it.is_active && *lsn < it.confirmed;
        let slot = slots.into_iter().find(|it| it.name == place.name && !is_taken_over(it));
        let Some(slot) = slot else { return Ok(true) };
        let is_own = !slot.is_active
            && slot.confirmed <= *lsn
            && server.has_prefix(&slot.name)
            && server.server.system == place.system
            && place.database == current.database
            && (is_here || server.server.is_standby);
        if is_own {
            server.drop_slot(&slot.name).await?;
            logging::info!(slot = &*slot.name, "a slot that the log has left behind is dropped");
        }
        Ok(is_own)
    }
}
