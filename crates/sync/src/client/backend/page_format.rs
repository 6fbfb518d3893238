//! Reads a page from the bytes of a response, whose fields may have other names than ours.

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use everview_core::command::KEY_ATTRIBUTE;
use everview_core::json::{Json, JsonProblem, ListItem, read_list};
use everview_core::{Digest, Mapping, Timestamp};

use super::page::{
    EventPage, PageError, PageProblem, PulledEvent, cursor_in, excerpt, response_text, unexpected,
};
use crate::without_lone_surrogates;

/// The attributes of an event that a mapping can name.
const ATTRIBUTES: [&str; 8] =
    ["id", "cursor", "source", "type", "subject", "time", KEY_ATTRIBUTE, "data"];

/// The other attributes that matter here.
const FURTHER_ATTRIBUTES: [&str; 3] = ["sequence", "specversion", "datacontenttype"];

/// The members of a page. A backend in JavaScript adds the last if it has returned a `bigint`.
const PAGE_MEMBERS: [&str; 6] =
    ["events", "hasMore", "generation", "pageCursor", "expired", "~bigints"];

/// The room for the attributes that most events get.
const ADDED_BYTES: usize = 32;

/// The way to a field. An empty one leads to the whole for `events` and `data`, and else to nothing.
type Path = Vec<String>;

/// The places of the parts of a page and of its events.
#[derive(Debug)]
pub(super) struct PageFormat {
    page: [Path; PAGE_MEMBERS.len()],
    event: [Path; ATTRIBUTES.len()],
    /// The parts that a mapping names a field for, each with that field.
    mapped: Vec<MappedField>,
    /// The bits of the members that an event loses when it is written with our names. Without any, it has them.
    replaced: u32,
    /// True if data that is a string stays one, even if it holds JSON.
    keeps_texts: bool,
}

/// A part of a page or event, and the field that a mapping names for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::client) struct MappedField {
    part: &'static str,
    field: String,
}

impl MappedField {
    /// Returns the notice for a field that no event has had.
    pub(in crate::client) fn notice(&self) -> String {
        let Self { part, field } = self;
        format!("no event of the backend has `{field}`, which its `mapping` names for `{part}`")
    }
}

impl Default for PageFormat {
    fn default() -> Self {
        let path = |name: &str| vec![name.into()];
        Self {
            page: PAGE_MEMBERS.map(|name| path(if name == "pageCursor" { "cursor" } else { name })),
            event: ATTRIBUTES.map(path),
            mapped: Vec::new(),
            replaced: 0,
            keeps_texts: false,
        }
    }
}

impl EventPage {
    /// Reads a page like [`EventPage::from_json`], for a backend in JavaScript. `mapping` is a JSON object with the
    /// path of each part that has another name, or null for one that is the whole page or event, or is missing.
    ///
    /// # Errors
    ///
    /// Returns [`PageError`] if the bytes have another shape.
    #[doc(hidden)]
    pub fn from_response(bytes: &[u8], mapping: Option<Json<'_>>) -> Result<Self, PageError> {
        let text = response_text(bytes)?;
        let format = PageFormat::mapped(mapping.unwrap_or(Json::NULL))?;
        let mut page = match format.read(text) {
            // A text that was cut within an emoji would otherwise stop all clients at its event for good.
            Err(PageProblem::Json { error, .. }) if error.problem == JsonProblem::LoneSurrogate => {
                format.read(&without_lone_surrogates(text))
            }
            read => read,
        }?;
        // Stored events were read by the mapping of their time, so another one counts as a new generation.
        if format.replaced != 0 {
            let paths = format.event.map(|path| path.join("\n")).join("\0");
            let own = page.generation.unwrap_or_default();
            page.generation = Some(format!("{own} {}", Digest::of(paths.as_bytes())));
        }
        Ok(page)
    }
}

impl PageFormat {
    fn mapped(mapping: Json<'_>) -> Result<Self, PageProblem> {
        let mut format = Self { keeps_texts: true, ..Self::default() };
        let names = PAGE_MEMBERS.iter().chain(&ATTRIBUTES);
        for (name, path) in names.zip(format.page.iter_mut().chain(&mut format.event)) {
            if let Some(field) = mapping.get(name) {
                let field = field.as_str();
                *path = field.as_deref().map_or(Ok(Vec::new()), Mapping::path)?;
                format.mapped.extend(field.map(|it| MappedField { part: name, field: it.into() }));
            }
        }
        if format.event != Self::default().event {
            let lost =
                format.event.iter().enumerate().map(|(at, path)| u32::from(path.len() == 1) << at);
            let our_names =
                ((1 << ATTRIBUTES.len()) - 1) << (ATTRIBUTES.len() + FURTHER_ATTRIBUTES.len());
            format.replaced = lost.sum::<u32>() | our_names;
        }
        Ok(format)
    }

    pub(super) fn read(&self, text: &str) -> Result<EventPage, PageProblem> {
        let firsts = self.event.iter().map(|path| path.first().map_or("", String::as_str));
        let names: Vec<_> = firsts.chain(FURTHER_ATTRIBUTES).chain(ATTRIBUTES).collect();
        let mut events = Vec::new();
        let mut unfound = self.mapped.clone();
        unfound.retain(|it| ATTRIBUTES.contains(&it.part));
        let mut problem = None;
        let mut cursorless = None;
        let rest = read_list(text, &self.page[0], &names, &mut |item| match self.read_event(
            item,
            &mut unfound,
            &mut cursorless,
        ) {
            Ok(event) => events.push(event),
            Err(found) => drop(problem.get_or_insert(found)),
        });
        let not_json = |error| PageProblem::Json { error, found: excerpt(text) };
        let rest = rest.map_err(not_json)?;
        let page = Json::parse(&rest).map_err(not_json)?;
        let [list, has_more, generation, cursor, expired, bigints] =
            self.page.each_ref().map(|it| at(Some(page), it));
        if expired.and_then(Json::as_bool) == Some(true) {
            return Ok(EventPage { is_expired: true, ..EventPage::new(Vec::new(), false) });
        }
        let cursor = cursor_in(cursor.filter(|_| !self.page[3].is_empty()))?;
        let found = || excerpt(text.trim_ascii());
        if !list.is_some_and(|list| list.text().starts_with('[')) {
            return Err(PageProblem::NoEvents {
                field: self.field_of("events").into(),
                found: found(),
            });
        }
        // A page has room for two events, and the first is the overlap, unless the page has a cursor.
        let overlap = usize::from(cursor.is_none());
        let lacks_flag = self.page[..2].iter().any(Vec::is_empty);
        let has_more =
            has_more.and_then(Json::as_bool).or(lacks_flag.then_some(overlap < events.len()));
        let has_more = has_more.ok_or_else(|| {
            let expected = format!("true or false as `{}`", self.field_of("hasMore"));
            PageProblem::Shape { expected, found: found() }
        })?;
        cursorless.filter(|_| cursor.is_none()).or(problem).map_or(Ok(()), Err)?;
        let generation = generation.filter(|it| !it.is_null());
        let generation = generation.map(|it| it.as_str().unwrap_or(it.text().into()).into());
        let has_bigints = bigints.is_some();
        Ok(EventPage {
            events,
            has_more,
            generation,
            cursor,
            is_expired: false,
            has_bigints,
            unfound,
        })
    }

    /// Returns the name that a part has in the backend's pages.
    fn field_of<'a>(&'a self, part: &'a str) -> &'a str {
        self.mapped.iter().find(|it| it.part == part).map_or(part, |it| &it.field)
    }

    /// Notes the first event without a cursor in `cursorless`. That is an error unless its page has one.
    fn read_event(
        &self,
        item: &ListItem<'_>,
        unfound: &mut Vec<MappedField>,
        cursorless: &mut Option<PageProblem>,
    ) -> Result<PulledEvent, PageProblem> {
        let mut found = [None; ATTRIBUTES.len() + FURTHER_ATTRIBUTES.len()];
        found.copy_from_slice(&item.found[..ATTRIBUTES.len() + FURTHER_ATTRIBUTES.len()]);
        if self.replaced != 0 {
            for ((value, path), part) in found.iter_mut().zip(&self.event).zip(ATTRIBUTES) {
                *value = match path.split_first() {
                    Some((_, rest)) => at(*value, rest),
                    None => (part == "data").then_some(item.json),
                };
                if value.is_some() {
                    unfound.retain(|it| it.part != part);
                } else if matches!(part, "id" | "type") || part == "cursor" && cursorless.is_none()
                {
                    let expected = format!("`{}` as the {part} of an event", self.field_of(part));
                    let problem = PageProblem::Shape { expected, found: excerpt(item.json.text()) };
                    if part != "cursor" {
                        return Err(problem);
                    }
                    *cursorless = Some(problem);
                }
            }
        }
        let [
            id,
            cursor,
            source,
            event_type,
            subject,
            time,
            _,
            data,
            sequence,
            version,
            content_type,
        ] = found.map(|value| value.map(Json::text));
        let unnamed = || unexpected("an event with an `id` and a `cursor`", item.json);
        let cursor = cursor.filter(|it| matches!(it.as_bytes(), [b'"' | b'0'..=b'9' | b'-', ..]));
        if cursor.is_none() {
            cursorless.get_or_insert_with(unnamed);
        }
        // Errors name an event by its cursor.
        let cursor = cursor.or(id).ok_or_else(unnamed)?;
        let is_plain = id.is_some_and(is_name)
            && event_type.is_some_and(is_name)
            && source.is_none_or(is_name)
            && subject.is_none_or(is_name)
            && time.is_none_or(is_zoned_time)
            && sequence.is_none()
            && version.is_none_or(|version| version == "\"1.0\"");
        let mut json = String::with_capacity(item.json.text().len() + ADDED_BYTES);
        if self.replaced == 0 {
            json.push_str(item.json.text());
            json.pop();
        } else {
            self.write_renamed(item, &found, &mut json);
        }
        // Of two attributes with the same name, the last one counts.
        if source.is_none_or(|source| source == Json::NULL.text()) {
            json.push_str(",\"source\":\"/\"");
        }
        if self.keeps_texts && content_type.is_none() && data.is_some_and(|it| it.starts_with('"'))
        {
            json.push_str(",\"datacontenttype\":\"text/plain\"");
        }
        json.push('}');
        Ok(PulledEvent { json, cursor: cursor.into(), is_plain })
    }

    /// Writes an event with our names, without its closing brace. Its other members stay, unless its data has them.
    fn write_renamed(&self, item: &ListItem<'_>, found: &[Option<Json<'_>>], out: &mut String) {
        for (name, value) in ATTRIBUTES.iter().zip(found) {
            if let Some(value) = value {
                out.push_str(if out.is_empty() { "{\"" } else { ",\"" });
                out.push_str(name);
                out.push_str("\":");
                out.push_str(value.text());
            }
        }
        let [.., data] = &self.event;
        if !data.is_empty() {
            for member in item.members.iter().filter(|it| it.wanted & self.replaced == 0) {
                out.extend([",", member.name, ":", member.value.text()]);
            }
        }
    }
}

fn at<'a>(value: Option<Json<'a>>, path: &[String]) -> Option<Json<'a>> {
    path.iter().try_fold(value?, |value, name| value.get(name))
}

/// Returns true for the JSON of a number, or of a string that is not empty.
const fn is_name(json: &str) -> bool {
    matches!(json.as_bytes(), [b'"', _, _, ..] | [b'0'..=b'9', ..])
}

/// Returns true for the JSON of an ISO time with its offset, which every reader takes alike.
fn is_zoned_time(json: &str) -> bool {
    let has_zone =
        matches!(json.as_bytes(), [.., b'Z', b'"'] | [.., b'+' | b'-', _, _, b':', _, _, b'"']);
    has_zone && json[1..json.len() - 1].parse::<Timestamp>().is_ok()
}

#[cfg(test)]
mod tests;
