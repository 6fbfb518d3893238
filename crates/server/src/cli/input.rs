//! Reads event files and standard input in chunks of UTF-8, unpacked and decoded.

mod decoding;

use std::fs::File;
use std::io::{self, Cursor, Read};
use std::path::Path;

use encoding_rs::{Encoding, UTF_8};
use flate2::read::MultiGzDecoder;

use decoding::Decoded;

/// The size of a chunk in bytes. It limits the memory for a file of any size.
const CHUNK: usize = 1 << 16;

const GZIP: [u8; 2] = [0x1f, 0x8b];

/// The length of the longest byte order mark.
const MARK_BYTES: usize = 3;

/// An input that could not be read to its end.
#[derive(Debug, thiserror::Error)]
#[error("{name}: {error}")]
pub(crate) struct InputError {
    name: String,
    error: io::Error,
}

/// An event file that is being read.
pub(crate) struct InputFile {
    name: String,
    bytes: Box<dyn Read + Send>,
    chunk: Vec<u8>,
}

impl InputFile {
    /// Opens a file, or standard input if the path is `-`. Gzip is recognised by its first bytes.
    pub(crate) fn open(path: &Path) -> Result<Self, InputError> {
        Self::open_with(path, |bytes| bytes)
    }

    /// Opens a file like [`InputFile::open`], and reads its packed bytes through what `wrap` returns.
    pub(crate) fn open_with(
        path: &Path,
        wrap: impl FnOnce(Box<dyn Read + Send>) -> Box<dyn Read + Send>,
    ) -> Result<Self, InputError> {
        if path == Path::new("-") {
            return Self::unpack("standard input".to_owned(), wrap(Box::new(io::stdin())));
        }
        let name = path.display().to_string();
        match File::open(path) {
            Ok(file) => Self::unpack(name, wrap(Box::new(file))),
            Err(error) => Err(InputError { name, error }),
        }
    }

    fn unpack(name: String, mut packed: Box<dyn Read + Send>) -> Result<Self, InputError> {
        let mut start = Vec::new();
        if let Err(error) = packed.by_ref().take(GZIP.len() as u64).read_to_end(&mut start) {
            return Err(InputError { name, error });
        }
        let is_gzip = start == GZIP;
        let whole = Cursor::new(start).chain(packed);
        let bytes: Box<dyn Read + Send> =
            if is_gzip { Box::new(MultiGzDecoder::new(whole)) } else { Box::new(whole) };
        Ok(Self { name, bytes, chunk: vec![0; CHUNK] })
    }

    /// Decodes the file by its byte order mark, or else with an encoding. UTF-8 passes as it is, so that
    /// a damaged byte costs only its record.
    pub(crate) fn decode(&mut self, given: Option<&'static Encoding>) -> Result<(), InputError> {
        let start = self.read_up_to(MARK_BYTES)?;
        let encoding = Encoding::for_bom(&start).map(|(marked, _)| marked).or(given);
        let whole =
            Cursor::new(start).chain(std::mem::replace(&mut self.bytes, Box::new(io::empty())));
        self.bytes = match encoding.filter(|encoding| *encoding != UTF_8) {
            Some(encoding) => Box::new(Decoded::new(whole, encoding)),
            None => Box::new(whole),
        };
        Ok(())
    }

    /// Returns the name of the file, for messages.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Makes the first bytes of the file four times as many, and at least a chunk. Returns true if it has no more.
    pub(crate) fn extend_start(&mut self, start: &mut Vec<u8>) -> Result<bool, InputError> {
        let more = (3 * start.len()).max(CHUNK);
        let read = self.bytes.by_ref().take(more as u64).read_to_end(start);
        read.map(|count| count < more)
            .map_err(|error| InputError { name: self.name.clone(), error })
    }

    /// Returns so many of the next bytes, or fewer at the end.
    pub(crate) fn read_up_to(&mut self, count: usize) -> Result<Vec<u8>, InputError> {
        let mut bytes = Vec::with_capacity(count);
        let read = self.bytes.by_ref().take(count as u64).read_to_end(&mut bytes);
        read.map(|_| bytes).map_err(|error| InputError { name: self.name.clone(), error })
    }

    /// Returns the next bytes, or none at the end.
    pub(crate) fn next_chunk(&mut self) -> Result<&[u8], InputError> {
        let mut filled = 0;
        while filled < CHUNK {
            match self.bytes.read(&mut self.chunk[filled..]) {
                Ok(0) => break,
                Ok(count) => filled += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(InputError { name: self.name.clone(), error }),
            }
        }
        Ok(&self.chunk[..filled])
    }
}

/// Reads a small file as text, or standard input if the path is `-`.
pub(crate) fn read_text(
    path: &Path,
    decode: fn(&[u8]) -> io::Result<String>,
) -> Result<String, InputError> {
    let mut input = InputFile::open(path)?;
    let mut bytes = Vec::new();
    let text = input.bytes.read_to_end(&mut bytes).and_then(|_| decode(&bytes));
    text.map_err(|error| InputError { name: input.name, error })
}
