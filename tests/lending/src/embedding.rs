//! A node inside an async program.

mod functions;
mod router;

use std::time::{Duration, Instant};

use everview::prelude::*;
use everview::server::Running;
use everview::views::Read;
use seats::{Seat, SeatCommand};
use tempfile::TempDir;
use ureq::http::{Request, Response, request};

const TIMEOUT: Duration = Duration::from_secs(40);

fn server(folder: &TempDir) -> Server {
    let server = Server::new(folder.path().join("log")).listen(([127, 0, 0, 1], 0).into());
    server.domain(seats::domain()).first_definitions(seats::VIEWS)
}

fn book(seat: &str) -> Command {
    Command::new(seat, &SeatCommand::Book { guest: "ann".into() })
}

fn send(request: request::Builder, body: &str) -> Response<ureq::Body> {
    let config = ureq::Agent::config_builder().http_status_as_error(false).max_redirects(0);
    let agent = config.proxy(None).timeout_global(Some(TIMEOUT)).build().new_agent();
    agent.run(request.body(body).unwrap()).unwrap()
}

fn get(node: &Running, path: &str) -> (u16, String) {
    let mut response = send(Request::get(format!("http://{}{path}", node.address())), "");
    (response.status().as_u16(), response.body_mut().read_to_string().unwrap())
}

#[track_caller]
fn eventually(holds: impl Fn() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < TIMEOUT, "waited in vain");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Each start proves that the node before it has closed the log.
fn start_and_end_in_every_way() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).start().unwrap();
    node.everview().dispatch(book("A1")).unwrap();
    let taken = server(&TempDir::new().unwrap()).listen(node.address()).start();
    assert!(matches!(taken, Err(everview::server::ServeError::Listen { .. })));
    node.stop();
    drop(server(&folder).start().unwrap());
    let theatre = Everview::open(folder.path().join("log")).unwrap();
    assert!(get(&theatre.serve("127.0.0.1:0").unwrap(), "/events").1.contains("A1"));
}

#[tokio::test]
async fn blocking_calls_work_in_a_current_thread_runtime() {
    start_and_end_in_every_way();
}

#[tokio::test(flavor = "multi_thread")]
async fn blocking_calls_work_in_a_task_of_a_multi_thread_runtime() {
    tokio::spawn(async { start_and_end_in_every_way() }).await.unwrap();
}

/// The node waits for a message from the only thread of the executor.
#[tokio::test]
async fn async_calls_leave_the_executor_free() {
    let folder = TempDir::new().unwrap();
    let (release, released) = std::sync::mpsc::channel();
    let slow = server(&folder)
        .first_definitions("[views]")
        .views(move |_| released.recv_timeout(TIMEOUT).unwrap());
    let (node, ()) = tokio::join!(slow.start_async(), async { release.send(()).unwrap() });
    let node = node.unwrap();
    let mut theatre = node.everview();
    theatre.project("seats", Projection::new().on_event(Seat::evolve)).unwrap();
    let (release, released) = std::sync::mpsc::channel::<String>();
    theatre.on("Wait", move |_, _: u8| Err(released.recv_timeout(TIMEOUT).unwrap())).unwrap();

    let waiting = theatre.dispatch_async(Command::named("A1", "Wait", &1));
    let (outcome, ()) = tokio::join!(waiting, async { release.send("released".into()).unwrap() });

    assert_eq!(outcome.unwrap_err().to_string(), "released");
    let in_task = tokio::spawn(async move {
        theatre.dispatch_async(book("A1")).await.unwrap();
        node.stop_async().await;
        theatre.query_async::<Seat>(Read::new("seats")).await.unwrap()
    });
    assert_eq!(in_task.await.unwrap()[0].guest.as_deref(), Some("ann"));
}

fn assert_probes_name(node: Running, thread: &str) {
    eventually(|| get(&node, "/healthz").0 != 200);
    for probe in ["/healthz", "/readyz"] {
        let (status, body) = get(&node, probe);
        assert_eq!(status, 503);
        assert!(body.contains(&format!("the thread `{thread}` has ended")), "{body}");
    }
    node.stop();
}

#[test]
fn both_probes_fail_after_a_panic_on_the_thread_of_the_views() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).access(router::access_file(&folder)).start().unwrap();
    eventually(|| get(&node, "/readyz").0 == 200);
    assert_eq!(get(&node, "/healthz").0, 200);

    node.everview().ask::<()>(|_| panic!("a bug")).unwrap_err();

    assert_probes_name(node, "views");
}

#[test]
fn both_probes_fail_after_a_panic_on_the_thread_of_the_writer() {
    let folder = TempDir::new().unwrap();
    assert_probes_name(server(&folder).commands(|_| panic!("a bug")).start().unwrap(), "writer");
}
