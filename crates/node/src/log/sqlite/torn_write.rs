//! Measures what an interrupted write left in SQLite's write-ahead log.
//!
//! SQLite ignores such a rest, but does not report it. Its size follows from the [file
//! format](https://www.sqlite.org/fileformat2.html#the_write_ahead_log): a header, then frames of
//! one page each. A frame repeats two numbers of the header, the salts, and has a checksum of
//! everything before it.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

/// The first number of the file. Its last bit tells the byte order of the checksums.
const MAGIC: u32 = 0x377f_0682;

const HEADER: usize = 32;
const FRAME_HEADER: usize = 24;

/// The part of a write-ahead log that SQLite ignores.
#[derive(Debug, Default)]
struct IgnoredTail {
    bytes: u64,
    /// The bytes before it, if it has a finished write. No crash leaves that.
    damaged_after: Option<u64>,
}

/// Returns the write-ahead log of a file.
pub(super) fn wal_of(file: &Path) -> PathBuf {
    let mut name = OsString::from(file);
    name.push("-wal");
    name.into()
}

/// Returns the size of an unfinished write after the last finished one, in bytes, or None. No
/// process may write to the log meanwhile.
pub(super) fn unfinished_bytes(file: &Path) -> io::Result<Option<u64>> {
    Ok(Some(ignored_tail(file)?.bytes).filter(|bytes| 0 < *bytes))
}

/// Returns true if SQLite would ignore a write that was finished, in a log that syncs each write.
pub(super) fn is_damaged(file: &Path) -> io::Result<bool> {
    let place = ignored_tail(file)?.damaged_after;
    // A frame that another process was just writing is whole at the second look.
    Ok(place.is_some() && place == ignored_tail(file)?.damaged_after)
}

fn ignored_tail(file: &Path) -> io::Result<IgnoredTail> {
    match File::open(wal_of(file)) {
        Ok(file) => measure(BufReader::with_capacity(1 << 20, file)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(IgnoredTail::default()),
        Err(error) => Err(error),
    }
}

fn measure(mut file: impl Read) -> io::Result<IgnoredTail> {
    let mut header = Vec::new();
    file.by_ref().take(HEADER as u64).read_to_end(&mut header)?;
    if header.len() < HEADER {
        return Ok(IgnoredTail::default());
    }
    let word = |at| word(&header, at, u32::from_be_bytes);
    let magic = word(0);
    let page = word(8);
    let salts = [word(16), word(20)];
    let read_word = if magic & 1 == 0 { u32::from_le_bytes } else { u32::from_be_bytes };
    let mut sum = checksum([0, 0], &header[..24], read_word);
    let mut is_whole = magic & !1 == MAGIC && sum == [word(24), word(28)] && page <= 1 << 16;
    if !is_whole {
        // The header is on disk before any frame.
        let has_frames = 0 < file.read(&mut [0])?;
        return Ok(IgnoredTail { bytes: 0, damaged_after: has_frames.then_some(0) });
    }
    // Counts of bytes: read so far, up to the last frame of this log, and up to the last finished
    // write.
    let mut seen = 0;
    let mut written = 0;
    let mut finished = 0;
    let mut frame = Vec::new();
    let mut follows_ignored_write = false;
    let mut is_damaged = false;
    loop {
        frame.clear();
        let length = FRAME_HEADER as u64 + u64::from(page);
        seen += file.by_ref().take(length).read_to_end(&mut frame)? as u64;
        if frame.len() < FRAME_HEADER {
            break;
        }
        let word = |at| self::word(&frame, at, u32::from_be_bytes);
        if [word(8), word(12)] != salts {
            is_whole = false;
            continue;
        }
        written = seen;
        sum = checksum(checksum(sum, &frame[..8], read_word), &frame[FRAME_HEADER..], read_word);
        let follows = frame.len() as u64 == length && sum == [word(16), word(20)];
        is_whole &= follows;
        // A write begins only when the one before it is on disk.
        is_damaged |= follows && follows_ignored_write;
        follows_ignored_write = !is_whole && word(4) != 0;
        sum = [word(16), word(20)];
        // Only the last frame of a write has this number, which is the size of the database in
        // pages.
        if is_whole && word(4) != 0 {
            finished = seen;
        }
    }
    Ok(IgnoredTail { bytes: written - finished, damaged_after: is_damaged.then_some(finished) })
}

fn word(bytes: &[u8], at: usize, read: fn([u8; 4]) -> u32) -> u32 {
    bytes[at..].first_chunk().copied().map_or(0, read)
}

fn checksum(sum: [u32; 2], bytes: &[u8], read: fn([u8; 4]) -> u32) -> [u32; 2] {
    bytes.as_chunks::<8>().0.iter().fold(sum, |[first, second], pair| {
        let first = first.wrapping_add(word(pair, 0, read)).wrapping_add(second);
        [first, second.wrapping_add(word(pair, 4, read)).wrapping_add(first)]
    })
}
