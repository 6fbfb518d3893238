//! Conflict resolution for rows that several regions change without knowing of each other.
//!
//! A [`Row`] keeps the [`Change`]s that events of all regions made to it. Each change knows what
//! its region had seen. Two changes that had not seen each other are in conflict if they touch the
//! same data, and a [`Policy`] decides what the row shows:
//!
//! | policy | what the row shows | what is overruled |
//! |---|---|---|
//! | [`Policy::LastWriterWins`] | the last writer's change, on top of what it had seen | everything else |
//! | by field, [`Rule::LastWriterWins`] | the last write to each field | the other writes to that field |
//! | [`Rule::Counter`], [`Rule::Set`] | the sum of all amounts; all values that were not removed | nothing |
//! | [`Rule::Custom`] | the result of a function | the versions that it did not keep |
//! | [`Rule::Open`] | the value from before the conflict, until a person decides | nothing yet |
//!
//! "Last" means last in the order of the [`Stamp`]s. A row is resolved from the set of its changes
//! alone, so every region ends with the same row and the same conflicts, whatever the order of
//! delivery. Overruled changes stay in the [`Conflict`] and can be made again by a new event
//! ([`Change::restored`]).
//!
//! Where fields are resolved one by one, a delete removes only what it had seen. A row that
//! somebody wrote to concurrently stays, with those writes.
//!
//! ```
//! use std::sync::Arc;
//!
//! use everview_cluster::clock::{Region, Stamp, VersionVector};
//! use everview_cluster::conflict::{Change, Deed, Field, Policy, Row, Write};
//! use everview_core::{NewEvent, Value};
//!
//! let address = |region: u8, text: &str| Change {
//!     stamp: Stamp { region: Region::new(region), number: 1, ..Stamp::default() },
//!     seen: VersionVector::new(),
//!     event: Arc::new(NewEvent {
//!         id: "1".into(),
//!         source: format!("/region/{region}"),
//!         event_type: "Moved".into(),
//!         subject: "customer-7".into(),
//!         time: None,
//!         data: "{}".into(),
//!         attributes: Vec::new(),
//!     }),
//!     deed: Deed::write([("address", Write::Put(Value::text(text)))]),
//! };
//! let mut row = Row::new(Arc::new(Policy::by_field()));
//! row.insert(address(1, "Bern"))?;
//! row.insert(address(2, "Basel"))?;
//!
//! let resolved = row.resolve();
//! assert_eq!(resolved.fields.unwrap()["address"], Field::Value(Value::text("Basel")));
//! let conflict = &resolved.conflicts[0];
//! assert_eq!(conflict.overruled().next().unwrap().value, Some(Value::text("Bern")));
//! # Ok::<(), everview_cluster::conflict::ChangeError>(())
//! ```

mod lines;
mod policy;
mod report;
mod resolve;
mod row;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use everview_core::{NewEvent, Value};

use crate::clock::{Causality, Stamp, VersionVector};

pub use policy::{ChangeError, Custom, Policy, Resolution, Rule};
pub use report::{Basis, Conflict, Outcome, Version};
pub use row::{Field, Resolved, Row};

/// The effect of an event on a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// The identity of the event.
    pub stamp: Stamp,
    /// The events that its region had seen before, its own included.
    pub seen: VersionVector,
    /// The event.
    pub event: Arc<NewEvent>,
    /// The effect.
    pub deed: Deed,
}

/// An operation on a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Deed {
    /// Writes to these fields and leaves the others alone.
    Write(BTreeMap<Arc<str>, Write>),
    /// Deletes the row.
    Delete,
}

/// An operation on a field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Write {
    /// Sets the value.
    Put(Value),
    /// Adds an amount, which may be negative.
    Add(i64),
    /// Inserts these values into the set.
    Insert(Vec<Value>),
    /// Removes these values from the set, as far as their inserts were seen.
    Remove(Vec<Value>),
}

impl Change {
    /// Returns true if this change was made with knowledge of `other`.
    pub fn has_seen(&self, other: &Self) -> bool {
        self.seen.has_seen(&other.stamp)
    }

    /// Returns the relation to another change. Concurrent changes to the same data are in conflict.
    pub fn compare(&self, other: &Self) -> Causality {
        match (other.has_seen(self), self.has_seen(other)) {
            _ if self.stamp == other.stamp => Causality::Equal,
            (true, _) => Causality::Before,
            (false, true) => Causality::After,
            (false, false) => Causality::Concurrent,
        }
    }

    /// Returns the same change as a new event with this id. Since it has seen what overruled the
    /// old one, it prevails.
    pub fn restored(&self, id: String, stamp: Stamp, seen: VersionVector) -> Self {
        let event = NewEvent { id, time: Some(stamp.time.wall), ..(*self.event).clone() };
        Self { stamp, seen, event: Arc::new(event), deed: self.deed.clone() }
    }

    pub(crate) fn write(&self, field: &str) -> Option<&Write> {
        match &self.deed {
            Deed::Write(writes) => writes.get(field),
            Deed::Delete => None,
        }
    }

    fn is_delete(&self) -> bool {
        self.deed == Deed::Delete
    }
}

impl Deed {
    /// Creates an operation that writes to fields.
    pub fn write<'a>(writes: impl IntoIterator<Item = (&'a str, Write)>) -> Self {
        Self::Write(writes.into_iter().map(|(field, write)| (field.into(), write)).collect())
    }
}

#[cfg(test)]
mod tests;
