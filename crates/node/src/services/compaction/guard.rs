//! Compares the views of the old log with those of the new one.

use std::collections::BTreeMap;

use everview_core::{Digest, Engine, View};
use everview_protocol::definitions::slices::{EVERYONE, MEMBERS, READERS, STREAMS};

use super::{CompactionError, GroupFilter};
use crate::reads::group_column;
use crate::slices::name_of;

/// For each view that has to stay, the digest of its rows and the number of its quarantined events.
#[derive(Debug, Default)]
pub(super) struct GuardedViews(BTreeMap<String, (Digest, usize)>);

impl GuardedViews {
    /// With a filter, only what the users of the remaining groups can read has to stay.
    pub(super) fn of(engine: &Engine, groups: Option<&GroupFilter>) -> Self {
        let state = |view: View<'_>| match groups {
            Some(groups) => Some((digest_of_groups(engine, view, groups)?, 0)),
            None => Some((view.digest(), engine.quarantined(view.name()))),
        };
        Self(engine.views().filter_map(|view| Some((view.name().into(), state(view)?))).collect())
    }

    /// Returns the names of the views that differ, if all of them may.
    pub(super) fn compare(
        &self,
        new: &Self,
        may_change: &[String],
    ) -> Result<Vec<String>, CompactionError> {
        let changed = self.0.iter().filter(|(name, old)| new.0.get(*name) != Some(old));
        let (allowed, refused): (Vec<_>, Vec<_>) =
            changed.map(|(name, _)| name.clone()).partition(|name| may_change.contains(name));
        if refused.is_empty() {
            Ok(allowed)
        } else {
            Err(CompactionError::ViewsWouldChange(refused))
        }
    }
}

/// Returns a digest of the rows of the remaining groups, or none if the rows of the view have no groups.
fn digest_of_groups(engine: &Engine, view: View<'_>, groups: &GroupFilter) -> Option<Digest> {
    let column = match view.name() {
        EVERYONE => return Some(view.digest()),
        STREAMS | MEMBERS | READERS => 1,
        name => {
            view.columns().iter().position(|column| Some(column) == group_column(engine, name))?
        }
    };
    let mut digest = Digest::default();
    for row in view.sample(usize::MAX) {
        if row.get(column).and_then(name_of).is_some_and(|group| groups.keeps(&group)) {
            let mut text = String::new();
            for cell in row.iter() {
                cell.write_json(false, &mut text);
                text.push(',');
            }
            digest = digest.with(Digest::of(text.as_bytes()));
        }
    }
    Some(digest)
}
