//! Gives the files of a site entity tags, and compresses each one once.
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

use crate::http::middleware::gzip;
use crate::http::{Problem, caching};

/// Larger files are sent from the disk as they are.
const MAX_FILE_BYTES: usize = 8 << 20;

/// The bytes beyond which the cache begins anew.
const MAX_CACHE_BYTES: usize = 32 << 20;

/// The contents by their entity tags, and by whether they are compressed. Slow clients share them.
#[derive(Debug, Default)]
pub(super) struct CompressedFiles(Mutex<HashMap<(String, bool), Bytes>>);

impl CompressedFiles {
    /// Returns the response for a file in the form that a request accepts.
    pub(super) async fn encode(&self, file: Response, request: &HeaderMap) -> Response {
        let (mut head, body) = file.into_parts();
        let text =
            |name| head.headers.get(name).and_then(|it| it.to_str().ok()).unwrap_or_default();
        let is_small =
            text(header::CONTENT_LENGTH).parse().is_ok_and(|it: usize| it <= MAX_FILE_BYTES);
        if head.status != StatusCode::OK || !is_small {
            return Response::from_parts(head, body);
        }
        let kind = text(header::CONTENT_TYPE);
        let is_compressed =
            ["text/", "javascript", "json", "xml", "wasm"].iter().any(|it| kind.contains(it))
                && text(header::CONTENT_ENCODING).is_empty()
                && gzip::accepts(request, "gzip");
        let Some((tag, content)) = self.content(body, is_compressed).await else {
            let detail = "the file cannot be read";
            return Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", detail)
                .into_response();
        };
        let is_cached = caching::is_cached(request, &tag);
        let tag = [(header::ETAG, tag)];
        if is_cached {
            return (StatusCode::NOT_MODIFIED, tag).into_response();
        }
        head.headers.remove(header::CONTENT_LENGTH);
        if is_compressed {
            head.headers.remove(header::ACCEPT_RANGES);
            head.headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        (head.headers, tag, Body::from(content)).into_response()
    }

    /// Reads one file at a time, which bounds their memory and leaves the other cores to the node.
    async fn content(&self, file: Body, is_compressed: bool) -> Option<(String, Bytes)> {
        let mut cache = self.0.lock().await;
        let mut content = to_bytes(file, MAX_FILE_BYTES).await.ok()?;
        let key = (caching::entity_tag(&content), is_compressed);
        if let Some(cached) = cache.get(&key) {
            return Some((key.0, cached.clone()));
        }
        if is_compressed {
            content = spawn_blocking(move || compress(&content)).await.ok()?.ok()?.into();
        }
        if MAX_CACHE_BYTES < cache.values().map(Bytes::len).sum() {
            cache.clear();
        }
        cache.insert(key.clone(), content.clone());
        Some((key.0, content))
    }
}

fn compress(content: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(content)?;
    encoder.finish()
}
