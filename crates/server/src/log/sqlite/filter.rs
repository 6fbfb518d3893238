//! A Bloom filter over the index entries in the file.
//!
//! The id of a new event is not in the log, and finding that out would read a page of the file. The
//! filter has a fixed size, and is filled bit by bit while large groups are written, since a start
//! must not read the whole index. By calculation it spares 98 % of the reads at 10 million
//! events in streams of five, and half of them at 50 million.

use rusqlite::Connection;

use super::index::part_of;
use crate::log::LogError;

/// The filter has 2 to the power of this many words: 16 MiB.
const WORD_BITS: u32 = 21;

/// Tells of most halves of fingerprints that the file has no entry for them.
#[derive(Default)]
pub(super) struct Filter {
    /// Empty until it has an entry.
    words: Vec<u64>,
    /// The filter has all entries of the file up to this half.
    known: Option<i64>,
}

impl Filter {
    /// Returns false if the file has no entry for a half.
    pub(super) fn may_have(&self, half: i64) -> bool {
        let (word, bits) = place(half);
        self.known < Some(half) || self.words.get(word).is_some_and(|word| word & bits == bits)
    }

    /// Notes that an entry was written to the file.
    pub(super) fn wrote(&mut self, half: i64) {
        // The others are read later.
        if Some(half) <= self.known {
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

    /// Reads up to `most` more entries of the file.
    ///
    /// # Errors
    ///
    /// When the entries are damaged, or the file cannot be read.
    pub(super) fn fill(&mut self, connection: &Connection, most: usize) -> Result<(), LogError> {
        let Some(first) = self.known.map_or(Some(i64::MIN), |half| half.checked_add(1)) else {
            return Ok(());
        };
        let select = "SELECT half FROM entries WHERE ?1 <= half ORDER BY half";
        let mut statement = connection.prepare_cached(select)?;
        let mut rows = statement.query([first])?;
        let (mut last, mut count) = (first, 0);
        while let Some(row) = rows.next()? {
            let half = row.get(0)?;
            // One entry more is read, or a damaged last one could make the filter skip others.
            if half < last {
                return Err(LogError::Corrupt { detail: "its index is out of order".into() });
            }
            if 0 < count && most <= count {
                self.known = Some(last);
                return Ok(());
            }
            self.add(half);
            (last, count) = (half, count + 1);
        }
        self.known = Some(i64::MAX);
        Ok(())
    }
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

    fn table(create: &str) -> Connection {
        let connection = Connection::open_in_memory().unwrap();
        connection.execute(create, []).unwrap();
        connection
    }

    #[test]
    fn every_entry_of_the_file_passes_while_the_filter_is_filled_and_others_do_not_afterwards() {
        let (file, mut filter, mut rng) =
            (table("CREATE TABLE entries (half)"), Filter::default(), Rng::new(1));
        let mut halves = Vec::new();
        let mut next = vec![i64::MIN, i64::MAX, -1, 0, 0, 0, 0, 0, 0, 0, 0, 0];
        next.extend((0..200).map(|_| rng.next_u64().cast_signed()));
        while filter.known != Some(i64::MAX) {
            for half in next {
                file.execute("INSERT INTO entries VALUES (?1)", [half]).unwrap();
                filter.wrote(half);
                halves.push(half);
            }
            filter.fill(&file, 7).unwrap();
            assert!(halves.iter().all(|half| filter.may_have(*half)));
            next = vec![rng.next_u64().cast_signed(), filter.known.unwrap()];
        }

        assert!((0..1_000).all(|_| !filter.may_have(rng.next_u64().cast_signed())));
    }

    #[test]
    fn an_entry_that_is_out_of_order_is_damage_and_hides_no_other() {
        let file = table("CREATE TABLE entries (half INTEGER PRIMARY KEY DESC)");
        // An index that is sorted otherwise than its definition says stands for a damaged one.
        file.execute_batch(
            "INSERT INTO entries VALUES (1), (2), (3);
             PRAGMA writable_schema = on;
             UPDATE sqlite_schema SET sql = 'CREATE TABLE entries (half INT PRIMARY KEY)'
             WHERE name = 'entries';
             PRAGMA writable_schema = reset",
        )
        .unwrap();
        let mut filter = Filter::default();

        assert!(matches!(filter.fill(&file, 1), Err(LogError::Corrupt { .. })));
        assert!([1, 2, 3].into_iter().all(|half| filter.may_have(half)));
    }
}
