//! The rows of one side of a join by their ranges, so that a condition such as `b.v BETWEEN a.low
//! AND a.high` finds its pairs without looking at other rows.
//!
//! Ranges only narrow the search. The condition itself is still computed for each pair.

use alloc::vec::Vec;
use core::cmp::Ordering;

use crate::collections::paged::PagedRows;
use crate::dataflow::{Operand, RowScope};
use crate::sql::Expr;
use crate::table::Slot;
use crate::value::cell::{Cell, Dictionary};

/// The expressions for the start and the end of a row's range. Two rows can be a pair only if
/// neither starts after the other's end. A side has a start if the other one has an end.
pub(in crate::dataflow) type RangeExprs = [Option<Expr<Operand>>; 2];

/// The range of a row. If its side has only one bound, the other one equals it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct JoinRange {
    start: Cell,
    end: Cell,
    /// `<` is an order among numbers and among texts, but not across them. So each combination of
    /// kinds is a class with a tree of its own. A range with NULL has no class and meets nothing.
    class: Option<u8>,
}

/// The class of bounds that are booleans or cannot be computed. They meet every range.
const UNORDERED: u8 = 4;
const CLASSES: u8 = 5;

/// The least end and the greatest start of the ranges that are searched for.
pub(super) type RangeProbe = [Option<Cell>; 2];

/// A row in an AVL tree that is sorted by start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct RangeNode {
    range: JoinRange,
    /// The greatest end in this subtree.
    reach: Cell,
    children: [Option<Slot>; 2],
    height: u8,
}

/// The trees for one pair of [`RangeExprs`]: one for each set of join values and each class.
#[derive(Debug, Clone)]
pub(super) struct IntervalTrees {
    nodes: PagedRows<RangeNode>,
    roots: PagedRows<Option<Slot>>,
}

impl JoinRange {
    pub(super) fn of(bounds: &RangeExprs, scope: &mut RowScope<'_>) -> Self {
        let mut cells = [None; 2];
        for (cell, bound) in cells.iter_mut().zip(bounds) {
            *cell = bound.as_ref().map(|bound| bound.evaluate(scope).unwrap_or(Cell::TRUE));
        }
        let [start, end] = [cells[0].or(cells[1]), cells[1].or(cells[0])];
        let [start, end] = [start.unwrap_or_default(), end.unwrap_or_default()];
        let has = |cell| start == cell || end == cell;
        if has(Cell::NULL) {
            Self::default()
        } else if has(Cell::TRUE) || has(Cell::FALSE) {
            Self { class: Some(UNORDERED), ..Self::default() }
        } else {
            Self {
                start,
                end,
                class: Some(u8::from(start.is_text()) + 2 * u8::from(end.is_text())),
            }
        }
    }

    /// Returns the class of the other side's ranges that can be compared with this one. Its start
    /// is compared with their end, so the kinds are exchanged.
    fn comparable(self) -> Option<u8> {
        let class = self.class.filter(|class| *class != UNORDERED)?;
        Some(class / 2 + class % 2 * 2)
    }

    /// Returns true if both are known to have the same bounds.
    pub(super) fn is_same(self, other: Self) -> bool {
        self == other && self.class != Some(UNORDERED)
    }

    pub(super) fn window(self, bounds: &RangeExprs) -> RangeProbe {
        [bounds[0].as_ref().map(|_| self.start), bounds[1].as_ref().map(|_| self.end)]
    }

    /// Returns the window between two ranges of one bound, if they have an order.
    pub(super) fn between(self, other: Self, dictionary: &Dictionary) -> Option<RangeProbe> {
        self.comparable().filter(|_| self.class == other.class)?;
        let [a, b] = [Some(self.start), Some(other.start)];
        Some(if compare(self.start, other.start, dictionary).is_le() { [a, b] } else { [b, a] })
    }

    /// Returns true if its row can be a pair with a row of the other side.
    pub(super) fn meets(self, bounds: &RangeExprs, other: Self, dictionary: &Dictionary) -> bool {
        let [low, high] = self.window(bounds);
        self.class.is_some()
            && other.class.is_some()
            && (self.comparable() != other.class
                || is_ordered(low, Some(other.end), dictionary)
                    && is_ordered(Some(other.start), high, dictionary))
    }
}

impl IntervalTrees {
    pub(super) const fn new() -> Self {
        Self { nodes: PagedRows::new(1), roots: PagedRows::new(1) }
    }

    pub(super) fn share(&mut self, other: &Self) {
        self.nodes.share(&other.nodes);
        self.roots.share(&other.roots);
    }

    pub(super) fn bytes(&self) -> usize {
        self.nodes.memory() + self.roots.memory()
    }

    pub(super) fn range(&self, slot: Slot) -> JoinRange {
        self.node(Some(slot)).range
    }

    /// Adds the rows with the join values `number` that reach into a window, and all that cannot be
    /// compared with `range`. Returns the number of rows that were looked at.
    pub(super) fn search(
        &self,
        number: u32,
        range: JoinRange,
        window: RangeProbe,
        dictionary: &Dictionary,
        found: &mut Vec<Slot>,
    ) -> u64 {
        let mut steps = 0;
        for class in (0..CLASSES).filter(|_| range.class.is_some()) {
            let window = if range.comparable() == Some(class) { window } else { [None; 2] };
            steps += self.collect(self.root(number, class), window, dictionary, found);
        }
        steps
    }

    fn collect(
        &self,
        at: Option<Slot>,
        window @ [low, high]: RangeProbe,
        dictionary: &Dictionary,
        found: &mut Vec<Slot>,
    ) -> u64 {
        let (Some(slot), RangeNode { range, reach, children, .. }) = (at, self.node(at)) else {
            return 0;
        };
        if !is_ordered(low, Some(reach), dictionary) {
            return 0;
        }
        let steps = 1 + self.collect(children[0], window, dictionary, found);
        if !is_ordered(Some(range.start), high, dictionary) {
            return steps;
        }
        if is_ordered(low, Some(range.end), dictionary) {
            found.push(slot);
        }
        steps + self.collect(children[1], window, dictionary, found)
    }

    /// Moves a row from the join values `was` to the join values `is` and to a new range.
    pub(super) fn put(
        &mut self,
        slot: Slot,
        range: JoinRange,
        [was, is]: [Option<u32>; 2],
        dictionary: &Dictionary,
    ) {
        let old = self.range(slot);
        if was == is && (is.is_none() || old == range) {
            return;
        }
        self.toggle_in(was, slot, dictionary);
        let range = if is.is_some() { range } else { JoinRange::default() };
        *self.node_mut(slot) = RangeNode { range, ..RangeNode::default() };
        self.toggle_in(is, slot, dictionary);
    }

    fn toggle_in(&mut self, number: Option<u32>, slot: Slot, dictionary: &Dictionary) {
        if let (Some(number), Some(class)) = (number, self.range(slot).class) {
            let root = self.toggle(self.root(number, class), slot, dictionary);
            self.roots.get_mut(tree(number, class))[0] = root;
        }
    }

    /// Removes a row from a subtree that has it, or else adds it. Returns the new root.
    fn toggle(&mut self, at: Option<Slot>, slot: Slot, dictionary: &Dictionary) -> Option<Slot> {
        let Some(mut top) = at else { return Some(self.attach(slot, [None; 2], dictionary)) };
        let RangeNode { range, mut children, .. } = self.node(at);
        if top == slot {
            let [Some(_), Some(right)] = children else { return children[0].or(children[1]) };
            top = right;
            while let Some(left) = self.node(Some(top)).children[0] {
                top = left;
            }
            children[1] = self.toggle(children[1], top, dictionary);
        } else {
            let order = compare(self.range(slot).start, range.start, dictionary);
            let side = usize::from(order.then(slot.cmp(&top)).is_gt());
            children[side] = self.toggle(children[side], slot, dictionary);
        }
        Some(self.balance(top, children, dictionary))
    }

    /// Gives a row two subtrees whose heights differ by at most 2. Returns the new root.
    fn balance(
        &mut self,
        slot: Slot,
        children: [Option<Slot>; 2],
        dictionary: &Dictionary,
    ) -> Slot {
        let heights = children.map(|child| self.node(child).height);
        let side = usize::from(heights[0] < heights[1]);
        let (Some(mut child), 2..) = (children[side], heights[0].abs_diff(heights[1])) else {
            return self.attach(slot, children, dictionary);
        };
        let below = self.node(Some(child)).children;
        if self.node(below[side]).height < self.node(below[1 - side]).height {
            child = self.rotate(child, below, 1 - side, dictionary);
        }
        let mut children = children;
        children[side] = Some(child);
        self.rotate(slot, children, side, dictionary)
    }

    /// Makes the child on one side of a row its parent, and returns it.
    fn rotate(
        &mut self,
        slot: Slot,
        mut children: [Option<Slot>; 2],
        side: usize,
        dictionary: &Dictionary,
    ) -> Slot {
        let Some(child) = children[side] else { return slot };
        let mut below = self.node(Some(child)).children;
        children[side] = below[1 - side];
        below[1 - side] = Some(self.attach(slot, children, dictionary));
        self.attach(child, below, dictionary)
    }

    #[inline(never)]
    fn attach(&mut self, slot: Slot, children: [Option<Slot>; 2], dictionary: &Dictionary) -> Slot {
        let range = self.range(slot);
        let mut reach = range.end;
        let mut height = 0;
        for child in children.into_iter().flatten() {
            let child = self.node(Some(child));
            height = height.max(child.height);
            if compare(reach, child.reach, dictionary).is_lt() {
                reach = child.reach;
            }
        }
        *self.node_mut(slot) = RangeNode { range, reach, children, height: height + 1 };
        slot
    }

    fn root(&self, number: u32, class: u8) -> Option<Slot> {
        self.roots.get(tree(number, class)).and_then(|root| root[0])
    }

    #[inline(never)]
    fn node(&self, slot: Option<Slot>) -> RangeNode {
        let node = slot.and_then(|slot| self.nodes.get(slot as usize));
        node.map_or_else(RangeNode::default, |node| node[0])
    }

    fn node_mut(&mut self, slot: Slot) -> &mut RangeNode {
        &mut self.nodes.get_mut(slot as usize)[0]
    }
}

fn tree(number: u32, class: u8) -> usize {
    number as usize * usize::from(CLASSES) + usize::from(class)
}

/// Compares two numbers or two texts as `<` does.
#[inline(never)]
fn compare(a: Cell, b: Cell, dictionary: &Dictionary) -> Ordering {
    if a.is_text() { dictionary.compare_texts(a, b) } else { dictionary.compare(a, b) }
}

/// Returns true unless `a` comes after `b`. A missing bound does not limit.
fn is_ordered(a: Option<Cell>, b: Option<Cell>, dictionary: &Dictionary) -> bool {
    a.zip(b).is_none_or(|(a, b)| compare(a, b, dictionary).is_le())
}
