//! The plain command on the folder of a Rust program.

use std::path::Path;
use std::process::Command;

use everview_core::typed::Projection;
use everview_core::{Domain, NewEvent};
use everview_server::Server;
use serde::{Deserialize, Serialize};

const VIEWS: &str = "views.total.sql = 'SELECT sum(n) AS n FROM counts'
views.open = { key = 'subject', on.Opened = {} }
";

#[derive(Default, Serialize, Deserialize)]
struct Count {
    n: i64,
}

/// Lets a program write an old event to a stream that only its view in Rust has a row for.
fn run_program(folder: &Path, definitions: &str) {
    let counts = Projection::<Count>::new().on("Added", |row, n: i64| row.n += n);
    let server = Server::new(folder.join("data"))
        .without_port()
        .domain(Domain::new().project("counts", counts));
    let node = server.first_definitions(definitions).start().unwrap();
    let events =
        [("ticket-1", "Added"), ("door-1", "Opened")].map(|(stream, event_type)| NewEvent {
            id: stream.into(),
            source: "/test".into(),
            subject: stream.into(),
            event_type: event_type.into(),
            time: "2020-01-01T00:00:00Z".parse().ok(),
            data: "2".into(),
            attributes: Vec::new(),
        });
    node.everview().append(events).unwrap();
    node.stop();
}

/// Returns the exit code, and all that the command has written.
fn everview(folder: &Path, arguments: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_everview"));
    let output = command.current_dir(folder).args(arguments.split(' ')).output().unwrap();
    (
        output.status.code().unwrap(),
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
    )
}

#[track_caller]
fn expect(folder: &Path, arguments: &str, code: i32, parts: &[&str]) {
    let found = everview(folder, arguments);
    assert!(found.0 == code && parts.iter().all(|part| found.1.contains(part)), "{found:?}");
}

const COMPACT: &str = "compact data --before 2021-01-01T00:00:00Z --drop ticket-*";

#[test]
fn each_command_does_what_it_can_and_names_the_views_that_it_lacks() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    run_program(folder, VIEWS);
    let lacking = "left out: `counts`, `total`";

    expect(folder, "replay data", 0, &["door-1", lacking]);
    expect(folder, "replay data --view total", 2, &["`total` needs the Rust code"]);
    expect(folder, "verify data", 0, &["is whole", lacking]);
    expect(folder, &format!("{COMPACT} --data new"), 3, &["can compute `counts`, `total`"]);
    expect(folder, "compact data --before 2021-01-01T00:00:00Z --drop door-* --dry-run", 0, &[]);
    expect(
        folder,
        &format!("{COMPACT} --data new --may-change counts --may-change total"),
        0,
        &["drops 1 whole stream"],
    );

    for name in ["data", "new"] {
        let node = Server::new(folder.join(name)).without_port().start().unwrap();
        assert!(node.everview().notices().unwrap()[0].ends_with(lacking));
        assert!(node.everview().view("open").unwrap().find("door-1").unwrap().is_some());
        assert!(!folder.join(name).join("views.toml").exists());
    }
}

#[test]
fn permissions_that_need_a_view_in_rust_are_closed_and_may_not_change() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    run_program(folder, "slices.streams = 'SELECT subject, n FROM counts'");

    let allowed = "--may-change counts --may-change slices.streams";
    expect(
        folder,
        &format!("{COMPACT} --dry-run {allowed}"),
        3,
        &["can compute `slices.streams`."],
    );

    let node = Server::new(folder.join("data")).without_port().start().unwrap();
    let notices = node.everview().notices().unwrap();
    assert!(
        notices.iter().any(|it| it.starts_with("all slices are closed: `slices.streams`")),
        "{notices:?}"
    );
}
