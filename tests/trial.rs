//! Events on trial leave no trace, and their errors are those that appending them gives.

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

/// Returns true if appending an event causes an error in `shares` or its sources, now or after a repair.
fn breaks(engine: &Engine, event: &NewEvent) -> bool {
    let mut after = engine.clone();
    after.append(Epoch::new(1), event).unwrap();
    let is_known = |key| engine.view("shares").unwrap().errors().any(|(known, _)| known == key);
    after.view("shares").unwrap().errors().any(|(key, _)| !is_known(key))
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
