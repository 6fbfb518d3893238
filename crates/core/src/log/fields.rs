//! Finds the fields that the events of a log have.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::shape::{Finding, Shape};
use super::{Kept, Log, text};
use crate::json::Json;
use crate::sql::PathStep;

/// The most events without a shape that are read in a search.
const MOST_READ: usize = 10_000;

/// The existing fields at the first step of a path that the events lack.
#[derive(Debug, Default)]
pub(crate) struct FieldsBeside {
    /// The number of steps of the path that exist.
    pub(crate) depth: usize,
    pub(crate) names: Vec<String>,
}

impl Log {
    /// Returns true if an event of one of these types has a value at a path in its data. Also
    /// returns true if that is unknown.
    pub(crate) fn has_field(&self, types: &[&str], path: &[PathStep]) -> bool {
        let types = self.among(types);
        let mut shapeless = types.clone();
        for shape in self.shapes_of(&types) {
            if !matches!(shape.find(path), Finding::Nothing) {
                return true;
            }
            shapeless[shape.event_type as usize] = false;
        }
        // Forgotten events without a shape may have had it.
        let has_forgotten = self.forgot_shapeless.iter().zip(&types).any(|(a, b)| *a && *b);
        if has_forgotten || self.is_window && shapeless.contains(&true) {
            return true;
        }
        let mut read = 0;
        for index in 0..self.len {
            // Spilled segments are not read back for this.
            if self.storage.is_some() || read == MOST_READ {
                return true;
            }
            let Some((segment, within)) = self.segment_at(index) else { return true };
            let Some((_, Kept::Whole(whole))) = segment.open(within) else { continue };
            if !types[whole.event_type as usize] {
                continue;
            }
            read += 1;
            let data = text(whole.raw).get(whole.data.0..whole.data.1).unwrap_or_default();
            let mut path = path.iter();
            let found = path.try_fold(Json::from_checked(data), |json, step| match step {
                PathStep::Field(name) => json.get(name),
                PathStep::Element(index) => json.elements().nth(*index),
            });
            if found.is_some() {
                return true;
            }
        }
        false
    }

    /// Returns true if an event of a type passes a test. The test gets the event's source, and a function
    /// that says whether its data has a field. Forgotten events count if they had a shape.
    #[doc(hidden)]
    pub fn has_event_with(
        &self,
        event_type: &str,
        passes: impl Fn(&str, &dyn Fn(&str) -> bool) -> bool,
    ) -> bool {
        let types = self.among(&[event_type]);
        let shape_passes = |shape: &Shape| {
            let has =
                |field: &str| shape.find(&[PathStep::Field(field.into())]) != Finding::Nothing;
            passes(self.source_name(shape.source), &has)
        };
        let shapeless = (0..self.len).filter_map(|index| {
            let (segment, within) = self.segment_at(index)?;
            let (_, Kept::Whole(whole)) = segment.open(within)? else { return None };
            types[whole.event_type as usize].then(|| {
                let data = text(whole.raw).get(whole.data.0..whole.data.1).unwrap_or("null");
                let has = |field: &str| Json::from_checked(data).get(field).is_some();
                passes(self.source_name(whole.source), &has)
            })
        });
        self.shapes_of(&types).any(shape_passes)
            // Spilled segments are not read back for this.
            || self.storage.is_none() && shapeless.take(MOST_READ).any(|has_passed| has_passed)
    }

    /// Returns the fields that events of these types have at the first step of a path that they
    /// lack.
    pub(crate) fn fields_beside(&self, types: &[&str], path: &[PathStep]) -> FieldsBeside {
        let mut beside = FieldsBeside::default();
        for shape in self.shapes_of(&self.among(types)) {
            let (depth, names) = shape.fields_beside(path);
            if depth > beside.depth {
                beside = FieldsBeside { depth, names: Vec::new() };
            }
            if depth == beside.depth {
                for name in names {
                    if !beside.names.iter().any(|known| known == name) {
                        beside.names.push(name.to_string());
                    }
                }
            }
        }
        beside
    }

    /// Returns true for the code of each of these types. Every event may have a type of its own.
    fn among(&self, types: &[&str]) -> Vec<bool> {
        let mut among = alloc::vec![false; self.types.len()];
        for code in types.iter().filter_map(|name| self.types.code(name)) {
            among[code as usize] = true;
        }
        among
    }

    fn shapes_of(&self, types: &[bool]) -> impl Iterator<Item = &Shape> {
        let is_one = move |shape: &&Shape| types[shape.event_type as usize];
        self.shapes.iter().map(|(_, shape)| shape).filter(is_one)
    }

    /// Returns true if an event belongs to a stream that is not named after its source.
    pub(crate) fn has_subjects(&self) -> bool {
        self.is_window
            || self.streams().any(|(name, count)| count > 0 && self.sources.code(name).is_none())
    }

    /// Returns true if a record has a top-level field. Also returns true if that is unknown.
    pub(crate) fn has_attribute(&self, name: &PathStep) -> bool {
        if self.forgot_shapeless.contains(&true)
            || self.storage.is_some()
            || self.attributes().iter().any(|known| name.is_field(known))
        {
            return true;
        }
        let in_shapeless = (0..self.len).filter_map(|index| {
            let (segment, within) = self.segment_at(index)?;
            let (_, Kept::Whole(whole)) = segment.open(within)? else { return None };
            let mut members = Json::from_checked(text(whole.raw)).members();
            Some(members.any(|(known, _)| name.is_field(&known)))
        });
        in_shapeless.enumerate().any(|(read, is_there)| is_there || read == MOST_READ)
    }

    /// Returns the names of the top-level fields of the records, including their data.
    pub(crate) fn attributes(&self) -> Vec<String> {
        const SHAPES: usize = 1_000;
        let mut names: Vec<String> = Vec::new();
        for (_, shape) in self.shapes.iter().take(SHAPES) {
            for (name, _) in Json::from_checked(&shape.example()).members() {
                if !names.iter().any(|known| *known == name) {
                    names.push(name.into_owned());
                }
            }
        }
        names
    }
}
