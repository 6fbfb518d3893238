//! Closes the rights that rest on events which could not be folded, since one may be a removal.
//!
//! A stream with a quarantined event, or behind an error of a derived view, closes its own name and
//! each row of the relations that rests on a row which its events touched. The keys of those rows are
//! found by folding the stream alone.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use everview_core::{Doubt, Engine, Key, Position, Value, ViewDefinition};
use everview_protocol::definitions::slices::{MEMBERS, STREAMS, wrong_columns};
use everview_protocol::wire::{EventStamp, Merger};

use crate::feed::uniform;
use crate::log::{ERASED_STREAM, LogReader, Record};

/// The names of the views that give streams and users their groups.
pub(crate) const RELATIONS: [&str; 2] = [STREAMS, MEMBERS];

/// The most streams that get a notice of their own.
const MAX_NOTICES: usize = 20;

/// The most events of a stream that are read at a time.
const PAGE_EVENTS: usize = 1_024;

/// The rights that do not count for now.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Closed {
    pub(crate) is_all: bool,
    /// A stream, group or user of such a name is closed.
    pub(crate) names: BTreeSet<String>,
    /// The rows of `slices.streams` that do not count.
    pub(crate) streams: BTreeSet<(String, String)>,
    /// The rows of `slices.members` that do not count.
    pub(crate) members: BTreeSet<(String, String)>,
    /// Sentences for operators.
    pub(crate) notices: Vec<String>,
}

impl Closed {
    /// Returns true if a user's place in a group is closed.
    pub(super) fn has_member(&self, user: &str, group: &str) -> bool {
        self.has(&self.members, user, group)
    }

    /// Returns true if a stream's place in a group is closed.
    pub(super) fn has_stream(&self, stream: &str, group: &str) -> bool {
        self.has(&self.streams, stream, group)
    }

    fn has(&self, rows: &BTreeSet<(String, String)>, name: &str, group: &str) -> bool {
        self.is_all
            || self.names.contains(name)
            || self.names.contains(group)
            || !rows.is_empty() && rows.contains(&(name.into(), group.into()))
    }
}

/// Keeps track of the closed rights. It needs to be replaced after an erasure and new definitions.
#[derive(Default)]
pub(crate) struct Closing {
    /// None while nothing is wrong.
    findings: Option<Findings>,
}

struct Findings {
    /// The engine's first position, its head and the id and source of the event there, at the last
    /// update. They show if the engine has more of the past now, or its events were put in another order.
    seen: (Position, Position, Option<(String, String)>),
    /// The streams with quarantined events, each with the first of them and its view.
    quarantined: BTreeMap<String, (Position, String)>,
    /// The errors of derived views, by view and key, with their streams and their text.
    errors: BTreeMap<(String, Key), (Vec<String>, String)>,
    /// For each stream that was closed, the keys that its events touched.
    touched: BTreeMap<String, Touched>,
    blank: Engine,
    doubt: Doubt,
    closed: Closed,
}

#[derive(Default)]
struct Touched {
    /// The position and version of the last event that was read.
    last: Position,
    version: u64,
    /// The position up to which all its events were read.
    until: Position,
    keys: BTreeSet<(String, Key)>,
}

/// Returns the name that a value of a relation stands for: a text, or the digits of an integer.
pub(crate) fn name_of(value: &Value) -> Option<String> {
    match value {
        Value::Text(text) if !text.is_empty() => Some(text.to_string()),
        Value::Int(number) => Some(number.to_string()),
        _ => None,
    }
}

/// Returns the two names in a row of a relation.
pub(crate) fn pair_of(row: &[Value]) -> Option<(String, String)> {
    Some((name_of(row.first()?)?, name_of(row.get(1)?)?))
}

/// Returns true if views give streams or users their groups.
pub(crate) fn has_rights(engine: &Engine) -> bool {
    RELATIONS.iter().any(|name| engine.view(name).is_some())
}

/// Returns true if a derived view under the relations has an error. Only the whole history of its
/// rows tells which streams it comes from.
pub(crate) fn needs_past(engine: &Engine) -> bool {
    engine.view(STREAMS).is_some() && engine.basis(&RELATIONS).errors().next().is_some()
}

impl Closing {
    /// Returns the rights that are closed at the engine's head.
    pub(crate) fn update(&mut self, engine: &mut Engine, log: &mut dyn LogReader) -> Closed {
        let mut closed = self.try_update(engine, log).unwrap_or_else(|reason| {
            let notices = vec![format!("all slices are closed: {reason}")];
            Closed { is_all: true, notices, ..Closed::default() }
        });
        if let Some((name, problem)) = wrong_columns(engine) {
            closed.is_all = true;
            closed.notices.push(format!("no user has a group, since {name} is wrong: {problem}"));
        }
        closed
    }

    fn try_update(
        &mut self,
        engine: &mut Engine,
        log: &mut dyn LogReader,
    ) -> Result<Closed, String> {
        let basis = engine.basis(&RELATIONS);
        if let Some(failure) = engine.failure() {
            return Err(failure.to_string());
        }
        if let Some(view) = basis.failed() {
            return Err(format!(
                "the view `{view}` has outgrown its budget: change it, or raise the budget"
            ));
        }
        if basis.quarantine().all(|(_, events)| events.is_empty())
            && basis.errors().next().is_none()
        {
            self.findings = None;
            return Ok(Closed::default());
        }
        let findings = match &mut self.findings {
            Some(findings) => findings,
            none => none.insert(Findings::new(engine)?),
        };
        // An update that fails halfway leaves this unset, so the next one looks at everything.
        let (base, head, event) = std::mem::take(&mut findings.seen);
        let goes_on =
            base <= engine.log().base() && event.is_some() && event == identity(engine, head);
        if !goes_on {
            findings.quarantined.clear();
            findings.errors.clear();
        }
        let after = if goes_on { head } else { Position::START };
        let has_more = findings.find_quarantined(engine, log, after)?;
        if findings.find_errors(engine)? || has_more || !goes_on {
            findings.name_streams();
        }
        findings.find_keys(engine, log)?;
        let is_other = findings
            .doubt
            .update(engine)
            .map_err(|reason| format!("the closed rights cannot be computed: {reason}"))?;
        if is_other {
            let lost =
                |view| findings.doubt.lost(engine, view).filter_map(|row| pair_of(&row)).collect();
            [findings.closed.streams, findings.closed.members] = RELATIONS.map(lost);
        }
        findings.seen = (engine.log().base(), engine.head(), identity(engine, engine.head()));
        Ok(findings.closed.clone())
    }
}

fn identity(engine: &Engine, position: Position) -> Option<(String, String)> {
    engine.log().get(position).map(|event| (event.id.to_string(), event.source.to_owned()))
}

fn unreadable(error: impl std::fmt::Display) -> String {
    format!("the log cannot be read: {error}")
}

impl Findings {
    fn new(engine: &Engine) -> Result<Self, String> {
        Ok(Self {
            seen: Default::default(),
            quarantined: BTreeMap::new(),
            errors: BTreeMap::new(),
            touched: BTreeMap::new(),
            blank: engine.blank().map_err(|error| error.to_string())?,
            doubt: Doubt::new(&RELATIONS),
            closed: Closed::default(),
        })
    }

    /// Notes the streams of the quarantined events after a position. Returns true if one is new.
    fn find_quarantined(
        &mut self,
        engine: &Engine,
        log: &mut dyn LogReader,
        after: Position,
    ) -> Result<bool, String> {
        let before = self.quarantined.len();
        for (view, events) in engine.basis(&RELATIONS).quarantine() {
            for &position in &events[events.partition_point(|position| *position <= after)..] {
                let stream = if let Some(event) = engine.log().get(position) {
                    event.subject.to_owned()
                } else {
                    let record = log.read(position.previous(), 1).map_err(unreadable)?.pop();
                    let record =
                        record.ok_or_else(|| unreadable(format!("it lacks event {position}")))?;
                    record.event().map_err(unreadable)?.subject
                };
                self.quarantined.entry(stream).or_insert_with(|| (position, view.to_owned()));
            }
        }
        Ok(before < self.quarantined.len())
    }

    /// Traces new errors to their streams, and drops those that are gone. Returns true if there are any.
    fn find_errors(&mut self, engine: &Engine) -> Result<bool, String> {
        let (mut known, mut has_new) = (std::mem::take(&mut self.errors), false);
        for (view, key, error) in engine.basis(&RELATIONS).errors() {
            let place = (view.to_owned(), Key::clone(key));
            if let Some(traced) = known.remove(&place) {
                self.errors.insert(place, traced);
            } else if let Entry::Vacant(entry) = self.errors.entry(place) {
                let text = format!("the view `{view}` cannot compute a row ({error})");
                let mut streams = engine.basis(&[view]).streams_of(key).ok_or_else(|| {
                    format!("{text}, and its streams are not known: correct the view or the data")
                })?;
                streams.retain(|stream| !stream.starts_with(ERASED_STREAM));
                entry.insert((streams, text));
                has_new = true;
            }
        }
        Ok(has_new || !known.is_empty())
    }

    /// Closes the names of the streams in trouble, and opens the others.
    fn name_streams(&mut self) {
        let traced = self
            .errors
            .values()
            .flat_map(|(streams, text)| streams.iter().map(move |stream| (stream, text)));
        let traced: BTreeMap<_, _> = traced.collect();
        let names: BTreeSet<String> =
            self.quarantined.keys().chain(traced.keys().copied()).cloned().collect();
        let refused = self.quarantined.iter().map(|(stream, (position, view))| {
            format!(
                "the view `{view}` has set event {position} aside, so the stream `{stream}` and the \
                 rights that it grants are closed: change the view or add an upcaster, so that the \
                 event is folded"
            )
        });
        let failed = traced.iter().map(|(stream, text)| {
            format!(
                "{text}, so the stream `{stream}` and the rights that it grants are closed: correct \
                 the view, or the data with another event"
            )
        });
        self.closed.notices = refused.chain(failed).take(MAX_NOTICES).collect();
        if MAX_NOTICES < names.len() {
            self.closed.notices.push(format!("{} streams are closed in all", names.len()));
        }
        if !self.closed.names.is_subset(&names) {
            self.touched.retain(|stream, _| names.contains(stream));
            self.doubt.clear();
            for (view, key) in self.touched.values().flat_map(|touched| &touched.keys) {
                self.doubt.add(view, Key::clone(key));
            }
        }
        for name in names.difference(&self.closed.names) {
            self.touched.entry(name.clone()).or_default();
        }
        self.closed.names = names;
    }

    /// Doubts the rows that new events of the closed streams have touched.
    fn find_keys(&mut self, engine: &Engine, log: &mut dyn LogReader) -> Result<(), String> {
        for (stream, touched) in &mut self.touched {
            let version = engine.log().version(stream);
            // Only the log knows the events of a stream that the engine has forgotten.
            let is_forgotten = version == 0 && touched.until < engine.log().base();
            while is_forgotten || touched.version < version {
                let left = if is_forgotten { u64::MAX } else { version - touched.version };
                let most = usize::try_from(left).unwrap_or(PAGE_EVENTS);
                let mut records =
                    log.stream(stream, touched.last, most.min(PAGE_EVENTS)).map_err(unreadable)?;
                records.retain(|record| !is_forgotten || record.position <= engine.head());
                if is_forgotten && records.is_empty() {
                    break;
                }
                let last = records
                    .last()
                    .ok_or_else(|| unreadable(format!("it lacks events of `{stream}`")))?;
                for (view, key) in keys_of(&self.blank, stream, &records)? {
                    self.doubt.add(&view, Key::clone(&key));
                    touched.keys.insert((view, key));
                }
                (touched.last, touched.version) = (last.position, last.version);
            }
            touched.until = engine.head();
        }
        Ok(())
    }
}

/// Returns the keys that some events of a stream touch in the table views under the relations.
fn keys_of(blank: &Engine, stream: &str, records: &[Record]) -> Result<Vec<(String, Key)>, String> {
    let needs_places = has_places_in_keys(blank);
    if needs_places && records.iter().any(|record| EventStamp::of(&record.json).is_some()) {
        return Err(format!(
            "events of `{stream}` are set aside, and with two regions their rows cannot be found by \
             `position` or `stream_version`: use `id` in keys"
        ));
    }
    let mut keys = Vec::new();
    for run in records.chunk_by(|a, b| !needs_places || a.position.next() == b.position) {
        let unfolded = || format!("the events of `{stream}` cannot be folded alone");
        let (start, version) = (run[0].position.previous(), run[0].version - 1);
        let mut scratch = blank.skipped_to(start, (stream, version)).ok_or_else(unfolded)?;
        fold(&mut scratch, &mut Merger::new(blank.limits()), run);
        let basis = scratch.basis(&RELATIONS);
        if scratch.position().get() != start.get() + run.len() as u64 || basis.failed().is_some() {
            return Err(unfolded());
        }
        keys.extend(basis.keys().map(|(view, key)| (view.to_owned(), key)));
    }
    Ok(keys)
}

/// Returns true if a key under the relations may depend on the place of its event.
fn has_places_in_keys(engine: &Engine) -> bool {
    let is_place = |word: &str| {
        ["position", "stream_version"].iter().any(|name| word.eq_ignore_ascii_case(name))
    };
    let has_place = |part: &String| {
        part.split(|sign: char| !sign.is_alphanumeric() && !"_.".contains(sign)).any(is_place)
    };
    engine.basis(&RELATIONS).quarantine().any(|(view, _)| {
        matches!(engine.definitions().view(view), Some(ViewDefinition::Table(table)) if table.key.iter().any(has_place))
    })
}

/// Folds records as the next events of an engine.
pub(crate) fn fold(engine: &mut Engine, merger: &mut Merger, records: &[Record]) {
    for stretch in records.chunk_by(|a, b| a.epoch == b.epoch) {
        let lines = stretch.iter().flat_map(|record| [uniform(&record.json), "\n".into()]);
        merger.receive(engine, stretch[0].epoch, &lines.collect::<String>());
    }
    engine.seek(engine.head());
}

#[cfg(test)]
mod tests;
