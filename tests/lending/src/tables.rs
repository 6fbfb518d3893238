//! Views with typed rows and keys.

use std::collections::BTreeMap;

use everview::engine::Engine;
use everview::prelude::*;
use everview::testkit::Scenario;
use everview::views::Read;
use everview_core::Rng;
use serde::de::DeserializeOwned;

#[derive(Serialize, Deserialize, Message)]
enum Stock {
    Stored { shelves: Vec<u32>, kilos: Decimal },
    Cleared { shelf: u32 },
}

#[derive(Debug, Default, PartialEq, Serialize, Deserialize, ViewRow)]
#[view(name = "places")]
struct Place {
    #[key]
    item: u32,
    #[key]
    subject: String,
    at: Option<Timestamp>,
    version: u64,
    sender: Option<String>,
    kilos: Decimal,
}

fn places(rows: &mut TableRows<'_, Place>, event: Stock, context: &EventContext<'_>) -> Projected {
    match event {
        Stock::Stored { shelves, kilos } => shelves.iter().try_for_each(|shelf| {
            rows.update((shelf, context.stream), |place| {
                place.kilos += kilos;
                place.at = context.time;
                place.version = context.version();
                place.sender = context.sender();
            })
        }),
        Stock::Cleared { shelf } => rows.remove((shelf, context.stream)),
    }
}

const DECLARED: &str = r#"
[views.places]
each = "data.shelves"
key = ["item", "subject"]
on.Stored = { set = { at = "time", version = "stream_version", sender = "caused_by" }, add.kilos = "data.kilos" }
on.Cleared.delete = true
"#;

#[test]
fn a_table_view_equals_the_declared_one_at_every_position() {
    #[derive(Serialize, Deserialize, Message)]
    struct Cleared {
        shelf: u32,
        shelves: [u32; 1],
    }
    let typed = Scenario::new(Domain::new().table(TableView::new(places)));
    let [mut typed, mut declared] = [typed, Scenario::new(Domain::new()).define_toml(DECLARED)]
        .map(|mut scenario| {
            let mut rng = Rng::new(3);
            let mut small = || u32::try_from(rng.below(4)).unwrap();
            for _ in 0..200 {
                scenario = scenario.stream(&format!("s{}", small())).user(&format!("u{}", small()));
                scenario = scenario.after(std::time::Duration::from_secs(1));
                let shelf = small();
                scenario = match small() {
                    0 => scenario.given([Cleared { shelf, shelves: [shelf] }]),
                    quarters => {
                        let kilos = Decimal::from(i64::from(quarters)) / 4;
                        scenario.given([Stock::Stored { shelves: vec![shelf, small()], kilos }])
                    }
                };
            }
            scenario
        });

    assert!(8 < typed.rows::<Place>().len());
    for position in (0..=200).rev().map(Position::new) {
        typed.engine().seek(position);
        declared.engine().seek(position);
        assert_eq!(typed.rows::<Place>(), declared.rows::<Place>());
        let selected = typed.engine().find(&Place::select((1, "s2")), None).unwrap().rows;
        assert_eq!(selected.len(), usize::from(declared.find::<Place>((1, "s2")).is_some()));
    }
}

#[derive(Default, Serialize, Deserialize, ViewRow)]
#[view(name = "one")]
#[serde(bound = "")]
struct One<T: Serialize + DeserializeOwned + 'static> {
    #[key]
    id: u8,
    value: T,
}

/// Returns an engine in which so many events have changed one row.
fn changed<T: Default + Serialize + DeserializeOwned>(
    times: u32,
    change: fn(&mut One<T>, u32),
) -> Result<Engine, String> {
    let mut engine = Engine::default();
    let view = TableView::new(move |rows, event, _| match event {
        Stock::Cleared { shelf } => rows.update(1, |row| change(row, shelf)),
        Stock::Stored { .. } => Ok(()),
    });
    engine.register_table::<One<T>>(view).map_err(|error| error.to_string())?;
    for shelf in 0..times {
        let event = NewEvent::new("/t", shelf.to_string(), "s", &Stock::Cleared { shelf });
        engine.append(everview::engine::Epoch::new(1), &event).unwrap();
    }
    let refusal = engine.quarantine().next().map(|it| it.error.to_string());
    refusal.map_or(Ok(engine), Err)
}

#[test]
fn a_growing_list_takes_memory_in_proportion() {
    let bytes = |times| {
        let engine = changed::<Vec<String>>(times, |row, shelf| {
            row.value.push(format!("shelf number {shelf}"));
        });
        engine.unwrap().memory().dictionary
    };
    assert!(bytes(800) < 6 * bytes(200), "{} and {}", bytes(200), bytes(800));
}

#[test]
fn a_list_takes_no_more_memory_after_a_node_has_copied_its_views() {
    let engine = changed::<Vec<String>>(1, |row, _| row.value.push("x".repeat(1 << 20))).unwrap();
    let mut image = engine.image().unwrap();
    let mut reader = everview_core::TableDumpReader::new(engine.blank().unwrap());
    while let Some(piece) = image.next_piece(&engine) {
        reader.take(&piece).unwrap();
    }
    let copy = reader.finish().unwrap();

    assert!(copy.view("one").unwrap().rows().eq(engine.view("one").unwrap().rows()));
    assert!(copy.memory().dictionary < 2 * engine.memory().dictionary);
}

#[test]
fn a_type_that_cannot_work_is_refused_in_a_table_view_and_named_in_a_projection() {
    #[derive(Default, Serialize, Deserialize)]
    struct Forgetful {
        #[serde(skip_serializing_if = "Vec::is_empty")]
        list: Vec<u8>,
    }
    fn check<T: Default + Serialize + DeserializeOwned + 'static>(problem: &str) {
        let mut engine = Engine::default();
        engine.register_batched("one", Projection::<One<T>>::new()).unwrap();
        for text in [changed::<T>(0, |_, _| {}).unwrap_err(), engine.warnings()[0].to_string()] {
            assert!(text.contains("field `value`") && text.contains(problem), "{text}");
        }
    }
    check::<Vec<Option<Option<u8>>>>("are both null");
    check::<Option<BTreeMap<(u8, u8), u8>>>("the keys of a map");
    check::<Forgetful>("missing field `list`");
}

#[test]
fn a_value_that_a_row_cannot_hold_is_named() {
    assert!(
        changed::<f64>(1, |row, _| row.value = f64::NAN)
            .unwrap_err()
            .contains("field `value`: expected a finite")
    );
    assert!(
        changed::<u8>(1, |row, _| row.id = 2)
            .unwrap_err()
            .contains("the key `id` to stay `1`, found `2`")
    );
    assert_eq!(changed::<f64>(2, |row, _| row.value = 0.1 + 0.2).unwrap().warnings(), []);
    let rounded = changed::<f64>(1, |row, _| row.value = 1e-30).unwrap().warnings();
    assert!(rounded[0].to_string().contains("field `value`: a float was rounded"));
}

#[test]
fn a_row_that_does_not_fit_its_struct_leaves_a_command_undecided() {
    let rule = everview_core::typed::handler("Check", |context, (): ()| {
        context.find::<One<bool>>(1).map_or(Ok(Vec::new()), |_| Err("it is blocked".into()))
    });
    let view = TableView::new(|rows, _: Stock, _| rows.insert(One { id: 1, value: 7_u8 }));
    Scenario::new(Domain::new().register(rule).table(view))
        .given([Stock::Cleared { shelf: 1 }])
        .when_command(Command::named("s", "Check", &()))
        .then_error("a row of `one` cannot be read: column `value`");
}

#[test]
fn a_struct_whose_key_is_not_that_of_its_view_finds_an_error() {
    #[derive(Debug, Deserialize, ViewRow)]
    #[view(name = "routes")]
    struct Route {
        #[key]
        origin: String,
        #[key]
        target: String,
    }
    let find = |view: &str| {
        let mut db = Everview::in_memory();
        let trips = "views.trips = { key = 'id', on.Cleared.set = { origin = 'source', target = 'subject' } }";
        db.define_toml(&format!("{trips}\nviews.routes = {view}")).unwrap();
        db.append([NewEvent::new("a", "1", "42", &Stock::Cleared { shelf: 1 })]).unwrap();
        db.find::<Route>(("a", "42")).map(|row| row.is_some()).map_err(|it| it.to_string())
    };
    let grouped = |by| format!("{{ sql = 'SELECT origin, target FROM trips GROUP BY {by}' }}");

    assert_eq!(find(&grouped("origin, target")), Ok(true));
    for view in [&grouped("target, origin"), "{ key = 'id', on.Cleared = {} }"] {
        assert!(find(view).unwrap_err().contains("found it on origin, target"), "{view}");
    }
}

#[test]
fn the_row_in_the_response_of_a_reaction_gets_the_defaults_of_skipped_fields() {
    #[derive(Deserialize)]
    struct Tagged {
        #[serde(default)]
        tags: Vec<String>,
        any: serde_json::Value,
    }
    #[derive(Deserialize)]
    struct Reply {
        row: Tagged,
    }
    let rule = everview_core::typed::handler("Reply", |_, it: Reply| {
        Err(format!("{:?} {}", it.row.tags, it.row.any))
    });
    let reply = Command::named(
        "s",
        "Reply",
        &serde_json::json!({ "row": { "tags": null, "any": null }, "status": 200 }),
    );
    Scenario::new(Domain::new().register(rule))
        .when_command(reply.clone())
        .then_error("invalid type: null")
        .metadata("reaction", "ship")
        .when_command(reply)
        .then_rejected("[] null");
}

#[test]
fn sql_reads_a_variant_without_content_as_a_json_string() {
    #[derive(Default, Serialize, Deserialize)]
    enum Status {
        #[default]
        Open,
        Closed {
            reasons: Vec<u32>,
        },
    }
    let mut db = Everview::in_memory();
    db.table(TableView::new(|rows, event: Stock, _| match event {
        Stock::Cleared { .. } => rows.insert(One { id: 1, value: Status::Open }),
        Stock::Stored { shelves, .. } => {
            rows.insert(One { id: 2, value: Status::Closed { reasons: shelves } })
        }
    }))
    .unwrap();
    let events = [Stock::Cleared { shelf: 1 }, Stock::Stored { shelves: vec![7], kilos: 1.into() }];
    for (id, event) in ["a", "b"].into_iter().zip(events) {
        db.append([NewEvent::new("/t", id, "s", &event)]).unwrap();
    }

    for (select, expected) in [
        ("value ->> '$.Closed.reasons[0]' AS it FROM one", "[null,7]"),
        ("value -> 'Closed' -> 'reasons' ->> 0 AS it FROM one", "[null,7]"),
        ("coalesce(value, '{}') ->> '$' AS it FROM one WHERE id = 1", r#"["Open"]"#),
        ("json_array_length(value) AS it FROM one", "[0,0]"),
        ("e.type AS it FROM one, json_each(one.value) AS e", r#"["text","object"]"#),
        ("id AS it FROM one WHERE json_extract(value, '$.Closed') IS NULL", "[1]"),
        ("count(*) AS it FROM one GROUP BY value ->> 'Closed'", "[1,1]"),
        ("value ->> '$.Closed.reasons[0]' AS it FROM one GROUP BY 1", "[null,7]"),
    ] {
        db.define_toml(&format!(r#"views.found.sql = "SELECT {select}""#)).unwrap();
        let rows: Vec<BTreeMap<String, serde_json::Value>> = db.query(Read::new("found")).unwrap();
        let found: Vec<_> = rows.iter().map(|row| &row["it"]).collect();
        assert_eq!(serde_json::to_string(&found).unwrap(), expected, "{select}");
    }
}
