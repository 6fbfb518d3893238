//! The end of a backend's log as a client knows it, and the check that a page continues it.

use alloc::format;
use alloc::string::{String, ToString as _};

use everview_core::command::ObjectWriter;
use everview_core::json::Json;
use everview_core::{Digest, EventParser, Log, NewEvent};

use super::integers::IntegerForm;
use super::page::{EventPage, PageError, PageProblem, PulledEvent};
use crate::client::pending_request::text_at;

/// The version of the stored form. Events that were stored with another one are loaded anew.
const VERSION: i64 = 1;

#[derive(Debug, Clone, Default)]
pub(in crate::client) struct LogTail {
    /// The cursor of the last event but one, after which the next pull begins.
    pub(super) before: Option<String>,
    /// The cursor of the last event, and the digest of its content.
    pub(super) cursor: Option<String>,
    digest: Option<String>,
    generation: Option<String>,
    integers: IntegerForm,
}

/// The relation of a page to the events before it.
pub(super) enum PageFit {
    Continues {
        has_more: bool,
    },
    /// It should begin with the last event, and has none.
    Empty,
    OtherEvent,
    OtherGeneration,
}

impl LogTail {
    /// Returns true if [`LogTail::search_integers`] has yet to get all events.
    pub(in crate::client) fn needs_search(&self) -> bool {
        self.integers == IntegerForm::Unknown
    }

    pub(super) fn search_integers(&mut self, log: &Log) {
        self.integers = IntegerForm::of_log(log);
    }

    /// Returns true if the events have to be downloaded again for their integers, now that a page has come.
    pub(super) fn lacks_exact_integers(&self, page: &EventPage) -> bool {
        let may_have_texts = page.has_bigints && self.integers != IntegerForm::Exact;
        // A new generation drops the events at once.
        page.generation == self.generation
            && (may_have_texts || self.integers == IntegerForm::LongTexts)
    }

    /// Appends the new events of a page that continues this tail to `lines`, and moves to their end.
    /// After an error, neither can be used.
    pub(super) fn advance(
        &mut self,
        page: EventPage,
        lines: &mut String,
    ) -> Result<PageFit, PageError> {
        let EventPage { events, has_more, generation, .. } = page;
        if self.digest.is_some() && generation != self.generation {
            return Ok(PageFit::OtherGeneration);
        }
        // A backend that ignores `after`, or includes it, would otherwise seem to have lost events.
        if let Some(event) = events.iter().find(|it| Some(&it.cursor) == self.before.as_ref()) {
            return Err(PageProblem::RepeatedCursor { cursor: event.cursor.clone() }.into());
        }
        // Any later page would lack its overlap, and cause a reload.
        if self.digest.is_none() {
            check_order(&events)?;
        }
        let mut parser = EventParser::default();
        let mut parse = |event: &PulledEvent| {
            let refused = |reason| PageProblem::of_event(event.cursor.clone(), reason);
            parser.parse(&event.json).map_err(refused)
        };
        let mut events = events.into_iter();
        if let Some(digest) = &self.digest {
            let Some(overlap) = events.next() else { return Ok(PageFit::Empty) };
            if event_digest(&parse(&overlap)?) != *digest {
                return Ok(PageFit::OtherEvent);
            }
            self.cursor = Some(overlap.cursor);
        }
        let mut last = None;
        while let Some(event) = events.next() {
            if !event.is_plain || events.as_slice().is_empty() {
                last = Some(parse(&event)?);
            }
            if Some(&event.cursor) == self.cursor.as_ref() {
                return Err(PageProblem::RepeatedCursor { cursor: event.cursor }.into());
            }
            self.before = self.cursor.replace(event.cursor);
            crate::wire::write_line(&event.json, lines);
        }
        match last {
            Some(last) => self.digest = Some(event_digest(&last)),
            None if has_more => return Err(PageProblem::NoProgress.into()),
            None => {}
        }
        self.generation = generation;
        Ok(PageFit::Continues { has_more })
    }

    pub(in crate::client) fn to_json(&self) -> String {
        let mut json = ObjectWriter::new().integer("version", VERSION);
        for (member, text) in [
            ("before", &self.before),
            ("cursor", &self.cursor),
            ("digest", &self.digest),
            ("generation", &self.generation),
        ] {
            if let Some(text) = text {
                json = json.text(member, text);
            }
        }
        if let Some(name) = self.integers.name() {
            json = json.text("integers", name);
        }
        json.finish()
    }

    pub(in crate::client) fn from_json(json: Json<'_>) -> Option<Self> {
        (json.get("version")?.as_i64()? == VERSION).then(|| Self {
            before: text_at(json, "before"),
            cursor: text_at(json, "cursor"),
            digest: text_at(json, "digest"),
            generation: text_at(json, "generation"),
            integers: IntegerForm::named(text_at(json, "integers").as_deref()),
        })
    }
}

/// Refuses events whose cursors are integers that only fall. Some may fall, as ids do in the order of their commits.
fn check_order(events: &[PulledEvent]) -> Result<(), PageProblem> {
    let number = |event: &PulledEvent| event.cursor.trim_matches('"').parse::<i128>().ok();
    let falls = |pair: &[PulledEvent]| {
        number(&pair[0]).zip(number(&pair[1])).is_some_and(|(one, next)| next < one)
    };
    match events.first().and_then(number).zip(events.last().and_then(number)) {
        Some((first, last)) if last < first && events.windows(2).all(falls) => {
            Err(PageProblem::NewestFirst { first, last })
        }
        _ => Ok(()),
    }
}

fn event_digest(NewEvent { id, event_type, subject, data, .. }: &NewEvent) -> String {
    let envelope = format!("{id}\n{event_type}\n{subject}");
    value_digest(&envelope, Json::parse(data).unwrap_or(Json::NULL)).to_string()
}

/// Returns the digest of a value with its name. The order of members does not count, since a
/// backend may write them from a hash map.
fn value_digest(name: &str, value: Json<'_>) -> Digest {
    let mut parts = Digest::default();
    for (name, member) in value.members() {
        parts = parts.with(value_digest(&name, member));
    }
    for (index, element) in value.elements().enumerate() {
        parts = parts.with(value_digest(&index.to_string(), element));
    }
    let text = value.text();
    let own = if text.starts_with(['{', '[']) { &text[..1] } else { text };
    Digest::of(format!("{name}\n{own}\n{parts}").as_bytes())
}
