//! The functions that make JSON.

/// A function that makes or measures JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum JsonFunction {
    Array,
    /// A value of a nested column as the JSON that programs get for it. Such a column also holds plain texts,
    /// as for an enum's variant without content. Only the binder writes this call.
    Document,
    /// The elements of `json_each`. A query computes them as rows.
    Each,
    /// The contribution of a row to a list: its value, a name or separator, and the terms to sort
    /// by. The aggregate evaluates each of them.
    Entry,
    Length,
    Object,
    /// `json(text)`: checks that a text is JSON, and removes its spaces.
    Parse,
    /// `json_quote(value)`: a value as JSON.
    Quote,
    /// A number that identifies a row, by which `json_each` is joined. A query computes it.
    RowNumber,
}

/// The maximum number of values of one `json_array` or `json_object`. Each has a bit in
/// [`Function::Json`].
const MAX_VALUES: usize = 64;

impl JsonFunction {
    pub(super) fn find(name: &str) -> Option<Self> {
        Some(match name.replacen("jsonb", "json", 1).as_str() {
            "json" => Self::Parse,
            "json_array" | "json_build_array" => Self::Array,
            "json_array_length" => Self::Length,
            "json_object" | "json_build_object" => Self::Object,
            "json_quote" | "to_json" => Self::Quote,
            _ => return None,
        })
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Array | Self::Entry => "json_array",
            Self::Each | Self::RowNumber => "json_each",
            Self::Length => "json_array_length",
            Self::Object => "json_object",
            Self::Document | Self::Parse => "json",
            Self::Quote => "json_quote",
        }
    }

    /// Returns the minimum and maximum number of arguments, and both in words.
    pub(super) const fn arguments(self) -> (usize, usize, &'static str) {
        match self {
            Self::Array => (0, MAX_VALUES, "at most 64 arguments"),
            Self::Object => (0, 2 * MAX_VALUES, "at most 64 pairs of a name and a value"),
            _ => (1, 1, "1 argument"),
        }
    }

    /// Returns the bit of an argument that becomes a value in JSON, or 0 for other arguments.
    pub(crate) const fn bit(self, argument: usize) -> u64 {
        match self {
            Self::Array => 1 << argument,
            Self::Object if argument % 2 == 1 => 1 << (argument / 2),
            Self::Entry | Self::Quote if argument == 0 => 1,
            _ => 0,
        }
    }
}
