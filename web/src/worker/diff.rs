//! The difference of a view between two positions, for the page.

use everview_core::{Diff, Position};
use everview_protocol::inquiry::changes::own_views_first;
use everview_protocol::inquiry::diff::diff_page;
use everview_protocol::session::{DiffPage, DiffQuery};

use super::fork_set::ForkSet;

/// The last difference, so that scrolling does not compute it again.
#[derive(Debug, Default)]
pub(super) struct DiffCache {
    /// The view and its positions, and the difference.
    known: Option<(DiffKey, Diff)>,
    /// The views that end with other rows in the fork that is shown.
    differing: Option<Vec<String>>,
}

/// A view and two positions. Without the first one, a fork is compared with its parent.
type DiffKey = (String, Option<Position>, Position);

impl DiffCache {
    /// Forgets the difference, since events or rows may have changed.
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    /// Returns the views that end with other rows in the fork that is shown than in its parent.
    pub(super) fn differing(&mut self, fork_set: &mut ForkSet) -> Vec<String> {
        let find = || {
            let head = fork_set.engine().head();
            let mut views = own_views_first(fork_set.engine());
            views.retain(|view| {
                matches!(fork_set.diff_with_parent(view, head), Some(Ok(it)) if !it.deltas.is_empty())
            });
            views
        };
        self.differing.get_or_insert_with(find).clone()
    }

    /// Returns some rows that differ, or nothing if there is no such view.
    pub(super) fn page(&mut self, fork_set: &mut ForkSet, query: &DiffQuery) -> Option<DiffPage> {
        // A mark after the head moves with it.
        let head = fork_set.engine().head();
        let within = |at| Position::new(at).min(head);
        let from = query.from.map(within);
        let to = within(query.to);
        let asked = (query.view.clone(), from, to);
        if self.known.as_ref().is_none_or(|(known, _)| *known != asked) {
            let diff = match from {
                Some(from) => fork_set.engine_mut().diff(&query.view, from, to).ok()?,
                None => fork_set.diff_with_parent(&query.view, to)?.ok()?,
            };
            self.known = Some((asked, diff));
        }
        let (_, diff) = self.known.as_ref()?;
        diff_page(fork_set.engine(), diff, query)
    }
}
