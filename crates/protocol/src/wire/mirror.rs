//! Copies the log of a server into an engine.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Engine, Epoch, Position, Timestamp};

use super::{Link, LinkInput, LinkOutput, Merger};

/// Keeps the log of an engine equal to that of a server.
///
/// It has no network: [`Mirror::step`] returns what to request, and takes the answers.
/// [`Mirror::apply`] then changes the engine accordingly.
///
/// ```
/// use everview_core::{Engine, Timestamp};
/// use everview_protocol::wire::{LinkInput, Mirror};
///
/// let now = Timestamp::from_millis(0);
/// let mut mirror = Mirror::new(vec!["http://localhost:4300".into()], 7, now);
/// let request = mirror.step(now, LinkInput::Tick).open.unwrap();
/// assert_eq!(request.address, "http://localhost:4300/events?after=0");
/// let mut engine = Engine::default();
/// assert!(!mirror.apply(&mut engine)?.has_events);
/// # Ok::<(), everview_protocol::wire::MirrorError>(())
/// ```
#[derive(Debug)]
pub struct Mirror {
    link: Link,
    /// The changes that are not applied to the engine yet.
    changes: Vec<LinkOutput>,
    merger: Option<Merger>,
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
    /// The number of the request, which its answer is passed on with.
    pub number: u64,
    /// The address.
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
    /// Creates a mirror of the log that the nodes at these addresses have. It begins with the
    /// first. `seed` is for the random pauses between attempts.
    ///
    /// # Panics
    ///
    /// Panics if there are no addresses.
    pub fn new(addresses: Vec<String>, seed: u64, now: Timestamp) -> Self {
        Self::over(Link::new(addresses, seed, now))
    }

    pub(crate) const fn over(link: Link) -> Self {
        Self { link, changes: Vec::new(), merger: None }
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
        (self.link, self.changes) = (link, alloc::vec![LinkOutput::Forget]);
    }

    /// Handles an input at the time `now`.
    pub fn step(&mut self, now: Timestamp, input: LinkInput<'_>) -> Wanted {
        let mut wanted = Wanted { open: None, until: now };
        let mut out = Vec::new();
        self.link.step(now, input, &mut out);
        for output in out {
            match output {
                LinkOutput::Open { request: number, address } => {
                    wanted.open = Some(Request { number, address });
                }
                LinkOutput::WaitUntil(until) => wanted.until = until,
                change => self.changes.push(change),
            }
        }
        wanted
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
        let mut mirrored = Mirrored::default();
        let mut lines = Lines::default();
        for change in core::mem::take(&mut self.changes) {
            match change {
                LinkOutput::Apply { epoch, position, json } => {
                    if lines.epoch != epoch {
                        mirrored.note_rewind(lines.take(engine, merger)?);
                    }
                    (lines.epoch, lines.last) = (epoch, position);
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
}

impl Mirrored {
    fn note_rewind(&mut self, position: Option<Position>) {
        self.rewound = self.rewound.into_iter().chain(position).min();
    }
}

impl Lines {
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
struct Lines {
    text: String,
    epoch: Epoch,
    last: Position,
}

fn check(engine: &Engine) -> Result<(), MirrorError> {
    engine.failure().map_or(Ok(()), |error| Err(MirrorError::Storage(error.to_string())))
}
