use everview_core::{Engine, Epoch, NewEvent};

use super::{Comparison, DryRun, ViewChange, ViewFate, check};
use everview_sync::definitions::parse;

const VIEWS: &str = r#"[views.orders]
key = "subject"
[views.orders.on.Added]
add = { items = "data.quantity" }
[views.total]
sql = "SELECT SUM(items) AS items FROM orders"
[views.doubled]
sql = "SELECT 2 * items AS items FROM total"
[views.kinds]
key = "type"
on."*".add = { events = "1" }
"#;

fn engine(text: &str) -> Engine {
    let mut engine = Engine::default();
    engine.define(&parse(text).unwrap()).unwrap();
    let events = [("a", "1"), ("b", "\"two\""), ("b", "5"), ("c", "0")];
    for (id, (subject, quantity)) in events.into_iter().enumerate() {
        let event = NewEvent {
            id: id.to_string(),
            source: "/shop".into(),
            event_type: "Added".into(),
            subject: subject.into(),
            time: None,
            data: format!(r#"{{"quantity":{quantity}}}"#),
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).unwrap();
    }
    engine
}

/// Returns the dry run of a draft, which is the same for steps of any size.
fn dry_run(draft: &str) -> DryRun {
    let [short, long] = [1, usize::MAX].map(|rows| {
        let before = engine(VIEWS);
        let mut after = engine(draft);
        let mut comparison = Comparison::new(&before, &after);
        while !comparison.step(&before, &after, rows) {}
        comparison.finish((&before, &mut after), draft, None)
    });
    assert_eq!(short, long);
    short
}

fn counts(view: &ViewChange) -> (ViewFate, [u64; 4]) {
    (view.change, [view.added, view.removed, view.changed, view.cells])
}

#[test]
fn a_repair_names_the_events_the_cells_and_the_views_that_read_them() {
    let mended = "CASE WHEN data.quantity = 'two' THEN 2 ELSE data.quantity END";
    let run = dry_run(&VIEWS.replace("data.quantity", mended));

    assert_eq!((run.repaired, run.newly_refused, run.still_refused), (2, 0, 0));
    let expected = [
        (ViewFate::Edited, [1, 0, 0, 0]),
        (ViewFate::Rebuilt, [0, 0, 1, 1]),
        (ViewFate::Rebuilt, [0, 0, 1, 1]),
        (ViewFate::Same, [0; 4]),
    ];
    assert_eq!(run.views.iter().map(counts).collect::<Vec<_>>(), expected);
    assert_eq!(run.views[2].reads, ["orders", "total"]);
    let cell = &run.views[1].rows[0].cells[0];
    assert_eq!((cell.before.as_deref(), cell.after.as_deref()), (Some("1"), Some("8")));
    let event = &run.refused[0];
    let place = event.expression.as_ref().unwrap();
    assert_eq!((event.position, place.line, place.column, &*place.message), (2, 4, 18, mended));
    assert!(event.before.as_ref().unwrap().contains("expected") && event.after.is_none());
    assert_eq!(event.effect.as_ref().unwrap()[0].after.as_deref(), Some("2"));
}

#[test]
fn events_that_only_the_draft_refuses_are_told_from_those_that_stay_refused() {
    let run = dry_run(&VIEWS.replace("data.quantity", "1 / data.quantity"));

    assert_eq!((run.repaired, run.newly_refused, run.still_refused), (0, 1, 2));
    assert_eq!(counts(&run.views[0]), (ViewFate::Edited, [0, 1, 0, 0]));
    assert!(run.refused[2].after.as_ref().unwrap().contains("by zero"));
}

#[test]
fn other_keys_columns_and_views_are_counted() {
    let rekeyed = dry_run(&VIEWS.replace(r#""type""#, r#"["type", "subject"]"#));
    assert_eq!(counts(&rekeyed.views[3]), (ViewFate::Edited, [3, 1, 0, 0]));

    let renamed = dry_run(&VIEWS.replace("events =", "seen ="));
    let view = &renamed.views[3];
    assert_eq!(counts(view), (ViewFate::Edited, [0, 0, 1, 2]));
    assert_eq!([&view.added_columns, &view.removed_columns], [&["seen"], &["events"]]);

    let replaced = dry_run("views.ids = { key = 'id', on.Added.set.n = 'data.quantty' }");
    assert_eq!(counts(&replaced.views[0]), (ViewFate::Added, [4, 0, 0, 0]));
    assert_eq!(counts(&replaced.views[1]), (ViewFate::Removed, [0, 2, 0, 0]));
    assert_eq!(replaced.repaired, 0, "removing a view repairs nothing");
    assert_eq!((replaced.warnings[0].line, replaced.warnings[0].column), (1, 45));
}

#[test]
fn a_mistake_is_at_its_line_and_column_however_its_text_is_written() {
    let table = "[views.t]\nkey = 'id'\non.'a.b'.set.n = '1'\n";
    let drafts = [
        "[views.t]\nkey = ^\n".to_owned(),
        "[views.t]\nkey = 'id'\non.'a.b'.set = { 'é' = '1', n = '1 + ^)' }".to_owned(),
        "[views.t]\nkey = 'id'\non.A = [{ set.n = '1' }, { when = '1 = ^)' }]".to_owned(),
        "[views.t]\nkey = 'id'\non.A.append.n = { value = '1 + ^)', limit = 1 }".to_owned(),
        format!(
            "{table}[views.q]\nsql = \"\"\"\nSELECT '\\u00e9\\\"', \\\n  n,\n  ^m FROM t\"\"\""
        ),
        format!("{table}[views.q]\nsql = '''\r\nSELECT '\\n', n\r\nFROM ^missing'''"),
        r#"{"views":{"q":{"sql":"SELECT\n\"a\" FROM ^missing"}}}"#.to_owned(),
    ];
    let mut engine = engine(VIEWS);
    let digest = engine.digest();
    for marked in drafts {
        let before = &marked[..marked.find('^').unwrap()];
        let column = before.rsplit('\n').next().unwrap().chars().count() + 1;
        let mistake = check(&mut engine, &marked.replace('^', "")).unwrap_err();
        let expected = (before.split('\n').count(), column);
        assert_eq!((mistake.line, mistake.column), expected, "{marked}: {mistake}");
        assert!(!mistake.message.contains("byte"), "{mistake}");
    }
    assert_eq!(check(&mut engine, table), Ok(parse(table).unwrap()));
    assert_eq!((engine.digest(), engine.building()), (digest, None));
}
