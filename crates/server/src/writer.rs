//! The thread that appends events to the log.
//!
//! It writes all requests that wait as one group, with one sync of the disk, and answers them when
//! the group is on disk. While a group is written, the next one collects. A refused request does
//! not affect the others, but a group that cannot be written is refused as a whole.

mod command;
mod group;

use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use everview_cluster::History;
use everview_core::command::{CommandBus, DispatchError, Envelope, Need, Outcome};
use everview_core::{Limits, NewEvent, Position, RefuseReason};
use everview_protocol::wire::AUDIT_STREAM;
use opentelemetry::Context;
use tokio::sync::{oneshot, watch};

use crate::feed::Commit;
use crate::log::{ERASED_STREAM, Erasure, EventLog, LogError, LogReader, OWN_SOURCE};
use crate::metrics::Metrics;
use group::{Group, GroupParts};

/// The most events in a group. Only a single request may have more.
const MAX_GROUP_EVENTS: usize = 4_096;

/// How often a log that refused events is tried again while no request comes.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// A request to append events, all of them or none.
#[derive(Debug)]
pub(crate) struct Append {
    /// Each event with its JSON as one line.
    pub(crate) events: Vec<(NewEvent, String)>,
    /// A stream, and the number of events that it must have.
    pub(crate) expected: Option<(String, u64)>,
}

/// The answer to an [`Append`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Appended {
    /// The positions of the events, in the order of the request.
    pub(crate) positions: Vec<Position>,
    /// The number of events in the stream of the last event.
    pub(crate) version: u64,
    /// True if the log had all of the events before.
    pub(crate) is_repeated: bool,
}

/// Why a command or events were refused. The log is unchanged.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum WriteError {
    /// Other events came first.
    #[error("expected `{stream}` at version {expected}, found it at {found}")]
    Version {
        /// The stream.
        stream: String,
        /// The version in the request.
        expected: u64,
        /// The version of the stream.
        found: u64,
    },
    /// The source and id of an event are taken.
    #[error(
        "event {position} of the log also has the source `{source_name}` and the id `{id}`, but other \
         content: give every event an id of its own"
    )]
    OtherEvent {
        /// The source.
        source_name: String,
        /// The id.
        id: String,
        /// The position of the other event.
        position: Position,
    },
    /// The name of a stream or source is the node's own.
    #[error("only the node itself writes events of `{0}`: choose another name")]
    Reserved(String),
    /// Views and followers could not read an event, as when it is too long.
    #[error("an event cannot be stored: {0}")]
    Event(#[from] RefuseReason),
    /// The command could not be decided.
    #[error(transparent)]
    Command(#[from] DispatchError),
    /// The log failed.
    #[error("{0}")]
    Log(Arc<LogError>),
    /// The node is stopping, or a function of the program has panicked on its thread.
    #[error("the node is stopping")]
    Stopped,
}

impl From<LogError> for WriteError {
    fn from(error: LogError) -> Self {
        Self::Log(Arc::new(error))
    }
}

type Answer<T> = oneshot::Sender<Result<T, WriteError>>;

enum Job {
    Append(Append, Answer<Appended>),
    Command(Envelope, Answer<Outcome>),
    Bus(Box<dyn FnOnce(&mut CommandBus) + Send>),
    Erase(String, Answer<Option<Erasure>>),
}

/// The type of a command that the node decides, and the fields that it needs.
pub(crate) type CommandNeeds = (String, Vec<Need>);

/// A change of the log.
pub(crate) enum LogChange {
    Appended(Arc<Commit>),
    /// A stream was erased, and the log has this history now.
    Erased(History),
}

/// Called with each change, before the requests are answered.
pub(crate) type Publish = Box<dyn FnMut(LogChange) + Send>;

/// Returns an event as it will be read back, and its line of JSON.
pub(crate) fn as_line(event: &NewEvent) -> Result<(NewEvent, String), RefuseReason> {
    // Outside of strings, JSON may have a space for a line end.
    let json = event.to_json().replace(['\n', '\r'], " ");
    with_event(json)
}

/// Returns a line of JSON with its event. An event that engines refuse would stop all views.
pub(crate) fn with_event(json: String) -> Result<(NewEvent, String), RefuseReason> {
    // Engines read it with a line end.
    let limit = Limits::default().record_bytes - 1;
    if limit < json.len() {
        return Err(RefuseReason::TooLong { limit });
    }
    Ok((NewEvent::from_json(&json)?, json))
}

/// Returns an error for the streams and the source that only a node itself writes.
pub(crate) fn check_unreserved(name: &str) -> Result<(), WriteError> {
    let is_reserved = [AUDIT_STREAM, OWN_SOURCE].contains(&name) || name.starts_with(ERASED_STREAM);
    if is_reserved { Err(WriteError::Reserved(name.into())) } else { Ok(()) }
}

/// Sends requests to the thread that writes.
#[derive(Debug, Clone)]
pub(crate) struct Writer {
    /// Each request with its trace context.
    jobs: mpsc::Sender<(Context, Job)>,
    trouble: watch::Receiver<Option<String>>,
}

impl Writer {
    /// Starts the thread. It ends when the last `Writer` is dropped.
    pub(crate) fn start(
        (mut log, metrics): (Box<dyn EventLog>, Metrics),
        register: impl FnOnce(&mut CommandBus) + Send + 'static,
        publish: Publish,
    ) -> Result<(Self, thread::JoinHandle<()>), LogError> {
        let (jobs, received) = channel();
        let is_damaged = log.can_append().err().map(|error| error.to_string());
        let (trouble_sender, trouble) = watch::channel(is_damaged);
        let reader = log.reader()?;
        let run = move || {
            let mut bus = CommandBus::new();
            register(&mut bus);
            WriterThread { log, reader, bus, publish, metrics, trouble: trouble_sender }
                .run(&received);
        };
        let thread = thread::Builder::new().name("writer".into()).spawn(run);
        let thread = thread.map_err(|error| LogError::Other(error.into()))?;
        Ok((Self { jobs, trouble }, thread))
    }

    /// Appends events, and returns when they are on disk.
    pub(crate) async fn append(&self, append: Append) -> Result<Appended, WriteError> {
        for (event, _) in &append.events {
            check_unreserved(&event.subject)?;
            check_unreserved(&event.source)?;
        }
        self.append_own(append).await
    }

    /// Appends events that the node made itself.
    pub(crate) async fn append_own(&self, append: Append) -> Result<Appended, WriteError> {
        self.send(|answer| Job::Append(append, answer)).await
    }

    /// Erases a stream. Returns none if there is no such stream.
    pub(crate) async fn erase(&self, stream: String) -> Result<Option<Erasure>, WriteError> {
        check_unreserved(&stream)?;
        self.send(|answer| Job::Erase(stream, answer)).await
    }

    /// Decides a command, and returns when its events and its receipt are on disk.
    pub(crate) async fn dispatch(
        &self,
        command: impl Into<Envelope>,
    ) -> Result<Outcome, WriteError> {
        self.send(|answer| Job::Command(command.into(), answer)).await
    }

    /// Returns the commands that the node decides.
    pub(crate) async fn commands(&self) -> Result<Vec<CommandNeeds>, WriteError> {
        self.with_bus(|bus| {
            bus.command_types().map(|name| (name.into(), bus.needs(name))).collect()
        })
        .await
    }

    /// Runs a closure on the command bus.
    pub(crate) async fn with_bus<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut CommandBus) -> T + Send + 'static,
    ) -> Result<T, WriteError> {
        // The client may have hung up.
        self.send(|answer| Job::Bus(Box::new(|bus| drop(answer.send(Ok(task(bus))))))).await
    }

    async fn send<T>(&self, job: impl FnOnce(Answer<T>) -> Job) -> Result<T, WriteError> {
        let (answer, answered) = oneshot::channel();
        self.jobs.send((Context::current(), job(answer))).map_err(|_| WriteError::Stopped)?;
        answered.await.unwrap_or(Err(WriteError::Stopped))
    }

    /// Returns why the log accepts no events, or None if it does.
    pub(crate) fn trouble(&self) -> Option<String> {
        self.trouble.borrow().clone()
    }
}

/// The state of the thread.
struct WriterThread {
    log: Box<dyn EventLog>,
    reader: Box<dyn LogReader>,
    bus: CommandBus,
    publish: Publish,
    metrics: Metrics,
    trouble: watch::Sender<Option<String>>,
}

impl WriterThread {
    fn run(mut self, jobs: &Receiver<(Context, Job)>) {
        while let Some(first) = self.next(jobs) {
            let mut group = Group::new(self.log.head());
            self.take(first, &mut group);
            while group.len() < MAX_GROUP_EVENTS
                && let Ok(job) = jobs.try_recv()
            {
                self.take(job, &mut group);
            }
            self.commit(group);
        }
    }

    /// Waits for the next request. Returns None when the last `Writer` is dropped. If the log
    /// refused events, this tries it again meanwhile, because clients may wait for `/readyz` before
    /// they send more.
    fn next(&mut self, jobs: &Receiver<(Context, Job)>) -> Option<(Context, Job)> {
        loop {
            if self.trouble.borrow().is_none() {
                return jobs.recv().ok();
            }
            match jobs.recv_timeout(RETRY_PAUSE) {
                Ok(job) => return Some(job),
                Err(RecvTimeoutError::Disconnected) => return None,
                Err(RecvTimeoutError::Timeout) => {
                    let trouble = self.log.can_append().err().map(|error| error.to_string());
                    self.trouble.send_replace(trouble);
                }
            }
        }
    }

    fn take(&mut self, (trace, job): (Context, Job), group: &mut Group) {
        if matches!(job, Job::Append(..) | Job::Command(..)) {
            group.spans.begin("append", &trace);
        }
        match job {
            Job::Append(append, answer) => {
                let result = self.append(group, append);
                group.answer_later(result, answer);
            }
            Job::Command(command, answer) => {
                let result = self.decide(group, &command);
                group.answer_later(result, answer);
            }
            Job::Erase(stream, answer) => {
                // The group may have events of the stream, which need its key to be written.
                self.commit(std::mem::replace(group, Group::new(Position::START)));
                *group = Group::new(self.log.head());
                let erased = self.log.erase(&stream);
                if let Ok(Some(_)) = erased {
                    (self.publish)(LogChange::Erased(self.log.history().clone()));
                }
                // The client may have hung up.
                let _ = answer.send(erased.map_err(WriteError::from));
            }
            Job::Bus(task) => task(&mut self.bus),
        }
    }

    /// Adds events to a group, except those that the log already has.
    fn append(&mut self, group: &mut Group, append: Append) -> Result<Appended, WriteError> {
        let start = group.savepoint();
        let result = self.add(group, append);
        if result.is_err() {
            group.roll_back(start);
        }
        result
    }

    fn add(&mut self, group: &mut Group, append: Append) -> Result<Appended, WriteError> {
        let conflict = match append.expected {
            Some((stream, expected)) => {
                let found = group.version(&stream, self.log.as_mut())?;
                (found != expected).then_some(WriteError::Version { stream, expected, found })
            }
            None => None,
        };
        let (start, mut version) = (group.len(), 0);
        let mut positions = Vec::with_capacity(append.events.len());
        for (event, json) in append.events {
            version = group.version(&event.subject, self.log.as_mut())?;
            let known = self.find(group, &event)?;
            version += u64::from(known.is_none());
            positions.push(known.unwrap_or_else(|| group.add(event, json, version)));
        }
        let is_repeated = group.len() == start;
        match conflict {
            Some(conflict) if !is_repeated => Err(conflict),
            _ => Ok(Appended { positions, version, is_repeated }),
        }
    }

    /// Returns the position of an event that is in the log or in the group. If another event has
    /// its source and id, this is an error.
    fn find(&mut self, group: &Group, event: &NewEvent) -> Result<Option<Position>, WriteError> {
        let known = match group.find(&event.source, &event.id) {
            Some((position, known)) => Some((position, known.clone())),
            None => match self.log.find(&event.source, &event.id)? {
                Some(position) => {
                    let records = self.reader.read(position.previous(), 1)?;
                    let known = records.first().and_then(|record| record.event().ok());
                    known.map(|known| (position, known))
                }
                None => None,
            },
        };
        match known {
            Some((position, known)) if known != *event => Err(WriteError::OtherEvent {
                source_name: event.source.clone(),
                id: event.id.clone(),
                position,
            }),
            known => Ok(known.map(|(position, _)| position)),
        }
    }

    fn commit(&mut self, group: Group) {
        let (events, answers) = group.content();
        let (has_events, after) = (!events.is_empty(), self.log.head());
        if !has_events && answers.is_empty() {
            group.spans.end();
            return group.into_parts().replies.answer(&Ok(()));
        }
        let start = Instant::now();
        let written = self.log.append(events, answers);
        let (took, GroupParts { events, replies, spans }) = (start.elapsed(), group.into_parts());
        spans.end();
        if let Err(error) = written {
            self.trouble.send_replace(Some(error.to_string()));
            return replies.answer(&Err(error.into()));
        }
        self.metrics.committed(events.len(), took);
        self.trouble.send_if_modified(|trouble| trouble.take().is_some());
        if let (true, Some(term)) = (has_events, self.log.history().last()) {
            (self.publish)(LogChange::Appended(Arc::new(Commit::new(after, term, events, spans))));
        }
        replies.answer(&Ok(()));
    }
}

#[cfg(test)]
mod tests;
