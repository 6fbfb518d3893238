//! Events on trial leave no trace, and their errors are those that appending them gives.

use std::collections::BTreeMap;

use everview_core::{Engine, Epoch, Limits, NewEvent, Position, Read, Rng, Timestamp};
use everview_sync::definitions;

const VIEWS: &str = r#"
[views.sums]
key = "subject"
indexes = ["n"]
on.Added.add.n = "data.n"
on.Gone.delete = true
[views.recent]
key = "id"
retain.rows = 5
on.Added.set.stream = "subject"
[views.shares]
sql = "SELECT subject, 12 / n AS share FROM sums LEFT JOIN recent ON stream = subject"
[views.other]
key = "subject"
retain.time = "20 seconds"
on.Added.set.half = "1 / data.n"
[views.top]
sql = "SELECT sums.subject, n FROM sums JOIN other USING (subject) ORDER BY n DESC LIMIT 3"
"#;

fn event(rng: &mut Rng, id: u64) -> NewEvent {
    let n = if rng.below(60) == 0 {
        "\"x\"".into()
    } else {
        (rng.below(5).cast_signed() - 2).to_string()
    };
    NewEvent {
        id: id.to_string(),
        source: "/test".into(),
        event_type: if rng.below(6) == 0 { "Gone" } else { "Added" }.into(),
        subject: format!("s-{}", id / 50 + rng.below(8)),
        time: Some(Timestamp::from_millis(1_000 * (id + rng.below(30)).cast_signed())),
        data: format!(r#"{{"n":{n}}}"#),
        attributes: Vec::new(),
    }
}

/// Returns true if appending an event causes an error in `shares` or in a table view, now or after a repair.
fn breaks(engine: &Engine, event: &NewEvent) -> bool {
    let mut after = engine.clone();
    after.append(Epoch::new(1), event).unwrap();
    let is_known = |key| engine.view("shares").unwrap().errors().any(|(known, _)| known == key);
    after.view("shares").unwrap().errors().any(|(key, _)| !is_known(key))
        || after.quarantine().any(|it| it.position == after.head() && it.behind().is_none())
        || event.event_type == "Added" && event.data.contains('x')
}

#[test]
fn an_engine_with_trials_equals_one_without() {
    let mut rng = Rng::new(1);
    let mut plain = Engine::new(Limits {
        duplicate_window: 1,
        checkpoint_events: 300,
        kept: 10_000,
        ..Limits::default()
    });
    plain.define(&definitions::parse(VIEWS).unwrap()).unwrap();
    let subscription = plain.subscribe(&Read::new("shares")).unwrap();
    let mut tried = plain.clone();
    let mut broken = 0;
    // The log begins another segment on the way.
    for id in 0..4_200 {
        let events = [id, id + 1].map(|id| (event(&mut rng, id), 1));
        let mut trial = tried.trial(&["shares"]).unwrap();
        trial.fold(&events, None).unwrap();
        trial.undo();
        let breakage = trial.fold(&events[..1], Some("ann")).unwrap();
        trial.fold(&events[1..], None).unwrap();
        drop(trial);
        if id < 400 {
            assert_eq!(breakage.is_some(), breaks(&plain, &events[0].0), "{id}: {breakage:?}");
            broken += usize::from(breakage.is_some());
        }

        let written = event(&mut rng, id);
        let [expected, found] = [&mut plain, &mut tried].map(|engine| {
            engine.append(Epoch::new(1), &written).unwrap();
            let by_index = engine.query(&Read::new("sums").filter("n = 1"), None).unwrap().rows;
            let deltas = engine.poll(subscription, None).unwrap().deltas;
            (
                engine.digest(),
                by_index,
                deltas,
                engine.quarantined("sums"),
                engine.quarantined("other"),
            )
        });
        assert_eq!(found, expected, "{id}");
    }
    assert!(10 < broken);
    for position in [17, 4_096, 2_000].map(Position::new) {
        plain.seek(position);
        tried.seek(position);
        assert_eq!(tried.digest(), plain.digest());
    }
}

const USERS: &str = r#"
[views.users]
key = "subject"
unique = ["n"]
on.Added.set.n = "data.n"
on.Gone.delete = true
[views.signs]
sql = "SELECT subject, n * n AS square FROM users"
unique = ["square"]
"#;

/// Returns how many rows of `signs` have each square.
fn squares(engine: &Engine) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for row in engine.view("signs").unwrap().rows() {
        *counts.entry(row[1].to_string()).or_default() += 1;
    }
    counts
}

#[test]
fn only_new_duplicates_are_refused_whether_events_are_tried_or_checked_afterwards() {
    let mut rng = Rng::new(2);
    let mut engine = Engine::default();
    engine.define(&definitions::parse(USERS).unwrap()).unwrap();
    let mut refused = 0;
    for id in 0..300 {
        let mut new = event(&mut rng, id);
        new.subject = format!("s-{}", rng.below(4));
        new.data = format!(r#"{{"n":{}}}"#, rng.below(7).cast_signed() - 3);
        let before = squares(&engine);
        let mut plain = engine.clone();
        plain.append(Epoch::new(1), &new).unwrap();
        let is_more = |(square, count): (&String, &usize)| {
            1 < *count && before.get(square).is_none_or(|known| known < count)
        };
        let is_duplicate = squares(&plain).iter().any(is_more);

        let tried = engine.trial(&[]).unwrap().fold(&[(new.clone(), 1)], None).unwrap();
        let mut checked = engine.clone();
        checked.append(Epoch::new(1), &new).unwrap();
        let found = checked.check_appended(engine.head(), &[]).unwrap();

        // Two rows may be equal in `n` now, although their squares were equal before.
        let is_of_users = tried.as_ref().is_some_and(|it| it.view == "users");
        assert_eq!(tried.is_some(), is_duplicate || is_of_users, "{id}: {tried:?}");
        assert_eq!(found, tried, "{id}");
        assert_eq!(
            checked.digest(),
            if found.is_some() { engine.digest() } else { plain.digest() }
        );
        refused += usize::from(found.is_some());
        // Appended events are not checked, so some duplicates stay.
        if found.is_none() || rng.below(4) == 0 {
            engine.append(Epoch::new(1), &new).unwrap();
        }
    }
    assert!(20 < refused);
}
