//! Compares the events that two engines refuse.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Engine, Position, View};

use super::comparison::cells;
use super::{ChangedCell, DryRun, Mistake, RefusedEvent};

/// The maximum number of events of each kind that are listed.
const MAX_LISTED: usize = 10;

/// The reason of an event beyond those whose reasons an engine keeps.
const NOT_KEPT: &str = "only the reasons of the first refused events are kept";

pub(super) fn compare(
    run: &mut DryRun,
    before: &Engine,
    after: &Engine,
    text: &str,
    asked: Option<u64>,
) {
    // Removing a view repairs nothing.
    let views: Vec<&str> = after.views().map(View::name).collect();
    let old = refused(before, &views);
    let new = refused(after, &views);
    let has = |all: &[Position], position: &Position| all.binary_search(position).is_ok();
    let repaired = old.iter().filter(|position| !has(&new, position));
    let newly = new.iter().filter(|position| !has(&old, position));
    let still = new.iter().filter(|position| has(&old, position));
    run.repaired = repaired.clone().count() as u64;
    run.newly_refused = newly.clone().count() as u64;
    run.still_refused = still.clone().count() as u64;

    let first =
        repaired.take(MAX_LISTED).chain(newly.take(MAX_LISTED)).chain(still.take(MAX_LISTED));
    let mut listed: Vec<Position> = first.copied().chain(asked.map(Position::new)).collect();
    listed.sort_unstable();
    listed.dedup();
    let describe = |position| {
        let refusing = |engine| views.iter().find(|view| refuses(engine, view, position));
        let view = *refusing(after).or_else(|| refusing(before))?;
        let before = reason(before, view, position);
        let after = reason(after, view, position);
        let expression = after.as_ref().or(before.as_ref());
        let expression = expression.and_then(|reason| Mistake::of_refusal(text, view, reason));
        let position = position.get();
        let view = view.into();
        Some(RefusedEvent { position, view, before, after, expression, effect: None })
    };
    run.refused = listed.into_iter().filter_map(describe).collect();
}

/// Adds the cells that the repaired events change.
pub(super) fn add_effects(run: &mut DryRun, after: &mut Engine) {
    for event in run.refused.iter_mut().filter(|event| event.after.is_none()) {
        event.effect = effect(after, &event.view, Position::new(event.position));
    }
}

/// Returns the positions of the events that some of these views refuse, in order.
fn refused(engine: &Engine, views: &[&str]) -> Vec<Position> {
    let basis = engine.basis(views);
    let tables = basis.quarantine().filter(|(name, _)| views.contains(name));
    let mut all: Vec<Position> = tables.flat_map(|(_, positions)| positions).copied().collect();
    all.sort_unstable();
    all.dedup();
    all
}

fn refuses(engine: &Engine, view: &str, position: Position) -> bool {
    let basis = engine.basis(&[view]);
    basis.quarantine().any(|(name, all)| name == view && all.binary_search(&position).is_ok())
}

fn reason(engine: &Engine, view: &str, position: Position) -> Option<String> {
    refuses(engine, view, position).then(|| {
        let kept = engine.quarantine().find(|it| it.position == position && it.view == view);
        kept.map_or_else(|| NOT_KEPT.into(), |refused| refused.error.to_string())
    })
}

/// Returns the cells that an event changes in the first row that it changes.
fn effect(engine: &mut Engine, view: &str, position: Position) -> Option<Vec<ChangedCell>> {
    engine.log().get(position)?;
    let diff = engine.diff(view, position.previous(), position).ok()?;
    let view = engine.view(view)?;
    let Some(delta) = diff.deltas.first() else { return Some(Vec::new()) };
    let [before, after] = [&delta.before, &delta.after].map(|row| Some((view, row.as_ref()?)));
    Some(cells(before, after))
}
