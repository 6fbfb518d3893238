use alloc::format;

use super::{engine, feed, query, shop};
use crate::{Engine, Read, Rng, SwapDiff};

/// Gives both engines an event, which is sometimes not the same.
fn feed_both(present: &mut Engine, next: &mut Engine, rng: &mut Rng) {
    let event_type = if rng.below(4) == 0 { "Removed" } else { "Placed" };
    let stream = format!("o-{}", rng.below(30));
    let data = format!(r#"{{"region":{},"total":{}}}"#, rng.below(3), rng.below(10));
    feed(present, &[(event_type, &stream, &data)]);
    match rng.below(8) {
        0 => feed(next, &[(event_type, "other", &data)]),
        1 => feed(next, &[(event_type, &stream, "null")]),
        _ => feed(next, &[(event_type, &stream, &data)]),
    }
}

#[test]
fn subscribers_see_the_same_changes_as_after_a_plain_hand_over() {
    let mut views = shop();
    views.views.push(("totals".into(), query("SELECT total FROM orders")));
    let large = Read { filter: Some("total > 4".into()), ..Read::new("orders") };
    let first = Read { limit: Some(3), ..Read::new("orders") };
    let reads = [large, first, Read::new("revenue"), Read::new("totals")];
    let mut complete = 0;
    for seed in 0..200 {
        let mut rng = Rng::new(seed);
        let mut present = engine(&views, &[]);
        let mut next = present.blank().unwrap();
        let numbers = reads.each_ref().map(|read| present.subscribe(read).unwrap());
        let mut swap_diff = SwapDiff::default();
        for round in 0..40 + rng.below(40) {
            feed_both(&mut present, &mut next, &mut rng);
            next.warm_up_like(&present);
            for number in numbers.iter().filter(|_| rng.below(5) == 0) {
                present.poll(*number, None).unwrap();
            }
            if 30 < round && rng.below(2) == 0 {
                swap_diff.step(&present, &next, 12);
            }
        }
        complete += u32::from(swap_diff.deltas("totals").is_some());

        let mut plain = present.clone();
        plain.hand_over(next.clone());
        present.change_over(next.clone(), swap_diff);

        for engine in [&mut plain, &mut present] {
            if seed % 3 == 0 {
                engine.hand_over(next.clone());
            }
            feed(engine, &[("Placed", "other", r#"{"total":7}"#), ("Removed", "o-1", "{}")]);
        }
        for number in numbers {
            assert_eq!(present.poll(number, None), plain.poll(number, None), "seed {seed}");
        }
    }
    assert!((50..200).contains(&complete), "{complete}");
}
