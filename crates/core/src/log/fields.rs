//! Finds the fields that the events of a log have, for warnings about misspelt names.
//!
//! The search reads one example of each layout. A log retains such examples of the events that it
//! has evicted. A [`FieldSearch`] first groups the examples by type, so that a question about a few types
//! does not pass over the events of all others.

use alloc::collections::BTreeSet;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::ops::Range;

use super::automaton::FormatId;
use super::segment_list::SegmentLocation;
use super::{EnvelopeRole, EventLayout, Log, NameTable, Segment};
use crate::collections::sort;
use crate::encoding::json::Json;
use crate::sql::PathStep;

/// The maximum number of examples that are read in a search.
const MAX_EXAMPLES: usize = 10_000;

/// The maximum number of examples that are retained of evicted events, and the maximum size of each.
const MAX_FORGOTTEN: usize = 256;
const MAX_FORGOTTEN_BYTES: usize = 1 << 14;

/// A record that stands for all with the same type and the same fields.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ExampleRecord {
    pub(super) event_type: u32,
    pub(super) source: String,
    /// None for a whole record. Only such a record has its values.
    pub(super) format: Option<FormatId>,
    pub(super) record: String,
    pub(super) data: Range<usize>,
}

/// The existing fields at the first step of a path that the events lack.
#[derive(Debug, Default)]
pub(crate) struct FieldsBeside {
    /// The number of steps of the path that exist.
    pub(crate) depth: usize,
    pub(crate) names: Vec<String>,
}

impl ExampleRecord {
    fn data(&self) -> Option<Json<'_>> {
        self.record.get(self.data.clone()).filter(|data| !data.is_empty()).map(Json::from_checked)
    }

    /// Returns the number of steps of a path that the data has, and the value there.
    fn follow(&self, path: &[PathStep]) -> Option<(usize, Json<'_>)> {
        let mut found = self.data()?;
        for (depth, step) in path.iter().enumerate() {
            let child = match step {
                PathStep::Field(name) => found.get(name),
                PathStep::Element(index) => found.elements().nth(*index),
            };
            let Some(child) = child else { return Some((depth, found)) };
            found = child;
        }
        Some((path.len(), found))
    }

    /// Returns true if the data has a path, or if the path leads into a value that the example leaves out.
    fn may_have(&self, path: &[PathStep]) -> bool {
        self.follow(path).map_or(path.is_empty(), |(depth, found)| {
            depth == path.len() || self.format.is_some() && found.members().next().is_none()
        })
    }
}

/// The place of an example in memory: its segment, and its index there.
type ExamplePlace<'a> = (&'a Segment, usize);

/// Answers many questions about the fields of a log's events. Types are given by their codes, in order.
pub(crate) struct FieldSearch<'a> {
    log: &'a Log,
    /// For each type, one more than [`MAX_EXAMPLES`] at most, each after its number among all examples.
    by_type: Vec<Vec<(usize, ExamplePlace<'a>)>>,
}

impl<'a> FieldSearch<'a> {
    /// Prepares for questions about the types for whose codes `wanted` is true.
    pub(crate) fn new(log: &'a Log, wanted: &[bool]) -> Self {
        let mut by_type = alloc::vec![Vec::new(); wanted.len()];
        for (number, (segment, index)) in log.example_places(wanted, false, log.len).enumerate() {
            let places = &mut by_type[segment.type_code(index) as usize];
            if places.len() <= MAX_EXAMPLES {
                places.push((number, (segment, index)));
            }
        }
        Self { log, by_type }
    }

    /// Returns true if an event of one of these types has a value at a path in its data. Also
    /// returns true if that is unknown.
    pub(crate) fn has_field(&self, types: &[usize], path: &[PathStep]) -> bool {
        let log = self.log;
        let mut examples = self.examples(types, self.places(types).map(|(_, place)| *place));
        let is_unknown = |code: &usize| {
            let lacks_example = || {
                self.by_type[*code].is_empty()
                    && log.forgotten.iter().all(|example| example.event_type as usize != *code)
            };
            log.forgot_unknown.get(*code) == Some(&true) || log.is_window && lacks_example()
        };
        // Spilled segments are not read back for this.
        log.storage.is_some()
            || examples.by_ref().take(MAX_EXAMPLES).any(|example| example.may_have(path))
            || examples.next().is_some()
            || types.iter().any(is_unknown)
    }

    /// Returns the fields that events of these types have at the first step of a path that they
    /// lack.
    pub(crate) fn fields_beside(&self, types: &[usize], path: &[PathStep]) -> FieldsBeside {
        let mut depth = 0;
        let mut names = NameTable::default();
        let mut places: Vec<_> = self.places(types).collect();
        sort::sort(&mut places, |a, b| a.0.cmp(&b.0));
        for example in self.examples(types, places.into_iter().map(|(_, place)| *place)) {
            let Some((reached, object)) = example.follow(path) else { continue };
            if depth < reached {
                depth = reached;
                names = NameTable::default();
            }
            for (name, _) in object.members().filter(|_| depth == reached) {
                names.add(&name, 0);
            }
        }
        FieldsBeside { depth, names: names.iter().map(|(name, _)| name.to_string()).collect() }
    }

    fn places(&self, types: &[usize]) -> impl Iterator<Item = &(usize, ExamplePlace<'a>)> {
        types.iter().flat_map(|code| &self.by_type[*code])
    }

    /// Returns the examples of evicted events of some types, and then those in some places.
    fn examples(
        &self,
        types: &[usize],
        places: impl Iterator<Item = ExamplePlace<'a>>,
    ) -> impl Iterator<Item = ExampleRecord> {
        let is_among = |it: &&ExampleRecord| types.binary_search(&(it.event_type as usize)).is_ok();
        let forgotten = self.log.forgotten.iter().filter(is_among).cloned();
        forgotten.chain(places.map(|place| self.log.example(place)))
    }
}

impl Log {
    /// Returns true if an event of a type passes a test. The test gets the event's source, and a function
    /// that says whether its data has a field. Evicted events count if there is an example of them.
    #[doc(hidden)]
    pub fn has_event_with(
        &self,
        event_type: &str,
        passes: impl Fn(&str, &dyn Fn(&str) -> bool) -> bool,
    ) -> bool {
        let code = self.types.code(event_type);
        let types: Vec<bool> = (0..).take(self.types.len()).map(|it| Some(it) == code).collect();
        let forgotten = self.forgotten.iter().filter(|example| Some(example.event_type) == code);
        let examples = forgotten.cloned().chain(self.examples(&types, true, self.len));
        examples.take(MAX_EXAMPLES).any(|example| {
            passes(&example.source, &|field| example.may_have(&[PathStep::Field(field.into())]))
        })
    }

    /// Returns an example of each layout of these types, and each whole record. It reads the segments in memory
    /// that begin before an index.
    fn examples(
        &self,
        types: &[bool],
        for_each_source: bool,
        end: usize,
    ) -> impl Iterator<Item = ExampleRecord> {
        self.example_places(types, for_each_source, end).map(|place| self.example(place))
    }

    fn example_places<'a>(
        &'a self,
        types: &[bool],
        for_each_source: bool,
        end: usize,
    ) -> impl Iterator<Item = ExamplePlace<'a>> {
        let parts = self.parts.iter().take_while(move |part| part.first < end);
        let segments = parts.filter_map(|part| match &part.place {
            SegmentLocation::InMemory(segment) => Some(&**segment),
            SegmentLocation::Spilled(..) => None,
        });
        let events = segments.flat_map(move |segment| {
            distinct_events(segment, for_each_source).into_iter().map(move |index| (segment, index))
        });
        let mut known = BTreeSet::new();
        events.filter(move |(segment, index)| {
            let event_type = segment.type_code(*index);
            types[event_type as usize] && {
                let event = segment.block.event(*index);
                let source = for_each_source.then(|| event.name(EnvelopeRole::Source).name());
                event.layout.is_whole() || known.insert((event_type, event.edges(), source))
            }
        })
    }

    fn example(&self, (segment, index): ExamplePlace<'_>) -> ExampleRecord {
        let event = segment.block.event(index);
        let source = event.name(EnvelopeRole::Source).name().into();
        let format = (!event.layout.is_whole()).then_some(event.layout.envelope.format);
        let mut record = String::new();
        let data = event.write_example(&self.automaton, &mut record);
        ExampleRecord { event_type: segment.type_code(index), source, format, record, data }
    }

    /// Returns the examples that a log retains once it has evicted the events before an index. Also
    /// returns true for the code of each type that then has events without an example, such as
    /// whole records.
    pub(super) fn examples_before(&self, end: usize) -> (Vec<ExampleRecord>, Vec<bool>) {
        let mut examples = self.forgotten.clone();
        let mut unknown = self.forgot_unknown.clone();
        unknown.resize(self.types.len(), false);
        let wanted: Vec<bool> = unknown
            .iter()
            .map(|is_unknown| !is_unknown || examples.len() < MAX_FORGOTTEN)
            .collect();
        for example in self.examples(&wanted, true, end) {
            let fits = example.format.is_some() && example.record.len() <= MAX_FORGOTTEN_BYTES;
            if unknown[example.event_type as usize] && MAX_FORGOTTEN <= examples.len()
                || examples.contains(&example)
            {
                continue;
            }
            if fits && examples.len() < MAX_FORGOTTEN {
                examples.push(example);
            } else {
                unknown[example.event_type as usize] = true;
            }
        }
        (examples, unknown)
    }

    /// Returns true if an event belongs to a stream that is not named after its source.
    pub(crate) fn has_subjects(&self) -> bool {
        self.is_window
            || self.streams().any(|(name, count)| count > 0 && self.sources.code(name).is_none())
    }

    /// Returns true if a record has a top-level field. Also returns true if that is unknown.
    pub(crate) fn has_attribute(&self, name: &PathStep) -> bool {
        if self.forgot_unknown.contains(&true)
            || self.storage.is_some()
            || self.attributes().iter().any(|known| name.is_field(known))
        {
            return true;
        }
        let types = alloc::vec![true; self.types.len()];
        self.examples(&types, false, self.len).enumerate().any(|(read, example)| {
            let mut members = Json::from_checked(&example.record).members();
            read == MAX_EXAMPLES || members.any(|(known, _)| name.is_field(&known))
        })
    }

    /// Returns the names of the top-level fields of the records, including their data.
    pub(crate) fn attributes(&self) -> Vec<String> {
        let mut names = NameTable::default();
        for example in &self.forgotten {
            for (name, _) in Json::from_checked(&example.record).members() {
                names.add(&name, 0);
            }
        }
        for name in self.automaton.top_level_names() {
            names.add(name, 0);
        }
        names.iter().map(|(name, _)| name.to_string()).collect()
    }
}

/// Returns the indexes of the events that may differ from all before them in their segment.
fn distinct_events(segment: &Segment, for_each_source: bool) -> Vec<usize> {
    let block = &segment.block;
    if !for_each_source && !block.layouts().iter().any(EventLayout::is_whole) {
        return block.layouts().iter().map(EventLayout::first_event).collect();
    }
    let mut last_sources = alloc::vec![None; block.layouts().len()];
    let is_distinct = |index: &usize| {
        let event = block.event(*index);
        let source = event.name_value(EnvelopeRole::Source);
        let last = last_sources[block.locate(*index).0].replace(source);
        event.layout.is_whole() || last.is_none_or(|last| for_each_source && last != source)
    };
    (0..segment.len()).filter(is_distinct).collect()
}
