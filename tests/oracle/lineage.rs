//! The lineage of the generated queries, checked against their rows.

use everview_core::{Engine, Row, sql_paths};

use super::world::{Step, World, engine, take};

const FIELDS: [&str; 4] = ["g", "n", "t", "m"];

fn queries(world: &World) -> Vec<String> {
    world.statements.iter().map(|statement| statement.sql.ours.clone()).collect()
}

/// Returns the engine after the appends of a world, in which the events of a table may lack a field.
fn folded(world: &World, without: Option<(&str, &str)>) -> Engine {
    let mut engine = engine(&queries(world)).unwrap();
    for step in &world.steps {
        let Step::Append(events) = step else { continue };
        let mut events = events.clone();
        for (event_type, _, data) in &mut events {
            if let Some((_, field)) = without.filter(|(changed, _)| changed == event_type) {
                *data = data.replace(&format!("\"{field}\":"), "\"unread\":");
            }
        }
        take(&mut engine, &Step::Append(events));
    }
    engine
}

#[test]
fn a_field_that_is_reported_as_unread_changes_no_row() {
    let mut unread = 0;
    for seed in 0..150 {
        let world = World::generate(seed);
        let whole = folded(&world, None);
        let lineage = whole.lineage();
        let types: Vec<String> = whole.log().types().map(|(name, _)| name.into()).collect();
        for (event_type, field) in types.iter().flat_map(|name| FIELDS.map(|field| (name, field))) {
            let changed = folded(&world, Some((event_type, field)));
            for view in lineage.views().filter(|view| !lineage.reads(view, event_type, field)) {
                let rows =
                    |engine: &Engine| engine.view(view).unwrap().rows().collect::<Vec<Row>>();
                assert_eq!(
                    rows(&changed),
                    rows(&whole),
                    "seed {seed}: {event_type}.{field} in {view}"
                );
                unread +=
                    usize::from(view.starts_with('q') && whole.basis(&[view]).reads(event_type));
            }
        }
    }
    assert!(500 < unread, "only {unread} fields of tables that a query reads are unread");
}

#[test]
fn comments_and_aliases_change_no_lineage() {
    let reworded = |sql: &String| {
        let mut reworded = sql.clone();
        for path in
            sql_paths(sql).into_iter().rev().filter(|it| it.has_root("a") || it.has_root("b"))
        {
            reworded.insert_str(path.place.start, "/* it's l.g */ other_");
        }
        format!("-- r LEFT JOIN l, if that's needed\n{reworded}")
    };
    for seed in 0..300 {
        let queries = queries(&World::generate(seed));
        let reworded: Vec<_> = queries.iter().map(reworded).collect();
        let [one, other] =
            [&queries, &reworded].map(|it| format!("{:?}", engine(it).unwrap().lineage()));
        assert_eq!(one, other, "seed {seed}");
    }
}
