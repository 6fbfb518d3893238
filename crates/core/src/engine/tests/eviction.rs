//! Checks that an engine which forgets events, or is made from its image, equals one with all events.

use alloc::format;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use super::{definitions, query, rows, table};
use crate::{Definitions, Engine, Epoch, Limits, NewEvent, Position, Rng, TableDumpReader};

fn views() -> Definitions {
    let set: &[&str] = &["set n = data.n", "set version = stream_version", "add sum = data.n"];
    definitions(&[
        ("t", table("subject", &[("Set", set), ("Gone", &["delete"])])),
        ("q", query("SELECT n, COUNT(*) AS count, MAX(sum) AS most FROM t GROUP BY n")),
    ])
}

fn chunks(engine: &Engine) -> Vec<Vec<u8>> {
    let mut writer = engine.image().unwrap();
    core::iter::from_fn(|| writer.next_piece(engine)).collect()
}

fn read(engine: &Engine, chunks: &[Vec<u8>]) -> Option<Engine> {
    let mut reader = TableDumpReader::new(engine.blank_tables(&views()).unwrap());
    chunks.iter().try_for_each(|chunk| reader.take(chunk)).ok()?;
    let mut engine = reader.finish()?;
    engine.begin_derive(&views()).unwrap();
    engine.build(usize::MAX);
    Some(engine)
}

fn compare(window: &mut Engine, whole: &mut Engine, rng: &mut Rng) {
    let base = window.log().base();
    let head = whole.head();
    for position in [base.get() + rng.below(head.get() - base.get() + 1), base.get(), head.get()] {
        window.seek(Position::new(position));
        whole.seek(Position::new(position));
        assert_eq!((rows(window, "t"), window.digest()), (rows(whole, "t"), whole.digest()));
    }
    let stream = format!("s-{}", rng.below(8));
    let [own, mut all] = [&mut *window, whole]
        .map(|it| it.history("t", &[(&*stream).into()], 1_000).unwrap().written);
    all.retain(|written| base < written.position);
    assert_eq!(own, all);
    assert!(window.log().after(base).eq(whole.log().after(base)));
    assert!(
        window
            .log()
            .stream(&stream)
            .eq(whole.log().stream(&stream).filter(|it| base < it.position))
    );
}

#[test]
fn a_window_has_the_rows_the_events_and_the_histories_of_its_positions() {
    for seed in 0..4 {
        let mut rng = Rng::new(seed);
        let mut whole = Engine::new(Limits { checkpoint_events: 40, ..Limits::default() });
        whole.define(&views()).unwrap();
        let mut window = whole.clone();
        for number in 0..1_500 {
            let stream = if rng.below(2) == 0 { rng.below(8) } else { rng.below(number + 1) };
            let event = NewEvent {
                id: number.to_string(),
                source: "/test".into(),
                event_type: if rng.below(9) == 0 { "Gone" } else { "Set" }.into(),
                subject: format!("s-{stream}"),
                time: None,
                data: format!(r#"{{"n":{}}}"#, rng.below(7)),
                attributes: Vec::new(),
            };
            let after = whole.head();
            let epoch = Epoch::new(1 + number / 400);
            whole.append(epoch, &event).unwrap();
            window.log_mut().append(epoch, &event).unwrap();
            window.set_versions(after, [whole.log().version(&event.subject)].into_iter());
            window.seek(window.head());
            match rng.below(400) {
                0 => drop(window.hand_over(read(&window, &chunks(&window)).unwrap())),
                1..5 => {
                    window.forget_up_to(Position::new(number.saturating_sub(rng.below(300))));
                }
                5..20 => compare(&mut window, &mut whole, &mut rng),
                _ => {}
            }
        }
        assert!(window.log().streams().count() < whole.log().streams().count());
    }
}

#[test]
fn an_image_that_lacks_a_chunk_is_refused_and_changed_bytes_cause_no_panic() {
    let events: Vec<_> = (0..30).map(|number| format!("s-{number}")).collect();
    let events: Vec<_> = events.iter().map(|stream| ("Set", &**stream, r#"{"n":1}"#)).collect();
    let engine = super::engine(&views(), &events);
    let chunks = chunks(&engine);
    assert_eq!(read(&engine, &chunks).unwrap().digest(), engine.digest());

    for (number, chunk) in chunks.iter().enumerate() {
        assert!(read(&engine, &[&chunks[..number], &chunks[number + 1..]].concat()).is_none());
        for place in 0..chunk.len() {
            let mut changed = chunks.clone();
            changed[number][place] ^= 0x41;
            read(&engine, &changed);
        }
    }
}
