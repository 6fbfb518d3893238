//! The common form of values that `=` treats as equal, such as 42 and '42', or two texts for one moment.

use super::{BOOL, Cell, DECIMAL, Dictionary, LARGE, small};
use crate::value::number_of;
use crate::value::time::moment;
use crate::{Timestamp, Value};

/// The one spelling that stands for all equal values. For a boolean it is the number, for a text the
/// number that it is written as, and for a moment its usual text.
///
/// It stays the same while a dictionary grows, and finding it adds nothing to the dictionary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CommonForm {
    Cell(Cell),
    /// A large number, or a moment with nanoseconds.
    Value(Value),
}

impl CommonForm {
    /// Returns none for NULL, and for a text that has no other spelling.
    pub(crate) fn of(value: &Value) -> Option<Self> {
        match value {
            Value::Null => None,
            Value::Bool(truth) => Some(Self::Cell(Cell::of_count(usize::from(*truth)))),
            Value::Int(_) | Value::Decimal(_) => Some(Self::of_number(value.canonical())),
            Value::Text(text) => Self::of_text(text),
        }
    }

    fn of_number(number: Value) -> Self {
        small(&number).map_or(Self::Value(number), Self::Cell)
    }

    fn of_text(text: &str) -> Option<Self> {
        let time = match moment::key(text.as_bytes()) {
            // Only moments without nanoseconds fit into a cell.
            Some(key) => match key.strip_suffix(b"000Z").and_then(Timestamp::from_plain) {
                None => return Some(Self::Value(Value::text(str::from_utf8(&key).ok()?))),
                usual => usual,
            },
            None => moment::of_date(text.as_bytes()),
        };
        let of_time = |time| Self::Cell(Dictionary::moment(time));
        time.map(of_time).or_else(|| number_of(text).map(Self::of_number))
    }
}

impl Dictionary {
    pub(crate) fn common_form(&self, cell: Cell) -> CommonForm {
        let other = match cell.text_code() {
            Some(code) => CommonForm::of_text(self.text_at(code)),
            None if matches!(cell.kind(), BOOL | DECIMAL | LARGE) => {
                CommonForm::of(&self.value(cell))
            }
            None => None,
        };
        other.unwrap_or(CommonForm::Cell(cell))
    }

    /// Returns the cell of the [`CommonForm`].
    pub(crate) fn common(&mut self, cell: Cell) -> Cell {
        match self.common_form(cell) {
            CommonForm::Cell(cell) => cell,
            CommonForm::Value(value) => self.cell(&value),
        }
    }
}

impl Value {
    /// Returns the value that stands for all that `=` treats as equal to this one.
    #[doc(hidden)]
    #[must_use]
    pub fn common(&self) -> Self {
        match CommonForm::of(self) {
            // Such a cell has no code.
            Some(CommonForm::Cell(cell)) => Dictionary::default().value(cell),
            Some(CommonForm::Value(value)) => value,
            None => self.clone(),
        }
    }
}
