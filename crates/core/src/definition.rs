//! Views as data: the content of a definitions file before an engine compiles it.
//!
//! The expressions are SQL text. An engine checks them when it gets the definitions, because it
//! knows the columns. `everview-sync` reads the file itself.

mod problem;

use alloc::{string::String, vec::Vec};
use core::time::Duration;

use crate::sql::NumberType;
pub use problem::{DefineError, DefineProblem, UpcasterProblem};

/// The declared views, in the order of the file.
///
/// The columns of a view are in the order in which its definition names them. That is why these
/// types have lists of pairs where other formats have maps.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Definitions {
    /// Each view's name and definition. Names are unique.
    pub views: Vec<(String, ViewDefinition)>,
    /// The indexes over the rows of the views.
    pub indexes: Vec<IndexDefinition>,
    /// The upcasters, each with the version that it starts from. They convert old events before the
    /// views see them. The versions are unique.
    pub upcasters: Vec<(String, Upcaster)>,
}

impl Definitions {
    /// Returns true if there are no views, indexes or upcasters.
    pub const fn is_empty(&self) -> bool {
        self.views.is_empty() && self.indexes.is_empty() && self.upcasters.is_empty()
    }

    /// Returns the view with this name.
    pub fn view(&self, name: &str) -> Option<&ViewDefinition> {
        self.views.iter().find(|(known, _)| known == name).map(|(_, view)| view)
    }
}

/// An index over the rows of a view. It is built when it is first read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct IndexDefinition {
    /// The view.
    pub view: String,
    /// The columns by which the rows are sorted, the first one first.
    pub columns: Vec<String>,
    /// True if no two rows should be equal in these columns. The index does not reject such rows
    /// but reports them.
    pub is_unique: bool,
}

/// Converts events of one version to the next.
///
/// Versions are named like event types, for example `OrderPlaced.v1`. All expressions see the event
/// as it was before the conversion, whose steps run in the order of the fields below. They change
/// the fields of the event's data, which must be an object, or null, which counts as an empty one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Upcaster {
    /// The version that the events get: the event type that projectors see, or the start of the
    /// next upcaster.
    pub to: String,
    /// The field that holds an event's version, such as `data.version`. With it, the upcaster of
    /// `OrderPlaced.v1` also converts the events of type `OrderPlaced` for which this field is 1.
    pub version: Option<String>,
    /// Renamed fields: the old name and the new one.
    pub rename: Vec<(String, String)>,
    /// Text fields that are split into several fields.
    pub split: Vec<(String, Split)>,
    /// Fields that get a value if they are missing or null, with the expression.
    pub default: Vec<(String, String)>,
    /// Fields that get a new value, with the expression.
    pub compute: Vec<(String, String)>,
    /// Fields that are removed.
    pub remove: Vec<String>,
}

/// How a text field is split.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Split {
    /// The separator.
    pub by: String,
    /// The fields for the parts. The last one takes the rest of the text. A field without a part is
    /// null.
    pub into: Vec<String>,
}

/// The definition of one view.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum ViewDefinition {
    /// A table view: events folded into rows by key.
    Table(TableDefinition),
    /// A derived view: its rows are always the result of this `SELECT` over other views.
    Query(String),
}

/// A table view: which row an event belongs to, and how it changes that row.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct TableDefinition {
    /// The expressions that make up the row's key, such as `subject` or `data.customer`.
    pub key: Vec<String>,
    /// The path of an array in the event's data, such as `data.items`. The clauses then run once
    /// for each element, which expressions refer to as `item`.
    pub each: Option<String>,
    /// The types and defaults of columns.
    pub columns: Vec<(String, ColumnDefinition)>,
    /// The clauses by event type, in order. The type is a list of types separated by commas, or `*` for
    /// all but a server's own, which begin with `everview.`. A type may occur several times. Clauses of `*` run first.
    pub on: Vec<(String, Clause)>,
    /// The rows that are removed automatically; none by default.
    pub retain: Retain,
}

impl TableDefinition {
    /// Stands for the types that `*` leaves out.
    pub(crate) const SERVER_TYPES: &str = "everview.*";

    /// Returns a view with a row for each event that a clause applies to. It is for searches, which also
    /// cover the events of a server itself.
    #[doc(hidden)]
    pub fn of_events(clause: Clause) -> Self {
        let on = [("*".into(), clause.clone()), (Self::SERVER_TYPES.into(), clause)].into();
        Self { key: ["position".into()].into(), on, ..Self::default() }
    }
}

/// Returns true for the type of an event that a server writes about itself, as in its audit.
pub(crate) fn is_server_type(event_type: &str) -> bool {
    event_type.starts_with("everview.")
}

/// How long a table view keeps a row that no longer changes.
///
/// With both limits, a row is removed as soon as one of them applies.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Retain {
    /// The longest time since the last event that changed the row. The clock is the latest time of
    /// all events so far, in log order.
    pub time: Option<Duration>,
    /// The largest number of rows. If there are more, the row that has not changed for the most
    /// events is removed.
    pub rows: Option<u64>,
}

/// The type and the default of a column of a table view.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct ColumnDefinition {
    /// The type of the values other than NULL. An event that would store another type is refused.
    pub column_type: Option<ColumnType>,
    /// The value in a new row, as a constant expression. Without one it is NULL.
    pub default: Option<String>,
}

/// The type of a column's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ColumnType {
    /// True or false.
    Boolean,
    /// A 64-bit integer.
    Integer,
    /// An exact decimal. Integers become decimals.
    Decimal,
    /// A text.
    Text,
    /// A point in time. Texts such as `2026-01-02T03:04:05+01:00` are converted to UTC.
    Time,
}

impl ColumnType {
    /// Returns the type of its numbers, which decides how they divide.
    pub(crate) const fn number_type(self) -> NumberType {
        match self {
            Self::Boolean | Self::Integer => NumberType::Integer,
            Self::Decimal => NumberType::Decimal,
            Self::Text | Self::Time => NumberType::Unknown,
        }
    }

    /// All types.
    pub const ALL: [Self; 5] =
        [Self::Boolean, Self::Integer, Self::Decimal, Self::Text, Self::Time];

    /// Returns its name in a definitions file.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Boolean => "boolean",
            Self::Integer => "integer",
            Self::Decimal => "decimal",
            Self::Text => "text",
            Self::Time => "time",
        }
    }

    /// Returns the type with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|column_type| column_type.name() == name)
    }
}

/// How an event of one type changes its row.
///
/// A missing row is created, unless the clause deletes. All expressions see the row as it was
/// before the clause.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Clause {
    /// The condition under which the rest applies. Without one it always does.
    pub when: Option<String>,
    /// Columns and the expressions that they are set to.
    pub set: Vec<(String, String)>,
    /// Columns and the expressions that are added to them. A missing number counts as 0.
    pub add: Vec<(String, String)>,
    /// Columns that keep the largest of their values. NULL is ignored.
    pub max: Vec<(String, String)>,
    /// Columns that keep the smallest of their values. NULL is ignored.
    pub min: Vec<(String, String)>,
    /// List columns, and the element that each gets at its end.
    pub append: Vec<(String, Append)>,
    /// Removes the row.
    pub delete: bool,
}

/// An element that is appended to a list. The column holds the list as a JSON array.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Append {
    /// The expression of the element; NULL is not appended.
    pub value: String,
    /// The maximum number of elements in the list, from 1 to [`Append::LONGEST`]. The first ones are removed.
    pub limit: u32,
}

impl Append {
    /// The maximum number of elements that any list may have.
    pub const LONGEST: u32 = 1_000;
}
