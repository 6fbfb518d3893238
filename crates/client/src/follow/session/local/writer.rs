//! The task that applies the stored records of a local log, and stores the writes that wait.

use std::io;
use std::ops::Range;
use std::pin::pin;

use everview_core::command::Outbox;
use everview_core::{CommandBus, Engine, Event, Outcome, Position};
use everview_driver::sleep;
use everview_sync::local_log::{Author, LocalLog, event_lines};
use futures_util::future::select;
use tokio::sync::watch;

use super::{Edit, LocalSource, LocalWrite, require_unrefused};
use crate::follow::keep::{CacheChange, EventCache, Found, KeepPlace, LogStore};
use crate::follow::session::{
    FollowerSession, Source, WeakState, random, update_if_running, with_running,
};
use crate::state::ClientState;
use crate::{Error, Result};

/// Announcements do not reach other processes, and a tab may end between a write and its announcement.
const POLL_MS: u32 = 1_000;

/// The number of records that are read at a time, and after which the cache is written again.
const BATCH_RECORDS: u32 = 256;

/// The most commands that are stored together.
const BATCH_COMMANDS: usize = 64;

/// The name of the cache, in place of a server's URL.
const CACHE_NAME: &str = "everview:local-log";

/// A prepared write: its record, if it has one, and its result once that is stored.
struct Draft {
    record: Option<String>,
    result: Result<Written>,
}

enum Written {
    Command(Outcome),
    Edit(u64),
    Withdrawn,
}

struct LogWriter {
    state: WeakState,
    store: LogStore,
    cache: Option<EventCache>,
    /// The last record that the cache has.
    last_cached: u32,
}

pub(super) async fn run(state: WeakState, place: Option<KeepPlace>, wake: watch::Sender<()>) {
    let mut woken = wake.subscribe();
    let work = async {
        let store = LogStore::open(place.as_ref(), wake).await.map_err(Error::of_storage)?;
        let mut writer = LogWriter { state: state.clone(), store, cache: None, last_cached: 0 };
        writer.load().await?;
        loop {
            woken.mark_unchanged();
            writer.catch_up().await?;
            select(pin!(woken.changed()), pin!(sleep(POLL_MS))).await;
        }
    };
    let Err::<!, Error>(error) = work.await;
    update_if_running(&state, |session| {
        session.error.get_or_insert(error);
    });
}

impl LogWriter {
    /// Runs a function with the log. Fails once the session has ended.
    fn with<T>(&self, run: impl FnOnce(&mut LocalSource, &mut ClientState) -> T) -> Result<T> {
        self.with_session(|session, state| session.local().map(|local| run(local, state)))?
    }

    fn with_session<T>(
        &self,
        run: impl FnOnce(&mut FollowerSession, &mut ClientState) -> T,
    ) -> Result<T> {
        with_running(&self.state, run).ok_or_else(Error::stopped)
    }

    fn last(&self) -> Result<u32> {
        self.with(|local, _| local.log.last())
    }

    /// Reads the cache, and the records after it.
    async fn load(&mut self) -> Result<()> {
        // Only the types of events tell Rust's releases apart, and only a new type goes unnoticed otherwise.
        let rules = self.with(|_, state| state.bus.event_usage().read_types().join("\n"))?;
        let release = self.store.release_number(&rules).await.map_err(Error::of_storage)?;
        self.with(|local, _| local.log.set_release(release))?;
        // A failure of the cache loses nothing.
        if let Some(store) = self.store.shared()
            && let Ok((cache, stored)) = EventCache::load(store, CACHE_NAME).await
        {
            self.cache = Some(cache);
            if let Some(stored) = stored {
                self.with(|local, state| {
                    local.log.restore_with(&mut state.engine, &stored.head, &stored.blocks);
                })?;
            }
            self.last_cached = self.last()?;
        }
        self.scan().await?;
        self.publish(|session| session.has_loaded = true)
    }

    /// Applies the records of other tabs, and stores all writes that wait.
    async fn catch_up(&mut self) -> Result<()> {
        loop {
            let before = self.last()?;
            self.pull().await?;
            if before != self.last()? {
                self.publish(|_| {})?;
            }
            if self.with(|local, _| local.writes.is_empty())? {
                return self.save_cache().await;
            }
            self.write_batch().await?;
        }
    }

    /// Applies records up to the first number that has none. This lists no names, which takes long in a long log.
    async fn pull(&self) -> Result<()> {
        // Mostly there is nothing new. Otherwise another tab may have stored a whole batch.
        let mut count = 2;
        loop {
            let first = self.last()? + 1;
            let numbers = Vec::from_iter(first..first + count);
            let found = self.store.read(&numbers).await.map_err(Error::of_storage)?;
            let adjacent = found.iter().take_while(|it| **it != Found::Missing).count();
            self.apply(&numbers[..adjacent], &found)?;
            if adjacent == 0 && found.iter().any(|it| *it != Found::Missing) {
                return self.scan().await;
            }
            if adjacent < found.len() {
                return Ok(());
            }
            count = BATCH_RECORDS.min(4 * count);
        }
    }

    /// Lists all records, applies the new ones, and notices those that are missing.
    async fn scan(&self) -> Result<()> {
        let listed = self.store.numbers().await.map_err(Error::of_storage)?;
        let last = self.last()?;
        if let Some(missing) = (1..=last).find(|number| listed.binary_search(number).is_err()) {
            self.with(|local, _| local.log.note_missing(missing))?;
        }
        // The list of a folder can lack a file that was created while it was made.
        let unread = Vec::from_iter(last + 1..=listed.last().copied().unwrap_or(0));
        for numbers in unread.chunks(BATCH_RECORDS as usize) {
            self.apply(numbers, &self.store.read(numbers).await.map_err(Error::of_storage)?)?;
        }
        Ok(())
    }

    fn apply(&self, numbers: &[u32], found: &[Found]) -> Result<()> {
        self.with_session(|session, state| {
            let local = session.local()?;
            for (number, record) in
                numbers.iter().zip(found).filter(|(_, it)| **it != Found::Missing)
            {
                local.log.apply(&mut state.engine, *number, record.text());
            }
            let rewound = local.log.take_rewound();
            local.rewound = local.rewound.into_iter().chain(rewound).min();
            session.note_rewind(rewound);
            session.outbox = Outbox::new(&state.engine);
            Ok(())
        })?
    }

    /// Shows the new rows. Fails if the log is damaged, since they may then lack events.
    fn publish(&self, change: impl FnOnce(&mut FollowerSession)) -> Result<()> {
        let damage =
            self.with(|local, _| local.log.damage())?.map(|it| Error::Storage(it.to_string()));
        update_if_running(&self.state, |session| {
            session.error = session.error.take().or_else(|| damage.clone());
            change(session);
        });
        damage.map_or(Ok(()), Err)
    }

    /// Drafts the next writes, and settles those whose records have won their numbers.
    async fn write_batch(&mut self) -> Result<()> {
        let redone = self.with(|local, _| match local.writes.front() {
            Some(LocalWrite::Edit(Edit::Redo, _)) => local.log.next_redo(),
            _ => Vec::new(),
        })?;
        let redone = self.store.read(&redone).await.map_err(Error::of_storage)?;
        let redone: Vec<&str> =
            redone.iter().map(|record| record.text().unwrap_or_default()).collect();
        let mut drafts =
            self.with_session(|session, state| session.draft_batch(state, &redone))??;
        let records: Vec<String> = drafts.iter().filter_map(|draft| draft.record.clone()).collect();
        let mut failure = None;
        if !records.is_empty() {
            let first = self.last()? + 1;
            failure = self.store.create(first, records).await.err();
            // A write can take effect and still fail, so only the records themselves tell.
            let unknown = |error| {
                Error::Storage(format!("the outcome of the last writes is unknown: {error}"))
            };
            self.pull().await.map_err(unknown)?;
        }
        let stored = self.with(|local, _| local.log.stored_drafts())? as usize;
        let lost =
            drafts.iter().enumerate().filter(|(_, draft)| draft.record.is_some()).nth(stored);
        if let Some(lost) = lost.map(|(at, _)| at) {
            // After a lost race, they are drafted again. After a failure, all but the first one are.
            drafts.truncate(lost);
            drafts.extend(failure.map(|error: io::Error| Draft {
                record: None,
                result: Err(Error::of_storage(error)),
            }));
        }
        let mut edits = Vec::new();
        let published = self.publish(|session| edits = session.settle_drafts(drafts));
        for (caller, result) in edits {
            drop(caller.send(result));
        }
        published
    }

    async fn save_cache(&mut self) -> Result<()> {
        let last = self.last()?;
        let due = self
            .cache
            .as_mut()
            .zip(self.store.shared())
            .filter(|_| self.last_cached + BATCH_RECORDS <= last);
        let Some((cache, store)) = due else { return Ok(()) };
        self.last_cached = last;
        let pass_events = |write: &mut dyn FnMut(CacheChange<'_>)| {
            with_running(&self.state, |session, state| {
                let local = session.local().ok()?;
                let block = |range: Range<u64>| {
                    Some(
                        event_lines(
                            &state.engine,
                            Position::new(range.start),
                            Position::new(range.end),
                        )
                        .into(),
                    )
                };
                let head = local.log.cache_head()?;
                let unchanged = local.rewound.take().map(Position::get);
                write(CacheChange {
                    head,
                    count: state.engine.head().get(),
                    unchanged,
                    rank: None,
                    replaces_all: false,
                    block: &block,
                });
                Some(())
            });
        };
        // A failure of the cache loses nothing.
        let _ = cache.save(store, pass_events).await;
        Ok(())
    }
}

/// Fails if a later release has written a type of event to a stream that nothing here names. A decider would skip it.
fn require_known_stream(
    log: &LocalLog,
    engine: &Engine,
    bus: &CommandBus,
    stream: &str,
) -> Result<()> {
    if log.later_after().is_none() {
        return Ok(());
    }
    let known = bus.event_usage().read_types();
    let is_unknown = |event: &Event<'_>| {
        !known.contains(&event.event_type) && !engine.names_type(event.event_type)
    };
    let later =
        engine.log().stream_positions(stream).filter(|at| log.author_at(*at) == Author::Later);
    later.filter_map(|at| engine.log().get(at)).find(is_unknown).map_or(Ok(()), |event| {
        Err(Error::StreamOutdated { stream: stream.into(), event_type: event.event_type.into() })
    })
}

type EditResult = (tokio::sync::oneshot::Sender<Result<u64>>, Result<u64>);

impl FollowerSession {
    fn local(&mut self) -> Result<&mut LocalSource> {
        match &mut self.source {
            Source::Local(local) if self.error.is_none() => Ok(local),
            _ => Err(Error::stopped()),
        }
    }

    /// Drafts some commands or one edit. `redone` has the records that a redo brings back.
    fn draft_batch(&mut self, state: &mut ClientState, redone: &[&str]) -> Result<Vec<Draft>> {
        let Source::Local(local) = &mut self.source else { return Err(Error::stopped()) };
        let LocalSource { log, writes, .. } = &mut **local;
        let ClientState { engine, bus, .. } = state;
        let id = format!("{:016x}{:016x}", random()?, random()?);
        log.begin_batch(engine, &id).map_err(|damage| Error::Storage(damage.to_string()))?;
        let critical: Vec<String> = bus.critical_views().map(String::from).collect();
        let critical: Vec<&str> = critical.iter().map(String::as_str).collect();
        let mut drafts = Vec::new();
        for write in writes.iter().take(BATCH_COMMANDS) {
            let drafted = match write {
                LocalWrite::Command(id) => match self.queue.waiting.get_mut(id) {
                    None => Ok((None, Written::Withdrawn)),
                    Some(queued) => {
                        queued.is_submitted = true;
                        let mut command = queued.record.command.clone();
                        command
                            .metadata
                            .extend(self.user.clone().map(|user| ("identity".into(), user)));
                        let time = queued.record.time;
                        require_known_stream(log, engine, bus, &command.stream).and_then(|()| {
                            let (record, outcome) =
                                log.draft_command(engine, bus, (command, None), time, &critical)?;
                            Ok((record, Written::Command(outcome)))
                        })
                    }
                },
                LocalWrite::Edit(..) if !drafts.is_empty() => break,
                LocalWrite::Edit(edit, _) => {
                    let head = engine.head().get();
                    let drafted = match edit {
                        Edit::Undo => log.draft_undo(engine),
                        Edit::Redo => log.draft_redo(redone),
                        Edit::Import(input) => log.draft_input(engine, input),
                    };
                    require_unrefused(engine).and(drafted.map_err(Error::from)).map(|record| {
                        let count = (engine.head().get() - head).max(record.is_some().into());
                        (record, Written::Edit(count))
                    })
                }
            };
            let is_last = drafted.is_err() || matches!(write, LocalWrite::Edit(..));
            drafts.push(match drafted {
                Ok((record, written)) => Draft { record, result: Ok(written) },
                Err(error) => Draft { record: None, result: Err(error) },
            });
            if is_last {
                break;
            }
        }
        log.end_batch(engine);
        Ok(drafts)
    }

    /// Ends the first writes. Returns the results of the edits, which their callers get once the rows show them.
    fn settle_drafts(&mut self, drafts: Vec<Draft>) -> Vec<EditResult> {
        let Source::Local(local) = &mut self.source else { return Vec::new() };
        let writes: Vec<LocalWrite> =
            local.writes.drain(..drafts.len().min(local.writes.len())).collect();
        let mut edits = Vec::new();
        for (write, Draft { result, .. }) in writes.into_iter().zip(drafts) {
            match (write, result) {
                (LocalWrite::Command(id), Ok(Written::Command(outcome))) => {
                    self.decide(id.random, Ok(outcome));
                }
                (LocalWrite::Command(id), Err(error)) => self.decide(id.random, Err(error)),
                (LocalWrite::Edit(_, caller), Ok(Written::Edit(count))) => {
                    edits.push((caller, Ok(count)));
                }
                (LocalWrite::Edit(_, caller), Err(error)) => edits.push((caller, Err(error))),
                _ => {}
            }
        }
        edits
    }
}
