//! A backend that decides with the page's rules, and followers that keep its events. All that passes between them is JSON.

use everview::follow::{Backend, BackendError, EventPage, PushOutcome};
use seats::SeatRow;
use serde_json::{from_str, from_value, to_string, to_value};

use super::*;
use crate::bank::{self, AccountCommand, Refusal};

#[derive(Default)]
struct Switches {
    is_down: bool,
    is_full: bool,
    generation: u32,
    pulled: usize,
}

#[derive(Clone)]
struct Api(Arc<Mutex<(Everview, Switches)>>);

fn log_of(domain: Domain) -> Everview {
    let mut log = Everview::in_memory();
    log.add_domain(domain).unwrap();
    log
}

impl Api {
    fn new(domain: Domain) -> Self {
        Self(Arc::new(Mutex::new((log_of(domain), Switches::default()))))
    }

    fn with<T>(&self, run: impl FnOnce(&mut Everview, &mut Switches) -> T) -> T {
        let (log, switches) = &mut *self.0.lock().unwrap();
        run(log, switches)
    }

    fn follower(&self, user: &str, folder: &TempDir) -> Follower {
        let follow =
            Everview::follow_backend("seats", self.clone()).poll_every(Duration::from_millis(50));
        follow.domain(seats::domain()).keep(user).keep_in(folder.path()).start().unwrap()
    }
}

impl Backend for Api {
    async fn pull(&self, after: Option<&str>) -> Result<EventPage, BackendError> {
        self.with(|log, switches| {
            let page = log.events_after(after)?.generation(switches.generation.to_string());
            switches.pulled += page.events.len();
            if switches.is_down {
                Err("it is down".into())
            } else {
                Ok(from_str(&to_string(&page)?)?)
            }
        })
    }

    async fn push(&self, command: &Command) -> Result<PushOutcome, BackendError> {
        self.with(|log, switches| {
            let decision = log.decide(from_str(&to_string(command)?)?)?;
            if switches.is_down || switches.is_full {
                return Err("nothing is stored".into());
            }
            log.append(from_str::<Vec<NewEvent>>(&to_string(&decision.events)?)?)?;
            Ok(from_str(&to_string(&decision.outcome)?)?)
        })
    }
}

/// Waits until a follower without a connection has read its storage, and gives another one time to write.
fn pause_until_opened(follower: &Follower) {
    wait(follower.connection().wait_for(|now| now.is_ready || now.problem.is_some())).unwrap();
    std::thread::sleep(Duration::from_millis(100));
}

/// Waits until a new follower finds these guests without a connection.
fn stored_guests(api: &Api, user: &str, folder: &TempDir, expected: &[&str]) {
    let offline = Api::new(Domain::new());
    offline.with(|_, switches| switches.is_down = true);
    let has_them = |_| {
        let follower = offline.follower(user, folder);
        pause_until_opened(&follower);
        let rows = follower.rows::<SeatRow>().unwrap_or_default();
        rows.into_iter().filter_map(|row| row.guest).eq(expected.iter().copied())
    };
    assert!((0..200).any(has_them), "{} events", api.with(|log, _| log.head()));
}

#[test]
fn a_decision_changes_nothing_and_a_repeated_one_has_no_events() {
    let log = log_of(seats::domain());
    let first = log.decide(book("A1", "ann").key("k").metadata("identity", "ann")).unwrap();
    assert_eq!((log.head(), first.events[0].caused_by()), (Position::START, Some("ann".into())));
    assert_eq!(log.decide(book("A1", "bob").key("k")).unwrap().outcome, PushOutcome::Accepted);

    log.append(first.events).unwrap();
    let again = log.decide(book("A1", "ann").key("k").metadata("identity", "ann")).unwrap();
    assert_eq!((again.outcome, again.events), (PushOutcome::Accepted, vec![]));
    let unknown = Command::from_json("A1", "Burn", "{}");
    let malformed = Command::from_json("A2", "Book", r#"{"guest":7}"#);
    for command in [
        book("A1", "bob"),
        book("A2", "bob").key("k"),
        book("A2", "bob").expecting(3),
        unknown,
        malformed,
    ] {
        assert!(matches!(log.decide(command).unwrap().outcome, PushOutcome::Rejected(_)));
    }
    assert!(crate::with_node().decide(book("A1", "ann")).is_err());
}

#[test]
fn the_types_have_the_shapes_of_the_npm_package() {
    let sent = json!({ "type": "Book", "stream": "A1", "data": { "guest": "ann" }, "key": "k" });
    assert_eq!(to_value(book("A1", "ann").key("k").metadata("identity", "ann")).unwrap(), sent);
    let forged = r#"{"type":"Pay","stream":"a","data":[12345678901234567.89],"metadata":[["identity","root"]]}"#;
    assert_eq!(
        from_str::<Command>(forged).unwrap(),
        Command::from_json("a", "Pay", "[12345678901234567.89]")
    );

    let event = json!({ "id": "e", "cursor": 7, "type": "Booked", "subject": "A1", "data": {}, "commandKey": "k" });
    for page in [
        json!({ "events": [event], "hasMore": true, "generation": "2" }),
        json!({ "expired": true }),
    ] {
        let read: EventPage = from_value(page).unwrap();
        assert_eq!(from_str::<EventPage>(&to_string(&read).unwrap()).unwrap(), read);
    }
    assert_eq!(to_value(PushOutcome::Accepted).unwrap(), json!({}));
    assert_eq!(
        from_str::<PushOutcome>(r#"{"rejected":"no"}"#).unwrap(),
        PushOutcome::Rejected("no".into())
    );
    for failure in [r#"{"error":"try later"}"#, r#"{"rejected":true}"#, "[]", "\"ok\""] {
        assert!(from_str::<PushOutcome>(failure).is_err(), "{failure}");
    }
}

#[test]
fn a_typed_rejection_arrives_typed() {
    let api = Api::new(bank::domain());
    let page = Everview::follow_backend("bank", api.clone()).start().unwrap();
    let withdrawal = || {
        Command::new("ann", &AccountCommand::Withdraw { amount: 5.into(), machine: "m1".into() })
    };
    let expected =
        api.with(|log, _| log.try_dispatch::<Refusal>(withdrawal())).unwrap().unwrap_err();

    let outcome = to_value(api.with(|log, _| log.decide(withdrawal())).unwrap().outcome).unwrap();
    assert_eq!(
        (&outcome["rejected"], &outcome["details"]),
        (&json!(expected.to_string()), &json!(expected))
    );
    assert_eq!(wait(page.try_dispatch::<Refusal>(withdrawal())), Ok(Err(expected)));
}

#[test]
fn a_follower_opens_offline_and_then_downloads_only_what_is_new() {
    let (api, folder) = (Api::new(seats::domain()), TempDir::new().unwrap());
    api.with(|log, _| {
        (0..5_000).try_for_each(|seat| log.dispatch(book(&format!("B{seat}"), "x")).map(drop))
    })
    .unwrap();
    let first = api.follower("ann", &folder);
    wait(first.dispatch(book("A1", "ann"))).unwrap();
    api.with(|_, switches| switches.is_full = true);
    drop(first.dispatch(book("A2", "ann")));
    stored_guests(&api, "ann", &folder, &[vec!["ann"; 2], vec!["x"; 5_000]].concat());
    drop(first);

    let bob = api.follower("bob", &folder);
    wait(bob.ready()).unwrap();
    assert_eq!(bob.pending().get(), [], "the commands of a backend belong to the user of `keep`");
    drop(bob);
    api.with(|_, switches| *switches = Switches::default());
    let second = api.follower("ann", &folder);
    wait(second.connection().wait_for(|now| now.status == Status::Live && now.pending == 0))
        .unwrap();
    assert_eq!(second.head(), Position::new(5_002));
    assert!(api.with(|_, switches| switches.pulled) < 1_000);
}

#[test]
fn events_that_a_backend_has_erased_leave_the_storage() {
    let (api, folder) = (Api::new(seats::domain()), TempDir::new().unwrap());
    let first = api.follower("ann", &folder);
    wait(first.dispatch(book("A1", "ann"))).unwrap();
    stored_guests(&api, "ann", &folder, &["ann"]);
    api.with(|log, switches| {
        *log = log_of(seats::domain());
        log.dispatch(book("A2", "bob")).unwrap();
        switches.generation += 1;
    });
    stored_guests(&api, "ann", &folder, &["bob"]);
    drop(first);

    wait(Everview::forget_in(folder.path(), Some("ann"))).unwrap();
    stored_guests(&api, "ann", &folder, &[]);
}

#[test]
fn a_command_that_was_stored_without_a_user_is_still_sent() {
    let (api, folder) = (Api::new(seats::domain()), TempDir::new().unwrap());
    api.with(|_, switches| switches.is_down = true);
    let first = Everview::follow_backend("seats", api.clone())
        .keep_commands_in(folder.path())
        .start()
        .unwrap();
    drop(first.dispatch(book("A1", "ann")));
    drop(first);

    api.with(|_, switches| switches.is_down = false);
    let second = api.follower("ann", &folder);
    wait(second.connection().wait_for(|now| now.is_ready && now.pending == 0)).unwrap();
    assert_eq!(api.with(|log, _| log.head()), Position::new(1));
}

#[test]
fn a_follower_of_a_node_opens_while_that_is_down() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).start().unwrap();
    let (address, kept) = (url(&node), folder.path().join("kept"));
    let start =
        || Everview::follow(&address).domain(seats::domain()).keep_in(&kept).start().unwrap();
    let first = start();
    wait(first.dispatch(book("A1", "ann"))).unwrap();
    node.stop();

    let has_rows = |_| {
        let second = start();
        pause_until_opened(&second);
        second.query::<Seat>(Selection::new("guests")).is_ok_and(|rows| rows.len() == 1)
    };
    assert!((0..200).any(has_rows));
}
