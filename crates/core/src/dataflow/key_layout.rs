//! Tells the parts of a row's key that come from the optional side of an outer join.
//!
//! The key of a joined row has those of its sources as they are written, and NULL for a missing one.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::join::JoinOperator;
use super::{Dataflow, ResultPlan, SelectBranch};
use crate::Value;

/// The sources in the keys of a view, for each part of its `UNION ALL`. It is empty without an outer join.
#[derive(Debug, Clone, Default)]
pub struct KeyLayout(Arc<[Vec<KeySource>]>);

#[derive(Debug)]
struct KeySource {
    width: usize,
    layout: KeyLayout,
    /// For the sources before it and for itself, true if their rows stay without a partner.
    keeps_unmatched: [bool; 2],
}

impl KeyLayout {
    /// Returns true if rows get other keys when a match of an outer join comes or goes.
    pub fn has_optional_parts(&self) -> bool {
        !self.0.is_empty()
    }

    /// Sets the parts of a key to NULL that come from an optional side. In a `FULL JOIN`, that is the
    /// right side of each row that has a left one.
    pub fn clear_optional_parts(&self, key: &mut [Value]) {
        let (sources, key) = match (&*self.0, key) {
            ([only], key) => (Some(only), key),
            (branches, [Value::Int(number), key @ ..]) => {
                (usize::try_from(*number).ok().and_then(|it| branches.get(it)), key)
            }
            _ => return,
        };
        let mut start = 0;
        for source in sources.into_iter().flatten() {
            // A mark follows the key of a right row that may stay without a partner.
            let end = start + source.width + usize::from(source.keeps_unmatched[1]);
            let Some(joined) = key.get_mut(..end) else { return };
            let (left, right) = joined.split_at_mut(start);
            source.layout.clear_optional_parts(right);
            match source.keeps_unmatched {
                [false, false] => {}
                [false, true] => left.fill(Value::Null),
                [true, true] if left.iter().all(Value::is_null) => {}
                [true, _] => right.fill(Value::Null),
            }
            start = end;
        }
    }
}

impl Dataflow {
    /// Returns the layout of its keys. `source` returns the width and the layout of those of an input.
    pub(crate) fn key_layout(&self, source: &dyn Fn(usize) -> (usize, KeyLayout)) -> KeyLayout {
        let mut branches: Vec<_> = self.branches.iter().map(|_| Vec::new()).collect();
        for (number, &(branch, input)) in self.inputs.iter().enumerate() {
            if let Some(keeps_unmatched) = self.branches.get(branch).and_then(|it| it.side(input)) {
                let (width, layout) = source(number);
                branches[branch].push(KeySource { width, layout, keeps_unmatched });
            }
        }
        let is_outer =
            |it: &KeySource| it.keeps_unmatched.contains(&true) || it.layout.has_optional_parts();
        if !branches.iter().flatten().any(is_outer) {
            return KeyLayout::default();
        }
        KeyLayout(branches.into())
    }
}

impl SelectBranch {
    /// Returns which sides the join of a source keeps without a partner, if that source is in the key.
    fn side(&self, input: usize) -> Option<[bool; 2]> {
        let is_in_key = input < self.written_sources && !matches!(self.plan, ResultPlan::Group(_));
        let join = self.places[input].checked_sub(1).map(|before| &self.joins[before]);
        is_in_key.then(|| join.map_or([false; 2], JoinOperator::keeps_unmatched))
    }
}
