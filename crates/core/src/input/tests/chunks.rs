//! The sizes of an input's chunks never change what is read from it.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use proptest::prelude::*;

use crate::{Engine, Format, Limits, Mapping, Position, Reader};

/// Reads an input as its hosts do: the start waits until it settles the reading. `sizes` repeat.
pub(super) fn read_settled(
    format: Option<Format>,
    mapping: &Mapping,
    input: &[u8],
    sizes: &[usize],
    limits: Limits,
) -> Engine {
    let mut engine = Engine::new(limits);
    let mut sizes = sizes.iter().cycle();
    let mut end = 0;
    let mut judged = 0;
    let mut reader = loop {
        // The end of a stream shows only after its last chunk.
        let is_whole = end == input.len();
        end = input.len().min(end + sizes.next().unwrap());
        if !is_whole && 2_000 < judged && end < 2 * judged {
            continue;
        }
        judged = end;
        let start = &input[..end];
        let format = format.unwrap_or_else(|| Format::detect(start));
        let mut reader = Reader::new(format, mapping, "/file", limits).unwrap();
        if reader.settle(start, is_whole) {
            break reader;
        }
    };
    let mut from = 0;
    while from < input.len() {
        engine.read(&mut reader, &input[from..end]);
        from = end;
        end = input.len().min(end + sizes.next().unwrap());
    }
    engine.finish(&mut reader);
    engine
}

/// Returns all that was read and said.
fn outcome(engine: &Engine) -> Vec<String> {
    let events = engine.log().after(Position::START).map(|event| event.to_json());
    let refusals = engine.intake().refusals.iter().map(|refused| format!("{refused:?}"));
    events.chain(refusals).chain(engine.notices().iter().map(ToString::to_string)).collect()
}

const TIMES: [&str; 10] = [
    "2026-01-02T10:00:00Z",
    "2026-01-02",
    "01/02/2026",
    "13/02/2026",
    "02/13/2026",
    "05.02.26",
    "1767225600",
    "1767225600000",
    "5000",
    "",
];

const AMOUNTS: [&str; 9] = ["7", "01", "1.10", "1.1", "1.500", "12,75", "$4.50", "n/a", ""];

/// Returns a file in one of the forms, with rows of a time and an amount.
fn file(form: usize, rows: &[(&str, &str)]) -> String {
    let joined = |between: &str, row: &dyn Fn(usize, &str, &str) -> String| {
        let rows = rows.iter().enumerate().map(|(id, (at, n))| row(id, at, n));
        rows.collect::<Vec<_>>().join(between)
    };
    let object = |id, at: &str, n: &str| {
        format!(r#"{{"id":"{id}","source":"/s","type":"Ä","time":"{at}","data":"{n}","tags":[]}}"#)
    };
    let line = |_, at: &str, n: &str| format!("Ä;{at};{n}");
    match form {
        0 => format!("type;time;n\n{}", joined("\n", &line)),
        1 => format!(
            "\u{feff}Account;X\r\nBalance;1,5\r\ntype;time;n\r\n{}\r\n",
            joined("\r\n", &line)
        ),
        2 => format!("type;time;n\r{}\r", joined("\r", &line)),
        3 => joined("\n", &object),
        4 => format!(
            "Listening\n{}\n",
            joined("\n", &|id, at, n| format!("[10:00] {}", object(id, at, n)))
        ),
        5 => format!("// export\n[{}]", joined(",\n", &object)),
        6 => format!("{{\n\"events\":[\n{}]}}", joined(",\n", &object)),
        7 => {
            joined("\n", &|id, at, n| format!(r#"{{"page":{id},"rows":[{}]}}"#, object(id, at, n)))
        }
        _ => joined("", &|id, at, n| format!("data: {}\n\n", object(id, at, n))),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(120))]

    #[test]
    fn the_sizes_of_chunks_never_change_the_result(
        form in 0..9_usize,
        is_standard: bool,
        rows in prop::collection::vec((prop::sample::select(&TIMES[..]), prop::sample::select(&AMOUNTS[..])), 1..5),
        // Some files go on beyond the first window before their second kind of row.
        repeats in prop_oneof![9 => Just(1), 1 => 2_500..4_000_usize],
        sizes in prop::collection::vec(prop_oneof![1..9_usize, 9..200_usize, 200..99_000_usize], 1..4),
    ) {
        let rows = [alloc::vec![rows[0]; repeats], rows[1..].into()].concat();
        let input = file(form, &rows);
        let mapping = if is_standard && 2 < form {
            Mapping::cloud_events()
        } else {
            Mapping { event_type: Some("type".into()), time: Some("time".into()), ..Mapping::default() }
        };
        let read = |sizes| outcome(&read_settled(None, &mapping, input.as_bytes(), sizes, Limits::default()));
        let whole = [input.len()];
        let expected = read(&whole);
        prop_assert!(!expected.is_empty());
        let found = read(&sizes);
        prop_assert_eq!(found.iter().zip(&expected).find(|(one, other)| one != other), None);
        prop_assert_eq!(found.len(), expected.len());
    }
}

#[test]
fn a_feed_of_json_waits_only_for_its_first_record() {
    let timed = Mapping { time: Some("at".into()), ..Mapping::default() };
    for (mapping, start, is_settled) in [
        (&Mapping::cloud_events(), "{\"id\":\"1\",\"source\":\"/s\",\"type\":\"A\"}\n", true),
        (&Mapping::cloud_events(), "{\"id\":\"1\",", false),
        (&Mapping::cloud_events(), "{\"id\":}\n", true),
        (&timed, "data: {\"at\":1767225600}\n", true),
        (&timed, "[{\"at\":\"Thu, 01 Jan 2026 00:00:00 GMT\"}", true),
        (&timed, "{\"at\":\"01/01/2026\"}\n", false),
        (&timed, "{\"at\":null}\n", false),
        (&timed, "at,n\n2026-01-01,1\n", false),
    ] {
        let format = Format::detect(start.as_bytes());
        let mut reader = Reader::new(format, mapping, "/in", Limits::default()).unwrap();
        assert_eq!(reader.settle(start.as_bytes(), false), is_settled, "{start}");
    }
}
