//! `#[derive(Message)]`.

use std::collections::BTreeMap;

use everview::prelude::*;
use everview::values::json::Json;

#[derive(Debug, PartialEq, Serialize, Deserialize, Message)]
#[serde(rename_all = "kebab-case", rename_all_fields = "camelCase")]
enum Any {
    Nothing,
    Pair(i64, bool),
    Wrapped(BTreeMap<String, f64>),
    #[message(name = "loan.fined", version = 2)]
    Fields {
        due_on: Date,
        at: Timestamp,
        fine: Decimal,
        note: Option<String>,
        tags: Vec<String>,
    },
}

#[test]
fn every_kind_of_json_is_read_and_written_back() {
    let fields = r#"{"dueOn":"2026-01-31","at":"2026-01-31T12:00:00.250Z","fine":12345678901234567.89,"note":null,"tags":["ä\""]}"#;
    assert_eq!(Any::TYPES, ["Nothing", "Pair", "Wrapped", "loan.fined.v2"]);

    for (name, data) in Any::TYPES.iter().zip(["{}", "[-1,true]", r#"{"a":0.5}"#, fields]) {
        let message = Any::read(name, Json::parse(data).unwrap()).unwrap();

        assert_eq!((message.type_name(), &*message.data()), (*name, data));
    }
}

#[test]
fn the_field_that_does_not_fit_is_named() {
    let read =
        |data| Any::read("loan.fined.v2", Json::parse(data).unwrap()).unwrap_err().to_string();

    assert_eq!(read(r#"{"tags":[]}"#), "missing field `dueOn`");
    assert_eq!(
        read("{\"tags\":[],\n\"dueOn\":\"soon\",\"note\":null}"),
        "field `dueOn`: expected a date such as 2026-01-31, found `soon`"
    );
}

#[derive(Default)]
struct Desk;

#[derive(Serialize, Deserialize)]
struct Line {
    #[serde(alias = "article")]
    sku: String,
}

#[derive(Serialize, Deserialize, Message)]
enum Request {
    Close,
    Order {
        lines: Vec<Line>,
    },
    Note {
        #[serde(flatten)]
        rest: BTreeMap<String, i64>,
    },
}

impl Aggregate for Desk {
    type Event = Request;
    type Command = Request;

    fn evolve(&mut self, _: Request) {}

    fn decide(&self, request: Request, _: &Context<'_>) -> Decided<Request> {
        Ok(vec![request])
    }
}

#[test]
fn a_command_with_a_field_that_its_type_would_drop_is_invalid() {
    let mut db = Everview::in_memory();
    db.register(Desk::decider()).unwrap();
    db.on("Scan", |_, line: Line| Ok(vec![Draft::named("Scanned", &line)])).unwrap();
    let send = |name: &str, data: &str| db.dispatch(Command::from_json("desk", name, data));

    for (name, data) in [
        ("Close", r#"{"note":1}"#),
        ("Order", r#"{"lines":[],"note":1}"#),
        ("Order", r#"{"lines":[{"sku":"tea","note":1}]}"#),
        ("Scan", r#"{"sku":"tea","note":1}"#),
    ] {
        let error = send(name, data).unwrap_err().to_string();
        assert!(error.contains("expected only declared fields, found `note`"), "{error}");
    }
    send("Order", r#"{"lines":[{"article":"tea"}]}"#).unwrap();
    send("Note", r#"{"note":1}"#).unwrap();
    // Events may have more fields than their readers know.
    assert!(Request::read("Close", Json::parse(r#"{"note":1}"#).unwrap()).is_ok());
}

#[derive(Serialize, Deserialize, Message)]
#[serde(rename_all = "snake_case")]
enum Till {
    #[serde(alias = "Deposited", alias = "PaidOut")]
    PaidIn { cents: i64 },
    #[serde(rename(deserialize = "Withdrawn"))]
    PaidOut { cents: i64 },
    #[message(version = 2)]
    #[serde(alias = "Found", alias = "Found.v1")]
    Counted { cents: i64 },
}

#[derive(Default, Serialize, Deserialize)]
struct Balance {
    cents: i64,
}

impl Aggregate for Balance {
    type Event = Till;
    type Command = Till;

    fn evolve(&mut self, event: Till) {
        self.cents += match event {
            Till::PaidIn { cents } | Till::Counted { cents } => cents,
            Till::PaidOut { cents } => -cents,
        };
    }

    fn decide(&self, _: Till, _: &Context<'_>) -> Decided<Till> {
        Err(self.cents.to_string())
    }
}

#[test]
fn views_and_rules_read_events_under_the_names_that_serde_gives_a_variant() {
    let mut db = Everview::in_memory();
    db.register(Balance::decider()).unwrap();
    db.project("tills", Projection::new().on_event(Balance::evolve)).unwrap();
    let types = ["PaidIn", "Deposited", "paid_in", "Found.v2", "Found.v1", "Withdrawn", "PaidOut"];
    for (place, event_type) in (0..).zip(types) {
        let paid = Till::PaidIn { cents: 10_i64.pow(7 - place) };
        let event = NewEvent::new("/import", event_type, "till", &paid);
        db.append([NewEvent { event_type: event_type.into(), ..event }]).unwrap();
    }
    let send = |name| db.dispatch(Command::named("till", name, &Balance { cents: 1 }));

    let row = db.view("tills").unwrap().get("till").unwrap();
    assert_eq!(row.get::<i64>("cents").unwrap(), 11_111_000 - 110);
    assert_eq!(send("PaidIn").unwrap_err().to_string(), "11110890");
    assert!(send("Deposited").unwrap_err().to_string().contains("no decider is registered"));
}
