//! Decides whether the objects of an input are its records, or wrap lists of them as the pages of a web service do.
//!
//! The first object that can be read decides for all others. An element of a list is never a wrapper.

use alloc::string::String;
use alloc::vec::Vec;

use super::mapping::{CompiledMapping, is_scalar, quote_field};
use super::suggest_mapping::has_type;
use super::{InputPlace, InputSink, Mapping, NoticeKind, Reader, RefuseReason, otlp};
use crate::encoding::json::Json;
use crate::log::EnvelopeRole;

/// The deepest level at which the list is looked for.
const MAX_LIST_DEPTH: usize = 3;

/// The relation of an input's outermost objects to its records.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum InputShape {
    #[default]
    Open,
    /// Each object is a record, whatever lists it has.
    Records,
    /// Each object has records in the list at this path.
    Wrapped(Vec<String>),
    /// Each object is a batch of OpenTelemetry.
    Telemetry,
}

/// The place of an object in its input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Nesting {
    Outermost,
    Element,
}

/// A list of objects within an object.
struct FoundList<'a> {
    path: Vec<String>,
    list: Json<'a>,
    first: Json<'a>,
}

impl InputShape {
    /// Notes that an object was read as a record.
    #[inline]
    pub(super) fn note_record(&mut self) {
        if matches!(self, Self::Open) {
            *self = Self::Records;
        }
    }
}

impl Reader {
    /// Reads the records in an object that wraps them. Returns false if the object is a record itself.
    #[inline(never)]
    pub(super) fn unwrap(
        &mut self,
        place: InputPlace,
        object: Json<'_>,
        nesting: Nesting,
        sink: &mut impl InputSink,
    ) -> bool {
        if matches!(self.shape, InputShape::Open | InputShape::Telemetry)
            && let Some(records) = otlp::records(object, self.limits.record_bytes)
        {
            self.shape = InputShape::Telemetry;
            match records {
                Ok(records) => {
                    for record in records {
                        self.records += 1;
                        self.unpacked_object(place, record, sink);
                    }
                }
                Err(reason) => self.refuse(place, reason, object.text().as_bytes(), sink),
            }
            return true;
        }
        if nesting == Nesting::Element {
            return false;
        }
        let lists = self.mapping.lists_in(object);
        if self.shape == InputShape::Open {
            let Some(first) = lists.first() else { return is_empty_page(object) };
            sink.remark(place, NoticeKind::Wrapped { list: written(&first.path) });
            self.shape = InputShape::Wrapped(first.path.clone());
        }
        let InputShape::Wrapped(path) = self.shape.clone() else { return false };
        let refusal = |path: &[String], expected, found: &str| RefuseReason::Field {
            field: written(path),
            expected,
            found: found.into(),
        };
        match object.at(&path).filter(|list| list.text().starts_with('[')) {
            Some(list) => self.list(place, object.text(), list, sink),
            None if self.mapping.is_event(object) => return false,
            None => {
                let reason = refusal(&path, "a list of records, as in the first object", "none");
                self.refuse(place, reason, object.text().as_bytes(), sink);
                return true;
            }
        }
        for other in lists.iter().filter(|other| other.path != path) {
            let reason = refusal(&other.path, "one list of records in a file", "a second one");
            self.refuse(place, reason, other.list.text().as_bytes(), sink);
        }
        true
    }
}

impl CompiledMapping {
    /// Returns the lists in an object whose elements fit the mapping best, and better than the object does.
    fn lists_in<'a>(&self, object: Json<'a>) -> Vec<FoundList<'a>> {
        let is_mapped = self.paths().iter().any(Option::is_some);
        let has_own_type = !is_mapped || self.paths()[EnvelopeRole::Type as usize].is_some();
        if has_own_type && self.is_event(object) {
            return Vec::new();
        }
        let is_record = |first: Json<'_>| match first.get("specversion") {
            Some(_) => true,
            // An order has a time of its own, and its items may have a type and a time too.
            None if is_mapped => {
                self.is_event(first)
                    && self.fields_in(object) < self.fields_in(first)
                    && (self.has_time(first) || !looks_timed(object))
            }
            None => has_type(first) && looks_timed(first) && !looks_timed(object),
        };
        let mut lists = lists(object);
        lists.retain(|it| is_record(it.first));
        let most = lists.iter().map(|it| self.fields_in(it.first)).max();
        lists.retain(|it| Some(self.fields_in(it.first)) == most);
        lists
    }

    /// Returns the number of mapped fields that an object has.
    fn fields_in(&self, object: Json<'_>) -> usize {
        let time = self.paths()[EnvelopeRole::Time as usize].as_ref();
        let others = self.paths().iter().flatten().filter(|path| Some(*path) != time);
        others.filter(|path| object.at(path).is_some()).count() + usize::from(self.has_time(object))
    }

    /// Returns true if an object has the fields that the mapping needs for an event. With an empty
    /// mapping, one of its fields has to look like an event's type.
    fn is_event(&self, object: Json<'_>) -> bool {
        let has = |path: &Vec<String>| object.at(path).is_some();
        let needed = [EnvelopeRole::Id, EnvelopeRole::Source, EnvelopeRole::Type]
            .map(|role| self.paths()[role as usize].as_ref());
        if needed.iter().any(Option::is_some) {
            needed.into_iter().flatten().all(has)
        } else if self.paths().iter().any(Option::is_some) {
            0 < self.fields_in(object)
        } else {
            has_type(object)
        }
    }

    /// Returns true if an object has the mapped time, or the first field from which that is joined.
    fn has_time(&self, object: Json<'_>) -> bool {
        let Some(path) = &self.paths()[EnvelopeRole::Time as usize] else { return false };
        object.at(path).or_else(|| object.get(path[0].split_once('+')?.0)).is_some()
    }
}

/// Returns the list to propose as the records, in the only object of an input.
pub(super) fn rows_in(object: Json<'_>) -> Option<Json<'_>> {
    let is_timed = looks_timed(object);
    let own_fields = object.members().filter(|(_, value)| is_scalar(*value)).count();
    let is_rows = |found: &FoundList<'_>| {
        // An export may say when it was made, but unlike an order it is little more than its list.
        let is_bulk = found.list.elements().nth(own_fields).is_some();
        if looks_timed(found.first) {
            is_bulk || !is_timed
        } else {
            is_bulk && !is_timed && has_type(found.first)
        }
    };
    let rows = lists(object).into_iter().filter(is_rows).filter(|_| !has_type(object));
    Some(rows.max_by_key(|found| found.list.text().len())?.list)
}

/// Returns true for an object with nothing but an empty list. Beside other members, that may be a value of a record.
fn is_empty_page(object: Json<'_>) -> bool {
    let mut values = object.members().map(|(_, value)| value);
    let is_empty = |it: Json<'_>| it.text().starts_with('[') && it.elements().next().is_none();
    values.next().is_some_and(is_empty) && values.next().is_none()
}

fn looks_timed(object: Json<'_>) -> bool {
    // Its own fields count, and not those within an object, such as the paging of a response.
    let time = Mapping::guess(object.text()).and_then(|mapping| mapping.time);
    time.is_some_and(|time| time.starts_with('"') || !time.contains('.'))
}

fn written(path: &[String]) -> String {
    path.iter().map(|name| quote_field(name)).collect::<Vec<_>>().join(".")
}

/// Returns the lists of objects within an object, except those within lists.
fn lists(object: Json<'_>) -> Vec<FoundList<'_>> {
    fn add<'a>(object: Json<'a>, parent: &[String], found: &mut Vec<FoundList<'a>>) {
        for (name, value) in object.members().filter(|(_, value)| !is_scalar(*value)) {
            let path = [parent, &[name.into()]].concat();
            if let Some(first) = value.elements().next().filter(|it| it.text().starts_with('{')) {
                found.push(FoundList { path, list: value, first });
            } else if path.len() < MAX_LIST_DEPTH {
                add(value, &path, found);
            }
        }
    }
    let mut found = Vec::new();
    add(object, &[], &mut found);
    found
}
