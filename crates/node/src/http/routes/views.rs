//! The route that reads the rows of a view.

mod body;
mod offset_cursor;

use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, Query, Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use everview_core::{AtTime, Found, LeftOut, Position, Read, Selection};
use serde::Deserialize;
use serde_json::{Map, Value};
use utoipa::{IntoParams, ToSchema};

use super::view_reader::{PacedRead, ViewReader};
use crate::http::Problem;
use crate::http::middleware::authorization::IsLimited;
use crate::log::metadata::TimeBeforeCut;
use crate::node::{Node, ResponseReservation};
use crate::platform::quoting::{csv_header, quoted};
use crate::reads::{self, RowsError};
use crate::views::{NotInLog, PastEngine, PastError, PointInTime};
use crate::writer::ClusterJob;
use body::{RowsBody, find_within_memory};

/// The number of rows in JSON without `limit`.
const DEFAULT_ROWS: usize = 1_000;

/// How long a request with `after` waits for the views.
const POSITION_TIMEOUT: Duration = Duration::from_secs(10);

/// The query of a route that reads a view.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct RowsQuery {
    /// A condition, in SQL over the view's columns. It may have subqueries.
    #[serde(rename = "where")]
    #[param(example = "region = 'north'")]
    filter: Option<String>,
    /// The columns to sort by, as in `ORDER BY`.
    #[param(example = "region DESC")]
    order: Option<String>,
    /// The maximum number of rows to return; by default 1,000 in JSON, and all in NDJSON and CSV.
    #[param(example = 10)]
    limit: Option<usize>,
    /// The number of rows to leave out before the first one.
    #[param(example = 0)]
    offset: Option<usize>,
    /// True for the number of all rows that meet the condition, as `count`.
    #[param(example = true)]
    count: Option<bool>,
    /// The `next` of the page before.
    cursor: Option<String>,
    /// The position or time to read the view at.
    #[param(example = "1")]
    at: Option<String>,
    /// The position that the views must have reached. The request waits for it.
    #[param(example = 1)]
    after: Option<u64>,
    /// `json`, `ndjson` or `csv`, for clients that cannot set `Accept`.
    #[param(example = "json")]
    format: Option<String>,
}

/// The format of the rows in a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RowFormat {
    Json,
    Ndjson,
    Csv,
}

impl RowFormat {
    fn requested(query: Option<&str>, headers: &HeaderMap) -> Result<Self, Problem> {
        match query {
            Some("json") => return Ok(Self::Json),
            Some("ndjson") => return Ok(Self::Ndjson),
            Some("csv") => return Ok(Self::Csv),
            Some(other) => {
                let detail = format!("expected the format json, ndjson or csv, found {other}");
                return Err(Problem::bad_request("format-unknown", detail));
            }
            None => {}
        }
        let accept = headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
        Ok(match accept {
            Some(accept) if accept.contains("text/csv") => Self::Csv,
            Some(accept) if accept.contains("ndjson") => Self::Ndjson,
            _ => Self::Json,
        })
    }
}

/// Says beside rows whether they have the latest changes of the source.
pub(crate) async fn add_source_status(
    State(node): State<Arc<Node>>,
    request: Request,
    next: Next,
) -> Response {
    let is_current =
        request.uri().path().starts_with("/views").then(|| node.is_source_current()).flatten();
    let header = is_current.map(|it| [("everview-source", if it { "current" } else { "behind" })]);
    (header, next.run(request).await).into_response()
}

/// Rows of a view.
#[derive(ToSchema)]
#[expect(dead_code, reason = "`write` is faster, and the step `openapi` holds it to this type")]
struct RowsPage {
    /// The position of the last event that the rows reflect.
    position: u64,
    digest: String,
    /// Each row has its cells under the names of their columns.
    rows: Vec<Map<String, Value>>,
    /// The `cursor` of the next page, if there are more rows.
    next: Option<String>,
    /// The number of all rows that meet the condition, if it was asked for.
    count: Option<usize>,
    /// The number of rows that are missing, since they could not be computed.
    errors: Option<usize>,
    /// The reason for one of those.
    error: Option<String>,
    /// The number of source rows that are stale, if there are any: those with quarantined events, and those of a
    /// table of `--source` that is not being read. For a limited key, the number of its own rows of the view that are stale.
    stale: Option<usize>,
    /// The number of events up to the time in `at` that the rows leave out, since they came late.
    left_out: Option<u64>,
    /// A sentence about those events.
    notice: Option<String>,
    /// If no row matches: the spellings in `where` that mean something else in `PostgreSQL`. A limited key gets none.
    warnings: Option<Vec<String>>,
}

/// Returns rows of a view, either the latest ones or those at an earlier position.
///
/// The headers `everview-count`, `everview-next`, `everview-errors`, `everview-stale` and `everview-left-out`
/// repeat the fields of those names, also for NDJSON and CSV.
///
/// A subquery in `where` reads the rows that the caller may read. Each column of `order` may have `COLLATE` and
/// `DESC`. `after` waits for up to 10 s, but in a compacted log not for a position beyond its end.
///
/// A row is omitted if `where`, the view or one of its input views fails to compute it. Look up a view's own error
/// message in the dashboard. End users learn only of failures in `where`.
///
/// A long query takes turns with other work, and returns the rows as they were when it began or, with a subquery,
/// when it ended. Building an index on its first use blocks other work, as do the first rows of a sorted
/// subscription.
///
/// A failed view leaves the server ready.
///
/// Limited keys and end users get the number of stale rows in the queried view itself. If the view has a `group`,
/// the count covers only rows in their groups, including missing rows known to belong there. Their conditions rule
/// out a stale row only by values that they can read.
///
/// For users, visitors and limited keys, a view that hides its key differs as follows:
///
/// | Subject | With a hidden key |
/// |---|---|
/// | order | Ties are sorted by all columns from the left, also in subqueries. A query reads all rows that tie with its last one |
/// | `next` | Only counts rows, so a row that is added meanwhile shifts the later pages |
/// | `key` in `/changes` | One string, a keyed hash. It stays the same until the next `reset` |
/// | `error` | Has no reason if several rows fail |
///
/// A cursor has at most 1,024 characters, and normally contains the last row's sort values and key. If these are
/// too long, or the sort values are not columns of the view, the next page may have to scan the view's past, as on
/// another node.
///
/// Such a cursor is rejected if an erasure, new definitions or a change in the user's groups has altered that state
/// where the page ended.
///
/// Under load, the queries of visitors wait, and get 429 after 10 s. A live one runs again when its views change,
/// at most ten times a second, and equal queries run once. A query of a view that does not select the columns that
/// it sorts by blocks the others while it runs.
///
/// A key's or token's queries of public views or with subqueries have their own share, which is half of the
/// thread's time. For these and those of visitors, the cursor `next` only counts rows, so a row that is added
/// meanwhile shifts the later pages.
///
/// A public view leaves out the rows that a quarantined event may delete or hide, and each row with a count, sum or
/// list of which such an event may remove or change a part, and a table view's row whose counter it may lower, as
/// with `add: { posts: "-1" }`. The response then has `stale`, and the rows return when you repair the view. Other
/// stale rows keep their last values. Only keys that may read the view anyway get all rows.
///
/// For a public view, ask for CSV or NDJSON with `format`. A format that `Accept` chooses is not cached, and a CDN
/// that ignores `Vary` may send its JSON instead.
#[utoipa::path(
    get,
    path = "/views/{view}",
    params(("view" = String, Path, example = "orders"), RowsQuery),
    responses(
        (status = 200, description = "The rows, in JSON, NDJSON or CSV", content(
            (RowsPage = "application/json",
                example = json!({ "position": 1, "digest": "…", "rows": [{ "subject": "order-1", "region": "north" }] })),
            (String = "application/x-ndjson"),
            (String = "text/csv"),
        )),
        (status = 304, description = "The rows of a public view are those of `If-None-Match`"),
        (status = 404, description = "There is no such view"),
        (status = 409, description = "Rows in CSV or NDJSON may be wrong. Or the key has a slice, and the node is one of two regions"),
        (status = 410, description = "A compaction has dropped events of the time in `at`: see `complete_since`"),
        (status = 500, description = "The view has outgrown its budget"),
        (status = 503, description = "The views have stopped before the end of the log, as at a damaged event"),
        (status = 504, description = "The views did not reach the position within 10 s"),
    )
)]
pub(super) async fn read(
    State(node): State<Arc<Node>>,
    Path(view): Path<String>,
    Query(query): Query<RowsQuery>,
    headers: HeaderMap,
    limited: IsLimited,
    reader: ViewReader,
) -> Result<Response, Problem> {
    let slice = reader.slice(&node)?;
    // Waiting for a position would let visitors hold connections.
    if reader.is_only_public && query.at.is_some() || reader.is_visitor() && query.after.is_some() {
        let parameter = if query.at.is_some() { "at" } else { "after" };
        let detail =
            format!("only the current rows of this view are public: leave out `{parameter}`");
        return Err(Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail));
    }
    let form = RowFormat::requested(query.format.as_deref(), &headers)?;
    if let Some(position) = query.after {
        wait_for_position(&node, Position::new(position)).await?;
    }
    let counted = query.cursor.as_deref().and_then(offset_cursor::read);
    let skipped = counted.unwrap_or(0).saturating_add(query.offset.unwrap_or(0));
    let read = Read {
        view,
        filter: query.filter,
        order: query.order,
        // Only JSON can say in its body that more rows follow.
        limit: query.limit.or((form == RowFormat::Json).then_some(DEFAULT_ROWS)),
        after: query.cursor.filter(|_| counted.is_none()),
    };
    let at = query.at.map(|at| at.parse::<PointInTime>()).transpose();
    let at = at.map_err(|error| Problem::bad_request("moment-invalid", error.to_string()))?;
    if let (Some(PointInTime::Time(time)), Some(compaction)) = (at, node.compaction()) {
        compaction.check_time(time)?;
    }
    let past_engine = PastEngine::for_caller(limited.0);
    // The advice comes from all rows of the view.
    let advised = (read.filter.is_some() && form == RowFormat::Json && !limited.0)
        .then(|| Read { after: None, ..read.clone() });
    let has_engine_cursor = read.after.is_some();
    let selection = paged(read, Some(skipped), query.count, limited);
    if limited.0
        && let Some(PacedRead { queries, permissions }) = reader.paced(&node, &selection)?
    {
        if at.is_some() {
            return Err(Problem::bad_request(
                "query-invalid",
                "expected `at` or a subquery, found both",
            ));
        }
        if has_engine_cursor {
            let detail =
                "expected the `next` of the previous page as the cursor, found something else";
            return Err(Problem::bad_request("query-invalid", detail));
        }
        let found = queries.find(selection, permissions).await;
        check_latest(&node)?;
        let found = offset_cursor::replace(found?, skipped);
        let is_negotiated = query.format.is_none() && form != RowFormat::Json;
        let rows = write(found, None, &[], form, None)?;
        return reader.respond(&queries, rows, &headers, is_negotiated).await;
    }
    // The previous page may have come from a node that is ahead of this one.
    if let Some(position) = selection.cursor_position() {
        wait_for_position(&node, position).await?;
    }
    let find = |selection| reads::find(&node.views, selection, at, slice.clone(), past_engine);
    let found = find_within_memory(&node, &selection, find).await;
    if at.is_none() {
        check_latest(&node)?;
    }
    let ((found, at_time), reservation) = found?;
    let found = if found.hides_key { offset_cursor::replace(found, skipped) } else { found };
    // Looking at the columns takes longer than most reads, so only an empty result is explained.
    let advice = match advised.filter(|_| found.rows.is_empty()) {
        Some(read) => {
            node.views.run_on_latest(|engine| engine.spelling_advice(&read.into())).await?
        }
        None => Vec::new(),
    };
    write(found, at_time.filter(|at| at.left_out > 0), &advice, form, reservation)
}

/// Returns an error if the views have stopped, since their rows would pass for the latest ones.
fn check_latest(node: &Node) -> Result<(), Problem> {
    let not_ready = |failure| Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", failure);
    node.views.state().failure.map(not_ready).map_or(Ok(()), Err)
}

/// Returns a caller's read with the parameters `offset` and `count`.
pub(super) fn paged(
    read: Read,
    offset: Option<usize>,
    count: Option<bool>,
    IsLimited(is_limited): IsLimited,
) -> Selection {
    let selection = Selection::from(read).skip(offset.unwrap_or(0));
    let selection = if is_limited { selection.without_sources() } else { selection };
    if count == Some(true) { selection.counted() } else { selection }
}

impl From<RowsError> for Problem {
    fn from(error: RowsError) -> Self {
        match error {
            RowsError::Closed => Self::new(StatusCode::FORBIDDEN, "not-allowed", error.to_string()),
            RowsError::Random(_) => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", error.to_string())
            }
            RowsError::Read(error) => error.into(),
            RowsError::Past(error) => error.into(),
        }
    }
}

impl From<PastError> for Problem {
    fn from(error: PastError) -> Self {
        match error {
            PastError::Stopped(stopped) => stopped.into(),
            PastError::NotInLog(error) => error.into(),
            PastError::Unreachable(_) => {
                Self::new(StatusCode::INTERNAL_SERVER_ERROR, "past-unreachable", error.to_string())
            }
        }
    }
}

impl From<NotInLog> for Problem {
    fn from(error: NotInLog) -> Self {
        match error {
            NotInLog::Ahead { head, .. } => {
                Self::bad_request("position-ahead", error.to_string()).with("head", head.get())
            }
            NotInLog::Before(_) => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", error.to_string())
            }
        }
    }
}

impl From<TimeBeforeCut> for Problem {
    fn from(error: TimeBeforeCut) -> Self {
        Self::new(StatusCode::GONE, "history-compacted", error.to_string())
            .with("complete_since", error.since.to_string())
    }
}

/// Waits until the views have reached a position.
async fn wait_for_position(node: &Node, mut position: Position) -> Result<(), Problem> {
    if node.compaction().is_some() && node.feed.head() < position {
        // A receipt beyond the end of the log is from before the compaction, so the log has the effect of its write.
        // Only the store knows that end, since another node may have given the receipt.
        node.writer.in_cluster(ClusterJob::CatchUp).await?;
        position = position.min(node.feed.head());
    }
    let mut states = node.views.states();
    let reached = states.wait_for(|state| position <= state.position);
    match tokio::time::timeout(POSITION_TIMEOUT, reached).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) => Err(crate::views::NodeStopped.into()),
        Err(_) => {
            let found = node.views.state().position;
            let detail =
                format!("expected the views at {position} within 10 s, found them at {found}");
            Err(Problem::new(StatusCode::GATEWAY_TIMEOUT, "position-not-reached", detail)
                .with("position", found.get())
                .for_limited(None))
        }
    }
}

/// Returns the response with the rows. `lacking` tells of events that the views at a time leave out.
fn write(
    found: Found,
    lacking: Option<AtTime>,
    advice: &[&str],
    form: RowFormat,
    reservation: Option<ResponseReservation>,
) -> Result<Response, Problem> {
    // A saved file has no headers, so nothing in it could say that its rows may be wrong.
    let found = if form == RowFormat::Json { found } else { found.certain()? };
    let position = found.as_of.position;
    let digest = found.as_of.digest;
    let mut prefix = String::new();
    let mut suffix = String::new();
    let kind = match form {
        RowFormat::Json => {
            prefix =
                format!("{{\"position\":{},\"digest\":\"{digest}\",\"rows\":[", position.get());
            suffix.push(']');
            if let Some(next) = &found.next {
                suffix.push_str(",\"next\":");
                suffix.push_str(&quoted(next));
            }
            write_summary(found.matching, found.left_out.as_ref(), &mut suffix);
            write_stale(found.stale, &mut suffix);
            if let Some(at) = lacking {
                let notice = quoted(&at.to_string());
                let _ = write!(suffix, ",\"left_out\":{},\"notice\":{notice}", at.left_out);
            }
            if !advice.is_empty() {
                let warnings = advice.iter().map(|it| format!("unlike in PostgreSQL, {it}"));
                let _ = write!(suffix, ",\"warnings\":{}", warnings.collect::<Value>());
            }
            suffix.push_str("}\n");
            "application/json"
        }
        RowFormat::Ndjson => "application/x-ndjson",
        RowFormat::Csv => {
            prefix = csv_header(&found.columns);
            "text/csv; charset=utf-8"
        }
    };
    let headers = [
        (header::CONTENT_TYPE, kind.to_owned()),
        (header::HeaderName::from_static("everview-position"), position.get().to_string()),
        (header::HeaderName::from_static("everview-digest"), digest.to_string()),
    ];
    let next = found.next.map(|next| [("everview-next", next)]);
    let count = found.matching.map(|count| [("everview-count", count.to_string())]);
    let left_out = lacking.map(|at| [("everview-left-out", at.left_out.to_string())]);
    let errors = found.left_out.map(|it| [("everview-errors", it.rows.to_string())]);
    let stale = (found.stale > 0).then(|| [("everview-stale", found.stale.to_string())]);
    let rows = found.rows.into_iter().enumerate();
    let body = RowsBody { format: form, columns: found.columns, rows, prefix, suffix, reservation };
    Ok((headers, next, count, left_out, errors, stale, body.into_body()).into_response())
}

/// Appends the number of stale rows as a field of JSON, unless it is 0.
pub(super) fn write_stale(stale: usize, out: &mut String) {
    if stale > 0 {
        // Writing to a String cannot fail.
        let _ = write!(out, ",\"stale\":{stale}");
    }
}

/// Appends the fields that follow the rows in JSON: the number of all that match, and of those that could
/// not be computed.
pub(super) fn write_summary(count: Option<usize>, left_out: Option<&LeftOut>, out: &mut String) {
    // Writing to a String cannot fail.
    if let Some(count) = count {
        let _ = write!(out, ",\"count\":{count}");
    }
    if let Some(LeftOut { rows, error, is_of_view, .. }) = left_out {
        // The error of a view may quote rows of others, which are closed to this caller.
        let error = if *is_of_view { "they cannot be computed".into() } else { error.to_string() };
        let _ = write!(out, ",\"errors\":{rows},\"error\":{}", quoted(&error));
    }
}
