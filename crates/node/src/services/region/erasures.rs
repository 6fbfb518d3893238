//! Carries an erasure to the other region.
//!
//! After an erasure, a region reads the other's whole log again. Whenever it meets an event of a stream
//! that it has erased, it writes an audit event that points to that one, and the other region erases the
//! stream when it fetches this. So no event has to name the stream, and the same steps cover an event that
//! was in transit, a region that is restored from a backup, and erasures of earlier releases.

use std::collections::BTreeSet;
use std::time::Duration;

use everview_core::{NewEvent, Position, Timestamp};
use everview_sync::wire::{AUDIT_TYPE, EventStamp};
use serde::Deserialize;

use super::conflict_events::{check_not_of_conflict, stream_of};
use super::duplicates::StampedEvent;
use super::resolution::Resolution;
use super::stamps::StampId;
use crate::log::{LogError, OWN_SOURCE, is_reserved};
use crate::node::{AuditAction, ErasureError, ErasureReport, MAX_ERASED_STREAMS, PeerEvent};
use crate::services::Services;
use crate::views::AllowedViews;
use crate::writer::WriteError;

/// How long the response to an erasure waits for the other region.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);

/// Stands among the unreached nodes of an erasure.
#[doc(hidden)]
pub const OTHER_REGION: &str = "the other region";

#[derive(Deserialize)]
struct ErasureAsked {
    events: Vec<PeerEvent>,
}

/// Returns the [mark](PeerEvent::mark) of an event. One without a stamp is from the backup that both
/// regions began with, and so keeps its position.
fn mark_of(event: &NewEvent, json: &str) -> String {
    match EventStamp::of(json) {
        Some(stamp) => StampId::from(stamp).to_string(),
        None => format!("{} {}", event.event_type, event.time.map_or(0, Timestamp::micros)),
    }
}

impl Services {
    /// Erases streams like [`Node::erase`](crate::node::Node::erase), and with two regions also what quotes
    /// them and the other region's copy.
    pub(crate) async fn erase(
        &self,
        streams: Vec<String>,
        may_change: AllowedViews,
        by: Option<String>,
    ) -> Result<ErasureReport, ErasureError> {
        if self.node.region.is_none() {
            return self.node.erase(streams, may_change, by).await;
        }
        streams.iter().try_for_each(|stream| check_not_of_conflict(stream))?;
        let mut report = self.node.erase(streams, may_change, by).await?;
        let rewrites = self.node.feed.rewrites();
        let mut clean = self.region.peer_clean_since.subscribe();
        // They count until the exchange has read the other log again.
        self.region.summary().unerased += report.streams.iter().flatten().count() as u64;
        self.end_void_conflicts().await?;
        let is_clean = clean.wait_for(|since| since.is_some_and(|since| rewrites <= since));
        if tokio::time::timeout(PEER_TIMEOUT, is_clean).await.is_err() {
            report.unreached.push(OTHER_REGION.into());
        }
        Ok(report)
    }

    /// Returns those of some streams that are erased here.
    async fn erased_among(
        &self,
        mut streams: BTreeSet<String>,
    ) -> Result<BTreeSet<String>, WriteError> {
        if self.node.keys.is_none() {
            return Ok(BTreeSet::new());
        }
        let erased = self.node.writer.read_only(move |_, log| {
            streams
                .retain(|it| !is_reserved(it) && matches!(log.version(it), Err(LogError::Erased)));
            streams
        });
        erased.await
    }

    /// Removes the events of erased streams from fetched ones, and asks the other region to erase them,
    /// unless they are among those that it was `asked` for.
    pub(super) async fn leave_out_erased(
        &self,
        fetched: &mut Vec<(Position, StampedEvent)>,
        asked: &mut BTreeSet<String>,
    ) -> Result<(), WriteError> {
        let subjects = fetched.iter().map(|(_, it)| it.event.subject.clone());
        let erased = self.erased_among(subjects.collect()).await?;
        let mut events = Vec::new();
        for (position, it) in fetched.extract_if(.., |(_, it)| erased.contains(&it.event.subject)) {
            self.node.metrics.left_out.inc();
            if asked.insert(it.event.subject.clone()) {
                events.push(PeerEvent {
                    position: position.get(),
                    mark: mark_of(&it.event, &it.json),
                });
            }
        }
        if !events.is_empty() {
            self.node.audit.record(&AuditAction::ErasureAsked { events }).await;
        }
        Ok(())
    }

    /// Notes the streams that a fetched event asks this region to erase, if it is such an event. This blocks.
    pub(super) async fn note_asked_erasures(
        &self,
        fetched: &StampedEvent,
    ) -> Result<(), WriteError> {
        let NewEvent { source, event_type, data, .. } = &fetched.event;
        let is_request = source == OWN_SOURCE
            && event_type.strip_prefix(AUDIT_TYPE) == Some("ErasureAsked")
            && EventStamp::of(&fetched.json).is_some_and(|it| Some(it.region) != self.node.region);
        let request = is_request.then(|| serde_json::from_str::<ErasureAsked>(data).ok()).flatten();
        let Some(request) = request else { return Ok(()) };
        let mut reader = self.node.writer.read_only(|_, log| log.reader()).await??;
        for PeerEvent { position, mark } in request.events {
            if let Some(record) = reader.read(Position::new(position).previous(), 1)?.pop()
                && let Ok(event) = record.event()
                && mark_of(&event, &record.json) == mark
                && !is_reserved(&event.subject)
            {
                self.region.asked_erasures().insert(event.subject);
            }
        }
        Ok(())
    }

    /// Erases some of the streams that the other region has asked for.
    pub(super) async fn erase_for_peer(&self) -> Result<(), ErasureError> {
        let streams: Vec<_> =
            self.region.asked_erasures().iter().take(MAX_ERASED_STREAMS).cloned().collect();
        if streams.is_empty() {
            return Ok(());
        }
        let erased = self.erase_each(&streams, Some(OTHER_REGION.into())).await;
        if erased.is_ok() {
            self.region.asked_erasures().retain(|stream| streams.binary_search(stream).is_err());
        }
        erased
    }

    /// Erases those of some streams that the log still has: its store may have lost some meanwhile.
    /// This completes an erasure that was accepted, so no view can refuse it.
    async fn erase_each(&self, streams: &[String], by: Option<String>) -> Result<(), ErasureError> {
        for some in streams.chunks(MAX_ERASED_STREAMS) {
            let known = self.node.writer.existing_streams(some.into()).await?;
            self.node.erase(known.into_iter().collect(), AllowedViews::All, by.clone()).await?;
        }
        Ok(())
    }

    /// Erases the published conflicts that quote an erased stream, and resolves those that lack an event
    /// for another reason.
    pub(super) async fn end_void_conflicts(&self) -> Result<(), ErasureError> {
        let void = self.with_conflicts(|tracker, _| {
            let void = tracker.void.iter();
            void.map(|(id, streams)| (*id, streams.clone(), tracker.resolution(*id).is_none()))
                .collect()
        });
        let void: Vec<_> =
            void.await.map_err(|error| ErasureError::Unchecked(error.to_string()))?;
        if void.is_empty() {
            return Ok(());
        }
        let erased = self.erased_among(void.iter().flat_map(|it| it.1.clone()).collect()).await?;
        let mut quoting = Vec::new();
        for (id, streams, is_open) in void {
            if streams.iter().any(|stream| erased.contains(stream)) {
                quoting.push(stream_of(id));
            } else if is_open {
                match self.write_resolutions(&[id], &Resolution::void()).await {
                    Ok(()) | Err(WriteError::ConflictResolved) => {}
                    Err(error) => return Err(error.into()),
                }
            }
        }
        self.erase_each(&quoting, None).await
    }
}
