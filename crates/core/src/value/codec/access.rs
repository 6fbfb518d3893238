//! Gives serde the parts of lists, objects and enums.

use core::slice;

use serde::de::{
    DeserializeSeed, Deserializer as _, EnumAccess, Error as _, MapAccess, SeqAccess, Unexpected,
    VariantAccess, Visitor,
};

use super::de::VisitResult;
use super::{Datum, DatumReader, NamedDatum, RequestedKind, SerdeError};
use crate::encoding::json::{Elements, Json, Members};

type SeededValue<'a, S> = Result<<S as DeserializeSeed<'a>>::Value, SerdeError>;
type MaybeSeeded<'a, S> = Result<Option<<S as DeserializeSeed<'a>>::Value>, SerdeError>;

/// The elements of a list in JSON.
pub(super) struct ElementAccess<'a> {
    list: DatumReader<'a>,
    elements: Elements<'a>,
}

impl<'a> ElementAccess<'a> {
    pub(super) fn new(list: DatumReader<'a>, json: Json<'a>) -> Self {
        Self { list, elements: json.elements() }
    }

    /// Returns an error if the type has not taken all elements.
    pub(super) fn end(self) -> Result<(), SerdeError> {
        match self.elements.count() {
            0 => Ok(()),
            left => Err(SerdeError::other(&format_args!(
                "expected the end of the list, found {left} more elements"
            ))),
        }
    }
}

impl<'a> SeqAccess<'a> for ElementAccess<'a> {
    type Error = SerdeError;

    fn next_element_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> MaybeSeeded<'a, S> {
        let element = self.elements.next().map(|json| seed.deserialize(self.list.of(json.into())));
        element.transpose().map_err(SerdeError::in_container)
    }
}

/// The members of an object in JSON.
pub(super) struct MemberAccess<'a> {
    object: DatumReader<'a>,
    members: Members<'a>,
    name: Json<'a>,
    value: Json<'a>,
}

impl<'a> MemberAccess<'a> {
    pub(super) fn new(object: DatumReader<'a>, json: Json<'a>) -> Self {
        Self { object, members: json.members(), name: Json::NULL, value: Json::NULL }
    }
}

impl<'a> MapAccess<'a> for MemberAccess<'a> {
    type Error = SerdeError;

    fn next_key_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> MaybeSeeded<'a, S> {
        let Some(member) = self.members.next_as_written() else { return Ok(None) };
        (self.name, self.value) = member;
        let key = match self.name.into() {
            Datum::Text(text) => Datum::Key(text),
            other => other,
        };
        seed.deserialize(self.object.of(key)).map(Some)
    }

    fn next_value_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> SeededValue<'a, S> {
        seed.deserialize(self.object.of(self.value.into()))
            .map_err(|error| error.in_field(&self.name.as_str().unwrap_or_default()))
    }
}

/// The fields of an event in the log, or the cells of a row.
pub(super) struct FieldAccess<'a> {
    fields: slice::Iter<'a, NamedDatum<'a>>,
    current: &'a NamedDatum<'a>,
    object: DatumReader<'a>,
}

impl<'a> FieldAccess<'a> {
    #[inline]
    pub(super) fn new(object: DatumReader<'a>, fields: &'a [NamedDatum<'a>]) -> Self {
        Self { fields: fields.iter(), current: &("", Datum::Null), object }
    }
}

impl<'a> MapAccess<'a> for FieldAccess<'a> {
    type Error = SerdeError;

    #[inline]
    fn next_key_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> MaybeSeeded<'a, S> {
        let Some(field @ (name, _)) = self.fields.next() else { return Ok(None) };
        self.current = field;
        seed.deserialize(self.object.of(Datum::Key(name))).map(Some)
    }

    #[inline]
    fn next_value_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> SeededValue<'a, S> {
        let (name, datum) = *self.current;
        seed.deserialize(self.object.of(datum)).map_err(|error| error.in_field(name))
    }
}

/// A variant of an enum.
pub(super) struct VariantReader<'a> {
    pub(super) tag: DatumReader<'a>,
    /// None if the variant is written as its name alone.
    pub(super) content: Option<Datum<'a>>,
}

impl<'a> VariantReader<'a> {
    #[inline]
    fn read_content<T>(
        self,
        read: impl FnOnce(DatumReader<'a>) -> Result<T, SerdeError>,
    ) -> Result<T, SerdeError> {
        let missing =
            || SerdeError::invalid_type(Unexpected::UnitVariant, &"a variant with content");
        read(self.tag.of(self.content.ok_or_else(missing)?)).map_err(SerdeError::in_container)
    }
}

impl<'a> EnumAccess<'a> for VariantReader<'a> {
    type Error = SerdeError;
    type Variant = Self;

    #[inline]
    fn variant_seed<S: DeserializeSeed<'a>>(self, seed: S) -> Result<(S::Value, Self), SerdeError> {
        Ok((seed.deserialize(self.tag)?, self))
    }
}

impl<'a> VariantAccess<'a> for VariantReader<'a> {
    type Error = SerdeError;

    #[inline]
    fn unit_variant(self) -> Result<(), SerdeError> {
        match self.content {
            None | Some(Datum::Null) => Ok(()),
            Some(_) => self
                .read_content(|content| Err(content.mismatch(RequestedKind::UnitVariant, &"null"))),
        }
    }

    #[inline]
    fn newtype_variant_seed<S: DeserializeSeed<'a>>(self, seed: S) -> SeededValue<'a, S> {
        self.read_content(|content| seed.deserialize(content))
    }

    fn tuple_variant<V: Visitor<'a>>(self, len: usize, visitor: V) -> VisitResult<'a, V> {
        self.read_content(|content| content.deserialize_tuple(len, visitor))
    }

    #[inline]
    fn struct_variant<V: Visitor<'a>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> VisitResult<'a, V> {
        self.read_content(|content| content.deserialize_struct("", fields, visitor))
    }
}
