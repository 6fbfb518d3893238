//! A Bloom filter over the index entries in the file.
//!
//! The id of a new event is not in the log, and finding that out would read a page of the file. The
//! filter has a fixed size. A start must not read the whole index, so a thread reads it while large
//! groups are written. By calculation the filter spares 98 % of the reads at 10 million events in
//! streams of five, and half of them at 50 million.

use std::sync::mpsc::{Receiver, sync_channel};
use std::thread;

use rusqlite::Connection;

use super::index::part_of;
use crate::log::LogError;

/// The filter has 2 to the power of this many words: 16 MiB.
const WORD_BITS: u32 = 21;

/// The entries that are read at a time, and how many such pages may wait for the writer: 4 MiB.
const PAGE_ENTRIES: usize = if cfg!(test) { 7 } else { 1 << 14 };
const MAX_QUEUED_PAGES: usize = 32;

/// A Bloom filter over halves of fingerprints. It rules out most of those that the file lacks.
#[derive(Default)]
pub(super) struct BloomFilter {
    /// Empty until it has an entry.
    words: Vec<u64>,
    /// The filter has all entries of the file up to this half.
    known: Option<i64>,
    /// The pages after `known`. Their thread ends when this is dropped.
    pages: Option<Receiver<Result<HalvesPage, LogError>>>,
}

/// The halves of successive entries.
struct HalvesPage {
    halves: Vec<i64>,
    /// The next page begins after this half.
    end: i64,
}

impl BloomFilter {
    /// Returns false if the file has no entry for a half.
    pub(super) fn may_have(&self, half: i64) -> bool {
        let (word, bits) = place(half);
        self.known < Some(half) || self.words.get(word).is_some_and(|word| word & bits == bits)
    }

    /// Notes that an entry was written to the file.
    pub(super) fn wrote(&mut self, half: i64) {
        // A page that waits may have been read before this entry was written.
        if self.known.is_some() {
            self.add(half);
        }
    }

    fn add(&mut self, half: i64) {
        if self.words.is_empty() {
            self.words = vec![0; 1 << WORD_BITS];
        }
        let (word, bits) = place(half);
        self.words[word] |= bits;
    }

    /// Adds more entries of the file. `open` returns a connection for the thread that reads them.
    ///
    /// # Errors
    ///
    /// When the entries are damaged, or the file cannot be read.
    pub(super) fn fill(
        &mut self,
        open: impl FnOnce() -> Result<Connection, LogError>,
    ) -> Result<(), LogError> {
        if let Some(pages) = self.pages.take() {
            for page in pages.try_iter().take(MAX_QUEUED_PAGES) {
                self.add_page(page?);
            }
            self.pages = Some(pages);
        } else if let Some(first) = self.first_unknown() {
            // The writer reads the first page itself, so damage that stopped the thread is reported
            // each time.
            let connection = open()?;
            self.add_page(read_page(&connection, first)?);
            self.pages = self.first_unknown().map(|it| read_ahead(connection, it)).transpose()?;
        }
        Ok(())
    }

    fn first_unknown(&self) -> Option<i64> {
        self.known.map_or(Some(i64::MIN), |half| half.checked_add(1))
    }

    fn add_page(&mut self, page: HalvesPage) {
        for half in page.halves {
            self.add(half);
        }
        self.known = Some(page.end);
    }
}

/// Starts a thread that reads all pages from a half on, or those up to the first error.
fn read_ahead(
    connection: Connection,
    first: i64,
) -> Result<Receiver<Result<HalvesPage, LogError>>, LogError> {
    let (sender, pages) = sync_channel(MAX_QUEUED_PAGES);
    thread::Builder::new().name("filter".into()).spawn(move || {
        let mut next = Some(first);
        while let Some(first) = next {
            let page = read_page(&connection, first);
            next = page.as_ref().ok().and_then(|page| page.end.checked_add(1));
            if sender.send(page).is_err() {
                return;
            }
        }
    })?;
    Ok(pages)
}

fn read_page(connection: &Connection, first: i64) -> Result<HalvesPage, LogError> {
    let select = "SELECT half FROM entries WHERE ?1 <= half ORDER BY half";
    let mut statement = connection.prepare_cached(select)?;
    let mut rows = statement.query([first])?;
    let mut page = HalvesPage { halves: Vec::new(), end: first };
    while let Some(row) = rows.next()? {
        let half = row.get(0)?;
        // One entry more is read, or a damaged last one could make the filter skip others.
        if half < page.end {
            return Err(LogError::Corrupt { detail: "its index is out of order".into() });
        }
        if page.halves.len() == PAGE_ENTRIES {
            return Ok(page);
        }
        page.halves.push(half);
        page.end = half;
    }
    Ok(HalvesPage { end: i64::MAX, ..page })
}

/// Returns the word of a half, and its four bits there. A half is a hash already.
fn place(half: i64) -> (usize, u64) {
    let bits = (0..4).fold(0, |bits, number| bits | 1 << (half >> (6 * number) & 63));
    (part_of(half, WORD_BITS), bits)
}

#[cfg(test)]
mod tests {
    use everview_core::Rng;

    use super::*;

    #[test]
    fn every_entry_of_the_file_passes_while_the_filter_is_filled_and_others_do_not_afterwards() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Ok(Connection::open(folder.path().join("index"))?);
        let file = open().unwrap();
        let create =
            "PRAGMA journal_mode = wal; PRAGMA synchronous = off; CREATE TABLE entries (half)";
        file.execute_batch(create).unwrap();
        let mut filter = BloomFilter::default();
        let mut rng = Rng::new(1);
        let mut halves = Vec::new();
        let mut next = vec![i64::MIN, i64::MAX, -1, 0, 0, 0, 0, 0, 0, 0, 0, 0];
        next.extend((0..1_000).map(|_| rng.next_u64().cast_signed()));
        while filter.known != Some(i64::MAX) {
            for half in next {
                file.execute("INSERT INTO entries VALUES (?1)", [half]).unwrap();
                filter.wrote(half);
                halves.push(half);
            }
            filter.fill(open).unwrap();
            assert!(halves.iter().all(|half| filter.may_have(*half)));
            next = vec![rng.next_u64().cast_signed(), filter.known.unwrap()];
        }

        assert!((0..1_000).all(|_| !filter.may_have(rng.next_u64().cast_signed())));
    }

    #[test]
    fn an_entry_that_is_out_of_order_is_damage_and_hides_no_other() {
        let file = Connection::open_in_memory().unwrap();
        // An index that is sorted otherwise than its definition says stands for a damaged one.
        // The threes fill a page, so only the entry after it shows the damage.
        file.execute_batch(
            "CREATE TABLE entries (half);
             CREATE INDEX halves ON entries (half DESC);
             INSERT INTO entries VALUES (1), (2), (3), (3), (3), (3), (3), (3), (3);
             PRAGMA writable_schema = on;
             UPDATE sqlite_schema SET sql = 'CREATE INDEX halves ON entries (half)'
             WHERE name = 'halves';
             PRAGMA writable_schema = reset",
        )
        .unwrap();
        let mut filter = BloomFilter::default();

        assert!(matches!(filter.fill(|| Ok(file)), Err(LogError::Corrupt { .. })));
        assert!([1, 2, 3].into_iter().all(|half| filter.may_have(half)));
    }
}
