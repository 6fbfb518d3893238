//! Decides what becomes of fetched events whose ids the log has already.
//!
//! If both regions have accepted one id or one idempotency key, the event or the command with the
//! earlier stamp counts. Each region applies this rule by itself:
//!
//! ```text
//!                   the fetched one is later    the fetched one is earlier
//! equal events      it is left out              it replaces the own one
//! different events  it is kept as superseded    it replaces the own one, which is kept as superseded
//! ```
//!
//! A superseded event keeps its stamp and its stream, and has the original as its data. Both regions
//! make the same one, so they end with the same events, whichever of them fetches first.
//!
//! A plan may be carried out in part, by a node that then fails. The next one completes it.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::NewEvent;
use everview_core::json::Json;
use everview_sync::wire::EventStamp;
use serde_json::Value;

use super::stamps::StampId;
use crate::log::metadata::{REPLACEMENTS, metadata_key};
use crate::log::{
    ERASED_STREAM, EventLog, LogError, LogReader, OWN_SOURCE, Record, SUPERSEDED_TYPE,
};
use crate::platform::quoting::quoted;
use crate::writer::as_line;

/// An event with its JSON, which begins with its stamp unless it is older than the regions.
#[derive(Debug, Clone)]
pub(super) struct StampedEvent {
    pub(super) event: NewEvent,
    pub(super) json: String,
}

/// The beginning of the ids of commands without a key.
const UNKEYED: &str = "stream/";

/// The source and the id of an event.
type Identity = (String, String);

impl StampedEvent {
    fn of(record: Record) -> Result<Self, LogError> {
        Ok(Self { event: record.stored_event()?, json: record.json })
    }

    fn stamp(&self) -> StampId {
        EventStamp::of(&self.json).unwrap_or_default().into()
    }

    fn identity(&self) -> Identity {
        (self.event.source.clone(), self.event.id.clone())
    }

    /// Returns true if both are events of one command with a key, as one region has decided it.
    fn is_sibling_of(&self, other: &Self) -> bool {
        let command = |it: &'_ Self| {
            let key = it.event.id.strip_prefix("command/")?.rsplit_once('/')?.0;
            Some((key.to_owned(), it.event.source.clone(), it.event.subject.clone()))
        };
        self.stamp().region == other.stamp().region
            && command(self).is_some_and(|own| Some(own) == command(other))
    }

    /// Returns true if two events with one id are of different commands without a key.
    ///
    /// The first releases gave such events the same id in both regions. The time tells them from an
    /// event that a writer has sent to both.
    fn is_other_command_than(&self, other: &Self) -> bool {
        let has_id_of_command =
            |it: &Self| it.event.id.starts_with(&format!("{UNKEYED}{}/", it.event.subject));
        has_id_of_command(self) && has_id_of_command(other) && self.event.time != other.event.time
    }

    /// Returns true if a region has counted it beside another event with its id.
    fn is_second_of_its_id(&self) -> bool {
        self.event.id.starts_with(UNKEYED) && self.original_id().is_some()
    }

    /// Returns true if only the times and the senders may differ.
    fn says_same_as(&self, other: &Self) -> bool {
        let content = |it: &Self| {
            let bytes =
                Json::parse(&it.json).ok()?.get("data_base64").map(|it| it.text().to_owned());
            let data = serde_json::from_str::<Value>(&it.event.data).ok()?;
            Some((it.event.event_type.clone(), it.event.subject.clone(), data, bytes))
        };
        content(self).is_some_and(|own| Some(own) == content(other))
    }

    fn with_id(&self, id: String) -> Self {
        let mut members = Json::parse(&self.json).unwrap_or(Json::NULL).members();
        let mut kept = Vec::new();
        while let Some((name, value)) = members.next_as_written() {
            let is_id = name.as_str().is_some_and(|name| name == "id");
            let value = if is_id { quoted(&id) } else { value.text().into() };
            kept.push(format!("{}:{value}", name.text()));
        }
        Self {
            event: NewEvent { id, ..self.event.clone() },
            json: format!("{{{}}}", kept.join(",")),
        }
    }

    /// Returns it under an id that no other event has.
    fn renamed(&self) -> Self {
        self.with_id(format!("{}~{}", self.event.id, self.stamp()))
    }

    /// Returns the id with which it was accepted, if it has been renamed.
    fn original_id(&self) -> Option<&str> {
        self.event.id.strip_suffix(&format!("~{}", self.stamp()))
    }

    /// Returns it under the id with which it was accepted.
    fn original(self) -> Self {
        match self.original_id() {
            Some(id) => self.with_id(id.into()),
            None => self,
        }
    }

    /// Returns the event that keeps it readable.
    fn superseded_by(&self, winner: &Self) -> Result<Self, LogError> {
        let keeping = |original: &str| {
            as_line(&NewEvent {
                id: format!("superseded/{}", self.stamp()),
                source: OWN_SOURCE.into(),
                event_type: SUPERSEDED_TYPE.into(),
                subject: self.event.subject.clone(),
                time: self.event.time,
                data: format!(r#"{{"by":"{}","event":{original}}}"#, winner.stamp()),
                attributes: Vec::new(),
            })
        };
        // An event at the limits has no room for a wrapper, and must not hold up the exchange.
        let kept = keeping(&self.json).or_else(|_| keeping(&quoted(&self.json)));
        let (event, json) =
            kept.or_else(|_| keeping("null")).map_err(|error| LogError::Other(error.into()))?;
        Ok(Self { event, json: EventStamp::of(&self.json).unwrap_or_default().on(&json) })
    }
}

/// The changes to a log that merge some fetched events into it.
#[derive(Debug, Default)]
pub(super) struct MergePlan {
    /// These come first.
    pub(super) appended: Vec<StampedEvent>,
    /// The events to read in the place of others, from one write on.
    pub(super) replaced: Vec<(Identity, StampedEvent)>,
}

struct MergePlanner<'a> {
    log: &'a mut dyn EventLog,
    /// Opened at the first known id.
    reader: Option<Box<dyn LogReader>>,
    /// The stamps of the events that the plan adds.
    planned: BTreeMap<Identity, StampId>,
    /// The fetched events that the peer counts beside another with their id. A region that is rebuilt
    /// from its log has to count them too.
    seconds: BTreeSet<StampId>,
    plan: MergePlan,
}

impl MergePlan {
    pub(super) fn new(
        log: &mut dyn EventLog,
        fetched: Vec<StampedEvent>,
    ) -> Result<Self, LogError> {
        let seconds = fetched.iter().filter(|event| event.is_second_of_its_id());
        let mut planner = MergePlanner {
            log,
            reader: None,
            planned: BTreeMap::new(),
            seconds: seconds.map(StampedEvent::stamp).collect(),
            plan: Self::default(),
        };
        let fetched: Vec<_> = fetched.into_iter().map(StampedEvent::original).collect();
        for events in fetched.chunk_by(StampedEvent::is_sibling_of) {
            planner.merge(events)?;
        }
        Ok(planner.plan)
    }
}

/// Returns the metadata records for the replacements of a plan whose events are appended.
pub(super) fn replacement_records(
    log: &mut dyn EventLog,
    replaced: &[(Identity, StampedEvent)],
) -> Result<Vec<(String, String)>, LogError> {
    let last = REPLACEMENTS.last(&mut |name| log.answer(&metadata_key(name)))?;
    let mut records = Vec::new();
    for (number, ((source, id), event)) in (last.map_or(0, |it| it.0) + 1..).zip(replaced) {
        // This fails if the stream has been erased meanwhile. The record would not go with it.
        log.version(&event.event.subject)?;
        let missing =
            || LogError::Other("the log has lost an event that was to be replaced".into());
        let position = log.find(source, id)?.ok_or_else(missing)?;
        records.push((REPLACEMENTS.name(number), log.seal_erasable(&event.json, &[], position)?));
    }
    Ok(records)
}

impl MergePlanner<'_> {
    /// Merges one event, or all of one command with a key.
    fn merge(&mut self, theirs: &[StampedEvent]) -> Result<(), LogError> {
        let first = &theirs[0];
        let own = self.known(first)?;
        let planned = self.planned.get(&first.identity()).copied();
        let is_taken = planned.or(own.first().map(StampedEvent::stamp));
        if is_taken.is_none_or(|stamp| stamp == first.stamp()) {
            return theirs.iter().try_for_each(|event| self.append(event.clone()));
        }
        // The id of an erased event stays taken, but that event supersedes nothing.
        let is_erased = own.first().is_some_and(|it| it.event.subject.starts_with(ERASED_STREAM));
        let do_both_count = self.seconds.contains(&first.stamp())
            || own.first().is_some_and(|own| own.is_other_command_than(first));
        if is_erased || do_both_count {
            return theirs.iter().try_for_each(|event| self.append(event.renamed()));
        }
        // The peer is in the middle of replacing one of its own. Afterwards all is fetched again.
        let Some(rival) = own.first() else { return Ok(()) };
        let is_same = own.len() == theirs.len()
            && own.iter().zip(theirs).all(|(own, theirs)| own.says_same_as(theirs));
        if rival.stamp() < first.stamp() {
            for event in theirs.iter().filter(|_| !is_same) {
                self.append(event.superseded_by(rival)?)?;
            }
            return Ok(());
        }
        self.replace(&own, theirs, is_same)
    }

    fn replace(
        &mut self,
        own: &[StampedEvent],
        theirs: &[StampedEvent],
        is_same: bool,
    ) -> Result<(), LogError> {
        let fits = |own: &StampedEvent, theirs: &StampedEvent| {
            own.event.id == theirs.event.id && own.event.subject == theirs.event.subject
        };
        for loser in own {
            let superseded = loser.superseded_by(&theirs[0])?;
            match theirs.iter().find(|winner| fits(loser, winner)) {
                Some(winner) if is_same => self.put(loser, winner.clone()),
                Some(winner) => {
                    self.append(superseded)?;
                    self.put(loser, winner.clone());
                }
                None => self.put(loser, superseded),
            }
        }
        for winner in theirs.iter().filter(|winner| own.iter().all(|loser| !fits(loser, winner))) {
            if own.iter().any(|loser| loser.event.id == winner.event.id) {
                // It needs a place in another stream, and the log takes no id twice.
                let renamed = winner.renamed();
                self.put(&renamed, winner.clone());
                self.append(renamed)?;
            } else {
                self.append(winner.clone())?;
            }
        }
        Ok(())
    }

    fn put(&mut self, place: &StampedEvent, event: StampedEvent) {
        self.planned.insert(event.identity(), event.stamp());
        self.plan.replaced.push((place.identity(), event));
    }

    /// Appends an event unless its id is known.
    fn append(&mut self, event: StampedEvent) -> Result<(), LogError> {
        let identity = event.identity();
        if !self.planned.contains_key(&identity)
            && self.log.find(&identity.0, &identity.1)?.is_none()
        {
            self.planned.insert(identity, event.stamp());
            self.plan.appended.push(event);
        }
        Ok(())
    }

    /// Returns the event of the log that has the id of a fetched one. If it is another event, the rest of
    /// its command follows.
    fn known(&mut self, fetched: &StampedEvent) -> Result<Vec<StampedEvent>, LogError> {
        let mut events: Vec<StampedEvent> = Vec::new();
        let Some(position) = self.log.find(&fetched.event.source, &fetched.event.id)? else {
            return Ok(events);
        };
        let reader = match &mut self.reader {
            Some(reader) => reader,
            none => none.insert(self.log.reader()?),
        };
        let mut after = position.previous();
        while let Some(record) = reader.read(after, 1)?.pop() {
            after = record.position;
            let event = StampedEvent::of(record)?;
            if events.first().is_some_and(|first| !first.is_sibling_of(&event)) {
                break;
            }
            let is_fetched = event.stamp() == fetched.stamp();
            events.push(event);
            if is_fetched {
                break;
            }
        }
        Ok(events)
    }
}
