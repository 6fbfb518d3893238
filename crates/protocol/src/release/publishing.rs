//! Finds what a draft would show to everybody.

use alloc::format;
use alloc::vec::Vec;

use everview_core::Engine;

use super::Mistake;
use crate::definitions::{self, DefinitionsError, public};

/// Returns a warning for each view that a draft makes public, or to which it adds public columns.
#[doc(hidden)]
pub fn publishing_warnings(current: &Engine, draft: &str) -> Vec<Mistake> {
    let parsed = definitions::parse(draft).unwrap_or_default();
    let names: Vec<_> =
        parsed.views.iter().filter_map(|(name, _)| public::marked_by(name)).collect();
    let Some(Ok(mut next)) = (!names.is_empty()).then(|| current.blank()) else {
        return Vec::new();
    };
    // The release or its dry run reports the mistakes of a draft.
    if next.define(&parsed).is_err() {
        return Vec::new();
    }
    let warning = |name| {
        let place = public::marker_of(name);
        let known = current.view(&place).and(current.view(name));
        let mut columns = next.view(name)?.columns().to_vec();
        columns.retain(|column| known.is_none_or(|view| !view.columns().contains(column)));
        let change = if known.is_some() { "gets further public columns" } else { "becomes public" };
        let problem = format!(
            "the view `{name}` {change}: anybody can read {} without a token",
            columns.join(", ")
        );
        let warning = DefinitionsError::Meaning { place, problem };
        (!columns.is_empty()).then(|| Mistake::of_reading(draft, &warning))
    };
    names.into_iter().filter_map(warning).collect()
}
