//! The field automaton: reads a record by comparing the text between its values.
//!
//! An *edge* is such a text, for example `","data":{"cents":`. A *state* is the field whose value came last.
//! Since a state does not remember the whole way there, an optional field or another order of keys adds a few
//! edges, where a trie of whole records would multiply its paths. A record that walks from the start to an end
//! is valid JSON, because a field determines the objects that are open, and each edge was parsed when it was
//! [learned](learn).
//!
//! A walk may combine edges that no record has had together. So [`FieldAutomaton::analyse`] checks each new
//! combination once for a block: no key may occur twice, and the envelope must be complete.
//!
//! Edges are never removed or renumbered, so the blocks of a log and of its copies stay readable. Their number
//! is bounded: an object with ever new keys becomes *opaque*, which makes it one value, like an array.

mod learn;
#[cfg(test)]
mod tests;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use super::block::{EnvelopeOffsets, FieldValue, NO_OFFSET};
use super::{EnvelopePaths, EnvelopeRole};
use crate::collections::hash_index::HashIndex;
use crate::encoding::json::{MAX_DEPTH, starts_with};
use crate::encoding::simd::{self, LANES, SimdLanes};
use crate::value::interner::hash;
use crate::{TimeFormat, Timestamp};

pub(crate) type EdgeId = u16;
pub(super) type FormatId = u16;
type FieldId = u32;

/// Twice the number of a field, plus 1 if its value was a string. Records start at the root field.
pub(super) type StateId = u32;

/// Ends a chain of edges.
const NO_EDGE: EdgeId = EdgeId::MAX;
/// Ends the chain of a state that has further edges, which only the index finds.
const INDEXED_EDGE: EdgeId = EdgeId::MAX - 1;

/// Most edges are not longer, and are compared without a loop.
pub(super) const HEAD_BYTES: usize = 3 * LANES;

/// Deeper objects are opaque.
const MAX_FIELD_DEPTH: usize = 32;
/// The depth that is left for a value.
pub(super) const MAX_VALUE_DEPTH: usize = MAX_DEPTH - MAX_FIELD_DEPTH - 1;

/// A longer edge, as with a key of that length, is not learned.
const MAX_EDGE_BYTES: usize = 1 << 10;

/// The edges of all records that a log has read.
#[derive(Debug, Clone, Default)]
pub(crate) struct FieldAutomaton {
    formats: Vec<RecordFormat>,
    fields: Vec<AutomatonField>,
    /// The edges twice: the parts for matching, which stay close together in memory, and the rest.
    matchers: Vec<EdgeMatcher>,
    edges: Vec<AutomatonEdge>,
    /// For each state, the first edge of its chain.
    first_edges: Vec<EdgeId>,
    /// For each state without edges, the edges that lead there. Each gets its `next` when the state gets an edge.
    waiting: Vec<Vec<EdgeId>>,
    /// Finds a field by its object and its name, and an edge by its state and its text.
    field_index: HashIndex,
    edge_index: HashIndex,
    /// The bytes of the texts of all edges and fields.
    text_bytes: usize,
    opaque_objects: usize,
    /// Reads a time in any form. It is set by the first format of an input, so that a program which only appends
    /// its own events does not link it.
    pub(super) time_reader: Option<TimeReader>,
}

type TimeReader = fn(FieldValue<'_>, TimeFormat) -> Option<Timestamp>;

/// A way to find the envelope in records. Each has its own fields and edges.
#[derive(Debug, Clone)]
pub(super) struct RecordFormat {
    pub(super) paths: EnvelopePaths,
    pub(super) times: TimeFormat,
    pub(super) start: StateId,
    /// True if there is no path to the id, the source or the type. An event has those after its other values.
    pub(super) has_implicit_names: bool,
}

/// A member of an object at some path, or the root object of a format.
#[derive(Debug, Clone)]
struct AutomatonField {
    /// The object that has it. A root is its own parent.
    parent: FieldId,
    name: Box<str>,
    format: FormatId,
    depth: usize,
    /// The depth below the data, which is 0 for the data itself. None outside of the data.
    depth_in_data: Option<usize>,
    /// A bit for each [`EnvelopeRole`] whose path ends here.
    roles: u8,
    /// True if the path of a role leads through it.
    leads_to_role: bool,
    /// The number of edges and fields that its members have cost.
    learned: usize,
    is_opaque: bool,
}

/// The kind of value behind an edge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueHole {
    /// A string. The next two kinds are strings for which the matcher has special ways.
    Text,
    IdText,
    TimeText,
    /// A number, a literal or an array.
    Other,
    /// The same, or an object.
    Opaque,
    /// None: the record ends.
    End,
}

/// The parts of an edge that the matcher needs.
#[derive(Debug, Clone)]
pub(super) struct EdgeMatcher {
    /// The first bytes of the text, and a bit for each byte that the text has.
    head: [SimdLanes; 3],
    mask: [u16; 3],
    pub(super) len: u16,
    pub(super) hole: ValueHole,
    /// The edge of the same state to try if this one does not fit.
    other: EdgeId,
    /// The first edge of the next state.
    pub(super) next: EdgeId,
    to: StateId,
}

/// The text between two values.
#[derive(Debug, Clone)]
pub(crate) struct AutomatonEdge {
    from: StateId,
    /// It includes the quotes of the strings on either side.
    text: Box<str>,
    /// The fields whose names it has, in order. Unless the record ends, the last one has the value.
    members: Box<[FieldId]>,
    /// The offsets in the text at which the data begins and ends, if that happens in this edge.
    data_start: Option<usize>,
    data_end: Option<usize>,
    /// The name of the value's field, if that is a member of the data itself.
    pub(super) data_member: Option<Box<str>>,
    opened: OpenedInData,
    /// True if the value is a string that may hold the data or a part of the envelope.
    is_wrapper: bool,
    is_line: bool,
    /// True if none of the other flags and roles matters for it, as for most edges within the data.
    is_plain: bool,
    /// The roles of all its members, and of the value alone.
    roles: u8,
    value_roles: u8,
}

/// The innermost object of the data that an edge or a walk opens.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum OpenedInData {
    Nothing,
    TheData,
    NestedObject,
}

/// The members that a walk has met. It is reused, so that a check takes time only for the walk's own members.
#[derive(Debug, Default)]
pub(super) struct MemberSet {
    /// For each field, the number of the last walk that had it.
    walks: Vec<u64>,
    walk: u64,
}

const fn bit(role: EnvelopeRole) -> u8 {
    1 << role as u8
}

const fn is_after_string(state: StateId) -> bool {
    state % 2 == 1
}

/// Returns the hash of a text that belongs to a state or an object.
fn hash_in(owner: u32, text: &[u8]) -> u32 {
    hash(text) ^ owner.wrapping_mul(0x9e37_79b1)
}

impl FieldAutomaton {
    #[inline]
    pub(super) fn format(&self, format: FormatId) -> Option<&RecordFormat> {
        self.formats.get(usize::from(format))
    }

    pub(super) fn formats(&self) -> &[RecordFormat] {
        &self.formats
    }

    #[inline]
    pub(super) fn edge(&self, edge: EdgeId) -> &AutomatonEdge {
        &self.edges[usize::from(edge)]
    }

    pub(super) const fn edge_count(&self) -> usize {
        self.edges.len()
    }

    fn field(&self, field: FieldId) -> &AutomatonField {
        &self.fields[field as usize]
    }

    #[inline]
    pub(super) fn first_edge(&self, state: StateId) -> EdgeId {
        self.first_edges.get(state as usize).copied().unwrap_or(NO_EDGE)
    }

    /// Moves `candidate` on to the first edge of its chain whose head begins these bytes, and returns that edge.
    #[inline]
    pub(super) fn find_short_edge<const N: usize>(
        &self,
        candidate: &mut EdgeId,
        bytes: &[u8; N],
    ) -> Option<&EdgeMatcher> {
        loop {
            let edge = self.matchers.get(usize::from(*candidate))?;
            let fits = |part: usize| {
                let mask = u32::from(edge.mask[part]);
                simd::equal(&bytes.as_chunks().0[part], &edge.head[part]) & mask == mask
            };
            let len = usize::from(edge.len);
            if fits(0) && (len <= LANES || fits(1) && (len <= 2 * LANES || fits(2))) {
                return Some(edge);
            }
            *candidate = edge.other;
        }
    }

    /// Returns the first edge from `candidate` on whose text begins `bytes`, and the candidate to go on with if the
    /// value does not fit that edge. `last` is the edge before, unless the record begins here.
    pub(super) fn find_edge(
        &self,
        format: FormatId,
        last: Option<EdgeId>,
        mut candidate: EdgeId,
        bytes: &[u8],
    ) -> Option<(EdgeId, &EdgeMatcher, EdgeId)> {
        while let Some(edge) =
            self.find_short_edge::<HEAD_BYTES>(&mut candidate, bytes.first_chunk()?)
        {
            if usize::from(edge.len) <= HEAD_BYTES
                || starts_with(bytes, self.edge(candidate).text.as_bytes())
            {
                return Some((candidate, edge, edge.other));
            }
            candidate = edge.other;
        }
        let state =
            last.map_or(self.format(format)?.start, |last| self.matchers[usize::from(last)].to);
        let indexed = (candidate == INDEXED_EDGE).then(|| self.find_indexed(state, bytes))??;
        Some((indexed, &self.matchers[usize::from(indexed)], NO_EDGE))
    }

    /// Finds an edge by its text, which ends before a value. It tries the place after each colon.
    #[inline(never)]
    fn find_indexed(&self, state: StateId, bytes: &[u8]) -> Option<EdgeId> {
        let bytes = &bytes[..bytes.len().min(MAX_EDGE_BYTES + 1)];
        let colons = (1..).zip(bytes).filter(|(_, byte)| **byte == b':');
        colons.take(8).find_map(|(after, _)| {
            let start = bytes.len() - bytes[after..].trim_ascii_start().len();
            let first = *bytes.get(start)?;
            let edge = self.edge_with(state, &bytes[..start + usize::from(first == b'"')])?;
            let takes_value =
                first != b'{' || self.matchers[usize::from(edge)].hole == ValueHole::Opaque;
            (takes_value && !self.enters_opaque(edge)).then_some(edge)
        })
    }

    fn edge_with(&self, from: StateId, text: &[u8]) -> Option<EdgeId> {
        let is_it = |edge: u32| {
            let edge = &self.edges[edge as usize];
            edge.from == from && edge.text.as_bytes() == text
        };
        EdgeId::try_from(self.edge_index.find(hash_in(from, text), is_it)?).ok()
    }

    /// Returns true if an edge has a member of an opaque object. No new record takes such an edge.
    fn enters_opaque(&self, edge: EdgeId) -> bool {
        self.edge(edge)
            .members
            .iter()
            .any(|member| self.field(self.field(*member).parent).is_opaque)
    }

    /// Returns true if these are edges that lead from the start of a record to its end.
    pub(super) fn is_walk(&self, edges: &[EdgeId]) -> bool {
        let matcher = |edge: EdgeId| &self.matchers[usize::from(edge)];
        let follows = |pair: &[EdgeId]| {
            matcher(pair[0]).hole != ValueHole::End
                && matcher(pair[0]).to == self.edge(pair[1]).from
        };
        edges.iter().all(|edge| usize::from(*edge) < self.edges.len())
            && edges.first().is_some_and(|first| self.field(self.edge(*first).from / 2).depth == 0)
            && edges.windows(2).all(follows)
            && edges.last().is_some_and(|last| matcher(*last).hole == ValueHole::End)
    }

    /// Returns the offsets of the envelope for a walk. Returns none if the walk has a key twice, or lacks the id, the
    /// source or the type. The parser has to decide about such a record.
    #[inline(never)]
    pub(super) fn analyse(
        &self,
        edges: &[EdgeId],
        members: &mut MemberSet,
    ) -> Option<EnvelopeOffsets> {
        let format = self.field(self.edge(*edges.first()?).from / 2).format;
        let mut envelope = EnvelopeOffsets {
            of_roles: [NO_OFFSET; 6],
            wrapped: NO_OFFSET,
            width: u16::try_from(edges.len() - 1).ok()?,
            format,
            is_line: true,
            ..EnvelopeOffsets::default()
        };
        let mut opened = OpenedInData::Nothing;
        members.walk += 1;
        members.walks.resize(self.fields.len(), 0);
        for (offset, edge) in (0..).zip(edges) {
            let edge = self.edge(*edge);
            for member in &edge.members {
                if core::mem::replace(&mut members.walks[*member as usize], members.walk)
                    == members.walk
                {
                    return None;
                }
            }
            if edge.is_plain {
                envelope.flat_members += u16::from(edge.data_member.is_some());
                continue;
            }
            let mut roles = edge.value_roles & !bit(EnvelopeRole::Data);
            while roles != 0 {
                envelope.of_roles[roles.trailing_zeros() as usize] = offset;
                roles &= roles - 1;
            }
            if edge.is_wrapper {
                envelope.wrapped = offset;
            }
            envelope.roles |= edge.roles;
            envelope.is_line &= edge.is_line;
            envelope.flat_members += u16::from(edge.data_member.is_some());
            opened = opened.max(edge.opened);
        }
        if opened != OpenedInData::TheData {
            envelope.flat_members = NO_OFFSET;
        }
        for role in [EnvelopeRole::Id, EnvelopeRole::Source, EnvelopeRole::Type] {
            let offset = &mut envelope.of_roles[role as usize];
            if self.format(format)?.paths[role as usize].is_none() {
                *offset = envelope.width;
                envelope.width += 1;
            } else if *offset == NO_OFFSET {
                return None;
            }
        }
        Some(envelope)
    }

    /// Appends the record of a walk. `write_value` appends the value with an offset, including its quotes.
    /// Returns the range of the data, which is empty without data.
    pub(super) fn write_record(
        &self,
        edges: &[EdgeId],
        raw: &mut String,
        write_value: &mut dyn FnMut(usize, &mut String),
    ) -> Range<usize> {
        let mut data = 0..0;
        for (offset, number) in edges.iter().enumerate() {
            let edge = self.edge(*number);
            let matcher = &self.matchers[usize::from(*number)];
            let start = usize::from(is_after_string(edge.from));
            if let Some(at) = edge.data_start {
                data.start = raw.len() + at - start;
            }
            if let Some(at) = edge.data_end {
                data.end = raw.len() + at - start;
            }
            raw.push_str(
                &edge.text[start..edge.text.len() - usize::from(is_after_string(matcher.to))],
            );
            if matcher.hole != ValueHole::End {
                write_value(offset, raw);
            }
        }
        data
    }

    /// Returns the paths within the data that an edge names. Each comes with true if it has the edge's value, and
    /// with false if it is an object or a constant.
    pub(crate) fn data_paths(&self, edge: EdgeId) -> impl Iterator<Item = (Vec<&str>, bool)> {
        let members = &self.edge(edge).members;
        let has_value = self.matchers[usize::from(edge)].hole != ValueHole::End;
        (1..).zip(members).filter_map(move |(count, member)| {
            let field = self.field(*member);
            let upwards =
                core::iter::successors(Some(field), |field| Some(self.field(field.parent)));
            let mut path: Vec<_> =
                upwards.take(field.depth_in_data?).map(|field| &*field.name).collect();
            path.reverse();
            Some((path, has_value && count == members.len()))
        })
    }

    /// Returns the names of the top-level fields of all formats.
    pub(super) fn top_level_names(&self) -> impl Iterator<Item = &str> {
        self.fields.iter().filter(|field| field.depth == 1).map(|field| &*field.name)
    }

    /// Returns true if the text of an edge has a top-level field with this name.
    pub(super) fn names_attribute(&self, edge: EdgeId, name: &str) -> bool {
        self.edge(edge).members.iter().any(|member| self.is_attribute(*member, name))
    }

    /// Returns true if the value after an edge is that of the top-level field with this name.
    pub(super) fn leads_to_attribute(&self, edge: EdgeId, name: &str) -> bool {
        let last = self.edge(edge).members.last();
        self.state_after(edge).is_some() && last.is_some_and(|it| self.is_attribute(*it, name))
    }

    fn is_attribute(&self, field: FieldId, name: &str) -> bool {
        let field = self.field(field);
        field.depth == 1 && *field.name == *name
    }

    /// Returns the format of an edge that starts a record.
    pub(super) fn format_started_by(&self, edge: EdgeId) -> Option<&RecordFormat> {
        let field = self.field(self.edge(edge).from / 2);
        self.format(field.format).filter(|_| field.depth == 0)
    }

    pub(super) fn edge_text(&self, edge: EdgeId) -> &str {
        &self.edge(edge).text
    }

    /// Returns the state after an edge, unless the edge ends its record.
    pub(super) fn state_after(&self, edge: EdgeId) -> Option<StateId> {
        self.matchers
            .get(usize::from(edge))
            .filter(|edge| edge.hole != ValueHole::End)
            .map(|edge| edge.to)
    }

    /// Returns a number that grows whenever an object becomes opaque.
    pub(super) const fn opaque_objects(&self) -> usize {
        self.opaque_objects
    }

    pub(super) const fn text_bytes(&self) -> usize {
        self.text_bytes
    }
}
