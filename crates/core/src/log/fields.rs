//! Finds the fields that the events of a log have, for warnings about misspelt names.
//!
//! The search reads one example of each layout. A log retains such examples of the events that it
//! has evicted.

use alloc::collections::BTreeSet;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::ops::Range;

use super::automaton::FormatId;
use super::segment_list::SegmentLocation;
use super::{EnvelopeRole, EventLayout, Log, NameTable, Segment};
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

impl Log {
    /// Returns true if an event of one of these types has a value at a path in its data. Also
    /// returns true if that is unknown.
    pub(crate) fn has_field(&self, types: &[&str], path: &[PathStep]) -> bool {
        let types = self.among(types);
        let mut lacks_example = types.clone();
        let examples =
            self.forgotten.iter().filter(|example| types[example.event_type as usize]).cloned();
        for (read, example) in examples.chain(self.examples(&types, false, self.len)).enumerate() {
            if read == MAX_EXAMPLES || example.may_have(path) {
                return true;
            }
            lacks_example[example.event_type as usize] = false;
        }
        // Spilled segments are not read back for this.
        self.storage.is_some()
            || self.forgot_unknown.iter().zip(&types).any(|(a, b)| *a && *b)
            || self.is_window && lacks_example.contains(&true)
    }

    /// Returns true if an event of a type passes a test. The test gets the event's source, and a function
    /// that says whether its data has a field. Evicted events count if there is an example of them.
    #[doc(hidden)]
    pub fn has_event_with(
        &self,
        event_type: &str,
        passes: impl Fn(&str, &dyn Fn(&str) -> bool) -> bool,
    ) -> bool {
        self.all_examples(&self.among(&[event_type]), true).any(|example| {
            passes(&example.source, &|field| example.may_have(&[PathStep::Field(field.into())]))
        })
    }

    /// Returns the fields that events of these types have at the first step of a path that they
    /// lack.
    pub(crate) fn fields_beside(&self, types: &[&str], path: &[PathStep]) -> FieldsBeside {
        let mut depth = 0;
        let mut names = NameTable::default();
        for example in self.all_examples(&self.among(types), false) {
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

    /// Returns true for the code of each of these types. Every event may have a type of its own.
    fn among(&self, types: &[&str]) -> Vec<bool> {
        let mut among = alloc::vec![false; self.types.len()];
        for code in types.iter().filter_map(|name| self.types.code(name)) {
            among[code as usize] = true;
        }
        among
    }

    /// Returns the examples of evicted events and of those in memory.
    fn all_examples(
        &self,
        types: &[bool],
        for_each_source: bool,
    ) -> impl Iterator<Item = ExampleRecord> {
        let forgotten = self.forgotten.iter().filter(|example| types[example.event_type as usize]);
        forgotten.cloned().chain(self.examples(types, for_each_source, self.len)).take(MAX_EXAMPLES)
    }

    /// Returns an example of each layout of these types, and each whole record. It reads the segments in memory
    /// that begin before an index.
    fn examples(
        &self,
        types: &[bool],
        for_each_source: bool,
        end: usize,
    ) -> impl Iterator<Item = ExampleRecord> {
        let parts = self.parts.iter().take_while(move |part| part.first < end);
        let segments = parts.filter_map(|part| match &part.place {
            SegmentLocation::InMemory(segment) => Some(&**segment),
            SegmentLocation::Spilled(..) => None,
        });
        let events = segments.flat_map(move |segment| {
            distinct_events(segment, for_each_source).into_iter().map(move |index| (segment, index))
        });
        let mut known = BTreeSet::new();
        events.filter_map(move |(segment, index)| {
            let event_type = Some(segment.type_code(index)).filter(|code| types[*code as usize])?;
            let event = segment.block.event(index);
            let source = event.name(EnvelopeRole::Source).name();
            let form = (event_type, event.edges(), for_each_source.then(|| source.clone()));
            let format = (!event.layout.is_whole()).then_some(event.layout.envelope.format);
            (format.is_none() || known.insert(form)).then(|| {
                let mut record = String::new();
                let data = event.write_example(&self.automaton, &mut record);
                ExampleRecord { event_type, source: source.into(), format, record, data }
            })
        })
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
