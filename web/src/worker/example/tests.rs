use everview_core::{Engine, Format, Limits, Mapping, Reader};

use super::{EVENTS, example};

#[test]
fn its_orders_take_some_months() {
    let mut engine = Engine::default();
    let mut reader =
        Reader::new(Format::Ndjson, &Mapping::cloud_events(), "/t", Limits::default()).unwrap();
    engine.read(&mut reader, example().as_bytes());
    engine.finish(&mut reader);
    assert_eq!(engine.intake().accepted, EVENTS as u64);
    let time = |at| engine.log().time(everview_core::Position::new(at)).unwrap();
    let days = time(EVENTS as u64).millis_since(time(1)) / 86_400_000;
    assert!((60..150).contains(&days), "{days}");
}
