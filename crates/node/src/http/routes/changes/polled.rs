//! Sends the results of a paced query as edits of the rows that the client has.

use std::sync::Arc;

use everview_core::{Columns, Digest, Selection};

use super::{EventText, events};
use crate::http::routes::view_reader::PacedRead;
use crate::reads::hidden_keys::{RowEdit, edits};
use crate::reads::paced::{PacedError, PacedQueries, PolledFollower};

pub(super) struct PolledList {
    queries: Arc<PacedQueries>,
    pub(super) follower: PolledFollower,
    /// The columns that the client has, and the digests of its rows.
    columns: Option<Columns>,
    sent: Vec<Digest>,
}

impl PolledList {
    pub(super) async fn open(read: PacedRead, selection: Selection) -> Result<Self, PacedError> {
        let follower = read.queries.follow(selection, read.permissions).await?;
        Ok(Self { queries: read.queries, follower, columns: None, sent: Vec::new() })
    }

    /// Returns the event that brings the client to the latest result.
    pub(super) async fn event(&mut self) -> Result<EventText, PacedError> {
        let latest = self.follower.latest()?;
        let mut update = latest.summary.clone();
        update.is_reset = self.columns.replace(update.columns.clone()) != self.columns;
        let digests: Vec<_> = latest.rows.iter().map(|(_, digest)| *digest).collect();
        let edits = edits(if update.is_reset { &[] } else { &self.sent }, &digests);
        let inserted = |edit: &RowEdit| match edit {
            RowEdit::Keep(_) => 0,
            RowEdit::Insert(index) => latest.rows[*index].0.len(),
        };
        // Thousands of followers get here at once, so they wait before their texts take memory.
        self.queries.pace_sending(edits.iter().map(inserted).sum()).await;
        let text = events::list_event(&update, &edits, |edit, out| match edit {
            RowEdit::Keep(rows) => events::write_kept(rows, out),
            RowEdit::Insert(index) => out.push_str(&latest.rows[*index].0),
        });
        self.sent = digests;
        Ok(EventText { memory: Some(self.queries.reserve(text.len())?), text: text.into() })
    }
}
