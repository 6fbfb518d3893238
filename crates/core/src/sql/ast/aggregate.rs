//! The parameters of the aggregates that make lists and statistics.

/// An aggregate that lists values in an order. Its argument is a call of
/// [`JsonFunction::Entry`](super::json::JsonFunction::Entry).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ListAggregate {
    pub(crate) form: ListForm,
    /// True if the result for no rows is NULL, not empty JSON.
    pub(crate) is_nullable: bool,
    pub(crate) is_distinct: bool,
    /// A bit for each term to sort by, set if it is descending.
    pub(crate) downwards: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListForm {
    Array,
    Object,
    /// A text with separators.
    Joined,
}

impl ListAggregate {
    /// The number of arguments of an entry before the terms to sort by.
    pub(crate) const VALUES: usize = 2;

    /// The maximum number of terms to sort by.
    pub(crate) const MAX_TERMS: usize = 64;

    pub(crate) fn is_json(self) -> bool {
        self.form != ListForm::Joined
    }

    pub(crate) const fn name(self) -> &'static str {
        match self.form {
            ListForm::Array => "json_group_array",
            ListForm::Object => "json_group_object",
            ListForm::Joined => "group_concat",
        }
    }

    /// Returns the text for no rows, or `None` if that is NULL.
    pub(crate) const fn empty(self) -> Option<&'static str> {
        match self.form {
            ListForm::Array if !self.is_nullable => Some("[]"),
            ListForm::Object if !self.is_nullable => Some("{}"),
            _ => None,
        }
    }
}

/// The value at a fraction of the way through the sorted values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Percentile {
    /// In parts of [`Percentile::WHOLE`].
    pub(crate) fraction: u64,
    pub(crate) choice: PercentileChoice,
    pub(crate) is_downwards: bool,
}

impl Percentile {
    /// The digits of a fraction.
    pub(crate) const DIGITS: u32 = 18;
    pub(crate) const WHOLE: u64 = 10_u64.pow(Self::DIGITS);
}

/// The result of a percentile that lies between two values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PercentileChoice {
    Interpolated,
    /// The first value with which the fraction of all values is reached, as in standard SQL.
    Reaching,
    /// The first of the two, as in SQLite.
    Former,
}

/// A variance or a standard deviation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct VarianceKind {
    /// True for the standard deviation.
    pub(crate) is_root: bool,
    /// True if the divisor is one less than the number of values.
    pub(crate) is_sample: bool,
}
