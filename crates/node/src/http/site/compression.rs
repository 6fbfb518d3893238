//! Gives the small files of a site entity tags, and compresses each one once.
//!
//! Compressing the engine takes a tenth of a second. If each request did that, visitors could keep a node busy.

use std::collections::HashMap;
use std::io::Write as _;

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;

use crate::http::caching;
use crate::http::middleware::gzip;

/// Larger files are sent from the disk as they are.
pub(super) const MAX_FILE_BYTES: usize = 8 << 20;

/// The bytes beyond which the cache begins anew.
const MAX_CACHE_BYTES: usize = 32 << 20;

/// The entity tags and contents, by the hash of the file and by whether they are compressed. Slow clients share them.
#[derive(Debug, Default)]
pub(super) struct CompressedFiles(Mutex<HashMap<(blake3::Hash, bool), (String, Bytes)>>);

/// Returns true if a response is one for [`CompressedFiles::encode`].
pub(super) fn is_small_and_whole(file: &Response) -> bool {
    let length =
        file.headers().get(header::CONTENT_LENGTH).and_then(|it| it.to_str().ok()?.parse().ok());
    file.status() == StatusCode::OK && length.is_some_and(|it: usize| it <= MAX_FILE_BYTES)
}

impl CompressedFiles {
    /// Returns the response for a file in the form that a request accepts, or none if it cannot be read.
    pub(super) async fn encode(&self, file: Response, request: &HeaderMap) -> Option<Response> {
        let (mut head, body) = file.into_parts();
        let text =
            |name| head.headers.get(name).and_then(|it| it.to_str().ok()).unwrap_or_default();
        let kind = text(header::CONTENT_TYPE);
        let is_compressed =
            ["text/", "javascript", "json", "xml", "wasm"].iter().any(|it| kind.contains(it))
                && text(header::CONTENT_ENCODING).is_empty()
                && gzip::accepts(request, "gzip");
        let (tag, content) = self.content(body, is_compressed).await?;
        head.headers.remove(header::CONTENT_LENGTH);
        if is_compressed {
            head.headers.remove(header::ACCEPT_RANGES);
            head.headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        Some((head.headers, [(header::ETAG, tag)], Body::from(content)).into_response())
    }

    /// Reads one file at a time, which bounds their memory and leaves the other cores to the node.
    async fn content(&self, file: Body, is_compressed: bool) -> Option<(String, Bytes)> {
        let mut cache = self.0.lock().await;
        let mut content = to_bytes(file, MAX_FILE_BYTES).await.ok()?;
        let key = (blake3::hash(&content), is_compressed);
        if let Some(cached) = cache.get(&key) {
            return Some(cached.clone());
        }
        if is_compressed {
            content = spawn_blocking(move || compress(&content)).await.ok()?.ok()?.into();
        }
        if MAX_CACHE_BYTES < cache.values().map(|(_, content)| content.len()).sum() {
            cache.clear();
        }
        let tagged = (caching::strong_tag(&blake3::hash(&content)), content);
        cache.insert(key, tagged.clone());
        Some(tagged)
    }
}

fn compress(content: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(content)?;
    encoder.finish()
}
