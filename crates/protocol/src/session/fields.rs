//! The fields of the open events, from which a user builds a view.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// The fields of a type of event.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TypeFields {
    /// The type.
    pub event_type: String,
    /// The number of events of this type.
    pub count: u64,
    /// The fields of their data, in the order in which they appear.
    pub fields: Vec<FieldFacts>,
    /// The data of one of these events, as JSON text.
    pub example: String,
}

/// A field, as it is in a sample of the events.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FieldFacts {
    /// Its path, such as `data.price`.
    pub path: String,
    /// True if its values are numbers.
    pub is_number: bool,
    /// Some of its values.
    pub examples: Vec<String>,
    /// The number of different values in the sample.
    pub different: u64,
    /// The frequencies of numbers from the smallest to the largest, from 0 to 100.
    pub spread: Vec<u8>,
    /// The number of events in the sample that have the field.
    pub present: u64,
    /// The number of events in the sample.
    pub sampled: u64,
}
