use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;

use super::*;
use crate::{Clause, Definitions, Format, Mapping, Rng, TableDefinition, ViewDefinition};

/// Returns records with repeated ids, gaps, many shapes, unordered times and some garbage.
fn input(rng: &mut Rng) -> String {
    let count = rng.below(400);
    let line = |number| {
        let [id, source, kind, stream, second, field] =
            [900, 3, 4, 60, 60, 9].map(|most| rng.below(most));
        let cents = ["1", "2.5", "7", "null", "\"x\"", "{"]
            [usize::try_from(id % 50).unwrap().saturating_sub(44)];
        format!(
            "{{\"id\":\"{id}\",\"source\":\"/{source}\",\"type\":\"T{kind}\",\"subject\":\"s{stream}\",\
             \"sequence\":{number},\"time\":\"2026-01-01T10:00:{second:02}.000Z\",\
             \"data\":{{\"f{field}\":1,\"cents\":{cents}}}}}\n"
        )
    };
    (0..count).map(line).fold(String::new(), |all, line| all + &line)
}

fn defined(limits: Limits) -> Engine {
    let pairs = |all: &[(&str, &str)]| {
        all.iter().map(|&(name, value)| (name.into(), value.into())).collect()
    };
    let set = pairs(&[("last", "id")]);
    let add = pairs(&[("cents", "data.cents * stream_version")]);
    let on = [("*".into(), Clause { set, add, ..Clause::default() })].into();
    let table =
        TableDefinition { key: ["subject".into()].into(), on, ..TableDefinition::default() };
    let sum = ViewDefinition::Query("SELECT SUM(cents) AS cents FROM streams".into());
    let views = [("streams".into(), ViewDefinition::Table(table)), ("total".into(), sum)].into();
    let mut engine = Engine::new(limits);
    engine.define(&Definitions { views, ..Definitions::default() }).unwrap();
    engine
}

#[test]
fn joined_halves_are_an_engine_that_read_the_input_itself() {
    let limits = Limits { checkpoint_events: 50, ..Limits::default() };
    let reader = || Reader::new(Format::Ndjson, &Mapping::cloud_events(), "in", limits).unwrap();
    for seed in 0..60 {
        let mut rng = Rng::new(seed);
        let first = input(&mut rng);
        let second = input(&mut rng);
        let mut whole = defined(limits);
        let mut views = FoldStage::new(defined(limits));
        let mut log = IngestStage::new(limits);
        let mut readers = [reader(), reader()];
        for chunk in first.as_bytes().chunks(3_001) {
            whole.read(&mut readers[0], chunk);
            log.receive(&mut readers[1], chunk);
            log.expect(rng.below(1_000));
            log.stretches().for_each(|stretch| views.fold(stretch));
        }
        let told = [whole, views.join(log.end())].map(|mut engine| {
            let joined =
                (engine.digest(), engine.log().store(Position::START), engine.log().out_of_order());
            engine.read(&mut reader(), second.as_bytes());
            let later = (engine.intake().clone(), engine.notices().to_vec(), engine.snapshot());
            engine.rewind(Position::new(seed));
            (
                joined,
                later,
                engine.digest(),
                format!("{:?}", engine.log().types().collect::<Vec<_>>()),
            )
        });
        assert!(told[0] == told[1], "seed {seed}");
    }
}

/// Returns lines that are mostly usual. One in `rarity` is repeated, blank, broken, a list, or has a new form.
fn mostly_tidy_input(rng: &mut Rng, rarity: u64) -> String {
    let mut text = String::new();
    for number in 0..600 {
        let [source, stream, cents] = [2, 40, 900].map(|most| rng.below(most));
        let record = |id: u64, more: &str| {
            format!(
                "{{\"id\":\"{id}\",\"source\":\"/{source}\",\"type\":\"T\",\"subject\":\"s{stream}\",\
                 \"sequence\":{number},\"time\":\"2026-01-01T10:00:00.000Z\",\"data\":{{\"cents\":{cents}{more}}}}}"
            )
        };
        let line = match rng.below(7 * rarity) {
            0 => text.lines().nth(usize::try_from(number / 2).unwrap()).unwrap_or_default().into(),
            1 => record(number / 2, ""),
            2 => String::new(),
            3 => record(number, ","),
            4 => format!("[{},{}]", record(number, ""), record(number + 1_000, "")),
            5 => record(number, &format!(",\"by\":{{\"k{number}\":1}}")),
            6 => record(number, "") + "\r",
            _ => record(number, ""),
        };
        text.extend([&line, "\n"]);
    }
    text
}

#[test]
fn lines_that_are_matched_ahead_give_the_engine_that_one_thread_gives() {
    let limits = Limits::default();
    let without_ids = Mapping { id: None, ..Mapping::cloud_events() };
    for mapping in [Mapping::cloud_events(), without_ids] {
        let mut matched_bytes = 0;
        for seed in 0..40_usize {
            let mut rng = Rng::new(seed as u64);
            let text = mostly_tidy_input(&mut rng, [3, 30, 300, 30_000][seed % 4]);
            let reader = || Reader::new(Format::Ndjson, &mapping, "in", limits).unwrap();
            let mut whole = defined(limits);
            let mut own_reader = reader();
            let mut views = FoldStage::new(defined(limits));
            let mut log = IngestStage::new(limits);
            let mut reader = reader();
            let mut line = 1;
            let mut ahead = VecDeque::new();

            for bytes in text.as_bytes().chunks(100 + 150 * seed) {
                whole.read(&mut own_reader, bytes);
                let mut chunk = InputChunk::new(bytes.into(), &mut line);
                if let Some(matcher) = log.line_matcher(&reader) {
                    chunk.match_lines(&matcher);
                }
                matched_bytes += chunk.matched.as_ref().map_or(0, |(_, lines)| lines.bytes());
                ahead.push_back(chunk);
                for chunk in ahead.drain(..ahead.len().saturating_sub(seed % 3)) {
                    log.receive_chunk(&mut reader, chunk);
                }
                log.stretches().for_each(|stretch| views.fold(stretch));
            }
            for chunk in ahead {
                log.receive_chunk(&mut reader, chunk);
            }
            whole.finish(&mut own_reader);
            log.finish(&mut reader);

            let [one, several] = [whole, views.join(log.end())].map(|engine| {
                let events: Vec<_> = engine.log().after(Position::START).collect();
                (
                    format!("{events:?}"),
                    engine.digest(),
                    engine.intake().clone(),
                    engine.notices().to_vec(),
                )
            });
            assert!(one == several, "seed {seed}");
        }
        assert!(500_000 < matched_bytes, "{matched_bytes}");
    }
}

#[test]
fn matching_ahead_pauses_while_events_are_repeated() {
    let text = mostly_tidy_input(&mut Rng::new(1), u64::from(u32::MAX));
    let mut log = IngestStage::new(Limits::default());
    let mapping = Mapping::cloud_events();
    let mut reader = Reader::new(Format::Ndjson, &mapping, "in", Limits::default()).unwrap();
    let mut was_matched = |bytes: &[u8]| {
        let mut chunk = InputChunk::new(bytes.into(), &mut 1);
        let matcher = log.line_matcher(&reader).inspect(|matcher| chunk.match_lines(matcher));
        log.receive_chunk(&mut reader, chunk);
        matcher.is_some()
    };

    let [new, repeated] = [(); 2].map(|()| {
        let chunks = text.as_bytes().chunks(text.len().div_ceil(20));
        chunks.filter(|bytes| was_matched(bytes)).count()
    });

    assert_eq!((new, repeated), (19, 4));
}
