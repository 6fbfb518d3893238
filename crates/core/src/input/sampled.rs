//! Returns the first records of an input, before the input is read.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::shape::{InputShape, rows_in};
use super::{Format, InputPlace, InputSink, Mapping, NoticeKind, Reader, RefuseReason};
use crate::Limits;
use crate::encoding::json::Json;
use crate::log::{ParsedRecord, RecordEnd};

/// Returns the first records of an input as JSON texts, to guess a mapping from and to show.
///
/// ```
/// use everview_core::{Format, Mapping, sample};
///
/// let bytes = b"case,activity,at\n1,Placed,2026-01-01T10:00:00Z\n";
/// let records = sample(Format::detect(bytes), bytes, 3);
/// let mapping = Mapping::guess(&records[0]).unwrap();
/// assert_eq!(mapping.event_type.as_deref(), Some("activity"));
/// assert_eq!(mapping.subject.as_deref(), Some("case"));
/// assert_eq!(mapping.time.as_deref(), Some("at"));
/// ```
pub fn sample(format: Format, bytes: &[u8], count: usize) -> Vec<String> {
    let Ok(mut reader) = Reader::new(format, &Mapping::default(), "", Limits::default()) else {
        return Vec::new();
    };
    let mut sink = SampleSink::new(count);
    reader.look_ahead(bytes, true);
    reader.feed(bytes, &mut sink);
    // The last record may end without a line feed. If it is cut in two, it is refused.
    reader.finish(&mut sink);
    if let [only] = &sink.records[..]
        && reader.records == 1
        && reader.shape == InputShape::Records
        && format == Format::Ndjson
        && let Some(rows) = rows_in(Json::from_checked(only))
    {
        return rows.elements().take(count).map(|row| row.text().into()).collect();
    }
    sink.records
}

/// Collects the texts of the first records.
pub(super) struct SampleSink {
    pub(super) records: Vec<String>,
    count: usize,
    pub(super) has_refusals: bool,
}

impl SampleSink {
    pub(super) const fn new(count: usize) -> Self {
        Self { records: Vec::new(), count, has_refusals: false }
    }
}

impl InputSink for SampleSink {
    /// After the last record that is needed, whole lines are skipped.
    fn known_records(&mut self, bytes: &[u8], _: u64, end: RecordEnd) -> (u64, usize) {
        let skips = matches!(end, RecordEnd::Line(_)) && self.records.len() == self.count;
        let end = skips.then(|| memchr::memchr(b'\n', bytes)).flatten();
        end.map_or((0, 0), |end| (1, end + 1))
    }

    fn known_record(&mut self, _: InputPlace, _: &[u8], _: u64) -> bool {
        self.records.len() == self.count
    }

    fn record(&mut self, _: InputPlace, record: &ParsedRecord<'_>) {
        if self.records.len() < self.count {
            self.records.push(record.raw.to_string());
        }
    }

    fn refuse(&mut self, _: InputPlace, _: RefuseReason, _: &[u8]) {
        self.has_refusals = true;
    }

    fn remark(&mut self, _: InputPlace, _: NoticeKind) {}
}
