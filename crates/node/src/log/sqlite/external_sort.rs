//! An external merge sort of index entries.
//!
//! SQLite's sorter would use the system's temporary folder, which may be small, in memory or read-only.
//! These runs are in a file without a name beside the log, so a kill leaves nothing behind.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::fs::File;
use std::io::{self, BufWriter, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::Path;

use super::index::IndexEntry;

/// The entries that are sorted in memory, 16 MiB, and those of a run that are read at a time, 32 KiB.
const RUN_ENTRIES: usize = if cfg!(test) { 1 << 7 } else { 1 << 20 };
const BLOCK_ENTRIES: usize = if cfg!(test) { 1 << 4 } else { 1 << 11 };

/// Takes entries in any order.
pub(super) struct EntrySorter {
    file: File,
    /// The number of full runs in the file.
    runs: u64,
    unsorted: Vec<IndexEntry>,
}

/// Merges the sorted runs.
pub(super) struct SortedEntries {
    file: File,
    runs: Vec<SortedRun>,
    /// The next entry of each run that has one, with the number of the run.
    heads: BinaryHeap<Reverse<(IndexEntry, usize)>>,
}

struct SortedRun {
    in_memory: std::vec::IntoIter<IndexEntry>,
    /// The numbers of its blocks in the file that are not read yet.
    blocks: std::ops::Range<u64>,
}

impl EntrySorter {
    /// Creates a sorter that uses the disk of a log's file.
    pub(super) fn beside(log: &Path) -> io::Result<Self> {
        let file = tempfile::tempfile_in(log.with_file_name("."))?;
        Ok(Self { file, runs: 0, unsorted: Vec::new() })
    }

    pub(super) fn add(&mut self, entry: IndexEntry) -> io::Result<()> {
        self.unsorted.push(entry);
        if self.unsorted.len() < RUN_ENTRIES {
            return Ok(());
        }
        self.unsorted.sort_unstable();
        self.runs += 1;
        let mut file = BufWriter::new(&self.file);
        for (half, position) in self.unsorted.drain(..) {
            file.write_all([half, position].map(i64::to_ne_bytes).as_flattened())?;
        }
        file.flush()
    }

    pub(super) fn finish(self) -> io::Result<SortedEntries> {
        let Self { file, runs, mut unsorted } = self;
        unsorted.sort_unstable();
        let blocks = (RUN_ENTRIES / BLOCK_ENTRIES) as u64;
        let stored = (0..runs).map(|run| SortedRun {
            in_memory: Vec::new().into_iter(),
            blocks: run * blocks..(run + 1) * blocks,
        });
        let last = SortedRun { in_memory: unsorted.into_iter(), blocks: 0..0 };
        let mut runs: Vec<_> = stored.chain([last]).collect();
        let mut heads = BinaryHeap::new();
        for (number, run) in runs.iter_mut().enumerate() {
            heads.extend(run.next(&file)?.map(|entry| Reverse((entry, number))));
        }
        Ok(SortedEntries { file, runs, heads })
    }
}

impl SortedEntries {
    /// Returns the next entries in order. There are fewer than `count` only at the end.
    pub(super) fn take(&mut self, count: usize) -> io::Result<Vec<IndexEntry>> {
        let mut entries = Vec::new();
        while entries.len() < count
            && let Some(mut head) = self.heads.peek_mut()
        {
            let Reverse((entry, number)) = *head;
            entries.push(entry);
            match self.runs[number].next(&self.file)? {
                Some(next) => *head = Reverse((next, number)),
                None => drop(PeekMut::pop(head)),
            }
        }
        Ok(entries)
    }
}

impl SortedRun {
    fn next(&mut self, mut file: &File) -> io::Result<Option<IndexEntry>> {
        if self.in_memory.len() == 0
            && let Some(block) = self.blocks.next()
        {
            let mut stored = vec![[[0; 8]; 2]; BLOCK_ENTRIES];
            let bytes = stored.as_flattened_mut().as_flattened_mut();
            file.seek(SeekFrom::Start(block * bytes.len() as u64))?;
            file.read_exact(bytes)?;
            let entries = stored.into_iter().map(|entry| entry.map(i64::from_ne_bytes).into());
            self.in_memory = entries.collect::<Vec<_>>().into_iter();
        }
        Ok(self.in_memory.next())
    }
}
