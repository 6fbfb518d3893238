//! Patience and back-off.

use super::*;

const NODES: [&str; 2] = ["http://a", "http://b"];

#[test]
fn a_silent_node_on_a_quick_line_is_left_after_little_more_than_a_second() {
    let mut driver = Driver::following(&NODES, 1);
    driver.beat(5_000, driver.engine.digest());
    driver.request("b/events");
    assert!((6_200..=6_300).contains(&driver.now), "{}", driver.now);
}

#[test]
fn a_line_that_becomes_slow_is_waited_for_and_then_known() {
    let mut driver = Driver::following(&NODES, 1);
    for most in [30_000, 8_000] {
        driver.lose("/events");
        let lost = driver.now;
        loop {
            let request = driver.request("/events");
            while driver.open[..].first().is_some_and(|fetch| fetch.request == request)
                && driver.now < driver.asked.last().unwrap().0 + 7_000
            {
                driver.wait(10);
            }
            assert!(driver.now - lost < most);
            if driver.open.first().is_some_and(|fetch| fetch.request == request) {
                break;
            }
        }
        driver.stream(&introduction());
        driver.beat(60_000, driver.engine.digest());
    }
}

#[test]
fn the_bytes_of_a_large_event_keep_the_connection() {
    let mut driver = Driver::following(&NODES, 1);
    for piece in event(1).split_inclusive(|_| true) {
        driver.wait(900);
        driver.more(piece);
        assert_eq!(driver.client.status(), Status::Live);
    }
    assert_eq!((driver.engine.head().get(), driver.times("/events").len()), (1, 1));
}

#[test]
fn the_time_for_a_token_does_not_count_against_the_node() {
    let mut client =
        Client::new(Target::nodes(vec![NODES[0].into()]), 1, Timestamp::from_millis(0));
    for now in (0..30_000).step_by(500) {
        client.step(Timestamp::from_millis(now), ClientInput::Tick);
    }
    assert_eq!(core::iter::from_fn(|| client.next_output()).count(), 1);
    assert!(client.problem().unwrap().contains("token"));
}

#[test]
fn after_sleep_the_rows_are_stale_and_a_dead_connection_is_replaced() {
    let mut driver = Driver::following(&NODES, 1);
    driver.now += 3_600_000;
    driver.step(ClientInput::Tick);
    assert_eq!((driver.client.status(), driver.times("/events").len()), (Status::Stale, 1));
    driver.wait(1_000);
    assert_eq!(driver.times("/events").len(), 2);
}

#[test]
fn waking_ends_a_pause_but_not_one_that_the_server_has_asked_for() {
    let mut driver = Driver::following(&NODES[..1], 1);
    driver.send(1);
    driver.lose("/events");
    driver.lose("/commands");
    driver.step(ClientInput::Wake);
    assert_eq!([driver.times("/events"), driver.times("/commands")], [[0, 0], [0, 0]]);

    driver.answer("/events", 503, "retry-after: 7", "");
    driver.answer("/commands", 429, "retry-after: 7", "");
    driver.step(ClientInput::Wake);
    driver.wait(10_000);
    assert!(driver.times("/events")[2] >= 7_000 && driver.times("/commands")[2] >= 7_000);
}

#[test]
fn an_accepted_command_ends_the_pause_of_an_outage_but_no_longer_one() {
    for (header, requests) in [("retry-after: 1", 3), ("retry-after: 7", 2)] {
        let mut driver = Driver::following(&NODES[..1], 1);
        driver.lose("/events");
        driver.answer("/events", 503, header, "");
        driver.wait(10);
        driver.send(1);
        driver.answer("/commands", 200, "", &accepted(1));
        assert_eq!(driver.times("/events").len(), requests, "{header}");
    }
}

#[test]
fn after_an_accepted_command_each_node_is_asked_for_events_without_a_pause() {
    let mut driver = Driver::following(&NODES, 1);
    while driver.open.iter().any(|it| it.address.contains("/events")) {
        driver.lose("/events");
        driver.wait(100);
    }
    let before = driver.times("/events").len();
    driver.send(1);
    driver.answer("/commands", 200, "", &accepted(1));
    driver.lose("/events");
    assert_eq!(driver.times("/events")[before..], [driver.now; 2]);
}

#[test]
fn a_node_that_never_sends_events_is_given_up_with_the_cause() {
    let mut driver = Driver::new(&NODES[..1], 1);
    driver.find(1);
    driver.wait(2_600);
    assert_eq!(driver.client.problem().unwrap(), "http://a is silent");
    driver.wait(25_000);
    assert!(
        matches!(&driver.told[..], [ClientOutput::Failed(it)] if it.message.contains("silent"))
    );
}

#[test]
fn ten_thousand_followers_of_a_lost_node_come_back_over_seconds() {
    let notes = NodeHeartbeat { followers: Some(10_000), ..NodeHeartbeat::default() };
    let mut tenths = [0; 31];
    // A sample of them.
    for seed in 0..1_000 {
        let mut driver = Driver::following(&NODES, seed);
        driver.more(&heartbeat(0, driver.engine.digest(), notes.clone()));
        driver.lose("/events");
        driver.request("b/events");
        tenths[usize::try_from(driver.now / 100).unwrap()] += 1;
    }
    assert!(tenths.iter().all(|count| *count < 60), "{tenths:?}");
}
