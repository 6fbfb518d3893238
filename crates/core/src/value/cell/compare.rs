//! Orders cells as their values are ordered, mostly without decoding them.

use core::cmp::Ordering;

use super::{Cell, Dictionary, INT, IS_LIST, MOMENT, NAMES_MOMENT, TEXT};
use crate::value::time::moment;

impl Dictionary {
    /// Returns the order of two values.
    #[inline]
    pub(crate) fn compare(&self, a: Cell, b: Cell) -> Ordering {
        if a.kind() == INT && b.kind() == INT {
            a.content().cmp(&b.content())
        } else {
            self.compare_any(a, b)
        }
    }

    #[inline(never)]
    fn compare_any(&self, a: Cell, b: Cell) -> Ordering {
        match (a.kind(), b.kind()) {
            _ if a == b => Ordering::Equal,
            (MOMENT, MOMENT) => a.content().cmp(&b.content()),
            (TEXT, TEXT) if (a.0 | b.0) & (NAMES_MOMENT | IS_LIST) == 0 => {
                self.texts.bytes(a.code()).cmp(self.texts.bytes(b.code()))
            }
            (TEXT | MOMENT, TEXT | MOMENT) => self.with_texts(a, b, moment::compare),
            _ => self.value(a).cmp(&self.value(b)),
        }
    }
}
