//! Finds the rows of derived views that rest on doubtful rows of table views.
//!
//! Copies of the derived views take in the same changes as the real ones, except for those of the
//! doubtful rows. So an update takes time for the changes since the last one, however many rows are
//! in doubt, and the engine's views, histories and subscriptions are never touched.

#![expect(deprecated, reason = "a release offered it")]

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use crate::dataflow::{Dataflow, DataflowOutput};
use crate::engine::{Engine, FoldStrategy, ViewSet, ViewState};
use crate::table::{ChangedRow, FrozenRows, Slot, Table};
use crate::value::cell::Cell;
use crate::{Key, OverBudget, Row};

/// The rows that some views would lose if doubtful rows of table views were missing, or if keys whose
/// events are set aside had a row, as in a list of exclusions. [`Engine::stale_rows`] needs no list of
/// doubtful rows, and is what nodes use.
#[derive(Debug)]
#[deprecated(note = "`Engine::stale_rows` tells which rows may be wrong")]
pub struct Doubt {
    views: Vec<String>,
    /// `(view, key)` of each suspect row.
    keys: BTreeSet<(String, Key)>,
    has_other_keys: bool,
    /// The views without the doubtful rows, and the views with the rows that may be missing.
    variants: [Option<ViewVariant>; 2],
}

/// The rows that a variant has in a table in place of the real ones.
type ReplacedRows = BTreeMap<Slot, Option<Vec<Cell>>>;

/// Numbers by watched view and row.
type RowCounts = HashMap<(usize, Vec<Cell>), i64, FixedState>;

/// The views as they would be with some other rows.
#[derive(Debug)]
struct ViewVariant {
    identity: Rc<()>,
    /// The real rows at the last update, of each view that is needed.
    seen: Vec<Option<FrozenRows>>,
    replaced: Vec<ReplacedRows>,
    derived: Vec<Option<(Dataflow, Table)>>,
    /// For a watched view and a row, how much more often the real view has it.
    surplus: RowCounts,
}

impl Doubt {
    /// Watches the views with these names. No row is in doubt yet.
    pub fn new(views: &[&str]) -> Self {
        let views = views.iter().map(|name| (*name).to_string()).collect();
        Self { views, keys: BTreeSet::new(), has_other_keys: false, variants: [None, None] }
    }

    /// Doubts the row with a key in a table view.
    pub fn add(&mut self, view: &str, key: Key) {
        self.keys.insert((view.into(), key));
        self.has_other_keys = true;
    }

    /// Ends the doubt about all rows.
    pub fn clear(&mut self) {
        self.keys.clear();
        self.has_other_keys = true;
    }

    /// Follows the engine. Returns true if [`Doubt::lost`] may have changed.
    ///
    /// # Errors
    ///
    /// Returns the reason if a view has failed, or would fail with other rows.
    pub fn update(&mut self, engine: &mut Engine) -> Result<bool, OverBudget> {
        let views = &mut engine.views;
        let names = self.views.iter().map(String::as_str);
        let names: Vec<&str> = names.collect();
        let is_stale = |variant: &mut ViewVariant| !Rc::ptr_eq(&variant.identity, &views.identity);
        let mut has_changed = core::mem::take(&mut self.has_other_keys);
        if self.variants.iter_mut().flatten().any(is_stale) {
            self.variants = [None, None];
            has_changed = true;
        }
        let mut wanted =
            if has_changed { replacements(views, &self.keys).map(Some) } else { [None, None] };
        let watched: Vec<_> = names.iter().map(|name| views.index(name)).collect();
        for (variant, wanted) in self.variants.iter_mut().zip(&mut wanted) {
            if wanted.as_ref().is_some_and(|wanted| wanted.iter().all(ReplacedRows::is_empty)) {
                *variant = None;
            } else if variant.is_some() || wanted.is_some() {
                let variant = variant.get_or_insert_with(|| ViewVariant::new(views, &names));
                match variant.update(views, wanted.take(), &watched) {
                    Ok(is_other) => has_changed |= is_other,
                    Err(reason) => {
                        self.variants = [None, None];
                        self.has_other_keys = true;
                        return Err(reason);
                    }
                }
            }
        }
        Ok(has_changed)
    }

    /// Returns the rows that a watched view would lose, as of the last update with this engine, in
    /// no particular order.
    pub fn lost<'a>(
        &'a self,
        engine: &'a Engine,
        view: &str,
    ) -> impl Iterator<Item = Row> + use<'a> {
        let number = self.views.iter().position(|known| known == view);
        let variants = self.variants.iter().flatten();
        let rows = variants
            .filter(move |variant| Rc::ptr_eq(&variant.identity, &engine.views.identity))
            .flat_map(|variant| &variant.surplus);
        rows.filter(move |((view, _), surplus)| Some(*view) == number && **surplus > 0)
            .map(move |((_, row), _)| engine.views.dictionary.values(row))
    }
}

/// Returns the replaced rows of each view, for both variants.
fn replacements(views: &mut ViewSet, keys: &BTreeSet<(String, Key)>) -> [Vec<ReplacedRows>; 2] {
    let [mut without, mut with] =
        [(); 2].map(|()| alloc::vec![ReplacedRows::new(); views.all.len()]);
    for (name, key) in keys {
        let Some(index) = views.index(name) else { continue };
        let ViewState { table, fold, .. } = &mut views.all[index];
        if key.len() != table.key_width() {
            continue;
        }
        // A restored table has no slot for a key without a row, and the row may come back.
        let cells: Vec<Cell> =
            key.iter().map(|it| views.dictionary.cell(&it.canonical())).collect();
        let slot = table.slot(&cells);
        without[index].insert(slot, None);
        if let (FoldStrategy::Declared(declared), None, Some(_)) =
            (fold, table.row(slot), table.blocked.behind(slot))
        {
            with[index].insert(slot, Some(declared.new_row(table.key(slot))));
        }
    }
    [without, with]
}

impl ViewVariant {
    fn new(views: &ViewSet, names: &[&str]) -> Self {
        let is_in = views.dependencies_of(names);
        let needed = || views.all.iter().zip(&is_in).map(|(view, is_in)| is_in.then_some(view));
        let copy = |view: &ViewState| match &view.fold {
            FoldStrategy::Query { query, .. } => Some(((**query).clone(), view.table.clone())),
            _ => None,
        };
        Self {
            identity: Rc::clone(&views.identity),
            seen: needed().map(|view| Some(view?.table.frozen())).collect(),
            replaced: alloc::vec![ReplacedRows::new(); is_in.len()],
            derived: needed().map(|view| copy(view?)).collect(),
            surplus: RowCounts::default(),
        }
    }

    /// Takes in the changes of the real tables, and other replaced rows if they are given. Returns true
    /// if the surplus has changed.
    fn update(
        &mut self,
        ViewSet { all, derived: order, dictionary, budget, .. }: &mut ViewSet,
        wanted: Option<Vec<ReplacedRows>>,
        watched: &[Option<usize>],
    ) -> Result<bool, OverBudget> {
        let Self { seen, replaced, derived, surplus, .. } = self;
        let mut changes: Vec<Vec<ChangedRow<'_>>> = alloc::vec![Vec::new(); all.len()];
        for (index, (view, seen)) in all.iter().zip(&*seen).enumerate() {
            let Some(seen) = seen else { continue };
            if let Some(reason) = view.failure {
                return Err(reason);
            }
            if !view.is_derived() {
                let wanted = wanted.as_ref().map(|wanted| &wanted[index]);
                changes[index] = table_changes(&view.table, seen, &replaced[index], wanted);
            }
        }
        for &index in &*order {
            let (FoldStrategy::Query { sources, .. }, Some((mut query, mut table))) =
                (&all[index].fold, derived[index].take())
            else {
                continue;
            };
            let mut output =
                DataflowOutput { table: &mut table, dictionary, budget: budget.bytes() };
            for (input, &source) in sources.iter().enumerate() {
                if let Some((_, source)) = &derived[source] {
                    query.take(input, source, &mut output)?;
                } else {
                    let rows = &mut changes[source].iter().copied();
                    query.take_changes(input, &all[source].table, rows, &mut output)?;
                }
            }
            query.finish(&mut output)?;
            table.settle(dictionary);
            derived[index] = Some((query, table));
        }
        let mut moved = RowCounts::default();
        for (number, index) in watched.iter().enumerate() {
            let Some((index, seen)) = index.and_then(|index| Some((index, seen[index].as_ref()?)))
            else {
                continue;
            };
            let own = derived[index].iter().flat_map(|(_, table)| table.changes());
            let own = own.chain(changes[index].iter().copied()).map(|change| (change, -1));
            for ((_, before, after), sign) in
                all[index].table.changes_since(seen).map(|change| (change, 1)).chain(own)
            {
                for (row, by) in [(before, -sign), (after, sign)] {
                    if let Some(row) = row {
                        *moved.entry((number, row.to_vec())).or_default() += by;
                    }
                }
            }
        }
        moved.retain(|_, by| *by != 0);
        let has_changed = !moved.is_empty();
        for (row, by) in moved {
            let sum = surplus.remove(&row).unwrap_or(0) + by;
            if sum != 0 {
                surplus.insert(row, sum);
            }
        }
        for (view, seen) in all.iter().zip(seen).filter(|(_, seen)| seen.is_some()) {
            *seen = Some(view.table.frozen());
        }
        if let Some(wanted) = wanted {
            *replaced = wanted;
        }
        Ok(has_changed)
    }
}

/// Returns the changes of a table as a variant sees them, which goes from `replaced` to `wanted`.
fn table_changes<'a>(
    table: &'a Table,
    seen: &'a FrozenRows,
    replaced: &'a ReplacedRows,
    wanted: Option<&'a ReplacedRows>,
) -> Vec<ChangedRow<'a>> {
    let mut slots: BTreeSet<Slot> = table.changes_since(seen).map(|(slot, ..)| slot).collect();
    slots.extend(wanted.into_iter().flat_map(|wanted| wanted.keys().chain(replaced.keys())));
    let wanted = wanted.unwrap_or(replaced);
    let change = |slot| {
        let before = replaced.get(&slot).map_or_else(|| seen.row(slot), Option::as_deref);
        (slot, before, wanted.get(&slot).map_or_else(|| table.row(slot), Option::as_deref))
    };
    slots.into_iter().map(change).filter(|(_, before, after)| before != after).collect()
}
