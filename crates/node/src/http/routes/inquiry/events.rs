//! Events and their times for the dashboard, from the log on disk.

use std::sync::Arc;

use everview_core::{Engine, Log, Position, Timestamp};
use everview_protocol::inquiry::export::export;
use everview_protocol::inquiry::list::{detail, later, row, search};
use everview_protocol::inquiry::moments::{moments, moments_by};
use everview_protocol::inquiry::query::Query;
use everview_protocol::inquiry::question::{Finding, MOST_ASKED, Question};
use everview_protocol::proposal::fields;
use everview_protocol::session::{EventDetail, Filter, Onsets};
use everview_sync::wire::Merger;

use super::unanswerable;
use crate::http::Problem;
use crate::log::{BlockingReader, ERASED_STREAM, LogError, LogReader};
use crate::node::Node;
use crate::slices::closing::fold;
use crate::views::NodeStopped;

/// The maximum number of events that are looked at for one response.
const MAX_SCANNED_EVENTS: u64 = 8_192;

/// The maximum number of events of a stream that are looked at for one response.
const MAX_STREAM_EVENTS: usize = 200;

/// The events of a node.
enum NodeEvents<'a> {
    /// The log of an engine that has all of them. With two regions, only it has their order.
    Whole(&'a Log),
    /// The log on disk up to a position, and an engine with the stretch that was read last.
    Stored(BlockingReader, u64, Box<Engine>),
}

/// Answers a question about events.
pub(super) async fn answer(node: &Arc<Node>, question: Question) -> Result<Finding, Problem> {
    if let Question::Events(positions) | Question::Times(positions) = &question
        && MOST_ASKED < positions.len()
    {
        let found = positions.len();
        return Err(unanswerable(format!(
            "expected at most {MOST_ASKED} positions, found {found}"
        )));
    }
    let asked = question.clone();
    let whole = node.views.run_on_latest(move |engine| match engine.log() {
        log if log.is_window() => Err(log.head().get()),
        log => Ok(NodeEvents::Whole(log).answer(asked)),
    });
    let head = match whole.await? {
        Ok(found) => return found,
        Err(head) => head,
    };
    // It borrows a reader for each read, so followers get their turns.
    let reader = node.readers.blocking();
    let stored = move || NodeEvents::Stored(reader, head, Box::default()).answer(question);
    tokio::task::spawn_blocking(stored).await.map_err(|_| NodeStopped)?
}

impl NodeEvents<'_> {
    fn answer(mut self, question: Question) -> Result<Finding, Problem> {
        let head = self.head();
        Ok(match question {
            Question::Events(positions) => {
                let mut rows = Vec::new();
                for run in positions.chunk_by(|one, next| one.checked_add(1) == Some(*next)) {
                    for position in run {
                        rows.extend(row(self.log(*position, run[run.len() - 1])?, *position));
                    }
                }
                Finding::Events(rows)
            }
            Question::Event(position) => Finding::Event(self.event(position)?),
            Question::Search { filter, after } => Finding::Positions(self.search(filter, after)?),
            Question::Times(positions) => {
                let times = positions.into_iter().map(|position| self.time(position));
                Finding::Times(times.collect::<Result<_, _>>()?)
            }
            Question::Moments { closer } => Finding::Moments(match self {
                Self::Whole(log) => moments(log, closer),
                // The page spreads events without a time evenly, and so those that cannot be read.
                Self::Stored(..) => moments_by(&mut |at| self.time(at).ok()?, (1, head), closer),
            }),
            Question::Later { from, milliseconds } => {
                Finding::Later(self.later(from.min(head), milliseconds)?)
            }
            Question::Export { from, to } => {
                let from = from.max(1);
                let to = to.min(head);
                let log = self.log(from, to)?;
                let mut part = export(log, from, to);
                let read = log.head().get();
                part.next = part.next.or((from <= read && read < to).then(|| read + 1));
                Finding::Export(part)
            }
            Question::Fields => Finding::Fields(fields(
                self.log(head.saturating_sub(MAX_SCANNED_EVENTS) + 1, head)?,
            )),
            _ => return Err(unanswerable("this node does not know the question")),
        })
    }

    fn head(&self) -> u64 {
        match self {
            Self::Whole(log) => log.head().get(),
            Self::Stored(_, head, _) => *head,
        }
    }

    /// Returns a log with the event at `first`, if there is one, and with some more up to `last`.
    fn log(&mut self, first: u64, last: u64) -> Result<&Log, LogError> {
        let (reader, head, engine) = match self {
            Self::Whole(log) => return Ok(log),
            Self::Stored(reader, head, engine) => (reader, *head, engine),
        };
        if (1..=head).contains(&first) && engine.log().get(Position::new(first)).is_none() {
            // The event before is needed for the time between the two.
            let before = first.saturating_sub(2);
            let count = (last.clamp(first, head) - before).min(MAX_SCANNED_EVENTS + 1);
            let mut records = reader.read(Position::new(before), count.try_into().unwrap_or(1))?;
            if records.last().is_some_and(|record| record.position.get() < first) {
                records.extend(reader.read(Position::new(first - 1), 1)?);
            }
            **engine =
                Engine::default().skipped_to(Position::new(before), ("", 0)).unwrap_or_default();
            let mut merger = Merger::new(engine.limits());
            fold(engine, &mut merger, &records);
        }
        Ok(engine.log())
    }

    fn time(&mut self, position: u64) -> Result<Option<i64>, LogError> {
        let time = match self {
            Self::Whole(log) => log.time(Position::new(position)),
            Self::Stored(reader, head, _) if (1..=*head).contains(&position) => {
                let records = reader.read(Position::new(position - 1), 1)?;
                records.first().and_then(|record| record.event().ok()?.time)
            }
            Self::Stored(..) => None,
        };
        Ok(time.map(Timestamp::millis))
    }

    fn event(&mut self, position: u64) -> Result<Option<EventDetail>, LogError> {
        let mut event = detail(self.log(position, position)?, position);
        if let (Some(event), Self::Stored(reader, ..)) = (&mut event, self)
            && let Some(record) = reader.read(Position::new(position - 1), 1)?.first()
        {
            event.version = record.version;
        }
        Ok(event)
    }

    fn search(&mut self, filter: Filter, after: u64) -> Result<Onsets, LogError> {
        let head = self.head();
        let (first, last) =
            Query::from(&*filter.text.to_lowercase()).positions.unwrap_or((1, head));
        let after = after.max(first.saturating_sub(1));
        if last.min(head) <= after {
            return Ok(Onsets { positions: Vec::new(), reached: head });
        }
        // The log's index has an erased stream by its earlier name.
        let stream = filter.stream.as_ref().filter(|stream| !stream.starts_with(ERASED_STREAM));
        let (Some(stream), Self::Stored(reader, ..)) = (stream, &mut *self) else {
            let until = (after + MAX_SCANNED_EVENTS).min(head);
            return Ok(search(self.log(after + 1, until)?, filter, after, until));
        };
        let records = reader.stream(stream, Position::new(after), MAX_STREAM_EVENTS)?;
        let reached = records.last().map_or(head, |record| record.position.get().min(head));
        let mut positions = Vec::new();
        for at in records.iter().map(|record| record.position.get()).filter(|at| *at <= head) {
            positions.extend(search(self.log(at, at)?, filter.clone(), at - 1, at).positions);
        }
        Ok(Onsets { positions, reached })
    }

    /// Returns what [`later`] does. On disk it searches by halves, and so takes times to be in order.
    fn later(&mut self, from: u64, milliseconds: i64) -> Result<Option<u64>, LogError> {
        if let Self::Whole(log) = self {
            return Ok(later(log, Position::new(from), milliseconds));
        }
        let Some(begin) = self.time(from.max(1))? else { return Ok(None) };
        let mut near = from;
        let mut far = if milliseconds < 0 { 0 } else { self.head() };
        while 1 < near.abs_diff(far) {
            let middle = near.midpoint(far);
            let is_there = self.time(middle)?.map(|time| time - begin).is_some_and(|passed| {
                if milliseconds < 0 { passed <= milliseconds } else { milliseconds <= passed }
            });
            *(if is_there { &mut far } else { &mut near }) = middle;
        }
        Ok(Some(far))
    }
}
