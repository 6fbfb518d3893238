//! Decodes the bytes of a file in another encoding than UTF-8.

use std::io::{self, BufRead as _, BufReader, Cursor, Read};

use encoding_rs::{Decoder, DecoderResult, Encoding};

use super::CHUNK;

/// The UTF-8 of some bytes. It fails at a byte that their encoding does not allow.
pub(super) struct Decoded<R> {
    bytes: BufReader<R>,
    decoder: Decoder,
    offset: usize,
    /// The decoder needs room for a whole character, which a caller's buffer may lack.
    text: Cursor<Vec<u8>>,
    is_ended: bool,
}

impl<R: Read> Decoded<R> {
    pub(super) fn new(bytes: R, encoding: &'static Encoding) -> Self {
        Self {
            bytes: BufReader::with_capacity(CHUNK, bytes),
            decoder: encoding.new_decoder(),
            offset: 0,
            text: Cursor::default(),
            is_ended: false,
        }
    }

    fn decode_more(&mut self) -> io::Result<()> {
        let bytes = self.bytes.fill_buf()?;
        self.is_ended = bytes.is_empty();
        let mut text = vec![0; CHUNK];
        let (result, read, written) =
            self.decoder.decode_to_utf8_without_replacement(bytes, &mut text, self.is_ended);
        self.bytes.consume(read);
        self.offset += read;
        if let DecoderResult::Malformed(bad, after) = result {
            let offset = self.offset - usize::from(bad + after);
            let encoding = self.decoder.encoding().name();
            return Err(io::Error::other(format!(
                "expected {encoding}, found other bytes at byte {offset}"
            )));
        }
        text.truncate(written);
        self.text = Cursor::new(text);
        Ok(())
    }
}

impl<R: Read> Read for Decoded<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !self.is_ended && self.text.fill_buf()?.is_empty() {
            self.decode_more()?;
        }
        self.text.read(buffer)
    }
}
