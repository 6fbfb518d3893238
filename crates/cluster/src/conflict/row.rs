//! A row with all changes made to it.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use everview_core::Value;

use super::{Change, ChangeError, Conflict, Policy};
use crate::clock::Region;

/// A row of a view that several regions write to, as the set of their changes.
///
/// The row keeps every change. A region may still send one that had not seen it, and the two are
/// then in conflict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    policy: Arc<Policy>,
    changes: BTreeMap<(Region, u64), Arc<Change>>,
}

/// The resolved state of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resolved {
    /// The fields; `None` if the row does not exist.
    pub fields: Option<BTreeMap<Arc<str>, Field>>,
    /// All conflicts, open or decided, in the agreed order.
    pub conflicts: Vec<Conflict>,
}

/// The resolved state of a field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Field {
    /// A value.
    Value(Value),
    /// The members of a set.
    Set(BTreeSet<Value>),
}

impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Value(value) => value.fmt(f),
            Self::Set(members) => {
                f.write_str("{")?;
                for (place, member) in members.iter().enumerate() {
                    let comma = if place == 0 { "" } else { ", " };
                    write!(f, "{comma}{member}")?;
                }
                f.write_str("}")
            }
        }
    }
}

impl Row {
    /// Creates a row without changes.
    pub const fn new(policy: Arc<Policy>) -> Self {
        Self { policy, changes: BTreeMap::new() }
    }

    /// Adds a change. One that the row already has is ignored.
    ///
    /// # Errors
    ///
    /// Returns an error if the rule of a field does not allow the change, or if the change claims
    /// to have seen itself.
    pub fn insert(&mut self, change: Change) -> Result<(), ChangeError> {
        self.policy.check(&change)?;
        let key = (change.stamp.region, change.stamp.number);
        self.changes.entry(key).or_insert_with(|| Arc::new(change));
        Ok(())
    }

    /// Adds all changes that another region has of the same row. Both must have the same policy.
    pub fn merge(&mut self, other: &Self) {
        for (key, change) in &other.changes {
            self.changes.entry(*key).or_insert_with(|| change.clone());
        }
    }

    /// Returns the changes by region, each region's in order.
    pub fn changes(&self) -> impl Iterator<Item = &Arc<Change>> {
        self.changes.values()
    }

    /// Resolves the row and its conflicts.
    pub fn resolve(&self) -> Resolved {
        let lines = self.changes.values().collect();
        match &*self.policy {
            Policy::LastWriterWins => super::resolve::whole(&lines),
            policy @ Policy::ByField { .. } => super::resolve::by_field(policy, &lines),
        }
    }
}
