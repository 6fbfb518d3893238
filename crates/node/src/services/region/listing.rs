//! The response of `GET /conflicts`.

use std::collections::BTreeMap;

use everview_cluster::clock::{HybridTime, Region};
use everview_core::json::Json;
use everview_core::{Columns, Engine, Event, Key, NewEvent, Timestamp};
use everview_sync::wire::{ConflictState, EventStamp, VersionState};
use serde::Serialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use super::comparison::{PeerReport, RegionDigests};
use super::concurrency::{ConflictEffect, ConflictOutcome, key_text};
use super::conflicts::{ConflictId, ConflictTracker};
use super::resolution::Resolution;
use super::stamps::StampedEvents;
use super::watch::RegionSummary;
use crate::log::{OWN_SOURCE, SUPERSEDED_TYPE};
use crate::services::Services;
use crate::views::PastError;

/// The bytes of the events' data and the rows after which a response ends.
const MAX_DATA_BYTES: usize = 8 << 20;

/// The conflicts between two regions, and how the regions compare.
#[derive(Default, Serialize, ToSchema)]
// Generated clients have the name that the OpenAPI document gives it.
#[schema(as = RegionReport)]
pub(crate) struct ConflictList {
    /// The number of the node's region; null if there are no regions.
    region: Option<u8>,
    /// Why the events of the other region do not arrive, if so.
    problem: Option<String>,
    /// The conflicts that were asked for, the latest first.
    conflicts: Vec<ListedConflict>,
    /// The number of all conflicts, whatever the query is.
    total: u64,
    /// The number of those that nobody has resolved.
    open: u64,
    /// The number of streams that are erased here, and that the other region may still have.
    unerased: u64,
    /// The other region, once it has answered.
    peer: Option<PeerReport>,
    /// What the other region compares itself with.
    digests: Option<RegionDigests>,
}

/// Two events that were written without knowledge of each other.
#[derive(Serialize, ToSchema)]
struct ListedConflict {
    /// Its name in both regions.
    id: String,
    #[serde(flatten)]
    summary: ConflictState,
    #[serde(flatten)]
    facts: ConflictFacts,
    /// How it has ended; null while it is open.
    resolved: Option<Resolution>,
    /// The positions of the earlier and the later event in the order of the stamps.
    positions: Vec<u64>,
    /// Up to four rows that both events wrote, as they are now.
    rows: Vec<ResultingRow>,
    /// The number of open conflicts whose later event is in the same stream.
    open_in_stream: u64,
}

/// A row of a table view that both events of a conflict wrote.
#[derive(Serialize, ToSchema)]
struct ResultingRow {
    view: String,
    key: String,
    /// Its cells; null if it is deleted.
    #[schema(value_type = Value)]
    cells: Option<Box<RawValue>>,
}

impl ResultingRow {
    fn read(engine: &Engine, name: &str, key: &Key) -> Option<Self> {
        let view = engine.view(name)?;
        let cells = view.get(key).map(|row| {
            let mut json = String::new();
            Columns::from(view).write_object(&row, &mut json);
            RawValue::from_string(json)
        });
        Some(Self { view: name.into(), key: key_text(key), cells: cells.transpose().ok()? })
    }
}

/// The facts of a conflict that its event has too.
#[derive(Serialize, ToSchema)]
pub(super) struct ConflictFacts {
    /// `both-count`, `overwritten`, `deleted`, `recreated` or `superseded`.
    outcome: &'static str,
    /// The table view in which the events met, unless they only share a stream or an id.
    view: Option<String>,
    /// The key of the row in that view.
    key: Option<String>,
    /// The column that was overwritten.
    column: Option<String>,
    earlier: ConflictEvent,
    later: ConflictEvent,
}

/// One of the two events of a conflict.
#[derive(Serialize, ToSchema)]
struct ConflictEvent {
    /// The region that accepted it.
    region: u8,
    id: String,
    source: String,
    #[serde(rename = "type")]
    event_type: String,
    stream: String,
    time: Option<String>,
    #[schema(value_type = Value)]
    data: Option<Box<RawValue>>,
    /// The value that it left in the overwritten column.
    value: Option<String>,
    #[serde(skip)]
    stamp: EventStamp,
    /// No event may have it, since it changes when an earlier event arrives.
    #[serde(skip)]
    position: u64,
}

impl ConflictEvent {
    fn new((stamp, event): (EventStamp, Event<'_>), value: Option<&String>) -> Self {
        let NewEvent { id, source, event_type, subject, time, data, .. } =
            superseded_in(&event).unwrap_or_else(|| event.to_new());
        Self {
            region: stamp.region,
            id,
            source,
            event_type,
            stream: subject,
            time: time.map(|time| time.to_string()),
            data: RawValue::from_string(data).ok(),
            value: value.cloned(),
            stamp,
            position: event.position.get(),
        }
    }

    fn version(&self, other: &Self, is_overruled: bool) -> VersionState {
        let EventStamp { time, region, seen } = self.stamp;
        let wall = Timestamp::from_micros(time.cast_signed());
        let mut knew = [(region, time.saturating_sub(1)), (other.region, seen)];
        knew.sort_unstable();
        VersionState {
            value: self.value.clone().unwrap_or_else(|| self.event_type.clone()),
            region,
            number: time,
            time: HybridTime { wall, count: 0 }.to_string(),
            knew: knew
                .map(|(region, time)| format!("{time} of {}", Region::new(region)))
                .join(", "),
            is_overruled,
        }
    }
}

fn superseded_in(event: &Event<'_>) -> Option<NewEvent> {
    let is_such = event.source == OWN_SOURCE && event.event_type == SUPERSEDED_TYPE;
    let original = is_such.then(|| Json::parse(&event.data).ok()?.get("event"))??;
    NewEvent::from_json(&original.as_str().unwrap_or_else(|| original.text().into())).ok()
}

impl ConflictFacts {
    /// Returns none if an event has just been erased.
    pub(super) fn new(
        id: ConflictId,
        effect: &ConflictEffect,
        events: StampedEvents<'_>,
    ) -> Option<Self> {
        let (outcome, cell) = match &effect.outcome {
            ConflictOutcome::BothCount => ("both-count", None),
            ConflictOutcome::Overwritten { column, values } => {
                ("overwritten", Some((column, values)))
            }
            ConflictOutcome::Recreated => ("recreated", None),
            ConflictOutcome::Deleted => ("deleted", None),
            ConflictOutcome::Superseded => ("superseded", None),
        };
        let (view, key) = effect.row.clone().unzip();
        Some(Self {
            outcome,
            view,
            key,
            column: cell.map(|(column, _)| column.clone()),
            earlier: ConflictEvent::new(
                events.find(id.earlier)?,
                cell.map(|(_, values)| &values[0]),
            ),
            later: ConflictEvent::new(events.find(id.later)?, cell.map(|(_, values)| &values[1])),
        })
    }

    /// Leaves out what may be too large for an event.
    pub(super) fn without_data(&mut self) -> &Self {
        for event in [&mut self.earlier, &mut self.later] {
            (event.data, event.value) = (None, None);
        }
        self
    }

    fn data_bytes(&self) -> usize {
        [&self.earlier, &self.later]
            .iter()
            .filter_map(|it| it.data.as_ref())
            .map(|it| it.get().len())
            .sum()
    }

    fn summary(&self, outcome: &ConflictOutcome, resolved: Option<&Resolution>) -> ConflictState {
        let Self { earlier, later, .. } = self;
        let (rule, reason, overruled) = match outcome {
            ConflictOutcome::BothCount => {
                ("both count", "neither event knew the other", [false; 2])
            }
            ConflictOutcome::Superseded => {
                ("first writer wins", "both events have one id or idempotency key", [false, true])
            }
            _ => {
                ("last writer wins", "the later event did not know the earlier one", [true, false])
            }
        };
        ConflictState {
            row: match self.view.as_ref().zip(self.key.as_ref()) {
                Some((view, key)) => format!("{view}: {key}"),
                None => later.stream.clone(),
            },
            field: self.column.clone(),
            versions: vec![
                earlier.version(later, overruled[0]),
                later.version(earlier, overruled[1]),
            ],
            rule: rule.into(),
            reason: reason.into(),
            is_open: resolved.is_none(),
            settled: resolved.map(|it| it.kind.clone()),
        }
    }
}

fn listed(
    tracker: &ConflictTracker,
    engine: &Engine,
    is_wanted: impl Fn(ConflictId) -> bool,
    (offset, limit): (usize, usize),
) -> Vec<ListedConflict> {
    let mut open_by_stream = BTreeMap::<_, u64>::new();
    for (id, conflict) in &tracker.conflicts {
        let is_open = tracker.resolution(*id).is_none();
        *open_by_stream.entry(&conflict.stream).or_default() += u64::from(is_open);
    }
    let mut bytes = 0;
    let wanted = tracker.conflicts.iter().rev().filter(|(id, _)| is_wanted(**id));
    let listed = wanted.skip(offset).take(limit).filter_map(|(&id, conflict)| {
        let facts = ConflictFacts::new(id, &conflict.effect, tracker.stamped(engine.log()))?;
        let resolved = tracker.resolution(id).cloned();
        let summary = facts.summary(&conflict.effect.outcome, resolved.as_ref());
        let shared = conflict.effect.shared_rows.iter();
        Some(ListedConflict {
            id: id.to_string(),
            positions: vec![facts.earlier.position, facts.later.position],
            rows: shared.filter_map(|(view, key)| ResultingRow::read(engine, view, key)).collect(),
            open_in_stream: open_by_stream[&conflict.stream],
            summary,
            facts,
            resolved,
        })
    });
    let has_room = |it: &ListedConflict| {
        let before = bytes;
        let rows = it.rows.iter().filter_map(|row| row.cells.as_ref());
        bytes += it.facts.data_bytes() + rows.map(|cells| cells.get().len()).sum::<usize>();
        before <= MAX_DATA_BYTES
    };
    listed.take_while(has_room).collect()
}

impl Services {
    /// Lists conflicts, the latest first. With a limit of 0, this does not wait for the views.
    pub(crate) async fn list_conflicts(
        &self,
        only_open: bool,
        offset: usize,
        limit: usize,
    ) -> Result<ConflictList, PastError> {
        let region = self.node.region;
        let RegionSummary { problem, total, open, unerased, peer, digests } = self.region_summary();
        let mut list = ConflictList {
            region,
            problem,
            total,
            open,
            unerased,
            peer,
            digests,
            conflicts: Vec::new(),
        };
        if region.is_some() && 0 < limit {
            let found = self.with_conflicts(move |tracker, engine| {
                let is_wanted = |id| !only_open || tracker.resolution(id).is_none();
                let conflicts = listed(tracker, engine, is_wanted, (offset, limit));
                (conflicts, tracker.conflicts.len() as u64, tracker.open() as u64)
            });
            (list.conflicts, list.total, list.open) = found.await?;
        }
        Ok(list)
    }
}
