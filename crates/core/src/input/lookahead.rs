//! Looks at the first records of an input before they are read, to detect what a single record does
//! not show: how times are written, and what the columns of a table hold.
//!
//! In JSON, a first time that shows its format decides alone, so a feed is not held back. Anything
//! else is decided from windows of a fixed size, so that the sizes of chunks change nothing for a host
//! that waits for [`Reader::settle`].

use alloc::string::String;

use super::times::{SeenTimes, is_evident, is_none};
use super::{DetectionStage, Format, InputForm, Reader, SampleSink};
use crate::TimeFormat;
use crate::encoding::json::Json;
use crate::log::EnvelopeRole;

/// The bytes that are looked at in one step.
const WINDOW_BYTES: usize = 1 << 16;

/// The bytes after which nothing is detected any more.
const MAX_BYTES: usize = 64 << 20;

/// A part of an input that is looked at in one step.
#[derive(Clone, Copy)]
struct Window<'a> {
    bytes: &'a [u8],
    is_last: bool,
}

/// Cuts bytes into windows. The last one is shorter than the others, and may be empty.
fn windows(bytes: &[u8], is_end: bool) -> impl Iterator<Item = Window<'_>> {
    (0..=bytes.len()).step_by(WINDOW_BYTES).take(MAX_BYTES / WINDOW_BYTES).map(move |from| {
        let bytes = &bytes[from..bytes.len().min(from + WINDOW_BYTES)];
        Window { bytes, is_last: is_end && bytes.len() < WINDOW_BYTES }
    })
}

impl Reader {
    /// Sets how the times of the input are written. Otherwise this is detected from the first
    /// times.
    ///
    /// ```
    /// use everview_core::{Engine, Format, Mapping, Position, Reader};
    ///
    /// let mapping = Mapping { time: Some("day".into()), ..Mapping::default() };
    /// let mut engine = Engine::default();
    /// let reader = Reader::new(Format::Csv, &mapping, "/in", engine.limits())?;
    /// let mut reader = reader.with_time_format("day-first".parse()?);
    /// engine.read(&mut reader, b"day,n\n01/02/2026,1\n");
    /// let time = engine.log().time(Position::new(1)).unwrap();
    /// assert_eq!(time.to_string(), "2026-02-01T00:00:00.000Z");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn with_time_format(mut self, format: TimeFormat) -> Self {
        self.mapping.times.set_format(format);
        self
    }

    /// Reads the numbers of a CSV file that leave their decimal mark open, such as `1.500`, with this one.
    #[must_use]
    pub const fn with_decimal_mark(mut self, mark: super::DecimalMark) -> Self {
        self.table.columns.given = Some(mark);
        self
    }

    /// Reads dates in the order of an earlier file of the same log, if the first chunk leaves theirs open.
    /// Amounts in another currency than there stay text.
    #[doc(hidden)]
    #[must_use]
    pub fn after_file(mut self, earlier: Option<&Self>) -> Self {
        let order = |it: &Self| it.mapping.times.format.order.or(it.mapping.times.earlier_order);
        self.mapping.times.earlier_order = earlier.and_then(order);
        if let Some(earlier) = earlier {
            self.table.follow(&earlier.table);
        }
        self
    }

    /// Skips all detection, for lines of UTF-8 whose times are RFC 3339, as a program writes them itself.
    #[doc(hidden)]
    #[must_use]
    pub fn for_plain_lines(mut self) -> Self {
        self.stage = DetectionStage::Reading(InputForm::default());
        self.mapping.times.decide(&SeenTimes::default(), false);
        self
    }

    /// Decides how an input is read from its `start`, before that is read. Returns false, and decides
    /// nothing, if a longer start could lead to another result. `is_whole` says that no more follows.
    ///
    /// One record is enough for most JSON. CSV needs 64 KiB, and dates that may begin with the day or
    /// the month up to 64 MiB. Without this call, the first chunk that has a record decides.
    ///
    /// ```
    /// use everview_core::{Format, Limits, Mapping, Reader};
    ///
    /// let mapping = Mapping { time: Some("day".into()), ..Mapping::default() };
    /// let mut reader = Reader::new(Format::Ndjson, &mapping, "/in", Limits::default())?;
    /// assert!(!reader.settle(b"{\"day\":\"01/02/2026\"}\n", false));
    /// assert!(reader.settle(b"{\"day\":\"2026-02-01\"}\n", false));
    /// # Ok::<(), everview_core::MappingError>(())
    /// ```
    pub fn settle(&mut self, start: &[u8], is_whole: bool) -> bool {
        let is_final = is_whole || MAX_BYTES <= start.len();
        if !is_final && !self.is_shown_by_first_record(start) && !self.is_shown_by_windows(start) {
            return false;
        }
        self.prepare(start, is_whole);
        if is_final {
            self.mapping.times.close();
        }
        true
    }

    fn is_shown_by_first_record(&self, start: &[u8]) -> bool {
        if self.format == Format::Csv {
            return false;
        }
        let mut ahead = self.clone();
        if ahead.mapping.is_open() {
            ahead.complete(start, false);
        }
        ahead.mapping.forget_time();
        let first = ahead.read_first(start, false);
        match first.records.first() {
            Some(record) => ahead.decides_alone(record),
            // A stream may never end, so its refusals must not wait.
            None if ahead.mapping.expects_times() => ahead.is_skipping(),
            None => WINDOW_BYTES <= start.len() || first.has_refusals && start.contains(&b'\n'),
        }
    }

    fn is_shown_by_windows(&self, start: &[u8]) -> bool {
        let whole_windows = &start[..start.len() - start.len() % WINDOW_BYTES];
        !whole_windows.is_empty() && {
            let mut ahead = self.clone();
            ahead.mapping.times.earlier_order = None;
            ahead.prepare(whole_windows, false);
            !ahead.needs_look_ahead()
        }
    }

    /// Returns true if later records of JSON tell no more about the times than this first one.
    fn decides_alone(&self, record: &str) -> bool {
        let time = self.time_of(record).filter(|time| !is_none(*time));
        let is_clear = |time| self.mapping.times.is_given() || is_evident(time);
        self.format != Format::Csv && time.map_or(!self.mapping.expects_times(), is_clear)
    }

    fn time_of<'a>(&self, record: &'a str) -> Option<Json<'a>> {
        Json::from_checked(record).at(self.mapping.paths()[EnvelopeRole::Time as usize].as_ref()?)
    }

    /// Reads up to the window with the first record.
    pub(super) fn read_first(&mut self, next: &[u8], is_end: bool) -> SampleSink {
        let mut first = SampleSink::new(1);
        for window in windows(next, is_end) {
            self.read_window(window, &mut first);
            if !first.records.is_empty() {
                break;
            }
        }
        first
    }

    fn read_window(&mut self, window: Window<'_>, sink: &mut SampleSink) {
        self.feed(window.bytes, sink);
        if window.is_last { self.finish(sink) } else { self.release_rows(false, sink) }
    }

    pub(super) fn needs_look_ahead(&self) -> bool {
        !self.mapping.times.is_decided()
            && (self.format == Format::Csv
                || self.mapping.paths()[EnvelopeRole::Time as usize].is_some())
            && self.bytes() < MAX_BYTES as u64
    }

    /// Detects the formats from the first records in `next`. `is_end` says that the input ends
    /// after these bytes.
    #[inline(never)]
    pub(crate) fn look_ahead(&mut self, next: &[u8], is_end: bool) {
        if !self.needs_look_ahead() {
            return;
        }
        let is_table = self.format == Format::Csv;
        let expects_times = self.mapping.expects_times();
        self.mapping.times.doubts_future = expects_times;
        let mut ahead = self.clone();
        ahead.mapping.forget_time();
        let path = self.mapping.paths()[EnvelopeRole::Time as usize].iter().flatten();
        let mut seen = SeenTimes::of_field(path.last().map_or("", String::as_str));
        let mut is_first = true;
        for window in windows(next, is_end) {
            let mut sampled = SampleSink::new(usize::MAX);
            ahead.read_window(window, &mut sampled);
            self.table.take_header_of(&ahead.table);
            if matches!(ahead.stage, DetectionStage::NoEvents) {
                return self.mapping.times.close();
            }
            let Some(first) = sampled.records.first() else { continue };
            if is_table {
                self.table.columns.decide(&sampled.records, ahead.table.has_semicolons());
            }
            let is_alone = core::mem::take(&mut is_first) && self.decides_alone(first);
            let records = sampled.records.iter().take(if is_alone { 1 } else { usize::MAX });
            records.filter_map(|record| self.time_of(record)).for_each(|time| seen.add(time));
            if is_alone || !(expects_times && seen.is_empty()) {
                self.mapping.times.decide(&seen, is_table);
            }
            if self.mapping.times.is_decided() {
                return;
            }
        }
        self.mapping.times.fall_back(&seen);
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::string::{String, ToString};
    use alloc::vec::Vec;

    use crate::{Engine, Format, Limits, Mapping, NoticeKind, Position, Reader};

    fn reader(format: Format) -> Reader {
        let mapping = Mapping {
            event_type: Some("type".into()),
            time: Some("at".into()),
            ..Mapping::default()
        };
        Reader::new(format, &mapping, "/in", Limits::default()).unwrap()
    }

    fn read(format: Format, input: &str) -> Engine {
        let mut engine = Engine::default();
        let mut reader = reader(format);
        engine.read(&mut reader, input.as_bytes());
        engine.finish(&mut reader);
        engine
    }

    /// Returns the times of all events, to the minute, and then the reasons of all refusals.
    fn times(engine: &Engine) -> Vec<String> {
        let events = engine.log().after(Position::START);
        let time = |time: crate::Timestamp| time.to_string()[..16].to_string();
        let refused = engine.intake().refusals.iter().map(|refused| refused.reason.to_string());
        events.map(|event| event.time.map_or("-".into(), time)).chain(refused).collect()
    }

    #[test]
    fn a_guess_at_the_place_of_the_year_is_told() {
        for (one, other, guess) in [
            ("31/12/23", "31/12/24", Some(true)),
            ("01.01.24", "01.01.25", Some(true)),
            ("23/12/31", "24/12/31", Some(false)),
            ("05.02.26", "06.02.26", Some(false)),
            ("99/12/23", "99/12/24", None),
            ("2/13/26", "2/14/26", None),
            ("13/02/2026", "14/02/2026", None),
        ] {
            let engine = read(Format::Csv, &format!("type,at\nA,{one}\nA,{other}\n"));
            let reported = engine.notices().iter().find_map(|notice| match notice.remark {
                NoticeKind::UnclearYear { is_first } => Some(is_first),
                _ => None,
            });
            assert_eq!(reported, guess, "{one}");
        }
    }

    #[test]
    fn the_format_of_times_is_detected_from_the_first_ones() {
        let lines = |times: &[&str]| -> String {
            let line = |time: &&str| format!("{{\"type\":\"A\",\"at\":{time}}}\n");
            times.iter().map(line).collect::<Vec<_>>().concat()
        };
        let json = |times: &[&str]| self::times(&read(Format::Ndjson, &lines(times)));
        for (written, moment) in [
            ("1767225600", "2026-01-01T00:00"),
            ("1767225600.25", "2026-01-01T00:00"),
            ("\"1767225600\"", "2026-01-01T00:00"),
            ("1767225600000", "2026-01-01T00:00"),
            ("1767225600000000", "2026-01-01T00:00"),
            ("\"1767225600000000000\"", "2026-01-01T00:00"),
            ("20260101", "2026-01-01T00:00"),
            ("\"Thu, 01 Jan 2026 00:00:00 GMT\"", "2026-01-01T00:00"),
            ("null", "-"),
            ("5000", "1970-01-01T00:00"),
        ] {
            assert_eq!(json(&[written, written, written]), [moment; 3], "{written}");
        }
        assert_eq!(
            json(&["\"05\\/01\\/2026\"", "\"13/01/2026\"", "\"01/02/2026\""]),
            ["2026-01-05T00:00", "2026-01-13T00:00", "2026-02-01T00:00"]
        );
        assert_eq!(json(&["\"05/01/2026\"", "\"01/13/2026\""])[0], "2026-05-01T00:00");
        assert_eq!(json(&["\"17/06/09 20:10\"", "\"17/06/10 08:00\""])[0], "2017-06-09T20:10");
        assert_eq!(json(&["\"13/02/26\"", "\"14/02/26\""])[0], "2026-02-13T00:00");
        assert!(json(&["\"17/06/09 20:10\""])[0].contains("the month or the year"));
        assert_eq!(json(&["46024", "46025"])[0], "1970-01-01T00:00");
        let table = read(Format::Csv, "type,at\nA,46024.3854166667\nA,NULL\nA,46025\n");
        assert_eq!(times(&table), ["2026-01-02T09:15", "-", "2026-01-03T00:00"]);
        let open = json(&["\"05/01/2026\"", "\"05/05/2026\""]);
        assert_eq!(open[0], "2026-05-05T00:00");
        assert!(
            open[1].contains("`05/01/2026` may have the day first")
                && open[1].contains("--time-format")
        );
        let other = json(&["1767225600", "1767225600000", "1767225660"]);
        assert_eq!(other[..2], ["2026-01-01T00:00", "2026-01-01T00:01"]);
        assert!(other[2].contains("`1767225600000` counts something else"), "{}", other[2]);
    }

    #[test]
    fn a_file_with_unclear_dates_takes_the_order_of_the_one_before() {
        let mut engine = Engine::default();
        let mut earlier = None;
        for date in ["01/13/2026", "02/01/2026", "13/03/2026", "01/04/2026"] {
            let mut reader = reader(Format::Csv).after_file(earlier.as_ref());
            engine.read(&mut reader, format!("type,at\nA,{date}\n").as_bytes());
            engine.finish(&mut reader);
            earlier = Some(reader);
        }
        assert_eq!(
            times(&engine),
            ["01-13", "02-01", "03-13", "04-01"].map(|day| format!("2026-{day}T00:00"))
        );
    }

    #[test]
    fn the_detected_format_is_stored_with_the_events() {
        let row = |day| format!("A,{:02}/01/2026,{day}\n", day % 28 + 1);
        let rows = (1..=40).map(row).collect::<Vec<_>>().concat();
        let engine = read(Format::Csv, &format!("type,at,n\n{rows}"));
        assert_eq!(times(&engine)[..2], ["2026-01-02T00:00", "2026-01-03T00:00"]);
        let stored = engine.log().store(Position::START);
        let mut again = Engine::default();
        again.read_stored(&stored).unwrap();
        assert_eq!(times(&again), times(&engine));
        assert_eq!(again.log().store(Position::START), stored);
        let mut merged = Engine::default();
        let mapping = Mapping { time: Some("at".into()), ..Mapping::default() };
        let mut other = Reader::new(Format::Ndjson, &mapping, "/other", Limits::default()).unwrap();
        merged.read(&mut other, b"{\"at\":1767225600}\n");
        merged.read_stored(&stored).unwrap();
        assert_eq!(times(&merged)[1..], times(&engine));
    }

    #[test]
    fn events_are_read_as_soon_as_their_lines_are_complete() {
        let mut engine = Engine::default();
        let mut reader = reader(Format::Csv);
        for (chunk, events) in [
            ("type,at,n\n", 0),
            ("A,13/01/2026,01\n", 1),
            ("A,01/02/2026,5\n", 2),
            ("A,02/02/20", 2),
        ] {
            engine.read(&mut reader, chunk.as_bytes());
            assert_eq!(engine.head().get(), events, "{chunk}");
        }
        engine.read(&mut reader, b"26,x");
        engine.finish(&mut reader);
        assert_eq!(times(&engine), ["2026-01-13T00:00", "2026-02-01T00:00", "2026-02-02T00:00"]);
        let data = engine.log().get(Position::new(2)).unwrap().data.into_owned();
        assert_eq!(data, r#"{"type":"A","at":"01/02/2026","n":"5"}"#);
    }

    #[test]
    fn a_column_has_one_type_and_values_that_do_not_fit_are_noted() {
        let mut engine = read(Format::Csv, "type,at,n,zip\nA,2026-01-02,5,75001\nA,,7,01000\n");
        let mapping = Mapping { event_type: Some("type".into()), ..Mapping::default() };
        let mut reader = Reader::new(Format::Csv, &mapping, "/out", Limits::default()).unwrap();
        engine.read(&mut reader, b"type,at,n,zip\nB,2026-01-02,5,75001\n");
        engine.read(&mut reader, b"B,2026-01-02,five,01000\n");
        engine.finish(&mut reader);
        let data: Vec<String> =
            engine.log().after(Position::START).map(|event| event.data.into_owned()).collect();
        assert_eq!(data[0], r#"{"type":"A","at":"2026-01-02","n":5,"zip":"75001"}"#);
        assert_eq!(data[1], r#"{"type":"A","at":null,"n":7,"zip":"01000"}"#);
        assert_eq!(data[3], r#"{"type":"B","at":"2026-01-02","n":"five","zip":"01000"}"#);
        let notices: Vec<String> = engine.notices().iter().map(ToString::to_string).collect();
        assert_eq!(
            notices,
            ["/out, line 3: 2 values read as text in a column of numbers, such as `five` in `n`"]
        );
    }
}
