//! Followers of a backend of the program's own.

use everview::follow::{Backend, BackendError, EventPage, Follow, PulledEvent, PushOutcome};
use tokio::sync::{Semaphore, watch};

use super::*;

#[derive(Default)]
struct Bookings {
    /// The accepted commands. Each has caused one event, whose id is its key.
    log: Vec<Command>,
    pushes: usize,
    refuses_pushes: bool,
}

#[derive(Clone, Default)]
struct BoxOffice(watch::Sender<Bookings>);

impl Backend for BoxOffice {
    async fn pull(&self, after: Option<&str>) -> Result<EventPage, BackendError> {
        let after = after.map_or(Ok(0), str::parse)?;
        let log = &self.0.borrow().log;
        let events = (1..).zip(log).skip(after).take(2).map(|(cursor, command)| {
            let event = NewEvent {
                id: command.idempotency_key.clone().unwrap(),
                source: "/box-office".into(),
                event_type: "Booked".into(),
                subject: command.stream.clone(),
                time: None,
                data: command.data.clone(),
                attributes: Vec::new(),
            };
            PulledEvent::new(&event, format!("{cursor}")).command_key(&event.id)
        });
        Ok(EventPage::new(events.collect(), after + 2 < log.len()))
    }

    async fn push(&self, command: &Command) -> Result<PushOutcome, BackendError> {
        if self.0.borrow().refuses_pushes {
            return Err("closed for lunch".into());
        }
        self.0.send_modify(|bookings| bookings.pushes += 1);
        if self.0.borrow().log.contains(command) {
            return Ok(PushOutcome::Accepted);
        }
        if self.0.borrow().log.iter().any(|booked| booked.stream == command.stream) {
            return Ok(PushOutcome::Rejected("taken".into()));
        }
        self.0.send_modify(|bookings| bookings.log.push(command.clone()));
        Ok(PushOutcome::Accepted)
    }

    async fn listen(&self, changed: &dyn Fn(), _: Option<&str>) {
        let mut bookings = self.0.subscribe();
        while bookings.changed().await.is_ok() {
            changed();
        }
    }
}

impl BoxOffice {
    fn follower(&self, name: &str, folder: &TempDir) -> Follower {
        let follow = Everview::follow_backend(name, self.clone()).poll_every(Duration::MAX);
        let follow = follow.domain(seats::domain()).views(seats::VIEWS);
        follow.keep_commands_in(folder.path()).start().unwrap()
    }
}

#[test]
fn commands_are_decided_once_and_a_lost_tail_is_repaired() {
    let office = BoxOffice::default();
    let folder = TempDir::new().unwrap();
    let ann = office.follower("seats", &folder);
    let mut seats = seats_of(&ann);

    for _ in 0..2 {
        assert_eq!(wait(ann.dispatch(book("A1", "ann").key("k"))), Ok(vec![Position::new(1)]));
    }
    let reused = book("A1", "bob").key("k");
    assert_eq!(wait(ann.dispatch(reused)), Err(Error::Rejected("taken".into())));
    assert_eq!(office.0.borrow().pushes, 3);

    let others = ["bob", "cy", "di"].map(|guest| book(guest, guest).key(guest));
    office.0.send_modify(|bookings| bookings.log = others.into());
    wait(seats.wait_for(|now| guests(now) == ["bob", "cy", "di"])).unwrap();
    assert_eq!(ann.query::<Seat>(Selection::new("guests")).unwrap().len(), 3);
}

#[test]
fn a_stored_command_waits_for_the_next_follower_of_the_same_name() {
    let office = BoxOffice::default();
    office.0.send_modify(|bookings| bookings.refuses_pushes = true);
    let folder = TempDir::new().unwrap();
    let first = office.follower("seats of ann", &folder);
    let seats = seats_of(&first);
    drop(first.dispatch(book("A1", "ann")));
    assert_eq!(guests(&seats.get()), ["ann"]);
    let problem = wait(first.connection().wait_for(|now| now.problem.is_some())).unwrap().problem;
    assert!(problem.unwrap().ends_with("closed for lunch"));
    drop(first);

    let office = BoxOffice::default();
    assert_eq!(office.follower("seats of bob", &folder).pending().get(), []);
    let second = office.follower("seats of ann", &folder);
    wait(second.connection().wait_for(|now| now.is_ready && now.pending == 0)).unwrap();
    assert_eq!(office.0.borrow().log.len(), 1);
    assert_eq!(guests(&seats_of(&second).get()), ["ann"]);
}

#[test]
fn a_late_response_in_one_follower_leaves_the_later_events_of_another_stored() {
    /// Holds each response until it gets a permit, and counts the pages that it has read.
    struct Slow {
        office: BoxOffice,
        permits: Arc<Semaphore>,
        pages: watch::Sender<usize>,
    }

    impl Backend for Slow {
        async fn pull(&self, after: Option<&str>) -> Result<EventPage, BackendError> {
            let page = self.office.pull(after).await;
            self.pages.send_modify(|pages| *pages += 1);
            self.permits.acquire().await?.forget();
            page
        }
    }

    let office = BoxOffice::default();
    let folder = TempDir::new().unwrap();
    let open =
        |follow: Follow| follow.domain(seats::domain()).keep_in(folder.path()).start().unwrap();
    let open_slow = || {
        let permits = Arc::new(Semaphore::new(0));
        let pages = watch::Sender::new(0);
        let backend =
            Slow { office: office.clone(), permits: Arc::clone(&permits), pages: pages.clone() };
        let follower = open(Everview::follow_backend("seats", backend));
        wait(pages.subscribe().wait_for(|pages| 0 < *pages)).unwrap();
        (follower, permits)
    };
    let offline_guests = || guests(&seats_of(&open_slow().0).get()).len();
    office.0.send_modify(|bookings| bookings.log.push(book("A1", "bob").key("k")));
    let (lagging, permits) = open_slow();
    // The next catch-up must begin in a later millisecond to get a higher rank.
    std::thread::sleep(Duration::from_millis(2));
    let ann = open(Everview::follow_backend("seats", office.clone()));
    wait(ann.dispatch(book("A2", "ann"))).unwrap();
    let has_both = || {
        let stores = std::fs::read_dir(folder.path()).unwrap().flatten();
        let mut files = stores.flat_map(|it| std::fs::read_dir(it.path())).flatten().flatten();
        files.any(|file| file.file_name().to_string_lossy().ends_with("-0000000000000002"))
    };
    wait(async {
        while !has_both() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    drop(ann);

    permits.add_permits(1);
    wait(seats_of(&lagging).wait_for(|now| guests(now) == ["bob"])).unwrap();

    assert_eq!([(); 10].map(|()| offline_guests()), [2; 10]);
}

#[test]
fn a_backend_with_only_pull_is_polled_and_takes_neither_commands_nor_a_token() {
    struct ReadOnly(BoxOffice);

    impl Backend for ReadOnly {
        async fn pull(&self, after: Option<&str>) -> Result<EventPage, BackendError> {
            self.0.pull(after).await
        }
    }

    let office = BoxOffice::default();
    let follow = || Everview::follow_backend("seats", ReadOnly(office.clone()));
    assert!(follow().token("secret").start().is_err());
    let ann =
        follow().domain(seats::domain()).poll_every(Duration::from_millis(20)).start().unwrap();
    let mut seats = seats_of(&ann);

    assert!(wait(ann.dispatch(book("A1", "ann"))).unwrap_err().to_string().contains("no `push`"));
    office.0.send_modify(|bookings| bookings.log.push(book("A1", "bob").key("k")));
    wait(seats.wait_for(|now| guests(now) == ["bob"])).unwrap();
}

#[test]
fn declared_views_replace_those_of_a_node() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).start().unwrap();
    let follow = Everview::follow(url(&node)).views("views.own.sql = 'SELECT * FROM seats'");
    let ann = follow.domain(seats::domain()).start().unwrap();
    wait(ann.ready()).unwrap();
    wait(ann.dispatch(book("A1", "ann"))).unwrap();

    assert_eq!(ann.query::<Seat>(Selection::new("own")).unwrap().len(), 1);
    assert!(ann.view("guests").is_err());
}

#[derive(Serialize, Deserialize, Message)]
struct Signed;

#[derive(Default)]
struct List;

impl Aggregate for List {
    type Event = Signed;
    type Command = Signed;

    fn evolve(&mut self, _: Signed) {}

    fn decide(&self, signed: Signed, context: &Context<'_>) -> Decided<Signed> {
        context.metadata("identity").map(|_| vec![signed]).ok_or_else(|| "sign in first".into())
    }
}

#[test]
fn a_rule_that_reads_the_sender_is_predicted_with_the_user() {
    let office = BoxOffice::default();
    office.0.send_modify(|bookings| bookings.refuses_pushes = true);
    let follow = Everview::follow_backend("lists", office).user("ada");
    let follow = follow.domain(Domain::new().register(List::decider()));
    let ada = follow.views("[views.signers]\nkey = 'caused_by'\non.Signed = {}").start().unwrap();
    wait(ada.ready()).unwrap();

    drop(ada.dispatch(Command::new("list-1", &Signed)));

    assert!(ada.view("signers").unwrap().find("ada").unwrap().is_some());
}
