//! Measures what an interrupted write left in SQLite's write-ahead log.
//!
//! SQLite ignores such a rest, but does not report it. Its size follows from the [file
//! format](https://www.sqlite.org/fileformat2.html#the_write_ahead_log): a header, then frames of
//! one page each. A frame repeats two numbers of the header, the salts, and has a checksum of
//! everything before it.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

const HEADER: usize = 32;
const FRAME_HEADER: usize = 24;

/// Returns the size of an unfinished write after the last finished one, in bytes, or None. No
/// process may write to the log meanwhile.
pub(super) fn unfinished_bytes(file: &Path) -> io::Result<Option<u64>> {
    let mut name = OsString::from(file);
    name.push("-wal");
    match File::open(name) {
        Ok(file) => measure(BufReader::with_capacity(1 << 20, file)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

fn measure(mut file: impl Read) -> io::Result<Option<u64>> {
    let mut header = Vec::new();
    file.by_ref().take(HEADER as u64).read_to_end(&mut header)?;
    if header.len() < HEADER {
        return Ok(None);
    }
    let word = |at| word(&header, at, u32::from_be_bytes);
    let (magic, page, salts) = (word(0), word(8), [word(16), word(20)]);
    let read_word = match magic {
        0x377f_0682 => u32::from_le_bytes,
        0x377f_0683 => u32::from_be_bytes,
        _ => return Ok(None),
    };
    let mut sum = checksum([0, 0], &header[..24], read_word);
    let mut is_whole = sum == [word(24), word(28)] && page <= 1 << 16;
    if !is_whole {
        return Ok(None);
    }
    // Counts of bytes: read so far, up to the last frame of this log, and up to the last finished
    // write.
    let (mut seen, mut written, mut finished) = (0, 0, 0);
    let mut frame = Vec::new();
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
        is_whole &= frame.len() as u64 == length && sum == [word(16), word(20)];
        // Only the last frame of a write has this number, which is the size of the database in
        // pages.
        if is_whole && word(4) != 0 {
            finished = seen;
        }
    }
    Ok((finished < written).then_some(written - finished))
}

fn word(bytes: &[u8], at: usize, read: fn([u8; 4]) -> u32) -> u32 {
    bytes[at..].first_chunk().copied().map_or(0, read)
}

fn checksum(sum: [u32; 2], bytes: &[u8], read: fn([u8; 4]) -> u32) -> [u32; 2] {
    bytes.chunks_exact(8).fold(sum, |[first, second], pair| {
        let first = first.wrapping_add(word(pair, 0, read)).wrapping_add(second);
        [first, second.wrapping_add(word(pair, 4, read)).wrapping_add(first)]
    })
}
