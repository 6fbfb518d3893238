//! Notices about an input: what its reader assumed, dropped or did not find.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

/// A notice about an input. It may mean that the input should have been read in another way.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// The name of the input.
    pub input: String,
    /// The first line that it is about, from 1.
    pub line: u64,
    /// The number of times that it occurred.
    pub count: u64,
    /// The kind of notice, with its first example.
    pub remark: NoticeKind,
}

/// The content of a notice, with the first example.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoticeKind {
    /// Events that the log already has. They were dropped.
    Repeated {
        /// The id of the first.
        id: String,
    },
    /// Events with the id of another event but different content. Each was added as an event of its
    /// own.
    SameId {
        /// The id of the first.
        id: String,
        /// The id that it got instead.
        given: String,
    },
    /// The records are the elements of a list within each object, whose other members are left out.
    Wrapped {
        /// The path of the list.
        list: String,
    },
    /// Text before the JSON of a line. It was left out.
    TextBefore {
        /// The beginning of the first such text.
        text: String,
    },
    /// Values of a CSV file that are not numbers, in a column that began with numbers only. They
    /// were read as strings.
    OddValue {
        /// The first of them.
        value: String,
        /// The column that it is in.
        column: String,
    },
    /// Numbers of a CSV file whose point or comma may be a decimal mark or a thousands separator.
    /// It was read as a decimal mark.
    UnclearNumber {
        /// The first of them.
        value: String,
        /// The column that it is in.
        column: String,
    },
    /// Columns of a CSV file with the same name. The first keeps it, and the others get a number.
    SameColumn {
        /// The name.
        column: String,
        /// The name of the second one.
        given: String,
    },
    /// The header of a CSV file is not in the first line. The text above it was taken for a title.
    Title,
    /// A CSV file has a header and no rows.
    NoRows,
    /// A field of the mapping is in no record.
    NoField {
        /// The field.
        field: String,
        /// The part of the event that it was meant for.
        role: &'static str,
        /// A field of the records with a similar name.
        closest: Option<String>,
    },
    /// Events without the field that names their stream. They are in the stream of their source.
    NoSubject {
        /// The field.
        field: String,
        /// The stream that they are in.
        stream: String,
    },
    /// The two digits of the year may come first or last in the dates.
    UnclearYear {
        /// True if they were read as coming first.
        is_first: bool,
    },
    /// Numbers late in a CSV file that differ from earlier ones only in the zeros at their end, as the
    /// versions `1.10` and `1.1` do. They were read as equal.
    TrailingZeros {
        /// The first of them.
        value: String,
        /// The column that it is in.
        column: String,
    },
    /// Records with an empty id, source or type. They were read with the default in its place.
    EmptyField {
        /// The field that is empty in the first of them.
        field: String,
        /// The part of the event that the field holds, such as `type`.
        role: &'static str,
    },
}

impl NoticeKind {
    /// Returns true if the events may be wrong as they were read, and an option of the input would decide.
    pub const fn is_guess(&self) -> bool {
        matches!(self, Self::NoField { .. } | Self::UnclearNumber { .. } | Self::UnclearYear { .. })
    }
}

impl Notice {
    fn write_place(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { input, line, remark, .. } = self;
        match remark {
            NoticeKind::NoRows
            | NoticeKind::UnclearYear { .. }
            | NoticeKind::NoField { .. }
            | NoticeKind::NoSubject { .. } => write!(f, "{input}: "),
            _ => write!(f, "{input}, line {line}: "),
        }
    }
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_place(f)?;
        let Self { count, remark, .. } = self;
        let events = if *count == 1 { "event" } else { "events" };
        match remark {
            NoticeKind::Repeated { id } => {
                write!(f, "{count} {events} dropped that the log has already, such as `{id}`")
            }
            NoticeKind::SameId { id, given } => write!(
                f,
                "{count} {events} with the same id as another one but not the same content, such as \
                 `{id}`: each is an event of its own, with an id such as `{given}`"
            ),
            NoticeKind::Wrapped { list } => {
                write!(f, "the records are the elements of `{list}`; what stands beside it is left out")
            }
            NoticeKind::TextBefore { text } => {
                let lines = if *count == 1 { "line" } else { "lines" };
                write!(f, "left out the text before the JSON of {count} {lines}, such as `{text}`")
            }
            NoticeKind::OddValue { value, column } => {
                let values = if *count == 1 { "value" } else { "values" };
                write!(
                    f,
                    "{count} {values} read as text in a column of numbers, such as `{value}` in `{column}`"
                )
            }
            NoticeKind::UnclearNumber { value, column } => write!(
                f,
                "`{value}` in `{column}` is read as a number with a fraction, not with thousands: nothing else in \
                 the file tells"
            ),
            NoticeKind::TrailingZeros { value, column } => write!(
                f,
                "`{value}` in `{column}` is read as a number, and equals an earlier one with other zeros at its \
                 end; if these are codes, name the column `{column}_code`"
            ),
            NoticeKind::SameColumn { column, given } => {
                write!(f, "more than one column is called `{column}`: the second one is read as `{given}`")
            }
            NoticeKind::UnclearYear { is_first: false } => f.write_str(
                "the dates are read with the year last; if it is first, set the time format `year-first`",
            ),
            NoticeKind::UnclearYear { is_first: true } => f.write_str(
                "the dates are read with the year first; if it is last, set the time format `day-first` or \
                 `month-first`",
            ),
            NoticeKind::EmptyField { field, role } => write!(
                f,
                "{count} {events} read with a default for an empty field, such as the {role} in `{field}`"
            ),
            NoticeKind::Title => f.write_str("the header is here; what stands above it is left out"),
            NoticeKind::NoRows => f.write_str("there is a header and no row below it"),
            NoticeKind::NoField { field, role, closest } => {
                write!(f, "no record has `{field}`, which is to be the event's {role}")?;
                match closest {
                    Some(closest) => write!(f, "; there is `{closest}`"),
                    None => Ok(()),
                }
            }
            NoticeKind::NoSubject { field, stream } => {
                let are = if *count == 1 { "is" } else { "are" };
                write!(f, "{count} {events} without `{field}` {are} in the stream `{stream}`")
            }
        }
    }
}

/// Adds a notice to the count of those with the same kind and input. If there are none, the notice
/// is kept, unless there are already `kept` others.
pub(crate) fn note(notices: &mut Vec<Notice>, notice: Notice, kept: usize) {
    let kind = core::mem::discriminant(&notice.remark);
    let is_same_kind = |other: &&mut Notice| {
        other.input == notice.input
            && core::mem::discriminant(&other.remark) == kind
            && !matches!(other.remark, NoticeKind::NoField { .. })
    };
    if let Some(known) = notices.iter_mut().find(is_same_kind) {
        known.count += notice.count;
    } else if notices.len() < kept {
        notices.push(notice);
    }
}
