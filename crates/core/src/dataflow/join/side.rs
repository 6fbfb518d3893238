//! One side of a join: its rows, linked by the values that must be equal on both sides (the join
//! values).

use alloc::vec;
use alloc::vec::Vec;
use core::hash::BuildHasher as _;

use foldhash::fast::FixedState;
use hashbrown::HashTable;

use super::pairing::PairHalf;
use super::ranges::{IntervalTrees, JoinRange, RangeExprs};
use crate::collections::paged::PagedRows;
use crate::dataflow::delta_batch::RowDelta;
use crate::dataflow::{Operand, OperatorContext, RowScope};
use crate::sql::{EvaluateError, Expr};
use crate::table::Slot;
use crate::value::cell::{Cell, Dictionary};

/// The parts that a side is made from. All expressions are over one of its rows.
#[derive(Debug, Clone, Default)]
pub(in crate::dataflow) struct SideParts {
    pub(in crate::dataflow) key_width: usize,
    /// For each cell of a row, true if it matters beyond `filters` and a single bound.
    pub(in crate::dataflow) matters: Vec<bool>,
    /// Conditions without which a row cannot reach the result. They are computed again later, so a
    /// row for which they cannot be computed stays, and gets its error there.
    pub(in crate::dataflow) filters: Vec<Expr<Operand>>,
    /// The expressions for the join values.
    pub(in crate::dataflow) equal: Vec<Expr<Operand>>,
    /// If there are any, a pair has to meet in one of these ranges.
    pub(in crate::dataflow) bounds: Vec<RangeExprs>,
}

/// A row of the other side that a changed row may have been a pair with, or may be one with now.
#[derive(Debug, Clone, Copy)]
pub(super) struct PartnerRow {
    pub(super) partner: Slot,
    was: bool,
    is: bool,
}

#[derive(Debug, Clone)]
pub(super) struct JoinSide {
    pub(super) key_width: usize,
    pub(super) width: usize,
    pub(super) parts: SideParts,
    /// All join values that ever occurred, one after the other, and the number of each. A number
    /// stays with its values even if no row has them any more.
    common: Vec<Cell>,
    numbers: HashTable<u32>,
    state: SideState,
    /// The join values of the changed row.
    arriving: Vec<Cell>,
    /// The ranges of the changed row.
    ranges: Vec<JoinRange>,
    /// True if the changed row has the same effect as before on each pair that it stays in.
    is_quiet: bool,
    /// The presence of the changed row after the change.
    presence: RowPresence,
    /// A key and a row of NULLs, which stand for a missing partner.
    null_row: Vec<Cell>,
}

/// The part of [`JoinSide`] that depends on the rows.
#[derive(Debug, Clone)]
pub(super) struct SideState {
    /// The key and the cells of each row.
    cells: PagedRows<Cell>,
    links: PagedRows<RowLink>,
    /// The first row for each set of join values, by their number.
    firsts: PagedRows<Option<Slot>>,
    ranges: Vec<IntervalTrees>,
}

/// The presence of a row, and its neighbours among the rows with the same join values.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct RowLink {
    presence: RowPresence,
    next: Option<Slot>,
    previous: Option<Slot>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum RowPresence {
    #[default]
    Absent,
    /// The row exists but matches nothing, because a join value is NULL.
    Single,
    /// The row exists and has the join values with this number.
    Linked(u32),
}

impl RowPresence {
    const fn number(self) -> Option<u32> {
        match self {
            Self::Linked(number) => Some(number),
            Self::Absent | Self::Single => None,
        }
    }
}

impl SideState {
    pub(super) fn share(&mut self, other: &Self) {
        self.cells.share(&other.cells);
        self.links.share(&other.links);
        self.firsts.share(&other.firsts);
        for (ranges, other) in self.ranges.iter_mut().zip(&other.ranges) {
            ranges.share(other);
        }
    }
}

const HASHER: FixedState = FixedState::with_seed(0);

impl JoinSide {
    pub(super) fn new(parts: SideParts) -> Self {
        let key_width = parts.key_width;
        let width = parts.matters.len();
        Self {
            key_width,
            width,
            common: Vec::new(),
            numbers: HashTable::new(),
            state: SideState {
                cells: PagedRows::new(key_width + width),
                links: PagedRows::new(1),
                firsts: PagedRows::new(1),
                ranges: parts.bounds.iter().map(|_| IntervalTrees::new()).collect(),
            },
            parts,
            ranges: Vec::new(),
            is_quiet: false,
            arriving: Vec::new(),
            presence: RowPresence::Absent,
            null_row: vec![Cell::NULL; key_width + width],
        }
    }

    pub(super) fn checkpoint(&self) -> SideState {
        self.state.clone()
    }

    pub(super) fn restore(&mut self, kept: &SideState) {
        self.state.clone_from(kept);
    }

    pub(super) fn bytes(&self) -> usize {
        let SideState { cells, links, firsts, ranges } = &self.state;
        let values = self.common.capacity() * size_of::<Cell>() + self.numbers.allocation_size();
        let ranges: usize = ranges.iter().map(IntervalTrees::bytes).sum();
        cells.memory() + links.memory() + firsts.memory() + ranges + values
    }

    fn link_of(&self, slot: Slot) -> RowLink {
        self.state.links.get(slot as usize).map_or_else(RowLink::default, |link| link[0])
    }

    fn link_mut(&mut self, slot: Slot) -> &mut RowLink {
        &mut self.state.links.get_mut(slot as usize)[0]
    }

    /// Returns the key and the cells of a row.
    pub(super) fn stored(&self, slot: Slot) -> (&[Cell], &[Cell]) {
        self.state.cells.get(slot as usize).unwrap_or(&self.null_row).split_at(self.key_width)
    }

    /// Returns the join values with this number.
    fn common(&self, number: u32) -> &[Cell] {
        common(&self.common, self.parts.equal.len(), number)
    }

    /// Returns the key and the cells that stand for a missing partner.
    pub(super) fn null_row(&self) -> (&[Cell], &[Cell]) {
        self.null_row.split_at(self.key_width)
    }

    /// Computes the join values of a changed row. The stored row stays as it was until
    /// [`JoinSide::settle`].
    pub(super) fn arrive(
        &mut self,
        change: RowDelta<'_>,
        stage: u16,
        context: &mut OperatorContext<'_>,
    ) {
        self.is_quiet = false;
        let computed = change.after.map_or(Ok(RowPresence::Absent), |row| {
            let scope = &mut RowScope { row, dictionary: context.dictionary };
            let passes = self.passes(scope);
            if passes == Some(false) {
                return Ok(RowPresence::Absent);
            }
            let presence = self.compute(scope)?;
            if passes.is_some() && presence == self.link_of(change.slot).presence {
                let old = self.stored(change.slot).1;
                let mut cells = old.iter().zip(row).zip(&self.parts.matters);
                self.is_quiet = cells.all(|((old, new), matters)| old == new || !matters)
                    && self
                        .passes(&mut RowScope { row: old, dictionary: scope.dictionary })
                        .is_some();
            }
            Ok(presence)
        });
        let error = computed.as_ref().err().cloned();
        context.record(stage, error, &[change.key], &[change.after]);
        self.presence = computed.unwrap_or(RowPresence::Absent);
    }

    /// Returns false if a filter rejects a row. Otherwise returns none if one cannot be computed.
    fn passes(&self, scope: &mut RowScope<'_>) -> Option<bool> {
        let mut passes = Some(true);
        for filter in &self.parts.filters {
            match filter.is_true("WHERE", scope) {
                Ok(true) => {}
                Ok(false) => return Some(false),
                Err(_) => passes = None,
            }
        }
        passes
    }

    fn compute(&mut self, scope: &mut RowScope<'_>) -> Result<RowPresence, EvaluateError> {
        self.arriving.clear();
        for expr in &self.parts.equal {
            let cell = expr.evaluate(scope)?;
            self.arriving.push(scope.dictionary.common(cell));
        }
        self.ranges.clear();
        for bounds in &self.parts.bounds {
            self.ranges.push(JoinRange::of(bounds, scope));
        }
        let has_null = self.arriving.iter().any(|cell| cell.is_null());
        Ok(if has_null { RowPresence::Single } else { RowPresence::Linked(self.number()) })
    }

    /// Returns the new row of a change, unless it cannot be joined.
    pub(super) fn arriving<'c>(&self, change: RowDelta<'c>) -> Option<&'c [Cell]> {
        change.after.filter(|_| self.presence != RowPresence::Absent)
    }

    /// Returns a stored row as a [`PairHalf`] that does not change.
    pub(super) fn standing(&self, slot: Slot) -> PairHalf<'_> {
        let (key, row) = self.stored(slot);
        let row = (self.link_of(slot).presence != RowPresence::Absent).then_some(row);
        PairHalf { slot, key, before: row, after: row }
    }

    /// Returns a number above the slots of all rows.
    pub(super) fn slots(&self) -> Slot {
        Slot::try_from(self.state.links.rows().count()).unwrap_or(Slot::MAX)
    }

    /// Returns the changed row as its half of the pair with a candidate.
    pub(super) fn half<'a>(&'a self, change: RowDelta<'a>, candidate: PartnerRow) -> PairHalf<'a> {
        let RowDelta { slot, key, after, .. } = change;
        let before = candidate.was.then(|| self.stored(slot).1);
        PairHalf { slot, key, before, after: after.filter(|_| candidate.is) }
    }

    /// Returns true if the changed row changes none of its pairs.
    pub(super) fn is_idle(&self, slot: Slot) -> bool {
        let mut ranges = self.state.ranges.iter().zip(&self.ranges);
        self.is_quiet && ranges.all(|(old, new)| old.range(slot).is_same(*new))
    }

    /// Lists the rows of the other side that the changed row meets, before or after its change. If
    /// `needs_all` is false, those whose pairs do not change may be left out.
    pub(super) fn meet(
        &self,
        slot: Slot,
        needs_all: bool,
        other: &Self,
        candidates: &mut Vec<PartnerRow>,
        context: &mut OperatorContext<'_>,
    ) {
        let was = self.link_of(slot).presence.number();
        let is = self.presence.number();
        candidates.clear();
        if let ([bounds @ ([None, _] | [_, None])], true) =
            (&*self.parts.bounds, self.is_quiet && !needs_all)
            && let Some(number) = is.and_then(|is| other.find(self.common(is)))
            && let (old, new) = (self.state.ranges[0].range(slot), self.ranges[0])
            && let Some(window) = old.between(new, context.dictionary)
        {
            // A single bound has moved, so only the rows that it has passed come or go.
            let ranges = &other.state.ranges[0];
            let mut found = Vec::new();
            context.work += ranges.search(number, new, window, context.dictionary, &mut found);
            for partner in found {
                let meets =
                    |own: JoinRange| own.meets(bounds, ranges.range(partner), context.dictionary);
                candidates.push(PartnerRow { partner, was: meets(old), is: meets(new) });
            }
            return;
        }
        self.search(slot, was == is, true, other, candidates, context);
        if was != is || !self.ranges.is_empty() {
            self.search(slot, was == is, false, other, candidates, context);
        }
    }

    /// Adds the rows that the old form of a row meets, or those that only its new form does. `stays`
    /// is true if the row is being changed and keeps its join values.
    #[inline(never)]
    pub(super) fn search(
        &self,
        slot: Slot,
        stays: bool,
        is_old: bool,
        other: &Self,
        candidates: &mut Vec<PartnerRow>,
        context: &mut OperatorContext<'_>,
    ) {
        let number = if is_old { self.link_of(slot).presence } else { self.presence }.number();
        let Some(number) = number.and_then(|number| other.find(self.common(number))) else {
            return;
        };
        let all = &self.parts.bounds;
        if all.is_empty() {
            let rows = core::iter::successors(other.first(number), |at| other.link_of(*at).next);
            let was = is_old;
            let is = stays || !is_old;
            candidates.extend(rows.map(|partner| PartnerRow { partner, was, is }));
        }
        let dictionary = &*context.dictionary;
        let own = |index: usize, is_old| {
            if is_old { self.state.ranges[index].range(slot) } else { self.ranges[index] }
        };
        let meets = |partner, count, is_old| {
            (0..count).any(|index: usize| {
                let range = other.state.ranges[index].range(partner);
                own(index, is_old).meets(&all[index], range, dictionary)
            })
        };
        for (index, (bounds, ranges)) in all.iter().zip(&other.state.ranges).enumerate() {
            let range = own(index, is_old);
            let mut found = Vec::new();
            context.work +=
                ranges.search(number, range, range.window(bounds), dictionary, &mut found);
            for partner in found {
                let is_both = stays && meets(partner, all.len(), !is_old);
                // A partner is listed once: for the first range in which it is met.
                if (is_old || !is_both) && !meets(partner, index, is_old) {
                    candidates.push(PartnerRow { partner, was: is_old, is: is_both || !is_old });
                }
            }
        }
    }

    /// Returns the number of these join values, if a row ever had them.
    fn find(&self, equal: &[Cell]) -> Option<u32> {
        self.numbers.find(HASHER.hash_one(equal), |number| self.common(*number) == equal).copied()
    }

    /// Returns the rows with these join values, of which some may be unknown.
    pub(super) fn rows_like(&self, equal: &[Cell], work: &mut usize) -> Vec<Slot> {
        let numbers = if equal.contains(&Cell::UNREADABLE) {
            0..u32::try_from(self.numbers.len()).unwrap_or(u32::MAX)
        } else {
            self.find(equal).map_or(0..0, |number| number..number + 1)
        };
        *work += numbers.len();
        let mut rows = Vec::new();
        for number in numbers {
            let mut cells = self.common(number).iter().zip(equal);
            if cells.all(|(cell, known)| cell == known || *known == Cell::UNREADABLE) {
                rows.extend(core::iter::successors(self.first(number), |at| {
                    self.link_of(*at).next
                }));
            }
        }
        rows
    }

    fn first(&self, number: u32) -> Option<Slot> {
        self.state.firsts.get(number as usize).and_then(|first| first[0])
    }

    /// Returns the number of the changed row's join values. New values get a new number.
    fn number(&mut self) -> u32 {
        let Self { common: cells, numbers, arriving, .. } = self;
        let width = arriving.len();
        let next = u32::try_from(numbers.len()).unwrap_or(u32::MAX);
        let entry = numbers.entry(
            HASHER.hash_one(&**arriving),
            |number| common(cells, width, *number) == arriving,
            |number| HASHER.hash_one(common(cells, width, *number)),
        );
        let number = *entry.or_insert(next).get();
        if number == next {
            cells.extend_from_slice(arriving);
        }
        number
    }

    /// Replaces the stored row with the changed one.
    pub(super) fn settle(&mut self, change: RowDelta<'_>, dictionary: &Dictionary) {
        let slot = change.slot;
        let is = self.presence;
        let was = self.link_of(slot).presence;
        if let Some(row) = self.arriving(change) {
            let (key, cells) = self.state.cells.get_mut(slot as usize).split_at_mut(self.key_width);
            key.copy_from_slice(change.key);
            cells.copy_from_slice(row);
        }
        for (index, ranges) in self.state.ranges.iter_mut().enumerate() {
            let range = self.ranges.get(index).copied().unwrap_or_default();
            ranges.put(slot, range, [was.number(), is.number()], dictionary);
        }
        if was == is {
            return;
        }
        if let RowPresence::Linked(number) = was {
            self.unlink(slot, number);
        }
        self.link_mut(slot).presence = is;
        if let RowPresence::Linked(number) = is {
            self.link(slot, number);
        }
    }

    fn link(&mut self, slot: Slot, number: u32) {
        let next = self.state.firsts.get_mut(number as usize)[0].replace(slot);
        if let Some(next) = next {
            self.link_mut(next).previous = Some(slot);
        }
        let link = self.link_mut(slot);
        link.next = next;
        link.previous = None;
    }

    fn unlink(&mut self, slot: Slot, number: u32) {
        let RowLink { next, previous, .. } = self.link_of(slot);
        if let Some(next) = next {
            self.link_mut(next).previous = previous;
        }
        match previous {
            Some(previous) => self.link_mut(previous).next = next,
            None => self.state.firsts.get_mut(number as usize)[0] = next,
        }
    }
}

fn common(cells: &[Cell], width: usize, number: u32) -> &[Cell] {
    &cells[number as usize * width..][..width]
}
