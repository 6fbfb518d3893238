//! Calls that give the same results with and without features, and with and without a node.
//!
//! `tests/plain` runs this file without any feature.

use everview::Toml;
use everview::command::DispatchError;
use everview::engine::{AppendError, Event};
use everview::prelude::*;
use everview::views::{Read, ReadError};

use crate::all_hosts;

#[derive(Serialize, Deserialize, Message)]
pub(crate) struct Booked {
    pub(crate) cents: i64,
}

#[derive(Default, Debug, Serialize, Deserialize)]
pub(crate) struct Account {
    pub(crate) bookings: u32,
}

impl Aggregate for Account {
    type Event = Booked;
    type Command = Booked;

    fn evolve(&mut self, _: Booked) {
        self.bookings += 1;
    }

    fn decide(&self, booked: Booked, _: &Context<'_>) -> Decided<Booked> {
        if booked.cents == 0 { Err("nothing".into()) } else { Ok(vec![booked]) }
    }
}

const VIEWS: &str = "[views.sums]\nkey = 'subject'\non.Booked = { add.cents = 'data.cents', set.user = 'caused_by' }";

/// Returns a bank on each host that the features allow.
pub(crate) fn banks() -> impl Iterator<Item = Everview> {
    all_hosts().into_iter().map(|mut bank| {
        let accounts = Projection::new().on_event(Account::evolve);
        let domain = Domain::new().register(Account::decider()).project("accounts", accounts);
        let halve = |old: Booked| Booked { cents: old.cents / 2 };
        bank.add_domain(domain.upcast("Doubled", "Booked", halve).definitions(Toml(VIEWS)))
            .unwrap();
        bank
    })
}

pub(crate) fn book(account: &str, cents: i64) -> Command {
    Command::new(account, &Booked { cents })
}

fn imported(id: &str) -> NewEvent {
    NewEvent::new("/import", id, "bo", &Booked { cents: 1 })
}

#[test]
fn a_command_is_carried_out_once_and_only_if_its_rules_and_views_allow_it() {
    for bank in banks() {
        let first = || bank.dispatch(book("ada", i64::MAX).key("k").metadata("identity", "eve"));
        assert_eq!([first(), first()], [Ok(vec![Position::new(1)]), Ok(vec![Position::new(1)])]);
        assert_eq!(bank.dispatch(book("ada", 0)), Err(Error::Rejected("nothing".into())));
        assert!(bank.dispatch(book("ada", 1)).unwrap_err().to_string().contains("`sums`"));

        let row = bank.view("sums").unwrap().get("ada").unwrap();
        assert_eq!((row.get("cents"), row.get("user")), (Ok(i64::MAX), Ok("eve".to_owned())));
    }
}

fn broken_view(result: Result<Vec<Position>>) -> Option<String> {
    match result {
        Err(Error::Dispatch(DispatchError::BreaksView { view, .. })) => Some(view),
        _ => None,
    }
}

#[test]
fn a_command_that_a_projector_refuses_leaves_no_trace() {
    for mut bank in all_hosts() {
        bank.register(Account::decider()).unwrap();
        // No view reads its type yet.
        bank.dispatch(book("ada", 1)).unwrap();
        let count = |row: &mut Account, event: Booked| {
            row.bookings += 1;
            if event.cents == 13 { Err("it is unlucky") } else { Ok(()) }
        };
        bank.project("counts", Projection::new().try_on_event(count)).unwrap();

        assert_eq!(broken_view(bank.dispatch(book("ada", 13).key("k"))).unwrap(), "counts");
        assert_eq!(bank.dispatch(book("ada", 2).key("k")).unwrap(), [Position::new(2)]);
        assert_eq!(bank.view("counts").unwrap().get("ada").unwrap().get("bookings"), Ok(2));
    }
}

#[test]
fn an_error_in_a_derived_view_refuses_a_command_only_if_the_view_is_critical() {
    #[derive(Default)]
    struct Till;
    impl Aggregate for Till {
        type Event = Booked;
        type Command = Booked;
        const CRITICAL_VIEWS: &[&str] = &["shares"];

        fn evolve(&mut self, _: Booked) {}

        fn decide(&self, booked: Booked, _: &Context<'_>) -> Decided<Booked> {
            Ok(vec![booked])
        }
    }
    let derived = "[views.shares]\nsql = 'SELECT 9 / cents AS n FROM sums'\n\
                   [views.others]\nsql = 'SELECT 9 / (cents - 1) AS n FROM sums'";
    for mut bank in all_hosts() {
        bank.define_toml(&format!("{VIEWS}\n{derived}")).unwrap();
        bank.register(Till::decider()).unwrap();

        assert_eq!(broken_view(bank.dispatch(book("ada", 0))).unwrap(), "shares");
        bank.dispatch(book("ada", 1)).unwrap();
    }
}

#[test]
fn a_command_adds_no_duplicate_to_a_unique_index_but_an_append_may() {
    for mut bank in banks() {
        bank.define_toml(&format!("{VIEWS}\nunique = ['cents']")).unwrap();
        bank.dispatch(book("ada", 1)).unwrap();

        assert_eq!(broken_view(bank.dispatch(book("cy", 1))).unwrap(), "sums");
        bank.append([imported("1")]).unwrap();
        bank.dispatch(book("cy", 2)).unwrap();
        assert_eq!(broken_view(bank.dispatch(book("ada", 1))).unwrap(), "sums");
        bank.dispatch(book("ada", 2)).unwrap();
    }
}

#[test]
fn a_read_fails_if_a_stale_row_may_match_it() {
    fn is_stale<T>(result: Result<T>) -> bool {
        result.err().is_some_and(|error| matches!(error, Error::Read(ReadError::Stale(_))))
    }
    #[derive(Deserialize, ViewRow)]
    #[view(name = "sums")]
    struct Sum {
        #[key]
        subject: String,
        cents: i64,
    }
    for bank in banks() {
        bank.dispatch(book("ada", 5)).unwrap();
        bank.append([NewEvent { data: r#"{"cents":"7 EUR"}"#.into(), ..imported("1") }]).unwrap();
        let of = |name: &str| Read::new("sums").filter(format!("subject = '{name}'"));

        assert!(is_stale(bank.rows::<Sum>()) && is_stale(bank.find::<Sum>("bo")));
        assert!(is_stale(bank.query::<Sum>(of("bo"))));
        assert!(is_stale(bank.view("accounts").unwrap().get("bo")));
        assert_eq!(bank.find::<Sum>("ada").unwrap().unwrap().cents, 5);
        assert_eq!(bank.query::<Sum>(of("ada")).unwrap()[0].subject, "ada");
        let page = bank.page::<Sum>(Sum::select_all()).unwrap();
        assert_eq!((page.rows.len(), page.doubt.unwrap().event), (1, Some(Position::new(2))));
    }
}

#[test]
fn events_are_appended_once_and_all_or_none() {
    for bank in banks() {
        let positions = [1, 2].map(Position::new);
        assert_eq!(bank.append([imported("1"), imported("2")]).unwrap(), positions);
        assert_eq!(bank.append([imported("2")]).unwrap(), positions[1..]);

        let broken = NewEvent { data: "{".into(), ..imported("4") };
        assert!(bank.append([imported("3"), broken]).is_err());
        assert_eq!(bank.head(), positions[1]);
    }
}

#[test]
fn another_event_with_a_known_id_is_refused() {
    for bank in banks() {
        let noted = |note: &str| NewEvent {
            data: format!(r#"{{"cents":1,"note":"{note}"}}"#),
            ..imported("1")
        };
        bank.append([noted("a b")]).unwrap();

        let elsewhere = NewEvent { subject: "cy".into(), ..noted("a b") };
        for other in [noted("ab"), imported("1"), elsewhere, noted("a b").by("eve")] {
            let error = bank.append([imported("2"), other]).unwrap_err();
            assert!(matches!(error, Error::Append(AppendError::OtherEvent { .. })), "{error}");
        }
        assert_eq!(bank.head(), Position::new(1));
    }
}

#[test]
fn views_are_read_at_the_position_of_each_clone() {
    for bank in banks() {
        bank.dispatch(book("ada", 5)).unwrap();
        bank.append([imported("1"), imported("2")]).unwrap();
        let mut past = bank.clone();
        past.seek(Position::new(1));

        let bookings = |rows: Vec<Account>| rows.iter().map(|row| row.bookings).collect::<Vec<_>>();
        assert_eq!(bookings(bank.view("accounts").unwrap().rows().unwrap()), [1, 2]);
        assert_eq!(bookings(past.view("accounts").unwrap().rows().unwrap()), [1]);
        assert_eq!(
            bookings(bank.query(Read::new("accounts").filter("bookings > 1")).unwrap()),
            [2]
        );
        assert!(matches!(past.view("sums").unwrap().get("bo"), Err(Error::NoRow { .. })));
        assert!(matches!(bank.view("none"), Err(Error::Read(_))));
        assert_eq!(past.ask(|engine| engine.position()), Ok(Position::new(1)));
    }
}

#[test]
fn a_clock_dates_commands() {
    for mut bank in banks() {
        bank.set_clock(|| Timestamp::from_millis(7)).unwrap();
        bank.dispatch(book("ada", 1)).unwrap();
        let time = bank.ask(|engine| engine.log().get(Position::new(1))?.time);
        assert_eq!(time.unwrap(), Some(Timestamp::from_millis(7)));
    }
}

#[test]
fn views_and_deciders_get_the_events_of_a_domains_upcaster() {
    for mut bank in banks() {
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
}

#[test]
fn without_a_node_a_second_read_in_the_past_is_as_quick_as_one_in_the_present() {
    let mut bank = Everview::in_memory();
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
fn an_event_from_json_has_the_sequence_of_its_new_log() {
    let last = |bank: &Everview| {
        bank.ask(|engine| engine.log().get(engine.head()).unwrap().to_json()).unwrap()
    };
    for (first, second) in banks().zip(banks()) {
        first.append([imported("1")]).unwrap();
        second.append([imported("2"), NewEvent::from_json(&last(&first)).unwrap()]).unwrap();
        assert!(last(&second).contains(r#""sequence":"2""#), "{}", last(&second));
    }
}

#[test]
fn a_saved_and_restored_log_keeps_its_senders_and_other_attributes() {
    let export = |bank: &Everview| -> Vec<(String, NewEvent)> {
        let saved = |event: Event<'_>| (event.to_json(), event.to_new());
        bank.ask(move |engine| engine.log().after(Position::START).map(saved).collect()).unwrap()
    };
    for ((first, from_json), from_events) in banks().zip(banks()).zip(banks()) {
        first.dispatch(book("ada", 5).metadata("identity", "eve")).unwrap();
        let attributes = vec![("trace".into(), "[7]".into())];
        first.append([NewEvent { attributes, ..imported("1") }.by("cy").by("di")]).unwrap();
        let (lines, events): (Vec<_>, Vec<_>) = export(&first).into_iter().unzip();
        from_json.append(lines.iter().map(|line| NewEvent::from_json(line).unwrap())).unwrap();
        from_events.append(events).unwrap();

        for bank in [first, from_json, from_events] {
            let user = |account| bank.view("sums").unwrap().get(account).unwrap().get("user");
            assert_eq!(["ada", "bo"].map(user), ["eve", "di"].map(|it| Ok(it.to_owned())));
            assert!(export(&bank)[1].0.contains(r#""trace":[7]"#));
            let attributes = vec![("trace".into(), "[".into())];
            assert!(bank.append([NewEvent { attributes, ..imported("2") }]).is_err());
        }
    }
}

#[test]
fn a_second_domain_with_definitions_is_refused_whole() {
    for mut bank in banks() {
        let counts = Projection::new().on_event(Account::evolve);
        let second = Domain::new()
            .project("counts", counts)
            .definitions(Toml("views.one.sql = 'SELECT 1 AS n'"));

        assert_eq!(bank.add_domain(second), Err(Error::SecondDefinitions));
        assert_eq!(
            ["sums", "counts", "one"].map(|name| bank.view(name).is_ok()),
            [true, false, false]
        );
    }
}

#[test]
fn a_parameter_is_bound_in_conditions_and_their_subqueries() {
    for bank in banks() {
        for name in ["O'Neil", ":name", "zoe"] {
            bank.dispatch(book(name, 1)).unwrap();
        }
        let names = |selection: everview::Selection| {
            let bound =
                selection.bind("name", &Value::text("O'Neil")).bind("other", &Value::text(":name"));
            let found = bank.ask(move |engine| engine.find(&bound, None)).unwrap().unwrap();
            Vec::from_iter(found.keys.iter().map(|key| key[0].to_string()))
        };
        let sums = || everview::Selection::new("sums");

        assert_eq!(names(sums().filter("subject = :name")), ["O'Neil"]);
        assert_eq!(names(sums().filter("subject <> :name").filter("subject <> :other")), ["zoe"]);
        assert_eq!(
            names(sums().filter("subject IN (SELECT subject FROM sums WHERE subject = :other)")),
            [":name"]
        );
    }
}
