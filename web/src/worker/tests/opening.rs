//! Opening a file, whole or while it arrives.

use everview_core::Position;
use everview_protocol::session::{InputFormat, Reply, Request, Source};

use super::shop_file::shop_views;
use super::{Session, file, opened, order_event, orders, page, reply, simulated};
use crate::worker::opening::{FileOpener, OpeningStep};

#[test]
fn an_order_file_is_opened_with_the_views_of_orders() {
    let mut session = file(&orders(20));
    let orders = page(&mut session, "orders", None, "");
    assert_eq!((orders.total, orders.position), (10, 20));
    assert_eq!(page(&mut session, "events_by_type", None, "").total, 2);
}

#[test]
fn another_file_is_opened_with_views_over_any_stream() {
    let text = orders(20).replace("OrderPlaced", "Began").replace("ItemAdded", "Ended");
    let streams = page(&mut file(&text), "streams", None, "");
    let names: Vec<&str> = streams.columns.iter().map(|column| column.name.as_str()).collect();
    assert_eq!(names, ["subject", "first_time", "last_type", "last_time", "events"]);
    assert_eq!(streams.rows[0][2..], ["Ended", "2026-01-01T00:00:01.000Z", "2"]);
}

#[test]
fn records_that_are_no_events_are_refused_and_the_rest_is_read() {
    let deep = format!("{}1{}", "[".repeat(10_000), "]".repeat(10_000));
    let mut bytes = format!("{}\n", orders(4)).into_bytes();
    bytes.extend_from_slice(b"{\"id\":\"x\",\"source\":\"/t\",\"type\":\"\xff\"}\n");
    bytes.extend_from_slice(
        format!("{{\"id\":\"y\",\"source\":\"/t\",\"type\":\"T\",\"data\":{deep}}}\n").as_bytes(),
    );
    bytes.extend_from_slice(b"{\"id\":\"z\",\"source\":\"/t\",\"ty");
    let mut session = simulated(1);
    session.open(opened("bad.ndjson", &bytes).unwrap_or_else(|error| panic!("{error}")));
    let Reply::Refused(refused) = reply(&mut session, Request::Refused) else { panic!() };
    let places: Vec<u64> = refused.iter().map(|record| record.line).collect();
    assert_eq!(places, [5, 6, 7]);
    assert_eq!(page(&mut session, "orders", None, "").total, 2);
}

#[test]
fn an_empty_file_is_not_opened() {
    let reason = |bytes: &[u8]| opened("bad", bytes).err().map(|error| error.to_string());
    assert_eq!(reason(b"").as_deref(), Some("it is empty"));
    assert_eq!(reason(b" \n\n").as_deref(), Some("it is empty"));
}

#[test]
fn a_gzip_bomb_is_given_up_early() {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
    std::io::Write::write_all(&mut encoder, &vec![b' '; 100 << 20]).unwrap();
    // The bytes after the bomb do not count for the ratio before they are unpacked.
    let bomb = [encoder.finish().unwrap(), vec![0; 1 << 20]].concat();
    let error = opened("bomb.gz", &bomb).err().map_or_default(|error| error.to_string());
    assert!(error.starts_with("it unpacks to more than 500 times its size"), "{error}");
}

#[test]
fn a_plain_table_asks_what_is_what_and_is_read_like_that() {
    let mut opening = FileOpener::new("plain.csv".into(), None, None, 0.0);
    opening.feed(b"case,activity,at\n1,Began,2026-01-01T10:00:00Z\n1,Ended,2026-01-01T11:00:00Z");
    opening.end();
    let question = loop {
        match opening.step(None) {
            Ok(OpeningStep::Again) => {}
            Ok(OpeningStep::Asks(question)) => break question,
            _ => panic!("expected a question"),
        }
    };
    assert_eq!(question.format, InputFormat::Csv);
    assert_eq!(question.fields, ["case", "activity", "at"]);
    assert_eq!(question.samples[1].values, ["1", "Ended", "2026-01-01T11:00:00Z"]);
    let expected = everview_core::Mapping {
        subject: Some("case".into()),
        event_type: Some("activity".into()),
        time: Some("at".into()),
        ..everview_core::Mapping::default()
    };
    assert_eq!(question.guess, expected);
    assert!(opening.confirm(&question.guess, None).is_ok());
    assert!(matches!(opening.step(None), Ok(OpeningStep::Done)));
    let opened = opening.finish().unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(opened.source, Source::File { name: "plain.csv".into(), url: None });
    assert_eq!(opened.engine.log().streams().collect::<Vec<_>>(), [("1", 2)]);
}

#[test]
fn times_that_can_be_read_in_two_ways_are_asked_about() {
    let mut opening = FileOpener::new("days.ndjson".into(), None, None, 0.0);
    for day in ["01/02/2026", "03/02/2026"] {
        let event = format!(
            r#"{{"specversion":"1.0","id":"{day}","source":"/s","type":"T","time":"{day}"}}"#
        );
        opening.feed(format!("{event}\n").as_bytes());
    }
    opening.end();
    let question = loop {
        match opening.step(None) {
            Ok(OpeningStep::Again) => {}
            Ok(OpeningStep::Asks(question)) => break question,
            _ => panic!("expected a question"),
        }
    };
    assert_eq!(question.unclear_time.as_deref(), Some("01/02/2026"));
    assert!(matches!(
        opening.confirm(&question.guess, Some("month-first")),
        Ok(OpeningStep::Again)
    ));
    let opened = opening.finish().unwrap_or_else(|error| panic!("{error}"));
    let times: Vec<_> =
        opened.engine.log().after(Position::START).map(|event| event.time).collect();
    assert_eq!(times, ["2026-01-02", "2026-03-02"].map(|time| time.parse().ok()));
}

#[test]
fn an_event_that_is_a_second_early_is_not_worth_a_notice() {
    let mut session = file(&[0, 2, 1, 3].map(order_event).join("\n"));
    let Reply::Noticed(noticed) = reply(&mut session, Request::Noticed) else { panic!() };
    assert_eq!(noticed.out_of_order, None);
}

#[test]
fn events_that_are_newest_first_are_told_and_put_in_order() {
    let lines: Vec<String> = orders(4).lines().rev().map(str::to_owned).collect();
    let mut session = file(&lines.join("\n"));
    let noticed = |session: &mut Session| match reply(session, Request::Noticed) {
        Reply::Noticed(noticed) => noticed,
        other => panic!("expected notices, found {other:?}"),
    };
    assert!(noticed(&mut session).out_of_order.is_some());
    let digest = file(&orders(4)).state().digest;
    assert_ne!(session.state().digest, digest);
    assert_eq!(reply(&mut session, Request::OrderByTime), Reply::Done);
    assert_eq!(noticed(&mut session).out_of_order, None);
    assert_eq!(session.state().digest, digest);
}

/// Opens a file of which only these bytes have arrived.
fn arriving(bytes: &str) -> FileOpener {
    let url = Some("http://here".into());
    let mut opening =
        FileOpener::new("orders.ndjson".into(), url, None, 0.0).with_views(shop_views());
    opening.feed(bytes.as_bytes());
    while matches!(opening.step(None), Ok(OpeningStep::Again)) {}
    opening
}

#[test]
fn what_has_come_of_a_file_is_shown_and_the_rest_is_read_into_it() {
    let text = orders(2_000);
    for cut in [300, 150_000, text.len() - 10] {
        let mut opening = arriving(&text[..cut]);
        let mut session = simulated(1);
        assert!(session.progress(&opening, 1.0).can_show, "after {cut} bytes");
        session.open_early(opening.show().expect("events"));
        assert!(opening.show().is_none(), "it is shown once");
        let come = session.state().head;
        assert!(0 < come && come < 2_000);
        assert_eq!(session.take_unsaved().map(|parts| parts.name), None);

        reply(&mut session, Request::Seek { position: 0 });
        opening.feed(&text.as_bytes()[cut..]);
        opening.end();
        while !matches!(session.read_on(&mut opening), Ok(OpeningStep::Done)) {}
        let progress = session.progress(&opening, 1.0);
        assert!(progress.is_shown && !progress.can_show);
        session.finish_arriving(&mut opening);
        assert_eq!((session.state().head, session.state().position), (2_000, 0));
        assert!(!session.state().is_following);
        reply(&mut session, Request::Follow);
        assert_eq!(session.state().digest, file(&text).state().digest);
    }
}

#[test]
fn nothing_is_shown_of_a_file_that_somebody_has_to_be_asked_about() {
    let mut opening = FileOpener::new("a.csv".into(), None, None, 0.0);
    opening.feed(b"case,activity\n1,begin\n2,begin\n");
    while matches!(opening.step(None), Ok(OpeningStep::Again)) {}
    assert!(!opening.state(1.0, None).can_show);
    assert!(opening.show().is_none());
}
