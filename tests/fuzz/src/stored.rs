//! The reader of stored events refuses damaged and invented bytes, even if their checksum is right.
//! The events that it accepts are complete.

use std::sync::LazyLock;

use everview_core::json::Json;
use everview_core::orders::{OrderStream, VIEWS};
use everview_core::{Engine, Epoch, Format, Limits, Mapping, Position, Reader};
use everview_sync::definitions;

use super::snapshot::{changed, seal};

/// Stored events of several kinds.
static WHOLE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let mut engine = empty();
    for event in OrderStream::new(7).events().take(8) {
        engine.append(Epoch::new(2), &event).expect("events of the shop are accepted");
    }
    read_more(&mut engine);
    engine.store(Position::START)
});

fn empty() -> Engine {
    thread_local! {
        static EMPTY: Engine = {
            let mut engine = Engine::default();
            let definitions = definitions::parse(VIEWS).expect("the views of the orders are read");
            engine.define(&definitions).expect("the views of the orders can be defined");
            engine
        };
    }
    EMPTY.with(Engine::clone)
}

fn read_more(engine: &mut Engine) {
    let lines = br#"
{"id":"a","source":"/s","type":"T","subject":"x","sequence":"1","data":{"n":1.50,"l":[1]}}
{"id":"b","source":"/s","type":"T","subject":"x","sequence":"3","data":{"n":"\u00e9","l":[{}]}}
{"id":"c","source":"/s","type":"T","subject":"y","sequence":"4","data":{"n":null,"l":[]}}
"#;
    let mapping = Mapping::cloud_events();
    let mut reader = Reader::new(Format::Ndjson, &mapping, "/fuzz", Limits::default())
        .expect("the mapping can be read");
    engine.read(&mut reader, lines);
    engine.finish(&mut reader);
}

/// If the first byte is even, the rest is stored events. If it is odd, the rest changes valid ones,
/// in edits of three bytes: a place with a new value, or a cut. If its second bit is set, the
/// checksum is corrected. If its third bit is set, the engine already has events.
pub fn check(bytes: &[u8]) {
    let Some((&kind, rest)) = bytes.split_first() else { return };
    let mut stored = if kind & 1 == 0 { rest.to_vec() } else { changed(&WHOLE, rest) };
    if kind & 2 != 0 {
        seal(&mut stored);
    }
    let mut engine = empty();
    if kind & 4 != 0 {
        read_more(&mut engine);
    }
    let head = engine.head();
    let digest = engine.digest();
    match engine.read_stored(&stored) {
        Ok(()) => require_works(engine),
        Err(error) => {
            assert!(!error.to_string().is_empty());
            assert_eq!((engine.head(), engine.digest()), (head, digest), "refused: {error}");
        }
    }
}

fn require_works(mut engine: Engine) {
    for event in engine.log().after(Position::START) {
        assert!(Json::parse(&event.raw).is_ok(), "took {}", event.raw);
        assert!(Json::parse(&event.data).is_ok(), "took {}", event.data);
    }
    let head = engine.head();
    let digest = engine.digest();
    let mut again = empty();
    again.read_stored(&engine.store(Position::START)).expect("what an engine stores is read");
    assert_eq!((again.head(), again.digest()), (head, digest));
    read_more(&mut engine);
    engine.seek(Position::START);
    engine.rewind(head);
    engine.seek(head);
    assert_eq!(engine.digest(), digest, "after more events and back");
}
