//! Finds names in the definitions that no event has. They may be misspelt.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt;

use crate::engine::Engine;
use crate::sql::{Leaf, PathStep, QualifiedName, parse_expr};
use crate::suggest::{closest, is_alike};
use crate::{Clause, Position, TableDefinition, ViewDefinition};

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
    /// use everview_core::Engine;
    ///
    /// assert!(Engine::default().unmatched().is_empty(), "without events, nothing is missed");
    /// ```
    pub fn unmatched(&self) -> Vec<Unmatched> {
        let mut unmatched = Vec::new();
        if self.log.types().all(|(_, count)| count == 0) {
            return unmatched;
        }
        for (view, definition) in &self.definitions.views {
            if let ViewDefinition::Table(table) = definition {
                self.check_table(view, table, &mut unmatched);
            }
        }
        // A window still knows the types and shapes of the events that it has forgotten.
        let has_snapshot = Position::START < self.log.base() && !self.log.is_window();
        if has_snapshot || self.rust_code.is_partial {
            unmatched.retain(Unmatched::is_misspelt);
        }
        unmatched
    }

    /// Sets whether the engine gets only some events of a log, as from a slice or a filter.
    pub const fn set_partial(&mut self, is_partial: bool) {
        self.rust_code.is_partial = is_partial;
    }

    fn check_table(&self, view: &str, table: &TableDefinition, unmatched: &mut Vec<Unmatched>) {
        let types: Vec<&str> =
            self.log.types().filter(|(_, count)| *count > 0).map(|(name, _)| name).collect();
        // Upcasters produce other types and fields.
        let upcast_types: Vec<&str> = self.upcast_types().collect();
        let mentioned: Vec<&str> =
            table.on.iter().flat_map(|(names, _)| names.split(',').map(str::trim)).collect();
        let others = || types.iter().copied().filter(|name| !mentioned.contains(name));
        let mut missing = Vec::new();
        let mut read: Vec<&str> = Vec::new();
        for (names, clause) in &table.on {
            let names: Vec<&str> = names.split(',').map(str::trim).collect();
            let place = format!("on.{}", names.join(", "));
            for name in names.iter().filter(|name| **name != "*") {
                if !types.contains(name) && !upcast_types.contains(name) {
                    let closest = closest(name, others()).map(String::from);
                    let view = view.to_string();
                    let name = (*name).to_string();
                    let place = place.clone();
                    missing.push(Unmatched { view, place, name, events: 0, closest });
                }
            }
            let found: Vec<&str> = types
                .iter()
                .copied()
                .filter(|name| names.contains(&"*") || names.contains(name))
                .collect();
            if !names.iter().any(|name| upcast_types.contains(name)) {
                for (part, text) in expressions(clause) {
                    let place = format!("{place}.{part}");
                    self.check_fields(view, &place, text, &found, unmatched);
                }
            }
            read.extend(found);
        }
        let is_read = !read.is_empty() || mentioned.iter().any(|name| upcast_types.contains(name));
        missing.retain(|missing| missing.closest.is_some() || !is_read);
        // Without a similar type, the existing types are listed.
        for missing in &mut missing {
            if missing.closest.is_none() {
                missing.closest =
                    Some(types.iter().take(5).copied().collect::<Vec<_>>().join("`, `"));
            }
        }
        unmatched.extend(missing);
        // Without `*`, only as many types are read as the definition names.
        let reads_all = mentioned.contains(&"*");
        let is_left_out = |(name, events): &(&str, u64)| {
            *events > 0 && !reads_all && !read.contains(name) && !upcast_types.contains(name)
        };
        for (name, events) in self.log.types().filter(is_left_out) {
            if let Some(closest) = read.iter().find(|read| is_alike(read, name)) {
                let view = view.to_string();
                let place = "on".into();
                let name = name.to_string();
                let closest = Some((*closest).to_string());
                unmatched.push(Unmatched { view, place, name, events, closest });
            }
        }
        if upcast_types.is_empty() {
            for text in table.key.iter().chain(&table.each) {
                self.check_fields(view, "key", text, &read, unmatched);
            }
        }
    }

    /// Returns the event types from which or to which upcasters convert.
    fn upcast_types(&self) -> impl Iterator<Item = &str> {
        let declared = self.definitions.upcasters.iter();
        let declared = declared.flat_map(|(from, upcaster)| [from.as_str(), &upcaster.to]);
        let coded = self.rust_code.upcasters.iter();
        declared.chain(coded.flat_map(|coded| [coded.from.as_str(), &coded.to]))
    }

    /// Checks the fields of an expression against the events of these types.
    fn check_fields(
        &self,
        view: &str,
        place: &str,
        text: &str,
        types: &[&str],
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
            let is_new = |known: &Unmatched| known.view != view || known.name != name;
            if unmatched.iter().all(is_new) {
                unmatched.push(Unmatched { view, place, name, events: 0, closest });
            }
        });
    }

    /// Returns the missing field with the most similar one, or `None` if an event has the field.
    fn missing_field(&self, name: &QualifiedName, types: &[&str]) -> Option<UnmatchedField> {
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
        if !root.eq_ignore_ascii_case("data") || self.log.has_field(types, path) {
            return None;
        }
        let known = self.log.fields_beside(types, path);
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
