//! Reads a row as a struct.
//!
//! A row differs from an object in two ways. It has every column, so a field that serde has left out is NULL.
//! And it has no other columns, so the fields that `flatten` adds later are together in [`REST_COLUMN`].

use alloc::vec::Vec;

use super::{Datum, DecodeAttempt, NamedDatum, RequestedKind, SerdeError};
use crate::encoding::json::Json;
use crate::value::codec;

/// The last column of a struct whose fields vary: an object with the fields that have no column, or NULL.
pub(crate) const REST_COLUMN: &str = "$rest";

pub(crate) fn read_row(
    mut fields: Vec<NamedDatum<'_>>,
    attempt: &mut DecodeAttempt<'_>,
) -> Result<(), SerdeError> {
    // The struct of a `Projection` may have a field that is named like the key.
    if let [("subject", _), others @ ..] = &fields[..]
        && others.iter().any(|(name, _)| *name == "subject")
    {
        fields.remove(0);
    }
    let Some((_, rest)) = fields.pop_if(|(name, _)| *name == REST_COLUMN) else {
        return read_fixed(fields, attempt);
    };
    let rest = match rest {
        Datum::Json(json) => json,
        Datum::Cell(text, _) => Json::parse(text).map_err(|error| SerdeError::other(&error))?,
        _ => Json::NULL,
    };
    with_members(rest, |rest| read_varying(&fields, &rest, attempt))
}

/// Reads the data of a reaction's command. That is a row, or for `on_response` and `on_failure` an object whose
/// first member is the `row`.
pub(crate) fn read_reaction_data(
    data: Json<'_>,
    attempt: &mut DecodeAttempt<'_>,
) -> Result<(), SerdeError> {
    with_members(data, |members| {
        let [("row", Datum::Json(row)), ("status", _), ..] = members[..] else {
            return read_row(members, attempt);
        };
        let attempt: &mut DecodeAttempt<'_> = &mut |row| {
            let mut members: Vec<NamedDatum<'_>> = members.clone();
            members[0].1 = row.datum;
            attempt(row.of(Datum::Fields(&members))).map_err(SerdeError::within_field)
        };
        with_members(row, |columns| read_row(columns, attempt))
    })
}

/// Reads columns. A field that refuses NULL gets its `#[serde(default)]`, if it has one.
fn read_fixed(
    mut fields: Vec<NamedDatum<'_>>,
    attempt: &mut DecodeAttempt<'_>,
) -> Result<(), SerdeError> {
    // Any of the attempts may be the one that gets as far as such a field.
    let mut refused_null = None;
    let result = codec::read(Datum::Fields(&fields), &mut |reader| {
        attempt(reader).inspect_err(|error| {
            let is_it =
                |(name, value): &NamedDatum<'_>| value.is_null() && error.field() == Some(name);
            refused_null = refused_null.or(fields.iter().position(is_it));
        })
    });
    let Err(error) = result else { return Ok(()) };
    // A map would lose the entry without a word.
    let is_struct =
        matches!(codec::requested(Datum::Placeholder, attempt), Some(RequestedKind::Struct { .. }));
    let Some(index) = refused_null.filter(|_| is_struct) else {
        return Err(error);
    };
    fields.remove(index);
    read_fixed(fields, attempt).map_err(|later| if later.field().is_some() { later } else { error })
}

/// Reads columns and the members of the rest column. NULL in a column means that the field is left out,
/// unless the type then lacks something.
fn read_varying(
    columns: &[NamedDatum<'_>],
    rest: &[NamedDatum<'_>],
    attempt: &mut DecodeAttempt<'_>,
) -> Result<(), SerdeError> {
    // A flattened map must not take in the key of a `Projection`, which is no field of its struct.
    let may_be_stream = matches!(columns, [("subject", _), ..])
        && codec::requested(Datum::Placeholder, attempt) == Some(RequestedKind::Map)
        && codec::requested(Datum::Fields(&[("subject", Datum::Placeholder)]), attempt)
            != Some(RequestedKind::Text);
    let mut result = Ok(());
    for columns in [&columns[may_be_stream.into()..], columns] {
        for has_nulls in [false, true] {
            let is_given = |(name, value): &&NamedDatum<'_>| {
                !value.is_null() || has_nulls && rest.iter().all(|(other, _)| other != name)
            };
            let fields = columns.iter().filter(is_given).chain(rest).copied().collect();
            result = read_fixed(fields, attempt);
            if result.is_ok() {
                return result;
            }
        }
    }
    result
}

/// Calls a function with the members of an object.
pub(crate) fn with_members<T>(object: Json<'_>, run: impl FnOnce(Vec<NamedDatum<'_>>) -> T) -> T {
    let members: Vec<_> = object.members().collect();
    run(members.iter().map(|(name, value)| (&**name, Datum::from(*value))).collect())
}
