use serde_json::json;

use super::*;

fn read(json: serde_json::Value, now_ms: u64) -> Observations {
    let mut observations = Observations::default();
    observations.merge(&serde_json::from_value(json).unwrap(), now_ms);
    observations
}

#[test]
fn a_record_keeps_the_two_lists_that_earlier_releases_read() {
    let stored = json!({
        "up": [{ "from_ms": 1, "to_ms": 5 }],
        "down": [{ "from_ms": 5, "to_ms": 9, "cause": "A fell silent" }],
        "facts": [
            { "fact": "missed", "node": "A", "by": "B", "from_ms": 6, "to_ms": 9 },
            {
                "fact": "took-over", "at_ms": 9, "from": "A", "to": "B", "claimed_ms": 8,
                "epoch": 2, "position": 70, "from_ms": 9, "to_ms": 9,
            },
        ],
    });

    let all = read(stored.clone(), 100).missing_in(&Observations::default());

    assert_eq!(json!(UptimeRecord::from_iter(all)), stored);
}

#[test]
fn the_future_reversed_intervals_and_facts_of_later_releases_are_left_out() {
    let untidy = json!({
        "up": [{ "from_ms": 20, "to_ms": 500 }, { "from_ms": 9, "to_ms": 3 }],
        "down": [{ "from_ms": 500, "to_ms": 600 }],
        "facts": [{ "fact": "overheated", "node": "A", "from_ms": 1, "to_ms": 2 }],
    });

    assert_eq!(read(untidy, 30), read(json!({ "up": [{ "from_ms": 20, "to_ms": 30 }] }), 30));
}

#[test]
fn the_order_of_merging_does_not_matter() {
    let mut intervals = [(0, 10), (5, 30), (35, 60), (60, 60), (70, 70), (0, 10)];
    for _ in 0..intervals.len() {
        intervals.rotate_left(1);
        let mut set = IntervalSet::default();
        for (from_ms, to_ms) in intervals {
            set.add(TimeInterval::new(from_ms, to_ms));
        }

        assert_eq!(
            set.all(),
            [TimeInterval::new(0, 30), TimeInterval::new(35, 60), TimeInterval::at(70)]
        );
    }
}

#[test]
fn forgetting_cuts_all_facts_at_the_same_time() {
    let down = || Fact::Down { cause: String::new() };
    let mut observations = Observations::default();
    for start in (0..MAX_INTERVALS as u64 + 3).map(|index| index * 10) {
        observations.add(Fact::Up, TimeInterval::new(start, start + 5));
    }

    observations.forget_before(observations.horizon_at(1_000_000));
    observations.add(down(), TimeInterval::new(0, 45));

    let outages = observations.of(&down()).without(observations.of(&Fact::Up));
    assert_eq!(outages, [TimeInterval::new(35, 40)]);
}
