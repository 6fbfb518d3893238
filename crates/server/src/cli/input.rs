//! Reads event files and standard input in chunks, and unpacks gzip.

use std::fs::File;
use std::io::{self, Cursor, Read};
use std::path::Path;

use everview_core::text_of;
use flate2::read::MultiGzDecoder;

/// The size of a chunk in bytes. It limits the memory for a file of any size.
const CHUNK: usize = 1 << 16;

const GZIP: [u8; 2] = [0x1f, 0x8b];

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

    /// Returns the name of the file, for messages.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Makes the first bytes of the file about four times as many. Returns false at its end.
    pub(crate) fn extend_start(&mut self, start: &mut Vec<u8>) -> Result<bool, InputError> {
        let more = (3 * start.len()).max(CHUNK) as u64;
        let read = self.bytes.by_ref().take(more).read_to_end(start);
        read.map(|count| 0 < count).map_err(|error| InputError { name: self.name.clone(), error })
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
pub(crate) fn read_text(path: &Path) -> Result<String, InputError> {
    let is_none = || io::Error::other("it is not text in UTF-8, UTF-16 or Windows-1252");
    let mut input = InputFile::open(path)?;
    let mut bytes = Vec::new();
    let text =
        input.bytes.read_to_end(&mut bytes).and_then(|_| text_of(&bytes).ok_or_else(is_none));
    text.map_err(|error| InputError { name: input.name, error })
}
