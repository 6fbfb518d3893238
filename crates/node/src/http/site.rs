//! Serves a built page beside the node, so that one process is a whole site.
//!
//! ```text
//! /everview/…             the routes of the node and its dashboard, as under `everview dev`
//! /assets/app-1a2B.js     a file of the folder
//! /events, /status, …     the routes of the node, unless a browser navigates there
//! /articles/7             index.html, whose script shows that route
//! ```
//!
//! The node keeps its routes at the root for probes, the command line and the other nodes.

mod compression;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Redirect, Response};
use percent_encoding::percent_decode_str;
use tower_http::services::ServeDir;
use tower_service::Service as _;

use super::{Problem, event_stream, routes};
use compression::CompressedFiles;

const NODE_PREFIX: &str = "/everview";
const INDEX: &str = "/index.html";

/// These routes stay the node's for every client, since some probes accept HTML.
const PROBES: [&str; 3] = ["/healthz", "/readyz", "/metrics"];

/// The reason why a folder cannot be served.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SiteError {
    #[error(
        "expected a folder with index.html for --static, found none ({0}): build the page first"
    )]
    NoIndex(#[from] io::Error),
    #[error("--static would publish {}: name the folder of the built page, such as dist", .0.display())]
    HasSecret(PathBuf),
}

#[derive(Debug)]
pub(crate) struct StaticSite {
    files: ServeDir,
    compressed: CompressedFiles,
    /// The first segments of the node's routes.
    node_segments: BTreeSet<String>,
}

impl StaticSite {
    /// Opens a folder, unless it has one of the node's own files, which need not exist yet.
    pub(crate) fn open(
        folder: &Path,
        mut secrets: impl Iterator<Item = PathBuf>,
    ) -> Result<Self, SiteError> {
        folder.join(&INDEX[1..]).metadata()?;
        let root = folder.canonicalize()?;
        let is_inside = |path: &PathBuf| {
            let path = std::path::absolute(path).unwrap_or_default();
            path.ancestors()
                .find_map(|it| it.canonicalize().ok())
                .is_some_and(|it| it.starts_with(&root))
        };
        if let Some(secret) = secrets.find(is_inside) {
            return Err(SiteError::HasSecret(secret));
        }
        let paths = routes::interface().into_openapi().paths.paths;
        Ok(Self {
            // A deployment may point a link at another folder, so the path stays as it was given.
            files: ServeDir::new(folder).precompressed_br().precompressed_gzip(),
            compressed: CompressedFiles::default(),
            node_segments: paths.keys().map(|path| first_segment(path).into()).collect(),
        })
    }

    /// Returns the routes of a node with the site before them.
    pub(crate) fn before(self: &Arc<Self>, node: Router) -> Router {
        let site = Arc::clone(self);
        Router::new()
            .fallback(move |request: Request| async move { site.respond(node, request).await })
    }

    async fn respond(&self, mut node: Router, request: Request) -> Response {
        let (mut head, body) = request.into_parts();
        if head.uri.path() == NODE_PREFIX && is_navigation(&head) {
            // The URLs of the dashboard are relative.
            return Redirect::temporary(&format!(".{NODE_PREFIX}/")).into_response();
        }
        if let Some(url) = without_prefix(&head.uri) {
            head.uri = url;
        } else if !self.is_for_node(&head) {
            return self.page(head).await;
        }
        // Permissions go by the route that has matched, so nothing of the site's router may stay.
        head.extensions.clear();
        node.call(Request::from_parts(head, body)).await.into_response()
    }

    fn is_for_node(&self, request: &Parts) -> bool {
        let path = request.uri.path();
        // A browser also loads the scripts and images of a page, whatever their folders are called.
        let is_of_page = is_navigation(request)
            || request.headers.get("sec-fetch-dest").is_some_and(|target| target != "empty");
        !matches!(request.method, Method::GET | Method::HEAD)
            || event_stream::is_accepted(&request.headers)
            || PROBES.contains(&path)
            || !is_of_page && self.node_segments.contains(first_segment(path))
    }

    /// Returns a file, or the start page for a route. A missing script gets 404, since HTML would not run.
    async fn page(&self, mut request: Parts) -> Response {
        let path = percent_decode_str(request.uri.path()).decode_utf8_lossy().into_owned();
        let is_hidden =
            path.split(['/', '\\']).any(|it| it.starts_with('.') && it != ".well-known");
        // The redirect to a folder's slash would take `//host` for another site.
        if !is_hidden && !path.starts_with("//") {
            if let Some(file) = self.file(&request).await
                && (file.status() != StatusCode::TEMPORARY_REDIRECT
                    || self.has_index(&request).await)
            {
                return file;
            }
            request.uri = Uri::from_static(INDEX);
            if (is_navigation(&request) || Path::new(&path).extension().is_none())
                && let Some(index) = self.file(&request).await
            {
                return index;
            }
        }
        Problem::not_found("there is nothing at this address").into_response()
    }

    /// Returns true if a request names a folder with a start page. A route may have the name of any other folder.
    async fn has_index(&self, request: &Parts) -> bool {
        let Ok(index) = Request::head(format!("{}{INDEX}", request.uri.path())).body(()) else {
            return false;
        };
        self.files.clone().call(index).await.is_ok_and(|file| file.status().is_success())
    }

    async fn file(&self, request: &Parts) -> Option<Response> {
        let mut asked = Request::from_parts(request.clone(), ());
        // Times do not tell builds apart: a rollback has older ones, and some images have a single one.
        asked.headers_mut().remove(header::IF_MODIFIED_SINCE);
        *asked.method_mut() = Method::GET;
        let Ok(file) = self.files.clone().call(asked).await;
        if file.status() == StatusCode::NOT_FOUND {
            return None;
        }
        let is_lasting = file.status().is_success() && is_named_by_content(request.uri.path());
        let lifetime = if is_lasting { "public, max-age=31536000, immutable" } else { "no-cache" };
        let mut response = self.compressed.encode(file.map(Body::new), &request.headers).await;
        let headers = response.headers_mut();
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(lifetime));
        headers.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        Some(response)
    }
}

fn first_segment(path: &str) -> &str {
    path.split('/').nth(1).unwrap_or_default()
}

fn is_navigation(request: &Parts) -> bool {
    let accept = request.headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
    accept.is_some_and(|accept| accept.contains("text/html"))
}

/// Returns the URL that the node gets, if a request is below [`NODE_PREFIX`].
fn without_prefix(url: &Uri) -> Option<Uri> {
    let is_below = first_segment(url.path()) == &NODE_PREFIX[1..];
    let rest = url.path_and_query().filter(|_| is_below)?.as_str().strip_prefix(NODE_PREFIX)?;
    let mut parts = url.clone().into_parts();
    parts.path_and_query = format!("/{}", rest.strip_prefix('/').unwrap_or(rest)).parse().ok();
    Uri::from_parts(parts).ok()
}

/// Returns true for the files to which Vite, `SvelteKit` and Next.js give a new name when they change.
fn is_named_by_content(path: &str) -> bool {
    let stem =
        path.strip_prefix("/assets/").and_then(|name| name.rsplit_once('.')).unwrap_or_default().0;
    // A file such as `team-portrait.jpg` or `photo-20270101.jpg` is named by a person.
    let has_hash = matches!(stem.as_bytes().last_chunk::<9>(), Some([b'-', hash @ ..])
        if hash[1..].iter().any(u8::is_ascii_uppercase)
            || hash.iter().any(u8::is_ascii_digit) && hash[0].is_ascii_uppercase());
    has_hash || path.starts_with("/_app/immutable/") || path.starts_with("/_next/static/")
}
