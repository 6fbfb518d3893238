//! Responds with one file of a site.
//!
//! `ServeDir` resolves paths, types and ranges, but its validators come from the time of a file. Times do not tell
//! builds apart: a rollback has older ones, and some images have a single one. So conditions are checked here,
//! against a strong tag of the content, which is the same on every node.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use percent_encoding::percent_decode_str;
use tower_http::services::ServeDir;
use tower_service::Service as _;

use super::compression::{self, CompressedFiles};
use super::file_tags::{FileStamp, FileTags};
use super::hashed_names::HashedNames;
use crate::http::{Problem, caching};

/// The errors of a URL that names no file to serve. No file has a name that is too long, but a route of the page may.
const NO_FILE: [ErrorKind; 4] = [
    ErrorKind::NotFound,
    ErrorKind::NotADirectory,
    ErrorKind::PermissionDenied,
    ErrorKind::InvalidFilename,
];

#[derive(Debug)]
pub(super) struct SiteFolder {
    root: PathBuf,
    files: ServeDir,
    compressed: CompressedFiles,
    tags: FileTags,
    hashed_names: HashedNames,
}

impl SiteFolder {
    pub(super) fn new(root: &Path) -> Self {
        Self {
            root: root.into(),
            files: ServeDir::new(root).precompressed_br().precompressed_gzip(),
            compressed: CompressedFiles::default(),
            tags: FileTags::default(),
            hashed_names: HashedNames::new(root),
        }
    }

    /// Returns true if there is a file at the path of a URL.
    pub(super) async fn has(&self, path: &str) -> bool {
        let Ok(request) = Request::head(path).body(()) else { return false };
        self.files.clone().call(request).await.is_ok_and(|file| file.status().is_success())
    }

    /// Returns a file, or the redirect to a folder's slash. Returns none if the URL names neither.
    pub(super) async fn respond(&self, url: &Uri, request: &HeaderMap) -> Option<Response> {
        let mut response = self.check_conditions(url, request).await.unwrap_or_else(|| {
            let detail = "the file cannot be read, or is being replaced: try again";
            Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", detail).into_response()
        });
        let status = response.status();
        if status == StatusCode::NOT_FOUND {
            return None;
        }
        let is_immutable = (status.is_success() || status == StatusCode::NOT_MODIFIED)
            && self.hashed_names.contains(&file_name(url)).await;
        // `Accept` decides between a page and a route of the node, and a browser's history does not revalidate.
        let (lifetime, vary) = if is_immutable {
            ("public, max-age=31536000, immutable", "accept-encoding")
        } else {
            ("no-cache", "accept, accept-encoding")
        };
        let headers = response.headers_mut();
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(lifetime));
        headers.insert(header::VARY, HeaderValue::from_static(vary));
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        Some(response)
    }

    /// Returns the response that the conditions of a request call for, or none if the file cannot be read.
    async fn check_conditions(&self, url: &Uri, request: &HeaderMap) -> Option<Response> {
        let file = self.open_with_tag(url, request).await?;
        let Some(tag) = file.headers().get(header::ETAG).and_then(|it| it.to_str().ok()) else {
            return Some(file);
        };
        if request.contains_key(header::IF_MATCH)
            && !caching::listed(request, header::IF_MATCH).any(|it| it == tag || it == "*")
        {
            return Some(StatusCode::PRECONDITION_FAILED.into_response());
        }
        if caching::is_cached(request, tag) {
            return Some((StatusCode::NOT_MODIFIED, [(header::ETAG, tag)]).into_response());
        }
        if request.get(header::IF_RANGE).is_none_or(|begun| begun == tag) {
            return Some(file);
        }
        let mut whole = request.clone();
        whole.remove(header::RANGE);
        self.open_with_tag(url, &whole).await
    }

    async fn open_with_tag(&self, url: &Uri, request: &HeaderMap) -> Option<Response> {
        let file = self.open(url, request).await;
        if compression::is_small_and_whole(&file) {
            return self.compressed.encode(file, request).await;
        }
        if !file.status().is_success() && file.status() != StatusCode::RANGE_NOT_SATISFIABLE {
            return Some(file);
        }
        let path = self.path_of(url, file.headers());
        let stamp = FileStamp::of(&path).await.ok()?;
        let tag = self.tags.of(stamp.clone()).await.ok()?;
        // Only a file that is opened between two equal stamps is sure to have the content of the tag.
        let file = self.open(url, request).await;
        let path = self.path_of(url, file.headers());
        let is_unchanged = FileStamp::of(&path).await.ok()? == stamp;
        is_unchanged.then(|| ([(header::ETAG, tag)], file).into_response())
    }

    async fn open(&self, url: &Uri, headers: &HeaderMap) -> Response {
        let mut request = Request::new(Body::empty());
        request.uri_mut().clone_from(url);
        request.headers_mut().clone_from(headers);
        for condition in [header::IF_MODIFIED_SINCE, header::IF_MATCH, header::IF_NONE_MATCH] {
            request.headers_mut().remove(condition);
        }
        // `ServeDir` would refuse several ranges and other units. A server may send the whole file instead.
        let is_supported = |range: &[u8]| range.starts_with(b"bytes=") && !range.contains(&b',');
        if headers.get(header::RANGE).is_some_and(|range| !is_supported(range.as_bytes())) {
            request.headers_mut().remove(header::RANGE);
        }
        match self.files.clone().try_call(request).await {
            Ok(mut file) => {
                file.headers_mut().remove(header::ETAG);
                file.map(Body::new)
            }
            Err(error) if NO_FILE.contains(&error.kind()) => StatusCode::NOT_FOUND.into_response(),
            Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        }
    }

    /// Returns the file with which `ServeDir` has responded to a URL. It has checked that the URL is safe.
    fn path_of(&self, url: &Uri, response: &HeaderMap) -> PathBuf {
        let extension = match response.get(header::CONTENT_ENCODING) {
            Some(encoding) if encoding == "br" => ".br",
            Some(_) => ".gz",
            None => "",
        };
        self.root.join(file_name(url) + extension)
    }
}

/// Returns the name of a URL's file, relative to the folder.
fn file_name(url: &Uri) -> String {
    let path = percent_decode_str(url.path()).decode_utf8_lossy();
    let index = if path.ends_with('/') { "index.html" } else { "" };
    [path.trim_start_matches('/'), index].concat()
}
