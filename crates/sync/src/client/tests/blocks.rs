//! Clients that catch up in blocks, and keep them.

use everview_core::Rng;

use super::chunks::{EVENTS, SECOND, below, going_on, json, piece};
use super::*;
use crate::wire::block::{self, ACCEPT_BLOCKS};
use crate::wire::{ACCEPT_PIECES, EventStamp, Resume, SliceSum, transaction};

/// Returns the messages with the events at some positions: one block for each term.
fn blocks(positions: &[u64], json: &dyn Fn(u64) -> String) -> String {
    let message = |term: &[u64]| {
        let lineage = Lineage::new(if term[0] < SECOND { 7 } else { 8 });
        let text = block::encode(term.iter().map(|it| (Position::new(*it), json(*it)))).unwrap();
        block::message(lineage, Position::new(EVENTS), &text)
    };
    positions.chunk_by(|a, b| (*a < SECOND) == (*b < SECOND)).map(message).collect()
}

fn found(address: &str, headers: &str, seed: u64) -> Driver {
    let mut driver = Driver::new(&[address], seed);
    driver.client.be_patient();
    driver.client.keep();
    while driver.client.link().is_none() {
        driver.answer("", 200, headers, ANY_STREAM);
    }
    driver
}

impl Driver {
    fn last_fetch(&mut self) -> Fetch {
        let request = self.request("after=");
        self.open.iter().find(|it| it.request == request).unwrap().clone()
    }

    /// Responds with the events that the client lacks, in blocks and chunks. `spoil` changes the response.
    fn respond_in_blocks(&mut self, all: &[u64], rng: &mut Rng, spoil: fn(&mut Vec<u8>, usize)) {
        let address = self.last_fetch().address;
        let after: Resume = address.split_once("after=").unwrap().1.parse().unwrap();
        let mut rest = &all[all.partition_point(|it| *it <= after.position().get())..];
        let mut bytes = Vec::new();
        let mut places = Vec::new();
        while !rest.is_empty() {
            let some;
            (some, rest) = rest.split_at(rest.len().min(1 + below(rng, 60)));
            let is_block = 0 < below(rng, 4);
            let text = if is_block { blocks(some, &json) } else { piece(some, EVENTS, &json) };
            // The line of the first block, after the lineage and the head.
            let line = bytes.len() + 70..bytes.len() + text.find("\n\n").unwrap();
            places.extend(is_block.then(|| line.start + below(rng, line.len())));
            bytes.extend(text.bytes());
        }
        if !places.is_empty() {
            spoil(&mut bytes, places[below(rng, places.len())]);
        }
        let request = self.begin("after=", 200, STREAM);
        let bytes = [going_on(after.position().get()).as_bytes(), &bytes].concat();
        for bytes in bytes.chunks(1 + below(rng, 3_000)) {
            self.step(ClientInput::Bytes { request, bytes });
        }
        self.open.retain(|fetch| fetch.request != request);
        self.step(ClientInput::End { request, error: Some("reset") });
    }

    /// Returns a client that goes on from what this one keeps, in blocks of so many events.
    fn next_visit(&mut self, block_events: u64) -> Self {
        let kept = self.client.kept().unwrap();
        let starts = (0..kept.count).filter(|start| start % block_events == 0);
        let block = |start| {
            self.client
                .kept_block(&self.engine, start..kept.count.min(start + block_events))
                .unwrap()
        };
        let mut client = Client::new(self.client.target.clone(), 2, Timestamp::from_millis(0));
        client.keep();
        let mut engine = Engine::default();
        assert!(client.resume_head(&kept.head));
        assert!(client.resume_blocks(&mut engine, &kept.head, &mut starts.map(block), None));
        let mut next = Self { client, engine, now: 0, open: vec![], asked: vec![], told: vec![] };
        next.step(ClientInput::Tick);
        next
    }

    fn assert_has(&self, all: &[u64]) {
        assert_eq!(self.ids(), all);
        let link = self.client.link().unwrap();
        for (event, position) in self.engine.log().after(Position::START).zip(all) {
            assert_eq!(event.raw, json(*position));
            assert_eq!(event.epoch.get(), 1 + u64::from(*position >= SECOND));
            assert_eq!(link.server_position(event.position), Some(Position::new(*position)));
        }
    }
}

#[test]
fn no_event_is_lost_doubled_or_invented_if_blocks_are_cut_or_changed() {
    for seed in 0..100 {
        let mut rng = Rng::new(seed);
        let is_filtered = seed % 3 == 0;
        let all: Vec<u64> = (1..=EVENTS).filter(|it| !is_filtered || it % 4 == 0).collect();
        let mut driver = found(if is_filtered { "http://a?type=T" } else { "http://a" }, "", seed);

        let faults: [fn(&mut Vec<u8>, usize); 2] = [Vec::truncate, |bytes, at| bytes[at] ^= 1];
        for spoil in faults {
            driver.respond_in_blocks(&all, &mut rng, spoil);
            assert!(all.starts_with(&driver.ids()), "{seed}: {:?}", driver.ids());
        }
        driver.respond_in_blocks(&all, &mut rng, |_, _| {});

        driver.assert_has(&all);
        driver.next_visit(1 + seed).assert_has(&all);
    }
}

#[test]
fn chunks_are_asked_for_once_a_connection_has_failed_within_its_first_block() {
    let mut driver = found("http://a", "", 1);
    let first = blocks(&[1, 2, 3], &json);
    let cut = &blocks(&[4, 5, 6], &json)[..60];
    let mut accept_after = |text: String| {
        driver.stream(&text);
        driver.lose("/events");
        driver.last_fetch().headers[0].1.clone()
    };

    assert_eq!(accept_after(going_on(0) + &first + cut), ACCEPT_BLOCKS);
    assert_eq!(accept_after(going_on(3) + cut), ACCEPT_PIECES);
    assert_eq!(accept_after(going_on(3)), ACCEPT_BLOCKS);
}

#[test]
fn a_block_waits_for_the_end_of_its_transaction() {
    let mut driver = found("http://a", "", 1);
    let marked = |position| {
        let mut json = json(position);
        transaction::mark(&mut json);
        json
    };

    driver.stream(&(going_on(0) + &blocks(&[1, 2], &marked)));
    assert_eq!((driver.ids(), driver.client.position().get()), (vec![], 0));

    driver.more(&blocks(&[3, 4], &json));
    assert_eq!(driver.ids(), [1, 2, 3, 4]);
}

#[test]
fn a_slice_in_blocks_is_proved_by_its_streams() {
    let headers = format!("{STREAM}\neverview-user: ann\neverview-slice: tag");
    let parts = [[8, 15, 22, 29], [2, 9, 16, 23], [30, 36, 37, 43]];
    for lost in [None, Some(parts[2])] {
        let mut driver = found("http://a", &headers, 1);
        let request = driver.begin("/slice", 200, &headers);
        let mut text = introduction();
        let mut sum = SliceSum::default();
        for positions in parts {
            text.extend((Some(positions) != lost).then(|| blocks(&positions, &json)));
            for position in positions {
                sum.add(&format!("ä-{}", position % 7), 1);
            }
        }
        let notes = NodeHeartbeat {
            sent: Some(Position::new(50)),
            sum: Some(sum),
            ..NodeHeartbeat::default()
        };
        text += &heartbeat(50, Digest::default(), notes);

        driver.step(ClientInput::Bytes { request, bytes: text.as_bytes() });

        assert_eq!(driver.client.status() == Status::Live, lost.is_none());
        if lost.is_none() {
            let all = [2, 8, 9, 15, 16, 22, 23, 29, 30, 36, 37, 43];
            driver.assert_has(&all);
            driver.next_visit(5).assert_has(&all);
        }
    }
}

#[test]
fn the_events_of_two_regions_are_sent_and_kept_as_json() {
    let stamped = |at: u64| EventStamp { time: 10 - at, region: 1, seen: 0 }.on(&json(at));
    assert_eq!(block::encode([(Position::new(1), stamped(1))].into_iter()), None);
    let mut driver = found("http://a", "", 1);

    driver.stream(&(going_on(0) + &piece(&[1, 2, 3], EVENTS, &stamped) + &blocks(&[4, 5], &json)));

    assert_eq!(driver.ids(), [3, 2, 1, 4, 5]);
    assert_eq!(driver.next_visit(2).ids(), [3, 2, 1, 4, 5]);
}
