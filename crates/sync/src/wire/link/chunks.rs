//! Takes in the chunks that a link gets while it is behind.

use alloc::borrow::Cow;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use everview_cluster::{FollowerInput, Session};
use everview_core::json::Json;
use everview_core::{Position, Timestamp};

use super::receive::EventError;
use super::{Link, LinkAction};
use crate::wire::StreamFinder;
use crate::wire::chunk::EventChunk;
use crate::wire::transaction::is_end;

/// The longest time for which events wait for the end of their chunk, in milliseconds. On a
/// connection that slow, there is time to take them one by one.
const MAX_CHUNK_WAIT_MS: i64 = 250;

impl Link {
    pub(super) fn receive_chunk(
        &mut self,
        now: Timestamp,
        chunk: &EventChunk,
        out: &mut Vec<LinkAction>,
    ) -> Result<(), EventError> {
        self.head = chunk.head;
        self.chunk_since = None;
        if let Some(streams) = self.streams_of_run(chunk) {
            return self.receive_run(now, chunk, &streams, out);
        }
        let request = self.request;
        let mut events = chunk.events();
        // An event may make the follower give the connection up.
        while let Some((position, json)) = events.next().filter(|_| self.request == request) {
            self.receive_event(now, chunk.lineage, position, json.into(), out)?;
        }
        Ok(())
    }

    /// Returns none unless a chunk is whole and has the next events, in order. Then it returns
    /// their streams, if a slice is followed.
    fn streams_of_run<'p>(&self, chunk: &'p EventChunk) -> Option<Vec<Cow<'p, str>>> {
        if chunk.positions.len() < 3 || !self.are_next(&chunk.positions) || !chunk.is_whole() {
            return None;
        }
        let Some(slice) = self.slice() else { return Some(Vec::new()) };
        let finder = StreamFinder::default();
        let parsed = |json| Json::parse(json).ok()?.get("subject")?.as_str();
        let stream = |(_, json)| finder.find(json).map(Cow::from).or_else(|| parsed(json));
        (!slice.is_waiting()).then(|| chunk.events().map(stream).collect())?
    }

    /// Lets the follower check the first event and remember the last. It need not see the others.
    fn receive_run(
        &mut self,
        now: Timestamp,
        chunk: &EventChunk,
        streams: &[Cow<'_, str>],
        out: &mut Vec<LinkAction>,
    ) -> Result<(), EventError> {
        let Some(((first, json), lines, (last, last_json))) = chunk.split() else { return Ok(()) };
        let epoch = self.entry(chunk.lineage, last, last_json.into())?.epoch;
        self.receive_event(now, chunk.lineage, first, json.into(), out)?;
        if self.follower.position() != first || self.follower.node().is_none() {
            return Ok(());
        }
        let mut end = last.previous();
        if let Some(filtered) = &mut self.filtered {
            let between = chunk.events().enumerate().take(chunk.positions.len() - 1).skip(1);
            for (at, (position, json)) in between {
                filtered.slice.iter_mut().for_each(|slice| slice.note_json(json));
                end = filtered.push(position, streams.get(at).map_or("", |stream| stream));
            }
        }
        // The lines at the end whose transaction goes on in the next chunk.
        let open = lines.rsplit('\n').take_while(|json| !is_end(last_json) && !is_end(json));
        let (count, bytes) =
            open.fold((0, 0), |(count, bytes), it| (count + 1, bytes + it.len() + 1));
        if let Some(whole) = lines.len().checked_sub(bytes) {
            let last = Position::new(end.get() - count as u64);
            let events = LinkAction::Lines { epoch, last, lines: lines[..whole].into() };
            self.deliver(events, chunk.positions[1], true, out);
        }
        if 0 < count {
            let lines = lines[lines.len() + 1 - bytes..].into();
            let first = chunk.positions[chunk.positions.len() - 1 - count];
            self.deliver(LinkAction::Lines { epoch, last: end, lines }, first, false, out);
        }
        self.follower.pass_over(last.previous());
        self.receive_event(now, chunk.lineage, last, last_json.into(), out)
    }

    /// Takes in the events of an unfinished chunk if they have waited long enough.
    pub(super) fn receive_overdue(&mut self, now: Timestamp, out: &mut Vec<LinkAction>) {
        self.chunk_since = self.decoder.has_part().then(|| self.chunk_since.unwrap_or(now));
        if self.chunk_since.is_some_and(|since| now.millis_since(since) >= MAX_CHUNK_WAIT_MS) {
            self.receive_unfinished(now, out);
        }
    }

    /// Takes in the events of an unfinished chunk now. Otherwise a connection that breaks within
    /// each chunk would make no progress.
    pub(super) fn receive_unfinished(&mut self, now: Timestamp, out: &mut Vec<LinkAction>) {
        let (Some(chunk), session) = (self.decoder.take_part(), Session(self.request)) else {
            return;
        };
        if let Err(error) = self.receive_chunk(now, &chunk, out) {
            self.problem = Some(error.to_string());
            self.step_follower(now, FollowerInput::Closed { session }, out);
        }
    }
}
