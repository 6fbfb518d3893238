//! The effects that the quarantined events of a table view would have on its rows.
//!
//! [`Cell::UNREADABLE`] stands for a value that cannot be computed.

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;
use core::cell::RefCell;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::Slot;
use crate::value::cell::Cell;
use crate::{Position, Value};

/// The keys of a view that have quarantined events.
#[derive(Debug, Clone, Default)]
pub(crate) struct QuarantineEffects {
    pub(crate) keys: Vec<QuarantinedKey>,
    numbers: HashMap<Box<[Cell]>, u32, FixedState>,
    /// The numbers of the keys that are not wholly known.
    vague: Vec<u32>,
    /// The number of the key of each effect, in the order of the events.
    order: Vec<u32>,
}

#[derive(Debug, Clone)]
pub(crate) struct QuarantinedKey {
    /// The key, followed by its tag: [`FROZEN`], [`LOOSE`], or the stream if no part of it is known.
    pub(crate) name: Box<[Cell]>,
    /// The effect of all events up to each one that has added to it.
    pub(crate) effects: Vec<(Position, QuarantineEffect)>,
    pub(crate) candidates: RefCell<CandidateRows>,
}

/// The tag of a key whose row stays as it is, since all later events wait.
pub(crate) const FROZEN: Cell = Cell::TRUE;

/// The tag of a key whose later events are folded.
pub(crate) const LOOSE: Cell = Cell::FALSE;

/// The possible effect of events on a row. It only grows, so a key has few, however many events wait.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct QuarantineEffect {
    /// The value of each column that they change. One that changes twice is unknown.
    pub(crate) cells: Vec<Option<Cell>>,
    pub(crate) may_write: bool,
    pub(crate) may_delete: bool,
}

/// A cache of the rows that a key may mean, if it is not wholly known.
#[derive(Debug, Clone, Default)]
pub(crate) struct CandidateRows {
    /// The rows that fit, among the first `scanned`.
    pub(crate) slots: Vec<Slot>,
    pub(crate) scanned: Slot,
    /// The keys that the events of the stream name, each with the first event that does.
    pub(crate) keys: Vec<(Vec<Value>, Position)>,
    /// The common forms of the values in its quarantined events, sorted.
    pub(crate) values: Vec<Value>,
    /// The position up to which the stream was read, its version there, and its last event that counts.
    pub(crate) until: Position,
    pub(crate) version: Option<u64>,
    pub(crate) last: Position,
}

impl QuarantineEffect {
    pub(crate) fn none(width: usize) -> Self {
        Self { cells: vec![None; width], may_write: false, may_delete: false }
    }

    /// Changes a column of a row, and notes that.
    pub(crate) fn write(&mut self, row: &mut [Cell], column: usize, cell: Cell, is_sure: bool) {
        if cell != row[column] || cell == Cell::UNREADABLE {
            let is_known = is_sure && self.cells[column].is_none_or(|known| known == cell);
            row[column] = if is_known { cell } else { Cell::UNREADABLE };
            self.cells[column] = Some(row[column]);
        }
    }

    pub(crate) fn apply(&self, row: &mut [Cell]) {
        for (cell, written) in row.iter_mut().zip(&self.cells) {
            *cell = written.unwrap_or(*cell);
        }
    }
}

impl QuarantinedKey {
    pub(crate) fn key(&self) -> &[Cell] {
        &self.name[..self.name.len() - 1]
    }

    pub(crate) fn tag(&self) -> Cell {
        self.name[self.name.len() - 1]
    }

    pub(crate) fn first(&self) -> Position {
        self.effects[0].0
    }

    pub(crate) fn effect_at(&self, playhead: Position) -> Option<&QuarantineEffect> {
        self.effects.iter().rfind(|(position, _)| *position <= playhead).map(|(_, effect)| effect)
    }
}

impl QuarantineEffects {
    pub(crate) fn get(&self, name: &[Cell]) -> Option<&QuarantinedKey> {
        self.numbers.get(name).map(|number| &self.keys[*number as usize])
    }

    pub(crate) fn vague(&self) -> impl Iterator<Item = &QuarantinedKey> {
        self.vague.iter().map(|number| &self.keys[*number as usize])
    }

    /// Notes the effect of the events of a key, up to the one at `position`.
    pub(crate) fn put(&mut self, name: &[Cell], position: Position, effect: QuarantineEffect) {
        let number = self.numbers.get(name).copied().unwrap_or_else(|| {
            let number = u32::try_from(self.keys.len()).unwrap_or(u32::MAX);
            let candidates = RefCell::default();
            self.keys.push(QuarantinedKey {
                name: name.into(),
                effects: Vec::with_capacity(1),
                candidates,
            });
            self.numbers.insert(name.into(), number);
            self.vague.extend(name.contains(&Cell::UNREADABLE).then_some(number));
            number
        });
        let effects = &mut self.keys[number as usize].effects;
        if effects.last().is_none_or(|(_, known)| *known != effect) {
            effects.push((position, effect));
            self.order.push(number);
        }
    }

    /// Drops the effects of the events after a position.
    pub(crate) fn truncate(&mut self, last: Position) {
        while let Some(&number) = self.order.last()
            && let key = &mut self.keys[number as usize]
            && key.effects.pop_if(|(position, _)| last < *position).is_some()
        {
            self.order.pop();
            if key.effects.is_empty() {
                self.numbers.remove(&key.name);
                self.vague.pop_if(|vague| *vague == number);
                self.keys.pop();
            }
        }
        for number in &self.vague {
            let candidates = self.keys[*number as usize].candidates.get_mut();
            if last < candidates.last {
                *candidates = CandidateRows::default();
            } else if last < candidates.until {
                candidates.until = last;
                candidates.version = None;
            }
        }
    }

    /// Returns its memory in bytes, roughly, in a view with so many columns.
    pub(crate) const fn memory(&self, width: usize) -> usize {
        self.keys.len() * 256 + self.order.len() * (64 + 16 * width)
    }
}
