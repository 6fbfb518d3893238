//! The columns of a row's struct.
//!
//! They are the fields of the struct's default. What each can hold is found at registration, by reading that
//! default with other values in the field.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::Cell;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::ViewRow;
use super::declared_type::DeclaredType;
use super::order_check::OrderCheck;
use crate::encoding::json::Json;
use crate::sql::{JsonNesting, NumberType};
use crate::unwind::catch_panic;
use crate::value::codec::row_reader::REST_COLUMN;
use crate::value::codec::{
    self, CellEncoding, Datum, DatumReader, DecodeAttempt, ErrorKind, FieldSink, NamedDatum,
    RequestedKind, SerdeError, SerializePurpose, probe,
};

#[derive(Debug)]
pub(super) struct RowLayout {
    pub(crate) columns: Vec<RowColumn>,
    /// True if the last column is the [`REST_COLUMN`].
    pub(super) has_rest: bool,
    pub(crate) purpose: SerializePurpose,
    /// The reason why the type cannot be a row, or some of its values cannot.
    pub(crate) problem: Option<String>,
    /// A column in which a number has lost digits.
    pub(super) rounded: Cell<Option<usize>>,
    pub(super) order_check: OrderCheck,
}

#[derive(Debug)]
pub(super) struct RowColumn {
    pub(crate) name: String,
    pub(crate) encoding: CellEncoding,
    /// The JSON of the field in the default row, unless the field is left out there.
    pub(crate) default: Option<String>,
    /// True if its type has no null, so that NULL can only mean that the field was left out.
    pub(super) refuses_null: bool,
    /// True if its type takes integers, but no fractions.
    is_integer: bool,
    /// Present if the field is written as a text, and stored with another type.
    pub(super) declared: Option<DeclaredType>,
}

impl FieldSink for Vec<RowColumn> {
    fn field(&mut self, name: &str, value: Datum<'_>) -> Result<(), SerdeError> {
        if self.iter().any(|column| column.name == name) {
            return Err(SerdeError::other(&"another field has this name too"));
        }
        let mut json = String::new();
        value.write_json(&mut json);
        self.push(RowColumn { default: Some(json), ..RowColumn::new(name) });
        Ok(())
    }

    fn skipped(&mut self, name: &str) {
        self.push(RowColumn::new(name));
    }
}

impl RowColumn {
    /// Returns true if its numbers are texts for serde.
    pub(super) fn is_numeral(&self) -> bool {
        self.declared.is_some_and(|declared| declared.is_number)
    }

    fn new(name: &str) -> Self {
        Self {
            name: name.into(),
            is_integer: false,
            encoding: CellEncoding::Plain,
            default: None,
            refuses_null: false,
            declared: None,
        }
    }
}

/// Reads a row and writes it again. Returns the number of its fields.
type RoundTrip = fn(DatumReader<'_>) -> Result<usize, SerdeError>;

/// Returns the fields of a row, each with its JSON as the default.
pub(super) fn columns_of(
    row: &impl Serialize,
    purpose: SerializePurpose,
) -> Result<Vec<RowColumn>, SerdeError> {
    let mut columns = Vec::new();
    codec::write_fields(row, purpose, &mut columns).map(|()| columns)
}

fn round_trip<R: Serialize + DeserializeOwned>(
    reader: DatumReader<'_>,
) -> Result<usize, SerdeError> {
    // A `Deserialize` of the program may not expect the values that are tried here.
    let row = catch_panic(|| R::deserialize(reader)).map_err(|panic| SerdeError::other(&panic))?;
    Ok(columns_of(&row?, SerializePurpose::TextRow)?.len())
}

impl RowLayout {
    pub(crate) fn of<R: Default + Serialize + DeserializeOwned>(purpose: SerializePurpose) -> Self {
        Self::new(columns_of(&R::default(), SerializePurpose::TextRow), purpose, round_trip::<R>)
    }

    fn new(
        columns: Result<Vec<RowColumn>, SerdeError>,
        purpose: SerializePurpose,
        round_trip: RoundTrip,
    ) -> Self {
        let unwritable = columns.as_ref().err().map(|error| error.describe("field"));
        let defaults = columns.unwrap_or_default();
        let default = DefaultRow { columns: &defaults, round_trip };
        let attempt: &mut DecodeAttempt<'_> = &mut |reader| round_trip(reader).map(drop);
        let unreadable = default.read_with("", None).err().map(|error| {
            let hint = "give a field that is skipped `#[serde(default)]`";
            format!("its default cannot be read back: {}; {hint}", error.describe("field"))
        });
        let has_rest = match codec::requested(Datum::Placeholder, attempt) {
            Some(RequestedKind::Any) => true,
            Some(RequestedKind::Map) if purpose == SerializePurpose::NestedRow => true,
            // Views of earlier releases keep their columns, so this needs a proof.
            Some(RequestedKind::Map) => unreadable.is_none() && default.has_other_fields(),
            _ => false,
        };
        let mut columns: Vec<_> = defaults.iter().map(|it| default.examine(it, purpose)).collect();
        if has_rest {
            columns
                .push(RowColumn { encoding: CellEncoding::Nested, ..RowColumn::new(REST_COLUMN) });
        }
        let problem = unwritable.or(unreadable).or_else(|| probe::unsupported(attempt));
        Self {
            columns,
            has_rest,
            purpose,
            problem,
            rounded: Cell::new(None),
            order_check: OrderCheck::default(),
        }
    }

    /// Moves the columns of a key to the front.
    pub(super) fn with_key(mut self, key: &[&str]) -> Self {
        for name in key.iter().rev() {
            if let Some(index) = self.columns.iter().position(|column| column.name == *name) {
                self.columns[..=index].rotate_right(1);
                // Readers make the values of a key without knowing the layout.
                self.columns[0].encoding = CellEncoding::Plain;
            } else {
                let found = self.names().collect::<Vec<_>>().join(", ");
                self.problem.get_or_insert(format!(
                    "expected the key `{name}` among its fields, found {found}"
                ));
            }
        }
        self
    }

    /// Gives columns the types that their fields declare.
    pub(super) fn declare_types<R: ViewRow + Serialize>(&mut self) {
        for &(name, column_type) in R::COLUMN_TYPES {
            let default = DefaultRow { columns: &self.columns, round_trip: round_trip::<R> };
            let is_text = default.refusal(name, Datum::Text("1")) != Some(ErrorKind::InvalidType);
            let declared = DeclaredType::new(column_type);
            match (self.columns.iter_mut().find(|column| column.name == name), declared) {
                // A field that is written as a number needs no conversion.
                (Some(_), Some(_)) if !is_text => {}
                (Some(column), Some(_)) if !R::KEY.contains(&name) => {
                    (column.declared, column.encoding) = (declared, CellEncoding::Plain);
                }
                _ => {
                    self.problem.get_or_insert(format!(
                        "field `{name}`: expected the type decimal, integer or time on a column outside the key"
                    ));
                }
            }
        }
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = String> {
        self.columns.iter().map(|column| column.name.clone())
    }

    pub(super) fn nesting(&self) -> impl Iterator<Item = JsonNesting> {
        self.columns.iter().map(|column| match column.encoding {
            _ if column.is_numeral() => JsonNesting::Numeral,
            CellEncoding::Plain => JsonNesting::Plain,
            CellEncoding::Structured => JsonNesting::ForSerde,
            CellEncoding::Nested => JsonNesting::Nested,
        })
    }

    pub(super) fn numbers(&self) -> impl Iterator<Item = NumberType> {
        let of =
            |it: &RowColumn| if it.is_integer { NumberType::Integer } else { NumberType::Unknown };
        self.columns.iter().map(of)
    }

    /// Returns the sentences about values that the rows cannot hold.
    pub(super) fn notices(&self) -> Vec<String> {
        let rounded = self.rounded.get().map(|index| {
            let RowColumn { name, declared, .. } = &self.columns[index];
            let (kind, advice) = match declared {
                Some(_) => ("number", "round it yourself"),
                None => ("float", "scale it, or use `Decimal`"),
            };
            format!("field `{name}`: a {kind} was rounded to 18 digits after the point; {advice}")
        });
        self.problem.iter().cloned().chain(rounded).chain(self.order_check.notice()).collect()
    }
}

/// The default of a row's struct, to be read with changes.
struct DefaultRow<'a> {
    columns: &'a [RowColumn],
    round_trip: RoundTrip,
}

impl DefaultRow<'_> {
    /// Reads the row with another value in a field, or without that field. Returns the number of its fields.
    fn read_with(&self, name: &str, value: Option<Datum<'_>>) -> Result<usize, SerdeError> {
        let mut fields: Vec<NamedDatum<'_>> =
            value.map(|value| (name, value)).into_iter().collect();
        for column in self.columns.iter().filter(|column| column.name != name) {
            fields.extend(
                column
                    .default
                    .as_ref()
                    .map(|json| (&*column.name, Json::from_checked(json).into())),
            );
        }
        codec::decoding(self.round_trip, |attempt| codec::read(Datum::Fields(&fields), attempt))
    }

    fn refusal(&self, name: &str, value: Datum<'_>) -> Option<ErrorKind> {
        Some(self.read_with(name, Some(value)).err()?.kind())
    }

    fn examine(&self, column: &RowColumn, purpose: SerializePurpose) -> RowColumn {
        let name = &*column.name;
        let refuses = |json| {
            self.refusal(name, Json::from_checked(json).into()) == Some(ErrorKind::InvalidType)
        };
        let is_compound = column.default.as_ref().is_some_and(|json| json.starts_with(['[', '{']));
        let encoding = match self.refusal(name, Datum::Placeholder) {
            // A field with `skip_deserializing` asks for nothing.
            None if !is_compound => CellEncoding::Plain,
            _ if refuses("[]") && refuses("{}") => CellEncoding::Plain,
            _ if purpose == SerializePurpose::NestedRow => CellEncoding::Nested,
            Some(ErrorKind::Requested(RequestedKind::Any | RequestedKind::RawJson)) => {
                CellEncoding::Structured
            }
            _ => CellEncoding::Plain,
        };
        let refuses_null =
            self.refusal(name, Datum::Null).is_some() && self.read_with(name, None).is_ok();
        RowColumn {
            encoding,
            default: column.default.clone(),
            refuses_null,
            is_integer: self.refusal(name, Datum::Int(1)).is_none()
                && self.refusal(name, Datum::Number("0.5")).is_some(),
            ..RowColumn::new(name)
        }
    }

    /// Returns true if other values of the type are known to have other fields: it flattens a map or an enum.
    fn has_other_fields(&self) -> bool {
        let takes_any_field = match self.read_with("1", Some(Datum::Int(1))) {
            Ok(fields) => self.columns.len() < fields,
            Err(error) => !error.describe("field").starts_with("unknown field"),
        };
        let chooses_variant = |name: &str| match self.refusal(name, Datum::Text("")) {
            Some(ErrorKind::UnknownVariant(variants)) => variants.iter().any(|variant| {
                matches!(self.refusal(name, Datum::Text(variant)), Some(ErrorKind::MissingField(_)))
            }),
            _ => self.read_with(name, None).is_err_and(|error| error.kind() == ErrorKind::Other),
        };
        takes_any_field || self.columns.iter().any(|column| chooses_variant(&column.name))
    }
}
