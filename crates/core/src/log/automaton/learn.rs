//! Adds edges to the automaton, and keeps their number bounded.
//!
//! Each object has a budget for the fields and edges that its members cost. Data as keys, as in
//! `{"user-17":1}`, soon uses it up. The object then becomes opaque, and its records need no further edges. An
//! object that contains a part of the envelope cannot become opaque: its new records stay whole instead.

use alloc::vec;
use alloc::vec::Vec;

use super::{
    AutomatonEdge, AutomatonField, EdgeId, EdgeMatcher, FieldAutomaton, FieldId, FormatId,
    HEAD_BYTES, INDEXED_EDGE, MAX_EDGE_BYTES, MAX_FIELD_DEPTH, NO_EDGE, OpenedInData, RecordFormat,
    StateId, ValueHole, bit, hash_in, is_after_string,
};
use crate::TimeFormat;
use crate::collections::paged::narrow;
use crate::encoding::json::{MAX_DEPTH, string_len, value_len};
use crate::encoding::simd::LANES;
use crate::log::block::{json, read_time, text};
use crate::log::{EnvelopePaths, EnvelopeRole};

/// The limits for edges, fields, and the bytes of their texts. From three quarters on, every object
/// that needs more becomes opaque.
const MAX_EDGES: usize = 1 << 15;
const MAX_FIELDS: usize = 1 << 16;
const MAX_TEXT_BYTES: usize = 1 << 22;

const MAX_FORMATS: usize = 1 << 12;
const MAX_OPAQUE_OBJECTS: usize = 64;

/// The budget of an object. The record and its data get more, since events of all types share them.
const OBJECT_BUDGET: usize = if cfg!(test) { 1 << 6 } else { 1 << 11 };
const TOP_BUDGET: usize = 6 * OBJECT_BUDGET;

/// The maximum number of edges of a state that are tried one after the other. Only the index finds
/// the others. It cannot find the edges that end a record, so a chain has room for some more of
/// those.
const MAX_CHAIN: usize = if cfg!(test) { 4 } else { 32 };
const MAX_CHAINED_ENDS: usize = 16;

/// Reads the text of one edge.
struct EdgeScanner<'a> {
    bytes: &'a [u8],
    at: usize,
    /// True if the bytes are exactly one edge, which may enter opaque objects.
    is_exact: bool,
    members: Vec<FieldId>,
    data_start: Option<usize>,
    data_end: Option<usize>,
    opened: OpenedInData,
}

impl EdgeScanner<'_> {
    /// Skips space, and returns the next byte.
    fn peek(&mut self) -> Option<u8> {
        while matches!(self.bytes.get(self.at)?, b' ' | b'\t' | b'\n' | b'\r') {
            self.at += 1;
        }
        self.bytes.get(self.at).copied()
    }

    fn take(&mut self, byte: u8) -> Option<()> {
        (self.bytes.get(self.at) == Some(&byte)).then(|| self.at += 1)
    }

    fn begin_value(&mut self, field: &AutomatonField) {
        if field.depth_in_data == Some(0) {
            self.data_start = Some(self.at);
        }
    }

    fn open_object(&mut self, field: &AutomatonField) -> Option<()> {
        self.opened = self.opened.max(match field.depth_in_data {
            None => OpenedInData::Nothing,
            Some(0) => OpenedInData::TheData,
            Some(_) => OpenedInData::NestedObject,
        });
        self.take(b'{')
    }

    fn end_value(&mut self, field: &AutomatonField) {
        if field.depth_in_data == Some(0) {
            self.data_end = Some(self.at);
        }
    }
}

impl FieldAutomaton {
    pub(in crate::log) fn find_format(
        &self,
        paths: &EnvelopePaths,
        times: TimeFormat,
    ) -> Option<FormatId> {
        let found =
            self.formats.iter().position(|format| format.times == times && format.paths == *paths);
        FormatId::try_from(found?).ok()
    }

    /// Returns the number of an input's format, which is added if it is new. Returns none if there are too many.
    pub(in crate::log) fn add_format(
        &mut self,
        paths: &EnvelopePaths,
        times: TimeFormat,
    ) -> Option<FormatId> {
        self.time_reader = Some(read_time);
        self.add_plain_format(paths, times)
    }

    /// Does the same for records whose times are all written as [`Timestamp`](crate::Timestamp) prints them.
    pub(in crate::log) fn add_plain_format(
        &mut self,
        paths: &EnvelopePaths,
        times: TimeFormat,
    ) -> Option<FormatId> {
        if let Some(known) = self.find_format(paths, times) {
            return Some(known);
        }
        let format = FormatId::try_from(self.formats.len())
            .ok()
            .filter(|_| self.formats.len() < MAX_FORMATS)?;
        let root = self.push_field(AutomatonField {
            parent: narrow(self.fields.len()),
            name: "".into(),
            format,
            depth: 0,
            depth_in_data: paths[EnvelopeRole::Data as usize].is_none().then_some(0),
            roles: 0,
            leads_to_role: true,
            learned: 0,
            is_opaque: false,
        })?;
        let has_implicit_names = paths[..=EnvelopeRole::Type as usize].iter().any(Option::is_none);
        self.formats.push(RecordFormat {
            paths: paths.clone(),
            times,
            start: root * 2,
            has_implicit_names,
        });
        Some(format)
    }

    /// Learns the edges of a record, which must be valid JSON. Returns none if a limit is reached.
    #[cold]
    pub(in crate::log) fn learn(&mut self, format: FormatId, record: &[u8]) -> Option<()> {
        let mut state = self.format(format)?.start;
        let mut rest = record;
        loop {
            let edge = self.scan_edge(state, rest, false)?;
            let EdgeMatcher { len, hole, to, .. } = self.matchers[usize::from(edge)];
            if hole == ValueHole::End {
                return Some(());
            }
            // The opening quote of a string is the end of this edge, and the closing one begins the next.
            let quotes = usize::from(is_after_string(to));
            let value = &rest[usize::from(len) - quotes..];
            rest = &value[value_len(value, MAX_DEPTH)? - quotes..];
            state = to;
        }
    }

    /// Returns the edge with a text, which is added if it is new. Returns none if the text is no edge from that
    /// state, or if a limit is reached.
    pub(in crate::log) fn add_edge(&mut self, from: StateId, text: &str) -> Option<EdgeId> {
        self.scan_edge(from, text.as_bytes(), true)
    }

    /// Adds the formats and edges of another automaton. Returns the numbers that they have here.
    pub(in crate::log) fn import(&mut self, other: &Self) -> Option<(Vec<EdgeId>, Vec<FormatId>)> {
        let mut states = vec![None; other.first_edges.len()];
        let mut formats = Vec::new();
        self.time_reader = self.time_reader.or(other.time_reader);
        for format in &other.formats {
            let own = self.add_plain_format(&format.paths, format.times)?;
            states[format.start as usize] = Some(self.format(own)?.start);
            formats.push(own);
        }
        let mut edges = Vec::new();
        for (edge, matcher) in other.edges.iter().zip(&other.matchers) {
            let own = self.add_edge(states[edge.from as usize]?, &edge.text)?;
            if let Some(state) = self.state_after(own) {
                states[matcher.to as usize] = Some(state);
            }
            edges.push(own);
        }
        Some((edges, formats))
    }

    /// Parses JSON from a state up to the next value or the end of the record, and returns that edge.
    fn scan_edge(&mut self, from: StateId, bytes: &[u8], is_exact: bool) -> Option<EdgeId> {
        let mut scanner = EdgeScanner {
            bytes: &bytes[..bytes.len().min(MAX_EDGE_BYTES + 1)],
            at: 0,
            is_exact,
            members: Vec::new(),
            data_start: None,
            data_end: None,
            opened: OpenedInData::Nothing,
        };
        let last = self.field(from / 2);
        let mut object = last.parent;
        let mut is_first_member = last.depth == 0;
        if is_first_member {
            scanner.begin_value(last);
            scanner.open_object(last)?;
        } else {
            if is_after_string(from) {
                scanner.take(b'"')?;
            }
            scanner.end_value(last);
        }
        let value = loop {
            if scanner.peek()? == b'}' {
                scanner.at += 1;
                let closed = self.field(object);
                scanner.end_value(closed);
                if closed.depth == 0 {
                    break None;
                }
                object = closed.parent;
                is_first_member = false;
                continue;
            }
            if !is_first_member {
                scanner.take(b',')?;
            }
            let member = self.scan_member(&mut scanner, object)?;
            let field = self.field(member);
            let first = scanner.peek();
            scanner.begin_value(field);
            let may_open = field.depth < MAX_FIELD_DEPTH && (is_exact || !field.is_opaque);
            is_first_member = first == Some(b'{') && may_open;
            if is_first_member {
                // No part of the envelope but the data may be an object.
                scanner
                    .open_object(field)
                    .filter(|()| field.roles & !bit(EnvelopeRole::Data) == 0)?;
                object = member;
            } else if first.is_some() && field.is_constant() {
                scanner.at += value_len(&scanner.bytes[scanner.at..], 0)?;
            } else {
                break Some(member * 2 + u32::from(scanner.take(b'"').is_some()));
            }
        };
        if MAX_EDGE_BYTES < scanner.at || is_exact && scanner.at != bytes.len() {
            return None;
        }
        self.edge_with(from, &bytes[..scanner.at]).or_else(|| self.push_edge(from, value, scanner))
    }

    /// Reads a name and its colon, and returns that field of an object.
    fn scan_member(&mut self, scanner: &mut EdgeScanner<'_>, object: FieldId) -> Option<FieldId> {
        scanner.peek()?;
        let quoted = &scanner.bytes[scanner.at..];
        let quoted = &quoted[..string_len(quoted)?.0];
        scanner.at += quoted.len();
        scanner.peek()?;
        scanner.take(b':')?;
        let name = json(quoted).as_str()?;
        let is_it = |field: u32| {
            let field = self.field(field);
            field.parent == object && 0 < field.depth && *field.name == *name
        };
        let known = self.field_index.find(hash_in(object, name.as_bytes()), is_it);
        let member = known.or_else(|| self.add_field(object, &name, scanner.is_exact))?;
        scanner.members.push(member);
        Some(member)
    }

    fn add_field(&mut self, object: FieldId, name: &str, is_exact: bool) -> Option<FieldId> {
        self.charge(object, is_exact)?;
        let parent = self.field(object);
        let mut field = AutomatonField {
            parent: object,
            name: name.into(),
            depth: parent.depth + 1,
            depth_in_data: parent.depth_in_data.map(|depth| depth + 1),
            roles: 0,
            leads_to_role: false,
            learned: 0,
            is_opaque: MAX_FIELD_DEPTH <= parent.depth + 1,
            ..*parent
        };
        for (role, path) in self.format(field.format)?.paths.iter().enumerate() {
            let Some(start) = path.as_ref().and_then(|path| path.get(..field.depth)) else {
                continue;
            };
            let upwards =
                core::iter::successors(Some(&field), |field| Some(self.field(field.parent)));
            if start.iter().rev().zip(upwards).all(|(name, field)| **name == *field.name) {
                let is_end = path.as_ref().is_some_and(|path| path.len() == field.depth);
                field.roles |= u8::from(is_end) << role;
                field.leads_to_role |= !is_end;
            }
        }
        if field.roles & bit(EnvelopeRole::Data) != 0 {
            field.depth_in_data = Some(0);
        }
        if field.is_opaque && field.leads_to_role {
            return None;
        }
        self.push_field(field)
    }

    fn push_field(&mut self, field: AutomatonField) -> Option<FieldId> {
        if MAX_FIELDS <= self.fields.len() || MAX_TEXT_BYTES <= self.text_bytes {
            return None;
        }
        let Self { fields, field_index, .. } = self;
        let hash_of = |field: &AutomatonField| hash_in(field.parent, field.name.as_bytes());
        let number = narrow(fields.len());
        field_index.insert(hash_of(&field), number, &|known| hash_of(&fields[known as usize]));
        self.text_bytes += field.name.len();
        self.fields.push(field);
        self.first_edges.extend([NO_EDGE; 2]);
        self.waiting.resize(self.first_edges.len(), Vec::new());
        Some(number)
    }

    /// Counts a field or an edge against the budget of an object. Returns none if the record cannot be learned.
    fn charge(&mut self, object: FieldId, is_exact: bool) -> Option<()> {
        let is_nearly_full = MAX_EDGES / 4 * 3 < self.edges.len()
            || MAX_FIELDS / 4 * 3 < self.fields.len()
            || MAX_TEXT_BYTES / 4 * 3 < self.text_bytes;
        let field = &mut self.fields[object as usize];
        let is_top = field.depth == 0 || field.depth_in_data == Some(0);
        let is_spent = field.learned >= if is_top { TOP_BUDGET } else { OBJECT_BUDGET };
        // Stored events were within the budgets of the log that wrote them.
        if !is_exact && !field.leads_to_role && (is_spent || is_nearly_full) {
            self.make_opaque(object);
            return None;
        }
        field.learned += 1;
        (is_exact || !is_spent).then_some(())
    }

    /// Lets an object be one value from now on. That relinks all edges, so it is done only so often. Before that
    /// limit is reached, it takes the outermost object that it can.
    fn make_opaque(&mut self, mut object: FieldId) {
        self.opaque_objects += 1;
        if MAX_OPAQUE_OBJECTS < self.opaque_objects {
            return;
        }
        while MAX_OPAQUE_OBJECTS / 2 < self.opaque_objects
            && let parent = self.field(object).parent
            && !self.field(parent).leads_to_role
        {
            object = parent;
        }
        self.fields[object as usize].is_opaque = true;
        self.first_edges.fill(NO_EDGE);
        self.waiting.iter_mut().for_each(Vec::clear);
        for edge in (0..).take(self.edges.len()) {
            let matcher = &mut self.matchers[usize::from(edge)];
            if matcher.hole == ValueHole::Other && matcher.to == object * 2 {
                matcher.hole = ValueHole::Opaque;
            }
            matcher.other = NO_EDGE;
            self.link(edge);
        }
    }

    /// Adds the edge that a scanner has read. `to` is none if the edge ends the record.
    fn push_edge(
        &mut self,
        from: StateId,
        to: Option<StateId>,
        scanner: EdgeScanner<'_>,
    ) -> Option<EdgeId> {
        if MAX_EDGES <= self.edges.len() || MAX_TEXT_BYTES <= self.text_bytes {
            return None;
        }
        self.charge(self.field(from / 2).parent, scanner.is_exact)?;
        for member in &scanner.members {
            self.charge(self.field(*member).parent, scanner.is_exact)?;
        }
        let bytes = &scanner.bytes[..scanner.at];
        let value = to.map(|state| self.field(state / 2));
        let is_string = to.is_some_and(is_after_string);
        let value_roles = value.map_or(0, |field| field.roles);
        let hole = match value {
            None => ValueHole::End,
            Some(field) if !is_string && field.is_opaque => ValueHole::Opaque,
            Some(_) if !is_string => ValueHole::Other,
            Some(_) if value_roles == bit(EnvelopeRole::Id) => ValueHole::IdText,
            Some(_) if value_roles == bit(EnvelopeRole::Time) => ValueHole::TimeText,
            Some(_) => ValueHole::Text,
        };
        let is_wrapper = |field: &AutomatonField| {
            field.depth_in_data == Some(0)
                || field.leads_to_role
                || field.depth == 1 && &*field.name == "data_base64"
        };
        let mut edge = AutomatonEdge {
            from,
            text: text(bytes).into(),
            data_start: scanner.data_start,
            data_end: scanner.data_end,
            data_member: value
                .filter(|field| field.depth_in_data == Some(1))
                .map(|field| field.name.clone()),
            opened: scanner.opened,
            is_wrapper: is_string && value.is_some_and(is_wrapper),
            is_line: !bytes.contains(&b'\n'),
            roles: scanner
                .members
                .iter()
                .fold(0, |roles, member| roles | self.field(*member).roles),
            is_plain: false,
            value_roles,
            members: scanner.members.into(),
        };
        edge.is_plain = edge.roles == 0
            && edge.is_line
            && !edge.is_wrapper
            && edge.opened == OpenedInData::Nothing;
        let number = EdgeId::try_from(self.edges.len()).ok()?;
        self.matchers.push(EdgeMatcher::new(bytes, hole, to.unwrap_or(0))?);
        let Self { edges, edge_index, .. } = self;
        let hash_of = |edge: &AutomatonEdge| hash_in(edge.from, edge.text.as_bytes());
        edge_index.insert(hash_of(&edge), number.into(), &|known| hash_of(&edges[known as usize]));
        self.text_bytes += bytes.len();
        self.edges.push(edge);
        self.link(number);
        Some(number)
    }

    /// Appends an edge to the chain of its state, or marks the state as having edges outside of its chain.
    fn link(&mut self, edge: EdgeId) {
        if self.enters_opaque(edge) {
            return;
        }
        let matcher = &mut self.matchers[usize::from(edge)];
        let is_end = matcher.hole == ValueHole::End;
        matcher.next = self.first_edges[matcher.to as usize];
        if !is_end && matcher.next == NO_EDGE {
            self.waiting[matcher.to as usize].push(edge);
        }
        let state = self.edge(edge).from as usize;
        for before in core::mem::take(&mut self.waiting[state]) {
            self.matchers[usize::from(before)].next = edge;
        }
        let mut room = MAX_CHAIN + if is_end { MAX_CHAINED_ENDS } else { 0 };
        let mut last = None;
        let mut next = self.first_edges[state];
        while let Some(chained) = self.matchers.get(usize::from(next)) {
            last = Some(usize::from(next));
            next = chained.other;
            room = room.saturating_sub(1);
        }
        if 0 < room {
            self.matchers[usize::from(edge)].other = next;
        }
        let link = last.map_or(&mut self.first_edges[state], |last| &mut self.matchers[last].other);
        *link = if 0 < room { edge } else { INDEXED_EDGE };
    }
}

impl AutomatonField {
    /// Returns true for the version of CloudEvents. The parser has to check it, so its value is part of the edge.
    fn is_constant(&self) -> bool {
        let is_unused = self.depth_in_data.is_none() && self.roles == 0 && !self.leads_to_role;
        self.depth == 1 && is_unused && &*self.name == "specversion"
    }
}

impl EdgeMatcher {
    fn new(text: &[u8], hole: ValueHole, to: StateId) -> Option<Self> {
        let len = u16::try_from(text.len()).ok()?;
        let mut matcher = Self {
            head: [[0; LANES]; 3],
            mask: [0; 3],
            len,
            hole,
            other: NO_EDGE,
            next: NO_EDGE,
            to,
        };
        for (at, byte) in text.iter().take(HEAD_BYTES).enumerate() {
            matcher.head[at / LANES][at % LANES] = *byte;
            matcher.mask[at / LANES] |= 1 << (at % LANES);
        }
        Some(matcher)
    }
}
