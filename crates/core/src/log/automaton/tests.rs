use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::{Engine, Format, Limits, Mapping, Position, Reader, Rng};

/// Reads a record for each of these members. Returns the engine, and the number of its last 100 events that are
/// kept whole.
fn read(members: impl Iterator<Item = String>) -> (Engine, usize) {
    let line = |(id, members)| format!(r#"{{"id":"{id}","source":"/s","type":"T",{members}}}"#);
    let lines: Vec<_> = members.enumerate().map(line).collect();
    let reader = Reader::new(Format::Ndjson, &Mapping::cloud_events(), "/in", Limits::default());
    let mut engine = Engine::default();
    engine.read(&mut reader.unwrap(), (lines.join("\n") + "\n").as_bytes());
    let mut stored = Engine::default();
    stored.read_stored(&engine.store(Position::START)).unwrap();
    for engine in [&engine, &stored] {
        assert!(
            engine
                .log()
                .after(Position::START)
                .map(|event| event.raw)
                .eq(lines.iter().map(String::as_str))
        );
    }
    let log = engine.log();
    let is_whole = |index: &usize| {
        log.segment_at(*index).is_some_and(|(it, index)| it.block.event(index).layout.is_whole())
    };
    let whole = (lines.len() - 100..lines.len()).filter(is_whole).count();
    (engine, whole)
}

#[test]
fn optional_fields_add_edges_and_do_not_multiply_them() {
    let mut rng = Rng::new(1);
    let (engine, whole) = read((0..2_000).map(|_| {
        let fields = (0..10).filter(|_| rng.below(2) == 0).map(|field| format!(r#""f{field}":1"#));
        format!(r#""data":{{{}}}"#, fields.collect::<Vec<_>>().join(","))
    }));
    assert_eq!(whole, 0);
    // An edge for each pair of a field and a later one, or the start or the end of the data.
    assert!(engine.log().automaton.edge_count() <= 3 + 12 * 11 / 2);
}

#[test]
fn an_object_with_ever_new_keys_becomes_one_value_and_the_fields_beside_it_stay() {
    let (engine, whole) = read(
        (0..500).map(|key| format!(r#""data":{{"by":{{"k{key}":{{"n":1}}}},"cents":{key}}}"#)),
    );
    let log = engine.log();
    let (segment, index) = log.segment_at(499).unwrap();
    let edges = segment.block.event(index).edges();
    let paths = edges.iter().flat_map(|edge| log.automaton.data_paths(*edge));
    let with_values: Vec<_> =
        paths.filter(|(_, has_value)| *has_value).map(|(path, _)| path).collect();
    assert_eq!((whole, with_values), (0, [["by"].into(), ["cents"].into()].into()));
    assert!(log.automaton.edge_count() < 100);
}

#[test]
fn new_keys_beside_the_envelope_end_in_whole_records_and_a_bounded_automaton() {
    let (engine, whole) = read((0..2_000).map(|key| format!(r#""k{key}":1"#)));
    assert_eq!(whole, 100);
    assert!(engine.log().automaton.edge_count() < 400 && engine.log().automaton.fields.len() < 400);
}

#[test]
fn known_edges_that_repeat_a_key_keep_the_record_whole() {
    let data = [r#""a":1,"b":2"#, r#""b":3,"a":4"#, r#""a":5,"b":6,"a":7"#];
    let (_, whole) =
        read((0..150).map(|number| format!(r#""data":{{{}}}"#, data[(number / 10).min(2)])));
    assert_eq!(whole, 100);
}
