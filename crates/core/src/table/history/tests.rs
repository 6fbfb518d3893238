use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::vec::Vec;

use super::{CellChange, MAX_BLOCK_CHANGES, RowUpdate, UndoHistory};
use crate::Rng;
use crate::value::cell::{Cell, Dictionary};

/// Rows are wider than one change can be.
const WIDTH: usize = 40;

type Cells = BTreeMap<(u32, usize), Cell>;

fn cell(cells: &Cells, slot: u32, index: usize) -> Cell {
    cells.get(&(slot, index)).copied().unwrap_or(Cell::NULL)
}

fn row(cells: &Cells, slot: u32) -> Vec<Cell> {
    (0..WIDTH).map(|index| cell(cells, slot, index)).collect()
}

/// Returns the cells after each event, and the history of these events.
fn written(rng: &mut Rng, events: u32) -> (Vec<Cells>, UndoHistory) {
    let mut history = UndoHistory::default();
    let mut dictionary = Dictionary::default();
    let mut states = Vec::from([Cells::new()]);
    for event in 1..=events {
        let mut state = states[event as usize - 1].clone();
        let mut changes = Vec::new();
        for _ in 0..rng.below(3) {
            let slot = u32::try_from(rng.below(40)).unwrap();
            for index in 0..WIDTH {
                if rng.below(12) == 0 {
                    let before = cell(&state, slot, index);
                    let number = i64::try_from(rng.below(1 << 40)).unwrap() - (1 << 39);
                    let after =
                        if rng.below(4) == 0 { Cell::NULL } else { dictionary.integer(number) };
                    changes.push(CellChange { slot, index, before, after });
                    state.insert((slot, index), after);
                }
            }
        }
        history.push(event, &changes);
        states.push(state);
    }
    (states, history)
}

fn seek(history: &mut UndoHistory, cells: &mut Cells, event: u32) {
    history.seek(event, |slot, index, difference| {
        let after = cell(cells, slot, index).plus(difference);
        cells.insert((slot, index), after);
    });
    cells.retain(|_, cell| !cell.is_null());
}

#[test]
fn a_history_leads_to_every_event_and_back() {
    let mut rng = Rng::new(7);
    let events = u32::try_from(MAX_BLOCK_CHANGES).unwrap() * 4;
    let (mut states, mut history) = written(&mut rng, events);
    for state in &mut states {
        state.retain(|_, cell| !cell.is_null());
    }
    let mut cells = states[events as usize].clone();
    for _ in 0..300 {
        let event = u32::try_from(rng.below(u64::from(events) + 1)).unwrap();
        seek(&mut history, &mut cells, event);
        assert!(cells == states[event as usize], "after event {event}");
    }
}

/// Returns the changes of a slot by the events up to one, the latest first.
fn watched(states: &[Cells], slot: u32, event: u32) -> Vec<RowUpdate> {
    let row = |event: u32| (0..WIDTH).map(move |index| cell(&states[event as usize], slot, index));
    let change = |event| {
        let before = row(event - 1).collect();
        let after = row(event).collect();
        RowUpdate { event, before, after }
    };
    let changes = (1..=event).rev().map(change);
    changes.filter(|change| change.before != change.after).collect()
}

#[test]
fn the_history_of_a_row_is_found_from_any_event_and_after_a_truncation() {
    let mut rng = Rng::new(9);
    let (mut states, mut history) = written(&mut rng, 1_000);
    let mut cells = states[1_000].clone();
    for kept in [1_000, 700, 650, 130, 129, 3] {
        seek(&mut history, &mut cells, kept);
        history.truncate();
        states.truncate(kept as usize + 1);
        for _ in 0..20 {
            let event = u32::try_from(rng.below(u64::from(kept) + 1)).unwrap();
            seek(&mut history, &mut cells, event);
            let slot = u32::try_from(rng.below(41)).unwrap();
            let found: Vec<RowUpdate> = history.of_row(slot, &row(&cells, slot)).collect();
            assert!(found == watched(&states, slot, event), "slot {slot} after event {event}");
        }
        seek(&mut history, &mut cells, kept);
    }
}

#[test]
fn blocks_some_way_behind_an_inserted_event_stay_the_same() {
    const EVENTS: u32 = 4_000;
    const BETWEEN: u32 = 1_001;
    let mut rng = Rng::new(10);
    let mut history = UndoHistory::default();
    let mut other = UndoHistory::default();
    let mut cells = Cells::new();
    for event in 1..=EVENTS {
        let slot = u32::try_from(rng.below(40)).unwrap();
        let index = 0;
        let before = cell(&cells, slot, index);
        let after = Cell::of_count(usize::try_from(rng.below(1 << 30)).unwrap());
        cells.insert((slot, index), after);
        let change = CellChange { slot, index, before, after };
        history.push(event, &[change]);
        if event == BETWEEN {
            let own = CellChange { slot: 50, index, before: Cell::NULL, after: Cell::TRUE };
            other.push(event, &[own]);
        }
        other.push(event + u32::from(event >= BETWEEN), &[change]);
    }
    let events = |history: &UndoHistory| -> Vec<u32> {
        history.of_row(7, &row(&cells, 7)).map(|change| change.event).collect()
    };
    let before = events(&other);
    other.share(&history);
    let is_shared = |block: &&Rc<[u8]>| history.blocks.iter().any(|own| Rc::ptr_eq(own, block));
    let unshared = other.blocks.iter().filter(|block| !is_shared(block)).count();
    assert!(unshared < 8, "{unshared} of {}", other.blocks.len());
    assert_eq!(events(&other), before);
    let counted_on = events(&history).into_iter().map(|event| event + u32::from(event >= BETWEEN));
    assert!(counted_on.eq(before));
}

#[test]
fn truncated_changes_do_not_come_back_and_others_may_follow() {
    let mut rng = Rng::new(8);
    let (states, mut history) = written(&mut rng, 300);
    let mut cells = states[300].clone();
    for kept in [299, 140, 60, 0] {
        seek(&mut history, &mut cells, kept);
        history.truncate();
        seek(&mut history, &mut cells, 1_000);
        let mut expected = states[kept as usize].clone();
        expected.retain(|_, cell| !cell.is_null());
        assert!(cells == expected, "after event {kept}");
        let change =
            CellChange { slot: 1, index: 2, before: cell(&cells, 1, 2), after: Cell::TRUE };
        history.push(kept + 1, &[change]);
        cells.insert((1, 2), Cell::TRUE);
        seek(&mut history, &mut cells, kept);
        assert!(cells == expected, "after event {kept}");
    }
}
