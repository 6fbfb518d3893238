//! Erasures that copy rows, against a replay of the erased log.

use std::fmt::Write as _;

use everview_core::{Engine, NewEvent, Position, Rng, Timestamp};

use super::rig::Rig;
use super::{compare_head, compare_past, compare_snapshot};
use crate::views::{PointInTime, RewoundViews, is_local, source_of};

/// The erased stream. Its name, source, ids, values and one of its fields have this text too.
const SECRET: &str = "secret";
const EVENTS: u64 = 2_400;

const LOCAL: [&str; 4] = [
    "key = 'subject'",
    "key = ['type', 'subject']",
    "key = ['subject', 'data.k']",
    "key = ['subject', 'item']\neach = 'data.items'",
];
const NOT_LOCAL: [&str; 4] = [
    "key = 'data.k'",
    "key = 'type'",
    "key = 'subject'\nretain.rows = 40",
    "key = 'subject'\nretain.time = '5 minutes'",
];
const CLAUSES: [&str; 5] = [
    "on.Set.add.sum = 'data.n'",
    "on.Set.append.notes = { value = 'data.note', limit = 30 }",
    "on.Gone = { when = 'data.n < 70', delete = true }",
    "on.'*'.add.events = '1'",
    "on.Bad.add.bad = 'data.note'",
];

/// These read no type that the erased stream has.
const UNAFFECTED: &str =
    "[views.rare]\nkey = 'data.k'\non.Rare.set.at = 'position'\nretain.rows = 5\n";

/// Returns table views with these keys and random clauses, and derived views over them.
fn views(keys: &[&str], rng: &mut Rng) -> String {
    let mut text = UNAFFECTED.to_owned();
    for (number, key) in keys.iter().enumerate() {
        let clauses: Vec<_> = CLAUSES.into_iter().filter(|_| 0 < rng.below(3)).collect();
        let set = "note = 'data.note', at = 'position', v = 'stream_version', t = 'time', i = 'id', e = 'epoch'";
        let sql = format!("SELECT v, COUNT(*) AS n, MAX(note) AS note FROM t{number} GROUP BY v");
        writeln!(text, "[views.t{number}]\n{key}\non.Set.set = {{ {set} }}").unwrap();
        writeln!(text, "{}\n[views.d{number}]\nsql = '{sql}'", clauses.join("\n")).unwrap();
    }
    text
}

fn event(rng: &mut Rng, position: u64) -> NewEvent {
    let is_secret = 1_100 < position && rng.below(50) == 0;
    let name = if is_secret { SECRET.into() } else { format!("s-{}", rng.below(60)) };
    let event_type = match rng.below(100) {
        0 if !is_secret => "Bad",
        1..5 if !is_secret => "Rare",
        5..15 => "Gone",
        _ => "Set",
    };
    let mut own_or = |usual| if is_secret && rng.below(3) == 0 { SECRET } else { usual };
    let source = own_or("test").into();
    let field = own_or("field");
    let k = rng.below(6);
    let n = rng.below(100);
    NewEvent {
        id: format!("{name}/{position}"),
        source,
        event_type: event_type.into(),
        time: Some(Timestamp::from_millis(1_000 * position.cast_signed())),
        data: format!(
            r#"{{"k":{k},"n":{n},"note":"{name} {n}","items":[{k},9],"more":{{"{field}":1}}}}"#
        ),
        subject: name,
        attributes: Vec::new(),
    }
}

async fn filled(views: &str, event: fn(&mut Rng, u64) -> NewEvent, rng: &mut Rng) -> Rig {
    let mut rig = Rig::new(views, 64 << 10, false).without_code();
    rig.event = event;
    rig.append(rng, EVENTS).await;
    rig
}

fn has_secret(bytes: &[u8]) -> bool {
    memchr::memmem::find(bytes, SECRET.as_bytes()).is_some()
}

/// Erases a stream while events arrive, and compares everything. Returns the position before the first
/// event that the views have in memory afterwards, which is the start unless rows were copied.
async fn erase_and_compare(rig: &mut Rig, stream: &str, rng: &mut Rng) -> Position {
    let mut preparation = rig.prepare_erasure(stream);
    rig.append(rng, 100).await;
    assert!(preparation.ready().await);
    rig.erase(stream);
    preparation.ended().await;
    assert!(preparation.effects().await.is_some());

    compare_head(rig).await;
    compare_snapshot(rig).await;
    let quarantine = |engine: &mut Engine| -> Vec<_> {
        engine.quarantine().map(|it| (it.position, it.view.clone(), it.error.to_string())).collect()
    };
    assert_eq!(
        rig.views.run_on_latest(quarantine).await.unwrap(),
        quarantine(&mut rig.whole.engine)
    );
    let state = rig.views.run_on_latest(|engine| {
        let mut dump = engine.image().unwrap();
        let bytes: Vec<_> = std::iter::from_fn(|| dump.next_piece(engine)).flatten().collect();
        (engine.log().base(), engine.log().version("$erased-0"), bytes)
    });
    let (base, version, next_snapshot) = state.await.unwrap();
    assert_eq!(version, rig.whole.engine.log().version("$erased-0"));
    let mut files = rig.files().into_iter().flat_map(std::fs::read).chain([next_snapshot]);
    assert_eq!(files.any(|bytes| has_secret(&bytes)), !stream.contains(SECRET));
    compare_past(rig, PointInTime::Time(Timestamp::from_millis(1_500_000))).await;
    base
}

#[tokio::test]
async fn generated_views_equal_a_replay_and_no_file_keeps_a_text_of_the_subject() {
    for seed in 0..8 {
        let mut rng = Rng::new(seed as u64);
        let mut keys = vec![LOCAL[seed % 4]];
        keys.extend(NOT_LOCAL.get(seed));
        let mut rig = filled(&views(&keys, &mut rng), event, &mut rng).await;
        assert!(is_local(&rig.whole.engine, "t0") && !is_local(&rig.whole.engine, "t1"));

        assert!(EVENTS <= erase_and_compare(&mut rig, SECRET, &mut rng).await.get(), "seed {seed}");

        rig.append(&mut rng, 200).await;
        rig.restart();
        compare_head(&rig).await;
    }
}

#[tokio::test]
async fn local_views_need_few_events_and_keep_the_layouts_that_other_streams_have() {
    let mut rng = Rng::new(1);
    let views = "[views.t]\nkey = 'subject'\non.Gone.set.a = 'data.noet'\n";
    let mut rig = filled(&[views, UNAFFECTED].concat(), event, &mut rng).await;
    let read = rig.events_read();

    let mut preparation = rig.prepare_erasure("s-3");
    assert!(preparation.ready().await);

    // The stream has the type `Rare`, so one view is folded again.
    assert!(EVENTS <= rig.events_read() - read);
    rig.define(views, &mut rng).await;
    let read = rig.events_read();
    let mut preparation = rig.prepare_erasure("s-3");
    assert!(preparation.ready().await);
    assert!(rig.events_read() - read < EVENTS, "{}", rig.events_read() - read);
    let before = rig.whole.engine.unmatched();
    rig.erase("s-3");
    let unmatched = rig.views.run_on_latest(|engine| engine.unmatched()).await.unwrap();
    assert!(!unmatched.is_empty());
    assert_eq!(unmatched, before);
}

#[tokio::test]
async fn a_stream_may_have_no_events_or_quarantined_or_upcast_ones() {
    let refusing =
        "[views.t]\nkey = 'subject'\non.Gone.add.bad = 'data.note'\non.Set.set.n = 'data.n'\n";
    let upcasting = "[upcasters.Gone]\nto = 'Rare'\n";
    for (views, stream) in [(refusing, "compacted"), (refusing, SECRET), (upcasting, SECRET)] {
        let mut rng = Rng::new(2);
        let mut rig = filled(&[views, UNAFFECTED].concat(), event, &mut rng).await;
        erase_and_compare(&mut rig, stream, &mut rng).await;
    }
}

#[tokio::test]
async fn a_plain_table_is_local_unless_another_source_has_written_its_types() {
    fn change(rng: &mut Rng, position: u64) -> NewEvent {
        let event = event(rng, position);
        NewEvent {
            source: source_of("t"),
            event_type: if event.event_type == "Gone" { "t.deleted" } else { "t.updated" }.into(),
            data: format!(r#"{{"id":"{}","n":{position}}}"#, event.subject),
            subject: format!("t/{}", event.subject),
            ..event
        }
    }
    let mut rng = Rng::new(3);
    let mut rig = filled("[tables.t]\nkey = 'id'\ncolumns = ['n']\n", change, &mut rng).await;

    assert!(EVENTS <= erase_and_compare(&mut rig, "t/secret", &mut rng).await.get());

    assert!(is_local(&rig.whole.engine, "t"));
    rig.event = |rng, position| NewEvent { source: "test".into(), ..change(rng, position) };
    rig.append(&mut rng, 1).await;
    assert!(!is_local(&rig.whole.engine, "t"));
}

#[tokio::test]
async fn reactions_keep_the_events_after_their_cursor() {
    let mut rng = Rng::new(4);
    let mut rig = filled(&views(&LOCAL[..1], &mut rng), event, &mut rng).await;
    let cursor = Position::new(EVENTS);
    rig.views.run_in_past(Some(cursor), |_: &mut RewoundViews<'_>| ()).await.unwrap();
    rig.append(&mut rng, 700).await;

    assert_eq!(erase_and_compare(&mut rig, SECRET, &mut rng).await, cursor);
}
