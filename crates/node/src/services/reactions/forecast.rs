//! Counts what a draft would do to the work of its reactions, for its dry run.

use std::collections::BTreeSet;
use std::sync::Arc;

use everview_core::Engine;
use everview_protocol::release::ReactionChange;
use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::reactions::Reaction;

use super::columns::ReactionColumns;
use super::id::HashedId;
use super::skipped_rows::KnownRows;
use super::view_poll::{all_rows, key_id};
use crate::platform::clock;
use crate::services::Services;
use crate::views::ReactionForecast;
use crate::writer::WriteError;

/// A reaction of a draft, and what the journal has under its name.
struct DraftReaction {
    reaction: Reaction,
    /// Its view so far, if it runs.
    view: Option<String>,
    /// None if it is new.
    known: Option<KnownRows>,
    /// The key and the identity of each open job.
    open: Vec<[Option<HashedId>; 2]>,
}

impl Services {
    pub(crate) async fn forecast_reactions(
        &self,
        draft: &ParsedDefinitions,
    ) -> Result<ReactionForecast, WriteError> {
        let mut drafted = Vec::new();
        let mut salt = [0; 32];
        for reaction in draft.reactions.iter().cloned() {
            let mut journal = self.reactions.journal.lock().await;
            journal.read(self).await?;
            let ledger =
                journal.ledgers.get(&reaction.name).filter(|it| it.skipped_count.is_some());
            let open = ledger.into_iter().flat_map(|it| it.open.values());
            drafted.push(DraftReaction {
                view: self.reactions.declared().get(&reaction.name).map(|it| it.view.clone()),
                known: ledger.map(|it| Arc::clone(&it.known)),
                open: open.map(|work| [work.key, work.identity]).collect(),
                reaction,
            });
            // Otherwise the log may have no salt yet, and a dry run must not write one.
            if ledger.is_some() {
                salt = journal.salt(&self.node.writer).await?;
            }
        }
        Ok(Box::new(move |before, after| {
            drafted.iter().filter_map(|it| it.change(before, after, &salt)).collect()
        }))
    }
}

impl DraftReaction {
    fn change(&self, before: &Engine, after: &Engine, salt: &[u8; 32]) -> Option<ReactionChange> {
        let columns = ReactionColumns::of(&self.reaction, after).ok()?;
        let takes_old = self.reaction.old && self.view.is_none();
        let known = if takes_old { KnownRows::default() } else { self.known.clone()? };
        let open: BTreeSet<HashedId> = self.open.iter().flatten().flatten().copied().collect();
        let present = self.view.iter().flat_map(|view| all_rows(before, view));
        let present: BTreeSet<HashedId> = present.map(|(key, _)| key_id(salt, &key)).collect();
        let now = clock::now().millis();
        let mut change = ReactionChange::default();
        let mut found = BTreeSet::new();
        for (key, row) in all_rows(after, &self.reaction.view) {
            let names: Vec<HashedId> = columns.names(salt, &key, &row).collect();
            found.extend(names.iter().copied().filter(|name| open.contains(name)));
            if names.iter().any(|name| known.contains(&name.short())) {
                continue;
            }
            if takes_old || !columns.is_overdue(&row, now) {
                change.scheduled += 1;
            } else if !names.iter().any(|name| present.contains(name) || open.contains(name)) {
                change.skipped += 1;
            }
        }
        let has_any = |rows: &BTreeSet<HashedId>, names: &[Option<HashedId>]| {
            names.iter().flatten().any(|it| rows.contains(it))
        };
        change.lost = self
            .open
            .iter()
            .filter(|names| has_any(&present, *names) && !has_any(&found, *names))
            .count() as u64;
        change.name.clone_from(&self.reaction.name);
        (0 < change.scheduled + change.skipped + change.lost).then_some(change)
    }
}
