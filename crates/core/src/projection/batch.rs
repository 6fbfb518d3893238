//! Lists the events that are folded together, and says where their values lie in their block.
//!
//! A batch never spans two blocks. For each layout of its block, a plan has the offset of every path that a view
//! reads, so a value is read only when a clause asks for it. A text is looked up in the dictionary once for a block.
//! Only an event that is upcast or kept whole, or in which a path ends at an object or leads into a value, is
//! searched as text.

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use super::field::PathTree;
use super::scope::{EventNames, StreamCells};
use crate::collections::paged::narrow;
use crate::encoding::json::Json;
use crate::log::{EdgeId, EventBlock, EventText, FieldValue, PackedValue, TextLookupCache, json};
use crate::upcast::{UpcastEvent, Upcasters};
use crate::value::cell::{Cell, Dictionary};
use crate::value::time::MinuteCache;
use crate::{Log, Position, Timestamp, UpcastError, Value};

/// The maximum number of events in a batch.
pub(crate) const BATCH_EVENTS: u64 = 512;

/// Consecutive events of one block. It usually lacks those that no view uses.
#[derive(Debug, Clone, Default)]
pub(crate) struct EventBatch {
    pub(crate) events: Vec<BatchEvent>,
    values: ValuePlaces,
    /// The cells of the block's texts, as far as views have read them.
    cells: TextLookupCache<Cell>,
    /// The events that could not be upcast, with their types.
    pub(crate) upcast_failures: Vec<(String, Position, UpcastError)>,
    /// The position before the block and the last one that was read, as long as the plans are for that block.
    progress: Option<(u64, Position)>,
    /// The plans by the codes of the block's layouts.
    plans: Vec<Option<LayoutPlan>>,
    /// By the codes of the log: the properties of types, and the use of edges.
    types: Vec<Option<(KindOf, Cell)>>,
    edges: Vec<Option<EdgeUse>>,
    text: EventText,
    minutes: MinuteCache,
}

/// An event of a batch.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BatchEvent {
    pub(crate) position: Position,
    pub(crate) time: Option<Timestamp>,
    pub(crate) names: EventNames,
    /// The number of its type. It selects the clauses that a view applies.
    pub(crate) kind: u32,
    /// The number of its stream in the log.
    pub(crate) stream: u32,
    #[cfg_attr(not(feature = "serde"), expect(dead_code, reason = "only typed views read it"))]
    pub(crate) may_be_upcast: bool,
    /// Its index in the block, and that of its first value.
    pub(crate) index: usize,
    first_value: usize,
    /// The index of its place for the first slot.
    first_place: usize,
}

/// The properties of an event type.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct KindOf {
    pub(crate) number: u32,
    /// True if a view uses such events.
    pub(crate) is_read: bool,
    /// True if an upcaster may begin with such events.
    pub(crate) may_be_upcast: bool,
}

impl KindOf {
    /// The kind of events that are hidden from all views.
    pub(crate) const NONE: Self = Self { number: u32::MAX, is_read: false, may_be_upcast: false };
}

/// The plan for reading the events of one layout.
#[derive(Debug, Clone, Copy)]
struct LayoutPlan {
    kind: KindOf,
    event_type: Cell,
    time_offset: Option<usize>,
    /// None if their text must be searched.
    first_place: Option<usize>,
}

/// The meaning of an edge for the views.
#[derive(Debug, Clone, Default)]
struct EdgeUse {
    /// The slots that read its value.
    slots: Vec<usize>,
    needs_search: bool,
}

/// Finds the values of a batch's events by slot.
#[derive(Debug, Clone, Default)]
struct ValuePlaces {
    /// A place for each slot: for each plan, and for each event that was searched.
    places: Vec<ValuePlace>,
    /// The JSON values that searches have found in this batch, and their ranges in that text.
    found: String,
    found_ranges: Vec<Range<usize>>,
}

#[derive(Debug, Clone, Copy)]
enum ValuePlace {
    Absent,
    /// The offset among the values of the event.
    InBlock(u16),
    /// The index among the values that searches have found.
    Found(u32),
}

/// The sources from which a batch is read.
pub(crate) struct BatchSource<'a> {
    pub(crate) log: &'a Log,
    pub(crate) paths: &'a PathTree,
    pub(crate) streams: &'a mut StreamCells,
    pub(crate) dictionary: &'a mut Dictionary,
    pub(crate) upcasters: &'a Upcasters,
    /// True to include events that no view uses.
    pub(crate) all: bool,
    /// Returns the properties of an event type by its name.
    pub(crate) kind_of: &'a mut dyn FnMut(&str) -> KindOf,
}

impl EventBatch {
    /// Returns the events, and the reader of their values in their block.
    pub(crate) fn open<'a>(
        &'a mut self,
        block: &'a EventBlock,
    ) -> (&'a [BatchEvent], BatchValues<'a>) {
        (&self.events, BatchValues { block, places: &self.values, cells: &mut self.cells })
    }

    /// Drops the cached plans of the current block, because events of that block may be replaced.
    pub(crate) const fn forget_block(&mut self) {
        self.progress = None;
    }

    /// Reads the events after a position, up to `last` or the end of their block. Returns the last position read.
    #[inline(never)]
    pub(crate) fn read(
        &mut self,
        from: &mut BatchSource<'_>,
        after: Position,
        last: Position,
    ) -> Position {
        self.events.clear();
        self.upcast_failures.clear();
        self.values.found.clear();
        self.values.found_ranges.clear();
        let log = from.log;
        let Some((segment, first)) = log.segment_of(after.next()) else { return last };
        let segment = &*segment;
        let before = after.get() - first as u64;
        let end = segment.len().min(usize::try_from(last.get() - before).unwrap_or(usize::MAX));
        let last = if first < end { Position::new(before + end as u64) } else { last };
        if self.progress.replace((before, last)) != Some((before, after)) {
            self.plans.clear();
            self.values.places.clear();
            self.cells.clear();
        }
        let block = &*segment.block;
        for (index, entry) in segment.entries.iter().enumerate().take(end).skip(first) {
            let (layout, first_value) = block.locate(index);
            if !matches!(self.plans.get(layout), Some(Some(_))) {
                self.add_plan(from, block, layout, segment.types[layout]);
            }
            let Some(plan) = &self.plans[layout] else { continue };
            if !plan.kind.is_read && !plan.kind.may_be_upcast && !from.all {
                continue;
            }
            let subject = from.streams.cell(entry.subject, log, from.dictionary);
            let event = BatchEvent {
                position: Position::new(before + index as u64 + 1),
                time: plan.time_offset.and_then(|offset| {
                    let value = block.values()[first_value + offset];
                    let usual = block.usual_time(value, &mut self.minutes);
                    usual.or_else(|| block.event(index).time(log.automaton()))
                }),
                names: EventNames { event_type: plan.event_type, subject },
                kind: plan.kind.number,
                stream: entry.subject,
                may_be_upcast: plan.kind.may_be_upcast,
                index,
                first_value,
                first_place: plan.first_place.unwrap_or(0),
            };
            let kind = plan.kind;
            match plan.first_place {
                Some(_) => self.events.push(event),
                None => drop(self.search(from, event, kind)),
            }
        }
        last
    }

    #[inline(never)]
    fn add_plan(
        &mut self,
        from: &mut BatchSource<'_>,
        block: &EventBlock,
        code: usize,
        event_type: u32,
    ) {
        let layout = &block.layouts()[code];
        let edges = block.edges_of(layout);
        let (kind, event_type) =
            *covered(&mut self.types, event_type as usize).get_or_insert_with(|| {
                let name = from.log.type_name(event_type);
                ((from.kind_of)(name), from.dictionary.text(name))
            });
        let places = &mut self.values.places;
        let first_place = places.len();
        let mut needs_search = kind.may_be_upcast || edges.is_empty() && 0 < from.paths.len();
        if kind.is_read || from.all {
            places.resize(first_place + from.paths.len(), ValuePlace::Absent);
            for (offset, edge) in (0..).zip(edges) {
                let edge = covered(&mut self.edges, usize::from(*edge))
                    .get_or_insert_with(|| EdgeUse::of(*edge, from));
                needs_search |= edge.needs_search;
                for slot in &edge.slots {
                    places[first_place + slot] = ValuePlace::InBlock(offset);
                }
            }
            // The data itself is always there, if only as NULL.
            let is_absent = |slot: usize| matches!(places[first_place + slot], ValuePlace::Absent);
            needs_search |= from.paths.slots_of_data().any(is_absent);
        }
        let first_place = (!needs_search).then_some(first_place);
        *covered(&mut self.plans, code) =
            Some(LayoutPlan { kind, event_type, time_offset: layout.time_offset(), first_place });
    }

    /// Adds an event whose values have to be searched in its text, unless no view uses it.
    #[inline(never)]
    fn search(
        &mut self,
        from: &mut BatchSource<'_>,
        mut event: BatchEvent,
        mut kind: KindOf,
    ) -> Option<()> {
        let recorded = from.log.read(event.position, &mut self.text)?;
        let converted =
            if kind.may_be_upcast { from.upcasters.upcast(&recorded) } else { Ok(None) };
        let data = match &converted {
            Ok(None) => &*recorded.data,
            Ok(Some(UpcastEvent { event_type, data })) => {
                kind = (from.kind_of)(event_type);
                event.names.event_type = from.dictionary.text(event_type);
                data
            }
            Err(error) => {
                self.upcast_failures.push((
                    recorded.event_type.into(),
                    event.position,
                    error.clone(),
                ));
                kind = KindOf::NONE;
                Json::NULL.text()
            }
        };
        if kind.is_read || from.all {
            event.kind = kind.number;
            event.first_place = self.values.search(from.paths, Json::from_checked(data));
            self.events.push(event);
        }
        Some(())
    }
}

/// Returns an item, after lengthening the list if it is too short.
fn covered<T: Clone>(items: &mut Vec<Option<T>>, index: usize) -> &mut Option<T> {
    if items.len() <= index {
        items.resize(index + 1, None);
    }
    &mut items[index]
}

impl EdgeUse {
    #[cold]
    fn of(edge: EdgeId, from: &BatchSource<'_>) -> Self {
        let mut edge_use = Self::default();
        for (path, has_value) in from.log.automaton().data_paths(edge) {
            let Some((slots, is_entered)) = from.paths.slots_at(&path) else { continue };
            if has_value {
                edge_use.slots.extend(slots.iter().flatten());
                edge_use.needs_search |= is_entered;
            } else {
                edge_use.needs_search |= slots.iter().any(Option::is_some);
            }
        }
        edge_use
    }
}

impl ValuePlaces {
    /// Finds the paths in the data of an event. Returns the index of the place for the first slot.
    fn search(&mut self, paths: &PathTree, data: Json<'_>) -> usize {
        let first_place = self.places.len();
        self.places.resize(first_place + paths.len(), ValuePlace::Absent);
        paths.find(data, &mut |slot, json| {
            self.places[first_place + slot] = ValuePlace::Found(narrow(self.found_ranges.len()));
            self.found_ranges.push(self.found.len()..self.found.len() + json.text().len());
            self.found.push_str(json.text());
        });
        first_place
    }

    fn found(&self, index: u32) -> Json<'_> {
        Json::from_checked(&self.found[self.found_ranges[index as usize].clone()])
    }
}

/// Reads the values of a batch's events where they lie.
#[derive(Debug)]
pub(crate) struct BatchValues<'a> {
    pub(crate) block: &'a EventBlock,
    places: &'a ValuePlaces,
    cells: &'a mut TextLookupCache<Cell>,
}

impl<'a> BatchValues<'a> {
    /// Returns the value of an event in a slot. It is NULL if the event has none, and [`Cell::UNREADABLE`] for a
    /// number that is too large.
    #[expect(
        clippy::inline_always,
        reason = "in WebAssembly, the call costs as much as the lookup"
    )]
    #[inline(always)]
    pub(crate) fn cell(
        &mut self,
        event: &BatchEvent,
        slot: usize,
        dictionary: &mut Dictionary,
    ) -> Cell {
        match self.places.places[event.first_place + slot] {
            ValuePlace::InBlock(offset) => {
                let value = self.block.values()[event.first_value + usize::from(offset)];
                let known = value
                    .small_integer()
                    .and_then(Cell::of_small_integer)
                    .or_else(|| self.cells.get(value));
                known.unwrap_or_else(|| self.new_cell(value, dictionary))
            }
            ValuePlace::Absent => Cell::NULL,
            ValuePlace::Found(index) => cell_of_json(self.places.found(index), dictionary),
        }
    }

    #[inline(never)]
    fn new_cell(&mut self, value: PackedValue, dictionary: &mut Dictionary) -> Cell {
        let cell = dictionary.uncounted(|dictionary| match self.block.read(value) {
            FieldValue::Text(text) => dictionary.text_bytes(text),
            FieldValue::Integer(number) => dictionary.integer(number),
            FieldValue::Moment(time) => Dictionary::moment(time),
            FieldValue::Json(bytes) => cell_of_json(json(bytes), dictionary),
            uuid @ FieldValue::Uuid(_) => dictionary.text(&uuid.name()),
        });
        self.cells.insert(value, cell)
    }

    /// Returns the JSON of an event in a slot. Of an integer or a plain text, it shows only the kind.
    pub(crate) fn json(&self, event: &BatchEvent, slot: usize) -> Option<Json<'a>> {
        let offset = match self.places.places[event.first_place + slot] {
            ValuePlace::Absent => return None,
            ValuePlace::Found(index) => return Some(self.places.found(index)),
            ValuePlace::InBlock(offset) => usize::from(offset),
        };
        Some(match self.block.read(self.block.values()[event.first_value + offset]) {
            FieldValue::Json(bytes) => json(bytes),
            FieldValue::Integer(_) => Json::from_checked("0"),
            FieldValue::Text(_) | FieldValue::Uuid(_) | FieldValue::Moment(_) => {
                Json::from_checked("\"\"")
            }
        })
    }
}

#[inline(never)]
fn cell_of_json(json: Json<'_>, dictionary: &mut Dictionary) -> Cell {
    Value::from_json(json)
        .map_or(Cell::UNREADABLE, |value| dictionary.uncounted(|it| it.cell(&value)))
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::string::{String, ToString as _};
    use alloc::vec::Vec;

    use crate::{
        Clause, Definitions, Engine, Format, Limits, Mapping, Reader, TableDefinition,
        ViewDefinition,
    };

    #[test]
    fn empty_objects_have_no_values_and_texts_of_any_length_are_whole() {
        let set = [("text", "data.a.text"), ("first", "data.a[0]"), ("other", "data.b")];
        let set = set.map(|(name, value)| (name.into(), value.into())).into();
        let on = [("*".into(), Clause { set, ..Clause::default() })].into();
        let table = TableDefinition { key: ["id".into()].into(), on, ..TableDefinition::default() };
        let views = [("v".into(), ViewDefinition::Table(table))].into();
        let mut engine = Engine::default();
        engine.define(&Definitions { views, ..Definitions::default() }).unwrap();
        let mut lines = Vec::new();
        let mut expected = Vec::new();
        for length in 1..70 {
            let text = "x".repeat(length);
            let with_text = format!(r#"{{"a":{{"text":"{text}"}}}}"#);
            for (data, values) in
                [("{}", &[][..]), (r#"{"a":{},"b":7}"#, &["7"]), (&with_text, &[&text])]
            {
                let id = 100 + expected.len();
                lines.push(format!(r#"{{"id":"{id}","source":"/s","type":"T","data":{data}}}"#));
                expected.push(format!("{id}{}", values.concat()));
            }
        }

        let reader = Reader::new(Format::Ndjson, &Mapping::cloud_events(), "in", Limits::default());
        engine.read(&mut reader.unwrap(), (lines.join("\n") + "\n").as_bytes());

        let values = |row: crate::Row| -> String {
            row.iter()
                .filter(|it| **it != crate::Value::Null)
                .map(crate::Value::to_string)
                .collect()
        };
        let found: Vec<_> = engine.view("v").unwrap().rows().map(values).collect();
        assert_eq!(found, expected);
    }
}
