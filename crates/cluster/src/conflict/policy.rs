//! The policies and rules for resolving conflicts.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use core::fmt;

use everview_core::Value;

use super::{Change, Deed, Version, Write};
use crate::clock::Region;

/// The way the rows of a view are resolved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Policy {
    /// The last writer wins the whole row. Its fields can only be [`Write::Put`].
    LastWriterWins,
    /// Each field is resolved on its own.
    ByField {
        /// The rule for all other fields.
        rule: Rule,
        /// The rules of single fields.
        fields: BTreeMap<Arc<str>, Rule>,
    },
}

/// The way a field is resolved when writes to it are in conflict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Rule {
    /// The last write in the agreed order wins.
    LastWriterWins,
    /// The sum of all amounts (a PN-counter). Accepts only [`Write::Add`].
    Counter,
    /// The set of inserted values (an OR-set). Accepts only [`Write::Insert`] and
    /// [`Write::Remove`]. A remove takes away the inserts it had seen; others stay.
    Set,
    /// A function decides.
    Custom(Custom),
    /// A person decides. The value from before the conflict shows until somebody who has seen all
    /// versions writes again.
    Open,
}

/// A function that resolves conflicts, with a name to show.
///
/// It gets the versions in the agreed order, and must depend on nothing else, or regions differ.
#[derive(Clone)]
pub struct Custom {
    name: Arc<str>,
    resolve: Arc<Resolve>,
}

type Resolve = dyn Fn(&str, &[Version]) -> Resolution + Send + Sync;

/// The decision of a [`Custom`] function.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Resolution {
    /// The version with this index prevails. If there is none, the conflict stays open.
    Keep(usize),
    /// This value replaces all versions.
    Value(Value),
    /// A person has to decide.
    Open,
}

/// The reason why a change was refused. The row is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ChangeError {
    /// The policy has no rule for what the change does.
    #[error("expected the field `{field}` to be {expected}, found it {found}")]
    Rule {
        /// The field.
        field: Arc<str>,
        /// The operations that its rule allows.
        expected: &'static str,
        /// The operation of the change.
        found: &'static str,
    },
    /// The change claims to have seen itself, or a later change of its region.
    #[error("expected to have seen fewer than {expected} of {region}, found {found}")]
    SeesItself {
        /// The region that made it.
        region: Region,
        /// Its own number.
        expected: u64,
        /// The number of changes of its region that it claims to have seen.
        found: u64,
    },
}

impl Policy {
    /// Each field on its own; the last writer wins.
    pub const fn by_field() -> Self {
        Self::ByField { rule: Rule::LastWriterWins, fields: BTreeMap::new() }
    }

    /// Adds a rule for a field. A policy for the whole row becomes one by field.
    pub fn with(self, field: &str, rule: Rule) -> Self {
        let (others, mut fields) = match self {
            Self::LastWriterWins => (Rule::LastWriterWins, BTreeMap::new()),
            Self::ByField { rule, fields } => (rule, fields),
        };
        fields.insert(field.into(), rule);
        Self::ByField { rule: others, fields }
    }

    pub(super) fn rule(&self, field: &str) -> &Rule {
        match self {
            Self::LastWriterWins => &Rule::LastWriterWins,
            Self::ByField { rule, fields } => fields.get(field).unwrap_or(rule),
        }
    }

    /// Checks that the policy has a rule for everything the change does.
    pub(crate) fn check(&self, change: &Change) -> Result<(), ChangeError> {
        let region = change.stamp.region;
        let expected = change.stamp.number;
        let found = change.seen.get(region);
        if expected <= found {
            return Err(ChangeError::SeesItself { region, expected, found });
        }
        let Deed::Write(writes) = &change.deed else {
            return Ok(());
        };
        for (field, write) in writes {
            let (expected, fits) = match self.rule(field) {
                Rule::Counter => ("added to", matches!(write, Write::Add(_))),
                Rule::Set => (
                    "inserted into or removed from",
                    matches!(write, Write::Insert(_) | Write::Remove(_)),
                ),
                Rule::LastWriterWins | Rule::Custom(_) | Rule::Open => {
                    ("put", matches!(write, Write::Put(_)))
                }
            };
            if !fits {
                let field = field.clone();
                let found = write.name();
                return Err(ChangeError::Rule { field, expected, found });
            }
        }
        Ok(())
    }
}

impl Write {
    const fn name(&self) -> &'static str {
        match self {
            Self::Put(_) => "put",
            Self::Add(_) => "added to",
            Self::Insert(_) => "inserted into",
            Self::Remove(_) => "removed from",
        }
    }
}

impl Custom {
    /// Creates a rule from a name and a function.
    ///
    /// ```
    /// use everview_cluster::conflict::{Custom, Policy, Resolution, Rule};
    ///
    /// let highest = Custom::new("the highest bid", |_, versions| {
    ///     let places = 0..versions.len();
    ///     places.max_by_key(|place| &versions[*place].value).map_or(Resolution::Open, Resolution::Keep)
    /// });
    /// let policy = Policy::by_field().with("bid", Rule::Custom(highest));
    /// # let _ = policy;
    /// ```
    pub fn new(
        name: &str,
        resolve: impl Fn(&str, &[Version]) -> Resolution + Send + Sync + 'static,
    ) -> Self {
        Self { name: name.into(), resolve: Arc::new(resolve) }
    }

    pub(super) fn resolve(&self, field: &str, versions: &[Version]) -> Resolution {
        (self.resolve)(field, versions)
    }

    /// Returns the name.
    pub fn name(&self) -> String {
        (*self.name).into()
    }
}

impl fmt::Debug for Custom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Custom").field(&self.name).finish()
    }
}

impl PartialEq for Custom {
    /// Compares names, since functions cannot be compared.
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Custom {}
