//! Sends the results of a paced query as edits of the rows that the client has.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use everview_core::{Columns, Digest, Selection};

use super::{EventText, events};
use crate::http::routes::view_reader::PacedRead;
use crate::reads::paced::{PacedError, PacedQueries, PolledFollower, PolledRows};

pub(super) struct PolledList {
    queries: Arc<PacedQueries>,
    pub(super) follower: PolledFollower,
    /// The columns that the client has, and the digests of its rows.
    columns: Option<Columns>,
    sent: Vec<Digest>,
}

enum RowEdit<'a> {
    Keep(Range<usize>),
    Insert(&'a str),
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
        let edits = edits(if update.is_reset { &[] } else { &self.sent }, &latest);
        let inserted =
            |edit: &RowEdit<'_>| if let RowEdit::Insert(json) = edit { json.len() } else { 0 };
        // Thousands of followers get here at once, so they wait before their texts take memory.
        self.queries.pace_sending(edits.iter().map(inserted).sum()).await;
        let text = events::list_event(&update, &edits, |edit, out| match edit {
            RowEdit::Keep(rows) => events::write_kept(rows, out),
            RowEdit::Insert(json) => out.push_str(json),
        });
        self.sent = latest.rows.iter().map(|(_, digest)| *digest).collect();
        Ok(EventText { memory: Some(self.queries.reserve(text.len())?), text: text.into() })
    }
}

fn edits<'a>(sent: &[Digest], latest: &'a PolledRows) -> Vec<RowEdit<'a>> {
    let mut places: HashMap<Digest, usize> = sent.iter().copied().zip(0..).collect();
    let mut edits = Vec::new();
    for (json, digest) in &latest.rows {
        match (places.remove(digest), edits.last_mut()) {
            (Some(place), Some(RowEdit::Keep(rows))) if rows.end == place => rows.end += 1,
            (Some(place), _) => edits.push(RowEdit::Keep(place..place + 1)),
            (None, _) => edits.push(RowEdit::Insert(json)),
        }
    }
    edits
}
