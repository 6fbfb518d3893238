//! Followers on tokio, with the rules of the example `seats`.

mod backend;
mod deciding;
mod keeping;
mod local;
mod outdated;
mod rows;
mod typed;

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use everview::Selection;
use everview::follow::{Error, Follower, Live, LiveRows, Status};
use everview::prelude::*;
use everview::server::Running;
use everview::views::ReadError;
use jsonwebtoken::{EncodingKey, Header};
use seats::{Seat, SeatCommand};
use serde_json::json;
use tempfile::TempDir;

const SECRET: &str = "a secret of these tests, with enough bytes";

const SLICES: &str = "[views]\n[slices]\nstreams = 'SELECT subject, guest FROM seats'\nmembers = 'SELECT guest AS u, guest FROM seats'";

fn server(folder: &TempDir) -> Server {
    let server = Server::new(folder.path().join("log")).listen(([127, 0, 0, 1], 0).into());
    server.domain(seats::domain()).first_definitions(seats::VIEWS)
}

fn url(node: &Running) -> String {
    format!("http://{}", node.address())
}

fn book(seat: &str, guest: &str) -> Command {
    Command::new(seat, &SeatCommand::Book { guest: guest.into() })
}

fn wait<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    runtime.block_on(async { tokio::time::timeout(Duration::from_secs(40), future).await.unwrap() })
}

fn guests(seats: &LiveRows<Seat>) -> Vec<String> {
    seats.rows.iter().filter_map(|seat| seat.guest.clone()).collect()
}

fn seats_of(follower: &Follower) -> Live<LiveRows<Seat>> {
    wait(follower.ready()).unwrap();
    follower.live(Selection::new("seats"))
}

#[test]
fn a_prediction_shows_while_no_node_runs_and_gives_way_to_the_decision_of_the_next() {
    let folder = TempDir::new().unwrap();
    let first = server(&folder).start().unwrap();
    let second = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let follow = Everview::follow(url(&first)).or(format!("http://{second}"));
    let ann = follow.domain(seats::domain()).start().unwrap();
    let seats = seats_of(&ann);
    wait(ann.dispatch(book("A1", "ann"))).unwrap();
    let version = seats.get().rows[0].version();

    first.stop();
    let lost = ann.dispatch(book("A2", "ann"));
    let won = ann.dispatch(book("A3", "ann"));
    assert_eq!(guests(&seats.get()), ["ann"; 3]);
    assert_eq!(ann.connection().get().pending, 2);
    server(&folder).start().unwrap().everview().dispatch(book("A2", "bob")).unwrap();
    let node = server(&folder).listen(second).start().unwrap();

    assert_eq!(wait(lost), Err(Error::Rejected("A2 is taken by bob.".into())));
    assert_eq!(wait(won), Ok(vec![Position::new(3)]));
    assert_eq!(guests(&seats.get()), ["ann", "bob", "ann"]);
    assert_eq!(seats.get().rows[0].version(), version, "that row has not changed");
    assert_eq!(ann.ask(|it| it.digest()).unwrap(), node.everview().ask(|it| it.digest()).unwrap());
}

#[test]
fn the_past_stays_while_events_and_definitions_arrive() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).start().unwrap();
    let ann = Everview::follow(url(&node)).domain(seats::domain()).start().unwrap();
    let seats = seats_of(&ann);
    let mut later = ann.live::<Seat>(Selection::new("later"));
    assert!(matches!(later.get().error, Some(Error::Read(ReadError::UnknownView { .. }))));
    wait(ann.dispatch(book("A1", "ann"))).unwrap();
    ann.seek(ann.head()).unwrap();

    wait(ann.dispatch(book("A2", "bob"))).unwrap();
    node.everview().define_toml("views.later.sql = 'SELECT * FROM seats'").unwrap();
    assert_eq!(guests(&wait(later.wait_for(|it| it.error.is_none())).unwrap()), ["ann"]);
    assert_eq!(guests(&seats.get()), ["ann"]);
    ann.seek_live().unwrap();
    assert_eq!(guests(&later.get()), ["ann", "bob"]);
    assert!(matches!(ann.live::<u8>(Selection::new("seats")).get().error, Some(Error::Row(_))));
}

#[test]
fn without_the_projector_it_names_the_views_that_it_lacks_and_builds_the_others() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).start().unwrap();
    let follower = Everview::follow(url(&node)).start().unwrap();
    wait(follower.dispatch(book("A1", "ann"))).unwrap();
    wait(follower.ready()).unwrap();

    assert_eq!(follower.view("bookings").unwrap().get("A1").unwrap().get("times"), Ok(1));
    assert!(matches!(follower.view("guests"), Err(Error::Read(ReadError::Absent { .. }))));
    let mut connection = follower.connection();
    assert_eq!(connection.get().notices.len(), 2);
    drop(follower);
    wait(connection.wait_for(|it| it.status == Status::Closed)).unwrap();
}

fn access_file(folder: &TempDir) -> PathBuf {
    let access = folder.path().join("access.toml");
    std::fs::write(folder.path().join("secret"), SECRET).unwrap();
    let tokens = "[tokens]\nissuer = 'tests'\naudience = 'seats'\nalgorithm = 'HS256'\nkeys = 'secret'\n\
         default_role = 'user'";
    std::fs::write(&access, tokens).unwrap();
    access
}

fn token(user: &str) -> String {
    token_until(user, 4_000_000_000)
}

fn token_until(user: &str, expiry: u64) -> String {
    let claims =
        json!({ "sub": user, "role": "user", "iss": "tests", "aud": "seats", "exp": expiry });
    jsonwebtoken::encode(
        &Header::default(),
        &claims,
        &EncodingKey::from_secret(SECRET.as_bytes()).unwrap(),
    )
    .unwrap()
}

#[test]
fn a_user_gets_their_slice_and_no_command_leaves_under_the_next_users_name() {
    let folder = TempDir::new().unwrap();
    let node =
        server(&folder).access(access_file(&folder)).first_definitions(SLICES).start().unwrap();
    node.everview().dispatch(book("A1", "bob")).unwrap();
    let user = Arc::new(Mutex::new("ann"));
    let current = Arc::clone(&user);
    let renew = move || std::future::ready(Ok::<_, String>(token(&current.lock().unwrap())));
    let ann =
        Everview::follow(url(&node)).token_with(renew).domain(seats::domain()).start().unwrap();
    let mut seats = seats_of(&ann);

    node.everview().dispatch(book("A2", "ann")).unwrap();
    assert_eq!(guests(&wait(seats.wait_for(|it| !it.rows.is_empty())).unwrap()), ["ann"]);
    wait(ann.dispatch(book("A3", "ann"))).unwrap();
    assert_eq!(ann.head(), Position::new(2));
    *user.lock().unwrap() = "bob";
    let refused = wait(ann.dispatch(book("A4", "ann")));
    assert!(matches!(&refused, Err(Error::Node(it)) if it.code == "user-changed"), "{refused:?}");
    wait(seats.wait_for(|it| guests(it) == ["bob"])).unwrap();
    *user.lock().unwrap() = "ann";
    ann.renew_token().unwrap();
    wait(seats.wait_for(|it| guests(it) == ["ann", "ann"])).unwrap();

    let stranger = Everview::follow(url(&node)).token("wrong").start().unwrap();
    let error = wait(stranger.ready()).unwrap_err();
    assert_eq!(stranger.live::<Seat>(Selection::new("seats")).get().error, Some(error));
}

#[test]
fn no_read_has_a_part_of_the_rows_while_a_rewritten_log_is_loaded_again() {
    const SEATS: usize = 5_000;
    let folder = TempDir::new().unwrap();
    let keys = folder.path().join("log.keys");
    everview::log::LogKeys::add(&keys).unwrap();
    let node = server(&folder).log_keys(keys).start().unwrap();
    let booked = |seat| {
        let event = json!({ "id": seat, "source": "/old", "type": "Booked", "subject": seat, "data": { "guest": "bo" } });
        NewEvent::from_json(&event.to_string()).unwrap()
    };
    node.everview().append((0..SEATS).map(|seat| booked(format!("A{seat}")))).unwrap();
    let ann = Everview::follow(url(&node)).domain(seats::domain()).start().unwrap();
    let mut seats = seats_of(&ann);

    ureq::delete(format!("{}/streams/A0", url(&node))).call().unwrap();

    let is_erased = |seats: &LiveRows<Seat>| {
        let count = guests(seats).len();
        assert!(seats.is_loading || SEATS - 1 <= count, "{count} rows");
        !seats.is_loading && count == SEATS - 1
    };
    wait(seats.wait_for(is_erased)).unwrap();
}

#[test]
fn bad_commands_bad_events_and_a_missing_token_are_told() {
    let folder = TempDir::new().unwrap();
    let views = "views.sums = { key = 'subject', on.Booked.add.n = 'data.guest' }";
    let node = server(&folder).first_definitions(views).start().unwrap();
    let no_token = || std::future::ready(Err::<String, _>("nobody has logged in"));
    let waiting = Everview::follow(url(&node)).token_with(no_token).start().unwrap();
    let ann = Everview::follow(url(&node)).token("from a file\n").start().unwrap();

    let nameless = wait(ann.dispatch(Command::named("A1", "..", &1)));
    assert!(matches!(&nameless, Err(Error::Node(it)) if it.code == "argument-invalid"));
    let unsendable = wait(ann.dispatch(Command::named("A1", "Book", &1).key("5€")));
    assert!(matches!(unsendable, Err(Error::Key(_))));
    let stranger = Everview::follow(url(&node)).token("ab€").start().unwrap();
    assert!(wait(stranger.ready()).unwrap_err().to_string().contains("character at place 3"));
    let refused = wait(ann.dispatch(book("A1", "ann")));
    assert!(matches!(&refused, Err(Error::Node(it)) if it.code == "command-breaks-view"));
    let event =
        r#"{"id":"1","source":"/old","type":"Booked","subject":"A1","data":{"guest":"bo"}}"#;
    node.everview().append([NewEvent::from_json(event).unwrap()]).unwrap();
    let mut connection = ann.connection();
    let noticed = wait(connection.wait_for(|it| !it.notices.is_empty())).unwrap();
    assert!(noticed.notices[0].starts_with("the view `sums` has stale rows"));
    assert!(matches!(ann.view("sums").unwrap().find("A1"), Err(Error::Read(_))));
    assert!(
        matches!(wait(waiting.ready()), Err(Error::Unreachable(it)) if it.ends_with("nobody has logged in"))
    );
}

#[test]
fn a_domain_with_a_decider_twice_does_not_start() {
    let folder = TempDir::new().unwrap();
    let error =
        server(&folder).domain(seats::domain().register(Seat::decider())).start().unwrap_err();
    assert!(error.to_string().contains("`Book` is registered already"));
}
