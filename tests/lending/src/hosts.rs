//! The calls that features add, with and without a node.

use everview::Selection;
use everview::follow::{BackendError, EventPage, Live, LiveRow, LiveRows};
use everview::prelude::*;

use crate::portable::{Account, Booked, banks, book};

#[test]
fn live_rows_keep_their_keys_and_those_of_the_past_stay() {
    let counts = |live: &Live<LiveRows<Account>>| -> Vec<_> {
        live.get()
            .rows
            .iter()
            .map(|row| format!("{} {}", LiveRow::key(row)[0], row.bookings))
            .collect()
    };
    for mut bank in banks() {
        let live = bank.live(Selection::new("accounts").order("bookings DESC"));
        let later = bank.live::<Account>(Selection::new("later"));
        bank.dispatch(book("ada", 1)).unwrap();
        bank.dispatch(book("bo", 1)).unwrap();
        assert_eq!(counts(&live), ["ada 1", "bo 1"]);

        bank.seek(Position::new(1));
        let past = bank.live(Selection::new("accounts"));
        bank.dispatch(book("bo", 1)).unwrap();
        assert_eq!(counts(&live), ["bo 2", "ada 1"]);
        assert_eq!(counts(&past), ["ada 1"]);
        assert_eq!(bank.view("accounts").unwrap().rows::<Account>().unwrap().len(), 1);

        assert!(later.get().error.is_some());
        bank.define_toml("views.later.sql = 'SELECT * FROM accounts'").unwrap();
        assert_eq!((later.get().rows.len(), counts(&live).len()), (2, 2));
    }
}

#[test]
fn both_hosts_have_the_same_digest_and_explain_a_cell_alike() {
    let results: Vec<_> = banks()
        .map(|mut bank| {
            bank.set_clock(|| Timestamp::from_millis(7)).unwrap();
            for cents in [5, 7] {
                bank.dispatch(book("ada", cents)).unwrap();
            }
            let why = bank.view("sums").unwrap().why("ada", "cents").unwrap();
            (format!("{why:?}"), bank.ask(|engine| engine.digest()).unwrap())
        })
        .collect();
    assert_eq!(results[0], results[1]);
}

#[tokio::test]
async fn live_rows_follow_async_commands_and_end_with_the_log() {
    for bank in banks() {
        let mut live = bank.live::<Booked>(Selection::new("sums"));

        bank.dispatch_async(book("ada", 5)).await.unwrap();

        assert_eq!(live.wait_for(|now| !now.rows.is_empty()).await.unwrap().rows[0].cents, 5);
        drop(bank);
        assert!(live.wait_for(|_| false).await.is_err());
    }
}

#[test]
fn only_a_log_with_a_node_is_served() {
    let [in_memory, with_node] = crate::all_hosts();
    assert_eq!(in_memory.serve("127.0.0.1:0").unwrap_err(), Error::NoNode);
    with_node.serve("127.0.0.1:0").unwrap().stop();
}

#[tokio::test]
async fn a_follower_refuses_metadata_that_it_would_not_send() {
    let running = banks().last().unwrap().serve("127.0.0.1:0").unwrap();
    let follower = Everview::follow(format!("http://{}", running.address())).start().unwrap();

    let refused = follower.dispatch(book("ada", 5).metadata("user", "eve")).await;

    assert_eq!(refused, Err(Error::Metadata("user".into())));
    assert_eq!(follower.dispatch(book("ada", 5)).await, Ok(vec![Position::new(1)]));
}

#[tokio::test]
async fn a_follower_refuses_a_command_without_json_and_sends_the_next() {
    #[derive(Serialize, Deserialize, Message)]
    struct Weigh {
        kilos: f64,
    }
    let running = banks().last().unwrap().serve("127.0.0.1:0").unwrap();
    let follower = Everview::follow(format!("http://{}", running.address())).start().unwrap();

    let refused = follower.dispatch(Command::new("ada", &Weigh { kilos: f64::NAN })).await;

    assert_eq!(
        refused.unwrap_err().to_string(),
        "expected JSON as the data of `Weigh`, found `<expected a finite number, found NaN or an infinity>`"
    );
    assert_eq!(follower.dispatch(book("ada", 5)).await, Ok(vec![Position::new(1)]));
}

#[tokio::test]
async fn a_follower_queues_only_data_that_a_backend_can_write() {
    struct Silent;
    impl everview::Backend for Silent {
        async fn pull(&self, _: Option<&str>) -> Result<EventPage, BackendError> {
            std::future::pending().await
        }
    }
    let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
    let odd = [r#""\ud800""#.into(), "1e999".into(), nested(128), nested(129), "{} {}".into()];
    let follower = Everview::follow_backend("bank", Silent).start().unwrap();

    for data in odd.into_iter().chain([" ".into()]) {
        let mut command = book("ada", 5);
        command.data = data;
        drop(follower.dispatch(command));
    }

    let pending = follower.pending().get();
    assert_eq!(pending.last().unwrap().command.data, "{}");
    for queued in &pending {
        serde_json::to_string(&queued.command).unwrap();
    }
}
