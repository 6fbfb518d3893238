//! Random table views over random events have the same rows as in a simple interpreter.

mod interpreter;
mod world;

use everview_core::{Engine, Epoch, Limits, Position, Value};
use everview_sync::definitions;
use interpreter::{State, Table, common, fold};
use proptest::prelude::*;
use world::{COLUMNS, NOON, V, event, view};

/// Returns the rows at the playhead.
fn table(engine: &Engine) -> Table {
    let view = engine.view("v").unwrap();
    let place = |name: &str| view.columns().iter().position(|known| known == name).unwrap();
    let row = |row: everview_core::Row| {
        let key = row[..view.key_columns()].iter().map(seen).collect();
        (key, COLUMNS.iter().map(|name| seen(&row[place(name)])).collect())
    };
    view.rows().map(row).collect()
}

fn seen(value: &Value) -> V {
    match value {
        Value::Null => V::Null,
        Value::Bool(truth) => V::Bool(*truth),
        Value::Int(number) => V::Int(*number),
        Value::Text(text) => V::Text(text.to_string()),
        Value::Decimal(_) => panic!("no decimals in this world"),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_500, ..ProptestConfig::default() })]

    #[test]
    fn a_declared_view_has_the_rows_of_the_simple_interpreter(
        view in view(),
        events in prop::collection::vec(event(), 1..25),
        back in 0_usize..25,
    ) {
        let text = definitions::to_toml(&view.definitions());
        // The checkpoints are so close that most seeks use one.
        let limits = Limits { checkpoint_events: 5, ..Limits::default() };
        let mut engine = Engine::new(limits);
        engine.define(&definitions::parse(&text).unwrap()).map_err(|error| {
            TestCaseError::fail(format!("{error}\n{text}"))
        })?;
        for (id, event) in events.iter().enumerate() {
            engine.append(Epoch::new(1), &event.to_new(id)).unwrap();
        }
        let State { rows, refused, .. } = fold(&view, &events);
        let set_aside: Vec<u64> =
            engine.quarantine().map(|refused| refused.position.get()).collect();
        prop_assert_eq!((table(&engine), set_aside), (rows, refused), "{}", text);

        let last = table(&engine);
        let back = back.min(events.len());
        engine.seek(Position::new(back as u64));
        let rows = fold(&view, &events[..back]).rows;
        prop_assert_eq!(&table(&engine), &rows, "{}", text);

        let found = engine.view("v").unwrap();
        let keys = [1.into(), "1".into(), "2".into(), "02".into(), NOON[0].into(), NOON[2].into()];
        for key in keys {
            let key = &[Value::text("x"), key][2 - found.key_columns()..];
            let wanted = common(&key.iter().map(seen).collect::<Vec<_>>());
            let row = found.get(key).map(|row| row[..key.len()].iter().map(seen).collect());
            prop_assert_eq!(row.as_ref(), rows.keys().find(|it| common(it) == wanted), "{}", text);
        }

        // The engine knows the spellings of the undone events, and its copies only those of the rows.
        engine.rewind(Position::new(back as u64));
        let restored = Engine::restore(&engine.snapshot_of_views(), engine.definitions(), limits);
        let cached = engine.with_tables(&engine.dump_tables().unwrap());
        for mut engine in [restored.unwrap(), cached.unwrap(), engine] {
            for (id, event) in events.iter().enumerate().skip(back) {
                engine.append(Epoch::new(1), &event.to_new(id)).unwrap();
            }
            prop_assert_eq!(&table(&engine), &last, "{}", text);
        }
    }
}
