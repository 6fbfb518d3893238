//! The JSON Schema of a command, found by [probing](crate::value::codec::probe) its type.
//!
//! Users derive nothing for this. Where serde hides a type, the schema allows any value.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use serde_json::{Map, Value, json};

use crate::CommandBus;
use crate::unwind::catch_panic;
use crate::value::codec::probe::TypePlace;
use crate::value::codec::{Datum, DecodeAttempt, ErrorKind, RequestedKind};

/// The deepest lists and objects that are described.
const MAX_SCHEMA_DEPTH: usize = 8;

/// Texts that types commonly parse, each with its `format`.
const SAMPLE_TEXTS: [(&str, Option<&str>); 8] = [
    ("a", None),
    ("1", None),
    ("2026-01-31T12:00:00Z", Some("date-time")),
    ("2026-01-31", Some("date")),
    ("00000000-0000-4000-8000-000000000000", Some("uuid")),
    ("127.0.0.1", None),
    ("a@example.com", Some("email")),
    ("https://example.com", Some("uri")),
];

impl CommandBus {
    /// Returns the JSON Schema of a command's data, if serde reads that command.
    pub fn schema(&self, command_type: &str) -> Option<String> {
        let decider = self.decider(command_type)?;
        let describe = || {
            let _ = decider.try_command_data(command_type, Datum::Null.into())?;
            let attempt: &mut DecodeAttempt<'_> =
                &mut |data| decider.try_command_data(command_type, data).unwrap_or(Ok(()));
            Some(SchemaFinder { attempt, enclosing: Vec::new() }.command().to_string())
        };
        catch_panic(describe).ok()?
    }
}

/// The schema of a place, and a value that its type probably accepts.
struct DescribedType {
    schema: Value,
    sample: Value,
}

const fn described(schema: Value, sample: Value) -> DescribedType {
    DescribedType { schema, sample }
}

struct SchemaFinder<'a> {
    attempt: &'a mut DecodeAttempt<'a>,
    /// The types around the current place.
    enclosing: Vec<RequestedKind>,
}

impl SchemaFinder<'_> {
    fn command(&mut self) -> Value {
        let root = TypePlace::default();
        match root.probe(self.attempt) {
            Some(_) => self.describe(&root).schema,
            // It has no fields, or those of a tagged variant.
            None => self.object(&root, 0, &[]).schema,
        }
    }

    fn describe(&mut self, place: &TypePlace) -> DescribedType {
        let Some((requested, error)) = place.probe(self.attempt) else {
            return described(json!({}), Value::Null);
        };
        let is_recursive =
            matches!(requested, RequestedKind::Struct { .. } | RequestedKind::Enum { .. })
                && self.enclosing.contains(&requested);
        if is_recursive || self.enclosing.len() == MAX_SCHEMA_DEPTH {
            return described(json!({}), Value::Null);
        }
        self.enclosing.push(requested);
        let found = self.describe_as(place, requested, error.depth());
        self.enclosing.pop();
        if error.options() == 0 {
            return found;
        }
        described(json!({ "anyOf": [found.schema, { "type": "null" }] }), Value::Null)
    }

    fn describe_as(
        &mut self,
        place: &TypePlace,
        requested: RequestedKind,
        depth: usize,
    ) -> DescribedType {
        let of_type = |name: &str, sample| described(json!({ "type": name }), sample);
        let integer = |minimum: i64, maximum: i64| {
            described(
                json!({ "type": "integer", "minimum": minimum, "maximum": maximum }),
                json!(1),
            )
        };
        match requested {
            RequestedKind::Null | RequestedKind::UnitVariant => of_type("null", Value::Null),
            RequestedKind::Bool => of_type("boolean", json!(true)),
            RequestedKind::Signed { bits: bits @ ..64 } => {
                integer(-1 << (bits - 1), (1 << (bits - 1)) - 1)
            }
            RequestedKind::Unsigned { bits: bits @ ..64 } => integer(0, (1 << bits) - 1),
            RequestedKind::Signed { .. } => of_type("integer", json!(1)),
            RequestedKind::Unsigned { .. } => {
                described(json!({ "type": "integer", "minimum": 0 }), json!(1))
            }
            RequestedKind::Float => of_type("number", json!(1)),
            RequestedKind::RawJson if !self.accepts(place, depth, &json!([])) => {
                of_type("number", json!(1))
            }
            RequestedKind::RawJson | RequestedKind::Any => {
                described(json!({}), self.any_sample(place, depth))
            }
            RequestedKind::Text => self.text(place, depth),
            RequestedKind::List => {
                let items = self.describe(&place.between("[", "]")).schema;
                described(json!({ "type": "array", "items": items }), json!([]))
            }
            RequestedKind::Tuple { len } => self.tuple(place, len),
            RequestedKind::Struct { fields } => self.object(place, depth, fields),
            RequestedKind::Map => {
                let mut found = self.object(place, depth, &[]);
                found.schema["additionalProperties"] = self.describe(&place.member("1")).schema;
                found
            }
            RequestedKind::Enum { variants } => self.variants(place, variants),
        }
    }

    /// Returns true if a value fits. An error further out only says that the values beside it are missing.
    fn accepts(&mut self, place: &TypePlace, depth: usize, value: &Value) -> bool {
        self.refusal(place, depth, value).is_none()
    }

    fn refusal(&mut self, place: &TypePlace, depth: usize, value: &Value) -> Option<ErrorKind> {
        let error = place.try_value(&value.to_string(), self.attempt)?;
        (depth <= error.depth()).then(|| error.kind())
    }

    /// Returns a value for a type that hides its form. A tagged enum names its tag and variants in its errors.
    fn any_sample(&mut self, place: &TypePlace, depth: usize) -> Value {
        let mut samples = Vec::from([json!("a"), json!(1), json!(true), json!([]), json!({})]);
        if let Some(ErrorKind::MissingField(tag)) = self.refusal(place, depth, &json!({}))
            && let Some(ErrorKind::UnknownVariant(names)) =
                self.refusal(place, depth, &json!({ tag: "" }))
        {
            samples.extend(names.iter().map(|name| json!({ tag: name })));
        }
        samples.into_iter().find(|sample| self.accepts(place, depth, sample)).unwrap_or_default()
    }

    fn text(&mut self, place: &TypePlace, depth: usize) -> DescribedType {
        let sample =
            SAMPLE_TEXTS.into_iter().find(|(text, _)| self.accepts(place, depth, &json!(text)));
        let (text, format) = sample.unwrap_or_default();
        let mut schema = json!({ "type": "string" });
        // A type that checks only the length of its text has no format.
        if format.is_some() && !self.accepts(place, depth, &json!("a".repeat(text.len()))) {
            schema["format"] = json!(format);
        }
        described(schema, json!(text))
    }

    fn tuple(&mut self, place: &TypePlace, len: usize) -> DescribedType {
        let mut before = String::from("[");
        let (items, samples): (Vec<_>, Vec<_>) = (0..len)
            .map(|_| {
                let DescribedType { schema, sample } = self.describe(&place.between(&before, "]"));
                before.extend([&sample.to_string(), ","]);
                (schema, sample)
            })
            .unzip();
        let schema =
            json!({ "type": "array", "prefixItems": items, "minItems": len, "maxItems": len });
        described(schema, json!(samples))
    }

    /// Describes a struct. It names one missing field at a time, and then gets a sample of that.
    fn object(&mut self, place: &TypePlace, depth: usize, names: &[&'static str]) -> DescribedType {
        let mut fields: Vec<_> =
            names.iter().map(|name| (*name, self.describe(&place.member(name)))).collect();
        let mut required = Vec::new();
        let mut sample = json!({});
        while let Some(error) = place.try_value(&sample.to_string(), self.attempt)
            && let ErrorKind::MissingField(name) = error.kind()
            && error.depth() == depth
            && !required.contains(&name)
        {
            let index = fields.iter().position(|(known, _)| *known == name).unwrap_or_else(|| {
                fields.push((name, self.describe(&place.member(name))));
                fields.len() - 1
            });
            sample[name] = fields[index].1.sample.clone();
            required.push(name);
        }
        let properties: Map<_, _> =
            fields.into_iter().map(|(name, found)| (name.into(), found.schema)).collect();
        let mut schema =
            json!({ "type": "object", "properties": properties, "required": required });
        if self.refusal(place, depth, &json!({ "": null })) == Some(ErrorKind::UnknownField) {
            schema["additionalProperties"] = json!(false);
        }
        described(schema, sample)
    }

    fn variants(&mut self, place: &TypePlace, names: &[&'static str]) -> DescribedType {
        let (units, others): (Vec<&str>, Vec<&str>) = names.iter().partition(|name| {
            matches!(place.member(name).probe(self.attempt), Some((RequestedKind::UnitVariant, _)))
        });
        let unit = described(json!({ "type": "string", "enum": units }), json!(units.first()));
        if others.is_empty() {
            return unit;
        }
        let mut forms = Vec::from_iter((!units.is_empty()).then_some(unit));
        for name in others {
            let content = self.describe(&place.member(name));
            let properties = json!({ name: content.schema });
            let schema = json!({ "type": "object", "properties": properties, "required": [name] });
            forms.push(described(schema, json!({ name: content.sample })));
        }
        let schemas: Vec<_> = forms.iter().map(|form| &form.schema).collect();
        described(json!({ "anyOf": schemas }), forms[0].sample.clone())
    }
}
