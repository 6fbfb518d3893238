//! Shapes: the text that records of one kind share, with a hole for each value that varies.
//!
//! Nearly all records of a stream have one of a few shapes. A record with a known shape is read by
//! comparing the text between its values. Only the values are stored.

mod example;
mod learn;
mod trie;

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::Record;
use crate::TimeFormat;
use crate::sql::PathStep;
use trie::Trie;
pub(crate) use trie::{FoundShape, HoleSpan};

/// The parts of an event for which a mapping names a field, in the order of [`EnvelopePaths`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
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

/// A text with holes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Shape {
    /// The text between the holes, one piece after the other.
    text: String,
    /// True if its records contain no line break.
    pub(crate) is_line: bool,
    pub(super) holes: Vec<Hole>,
    pub(crate) event_type: u32,
    pub(crate) source: u32,
    /// The holes of the envelope's fields.
    pub(super) id: Option<usize>,
    pub(super) subject: Option<usize>,
    pub(crate) time: Option<usize>,
    /// The format of its times.
    pub(crate) times: TimeFormat,
    pub(super) sequence: Option<usize>,
    /// The hole with the data as a string, possibly in base64. The string may contain JSON.
    pub(super) closed: Option<usize>,
    /// The start and the end of the data.
    data: Option<(ShapeOffset, ShapeOffset)>,
    /// The values in the data, with their paths.
    fields: Vec<(Vec<String>, Field)>,
}

/// A place for a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Hole {
    /// The end of the piece of text before it.
    piece_end: usize,
    pub(super) kind: HoleKind,
}

/// The kind of value in a hole.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HoleKind {
    /// The content of a string.
    Text,
    /// A number, `true`, `false` or `null`.
    Scalar,
    /// An array. Some records may have another value there.
    Array,
    /// The content of a string that is the event's time.
    Time,
    /// The content of a string that is the name of the event's stream. The name is stored
    /// elsewhere.
    Subject,
}

/// A place in a shape: the number of holes before it, and the offset in the text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct ShapeOffset {
    holes: usize,
    text: usize,
}

/// The value at a path of the data.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Field {
    Hole(usize),
    /// A JSON value that all records of the shape share.
    Constant(String),
}

/// The result of looking up a path in a shape.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Finding<'a> {
    /// The records have no value there.
    Nothing,
    Hole(usize),
    /// All records have this JSON value there.
    Constant(&'a str),
    /// The path ends at an object or leads into a value, so the text must be searched.
    Inside,
    /// The path leads into an empty object, so there is no value.
    BehindEmpty,
}

impl Shape {
    /// Returns the kinds of its holes.
    pub(crate) fn hole_kinds(&self) -> impl Iterator<Item = HoleKind> {
        self.holes.iter().map(|hole| hole.kind)
    }

    /// Returns the length of a record without the values in its holes.
    pub(super) const fn shared_bytes(&self) -> usize {
        self.text.len()
    }

    /// Returns the piece of text before a hole, or the one after the last hole.
    fn piece(&self, hole: usize) -> &str {
        let start = hole.checked_sub(1).map_or(0, |before| self.holes[before].piece_end);
        let end = self.holes.get(hole).map_or(self.text.len(), |hole| hole.piece_end);
        &self.text[start..end]
    }

    /// Appends a record to `raw`. `value` writes the value of each hole. Returns the range of the
    /// data.
    pub(super) fn fill(
        &self,
        raw: &mut String,
        mut value: impl FnMut(usize, &mut String),
    ) -> (usize, usize) {
        let mut ends = [0, 0];
        let marks = self.data.map(|(start, end)| [start, end]);
        for hole in 0..=self.holes.len() {
            let piece_start = hole.checked_sub(1).map_or(0, |before| self.holes[before].piece_end);
            for (place, mark) in ends.iter_mut().zip(marks.iter().flatten()) {
                if mark.holes == hole {
                    *place = raw.len() + mark.text - piece_start;
                }
            }
            raw.push_str(self.piece(hole));
            if hole < self.holes.len() {
                value(hole, raw);
            }
        }
        (ends[0], ends[1])
    }

    /// Looks up a path into the data.
    pub(crate) fn find(&self, path: &[PathStep]) -> Finding<'_> {
        for (names, field) in &self.fields {
            let same = common_steps(names, path);
            match field {
                Field::Hole(hole) if same == names.len() && same == path.len() => {
                    return Finding::Hole(*hole);
                }
                Field::Constant(json) if same == names.len() && same == path.len() => {
                    return Finding::Constant(json);
                }
                Field::Constant(json) if same == names.len() && json == "{}" => {
                    return Finding::BehindEmpty;
                }
                // The path ends at an object or leads into a value.
                _ if same == path.len() || same == names.len() => return Finding::Inside,
                _ => {}
            }
        }
        if path.is_empty() { Finding::Inside } else { Finding::Nothing }
    }
}

impl Shape {
    /// Returns the number of steps of a path that the data has, and the names of the fields at the
    /// next step.
    pub(super) fn fields_beside(&self, path: &[PathStep]) -> (usize, Vec<&str>) {
        let depth = self.fields.iter().map(|(names, _)| common_steps(names, path)).max();
        let depth = depth.unwrap_or(0);
        let beside = self.fields.iter().filter(|(names, _)| common_steps(names, path) == depth);
        (depth, beside.filter_map(|(names, _)| names.get(depth)).map(String::as_str).collect())
    }
}

#[cfg(feature = "serde")]
impl Shape {
    pub(crate) const fn field_count(&self) -> usize {
        self.fields.len()
    }

    /// Calls `read` with each field in the data of an event. Returns none if `read` does, or unless the data
    /// is an object that has no other objects as its fields.
    #[inline]
    pub(crate) fn read_flat_data<'a>(
        &'a self,
        mut holes: super::Holes<'a>,
        mut read: impl FnMut(&'a str, super::HoleValue<'a>) -> Option<()>,
    ) -> Option<()> {
        let mut next = 0;
        for (path, field) in &self.fields {
            match (&path[..], field) {
                ([], Field::Constant(json)) if json.starts_with('{') => {}
                ([name], Field::Hole(hole)) => {
                    for passed in &self.holes[next..*hole] {
                        holes.next_usual(passed.kind);
                    }
                    next = hole + 1;
                    read(name, holes.next_usual(self.holes[*hole].kind))?;
                }
                _ => return None,
            }
        }
        (!self.fields.is_empty()).then_some(())
    }
}

/// Returns the number of steps that a path has in common with these names, from the first on.
#[inline]
fn common_steps(names: &[String], path: &[PathStep]) -> usize {
    names.iter().zip(path).take_while(|(name, step)| step.is_field(name)).count()
}

/// The shapes of a log's records.
#[derive(Debug, Clone, Default)]
pub(crate) struct Shapes {
    all: Vec<Shape>,
    /// The kind of the records from which each shape was learned.
    homes: Vec<KindCode>,
    /// The kinds of records. Each mapping and input has its own.
    kinds: Vec<RecordKind>,
    own: Option<KindCode>,
    /// The paths of the latest reader, and their kind. Live events come one to a chunk.
    reading: Option<(Arc<EnvelopePaths>, KindCode)>,
}

/// Records that are read from one input by the same paths.
#[derive(Debug, Clone)]
struct RecordKind {
    paths: EnvelopePaths,
    /// The name of the input and the format of its times, as [`input_with`] joins them.
    input: String,
    /// The prefix for records whose ids are their numbers. It keeps apart the inputs that name the
    /// same source. The first such input has no prefix.
    prefix: Arc<str>,
    trie: Trie,
}

impl RecordKind {
    fn new(paths: &EnvelopePaths, input: &str) -> Self {
        let (prefix, trie) = (Arc::default(), Trie::default());
        Self { paths: paths.clone(), input: input.into(), prefix, trie }
    }

    /// Returns the name of the input and the format of its times.
    fn input(&self) -> (&str, TimeFormat) {
        let parts = self.input.rsplit_once(BEFORE_FORMAT);
        let is_written = |format: &TimeFormat, text: &str| format.to_string() == text;
        let known = parts.and_then(|(name, text)| {
            let format =
                text.parse::<TimeFormat>().ok().filter(|format| is_written(format, text))?;
            Some((name, format))
        });
        known.unwrap_or((&*self.input, TimeFormat::default()))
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

/// The index of a [`RecordKind`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct KindCode(usize);

/// The most shapes that a log learns.
pub(super) const MOST_SHAPES: usize = 1 << 14;

impl Shapes {
    /// Returns the number of shapes.
    pub(super) const fn count(&self) -> usize {
        self.all.len()
    }

    /// Returns the shapes from a number on.
    pub(super) fn since(&self, first: usize) -> Vec<Shape> {
        self.all[first..].to_vec()
    }

    /// Adds shapes by which stored events can be read. No record is recognised by them.
    pub(super) fn extend(&mut self, shapes: Vec<Shape>) {
        self.all.extend(shapes);
    }

    /// Returns the kind of the records that the log itself writes.
    pub(crate) fn own_kind(&mut self) -> KindCode {
        if let Some(kind) = self.own {
            return kind;
        }
        let names = ["id", "source", "type", "subject", "time", "sequence", "data"];
        let kind = self.kind(&names.map(|name| Some([name.into()].into())), "");
        self.own = Some(kind);
        kind
    }

    /// Returns the kind of the records that are read by these paths from this input.
    pub(crate) fn kind(&mut self, paths: &EnvelopePaths, input: &str) -> KindCode {
        let known = |kind: &RecordKind| kind.input == input && kind.paths == *paths;
        let code = self.kinds.iter().position(known).unwrap_or_else(|| {
            let mut kind = RecordKind::new(paths, input);
            let [id, source, ..] = paths;
            let is_such =
                |other: &RecordKind| other.paths == *paths && other.input().0 != kind.input().0;
            if id.is_none() && source.is_some() && self.kinds.iter().any(is_such) {
                kind.prefix = [kind.input().0, "#"].concat().into();
            }
            self.kinds.push(kind);
            self.kinds.len() - 1
        });
        KindCode(code)
    }

    /// Does the same, without comparing the paths if they are those of the last call.
    pub(super) fn kind_of_reader(&mut self, paths: &Arc<EnvelopePaths>, input: &str) -> KindCode {
        if let Some((known, kind)) = &self.reading
            && Arc::ptr_eq(known, paths)
            && self.kinds[kind.0].input == input
        {
            return *kind;
        }
        let kind = self.kind(paths, input);
        self.reading.insert((Arc::clone(paths), kind)).1
    }

    /// Returns the paths by which the records of a kind are read, and the name of their input.
    pub(crate) fn read_by(&self, kind: KindCode) -> (&EnvelopePaths, &str) {
        let kind = &self.kinds[kind.0];
        (&kind.paths, kind.input().0)
    }

    /// Returns true if the times of some records are read by a format of their own.
    pub(super) fn have_time_formats(&self) -> bool {
        self.all.iter().any(|shape| shape.times != TimeFormat::default())
    }

    /// Returns the kind for the same records if their id field is not used as the id.
    pub(super) fn unnamed(&mut self, kind: KindCode) -> KindCode {
        let RecordKind { paths, input, .. } = &self.kinds[kind.0];
        let (mut paths, input) = (paths.clone(), input.clone());
        paths[Role::Id as usize] = None;
        self.kind(&paths, &input)
    }

    /// Returns the prefix of the ids that are numbers of records.
    pub(super) fn prefix(&self, kind: KindCode) -> Arc<str> {
        Arc::clone(&self.kinds[kind.0].prefix)
    }

    /// Returns the shape with this number.
    #[inline]
    pub(crate) fn get(&self, number: usize) -> Option<&Shape> {
        self.all.get(number)
    }

    /// Returns the shape of the record at the start of `bytes`, if it is known. Adds the values in
    /// the holes to `spans`.
    #[inline]
    pub(crate) fn find(
        &self,
        kind: KindCode,
        bytes: &[u8],
        spans: &mut Vec<HoleSpan>,
    ) -> Option<FoundShape> {
        self.kinds[kind.0].trie.find(bytes, spans)
    }

    /// Returns true if a record has a known shape, of any kind.
    pub(super) fn has_shape_of(&self, record: &[u8]) -> bool {
        self.kinds.iter().any(|kind| kind.trie.find(record, &mut Vec::new()).is_some())
    }

    /// Learns the shape of a record. Returns `None` if the record has no shape, if the shape is
    /// known, or if there are too many.
    pub(super) fn learn(
        &mut self,
        kind: KindCode,
        record: &Record<'_>,
        names: (u32, u32),
    ) -> Option<()> {
        let RecordKind { paths, trie, .. } = &self.kinds[kind.0];
        if trie.is_full() {
            return None;
        }
        let (_, times) = self.kinds[kind.0].input();
        let shape = learn::shape(record, (paths, times), names)?;
        let known = self.all.iter().position(|known| *known == shape);
        self.add(kind, shape, known.unwrap_or(self.all.len())).map(drop)
    }

    /// Adds a shape to a kind. The number is that of an equal shape or the next free one. Returns
    /// the number if the shape is new to the kind.
    fn add(&mut self, kind: KindCode, shape: Shape, number: usize) -> Option<usize> {
        let pieces = (0..=shape.holes.len()).map(|hole| {
            let kind = shape.holes.get(hole).map(|hole| hole.kind);
            (shape.piece(hole).as_bytes(), kind)
        });
        let is_full = number == MOST_SHAPES || self.kinds[kind.0].trie.is_full();
        if is_full || !self.kinds[kind.0].trie.add(pieces, number) {
            return None;
        }
        if number == self.all.len() {
            self.all.push(shape);
            self.homes.push(kind);
        }
        Some(number)
    }
}
