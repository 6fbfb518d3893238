//! The 22 shapes of TPC-H are kept up from events, changes and deletions, have the rows that `SQLite`
//! returns, and form no pairs that they do not need.

mod market;

use everview_core::{
    Clause, Definitions, Engine, Epoch, Limits, NewEvent, Rng, TableDefinition, Value,
    ViewDefinition,
};
use market::{Change, Market, TABLES};
use rusqlite::Connection;
use rusqlite::types::Value as Theirs;

/// Returns the queries in standard SQL (0) or in the wording of `SQLite` (1).
fn queries(wording: usize) -> Vec<String> {
    let choose = |piece: &str| match piece.split_once('}') {
        Some((both, rest)) => format!("{}{rest}", both.split('|').nth(wording).unwrap()),
        None => piece.to_owned(),
    };
    let text: String = include_str!("nursery/queries.sql").split('{').map(choose).collect();
    let all: Vec<String> = text.trim().split_terminator(';').map(str::to_owned).collect();
    assert_eq!(all.len(), 22);
    all
}

/// Returns the tables, and these queries as `q1`, `q2` and so on.
fn definitions(queries: &[String]) -> Definitions {
    let mut views = Vec::new();
    for (name, width, columns, _) in TABLES {
        let columns =
            columns.split(' ').map(|column| (column.to_owned(), format!("data.{column}")));
        let put = Clause { set: columns.clone().skip(width).collect(), ..Clause::default() };
        let delete = Clause { delete: true, ..Clause::default() };
        let table = TableDefinition {
            key: columns.take(width).map(|(_, field)| field).collect(),
            on: vec![(format!("{name}+"), put), (format!("{name}-"), delete)],
            ..TableDefinition::default()
        };
        views.push((name.to_owned(), ViewDefinition::Table(table)));
    }
    for (number, sql) in (1..).zip(queries) {
        views.push((format!("q{number}"), ViewDefinition::Query(sql.clone())));
    }
    Definitions { views, ..Definitions::default() }
}

fn append(engine: &mut Engine, Change { table, row, is_deletion }: &Change) {
    let (name, _, columns, _) = TABLES[*table];
    let data: serde_json::Map<_, _> = columns.split(' ').map(Into::into).zip(row.clone()).collect();
    let event = NewEvent {
        id: engine.head().next().get().to_string(),
        source: "/market".into(),
        event_type: format!("{name}{}", if *is_deletion { '-' } else { '+' }),
        subject: name.into(),
        time: None,
        data: serde_json::to_string(&data).unwrap(),
        attributes: Vec::new(),
    };
    engine.append(Epoch::new(1), &event).unwrap();
}

fn sqlite() -> Connection {
    let sqlite = Connection::open_in_memory().unwrap();
    for (name, width, columns, _) in TABLES {
        let columns: Vec<_> = columns.split(' ').collect();
        let all = columns.join(", ");
        let key = columns[..width].join(", ");
        sqlite.execute(&format!("CREATE TABLE {name} ({all}, PRIMARY KEY ({key}))"), []).unwrap();
    }
    sqlite
}

fn tell(sqlite: &Connection, Change { table, row, is_deletion }: &Change) {
    let (name, width, columns, _) = TABLES[*table];
    let values: Vec<_> = row.iter().map(|value| value.to_string().replace('"', "'")).collect();
    let sql = if *is_deletion {
        let key: Vec<_> = columns.split(' ').take(width).collect();
        format!("DELETE FROM {name} WHERE ({}) = ({})", key.join(", "), values[..width].join(", "))
    } else {
        format!("REPLACE INTO {name} VALUES ({})", values.join(", "))
    };
    sqlite.execute(&sql, []).unwrap();
}

fn answer(sqlite: &Connection, sql: &str) -> Vec<Vec<Theirs>> {
    let mut query = sqlite.prepare(sql).unwrap();
    let width = query.column_count();
    let rows = query.query_map([], |row| (0..width).map(|index| row.get(index)).collect());
    rows.unwrap().map(Result::unwrap).collect()
}

fn is_equal(ours: &Value, theirs: &Theirs) -> bool {
    match theirs {
        Theirs::Null => *ours == Value::Null,
        Theirs::Integer(number) => *ours == Value::Int(*number),
        Theirs::Real(number) => {
            ours.to_string().parse().is_ok_and(|ours: f64| (ours - number).abs() < 1e-9)
        }
        Theirs::Text(text) => *ours == Value::from(text.as_str()),
        Theirs::Blob(_) => false,
    }
}

fn require(engine: &Engine, answers: &[Vec<Vec<Theirs>>]) {
    for (number, expected) in (1..).zip(answers) {
        let view = engine.view(&format!("q{number}")).unwrap();
        let found: Vec<_> = view.rows().collect();
        let is_same = found.len() == expected.len()
            && found.iter().zip(expected).all(|(ours, theirs)| {
                ours.len() == theirs.len() && ours.iter().zip(theirs).all(|(a, b)| is_equal(a, b))
            });
        assert!(
            is_same,
            "q{number} at {}: expected {expected:?}, found {found:?}",
            engine.position()
        );
        assert_eq!(view.errors().next(), None, "q{number}");
    }
}

#[test]
fn all_shapes_have_the_rows_that_sqlite_returns_after_changes_and_seeks() {
    let mut market = Market { rng: Rng::new(1), scale: 1 };
    let sqlite = sqlite();
    let theirs = queries(1);
    let mut engine = Engine::new(Limits { checkpoint_events: 300, ..Limits::default() });
    engine.define(&definitions(&queries(0))).unwrap();
    let mut changes = market.fill();
    changes.extend((0..crate::sample(8_000)).map(|_| market.change()));
    let mut seen = Vec::new();
    for some in changes.chunks(67) {
        for change in some {
            append(&mut engine, change);
            tell(&sqlite, change);
        }
        let answers: Vec<_> = theirs.iter().map(|sql| answer(&sqlite, sql)).collect();
        require(&engine, &answers);
        seen.push((engine.position(), answers));
    }
    for number in 0..theirs.len() {
        let mut answers: Vec<_> = seen.iter().map(|(_, answers)| &answers[number]).collect();
        answers.retain(|rows| rows.iter().flatten().any(|value| *value != Theirs::Null));
        answers.dedup();
        assert!(answers.len() > 4, "q{} has only {} answers", number + 1, answers.len());
    }
    for step in 1..10 {
        let (position, answers) = &seen[step * 17 % seen.len()];
        engine.seek(*position);
        require(&engine, answers);
    }
    engine.seek(engine.head());
    let snapshot = engine.snapshot();
    let restored = Engine::restore(&snapshot, engine.definitions(), Limits::default()).unwrap();
    require(&restored, &seen[seen.len() - 1].1);
}

#[test]
fn ten_times_the_rows_take_about_ten_times_the_steps_to_build() {
    let steps = [1, 10].map(|scale| {
        let mut engine = Engine::default();
        engine.define(&definitions(&[])).unwrap();
        for change in (Market { rng: Rng::new(1), scale }).fill() {
            append(&mut engine, &change);
        }
        let count = |sql| {
            engine.begin_define(&definitions(&[sql])).unwrap();
            let mut steps = 0;
            while engine.building().is_some() {
                // The derived views are built after the last event.
                let progress = engine.build_step(1);
                steps += u32::from(progress.done + 1 == progress.total);
            }
            assert_eq!(engine.build_error(), None);
            steps
        };
        queries(0).into_iter().map(count).collect::<Vec<u32>>()
    });
    for (number, (small, large)) in (1..).zip(steps[0].iter().zip(&steps[1])) {
        assert!(small < large && *large <= small * 15, "q{number}: {small} and {large} steps");
    }
}
