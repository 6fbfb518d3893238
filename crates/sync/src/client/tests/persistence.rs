//! Clients that go on from what another one has kept.

use super::*;
use crate::wire::{EventStamp, SliceSum};

const ANN: &str = "content-type: text/event-stream\neverview-user: ann";
const BOB: &str = "content-type: text/event-stream\neverview-user: bob";

/// Returns a client of Ann that has received a text.
fn first_visit(address: &str, headers: &str, text: &str) -> Driver {
    let mut driver = Driver::new(&[address], 1);
    driver.client.keep();
    while driver.client.link().is_none() {
        driver.answer("", 200, headers, ANY_STREAM);
    }
    let request = driver.begin("after=", 200, headers);
    driver.step(ClientInput::Bytes { request, bytes: (introduction() + text).as_bytes() });
    driver
}

fn texts(driver: &mut Driver) -> (String, Vec<String>) {
    let kept = driver.client.kept().unwrap();
    let part = |range| driver.client.kept_events(&driver.engine, range).unwrap();
    (kept.head, vec![part(0..1), part(1..kept.count)])
}

fn second_visit(first: &mut Driver) -> Driver {
    let (head, events) = texts(first);
    let mut client = Client::new(first.client.target.clone(), 2, Timestamp::from_millis(0));
    client.keep();
    assert!(client.resume(&head, &events));
    let open = Vec::new();
    let asked = Vec::new();
    let told = Vec::new();
    let mut driver = Driver { client, engine: Engine::default(), now: 0, open, asked, told };
    driver.step(ClientInput::Tick);
    driver
}

fn returned() -> Driver {
    second_visit(&mut first_visit("http://a", ANN, &(event(1) + &event(2))))
}

fn framed(position: u64, json: String) -> String {
    written(&Frame::Event { lineage: Lineage::new(7), position: Position::new(position), json })
}

fn of_stream(id: u64) -> String {
    format!(r#"{{"specversion":"1.0","id":"{id}","source":"/s","type":"T","subject":"s"}}"#)
}

const READY: [ClientOutput; 1] = [ClientOutput::Ready { is_node: true }];

#[test]
fn a_second_visit_has_events_and_definitions_and_asks_only_for_what_is_new() {
    let mut first = first_visit("http://a", ANN, &(event(1) + &event(2)));
    let second = second_visit(&mut first);

    assert_eq!(second.engine.head().get(), 2);
    assert_eq!(second.engine.digest(), first.engine.digest());
    assert_eq!(second.client.identity(), first.client.identity());
    let asked: Vec<_> = second.asked.iter().map(|(_, it)| it.address.as_str()).collect();
    assert_eq!(asked, [format!("http://a/events?after={}.2", Lineage::new(7))]);
}

#[test]
fn kept_events_show_when_the_node_names_their_user_or_is_lost_or_silent() {
    let ways: [&dyn Fn(&mut Driver); 3] = [
        &|driver| _ = driver.begin("/events", 200, ANN),
        &|driver| driver.lose("/events"),
        &|driver| driver.wait(500),
    ];
    for way in ways {
        let mut driver = returned();
        assert_eq!(driver.told, []);
        way(&mut driver);
        assert_eq!(driver.told, READY);
        driver.wait(60_000);
        assert_eq!(driver.client.status(), Status::Reconnecting);
    }
}

#[test]
fn another_user_gets_no_kept_event() {
    for (headers, millis) in [(BOB, 0), (BOB, 500), (STREAM, 0)] {
        let mut driver = returned();
        driver.wait(millis);
        driver.told.clear();
        driver.begin("/events", 200, headers);

        assert!(
            matches!(&driver.told[..], [ClientOutput::Failed(it)] if it.code == "user-changed")
        );
        assert_eq!((driver.engine.head().get(), driver.client.kept()), (0, None));
        assert_eq!(driver.client.status(), Status::Closed);
    }
}

#[test]
fn a_filter_and_a_slice_resume_with_the_positions_of_the_server() {
    let mut sum = SliceSum::default();
    sum.add("s", 2);
    let events = framed(3, of_stream(3)) + &framed(8, of_stream(8));
    let slice = format!("{ANN}\neverview-slice: tag");
    let cursor = format!("after={}.8", Lineage::new(7));
    for (address, headers, asked) in [
        ("http://a/events?type=T", ANN, format!("http://a/events?type=T&{cursor}")),
        ("http://a", &slice, format!("http://a/slice?{cursor}&sum={sum}")),
    ] {
        let second = second_visit(&mut first_visit(address, headers, &events));

        assert_eq!(second.open[0].address, asked);
        let link = second.client.link().unwrap();
        assert_eq!(link.server_position(Position::new(2)), Some(Position::new(8)));
    }
}

#[test]
fn events_of_two_regions_are_kept_in_the_order_of_their_arrival() {
    let stamped = |at, time| framed(at, EventStamp { time, region: 1, seen: 0 }.on(&of_stream(at)));
    let mut first = first_visit("http://a", ANN, &(event(1) + &stamped(2, 9) + &stamped(3, 5)));
    let mut second = second_visit(&mut first);

    let ids: Vec<_> = second.engine.log().after(Position::START).map(|it| it.id).collect();
    assert_eq!(ids, ["1", "3", "2"]);
    assert_eq!(texts(&mut second), texts(&mut first));
    assert!(texts(&mut first).1[1].starts_with(r#"2 {"everviewstamp":"9."#));
}

#[test]
fn a_rewind_is_told_once_with_the_events_that_stay() {
    let mut driver = returned();
    let epoch = Epoch::new(1);
    let position = Position::new(1);
    driver.begin("/events", 200, ANN);
    driver.more(&written(&Frame::Rewind { epoch, history: history(), position }));

    let mut kept = || driver.client.kept().map(|kept| (kept.count, kept.unchanged));
    assert_eq!([kept(), kept()], [Some((1, Some(1))), Some((1, None))]);
}

#[test]
fn a_client_catches_up_after_a_rewind_however_few_events_it_lacks() {
    let head = |position| heartbeat(position, Digest::default(), NodeHeartbeat::default());
    let mut driver = Driver::following(&["http://a"], 1);
    driver.more(&(event(1) + &event(2) + &head(2)));
    driver.lose("/events");
    driver.wait(1_000);
    let rewind =
        Frame::Rewind { epoch: Epoch::new(1), history: history(), position: Position::START };
    driver.stream(&written(&rewind));

    let is_catching_up = [head(2), event(1), event(2), head(3)].map(|text| {
        driver.more(&text);
        driver.client.progress().is_some()
    });

    assert_eq!(is_catching_up, [true, true, false, false]);
}

#[test]
fn events_that_do_not_fit_their_head_are_refused() {
    let (head, events) = texts(&mut first_visit("http://a", ANN, &(event(1) + &event(2))));
    let [one, two] = [&events[0], &events[1]].map(String::clone);
    for (head, events) in [
        (&*head, vec![two.clone()]),
        (&head, vec![two.clone(), one.clone()]),
        (&head, vec![one, two.replacen('2', "3", 1)]),
        (&head, vec!["x".into()]),
        ("{}", events.clone()),
        ("", events),
    ] {
        let target = Target::nodes(vec!["http://a".into()]);
        assert!(!Client::new(target, 1, Timestamp::from_millis(0)).resume(head, &events));
    }
}

#[test]
fn a_command_leaves_only_with_a_token_of_its_user() {
    let mut driver = returned();
    driver.send(1);

    assert!(!driver.passes_check(""));
    assert!(driver.passes_check(ANN));
    driver.answer("/commands", 401, "", &problem("identity-unknown"));
    assert_eq!(driver.decided(), []);
    assert!(!driver.passes_check(BOB));
    assert_eq!(driver.decided(), [(1, Err("closed".into()))]);
}

#[test]
fn the_nodes_of_the_next_visit_are_those_that_the_cluster_has_now() {
    let mut driver = returned();
    driver.begin("/events", 200, ANN);
    let event_id = Some("2".into());
    driver.more(&written(&Frame::Continue { epoch: Epoch::new(1), history: history(), event_id }));
    let report = r#"{"nodes":[{"address":"http://a"},{"address":"http://b"}]}"#;
    driver.answer("/cluster", 200, ANN, report);

    let third = second_visit(&mut driver);
    assert_eq!(third.client.link().unwrap().addresses(), ["http://a", "http://b"]);
}
