//! The sender of a request for rows, and whether their query is [paced](crate::reads::paced).

use std::convert::Infallible;
use std::sync::Arc;

use axum::Extension;
use axum::body::{Body, to_bytes};
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use everview_core::Selection;
use futures_util::{Stream, StreamExt as _, stream};

use super::slice;
use crate::auth::{AccessControl, Identity, VisitorConnection};
use crate::http::caching::{self, PubliclyCached};
use crate::http::middleware::authorization::{OnlyPublic, RequestSender, WithinScope};
use crate::http::{AccessGuard, Problem};
use crate::node::Node;
use crate::reads::paced::{self, PacedError, PacedQueries, ReadPermissions, ResultMemory};
use crate::slices::Slice;

/// The maximum number of bytes of a visitor's query, as it is in the URL.
const MAX_VISITOR_QUERY_BYTES: usize = 4 << 10;

/// The bytes that a connection gets at a time. The rest of a result stays in the memory that is counted.
const CHUNK_BYTES: usize = 16 << 10;

pub(super) struct ViewReader {
    identity: Option<Arc<Identity>>,
    within: WithinScope,
    guard: Option<AccessGuard>,
    /// True if the view is open to this reader only because it is public.
    pub(super) is_only_public: bool,
}

/// The limits and the permissions of a paced query.
pub(super) struct PacedRead {
    pub(super) queries: Arc<PacedQueries>,
    pub(super) permissions: ReadPermissions,
}

impl<S: Sync> FromRequestParts<S> for ViewReader {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let extensions = &mut parts.extensions;
        let reader = Self {
            identity: extensions.remove().and_then(|RequestSender(identity)| identity),
            within: extensions.remove().unwrap_or_default(),
            guard: extensions.remove(),
            is_only_public: extensions.remove::<OnlyPublic>().is_some(),
        };
        let bytes = parts.uri.query().map_or(0, str::len);
        if reader.is_visitor() && MAX_VISITOR_QUERY_BYTES < bytes {
            let detail = format!(
                "expected a visitor's query of at most {MAX_VISITOR_QUERY_BYTES} bytes, found {bytes}"
            );
            return Err(Problem::bad_request("query-invalid", detail));
        }
        Ok(reader)
    }
}

impl ViewReader {
    pub(super) const fn is_visitor(&self) -> bool {
        self.is_only_public && self.identity.is_none()
    }

    fn access(&self) -> Option<&AccessControl> {
        self.guard.as_ref()?.access.as_deref()
    }

    /// Returns the slice for a query that is not paced.
    pub(super) fn slice(&self, node: &Node) -> Result<Option<Slice>, Problem> {
        self.within.clone().slice(node)
    }

    /// Returns none unless the view is only public or the condition has a subquery.
    pub(super) fn paced(
        &self,
        node: &Node,
        selection: &Selection,
    ) -> Result<Option<PacedRead>, Problem> {
        if self.is_visitor() {
            paced::check_for_visitor(selection)?;
            let queries = Arc::clone(&node.visitor_queries);
            return Ok(Some(PacedRead { queries, permissions: ReadPermissions::Public }));
        }
        let permissions = match (selection.has_subquery(), self.is_only_public) {
            (true, _) => self.permissions(node)?,
            (false, true) => ReadPermissions::Public,
            (false, false) => return Ok(None),
        };
        Ok(Some(PacedRead { queries: Arc::clone(&node.user_queries), permissions }))
    }

    fn permissions(&self, node: &Node) -> Result<ReadPermissions, Problem> {
        let identity = self.identity.as_deref();
        let Some(views) = identity.and_then(Identity::granted_views) else {
            return Ok(ReadPermissions::Everything);
        };
        let scope = identity.and_then(Identity::scope).filter(|scope| scope.user.is_some());
        let slice = scope.map(|scope| slice::of(node, scope)).transpose()?;
        Ok(ReadPermissions::Limited { views: views.to_vec(), slice })
    }

    /// Counts the connection of a visitor who follows or waits. Returns none for anybody else.
    pub(super) fn connect(&self) -> Result<Option<VisitorConnection>, Problem> {
        let Some(guard) = self.guard.as_ref().filter(|_| self.is_visitor()) else {
            return Ok(None);
        };
        let connection = self.access().and_then(|it| it.connect_visitor(guard.max_connections));
        connection
            .map(Some)
            .ok_or_else(|| too_many("visitors have all their connections: try again"))
    }

    /// Sends the rows of a paced query. Those of a visitor may be cached, unless `Accept` has chosen
    /// their format: some CDNs ignore `Vary`, and would give that format to everybody.
    pub(super) async fn respond(
        &self,
        queries: &PacedQueries,
        rows: Response,
        request: &HeaderMap,
        is_negotiated: bool,
    ) -> Result<Response, Problem> {
        let (head, body) = rows.into_parts();
        // The rows are in memory, so reading them cannot fail.
        let text = to_bytes(body, usize::MAX).await.unwrap_or_default();
        let memory = queries.reserve(text.len())?;
        queries.pace_sending(text.len()).await;
        let mut caching = None;
        if let Some(access) = self.access().filter(|_| self.is_visitor()) {
            let tag = caching::weak_tag(without_position(&text));
            let is_cached = caching::is_cached(request, &tag);
            let lifetime = format!("public, max-age=0, s-maxage={}", access.public_max_age());
            let headers = [(header::CACHE_CONTROL, lifetime), (header::VARY, "accept".into())];
            let shared = (!is_negotiated).then_some((headers, Extension(PubliclyCached)));
            caching = Some(([(header::ETAG, tag)], shared));
            if is_cached {
                return Ok((StatusCode::NOT_MODIFIED, head.headers, caching, ()).into_response());
            }
        }
        let body = Body::from_stream(in_chunks(text, Some(memory)).map(Ok::<_, Infallible>));
        Ok((head.headers, caching, body).into_response())
    }
}

/// Leaves out the first line of rows in JSON. It has the position, which events of other views move too.
fn without_position(text: &[u8]) -> &[u8] {
    let rows = memchr::memmem::find(text, b",\"rows\":[");
    &text[rows.filter(|_| text.starts_with(b"{\"position\":")).unwrap_or(0)..]
}

/// Returns a text in chunks that do not keep it alive, and frees its memory after the last one. A text
/// whose memory is not counted stays whole.
pub(super) fn in_chunks(text: Bytes, memory: Option<ResultMemory>) -> impl Stream<Item = Bytes> {
    stream::unfold((text, memory), |(mut text, memory)| async move {
        let chunk = match memory {
            Some(_) => Bytes::copy_from_slice(&text.split_to(text.len().min(CHUNK_BYTES))),
            None => std::mem::take(&mut text),
        };
        (!chunk.is_empty()).then_some((chunk, (text, memory)))
    })
}

fn too_many(detail: impl Into<String>) -> Problem {
    Problem::new(StatusCode::TOO_MANY_REQUESTS, "too-many-requests", detail)
}

impl From<PacedError> for Problem {
    fn from(error: PacedError) -> Self {
        match error {
            PacedError::Rows(error) => error.into(),
            PacedError::Busy => too_many(error.to_string()),
            PacedError::TooLarge => Self::bad_request("rows-too-large", error.to_string()),
            _ => Self::bad_request("query-invalid", error.to_string()),
        }
    }
}
