//! Snapshots whose rows an earlier release upcast wrongly are not trusted.

use everview_core::{Engine, Limits, Read, Value, WarningKind};
use everview_sync::definitions::parse;

/// Resumes a snapshot that `fixtures/corrected/upcasters/make.mjs` made before the correction.
fn resumed(snapshot: &[u8]) -> Engine {
    let definitions = parse(include_str!("fixtures/corrected/upcasters/views.toml")).unwrap();
    Engine::restore(snapshot, &definitions, Limits::default()).unwrap()
}

#[test]
fn an_earlier_snapshot_with_a_computed_object_is_folded_again() {
    let mut engine = resumed(include_bytes!("fixtures/corrected/upcasters/with-events.evsnapshot"));

    let homes = engine.query(&Read::new("homes"), None).unwrap().rows;
    assert_eq!(homes[0][1], Value::text("Oslo"));
    assert_eq!(resumed(&engine.snapshot_of_views()).warnings(), []);
}

#[test]
fn such_a_snapshot_without_events_warns_of_the_views_behind_the_upcaster() {
    let engine = resumed(include_bytes!("fixtures/corrected/upcasters/views-only.evsnapshot"));

    let warned: Vec<_> = engine.warnings().into_iter().map(|it| (it.view, it.concern)).collect();

    assert_eq!(warned, [("homes".to_owned(), WarningKind::Outdated)]);
}
