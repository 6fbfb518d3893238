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

#[test]
fn a_function_that_uses_its_own_everview_gets_an_error_and_does_not_wait() {
    let bank = everview_client::Everview::in_memory();
    let inner = bank.clone();
    let error = bank.ask(move |_| inner.view("sums").err()).unwrap().unwrap();
    assert!(error.to_string().contains("must not use it"));
}
