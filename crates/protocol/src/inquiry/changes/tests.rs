use std::collections::BTreeMap;

use everview_core::{Epoch, NewEvent, Rng};

use super::*;
use crate::inquiry::key::text_from_key;
use crate::inquiry::rows::text;
use crate::session::RowChange;
use everview_sync::definitions::parse;

const VIEWS: &str = r#"
[views.totals]
sql = "SELECT COUNT(*) AS accounts, SUM(cents) AS cents FROM accounts"

[views.accounts]
key = "subject"
on.Closed.delete = true
[[views.accounts.on.Paid]]
when = "data.cents > 0"
add = { cents = "data.cents" }
[[views.accounts.on.Paid]]
when = "cents > 100"
set = { is_rich = "true" }

[views.shares]
key = "subject"
on.Paid.set = { share = "100 / data.cents" }

[views.tags]
key = "item"
each = "data.tags"
on.Paid.add = { uses = "1" }

[views.latest]
key = "subject"
retain = { rows = 2 }
on.Seen.set = { seen = "true" }
"#;

fn event(id: u64, event_type: &str, subject: &str, data: &str) -> NewEvent {
    NewEvent {
        id: id.to_string(),
        source: "/test".into(),
        event_type: event_type.into(),
        subject: subject.into(),
        time: None,
        data: data.into(),
        attributes: Vec::new(),
    }
}

fn folded(events: &[NewEvent]) -> Engine {
    let mut engine = Engine::default();
    engine.define(&parse(VIEWS).unwrap()).unwrap();
    for event in events {
        engine.append(Epoch::new(1), event).unwrap();
    }
    engine
}

fn rows(engine: &Engine, view: &str) -> BTreeMap<String, Vec<String>> {
    let rows = engine.view(view).unwrap().keyed(0, usize::MAX);
    rows.map(|(key, row)| (text_from_key(&key), row.iter().map(text).collect())).collect()
}

#[test]
fn the_changes_are_the_difference_of_two_independent_folds() {
    let mut rng = Rng::new(7);
    let mut index = |bound: usize| usize::try_from(rng.below(bound as u64)).unwrap();
    let random = |id| {
        let event_type = ["Paid", "Paid", "Closed", "Seen", "Other"][index(5)];
        let tags = [r#"["a","b","a"]"#, "[]", r#"["c"]"#][index(3)];
        let data = format!(r#"{{"cents":{},"tags":{tags}}}"#, 30 * index(6));
        event(id, event_type, &format!("s{}", index(6)), &data)
    };
    let events: Vec<NewEvent> = (0..120).map(random).collect();
    let mut whole = folded(&events);
    let digest = whole.digest();
    let mut changed_rows = 0;
    for count in 1..=events.len() {
        let (before, after) = (folded(&events[..count - 1]), folded(&events[..count]));
        let found = changes(&mut whole, count as u64).unwrap();
        assert_eq!(found.views.len(), 5);
        for ViewChanges { view, rows: page, .. } in found.views {
            let mut rows_now = rows(&before, &view);
            for row in page.into_iter().flat_map(|page| page.rows) {
                let old = row.cells.iter().map(|it| it.before.as_ref().unwrap_or(&it.text).clone());
                let old = (row.change != RowChange::Added).then(|| old.collect::<Vec<_>>());
                assert_eq!(rows_now.remove(&row.key), old, "{view} before event {count}");
                let new: Vec<String> = row.cells.into_iter().map(|cell| cell.text).collect();
                if row.change != RowChange::Removed {
                    assert_ne!(old.as_ref(), Some(&new));
                    rows_now.insert(row.key, new);
                }
                changed_rows += 1;
            }
            assert_eq!(rows_now, rows(&after, &view), "{view} after event {count}");
        }
    }
    assert!(100 < changed_rows);
    assert_eq!((whole.position().get(), whole.digest()), (120, digest));
}

#[test]
fn each_view_has_its_reason() {
    let mut engine = folded(&[
        event(1, "Paid", "a", r#"{"cents":60,"tags":[]}"#),
        event(2, "Paid", "a", r#"{"cents":60,"tags":["x"]}"#),
        event(3, "Paid", "b", r#"{"cents":0}"#),
        event(4, "Other", "a", "{}"),
    ]);
    let mut reason = |position, view: &str| {
        let views = changes(&mut engine, position).unwrap().views;
        views.into_iter().find(|it| it.view == view).unwrap().reason
    };
    let adds = "on.Paid.when = \"data.cents > 0\"\non.Paid.add = { cents = \"data.cents\" }";
    let marks = "on.Paid.when = \"cents > 100\"\non.Paid.set = { is_rich = \"true\" }";
    let conditions = vec!["data.cents > 0".into(), "cents > 100".into()];

    // The second condition holds at the head, but did not at the first event.
    assert_eq!(reason(1, "accounts"), ChangeReason::Applied(vec![adds.into()]));
    assert_eq!(reason(2, "accounts"), ChangeReason::Applied(vec![adds.into(), marks.into()]));
    assert_eq!(reason(3, "accounts"), ChangeReason::ConditionsFalse(conditions));
    assert_eq!(reason(4, "accounts"), ChangeReason::NotRead);
    assert_eq!(reason(4, "latest"), ChangeReason::NotRead);
    assert_eq!(reason(1, "tags"), ChangeReason::NoElements("data.tags".into()));
    assert_eq!(reason(1, "totals"), ChangeReason::Derived(vec!["accounts".into()]));
    assert_eq!(reason(3, "totals"), ChangeReason::Derived(Vec::new()));
    let refused = reason(3, "shares");
    assert!(matches!(refused, ChangeReason::Quarantined(Some(error)) if error.contains("zero")));
    assert_eq!((changes(&mut engine, 0), changes(&mut engine, 5)), (None, None));
}

#[test]
fn own_views_come_before_those_that_were_proposed() {
    let own = "[views.events_by_shop]\nkey = \"data.shop\"\non.\"*\".add = { events = \"1\" }\n";
    let mut engine = Engine::default();
    engine.append(Epoch::new(1), &event(1, "Paid", "a", r#"{"shop":"x","cents":5}"#)).unwrap();
    let text = crate::proposal::propose_table(engine.log()) + own;
    engine.define(&parse(&text).unwrap()).unwrap();
    let views = changes(&mut engine, 1).unwrap().views;
    let names: Vec<_> = views.iter().map(|it| &*it.view).collect();
    assert_eq!(names, ["events_by_shop", "records", "streams", "events_by_type"]);
}
