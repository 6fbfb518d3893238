//! The readers that an open log has given out.
//!
//! The writer sometimes needs the file to itself: to begin writing after a full disk, and to put a compacted log in
//! its place. It then closes the connections of all readers. Each reader waits, and connects again when it is used.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockWriteGuard, Weak};

use super::file;
use super::reader::{SharedReadState, SqliteReader};
use crate::log::borrowing_reader::{BorrowingReader, ReaderLender};
use crate::log::{LogError, LogReader};

/// None while the connection is closed.
type ReaderConnection = Mutex<Option<SqliteReader>>;

#[derive(Debug, Clone)]
pub(super) struct ReaderRegistry {
    file: PathBuf,
    /// A reader holds this lock for reading while it uses its connection.
    shared: Arc<RwLock<Arc<SharedReadState>>>,
    connections: Arc<Mutex<Vec<Weak<ReaderConnection>>>>,
}

impl ReaderRegistry {
    pub(super) fn new(file: &Path, shared: Arc<SharedReadState>) -> Self {
        Self { file: file.into(), shared: Arc::new(shared.into()), connections: Arc::default() }
    }

    pub(super) fn reader(&self) -> Result<Box<dyn LogReader>, LogError> {
        let reader = RegisteredReader { registry: self.clone(), connection: Arc::default() };
        let mut connections = lock(&self.connections);
        connections.retain(|connection| 0 < connection.strong_count());
        connections.push(Arc::downgrade(&reader.connection));
        drop(connections);
        reader.with_reader(|_| Ok(()))?;
        Ok(Box::new(BorrowingReader(reader)))
    }

    /// Closes all connections until the guard is dropped. The readers then go on with the state in the guard.
    pub(super) fn close(&self) -> RwLockWriteGuard<'_, Arc<SharedReadState>> {
        let shared = self.shared.write().unwrap_or_else(PoisonError::into_inner);
        for connection in lock(&self.connections).iter().filter_map(Weak::upgrade) {
            *lock(&connection) = None;
        }
        shared
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Debug)]
struct RegisteredReader {
    registry: ReaderRegistry,
    connection: Arc<ReaderConnection>,
}

impl ReaderLender for RegisteredReader {
    fn with_reader<T>(
        &self,
        task: impl FnOnce(&mut dyn LogReader) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        let shared = self.registry.shared.read().unwrap_or_else(PoisonError::into_inner);
        let mut reader = lock(&self.connection);
        if let Some(reader) = &mut *reader {
            return task(reader);
        }
        let connection = file::open_to_read(&self.registry.file)?;
        task(reader.insert(SqliteReader { connection, shared: Arc::clone(&shared) }))
    }
}
