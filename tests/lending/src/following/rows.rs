//! Followers of a backend that has rows, or a state and a feed that is trimmed.

use everview::follow::{Backend, BackendError, EventPage, PulledEvent, PushOutcome, Sources};
use seats::{SeatEvent, SeatRow};

use super::*;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ViewRow)]
#[view(name = "spendings")]
struct Spending {
    #[key]
    id: u32,
    cents: i64,
    tags: Vec<String>,
}

#[derive(Clone)]
struct Rest(Arc<Mutex<serde_json::Value>>);

impl Backend for Rest {
    fn sources(&self) -> Sources {
        Sources::tables(&["spendings"])
    }

    async fn rows(&self, _: &str, _: Option<&str>) -> Result<String, BackendError> {
        Ok(self.0.lock().unwrap().to_string())
    }
}

#[test]
fn a_table_follows_its_list_and_keeps_its_rows_when_that_is_wrong() {
    let row = |id, cents| json!({ "id": id, "cents": cents, "tags": ["tea"], "other": null });
    let api = Rest(Arc::new(Mutex::new(json!([row(1, 5), row(2, 7)]))));
    let total = everview::Toml("views.total.sql = 'SELECT SUM(cents) AS cents FROM spendings'");
    let domain = Domain::new().table(TableView::<Spending>::of_rows()).definitions(total);
    let follow = Everview::follow_backend("api", api.clone()).poll_every(Duration::from_millis(20));
    let page = follow.domain(domain).start().unwrap();
    wait(page.ready()).unwrap();
    let total = || page.query::<serde_json::Value>(Selection::new("total")).unwrap();
    assert_eq!(page.find(2), Ok(Some(Spending { id: 2, cents: 7, tags: vec!["tea".into()] })));

    *api.0.lock().unwrap() = json!([row(2, 8), row(3, 1)]);
    let mut rows = page.live::<Spending>(Spending::select_all());
    wait(rows.wait_for(|now| now.rows.iter().map(|row| row.id).eq([2, 3]))).unwrap();
    assert_eq!(total(), [json!({ "cents": 9 })]);
    page.seek(Position::START).unwrap();
    assert_eq!(total(), [json!({ "cents": 12 })], "the past begins with the first list");
    page.seek_live().unwrap();

    *api.0.lock().unwrap() = json!([{ "id": 4, "cents": "many", "tags": [] }]);
    let now = wait(page.connection().wait_for(|now| now.problem.is_some())).unwrap();
    assert!(
        now.problem.as_ref().unwrap().contains("cents") && now.status != Status::Live,
        "{now:?}"
    );
    assert_eq!(rows.get().rows.len(), 2);
}

/// The guests of the seats 0, 1 and so on, and how many of their events are trimmed.
#[derive(Clone, Default)]
struct Feed(Arc<Mutex<(Vec<&'static str>, usize)>>);

impl Backend for Feed {
    fn sources(&self) -> Sources {
        Sources::state_and_events()
    }

    async fn start(&self) -> Result<String, BackendError> {
        let guests = self.0.lock().unwrap().0.clone();
        let rows: Vec<_> = (0..)
            .zip(&guests)
            .map(|(seat, guest)| json!({ "subject": format!("{seat}"), "guest": guest }))
            .collect();
        Ok(json!({ "cursor": guests.len().to_string(), "rows": { "seats": rows } }).to_string())
    }

    async fn pull(&self, after: Option<&str>) -> Result<EventPage, BackendError> {
        let (guests, trimmed) = self.0.lock().unwrap().clone();
        let after: usize = after.ok_or("expected a cursor")?.parse()?;
        let event = |(seat, guest): (usize, &&str)| {
            let booked = SeatEvent::Booked { guest: (*guest).into() };
            PulledEvent::new(&NewEvent::new("/", format!("{seat}"), format!("{seat}"), &booked), "")
        };
        let page =
            EventPage::new(guests.iter().enumerate().skip(after).map(event).collect(), false);
        Ok(if after < trimmed {
            EventPage::expired()
        } else {
            page.cursor(&guests.len().to_string())
        })
    }

    async fn push(&self, _: &Command) -> Result<PushOutcome, BackendError> {
        std::future::pending().await
    }
}

fn follow(feed: &Feed, view: TableView<SeatRow>) -> Follower {
    let follow =
        Everview::follow_backend("feed", feed.clone()).poll_every(Duration::from_millis(20));
    follow.domain(Domain::new().register(Seat::decider()).table(view)).start().unwrap()
}

fn seats_view() -> TableView<SeatRow> {
    TableView::new(|rows: &mut TableRows<'_, SeatRow>, event, context| {
        rows.update(context.stream, |row| {
            row.guest = if let SeatEvent::Booked { guest } = event { Some(guest) } else { None }
        })
    })
}

#[test]
fn a_feed_goes_on_from_a_state_and_no_rule_decides_without_its_stream() {
    let feed = Feed(Arc::new(Mutex::new((vec!["ann"], 1))));
    let page = follow(&feed, seats_view().with_rows());
    let mut seats = seats_of(&page);
    feed.0.lock().unwrap().0.push("bob");
    wait(seats.wait_for(|now| guests(now) == ["ann", "bob"])).unwrap();
    *feed.0.lock().unwrap() = (vec!["ann", "bob", "cy", "di"], 4);
    wait(seats.wait_for(|now| guests(now) == ["ann", "bob", "cy", "di"])).unwrap();

    drop(page.dispatch(book("0", "eve")));
    assert_eq!((guests(&seats.get())[0].as_str(), page.pending().get().len()), ("ann", 1));
}

#[test]
fn a_view_that_takes_no_state_is_not_read() {
    let page = follow(&Feed(Arc::new(Mutex::new((vec!["ann"], 1)))), seats_view());
    let now =
        wait(page.connection().wait_for(|now| now.is_ready && now.problem.is_some())).unwrap();
    assert!(now.problem.unwrap().contains("call `with_rows`"));
    assert!(matches!(page.rows::<SeatRow>(), Err(Error::Read(ReadError::Stale(_)))));
}
