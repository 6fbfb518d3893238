//! Sorting with little code: one sort is shared by all types, and it sorts indices. That takes
//! slightly more time.

use alloc::vec::Vec;
use core::cmp::Ordering;
use core::mem;

/// Returns the numbers below `count` in order. Equal ones keep their order.
pub(crate) fn order(count: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..count).collect();
    order.sort_by(|a, b| compare(*a, *b));
    order
}

/// Sorts items. Equal ones keep their order.
pub(crate) fn sort<T>(items: &mut Vec<T>, mut compare: impl FnMut(&T, &T) -> Ordering) {
    if items.len() < 2 {
        return;
    }
    let order = order(items.len(), &mut |a, b| compare(&items[a], &items[b]));
    let mut old: Vec<Option<T>> = mem::take(items).into_iter().map(Some).collect();
    items.extend(order.iter().filter_map(|at| old[*at].take()));
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use proptest::prelude::*;

    proptest! {
        #[test]
        fn items_are_sorted_and_equal_ones_keep_their_order(
            items in prop::collection::vec((0_u8..5, any::<u8>()), 0..40),
        ) {
            let mut sorted = items.clone();
            super::sort(&mut sorted, |a, b| a.0.cmp(&b.0));
            let mut expected: Vec<_> = items;
            expected.sort_by_key(|item| item.0);
            prop_assert_eq!(sorted, expected);
        }
    }
}
