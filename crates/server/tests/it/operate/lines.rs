//! The log of a node, and the metrics beside it.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{env, fs, thread};

use everview_server::Server;
use serde_json::{Value, json};

use super::{Machine, VIEWS};

#[test]
fn lines_have_time_and_level_and_scripts_still_get_the_address() {
    let machine = Machine::new();
    let said = machine.serve("serve").stop();

    let (plain, others): (Vec<_>, Vec<_>) =
        said.iter().partition(|it| it.starts_with("everview: http://"));
    assert_eq!(plain.len(), 1);
    let told: Vec<_> =
        others.iter().map(|line| line.split_once("Z  INFO the node ").unwrap().1).collect();
    assert!(told[0].starts_with("starts version=") && told[1].starts_with("has started address="));
    assert_eq!(told[2..], ["stops", "has stopped"]);
    assert_eq!(machine.serve("serve --log-level warn").stop().len(), 1);
}

#[test]
fn with_json_every_line_is_an_object_also_that_of_a_failed_start() {
    let machine = Machine::new();
    let node = machine.serve("EVERVIEW_LOG_FORMAT=json serve");
    assert_eq!(node.post("/events", &json!({ "subject": "a" })), 422);
    let (code, failed) = machine.run("serve --log-format json");

    let said = node.stop();
    let lines = said.iter().map(String::as_str).chain(failed.lines());
    let lines: Vec<Value> = lines.map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(
        lines
            .iter()
            .all(|it| ["timestamp", "level", "message"].iter().all(|name| it[name].is_string()))
    );
    let refused = lines.iter().find(|line| line["message"] == "events were refused").unwrap();
    assert_eq!((&refused["status"], &refused["code"]), (&json!(422), &json!("event-invalid")));
    assert_eq!((code, &lines.last().unwrap()["level"]), (1, &json!("ERROR")));
}

#[test]
fn a_flood_of_refused_events_takes_few_lines_hides_no_other_failure_and_is_counted() {
    let machine = Machine::new();
    let node = machine.serve("serve");
    assert_eq!(node.metric("everview_failed_requests_total{status=\"422\"}"), Some(0.0));
    for _ in 0..300 {
        assert_eq!(node.post("/events", &json!({ "subject": "a" })), 422);
    }
    assert_eq!([node.pay("a", 1), node.pay("a", 2)], [201, 409]);

    assert_eq!(node.metric("everview_failed_requests_total{status=\"422\"}"), Some(300.0));
    node.says("id-taken");
    let count = node.stop().iter().filter(|line| line.contains("event-invalid")).count();
    assert!((3..10).contains(&count), "{count}");
}

#[test]
fn no_line_has_a_secret_or_event_data_even_at_the_lowest_level() {
    let machine = Machine::new();
    machine.write(
        "app.js",
        "export default { views: {
           cards: { key: 'subject', on: { Paid: { add: { sum: 'data.n' } } } },
           texts: { key: 'subject', on: { Paid: { set: { n: 'data.n' } } } },
           large: { sql: 'SELECT subject FROM texts WHERE n > 5' },
           cast: { sql: 'SELECT subject, CAST(n AS DECIMAL) AS n FROM texts' } },
         deciders: [{ source: '/app', initial: () => 0, evolve: () => 0,
           decide: { Pay: (_, data) => { throw new TypeError(data.card); } } }] };",
    );
    let hook = "EVERVIEW_WEBHOOK_SECRET=whsec_PRIVATEaaaaaaaaaaaaaaaaaaaaaaaaa";
    let node = machine.serve(&format!("{hook} serve --app app.js --log-level debug"));

    assert_eq!([node.pay("PRIVATE", "PRIVATE"), node.pay("PRIVATE", 1)], [201, 409]);
    assert_eq!(node.post("/commands/Pay?stream=PRIVATE", &json!({ "card": "PRIVATE" })), 500);
    assert_eq!(node.get("/views/cards?where=PRIVATE").0, 400);
    assert_eq!(node.get("/PRIVATE").0, 404);

    assert!(node.get("/views").1.contains("PRIVATE"));
    let failed = node.says("the rules have failed");
    assert!(failed.contains("app.js:7") && failed.contains("TypeError"), "{failed}");
    for text in ["events in quarantine", "`cast` leaves out rows", "`large` leaves out rows"] {
        node.says(text);
    }
    let said = node.stop().join("\n");
    assert!(said.contains("a request was answered") && !said.contains("PRIVATE"), "{said}");
}

#[test]
fn an_access_file_that_cannot_be_parsed_is_not_quoted() {
    let machine = Machine::new();
    machine.write("access.toml", "[rates]\nredis = \"redis://:PRIVATE@localhost\n");
    let (code, said) = machine.run("serve --access access.toml");

    assert!(code == 1 && said.contains("line 2") && !said.contains("PRIVATE"), "{said}");
}

#[test]
fn a_slow_request_is_told_and_counted() {
    let machine = Machine::new();
    let node = machine.serve("serve");
    let mut stream = TcpStream::connect(&node.address).unwrap();
    let head = "POST /events HTTP/1.1\r\nhost: localhost\r\nexpect: 100-continue\r\ncontent-length: 2\r\n\r\n";
    stream.write_all(head.as_bytes()).unwrap();
    stream.read_exact(&mut [0; 12]).unwrap();
    // The time is the subject here.
    thread::sleep(Duration::from_millis(1_050));
    stream.write_all(b"[]").unwrap();

    assert!(node.says("a request was slow").contains("route=\"/events\""));
    assert!(Some(1.0) <= node.metric("everview_slow_requests_total"));
}

#[test]
fn a_node_goes_on_while_nobody_reads_its_lines() {
    let machine = Machine::new();
    let node = machine.serve("serve --log-level debug");
    // The reader of the pipe waits for this lock, and 1,000 lines are more than a pipe holds.
    let held = node.said.lock().unwrap();
    for _ in 0..1_000 {
        assert_eq!(node.get("/healthz").0, 200);
    }
    drop(held);

    assert!(1_000 < node.stop().len());
}

/// Runs itself as the program, since a process has only one global subscriber.
#[test]
fn a_program_sees_warnings_without_a_subscriber_and_can_install_its_own_later() {
    const NAME: &str = "operate::lines::a_program_sees_warnings_without_a_subscriber_and_can_install_its_own_later";
    let machine = Machine::new();
    if env::var_os("IS_PROGRAM").is_none() {
        let mut program = Command::new(env::current_exe().unwrap());
        program.args(["--exact", NAME, "--nocapture"]).env("IS_PROGRAM", "1").stdin(Stdio::null());
        let output = program.output().unwrap();
        let told = [output.stderr, output.stdout].map(|text| {
            let text = String::from_utf8(text).unwrap();
            ["status=422", "status=405"].map(|status| text.contains(status))
        });
        return assert_eq!(told, [[true, false], [false, true]]);
    }
    let server = Server::new(machine.0.path()).first_definitions(VIEWS);
    let running = server.listen(([127, 0, 0, 1], 0).into()).start().unwrap();
    let post = |path| {
        let request = ureq::post(format!("http://{}{path}", running.address()));
        request.content_type("application/json").send(r#"{"subject":"a"}"#).unwrap_err()
    };
    post("/events");
    tracing_subscriber::fmt().with_writer(std::io::stdout).init();
    post("/views");
    running.stop();
}

#[test]
fn a_node_that_cannot_lock_its_secrets_says_so_and_goes_on() {
    let machine = Machine::new();
    machine.run("log-key keys");
    let node = machine.serve("serve --log-keys keys");
    assert_eq!(node.pay("card-1", 1), 201);
    assert!(!node.stop().concat().contains("cannot be locked"));
    let mut files = fs::read_dir(&machine.0).unwrap().map(|entry| entry.unwrap().path());
    let owner = files.find(|file| file.to_string_lossy().contains(".owner-")).unwrap();
    // Permissions would not keep root from opening the file.
    fs::remove_file(&owner).unwrap();
    fs::create_dir(&owner).unwrap();

    let node = machine.serve("serve --log-keys keys");

    assert!(node.says("cannot be locked").contains(".owner-"));
    assert_eq!(node.pay("card-2", 1), 201);
}
