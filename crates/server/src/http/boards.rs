//! The addresses of the dashboard's boards.
//!
//! Each save is a numbered memo with all boards. The log takes each number once, so of two saves
//! from one version only the first counts, on whichever node it is made.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Json;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use bytes::Bytes;
use everview_core::{Engine, Position};
use everview_protocol::board::{BoardAnswer, BoardReader, Effort, Question, SavedBoards, check};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use utoipa::IntoParams;

use super::guard::Caller;
use super::{Problem, to_its_end};
use crate::log::LogError;
use crate::log::memo::BOARDS;
use crate::node::Node;
use crate::views::PointInTime;
use crate::writer::Writer;
use crate::{clock, reads};

/// The most bytes of all boards, and of a question. Every save stays in the log.
const MOST_BYTES: usize = 128 << 10;

/// The most saves within a minute.
const SAVES_A_MINUTE: u64 = 60;

/// The rows that one answer may read, and the time that its curves may take. The views wait meanwhile.
const ROWS: u64 = 100_000;
const CURVES_TIME: Duration = Duration::from_millis(150);

/// Returns the text of a version, if it was saved.
async fn text_of(writer: &Writer, version: u64) -> Result<Option<String>, Problem> {
    Ok(writer.memos(vec![BOARDS.name(version)]).await?.pop().flatten())
}

async fn saved(writer: &Writer, version: u64) -> Result<SavedBoards, Problem> {
    let Some(text) = text_of(writer, version).await? else { return Ok(SavedBoards::default()) };
    serde_json::from_str(&text).map_err(|error| {
        let detail = format!("the memo `{}` cannot be read: {error}", BOARDS.name(version));
        LogError::Corrupt { detail }.into()
    })
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Problem> {
    if MOST_BYTES < body.len() {
        let detail = format!("expected at most {MOST_BYTES} bytes, found {}", body.len());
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
    responses((status = 200, description = "The boards; none, and version 0, before the first save", body = SavedBoards))
)]
pub(super) async fn read(State(node): State<Arc<Node>>) -> Result<Json<SavedBoards>, Problem> {
    let version = node.writer.last_memo(BOARDS).await?.map_or(0, |(version, _)| version);
    Ok(Json(saved(&node.writer, version).await?))
}

/// Replaces all boards, unless somebody else has saved since `version`.
#[utoipa::path(
    post,
    path = "/boards",
    request_body(
        content = SavedBoards,
        content_type = "application/json",
        example = json!({ "version": 0, "boards": [{ "name": "Shop", "tiles": [
            { "kind": "bars", "measure": { "view": "orders", "by": "region" }, "size": "wide" },
        ] }] }),
    ),
    responses(
        (status = 200, description = "The boards with their new version", body = SavedBoards),
        (status = 409, description = "`version` is not the last one; nothing was saved"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(super) async fn save(
    State(node): State<Arc<Node>>,
    Caller(by): Caller,
    body: Bytes,
) -> Result<Json<SavedBoards>, Problem> {
    let SavedBoards { version, boards, .. } = parse(&body)?;
    check(&boards).map_err(|error| Problem::bad_request("boards-invalid", error.to_string()))?;
    let now = clock::now().millis();
    let next = SavedBoards { version: version.saturating_add(1), by, time_ms: Some(now), boards };
    let earlier = saved(&node.writer, next.version.saturating_sub(SAVES_A_MINUTE)).await?;
    if earlier.time_ms.is_some_and(|time| time.abs_diff(now) < 60_000) {
        let detail = format!("expected at most {SAVES_A_MINUTE} saves a minute; try again later");
        return Err(Problem::new(StatusCode::TOO_MANY_REQUESTS, "boards-too-often", detail));
    }
    let memo = (BOARDS.name(next.version), json!(next).to_string());
    let follows = version == 0 || text_of(&node.writer, version).await?.is_some();
    let add = async move { Ok::<_, Problem>(follows && node.writer.add_memos(vec![memo]).await?) };
    if to_its_end(add).await?? {
        return Ok(Json(next));
    }
    let detail =
        format!("expected the last version of the boards, found {version}; read them again");
    Err(Problem::new(StatusCode::CONFLICT, "boards-changed", detail))
}

/// The query of the address that computes tiles.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct AnswerQuery {
    /// The position; the head by default.
    at: Option<u64>,
}

/// Computes what tiles show, for a dashboard that lacks the log. Its form changes with the dashboard.
#[utoipa::path(
    post,
    path = "/boards/answer",
    params(AnswerQuery),
    request_body(
        content = Question,
        content_type = "application/json",
        example = json!({ "read": { "tiles": [{ "measure": { "view": "orders" } }] } }),
    ),
    responses((status = 200, description = "The answer", body = BoardAnswer))
)]
pub(super) async fn answer(
    State(node): State<Arc<Node>>,
    Query(AnswerQuery { at }): Query<AnswerQuery>,
    body: Bytes,
) -> Result<Json<BoardAnswer>, Problem> {
    let question: Question = parse(&body)?;
    let at = at.map(|at| PointInTime::Position(Position::new(at)));
    Ok(Json(reads::run(&node.views, at, move |engine| compute(engine, &question)).await?))
}

fn compute(engine: &mut Engine, question: &Question) -> BoardAnswer {
    let (mut reader, begun) = (BoardReader::default(), Instant::now());
    let answer = reader.answer(engine, question, Effort::Rows(ROWS));
    if !matches!(question, Question::Read(query) if query.is_thorough) {
        return answer;
    }
    reader.work(engine, &mut || CURVES_TIME < begun.elapsed());
    reader.answer(engine, question, Effort::Rows(ROWS))
}
