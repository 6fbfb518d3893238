//! Short-lived lists without an allocation.

use alloc::vec::Vec;

/// The maximum number of fields of an event or a row that stay on the stack.
const MAX_INLINE: usize = 10;

/// Room for the fields of one event or row. Three allocations for each event would take a tenth of its time.
#[derive(Default)]
pub(super) struct FieldBuffer<T> {
    inline: [T; MAX_INLINE],
    spilled: Vec<T>,
}

impl<T: Copy + Default> FieldBuffer<T> {
    /// Returns so many defaults, if the buffer is new.
    #[inline]
    pub(crate) fn take(&mut self, len: usize) -> &mut [T] {
        if len <= MAX_INLINE {
            return &mut self.inline[..len];
        }
        self.spilled.resize(len, T::default());
        &mut self.spilled
    }
}
