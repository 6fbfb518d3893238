use everview_cluster::{Cursor, History, Lineage, Role, Term};
use everview_core::{Digest, Engine, Epoch, NewEvent, Position, Timestamp};

use super::{
    Decoder, Frame, Link, LinkInput, LinkOutput, Mirror, Mirrored, NodeHeartbeat, Request, Resume,
};

/// Returns a history. Each pair is the number of a lineage, which is also its epoch, and its first
/// position.
fn history<const N: usize>(terms: [(u64, u64); N]) -> History {
    let term = |(number, first)| Term {
        lineage: Lineage::new(u128::from(number)),
        epoch: Epoch::new(number),
        first: Position::new(first),
    };
    terms.into_iter().map(term).collect()
}

/// Returns the cursor of a client that has the log of this history up to a position.
fn resume(history: &History, position: u64) -> Resume {
    let position = Position::new(position);
    let cursor = Cursor { history: history.until(position), position, ..Cursor::default() };
    let resume = Resume::from(&cursor);
    assert_eq!(resume.to_string().parse(), Ok(resume.clone()), "it is read back");
    resume
}

#[test]
fn frames_are_read_from_chunks_of_any_size() {
    let history = history([(1, 1), (2, 50)]);
    let lineage = history.lineage();
    let frames = [
        Frame::Continue {
            epoch: Epoch::new(2),
            history: history.clone(),
            event_id: Some("a \"name\"\n".into()),
        },
        Frame::Rewind { epoch: Epoch::new(2), history, position: Position::new(49) },
        Frame::Event { lineage, position: Position::new(50), json: "{\"id\": \"ä\"}".into() },
        Frame::Heartbeat(NodeHeartbeat {
            node: "shop".into(),
            role: Role::Leader,
            epoch: Epoch::new(2),
            lineage,
            head: Position::new(51),
            position: Position::new(50),
            digest: Digest::of(b"views"),
            followers: Some(3),
            is_closed: true,
            ..NodeHeartbeat::default()
        }),
    ];
    let mut text = String::from(": a comment\n\nevent: later\ndata: unknown\n\n");
    for frame in &frames {
        frame.write(&mut text);
    }
    for text in [text.clone(), text.replace('\n', "\r\n")] {
        for size in [1, 2, 7, 64, text.len()] {
            let mut decoder = Decoder::default();
            let mut found = Vec::new();
            for chunk in text.as_bytes().chunks(size) {
                decoder.feed(chunk, &mut |frame| found.push(frame)).unwrap();
            }
            assert_eq!(found, frames, "in chunks of {size}");
        }
    }
}

#[test]
fn a_broken_frame_is_refused_with_its_missing_part() {
    let read = |text: &str| Decoder::default().feed(text.as_bytes(), &mut |_| {}).unwrap_err();

    assert_eq!(
        read("event: rewind\ndata: {\"epoch\":1,\"history\":[]}\n\n").to_string(),
        "expected a position in a `rewind` frame, found `{\"epoch\":1,\"history\":[]}`"
    );
    assert_eq!(
        read("id: 7\ndata: {}\n\n").to_string(),
        "expected a cursor in a `message` frame, found `7`"
    );
}

#[test]
fn a_cursor_shares_a_log_up_to_where_their_histories_differ() {
    let mine = history([(1, 1), (2, 50)]);
    let shared = |history: &History, head, position| {
        resume(&mine, position).shared(history, Position::new(head)).get()
    };

    assert_eq!(shared(&mine, 100, 80), 80);
    assert_eq!(shared(&mine, 70, 80), 70, "the log lost its end");
    assert_eq!(shared(&history([(1, 1), (3, 70)]), 100, 80), 49, "the client went on without it");
    assert_eq!(shared(&history([(1, 1), (3, 40)]), 100, 80), 39, "the log went on without it");
    assert_eq!(shared(&history([(1, 1), (2, 50), (3, 60)]), 100, 80), 59);
    assert_eq!(shared(&history([(7, 1)]), 100, 80), 0, "another log");
}

#[test]
fn a_cursor_has_only_the_latest_terms_of_a_long_history() {
    let long: History = (1..=500_u64)
        .map(|number| Term {
            lineage: Lineage::new(u128::from(number)),
            epoch: Epoch::new(number),
            first: Position::new(number * 10),
        })
        .collect();
    let resume = resume(&long, 5_005);

    assert!(resume.to_string().len() < 3_000);
    assert_eq!(resume.shared(&long, Position::new(9_000)), Position::new(5_005));
}

#[test]
fn a_text_that_is_not_a_cursor_is_refused() {
    for text in ["", "-1", "+1", "1.2.3", "7.7", "1,2", "99999999999999999999999"] {
        assert!(text.parse::<Resume>().is_err(), "{text}");
    }
}

/// Runs a step at a time in milliseconds. Returns its outputs as short texts, without the last one.
fn step(link: &mut Link, millis: i64, input: LinkInput<'_>) -> Vec<String> {
    let mut out = Vec::new();
    link.step(Timestamp::from_millis(millis), input, &mut out);
    assert!(matches!(out.pop(), Some(LinkOutput::WaitUntil(_))));
    let shown = out.into_iter().map(|output| match output {
        LinkOutput::Open { request, address } => format!("{request}: {address}"),
        LinkOutput::Apply { epoch, position, json } => {
            let event = NewEvent::from_json(&json).unwrap();
            format!("{position} {} in {epoch}", event.id)
        }
        LinkOutput::Rewind(position) => format!("rewind {position}"),
        LinkOutput::Forget => "forget".into(),
        LinkOutput::WaitUntil(_) => unreachable!("a step ends with one"),
    });
    shown.collect()
}

fn text(frames: &[Frame]) -> String {
    let mut text = String::new();
    for frame in frames {
        frame.write(&mut text);
    }
    text
}

fn event(term: u64, position: u64, id: &str) -> Frame {
    let json = format!(r#"{{"specversion":"1.0","id":"{id}","source":"/s","type":"T"}}"#);
    let lineage = Lineage::new(u128::from(term));
    Frame::Event { lineage, position: Position::new(position), json }
}

#[test]
fn a_link_resumes_at_its_last_event_and_rewinds_if_the_log_differs() {
    let mut link = Link::new(vec!["http://a/".into()], 7, Timestamp::from_millis(0));
    assert_eq!(step(&mut link, 0, LinkInput::Tick), ["1: http://a/events?after=0"]);
    let first = [
        Frame::Continue {
            epoch: Epoch::new(2),
            history: history([(1, 1), (2, 2)]),
            event_id: None,
        },
        event(1, 1, "a"),
        event(2, 2, "b"),
    ];
    let bytes = text(&first);
    let applied = step(&mut link, 10, LinkInput::Bytes { request: 1, bytes: bytes.as_bytes() });
    assert_eq!(applied, ["#1 a in e1", "#2 b in e2"]);
    assert_eq!((link.address(), link.position()), (Some("http://a/"), Position::new(2)));

    assert!(step(&mut link, 20, LinkInput::Closed { request: 1 }).is_empty());
    let one = Lineage::new(1);
    let two = Lineage::new(2);
    let again = step(&mut link, 1_020, LinkInput::Tick);
    assert_eq!(again, [format!("2: http://a/events?after={two}.2,{one}.1")]);
    let parted = [
        Frame::Rewind {
            epoch: Epoch::new(3),
            history: history([(1, 1), (3, 2)]),
            position: Position::new(1),
        },
        event(3, 2, "c"),
    ];
    let bytes = text(&parted);
    let late = LinkInput::Bytes { request: 1, bytes: bytes.as_bytes() };
    assert!(step(&mut link, 1_030, late).is_empty(), "that request was given up");
    let changed = step(&mut link, 1_030, LinkInput::Bytes { request: 2, bytes: bytes.as_bytes() });
    assert_eq!(changed, ["rewind #1", "#2 c in e3"]);
}

#[test]
fn a_link_closes_a_connection_with_a_broken_frame() {
    let mut link = Link::new(vec!["http://a".into()], 7, Timestamp::from_millis(0));
    step(&mut link, 0, LinkInput::Tick);

    let bytes = b"id: 7\ndata: {}\n\n";
    assert!(step(&mut link, 10, LinkInput::Bytes { request: 1, bytes }).is_empty());
    let problem = link.problem().unwrap();
    assert!(problem.starts_with("expected a cursor"), "{problem}");
}

#[test]
fn an_engine_mirrors_the_log_and_keeps_its_playhead() {
    let now = Timestamp::from_millis(0);
    let mut mirror = Mirror::new(vec!["http://a".into()], 7, now);
    let mut engine = Engine::default();
    let mut step = |engine: &mut Engine, input: LinkInput<'_>| {
        let opened = mirror.step(now, input).open;
        (opened, mirror.apply(engine))
    };
    let (opened, _) = step(&mut engine, LinkInput::Tick);
    let address = "http://a/events?after=0".into();
    assert_eq!(opened, Some(Request { number: 1, address }));

    let terms = history([(1, 1), (2, 3)]);
    let begin = Frame::Continue { epoch: Epoch::new(2), history: terms, event_id: None };
    let bytes = text(&[begin, event(1, 1, "a"), event(1, 2, "b"), event(2, 3, "c")]);
    let (_, applied) = step(&mut engine, LinkInput::Bytes { request: 1, bytes: bytes.as_bytes() });
    assert_eq!(applied, Ok(Mirrored { has_events: true, rewound: None }));
    assert_eq!((engine.head(), engine.position()), (Position::new(3), Position::START));
    let epochs: Vec<_> =
        engine.log().after(Position::START).map(|event| event.epoch.get()).collect();
    assert_eq!(epochs, [1, 1, 2]);

    engine.seek(Position::new(3));
    let parted = Frame::Rewind {
        epoch: Epoch::new(3),
        history: history([(1, 1), (3, 2)]),
        position: Position::new(1),
    };
    let closed = step(&mut engine, LinkInput::Closed { request: 1 });
    assert_eq!(closed, (None, Ok(Mirrored::default())));
    let mut later = |millis, input: LinkInput<'_>| {
        mirror.step(Timestamp::from_millis(millis), input);
        mirror.apply(&mut engine)
    };
    assert_eq!(later(2_000, LinkInput::Tick), Ok(Mirrored::default()));
    let bytes = text(&[parted, event(3, 2, "d")]);
    let applied = later(2_001, LinkInput::Bytes { request: 2, bytes: bytes.as_bytes() });
    let rewound = Some(Position::new(1));
    assert_eq!(applied, Ok(Mirrored { has_events: true, rewound }));
    assert_eq!((engine.head(), engine.position()), (Position::new(2), Position::new(1)));
}

#[test]
fn an_event_that_the_engine_refuses_is_reported() {
    let now = Timestamp::from_millis(0);
    let mut mirror = Mirror::new(vec!["http://a".into()], 7, now);
    let mut engine = Engine::default();
    mirror.step(now, LinkInput::Tick);
    let begin =
        Frame::Continue { epoch: Epoch::new(1), history: history([(1, 1)]), event_id: None };
    let bytes = text(&[begin, event(1, 1, "a"), event(1, 2, "a"), event(1, 3, "b")]);
    mirror.step(now, LinkInput::Bytes { request: 1, bytes: bytes.as_bytes() });

    let problem = mirror.apply(&mut engine).unwrap_err().to_string();
    assert_eq!(
        problem,
        "an event up to #3 does not go into the views: it was taken for a repeated one"
    );
}

#[test]
fn an_event_with_a_number_as_its_id_is_followed() {
    let now = Timestamp::from_millis(0);
    let mut link = Link::new(vec!["http://a".into()], 7, now);
    link.step(now, LinkInput::Tick, &mut Vec::new());
    let begin =
        Frame::Continue { epoch: Epoch::new(1), history: history([(1, 1)]), event_id: None };
    let bytes = text(&[begin, event(1, 1, "seven")]).replace("\"seven\"", "7");

    link.step(now, LinkInput::Bytes { request: 1, bytes: bytes.as_bytes() }, &mut Vec::new());

    assert_eq!((link.position(), link.problem()), (Position::new(1), None));
}

#[test]
fn a_server_that_is_down_for_long_is_asked_every_second() {
    let mut now = Timestamp::from_millis(0);
    let mut link = Link::new(vec!["http://a".into()], 7, now);
    let mut out = Vec::new();
    link.step(now, LinkInput::Tick, &mut out);
    for request in 1..20 {
        out.clear();
        link.step(now, LinkInput::Closed { request }, &mut out);
        let [LinkOutput::WaitUntil(until)] = out[..] else { panic!("{out:?}") };
        assert!((1..=1_000).contains(&until.millis_since(now)), "{until}");
        now = until;
        out.clear();
        link.step(now, LinkInput::Tick, &mut out);
        assert!(matches!(out[0], LinkOutput::Open { .. }), "{out:?}");
    }
}

#[test]
fn an_event_may_give_its_distance_from_the_last_one() {
    let read = |first: Option<u64>| {
        let mut text = String::new();
        let mut positions = Vec::new();
        if let Some(first) = first {
            super::write_event(Lineage::new(1), Position::new(first), "{}", &mut text);
        }
        super::write_later(5, "{}", &mut text);
        super::write_later(1, "{}", &mut text);
        let fed = Decoder::default().feed(text.as_bytes(), &mut |frame| {
            if let Frame::Event { position, .. } = frame {
                positions.push(position.get());
            }
        });
        fed.ok().map(|()| positions)
    };

    assert_eq!(read(Some(7)), Some(vec![7, 12, 13]));
    assert_eq!([read(None), read(Some(u64::MAX))], [None, None]);
}
