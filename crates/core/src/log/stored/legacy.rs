//! Converts stored events of versions 1 and 2.
//!
//! These have *shapes*: example records with a hole for each value. An event is the number of its shape and the
//! packed values of its holes. Each record is put together again, checked as a whole, and appended like a parsed one.

use alloc::borrow::Cow;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::ops::Range;

use super::StoredError;
use super::blob::StoredReader;
use super::read::StoredCounters;
use crate::Timestamp;
use crate::encoding::json::{Json, is_value};
use crate::encoding::varint::unfold_sign;
use crate::log::block::{parse_integer, read_time};
use crate::log::deduplication::id_hash;
use crate::log::eviction::range_at;
use crate::log::kinds::split_input;
use crate::log::{EnvelopePaths, EnvelopeRole, FieldValue, KindCode, Log, ParsedRecord};

const BLOCK_EVENTS: usize = 1 << 12;
const MAX_EXAMPLE_BYTES: usize = 1 << 14;
const MAX_SHAPE_DEPTH: usize = 8;

/// The converted events may take this many times the bytes of the stored ones, beside a fixed amount. Without a limit,
/// a few bytes could stand for a large record again and again.
const MAX_GROWTH: usize = 64;
const FREE_BYTES: usize = 1 << 26;

struct LegacyShape<'a> {
    kind: KindCode,
    event_type: u32,
    source: u32,
    example: &'a str,
    /// The range of each hole in the example.
    holes: Vec<(Range<usize>, HoleKind)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum HoleKind {
    Text,
    Time,
    /// The name of the event's stream, for which nothing is stored.
    Stream,
    Scalar,
    Array,
}

impl Log {
    /// Reads everything after the kinds.
    pub(super) fn read_legacy(
        &mut self,
        blob: &mut StoredReader<'_>,
        kinds: &[KindCode],
    ) -> Result<StoredCounters, StoredError> {
        let max_memory = blob.left().saturating_mul(MAX_GROWTH).saturating_add(FREE_BYTES);
        let shapes: Vec<_> =
            (0..blob.count()?).map(|_| self.read_shape(blob, kinds)).collect::<Result<_, _>>()?;
        let streams: Vec<_> = (0..blob.count()?).map(|_| blob.text()).collect::<Result<_, _>>()?;
        let counters = StoredCounters::read(blob, self.sources.len())?;
        let mut left = blob.index()?;
        blob.require(self.check_room(left).is_ok(), "more events than a log may have")?;
        let mut next_stream = 0_usize;
        let mut raw = String::new();
        while 0 < left {
            let base = blob.signed()?;
            let mut subjects = Vec::new();
            for _ in 0..left.min(BLOCK_EVENTS) {
                let before = blob.index()?;
                let subject = next_stream.checked_sub(before).and_then(|code| streams.get(code));
                subjects.push(*subject.ok_or_else(|| blob.damaged("a stream without a name"))?);
                next_stream += usize::from(before == 0);
            }
            left -= subjects.len();
            let end = blob.count().map(|len| blob.left() - len)?;
            for subject in subjects {
                match blob.index()?.checked_sub(1) {
                    Some(number) => {
                        let shape = shapes
                            .get(number)
                            .ok_or_else(|| blob.damaged("a shape that is not there"))?;
                        shape.fill(blob, base, subject, &mut raw)?;
                        self.push_shaped(blob, shape, subject, &raw)?;
                    }
                    None => self.push_whole(blob, subject)?,
                }
            }
            blob.require(blob.left() == end, "bytes after the last event")?;
            blob.require(
                self.memory() <= max_memory,
                "events that are far larger than their file",
            )?;
        }
        Ok(counters)
    }

    fn read_shape<'a>(
        &self,
        blob: &mut StoredReader<'a>,
        kinds: &[KindCode],
    ) -> Result<LegacyShape<'a>, StoredError> {
        let mut shape = LegacyShape {
            kind: kinds[blob.code(kinds.len())? as usize],
            event_type: blob.code(self.types.len())?,
            source: blob.code(self.sources.len())?,
            example: blob.text()?,
            holes: Vec::new(),
        };
        let is_json =
            shape.example.len() <= MAX_EXAMPLE_BYTES && is_value(shape.example.as_bytes());
        blob.require(is_json, "an example that is not JSON")?;
        shape.find_holes(
            Json::from_checked(shape.example),
            &mut Vec::new(),
            &self.kinds.get(shape.kind).paths,
        );
        Ok(shape)
    }

    fn push_shaped(
        &mut self,
        blob: &mut StoredReader<'_>,
        shape: &LegacyShape<'_>,
        subject: &str,
        raw: &str,
    ) -> Result<(), StoredError> {
        blob.require(is_value(raw.as_bytes()), "what does not fit the shape")?;
        let kind = self.kinds.get(shape.kind);
        let value_of = |role: EnvelopeRole| {
            let range = range_at(raw, kind.paths[role as usize].as_ref()?);
            let json = Some(raw[range].as_bytes()).filter(|json| !json.is_empty())?;
            Some(parse_integer(json).map_or(FieldValue::Json(json), FieldValue::Integer))
        };
        let id = value_of(EnvelopeRole::Id)
            .map_or_else(|| blob.doubled_text().map(Cow::from), |id| Ok(id.name()))?;
        let record = ParsedRecord {
            id,
            source: self.sources.name(shape.source).to_string().into(),
            event_type: self.types.name(shape.event_type).to_string().into(),
            subject: subject.into(),
            time: value_of(EnvelopeRole::Time)
                .and_then(|time| read_time(time, split_input(&kind.input).1)),
            sequence: None,
            raw,
            data: range_at(
                raw,
                kind.paths[EnvelopeRole::Data as usize].as_deref().unwrap_or_default(),
            ),
        };
        self.dedup.push(id_hash(
            self.seeds[shape.source as usize],
            FieldValue::Text(record.id.as_bytes()),
        ));
        self.push_record(kind.format, &record);
        Ok(())
    }

    fn push_whole(
        &mut self,
        blob: &mut StoredReader<'_>,
        subject: &str,
    ) -> Result<(), StoredError> {
        let event_type = self.types.name(blob.code(self.types.len())?).to_string().into();
        let source = blob.code(self.sources.len())?;
        let has_time = blob.code(2)? == 1;
        let time = has_time.then_some(Timestamp::from_micros(blob.signed()?));
        let data = blob.index()?..blob.index()?;
        let id = blob.doubled_text()?;
        let raw = blob.doubled_text()?;
        let is_data =
            raw.get(data.clone()).is_some_and(|data| data.is_empty() || is_value(data.as_bytes()));
        blob.require(is_data && is_value(raw.as_bytes()), "a record that is not JSON")?;
        self.dedup.push(id_hash(self.seeds[source as usize], FieldValue::Text(id.as_bytes())));
        let source = self.sources.name(source).to_string().into();
        let record = ParsedRecord {
            id: id.into(),
            source,
            event_type,
            subject: subject.into(),
            time,
            sequence: None,
            raw,
            data,
        };
        self.push_record(None, &record);
        Ok(())
    }
}

impl LegacyShape<'_> {
    /// Adds the holes in an object of the example, which has this path.
    fn find_holes(&mut self, object: Json<'_>, path: &mut Vec<String>, paths: &EnvelopePaths) {
        for (name, value) in object.members() {
            path.push(name.into());
            let has = |role: EnvelopeRole| paths[role as usize].as_ref() == Some(&*path);
            let text = value.text();
            let start = text.as_ptr().addr() - self.example.as_ptr().addr();
            let inside = start + 1..start + text.len() - 1;
            let hole = match text.as_bytes()[0] {
                b'{' => None,
                _ if has(EnvelopeRole::Type)
                    || has(EnvelopeRole::Source)
                    || *path == ["specversion"] =>
                {
                    None
                }
                b'"' if has(EnvelopeRole::Time) => Some((inside, HoleKind::Time)),
                b'"' if has(EnvelopeRole::Subject)
                    && !has(EnvelopeRole::Id)
                    && !has(EnvelopeRole::Sequence) =>
                {
                    Some((inside, HoleKind::Stream))
                }
                b'"' => Some((inside, HoleKind::Text)),
                b'[' => Some((start..start + text.len(), HoleKind::Array)),
                _ => Some((start..start + text.len(), HoleKind::Scalar)),
            };
            self.holes.extend(hole);
            if path.len() < MAX_SHAPE_DEPTH {
                self.find_holes(value, path, paths);
            }
            path.pop();
        }
    }

    /// Reads the values of an event, and writes its record. Times are counted from `base`.
    fn fill(
        &self,
        blob: &mut StoredReader<'_>,
        base: i64,
        subject: &str,
        raw: &mut String,
    ) -> Result<(), StoredError> {
        raw.clear();
        let mut copied = 0;
        for (hole, kind) in &self.holes {
            raw.push_str(&self.example[copied..hole.start]);
            copied = hole.end;
            if *kind == HoleKind::Stream {
                raw.push_str(subject);
                continue;
            }
            let number = blob.number()?;
            let signed = unfold_sign(number >> 1);
            match (kind, number & 1) {
                (HoleKind::Time, 0) => {
                    FieldValue::Moment(Timestamp::from_millis(base.wrapping_add(signed)))
                        .write_name(raw);
                }
                (HoleKind::Scalar, 0) => FieldValue::Integer(signed).write_name(raw),
                _ => raw.push_str(blob.text_of(number >> 1)?),
            }
        }
        raw.push_str(&self.example[copied..]);
        Ok(())
    }
}
