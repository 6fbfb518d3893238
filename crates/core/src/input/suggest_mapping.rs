//! Suggests a mapping for an input from the names of its fields and from their values.

mod type_values;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use super::Mapping;
use super::mapping::{is_scalar, quote_field};
use super::time_columns::joined;
use super::times::{is_loose, is_none, is_time, is_time_sized, is_year, is_year_field};
use crate::encoding::json::{Json, quote};
use crate::suggest::is_alike;
use crate::value::time::number_in;

/// The maximum number of fields that are judged.
const MAX_FIELDS: usize = 500;

/// The maximum number of values of a field that are tried as times.
const MAX_TRIED: usize = 200;

impl Mapping {
    /// Suggests a mapping for a record, or none if no field looks like the event's type or time.
    /// Show it to the user before it is used.
    pub fn guess(record: &str) -> Option<Self> {
        Self::suggest(&[record])
    }

    /// Suggests a mapping for the first records of an input, or none if no field looks like the
    /// event's type or time. Show it to the user before it is used. An id field whose values repeat
    /// becomes the stream instead. The data is the whole record, unless the mapping names all
    /// other fields.
    ///
    /// ```
    /// use everview_core::Mapping;
    ///
    /// let records = [r#"{"id":7,"event":"opened"}"#, r#"{"id":7,"event":"closed"}"#];
    /// let mapping = Mapping::suggest(&records).unwrap();
    /// assert_eq!((mapping.id, mapping.subject.as_deref()), (None, Some("id")));
    /// ```
    pub fn suggest(records: &[impl AsRef<str>]) -> Option<Self> {
        let records: Vec<Json<'_>> =
            records.iter().filter_map(|record| Json::parse(record.as_ref()).ok()).collect();
        if records.iter().any(|record| is_cloud_events(*record)) {
            return Some(Self::cloud_events());
        }
        let mut sample = FieldSample { records: records.len(), ..FieldSample::default() };
        for record in &records {
            sample.add(*record, None);
        }
        let mut mapping = sample.mapping(&records)?;
        mapping.data = sample.data.filter(|data| {
            let Self { id, source, event_type, subject, time, sequence, .. } = &mapping;
            let named = [id, source, event_type, subject, time, sequence];
            let is_kept = |path: String| {
                path == *data || named.iter().any(|field| field.as_ref() == Some(&path))
            };
            let mut members = records.iter().flat_map(|record| record.members());
            members.all(|(name, value)| value.is_null() || is_kept(quote_field(&name)))
        });
        Some(mapping)
    }
}

/// Returns true if a field of an object is named like the type of an event.
pub(super) fn has_type(object: Json<'_>) -> bool {
    let is_type = |name: &str| TYPES.iter().any(|known| is_alike(name, known));
    object.members().any(|(name, value)| is_scalar(value) && is_type(&name))
}

/// Returns the words of a name in lower case: `invoice` and `date` for `InvoiceDate`.
pub(super) fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut is_after_lower = false;
    for letter in name.chars() {
        spaced.extend((is_after_lower && letter.is_ascii_uppercase()).then_some(' '));
        spaced.push(if letter.is_ascii_punctuation() { ' ' } else { letter.to_ascii_lowercase() });
        is_after_lower = letter.is_ascii_lowercase();
    }
    spaced.split_ascii_whitespace().map(Into::into).collect()
}

/// The fields of some records down to the second level, in their order.
#[derive(Default)]
struct FieldSample<'a> {
    records: usize,
    fields: Vec<SampledField<'a>>,
    /// The index of each field by its path.
    indices: BTreeMap<String, usize>,
    /// The first object that is named like the data of an event.
    data: Option<String>,
}

#[derive(Default)]
struct SampledField<'a> {
    path: String,
    name: String,
    is_nested: bool,
    has_nulls: bool,
    values: Vec<Json<'a>>,
}

impl<'a> FieldSample<'a> {
    fn add(&mut self, object: Json<'a>, parent: Option<&str>) {
        // No mapping can name a field without a name.
        for (name, value) in object.members().filter(|(name, _)| !name.is_empty()) {
            let mut path = quote_field(&name);
            if let Some(parent) = parent {
                path = [parent, ".", &path].concat();
            } else if value.text().starts_with('{') {
                self.add(value, Some(&path));
                self.data = self.data.take().or(DATA.contains(&&*name).then_some(path));
                continue;
            }
            let index = self.indices.get(&path).copied().unwrap_or(self.fields.len());
            if index == self.fields.len() && index < MAX_FIELDS {
                self.indices.insert(path.clone(), index);
                let is_nested = parent.is_some();
                self.fields.push(SampledField {
                    path,
                    name: name.into(),
                    is_nested,
                    ..SampledField::default()
                });
            }
            if let Some(field) = self.fields.get_mut(index) {
                field.has_nulls |= value.is_null();
                field.values.extend(is_scalar(value).then_some(value));
            }
        }
    }

    /// Returns the outermost fields with one of these names, in the order of the names.
    fn named(&self, names: &[&str]) -> Vec<&SampledField<'a>> {
        let outer = || self.fields.iter().filter(|it| !it.is_nested && !it.values.is_empty());
        names.iter().filter_map(|name| outer().find(|it| is_alike(&it.name, name))).collect()
    }

    /// Returns a field with dates and one with their times of day, such as `Date` and `Time`.
    /// `time` is the field that is the likeliest time by itself.
    fn time_columns(
        &self,
        time: Option<&SampledField<'a>>,
        records: &[Json<'a>],
    ) -> Option<(&SampledField<'a>, &SampledField<'a>)> {
        let outer = || self.fields.iter().filter(|it| !it.is_nested && !it.name.contains('+'));
        let is_date = |field: &&SampledField<'_>| match time {
            Some(time) => time.path == field.path,
            None => is_alike(&field.name, "date"),
        };
        let date = outer().find(is_date)?;
        // `StartTime` belongs to `StartDate`, and `ResponseTime` to no date.
        let topic = |name: &str, known: &[&str]| {
            let mut words = words(name);
            let count = words.len();
            words.retain(|word| !known.contains(&word.as_str()));
            (words.len() < count, words)
        };
        let clock = outer().find(|clock| {
            let (is_named, of) = topic(&clock.name, &CLOCK_WORDS);
            let is_time_in = |record: &Json<'_>| {
                let values = [date, *clock].map(|field| record.get(&field.name));
                values[1].filter(|clock| !is_none(*clock))?;
                let mut text = String::new();
                quote(&joined(&values)?, &mut text);
                Some(is_time(Json::from_checked(&text)))
            };
            if !(is_named && (of.is_empty() || of == topic(&date.name, &TIME_WORDS).1)) {
                return false;
            }
            let sampled = records.iter().step_by(records.len() / MAX_TRIED + 1);
            let (tried, times) = sampled
                .filter_map(is_time_in)
                .fold((0, 0), |(tried, times), is_time| (tried + 1, times + usize::from(is_time)));
            are_mostly_times(times, tried)
        })?;
        Some((date, clock))
    }

    /// Returns the field with the level of a log's lines, or with the method of its requests.
    fn level(&self) -> Option<&SampledField<'a>> {
        let is_known = |value: &Json<'_>| {
            let text = value.text().trim_matches('"');
            LEVEL_VALUES.iter().any(|known| text.eq_ignore_ascii_case(known))
        };
        let mut named = self.named(&LEVELS).into_iter();
        named.find(|it| self.records <= it.values.len() && it.values.iter().any(is_known))
    }

    /// Returns the mapping of all but the data.
    fn mapping(&self, records: &[Json<'a>]) -> Option<Mapping> {
        // A record without its id, source or type would be refused.
        let is_complete = |field: &&SampledField<'_>| self.records <= field.values.len();
        let complete = |names: &[&str]| self.named(names).into_iter().find(is_complete);
        let ranked = self.fields.iter().filter_map(|it| Some((it.time_rank(self.records)?, it)));
        let time = ranked.min_by_key(|(rank, _)| *rank).map(|(_, field)| field);
        let columns = self.time_columns(time, records);
        let time = time.or(columns.map(|(date, _)| date));
        // A log may have a few lines that are no events, whereas a table has empty cells.
        let event_type = self.named(&TYPES).into_iter().find(|field| {
            let is_usual = !field.has_nulls && self.records <= 2 * field.values.len();
            time.is_none() || is_usual && field.distinct() <= (self.records / 4).clamp(20, 1_000)
        });
        event_type.or(time).or_else(|| self.type_by_values(None))?;
        // Beside a type, even small numbers count as times.
        let time = time.or_else(|| self.named(&TIMES).into_iter().find(|it| is_time(it.values[0])));
        let id = complete(&IDS);
        let repeated = id.filter(|field| field.distinct() < field.values.len());
        let subject = self.named(&SUBJECTS).first().copied().or(repeated).or_else(|| {
            let is_free = |field: &&SampledField<'_>| {
                [time, event_type].iter().flatten().all(|taken| taken.path != field.path)
            };
            let free = self.fields.iter().filter(is_complete).filter(is_free);
            let ranked = free.filter_map(|field| Some((field.stream_rank()?, field)));
            ranked.min_by_key(|(rank, _)| *rank).map(|(_, field)| field)
        });
        // A `name` is as often that of a person or a product.
        let by_name = event_type.filter(|field| !is_alike(&field.name, "name"));
        let likeliest = by_name.or_else(|| self.level().filter(|_| event_type.is_none()));
        let likeliest = likeliest.or_else(|| self.type_by_values(subject)).or(event_type);
        let path = |field: Option<&SampledField<'_>>| field.map(|field| field.path.clone());
        let both = columns.map(|(date, clock)| [&date.name, "+", &clock.name].concat());
        Some(Mapping {
            id: path(id.filter(|_| repeated.is_none())),
            source: path(event_type.and(complete(&["source"]))),
            event_type: path(likeliest),
            subject: path(subject),
            time: both.as_deref().map(quote_field).or_else(|| path(time)),
            sequence: path(event_type.and(complete(&SEQUENCES))),
            data: None,
        })
    }
}

impl SampledField<'_> {
    fn distinct(&self) -> usize {
        let mut values: Vec<&str> = self.values.iter().map(|value| value.text()).collect();
        crate::collections::sort::sort(&mut values, Ord::cmp);
        values.dedup();
        values.len()
    }

    /// Returns the penalties of the field as the event's time, the most important first, or none if
    /// its values are no times.
    fn time_rank(&self, records: usize) -> Option<([bool; 7], usize)> {
        let words = words(&self.name);
        let known = TIMES.iter().position(|name| is_alike(&self.name, name));
        let is_named = known.is_some() || words.iter().any(|it| TIME_WORDS.contains(&it.as_str()));
        let has_years = is_year_field(&self.name);
        let present = || self.values.iter().filter(|value| !is_none(**value));
        let mut tried = 0;
        let mut times = 0;
        let mut has_clock = false;
        let mut has_loose = false;
        for value in present().step_by(self.values.len() / MAX_TRIED + 1) {
            let text = value.text().trim_matches('"');
            let number = number_in(text.as_bytes());
            // An id or an amount can have the size of a time too.
            let fits = number.is_none_or(|number| is_named && is_time_sized(number));
            let is_loose = is_loose(text);
            let fits = fits && (is_named || !is_loose);
            has_loose |= is_loose;
            tried += 1;
            times +=
                usize::from(fits && is_time(*value) || has_years && number.is_some_and(is_year));
            has_clock |= text.contains(':') || number.is_some() && "20260301".len() < text.len();
        }
        let is_sparse = present().count() * 10 < records * 9;
        let is_secondary =
            words.iter().any(|word| SECONDARY_TIMES.iter().any(|start| word.starts_with(start)));
        let is_constant = self.values.windows(2).all(|pair| pair[0].text() == pair[1].text());
        let doubts = [
            self.is_nested,
            is_sparse,
            is_secondary,
            has_years,
            is_constant && known.is_none(),
            !has_clock,
            has_loose,
        ];
        are_mostly_times(times, tried).then_some((doubts, known.unwrap_or(TIMES.len())))
    }

    /// Returns a smaller number for a likelier stream, or none unless the field identifies things
    /// that have several records.
    fn stream_rank(&self) -> Option<u8> {
        let is_named =
            words(&self.name).last().is_some_and(|last| ENTITIES.contains(&last.as_str()));
        // Such as `o-17` or `N14228`.
        let is_key = |value: &Json<'_>| {
            let text = value.text().as_bytes();
            matches!(text, [b'"', first, .., b'0'..=b'9', b'"'] if first.is_ascii_alphabetic())
                && !text.contains(&b' ')
        };
        let is_candidate = is_named || self.values.iter().all(is_key);
        (is_candidate && (2..self.values.len()).contains(&self.distinct()))
            .then_some((!is_named).into())
    }
}

/// Returns true if three in four values are times. A few unreadable ones do not stop a suggestion.
const fn are_mostly_times(times: usize, tried: usize) -> bool {
    0 < times && tried * 3 <= times * 4
}

/// Returns true if a record is CloudEvents JSON: it has a `specversion`, or it has the required
/// attributes and no other field that the standard mapping would lose.
fn is_cloud_events(record: Json<'_>) -> bool {
    let has = |field: &str| record.get(field).is_some_and(|value| !value.is_null());
    if !(has("id") && has("source") && has("type")) {
        return false;
    }
    let is_lost = |name: &str| {
        let is_one_of = |names: &[&str]| names.iter().any(|known| is_alike(name, known));
        !ATTRIBUTES.contains(&name)
            && (!has("data")
                || !has("time") && is_one_of(&TIMES)
                || !has("subject") && is_one_of(&SUBJECTS))
    };
    has("specversion") || !record.members().any(|(name, _)| is_lost(&name))
}

/// The attributes of CloudEvents, without extensions, and those that Everview adds.
const ATTRIBUTES: [&str; 12] = [
    "specversion",
    "id",
    "source",
    "type",
    "subject",
    "time",
    "sequence",
    "epoch",
    "datacontenttype",
    "dataschema",
    "data",
    "data_base64",
];

/// Usual names of the fields, the likeliest first. Letter case and the characters between words do
/// not matter.
const IDS: [&str; 3] = ["id", "event_id", "uuid"];
const TYPES: [&str; 9] = [
    "type",
    "event_type",
    "event",
    "event_name",
    "concept:name",
    "activity",
    "action",
    "kind",
    "name",
];
const SUBJECTS: [&str; 11] = [
    "subject",
    "stream",
    // In Google Analytics, `stream_id` is the whole site.
    "user_pseudo_id",
    "stream_id",
    "aggregate_id",
    "case:concept:name",
    "case",
    "case_id",
    "entity_id",
    "order_id",
    "key",
];
const TIMES: [&str; 12] = [
    "time",
    "timestamp",
    "time:timestamp",
    "occurred_at",
    "created_at",
    "datetime",
    "date",
    "ts",
    "at",
    "created",
    "event_time",
    "ts_ms",
];
const DATA: [&str; 3] = ["data", "payload", "body"];
const SEQUENCES: [&str; 3] = ["sequence", "event_number", "stream_version"];

/// Words in the names of times.
const TIME_WORDS: [&str; 10] =
    ["time", "timestamp", "date", "datetime", "day", "at", "ts", "dt", "epoch", "utc"];

/// Words in the names of times of day.
const CLOCK_WORDS: [&str; 12] = [
    "time", "clock", "hour", "of", "day", "utc", "local", "uhrzeit", "zeit", "heure", "hora", "ora",
];

/// The names of fields that serve as the type if no other does, and values by which they are known.
const LEVELS: [&str; 5] = ["level", "severity", "log_level", "level_name", "method"];
const LEVEL_VALUES: [&str; 8] =
    ["debug", "info", "notice", "warn", "warning", "error", "get", "post"];

/// The beginnings of words in the names of times at which something else than the event happened.
const SECONDARY_TIMES: [&str; 13] = [
    "birth", "dob", "due", "deadline", "expir", "end", "close", "ship", "deliver", "update",
    "modif", "last", "observed",
];

/// The last words in the names of fields that identify a thing.
const ENTITIES: [&str; 14] = [
    "id", "no", "number", "order", "invoice", "user", "customer", "account", "session", "device",
    "sensor", "station", "symbol", "ticker",
];
