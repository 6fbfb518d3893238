//! Threads that read an input and match its lines, ahead of the thread that puts the events in order.
//!
//! The threads take turns at the input. While a thread has its turn, it queues a promise of its chunk, so the chunks
//! arrive in order whichever is matched first. The queue is bounded, which bounds the memory.

use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::Scope;

use everview_core::{InputChunk, LineMatcher};

use crate::cli::input::{InputError, InputFile};

/// The size of a chunk. It has some thousand events, so that its block is nearly full.
const CHUNK_BYTES: usize = 512 << 10;

/// Ordering and folding take one thread each, and could not keep up with more threads than these.
const MAX_THREADS: usize = 16;

type ChunkResult = Result<InputChunk, InputError>;

/// The receiving end of the threads. They end when it is dropped.
pub(super) struct ParserPool {
    chunks: Receiver<Receiver<ChunkResult>>,
    shared: Arc<SharedState>,
}

struct SharedState {
    /// None once the input has ended.
    unread: Mutex<Option<UnreadInput>>,
    matcher: Mutex<Option<LineMatcher>>,
}

struct UnreadInput {
    /// The first bytes, which were read to detect the format.
    start: Option<Vec<u8>>,
    file: InputFile,
    line: u64,
    chunks: SyncSender<Receiver<ChunkResult>>,
}

impl ParserPool {
    /// Starts threads for an input whose first bytes were already read.
    pub(super) fn start<'scope>(
        scope: &'scope Scope<'scope, '_>,
        threads: usize,
        start: Vec<u8>,
        file: InputFile,
    ) -> Self {
        let threads = threads.min(MAX_THREADS);
        let (sender, chunks) = sync_channel(2 * threads);
        let unread = UnreadInput { start: Some(start), file, line: 1, chunks: sender };
        let shared = Arc::new(SharedState { unread: Some(unread).into(), matcher: None.into() });
        for _ in 0..threads {
            let shared = Arc::clone(&shared);
            scope.spawn(move || shared.work());
        }
        Self { chunks, shared }
    }

    /// Returns the next chunk, or none at the end of the input.
    pub(super) fn next_chunk(&self) -> Result<Option<InputChunk>, InputError> {
        // A promise is broken only by a thread that has panicked, and the scope passes that on.
        self.chunks.recv().and_then(|promise| promise.recv()).ok().transpose()
    }

    /// Sets the matcher for the chunks that are read from now on.
    pub(super) fn set_matcher(&self, matcher: Option<LineMatcher>) {
        *self.shared.matcher.lock().unwrap_or_else(PoisonError::into_inner) = matcher;
    }
}

impl SharedState {
    fn work(&self) {
        while let Some((mut chunk, promise)) = self.read_chunk() {
            let matcher = self.matcher.lock().unwrap_or_else(PoisonError::into_inner).clone();
            if let (Ok(chunk), Some(matcher)) = (&mut chunk, matcher) {
                chunk.match_lines(&matcher);
            }
            if promise.send(chunk).is_err() {
                return;
            }
        }
    }

    /// Returns the next chunk, and the sender of its promise. Returns none once no more are read or wanted.
    fn read_chunk(&self) -> Option<(ChunkResult, SyncSender<ChunkResult>)> {
        let mut unread = self.unread.lock().unwrap_or_else(PoisonError::into_inner);
        // Unless it is put back, the queue is closed.
        let mut input = unread.take()?;
        let bytes = input.start.take().map_or_else(|| input.file.read_up_to(CHUNK_BYTES), Ok);
        if bytes.as_ref().is_ok_and(Vec::is_empty) {
            return None;
        }
        let chunk = bytes.map(|bytes| InputChunk::new(bytes, &mut input.line));
        let (promise, receiver) = sync_channel(1);
        input.chunks.send(receiver).ok()?;
        *unread = chunk.is_ok().then_some(input);
        Some((chunk, promise))
    }
}
