//! Generated values of all kinds of serde types come back as they were written.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt::Debug;
use std::sync::mpsc;
use std::time::Duration;

use everview::engine::{Engine, Epoch};
use everview::prelude::*;
use everview::values::json::Json;
use everview_core::Rng;
use serde::de::DeserializeOwned;
use serde_json::json;
use tempfile::TempDir;

use crate::faults::InBatches;

/// Declares an enum with one of serde's forms, and a function that generates it.
macro_rules! any_enum {
    ($name:ident, $($form:tt)*) => {
        #[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, Message)]
        #[serde($($form)*)]
        enum $name {
            #[default]
            Nothing,
            Paid { amount: Decimal, at: Timestamp, rate: f64 },
            Counted { by_year: BTreeMap<u16, Decimal> },
            Noted(Note),
        }

        impl $name {
            fn any(rng: &mut Rng) -> Self {
                match rng.below(4) {
                    0 => Self::Nothing,
                    1 => Self::Paid { amount: decimal(rng), at: time(rng), rate: float(rng) },
                    2 => Self::Counted { by_year: [(2026, decimal(rng))].into() },
                    _ => Self::Noted(note(rng)),
                }
            }
        }
    };
}

any_enum!(External, rename_all = "snake_case");
any_enum!(Internal, tag = "kind");
any_enum!(Adjacent, tag = "t", content = "c");
any_enum!(Untagged, untagged);

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
struct Note {
    words: String,
    fee: Decimal,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    due: Option<Date>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, Message, ViewRow)]
#[view(name = "table")]
#[serde(rename_all = "camelCase")]
struct Everything {
    external: External,
    internal: Internal,
    adjacent: Adjacent,
    untagged: Untagged,
    #[key]
    row_id: String,
    text: String,
    amount: Decimal,
    at: Option<Timestamp>,
    widest: u128,
    json: serde_json::Value,
    prices: HashMap<String, Decimal>,
    seen: HashSet<u64>,
    pair: Option<(char, f32)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    notes: Vec<Note>,
    #[serde(skip)]
    cache: u8,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, Message, ViewRow)]
#[view(name = "table")]
struct Flattened {
    #[key]
    #[serde(rename = "rowId")]
    row_id: String,
    #[serde(flatten)]
    note: Note,
    #[serde(flatten)]
    others: HashMap<String, serde_json::Value>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, Message, ViewRow)]
#[view(name = "table")]
struct FlattenedEnum {
    #[key]
    #[serde(rename = "rowId")]
    row_id: String,
    #[serde(flatten)]
    state: Internal,
}

fn one_of<T: Clone>(rng: &mut Rng, all: &[T]) -> T {
    all[usize::try_from(rng.below(all.len() as u64)).unwrap()].clone()
}

fn text(rng: &mut Rng) -> String {
    let long = "[\"long\"]".repeat(50);
    one_of(
        rng,
        &[
            "",
            "tea",
            "12",
            "null",
            "[1]",
            "{\"a\":1}",
            "\"quoted\"",
            "ä\n\\😀",
            "$rest",
            "2026-01-31T12:00:00.000Z",
            &long,
        ],
    )
    .into()
}

fn decimal(rng: &mut Rng) -> Decimal {
    let digits = i128::from(rng.below(1 << 62)) * i128::from(rng.below(1 << 62));
    let mantissa = (digits >> rng.below(124)) * one_of(rng, &[1, -1]);
    Decimal::new(mantissa, one_of(rng, &[0, 2, 18])).unwrap()
}

fn float(rng: &mut Rng) -> f64 {
    let any = f64::from_bits(rng.below(0x7ff << 52));
    one_of(rng, &[any, 1.0, 0.1 + 0.2, -1.0 / 700.0])
}

fn time(rng: &mut Rng) -> Timestamp {
    Timestamp::from_micros(rng.below(1 << 51).cast_signed())
}

fn some<T, C: FromIterator<T>>(rng: &mut Rng, one: impl Fn(&mut Rng) -> T) -> C {
    (0..rng.below(4)).map(|_| one(rng)).collect()
}

fn note(rng: &mut Rng) -> Note {
    Note { words: text(rng), fee: decimal(rng), due: (rng.below(2) == 0).then(|| time(rng).date()) }
}

fn json(rng: &mut Rng) -> serde_json::Value {
    match rng.below(7) {
        0 => json!(null),
        1 => json!(rng.below(u64::MAX)),
        2 => json!([float(rng), true, json(rng)]),
        3 => json!({ "z": json(rng), "1": {}, "a": [] }),
        4 => json!(one_of(rng, &[1.0, -0.25])),
        _ => json!(text(rng)),
    }
}

fn everything(rng: &mut Rng, row_id: String) -> Everything {
    Everything {
        external: External::any(rng),
        internal: Internal::any(rng),
        adjacent: Adjacent::any(rng),
        untagged: Untagged::any(rng),
        row_id,
        text: text(rng),
        amount: decimal(rng),
        at: (rng.below(2) == 0).then(|| time(rng)),
        widest: u128::MAX >> one_of(rng, &[0, 1, 64, 120]),
        json: json(rng),
        prices: some(rng, |rng| (text(rng), decimal(rng))),
        seen: some(rng, |rng| rng.below(u64::MAX)),
        pair: one_of(rng, &[None, Some(('"', 0.1))]),
        notes: some(rng, note),
        cache: 0,
    }
}

fn flattened(rng: &mut Rng, row_id: String) -> Flattened {
    Flattened { row_id, note: note(rng), others: some(rng, |rng| (text(rng), json(rng))) }
}

fn flattened_enum(rng: &mut Rng, row_id: String) -> FlattenedEnum {
    FlattenedEnum { row_id, state: Internal::any(rng) }
}

trait Sample:
    Message + ViewRow<Key = (String,)> + Default + Serialize + Debug + PartialEq + Send
{
}

impl<T: Message + ViewRow<Key = (String,)> + Default + Serialize + Debug + PartialEq + Send> Sample
    for T
{
}

fn samples<T>(count: usize, generate: fn(&mut Rng, String) -> T) -> Vec<T> {
    let mut rng = Rng::new(7);
    (0..count).map(|index| generate(&mut rng, format!("r{index:04}"))).collect()
}

/// Makes each view read its row and write it again.
#[derive(Serialize, Deserialize, Message)]
struct Touched;

fn projection<T: Default + Serialize + DeserializeOwned + Message>() -> Projection<T> {
    Projection::new().on_event(|row, event| *row = event).on_event(|_, Touched| {})
}

fn domain<T: Sample>() -> Domain {
    let table = TableView::<T>::new(|rows, event, _| rows.insert(event));
    Domain::new()
        .table(table.and(|rows, Touched, context| rows.update(context.stream, |_| {})))
        .project("texts", projection::<T>())
        .project("nested", projection::<T>().nested())
        .project("batches", InBatches(projection::<T>()))
}

fn events<T: Sample>(values: &[T]) -> impl Iterator<Item = NewEvent> {
    values.iter().flat_map(|value| {
        let (id,) = value.row_key();
        [NewEvent::new("/set", &id, &id, value), NewEvent::new("/touch", &id, &id, &Touched)]
    })
}

fn folded<T: Sample>(values: &[T]) -> Engine {
    let mut engine = Engine::default();
    domain::<T>().add_views(&mut engine).unwrap();
    for event in events(values) {
        engine.append(Epoch::new(1), &event).unwrap();
    }
    engine
}

fn check_rows<T: Sample>(generate: fn(&mut Rng, String) -> T) {
    let values = samples(300, generate);
    let mut engine = folded(&values);
    let mut restored = folded::<T>(&[]);
    restored.resume(&engine.snapshot()).unwrap();

    assert_eq!((engine.quarantine().next(), engine.warnings()), (None, vec![]));
    for (value, view) in
        values.iter().flat_map(|it| ["table", "texts", "nested"].map(|view| (it, view)))
    {
        let row = restored.named_row(view, &[Value::text(&value.row_key().0)]).unwrap().unwrap();
        assert_eq!(row.to::<T>().as_ref(), Ok(value), "{view}");
    }
    assert!(engine.view("texts").unwrap().rows().eq(engine.view("batches").unwrap().rows()));
    // These hash maps have another order.
    assert_eq!(folded(&samples(300, generate)).digest(), engine.digest());
}

#[test]
fn values_survive_event_row_and_snapshot_and_give_one_digest() {
    check_rows(everything);
    check_rows(flattened);
    check_rows(flattened_enum);
}

/// Returns the rows of the views `table` and `texts` from HTTP, after each has come as the command of a reaction.
fn check_node<T: Sample>(values: &[T]) -> [String; 2] {
    let (sender, commands) = mpsc::channel();
    let echo = everview_core::typed::handler("Echo", move |_, row: T| {
        sender.send(row).map(|()| Vec::new()).map_err(|error| error.to_string())
    });
    let folder = TempDir::new().unwrap();
    let server = Server::new(folder.path()).listen(([127, 0, 0, 1], 0).into());
    let reaction = "views = {}\nreactions.echo = { view = 'table', command = 'Echo', stream = 'rowId', old = true }";
    let node =
        server.domain(domain::<T>().register(echo)).first_definitions(reaction).start().unwrap();
    node.everview().append(events(values)).unwrap();

    let mut echoed = BTreeMap::new();
    while echoed.len() < values.len() {
        let row = commands.recv_timeout(Duration::from_secs(40)).unwrap();
        echoed.insert(row.row_key(), row);
    }
    assert_eq!(echoed.into_values().collect::<Vec<_>>(), values);
    assert_eq!(node.everview().rows::<T>().unwrap(), values);
    ["table", "texts"].map(|view| {
        let url = format!("http://{}/views/{view}", node.address());
        ureq::get(url).call().unwrap().body_mut().read_to_string().unwrap()
    })
}

#[test]
fn values_survive_http_and_the_command_of_a_reaction() {
    check_node(&samples(30, flattened));
    check_node(&samples(30, flattened_enum));
    let values = samples(30, everything);
    let [table, texts] = check_node(&values).map(|body| body.parse::<serde_json::Value>().unwrap());

    for (index, value) in values.iter().enumerate() {
        let mut expected: serde_json::Value = value.data().parse().unwrap();
        expected["notes"] = expected["notes"].take();
        if i128::try_from(value.widest).is_err() {
            expected["widest"] = value.widest.to_string().into();
        }
        assert_eq!(table["rows"][index], expected);
        assert!(
            texts["rows"][index]["prices"].is_string()
                && texts["rows"][index]["internal"].is_string()
        );
    }
}

#[test]
fn a_message_has_the_same_data_in_all_forms_of_enums() {
    fn data<M: Message + Debug + PartialEq>(message: &M) -> String {
        let data = message.data();
        assert_eq!(M::read(message.type_name(), Json::parse(&data).unwrap()).as_ref(), Ok(message));
        data
    }
    for seed in 0..200 {
        let rng = || Rng::new(seed);
        let external = External::any(&mut rng());
        let others = [
            data(&Internal::any(&mut rng())),
            data(&Adjacent::any(&mut rng())),
            data(&Untagged::any(&mut rng())),
        ];
        assert_eq!(others, [(); 3].map(|()| data(&external)));
        assert_eq!(Draft::named("Any", &external).data, serde_json::to_string(&external).unwrap());
    }
}

#[test]
fn a_number_of_another_writer_is_read_as_serde_json_reads_it() {
    let data = r#"{"rowId":"a","kind":"Paid","amount":"1.50","at":"2026-01-31T12:00:00Z","rate":0.10000000000000001}"#;
    let read = FlattenedEnum::read("FlattenedEnum", Json::parse(data).unwrap());
    assert_eq!(read, Ok(serde_json::from_str(data).unwrap()));
}
