//! Counts the rows that an erasure changes, apart from the erased streams' own rows.

use std::collections::BTreeMap;

use everview_core::{Delta, Engine, SwapDiff, Value, View};
use everview_sync::definitions::ViewRole;
use serde::Serialize;
use utoipa::ToSchema;

use super::ErasurePlan;
use crate::log::{ERASED_STREAM, erased_name};

/// The rows of a view that an erasure changes. A row of an erased stream counts only if it appears.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
pub(crate) struct ErasureEffect {
    /// The name of the view.
    view: String,
    /// The number of rows that it did not have before.
    appeared: u64,
    /// The number of rows that have other values.
    changed: u64,
    /// The number of rows that it no longer has.
    removed: u64,
}

/// Returns the effects on the views of an engine, which the changeover has compared to their ends.
pub(in crate::views) fn effects(
    engine: &Engine,
    swap_diff: &SwapDiff,
    plan: &ErasurePlan,
) -> Vec<ErasureEffect> {
    let names = ErasedNames::of(plan);
    // A view that has failed has no rows to compare.
    let views = engine.views().filter(|view| view.failure().is_none());
    let views = views.filter(|view| !matches!(ViewRole::of(view.name()), ViewRole::GroupsOf(_)));
    views.filter_map(|view| effect_on(view, swap_diff.deltas(view.name())?, &names)).collect()
}

fn effect_on<'a>(
    view: View<'_>,
    deltas: impl Iterator<Item = &'a Delta>,
    names: &ErasedNames,
) -> Option<ErasureEffect> {
    let (appeared, others) = names.split(view, deltas);
    let mut effect = ErasureEffect { view: view.name().into(), appeared, changed: 0, removed: 0 };
    for delta in others {
        match (&delta.before, &delta.after) {
            (None, _) => effect.appeared += 1,
            (Some(_), Some(_)) => effect.changed += 1,
            (Some(_), None) => effect.removed += 1,
        }
    }
    (0 < effect.appeared + effect.changed + effect.removed).then_some(effect)
}

/// The slot of each erased stream, under its old name and its new one.
pub(super) struct ErasedNames(BTreeMap<String, u32>);

impl ErasedNames {
    pub(super) fn of(plan: &ErasurePlan) -> Self {
        let mut slots = plan.slots.clone();
        slots.extend(plan.slots.values().map(|slot| (erased_name(*slot), *slot)));
        Self(slots)
    }

    /// Returns the slot of the erased stream that a value names.
    pub(super) fn slot_of(&self, value: &Value) -> Option<u32> {
        let Value::Text(text) = value else { return None };
        self.0.get(&**text).copied()
    }

    /// Returns the number of rows that the erased streams gain in a view, and the changes of all other rows.
    pub(super) fn split<'a>(
        &self,
        view: View<'_>,
        deltas: impl Iterator<Item = &'a Delta>,
    ) -> (u64, Vec<&'a Delta>) {
        // The later parts of a join's key name the rows that were joined to a row of another stream.
        let owning_parts = if view.is_derived() { 1 } else { usize::MAX };
        // The rows of a stream get a new key, so they are counted instead of matched.
        let mut gained_rows = BTreeMap::<u32, i64>::new();
        let mut others = Vec::new();
        for delta @ Delta { key, before, after } in deltas {
            // If a row still has the old name afterwards, the name comes from the data of other streams.
            let is_own = |part: &&Value| {
                after.is_none()
                    || matches!(part, Value::Text(text) if text.starts_with(ERASED_STREAM))
            };
            match key.iter().take(owning_parts).filter(is_own).find_map(|part| self.slot_of(part)) {
                Some(slot) => {
                    *gained_rows.entry(slot).or_default() +=
                        i64::from(after.is_some()) - i64::from(before.is_some());
                }
                None => others.push(delta),
            }
        }
        (gained_rows.values().filter_map(|it| u64::try_from(*it).ok()).sum(), others)
    }
}
