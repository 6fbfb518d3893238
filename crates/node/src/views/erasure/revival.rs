//! Finds the views in which an erasure would bring back a row that is deleted or hidden.
//!
//! An erased event keeps its type and loses its data. So a clause with `when = "data.status = 'cancelled'"`
//! no longer deletes, and a moderator's event no longer names the post that it hides.
//!
//! Not every new key is such a row, and an ordinary erasure must not be refused. A view without deletions and
//! conditions has left no row out. In the others, a row may also just move up under a `LIMIT`, lose the
//! optional side of its join, or be the group of the values that have become NULL.

use std::collections::BTreeMap;

use everview_core::{Delta, Engine, Lineage, Row, SwapDiff, Value, View, ViewDefinition};
use everview_sync::definitions::slices::groups_of;
use everview_sync::definitions::{ParsedDefinitions, ViewRole};

use super::effects::ErasedNames;
use super::{ErasureObjection, ErasurePlan, ViewNames};
use crate::views::{Reliant, relied_views};

/// The maximum number of other streams' rows that are matched in one view. Writes wait meanwhile.
const MAX_MATCHED_ROWS: usize = 200_000;

/// The views that an erasure has to leave without new rows.
pub(in crate::views) struct RevivalGuard<'a> {
    engine: &'a Engine,
    views: Vec<View<'a>>,
    definitions: &'a ParsedDefinitions,
    plan: &'a ErasurePlan,
}

/// A part of a key, in which an erased stream is the same under both of its names.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum KeyPart<'a> {
    Stream(u32),
    Other(&'a Value),
}

fn is_public(definitions: &ParsedDefinitions, view: View<'_>) -> bool {
    relied_views(definitions).any(|it| it == (Reliant::Visitors, view.name()))
}

/// Returns true if users or visitors read a view on the server, without the events behind it.
fn is_served(engine: &Engine, definitions: &ParsedDefinitions, view: View<'_>) -> bool {
    is_public(definitions, view) || engine.view(&groups_of(view.name())).is_some()
}

fn may_leave_rows_out(engine: &Engine, view: View<'_>) -> bool {
    match engine.definitions().view(view.name()) {
        Some(ViewDefinition::Table(table)) => table.on.iter().any(|(_, clause)| clause.delete),
        Some(_) => view.has_conditions(),
        // Code in Rust may delete any row.
        None => true,
    }
}

impl<'a> RevivalGuard<'a> {
    pub(in crate::views) fn new(
        engine: &'a Engine,
        definitions: &'a ParsedDefinitions,
        plan: &'a ErasurePlan,
    ) -> Self {
        // Permissions have a check of their own, and a view that has failed has no rows to compare.
        let is_guarded = |view: &View<'_>| {
            ViewRole::of(view.name()) == ViewRole::Declared
                && view.failure().is_none()
                && !plan.may_change.has(view.name())
                && (may_leave_rows_out(engine, *view) || is_served(engine, definitions, *view))
        };
        Self { engine, views: engine.views().filter(is_guarded).collect(), definitions, plan }
    }

    pub(in crate::views) const fn is_empty(&self) -> bool {
        self.views.is_empty()
    }

    /// Returns the objection for views that cannot be compared for a reason.
    pub(in crate::views) fn uncompared(&self, reason: String) -> ErasureObjection {
        let views = ViewNames(self.views.iter().map(|view| view.name().into()).collect());
        ErasureObjection::Uncompared { views, reason }
    }

    /// Returns an objection if a row comes back. The diff has to be that of the engines' heads.
    pub(in crate::views) fn check(&self, swap_diff: &SwapDiff) -> Result<(), ErasureObjection> {
        let names = ErasedNames::of(self.plan);
        let lineage = self.engine.lineage();
        let mut revived = Vec::new();
        let mut unknown = Vec::new();
        let mut are_own = true;
        for view in &self.views {
            let Some(deltas) = swap_diff.deltas(view.name()) else {
                unknown.push(view.name().into());
                continue;
            };
            let (own_rows, others) = names.split(*view, deltas);
            let has_others = self.revives(*view, &others, &names, &lineage);
            are_own &= has_others != Some(true);
            if has_others == Some(true) || 0 < own_rows && self.refuses_new_rows(*view) {
                revived.push(view.name().into());
            } else if has_others.is_none() {
                unknown.push(view.name().into());
            }
        }
        if !revived.is_empty() {
            return Err(ErasureObjection::Revives { views: ViewNames(revived), are_own });
        }
        if !unknown.is_empty() {
            let reason = "too many rows differ".into();
            return Err(ErasureObjection::Uncompared { views: ViewNames(unknown), reason });
        }
        Ok(())
    }

    fn refuses_new_rows(&self, view: View<'_>) -> bool {
        may_leave_rows_out(self.engine, view) || is_public(self.definitions, view)
    }

    /// Returns true if a row of another stream comes back in a view, and none if that takes too long to tell.
    fn revives(
        &self,
        view: View<'_>,
        others: &[&Delta],
        names: &ErasedNames,
        lineage: &Lineage,
    ) -> Option<bool> {
        let refuses_new_rows = self.refuses_new_rows(view);
        // A row may also be hidden in place, by NULL or a constant such as '[removed]'.
        let is_served = is_served(self.engine, self.definitions, view);
        let is_data = |cell: &Value| {
            matches!(cell, Value::Text(_)) && !lineage.has_constant(view.name(), cell)
        };
        let reveals = |before: &Row, after: &Row| {
            is_served
                && before.iter().zip(after.iter()).any(|(old, new)| {
                    matches!(old, Value::Null | Value::Text(_)) && !is_data(old) && is_data(new)
                })
        };
        // The new keys, by the parts in which they are not NULL.
        let mut appeared = BTreeMap::<Vec<bool>, Vec<(&[Value], &Row)>>::new();
        for Delta { key, before, after } in others {
            match (before, after) {
                (Some(before), Some(after)) if reveals(before, after) => return Some(true),
                (None, Some(_)) if MAX_MATCHED_ROWS < others.len() => return None,
                (None, Some(after)) if !view.is_beyond_limit(key) => {
                    let known = key.iter().map(|part| *part != Value::Null).collect();
                    appeared.entry(known).or_default().push((key, after));
                }
                _ => {}
            }
        }
        Some(appeared.iter().filter(|(known, _)| known.contains(&true)).any(|(known, rows)| {
            let earlier: BTreeMap<_, _> = others
                .iter()
                .filter_map(|it| Some((known_parts(&it.key, known, names), it.before.as_ref()?)))
                .collect();
            rows.iter().any(|(key, after)| {
                let before = earlier.get(&known_parts(key, known, names));
                before.map_or(refuses_new_rows, |it| reveals(it, after))
            })
        }))
    }
}

fn known_parts<'a>(key: &'a [Value], known: &[bool], names: &ErasedNames) -> Vec<KeyPart<'a>> {
    let parts = key.iter().zip(known).filter(|(_, is_known)| **is_known);
    parts
        .map(|(part, _)| names.slot_of(part).map_or(KeyPart::Other(part), KeyPart::Stream))
        .collect()
}
