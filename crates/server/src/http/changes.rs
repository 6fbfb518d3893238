//! The address that sends the rows of a view, and then their changes.

mod list;

use std::convert::Infallible;
use std::fmt::Write as _;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use everview_core::{Answer, Batch, Digest, Engine, Position, Read, Value};
use futures_util::{StreamExt as _, stream};
use serde::Deserialize;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};
use utoipa::IntoParams;

use self::list::List;
use super::guard::{Limited, Within};
use super::{Problem, event_stream, group_rows};
use crate::log::LogError;
use crate::node::Node;
use crate::output::json::push_cell;
use crate::slices::Slice;
use crate::status::{Connected, Visitor};
use crate::views::{Stopped, Views, ViewsState};
use crate::writer::ClusterJob;

/// How often a response checks that the views still follow the log.
const CHECK_PAUSE: Duration = Duration::from_secs(1);

/// The query of an address that follows a view.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ChangesQuery {
    /// A condition, in SQL over the view's columns.
    #[serde(rename = "where")]
    #[param(example = "region = 'north'")]
    filter: Option<String>,
    /// The columns to sort by, as in `ORDER BY`. The events are then `rows`.
    #[param(example = "region DESC")]
    order: Option<String>,
    /// The most rows. The events are then `rows`.
    #[param(example = 10)]
    limit: Option<usize>,
    /// True for `rows` events also without `order` and `limit`.
    #[param(example = true)]
    list: Option<bool>,
    /// The time between two comments that keep the connection alive, in milliseconds.
    #[param(example = 15_000)]
    heartbeat: Option<u64>,
}

/// Returns all rows of a view, and then each change, as server-sent events. An event with all rows
/// has `reset` and the `columns`. A slow client gets the net changes since its last event.
/// Events with the name `changes` have rows by their keys, and those named `rows` a list in order.
#[utoipa::path(
    get,
    path = "/views/{view}/changes",
    params(("view" = String, Path, example = "orders"), ChangesQuery),
    responses(
        (status = 200, description = "The changes as they happen", body = String, content_type = "text/event-stream"),
        (status = 404, description = "There is no such view"),
    )
)]
pub(super) async fn changes(
    State(node): State<Arc<Node>>,
    Path(view): Path<String>,
    Query(ChangesQuery { filter, order, limit, list, heartbeat }): Query<ChangesQuery>,
    (visitor, headers, limited, within): (Visitor, HeaderMap, Limited, Within),
) -> Result<Response, Problem> {
    if let Some(id) = headers.get(event_stream::LAST_EVENT_ID) {
        // The client has rows, maybe from another node. Older ones must not replace them.
        check_current(&node)?;
        let known = id.to_str().ok().and_then(|id| id.parse().ok()).map(Position::new);
        if Some(node.feed.head()) < known {
            node.writer.in_cluster(ClusterJob::CatchUp).await?;
        }
    }
    let mut states = node.views.states();
    let is_list = list == Some(true) || order.is_some() || limit.is_some();
    if is_list {
        // Clients take the first list as current.
        let folded = states.wait_for(|state| state.is_current || state.failure.is_some());
        folded.await.map(drop).map_err(|_| Stopped)?;
        check_current(&node)?;
    }
    let reads = format!("the view {view}");
    let read = Read { view, filter, order, limit, after: None };
    let asked = Arc::new(AskedRows { read, slice: within.slice(&node)?, is_list });
    let (subscription, rows) = Subscription::open(&node.views, asked).await?;
    let pause = Duration::from_millis(heartbeat.unwrap_or(15_000).clamp(100, 60_000));
    let (check, heartbeat) = (Instant::now(), Instant::now() + pause);
    let connected = node.connect(visitor, &reads, node.views.state().position);
    let changes = ChangeStream { node, connected, subscription, states, check, heartbeat, pause };
    let later = stream::unfold(Some(changes), move |changes| async move {
        let mut changes = changes?;
        changes.connected.wait();
        let next = changes.next().await;
        changes.connected.reach(changes.states.borrow().position);
        Some(match next.transpose()? {
            Ok(text) => (text, Some(changes)),
            Err(problem) => (event_stream::problem(problem, limited), None),
        })
    });
    let events = stream::once(ready(event_stream::retry(1) + &rows)).chain(later);
    Ok(event_stream::response(Body::from_stream(events.map(Ok::<_, Infallible>))))
}

/// Returns an error if the views of the node may lack events, and cannot get them now.
fn check_current(node: &Node) -> Result<(), Problem> {
    if !node.is_in_touch() {
        return Err(LogError::Unavailable("follow another node".into()).into());
    }
    let failed = |failure| Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", failure));
    node.views.state().failure.map_or(Ok(()), failed)
}

/// The state of a client's connection.
struct ChangeStream {
    node: Arc<Node>,
    connected: Connected,
    subscription: Subscription,
    states: watch::Receiver<ViewsState>,
    /// The times of the next check and of the next comment, which changes of other rows do not move.
    check: Instant,
    heartbeat: Instant,
    pause: Duration,
}

impl ChangeStream {
    /// Returns the next text to send, or none if the node is stopping.
    async fn next(&mut self) -> Result<Option<String>, Problem> {
        loop {
            tokio::select! {
                changed = self.states.changed() => {
                    changed.map_err(|_| Stopped)?;
                    if let Some(text) = self.subscription.poll().await? {
                        return Ok(Some(text));
                    }
                }
                () = sleep_until(self.check) => {
                    self.check = Instant::now() + CHECK_PAUSE;
                    check_current(&self.node)?;
                }
                () = sleep_until(self.heartbeat) => {
                    self.heartbeat = Instant::now() + self.pause;
                    return Ok(Some(": alive\n\n".into()));
                }
                () = self.node.stopping() => return Ok(None),
            }
        }
    }
}

/// The rows that a client has asked for, and the slice within which it may read them.
struct AskedRows {
    read: Read,
    slice: Option<Slice>,
    is_list: bool,
}

/// The result of a poll.
enum Polled {
    Changes(Batch),
    /// All rows in order.
    Rows(Answer),
}

/// The read that gives some rows, their columns, and those of them that are nested.
#[derive(PartialEq)]
struct RowsShape {
    read: Read,
    columns: Vec<String>,
    nested: Vec<usize>,
}

impl AskedRows {
    fn shape(&self, engine: &mut Engine) -> Result<RowsShape, Problem> {
        let read = group_rows::narrow(engine, &self.read, self.slice.as_ref())?;
        let columns = engine.view(&read.view).map(|view| view.columns().to_vec());
        let nested = engine.nested_columns(&read.view);
        Ok(RowsShape { read, columns: columns.unwrap_or_default(), nested })
    }

    fn poll(&self, engine: &mut Engine, number: u64, read: &Read) -> Result<Polled, Problem> {
        if self.is_list {
            return Ok(Polled::Rows(engine.query(read, None)?));
        }
        let mut batch = engine.poll(number, None)?;
        if self.slice.is_some() {
            batch.as_of.digest = Digest::default();
        }
        Ok(Polled::Changes(batch))
    }

    fn has_news(&self, engine: &mut Engine, number: u64) -> Result<bool, Problem> {
        Ok(engine.has_news(number)? && (!self.is_list || engine.poll_changed(number)?))
    }
}

/// A subscription of the engine. Dropping this ends it.
struct Subscription {
    views: Views,
    number: u64,
    asked: Arc<AskedRows>,
    /// The read that is subscribed, and the columns that the client was told.
    shape: Arc<RowsShape>,
    list: List,
}

impl Subscription {
    /// Subscribes, and also returns the event with all rows.
    async fn open(views: &Views, asked: Arc<AskedRows>) -> Result<(Self, String), Problem> {
        let own = views.clone();
        let opened = views.run_on_latest(move |engine| {
            let shape = Arc::new(asked.shape(engine)?);
            let number = engine.subscribe(&shape.read)?;
            // Created here, so that it also ends if the client has hung up meanwhile.
            let subscription = Self { views: own, number, asked, shape, list: List::default() };
            let rows = subscription.asked.poll(engine, number, &subscription.shape.read)?;
            Ok::<_, Problem>((subscription, rows))
        });
        let (mut subscription, rows) = opened.await??;
        let text = match rows {
            Polled::Changes(batch) => {
                event(&batch, Some(&subscription.shape.columns), &subscription.shape.nested)
            }
            Polled::Rows(answer) => {
                subscription.list.event(&answer, &subscription.shape.nested).unwrap_or_default()
            }
        };
        Ok((subscription, text))
    }

    /// Returns the event with the changes since the last one, if there are any. With other columns
    /// or groups, it has all rows.
    async fn poll(&mut self) -> Result<Option<String>, Problem> {
        let (number, asked, told) = (self.number, Arc::clone(&self.asked), Arc::clone(&self.shape));
        let polled = self.views.run_on_latest(move |engine| {
            let has_news = asked.has_news(engine, number)?;
            let news = has_news.then(|| asked.poll(engine, number, &told.read)).transpose()?;
            Ok::<_, Problem>((news, asked.shape(engine)? == *told))
        });
        let (news, has_same_shape) = polled.await??;
        if has_same_shape {
            return Ok(news.and_then(|news| match news {
                Polled::Changes(batch) => {
                    (!batch.deltas.is_empty()).then(|| event(&batch, None, &self.shape.nested))
                }
                Polled::Rows(answer) => self.list.event(&answer, &self.shape.nested),
            }));
        }
        let (subscription, rows) = Self::open(&self.views, Arc::clone(&self.asked)).await?;
        *self = subscription;
        Ok(Some(rows))
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let number = self.number;
        self.views.run_detached_on_latest(move |engine| {
            engine.unsubscribe(number);
        });
    }
}

/// Returns changes as a server-sent event. With `columns`, they are all rows.
fn event(batch: &Batch, columns: Option<&[String]>, nested: &[usize]) -> String {
    let (position, digest) = (batch.as_of.position.get(), batch.as_of.digest);
    let mut out = format!(
        "event: changes\nid: {position}\ndata: {{\"position\":{position},\"digest\":\"{digest}\","
    );
    if let Some(columns) = columns {
        // Writing to a String cannot fail.
        let _ = write!(out, "\"reset\":true,\"columns\":{},", json!(columns));
    }
    out.push_str("\"changes\":[");
    for (index, delta) in batch.deltas.iter().enumerate() {
        out.push_str(if index == 0 { "{\"key\":" } else { ",{\"key\":" });
        push_list(&delta.key, &[], &mut out);
        for (name, row) in [(",\"before\":", &delta.before), (",\"after\":", &delta.after)] {
            out.push_str(name);
            match row {
                Some(row) => push_list(row, nested, &mut out),
                None => out.push_str("null"),
            }
        }
        out.push('}');
    }
    out.push_str("]}\n\n");
    out
}

fn push_list(values: &[Value], nested: &[usize], out: &mut String) {
    out.push('[');
    for (index, value) in values.iter().enumerate() {
        if index > 0 {
            out.push(',');
        }
        push_cell(value, nested.contains(&index), out);
    }
    out.push(']');
}
