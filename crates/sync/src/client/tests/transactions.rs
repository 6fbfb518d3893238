//! Clients whose engines get whole transactions, wherever the line breaks.

use everview_core::Rng;

use super::*;
use crate::wire::transaction::{END, mark};
use crate::wire::{PieceWriter, Resume};

fn json(position: u64, is_end: bool) -> String {
    let mut json = format!(r#"{{"id":"{position}","source":"/s","type":"T"}}"#);
    if !is_end {
        mark(&mut json);
    }
    json
}

fn piece(positions: &[u64], ends: &[u64]) -> String {
    let mut piece = PieceWriter::new(Position::new(1_000));
    for &at in positions {
        piece.add(Lineage::new(7), Position::new(at), &json(at, ends.contains(&at)));
    }
    piece.finish()
}

fn opened(address: &str) -> Driver {
    let mut driver = Driver::new(&[address], 1);
    driver.client.be_patient();
    while driver.client.link().is_none() {
        driver.answer("", 200, "", ANY_STREAM);
    }
    driver
}

/// Returns the number of events with which a client would start again from what this one keeps.
fn kept_events(driver: &mut Driver) -> u64 {
    let kept = driver.client.kept().unwrap();
    let events = driver.client.kept_events(&driver.engine, 0..kept.count).unwrap();
    let mut next = Client::new(driver.client.target.clone(), 2, Timestamp::from_millis(0));
    assert!(next.resume(&kept.head, &[events]));
    assert_eq!(next.link().unwrap().reached(), driver.client.link().unwrap().reached());
    kept.count
}

#[test]
fn the_engine_and_what_is_kept_end_with_the_last_transaction_that_has_arrived() {
    for seed in 0..40 {
        let mut rng = Rng::new(seed);
        let step = 1 + seed % 2;
        let all: Vec<u64> = (1..=60).map(|number| number * step).collect();
        let ends: Vec<u64> = all.iter().copied().filter(|_| rng.below(2 + seed) == 0).collect();
        let mut driver = opened(if step == 1 { "http://a" } else { "http://a?type=T" });
        let mut after = 0;
        while after < 60 * step {
            let event_id = (0 < after).then(|| after.to_string());
            let mut text =
                written(&Frame::Continue { epoch: Epoch::new(1), history: history(), event_id });
            let rest = &all[all.partition_point(|at| *at <= after)..];
            let size = usize::try_from(1 + rng.below(12)).unwrap();
            text.extend(rest.chunks(size).map(|some| piece(some, &ends)));
            text.truncate(rng.below(1_500).try_into().unwrap());
            driver.stream(&text);
            driver.lose("/events");

            driver.request("/events");
            let cursor = driver.open.last().unwrap().address.split_once("after=").unwrap().1;
            after = cursor.parse::<Resume>().unwrap().position().get();
            let end = ends.iter().copied().rfind(|end| *end <= after).unwrap_or(0);
            assert_eq!(driver.engine.head().get(), end / step, "{seed}");
            assert_eq!(driver.client.position().get(), end, "{seed}");
            assert_eq!(kept_events(&mut driver), end / step, "{seed}");
        }
    }
}

#[test]
fn a_command_ends_when_the_node_tells_the_end_that_a_filter_leaves_out() {
    let beat = |head, sent| {
        let notes = NodeHeartbeat { sent: Some(Position::new(sent)), ..NodeHeartbeat::default() };
        heartbeat(head, Digest::default(), notes)
    };
    // A heartbeat ends a transaction too.
    for end in [END.into(), beat(9, 9), beat(12, 10)] {
        let mut driver = opened("http://a?type=T");
        driver.stream(&(introduction() + &beat(0, 0)));
        driver.send(1);
        driver.answer("/commands", 200, "", &accepted(4));
        driver.more(&(piece(&[2, 4], &[]) + &beat(9, 5)));
        assert_eq!((driver.engine.head().get(), driver.decided().len()), (0, 0));

        driver.more(&end);
        assert_eq!((driver.engine.head().get(), driver.decided().len()), (2, 1));
    }
}

#[test]
fn a_rewind_removes_events_that_are_held() {
    for last in 1..=3 {
        let mut driver = Driver::following(&["http://a"], 1);
        driver.more(&piece(&[1, 2, 3, 4], &[1, 2]));
        driver.lose("/events");

        let position = Position::new(last);
        driver.stream(&written(&Frame::Rewind {
            epoch: Epoch::new(1),
            history: history(),
            position,
        }));
        assert_eq!(driver.engine.head().get(), last.min(2));
        driver.more(&heartbeat(last, Digest::default(), NodeHeartbeat::default()));
        assert_eq!(driver.engine.head(), position);
    }
}
