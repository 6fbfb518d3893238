//! Untidy, repeated and broken records give the same results as in the engine that stored shapes and packed values.
//!
//! Each seed generates records and reads them in random chunks, between seeks, rewinds, stored events and snapshots.
//! A transcript has all that a user can see of this. `fixtures/untidy.digests` has the digest of each transcript, mostly
//! as commit 38f8fa83 wrote it. To find a difference, print [`transcript`] there and at the file's last commit.

mod records;

use std::fmt::Write as _;

use everview_core::{
    Digest, Engine, Epoch, Format, Limits, Mapping, NewEvent, Notice, NoticeKind, Position, Reader,
    Rng,
};
use everview_sync::definitions;

use self::records::Generator;

const VIEWS: &str = r#"
[views.streams]
key = "subject"
on.Opened = { set = { name = "data.name", at = "time", city = "data.place.city" }, add = { events = "1" } }
on.Paid = { add = { cents = "data.cents * data.count", events = "1" } }
on.Closed = { when = "data.final", delete = true }
on.7 = { set = { name = "data.nmae" } }

[views.envelopes]
key = ["source", "type"]
on."*" = { set = { last = "id", version = "stream_version", place = "data.place", first = "data.tags[0]" } }

[views.tags]
each = "data.tags"
key = "item"
on.Opened = { add = { uses = "1" }, set = { by_key = "data.counts.k1", price = "data.price" } }

[views.total]
sql = "SELECT city, COUNT(*) AS streams, SUM(cents) AS cents FROM streams GROUP BY city"
"#;

fn defined(limits: Limits) -> Engine {
    let mut engine = Engine::new(limits);
    engine.define(&definitions::parse(VIEWS).unwrap()).unwrap();
    engine
}

/// Returns all that a user can see of the run with a seed.
pub(crate) fn transcript(seed: u64) -> String {
    let mut rng = Rng::new(seed);
    let duplicate_window = if seed % 7 == 3 { 50 } else { 1 << 20 };
    let limits = Limits { duplicate_window, checkpoint_events: 700, ..Limits::default() };
    let mut engine = defined(limits);
    let mut generator = Generator::new(seed);
    let mut out = String::new();
    // Some logs have several blocks, and use up the automaton's budgets.
    let records = if seed % 10 == 9 { 3_000 } else { 60 };
    for round in 0..5 {
        let input = generator.input(records);
        let name = format!("/in{}", round % 2);
        let mut reader = Reader::new(Format::Ndjson, &generator.mapping(), name, limits).unwrap();
        let mut rest = &input[..];
        while !rest.is_empty() {
            let len = 1 << rng.below(18);
            let (chunk, later) =
                rest.split_at(rest.len().min(len + usize::try_from(rng.below(50)).unwrap()));
            engine.read(&mut reader, chunk);
            rest = later;
        }
        engine.finish(&mut reader);
        describe(&engine, round, &mut out);
        interrupt(&mut engine, &mut rng, &mut out);
    }
    for event in engine.log().after(Position::START) {
        writeln!(out, "{event:?}").unwrap();
    }
    out
}

/// Does one of the things that happen between two inputs.
fn interrupt(engine: &mut Engine, rng: &mut Rng, out: &mut String) {
    let head = engine.head();
    let earlier = Position::new(rng.below(head.get() + 1));
    engine.seek(earlier);
    writeln!(out, "at {earlier}: {}", engine.digest()).unwrap();
    engine.seek(head);
    let is_whole = engine.log().base() == Position::START;
    match rng.below(6) {
        0 | 1 if engine.limits().duplicate_window > 50 => engine.rewind(earlier),
        2 if is_whole => {
            let mut other = defined(engine.limits());
            let mut start = engine.clone();
            start.rewind(earlier);
            other.read_stored(&start.store(Position::START)).unwrap();
            other.read_stored(&engine.store(earlier)).unwrap();
            assert!(other.log().after(Position::START).eq(engine.log().after(Position::START)));
            *engine = other;
        }
        3 => {
            let snapshot = engine.snapshot_of_views();
            *engine = Engine::restore(&snapshot, engine.definitions(), engine.limits()).unwrap();
        }
        _ => {
            let event = NewEvent {
                id: rng.below(100).to_string(),
                source: "/shop".into(),
                event_type: "Paid".into(),
                subject: "s\"1".into(),
                time: None,
                data: "{ \"cents\": 5,\n\"count\": [1,\n2] }".into(),
                attributes: Vec::new(),
            };
            writeln!(out, "{:?}", engine.append(Epoch::new(1), &event)).unwrap();
        }
    }
    writeln!(out, "then {}: {}", engine.head(), engine.digest()).unwrap();
}

fn describe(engine: &Engine, round: usize, out: &mut String) {
    let intake = engine.intake();
    let counts = [intake.accepted, intake.duplicates, intake.refused, intake.gap_count];
    writeln!(out, "{} {} {counts:?}", engine.head(), engine.digest()).unwrap();
    let refusals = intake
        .refusals
        .iter()
        .map(|it| format!("line {} at {}: {}", it.line, it.offset, it.reason));
    let gaps = intake.gaps.iter().map(|gap| format!("{gap:?}"));
    // The recorded transcripts have the plural for a single event too.
    let plural = |notice: String| notice.replace("` is in the stream `", "` are in the stream `");
    // The earlier engine counted an input's events without a stream again for each later input.
    let was_right = |it: &&Notice| round == 0 || !matches!(it.remark, NoticeKind::NoSubject { .. });
    let notices = engine.notices().iter().filter(was_right).map(ToString::to_string).map(plural);
    let quarantine =
        engine.quarantine().map(|it| format!("{} {}: {}", it.position, it.view, it.error));
    let types = engine.log().types().map(|(name, count)| format!("{name}: {count}"));
    for line in refusals.chain(gaps).chain(notices).chain(quarantine).chain(types) {
        writeln!(out, "{line}").unwrap();
    }
}

#[test]
fn every_transcript_is_that_of_the_earlier_engine() {
    let recorded: Vec<_> = include_str!("fixtures/untidy.digests").lines().collect();
    let seeds = if std::env::var_os("EVERVIEW_FULL").is_some() { recorded.len() } else { 60 };
    for (seed, digest) in (0..).zip(&recorded[..seeds]) {
        assert_eq!(Digest::of(transcript(seed).as_bytes()).to_string(), *digest, "seed {seed}");
    }
}

#[test]
fn data_in_a_text_is_read_as_json_whatever_came_before() {
    for before in ["[1]", "1", "null", r#"{"a":1}"#] {
        let line = |id: u8, data: &str| {
            format!("{{\"id\":\"{id}\",\"source\":\"/s\",\"type\":\"T\",\"data\":{data}}}\n")
        };
        let lines = line(1, before) + &line(2, r#""{\"a\":5}""#);
        let reader = Reader::new(Format::Ndjson, &Mapping::cloud_events(), "in", Limits::default());
        let mut engine = Engine::default();

        engine.read(&mut reader.unwrap(), lines.as_bytes());

        let event = engine.log().get(Position::new(2)).unwrap();
        assert_eq!(event.data, r#"{"a":5}"#, "after {before}");
    }
}
