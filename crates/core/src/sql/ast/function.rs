//! The scalar functions: their names and their arguments.

use super::json::JsonFunction;
use super::time::{DatePart, TimeSpan};
use super::zone::ZoneStep;
use crate::value::time::zone::Zone;

/// A function. Arguments that must be literals, such as the part of `extract`, are part of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Function {
    Abs,
    /// `CAST` to this type.
    Cast(CastType),
    Ceil,
    Coalesce,
    /// The text by which `COLLATE unicode` sorts another.
    Collate,
    /// Maps values that are equal to each other to the same value, so that they fall into one
    /// group.
    Common,
    Concat,
    /// Concatenates the arguments after the first, with the first as the separator.
    ConcatWith,
    Contains,
    Date,
    DatePart(DatePart),
    DateTime,
    DateTrunc(DatePart),
    EndsWith,
    /// Returns its first argument, and gives it the order of the labels in the second.
    Enum,
    /// The text by which a label is sorted.
    EnumKey,
    /// The label in such a text.
    EnumLabel,
    /// `IN`, or `=`, with literals of which some stand for [other values](super::quoted::quoted_values).
    EqualsQuoted,
    Floor,
    /// `greatest` skips NULL, as in `PostgreSQL`. `max(a, b)` does not, as in `SQLite`.
    Greatest {
        skips_null: bool,
    },
    /// The starts of the windows that contain a moment. Only GROUP BY may use it.
    Hop {
        slide: TimeSpan,
        size: TimeSpan,
    },
    /// A text that is equal for two lists of values only if nothing can tell them apart.
    Identity,
    Instr,
    /// Equality in which NULL equals NULL.
    Is,
    /// A function that makes JSON, with a bit for each of its values that is JSON itself.
    Json(JsonFunction, u64),
    Least {
        skips_null: bool,
    },
    Left,
    Length,
    Like,
    /// `ILIKE`.
    LikeInAnyCase,
    Lower,
    /// `->>`: a part of a JSON text, as a value.
    Member,
    Mod,
    NullIf,
    /// Maps values to one group if `<` orders them as `MAX` does, whatever they are compared with.
    OrderClass,
    PadEnd,
    PadStart,
    /// `->`: a part of a JSON text, as JSON.
    Part,
    Repeat,
    Replace,
    Reverse,
    Right,
    Round,
    /// Adds a length of time to a moment.
    Shift(TimeSpan),
    Sign,
    SplitPart,
    StartsWith,
    Strftime,
    Substr,
    Time,
    Trim,
    TrimEnd,
    TrimStart,
    Truncate,
    /// The start of the window that contains a moment.
    Tumble(TimeSpan),
    UnixEpoch,
    Upper,
    /// A step with a time. Its zone is here, or else the second argument.
    Zoned(ZoneStep, Option<Zone>),
}

/// The [`Function::OrderClass`] of texts that are no numbers.
pub(in crate::sql) const WORDS: &str = "text";

/// The types to which `CAST` converts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CastType {
    Boolean,
    Date,
    Decimal,
    Integer,
    Moment,
    /// `::INTEGER`, which rounds as in `PostgreSQL`. `CAST` truncates as in `SQLite`.
    RoundedInteger,
    Text,
    /// `TIMESTAMPTZ`. It reads a local time as UTC, whereas `Moment` keeps it.
    ZonedMoment,
}

impl CastType {
    /// Returns the type with this name in SQL.
    pub(in crate::sql) fn find(name: &str) -> Option<Self> {
        Some(match name.to_ascii_lowercase().as_str() {
            "bool" | "boolean" => Self::Boolean,
            "date" => Self::Date,
            "dec" | "decimal" | "double" | "float" | "float4" | "float8" | "numeric" | "real" => {
                Self::Decimal
            }
            "bigint" | "int" | "int2" | "int4" | "int8" | "integer" | "signed" | "smallint"
            | "tinyint" => Self::Integer,
            "datetime" | "timestamp" => Self::Moment,
            "timestamptz" => Self::ZonedMoment,
            "char" | "character" | "nvarchar" | "string" | "text" | "varchar" => Self::Text,
            _ => return None,
        })
    }
}

impl Function {
    /// Returns the function with this name, if all its arguments are ordinary expressions.
    pub(in crate::sql) fn find(name: &str) -> Option<Self> {
        Some(match name.to_ascii_lowercase().as_str() {
            "abs" => Self::Abs,
            "ceil" | "ceiling" => Self::Ceil,
            "coalesce" | "ifnull" | "nvl" => Self::Coalesce,
            "concat" => Self::Concat,
            "concat_ws" => Self::ConcatWith,
            "contains" => Self::Contains,
            "date" => Self::Date,
            "datetime" => Self::DateTime,
            "ends_with" => Self::EndsWith,
            "floor" => Self::Floor,
            "greatest" => Self::Greatest { skips_null: true },
            "instr" | "strpos" => Self::Instr,
            "json_extract" => Self::Member,
            "least" => Self::Least { skips_null: true },
            "left" => Self::Left,
            "char_length" | "character_length" | "len" | "length" => Self::Length,
            "lcase" | "lower" => Self::Lower,
            "lpad" => Self::PadStart,
            "ltrim" => Self::TrimStart,
            "mod" => Self::Mod,
            "nullif" => Self::NullIf,
            "repeat" => Self::Repeat,
            "replace" => Self::Replace,
            "reverse" => Self::Reverse,
            "right" => Self::Right,
            "round" => Self::Round,
            "rpad" => Self::PadEnd,
            "rtrim" => Self::TrimEnd,
            "sign" => Self::Sign,
            "split_part" => Self::SplitPart,
            "starts_with" => Self::StartsWith,
            "strftime" => Self::Strftime,
            "time" => Self::Time,
            "btrim" => Self::Trim,
            "trunc" => Self::Truncate,
            "unixepoch" => Self::UnixEpoch,
            "ucase" | "upper" => Self::Upper,
            name if name.contains("json") => Self::Json(JsonFunction::find(name)?, 0),
            name => Self::DatePart(DatePart::find(name).filter(|unit| unit.is_function())?),
        })
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Abs => "abs",
            Self::Cast(_) => "CAST",
            Self::Ceil => "ceil",
            Self::Coalesce => "coalesce",
            Self::Collate => "COLLATE",
            Self::Common | Self::EqualsQuoted | Self::Identity => "=",
            Self::Concat => "concat",
            Self::ConcatWith => "concat_ws",
            Self::Contains => "contains",
            Self::Date => "date",
            Self::DatePart(_) => "extract",
            Self::DateTime => "datetime",
            Self::DateTrunc(_) => "date_trunc",
            Self::EndsWith => "ends_with",
            Self::Enum | Self::EnumKey | Self::EnumLabel => "enum",
            Self::Floor => "floor",
            Self::Greatest { .. } => "greatest",
            Self::Hop { .. } => "hop",
            Self::Instr => "instr",
            Self::Is => "IS",
            Self::Json(function, _) => function.name(),
            Self::Least { .. } => "least",
            Self::Left => "left",
            Self::Length => "length",
            Self::Like => "LIKE",
            Self::LikeInAnyCase => "ILIKE",
            Self::Lower => "lower",
            Self::Member => "->>",
            Self::Mod => "mod",
            Self::NullIf => "nullif",
            Self::OrderClass => "<",
            Self::PadEnd => "rpad",
            Self::PadStart => "lpad",
            Self::Part => "->",
            Self::Repeat => "repeat",
            Self::Replace => "replace",
            Self::Reverse => "reverse",
            Self::Right => "right",
            Self::Round => "round",
            Self::Shift(_) => "INTERVAL",
            Self::Sign => "sign",
            Self::SplitPart => "split_part",
            Self::StartsWith => "starts_with",
            Self::Strftime => "strftime",
            Self::Substr => "substr",
            Self::Time => "time",
            Self::Trim => "trim",
            Self::TrimEnd => "rtrim",
            Self::TrimStart => "ltrim",
            Self::Truncate => "trunc",
            Self::Tumble(_) => "tumble",
            Self::UnixEpoch => "unixepoch",
            Self::Upper => "upper",
            Self::Zoned(step, _) => step.name(),
        }
    }

    /// Returns the minimum and maximum number of arguments, and both in words.
    pub(in crate::sql) const fn arguments(self) -> (usize, usize, &'static str) {
        match self {
            Self::Contains
            | Self::EndsWith
            | Self::Instr
            | Self::Is
            | Self::Left
            | Self::Like
            | Self::Member
            | Self::Mod
            | Self::NullIf
            | Self::Part
            | Self::Repeat
            | Self::Right
            | Self::StartsWith => (2, 2, "2 arguments"),
            Self::Date | Self::DateTime | Self::Time | Self::UnixEpoch => {
                (1, 16, "a moment and at most 15 modifiers")
            }
            Self::Strftime => (2, 17, "a format, a moment and at most 15 modifiers"),
            Self::Round | Self::Trim | Self::TrimEnd | Self::TrimStart | Self::Truncate => {
                (1, 2, "1 or 2 arguments")
            }
            Self::Json(function, _) => function.arguments(),
            Self::PadEnd | Self::PadStart | Self::Substr => (2, 3, "2 or 3 arguments"),
            Self::Replace | Self::SplitPart => (3, 3, "3 arguments"),
            Self::Coalesce | Self::ConcatWith | Self::Greatest { .. } | Self::Least { .. } => {
                (2, 64, "2 to 64 arguments")
            }
            Self::Concat => (1, 64, "1 to 64 arguments"),
            _ => (1, 1, "1 argument"),
        }
    }

    /// Returns true if it makes a time of another, which is its first argument.
    pub(crate) const fn is_step(self) -> bool {
        matches!(
            self,
            Self::Cast(CastType::Moment | CastType::ZonedMoment)
                | Self::DateTrunc(_)
                | Self::Shift(_)
                | Self::Tumble(_)
                | Self::Zoned(..)
        )
    }

    /// Returns true if it gives a local time for a local time, and a moment for a moment.
    pub(crate) const fn keeps_kind(self) -> bool {
        matches!(
            self,
            Self::Cast(CastType::Moment)
                | Self::DateTrunc(_)
                | Self::Hop { .. }
                | Self::Shift(_)
                | Self::Tumble(_)
        )
    }

    /// Returns true if it reads the digits of a time, whether that is local or not.
    pub(in crate::sql) const fn reads_digits(self) -> bool {
        self.takes_modifiers() || matches!(self, Self::Cast(CastType::Date) | Self::DatePart(_))
    }

    /// Returns true if modifiers may follow the moment.
    pub(in crate::sql) const fn takes_modifiers(self) -> bool {
        matches!(self, Self::Date | Self::DateTime | Self::Strftime | Self::Time | Self::UnixEpoch)
    }

    /// The conversions of `strftime` as error messages list them.
    pub(in crate::sql) const FORMATS: &str = "%Y %m %d %H %M %S %f %j %w %s %F %T or %%";
}
