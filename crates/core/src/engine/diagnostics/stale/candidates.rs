//! The rows that an event may mean if its key cannot be computed.
//!
//! They are those with the known parts of the key. If no part is known, as in any view in Rust, they
//! are the rows of its stream's other events, and those that the stream or a value of the event names.
//! Code may take a key from any place in the data, so in its views each value and each field's name counts.

use alloc::rc::Rc;
use alloc::vec;
use alloc::vec::Vec;
use core::{fmt, slice};

use super::QuarantinedRows;
use crate::collections::sort;
use crate::encoding::json::Json;
use crate::engine::{Engine, ViewState};
use crate::table::CandidateRows;
use crate::value::cell::Cell;
use crate::{NewEvent, Position, Value};

/// Reads events that an engine has evicted.
pub trait StreamReader: fmt::Debug {
    /// Returns the events of a stream after a position, or none if they cannot be read.
    fn read(&self, stream: &str, after: Position) -> Option<Vec<(Position, NewEvent)>>;
}

impl Engine {
    /// Lets a [window](crate::Log::is_window) find the rows that a quarantined event without a key
    /// may mean. Without the events of its stream, all rows of the view are stale.
    #[doc(hidden)]
    pub fn set_stream_reader(&mut self, reader: impl StreamReader + 'static) {
        self.rust_code.streams = Some(Rc::new(reader));
    }

    pub(super) fn add_candidates(&self, found: &mut QuarantinedRows<'_, '_>) {
        let QuarantinedRows { view, quarantined, .. } = *found;
        let table = &view.table;
        let candidates = &mut *quarantined.candidates.borrow_mut();
        let is_stray = quarantined.tag().is_text();
        if let Value::Text(stream) = found.search.dictionary.value(quarantined.tag()) {
            if self.read_stream(view, &stream, candidates).is_none() {
                return found.rows.extend(view.everything(view.cause(Some(quarantined.first()))));
            }
            for (key, _) in candidates.keys.iter().filter(|(_, at)| *at <= self.position()) {
                found.add_values(key);
            }
            if table.key_width() == 1 {
                for value in candidates.values.iter().filter(|_| !view.has_declared_keys()) {
                    if let Some(slot) =
                        table.find_row(slice::from_ref(value), found.search.dictionary)
                    {
                        found.add(Some(slot), table.key(slot));
                    }
                }
                return;
            }
        } else {
            found.add(None, quarantined.key());
        }
        for slot in core::mem::replace(&mut candidates.scanned, table.slots())..table.slots() {
            let mut parts = table.key(slot).iter().zip(quarantined.key());
            let dictionary = found.search.dictionary;
            let fits = if is_stray {
                parts.any(|(cell, _)| {
                    candidates.values.binary_search(&dictionary.value(*cell).common()).is_ok()
                })
            } else {
                parts.all(|(cell, known)| {
                    *known == Cell::UNREADABLE
                        || dictionary.common_form(*cell) == dictionary.common_form(*known)
                })
            };
            candidates.slots.extend(fits.then_some(slot));
        }
        // A restored table has no slots for keys without rows, and must give the same result.
        for &slot in candidates.slots.iter().filter(|slot| table.row(**slot).is_some()) {
            found.add(Some(slot), table.key(slot));
        }
    }

    /// Brings the candidates of a stream up to the head. Returns none if its events are not at hand.
    fn read_stream(
        &self,
        view: &ViewState,
        stream: &str,
        candidates: &mut CandidateRows,
    ) -> Option<()> {
        let version = Some(self.log.version(stream));
        let folded = self.timeline.folded;
        if candidates.version != version || candidates.until < self.log.base() {
            let mut kept = self.log.stream(stream).peekable();
            let has_all = kept.peek().is_some_and(|event| event.version == 1);
            let mut events = Vec::new();
            if !has_all && candidates.until < self.log.base() {
                events = self.rust_code.streams.as_ref()?.read(stream, candidates.until)?;
                events.retain(|(position, _)| *position <= self.log.base());
            }
            for event in kept.filter(|it| candidates.until < it.position && it.position <= folded) {
                events.push((event.position, event.to_new()));
            }
            if !events.is_empty() {
                self.fold_alone(view, &events, candidates)?;
            }
        }
        candidates.until = folded;
        candidates.version = version.filter(|_| folded == self.head());
        Some(())
    }

    /// Adds the keys that some events of a stream name. The events have to be folded to find these
    /// keys.
    fn fold_alone(
        &self,
        view: &ViewState,
        events: &[(Position, NewEvent)],
        candidates: &mut CandidateRows,
    ) -> Option<()> {
        let mut engine = self.emptied().ok()?;
        let index = engine.views.index(&view.name)?;
        for other in &mut engine.views.all {
            other.is_elsewhere = other.name != view.name;
        }
        for (position, event) in events {
            let slots = engine.views.all[index].table.slots();
            let next = engine.log.append(self.log.epoch(), event).ok()?;
            engine.seek_tables(next);
            let event = engine.log.get(next)?;
            let converted = engine.upcast_event(&event).ok().flatten();
            let data = converted.as_ref().map_or(&*event.data, |converted| &converted.data);
            let table = &mut engine.views.all[index].table;
            table.blocked.truncate(Position::START);
            for slot in slots..table.slots() {
                candidates.keys.push((engine.views.dictionary.values(table.key(slot)), *position));
            }
            if view.quarantine.has(*position) {
                let mut values = vec![Value::text(event.subject)];
                let data = Json::from_checked(data);
                // If a clause creates a row with a new key, that is the row that it means. Code may
                // have stopped at the first of several rows.
                let has_other_keys = if view.has_declared_keys() {
                    slots == table.slots()
                } else {
                    table.columns[..table.key_width()] != ["subject"]
                };
                if has_other_keys {
                    view.add_names("", data, &mut values);
                }
                let keys = if table.key_width() == 1 { &values[..] } else { &values[..1] };
                let key = |value: &Value| (vec![value.clone(); table.key_width()], *position);
                candidates.keys.extend(keys.iter().map(key));
                if !view.has_declared_keys() {
                    add_all_values(data, &mut values);
                }
                candidates.values.extend(values.iter().map(Value::common));
                candidates.slots.clear();
                candidates.scanned = 0;
            }
            candidates.last = *position;
        }
        sort::sort(&mut candidates.keys, Ord::cmp);
        candidates.keys.dedup_by(|later, first| later.0 == first.0);
        sort::sort(&mut candidates.values, Ord::cmp);
        candidates.values.dedup();
        Some(())
    }
}

/// Adds every value in some data and the name of every field.
fn add_all_values(data: Json<'_>, values: &mut Vec<Value>) {
    data.elements().for_each(|element| add_all_values(element, values));
    for (field, member) in data.members() {
        values.push(Value::text(&field));
        add_all_values(member, values);
    }
    // A list or an object may be a key as a whole.
    if let Some(value) = Value::from_json(data).filter(|value| !value.is_null()) {
        values.extend([Value::text(data.text()), value]);
    }
}

impl ViewState {
    /// Adds the values in a field that may be meant as a key: any if the field is named like a column
    /// of the key, none if like another column, and otherwise texts.
    fn add_names(&self, field: &str, data: Json<'_>, names: &mut Vec<Value>) {
        if data.text().starts_with(['[', '{']) {
            data.elements().for_each(|element| self.add_names(field, element, names));
            return data.members().for_each(|(field, it)| self.add_names(&field, it, names));
        }
        let Some(name) = Value::from_json(data).filter(|name| !name.is_null()) else { return };
        match self.table.columns.iter().position(|column| column == field) {
            Some(column) if column < self.key_columns => names.extend([name.common(), name]),
            None if matches!(name, Value::Text(_)) => names.push(name),
            _ => {}
        }
    }
}
