//! The Rust code of the bank in `together`, in four programs.
//!
//! - `serve …` is `everview serve` with the domain.
//! - `follow FOLDER TOKEN URL…` is a follower that keeps its events, and that a test drives over HTTP.
//! - `local FOLDER` is a local log that a test drives in the same way.
//! - `mount FOLDER LOG` is a node of a cluster inside a router.
//!
//! The last three choose a port, and write their URL to standard error.

use std::process::ExitCode;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use everview::Selection;
use everview::follow::{self, Follower};
use everview::prelude::*;
use everview::server::{Mode, SharedLog};
use everview_server::cli;
use serde_json::json;
use tokio::net::TcpListener;

/// Its rule panics if there is no share, and the projector if the first one is 0.
#[derive(Serialize, Deserialize, Message)]
struct Split {
    shares: Vec<i64>,
}

#[derive(Serialize, Deserialize, Message)]
struct Divided {
    by: i64,
}

#[derive(Default)]
struct Account;

impl Aggregate for Account {
    type Event = Divided;
    type Command = Split;

    fn evolve(&mut self, _: Divided) {}

    fn decide(&self, split: Split, _: &Context<'_>) -> Decided<Divided> {
        Ok(vec![Divided { by: split.shares[0] }])
    }
}

#[derive(Serialize, Deserialize, Message)]
struct Deposited {
    cents: i64,
}

#[derive(Default, Serialize, Deserialize)]
struct Bonus {
    points: i64,
}

fn domain() -> Domain {
    let bonuses = Projection::new()
        .on_event(|row: &mut Bonus, event: Deposited| row.points += event.cents)
        .on_event(|row: &mut Bonus, event: Divided| row.points /= event.by);
    Domain::new().register(Account::decider()).project("bonuses", bonuses)
}

fn state(follower: &Follower) -> Result<serde_json::Value> {
    let connection = follower.connection().get();
    let bonuses = follower.page::<serde_json::Value>(Selection::new("bonuses"))?;
    Ok(json!({
        "isLive": connection.status == follow::Status::Live,
        "connection": format!("{connection:?}"),
        "position": follower.head().get(),
        "digest": follower.ask(|engine| engine.digest().to_string())?,
        "accounts": follower.query::<serde_json::Value>(Selection::new("accounts"))?,
        "bonuses": { "rows": bonuses.rows, "stale": bonuses.stale },
    }))
}

async fn split(
    State(follower): State<Follower>,
    Path(account): Path<String>,
    Json(split): Json<Split>,
) -> String {
    match follower.dispatch(Command::new(account, &split)).await {
        Ok(_) => "accepted".into(),
        Err(follow::Error::Node(error)) => error.code,
        Err(error) => error.to_string(),
    }
}

#[tokio::main(flavor = "current_thread")]
async fn follow(folder: &str, token: &str, first: &str, others: &[&str]) -> Result<()> {
    let settings = others.iter().fold(Everview::follow(first), |settings, url| settings.or(*url));
    let follower = settings.token(token).keep_in(folder).domain(domain()).start()?;
    let read =
        async |State(follower)| state(&follower).map(Json).map_err(|error| error.to_string());
    let router = Router::new().route("/state", get(read)).route("/split/{account}", post(split));
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    eprintln!("listening at http://{}", listener.local_addr()?);
    Ok(axum::serve(listener, router.with_state(follower)).await?)
}

#[tokio::main(flavor = "current_thread")]
async fn local(folder: &str) -> Result<()> {
    fn reply<T: ToString>(result: Result<T>) -> Result<String, (StatusCode, String)> {
        result.map(|it| it.to_string()).map_err(|error| (StatusCode::CONFLICT, error.to_string()))
    }
    let log = Everview::local().keep_in(folder).domain(domain()).start()?;
    log.ready().await?;
    let router = Router::new()
        .route("/split/{account}", post(split))
        .route("/undo", post(async |State(log): State<Follower>| reply(log.undo().await)))
        .route("/redo", post(async |State(log): State<Follower>| reply(log.redo().await)))
        .route("/export", post(async |State(log): State<Follower>| reply(log.export())))
        .route(
            "/import",
            post(async |State(log): State<Follower>, lines: String| {
                reply(log.import(&lines).await)
            }),
        );
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    eprintln!("listening at http://{}", listener.local_addr()?);
    Ok(axum::serve(listener, router.with_state(log)).await?)
}

#[tokio::main(flavor = "current_thread")]
async fn mount(folder: &str, log: &str) -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    let url = format!("http://{address}/bank");
    let log = SharedLog::new(log).mode(Mode::ActivePassive).advertise(&url);
    let node = Server::new(folder).without_port().shared_log(log).domain(domain()).start()?;
    let end_views = async |State(bank): State<Everview>| drop(bank.ask::<()>(|_| panic!("a bug")));
    let router = Router::new().route("/end-views", post(end_views)).with_state(node.everview());
    let router = router.nest_service("/bank", node.service(address)?);
    eprintln!("listening at {url}");
    let shutdown = async move {
        node.wait_for_signal_async().await;
        node.stop_async().await;
    };
    Ok(axum::serve(listener, router).with_graceful_shutdown(shutdown).await?)
}

fn main() -> Result<ExitCode> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    match &arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["follow", folder, token, first, others @ ..] => follow(folder, token, first, others)?,
        ["local", folder] => local(folder)?,
        ["mount", folder, log] => mount(folder, log)?,
        _ => return Ok(cli::main_with(|server| server.domain(domain()))),
    }
    Ok(ExitCode::SUCCESS)
}
