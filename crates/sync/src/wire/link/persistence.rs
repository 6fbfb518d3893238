//! The cursor and the events of a link, in forms that outlive a program.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use everview_cluster::{Cursor, Lineage};
use everview_core::json::{Json, quote};
use everview_core::{Epoch, Position, StoredBlock, StoredError};

use super::{Link, LinkAction, LinkOutput, event_from};
use crate::wire::chunk::EventChunk;
use crate::wire::decode::{history, number};
use crate::wire::write_history;

impl Link {
    /// Returns the number of events that were passed on.
    pub(crate) fn count(&self) -> u64 {
        let later = self.positions().map(|positions| positions.len() as u64);
        later.map_or(self.position().get(), |later| self.snapshot().0 + later)
    }

    /// Returns the cursor after the events that were passed on.
    fn passed_cursor(&self) -> Cursor {
        let mut cursor = self.follower.cursor();
        if let Some(held) = &self.held {
            cursor.history = cursor.history.until(held.after);
            cursor.position = held.after;
            cursor.event_id = None;
        }
        cursor
    }

    /// Returns the [rank](crate::client::Kept::rank) of a node's events. The first lineage stands for the whole log.
    pub(crate) fn rank(&self) -> String {
        let Cursor { history, position, .. } = self.passed_cursor();
        let terms = history.terms();
        let log = terms.first().map_or(Lineage::new(0), |term| term.lineage);
        let epoch = terms.last().map_or(0, |term| term.epoch.get());
        format!("{log}-{epoch:016}-{:016}", position.get())
    }

    /// Appends the cursor as members of a JSON object. The epoch is left out: a server that is
    /// restored meanwhile may have an earlier one.
    pub(crate) fn write_cursor(&self, out: &mut String) {
        let cursor = self.passed_cursor();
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

    /// Gives a new link a cursor and its events, in parts that are blocks or lines of text. Returns their changes, or
    /// none if they do not fit.
    pub(in crate::wire) fn resume(
        &mut self,
        head: Json<'_>,
        parts: &mut dyn Iterator<Item = Cow<'_, [u8]>>,
    ) -> Option<Vec<LinkAction>> {
        let cursor = cursor_in(head)?;
        let mut changes = Vec::new();
        for part in parts {
            self.resume_part(&cursor, &part, &mut changes)?;
        }
        let last = self.follower.position();
        let is_whole = last == cursor.position || self.filtered.is_some() && last < cursor.position;
        self.follower.resume_from(cursor);
        is_whole.then_some(changes)
    }

    pub(super) fn resume_part(
        &mut self,
        cursor: &Cursor,
        part: &[u8],
        changes: &mut Vec<LinkAction>,
    ) -> Option<()> {
        match StoredBlock::read(part) {
            Ok(block) => self.resume_block(cursor, block, changes),
            Err(StoredError::Foreign) => {
                for line in str::from_utf8(part).ok()?.lines() {
                    let (position, json) = line.split_once(' ')?;
                    let position = Position::new(position.parse().ok()?);
                    changes.push(self.resume_event(cursor, position, json)?);
                }
                Some(())
            }
            Err(_) => None,
        }
    }

    fn resume_block(
        &mut self,
        cursor: &Cursor,
        block: Box<StoredBlock>,
        changes: &mut Vec<LinkAction>,
    ) -> Option<()> {
        let positions = Some(block.positions()).filter(|positions| self.are_next(positions))?;
        let last = *positions.last()?;
        let epoch = epoch_at(cursor, last)?;
        if epoch_at(cursor, positions[0])? == epoch {
            self.resume_at(last);
            changes.push(self.append_block(epoch, block));
            return Some(());
        }
        for (position, json) in EventChunk::of_block(Lineage::default(), last, &block).events() {
            changes.push(self.resume_event(cursor, position, json)?);
        }
        Some(())
    }

    fn resume_event(
        &mut self,
        cursor: &Cursor,
        in_log: Position,
        json: &str,
    ) -> Option<LinkAction> {
        let epoch = epoch_at(cursor, in_log).filter(|_| self.are_next(&[in_log]))?;
        self.resume_at(in_log);
        let mut position = in_log;
        let mut json = json.into();
        if let Some(filtered) = &mut self.filtered {
            let event = event_from(json, filtered.slice.is_some())?;
            position = filtered.push(in_log, &event.subject);
            json = event.data;
        }
        Some(LinkAction::Link(LinkOutput::Apply { epoch, position, json }))
    }

    /// Notes how far the kept events have been read, so that the next ones are checked as those of a node are.
    pub(super) fn resume_at(&mut self, position: Position) {
        self.follower.resume_from(Cursor { position, ..Cursor::default() });
    }
}

fn epoch_at(cursor: &Cursor, position: Position) -> Option<Epoch> {
    Some(cursor.history.terms().iter().rfind(|term| term.first <= position)?.epoch)
}

pub(super) fn cursor_in(head: Json<'_>) -> Option<Cursor> {
    Some(Cursor {
        history: history(head)?,
        position: Position::new(number(head, "position")?),
        event_id: head.get("event_id").and_then(Json::as_str).map(Into::into),
        base: Position::START,
    })
}
