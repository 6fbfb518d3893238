//! Reads events in batches, as the columns that views use.
//!
//! The values that views use are read from the log once for all views. A plan for each shape says
//! where they are.

use alloc::string::String;
use alloc::vec::Vec;

use super::field::{Paths, number_error};
use super::scope::{EventNames, NameCells};
use crate::cell::{Cell, Dictionary};
use crate::json::{Json, unescape};
use crate::log::{
    EventText, Finding, HoleKind, HoleValue, Holes, Kept, Segment, Shape, json, text,
};
use crate::sql::EvaluateError;
use crate::upcast::{Lifted, Upcasters};
use crate::{Log, Position, TimeFormat, Timestamp, UpcastError, Value};

/// The number of events in a batch.
pub(crate) const BATCH_EVENTS: u64 = 512;

/// A batch of consecutive events. It usually lacks those that no view uses.
#[derive(Debug, Clone, Default)]
pub(crate) struct EventBatch {
    columns: BatchColumns,
    /// The plan for each shape.
    plans: Vec<Option<ShapePlan>>,
    /// The events that could not be upcast, with their types.
    unlifted: Vec<(String, Position, UpcastError)>,
    text: EventText,
}

/// The events of a batch with their values.
#[derive(Debug, Clone, Default)]
pub(crate) struct BatchColumns {
    pub(crate) events: Vec<BatchEvent>,
    /// The values at the paths in use, one event after the other.
    cells: Vec<Cell>,
    /// The texts of the values that are read as JSON. The cell of such a value is the number of its
    /// text, from 1.
    json: String,
    /// The end of each text in `json`.
    json_ends: Vec<usize>,
    /// The numbers that are too large, each with the index of its cell.
    unreadable: Vec<(usize, EvaluateError)>,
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
}

/// The properties of an event type.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct KindOf {
    pub(crate) number: u32,
    /// True if a view uses such events.
    pub(crate) is_read: bool,
    /// True if an upcaster may begin with such events.
    pub(crate) is_lifted: bool,
}

impl KindOf {
    /// The kind of events that are hidden from all views.
    const NONE: Self = Self { number: u32::MAX, is_read: false, is_lifted: false };
}

/// The plan for reading events of one shape.
#[derive(Debug, Clone, Default)]
struct ShapePlan {
    kind: KindOf,
    /// True if a value is not in a hole, so that the text must be searched.
    is_text: bool,
    /// The holes up to the last one that is needed.
    holes: Vec<HolePlan>,
    times: TimeFormat,
    /// The values that all events of the shape share, by slot.
    shared: Vec<(usize, Cell)>,
    event_type: Cell,
    source: Cell,
}

/// The use of a hole.
#[derive(Debug, Clone)]
struct HolePlan {
    kind: HoleKind,
    is_time: bool,
    /// The slots that get its value.
    slots: Vec<usize>,
    usual: UsualHole,
}

/// The use of a hole, if its usual values can be read in a quicker way.
#[derive(Debug, Clone, Copy)]
enum UsualHole {
    UnusedText,
    Moment,
    /// A text for this slot.
    Text(usize),
    /// An integer for this slot.
    Integer(usize),
    Other,
}

/// The sources from which a batch is read.
pub(crate) struct BatchSource<'a> {
    pub(crate) log: &'a Log,
    pub(crate) paths: &'a Paths,
    pub(crate) names: &'a mut NameCells,
    pub(crate) dictionary: &'a mut Dictionary,
    pub(crate) upcasters: &'a Upcasters,
    /// True to include events that no view uses.
    pub(crate) all: bool,
    /// Returns the properties of an event type by its name.
    pub(crate) kind_of: &'a mut dyn FnMut(&str) -> KindOf,
}

impl EventBatch {
    pub(crate) fn columns(&self) -> &BatchColumns {
        &self.columns
    }

    /// Returns the events that could not be upcast, with their types.
    pub(crate) fn unlifted(&self) -> &[(String, Position, UpcastError)] {
        &self.unlifted
    }

    /// Reads the events after a position, up to and including `last`.
    pub(crate) fn read(&mut self, from: &mut BatchSource<'_>, after: Position, last: Position) {
        let events = usize::try_from(last.get().saturating_sub(after.get())).unwrap_or_default();
        self.columns.clear(events * from.paths.len());
        self.unlifted.clear();
        let (log, mut position) = (from.log, after);
        while position < last
            && let Some((segment, first)) = log.segment_of(position.next())
            && first < segment.len()
        {
            let segment = &*segment;
            for (index, number) in (first..segment.len()).zip(position.get()..last.get()) {
                position = Position::new(number + 1);
                self.read_event(from, position, (segment, index));
            }
        }
    }

    #[inline]
    fn read_event(
        &mut self,
        from: &mut BatchSource<'_>,
        position: Position,
        (segment, index): (&Segment, usize),
    ) -> Option<()> {
        let log = from.log;
        let (entry, kept) = segment.open(index)?;
        let Kept::Shaped(number, holes) = kept else {
            return self.read_text(from, position);
        };
        if self.plans.get(number).is_none_or(Option::is_none) {
            self.plans.resize(self.plans.len().max(number + 1), None);
            self.plans[number] = Some(ShapePlan::new(log.shape(number)?, from));
        }
        let plan = self.plans[number].as_ref()?;
        if plan.kind.is_lifted || plan.is_text {
            return self.read_text(from, position);
        }
        if !plan.kind.is_read && !from.all {
            return Some(());
        }
        let (kind, stream) = (plan.kind.number, entry.subject);
        let subject = from.names.subject(stream, log, from.dictionary);
        let names = EventNames { event_type: plan.event_type, subject, source: plan.source };
        let time = self.columns.take(plan, holes, subject, from);
        self.columns.events.push(BatchEvent { position, time, names, kind, stream });
        Some(())
    }

    /// Reads an event by searching its text.
    #[cold]
    #[inline(never)]
    fn read_text(&mut self, from: &mut BatchSource<'_>, position: Position) -> Option<()> {
        let codes = from.log.glance(position)?;
        let event = from.log.read(position, &mut self.text)?;
        let mut kind = (from.kind_of)(event.event_type);
        let mut names = from.names.of(codes, &event, from.dictionary);
        let (time, stream) = (event.time, codes.subject);
        let lifted = if kind.is_lifted { from.upcasters.lift(&event) } else { Ok(None) };
        match lifted {
            Ok(None) if !kind.is_read && !from.all => return Some(()),
            Ok(None) => self.columns.look(&event.data, from),
            Ok(Some(Lifted { event_type, data })) => {
                kind = (from.kind_of)(&event_type);
                if !kind.is_read && !from.all {
                    return Some(());
                }
                names.event_type = from.dictionary.text(&event_type);
                self.columns.look(&data, from);
            }
            Err(error) => {
                self.unlifted.push((event.event_type.into(), position, error));
                if !from.all {
                    return Some(());
                }
                kind = KindOf::NONE;
            }
        }
        let kind = kind.number;
        self.columns.events.push(BatchEvent { position, time, names, kind, stream });
        Some(())
    }
}

impl ShapePlan {
    #[cold]
    #[inline(never)]
    fn new(shape: &Shape, from: &mut BatchSource<'_>) -> Self {
        let hole = |(number, kind)| HolePlan {
            kind,
            is_time: shape.time == Some(number),
            slots: Vec::new(),
            usual: UsualHole::Other,
        };
        let mut plan = Self {
            kind: (from.kind_of)(from.log.type_name(shape.event_type)),
            holes: shape.hole_kinds().enumerate().map(hole).collect(),
            times: shape.times,
            event_type: from.dictionary.text(from.log.type_name(shape.event_type)),
            source: from.dictionary.text(from.log.source_name(shape.source)),
            ..Self::default()
        };
        for (slot, (name, is_json)) in from.paths.iter().enumerate() {
            match shape.find(&name.steps[1..]) {
                Finding::Nothing | Finding::BehindEmpty => {}
                Finding::Hole(hole) => plan.holes[hole].slots.push(slot),
                Finding::Constant(json) if !is_json => {
                    match Value::from_json(Json::from_checked(json)) {
                        Some(value) => plan.shared.push((slot, from.dictionary.cell(&value))),
                        None => plan.is_text = true,
                    }
                }
                Finding::Constant(_) | Finding::Inside => plan.is_text = true,
            }
        }
        while plan.holes.pop_if(|hole| !hole.is_time && hole.slots.is_empty()).is_some() {}
        // The name of the stream is not among the stored values.
        plan.holes.retain(|hole| {
            hole.kind != HoleKind::Subject || hole.is_time || !hole.slots.is_empty()
        });
        for hole in &mut plan.holes {
            hole.usual = match (hole.kind, hole.is_time, &hole.slots[..]) {
                (_, _, [slot]) if from.paths.is_json(*slot) => UsualHole::Other,
                (HoleKind::Text, false, []) => UsualHole::UnusedText,
                (HoleKind::Time, true, []) => UsualHole::Moment,
                (HoleKind::Text, false, [slot]) => UsualHole::Text(*slot),
                (HoleKind::Scalar, false, [slot]) => UsualHole::Integer(*slot),
                _ => UsualHole::Other,
            };
        }
        plan
    }
}

impl BatchColumns {
    /// Returns the value of an event in a slot. It is NULL if the event has none.
    ///
    /// # Errors
    ///
    /// Returns an error if the value is a number that is too large to be kept.
    #[inline]
    pub(crate) fn value(
        &self,
        event: usize,
        slot: usize,
        paths: &Paths,
    ) -> Result<Cell, EvaluateError> {
        let at = event * paths.len() + slot;
        match self.cells[at] {
            Cell::UNREADABLE => Err(self.unreadable(at)),
            cell => Ok(cell),
        }
    }

    /// Returns the values of an event by slot. Some may be [`Cell::UNREADABLE`].
    #[inline]
    pub(crate) fn values(&self, event: usize, paths: &Paths) -> &[Cell] {
        &self.cells[event * paths.len()..]
    }

    #[cold]
    fn unreadable(&self, at: usize) -> EvaluateError {
        let found = self.unreadable.iter().find(|(place, _)| *place == at);
        found.map_or(EvaluateError::Overflow { operation: "number" }, |(_, error)| error.clone())
    }

    /// Returns the JSON of an event in a slot that is read as JSON.
    pub(crate) fn json(&self, event: usize, slot: usize, paths: &Paths) -> Option<Json<'_>> {
        let number = self.cells[event * paths.len() + slot].small_integer()?;
        let number = usize::try_from(number).ok()?;
        let start = number.checked_sub(2).map_or(0, |before| self.json_ends[before]);
        Some(Json::from_checked(&self.json[start..self.json_ends[number - 1]]))
    }

    fn clear(&mut self, cells: usize) {
        self.events.clear();
        self.cells.clear();
        self.cells.resize(cells, Cell::NULL);
        self.json.clear();
        self.json_ends.clear();
        self.unreadable.clear();
    }

    /// Returns the index of the first cell of the next event.
    fn next_cell(&self, paths: &Paths) -> usize {
        self.events.len() * paths.len()
    }

    /// Reads the values in the holes of an event. Returns its time.
    #[inline]
    fn take(
        &mut self,
        plan: &ShapePlan,
        mut holes: Holes<'_>,
        subject: Cell,
        from: &mut BatchSource<'_>,
    ) -> Option<Timestamp> {
        let start = self.next_cell(from.paths);
        for (slot, cell) in &plan.shared {
            self.cells[start + slot] = *cell;
        }
        let mut time = None;
        for hole in &plan.holes {
            let is_read = match hole.usual {
                UsualHole::UnusedText => holes.short_text().map(drop),
                UsualHole::Moment => holes.short_moment().map(|moment| time = Some(moment)),
                UsualHole::Text(slot) => holes
                    .short_text()
                    .map(|text| self.cells[start + slot] = from.dictionary.text_bytes(text)),
                UsualHole::Integer(slot) => holes
                    .short_integer()
                    .and_then(Cell::of_small_integer)
                    .map(|cell| self.cells[start + slot] = cell),
                UsualHole::Other => None,
            };
            if is_read.is_none() {
                let held;
                (held, holes) = self.take_any(hole, holes, subject, from);
                if hole.is_time {
                    time = held.time(plan.times);
                }
            }
        }
        time
    }

    /// Reads any value in a hole into its slots. Returns it, and the holes after it.
    #[inline(never)]
    fn take_any<'h>(
        &mut self,
        hole: &HolePlan,
        mut holes: Holes<'h>,
        subject: Cell,
        from: &mut BatchSource<'_>,
    ) -> (HoleValue<'h>, Holes<'h>) {
        let (held, start) = (holes.next_of(hole.kind), self.next_cell(from.paths));
        for &slot in &hole.slots {
            self.cells[start + slot] = match held {
                _ if from.paths.is_json(slot) => self.keep_json(held),
                HoleValue::Text(bytes, false) => from.dictionary.text_bytes(bytes),
                HoleValue::Text(bytes, true) => from.dictionary.text(&unescape(text(bytes))),
                HoleValue::Moment(time) => Dictionary::moment(time),
                HoleValue::Integer(number) => from.dictionary.integer(number),
                HoleValue::Subject => subject,
                HoleValue::Json(bytes) => self.value_of(json(bytes), (start + slot, slot), from),
            };
        }
        (held, holes)
    }

    /// Returns the cell of a JSON value for a place in the columns.
    fn value_of(
        &mut self,
        json: Json<'_>,
        (at, slot): (usize, usize),
        from: &mut BatchSource<'_>,
    ) -> Cell {
        if let Some(value) = Value::from_json(json) {
            return from.dictionary.cell(&value);
        }
        self.unreadable.push((at, number_error(json, from.paths.name(slot))));
        Cell::UNREADABLE
    }

    fn keep_json(&mut self, held: HoleValue<'_>) -> Cell {
        match held {
            HoleValue::Json(bytes) => self.push_json(json(bytes).text()),
            HoleValue::Integer(_) => self.push_json("0"),
            HoleValue::Text(..) | HoleValue::Moment(_) | HoleValue::Subject => {
                self.push_json("\"\"")
            }
        }
    }

    /// Stores the text of a JSON value and returns its cell.
    fn push_json(&mut self, json: &str) -> Cell {
        self.json.push_str(json);
        self.json_ends.push(self.json.len());
        Cell::of_count(self.json_ends.len())
    }

    /// Finds the values in the data of an event.
    fn look(&mut self, data: &str, from: &mut BatchSource<'_>) {
        let start = self.next_cell(from.paths);
        let paths = from.paths;
        paths.find(Json::from_checked(data), &mut |slot, json| {
            self.cells[start + slot] = if paths.is_json(slot) {
                self.push_json(json.text())
            } else {
                self.value_of(json, (start + slot, slot), from)
            };
        });
    }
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
        let (mut lines, mut expected) = (Vec::new(), Vec::new());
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
