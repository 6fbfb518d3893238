//! Counts the rows that an erasure changes, apart from the erased streams' own rows.
//!
//! An erased event keeps its type and loses its data. So a clause with `when = "data.status = 'cancelled'"`
//! no longer deletes, and the row comes back. Nobody can prevent that for the operator, but the
//! operator has to learn of it.

use std::collections::BTreeMap;

use everview_core::{Delta, Engine, SwapDiff, Value, View};
use everview_sync::definitions::{ParsedDefinitions, ViewRole};
use serde::Serialize;
use utoipa::ToSchema;

use super::ErasurePlan;
use crate::log::erased_name;
use crate::views::relied_views;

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
    /// What relies on the view: permissions, visitors, or a reaction.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    relied_on_by: Vec<String>,
}

/// Adds to each effect what relies on its view. Only permissions can refuse an erasure, so the operator has to
/// learn of the others.
pub(in crate::views) fn name_reliants(
    mut effects: Vec<ErasureEffect>,
    parsed: &ParsedDefinitions,
) -> Vec<ErasureEffect> {
    for effect in effects.iter_mut().filter(|effect| 0 < effect.appeared + effect.changed) {
        let own = relied_views(parsed).filter(|(_, view)| *view == effect.view);
        effect.relied_on_by = own.map(|(reliant, _)| reliant.to_string()).collect();
    }
    effects
}

/// Returns the effects on the views of an engine, which the changeover has compared to their ends.
pub(in crate::views) fn effects(
    engine: &Engine,
    swap_diff: &SwapDiff,
    plan: &ErasurePlan,
) -> Vec<ErasureEffect> {
    let mut slots = plan.slots.clone();
    slots.extend(plan.slots.values().map(|slot| (erased_name(*slot), *slot)));
    // A view that has failed has no rows to compare.
    let views = engine.views().filter(|view| view.failure().is_none());
    let views = views.filter(|view| !matches!(ViewRole::of(view.name()), ViewRole::GroupsOf(_)));
    views.filter_map(|view| effect_on(view, swap_diff.deltas(view.name())?, &slots)).collect()
}

/// `slots` has the number of each erased stream, under its old name and its new one.
fn effect_on<'a>(
    view: View<'_>,
    deltas: impl Iterator<Item = &'a Delta>,
    slots: &BTreeMap<String, u32>,
) -> Option<ErasureEffect> {
    let mut effect = ErasureEffect {
        view: view.name().into(),
        appeared: 0,
        changed: 0,
        removed: 0,
        relied_on_by: Vec::new(),
    };
    // The later parts of a join's key name the rows that were joined to a row of another stream.
    let owning_parts = if view.is_derived() { 1 } else { usize::MAX };
    // The rows of a stream get a new key, so they are counted instead of matched.
    let mut gained_rows = BTreeMap::<u32, i64>::new();
    for Delta { key, before, after } in deltas {
        let owner = key.iter().take(owning_parts).find_map(|part| match part {
            // If a row still has the old name afterwards, the name comes from the data of other streams.
            Value::Text(text) => {
                slots.get(&**text).filter(|slot| after.is_none() || **text == erased_name(**slot))
            }
            _ => None,
        });
        match (owner, before.is_some(), after.is_some()) {
            (Some(slot), had, has) => {
                *gained_rows.entry(*slot).or_default() += i64::from(has) - i64::from(had);
            }
            (None, false, _) => effect.appeared += 1,
            (None, true, true) => effect.changed += 1,
            (None, true, false) => effect.removed += 1,
        }
    }
    effect.appeared += gained_rows.values().filter_map(|it| u64::try_from(*it).ok()).sum::<u64>();
    (0 < effect.appeared + effect.changed + effect.removed).then_some(effect)
}
