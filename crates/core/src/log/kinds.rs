//! The kinds of records that a log has read: each mapping and input has its own.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::Log;
use super::automaton::FormatId;
use crate::{Event, TimeFormat, Timestamp};

/// The parts of an event for which a mapping names a field, in the order of [`EnvelopePaths`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EnvelopeRole {
    Id,
    Source,
    Type,
    Subject,
    Time,
    Sequence,
    Data,
}

/// The path to the field of each role, if the mapping has one.
pub(crate) type EnvelopePaths = [Option<Vec<String>>; 7];

/// The index of a [`RecordKind`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct KindCode(usize);

#[derive(Debug, Clone, Default)]
pub(super) struct RecordKinds {
    all: Vec<RecordKind>,
    /// The paths of the latest reader, and their kind. Live events come one to a chunk.
    reading: Option<(Arc<EnvelopePaths>, KindCode)>,
    /// The format of the records that the log itself writes.
    own_format: Option<FormatId>,
}

/// Records that are read from one input by the same paths.
#[derive(Debug, Clone)]
pub(super) struct RecordKind {
    pub(super) paths: EnvelopePaths,
    /// The name of the input and the format of its times, as [`input_with`] joins them.
    pub(super) input: String,
    pub(super) name: Arc<str>,
    /// The prefix for records whose ids are their numbers. It keeps apart the inputs that name the
    /// same source. The first such input has no prefix.
    prefix: Arc<str>,
    /// None if the automaton has no room for it.
    pub(super) format: Option<FormatId>,
    /// A bit for each set of roles that a parsed record has had. Only records with such a set skip the parser,
    /// which notes the fields of the mapping that it finds.
    pub(super) parsed_roles: u128,
    pub(super) has_events: bool,
}

/// The other inputs whose events a record with an id but no source may repeat. Each input is a source of
/// its own, so the index of duplicates alone would miss the overlap of two exports.
#[derive(Debug, Default)]
pub(crate) struct OtherInputs {
    pub(crate) names: Vec<Arc<str>>,
    latest: Option<Timestamp>,
}

impl OtherInputs {
    /// Returns false if they have no event with this time. That spares files in order of time all lookups.
    #[inline]
    pub(crate) fn may_have(&self, time: Option<Timestamp>) -> bool {
        !self.names.is_empty() && time <= self.latest
    }
}

/// Separates the name of an input from the format of its times.
const BEFORE_FORMAT: char = '\n';

/// Returns the name of an input together with the format of its times, unless that is the default.
/// Both are stored with the events, so that their times are always read in the same way.
pub(crate) fn input_with(name: &str, times: TimeFormat) -> Cow<'_, str> {
    if times == TimeFormat::default() {
        return Cow::Borrowed(name);
    }
    Cow::Owned(format!("{name}{BEFORE_FORMAT}{times}"))
}

/// Returns the parts that [`input_with`] has joined.
pub(super) fn split_input(input: &str) -> (&str, TimeFormat) {
    let known = input.rsplit_once(BEFORE_FORMAT).and_then(|(name, text)| {
        let format = text.parse::<TimeFormat>().ok().filter(|format| format.to_string() == text)?;
        Some((name, format))
    });
    known.unwrap_or((input, TimeFormat::default()))
}

impl RecordKinds {
    pub(super) fn get(&self, kind: KindCode) -> &RecordKind {
        &self.all[kind.0]
    }

    pub(super) fn get_mut(&mut self, kind: KindCode) -> &mut RecordKind {
        &mut self.all[kind.0]
    }

    pub(super) fn with_events(&self) -> impl Iterator<Item = &RecordKind> {
        self.all.iter().filter(|kind| kind.has_events)
    }
}

impl Log {
    /// Returns the paths within an event's data from which a mapping has read its type, stream and time.
    pub fn mapped_paths<'a>(&'a self, event: &'a Event<'_>) -> impl Iterator<Item = &'a [String]> {
        let is_its = |kind: &&RecordKind| {
            let [_, source, .., data] = &kind.paths;
            data.is_none() && (source.is_some() || *kind.name == *event.source)
        };
        self.kinds.with_events().filter(is_its).flat_map(|kind| {
            let [_, _, event_type, subject, time, ..] = &kind.paths;
            let time = time.as_deref().filter(|_| event.time.is_some());
            [event_type.as_deref(), subject.as_deref(), time].into_iter().flatten()
        })
    }

    /// Returns the number of a format in the automaton, unless there are too many.
    pub(super) fn format(&mut self, paths: &EnvelopePaths, times: TimeFormat) -> Option<FormatId> {
        let known = self.automaton.time_reader.and(self.automaton.find_format(paths, times));
        known.or_else(|| Arc::make_mut(&mut self.automaton).add_format(paths, times))
    }

    /// Returns the format of the records that the log itself writes.
    pub(super) fn own_format(&mut self) -> Option<FormatId> {
        if self.kinds.own_format.is_none() {
            let names = ["id", "source", "type", "subject", "time", "sequence", "data"];
            let paths = names.map(|name| Some([name.into()].into()));
            self.kinds.own_format =
                Arc::make_mut(&mut self.automaton).add_plain_format(&paths, TimeFormat::default());
        }
        self.kinds.own_format
    }

    /// Returns the kind of the records that are read by these paths from this input.
    pub(super) fn kind_with(&mut self, paths: &EnvelopePaths, input: &str) -> KindCode {
        let all = &self.kinds.all;
        if let Some(known) = all.iter().position(|kind| kind.input == input && kind.paths == *paths)
        {
            return KindCode(known);
        }
        let (name, times) = split_input(input);
        let [id, source, ..] = paths;
        let is_such = |other: &RecordKind| other.paths == *paths && *other.name != *name;
        let has_prefix = id.is_none() && source.is_some() && all.iter().any(is_such);
        let kind = RecordKind {
            paths: paths.clone(),
            input: input.into(),
            name: name.into(),
            prefix: if has_prefix { [name, "#"].concat().into() } else { Arc::default() },
            format: self.format(paths, times),
            parsed_roles: 0,
            has_events: false,
        };
        self.kinds.all.push(kind);
        KindCode(self.kinds.all.len() - 1)
    }

    /// Does the same, without comparing the paths if they are those of the last call.
    pub(crate) fn kind(&mut self, paths: &Arc<EnvelopePaths>, input: &str) -> KindCode {
        if let Some((known, kind)) = &self.kinds.reading
            && Arc::ptr_eq(known, paths)
            && self.kinds.get(*kind).input == input
        {
            return *kind;
        }
        let kind = self.kind_with(paths, input);
        self.kinds.reading.insert((Arc::clone(paths), kind)).1
    }

    /// Returns the inputs that share their ids with the records of a kind, the latest first.
    pub(crate) fn other_inputs(&self, kind: KindCode) -> OtherInputs {
        let shares_ids = |kind: &RecordKind| matches!(kind.paths, [Some(_), None, ..]);
        let own = self.kinds.get(kind);
        if !shares_ids(own) {
            return OtherInputs::default();
        }
        let others = self.kinds.all.iter().rev().filter(|it| shares_ids(it) && it.name != own.name);
        let names = others.map(|it| Arc::clone(&it.name)).collect();
        OtherInputs { names, latest: self.chronology.latest }
    }

    /// Returns the prefix of the ids that are numbers of records.
    pub(crate) fn prefix(&self, kind: KindCode) -> Arc<str> {
        Arc::clone(&self.kinds.get(kind).prefix)
    }

    /// Returns the paths by which the records of a kind are read, and the name of their input.
    pub(crate) fn read_by(&self, kind: KindCode) -> (&EnvelopePaths, &str) {
        let kind = self.kinds.get(kind);
        (&kind.paths, &kind.name)
    }

    /// Returns the kind for the same records if their id field is not used as the id.
    pub(crate) fn unnamed(&mut self, kind: KindCode) -> KindCode {
        let RecordKind { mut paths, input, .. } = self.kinds.get(kind).clone();
        paths[EnvelopeRole::Id as usize] = None;
        self.kind_with(&paths, &input)
    }
}
