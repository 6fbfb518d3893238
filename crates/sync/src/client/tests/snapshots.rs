//! Clients that start from a node's snapshot.

use super::*;
use crate::wire::EventStamp;

/// Two definitions with the same columns, and other rows.
const COUNTS: &str = "[views.counts]\nkey = \"source\"\non.T.add = { n = \"1\" }\n";
const DOUBLES: &str = "[views.counts]\nkey = \"source\"\non.T.add = { n = \"2\" }\n";

/// Returns the engine of a node that has some events.
fn node(views: &str, events: u64) -> Engine {
    let mut driver = Driver::new(&["http://a"], 1);
    driver.open_with(views, events);
    driver.stream(&(introduction() + &(1..=events).map(event).collect::<String>()));
    driver.engine
}

/// Returns a client that has asked a node with three events for its snapshot.
fn asking(own_views: Option<&str>) -> Driver {
    let mut target = Target::nodes(vec!["http://a".into()]);
    target.starts_from_snapshot = true;
    target.has_views = own_views.is_some();
    let mut driver = Driver::of(target, 1);
    driver.open_with(COUNTS, 3);
    driver.engine.define(&definitions::parse(own_views.unwrap_or(COUNTS)).unwrap()).unwrap();
    driver
}

fn going_on(after: u64) -> String {
    let event_id = Some(after.to_string());
    written(&Frame::Continue { epoch: Epoch::new(1), history: history(), event_id })
}

fn rewind(to: u64) -> String {
    written(&Frame::Rewind {
        epoch: Epoch::new(1),
        history: history(),
        position: Position::new(to),
    })
}

fn started() -> Driver {
    let mut driver = asking(None);
    driver.give_snapshot(node(COUNTS, 3), |_| {});
    driver.stream(&(going_on(3) + &event(4) + &event(5)));
    driver
}

impl Driver {
    fn open_with(&mut self, views: &str, position: u64) {
        self.answer("/cluster", 200, "", "{}");
        self.answer("/definitions", 200, "", views);
        self.answer("/views", 200, "", &format!("{{\"position\":{position}}}"));
    }

    fn give_snapshot(&mut self, mut node: Engine, change: fn(&mut Vec<u8>)) {
        let cursor = format!("{}.{}", Lineage::new(7), node.head().get());
        let digest = node.digest();
        let headers = format!("everview-cursor: {cursor}\neverview-digest: {digest}");
        let request = self.begin("/snapshot", 200, &headers);
        let mut bytes = node.snapshot_of_views();
        change(&mut bytes);
        self.step(ClientInput::Bytes { request, bytes: &bytes });
        self.open.retain(|fetch| fetch.request != request);
        self.step(ClientInput::End { request, error: None });
    }

    fn base_and_digest(&self) -> (u64, Digest) {
        (self.engine.log().base().get(), self.engine.digest())
    }
}

#[test]
fn a_client_goes_on_from_a_snapshot_and_is_ready_once_a_node_has_confirmed_it() {
    for own_views in [None, Some(COUNTS)] {
        let mut driver = asking(own_views);
        assert_eq!(driver.times("/events"), [0; 0]);
        driver.give_snapshot(node(COUNTS, 3), |_| {});
        driver.request(&format!("/events?after={}.3", Lineage::new(7)));
        assert_eq!(driver.told, []);

        driver.stream(&(going_on(3) + &event(4)));

        assert_eq!(driver.told, [ClientOutput::Ready { is_node: true }]);
        assert_eq!(driver.base_and_digest(), (3, node(COUNTS, 4).digest()));
        assert_eq!(driver.client.notices(&driver.engine), [""; 0]);
    }
}

#[test]
fn all_events_are_loaded_if_the_snapshot_cannot_be_used() {
    type Way<'a> = &'a dyn Fn(&mut Driver);
    let whole = |driver: &mut Driver| driver.give_snapshot(node(COUNTS, 3), |_| {});
    let ways: [(_, Way<'_>, _); 6] = [
        (COUNTS, &|it| it.answer("/snapshot", 403, "", r#"{"detail":"no right"}"#), "no right"),
        (COUNTS, &|it| it.answer("/snapshot", 200, "", "<html>"), "no cursor"),
        (COUNTS, &|it| it.lose("/snapshot"), "no route"),
        (COUNTS, &|it| it.give_snapshot(node(COUNTS, 3), |bytes| _ = bytes.pop()), "damaged"),
        (DOUBLES, &|_| {}, "not the node's"),
        (
            COUNTS,
            &|it| {
                whole(it);
                it.stream(&rewind(2));
            },
            "does not go on",
        ),
    ];
    for (views, way, reason) in ways {
        let mut driver = asking(Some(views));
        way(&mut driver);
        driver.request("/events?after=0");
        driver.stream(&(introduction() + &event(1) + &event(2)));
        assert_eq!(driver.told, [], "{reason}");
        driver.more(&event(3));

        assert_eq!(driver.client.status(), Status::Live, "{reason}");
        assert_eq!(driver.base_and_digest(), (0, node(views, 3).digest()));
        assert!(driver.client.notices(&driver.engine).concat().contains(reason), "{reason}");
    }
}

#[test]
fn a_rewind_keeps_the_snapshot_unless_it_goes_behind_it() {
    let mut driver = started();
    driver.lose("/events");
    driver.stream(&rewind(3));
    assert_eq!(driver.base_and_digest(), (3, node(COUNTS, 3).digest()));

    driver.lose("/events");
    driver.stream(&rewind(2));
    assert_eq!(driver.base_and_digest(), (0, node(COUNTS, 0).digest()));
    driver.give_snapshot(node(COUNTS, 2), |_| {});
    let beat = heartbeat(2, node(COUNTS, 2).digest(), NodeHeartbeat::default());
    driver.stream(&(going_on(2) + &beat));

    assert_eq!(driver.base_and_digest(), (2, node(COUNTS, 2).digest()));
    assert_eq!((driver.client.status(), driver.client.reloads()), (Status::Live, 1));
}

#[test]
fn new_definitions_of_the_node_bring_a_new_snapshot() {
    let mut driver = started();
    let definitions = Some(Digest::of(DOUBLES.as_bytes()));
    let notes = NodeHeartbeat { definitions, ..NodeHeartbeat::default() };
    let beat = heartbeat(5, node(DOUBLES, 5).digest(), notes);
    driver.more(&beat);
    driver.answer("/definitions", 200, "", DOUBLES);
    driver.give_snapshot(node(DOUBLES, 5), |_| {});
    driver.stream(&(going_on(5) + &beat + &event(6)));

    assert_eq!(driver.base_and_digest(), (5, node(DOUBLES, 6).digest()));
    assert_eq!((driver.client.status(), driver.client.problem()), (Status::Live, None));
}

#[test]
fn an_event_of_one_of_two_regions_ends_the_use_of_snapshots() {
    let mut driver = started();
    let json =
        EventStamp { time: 1, region: 1, seen: 0 }.on(r#"{"id":"6","source":"/s","type":"T"}"#);
    let lineage = Lineage::new(7);
    let position = Position::new(6);

    driver.more(&written(&Frame::Event { lineage, position, json }));

    driver.request("/events?after=0");
    assert_eq!((driver.engine.head().get(), driver.times("/snapshot").len()), (0, 1));
}

#[test]
fn a_client_waits_for_a_snapshot_as_long_as_line_feeds_arrive() {
    let mut node = node(COUNTS, 3);
    let label = format!("{}.3 {}\n", Lineage::new(7), node.digest());
    let snapshot = [label.as_bytes(), &node.snapshot_of_views()].concat();
    for (end, base) in [(&snapshot[..], 3), (b"the slice has changed meanwhile\n", 0)] {
        let mut driver = asking(None);
        let request = driver.begin("/snapshot", 200, "");

        for _ in 0..100 {
            driver.step(ClientInput::Bytes { request, bytes: b"\n" });
            driver.wait(1_000);
        }
        driver.step(ClientInput::Bytes { request, bytes: end });
        driver.step(ClientInput::End { request, error: None });

        assert_eq!(driver.engine.log().base().get(), base);
        let notices = driver.client.notices(&driver.engine).concat();
        assert_eq!(notices.ends_with(": the slice has changed meanwhile"), base == 0, "{notices}");
    }
}
