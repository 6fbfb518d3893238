//! The pantry's backend: `pantry-server [ADDRESS]`. It keeps each decision in `pantry.db`.

use std::sync::{Arc, Mutex};

use anyhow::{Result, anyhow};
use axum::{Json, Router, extract::RawQuery, http::StatusCode, routing};
use everview::{Command, Everview, NewEvent, follow::PushOutcome};
use rusqlite::{Connection, OptionalExtension};
use serde_json::{from_str, to_string};

fn decide(log: &Everview, db: &Mutex<Connection>, command: Command) -> Result<PushOutcome> {
    let db = db.lock().map_err(|_| anyhow!("a request has panicked"))?;
    let key = command.idempotency_key.clone();
    let known = db.query_row("SELECT outcome FROM commands WHERE key = ?", [&key], |row| row.get::<_, String>(0));
    if let Some(outcome) = known.optional()? {
        return Ok(from_str(&outcome)?);
    }
    let it = log.decide(command)?;
    db.execute("INSERT INTO commands VALUES (?, ?, ?)", (key, to_string(&it.outcome)?, to_string(&it.events)?))?;
    log.append(it.events)?;
    Ok(it.outcome)
}

#[tokio::main]
async fn main() -> Result<()> {
    let db = Connection::open("pantry.db")?;
    db.execute("CREATE TABLE IF NOT EXISTS commands (key TEXT NOT NULL UNIQUE, outcome TEXT, events TEXT)", [])?;
    let mut log = Everview::in_memory();
    log.add_domain(pantry::domain())?;
    for json in db.prepare("SELECT events FROM commands ORDER BY rowid")?.query_map([], |it| it.get::<_, String>(0))? {
        log.append(from_str::<Vec<NewEvent>>(&json?)?)?;
    }
    let failed = |error: anyhow::Error| (StatusCode::INTERNAL_SERVER_ERROR, error.to_string());
    let (feed, db) = (log.clone(), Arc::new(Mutex::new(db)));
    let pull = async move |RawQuery(at)| feed.events_after(at.as_deref()).map(Json).map_err(|it| failed(it.into()));
    let push = async move |Json(command)| decide(&log, &db, command).map(Json).map_err(failed);
    let routes = Router::new().route("/api/events", routing::get(pull)).route("/api/commands", routing::post(push));
    let address = std::env::args().nth(1).unwrap_or("127.0.0.1:3000".into());
    Ok(axum::serve(tokio::net::TcpListener::bind(address).await?, routes).await?)
}
