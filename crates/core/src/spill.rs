//! Cold storage: parts of the log and of the histories that are seldom needed, kept in a file of
//! the host.
//!
//! Full segments of the log and full blocks of the histories never change. They can be written to a
//! file and read back when they are needed. This module decides where each part lies in the file; a
//! host only reads and writes bytes at an offset.
//!
//! A part that cannot be read, or that was changed, is a permanent failure. The engines that use
//! the storage then keep showing their current rows and refuse whatever needs more. So no result is
//! computed from incomplete data.

use alloc::boxed::Box;
use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;
use core::any::Any;
use core::cell::{OnceCell, RefCell};
use core::fmt;

use crate::Digest;
use crate::collections::vec_map::VecMap;

/// The number of parts that stay in memory after they were read back. A sequential reader needs one
/// of the log and one of each history; the others serve random access.
const MAX_CACHED_EXTENTS: usize = 8;

/// A file of the host, or anything else that stores bytes by offset.
pub trait ColdFile {
    /// Writes bytes at an offset from the start of the file. Nothing there is needed any more, and
    /// the offset is never beyond the end of the file.
    ///
    /// # Errors
    ///
    /// Returns the host's message if the bytes were not written. The range may then hold anything.
    fn write(&mut self, at: u64, bytes: &[u8]) -> Result<(), String>;

    /// Fills `into` with the bytes that were written at an offset.
    ///
    /// # Errors
    ///
    /// Returns the host's message if the bytes cannot be read.
    fn read(&mut self, at: u64, into: &mut [u8]) -> Result<(), String>;
}

/// A host's file to which engines spill. Clones share the same file, and several engines may use it
/// at once.
///
/// The file is useless to other programs and once the engines are gone: it never holds a whole log.
///
/// ```
/// use everview_core::{ColdFile, ColdStorage, Engine};
///
/// #[derive(Default)]
/// struct MemoryFile(Vec<u8>);
///
/// impl ColdFile for MemoryFile {
///     fn write(&mut self, at: u64, bytes: &[u8]) -> Result<(), String> {
///         let at = usize::try_from(at).map_err(|error| error.to_string())?;
///         let end = at + bytes.len();
///         self.0.resize(self.0.len().max(end), 0);
///         self.0[at..end].copy_from_slice(bytes);
///         Ok(())
///     }
///
///     fn read(&mut self, at: u64, into: &mut [u8]) -> Result<(), String> {
///         let at = usize::try_from(at).map_err(|error| error.to_string())?;
///         let found = self.0.get(at..at + into.len()).ok_or("too short")?;
///         into.copy_from_slice(found);
///         Ok(())
///     }
/// }
///
/// let storage = ColdStorage::new(MemoryFile::default());
/// let mut engine = Engine::default();
/// engine.spill_to(&storage);
/// engine.thin_to(64 << 20);
/// assert_eq!((storage.bytes(), engine.failure()), (0, None));
/// ```
#[derive(Clone)]
pub struct ColdStorage(Rc<SpillState>);

struct SpillState {
    state: RefCell<FileState>,
    /// The first error while reading.
    failure: OnceCell<ColdError>,
    /// The first error while writing. Nothing more is spilled after it.
    full: OnceCell<ColdError>,
}

struct FileState {
    file: Box<dyn ColdFile>,
    /// The free ranges before `end`: the length of each by its offset.
    free: VecMap<u64, u64>,
    end: u64,
    bytes: u64,
    /// The parts that were read back, the latest last.
    loaded: Vec<LoadedExtent>,
}

struct LoadedExtent {
    at: u64,
    bytes: u64,
    part: Rc<dyn Any>,
}

/// An error of a host's file: it did not write or return some bytes.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ColdError {
    /// The host could not write the bytes.
    #[error("cannot write {bytes} bytes at byte {at} of the spill file: {detail}")]
    Write {
        /// The offset in the file.
        at: u64,
        /// The number of bytes.
        bytes: u64,
        /// The host's message.
        detail: String,
    },
    /// The host could not read the bytes.
    #[error("cannot read {bytes} bytes at byte {at} of the spill file: {detail}")]
    Read {
        /// The offset in the file.
        at: u64,
        /// The number of bytes.
        bytes: u64,
        /// The host's message.
        detail: String,
    },
    /// The bytes are not those that were written.
    #[error(
        "expected the {bytes} bytes that were written at byte {at} of the spill file, \
         found others"
    )]
    Changed {
        /// The offset in the file.
        at: u64,
        /// The number of bytes.
        bytes: u64,
    },
}

/// A part in the file. Its range is free again once the last reference to it is dropped.
pub(crate) struct Extent {
    storage: ColdStorage,
    at: u64,
    bytes: u64,
    digest: Digest,
}

impl ColdStorage {
    /// Creates a storage in an empty file.
    pub fn new(file: impl ColdFile + 'static) -> Self {
        let state = FileState {
            file: Box::new(file),
            free: VecMap::default(),
            end: 0,
            bytes: 0,
            loaded: Vec::new(),
        };
        let state = RefCell::new(state);
        Self(Rc::new(SpillState { state, failure: OnceCell::new(), full: OnceCell::new() }))
    }

    /// Returns the number of bytes in use.
    pub fn bytes(&self) -> u64 {
        self.0.state.try_borrow().map_or(0, |state| state.bytes)
    }

    /// Returns the memory of the parts that were read back last, in bytes.
    pub fn loaded(&self) -> u64 {
        let sum = |state: &FileState| state.loaded.iter().map(|part| part.bytes).sum();
        self.0.state.try_borrow().map_or(0, |state| sum(&state))
    }

    /// Returns the first error while reading, if there was one.
    pub fn failure(&self) -> Option<&ColdError> {
        self.0.failure.get()
    }

    /// Returns the first error while writing, if there was one. The part then stayed in memory, and
    /// nothing more is spilled.
    pub fn full(&self) -> Option<&ColdError> {
        self.0.full.get()
    }

    /// Returns true if the storage still takes parts.
    pub(crate) fn takes_more(&self) -> bool {
        self.failure().is_none() && self.full().is_none()
    }

    /// Writes a part. Returns none if the storage does not take it.
    pub(crate) fn put(&self, bytes: &[u8]) -> Option<Rc<Extent>> {
        if !self.takes_more() {
            return None;
        }
        let mut state = self.0.state.try_borrow_mut().ok()?;
        let count = bytes.len() as u64;
        let at = state.take(count);
        if let Err(detail) = state.file.write(at, bytes) {
            state.give_back(at, count);
            let _ = self.0.full.set(ColdError::Write { at, bytes: count, detail });
            return None;
        }
        let storage = self.clone();
        let digest = Digest::of(bytes);
        Some(Rc::new(Extent { storage, at, bytes: count, digest }))
    }
}

impl FileState {
    /// Takes the first free range that is long enough, or one at the end.
    fn take(&mut self, bytes: u64) -> u64 {
        self.bytes += bytes;
        let found = self.free.iter().find(|(_, room)| bytes <= **room);
        let Some((at, room)) = found.map(|(at, room)| (*at, *room)) else {
            let at = self.end;
            self.end += bytes;
            return at;
        };
        self.free.remove(&at);
        if bytes < room {
            self.free.insert(at + bytes, room - bytes);
        }
        at
    }

    fn give_back(&mut self, at: u64, bytes: u64) {
        self.bytes -= bytes;
        let mut first = at;
        let mut end = at + bytes;
        if let Some((before, room)) = self.free.floor(&at)
            && before + room == at
        {
            first = *before;
        }
        if let Some(room) = self.free.remove(&end) {
            end += room;
        }
        self.free.remove(&first);
        if end == self.end {
            self.end = first;
        } else {
            self.free.insert(first, end - first);
        }
    }
}

impl Extent {
    pub(crate) fn is_in(&self, storage: &ColdStorage) -> bool {
        Rc::ptr_eq(&self.storage.0, &storage.0)
    }

    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the part, decoded from its bytes unless it was read a short time ago. Returns none
    /// if it cannot be read; the storage keeps the error.
    pub(crate) fn load<T: 'static>(&self, decode: impl FnOnce(Vec<u8>) -> T) -> Option<Rc<T>> {
        let found = self.find(decode);
        found.map_err(|error| self.storage.0.failure.set(error)).ok()
    }

    fn find<T: 'static>(&self, decode: impl FnOnce(Vec<u8>) -> T) -> Result<Rc<T>, ColdError> {
        let Self { storage, at, bytes, digest } = self;
        let at = *at;
        let bytes = *bytes;
        let failed = |detail: &str| ColdError::Read { at, bytes, detail: detail.to_string() };
        let state = storage.0.state.try_borrow_mut();
        let mut state = state.map_err(|_| failed("the file is being used"))?;
        let FileState { file, loaded, .. } = &mut *state;
        if let Some(place) = loaded.iter().position(|part| part.at == at) {
            let part = loaded.remove(place);
            let found = Rc::clone(&part.part).downcast();
            loaded.push(part);
            return found.map_err(|_| failed("it is of another kind"));
        }
        if let Some(error) = storage.failure() {
            return Err(error.clone());
        }
        let mut content = vec![0; usize::try_from(bytes).unwrap_or(0)];
        file.read(at, &mut content).map_err(|detail| failed(&detail))?;
        if Digest::of(&content) != *digest {
            return Err(ColdError::Changed { at, bytes });
        }
        let part = Rc::new(decode(content));
        if loaded.len() == MAX_CACHED_EXTENTS {
            loaded.remove(0);
        }
        loaded.push(LoadedExtent { at, bytes, part: Rc::clone(&part) as Rc<dyn Any> });
        Ok(part)
    }
}

impl Drop for Extent {
    fn drop(&mut self) {
        // If the file is in use, the range is merely lost.
        if let Ok(mut state) = self.storage.0.state.try_borrow_mut() {
            state.loaded.retain(|part| part.at != self.at);
            state.give_back(self.at, self.bytes);
        }
    }
}

impl fmt::Debug for ColdStorage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ColdStorage").field("bytes", &self.bytes()).finish_non_exhaustive()
    }
}

impl fmt::Debug for Extent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { at, bytes, .. } = self;
        f.debug_struct("Extent").field("at", at).field("bytes", bytes).finish_non_exhaustive()
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use alloc::rc::Rc;
    use alloc::string::{String, ToString as _};
    use alloc::vec::Vec;
    use core::cell::RefCell;

    use super::{ColdError, ColdFile, ColdStorage, MAX_CACHED_EXTENTS};
    use crate::Rng;

    /// A file in memory, whose bytes a test can change.
    #[derive(Default, Clone)]
    pub(crate) struct MemoryFile {
        bytes: Rc<RefCell<Vec<u8>>>,
        limit: Option<usize>,
    }

    impl ColdFile for MemoryFile {
        fn write(&mut self, at: u64, bytes: &[u8]) -> Result<(), String> {
            let at = usize::try_from(at).unwrap();
            let mut all = self.bytes.borrow_mut();
            assert!(at <= all.len(), "a hole");
            if self.limit.is_some_and(|limit| at + bytes.len() > limit) {
                return Err("full".to_string());
            }
            let end = all.len().max(at + bytes.len());
            all.resize(end, 0);
            all[at..at + bytes.len()].copy_from_slice(bytes);
            Ok(())
        }

        fn read(&mut self, at: u64, into: &mut [u8]) -> Result<(), String> {
            let at = usize::try_from(at).unwrap();
            let all = self.bytes.borrow();
            into.copy_from_slice(all.get(at..at + into.len()).ok_or("cut")?);
            Ok(())
        }
    }

    #[test]
    fn parts_are_read_back_and_their_ranges_are_used_again() {
        let storage = ColdStorage::new(MemoryFile::default());
        let mut rng = Rng::new(5);
        let mut parts = Vec::new();
        for _ in 0..3_000 {
            if rng.below(2) == 0 && parts.len() < 30 {
                let len = usize::try_from(rng.between(1, 60)).unwrap();
                let bytes: Vec<u8> = (0..len).map(|_| rng.next_u64().to_le_bytes()[0]).collect();
                parts.push((storage.put(&bytes).unwrap(), bytes));
            } else if !parts.is_empty() {
                let place = rng.below(parts.len() as u64);
                parts.swap_remove(usize::try_from(place).unwrap());
            }
            for (extent, bytes) in &parts {
                assert_eq!(&*extent.load(|bytes| bytes).unwrap(), bytes);
            }
            let bytes: usize = parts.iter().map(|(_, bytes)| bytes.len()).sum();
            assert_eq!(storage.bytes(), bytes as u64);
        }
        drop(parts);
        assert_eq!((storage.bytes(), storage.loaded()), (0, 0));
        assert_eq!(storage.0.state.borrow().end, 0, "all places are free");
    }

    #[test]
    fn a_changed_part_is_a_permanent_failure() {
        let file = MemoryFile::default();
        let storage = ColdStorage::new(file.clone());
        let parts: Vec<_> = (0..=MAX_CACHED_EXTENTS)
            .map(|number| storage.put(&[7; 40][number..]).unwrap())
            .collect();
        let load = |number: usize| parts[number].load(|bytes| bytes);
        file.bytes.borrow_mut()[0] = 8;
        assert!(load(1).is_some() && load(0).is_none());
        assert!(matches!(storage.failure(), Some(ColdError::Changed { at: 0, bytes: 40 })));
        file.bytes.borrow_mut().clear();
        assert!(load(1).is_some(), "it is in memory still");
        assert!(load(2).is_none());
        assert!(matches!(storage.failure(), Some(ColdError::Changed { .. })), "the first stays");
        assert!(storage.put(&[1]).is_none(), "nothing more is spilled");
    }

    #[test]
    fn a_failed_write_leaves_the_storage_as_it_was() {
        let file = MemoryFile { limit: Some(4_000), ..MemoryFile::default() };
        let storage = ColdStorage::new(file);
        let part = storage.put(&[1; 3_000]).unwrap();
        assert!(storage.put(&[2; 2_000]).is_none());
        let message = storage.full().unwrap().to_string();
        assert!(message.starts_with("cannot write 2000 bytes at byte 3000"), "{message}");
        assert_eq!((storage.bytes(), storage.failure()), (3_000, None));
        assert_eq!(*part.load(|bytes| bytes).unwrap(), [1; 3_000]);
    }
}
