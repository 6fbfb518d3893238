//! The difference of a view between two positions, for the page.

use everview_core::{Diff, Position};
use everview_protocol::inquiry::diff::diff_page;
use everview_protocol::session::{DiffPage, DiffQuery};

use super::fork_set::ForkSet;

/// The last difference, so that scrolling does not compute it again.
#[derive(Debug, Default)]
pub(super) struct DiffCache {
    /// The view and its positions, and the difference.
    known: Option<(DiffKey, Diff)>,
}

/// A view and two positions. Without the first one, a fork is compared with its parent.
type DiffKey = (String, Option<Position>, Position);

impl DiffCache {
    /// Forgets the difference, since events or rows may have changed.
    pub(super) fn clear(&mut self) {
        self.known = None;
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
