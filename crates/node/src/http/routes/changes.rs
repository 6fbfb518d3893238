//! The route that sends the rows of a view, and then their changes.

mod events;
mod polled;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use everview_core::{Position, Read};
use futures_util::{StreamExt as _, stream};
use serde::Deserialize;
use tokio::time::{Instant, sleep_until};
use utoipa::IntoParams;

use super::view_reader::{ViewReader, in_chunks};
use super::views::paged;
use crate::auth::VisitorConnection;
use crate::http::middleware::authorization::IsLimited;
use crate::http::routes::status::NewFollower;
use crate::http::{Problem, event_stream};
use crate::log::LogError;
use crate::node::{Node, NodeFailure};
use crate::reads::paced::{MAX_ROWS, ResultMemory};
use crate::reads::{KeyedFollower, ListChange, ListFollower};
use crate::services::status::FollowerRegistration;
use crate::views::NodeStopped;
use crate::writer::ClusterJob;
use polled::PolledList;

/// How often a response checks that the views still follow the log.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The query of a route that follows a view.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ChangesQuery {
    /// A condition, in SQL over the view's columns. With a subquery, the events are `rows`.
    #[serde(rename = "where")]
    #[param(example = "region = 'north'")]
    filter: Option<String>,
    /// The columns to sort by, as in `ORDER BY`. The events are then `rows`.
    #[param(example = "region DESC")]
    order: Option<String>,
    /// The maximum number of rows. The events are then `rows`.
    #[param(example = 10)]
    limit: Option<usize>,
    /// The number of rows to leave out before the first one. The events are then `rows`.
    #[param(example = 0)]
    offset: Option<usize>,
    /// True for the number of all rows that meet the condition, as `count`. The events are then `rows`.
    #[param(example = true)]
    count: Option<bool>,
    /// True for `rows` events also without any of these.
    #[param(example = true)]
    list: Option<bool>,
    /// The time between two comments that keep the connection alive, in milliseconds.
    #[param(example = 15_000)]
    heartbeat: Option<u64>,
}

/// Returns all rows of a view, and then each change, as server-sent events. An event with all rows
/// has `reset` and the `columns`. A slow client gets the net changes since its last event, or all rows again.
/// Events with the name `changes` have rows by their keys, and those named `rows` a list in order. A reader
/// to whom the view is only public always gets `rows`.
///
/// | Field | Meaning |
/// |---|---|
/// | `position` | position of the rows, also the message's id |
/// | `digest` | digest of the whole view |
/// | `reset` | `true` if the message replaces all rows, otherwise absent |
/// | `columns` | column names, sent with `reset` |
/// | `changes` | each row's `key` (a hash if it is hidden), and its values `before` and `after` as arrays; `null` for no row |
/// | `stale` | as in a query, in every message while above 0 |
///
/// A query with a subquery, or of a view that the caller may read only because it is public, always gets a sorted
/// list of at most 1,000 rows. A longer result gets `rows-too-large`, so set a `limit`.
///
/// `where` filters rows as in a query. There is a keep-alive comment every 15 s, or every `heartbeat` milliseconds,
/// from 100 (for visitors, 1,000) to 60,000. A `source` message is false while replication from PostgreSQL is
/// behind.
///
/// A `problem` message carries an error and ends the response. A `status` of 503 means that the rows may be
/// outdated, as during a store outage, and the browser reconnects until they are current. It also reconnects after 429.
/// After any other status, as when the view is gone, the server rejects the reconnection.
///
/// If only `stale` has changed, `changes` is empty.
///
/// ```text
/// event: rows
/// data: {"position":7,"rows":[{"from":0,"to":2},["order-9","north",450],{"from":3,"to":5}]}
/// ```
///
/// `rows` describes the whole new list. Each item is either a row or a range to copy from the previous list, with
/// `to` exclusive. `position`, `reset`, `columns`, `count`, `errors`, `error` and `stale` mean the same as in
/// `changes` and in a query. With `errors` or `stale`, `"unaffected":true` says that none of those rows may match
/// the query.
///
/// An integer that JavaScript would round is sent as `{"integer":"9007199254740993"}`. The same applies inside
/// nested rows, whose objects are wrapped as `{"object":{…}}`.
///
/// A client more than 32 messages behind receives all rows again. After a restart, the first message waits until
/// the server has applied its log.
#[utoipa::path(
    get,
    path = "/views/{view}/changes",
    params(("view" = String, Path, example = "orders"), ChangesQuery),
    responses(
        (status = 200, description = "The changes as they happen", body = String, content_type = "text/event-stream"),
        (status = 404, description = "There is no such view"),
        (status = 409, description = "The key has a slice, and the node is one of two regions"),
    )
)]
pub(super) async fn changes(
    State(node): State<Arc<Node>>,
    Path(view): Path<String>,
    Query(query): Query<ChangesQuery>,
    new_follower: NewFollower,
    headers: HeaderMap,
    limited: IsLimited,
    reader: ViewReader,
) -> Result<Response, Problem> {
    if let Some(id) = headers.get(event_stream::LAST_EVENT_ID) {
        // The client has rows, maybe from another node. Older ones must not replace them.
        check_current(&node)?;
        let known = id.to_str().ok().and_then(|id| id.parse().ok()).map(Position::new);
        // A visitor must not keep the writer busy.
        if Some(node.feed.head()) < known && !reader.is_visitor() {
            node.writer.in_cluster(ClusterJob::CatchUp).await?;
        }
    }
    let ChangesQuery { filter, order, limit, offset, count, list, heartbeat } = query;
    let is_list =
        [list, count].contains(&Some(true)) || order.is_some() || limit.or(offset).is_some();
    let reads = format!("the view {view}");
    let selection = paged(Read { view, filter, order, limit, after: None }, offset, count, limited);
    let paced = reader.paced(&node, &selection)?;
    if is_list || paced.is_some() {
        // Clients take the first list as current.
        let mut states = node.views.states();
        let folded = states.wait_for(|state| state.is_current || state.failure.is_some());
        folded.await.map(drop).map_err(|_| NodeStopped)?;
        check_current(&node)?;
    }
    let slice = reader.slice(&node)?;
    let (follower, rows) = if let Some(paced) = paced {
        // One row more than the maximum is enough to refuse the result.
        let mut list =
            PolledList::open(paced, selection.limit(limit.unwrap_or(MAX_ROWS + 1))).await?;
        let rows = list.event().await?;
        (ViewFollower::Polled(list), rows)
    } else if is_list {
        let (follower, rows) = node.lists.follow(&node.views, selection, slice).await?;
        (ViewFollower::List(follower), events::rows(&rows).into())
    } else {
        let (follower, rows) = KeyedFollower::open(&node.views, selection, slice).await?;
        (ViewFollower::Keyed(follower), events::changes(&rows).into())
    };
    let min_period = if reader.is_visitor() { 1_000 } else { 100 };
    let heartbeat_period =
        Duration::from_millis(heartbeat.unwrap_or(15_000).clamp(min_period, 60_000));
    let check = Instant::now();
    let heartbeat = Instant::now() + heartbeat_period;
    let connected = new_follower.register(&reads, node.views.state().position);
    let mut changes = ChangeStream {
        node,
        connected,
        visitor: reader.connect(),
        follower,
        check,
        heartbeat,
        heartbeat_period,
        is_source_current: true,
    };
    let source = changes.news_of_source().unwrap_or_default();
    let later = stream::unfold(Some(changes), move |changes| async move {
        let mut changes = changes?;
        changes.connected.wait();
        let next = changes.next().await;
        changes.connected.record_position(changes.node.views.state().position);
        Some(match next.transpose()? {
            Ok(text) => (text, Some(changes)),
            Err(problem) => (event_stream::problem(problem, limited).into(), None),
        })
    });
    let text = [event_stream::retry(1).as_bytes(), &source, &rows.text].concat().into();
    let events = stream::iter([EventText { text, ..rows }]).chain(later);
    let events = events.flat_map(|EventText { text, memory }| in_chunks(text, memory));
    Ok(event_stream::response(Body::from_stream(events.map(Ok::<_, Infallible>))))
}

/// Returns an error if the views of the node may lack events, and cannot get them now.
fn check_current(node: &Node) -> Result<(), Problem> {
    match node.health().of_rows() {
        None => Ok(()),
        Some(NodeFailure::OutOfTouch) => {
            Err(LogError::Unavailable("follow another node".into()).into())
        }
        Some(other) => {
            Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", other.to_string()))
        }
    }
}

/// The text of an event, with its memory if that is counted.
struct EventText {
    text: Bytes,
    memory: Option<ResultMemory>,
}

impl<T: Into<Bytes>> From<T> for EventText {
    fn from(text: T) -> Self {
        Self { text: text.into(), memory: None }
    }
}

/// The state of a client's connection.
struct ChangeStream {
    node: Arc<Node>,
    connected: FollowerRegistration,
    /// A visitor for whom there is no connection gets the first rows, and then this problem.
    visitor: Result<Option<VisitorConnection>, Problem>,
    follower: ViewFollower,
    /// The times of the next check and of the next comment, which changes of other rows do not move.
    check: Instant,
    heartbeat: Instant,
    heartbeat_period: Duration,
    /// The state of the source as last sent to the client.
    is_source_current: bool,
}

impl ChangeStream {
    /// Returns an event if the source has fallen behind or has caught up.
    fn news_of_source(&mut self) -> Option<Bytes> {
        let is_current = self.node.is_source_current() != Some(false);
        let is_news = std::mem::replace(&mut self.is_source_current, is_current) != is_current;
        is_news.then(|| format!("event: source\ndata: {is_current}\n\n").into())
    }

    /// Returns the next text to send, or none if the node is stopping.
    async fn next(&mut self) -> Result<Option<EventText>, Problem> {
        self.visitor.as_ref().map_err(Problem::clone)?;
        loop {
            tokio::select! {
                change = self.follower.wait() => {
                    if let Some(event) = self.follower.event(change?).await? {
                        return Ok(Some(event));
                    }
                }
                () = sleep_until(self.check) => {
                    self.check = Instant::now() + CHECK_INTERVAL;
                    check_current(&self.node)?;
                    if let Some(event) = self.news_of_source() {
                        return Ok(Some(event.into()));
                    }
                }
                () = sleep_until(self.heartbeat) => {
                    self.heartbeat = Instant::now() + self.heartbeat_period;
                    return Ok(Some(": alive\n\n".into()));
                }
                () = self.node.dismissing() => return Ok(None),
            }
        }
    }
}

enum ViewFollower {
    List(ListFollower),
    Keyed(KeyedFollower),
    Polled(PolledList),
}

impl ViewFollower {
    /// Waits for news. Returns the change of a list, unless the rows have to be asked for.
    async fn wait(&mut self) -> Result<Option<Arc<ListChange>>, NodeStopped> {
        match self {
            Self::List(list) => Ok(list.wait().await),
            Self::Keyed(keyed) => keyed.wait().await.map(|()| None),
            Self::Polled(list) => {
                list.follower.wait().await;
                Ok(None)
            }
        }
    }

    /// Returns the event for the news, if the client needs one.
    async fn event(
        &mut self,
        change: Option<Arc<ListChange>>,
    ) -> Result<Option<EventText>, Problem> {
        Ok(match (self, change) {
            (Self::List(_), Some(change)) => Some(events::rows(&change).into()),
            (Self::List(list), None) => Some(events::rows(&*list.join_again().await?).into()),
            (Self::Keyed(keyed), _) => keyed.poll().await?.map(|it| events::changes(&it).into()),
            (Self::Polled(list), _) => Some(list.event().await?),
        })
    }
}
