//! Finds what a draft would show to everybody.

use alloc::format;
use alloc::vec::Vec;

use everview_core::Engine;

use super::{Mistake, ViewChange, ViewFate};
use everview_sync::definitions::{DefinitionsError, public};

/// Returns a warning for each view that a draft makes public, or in which it shows further columns or rows.
pub(super) fn warnings(
    before: &Engine,
    after: &Engine,
    draft: &str,
    views: &[ViewChange],
) -> Vec<Mistake> {
    let warning = |view: &ViewChange| {
        let ViewChange { name, added_columns, added, .. } = view;
        let place = public::marker_of(name);
        after.view(&place)?;
        let problem = if before.view(&place).is_none() || view.change == ViewFate::Added {
            let columns = after.view(name)?.columns().join(", ");
            format!("the view `{name}` becomes public: anybody can read {columns} without a token")
        } else {
            let columns = added_columns.iter().map(|column| format!("the column `{column}`"));
            let rows = (0 < *added).then(|| format!("{added} of its {} rows", view.rows_after));
            let news = columns.chain(rows).reduce(|all, next| all + ", " + &next)?;
            format!("the public view `{name}` shows more than before: {news}")
        };
        Some(Mistake::of_reading(draft, &DefinitionsError::Meaning { place, problem }))
    };
    views.iter().filter_map(warning).collect()
}
