//! Compares the rows that a backend returns with those in the log, and writes the differences as row events.
//!
//! The index is derived from the log alone, so a comparison that fails leaves nothing to take back. A row whose text
//! is unchanged is found by its hash, without reading its key.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt::Write as _;

use everview_core::json::{Json, quote};
use everview_core::rows::{ROW_STREAM, row_type, view_of_type};
use everview_core::{Digest, Engine, Event, Log, Position, Value};
use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::page::{PageProblem, excerpt};
use super::tail::value_digest;

/// The rows of one response, and the keys that it names as deleted. Both are JSON lists.
pub(super) type RowPage<'a> = (Json<'a>, Json<'a>);

/// The present rows of a log's row events.
#[derive(Debug, Default)]
pub(super) struct RowIndex {
    /// The last event that it knows.
    indexed: Position,
    /// The number of row events up to there.
    events: usize,
    views: Vec<(String, ViewRows)>,
}

#[derive(Debug, Default)]
struct ViewRows {
    /// The last event of each row and the hash of its text, by the identity of its key.
    by_key: HashMap<String, (Position, u128), FixedState>,
    by_hash: HashMap<u128, Position, FixedState>,
}

/// A row of a response: one of the log, or a new one with the identity of its key.
#[derive(PartialEq, Eq, Hash)]
enum RowId {
    Known(Position),
    New(String),
}

/// A row event without its id.
#[derive(Debug)]
pub(super) struct RowEvent {
    pub(super) event_type: String,
    pub(super) data: String,
}

impl RowEvent {
    /// Appends its line. Its position is its id.
    pub(super) fn write(&self, position: u64, lines: &mut String) {
        let mut json = String::new();
        // Writing to a String cannot fail.
        let _ = write!(
            json,
            r#"{{"id":"{position}","source":"{ROW_STREAM}","subject":"{ROW_STREAM}","type":"#
        );
        quote(&self.event_type, &mut json);
        json.extend([",\"data\":", &self.data, "}"]);
        crate::event_line::write_line(&json, lines);
    }
}

/// Returns the view of a row event.
pub(super) fn view_of<'e>(event: &Event<'e>) -> Option<&'e str> {
    view_of_type(event.event_type).filter(|_| event.subject == ROW_STREAM)
}

/// Returns the same text for all spellings of a key, such as `[42]` and `["42"]`.
fn identity_of(key: Json<'_>) -> String {
    let mut identity = String::new();
    for part in key.elements() {
        Value::from_json(part).unwrap_or_default().common().write_json(false, &mut identity);
        identity.push(',');
    }
    identity
}

/// Returns the place of a position in a list. A log in memory has fewer events than there are addresses.
pub(super) fn index_of(position: Position) -> usize {
    usize::try_from(position.get()).unwrap_or(usize::MAX)
}

fn hash_of(row: Json<'_>) -> u128 {
    Digest::of(row.text().as_bytes()).to_u128()
}

/// Returns the key of a row as a JSON list, unless it lacks a part.
pub(in crate::client) fn key_in(row: Json<'_>, fields: &[String]) -> Option<String> {
    let mut key = String::new();
    for field in fields {
        let part = row.get(field).filter(|it| !it.is_null())?;
        key.extend([if key.is_empty() { "[" } else { "," }, part.text()]);
    }
    Some(key + "]")
}

/// Returns a key as a JSON list: a value, a list of its parts, or an object that has its fields.
pub(in crate::client) fn key_from(given: Json<'_>, fields: &[String]) -> Option<String> {
    match given.text().as_bytes().first()? {
        b'{' => key_in(given, fields),
        b'[' => (given.elements().count() == fields.len()).then(|| given.text().into()),
        _ => (fields.len() == 1 && !given.is_null()).then(|| ["[", given.text(), "]"].concat()),
    }
}

impl RowIndex {
    /// Takes in the events that the log has got since the last call.
    pub(super) fn follow(&mut self, log: &Log) {
        for position in (self.indexed.get() + 1..=log.head().get()).map(Position::new) {
            if log.stream_at(position) == Some(ROW_STREAM)
                && let Some(event) = log.get(position)
            {
                self.add(&event);
            }
        }
        self.indexed = log.head();
    }

    /// Takes in an event. Returns the position of the one that it supersedes.
    pub(super) fn add(&mut self, event: &Event<'_>) -> Option<Position> {
        let view = view_of(event)?;
        let data = Json::parse(&event.data).ok()?;
        self.events += 1;
        let rows = self.rows_of(view);
        let identity = identity_of(data.get("key")?);
        let before = rows.by_key.remove(&identity);
        if let Some((_, hash)) = before {
            rows.by_hash.remove(&hash);
        }
        if let Some(hash) = data.get("row").map(hash_of) {
            rows.by_key.insert(identity, (event.position, hash));
            rows.by_hash.insert(hash, event.position);
        }
        before.map(|(position, _)| position)
    }

    /// Returns the number of rows, and of the row events that are none of them.
    pub(super) fn counts(&self) -> (usize, usize) {
        let rows = self.views.iter().map(|(_, rows)| rows.by_key.len()).sum();
        (rows, self.events - rows)
    }

    fn rows_of(&mut self, view: &str) -> &mut ViewRows {
        let at = self.views.iter().position(|(name, _)| name == view).unwrap_or_else(|| {
            self.views.push((view.into(), ViewRows::default()));
            self.views.len() - 1
        });
        &mut self.views[at].1
    }

    /// Appends the events by which a view gets the rows of some responses. If these are a whole list, it also loses
    /// all other rows.
    pub(super) fn compare(
        &mut self,
        engine: &mut Engine,
        view: &str,
        pages: &[RowPage<'_>],
        is_whole: bool,
        events: &mut Vec<RowEvent>,
    ) -> Result<(), PageProblem> {
        let fields = engine.key_fields(view).ok_or(PageProblem::NoView)?;
        let rows = self.rows_of(view);
        let mut comparison = Comparison { engine, view, fields, rows, seen: HashMap::default() };
        let mut changes = Vec::new();
        // A row may change while the pages are read, and its last version counts.
        for (number, (page, deleted)) in pages.iter().enumerate().rev() {
            let mut own = Vec::new();
            for row in page.elements() {
                own.extend(comparison.take_row(row, number)?);
            }
            for key in deleted.elements() {
                own.extend(comparison.take_deletion(key, number)?);
            }
            changes.splice(..0, own);
        }
        if is_whole {
            changes.extend(comparison.unseen_deletions());
        }
        let event_type = row_type(view);
        events.extend(
            changes.into_iter().map(|data| RowEvent { event_type: event_type.clone(), data }),
        );
        Ok(())
    }
}

/// The comparison of one view. Its methods return the data of the events that they find to be needed.
struct Comparison<'a> {
    engine: &'a mut Engine,
    view: &'a str,
    fields: Vec<String>,
    rows: &'a mut ViewRows,
    /// The number of the last page that has named each row so far.
    seen: HashMap<RowId, usize, FixedState>,
}

impl Comparison<'_> {
    fn take_row(&mut self, row: Json<'_>, page: usize) -> Result<Option<String>, PageProblem> {
        let hash = hash_of(row);
        if let Some(&position) = self.rows.by_hash.get(&hash) {
            return self.is_latest(RowId::Known(position), row, page).map(|_| None);
        }
        let key_text = key_in(row, &self.fields).ok_or_else(|| self.lacks_key("row", row))?;
        let key = Json::parse(&key_text).unwrap_or(Json::NULL);
        let identity = identity_of(key);
        let known = self.rows.by_key.get(&identity).copied();
        let id = known.map_or_else(|| RowId::New(identity.clone()), |(at, _)| RowId::Known(at));
        if !self.is_latest(id, row, page)? {
            return Ok(None);
        }
        if let Some((position, old_hash)) = known
            && self.stored(position, "row").is_some_and(|stored| is_same(&stored, row))
        {
            // Only the order of its fields or the spaces differ, as they may the next time.
            self.rows.by_hash.remove(&old_hash);
            self.rows.by_hash.insert(hash, position);
            self.rows.by_key.insert(identity, (position, hash));
            return Ok(None);
        }
        let unfit = |error: everview_core::ProjectError| PageProblem::UnfitRow {
            row: excerpt(row.text()),
            error: error.to_string(),
        };
        self.engine.check_row(self.view, key, row).map_err(unfit)?;
        let mut data = ["{\"key\":", &key_text, ",\"row\":"].concat();
        row.write_compact(&mut data);
        Ok(Some(data + "}"))
    }

    /// Returns false if a later page has the row too.
    fn is_latest(&mut self, id: RowId, row: Json<'_>, page: usize) -> Result<bool, PageProblem> {
        match self.seen.insert(id, page) {
            Some(last) if last == page => {
                let key = key_in(row, &self.fields).unwrap_or_default();
                let found = excerpt(key.get(1..key.len().saturating_sub(1)).unwrap_or_default());
                Err(PageProblem::RepeatedKey { fields: self.fields.join(", "), found })
            }
            last => Ok(last.is_none()),
        }
    }

    /// A key that its page also has a row for was deleted and then used again.
    fn take_deletion(
        &mut self,
        given: Json<'_>,
        page: usize,
    ) -> Result<Option<String>, PageProblem> {
        let key = key_from(given, &self.fields)
            .ok_or_else(|| self.lacks_key("entry of `deleted`", given))?;
        let identity = identity_of(Json::parse(&key).unwrap_or(Json::NULL));
        let known = self.rows.by_key.get(&identity).map(|(position, _)| *position);
        let is_latest =
            self.seen.insert(known.map_or(RowId::New(identity), RowId::Known), page).is_none();
        Ok(known.filter(|_| is_latest).and_then(|position| self.deletion(position)))
    }

    /// Returns the deletions of the rows that no page has named, in the order of the log.
    fn unseen_deletions(&self) -> Vec<String> {
        // A sort or a set would add to every page's download.
        let mut is_unseen = Vec::new();
        for (position, _) in self.rows.by_key.values() {
            if !self.seen.contains_key(&RowId::Known(*position)) {
                let at = index_of(*position);
                is_unseen.resize(is_unseen.len().max(at + 1), false);
                is_unseen[at] = true;
            }
        }
        let unseen = (0..).zip(is_unseen).filter(|(_, is_unseen)| *is_unseen);
        unseen.filter_map(|(at, _)| self.deletion(Position::new(at))).collect()
    }

    fn deletion(&self, position: Position) -> Option<String> {
        Some(["{\"key\":", &self.stored(position, "key")?, "}"].concat())
    }

    fn stored(&self, position: Position, member: &str) -> Option<String> {
        let event = self.engine.log().get(position)?;
        Some(Json::parse(&event.data).ok()?.get(member)?.text().into())
    }

    fn lacks_key(&self, place: &'static str, found: Json<'_>) -> PageProblem {
        PageProblem::NoKey { fields: self.fields.join(", "), place, found: excerpt(found.text()) }
    }
}

fn is_same(stored: &str, row: Json<'_>) -> bool {
    let length = |row: Json<'_>| {
        let mut compact = String::new();
        row.write_compact(&mut compact);
        compact.len()
    };
    length(row) == stored.len()
        && Json::parse(stored).is_ok_and(|stored| value_digest("", stored) == value_digest("", row))
}
