//! The input scanner never panics, gives the same result for chunks of any size, and accepts only
//! JSON.

use everview_core::orders::VIEWS;
use everview_core::{Engine, Format, Limits, Mapping, Position, Reader, RefuseReason};
use everview_sync::definitions;
use serde::de::IgnoredAny;

/// These limits are so low that short inputs reach them.
const LIMITS: Limits = Limits {
    record_bytes: 1 << 10,
    input_bytes: 1 << 13,
    duplicate_window: 1 << 8,
    kept: 50,
    checkpoint_events: 1 << 15,
};

/// The first byte decides how the rest is read, the second how large the chunks are.
pub fn check(bytes: &[u8]) {
    let &[kind, cut, ref input @ ..] = bytes else { return };
    let format = [Format::Ndjson, Format::JsonArray, Format::Csv][usize::from(kind % 3)];
    let mapping = if kind & 0x80 == 0 { Mapping::cloud_events() } else { Mapping::default() };
    let whole = read(format, &mapping, input, input.len().max(1));
    let pieces = read(format, &mapping, input, usize::from(cut) + 1);
    assert_eq!(seen(&whole), seen(&pieces), "in pieces of {}", usize::from(cut) + 1);
    require_json(&whole, format, input);
}

fn read(format: Format, mapping: &Mapping, input: &[u8], chunk_bytes: usize) -> Engine {
    thread_local! {
        static EMPTY: Engine = {
            let mut engine = Engine::new(LIMITS);
            let definitions = definitions::parse(VIEWS).expect("the views of the orders are read");
            engine.define(&definitions).expect("the views of the orders can be defined");
            engine
        };
    }
    let mut engine = EMPTY.with(Engine::clone);
    let times = "day-first,milliseconds".parse().expect("it is a format of times");
    let mut reader = Reader::new(format, mapping, "/fuzz", LIMITS)
        .expect("the mapping can be read")
        .with_time_format(times);
    // Only the lines below a line show that it is the header, so every host of a file lets its reader look ahead.
    if format == Format::Csv {
        reader.settle(input, true);
    }
    for chunk in input.chunks(chunk_bytes) {
        engine.read(&mut reader, chunk);
    }
    engine.finish(&mut reader);
    engine
}

/// Returns everything that the input resulted in.
fn seen(engine: &Engine) -> String {
    let events: Vec<String> = engine.log().after(Position::new(0)).map(|e| e.to_json()).collect();
    format!("{} {:?} {events:#?}", engine.digest(), engine.intake())
}

/// Another JSON parser must accept the same texts.
fn require_json(engine: &Engine, format: Format, input: &[u8]) {
    for event in engine.log().after(Position::new(0)) {
        let text = event.to_json();
        let read: Result<IgnoredAny, _> = serde_json::from_str(&text);
        assert!(read.is_ok() || is_deep(&text), "accepted {text}: {read:?}");
    }
    if format != Format::Ndjson {
        return;
    }
    for refused in &engine.intake().refusals {
        let RefuseReason::Json(error) = &refused.reason else { continue };
        let start = usize::try_from(refused.offset).expect("an input is short");
        let line = input[start..].split(|byte| *byte == b'\n').next().unwrap_or_default();
        let Ok(text) = std::str::from_utf8(line) else { continue };
        // The other parser accepts escapes that are not a character.
        let is_lenient = is_deep(text) || text.contains("\\u");
        let read: Result<IgnoredAny, _> = serde_json::from_str(text);
        assert!(read.is_err() || is_lenient, "refused {text}: {error}");
    }
}

/// Returns true if a text may be nested more deeply than one of the parsers allows.
fn is_deep(text: &str) -> bool {
    text.bytes().filter(|byte| matches!(byte, b'[' | b'{')).count() >= 100
}
