//! Compares this region with the other one: their events, their definitions and their rows.
//!
//! Under load the regions never have the same events at their heads. So each offers the digests of a
//! position that it had reached some seconds ago, before which no late event is expected. The other one
//! compares its rows there only if its own events up to that position have the same digest.

use std::collections::BTreeMap;

use everview_core::{Digest, Engine, Position};
use everview_sync::definitions::{ParsedDefinitions, to_toml};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::conflicts::{ConflictTracker, event_digest};

/// The state of a region, for the other one.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub(crate) struct RegionDigests {
    /// The number of events that it has of each region.
    // The names of JSON's members are texts, so no object would fit a schema with numbers for them.
    #[schema(value_type = BTreeMap<String, u64>)]
    pub(super) counts: BTreeMap<u8, u64>,
    /// The digest of its views, reactions and module.
    definitions: String,
    /// A recent position in the agreed order.
    position: u64,
    /// The digest of the events up to there.
    events: String,
    /// The digest of the rows there; null while views are built or have failed.
    rows: Option<String>,
}

/// The other region, as far as this node knows it.
#[derive(Debug, Clone, Default, Serialize, ToSchema)]
pub(crate) struct PeerReport {
    /// Its number.
    pub(super) region: u8,
    /// When it last told its state, in milliseconds since 1970. The other members are as of then.
    pub(super) heard_ms: i64,
    /// The number of its events that this region lacks.
    pub(crate) events_to_fetch: u64,
    /// The number of this region's events that it lacks.
    pub(crate) events_to_send: u64,
    /// True if it has other views, reactions or rules.
    definitions_differ: bool,
    /// The last comparison of rows; null until both regions have had the same events and definitions.
    rows: Option<RowComparison>,
}

/// The result of comparing the rows of both regions after the same events.
#[derive(Debug, Clone, Copy, Serialize, ToSchema)]
struct RowComparison {
    /// The number of those events.
    position: u64,
    are_equal: bool,
}

impl RegionDigests {
    pub(super) fn new(
        tracker: &ConflictTracker,
        engine: &mut Engine,
        parsed: &ParsedDefinitions,
        position: Position,
    ) -> Self {
        let position = position.min(engine.head());
        Self {
            counts: counts(tracker),
            definitions: definitions_digest(engine, parsed),
            position: position.get(),
            events: events_digest(tracker, engine, position),
            rows: rows_digest(engine, position),
        }
    }
}

pub(super) fn counts(tracker: &ConflictTracker) -> BTreeMap<u8, u64> {
    tracker.regions.iter().map(|(region, progress)| (*region, progress.events)).collect()
}

/// Comments and the order of fields do not count.
fn definitions_digest(engine: &Engine, parsed: &ParsedDefinitions) -> String {
    let reactions =
        parsed.reactions.iter().map(|it| format!("{} {} {:?}\n", it.name, it.view, it.action));
    let module = parsed.module.as_deref().unwrap_or_default();
    let text =
        format!("{}{}{module}", to_toml(engine.definitions()), reactions.collect::<String>());
    Digest::of(text.as_bytes()).to_string()
}

fn events_digest(tracker: &ConflictTracker, engine: &Engine, position: Position) -> String {
    let later = engine.log().after(position).map(|event| event_digest(&event));
    later.fold(tracker.events_digest, Digest::without).to_string()
}

fn rows_digest(engine: &mut Engine, position: Position) -> Option<String> {
    if engine.building().is_some() || engine.views().any(|view| view.failure().is_some()) {
        return None;
    }
    let playhead = engine.position();
    engine.seek(position);
    let digest = (engine.position() == position).then(|| engine.digest().to_string());
    engine.seek(playhead);
    digest
}

impl PeerReport {
    /// Returns what differs between the regions.
    pub(crate) fn difference(&self) -> Option<&'static str> {
        let rows = self.rows.filter(|rows| !rows.are_equal).map(|_| "rows");
        self.definitions_differ.then_some("definitions").or(rows)
    }

    /// Forgets a comparison of events or definitions that this region no longer has.
    pub(super) const fn forget_rows(&mut self) {
        self.rows = None;
    }

    pub(super) fn count(&mut self, tracker: &ConflictTracker, region: u8, theirs: &RegionDigests) {
        let own = counts(tracker);
        let surplus = |of: u8, one: &BTreeMap<u8, u64>, other: &BTreeMap<u8, u64>| {
            one.get(&of).unwrap_or(&0).saturating_sub(*other.get(&of).unwrap_or(&0))
        };
        self.events_to_fetch = surplus(self.region, &theirs.counts, &own);
        self.events_to_send = surplus(region, &own, &theirs.counts);
    }

    pub(super) fn compare(
        &mut self,
        tracker: &ConflictTracker,
        engine: &mut Engine,
        parsed: &ParsedDefinitions,
        theirs: &RegionDigests,
    ) {
        self.definitions_differ = definitions_digest(engine, parsed) != theirs.definitions;
        let position = Position::new(theirs.position);
        if self.definitions_differ {
            self.rows = None;
        } else if position <= engine.head()
            && events_digest(tracker, engine, position) == theirs.events
            && let Some((own, theirs)) = rows_digest(engine, position).zip(theirs.rows.as_ref())
        {
            self.rows = Some(RowComparison { position: position.get(), are_equal: own == *theirs });
        }
    }
}
