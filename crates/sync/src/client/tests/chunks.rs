//! Clients that catch up in pieces, on lines that break and change them.

use everview_core::Rng;

use super::*;
use crate::wire::block::ACCEPT_BLOCKS;
use crate::wire::{Decoder, EventStamp, LinkInput, LinkOutput, PieceWriter, Resume, SliceSum};

/// The number of events in the log, and the first one of its second term.
pub(super) const EVENTS: u64 = 300;
pub(super) const SECOND: u64 = 120;

pub(super) fn two_terms() -> History {
    let lineage = Lineage::new(8);
    let epoch = Epoch::new(2);
    history().followed_by(Term { lineage, epoch, first: Position::new(SECOND) })
}

pub(super) fn json(position: u64) -> String {
    let subject = position % 7;
    format!(r#"{{"id":"{position}","source":"/s","type":"T","subject":"ä-{subject}"}}"#)
}

pub(super) fn piece(positions: &[u64], head: u64, json: &dyn Fn(u64) -> String) -> String {
    let mut writer = PieceWriter::new(Position::new(head));
    for &position in positions {
        let lineage = Lineage::new(if position < SECOND { 7 } else { 8 });
        writer.add(lineage, Position::new(position), &json(position));
    }
    writer.finish()
}

/// Returns the beginning of a node's answer to a client that is at a position.
pub(super) fn going_on(after: u64) -> String {
    let event_id = (after > 0).then(|| after.to_string());
    written(&Frame::Continue { epoch: Epoch::new(2), history: two_terms(), event_id })
}

impl Driver {
    pub(super) fn ids(&self) -> Vec<u64> {
        self.engine.log().after(Position::START).map(|event| event.id.parse().unwrap()).collect()
    }

    fn progress(&self) -> Option<(u64, u64)> {
        self.client.progress().map(|it| (it.loaded.get(), it.total.get()))
    }

    /// Answers the next request for events with these ones, in pieces and chunks of random sizes.
    /// `spoil` changes the lines of the answer.
    fn answer_in_chunks(
        &mut self,
        all: &[u64],
        json: &dyn Fn(u64) -> String,
        rng: &mut Rng,
        spoil: &dyn Fn(&mut Vec<Vec<u8>>, &mut Rng),
    ) {
        let request = self.begin("/events", 200, STREAM);
        let fetch = self.open.iter().find(|it| it.request == request).unwrap();
        assert_eq!(fetch.headers, [("accept", ACCEPT_BLOCKS.to_owned())]);
        let after: Resume = fetch.address.split_once("after=").unwrap().1.parse().unwrap();
        let mut text = going_on(after.position().get());
        let mut rest = &all[all.partition_point(|it| *it <= after.position().get())..];
        while !rest.is_empty() {
            let some;
            (some, rest) = rest.split_at(rest.len().min(1 + below(rng, 60)));
            text += &piece(some, EVENTS, json);
        }
        let mut lines = text.split_inclusive('\n').map(Vec::from).collect();
        spoil(&mut lines, rng);
        for bytes in lines.concat().chunks(1 + below(rng, 3_000)) {
            self.wait([0, 0, 10, 300][below(rng, 4)]);
            self.step(ClientInput::Bytes { request, bytes });
        }
        self.open.retain(|fetch| fetch.request != request);
        self.step(ClientInput::End { request, error: Some("reset") });
    }
}

pub(super) fn below(rng: &mut Rng, end: usize) -> usize {
    rng.below(end as u64).try_into().unwrap()
}

/// Does to an answer what a proxy may do, and with `may_lose` what only a faulty one does.
fn spoil(lines: &mut Vec<Vec<u8>>, rng: &mut Rng, may_lose: bool) {
    let at = below(rng, lines.len());
    let is_event = lines[at].ends_with(b"}\n") && at > 2;
    match below(rng, 7) {
        kind @ (0 | 1) => {
            lines.truncate(at + 1);
            let kept = below(rng, lines[at].len());
            lines[at].truncate(kept);
            lines[at].extend(if kind == 0 { "" } else { "<html>\n502\n\n" }.bytes());
        }
        2 => lines.insert(at, b": still there\n".into()),
        3 => lines.iter_mut().for_each(|line| line.insert(line.len() - 1, b'\r')),
        4 if is_event => lines.insert(at, lines[at].clone()),
        5 if is_event && may_lose => drop(lines.remove(at)),
        6 if is_event => lines[at].retain(|byte| *byte != b'{'),
        _ => {}
    }
}

#[test]
fn no_event_is_lost_doubled_or_invented_whatever_happens_to_the_chunks() {
    for seed in 0..300 {
        let mut rng = Rng::new(seed);
        let is_filtered = seed % 3 == 0;
        let all: Vec<u64> = (1..=EVENTS).filter(|it| !is_filtered || it % 4 == 0).collect();
        let mut driver =
            Driver::new(&[if is_filtered { "http://a?type=T" } else { "http://a" }], seed);
        driver.client.be_patient();
        while driver.client.link().is_none() {
            driver.answer("", 200, "", ANY_STREAM);
        }

        for _ in 0..5 {
            let spoil = |lines: &mut _, rng: &mut _| spoil(lines, rng, !is_filtered);
            driver.answer_in_chunks(&all, &json, &mut rng, &spoil);
            assert!(all.starts_with(&driver.ids()), "{seed}: {:?}", driver.ids());
        }
        driver.answer_in_chunks(&all, &json, &mut rng, &|_, _| {});

        assert_eq!(driver.ids(), all, "{seed}");
        for (event, position) in driver.engine.log().after(Position::START).zip(all) {
            assert_eq!(event.raw, json(position), "{seed}");
            assert_eq!(event.epoch.get(), 1 + u64::from(position >= SECOND), "{seed}");
        }
    }
}

#[test]
fn the_events_of_two_regions_get_their_order_also_across_chunks() {
    let all: Vec<u64> = (1..=EVENTS).collect();
    let time = |position: u64| position + position * 37 % 50 * 1_000;
    let stamped = |at| EventStamp { time: time(at), region: 1, seen: 0 }.on(&json(at));
    let mut sorted = all.clone();
    sorted.sort_by_key(|position| time(*position));
    for seed in 0..5 {
        let mut driver = Driver::new(&["http://a"], seed);
        driver.find(EVENTS);

        driver.answer_in_chunks(&all, &stamped, &mut Rng::new(seed), &|_, _| {});

        assert_eq!(driver.ids(), sorted);
    }
}

#[test]
fn a_chunk_reaches_the_engine_at_once_unless_it_takes_long_or_is_cut() {
    let text = piece(&[1, 2, 3, 4, 5], 5, &json);
    let (start, end) = text.split_at(text.find("data: 4").unwrap() + 12);
    let begun = || {
        let mut driver = Driver::new(&["http://a"], 1);
        driver.find(5);
        driver.stream(&(going_on(0) + start));
        assert_eq!((driver.ids(), driver.progress()), (vec![], Some((0, 5))));
        driver
    };

    let mut driver = begun();
    driver.more(end);
    assert_eq!((driver.ids().len(), driver.progress()), (5, None));

    let mut driver = begun();
    driver.wait(500);
    assert_eq!((driver.ids().len(), driver.progress()), (3, Some((3, 5))));
    driver.more(end);
    assert_eq!((driver.ids().len(), driver.client.phase()), (5, Phase::Following));

    let mut driver = begun();
    driver.lose("/events");
    driver.request(&format!("after={}.3", Lineage::new(7)));
}

#[test]
fn a_slice_takes_chunks_after_its_cursor_at_once_and_those_before_it_with_the_sum() {
    let headers = format!("{STREAM}\neverview-user: ann\neverview-slice: tag");
    let mut driver = Driver::new(&["http://a"], 1);
    while driver.client.link().is_none() {
        driver.answer("", 200, &headers, ANY_STREAM);
    }
    let request = driver.begin("/slice", 200, &headers);
    let mut sum = SliceSum::default();
    let more = |driver: &mut Driver, text: String| {
        driver.step(ClientInput::Bytes { request, bytes: text.as_bytes() });
    };
    more(&mut driver, introduction());

    let pieces = [[8, 15, 22, 29], [2, 9, 16, 23], [30, 36, 37, 43]];
    for positions in pieces {
        more(&mut driver, piece(&positions, 50, &json));
        assert_eq!(driver.ids(), pieces[0]);
        for position in positions {
            sum.add(&format!("ä-{}", position % 7), 1);
            sum.add_json(&json(position));
        }
    }
    let sent = Some(Position::new(50));
    let sum = Some(sum);
    more(
        &mut driver,
        heartbeat(50, Digest::default(), NodeHeartbeat { sent, sum, ..NodeHeartbeat::default() }),
    );

    assert_eq!(driver.ids(), [2, 8, 9, 15, 16, 22, 23, 29, 30, 36, 37, 43]);
    let link = driver.client.link().unwrap();
    assert_eq!(link.server_position(Position::new(4)), Some(Position::new(15)));
    assert_eq!((driver.client.status(), driver.client.reloads()), (Status::Live, 0));
}

#[test]
fn a_client_that_falls_far_behind_tells_its_progress() {
    let mut driver = Driver::new(&["http://a"], 1);
    driver.find(0);
    driver.stream(&(going_on(0) + &piece(&[1, 2, 3], 900, &json)));
    assert_eq!((driver.client.status(), driver.progress()), (Status::Live, None));

    driver.more(&piece(&[4, 5], 1_500, &json));
    assert_eq!(driver.progress(), Some((5, 1_500)));
    driver.more(&piece(&(6..=600).collect::<Vec<_>>(), 1_500, &json));
    assert_eq!(driver.progress(), None);
}

#[test]
fn a_decoder_and_a_link_of_a_program_get_the_events_of_a_chunk_one_by_one() {
    let text = going_on(0) + &piece(&[1, 2, 3, 4], 4, &json);
    let now = Timestamp::from_millis(0);
    let mut frames = Vec::new();
    let mut outputs = Vec::new();
    Decoder::default().feed(text.as_bytes(), &mut |frame| frames.push(frame)).unwrap();
    let mut link = Link::new(vec!["http://a".into()], 1, now);
    link.step(now, LinkInput::Tick, &mut Vec::new());
    link.step(now, LinkInput::Bytes { request: 1, bytes: text.as_bytes() }, &mut outputs);

    for (at, number) in (1..=4).enumerate() {
        let position = Position::new(number);
        let lineage = Lineage::new(7);
        let epoch = Epoch::new(1);
        assert_eq!(frames[at + 1], Frame::Event { lineage, position, json: json(number) });
        assert_eq!(outputs[at], LinkOutput::Apply { epoch, position, json: json(number) });
    }
}
