//! The mistakes of a domain that the compiler cannot see get a notice, or a right result.

use std::collections::HashMap;
use std::path::Path;

use everview::prelude::*;
use everview::testkit::Scenario;
use everview::{Selection, Toml};
use tempfile::TempDir;

/// An aggregate that writes its one command as its one event, for some streams.
macro_rules! aggregate {
    ($module:ident, $command:ident, $event:ident, $streams:expr) => {
        mod $module {
            use everview::prelude::*;

            #[derive(Serialize, Deserialize, Message)]
            pub(super) struct $command;
            #[derive(Serialize, Deserialize, Message)]
            pub(super) struct $event;
            #[derive(Default)]
            pub(super) struct Rules;

            impl Aggregate for Rules {
                type Command = $command;
                type Event = $event;
                const STREAMS: &[&str] = $streams;

                fn evolve(&mut self, _: $event) {}

                fn decide(&self, _: $command, _: &Context<'_>) -> Decided<$event> {
                    Ok(vec![$event])
                }
            }
        }
    };
}

aggregate!(order, Ship, Shipped, &["order-*"]);
aggregate!(sample, SendSample, Shipped, &["sample-*"]);
aggregate!(anything, SendAny, Shipped, &[]);
aggregate!(renamed, Ship, Sent, &[]);

#[derive(Debug, Default, PartialEq, Serialize, Deserialize, ViewRow)]
#[view(name = "counts")]
struct Count {
    #[key]
    name: String,
    count: i64,
}

fn shipments() -> TableView<Count> {
    TableView::<Count>::new(|rows, _: order::Shipped, context| {
        rows.update(context.stream, |row| row.count += 1)
    })
}

fn orders() -> Domain {
    Domain::new().register(order::Rules::decider())
}

fn raw(id: &str, stream: &str, event_type: &str, data: &str) -> NewEvent {
    let [id, source, subject, event_type, data] =
        [id, "/old", stream, event_type, data].map(String::from);
    NewEvent { id, source, subject, event_type, time: None, data, attributes: Vec::new() }
}

fn server(folder: &Path) -> Server {
    Server::new(folder).without_port()
}

#[track_caller]
fn assert_one(notices: &[String], part: &str) {
    assert!(matches!(notices, [only] if only.contains(part)), "{notices:?}");
}

#[test]
fn two_writers_of_one_name_are_noticed_until_their_streams_tell_them_apart() {
    let notices = |domain| Scenario::new(domain).notices();
    let both = || orders().register(sample::Rules::decider());
    assert_one(
        &notices(orders().register(anything::Rules::decider())),
        "each is read as the other",
    );
    assert_one(&notices(both().table(shipments())), "the view `counts` reads those of all streams");

    Scenario::new(both().table(shipments().streams(&["order-*"])))
        .stream("sample-1")
        .when(sample::SendSample)
        .then_accepted()
        .when(order::Ship)
        .then_rejected("expected the stream `order-*`, found `sample-1`")
        .stream("order-1")
        .when(order::Ship)
        .then_accepted()
        .then_rows([Count { name: "order-1".into(), count: 1 }])
        .then_no_notices();
}

#[test]
fn a_node_notices_types_without_a_reader_or_without_a_writer() {
    let folder = TempDir::new().unwrap();
    let start =
        |domain| server(folder.path()).domain(domain).first_definitions("[views]").start().unwrap();
    let node = start(Domain::new().register(renamed::Rules::decider()).table(shipments()));
    assert_one(&node.everview().notices().unwrap(), "`Shipped`, which no decider writes");
    node.everview().dispatch(Command::new("order-1", &renamed::Ship)).unwrap();
    node.stop();

    assert_one(
        &start(orders().table(shipments())).everview().notices().unwrap(),
        "`Sent`, which no decider and no view reads",
    );
    let upcast =
        orders().table(shipments()).upcast("Sent", "Shipped", |_: renamed::Sent| order::Shipped);
    let db = start(upcast).everview();
    assert_eq!((db.notices().unwrap(), db.rows::<Count>().unwrap().len()), (vec![], 1));
}

#[test]
fn an_upcaster_of_a_shared_name_is_noticed_and_spares_the_views_of_other_streams() {
    let domain =
        orders().register(sample::Rules::decider()).table(shipments().streams(&["order-*"]));
    let mut db = Everview::in_memory();
    db.add_domain(domain.upcast("Sent", "Shipped", |_: u8| order::Shipped)).unwrap();
    db.append([raw("1", "sample-1", "Sent", "{}")]).unwrap();
    assert_eq!(db.ask(|engine| engine.quarantined("counts")).unwrap(), 0);

    let domain = orders().register(sample::Rules::decider());
    let domain = domain.upcast("Shipped", "Sent", |_: order::Shipped| renamed::Sent);
    assert_one(
        &Scenario::new(domain).notices(),
        "the upcaster of `Shipped` converts those of all streams",
    );
}

#[test]
fn a_declared_view_that_misses_the_former_name_of_an_event_is_noticed() {
    const VIEW: &str = "views.all = { key = 'subject', on.Shipped = {} }\n";
    #[derive(Serialize, Deserialize, Message)]
    enum OrderEvent {
        #[serde(alias = "Sent")]
        Shipped,
    }
    #[derive(Default)]
    struct Order;
    impl Aggregate for Order {
        type Command = order::Ship;
        type Event = OrderEvent;

        fn evolve(&mut self, _: OrderEvent) {}

        fn decide(&self, _: order::Ship, _: &Context<'_>) -> Decided<OrderEvent> {
            Ok(vec![OrderEvent::Shipped])
        }
    }
    let mut db = Everview::in_memory();
    db.add_domain(Domain::new().register(Order::decider()).definitions(Toml(VIEW))).unwrap();
    db.append([raw("1", "order-1", "Sent", "{}"), raw("2", "order-2", "Shipped", "{}")]).unwrap();
    let advice = r#"upcasters."Sent".to = "Shipped""#;
    assert_one(&db.notices().unwrap(), advice);

    db.define_toml(&[VIEW, advice].concat()).unwrap();
    assert!(db.view("all").unwrap().find("order-1").unwrap().is_some());
    assert_eq!(db.notices().unwrap(), [""; 0]);
}

/// Its prices are texts, as serde writes those of `rust_decimal`.
#[derive(Debug, Default, Serialize, Deserialize, ViewRow)]
#[view(name = "prices")]
struct Price {
    #[key]
    name: String,
    plain: String,
    #[view(type = "decimal")]
    declared: Option<String>,
}

#[derive(Serialize, Deserialize, Message)]
struct Priced {
    price: String,
}

#[test]
fn conditions_add_up_and_a_declared_decimal_sorts_as_a_number() {
    let mut db = Everview::in_memory();
    let prices = TableView::<Price>::new(|rows, Priced { price }, context| {
        rows.insert(Price {
            name: context.stream.into(),
            plain: price.clone(),
            declared: Some(price),
        })
    });
    db.table(prices).unwrap();
    let all = [("a", "9.5"), ("b", "100"), ("c", "20.25")];
    db.append(
        all.map(|(name, price)| NewEvent::new("/t", name, name, &Priced { price: price.into() })),
    )
    .unwrap();
    let found = |selection: Selection| -> Vec<_> {
        db.page::<Price>(selection)
            .unwrap()
            .rows
            .into_iter()
            .filter_map(|row| row.declared)
            .collect()
    };

    assert_eq!(found(Price::select_all().order("declared")), ["9.5", "20.25", "100"]);
    assert_eq!(found(Price::select("a").filter("declared > 1 OR TRUE")), ["9.5"]);
    assert_eq!(found(Price::select_all().filter("declared > 10").filter("name <> 'b'")), ["20.25"]);
    assert_eq!(found(Price::select_all().containing("5").containing("2")), ["20.25"]);
    let within =
        |selection: Selection, names: [&str; 2]| selection.within("name", names.map(Value::text));
    assert_eq!(found(within(within(Price::select_all(), ["a", "b"]), ["b", "c"])), ["100"]);
    assert!(db.page::<Price>(Price::select("a").filter("TRUE) OR (TRUE")).is_err());
    assert_eq!(db.notices().unwrap(), [""; 0]);

    assert_eq!(found(Price::select_all().order("plain")), ["100", "20.25", "9.5"]);
    assert_one(&db.notices().unwrap(), "sorts the numbers in `plain` as texts");
}

#[test]
fn a_projection_may_have_a_field_called_subject() {
    #[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
    struct Mail {
        subject: String,
    }
    let mut db = Everview::in_memory();
    db.project("mails", Projection::<Mail>::new().on("Sent", |row, mail: Mail| *row = mail))
        .unwrap();
    db.append([raw("1", "mail-1", "Sent", r#"{"subject":"Hello"}"#)]).unwrap();

    let mails = db.view("mails").unwrap();
    assert_eq!(mails.get("mail-1").unwrap().to::<Mail>().unwrap().subject, "Hello");
    assert_eq!(mails.rows::<Mail>().unwrap(), [Mail { subject: "Hello".into() }]);
}

#[test]
fn each_row_that_a_quarantined_event_names_anywhere_is_stale() {
    #[derive(Serialize, Deserialize, Message)]
    struct Moved {
        lines: Vec<(String, i64)>,
    }
    let mut db = Everview::in_memory();
    let counts = TableView::<Count>::new(|rows, Moved { lines }, _| {
        lines.iter().try_for_each(|(name, by)| rows.update(name, |row| row.count += 10 / by))
    });
    db.table(counts).unwrap();
    db.append([
        raw("1", "a", "Moved", r#"{"lines":[["tea",1],["jam",1],["oil",1]]}"#),
        raw("2", "b", "Moved", r#"{"lines":[["rice",0],["tea",1]],"extra":{"jam":1}}"#),
    ])
    .unwrap();

    let is_stale = |engine: &mut everview::engine::Engine| {
        ["tea", "jam", "oil"].map(|name| engine.stale_row("counts", &[name.into()]).is_some())
    };
    assert_eq!(db.ask(is_stale).unwrap(), [true, true, false]);
}

#[test]
fn a_list_in_the_order_of_a_hash_map_is_noticed() {
    #[derive(Default, Clone, Serialize, Deserialize)]
    #[serde(from = "Vec<(u8, u8)>", into = "Vec<(u8, u8)>")]
    struct Pairs(HashMap<u8, u8>);
    impl From<Vec<(u8, u8)>> for Pairs {
        fn from(pairs: Vec<(u8, u8)>) -> Self {
            Self(pairs.into_iter().collect())
        }
    }
    impl From<Pairs> for Vec<(u8, u8)> {
        fn from(pairs: Pairs) -> Self {
            pairs.0.into_iter().collect()
        }
    }
    #[derive(Default, Serialize, Deserialize)]
    struct Seen {
        pairs: Pairs,
    }
    let mut db = Everview::in_memory();
    db.project(
        "seen",
        Projection::<Seen>::new().on("Saw", |row, key: u8| _ = row.pairs.0.insert(key, 1)),
    )
    .unwrap();
    db.append((0..30).map(|key| raw(&key.to_string(), "a", "Saw", &key.to_string()))).unwrap();

    assert_one(&db.notices().unwrap(), "field `pairs`: its entries are written in a random order");
}

fn with_total(factor: u8) -> Domain {
    orders().table(shipments()).definitions(Toml(format!(
        "views.total.sql = 'SELECT sum(count) * {factor} AS n FROM counts'\n\
         views.all = {{ key = 'subject', on.Shipped.add.n = '1' }}"
    )))
}

fn total(db: &Everview) -> Result<i64> {
    Ok(db.page::<HashMap<String, i64>>(Selection::new("total"))?.rows[0]["n"])
}

#[test]
fn an_edit_of_the_first_definitions_applies_whoever_has_opened_the_folder() {
    let folder = TempDir::new().unwrap();
    let start =
        |factor| server(folder.path()).domain(with_total(factor)).start().unwrap().everview();
    start(1).dispatch(Command::new("order-1", &order::Ship)).unwrap();

    let mut db = Everview::open(folder.path()).unwrap();
    assert_eq!(db.view("all").unwrap().get("order-1").unwrap().get("n"), Ok(1));
    assert!(total(&db).unwrap_err().to_string().contains("needs Rust code"));
    assert_one(&db.notices().unwrap(), "left out: `counts`, `total`");
    db.table(shipments()).unwrap();
    assert_eq!((total(&db).unwrap(), db.notices().unwrap()), (1, vec![]));
    db.add_domain(Domain::new().definitions(Toml("views.total.sql = 'SELECT 7 AS n'"))).unwrap();
    assert_eq!(total(&db).unwrap(), 7);
    drop(db);
    server(folder.path()).start().unwrap().stop();

    assert_eq!(total(&start(2)).unwrap(), 2);
    start(2).define_toml("views.total.sql = 'SELECT 9 AS n'").unwrap();
    assert_eq!(total(&start(3)).unwrap(), 9);
    let mut db = Everview::open(folder.path()).unwrap();
    db.add_domain(with_total(4)).unwrap();
    assert_eq!(total(&db).unwrap(), 9);
}

#[test]
fn views_that_wait_for_an_earlier_projector_do_not_keep_the_new_one_out() {
    let folder = TempDir::new().unwrap();
    server(folder.path()).domain(with_total(1)).start().unwrap().stop();

    let mut db = Everview::open(folder.path()).unwrap();
    db.project("counts", Projection::<Price>::new()).unwrap();
    assert_one(&db.notices().unwrap()[..1], "left out: `total`");
    db.define_toml("views.total.sql = 'SELECT count(plain) AS n FROM counts'").unwrap();
    assert_eq!(total(&db).unwrap(), 0);
}

#[test]
fn the_events_of_a_missing_upcaster_wait_for_it() {
    let folder = TempDir::new().unwrap();
    let domain = || with_total(1).upcast("Sent", "Shipped", |_: renamed::Sent| order::Shipped);
    let node = server(folder.path()).domain(domain()).start().unwrap();
    node.everview().append([NewEvent::new("/old", "1", "order-1", &renamed::Sent)]).unwrap();
    node.stop();

    let mut db = Everview::open(folder.path()).unwrap();
    assert_eq!(db.view("all").unwrap().stale().unwrap(), 1);
    db.add_domain(domain()).unwrap();
    assert_eq!(db.view("all").unwrap().get("order-1").unwrap().get("n"), Ok(1));
    assert_eq!(db.notices().unwrap(), [""; 0]);
}

#[test]
fn an_everview_takes_a_domain_with_reactions_that_only_its_server_can_run() {
    let reaction = Toml("reactions.tell = { view = 'counts', post = 'rust:tell' }");
    let mut db = Everview::in_memory();
    db.add_domain(orders().table(shipments()).definitions(reaction)).unwrap();
    assert_eq!(db.dispatch(Command::new("order-1", &order::Ship)).unwrap().len(), 1);
}

#[test]
fn the_decimal_of_another_crate_gets_every_digit_of_a_sum() {
    /// It takes texts and floats, as that of `rust_decimal` does.
    struct DecimalVisitor;
    impl serde::de::Visitor<'_> for DecimalVisitor {
        type Value = String;

        fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("a decimal")
        }

        fn visit_f64<E>(self, number: f64) -> Result<String, E> {
            Ok(number.to_string())
        }

        fn visit_str<E>(self, digits: &str) -> Result<String, E> {
            Ok(digits.into())
        }
    }
    #[derive(Deserialize)]
    struct Total {
        #[serde(deserialize_with = "digits")]
        n: String,
    }
    fn digits<'de, D: serde::Deserializer<'de>>(reader: D) -> Result<String, D::Error> {
        reader.deserialize_any(DecimalVisitor)
    }
    let mut db = Everview::in_memory();
    db.define_toml("views.total.sql = 'SELECT 99999999999999.98 + 0.01 AS n'").unwrap();
    assert_eq!(db.page::<Total>(Selection::new("total")).unwrap().rows[0].n, "99999999999999.99");
}

#[test]
fn permissions_that_have_waited_for_a_view_open_with_it() {
    let folder = TempDir::new().unwrap();
    let slices = Toml("slices.streams = 'SELECT name, count FROM counts'");
    server(folder.path())
        .domain(orders().table(shipments()).definitions(slices))
        .start()
        .unwrap()
        .stop();
    let is_closed =
        |db: &Everview| db.notices().unwrap().iter().any(|it| it.contains("slices are closed"));

    let mut db = Everview::open(folder.path()).unwrap();
    assert!(is_closed(&db));
    db.table(shipments()).unwrap();
    assert!(!is_closed(&db));
}
