//! The field automaton reads each line as the parser does, whatever it has learned from the lines before.

use everview_core::{Engine, Event, Format, Limits, Mapping, Position, Reader, TimeFormat};

/// Returns an engine that has read an ordinary line, which settles the form of the input, and then these.
fn engine_of(lines: &[u8]) -> Engine {
    let mapping = Mapping::cloud_events();
    let limits = Limits { duplicate_window: 1, ..Limits::default() };
    let reader =
        Reader::new(Format::Ndjson, &mapping, "/fuzz", limits).expect("the mapping can be read");
    let mut reader = reader.with_time_format(TimeFormat::default());
    let mut engine = Engine::new(limits);
    // Its spaces keep the automaton from learning anything that another line could use.
    engine.read(&mut reader, b"{\t \t\"id\":\"~first~\",\"source\":\"\",\"type\":\"\"\t \t}\n");
    engine.read(&mut reader, lines);
    engine
}

fn shown(event: &Event<'_>) -> String {
    let Event { id, source, event_type, subject, time, data, raw, .. } = event;
    format!("{id:?} {source:?} {event_type:?} {subject:?} {time:?} {data} {raw}")
}

/// The bytes are lines of CloudEvents. An engine that gets one line alone has to parse it.
pub fn check(bytes: &[u8]) {
    let mut input = Vec::new();
    let mut parsed = Vec::new();
    let mut last_name = (String::new(), String::new());
    for line in bytes.split(|byte| *byte == b'\n').take(8) {
        let line = [line, b"\n"].concat();
        input.extend(&line);
        for event in engine_of(&line).log().after(Position::new(1)) {
            let name = (event.source.to_owned(), event.id.to_string());
            if std::mem::replace(&mut last_name, name.clone()) != name {
                parsed.push(shown(&event));
            }
        }
    }
    let engine = engine_of(&input);
    let mut again = Engine::default();
    again.read_stored(&engine.store(Position::START)).expect("what an engine stores is read");
    for engine in [engine, again] {
        let found: Vec<_> =
            engine.log().after(Position::new(1)).map(|event| shown(&event)).collect();
        assert_eq!(found, parsed);
    }
}
