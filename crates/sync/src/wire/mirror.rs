//! Copies the log of a server into an engine.

mod stored_past;

use alloc::borrow::Cow;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::ops::Range;

use everview_cluster::{Cursor, History, Lineage, Term};
use everview_core::json::Json;
use everview_core::{Engine, Epoch, Position, Timestamp};

use super::block::json_lines;
use super::link::{LinkAction, LogSplice, SplicedEvent};
use super::{Link, LinkInput, LinkOutput, Merger};

/// Keeps the log of an engine equal to that of a server.
///
/// It has no network: [`Mirror::step`] returns what to request, and takes the responses.
/// [`Mirror::apply`] then changes the engine accordingly.
///
/// ```
/// use everview_core::{Engine, Timestamp};
/// use everview_sync::wire::{LinkInput, Mirror};
///
/// let now = Timestamp::from_millis(0);
/// let mut mirror = Mirror::new(vec!["http://localhost:4300".into()], 7, now);
/// let request = mirror.step(now, LinkInput::Tick).open.unwrap();
/// assert_eq!(request.address, "http://localhost:4300/events?after=0");
/// let mut engine = Engine::default();
/// assert!(!mirror.apply(&mut engine)?.has_events);
/// # Ok::<(), everview_sync::wire::MirrorError>(())
/// ```
#[derive(Debug)]
pub struct Mirror {
    link: Link,
    /// The changes that are not applied to the engine yet.
    changes: Vec<LinkAction>,
    merger: Option<Merger>,
    /// The number of events before the first one that was removed or moved, in the order of arrival.
    pub(crate) unchanged: Option<Position>,
}

/// The next actions for the program that runs a mirror.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Wanted {
    /// The request to make instead of the current one, if there is a new one.
    pub open: Option<Request>,
    /// The time of the next step, if there is no input before.
    pub until: Timestamp,
}

/// A request, to be made with `Accept: text/event-stream`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// The number of the request, which its response is passed on with.
    pub number: u64,
    /// The URL.
    pub address: String,
}

/// The changes to the log of an engine.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Mirrored {
    /// True if events were added.
    pub has_events: bool,
    /// If events were removed first, the last position that stayed.
    pub rewound: Option<Position>,
}

/// The error if the engine cannot have the same log as the server.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MirrorError {
    /// The engine refused an event.
    #[error("an event up to {position} does not go into the views: {reason}")]
    Refused {
        /// The position of the last event that was read together with it.
        position: Position,
        /// The reason.
        reason: String,
    },
    /// Spilled data cannot be read back.
    #[error("{0}")]
    Storage(String),
}

impl Mirror {
    /// Creates a mirror of the log that the nodes at these URLs have. It begins with the first.
    /// `seed` is for the jitter of backoffs.
    ///
    /// # Panics
    ///
    /// Panics if there are no URLs.
    pub fn new(addresses: Vec<String>, seed: u64, now: Timestamp) -> Self {
        Self::over(Link::new(addresses, seed, now))
    }

    pub(crate) const fn over(link: Link) -> Self {
        Self { link, changes: Vec::new(), merger: None, unchanged: None }
    }

    /// Returns the connection, which knows how current the log is.
    pub const fn link(&self) -> &Link {
        &self.link
    }

    pub(crate) const fn link_mut(&mut self) -> &mut Link {
        &mut self.link
    }

    /// Removes all events, and goes on with a link that has none.
    pub(crate) fn start_over(&mut self, link: Link) {
        self.link = link;
        self.changes = alloc::vec![LinkAction::Link(LinkOutput::Forget)];
    }

    /// Gives a new mirror a stored cursor and its events. Returns none if they do not fit.
    pub(crate) fn resume(
        &mut self,
        head: Json<'_>,
        parts: &mut dyn Iterator<Item = Cow<'_, [u8]>>,
    ) -> Option<()> {
        self.changes = self.link.resume(head, parts)?;
        Some(())
    }

    /// Returns the positions in the engine of the events in a range of their arrival, from 0.
    pub(crate) fn places(&self, range: Range<u64>) -> Vec<u64> {
        let merger = self.merger.as_ref();
        merger.map_or_else(Vec::new, |merger| merger.places(range, self.link.count()))
    }

    /// Returns true if the engine has an event of one of two regions.
    pub(crate) fn has_stamps(&self) -> bool {
        self.merger.as_ref().is_some_and(Merger::has_stamps)
    }

    /// Returns true if the next changes are blocks, which go to the end of the log and move no playhead.
    pub(crate) fn has_only_blocks(&self) -> bool {
        !self.has_stamps() && self.changes.iter().all(|it| matches!(it, LinkAction::Block { .. }))
    }

    /// Returns true if a stream enters or leaves a slice with events up to a position of the engine.
    pub(crate) fn splices_before(&self, position: Position) -> bool {
        self.changes
            .iter()
            .any(|it| matches!(it, LinkAction::Splice(splice) if splice.kept < position))
    }

    /// Handles an input at the time `now`.
    pub fn step(&mut self, now: Timestamp, input: LinkInput<'_>) -> Wanted {
        let mut wanted = Wanted { open: None, until: now };
        for action in self.link.act(now, input) {
            match action {
                LinkAction::Link(LinkOutput::Open { request: number, address }) => {
                    wanted.open = Some(Request { number, address });
                }
                LinkAction::Link(LinkOutput::WaitUntil(until)) => wanted.until = until,
                change => self.changes.push(change),
            }
        }
        wanted
    }

    /// Appends the events of a backend, a line each. The link only counts them, as a log with a single
    /// term, so that they are stored like a node's. After an error, it has counted none of them.
    pub(crate) fn append_pulled(
        &mut self,
        engine: &mut Engine,
        lines: &str,
    ) -> Result<(), MirrorError> {
        let term =
            Term { lineage: Lineage::default(), epoch: Epoch::new(1), first: Position::new(1) };
        let count = memchr::memchr_iter(b'\n', lines.as_bytes()).count();
        let position = Position::new(self.link.count() + count as u64);
        let merger = self.merger.get_or_insert_with(|| Merger::new(engine.limits()));
        EventLines { text: lines.into(), epoch: term.epoch, last: position }
            .take(engine, merger)?;
        let history = History::from_iter([term]);
        self.link.follower.resume_from(Cursor { history, position, ..Cursor::default() });
        Ok(())
    }

    /// Returns true if there are changes to apply to the engine.
    pub const fn has_news(&self) -> bool {
        !self.changes.is_empty()
    }

    /// Applies the changes of the latest steps to the engine. New events are only logged: seek to
    /// fold them into the views.
    ///
    /// # Errors
    ///
    /// Returns [`MirrorError`] if the engine cannot have the same log as the server. The mirror
    /// cannot be used after that.
    pub fn apply(&mut self, engine: &mut Engine) -> Result<Mirrored, MirrorError> {
        let merger = self.merger.get_or_insert_with(|| Merger::new(engine.limits()));
        apply_changes(engine, merger, &mut self.changes, &mut self.unchanged)
    }
}

/// Applies the changes up to the next splice, or that splice. Lowers `unchanged` if events are removed or moved.
fn apply_changes(
    engine: &mut Engine,
    merger: &mut Merger,
    changes: &mut Vec<LinkAction>,
    unchanged: &mut Option<Position>,
) -> Result<Mirrored, MirrorError> {
    let mut mirrored = Mirrored::default();
    let mut lines = EventLines::default();
    let mut note = |kept| *unchanged = Some(unchanged.unwrap_or(kept).min(kept));
    // A splice is applied by itself. It moves events, so it would hide which ones are new.
    let splice = changes.iter().position(|it| matches!(it, LinkAction::Splice(_)));
    for action in changes.drain(..splice.map_or(changes.len(), |at| at.max(1))) {
        let change = match action {
            LinkAction::Link(change) => change,
            LinkAction::Lines { epoch, last, lines } => {
                LinkOutput::Apply { epoch, position: last, json: lines }
            }
            LinkAction::Block { epoch, last, block } => {
                mirrored.note_rewind(lines.take(engine, merger)?);
                let is_next = engine.head().get() + block.positions().len() as u64 == last.get();
                let appended = if is_next && !merger.has_stamps() {
                    engine.receive_block(epoch, block)
                } else {
                    Err(block)
                };
                mirrored.has_events = true;
                let Err(block) = appended else { continue };
                LinkOutput::Apply { epoch, position: last, json: json_lines(&block) }
            }
            LinkAction::Splice(splice) => {
                note(splice.kept);
                return rearrange(engine, merger, splice);
            }
        };
        match change {
            LinkOutput::Apply { epoch, position, json } => {
                if lines.epoch != epoch {
                    mirrored.note_rewind(lines.take(engine, merger)?);
                }
                lines.epoch = epoch;
                lines.last = position;
                // The rest of a chunk is short.
                lines.text.reserve(json.len() + 4_096);
                lines.text.push_str(&json);
                lines.text.push('\n');
                mirrored.has_events = true;
            }
            LinkOutput::Rewind(_) | LinkOutput::Forget => {
                mirrored.note_rewind(lines.take(engine, merger)?);
                let position = match change {
                    LinkOutput::Rewind(position) => position,
                    _ => Position::START,
                };
                note(position);
                if position < engine.log().base() {
                    engine.clear().map_err(|error| MirrorError::Storage(error.to_string()))?;
                    *merger = Merger::new(engine.limits());
                }
                mirrored.note_rewind(Some(merger.rewind(engine, position)));
                check(engine)?;
                mirrored.has_events = mirrored.rewound < Some(engine.head());
            }
            LinkOutput::Open { .. } | LinkOutput::WaitUntil(_) => {}
        }
    }
    mirrored.note_rewind(lines.take(engine, merger)?);
    Ok(mirrored)
}

/// Removes and inserts events before the end of the log. The playhead stays at its event.
fn rearrange(
    engine: &mut Engine,
    merger: &mut Merger,
    LogSplice { kept, events }: LogSplice,
) -> Result<Mirrored, MirrorError> {
    let playhead = engine.position();
    let was_at_head = engine.position() == engine.head();
    let mut stretches = Vec::<EventLines>::new();
    let mut moved = playhead.min(kept);
    let mut known = engine.log().after(kept);
    for (position, event) in (kept.get() + 1..).map(Position::new).zip(events) {
        let (epoch, json) = match event {
            SplicedEvent::New(epoch, json) => (epoch, json),
            SplicedEvent::Known(at) => {
                moved = if at <= playhead { position } else { moved };
                // If spilled events cannot be read, the engine has a failure.
                let Some(event) = known.find(|event| event.position == at) else { break };
                // JSON that the engine has unpacked from a string may have line ends.
                (event.epoch, event.raw.replace('\n', " "))
            }
        };
        if stretches.last().is_none_or(|lines| lines.epoch != epoch) {
            stretches.push(EventLines { epoch, ..EventLines::default() });
        }
        if let Some(lines) = stretches.last_mut() {
            lines.text.extend([&json, "\n"]);
            lines.last = position;
        }
    }
    drop(known);
    merger.rewind(engine, kept);
    check(engine)?;
    for mut lines in stretches {
        lines.take(engine, merger)?;
    }
    engine.seek(if was_at_head { engine.head() } else { moved });
    Ok(Mirrored { has_events: kept < engine.head(), rewound: Some(kept) })
}

impl Mirrored {
    fn note_rewind(&mut self, position: Option<Position>) {
        self.rewound = self.rewound.into_iter().chain(position).min();
    }
}

impl EventLines {
    /// Reads the lines into the log. All must be accepted, as they were by the server. If the engine
    /// was rewound for them, returns to where.
    fn take(
        &mut self,
        engine: &mut Engine,
        merger: &mut Merger,
    ) -> Result<Option<Position>, MirrorError> {
        if self.text.is_empty() {
            return Ok(None);
        }
        let rewound = merger.receive(engine, self.epoch, &self.text);
        self.text.clear();
        check(engine)?;
        if engine.head() == self.last {
            return Ok(rewound);
        }
        let refused = engine.intake().refusals.last().map(|refused| refused.reason.to_string());
        let reason = refused.unwrap_or_else(|| "it was taken for a repeated one".into());
        Err(MirrorError::Refused { position: self.last, reason })
    }
}

/// Consecutive events of the same epoch.
#[derive(Debug, Default)]
struct EventLines {
    text: String,
    epoch: Epoch,
    last: Position,
}

fn check(engine: &Engine) -> Result<(), MirrorError> {
    engine.failure().map_or(Ok(()), |error| Err(MirrorError::Storage(error.to_string())))
}
