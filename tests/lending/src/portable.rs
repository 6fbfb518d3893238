//! The `Everview` without a server gives what that of the server gives.

use everview::prelude::*;

#[derive(Serialize, Deserialize, Message)]
struct Booked {
    cents: i64,
}

#[derive(Default, Debug, Serialize, Deserialize)]
struct Account {
    bookings: u32,
}

impl Aggregate for Account {
    type Event = Booked;
    type Command = Booked;
    const CRITICAL_VIEWS: &[&str] = &["sums"];

    fn evolve(&mut self, _: Booked) {
        self.bookings += 1;
    }

    fn decide(&self, booked: Booked, _: &Context<'_>) -> Decided<Booked> {
        if booked.cents == 0 { Err("nothing".into()) } else { Ok(vec![booked]) }
    }
}

const VIEWS: &str = "[views.sums]\nkey = 'subject'\non.Booked = { add.cents = 'data.cents', set.user = 'caused_by' }";

/// Returns the results of the same calls as text. The two types share no trait.
macro_rules! transcript {
    ($everview:ty) => {{
        let mut bank = <$everview>::in_memory();
        bank.project("accounts", Projection::new().on_event(Account::evolve)).unwrap();
        bank.define_toml(VIEWS).unwrap();
        bank.register(Account::decider()).unwrap();
        let book = |cents| Command::new("ada", &Booked { cents });
        let event = |id| NewEvent::new("/import", id, "bo", &Booked { cents: 1 });
        let broken = NewEvent { data: "{".into(), ..event("4") };
        let mut past = bank.clone();
        past.seek(Position::new(1));
        [
            format!("{:?}", bank.dispatch(book(i64::MAX).key("k").metadata("identity", "eve"))),
            format!("{:?}", bank.dispatch(book(i64::MAX).key("k").metadata("identity", "eve"))),
            format!("{:?}", bank.dispatch(book(0))),
            format!("overflows: {}", bank.dispatch(book(1)).is_err()),
            format!("{:?}", bank.append([event("1"), event("2")])),
            format!("{:?}", bank.append([event("2")])),
            format!("{} {}", bank.append([event("3"), broken]).is_err(), bank.head()),
            format!("{:?}", bank.view("sums").unwrap().get("ada")),
            format!("{:?}", past.view("sums").unwrap().get("bo")),
            format!("{:?}", bank.view("accounts").unwrap().rows::<Account>()),
            format!("{:?}", bank.query::<Account>(Read::new("accounts").filter("bookings > 1"))),
            format!("{:?}", bank.view("sums").unwrap().why("bo", "cents")),
            format!("{:?}", bank.view("none").err()),
            format!("{:?}", bank.ask(|engine| engine.digest())),
        ]
    }};
}

#[test]
fn the_same_calls_give_the_same_results() {
    let alone = transcript!(everview_client::Everview);
    assert_eq!(alone, transcript!(Everview));
    assert_eq!(alone[2..4], ["Err(nothing)", "overflows: true"]);
}

/// The same tests for each of the two types.
macro_rules! suite {
    ($module:ident, $everview:ty) => {
        mod $module {
            use everview::follow::{Live, LiveRow, LiveRows};
            use everview::{Selection, Toml};

            use super::*;

            fn bank() -> $everview {
                let accounts = Projection::new().on_event(Account::evolve);
                let domain =
                    Domain::new().register(Account::decider()).project("accounts", accounts);
                let halve = |old: Booked| Booked { cents: old.cents / 2 };
                let mut bank = <$everview>::in_memory();
                bank.add_domain(domain.upcast("Doubled", "Booked", halve).definitions(Toml(VIEWS)))
                    .unwrap();
                bank
            }

            fn book(bank: &$everview, account: &str) {
                bank.dispatch(Command::new(account, &Booked { cents: 1 })).unwrap();
            }

            #[test]
            fn a_clock_dates_commands() {
                let mut bank = bank();
                bank.set_clock(|| Timestamp::from_millis(7)).unwrap();
                book(&bank, "ada");
                let time = bank.ask(|engine| engine.log().get(Position::new(1))?.time);
                assert_eq!(time.unwrap(), Some(Timestamp::from_millis(7)));
            }

            #[test]
            fn views_and_deciders_get_the_events_of_a_domains_upcaster() {
                let mut bank = bank();
                let old = NewEvent::new("/old", "1", "ada", &Booked { cents: 8 });
                bank.append([NewEvent { event_type: "Doubled".into(), ..old }]).unwrap();
                let first = |context: &Context<'_>, (): ()| {
                    Err(context.upcast(&context.events[0]).unwrap().unwrap().data)
                };
                bank.on("Tell", first).unwrap();

                assert_eq!(bank.view("sums").unwrap().get("ada").unwrap().get("cents"), Ok(4));
                assert_eq!(
                    bank.dispatch(Command::named("ada", "Tell", &())).unwrap_err().to_string(),
                    r#"{"cents":4}"#
                );
            }

            #[test]
            fn live_rows_keep_their_keys_and_those_of_the_past_stay() {
                let counts = |live: &Live<LiveRows<Account>>| -> Vec<_> {
                    live.get()
                        .rows
                        .iter()
                        .map(|row| format!("{} {}", LiveRow::key(row)[0], row.bookings))
                        .collect()
                };
                let mut bank = bank();
                let live = bank.live(Selection::new("accounts").order("bookings DESC"));
                let later = bank.live::<Account>(Selection::new("later"));
                book(&bank, "ada");
                book(&bank, "bo");
                assert_eq!(counts(&live), ["ada 1", "bo 1"]);

                bank.seek(Position::new(1));
                let past = bank.live(Selection::new("accounts"));
                book(&bank, "bo");
                assert_eq!(counts(&live), ["bo 2", "ada 1"]);
                assert_eq!(counts(&past), ["ada 1"]);
                assert_eq!(bank.view("accounts").unwrap().rows::<Account>().unwrap().len(), 1);

                assert!(later.get().error.is_some());
                bank.define_toml("views.later.sql = 'SELECT * FROM accounts'").unwrap();
                assert_eq!((later.get().rows.len(), counts(&live).len()), (2, 2));
            }

            #[test]
            fn another_event_with_a_known_id_is_refused_or_noticed() {
                let bank = bank();
                let event = |cents| [NewEvent::new("/import", "1", "ada", &Booked { cents })];
                let noticed =
                    || bank.notices().unwrap().iter().any(|it| it.contains("an id of its own"));
                bank.append(event(1)).unwrap();
                bank.append(event(1)).unwrap();
                assert!(!noticed());
                assert!(bank.append(event(2)).is_err() || noticed());
            }
        }
    };
}

suite!(alone, everview_client::Everview);
suite!(with_node, Everview);

#[tokio::test]
async fn the_live_rows_of_a_node_follow_other_writers_and_end_with_it() {
    let mut bank = Everview::in_memory();
    bank.add_domain(Domain::new().register(Account::decider()).definitions(everview::Toml(VIEWS)))
        .unwrap();
    let mut live = bank.live::<Booked>(everview::Selection::new("sums"));

    bank.dispatch_async(Command::new("ada", &Booked { cents: 5 })).await.unwrap();

    assert_eq!(live.wait_for(|now| !now.rows.is_empty()).await.unwrap().rows[0].cents, 5);
    drop(bank);
    assert!(live.wait_for(|_| false).await.is_err());
}

#[test]
fn without_a_node_a_second_read_in_the_past_is_as_quick_as_one_in_the_present() {
    let mut bank = everview_client::Everview::in_memory();
    bank.project("accounts", Projection::new().on_event(Account::evolve)).unwrap();
    let event = |id: u32| {
        NewEvent::new("/import", id.to_string(), (id % 100).to_string(), &Booked { cents: 1 })
    };
    bank.append((0..20_000).map(event)).unwrap();
    let [present, past] = [20_000, 10_000].map(|position| {
        bank.seek(Position::new(position));
        let read = |_| {
            let start = std::time::Instant::now();
            bank.view("accounts").unwrap().get("1").unwrap();
            start.elapsed()
        };
        (0..30).map(read).min().unwrap()
    });
    assert!(past < present * 20, "{past:?} against {present:?}");
}

#[test]
fn a_function_that_uses_its_own_everview_gets_an_error_and_does_not_wait() {
    let bank = everview_client::Everview::in_memory();
    let inner = bank.clone();
    let error = bank.ask(move |_| inner.view("sums").err()).unwrap().unwrap();
    assert!(error.to_string().contains("must not use it"));
}
