//! Prepares a [hand-over](Engine::hand_over) in short steps, so that it takes time only for the rows
//! in which the two engines differ.

use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use crate::engine::{Engine, ViewSet};
use crate::table::{FrozenRows, Slot, Table};
use crate::value::cell::{Cell, Dictionary};
use crate::{Delta, Key, Row, Value};

/// The changes that the subscribers of an engine will see when another one takes its place. Both
/// engines may go on folding between the steps.
#[derive(Debug, Default)]
pub struct SwapDiff {
    views: BTreeMap<String, ComparedView>,
    /// True if views without subscribers are compared too.
    compares_all: bool,
}

#[derive(Debug)]
struct ComparedView {
    /// The present engine's table, and the next one's.
    tables: [ComparedTable; 2],
    deltas: BTreeMap<Key, Delta>,
}

#[derive(Debug)]
struct ComparedTable {
    identity: Rc<()>,
    /// The rows at the last step.
    seen: FrozenRows,
    /// The slots before this one are still to be compared.
    left: Slot,
    /// The distance from the last compared slot to that of its key in the other table. Both tables
    /// have most keys in the same order, so this spares most lookups.
    offset: Slot,
}

/// The rows of a view in one engine.
#[derive(Clone, Copy)]
struct ViewRows<'a> {
    identity: &'a Rc<()>,
    table: &'a Table,
    dictionary: &'a Dictionary,
}

impl<'a> ViewRows<'a> {
    fn of(views: &'a ViewSet, name: &str) -> Option<Self> {
        let table = &views.all[views.number(name).ok()?].table;
        Some(Self { identity: &views.identity, table, dictionary: &views.dictionary })
    }

    fn get(self, key: &[Value]) -> Option<Row> {
        let slot = self.table.find_values(key, self.dictionary)?;
        Some(self.dictionary.values(self.table.row(slot)?))
    }

    /// Returns true if a slot certainly has the same key and row as a slot of another engine.
    fn is_same(self, slot: Slot, other: Self, other_slot: Slot) -> bool {
        let is_same_cell = |(a, b): (&Cell, &Cell)| match a.text_code().zip(b.text_code()) {
            Some((a, b)) => self.dictionary.text_at(a) == other.dictionary.text_at(b),
            None => a == b && a.is_plain(),
        };
        let are_same =
            |a: &[Cell], b: &[Cell]| a.len() == b.len() && a.iter().zip(b).all(is_same_cell);
        self.table.row(slot).zip(other.table.row(other_slot)).is_some_and(|(a, b)| are_same(a, b))
            && are_same(self.table.key(slot), other.table.key(other_slot))
    }
}

impl SwapDiff {
    /// Creates a diff that also compares the views without subscribers.
    pub fn of_all_views() -> Self {
        Self { compares_all: true, ..Self::default() }
    }

    /// Compares the rows that have changed since the last step, and at most `max_rows` others. Returns
    /// true if all views with subscribers are compared.
    pub fn step(&mut self, present: &Engine, next: &Engine, mut max_rows: u32) -> bool {
        let mut known = core::mem::take(&mut self.views);
        for (number, view) in present.views.all.iter().enumerate() {
            // A view that has lost its subscribers may soon have others.
            let is_wanted = self.compares_all && view.outer_view.is_none()
                || known.contains_key(&view.name)
                || present.subscriptions.has_view(number);
            if !is_wanted {
                continue;
            }
            let [Some(old), Some(new)] =
                [present, next].map(|it| ViewRows::of(&it.views, &view.name))
            else {
                continue;
            };
            let compared = known.remove(&view.name).filter(|it| it.is_of([old, new]));
            let mut compared = compared.unwrap_or_else(|| ComparedView::new([old, new]));
            compared.step([old, new], &mut max_rows);
            self.views.insert(view.name.clone(), compared);
        }
        self.views.values().all(ComparedView::is_complete)
    }

    /// Returns the changes of a view as of the last step, or none unless all its rows are compared.
    pub fn deltas(&self, view: &str) -> Option<impl Iterator<Item = &Delta> + use<'_>> {
        Some(self.views.get(view).filter(|view| view.is_complete())?.deltas.values())
    }
}

impl ComparedView {
    fn new(sides: [ViewRows<'_>; 2]) -> Self {
        let tables = sides.map(|ViewRows { identity, table, .. }| ComparedTable {
            identity: Rc::clone(identity),
            seen: table.frozen(),
            left: table.slots(),
            offset: 0,
        });
        Self { tables, deltas: BTreeMap::new() }
    }

    /// Returns false if an engine was replaced, so that its slots are others.
    fn is_of(&self, sides: [ViewRows<'_>; 2]) -> bool {
        self.tables.iter().zip(sides).all(|(it, side)| Rc::ptr_eq(&it.identity, side.identity))
    }

    fn is_complete(&self) -> bool {
        self.tables.iter().all(|table| table.left == 0)
    }

    fn step(&mut self, sides: [ViewRows<'_>; 2], max_rows: &mut u32) {
        for (compared, [own, other]) in self.tables.iter_mut().zip([sides, [sides[1], sides[0]]]) {
            let ViewRows { table, dictionary, .. } = own;
            let mut slots: Vec<Slot> = table.changes_since(&compared.seen).map(|it| it.0).collect();
            if !slots.is_empty() {
                compared.seen = table.frozen();
            }
            let count = compared.left.min(*max_rows);
            for slot in (compared.left - count..compared.left).rev() {
                // If only the other table has a row for this key, the pass over that table finds it.
                if table.row(slot).is_none()
                    || own.is_same(slot, other, slot.wrapping_add(compared.offset))
                {
                    continue;
                }
                let key: Key = dictionary.values(table.key(slot));
                let found = other.table.find_values(&key, other.dictionary);
                compared.offset = found.map_or(compared.offset, |found| found.wrapping_sub(slot));
                if !found.is_some_and(|found| own.is_same(slot, other, found)) {
                    slots.push(slot);
                }
            }
            compared.left -= count;
            *max_rows -= count;
            for slot in slots {
                let key: Key = dictionary.values(table.key(slot));
                let [before, after] = sides.map(|side| side.get(&key));
                let delta = Delta { key, before, after };
                if delta.columns().next().is_some() {
                    self.deltas.insert(Key::clone(&delta.key), delta);
                } else {
                    self.deltas.remove(&delta.key);
                }
            }
        }
    }
}

impl Engine {
    /// Returns true if an engine that began as this one's [blank](Engine::blank) still has the same
    /// views and upcasters.
    #[doc(hidden)]
    pub fn folds_like(&self, blank: &Self) -> bool {
        self.definitions == blank.definitions
            && self.rust_code.projectors.len() == blank.rust_code.projectors.len()
            && self.rust_code.upcasters.len() == blank.rust_code.upcasters.len()
    }

    /// Computes the digests, and the orders and indexes that another engine's readers have needed.
    /// The first reader would wait for them otherwise. A further call takes time for the changes.
    #[doc(hidden)]
    pub fn warm_up_like(&mut self, other: &Self) {
        if self.indexes != other.indexes {
            self.indexes.clone_from(&other.indexes);
            self.add_indexes();
        }
        let ViewSet { all, dictionary, .. } = &mut self.views;
        for view in all.iter_mut().filter(|view| view.failure.is_none()) {
            let Some(used) = other.views.find(&view.name) else { continue };
            view.table.digest(dictionary);
            if used.table.is_ordered() {
                drop(view.table.ordered(dictionary));
            }
            for index in &mut view.indexes {
                if used.indexes.iter().any(|it| it.is_built() && it.is_same(index)) {
                    index.make(&view.table, dictionary);
                }
            }
        }
    }

    /// Goes on as another engine like [`Engine::hand_over`], without reading the views that a
    /// [`SwapDiff`] has compared.
    #[doc(hidden)]
    pub fn change_over(&mut self, next: Self, mut swap_diff: SwapDiff) -> Self {
        swap_diff.step(self, &next, 0);
        self.subscriptions.carry_over(&mut self.views, &swap_diff);
        self.hand_over(next)
    }
}
