//! The addresses for views and their rows.

use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use everview_core::{Answer, AtTime, Engine, Position, Progress, Read};
use everview_protocol::FORMULA_SIGNS;
use serde::Deserialize;
use serde_json::{Value, json};
use utoipa::IntoParams;

use super::guard::Within;
use super::{Problem, group_rows};
use crate::node::Node;
use crate::output::{self, Listing, json as rows};
use crate::slices::matches;
use crate::views::{NotInLog, PastError, PointInTime, notices};

/// The number of rows that are returned without `limit`.
const DEFAULT_ROWS: usize = 1_000;

/// How long a request with `after` waits for the views.
const POSITION_TIMEOUT: Duration = Duration::from_secs(10);

/// The query of an address that reads a view.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct RowsQuery {
    /// A condition, in SQL over the view's columns.
    #[serde(rename = "where")]
    #[param(example = "region = 'north'")]
    filter: Option<String>,
    /// The columns to sort by, as in `ORDER BY`.
    #[param(example = "region DESC")]
    order: Option<String>,
    /// The most rows to return; 1,000 by default.
    #[param(example = 10)]
    limit: Option<usize>,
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

/// Returns the names, columns and sizes of all views, the progress of new definitions, and notices
/// about what may be wrong. A key or token with a slice gets the names and columns of its views.
#[utoipa::path(get, path = "/views", responses((status = 200, description = "All views", body = Value)))]
pub(super) async fn list(
    State(node): State<Arc<Node>>,
    Within(reach): Within,
) -> Result<axum::Json<Value>, Problem> {
    let slices = Arc::clone(&node.views.slices);
    let of_reactions = node.reactions.summary().notices().into_iter().map(|(_, text)| text);
    let views = node.views.run_on_latest(move |engine| {
        if let Some(reach) = reach {
            let open = engine.views().filter(|view| {
                matches(&reach.views, view.name())
                    || reach.user.is_some() && group_rows::column(engine, view.name()).is_some()
            });
            let open: Vec<Value> = open
                .map(|view| json!({ "name": view.name(), "columns": view.columns() }))
                .collect();
            return json!({ "position": engine.position().get(), "views": open });
        }
        let describe = |view: everview_core::View<'_>| {
            json!({
                "name": view.name(),
                "columns": view.columns(),
                "rows": view.len(),
                "digest": view.digest().to_string(),
                "failure": view.failure().map(|reason| reason.to_string()),
            })
        };
        let views: Vec<Value> = engine.views().map(describe).collect();
        json!({
            "position": engine.position().get(),
            "digest": engine.digest().to_string(),
            "views": views,
            "building": engine.building().map(progress),
            "notices": of_reactions.chain(notices(engine, &slices)).collect::<Vec<_>>(),
        })
    });
    Ok(axum::Json(views.await?))
}

pub(super) fn progress(Progress { done, total }: Progress) -> Value {
    json!({ "done": done, "total": total })
}

/// Returns rows of a view, either the latest ones or those at an earlier position.
#[utoipa::path(
    get,
    path = "/views/{view}",
    params(("view" = String, Path, example = "orders"), RowsQuery),
    responses(
        (status = 200, description = "The rows, in JSON, NDJSON or CSV", body = Value,
            example = json!({ "position": 1, "digest": "…", "rows": [{ "subject": "order-1", "region": "north" }] })),
        (status = 404, description = "There is no such view"),
        (status = 500, description = "The view has outgrown its budget"),
        (status = 503, description = "The views have stopped before the end of the log, as at a damaged event"),
        (status = 504, description = "The views did not reach the position within 10 s"),
    )
)]
pub(super) async fn read(
    State(node): State<Arc<Node>>,
    Path(view): Path<String>,
    Query(query): Query<RowsQuery>,
    (headers, within): (HeaderMap, Within),
) -> Result<Response, Problem> {
    let slice = within.slice(&node)?;
    let form = RowFormat::requested(query.format.as_deref(), &headers)?;
    if let Some(position) = query.after {
        reach(&node, Position::new(position)).await?;
    }
    let read = Read {
        view: view.clone(),
        filter: query.filter,
        order: query.order,
        limit: Some(query.limit.unwrap_or(DEFAULT_ROWS)),
        after: query.cursor,
    };
    let at = query.at.map(|at| at.parse::<PointInTime>()).transpose();
    let at = at.map_err(|detail| Problem::bad_request("moment-invalid", detail))?;
    if at.is_none() && slice.is_none() {
        let answer = node.views.query(read).await?;
        // These would pass for the latest rows.
        if let Some(failure) = node.views.state().failure {
            return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", failure));
        }
        return write(&view, answer?, None, form);
    }
    if at.is_some() && slice.is_some() {
        // Nobody learns the head, or makes the node fold its past, for rows that are closed.
        let (read, slice) = (read.clone(), slice.clone());
        node.views.run_on_latest(move |it| group_rows::narrow(it, &read, slice.as_ref())).await??;
    }
    let ask = move |engine: &mut Engine, at_time: Option<AtTime>| {
        // The rights are those of the head, also for the past.
        let read = group_rows::narrow(engine, &read, slice.as_ref())?;
        let mut answer = engine.query(&read, None)?;
        if let Some(slice) = &slice {
            group_rows::conceal(engine, &read.view, slice, &mut answer);
        }
        Ok::<_, Problem>(((answer, engine.nested_columns(&read.view)), at_time))
    };
    let (answer, at_time) = match at {
        Some(at) => node.views.run_at(at, ask).await??,
        None => node.views.run_on_latest(move |engine| ask(engine, None)).await??,
    };
    write(&view, answer, at_time.filter(|at| at.left_out > 0), form)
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

/// Waits until the views have reached a position.
async fn reach(node: &Node, position: Position) -> Result<(), Problem> {
    let mut states = node.views.states();
    let reached = states.wait_for(|state| position <= state.position);
    match tokio::time::timeout(POSITION_TIMEOUT, reached).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) => Err(crate::views::Stopped.into()),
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
    view: &str,
    (answer, nested): (Answer, Vec<usize>),
    lacking: Option<AtTime>,
    form: RowFormat,
) -> Result<Response, Problem> {
    let (position, digest) = (answer.as_of.position, answer.as_of.digest);
    let names: Vec<String> = answer.columns.iter().map(|name| rows::quoted(name)).collect();
    let mut out = String::new();
    let kind = match form {
        RowFormat::Json => {
            out = format!("{{\"position\":{},\"digest\":\"{digest}\",\"rows\":[", position.get());
            for (index, row) in answer.rows.iter().enumerate() {
                out.push_str(if index == 0 { "\n" } else { ",\n" });
                rows::push_row(&names, &nested, row, &mut out);
            }
            out.push(']');
            if let Some(next) = &answer.next {
                out.push_str(",\"next\":");
                out.push_str(&rows::quoted(next));
            }
            if let Some((_, error)) = answer.errors.first() {
                let (count, error) = (answer.errors.len(), rows::quoted(&error.to_string()));
                let _ = write!(out, ",\"errors\":{count},\"error\":{error}");
            }
            if let Some(at) = lacking {
                let notice = rows::quoted(&at.to_string());
                let _ = write!(out, ",\"left_out\":{},\"notice\":{notice}", at.left_out);
            }
            out.push_str("}\n");
            "application/json"
        }
        RowFormat::Ndjson => {
            for row in &answer.rows {
                rows::push_row(&names, &nested, row, &mut out);
                out.push('\n');
            }
            "application/x-ndjson"
        }
        RowFormat::Csv => {
            let mut bytes = Vec::new();
            let listing = Listing {
                name: view,
                digest,
                columns: answer.columns.to_vec(),
                nested,
                len: answer.rows.len(),
                rows: Box::new(
                    answer.rows.iter().map(|row| row.iter().map(without_formula).collect()),
                ),
            };
            output::csv::write(listing, &mut bytes).map_err(|error| {
                Problem::new(StatusCode::INTERNAL_SERVER_ERROR, "csv-failed", error.to_string())
            })?;
            out = String::from_utf8(bytes).unwrap_or_default();
            "text/csv; charset=utf-8"
        }
    };
    let headers = [
        (header::CONTENT_TYPE, kind.to_owned()),
        (header::HeaderName::from_static("everview-position"), position.get().to_string()),
        (header::HeaderName::from_static("everview-digest"), digest.to_string()),
    ];
    let next = answer.next.map(|next| [("everview-next", next)]);
    let left_out = lacking.map(|at| [("everview-left-out", at.left_out.to_string())]);
    let errors = answer.errors.len();
    let errors = (errors > 0).then(|| [("everview-errors", errors.to_string())]);
    Ok((headers, next, left_out, errors, out).into_response())
}

/// Returns a cell that a spreadsheet does not run: anybody's events may be in a download.
fn without_formula(cell: &everview_core::Value) -> everview_core::Value {
    match cell {
        everview_core::Value::Text(text) if text.starts_with(FORMULA_SIGNS) => {
            format!("'{text}").as_str().into()
        }
        other => other.clone(),
    }
}
