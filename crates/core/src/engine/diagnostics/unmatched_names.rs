//! Finds names in the definitions that no event has. They may be misspelt.
//!
//! A log may have thousands of types, and an application hundreds of views. So the types are indexed once, and
//! each view looks up only those that it names.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt;

use crate::collections::sort;
use crate::engine::Engine;
use crate::log::FieldSearch;
use crate::sql::{Leaf, PathStep, QualifiedName, parse_expr};
use crate::suggest::{SpellingIndex, closest, is_alike};
use crate::{Clause, Log, Position, TableDefinition, ViewDefinition};

/// An event type or a field that a view and the events spell differently.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unmatched {
    /// The name of the view.
    pub view: String,
    /// The place in its definition, such as `on.OrderPlaced.set.total`.
    pub place: String,
    /// The type, or the field with its path from `data`.
    pub name: String,
    /// The number of events of this type that the view leaves out. 0 if the view uses the name and
    /// no event has it.
    pub events: u64,
    /// The most similar name on the other side.
    pub closest: Option<String>,
}

impl Unmatched {
    /// Returns true if the other side has the name with other capitals or punctuation.
    #[doc(hidden)]
    pub fn is_misspelt(&self) -> bool {
        self.closest.as_ref().is_some_and(|other| is_alike(other, &self.name))
    }
}

/// A field that no event has, with the most similar one that events have.
#[derive(Debug, Default)]
struct UnmatchedField {
    closest: Option<String>,
}

impl fmt::Display for Unmatched {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { view, place, name, events, closest } = self;
        match events {
            0 => write!(f, "view `{view}`, {place}: no event has `{name}`")?,
            1 => write!(f, "view `{view}`, {place}: an event is left out that is a `{name}`")?,
            _ => write!(
                f,
                "view `{view}`, {place}: {events} events are left out that are a `{name}`"
            )?,
        }
        match closest {
            Some(closest) => write!(f, "; there is `{closest}`"),
            None => Ok(()),
        }
    }
}

impl Engine {
    /// Returns the names in table views that no event of the log has. These are fields of the types
    /// that the views read, types that resemble those of other events, and all types of a view that
    /// reads no event.
    ///
    /// An engine that began with a snapshot, or has [a part of a log](Engine::set_partial), cannot
    /// know what the other events have. It returns only the names that its events spell with other
    /// capitals or punctuation.
    ///
    /// ```
    /// use everview::engine::Engine;
    ///
    /// assert!(Engine::default().unmatched().is_empty(), "without events, nothing is missed");
    /// ```
    #[doc(hidden)]
    pub fn unmatched(&self) -> Vec<Unmatched> {
        if self.log.types().all(|(_, count)| count == 0) {
            return Vec::new();
        }
        let tables = self.definitions.views.iter().filter_map(|(view, definition)| {
            let ViewDefinition::Table(table) = definition else { return None };
            Some((view, table))
        });
        let mentioned = tables.clone().flat_map(|(_, table)| type_names(table));
        let check = NameCheck::new(&self.log, mentioned, self.upcast_types().collect());
        let mut unmatched: Vec<_> =
            tables.flat_map(|(view, table)| check.table(view, table)).collect();
        // A window still knows the types and shapes of the events that it has forgotten.
        let has_snapshot = Position::START < self.log.base() && !self.log.is_window();
        if has_snapshot || self.rust_code.is_partial {
            unmatched.retain(Unmatched::is_misspelt);
        }
        unmatched
    }

    /// Sets whether the engine gets only some events of a log, as from a slice or a filter.
    #[doc(hidden)]
    pub const fn set_partial(&mut self, is_partial: bool) {
        self.rust_code.is_partial = is_partial;
    }

    /// Returns the event types from which or to which upcasters convert.
    fn upcast_types(&self) -> impl Iterator<Item = &str> {
        let declared = self.definitions.upcasters.iter();
        let declared = declared.flat_map(|(from, upcaster)| [from.as_str(), &upcaster.to]);
        let coded = self.rust_code.upcasters.iter();
        declared.chain(coded.flat_map(|coded| [coded.from.as_str(), &coded.to]))
    }
}

/// Compares table views with the events of a log. It refers to a type by its index in [`Log::types`].
struct NameCheck<'a> {
    log: &'a Log,
    /// All types with their numbers of events.
    types: Vec<(&'a str, u64)>,
    /// Those that have events.
    present: Vec<usize>,
    /// Upcasters produce other types and fields.
    upcast_types: Vec<&'a str>,
    spellings: SpellingIndex,
    fields: FieldSearch<'a>,
}

impl<'a> NameCheck<'a> {
    /// Prepares for views that mention these types.
    fn new(
        log: &'a Log,
        mentioned: impl Iterator<Item = &'a str>,
        upcast_types: Vec<&'a str>,
    ) -> Self {
        let types: Vec<_> = log.types().collect();
        let mut is_read = alloc::vec![false; types.len()];
        let mut reads_all = false;
        for name in mentioned {
            reads_all |= name == "*";
            if let Some(index) = log.type_index(name) {
                is_read[index] = true;
            }
        }
        if reads_all {
            is_read.fill(true);
        }
        Self {
            log,
            present: (0..types.len()).filter(|index| 0 < types[*index].1).collect(),
            upcast_types,
            spellings: SpellingIndex::new(types.iter().map(|(name, _)| *name)),
            fields: FieldSearch::new(log, &is_read),
            types,
        }
    }

    fn table(&self, view: &str, table: &TableDefinition) -> Vec<Unmatched> {
        let mentioned: Vec<&str> = type_names(table).collect();
        let is_upcast = |name: &&str| self.upcast_types.contains(name);
        let mut unmatched = Vec::new();
        let mut missing = Vec::new();
        for (names, clause) in &table.on {
            let names: Vec<&str> = names.split(',').map(str::trim).collect();
            let place = format!("on.{}", names.join(", "));
            for name in names.iter().filter(|name| **name != "*" && !is_upcast(name)) {
                if self.log.type_index(name).is_none() {
                    let closest = self.spellings.closest(name, &|index| {
                        let (other, events) = self.types[index];
                        0 < events && !mentioned.contains(&other)
                    });
                    let closest = closest.map(|index| self.types[index].0.into());
                    let [view, place, name] = [view, &place, name].map(String::from);
                    missing.push(Unmatched { view, place, name, events: 0, closest });
                }
            }
            if !names.iter().any(is_upcast) {
                let found = self.types_of(&names);
                for (part, text) in expressions(clause) {
                    let place = format!("{place}.{part}");
                    self.check_fields(view, &place, text, &found, &mut unmatched);
                }
            }
        }
        let read = self.types_of(&mentioned);
        let is_read = !read.is_empty() || mentioned.iter().any(is_upcast);
        missing.retain(|missing| missing.closest.is_some() || !is_read);
        // Without a similar type, the existing types are listed.
        for missing in &mut missing {
            let first = self.present.iter().take(5).map(|index| self.types[*index].0);
            missing.closest.get_or_insert_with(|| first.collect::<Vec<_>>().join("`, `"));
        }
        unmatched.extend(missing);
        if !mentioned.contains(&"*") {
            unmatched.extend(self.left_out(view, &mentioned));
        }
        if self.upcast_types.is_empty() {
            for text in table.key.iter().chain(&table.each) {
                self.check_fields(view, "key", text, &read, &mut unmatched);
            }
        }
        unmatched
    }

    /// Returns the types with events that some names stand for, in order.
    fn types_of(&self, names: &[&str]) -> Cow<'_, [usize]> {
        if names.contains(&"*") {
            return Cow::Borrowed(&self.present);
        }
        let mut found: Vec<_> = names.iter().filter_map(|name| self.log.type_index(name)).collect();
        sort::sort(&mut found, Ord::cmp);
        found.dedup();
        found.into()
    }

    /// Returns the types that a view does not read, although it reads one that is spelt alike.
    fn left_out(&self, view: &str, mentioned: &[&str]) -> impl Iterator<Item = Unmatched> {
        let read = mentioned.iter().filter(|name| self.log.type_index(name).is_some());
        let mut alike: Vec<(usize, &str)> =
            read.flat_map(|name| self.spellings.alike(name).map(|index| (index, *name))).collect();
        sort::sort(&mut alike, |a, b| a.0.cmp(&b.0));
        alike.dedup_by_key(|(index, _)| *index);
        alike.into_iter().filter_map(move |(index, closest)| {
            let (name, events) = self.types[index];
            let is_known = mentioned.contains(&name) || self.upcast_types.contains(&name);
            (0 < events && !is_known).then(|| {
                let [view, place, name] = [view, "on", name].map(String::from);
                Unmatched { view, place, name, events, closest: Some(closest.into()) }
            })
        })
    }

    /// Checks the fields of an expression against the events of these types.
    fn check_fields(
        &self,
        view: &str,
        place: &str,
        text: &str,
        types: &[usize],
        unmatched: &mut Vec<Unmatched>,
    ) {
        let Ok(expr) = parse_expr(text) else { return };
        if types.is_empty() {
            return;
        }
        expr.for_each_leaf(&mut |leaf| {
            let Leaf::Name(name) = leaf else { return };
            let Some(UnmatchedField { closest }) = self.missing_field(name, types) else { return };
            let view = view.to_string();
            let place = place.to_string();
            let name = name.to_string();
            let is_new = |known: &Unmatched| known.name != name;
            if unmatched.iter().all(is_new) {
                unmatched.push(Unmatched { view, place, name, events: 0, closest });
            }
        });
    }

    /// Returns the missing field with the most similar one, or `None` if an event has the field.
    fn missing_field(&self, name: &QualifiedName, types: &[usize]) -> Option<UnmatchedField> {
        let (PathStep::Field(root), path) = name.steps.split_first()? else { return None };
        let is = |name: &str| root.eq_ignore_ascii_case(name);
        let [first, ..] = path else {
            let is_missing =
                is("time") && !self.log.has_times() || is("subject") && !self.log.has_subjects();
            return is_missing.then_some(UnmatchedField::default());
        };
        if is("extension") && path.len() == 1 {
            return (!self.log.has_attribute(first)).then_some(UnmatchedField::default());
        }
        if !root.eq_ignore_ascii_case("data") || self.fields.has_field(types, path) {
            return None;
        }
        let known = self.fields.fields_beside(types, path);
        let Some((depth, PathStep::Field(last))) =
            path.iter().enumerate().nth(known.depth).filter(|_| !known.names.is_empty())
        else {
            return Some(UnmatchedField::default());
        };
        let found = closest(last, known.names.iter().map(String::as_str));
        let closest = found.map(|found| {
            let steps = name.steps[..=depth].iter().cloned().chain([PathStep::Field(found.into())]);
            QualifiedName { steps: steps.collect(), offset: 0 }.to_string()
        });
        Some(UnmatchedField { closest })
    }
}

/// Returns the event types that a view names, and `*` if it has that.
fn type_names(table: &TableDefinition) -> impl Iterator<Item = &str> {
    table.on.iter().flat_map(|(names, _)| names.split(',').map(str::trim))
}

/// Returns the expressions of a clause, each with its place in the clause.
pub(crate) fn expressions(clause: &Clause) -> impl Iterator<Item = (String, &str)> {
    let pairs =
        [("set", &clause.set), ("add", &clause.add), ("max", &clause.max), ("min", &clause.min)];
    let assigned = pairs.into_iter().flat_map(|(verb, pairs)| {
        pairs.iter().map(move |(column, text)| (format!("{verb}.{column}"), text.as_str()))
    });
    let appended = clause
        .append
        .iter()
        .map(|(column, append)| (format!("append.{column}"), append.value.as_str()));
    clause
        .when
        .iter()
        .map(|text| (String::from("when"), text.as_str()))
        .chain(assigned)
        .chain(appended)
}
