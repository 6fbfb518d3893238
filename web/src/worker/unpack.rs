//! Unpacks plain or gzipped bytes in chunks of limited size.

use std::io::Write as _;

use flate2::write::MultiGzDecoder;

#[cfg(test)]
mod tests;

/// The first bytes of a gzip file.
const GZIP: [u8; 2] = [0x1f, 0x8b];

/// The maximum number of bytes of a plain input that are returned at once.
const CHUNK: usize = 1 << 16;

/// Unpacks its input in chunks, since a few bytes can stand for gigabytes and the caller must be
/// able to stop in between.
#[derive(Debug, Default)]
pub(super) struct Unpacker {
    packed: Vec<u8>,
    /// The number of bytes in `packed` that are unpacked already.
    taken: usize,
    /// The number of bytes that were unpacked before those in `packed`.
    passed: u64,
    form: Option<CompressionForm>,
    is_ended: bool,
}

#[derive(Debug)]
enum CompressionForm {
    Plain,
    Gzip(Box<MultiGzDecoder<Vec<u8>>>),
}

/// The input is not a complete gzip file.
#[derive(Debug, thiserror::Error)]
#[error("it is gzipped and damaged: {0}")]
pub(super) struct UnpackError(#[from] std::io::Error);

impl Unpacker {
    /// Adds bytes to the input.
    pub(super) fn feed(&mut self, bytes: &[u8]) {
        self.passed = self.packed_bytes();
        self.packed.drain(..self.taken);
        self.taken = 0;
        self.packed.extend_from_slice(bytes);
        if self.form.is_none() && GZIP.len() <= self.packed.len() {
            self.form = Some(self.detect());
        }
    }

    /// Returns the number of input bytes that are unpacked.
    pub(super) fn packed_bytes(&self) -> u64 {
        self.passed + self.taken as u64
    }

    /// Records that the input is complete.
    pub(super) fn end(&mut self) {
        self.is_ended = true;
        if self.form.is_none() {
            self.form = Some(self.detect());
        }
    }

    fn detect(&self) -> CompressionForm {
        if self.packed.starts_with(&GZIP) {
            CompressionForm::Gzip(Box::new(MultiGzDecoder::new(Vec::new())))
        } else {
            CompressionForm::Plain
        }
    }

    /// Returns the next chunk, or nothing if more input is needed or everything is unpacked.
    ///
    /// # Errors
    ///
    /// Returns an error if the input is damaged or ends too early.
    pub(super) fn chunk(&mut self) -> Result<Option<Vec<u8>>, UnpackError> {
        let rest = self.packed.get(self.taken..).unwrap_or_default();
        match &mut self.form {
            None => Ok(None),
            Some(CompressionForm::Plain) => {
                let chunk = rest[..rest.len().min(CHUNK)].to_vec();
                self.taken += chunk.len();
                Ok((!chunk.is_empty()).then_some(chunk))
            }
            Some(CompressionForm::Gzip(decoder)) => {
                if !rest.is_empty() {
                    // One call unpacks at most 32 KiB, the size of the decoder's own buffer.
                    self.taken += decoder.write(rest)?;
                }
                // The decoder holds back what it has unpacked last.
                if self.is_ended && self.taken == self.packed.len() {
                    decoder.try_finish()?;
                }
                let chunk = std::mem::take(decoder.get_mut());
                let is_over = chunk.is_empty() && self.taken == self.packed.len();
                Ok((!is_over).then_some(chunk))
            }
        }
    }
}
