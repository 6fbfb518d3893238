use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use crate::log::{Log, StreamMark};
use crate::{Epoch, Event, NewEvent, Position, Rng};

/// Returns an event whose key, of which there are few, is in its id, in its attribute, or in both.
fn event(rng: &mut Rng, number: u64) -> NewEvent {
    let key = rng.below(12);
    let id = match rng.below(3) {
        0 => format!("command/k{key}/{number}"),
        1 => format!("k{key}"),
        _ => number.to_string(),
    };
    let values = [format!("\"k{}\"", rng.below(12)), "null".into(), "\"\"".into(), "{}".into()];
    let value = values.get(usize::try_from(rng.below(6)).unwrap());
    NewEvent {
        id,
        source: "/test".into(),
        event_type: "Noted".into(),
        subject: format!("s{}", rng.below(3)),
        time: None,
        data: format!("{{\"commandKey\":\"k{}\"}}", rng.below(12)),
        attributes: value.map(|it| ("commandKey".into(), it.clone())).into_iter().collect(),
    }
}

fn is_named(event: &Event<'_>, key: &str) -> bool {
    event.id == key || event.id.starts_with(&format!("command/{key}/"))
}

fn positions<'e>(events: impl IntoIterator<Item = Event<'e>>) -> Vec<Position> {
    events.into_iter().map(|event| event.position).collect()
}

#[test]
fn indexes_give_what_a_scan_gives_whatever_was_appended_and_removed() {
    let mut rng = Rng::new(5);
    let mut log = Log::new();
    let mut found = 0;
    for number in 0..3_000 {
        if rng.below(8) == 0 {
            log.truncate(Position::new(log.head().get().saturating_sub(rng.below(12))));
        } else {
            // An id that is a key may be taken.
            drop(log.append(Epoch::new(1), &event(&mut rng, number)));
        }
        if rng.below(3) != 0 {
            continue;
        }
        let stream = format!("s{}", rng.below(3));
        let key = format!("k{}", rng.below(12));
        let version = rng.below(log.version(&stream) + 1);
        let count = usize::try_from(version).unwrap();
        let carries_key = |event: &Event<'_>| {
            event.command_key().map_or_else(|| is_named(event, &key), |own| own == key)
        };
        let with_key = positions(log.after(Position::START).filter(carries_key));
        let named = positions(log.stream(&stream).filter(|event| is_named(event, &key)));
        let mark = log
            .stream(&stream)
            .take(count)
            .fold(StreamMark::default(), |it, event| it.after(&event));

        assert_eq!(positions(log.events_with_key(&key, log.head())), with_key);
        assert_eq!(positions(log.stream_events_named(&stream, &key)), named);
        assert_eq!(log.stream_mark(&stream, version), Some(mark));
        assert!(log.stream(&stream).skip(count).eq(log.stream_after(&stream, version)));
        assert!(log.stream(&stream).skip(count).take(3).eq(log.stream_page(&stream, version, 3)));
        found += usize::from(!named.is_empty() && with_key != named);
    }
    assert!(found > 300, "{found}");
}

#[test]
fn a_confirmed_prediction_has_the_same_content_and_another_record() {
    let mark = |id: &str, data: &str| {
        let mut log = Log::new();
        let event =
            NewEvent { id: id.into(), data: String::from(data), ..event(&mut Rng::new(1), 1) };
        log.append(Epoch::new(1), &event).unwrap();
        log.stream_mark(&event.subject, 1).unwrap()
    };
    let [predicted, confirmed, other] = [mark("a", "1"), mark("b", "1"), mark("a", "2")];

    assert_eq!(predicted.content, confirmed.content);
    assert_ne!(predicted.records, confirmed.records);
    assert_ne!(predicted.content, other.content);
}
