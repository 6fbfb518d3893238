//! The end of a backend's log as a client knows it, and the check that a page continues it.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::command::ObjectWriter;
use everview_core::json::Json;
use everview_core::{Digest, EventParser, Log, NewEvent};

use super::integers::IntegerForm;
use super::page::{EventPage, PageError, PageProblem, PulledEvent};
use crate::client::pending_request::text_at;

/// The versions of the stored form. Events that were stored with another one are loaded anew, so a release that cannot
/// fold rows drops a log that has some.
const VERSION: i64 = 1;
const VERSION_WITH_ROWS: i64 = 2;

/// The beginning of the member that has the cursor of a table.
const LIST_CURSOR: &str = "table ";

#[derive(Debug, Clone, Default)]
pub(in crate::client) struct LogTail {
    /// The cursor after which the next pull begins: that of the last event but one, of a page, or of the state.
    pub(super) before: Option<String>,
    /// The last cursor, and the digest of its event if the next page has to begin with that.
    pub(super) cursor: Option<String>,
    digest: Option<String>,
    generation: Option<String>,
    /// True from a page with a cursor of its own on, which has no digest.
    has_page_cursor: bool,
    integers: IntegerForm,
    /// The [origin](super::BackendShape::origin) of the log.
    pub(in crate::client) origin: String,
    /// The cursor of each table that has one.
    list_cursors: Vec<(String, String)>,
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
    pub(super) fn of_origin(origin: &str) -> Self {
        Self { origin: origin.into(), ..Self::default() }
    }

    /// Lets the events begin after the cursor of a state.
    pub(super) fn start_at(&mut self, cursor: Option<String>) {
        self.before.clone_from(&cursor);
        self.cursor = cursor;
    }

    pub(super) fn list_cursor(&self, table: &str) -> Option<String> {
        self.list_cursors.iter().find(|(name, _)| name == table).map(|(_, cursor)| cursor.clone())
    }

    pub(super) fn set_list_cursor(&mut self, table: &str, cursor: Option<String>) {
        self.list_cursors.retain(|(name, _)| name != table);
        self.list_cursors.extend(cursor.map(|cursor| (table.into(), cursor)));
    }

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
        let EventPage { events, has_more, generation, cursor, .. } = page;
        if (self.digest.is_some() || self.has_page_cursor) && generation != self.generation {
            return Ok(PageFit::OtherGeneration);
        }
        if let Some(cursor) = cursor {
            self.generation = generation;
            return self.advance_to(cursor, &events, has_more, lines);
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
            crate::event_line::write_line(&event.json, lines);
        }
        match last {
            Some(last) => self.digest = Some(event_digest(&last)),
            None if has_more => return Err(PageProblem::NoProgress.into()),
            None => {}
        }
        self.generation = generation;
        Ok(PageFit::Continues { has_more })
    }

    /// Does the same for a page with a cursor of its own.
    fn advance_to(
        &mut self,
        cursor: String,
        mut events: &[PulledEvent],
        has_more: bool,
        lines: &mut String,
    ) -> Result<PageFit, PageError> {
        let mut parser = EventParser::default();
        let mut parse = |event: &PulledEvent| {
            let refused = |reason| PageProblem::of_event(event.cursor.clone(), reason);
            parser.parse(&event.json).map_err(refused)
        };
        // The page before had none, so this one was asked for with an overlap.
        if let Some(digest) = self.digest.take() {
            let [overlap, rest @ ..] = events else { return Ok(PageFit::OtherEvent) };
            if event_digest(&parse(overlap)?) != digest {
                return Ok(PageFit::OtherEvent);
            }
            events = rest;
        }
        if self.before.as_ref() == Some(&cursor) && (has_more || !events.is_empty()) {
            return Err(PageProblem::RepeatedCursor { cursor }.into());
        }
        for event in events {
            if !event.is_plain {
                parse(event)?;
            }
            crate::event_line::write_line(&event.json, lines);
        }
        self.start_at(Some(cursor));
        self.has_page_cursor = true;
        Ok(PageFit::Continues { has_more })
    }

    pub(in crate::client) fn to_json(&self) -> String {
        let mut json = ObjectWriter::new();
        if self.origin.is_empty() {
            json = json.integer("version", VERSION);
        } else {
            json = json.integer("version", VERSION_WITH_ROWS).text("origin", &self.origin);
        }
        if self.has_page_cursor {
            json = json.text("cursorOf", "page");
        }
        for (table, cursor) in &self.list_cursors {
            json = json.text(&[LIST_CURSOR, table].concat(), cursor);
        }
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
        let list_cursor = |(name, cursor): (Cow<'_, str>, Json<'_>)| {
            Some((name.strip_prefix(LIST_CURSOR)?.into(), cursor.as_str()?.into()))
        };
        matches!(json.get("version")?.as_i64()?, VERSION | VERSION_WITH_ROWS).then(|| Self {
            has_page_cursor: json.get("cursorOf").is_some(),
            origin: text_at(json, "origin").unwrap_or_default(),
            list_cursors: json.members().filter_map(list_cursor).collect(),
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
pub(super) fn value_digest(name: &str, value: Json<'_>) -> Digest {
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
