//! Serves a built page beside the node, so that one process is a whole site.
//!
//! ```text
//! /everview/…             the routes of the node and its dashboard, as under `everview dev`
//! /events, /status, …     exactly these routes of the node, unless a browser navigates there
//! /assets/app-1a2B.js     a file of the folder
//! /about                  about.html
//! /articles/7             index.html, whose script shows that route
//! ```
//!
//! The node keeps its routes at the root for probes, the command line and the other nodes.

mod compression;
mod file_tags;
mod folder;
mod hashed_names;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Redirect, Response};
use percent_encoding::percent_decode_str;
use tower_service::Service as _;

use super::{PROBES, Problem, event_stream, routes};
use folder::SiteFolder;

const NODE_PREFIX: &str = "/everview";
const INDEX: &str = "/index.html";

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
    folder: SiteFolder,
    /// The node's routes for `GET`, such as `/views/{view}`.
    node_routes: Vec<String>,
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
        let readable = paths.into_iter().filter(|(_, methods)| methods.get.is_some());
        Ok(Self {
            // A deployment may point a link at another folder, so the path stays as it was given.
            folder: SiteFolder::new(folder),
            node_routes: readable.map(|(route, _)| route).collect(),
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
            return self.page(&head).await.unwrap_or_else(not_found);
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
            // Some probes and scrapers accept HTML.
            || PROBES.contains(&path)
            || path == "/metrics"
            || !is_of_page && self.node_routes.iter().any(|route| matches_route(path, route))
    }

    /// Returns a file, or the start page for a route. A missing script gets none, since HTML would not run.
    async fn page(&self, request: &Parts) -> Option<Response> {
        let path = request.uri.path();
        let name = percent_decode_str(path).decode_utf8_lossy();
        let is_hidden =
            name.split(['/', '\\']).any(|it| it.starts_with('.') && it != ".well-known");
        // The redirect to a folder's slash would take `//host` for another site.
        if is_hidden || name.starts_with("//") {
            return None;
        }
        // A route may have the name of a folder without a start page.
        if let Some(file) = self.folder.respond(&request.uri, &request.headers).await
            && (file.status() != StatusCode::TEMPORARY_REDIRECT
                || self.folder.has(&format!("{path}{INDEX}")).await)
        {
            return Some(file);
        }
        let exported = format!("{path}.html");
        let page = if !name.ends_with(['/', '\\']) && self.folder.has(&exported).await {
            exported.parse().ok()?
        } else if is_navigation(request) || Path::new(&*name).extension().is_none() {
            Uri::from_static(INDEX)
        } else {
            return None;
        };
        self.folder.respond(&page, &request.headers).await
    }
}

/// Returns a 404 that no cache stores, since a navigation or the next build may find a page there.
fn not_found() -> Response {
    let problem = Problem::not_found("there is nothing at this address");
    ([(header::CACHE_CONTROL, "no-store")], problem).into_response()
}

/// Returns true if a path has exactly the segments of a route, in which `{name}` stands for any one.
fn matches_route(path: &str, route: &str) -> bool {
    let mut segments = path.split('/');
    let matches_next = |expected: &str| {
        segments
            .next()
            .is_some_and(|it| it == expected || expected.starts_with('{') && !it.is_empty())
    };
    route.split('/').all(matches_next) && segments.next().is_none()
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
