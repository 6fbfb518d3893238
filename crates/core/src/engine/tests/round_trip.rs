//! Checks that events are read back byte for byte from the log, spilled data, stored events,
//! capsules and forks.

use alloc::borrow::ToOwned as _;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use proptest::prelude::*;

use super::{definitions, table};
use crate::spill::tests::MemoryFile;
use crate::{
    Capsule, ColdStorage, Definitions, Edit, Engine, Epoch, Event, Format, Intake, Limits, Mapping,
    NewEvent, NoticeKind, Position, Reader, RefuseReason, Refused,
};

/// Returns JSON values with all kinds of types, nesting and fields.
fn value() -> impl Strategy<Value = String> {
    let leaf = prop_oneof![
        Just("null".to_owned()),
        Just("true".to_owned()),
        Just("{}".to_owned()),
        Just("[]".to_owned()),
        Just("-0".to_owned()),
        Just("12.50".to_owned()),
        Just("1e3".to_owned()),
        Just("123456789012345678901".to_owned()),
        Just(["[".repeat(125), "]".repeat(125)].concat()),
        any::<i64>().prop_map(|number| format!("{number}")),
        "\"[a-c]{0,3}\"",
        "\"[ä€😀]{1,3}\"",
        Just(r#""a \"b\" \u00e9\n""#.to_owned()),
        "\"2026-0[1-9]-1[0-9]T0[0-9]:30:00(\\.[0-9]{3})?Z\"",
    ];
    leaf.prop_recursive(3, 12, 4, |inner| {
        let space = prop_oneof![4 => Just(""), 1 => Just(" "), 1 => Just("\n")];
        let elements =
            (prop::collection::vec(inner.clone(), 1..4), space).prop_map(|(all, space)| {
                format!("[{}{space}]", all.join(format!(",{space}").as_str()))
            });
        prop_oneof![elements, object(inner)]
    })
}

/// Objects with some of a few fields, in any order. Now and then a field comes twice, or its name
/// has an escape.
fn object(value: impl Strategy<Value = String>) -> impl Strategy<Value = String> {
    let name = prop_oneof![12 => "[a-d]", 1 => Just("\\u0061".to_owned())];
    let space = prop_oneof![6 => Just(""), 1 => Just(" "), 1 => Just("\n")];
    (prop::collection::vec((name, value), 1..5), space).prop_map(|(fields, space)| {
        let field = |(name, value): &(String, String)| format!("\"{name}\":{space}{value}");
        let fields: Vec<_> = fields.iter().map(field).collect();
        format!("{{{space}{}}}", fields.join(format!(",{space}").as_str()))
    })
}

/// An input of the engine.
#[derive(Debug, Clone)]
enum EngineInput {
    /// An event: its type, its stream and its data.
    Event(u8, u8, String),
    /// The text of a record, for the reader with this number.
    Record(usize, String),
}

fn given() -> impl Strategy<Value = Vec<EngineInput>> {
    let one = prop_oneof![
        (0_u8..2, 0_u8..3, value())
            .prop_map(|(kind, subject, data)| EngineInput::Event(kind, subject, data)),
        (0_usize..INPUTS, object(value()))
            .prop_map(|(input, text)| EngineInput::Record(input, text)),
    ];
    prop::collection::vec(one, 1..50)
}

const INPUTS: usize = 5;

/// Returns the readers of the inputs. Two of them share a mapping. The others take an event's parts
/// from fields that may hold anything.
fn inputs() -> [Reader; INPUTS] {
    let field = |name: &str| Some(name.to_owned());
    let nested = Mapping { subject: field("a.b"), data: field("b.c"), ..Mapping::default() };
    let typed = Mapping { event_type: field("a"), source: field("b.a"), ..Mapping::default() };
    let timed = Mapping { time: field("c"), sequence: field("d.a"), ..nested.clone() };
    let named = Mapping { source: field("a"), ..Mapping::default() };
    let mappings = [&nested, &typed, &timed, &named, &named];
    let mut number = 0;
    mappings.map(|mapping| {
        number += 1;
        let format = if number == INPUTS { Format::Ndjson } else { Format::JsonArray };
        let reader = Reader::new(format, mapping, format!("/{number}"), Limits::default()).unwrap();
        // The unit of numeric times is otherwise guessed from the first record.
        reader.with_time_format("milliseconds".parse().unwrap())
    })
}

/// Gives an input to an engine. An event's id is `number`.
fn give(engine: &mut Engine, inputs: &mut [Reader; INPUTS], number: usize, given: &EngineInput) {
    match given {
        EngineInput::Event(kind, subject, data) => {
            let event = NewEvent {
                id: format!("{number}"),
                source: "/own".into(),
                event_type: format!("T{kind}"),
                subject: format!("s{subject}"),
                time: None,
                data: data.clone(),
                attributes: Vec::new(),
            };
            engine.append(Epoch::new(1 + number as u64 / 20), &event).unwrap();
        }
        EngineInput::Record(input, text) => {
            let reader = &mut inputs[*input];
            let text = match (input + 1, reader.bytes()) {
                // The first object decides whether objects can span several lines.
                (INPUTS, _) => format!("{}\n", text.replace('\n', " ")),
                (_, 0) => format!("[{text}"),
                _ => format!(",{text}"),
            };
            engine.read(reader, text.as_bytes());
        }
    }
}

fn views() -> Definitions {
    let set = [
        "set a = data.a",
        "set b = data.b.c",
        "set c = data.c[0]",
        "set d = data.d",
        "set at = time",
    ];
    definitions(&[
        ("all", table("subject", &[("*", &set)])),
        ("odd", table("data.a", &[("*", &set)])),
    ])
}

fn empty() -> Engine {
    let mut engine = Engine::default();
    engine.define(&views()).unwrap();
    engine
}

fn engine_of(given: &[EngineInput]) -> Engine {
    engine_from(0, given)
}

/// Creates an engine with these inputs, which are numbered from `first`.
fn engine_from(first: usize, given: &[EngineInput]) -> Engine {
    let mut engine = empty();
    let mut inputs = inputs();
    for (number, given) in (first..).zip(given) {
        give(&mut engine, &mut inputs, number, given);
    }
    engine
}

/// Returns an event without its position.
fn content(event: &Event<'_>) -> String {
    let Event { source, event_type, subject, time, data, raw, .. } = event;
    format!("{source} {event_type} {subject} {time:?} {data} {raw}")
}

fn events(engine: &Engine) -> Vec<String> {
    let event = |event: Event<'_>| format!("{} {}", event.id, content(&event));
    engine.log().after(Position::START).map(event).collect()
}

/// Returns the number of records that were refused or dropped because of earlier events.
fn not_new(engine: &Engine) -> u64 {
    let Intake { duplicates, refusals, .. } = engine.intake();
    let is_late = |refused: &&Refused| matches!(refused.reason, RefuseReason::Append(_));
    duplicates + refusals.iter().filter(is_late).count() as u64
}

fn has_wrapped_input(engine: &Engine) -> bool {
    engine.notices().iter().any(|notice| matches!(notice.remark, NoticeKind::Wrapped { .. }))
}

proptest! {
    #[test]
    fn an_event_is_read_the_same_whatever_came_before_it(given in given()) {
        let mut all = empty();
        let mut inputs = inputs();
        for (number, given) in given.iter().enumerate() {
            let before = all.head();
            let known = not_new(&all);
            give(&mut all, &mut inputs, number, given);
            let alone = engine_from(number, core::slice::from_ref(given));
            // The first object of an input decides whether all its objects wrap lists of records.
            let may_wrap = matches!(given, EngineInput::Record(input, _) if input + 1 == INPUTS)
                && (has_wrapped_input(&all) || has_wrapped_input(&alone));
            if known == not_new(&all) && !may_wrap {
                let said = |engine: &Engine, after| {
                    engine.log().after(after).map(|event| content(&event)).collect::<Vec<_>>()
                };
                prop_assert_eq!(said(&all, before), said(&alone, Position::START));
            }
        }
    }

    #[test]
    fn events_come_back_from_wherever_they_were_kept(
        given in given(),
        cuts in prop::collection::btree_set(0_u64..50, 0..4),
        known in 0_usize..50,
    ) {
        let mut engine = engine_of(&given);
        let whole = engine.store(Position::START);
        let mut back = empty();
        back.read_stored(&whole).unwrap();
        prop_assert_eq!(events(&back), events(&engine));
        prop_assert_eq!(back.digest(), engine.digest());
        prop_assert_eq!(&back.store(Position::START), &whole);

        // In pieces that overlap, after events that the log already has.
        let mut chunks = engine_of(&given[..known.min(given.len())]);
        for cut in cuts {
            chunks.read_stored(&engine.store(Position::new(cut).min(chunks.head()))).unwrap();
        }
        chunks.read_stored(&whole).unwrap();
        prop_assert_eq!(events(&chunks), events(&engine));
        prop_assert_eq!(chunks.digest(), engine.digest());
        let mut again = empty();
        again.read_stored(&chunks.store(Position::START)).unwrap();
        prop_assert_eq!(events(&again), events(&engine));

        let restored = Engine::restore(&engine.snapshot(), &views(), Limits::default()).unwrap();
        prop_assert_eq!(restored.digest(), engine.digest());

        let proof = Capsule::proof(&mut engine, 8);
        let capsule = Capsule { events: Some(whole.clone()), proof, ..Capsule::default() };
        let read = Capsule::from_bytes(&capsule.to_bytes(), 1 << 20).unwrap();
        prop_assert_eq!(&read, &capsule);
        prop_assert_eq!(read.check(&mut back), Ok(engine.digest()));

        let mut spilled = engine.clone();
        spilled.spill_to(&ColdStorage::new(MemoryFile::default()));
        while spilled.thin() {}
        prop_assert_eq!(events(&spilled), events(&engine));
        prop_assert_eq!(&spilled.store(Position::START), &whole);
        spilled.seek(Position::START);
        spilled.seek(engine.head());
        prop_assert_eq!(spilled.digest(), engine.digest());
    }

    #[test]
    fn a_fork_has_the_events_that_were_not_edited(given in given(), place in 0_usize..50) {
        let mut engine = engine_of(&given);
        let mut expected = events(&engine);
        prop_assume!(!expected.is_empty());
        let place = place % expected.len();
        let position = Position::new(place as u64 + 1);
        let same = engine.log().get(position).unwrap().to_new();
        let changed = engine.fork(&[Edit::change(position, same)]).unwrap();
        let digest = engine.digest();
        let fork = engine.fork(&[Edit::drop(position)]).unwrap();
        prop_assert_eq!(events(&changed).len(), expected.len());
        prop_assert_eq!(changed.digest(), digest);
        expected.remove(place);
        prop_assert_eq!(events(&fork), expected);
        let mut back = empty();
        back.read_stored(&fork.store(Position::START)).unwrap();
        prop_assert_eq!(events(&back), events(&fork));
        prop_assert_eq!(back.digest(), fork.digest());
    }
}
