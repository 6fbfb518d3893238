//! The route that answers the dashboard while its tab lacks the log.
//!
//! The responses are computed by the functions that the dashboard's worker uses. No question folds the
//! whole log.

mod causes;
mod events;
mod rows;

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use everview_core::{Engine, Position, Selection};
use everview_protocol::inquiry::chart::chart;
use everview_protocol::inquiry::find::set_aside;
use everview_protocol::inquiry::playhead::{playhead, types};
use everview_protocol::inquiry::question::{Finding, LogHead, Playhead, Question};
use everview_protocol::session::{MissingRow, NodeReport};
use serde::Deserialize;
use utoipa::IntoParams;

use crate::http::Problem;
use crate::http::middleware::authorization::WithinScope;
use crate::node::Node;
use crate::reads;
use crate::slices::matches;
use crate::views::{PastEngine, PointInTime};

/// How long a question for the head waits for new events. After a second, the node would warn of a slow
/// request whenever a dashboard watches a quiet log.
const TIMEOUT: Duration = Duration::from_millis(750);

/// The fewest events from which their usual size is measured, and the bytes of one until then.
const SAMPLE: (u64, u64) = (4_096, 100);

/// The query of the route.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct InquiryQuery {
    /// A `Question` of the crate `everview-protocol`, in JSON.
    #[param(example = r#"{"head":{}}"#)]
    question: String,
    /// The position of the views; the latest by default.
    #[param(example = 1)]
    at: Option<u64>,
}

/// Answers a question of the dashboard. Questions and answers may change with the dashboard. A key
/// for some views gets only their rows, and other limited keys get nothing.
///
/// - Why and row history cover up to 10,000 events of the stream, for rows keyed by `subject` or derived from such
///   rows. For other rows, they cover only the server's window.
/// - Diff compares positions up to 100,000 events apart, if one engine has both.
#[utoipa::path(
    get,
    path = "/inquiry",
    params(InquiryQuery),
    responses(
        (status = 200, description = "The answer", body = Finding),
        (status = 422, description = "The question has no answer, or the node would work too long for it: `detail` says why"),
    )
)]
pub(crate) async fn inquire(
    State(node): State<Arc<Node>>,
    Query(InquiryQuery { question, at }): Query<InquiryQuery>,
    WithinScope(scope): WithinScope,
) -> Result<Json<Finding>, Problem> {
    let question = serde_json::from_str(&question).map_err(|error| {
        let detail = format!("expected a question of this version's dashboard: {error}");
        Problem::bad_request("question-invalid", detail)
    })?;
    let at = at.map(|at| PointInTime::Position(Position::new(at)));
    let is_limited = scope.is_some();
    let asked =
        InquiryTarget { node, at, is_limited, past_engine: PastEngine::for_caller(is_limited) };
    Ok(Json(match scope {
        Some(scope) => asked.answer_within(question, &scope.views).await?,
        None => asked.answer(question).await?,
    }))
}

/// A node, and the position at which its views are asked for.
struct InquiryTarget {
    node: Arc<Node>,
    at: Option<PointInTime>,
    is_limited: bool,
    past_engine: PastEngine,
}

impl InquiryTarget {
    async fn answer(&self, question: Question) -> Result<Finding, Problem> {
        Ok(match question {
            Question::Head { after } => {
                let mut head = self.head(after).await?;
                self.add_event(&mut head.playhead).await?;
                Finding::Head(head.into())
            }
            Question::Playhead => {
                let mut playhead = self.run(|engine| playhead(engine)).await?;
                self.add_event(&mut playhead).await?;
                Finding::Playhead(playhead)
            }
            Question::Definitions => {
                Finding::Definitions(self.node.definitions_for_followers(false).await)
            }
            Question::View(query) => Finding::View(self.page(query).await?),
            Question::Chart(query) => {
                Finding::Chart(self.run(move |engine| chart(engine, &query)).await?)
            }
            Question::Rows(query) => Finding::Rows(self.file(query).await?),
            Question::Diff(query) => Finding::Diff(self.diff(query).await?),
            Question::Changes(position) => Finding::Changes(self.changes(position).await?),
            Question::Why(query) => Finding::Why(self.why(query).await?),
            Question::History(query) => Finding::History(self.history(query).await?),
            Question::SetAside { after } => {
                let found = self.node.views.run_on_latest(move |engine| set_aside(engine, after));
                Finding::Positions(found.await?)
            }
            question => events::answer(&self.node, question).await?,
        })
    }

    /// Answers with no more than `/views/{view}` tells of the views that match some patterns.
    async fn answer_within(&self, question: Question, open: &[String]) -> Result<Finding, Problem> {
        let narrowed = |Playhead { position, mut views, .. }| {
            views.retain(|view| matches(open, &view.name));
            for view in &mut views {
                view.troubles = 0;
            }
            Playhead { position, views, ..Playhead::default() }
        };
        Ok(match question {
            Question::Head { after } => {
                let LogHead { playhead, problem, .. } = self.head(after).await?;
                let problem = problem.map(|_| "its views are not current".into());
                let playhead = narrowed(playhead);
                Finding::Head(LogHead { playhead, problem, ..LogHead::default() }.into())
            }
            Question::Playhead => Finding::Playhead(narrowed(self.run(|it| playhead(it)).await?)),
            Question::View(query) if matches(open, &query.view) => {
                let mut page = self.page(query).await?;
                if let Some(page) = &mut page {
                    (page.definition, page.quarantined) = Default::default();
                    // Their keys are those of the rows that the view reads.
                    for (row, number) in page.missing.iter_mut().zip(1_u64..) {
                        let error = "it cannot be computed".into();
                        *row = MissingRow { key: number.to_string(), error };
                    }
                }
                Finding::View(page)
            }
            Question::Chart(query) if matches(open, &query.view) => {
                // A chart names its bars by their keys.
                let whole = Selection::new(&query.view).without_sources();
                let draw =
                    move |it: &mut Engine| chart(it, &query).filter(|_| !it.hides_key(&whole));
                Finding::Chart(self.run(draw).await?)
            }
            Question::Rows(query) if matches(open, &query.rows.view) => {
                Finding::Rows(self.file(query).await?)
            }
            _ => {
                let detail = format!("this login opens only the rows of {}", open.join(", "));
                let problem = Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail);
                return Err(problem.for_limited(None));
            }
        })
    }

    /// Runs a closure on the views at the position.
    async fn run<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        Ok(reads::run(&self.node.views, self.at, self.past_engine, task).await?)
    }

    async fn head(&self, after: Option<u64>) -> Result<LogHead, Problem> {
        let node = &self.node;
        let mut states = self.node.views.states();
        let news = states.wait_for(|state| Some(state.position.get()) != after);
        tokio::select! {
            _ = tokio::time::timeout(TIMEOUT, async { news.await.is_ok() }) => {}
            () = node.stopping() => {}
        }
        // Read before the rows, which are then at least as new.
        let pulse = node.node_heartbeat();
        let definitions = node.definitions_digest(false);
        let latest = node.views.run_on_latest(|it| (playhead(it), types(it.log()), bytes(it)));
        let (playhead, types, bytes) = latest.await?;
        Ok(LogHead {
            playhead,
            types,
            definitions: definitions.map(|digest| digest.to_string()),
            bytes,
            node: Some(NodeReport::of(&pulse)),
            problem: node.health().of_rows().map(ToString::to_string),
        })
    }

    /// Reads the event at a playhead from the log, if the engine has forgotten it.
    async fn add_event(&self, playhead: &mut Playhead) -> Result<(), Problem> {
        if playhead.event.is_none()
            && let Finding::Event(Some(event)) =
                events::answer(&self.node, Question::Event(playhead.position)).await?
        {
            playhead.latest_ms = playhead.latest_ms.max(event.row.time_ms);
            playhead.epoch = event.epoch;
            playhead.event = Some(event.row);
        }
        Ok(())
    }
}

/// Estimates the bytes of an engine with these views and all events.
fn bytes(engine: &Engine) -> u64 {
    let kept = engine.head().get() - engine.log().base().get();
    let each = if kept < SAMPLE.0 { SAMPLE.1 } else { engine.window_bytes() / kept };
    engine.views_bytes().saturating_add(each.saturating_mul(engine.head().get()))
}

fn unanswerable(detail: impl Into<String>) -> Problem {
    Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "question-unanswerable", detail)
}
