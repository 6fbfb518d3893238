//! Tests of views that forget their past, against an engine that has all of it.

mod erasure;
pub(crate) mod rig;

use std::fs;

use everview_core::{OverBudget, Read, Rng, Selection, Timestamp};
use everview_protocol::proposal::propose;
use everview_sync::definitions;

use super::*;
use rig::{Rig, VIEWS, rows};

/// Definitions with a table view that needs the past, and with only another derived view.
const OTHER_TABLE: &str = "[views.firsts]\nkey = 'data.k'\non.Set.min.version = 'stream_version'\n";
const OTHER_QUERY: &str = "[views.large]\nsql = 'SELECT k FROM latest WHERE n > 50'\n";

/// A view of 100 rows that keeps the last id, and a queue whose rows come and go.
const SMALL: &str = "[views.latest]\nkey = 'data.k'\non.Set.set.id = 'id'\n\
    [views.queue]\nkey = 'subject'\non.'*'.set.k = 'data.k'\nretain.rows = 50\n";

async fn compare_head(rig: &Rig) {
    let found = rig.views.run_on_latest(|engine| (engine.position(), rows(engine))).await.unwrap();
    assert_eq!(found, (rig.whole.engine.head(), rows(&rig.whole.engine)));
    assert_eq!(rig.views.state().failure, None);
}

async fn compare_past(rig: &mut Rig, point: PointInTime) {
    let found = rig.views.run_at(point, |engine, at| (engine.position(), at, rows(engine))).await;
    let whole = &mut rig.whole.engine;
    let (position, at) = point.find(whole.log()).unwrap();
    whole.seek(position);
    assert_eq!(found.unwrap(), (position, at, rows(whole)), "{point:?}");
    whole.seek(whole.head());
}

async fn compare_why(rig: &mut Rig) {
    let why = |engine: &mut Engine| engine.why("latest", &[7.into()], "sum", 10).unwrap();
    assert_eq!(rig.views.run(why).await.unwrap(), why(&mut rig.whole.engine));
}

async fn compare_snapshot(rig: &Rig) {
    let bytes = rig.views.run_with_archive(|engine, archive| archive.snapshot(engine)).await;
    let mut restored = rig.whole.engine.blank().unwrap();
    restored.resume(&bytes.unwrap().unwrap()).unwrap();
    assert_eq!(rows(&restored), rows(&rig.whole.engine));
    let whole = rig.whole.engine.log();
    assert!(whole.streams().all(|(name, version)| restored.log().version(name) == version));
}

/// Damages or removes some files, while the node runs or before it starts.
fn damage(rig: &Rig, rng: &mut Rng) {
    for file in rig.files() {
        let Ok(mut bytes) = fs::read(&file) else { continue };
        let place = usize::try_from(rng.below(bytes.len() as u64 + 1)).unwrap();
        match rng.below(6) {
            0 => drop(fs::remove_file(&file)),
            1 => fs::write(&file, &bytes[..place]).unwrap(),
            2 if place < bytes.len() => {
                bytes[place] ^= 1;
                fs::write(&file, bytes).unwrap();
            }
            _ => {}
        }
    }
}

async fn run_seed(seed: u64) {
    let mut rng = Rng::new(seed);
    let mut rig = Rig::new(VIEWS, [96 << 10, 640 << 10][usize::from(seed % 2 == 1)], seed % 4 < 2);
    let mut steps: Vec<u64> = (0..8).collect();
    steps.sort_by_cached_key(|_| rng.below(100));
    rig.append(&mut rng, 9_000).await;
    for step in steps {
        let events = 200 + rng.below(2_000);
        rig.append(&mut rng, events).await;
        match step {
            0 | 1 => rig.restart(),
            2 => {
                damage(&rig, &mut rng);
                rig.restart();
            }
            3 => damage(&rig, &mut rng),
            4 => rig.erase("s-3"),
            5 => rig.define(&[VIEWS, OTHER_TABLE].concat(), &mut rng).await,
            6 => rig.define(&[VIEWS, OTHER_QUERY].concat(), &mut rng).await,
            _ => {
                compare_why(&mut rig).await;
                rig.append(&mut rng, 500).await;
                compare_head(&rig).await;
                rig.restart();
            }
        }
        compare_head(&rig).await;
        let head = rig.whole.engine.head().get();
        for position in [rng.below(head), head - rng.below(300)] {
            compare_past(&mut rig, PointInTime::Position(Position::new(position))).await;
        }
        let time = Timestamp::from_millis(1_000 * rng.below(head + 50).cast_signed());
        compare_past(&mut rig, PointInTime::Time(time)).await;
    }
    compare_snapshot(&rig).await;
    let erased = |engine: &mut Engine| engine.log().version("$erased-0");
    assert_eq!(rig.views.run_on_latest(erased).await.unwrap(), erased(&mut rig.whole.engine));
    assert!(rig.views.run_on_latest(|engine| engine.log().is_window()).await.unwrap());
    let refused = |view| rig.whole.engine.quarantined(view);
    assert!(["latest", "lengths"].map(refused).iter().all(|count| 1 < *count), "{seed}");
}

#[tokio::test]
async fn views_that_forget_answer_as_an_engine_with_all_events() {
    for seed in 0..if std::env::var_os("EVERVIEW_FULL").is_some() { 12 } else { 1 } {
        run_seed(2 * seed).await;
    }
}

#[tokio::test]
async fn so_do_views_with_a_window_of_several_segments() {
    for seed in 0..if std::env::var_os("EVERVIEW_FULL").is_some() { 12 } else { 1 } {
        run_seed(2 * seed + 3).await;
    }
}

#[tokio::test]
async fn memory_and_a_start_do_not_grow_with_the_log() {
    let mut rig = Rig::new(SMALL, 128 << 10, false).without_code();
    let mut rng = Rng::new(1);
    let read = Read::new("latest");
    let number = rig.views.run_on_latest(move |engine| engine.subscribe(&read)).await.unwrap();
    let number = number.unwrap();
    let mut known = std::collections::BTreeMap::new();
    let mut peak_bytes = 0;
    for _ in 0..30 {
        rig.append(&mut rng, 1_000).await;
        let looked = rig.views.run_on_latest(move |engine| {
            (engine.views_bytes() + engine.window_bytes(), engine.poll(number, None).unwrap())
        });
        let (bytes, batch) = looked.await.unwrap();
        peak_bytes = peak_bytes.max(bytes);
        for delta in batch.deltas {
            assert_eq!(known.insert(delta.key, delta.after.unwrap()), delta.before);
        }
    }
    let whole = &rig.whole.engine;
    assert!(known.into_values().eq(whole.view("latest").unwrap().rows()));
    assert!(peak_bytes < (whole.views_bytes() + whole.window_bytes()) / 3, "{peak_bytes}");
    assert!(rig.disk_bytes() < 128 * 30_000);

    rig.restart();
    compare_head(&rig).await;
    assert!(rig.events_read() < 4_000, "{}", rig.events_read());
    compare_past(&mut rig, PointInTime::Time(Timestamp::from_millis(9_000_000))).await;
    assert!(rig.events_read() < 10_000, "{}", rig.events_read());
    let unmatched = rig.views.run_on_latest(|engine| engine.unmatched()).await.unwrap();
    assert_eq!(unmatched, rig.whole.engine.unmatched());

    let before = rig.events_read();
    let text = [SMALL, "[views.n]\nsql = 'SELECT COUNT(*) FROM queue'"];
    rig.define(&text.concat(), &mut rng).await;
    rig.restart();
    compare_head(&rig).await;
    assert!(rig.events_read() < 4_000 && before < 10_000, "derived views need no past");
}

#[tokio::test]
async fn rows_beyond_the_memory_make_their_view_fail_or_refuse_their_definitions() {
    let large =
        [SMALL, "[views.all]\nkey = 'id'\non.'*'.set.text = 'id || id || id || id'\n"].concat();
    let mut rig = Rig::new(SMALL, 64 << 10, false).without_code();
    let mut rng = Rng::new(2);
    rig.budget.bytes = 3 << 20;
    rig.restart();
    rig.append(&mut rng, 12_000).await;

    let error = rig.begin_define(&large, &mut rng).await.unwrap();
    assert_eq!(error.view, "all", "{error}");
    compare_head(&rig).await;

    rig.definitions = definitions::parse(&large).unwrap();
    rig.restart();
    rig.append(&mut rng, 6_000).await;
    let found = rig.views.run_on_latest(|engine| {
        let failures: Vec<_> = engine.views().map(everview_core::View::failure).collect();
        (failures, engine.view("latest").unwrap().digest())
    });
    let (failures, digest) = found.await.unwrap();
    assert_eq!(failures, [None, None, Some(OverBudget::Together { bytes: rig.budget.views() })]);
    assert_eq!(digest, rig.whole.engine.view("latest").unwrap().digest());
}

#[tokio::test]
async fn a_large_view_of_the_far_past_has_its_digest_from_several_steps() {
    let columns: Vec<_> = (0..100).map(|it| format!("on.Set.set.c{it} = 'data.n'")).collect();
    let views = format!("[views.wide]\nkey = 'id'\n{}", columns.join("\n"));
    let mut rig = Rig::new(&views, 1 << 20, false).without_code();
    rig.append(&mut Rng::new(1), 5_000).await;
    let digest = |engine: &mut Engine, _| engine.view("wide").unwrap().digest();
    for position in [2_000, 3_000, 2_900].map(Position::new) {
        assert!(position < rig.views.run_on_latest(|it| it.log().base()).await.unwrap());
        let point = PointInTime::Position(position);
        let found = rig.views.run_at_in(PastEngine::Shared, point, Some("wide".into()), digest);
        rig.whole.engine.seek(position);
        assert_eq!(found.await.unwrap(), digest(&mut rig.whole.engine, None));
    }
}

#[tokio::test]
async fn long_queries_of_the_far_past_find_the_rows_of_their_own_positions() {
    let views = "[views.all]\nkey = 'id'\non.Set.set.n = 'data.n'\n";
    let mut rig = Rig::new(views, 1 << 20, false).without_code();
    rig.append(&mut Rng::new(1), 40_000).await;
    let base = rig.views.run_on_latest(|it| it.log().base()).await.unwrap();
    let top = || Selection::new("all").order("n DESC").limit(10).counted();
    let find = |position: Position| {
        assert!(position < base);
        let (point, select) = (PointInTime::Position(position), Box::new(move |_: &_| Some(top())));
        rig.views.find_at(PastEngine::Shared, point, "all".into(), select)
    };
    let positions = [20_000, 30_000, 29_000].map(Position::new);
    let found = tokio::join!(find(positions[0]), find(positions[1]), find(positions[2]));
    for (position, found) in positions.into_iter().zip(<[_; 3]>::from(found)) {
        let found = found.unwrap().0.unwrap().unwrap();
        rig.whole.engine.seek(position);
        let expected = rig.whole.engine.find(&top(), None).unwrap();
        assert!(expected.matching > Some(scans::SHORT_ROWS));
        assert_eq!((found.keys, found.matching), (expected.keys, expected.matching));
    }
}

#[tokio::test]
async fn files_are_encrypted_and_do_not_outlive_an_erasure_or_another_history() {
    let has_name = |rig: &Rig| {
        let has_it = |bytes: Vec<u8>| bytes.windows(4).any(|part| part == b"s-13");
        rig.files().into_iter().filter_map(|file| fs::read(file).ok()).any(has_it)
    };
    let mut rng = Rng::new(3);
    let [mut plain, mut sealed] =
        [false, true].map(|is_sealed| Rig::new(VIEWS, 96 << 10, is_sealed));
    for rig in [&mut plain, &mut sealed] {
        rig.append(&mut rng, 3_000).await;
        // On a busy machine, the last snapshot may be in the event index's first block, which a start
        // reads whole.
        while rig.last_snapshot() < 2_048 {
            rig.append(&mut rng, 10).await;
        }
        rig.restart();
        compare_head(rig).await;
        assert!(rig.events_read() < rig.whole.engine.head().get());
    }
    assert!(has_name(&plain) && !has_name(&sealed));

    let before = plain.files();
    plain.erase("s-3");
    compare_head(&plain).await;
    assert!(before.iter().all(|file| !file.exists()));

    // The node is killed before its views learn of the erasure.
    let before = sealed.files();
    sealed.erase_in_log("s-3");
    sealed.restart();
    compare_head(&sealed).await;
    assert!(before.iter().all(|file| !file.exists()));
}

#[tokio::test]
async fn a_prepared_erasure_folds_no_log_at_its_commit_and_brings_its_own_past() {
    let mut rng = Rng::new(8);
    let mut rig = Rig::new(VIEWS, 96 << 10, true);
    rig.append(&mut rng, 9_000).await;
    let mut preparation = rig.prepare_erasure("s-3");
    rig.append(&mut rng, 2_000).await;
    assert!(preparation.ready().await);
    compare_head(&rig).await;
    let files = rig.files();
    let read = rig.events_read();

    rig.erase("s-3");

    compare_head(&rig).await;
    compare_snapshot(&rig).await;
    // The last commit may still have been missing, and a garbage collection reads some too.
    assert!(rig.events_read() - read < 2_000, "{}", rig.events_read() - read);
    preparation.ended().await;
    assert!(files.iter().all(|file| !file.exists()));
    compare_past(&mut rig, PointInTime::Time(Timestamp::from_millis(5_000_000))).await;
    rig.append(&mut rng, 500).await;
    compare_why(&mut rig).await;
    drop(preparation);
    rig.restart();
    compare_head(&rig).await;
    assert!(rig.events_read() < 9_000);
}

#[tokio::test]
async fn new_definitions_outdate_a_prepared_erasure() {
    let mut rng = Rng::new(9);
    let mut rig = Rig::new(VIEWS, 96 << 10, true);
    rig.append(&mut rng, 500).await;
    let mut preparation = rig.prepare_erasure("s-3");
    assert!(preparation.ready().await);

    rig.define(&[VIEWS, OTHER_TABLE].concat(), &mut rng).await;

    assert!(!preparation.ready().await);
    rig.erase("s-3");
    compare_head(&rig).await;
}

#[tokio::test]
async fn the_events_after_a_cursor_come_back_from_a_snapshot_and_stay() {
    let mut rig = Rig::new(SMALL, 64 << 10, false).without_code();
    let mut rng = Rng::new(5);
    // Views that have fallen far behind write fewer snapshots.
    for _ in 0..24 {
        rig.append(&mut rng, 500).await;
    }
    rig.restart();
    let cursor = Position::new(9_000);
    let base = |past: &mut RewoundViews<'_>| past.engine().log().base();
    let mut states = rig.views.states();
    assert!(cursor < rig.views.run_in_past(Some(cursor), base).await.unwrap());
    while cursor < rig.views.run_in_past(Some(cursor), base).await.unwrap() {
        states.changed().await.unwrap();
    }
    assert!(rig.events_read() < 9_000, "{}", rig.events_read());

    rig.append(&mut rng, 6_000).await;
    let then = |past: &mut RewoundViews<'_>| {
        past.go_to(Position::new(9_000)).map(|()| rows(past.engine()))
    };
    let then = rig.views.run_in_past(None, then).await.unwrap().unwrap();
    compare_head(&rig).await;
    rig.whole.engine.seek(cursor);
    assert_eq!(then, rows(&rig.whole.engine));
}

#[tokio::test]
async fn the_events_that_a_cursor_has_passed_are_forgotten_without_further_ones() {
    for cursor in [Some(Position::new(9_000)), None] {
        let mut rig = Rig::new(SMALL, 64 << 10, false).without_code();
        let mut rng = Rng::new(5);
        let base = |past: &mut RewoundViews<'_>| past.engine().log().base();
        rig.views.run_in_past(Some(Position::START), base).await.unwrap();
        rig.append(&mut rng, 9_000).await;
        assert_eq!(rig.views.run_in_past(cursor, base).await.unwrap(), Position::START);

        let forgotten = async {
            while rig.views.run_in_past(cursor, base).await.unwrap() == Position::START {}
        };
        tokio::time::timeout(std::time::Duration::from_mins(1), forgotten).await.unwrap();
        compare_head(&rig).await;
    }
}

#[tokio::test]
async fn a_window_without_events_finds_the_same_mistakes_and_proposes_the_same_tables() {
    let views = [SMALL, "[views.wrong]\nkey = 'data.k'\non.Set.set.n = 'data.bog'\n"].concat();
    let mut rig = Rig::new(&views, 64 << 10, false).without_code();
    let mut rng = Rng::new(6);
    rig.append(&mut rng, 3_000).await;
    rig.restart();

    let found = rig.views.run_with_archive(|engine, archive| {
        (engine.unmatched(), propose(archive.sample(engine.log()).unwrap().log(), 1))
    });
    let (unmatched, proposed) = found.await.unwrap();
    assert_eq!((unmatched.len(), &unmatched), (1, &rig.whole.engine.unmatched()));
    let names = |text: &str| {
        definitions::parse(text).unwrap().views.into_iter().map(|it| it.0).collect::<Vec<_>>()
    };
    assert_eq!(names(&proposed), names(&propose(rig.whole.engine.log(), 1)));
}

#[tokio::test]
async fn views_that_are_far_behind_read_the_log() {
    let mut rig = Rig::new(SMALL, 1 << 20, false).without_code();
    let mut rng = Rng::new(4);
    rig.commit(&mut rng, MAX_WAITING_EVENTS + 1);
    rig.commit(&mut rng, 1);

    compare_head(&rig).await;
    assert!(MAX_WAITING_EVENTS < rig.events_read());
}

#[tokio::test]
async fn few_events_that_are_too_large_for_the_queue_are_read_from_the_log() {
    let mut rig = Rig::new(SMALL, 16 << 20, false).without_code();
    rig.commit_padded(&mut Rng::new(4), 9, MAX_WAITING_BYTES / 8);

    compare_head(&rig).await;
    assert_eq!(rig.events_read(), 9);
}

#[tokio::test]
async fn a_start_after_few_large_events_reads_only_the_last_of_them() {
    let mut rig = Rig::new(SMALL, 256 << 10, true).without_code();
    let mut rng = Rng::new(7);
    for _ in 0..100 {
        rig.commit_padded(&mut rng, 1, 50_000);
        assert!(rig.views.catch_up().await);
    }

    rig.restart();

    compare_head(&rig).await;
    assert!(rig.events_read() < 25, "{}", rig.events_read());
    compare_snapshot(&rig).await;
    compare_past(&mut rig, PointInTime::Time(Timestamp::from_millis(40_000))).await;
}
