//! The time of one more event, in views of some rows and of ten times as many.

use anyhow::{Context as _, Result, ensure};
use everview_core::{Engine, Epoch, NewEvent, ViewDefinition};
use everview_sync::definitions;
use serde_json::json;

use super::measure::{cpu_time, per_delta};

/// The numbers of events before the timed ones.
const SIZES: [usize; 2] = [10_000, 100_000];

/// Events are timed in so many groups of so many. The median group counts.
const GROUPS: usize = 15;
const GROUP_EVENTS: usize = 100;

const TABLE: &str = r#"views.t = { key = "subject", on.T.set = { v = "data.v", g = "data.g" } }"#;
const APPEND: &str =
    r#"views.a = { key = "type", on.T.append.last = { value = "data.v", limit = 1000 } }"#;
const TYPES: &str = r#"views.a = { key = "data.g", on."*".add = { events = "1" } }"#;

/// The derived views, each with the name of its figures. Each event adds a row, with the highest `v`.
const QUERIES: [(&str, &str); 10] = [
    ("join-order", "SELECT COUNT(*) FROM t a, t b, t c WHERE a.v = c.v AND b.v = c.v"),
    (
        "join-or",
        "SELECT COUNT(*) FROM t a, t b WHERE (a.v = b.v AND a.v < 10) OR (a.v = b.v AND b.v > 1000)",
    ),
    ("qualify", "SELECT subject, v FROM t QUALIFY ROW_NUMBER() OVER (ORDER BY v DESC) <= 10"),
    (
        "top",
        "SELECT subject, v FROM (SELECT *, ROW_NUMBER() OVER (ORDER BY v DESC) AS n FROM t) \
         WHERE n <= 10",
    ),
    ("sum", "SELECT subject, SUM(v) OVER (ORDER BY v) AS total FROM t"),
    ("number", "SELECT subject, ROW_NUMBER() OVER (ORDER BY v) AS n FROM t"),
    ("lag", "SELECT subject, v - LAG(v, 1, 0) OVER (ORDER BY v) AS step FROM t"),
    ("frame", "SELECT subject, AVG(v) OVER (ORDER BY v ROWS 6 PRECEDING) AS mean FROM t"),
    ("max", "SELECT subject FROM t WHERE v = (SELECT MAX(v) FROM t)"),
    ("median", "SELECT median(v) AS middle FROM t"),
];

/// Prints the figures of each view at each size.
pub(crate) fn run() -> Result<()> {
    let queries = QUERIES.map(|(name, sql)| (name, TABLE, Some(sql)));
    let mut report = json!({});
    for (name, table, sql) in
        queries.into_iter().chain([("append", APPEND, None), ("types", TYPES, None)])
    {
        let mut views = definitions::parse(table)?;
        views.views.extend(sql.map(|sql| ("a".into(), ViewDefinition::Query(sql.into()))));
        for (size, times) in SIZES.into_iter().zip(["1x", "10x"]) {
            let mut engine = Engine::default();
            engine.define(&views)?;
            for (figure, value) in measure(&mut engine, size, table == TYPES)? {
                report[format!("change-{name}-{figure}-{times}")] = value.into();
            }
            let view = engine.view("a").context("the view is missing")?;
            ensure!(view.failure().is_none() && view.rows().next().is_some(), "{name} has no rows");
        }
    }
    println!("{report}");
    Ok(())
}

/// Returns the microseconds an event up to a size and after it, and the bytes of texts an event.
fn measure(engine: &mut Engine, size: usize, has_types: bool) -> Result<[(&'static str, f64); 3]> {
    let event = |number: usize| NewEvent {
        id: number.to_string(),
        source: "/bench".into(),
        event_type: if has_types { format!("T{number}") } else { "T".into() },
        subject: format!("s{number}"),
        time: None,
        data: format!(r#"{{"v":{number},"g":{}}}"#, number % 100),
        attributes: Vec::new(),
    };
    let events: Vec<NewEvent> = (0..size + GROUPS * GROUP_EVENTS).map(event).collect();
    let (first, more) = events.split_at(size);
    let start = cpu_time();
    append(engine, first)?;
    // Every program looks for misspelt names once it has read its events.
    ensure!(engine.unmatched().is_empty(), "the definitions do not fit the events");
    let all = per_delta(cpu_time().saturating_sub(start), size)? / 1e3;
    let bytes = f64::from(u32::try_from(engine.memory().dictionary / size)?);
    let mut times = Vec::new();
    for group in more.chunks(GROUP_EVENTS) {
        let start = cpu_time();
        append(engine, group)?;
        times.push(per_delta(cpu_time().saturating_sub(start), group.len())? / 1e3);
    }
    times.sort_by(f64::total_cmp);
    Ok([("all", all), ("more", times[GROUPS / 2]), ("bytes", bytes)])
}

/// Appends events one at a time, so that all views are up to date after each.
fn append(engine: &mut Engine, events: &[NewEvent]) -> Result<()> {
    for event in events {
        engine.append(Epoch::new(1), event)?;
    }
    Ok(())
}
