//! The answers that end a command, and the user under whose name it leaves.

use super::*;

const ANN: &str = "content-type: text/event-stream\neverview-user: ann";
const BOB: &str = "content-type: text/event-stream\neverview-user: bob";

#[test]
fn an_answer_that_is_not_a_nodes_leaves_a_command_waiting() {
    let bodies = [
        "",
        "<html>",
        r#"{"code":"command-undecided","detail":"no route"}"#,
        r#"{"type":"about:blank","status":403,"code":"not-allowed"}"#,
        r#"{"outcome":"rejected","reason":"blocked by a firewall"}"#,
        r#"{"outcome":"accepted"}"#,
    ];
    for status in [0, 200, 204, 302, 400, 401, 403, 404, 405, 407, 410, 413, 422, 451, 500, 511] {
        for body in bodies {
            let mut driver = Driver::following(&["http://a"], 1);
            driver.send(1);
            driver.answer("/commands", status, "", body);
            driver.beat(1_500, driver.engine.digest());
            assert_eq!(driver.decided(), [], "{status} {body}");
            let cause = format!("a command waits: http://a answers {status}, but not as a node");
            assert_eq!(driver.client.problem(), Some(cause));

            driver.answer("/commands", 200, "", &accepted(1));
            driver.more(&event(1));
            assert!(matches!(driver.decided()[..], [(1, Ok(_))]));
        }
    }
}

#[test]
fn a_node_ends_a_command_only_if_it_has_got_it() {
    let rejected =
        r#"{"type":"urn:everview:problem:command-rejected","outcome":"rejected","reason":"no"}"#;
    for (status, body, ended) in [
        (404, problem("command-unknown"), 1),
        (403, problem("not-allowed"), 1),
        (413, problem("body-too-large"), 1),
        (422, rejected.into(), 1),
        (400, problem("body-broken"), 0),
        (404, problem("not-found"), 0),
        (421, problem("host-unknown"), 0),
        (503, problem("not-ready"), 0),
    ] {
        let mut driver = Driver::following(&["http://a"], 1);
        driver.send(1);
        driver.answer("/commands", status, "", &body);
        assert_eq!(driver.decided().len(), ended, "{body}");
    }
}

#[test]
fn a_large_command_that_a_proxy_refuses_is_uploaded_ever_less_often() {
    let mut driver = Driver::following(&["http://a"], 1);
    driver.send_with(1, &format!("\"{}\"", "x".repeat(100_000)));
    while driver.now < 60_000 {
        driver.answer("/commands", 413, "", "<html>");
    }
    assert!(driver.times("/commands").len() < 20);

    driver.send(2);
    driver.step(ClientInput::Cancel { ticket: 1 });
    assert_eq!(driver.times("s%2F2"), [driver.now]);
}

fn following_as_ann() -> Driver {
    let mut driver = Driver::new(&["http://a"], 1);
    driver.find(0);
    driver.begin("/events", 200, ANN);
    driver.more(&introduction());
    driver
}

#[test]
fn a_command_does_not_leave_with_the_token_of_the_next_user() {
    let mut driver = following_as_ann();
    driver.send(1);
    driver.send(2);
    assert!(driver.passes_check(ANN));
    driver.lose("/commands");
    assert!(!driver.passes_check(""));
    assert!(!driver.passes_check(BOB));
    driver.send(3);
    assert!(!driver.passes_check(BOB));
    assert!(driver.passes_check(BOB));
    assert_eq!(driver.decided(), [1, 2].map(|ticket| (ticket, Err("user-changed".into()))));
}

#[test]
fn a_node_that_no_longer_asks_for_keys_is_not_asked_for_the_user() {
    let mut driver = following_as_ann();
    driver.lose("/events");
    driver.stream(&introduction());
    driver.send(1);
    assert_eq!(driver.times("/commands").len(), 1);
    assert!(driver.open.iter().all(|fetch| fetch.check.is_none()));
}

#[test]
fn a_key_that_no_header_can_carry_is_refused_and_blocks_no_later_command() {
    for key in ["5€", "é", "a b", "a\n", "", &"k".repeat(100_000)] {
        let mut driver = Driver::following(&["http://a"], 1);
        let command = Command::from_json("s", "Add", "{}").with_key(key);
        driver.step(ClientInput::Send { ticket: 1, command: Some(&command) });
        assert_eq!(driver.decided(), [(1, Err("argument-invalid".into()))]);

        driver.send(2);
        driver.answer("/commands", 200, "", &accepted(1));
        driver.more(&event(1));
        assert!(matches!(driver.decided()[..], [_, (2, Ok(_))]));
    }
}
