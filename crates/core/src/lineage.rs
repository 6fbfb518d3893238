//! Column lineage: the fields of events behind each column of a view, and how the view uses them.
//!
//! ```text
//! data.state ─► orders.state ─► WHERE state = 'paid' ─► the rows of `paid`
//! ```
//!
//! [`Engine::lineage`](crate::Engine::lineage) walks the bound form of each view, after those that it
//! reads. So comments, aliases and `*` make no difference, and nobody has to search SQL for a name.
//!
//! Unknown means read: a view in Rust, and one behind an upcaster, may read every field. A field that is
//! reported as unread changes no row, except by making it fail, and such a row is reported as stale.

mod tracer;

#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::Value;
pub(crate) use tracer::Tracer;

/// The lineage of all views of an engine.
#[derive(Debug, Clone, Default)]
pub struct Lineage {
    pub(crate) views: BTreeMap<String, ViewLineage>,
    /// The types that upcasters convert, each with those that they may give it.
    pub(crate) upcast_types: BTreeMap<String, Vec<String>>,
}

/// The lineage of one view.
#[derive(Debug, Clone, Default)]
pub(crate) struct ViewLineage {
    pub(crate) columns: Vec<Origins>,
    /// The fields behind its keys, conditions and order, and behind those of its sources.
    pub(crate) rows: Origins,
    /// Its own name, and those of all views that it reads, directly or not.
    pub(crate) basis: BTreeSet<String>,
    /// The uses in its own definition.
    pub(crate) uses: Vec<(Origin, FieldUse)>,
    /// The constants that its columns may have, or those of its sources.
    pub(crate) constants: BTreeSet<Value>,
    /// True if it or a source has more rows now than the limit of an order.
    pub(crate) is_cut: bool,
}

/// The fields behind a value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Origins {
    pub(crate) fields: BTreeSet<Origin>,
    /// The constants that an expression may give. Columns have none.
    pub(crate) constants: Vec<Value>,
}

/// A field of an event's data, on its way to a value.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Origin {
    /// `*` stands for all types.
    pub(crate) event_type: Arc<str>,
    /// None stands for the whole data.
    pub(crate) field: Option<Arc<str>>,
    pub(crate) flow: Flow,
    /// True if `enum` has given it an order.
    pub(crate) is_enum: bool,
    pub(crate) conversion: Option<TextConversion>,
}

/// A function that was applied to a field before any other could change it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum TextConversion {
    /// A cast to a text.
    Cast,
    /// `lower` or `upper`.
    Case,
    /// `rtrim` or `trim` of spaces.
    Trim,
}

/// How much of a field is in a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Flow {
    /// It only decides the value, as in a condition or a count, or the value is a part of it.
    Decides,
    Computed,
    Unchanged,
}

/// An operation on the values of a field.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct FieldUse {
    /// The operation.
    pub kind: UseKind,
    /// The constants with which it compares the unchanged values.
    pub constants: Vec<Value>,
    /// True if `enum` has given the values an order.
    pub is_enum: bool,
    /// True if it works on something that is computed from the values, or matches them with a pattern.
    pub is_computed: bool,
    /// The function through which the values have passed first.
    pub conversion: Option<TextConversion>,
}

/// The kinds of a [`FieldUse`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum UseKind {
    /// `ORDER BY`, `<`, `MIN` and their like.
    Ordered,
    /// `=`, `IN`, `LIKE` and their like.
    Compared,
    /// A key, `GROUP BY`, `DISTINCT` or `PARTITION BY`.
    Grouped,
    /// A sum, an average or arithmetic.
    Aggregated,
    /// `length`.
    Measured,
}

impl Lineage {
    /// Returns the names of the views.
    pub fn views(&self) -> impl Iterator<Item = &str> {
        self.views.keys().map(String::as_str)
    }

    /// Returns a view and all that it reads, directly or not.
    pub fn basis(&self, view: &str) -> impl Iterator<Item = &str> + use<'_> {
        self.views.get(view).into_iter().flat_map(|view| &view.basis).map(String::as_str)
    }

    /// Returns true if anything in a view may depend on a field in the events of a type, or for `*` of any.
    pub fn reads(&self, view: &str, event_type: &str, field: &str) -> bool {
        self.origins(view).any(|origin| self.may_be(origin, event_type, field))
    }

    /// Returns true if a view may do more with a field than to show it.
    pub fn decides_by(&self, view: &str, event_type: &str, field: &str) -> bool {
        let mut deciding = self.origins(view).filter(|origin| origin.flow == Flow::Decides);
        deciding.any(|origin| self.may_be(origin, event_type, field))
    }

    /// Returns the operations of a view's own definition on a field, whichever views it has passed.
    pub fn uses<'a>(
        &'a self,
        view: &str,
        event_type: &'a str,
        field: &'a str,
    ) -> impl Iterator<Item = &'a FieldUse> + use<'a> {
        let uses = self.views.get(view).into_iter().flat_map(|view| &view.uses);
        uses.filter(move |(origin, _)| self.is_field(origin, event_type, field))
            .map(|(_, operation)| operation)
    }

    /// Returns the conversion of a field on each way by which its values reach a view's column with an index.
    pub fn conversions<'a>(
        &'a self,
        view: &str,
        column: usize,
        event_type: &'a str,
        field: &'a str,
    ) -> impl Iterator<Item = Option<TextConversion>> + use<'a> {
        let origins = self.views.get(view).and_then(|view| view.columns.get(column));
        let origins = origins.into_iter().flat_map(|it| &it.fields);
        origins
            .filter(move |it| it.flow != Flow::Decides && self.is_field(it, event_type, field))
            .map(|origin| origin.conversion)
    }

    /// Returns true if a view or one of its sources had more rows than its `LIMIT`, `OFFSET` or `QUALIFY`
    /// counts, when the lineage was taken.
    pub fn is_cut(&self, view: &str) -> bool {
        self.views.get(view).is_some_and(|view| view.is_cut)
    }

    /// Returns true if a value in a view's rows may come from the definitions, and not from an event.
    pub fn has_constant(&self, view: &str, value: &Value) -> bool {
        self.views.get(view).is_some_and(|view| view.constants.contains(value))
    }

    fn origins(&self, view: &str) -> impl Iterator<Item = &Origin> + use<'_> {
        let views = self.views.get(view).into_iter();
        views.flat_map(|view| view.columns.iter().chain([&view.rows])).flat_map(|it| &it.fields)
    }

    fn is_field(&self, origin: &Origin, event_type: &str, field: &str) -> bool {
        origin.field.as_deref() == Some(field) && self.may_be(origin, event_type, field)
    }

    fn may_be(&self, origin: &Origin, event_type: &str, field: &str) -> bool {
        let is_read = |name: &str| name == "*" || ["*", name].contains(&&*origin.event_type);
        let upcast = self.upcast_types.iter().filter(|(from, _)| ["*", from].contains(&event_type));
        let is_upcast = upcast.flat_map(|(_, ends)| ends).any(|it| is_read(it));
        is_upcast || is_read(event_type) && origin.field.as_deref().is_none_or(|it| it == field)
    }
}

impl Origins {
    pub(crate) fn of_field(event_type: &str, field: Option<&str>, flow: Flow) -> Self {
        let origin = Origin {
            event_type: event_type.into(),
            field: field.map(Into::into),
            flow,
            is_enum: false,
            conversion: None,
        };
        Self { fields: [origin].into(), constants: Vec::new() }
    }

    pub(crate) fn of_constant(value: Value) -> Self {
        Self { fields: BTreeSet::new(), constants: [value].into() }
    }

    /// Returns the same origins for a value that is ordered by the labels of an enum.
    pub(crate) fn in_enum_order(self) -> Self {
        let fields = self.fields.into_iter().map(|it| Origin { is_enum: true, ..it }).collect();
        Self { fields, constants: self.constants }
    }

    /// Returns the same origins after a function, which is noted for the fields that were unchanged.
    pub(crate) fn converted(self, conversion: TextConversion) -> Self {
        let converted = |origin: Origin| match origin.flow {
            Flow::Unchanged => Origin { conversion: Some(conversion), ..origin },
            _ => origin,
        };
        Self { fields: self.fields.into_iter().map(converted).collect(), constants: self.constants }
    }

    /// Adds the fields behind another value, of which this one has at most so much.
    pub(crate) fn add(&mut self, other: &Self, most: Flow) {
        let weakened = |origin: &Origin| Origin { flow: origin.flow.min(most), ..origin.clone() };
        self.fields.extend(other.fields.iter().map(weakened));
    }

    /// Returns the origins of a value that has at most so much of some others.
    pub(crate) fn of_all<'a>(others: impl IntoIterator<Item = &'a Self>, most: Flow) -> Self {
        let mut all = Self::default();
        for other in others {
            all.add(other, most);
            if most == Flow::Unchanged {
                all.constants.extend_from_slice(&other.constants);
            }
        }
        all
    }
}
