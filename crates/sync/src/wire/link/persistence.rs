//! The cursor and the events of a link, as texts that outlive a program.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use everview_cluster::Cursor;
use everview_core::Position;
use everview_core::json::{Json, quote};

use super::{Link, LinkAction, LinkOutput, event_from};
use crate::wire::decode::{history, number};
use crate::wire::write_history;

impl Link {
    /// Returns the number of events that were passed on.
    pub(crate) fn count(&self) -> u64 {
        self.positions().map_or(self.position().get(), |positions| positions.len() as u64)
    }

    /// Appends the cursor as members of a JSON object. The epoch is left out: a server that is
    /// restored meanwhile may have an earlier one.
    pub(crate) fn write_cursor(&self, out: &mut String) {
        let mut cursor = self.follower.cursor();
        if let Some(held) = &self.held {
            cursor.history = cursor.history.until(held.after);
            cursor.position = held.after;
            cursor.event_id = None;
        }
        // Writing to a String cannot fail.
        let _ = write!(out, "\"position\":{},", cursor.position.get());
        write_history(&cursor.history, out);
        if let Some(id) = &cursor.event_id {
            out.push_str(",\"event_id\":");
            quote(id, out);
        }
    }

    /// Gives a new link a cursor. Returns false unless that is at `position`.
    pub(crate) fn go_on_from(&mut self, head: Json<'_>, position: Position) -> bool {
        let cursor = cursor_in(head).filter(|cursor| cursor.position == position);
        cursor.map(|cursor| self.follower.resume_from(cursor)).is_some()
    }

    /// Gives a new link a cursor and its events. Returns their changes, or none if they do not fit.
    pub(in crate::wire) fn resume(
        &mut self,
        head: Json<'_>,
        texts: &[String],
    ) -> Option<Vec<LinkAction>> {
        let cursor = cursor_in(head)?;
        let mut changes = Vec::new();
        let mut last = Position::START;
        for text in texts {
            for line in text.lines() {
                let (position, json) = line.split_once(' ')?;
                let mut position = Position::new(position.parse().ok()?);
                let mut json = json.into();
                if position <= last || cursor.position < position {
                    return None;
                }
                last = position;
                let epoch = cursor.history.terms().iter().rfind(|term| term.first <= last)?.epoch;
                if let Some(filtered) = &mut self.filtered {
                    let event = event_from(json, filtered.slice.is_some())?;
                    position = filtered.push(position, &event.subject);
                    json = event.data;
                }
                changes.push(LinkAction::Link(LinkOutput::Apply { epoch, position, json }));
            }
        }
        self.follower.resume_from(cursor);
        (self.count() == changes.len() as u64).then_some(changes)
    }
}

fn cursor_in(head: Json<'_>) -> Option<Cursor> {
    Some(Cursor {
        history: history(head)?,
        position: Position::new(number(head, "position")?),
        event_id: head.get("event_id").and_then(Json::as_str).map(Into::into),
        base: Position::START,
    })
}
