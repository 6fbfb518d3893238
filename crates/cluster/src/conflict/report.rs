//! Conflicts and their outcomes, as shown to people.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use everview_core::Value;

use super::Change;
use crate::clock::Stamp;

/// Concurrent changes that touched the same data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conflict {
    /// The field they wrote to; `None` if the conflict is about the whole row.
    pub field: Option<Arc<str>>,
    /// The versions in conflict, at least two, in the agreed order.
    pub versions: Vec<Version>,
    /// The rule that decided it.
    pub basis: Basis,
    /// The decision.
    pub outcome: Outcome,
    /// The first change that had seen all versions. It closes a conflict that was left open.
    pub settled: Option<Stamp>,
}

/// One of the changes in conflict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Version {
    /// The change.
    pub change: Arc<Change>,
    /// The value that it wrote to the field; `None` if the conflict is about the whole row.
    pub value: Option<Value>,
}

/// The rule that decided a conflict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Basis {
    /// The last one in the agreed order prevails.
    LastWriterWins,
    /// A delete does not remove what it had not seen.
    UnseenByDelete,
    /// The function with this name.
    Custom(Arc<str>),
    /// A person has to decide.
    Person,
}

/// The decision about a conflict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// These versions prevail.
    Kept(Vec<Stamp>),
    /// This value replaced all versions.
    Merged(Value),
    /// It was not decided.
    Open,
}

impl Conflict {
    /// Returns true if a person still has to decide.
    pub fn is_open(&self) -> bool {
        self.outcome == Outcome::Open && self.settled.is_none()
    }

    /// Returns the versions that do not show, in the agreed order; none before a decision.
    pub fn overruled(&self) -> impl Iterator<Item = &Version> {
        self.versions.iter().filter(|version| match &self.outcome {
            Outcome::Kept(kept) => !kept.contains(&version.change.stamp),
            Outcome::Merged(_) => true,
            Outcome::Open => self.settled.is_some(),
        })
    }

    /// Returns the reason for the decision in words.
    pub fn reason(&self) -> String {
        let count = self.versions.len();
        let kept = match &self.outcome {
            Outcome::Kept(kept) => kept.last(),
            Outcome::Merged(_) | Outcome::Open => None,
        };
        match (&self.basis, kept, &self.outcome) {
            (Basis::LastWriterWins, Some(kept), _) => {
                format!("the last of {count} in the agreed order is {kept}")
            }
            (Basis::UnseenByDelete, Some(kept), _) => format!("the delete had not seen {kept}"),
            (Basis::Custom(name), Some(kept), _) => format!("{name}: of {count}, it kept {kept}"),
            (Basis::Custom(name), None, Outcome::Merged(value)) => {
                format!("{name}: of {count}, it made {value}")
            }
            (basis, ..) => match self.settled {
                Some(settled) => format!("{basis} decided by {settled}"),
                None => format!("{basis} has to decide between {count}"),
            },
        }
    }
}

impl fmt::Display for Basis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LastWriterWins => f.write_str("last writer wins"),
            Self::UnseenByDelete => f.write_str("a delete deletes what it had seen"),
            Self::Custom(name) => f.write_str(name),
            Self::Person => f.write_str("a person"),
        }
    }
}
