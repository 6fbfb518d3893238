//! The fields of the events' data, found in a sample.

use alloc::borrow::ToOwned as _;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use alloc::{format, vec};

use everview_core::json::Json;
use everview_core::{Log, Position, Rng, Value};

use super::EVERY;
use crate::session::{FieldFacts, TypeFields};
use everview_sync::wire::AUDIT_STREAM;

#[cfg(test)]
mod tests;

/// The maximum number of types, since nobody chooses from a longer list.
const MAX_TYPES: usize = 60;

/// The events that are looked at, and the maximum for each type.
const SAMPLE: (u64, usize) = (20_000, 200);

/// The maximum number of fields of a type, and the maximum number of levels of objects.
const MAX_FIELDS: usize = 60;
const MAX_DEPTH: usize = 4;

/// The examples of a field.
const EXAMPLES: usize = 3;

/// The steps from the smallest to the largest number.
const STEPS: usize = 20;

/// The values of a field in the sample.
#[derive(Default)]
pub(super) struct SeenValues {
    pub(super) path: String,
    pub(super) values: Vec<Value>,
    /// For each value, the number of its event in the sample.
    pub(super) events: Vec<usize>,
}

/// The sampled events of a type.
#[derive(Default)]
struct SampledEvents {
    event_type: String,
    count: u64,
    events: usize,
    fields: Vec<SeenValues>,
    example: String,
}

/// Returns the fields of each type of event, the most frequent type first.
pub fn fields(log: &Log) -> Vec<TypeFields> {
    let mut types: Vec<SampledEvents> = log
        .types()
        .map(|(name, count)| SampledEvents {
            event_type: name.to_owned(),
            count,
            events: 0,
            fields: Vec::new(),
            example: String::new(),
        })
        .filter(|known| 0 < known.count)
        .collect();
    types.sort_by(|one, other| {
        other.count.cmp(&one.count).then_with(|| one.event_type.cmp(&other.event_type))
    });
    types.truncate(MAX_TYPES);
    let first = log.base().next().get();
    let last = log.head().get();
    let step = (last.saturating_sub(first) / SAMPLE.0).max(1);
    let places = (0..).map(|number| first + number * step).take_while(|place| *place <= last);
    for place in places {
        let Some(event) = log.get(Position::new(place)) else { continue };
        let mut wanted = types.iter_mut().filter(|known| known.events < SAMPLE.1);
        if let Some(known) = wanted.find(|known| known.event_type == event.event_type) {
            known.add(&event.data);
        }
    }
    types.into_iter().map(SampledEvents::facts).collect()
}

/// Returns the fields of one type. Those of [`EVERY`] are the type itself and the fields of all
/// types, each as present as the counts of the types suggest.
pub fn fields_of(types: &[TypeFields], event_type: &str) -> Option<TypeFields> {
    if event_type != EVERY {
        return types.iter().find(|known| known.event_type == event_type).cloned();
    }
    let count = types.iter().map(|known| known.count).sum();
    let mut fields = vec![FieldFacts {
        path: "type".into(),
        examples: types.iter().take(EXAMPLES).map(|known| known.event_type.clone()).collect(),
        different: types.len() as u64,
        present: count,
        sampled: count,
        ..FieldFacts::default()
    }];
    for (known, field) in types.iter().flat_map(|it| it.fields.iter().map(move |field| (it, field)))
    {
        let present = known.count.saturating_mul(field.present) / field.sampled.max(1);
        if let Some(same) = fields.iter_mut().find(|same| same.path == field.path) {
            same.present += present;
            same.is_number &= field.is_number;
            same.different = same.different.max(field.different);
        } else if fields.len() < MAX_FIELDS {
            fields.push(FieldFacts { present, sampled: count, ..field.clone() });
        }
    }
    let example = types.first()?.example.clone();
    Some(TypeFields { event_type: EVERY.into(), count, fields, example })
}

/// Returns the number of sampled events, and the values of their types and fields. The events are spread over
/// the `latest` ones, since a table is often sorted by a group.
pub(super) fn sampled_values(log: &Log, latest: u64) -> (usize, Vec<SeenValues>) {
    const WANTED: u64 = 2_000;
    let events = latest.min(log.head().get() - log.base().get());
    let first = log.head().next().get() - events;
    let draws = events.min(WANTED);
    let mut sampled = SampledEvents::default();
    let mut types = SeenValues { path: "type".into(), ..SeenValues::default() };
    // Equal steps could meet the same one of several alternating groups each time.
    let mut rng = Rng::new(1);
    for draw in 0..draws {
        let position = first + draw * events / draws + rng.below(events / draws);
        if let Some(event) =
            log.get(Position::new(position)).filter(|it| it.subject != AUDIT_STREAM)
        {
            types.values.push(event.event_type.into());
            sampled.add(&event.data);
        }
    }
    let count = types.values.len();
    sampled.fields.insert(0, types);
    (count, sampled.fields)
}

/// Returns the values in the data of an event, by their paths.
pub(super) fn values_of(data: &str) -> BTreeMap<String, Value> {
    let mut sampled = SampledEvents::default();
    sampled.add(data);
    sampled.fields.into_iter().filter_map(|mut it| Some((it.path, it.values.pop()?))).collect()
}

impl SampledEvents {
    fn add(&mut self, data: &str) {
        let Ok(json) = Json::parse(data) else { return };
        self.events += 1;
        if self.example.is_empty() {
            data.clone_into(&mut self.example);
        }
        self.collect_fields(json, "data", MAX_DEPTH);
    }

    fn collect_fields(&mut self, json: Json<'_>, path: &str, depth: usize) {
        for (name, value) in json.members() {
            let path = format!("{path}.{}", quoted(&name));
            if value.text().starts_with('{') && 1 < depth {
                self.collect_fields(value, &path, depth - 1);
            } else if !value.text().starts_with(['{', '['])
                && let Some(value) = Value::from_json(value).filter(|value| !value.is_null())
            {
                let known = self.fields.iter().position(|field| field.path == path);
                if let Some(field) = known.and_then(|place| self.fields.get_mut(place)) {
                    field.values.push(value);
                    field.events.push(self.events);
                } else if self.fields.len() < MAX_FIELDS {
                    self.fields.push(SeenValues {
                        path,
                        values: vec![value],
                        events: vec![self.events],
                    });
                }
            }
        }
    }

    fn facts(self) -> TypeFields {
        let events = self.events as u64;
        TypeFields {
            event_type: self.event_type,
            count: self.count,
            fields: self.fields.into_iter().map(|field| field.facts(events)).collect(),
            example: self.example,
        }
    }
}

impl SeenValues {
    fn facts(self, sampled: u64) -> FieldFacts {
        let is_number =
            self.values.iter().all(|value| matches!(value, Value::Int(_) | Value::Decimal(_)));
        let different: BTreeSet<String> = self.values.iter().map(text).collect();
        let mut examples: Vec<String> = Vec::new();
        for value in self.values.iter().map(text) {
            if examples.len() < EXAMPLES && !examples.contains(&value) {
                examples.push(value);
            }
        }
        FieldFacts {
            path: self.path,
            is_number,
            examples,
            different: different.len() as u64,
            spread: if is_number { spread(&self.values) } else { Vec::new() },
            present: self.values.len() as u64,
            sampled,
        }
    }
}

/// Returns how many numbers lie in each step from the smallest to the largest, of the most in one
/// step, in percent.
fn spread(values: &[Value]) -> Vec<u8> {
    let numbers: Vec<f64> =
        values.iter().filter_map(|value| value.to_string().parse().ok()).collect();
    let least = numbers.iter().copied().fold(f64::INFINITY, f64::min);
    let width = numbers.iter().copied().fold(f64::NEG_INFINITY, f64::max) - least;
    let mut counts = [0_usize; STEPS];
    for number in numbers {
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            clippy::cast_precision_loss,
            reason = "a share of a few steps"
        )]
        let step = ((number - least) / width * STEPS as f64) as usize;
        counts[step.min(STEPS - 1)] += 1;
    }
    let most = counts.iter().copied().max().unwrap_or_default().max(1);
    counts.iter().map(|count| u8::try_from(count * 100 / most).unwrap_or(100)).collect()
}

/// Returns a value as it is displayed.
fn text(value: &Value) -> String {
    match value {
        Value::Text(text) => text.to_string(),
        other => other.to_string(),
    }
}

/// Returns the name of a field as a path has it.
fn quoted(name: &str) -> String {
    let is_plain = name.chars().all(|sign| sign.is_alphanumeric() || sign == '_')
        && !name.starts_with(|sign: char| sign.is_ascii_digit())
        && !name.is_empty();
    if is_plain { name.to_owned() } else { everview_core::quote_name(name) }
}
