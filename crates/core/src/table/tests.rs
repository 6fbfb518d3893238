use alloc::string::String;
use alloc::vec::Vec;

use super::{Table, digest};
use crate::Rng;
use crate::value::cell::{Cell, Dictionary};

#[test]
fn digest_and_order_are_right_however_seldom_they_are_read() {
    let dictionary = Dictionary::default();
    for apart in [1, 4, 30, 300] {
        let mut rng = Rng::new(apart);
        let mut table = Table::new([String::new()].into(), 1);
        let mut kept = table.checkpoint(&dictionary);
        for step in 1..3_000 {
            let [key, value] = [100 + step / 8, 4].map(|most| rng.below(most).cast_signed());
            let [key, row] = [key, value].map(|number| [Cell::of_small_integer(number).unwrap()]);
            let slot = table.slot(&key);
            table.put(slot, (value > 0).then_some(&row), &mut |_| {});
            table.settle(&dictionary);
            match rng.below(200) {
                0 => kept = table.checkpoint(&dictionary),
                choice @ (1 | 2) => {
                    table.restore(&kept, choice == 1);
                    table.settle(&dictionary);
                }
                _ => {}
            }
            if rng.below(apart) == 0 {
                assert_eq!(
                    table.digest(&dictionary),
                    digest::of(&table.cells, table.columns.len(), &dictionary)
                );
                let mut slots: Vec<_> = table.rows().map(|(slot, ..)| slot).collect();
                slots.sort_by(|a, b| table.by_key(*a, *b, &dictionary));
                assert!(table.ordered(&dictionary).eq(slots), "{apart} apart, step {step}");
            }
        }
    }
}
