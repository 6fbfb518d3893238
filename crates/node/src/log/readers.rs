//! The readers of the log that requests share.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use everview_core::{EventParser, Position};
use everview_sync::wire::StreamFinder;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;

use super::borrowing_reader::{BorrowingReader, ReaderLender};
use super::{LogError, LogReader, Record, last_insert};

/// How many events are read from the log at a time.
const PAGE_EVENTS: usize = 2_000;

/// The number of streams that a reader looks up at a time, so that other requests get it too.
const LOOKUP_STREAMS: usize = 1_000;

/// The number of readers that look up the streams of one slice.
const LOOKUP_READERS: usize = 2;

/// A fixed number of readers. Each is lent to one request at a time, so many slow followers open few
/// files and hold few events in memory.
#[derive(Debug, Clone)]
pub(crate) struct ReaderPool {
    free: Arc<Mutex<Vec<Box<dyn LogReader>>>>,
    /// One permit for each free reader.
    permits: Arc<Semaphore>,
    /// The damage that a reader found.
    damage: Arc<OnceLock<String>>,
}

impl ReaderPool {
    /// Creates a pool of these readers.
    pub(crate) fn new<const N: usize>(readers: [Box<dyn LogReader>; N]) -> Self {
        let free = Arc::new(Mutex::new(readers.into()));
        Self { free, permits: Arc::new(Semaphore::new(N)), damage: Arc::default() }
    }

    /// Returns the damage that a reader found, if one did.
    pub(crate) fn damage(&self) -> Option<String> {
        self.damage.get().cloned()
    }

    /// Returns up to `most` events after a position.
    ///
    /// # Errors
    ///
    /// As those of [`LogReader::read`].
    pub(crate) async fn read(&self, after: Position, most: usize) -> Result<Vec<Record>, LogError> {
        self.lend(move |reader| reader.read(after, most)).await
    }

    /// Returns the next events after the first position and up to the second, among them all that a
    /// stream has, and the position to go on after. Without a stream, these are all events.
    ///
    /// # Errors
    ///
    /// As those of [`LogReader::read`].
    pub(crate) async fn page(
        &self,
        stream: Option<String>,
        after: Position,
        until: Position,
        max_events: usize,
    ) -> Result<(Vec<Record>, Position), LogError> {
        let left = usize::try_from(until.get().saturating_sub(after.get()));
        let most = left.unwrap_or(usize::MAX).min(max_events).clamp(1, PAGE_EVENTS);
        let mut records = match stream {
            Some(stream) => self.lend(move |reader| reader.stream(&stream, after, most)).await?,
            None => self.read(after, most).await?,
        };
        let last = records.last().map_or(until, |record| record.position.min(until));
        records.retain(|record| record.position <= until);
        Ok((records, last))
    }

    /// Returns for each stream the positions of its events after the first position, up to the second.
    ///
    /// # Errors
    ///
    /// As those of [`LogReader::positions`].
    pub(crate) async fn positions(
        &self,
        streams: Vec<Arc<str>>,
        range: (Position, Position),
    ) -> Result<Vec<Vec<Position>>, LogError> {
        let parts: Vec<_> = streams.chunks(LOOKUP_STREAMS).map(<[_]>::to_vec).collect();
        let look_up = |part: Vec<Arc<str>>| {
            self.lend(move |reader| part.iter().map(|it| reader.positions(it, range)).collect())
        };
        stream::iter(parts).map(look_up).buffered(LOOKUP_READERS).try_concat().await
    }

    /// Returns the events at these positions, or the first ones that have `bytes` of JSON together.
    ///
    /// # Errors
    ///
    /// When the log cannot be read, or an event is not of the stream that is named with it.
    pub(crate) async fn at(
        &self,
        wanted: Vec<(Position, Arc<str>)>,
        bytes: usize,
    ) -> Result<Vec<Record>, LogError> {
        self.lend(move |reader| {
            let positions: Vec<_> = wanted.iter().map(|(position, _)| *position).collect();
            let records = reader.at(&positions, bytes)?;
            let mut parser = EventParser::default();
            let finder = StreamFinder::default();
            for (Record { json, .. }, (position, stream)) in records.iter().zip(&wanted) {
                // The stream may have been erased meanwhile, or the log replaced.
                if finder.find(json) != Some(stream)
                    && !parser.parse(json).is_ok_and(|it| it.subject == **stream)
                {
                    return Err(LogError::Other(format!("event {position} has changed").into()));
                }
            }
            Ok(records)
        })
        .await
    }

    /// Returns the position of the first event of a stream, if it has one.
    pub(crate) async fn first_position(
        &self,
        stream: String,
    ) -> Result<Option<Position>, LogError> {
        let records = self.lend(move |reader| reader.stream(&stream, Position::START, 1)).await?;
        Ok(records.first().map(|record| record.position))
    }

    /// Returns the position of the [`last_insert()`] of a stream in a range.
    pub(crate) async fn last_insert(
        &self,
        stream: String,
        range: (Position, Position),
    ) -> Result<Option<Position>, LogError> {
        let record = self.lend(move |reader| last_insert(reader, &stream, range)).await?;
        Ok(record.map(|record| record.position))
    }

    /// Returns the number of events that a stream has up to a position.
    ///
    /// # Errors
    ///
    /// As those of [`LogReader::stream`].
    pub(crate) async fn version(&self, stream: String, until: Position) -> Result<u64, LogError> {
        self.lend(move |reader| {
            // A reader finds only the next event of a stream, so the last one is searched by halves.
            let mut version = 0;
            let mut last = 0;
            let mut end = until.get();
            while last < end {
                let middle = u64::midpoint(last, end);
                match reader.stream(&stream, Position::new(middle), 1)?.first() {
                    Some(next) if next.position <= until => {
                        version = next.version;
                        last = next.position.get();
                    }
                    _ => end = middle,
                }
            }
            Ok(version)
        })
        .await
    }

    async fn lend<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut dyn LogReader) -> Result<T, LogError> + Send + 'static,
    ) -> Result<T, LogError> {
        // A response is not polled while its client does not read. If it waited for the permit itself, it
        // would get one and keep it from all others. Dropping the set ends the wait.
        let mut waiting = JoinSet::new();
        waiting.spawn(self.clone().run(task));
        let ended = waiting.join_next().await.expect("the set has a task");
        ended.map_err(|error| LogError::Other(error.into()))?
    }

    async fn run<T: Send + 'static>(
        self,
        task: impl FnOnce(&mut dyn LogReader) -> Result<T, LogError> + Send + 'static,
    ) -> Result<T, LogError> {
        let permit = self.clone().permit().await?;
        // The request may be cancelled meanwhile. The reader is still in use then, so the permit goes with it.
        let read = move || self.with_free_reader(permit, task);
        tokio::task::spawn_blocking(read).await.map_err(|error| LogError::Other(error.into()))?
    }

    async fn permit(self) -> Result<OwnedSemaphorePermit, LogError> {
        self.permits.acquire_owned().await.map_err(|error| LogError::Other(error.into()))
    }

    fn with_free_reader<T>(
        &self,
        _permit: OwnedSemaphorePermit,
        task: impl FnOnce(&mut dyn LogReader) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        let free = || self.free.lock().unwrap_or_else(PoisonError::into_inner);
        let taken = free().pop();
        let mut reader = taken.ok_or_else(|| LogError::Other("no reader is left".into()))?;
        let records = task(&mut *reader);
        if let Err(error @ (LogError::Damaged { .. } | LogError::Corrupt { .. })) = &records {
            self.damage.get_or_init(|| error.to_string());
        }
        free().push(reader);
        records
    }

    pub(crate) fn blocking(&self) -> BlockingReader {
        BorrowingReader(self.clone())
    }
}

/// A reader for a thread that may block. It borrows one of the shared readers for each call.
pub(crate) type BlockingReader = BorrowingReader<ReaderPool>;

impl ReaderLender for ReaderPool {
    fn with_reader<T>(
        &self,
        task: impl FnOnce(&mut dyn LogReader) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        self.with_free_reader(futures_executor::block_on(self.clone().permit())?, task)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::pin::pin;
    use std::sync::mpsc::{Receiver, Sender, channel};
    use std::time::Duration;

    use everview_core::Epoch;
    use futures_util::FutureExt as _;

    use super::*;

    /// A reader that reports each read, and answers it when the test allows it.
    #[derive(Debug)]
    struct PausedReader {
        started: Sender<()>,
        allowed: Receiver<()>,
    }

    impl LogReader for PausedReader {
        fn read(&mut self, after: Position, _: usize) -> Result<Vec<Record>, LogError> {
            self.started.send(()).unwrap();
            self.allowed.recv().unwrap();
            let position = after.next();
            Ok(vec![Record { position, epoch: Epoch::new(1), version: 1, json: "{}".into() }])
        }

        fn stream(&mut self, _: &str, _: Position, _: usize) -> Result<Vec<Record>, LogError> {
            unreachable!("the test reads all streams")
        }

        fn verify(&mut self) -> Result<(), LogError> {
            Ok(())
        }

        fn back_up(&mut self, _: &Path) -> Result<(), LogError> {
            Ok(())
        }
    }

    #[tokio::test]
    async fn a_cancelled_read_takes_no_events_from_the_next_one() {
        let (started, starts) = channel();
        let (allow, allowed) = channel();
        let readers = Arc::new(ReaderPool::new([Box::new(PausedReader { started, allowed }) as _]));
        let read = || {
            let readers = Arc::clone(&readers);
            tokio::spawn(async move { readers.read(Position::START, 1).await })
        };
        let cancelled = read();
        while starts.try_recv().is_err() {
            tokio::task::yield_now().await;
        }
        cancelled.abort();
        assert!(cancelled.await.unwrap_err().is_cancelled());

        let next = read();
        tokio::task::yield_now().await;
        allow.send(()).unwrap();
        allow.send(()).unwrap();

        assert_eq!(next.await.unwrap().unwrap().len(), 1);
    }

    #[tokio::test]
    async fn a_read_that_is_no_longer_polled_keeps_no_reader() {
        let (started, _starts) = channel();
        let (allow, allowed) = channel();
        let readers = ReaderPool::new([Box::new(PausedReader { started, allowed }) as _]);
        let mut first = pin!(readers.read(Position::START, 1));
        let mut stalled = pin!(readers.read(Position::START, 1));
        assert!(first.as_mut().now_or_never().is_none());
        assert!(stalled.as_mut().now_or_never().is_none());
        for _ in 0..3 {
            allow.send(()).unwrap();
        }

        let next = tokio::time::timeout(Duration::from_secs(10), readers.read(Position::START, 1));

        assert_eq!(next.await.unwrap().unwrap().len(), 1);
    }
}
