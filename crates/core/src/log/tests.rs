use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::block::{BLOCK_BYTES, BLOCK_EVENTS};
use super::{AppendError, DedupWindow, Log, MAX_EVENTS};
use crate::{Epoch, NewEvent, Position};

fn event(id: u64, subject: &str) -> NewEvent {
    NewEvent {
        id: format!("{id}"),
        source: "/test".into(),
        event_type: "Noted".into(),
        subject: subject.into(),
        time: Some("2026-01-01".parse().unwrap()),
        data: format!("{{\"id\":{id}}}"),
        attributes: Vec::new(),
    }
}

fn log(subjects: &[&str]) -> Log {
    let mut log = Log::new();
    for (id, subject) in (1..).zip(subjects) {
        log.append(Epoch::new(1), &event(id, subject)).unwrap();
    }
    log
}

#[test]
fn an_event_comes_back_as_it_was_given() {
    let mut given = event(7, "a \"quoted\" stream");
    given.data = " {\"x\": [1, 2]} ".into();
    let mut log = Log::new();
    log.append(Epoch::new(3), &given).unwrap();

    let found = log.get(Position::new(1)).unwrap();
    assert_eq!(
        (&*found.id, found.subject, found.epoch),
        ("7", "a \"quoted\" stream", Epoch::new(3))
    );
    assert_eq!(found.data.trim(), "{\"x\": [1, 2]}");
    assert!(crate::encoding::json::Json::parse(&found.raw).is_ok());
}

#[test]
fn a_repeated_event_is_refused_and_leaves_the_log_alone() {
    let mut log = log(&["a", "b"]);
    let error = log.append(Epoch::new(1), &event(2, "b")).unwrap_err();
    assert_eq!(error.to_string(), "the event `2` of `/test` is there already");
    assert_eq!(log.head(), Position::new(2));
}

#[test]
fn a_deposed_leader_is_fenced() {
    let mut log = log(&["a"]);
    log.append(Epoch::new(4), &event(2, "a")).unwrap();
    assert_eq!(
        log.append(Epoch::new(3), &event(3, "a")),
        Err(AppendError::Fenced { expected: Epoch::new(4), found: Epoch::new(3) })
    );
}

#[test]
fn truncated_epochs_fence_nobody() {
    let mut log = log(&["a"]);
    log.append(Epoch::new(6), &event(2, "a")).unwrap();
    log.truncate(Position::new(1));
    assert_eq!(log.append(Epoch::new(5), &event(3, "a")), Ok(Position::new(2)));
    assert_eq!(log.epoch(), Epoch::new(5));
}

#[test]
fn truncated_events_can_be_appended_again() {
    let mut log = log(&["a", "b", "a", "c"]);
    log.truncate(Position::new(2));

    assert_eq!((log.head(), log.version("a"), log.version("c")), (Position::new(2), 1, 0));
    assert_eq!(log.append(Epoch::new(1), &event(4, "c")), Ok(Position::new(3)));
    assert_eq!(log.after(Position::START).map(|event| event.id).collect::<String>(), "124");
}

#[test]
fn a_stream_has_its_own_events_only() {
    let log = log(&["a", "b", "a"]);
    let found: Vec<_> = log.stream("a").map(|event| (event.id, event.version)).collect();
    assert_eq!(found, [("1".into(), 1), ("3".into(), 2)]);
    assert_eq!(log.stream("nobody").count(), 0);
}

#[test]
fn data_that_is_not_json_is_refused() {
    let mut log = Log::new();
    let mut event = event(1, "a");
    event.data = "{".into();
    assert!(matches!(log.append(Epoch::new(1), &event), Err(AppendError::InvalidData { .. })));
}

#[test]
fn every_event_keeps_its_own_epoch() {
    let mut log = Log::new();
    for (id, epoch) in (1..).zip([0, 0, 2, 2, 5]) {
        log.append(Epoch::new(epoch), &event(id, "a")).unwrap();
    }
    let epochs: Vec<_> = log.after(Position::START).map(|event| event.epoch.get()).collect();
    assert_eq!(epochs, [0, 0, 2, 2, 5]);
}

#[test]
fn a_segment_ends_when_it_has_many_events_or_many_bytes() {
    let mut log = Log::new();
    let text = "x".repeat(BLOCK_BYTES / 4);
    let lens = [[text.len(); 9], [0; 9], [0; 9]].concat();
    let data =
        |id: u64| format!("{{\"text\":\"{}\"}}", &text[..lens[usize::try_from(id).unwrap() - 1]]);
    for id in 1..=lens.len() as u64 {
        log.append(Epoch::new(1), &NewEvent { data: data(id), ..event(id, "a") }).unwrap();
    }
    let firsts: Vec<usize> = log.parts.iter().map(|part| part.first).collect();
    assert_eq!(firsts, [0, 4, 8, 8 + BLOCK_EVENTS]);

    let mut back = Log::new();
    back.read_stored(&log.store(Position::START), u64::MAX).unwrap();
    assert!(back.parts.len() > lens.len().div_ceil(BLOCK_EVENTS), "a block of many bytes is cut");
    for log in [&log, &back] {
        assert!(log.after(Position::START).map(|event| event.data).eq((1..=27).map(data)));
        assert_eq!(log.stream("a").count(), lens.len());
    }
}

#[test]
fn a_log_that_is_full_refuses_what_it_could_not_find_again() {
    let mut log = Log { len: MAX_EVENTS - 1, ..Log::new() };
    log.append(Epoch::new(1), &event(1, "a")).unwrap();
    let full = log.append(Epoch::new(1), &event(2, "a")).unwrap_err();
    assert_eq!(full, AppendError::Full { limit: 4_294_967_294 });
    assert_eq!((log.head().get(), log.version("a")), (4_294_967_294, 1));
    assert!(log.append(Epoch::new(1), &event(2, "a")).is_err(), "it was not taken for known");
}

#[test]
fn a_stream_counts_on_after_more_events_than_a_log_keeps() {
    let before = u64::from(u32::MAX) - 1;
    let streams = [("a".to_string(), before), ("b".to_string(), 7)];
    let base = Position::new(before + 7);
    let mut log = Log::resumed(base, Epoch::new(1), DedupWindow::default(), streams, []);
    for (id, subject) in (1..).zip(["a", "b", "a", "a"]) {
        log.append(Epoch::new(1), &event(id, subject)).unwrap();
    }
    let versions = |log: &Log| log.after(base).map(|event| event.version).collect::<Vec<_>>();
    assert_eq!(versions(&log), [before + 1, 8, before + 2, before + 3]);
    assert_eq!(log.version_at(base.next()), before + 1);
    log.truncate(Position::new(base.get() + 3));
    assert_eq!(versions(&log), [before + 1, 8, before + 2]);
}
