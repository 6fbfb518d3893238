//! Derived views have the same rows as `SQLite` returns for the same `SELECT` over the same tables,
//! after any events and rewinds.
//!
//! `EVERVIEW_ORACLE_CASES` sets the number of cases, and `EVERVIEW_ORACLE_SEED` the first seed. A
//! case is one statement that is checked after one step.

mod dialects;
mod forms;
mod generate;
mod joins;
mod lineage;
mod lists;
mod nested;
mod overs;
mod windows;
mod world;

use std::env;

use everview_sync::definitions;
use sqlparser::dialect::GenericDialect;
use sqlparser::parser::Parser;
use world::World;

fn number(name: &str) -> Option<u64> {
    env::var(name).ok()?.parse().ok()
}

#[test]
fn derived_views_have_the_rows_that_sqlite_returns() {
    let wanted = number("EVERVIEW_ORACLE_CASES").unwrap_or(50_000);
    let mut seed = number("EVERVIEW_ORACLE_SEED").unwrap_or(0);
    let mut cases = 0;
    while cases < wanted {
        let world = World::generate(seed);
        match world.check() {
            Ok(checked) => cases += checked,
            Err(failure) => panic!("seed {seed}: {}", world.shrunk(failure)),
        }
        seed += 1;
    }
}

#[test]
fn a_row_that_sqlite_lacks_fails_the_check() {
    let mut noticed = 0;
    for seed in 0..20 {
        let world = World { lacks: Some("a"), ..World::generate(seed) };
        noticed += u64::from(world.check().is_err());
    }
    assert!(noticed > 10, "{noticed} of 20 worlds notice that a row is missing");
}

#[test]
fn a_failure_is_reduced_to_the_steps_that_cause_it() {
    let failing = |seed| {
        let world = World { lacks: Some("a"), ..World::generate(seed) };
        Some((world.check().err()?, world))
    };
    let (failure, world) = (0..20).find_map(failing).unwrap();
    let told = world.shrunk(failure);
    assert!(told.contains("SELECT") && told.contains("expected"), "{told}");
    assert!(told.matches("\n  ").count() <= 4, "{told}");
}

/// Returns an error unless the standard parser accepts a statement.
fn is_standard(sql: &str) -> Result<(), String> {
    Parser::parse_sql(&GenericDialect {}, sql).map(drop).map_err(|error| format!("{error}: {sql}"))
}

#[test]
fn accepted_statements_are_valid_for_a_standard_parser() {
    for seed in 0..300 {
        for statement in World::generate(seed).statements {
            assert_eq!(is_standard(&statement.sql.ours), Ok(()));
        }
    }
    for guide in [include_str!("../docs/reference/views.md"), include_str!("../README.md")] {
        for block in guide.split("```toml\n").skip(1) {
            let block = block.split("```").next().unwrap();
            let Ok(definitions) = definitions::parse(block) else { continue };
            for (_, view) in definitions.views {
                if let everview_core::ViewDefinition::Query(sql) = view {
                    assert_eq!(is_standard(&sql), Ok(()));
                }
            }
        }
    }
    for expr in include_str!("oracle/expressions.txt").lines() {
        let sql = format!("SELECT {expr} AS c FROM l");
        assert_eq!(is_standard(&sql), Ok(()));
        assert_eq!(world::accepts(&sql), Ok(()));
    }
}
