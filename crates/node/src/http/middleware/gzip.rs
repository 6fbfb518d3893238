//! Compresses responses with gzip, chunk by chunk.
//!
//! Each large chunk is compressed by itself. The server then keeps only a checksum for a
//! connection, and no earlier text, which matters with thousands of followers. Small chunks, such
//! as a single new event, are not compressed, nor are those that would not get smaller.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use axum::body::{Body, HttpBody};
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, header};
use axum::middleware::Next;
use axum::response::Response;
use bytes::Bytes;
use flate2::{Compress, Compression, Crc, FlushCompress};
use hyper::body::Frame;

use crate::http::caching;

/// Smaller chunks are not compressed, in bytes.
const MIN_PACKED_BYTES: usize = 1_024;

/// The header of a gzip file without name, time and known system (RFC 1952).
const HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255];

/// An empty last block.
const LAST_BLOCK: [u8; 5] = [1, 0, 0, 0xff, 0xff];

/// Marks a response that is worth more time to compress: a slice is small, and often goes to a phone.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HighCompression;

/// Compresses a response with text, or a [`HighCompression`] one, if the client accepts gzip.
pub(crate) async fn pack(request: Request, next: Next) -> Response {
    let is_accepted = accepts(request.headers(), "gzip");
    let mut response = next.run(request).await;
    let is_dense = response.extensions().get::<HighCompression>().is_some();
    let headers = response.headers_mut();
    if headers.contains_key(header::CONTENT_ENCODING) || !(is_dense || is_text(headers)) {
        return response;
    }
    caching::add_vary(headers, "accept-encoding");
    let length = response.body().size_hint().exact();
    if !is_accepted || length.is_some_and(|length| length < MIN_PACKED_BYTES as u64) {
        return response;
    }
    let headers = response.headers_mut();
    headers.remove(header::CONTENT_LENGTH);
    headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    let level = if is_dense { Compression::default() } else { Compression::fast() };
    response.map(|body| {
        Body::new(GzipBody { body, level, sum: Crc::new(), has_header: false, is_ended: false })
    })
}

/// Returns true if the client accepts a content encoding.
pub(crate) fn accepts(headers: &HeaderMap, encoding: &str) -> bool {
    let accepted = headers.get_all(header::ACCEPT_ENCODING).iter();
    let mut names =
        accepted.filter_map(|value| value.to_str().ok()).flat_map(|value| value.split(','));
    names.any(|name| {
        let (name, weight) = name.split_once(';').unwrap_or((name, ""));
        name.trim().eq_ignore_ascii_case(encoding) && !is_zero(weight)
    })
}

/// Returns true for a weight such as `q=0` or `Q=0.000`, which refuses an encoding (RFC 9110, 12.4.2).
fn is_zero(weight: &str) -> bool {
    weight.split_once('=').is_some_and(|(name, value)| {
        name.trim().eq_ignore_ascii_case("q") && value.trim().parse() == Ok(0.0_f32)
    })
}

fn is_text(headers: &HeaderMap) -> bool {
    let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
    kind.is_some_and(|kind| kind.starts_with("text/") || kind.contains("json"))
}

/// A body that is compressed while it is sent.
struct GzipBody {
    body: Body,
    level: Compression,
    sum: Crc,
    has_header: bool,
    is_ended: bool,
}

impl GzipBody {
    fn chunk(&mut self, data: &[u8]) -> Vec<u8> {
        self.sum.update(data);
        let mut chunk = Vec::with_capacity(HEADER.len() + MIN_PACKED_BYTES);
        if !std::mem::replace(&mut self.has_header, true) {
            chunk.extend_from_slice(&HEADER);
        }
        match deflated(data, self.level) {
            Some(blocks) => chunk.extend_from_slice(&blocks),
            None => write_stored(data, &mut chunk),
        }
        chunk
    }

    fn end(&mut self) -> Vec<u8> {
        let mut end = if self.has_header { Vec::new() } else { HEADER.to_vec() };
        end.extend_from_slice(&LAST_BLOCK);
        end.extend_from_slice(&self.sum.sum().to_le_bytes());
        end.extend_from_slice(&self.sum.amount().to_le_bytes());
        end
    }
}

/// Returns compressed blocks that end at a whole byte, if they are worth it.
fn deflated(data: &[u8], level: Compression) -> Option<Vec<u8>> {
    if data.len() < MIN_PACKED_BYTES {
        return None;
    }
    let mut blocks = Vec::with_capacity(data.len());
    let mut compressor = Compress::new(level, false);
    compressor.compress_vec(data, &mut blocks, FlushCompress::Sync).ok()?;
    // A flush is complete only if it leaves room in the output.
    (compressor.total_in() == data.len() as u64 && blocks.len() < data.len()).then_some(blocks)
}

/// Appends data as blocks without compression.
fn write_stored(data: &[u8], out: &mut Vec<u8>) {
    for block in data.chunks(u16::MAX.into()) {
        let length = u16::try_from(block.len()).unwrap_or(u16::MAX);
        out.push(0);
        out.extend_from_slice(&length.to_le_bytes());
        out.extend_from_slice(&(!length).to_le_bytes());
        out.extend_from_slice(block);
    }
}

impl HttpBody for GzipBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if self.is_ended {
            return Poll::Ready(None);
        }
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        let bytes = match frame.map(|frame| frame.map(Frame::into_data)) {
            Some(Ok(Ok(data))) => self.chunk(&data),
            Some(Ok(Err(other))) => return Poll::Ready(Some(Ok(other))),
            Some(Err(error)) => return Poll::Ready(Some(Err(error))),
            None => {
                self.is_ended = true;
                self.end()
            }
        };
        Poll::Ready(Some(Ok(Frame::data(bytes.into()))))
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use flate2::read::GzDecoder;

    use super::*;

    /// Returns random bytes, of which only the bits of a mask vary.
    fn noise(length: usize, mask: u8) -> Vec<u8> {
        let mut bytes = vec![0; length];
        blake3::Hasher::new().update(&length.to_le_bytes()).finalize_xof().fill(&mut bytes);
        bytes.iter().map(|byte| byte & mask).collect()
    }

    #[test]
    fn every_spelling_of_the_weight_zero_refuses_an_encoding() {
        let accepts_brotli = |weight: &str| {
            let value = HeaderValue::try_from(format!("gzip, br{weight}")).unwrap();
            accepts(&HeaderMap::from_iter([(header::ACCEPT_ENCODING, value)]), "br")
        };

        for weight in [";q=0", ";q=0.", ";q=0.0", ";q=0.00", ";q=0.000", " ; Q=0"] {
            assert!(!accepts_brotli(weight), "{weight}");
        }
        for weight in ["", ";q=0.001", ";q=1", ";q=1.000"] {
            assert!(accepts_brotli(weight), "{weight}");
        }
    }

    #[test]
    fn any_chunks_of_any_content_unpack_to_themselves() {
        let step = if std::env::var_os("EVERVIEW_FULL").is_some() { 211 } else { 9_973 };
        let edges = [0, 1, 1_023, 1_024, 32_768, 65_535, 65_536, 131_070];
        for length in edges.into_iter().chain((20_000..140_000).step_by(step)) {
            for level in [Compression::fast(), Compression::default()] {
                let inputs = [0x3f, 0xff, 0, 0x7f].map(|mask| noise(length, mask));
                let mut body = GzipBody {
                    body: Body::empty(),
                    level,
                    sum: Crc::new(),
                    has_header: false,
                    is_ended: false,
                };
                let packed = inputs.each_ref().map(|chunk| body.chunk(chunk));
                let whole = [packed.concat(), body.end()].concat();

                let mut unpacked = Vec::new();
                let read = GzDecoder::new(&*whole).read_to_end(&mut unpacked);
                assert!(
                    read.is_ok() && unpacked == inputs.concat(),
                    "{length}, {level:?}: {read:?}"
                );
                assert!(packed[0].len() < length * 9 / 10 + MIN_PACKED_BYTES, "{length}");
            }
        }
    }
}
