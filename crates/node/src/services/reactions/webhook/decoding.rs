//! Turns the bytes of a response into JSON: decompresses them, decodes their charset, and checks them.
//!
//! The JSON stays a text on its whole way to the rules, so every number keeps its digits.

use std::io::{self, Read};

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
use everview_core::json::{Json, JsonProblem};
use everview_sync::without_lone_surrogates;
use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use reqwest::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderMap};
#[cfg(feature = "compression")]
use ruzstd::decoding::StreamingDecoder;

use super::{MAX_BODY_KIB, NoResponse};
use crate::platform::quoting::quoted;

/// The maximum number of compressions of one body.
const MAX_CODINGS: usize = 4;

/// The bytes of memory that a body in Zstandard may ask for.
#[cfg(feature = "compression")]
const MAX_ZSTD_WINDOW: u64 = 8 << 20;

/// Returns the JSON of a body, or else its text as a JSON string, or `null` if it is empty.
pub(super) fn to_json(mut bytes: Vec<u8>, headers: &HeaderMap) -> Result<String, NoResponse> {
    let codings = headers.get_all(CONTENT_ENCODING).iter().filter_map(|it| it.to_str().ok());
    let codings: Vec<_> = codings.flat_map(|it| it.split(',')).collect();
    if MAX_CODINGS < codings.len() {
        let found = codings.len();
        let problem = format!("expected at most {MAX_CODINGS} content encodings, found {found}");
        return Err(NoResponse::Unreadable(problem));
    }
    for coding in codings.into_iter().rev() {
        bytes = decompress(&bytes, &coding.trim().to_ascii_lowercase())
            .map_err(|error| NoResponse::Unreadable(format!("its content encoding: {error}")))?;
        if MAX_BODY_KIB << 10 < bytes.len() {
            return Err(NoResponse::TooLong);
        }
    }
    // A byte order mark overrides the charset here.
    let (text, ..) = charset(&bytes, headers).decode(&bytes);
    let json = without_lone_surrogates(&text);
    // The body is one level down in the data of its command.
    match Json::parse(&json).and_then(|_| Json::parse(&format!("[{json}]")).map(drop)) {
        Ok(()) => Ok(json),
        Err(error) if error.problem == JsonProblem::TooDeep => {
            Err(NoResponse::Unreadable(format!("its JSON is {}", error.problem)))
        }
        Err(_) if text.is_empty() => Ok("null".into()),
        Err(_) => Ok(quoted(&text)),
    }
}

/// Undoes one content encoding. It stops soon after the longest body.
fn decompress(bytes: &[u8], coding: &str) -> io::Result<Vec<u8>> {
    let read = |decoder: &mut dyn Read| {
        let mut plain = Vec::new();
        decoder.take((MAX_BODY_KIB << 10) as u64 + 1).read_to_end(&mut plain).map(|_| plain)
    };
    match coding {
        _ if bytes.is_empty() => Ok(Vec::new()),
        "gzip" | "x-gzip" => read(&mut MultiGzDecoder::new(bytes)),
        // Some servers leave out the frame of zlib.
        "deflate" => {
            read(&mut ZlibDecoder::new(bytes)).or_else(|_| read(&mut DeflateDecoder::new(bytes)))
        }
        // This byte asks for a window of up to 1 GiB, which is no part of Brotli in HTTP.
        #[cfg(feature = "compression")]
        "br" if bytes[0] == 0x11 => Err(io::Error::other("expected a window of at most 16 MiB")),
        #[cfg(feature = "compression")]
        "br" => read(&mut brotli_decompressor::Decompressor::new(bytes, 4_096)),
        #[cfg(feature = "compression")]
        "zstd" => {
            let mut bytes = bytes;
            let mut plain = Vec::new();
            while !bytes.is_empty() && plain.len() <= MAX_BODY_KIB << 10 {
                let frame = StreamingDecoder::new_with_max_window_size(&mut bytes, MAX_ZSTD_WINDOW);
                plain.extend(read(&mut frame.map_err(io::Error::other)?)?);
            }
            Ok(plain)
        }
        #[cfg(not(feature = "compression"))]
        "br" | "zstd" => Err(io::Error::other("br and zstd need the feature `compression`")),
        // Servers also put `none` or a charset here, which browsers ignore.
        _ if coding == "identity" || str::from_utf8(bytes).is_ok() => Ok(bytes.into()),
        _ => Err(io::Error::other("expected gzip, deflate, br or zstd, found another")),
    }
}

fn charset(bytes: &[u8], headers: &HeaderMap) -> &'static Encoding {
    let declared = || {
        let kind: mime::Mime = headers.get(CONTENT_TYPE)?.to_str().ok()?.parse().ok()?;
        Encoding::for_label_no_replacement(kind.get_param(mime::CHARSET)?.as_str().as_bytes())
    };
    match str::from_utf8(bytes) {
        // Servers often label JSON with their default charset, although it is UTF-8.
        Ok(text) if Json::parse(text).is_ok() => UTF_8,
        Ok(_) => declared().unwrap_or(UTF_8),
        // This is the old default of the web, and loses no byte.
        Err(_) => declared().unwrap_or(WINDOWS_1252),
    }
}
