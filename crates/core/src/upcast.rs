//! Upcasting: converts events of old versions to those that projectors read.
//!
//! Versions are named like event types, for example `OrderPlaced.v1`. An [`Upcaster`] leads from
//! one version to another, and an event goes on until no upcaster starts from its version. The log
//! keeps what was recorded; only projectors and deciders see the converted event.
//!
//! So a wrong upcaster loses no data: it can be replaced, and the views folded again.
//!
//! [`Upcasters`] has all steps of an engine, both declared ones (`recipe`) and Rust functions. Each
//! step is a closure, so a program without declared upcasters links no SQL for them. `chain` checks
//! the steps when they are compiled: no two start from one version, no numbered version is left
//! out, and there is no cycle. So every conversion ends, with an [`UpcastEvent`] or an
//! [`UpcastError`].

mod chain;
mod recipe;

use alloc::boxed::Box;
use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt;
use core::hash::{BuildHasher as _, Hash};

use foldhash::fast::FixedState;

use crate::collections::sort;
use crate::collections::vec_map::VecMap;
use crate::encoding::json::{Json, JsonError};
use crate::log::event::{EventField, whole};
use crate::sql::{
    EvalScope, EvaluateError, Expr, Leaf, NumberType, PathStep, QualifiedName, SqlError, parse_expr,
};
use crate::unwind::catch_panic;
use crate::value::cell::{Cell, Dictionary};
use crate::{DefineProblem, Event, Upcaster, UpcasterProblem, Value};
use recipe::UpcastRecipe;
pub(crate) use recipe::is_corrected;

/// An upcaster that cannot be used: the version that it starts from, and what is wrong.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct InvalidUpcaster {
    pub(crate) from: String,
    pub(crate) wrong: InvalidPart,
}

/// The part of an upcaster that is wrong, such as `.compute.total`, and the problem. The part is
/// empty if it is the whole upcaster.
pub(crate) type InvalidPart = (String, DefineProblem);

/// An event that could not be converted to the version that projectors read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("from `{from}` to `{to}`: {problem}")]
pub struct UpcastError {
    /// The version of the event.
    pub from: String,
    /// The version that it should have got.
    pub to: String,
    /// The reason.
    pub problem: Box<UpcastProblem>,
}

/// The reason why an event could not be converted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UpcastProblem {
    /// An expression has no value for the event.
    #[error("{place}: {error}")]
    Evaluate {
        /// The part, such as `compute.total`.
        place: String,
        /// The error.
        error: EvaluateError,
    },
    /// The event's data is no object.
    #[error("expected data that is an object")]
    NotObject,
    /// A field that should be split is no text.
    #[error("split.{field}: expected a text, found {found}")]
    NotText {
        /// The field.
        field: String,
        /// The start of its value.
        found: String,
    },
    /// An upcaster written in Rust returned data that is not JSON.
    #[error("the new data is not JSON: {0}")]
    NotJson(JsonError),
    /// An upcaster written in Rust refused the event.
    #[error("{0}")]
    Refused(String),
}

/// Returns an event's data in the next version, as JSON text.
pub(crate) type UpcastFn = Rc<dyn Fn(&Event<'_>) -> Result<String, String>>;

/// An upcaster written in Rust.
#[derive(Clone)]
pub(crate) struct RustUpcaster {
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) code: UpcastFn,
}

impl fmt::Debug for RustUpcaster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} → {}", self.from, self.to)
    }
}

/// All upcasters of an engine, compiled.
#[derive(Debug, Clone, Default)]
pub(crate) struct Upcasters {
    steps: Vec<CompiledUpcaster>,
    /// For each event type that may be converted, the possible first upcasters. Those that read the
    /// version from the event come first.
    first: VecMap<String, Vec<usize>>,
    /// Differs between upcasters that may convert differently. It is 0 without any.
    pub(crate) identity: u64,
}

/// A compiled upcaster.
#[derive(Clone)]
struct CompiledUpcaster {
    from: String,
    to: String,
    /// The field with an event's version, and the number that it must have.
    version: Option<HasVersion>,
    convert: Conversion,
}

// These are functions, so that a program without declared upcasters links no SQL.
type HasVersion = Rc<dyn Fn(&Event<'_>) -> bool>;
type Conversion = Rc<dyn Fn(&Event<'_>) -> Result<String, UpcastProblem>>;

impl fmt::Debug for CompiledUpcaster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} → {}", self.from, self.to)
    }
}

/// An event after its conversion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UpcastEvent {
    pub(crate) event_type: String,
    /// The data, as valid JSON text.
    pub(crate) data: String,
}

/// A value that an expression looks up in an event.
#[derive(Debug, Clone, PartialEq)]
enum EventLookup {
    Event(EventField),
    Data(QualifiedName),
}

impl UpcastEvent {
    /// Returns the event after its conversion.
    pub(crate) fn event<'a>(&'a self, recorded: &Event<'a>) -> Event<'a> {
        let event_type = &*self.event_type;
        let data = (&*self.data).into();
        Event { event_type, data, ..recorded.clone() }
    }
}

fn identify(before: u64, upcaster: impl Hash) -> u64 {
    FixedState::with_seed(before).hash_one(upcaster)
}

impl Upcasters {
    /// Compiles declared upcasters and those written in Rust.
    pub(crate) fn compile(
        declared: &[(String, Upcaster)],
        rust_upcasters: &[RustUpcaster],
    ) -> Result<Self, InvalidUpcaster> {
        let mut steps = Vec::new();
        for (from, definition) in declared {
            let error = |wrong| InvalidUpcaster { from: from.clone(), wrong };
            let version = definition.version.as_ref().map(|text| version(from, text)).transpose();
            let version = version.map_err(error)?;
            let recipe = UpcastRecipe::compile(definition).map_err(error)?;
            steps.push(CompiledUpcaster {
                from: from.clone(),
                to: definition.to.clone(),
                version,
                // Each event gets a dictionary of its own, because the next one has no use for its texts.
                convert: Rc::new(move |event| recipe.apply(event, &mut Dictionary::default())),
            });
        }
        let chained = Self::chained(steps, rust_upcasters)?;
        Ok(Self { identity: declared.iter().fold(chained.identity, identify), ..chained })
    }

    /// Does the same if all upcasters are written in Rust.
    pub(crate) fn of_code(rust_upcasters: &[RustUpcaster]) -> Result<Self, InvalidUpcaster> {
        Self::chained(Vec::new(), rust_upcasters)
    }

    fn chained(
        mut steps: Vec<CompiledUpcaster>,
        rust_upcasters: &[RustUpcaster],
    ) -> Result<Self, InvalidUpcaster> {
        steps.extend(rust_upcasters.iter().cloned().map(|RustUpcaster { from, to, code }| {
            CompiledUpcaster {
                from,
                to,
                version: None,
                convert: Rc::new(move |event| by_code(&code, event)),
            }
        }));
        chain::check(&steps)?;
        let mut first: VecMap<String, Vec<usize>> = VecMap::default();
        let numbered = |(_, step): &(usize, &CompiledUpcaster)| step.version.is_some();
        for (index, step) in steps.iter().enumerate().filter(numbered) {
            let (name, _) = chain::numbered(&step.from).unwrap_or((&step.from, 0));
            first.get_or_default(name.to_string()).push(index);
        }
        for (index, step) in steps.iter().enumerate() {
            first.get_or_default(step.from.clone()).push(index);
        }
        let addresses = rust_upcasters.iter().map(|it| (&it.from, (&raw const *it.code).addr()));
        Ok(Self { steps, first, identity: addresses.fold(0, identify) })
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// Returns true if events of this type may be converted.
    pub(crate) fn concern(&self, event_type: &str) -> bool {
        self.first.contains_key(event_type)
    }

    /// Returns the types of events that may be converted.
    pub(crate) fn converted_types(&self) -> impl Iterator<Item = &String> {
        self.first.keys()
    }

    /// Returns the versions that events of this type may get in the end.
    pub(crate) fn ends(&self, event_type: &str) -> Vec<&str> {
        let firsts = self.first.get(event_type).map_or(&[][..], Vec::as_slice);
        let end = |index: &usize| {
            let mut step = &self.steps[*index];
            while let Some(next) = self.steps.iter().find(|next| next.from == step.to) {
                step = next;
            }
            &*step.to
        };
        let mut ends: Vec<&str> = firsts.iter().map(end).collect();
        sort::sort(&mut ends, Ord::cmp);
        ends.dedup();
        ends
    }

    /// Returns the event types that the upcaster from a version applies to, and those that they may
    /// get in the end.
    pub(crate) fn around(&self, from: &str) -> Vec<String> {
        let name = chain::numbered(from).map_or(from, |(name, _)| name);
        let ends = [from, name].into_iter().flat_map(|name| self.ends(name));
        ends.chain([from, name]).map(Into::into).collect()
    }

    /// Converts an event as far as upcasters lead. Returns none if no upcaster applies.
    pub(crate) fn upcast(&self, event: &Event<'_>) -> Result<Option<UpcastEvent>, UpcastError> {
        let Some(mut step) = self.begin(event) else { return Ok(None) };
        let mut converted: Option<UpcastEvent> = None;
        // The chain was checked to have an end.
        loop {
            let CompiledUpcaster { from, to, convert, .. } = &self.steps[step];
            let now = match &converted {
                None => event.clone(),
                Some(converted) => converted.event(event),
            };
            let data = convert(&now).map_err(|problem| UpcastError {
                from: from.clone(),
                to: to.clone(),
                problem: Box::new(problem),
            })?;
            converted = Some(UpcastEvent { event_type: to.clone(), data });
            match self.steps.iter().position(|next| next.from == *to) {
                Some(next) => step = next,
                None => return Ok(converted),
            }
        }
    }

    /// Returns the first upcaster for an event. A version that cannot be read fits none.
    fn begin(&self, event: &Event<'_>) -> Option<usize> {
        let firsts = self.first.get(event.event_type)?;
        firsts.iter().copied().find(|index| {
            let step = &self.steps[*index];
            step.from == event.event_type || step.version.as_ref().is_none_or(|has| has(event))
        })
    }
}

/// Runs an upcaster that is written in Rust. Its panic refuses the event.
pub(crate) fn run_code(code: &UpcastFn, event: &Event<'_>) -> Result<String, String> {
    catch_panic(|| code(event)).map_err(|panic| panic.to_string())?
}

/// Returns an event type without its version: `Paid` for `Paid.v2`.
pub(crate) fn unversioned(event_type: &str) -> &str {
    chain::numbered(event_type).map_or(event_type, |(name, _)| name)
}

/// Returns the first of some types that differs from an event's type at most in its version.
pub(crate) fn version_among<'a>(event_type: &str, types: &[&'a str]) -> Option<&'a str> {
    types.iter().copied().find(|known| unversioned(known) == unversioned(event_type))
}

fn by_code(code: &UpcastFn, event: &Event<'_>) -> Result<String, UpcastProblem> {
    let data = run_code(code, event).map_err(UpcastProblem::Refused)?;
    let checked = Json::parse(&data).map_err(UpcastProblem::NotJson)?;
    Ok(checked.text().to_string())
}

fn version(from: &str, text: &str) -> Result<HasVersion, InvalidPart> {
    let (_, number) = chain::numbered(from).ok_or_else(|| wrong(UpcasterProblem::NoNumber))?;
    let version = compile(".version", text)?;
    Ok(Rc::new(move |event| {
        let mut dictionary = Dictionary::default();
        let found = version.evaluate(&mut UpcastScope { event, dictionary: &mut dictionary });
        found.is_ok_and(|cell| dictionary.value(cell) == Value::Int(whole(number)))
    }))
}

/// Returns a problem with an upcaster as a whole.
fn wrong(problem: UpcasterProblem) -> InvalidPart {
    (String::new(), problem.into())
}

/// Compiles an expression over an event.
fn compile(place: &str, text: &str) -> Result<Expr<EventLookup>, InvalidPart> {
    let bind = |expr: &Expr<Leaf>| {
        expr.try_map(&mut |node| match node {
            Expr::Leaf(Leaf::Name(name)) => source(name).map(|source| Some(Expr::Leaf(source))),
            Expr::Leaf(Leaf::Aggregate(_, _, offset)) => {
                Err(SqlError::unsupported("an aggregate in an upcaster", *offset))
            }
            _ => Ok(None),
        })
    };
    let number_type = |name: &QualifiedName| match source(name) {
        Ok(EventLookup::Event(field)) => field.column_type().number_type(),
        _ => NumberType::Unknown,
    };
    let bound = parse_expr(text).and_then(|mut expr| {
        expr.mark_integer_divisions(&number_type);
        bind(&expr)
    });
    bound.map_err(|error| (place.to_string(), error.into()))
}

fn source(name: &QualifiedName) -> Result<EventLookup, SqlError> {
    match name.steps.as_slice() {
        [PathStep::Field(first), ..] if first.eq_ignore_ascii_case("data") => {
            Some(EventLookup::Data(name.clone()))
        }
        [PathStep::Field(first)] => EventField::find(first).map(EventLookup::Event),
        _ => None,
    }
    .ok_or_else(|| SqlError::unknown_column(name, &EventField::names()))
}

/// An event as the expressions of an upcaster see it.
struct UpcastScope<'a> {
    event: &'a Event<'a>,
    dictionary: &'a mut Dictionary,
}

impl EvalScope<EventLookup> for UpcastScope<'_> {
    fn leaf(&mut self, source: &EventLookup) -> Result<Cell, EvaluateError> {
        let Self { event, dictionary } = self;
        Ok(match source {
            EventLookup::Event(EventField::Id) => dictionary.text(&event.id),
            EventLookup::Event(EventField::Source) => dictionary.text(event.source),
            EventLookup::Event(EventField::Subject) => dictionary.text(event.subject),
            EventLookup::Event(EventField::Type) => dictionary.text(event.event_type),
            EventLookup::Event(EventField::Time) => {
                event.time.map_or(Cell::NULL, Dictionary::moment)
            }
            EventLookup::Event(EventField::Position) => {
                dictionary.integer(whole(event.position.get()))
            }
            EventLookup::Event(EventField::Epoch) => dictionary.integer(whole(event.epoch.get())),
            EventLookup::Event(EventField::StreamVersion) => {
                dictionary.integer(whole(event.version))
            }
            EventLookup::Data(name) => {
                let Some(json) = part(event, name) else { return Ok(Cell::NULL) };
                let value = Value::from_json(json).ok_or_else(|| EvaluateError::Number {
                    path: name.to_string(),
                    text: json.text().chars().take(60).collect(),
                })?;
                dictionary.cell(&value)
            }
        })
    }

    fn dictionary(&mut self) -> &mut Dictionary {
        self.dictionary
    }
}

/// Returns the value at a path in an event's data.
fn part<'e>(event: &'e Event<'_>, name: &QualifiedName) -> Option<Json<'e>> {
    name.steps[1..].iter().try_fold(Json::from_checked(&event.data), |json, step| match step {
        PathStep::Field(field) => json.get(field),
        PathStep::Element(index) => json.elements().nth(*index),
    })
}

#[cfg(test)]
mod tests;
