//! The typed keys of rows.

use alloc::string::String;
use alloc::vec::Vec;

use serde::Serialize;

use super::cells::key_value;
use crate::Value;
use crate::value::codec::{self, Datum, FieldSink, SerdeError};

/// The key of a [`ViewRow`](super::ViewRow): a tuple with the types of its one to six `#[key]` fields.
pub trait RowKey {
    /// The type of the first field.
    type First: Serialize;

    /// Returns a value for each field. One that has no JSON, such as NaN, is NULL, which no key has.
    fn to_values(&self) -> Vec<Value>;
}

/// An argument for a key: the value of its only field, or a tuple with a value for each field.
#[diagnostic::on_unimplemented(
    message = "expected a key of the type `{K}`, found `{Self}`",
    note = "pass the value of the row's `#[key]` field, or a tuple if it has several"
)]
pub trait AsKey<K> {
    /// Returns the key.
    fn to_key(self) -> K;
}

/// An argument for one field of a key: its value, a reference to that, or `&str` for a `String`.
#[diagnostic::on_unimplemented(message = "expected `{K}` for a `#[key]` field, found `{Self}`")]
pub trait AsKeyPart<K> {
    /// Returns the value of the field.
    fn to_key_part(self) -> K;
}

impl<K> AsKeyPart<K> for K {
    fn to_key_part(self) -> K {
        self
    }
}

impl<K: Clone> AsKeyPart<K> for &K {
    fn to_key_part(self) -> K {
        self.clone()
    }
}

impl AsKeyPart<String> for &str {
    fn to_key_part(self) -> String {
        self.into()
    }
}

impl<K: Serialize> RowKey for (K,) {
    type First = K;

    fn to_values(&self) -> Vec<Value> {
        [part_value(&self.0)].into()
    }
}

impl<K, P: AsKeyPart<K>> AsKey<(K,)> for P {
    fn to_key(self) -> (K,) {
        (self.to_key_part(),)
    }
}

macro_rules! tuple_key {
    ($($index:tt $key:ident $part:ident),*) => {
        impl<$($key: Serialize),*> RowKey for ($($key),*) {
            type First = K0;

            fn to_values(&self) -> Vec<Value> {
                [$(part_value(&self.$index)),*].into()
            }
        }

        impl<$($key, $part: AsKeyPart<$key>),*> AsKey<($($key),*)> for ($($part),*) {
            fn to_key(self) -> ($($key),*) {
                ($(self.$index.to_key_part()),*)
            }
        }
    };
}

tuple_key!(0 K0 P0, 1 K1 P1);
tuple_key!(0 K0 P0, 1 K1 P1, 2 K2 P2);
tuple_key!(0 K0 P0, 1 K1 P1, 2 K2 P2, 3 K3 P3);
tuple_key!(0 K0 P0, 1 K1 P1, 2 K2 P2, 3 K3 P3, 4 K4 P4);
tuple_key!(0 K0 P0, 1 K1 P1, 2 K2 P2, 3 K3 P3, 4 K4 P4, 5 K5 P5);

pub(super) fn part_value(part: &impl Serialize) -> Value {
    let mut value = Value::Null;
    codec::write_field(part, &mut value).map_or(Value::Null, |()| value)
}

impl FieldSink for Value {
    fn field(&mut self, _: &str, part: Datum<'_>) -> Result<(), SerdeError> {
        *self = key_value(part);
        Ok(())
    }
}
