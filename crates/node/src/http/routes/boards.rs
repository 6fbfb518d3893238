//! The routes of the dashboard's boards.
//!
//! Each save is a numbered metadata record with all boards. The log takes each number once, so of
//! two saves from one version only the first counts, on whichever node it is made.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Json;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use bytes::Bytes;
use everview_core::{Engine, Position};
use everview_protocol::board::{BoardSpec, SavedSpecs, TileAnswer, TileQuestion, TileReader};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use utoipa::IntoParams;

use crate::http::middleware::authorization::CallerName;
use crate::http::{Problem, to_its_end};
use crate::log::LogError;
use crate::log::metadata::BOARDS;
use crate::node::Node;
use crate::platform::clock;
use crate::reads;
use crate::views::{PastEngine, PointInTime};
use crate::writer::Writer;

/// The maximum number of bytes of all boards, and of a question. Every save stays in the log.
const MAX_BYTES: usize = 128 << 10;

/// The maximum number of saves within a minute.
const MAX_SAVES_PER_MINUTE: u64 = 60;

/// The time for which the views work on a response before they do other work.
const TIME_SLICE: Duration = Duration::from_millis(20);

/// The time after which a response is sent as it is.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the text of a version, if it was saved.
async fn text_of(writer: &Writer, version: u64) -> Result<Option<String>, Problem> {
    Ok(writer.metadata_records(vec![BOARDS.name(version)]).await?.pop().flatten())
}

async fn saved(writer: &Writer, version: u64) -> Result<SavedSpecs, Problem> {
    let Some(text) = text_of(writer, version).await? else { return Ok(SavedSpecs::default()) };
    serde_json::from_str(&text).map_err(|error| {
        let detail =
            format!("the metadata record `{}` cannot be read: {error}", BOARDS.name(version));
        LogError::Corrupt { detail }.into()
    })
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Problem> {
    if MAX_BYTES < body.len() {
        let detail = format!("expected at most {MAX_BYTES} bytes, found {}", body.len());
        return Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "boards-too-large", detail));
    }
    serde_json::from_slice(body)
        .map_err(|error| Problem::bad_request("boards-invalid", error.to_string()))
}

/// Returns the boards, with their version, and who saved them when.
#[utoipa::path(
    get,
    path = "/boards",
    operation_id = "read_boards",
    responses((status = 200, description = "The boards; none, and version 0, before the first save", body = SavedSpecs))
)]
pub(crate) async fn read(State(node): State<Arc<Node>>) -> Result<Json<SavedSpecs>, Problem> {
    let version = node.writer.last_metadata(BOARDS).await?.map_or(0, |(version, _)| version);
    Ok(Json(saved(&node.writer, version).await?))
}

/// Replaces all boards, unless somebody else has saved since `version`.
#[utoipa::path(
    post,
    path = "/boards",
    request_body(
        content = SavedSpecs,
        content_type = "application/json",
        example = json!({ "version": 0, "boards": [{ "name": "Shop", "tiles": [
            { "kind": "bars", "measure": { "view": "orders", "by": "region" }, "size": "wide" },
        ] }] }),
    ),
    responses(
        (status = 200, description = "The boards with their new version", body = SavedSpecs),
        (status = 409, description = "`version` is not the last one; nothing was saved"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn save(
    State(node): State<Arc<Node>>,
    CallerName(by): CallerName,
    body: Bytes,
) -> Result<Json<SavedSpecs>, Problem> {
    let mut next: SavedSpecs = parse(&body)?;
    BoardSpec::check(&next.boards)
        .map_err(|error| Problem::bad_request("boards-invalid", error.to_string()))?;
    let now = clock::now().millis();
    let version = next.version;
    next.version = version.saturating_add(1);
    next.by = by;
    next.time_ms = Some(now);
    let earlier = saved(&node.writer, next.version.saturating_sub(MAX_SAVES_PER_MINUTE)).await?;
    if earlier.time_ms.is_some_and(|time| time.abs_diff(now) < 60_000) {
        let detail =
            format!("expected at most {MAX_SAVES_PER_MINUTE} saves a minute; try again later");
        return Err(Problem::new(StatusCode::TOO_MANY_REQUESTS, "boards-too-often", detail));
    }
    let record = (BOARDS.name(next.version), json!(next).to_string());
    let follows = version == 0 || text_of(&node.writer, version).await?.is_some();
    let add = async move {
        Ok::<_, Problem>(follows && node.writer.add_metadata_records(vec![record]).await?)
    };
    if to_its_end(add).await?? {
        return Ok(Json(next));
    }
    let detail =
        format!("expected the last version of the boards, found {version}; read them again");
    Err(Problem::new(StatusCode::CONFLICT, "boards-changed", detail))
}

/// The query of the route that computes tiles.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct AnswerQuery {
    /// The position; the head by default.
    at: Option<u64>,
}

/// Computes what tiles show, for a dashboard that lacks the log.
///
/// Limited keys cannot use the board routes.
///
/// A number has no comparison if rows are dated in the future, or if the earlier range begins before the log and its
/// rows by more than the average time between two events.
///
/// **Measure** is not offered for a saved board, or for one about a view of groups that you wrote.
///
/// Event time works only for sums and counts of table views. It needs every event, so such tiles usually wait until the
/// tab has loaded the log.
///
/// An alert can use event time only if events just `add` to the column, the tile has no filter, and its groups are part
/// of the key.
///
/// Until the tab has the log, the server computes one board at a time, for up to 10 s. Tiles share an eighth of its
/// memory, at most 256 MiB. Joins and **Why** need memory for the rows that they read; grouping does not.
///
/// Each tile's figures are in its `content`, such as `content.number.line.figure.value`. Write the value of a
/// filter as a string, as in the response; NULL is `–` there.
#[utoipa::path(
    post,
    path = "/boards/tiles",
    params(AnswerQuery),
    request_body(
        content = TileQuestion,
        content_type = "application/json",
        example = json!({ "read": { "tiles": [{ "measure": { "view": "orders" }, "filter": "items > 1" }] } }),
    ),
    responses((status = 200, description = "The answer", body = TileAnswer))
)]
pub(crate) async fn tiles(
    State(node): State<Arc<Node>>,
    Query(AnswerQuery { at }): Query<AnswerQuery>,
    body: Bytes,
) -> Result<Json<TileAnswer>, Problem> {
    let question: TileQuestion = parse(&body)?;
    let tiles = if let TileQuestion::Read { tiles, .. } = &question { tiles.len() } else { 1 };
    // The tiles share an eighth of the node's memory.
    let budget = (node.memory.bytes / 8).min(256 << 20) / tiles.max(1) as u64;
    let mut reader = TileReader::with_budget(budget);
    // Each turn brings all tiles to one position.
    let mut turn = move |engine: &mut Engine| {
        let begun = Instant::now();
        reader.answer(engine, &question, &mut || TIME_SLICE < begun.elapsed())
    };
    let begun = Instant::now();
    let _alone = node.computing_tiles.lock().await;
    loop {
        let at = at.map(|at| PointInTime::Position(Position::new(at)));
        let (answer, next) =
            reads::run(&node.views, at, PastEngine::Shared, move |engine| (turn(engine), turn))
                .await?;
        if answer.is_complete() || TIMEOUT < begun.elapsed() {
            return Ok(Json(answer));
        }
        turn = next;
    }
}
