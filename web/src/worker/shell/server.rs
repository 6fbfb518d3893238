//! The requests to the server that is followed.

use std::borrow::Cow;
use std::rc::Rc;

use everview_core::json::Json;
use everview_core::{Command, Position, Timestamp};
use everview_protocol::session::{
    CommandOutcome, CommandResult, KnownCommand, KnownField, OpeningState, Reply, Told, Update,
};
use everview_protocol::wire::{LinkInput, Request};
use gloo::timers::future::TimeoutFuture;
use js_sys::{Date, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::spawn_local;
use web_sys::{AbortController, Headers, RequestCache, RequestInit, RequestRedirect};

use super::stream::{ByteStream, StreamError};
use super::{SLICE, Shell, begin, fail, flush, with, work};

/// The time until a server that does not answer is asked again, in milliseconds.
const PAUSE_MS: u32 = 500;

/// Aborts a request when it is dropped.
pub(super) struct AbortOnDrop {
    controller: AbortController,
}

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.controller.abort();
    }
}

/// The server cannot be followed.
#[derive(Debug, thiserror::Error)]
#[error("{error}{hint}")]
struct Refused {
    error: StreamError,
    hint: String,
}

/// Opens the log of a server, and follows it. If nothing is open yet, this waits until the server
/// answers, however long that takes.
pub(in crate::worker) fn connect(shell: &Rc<Shell>, url: String) {
    let shell = Rc::clone(shell);
    spawn_local(async move {
        let number = begin(&shell);
        let is_patient = !shell.session.borrow().is_open();
        let state = OpeningState { name: url.clone(), ..OpeningState::default() };
        shell.port.tell(&Told::Update(Update::Opening(Some(state))));
        let views = loop {
            let views = views(&url).await;
            if *shell.opening.borrow() != number {
                return;
            }
            match views {
                Ok(views) => break views,
                Err(StreamError::Browser(_)) if is_patient => TimeoutFuture::new(PAUSE_MS).await,
                Err(error) => return fail(&shell, &url, &Refused { hint: hint(&url), error }),
            }
        };
        // A server that does not list its commands accepts events only.
        let commands = text(&format!("{url}/commands")).await.unwrap_or_default();
        let cluster = text(&format!("{url}/cluster")).await.unwrap_or_default();
        if *shell.opening.borrow() != number {
            return;
        }
        let followed = shell.session.borrow_mut().follow_server(url.clone(), views, now());
        if let Err(error) = followed {
            return fail(&shell, &url, &error);
        }
        shell.session.borrow_mut().note_commands(known_commands(&commands));
        shell.session.borrow_mut().note_nodes(addresses(&cluster));
        step(&shell, LinkInput::Tick);
        flush(&shell);
        work(&shell);
    });
}

/// Returns advice for the user if the browser may have blocked the request, because the page is of
/// another origin than the server.
fn hint(url: &str) -> String {
    let location = Reflect::get(&js_sys::global(), &"location".into());
    let origin = location.and_then(|location| Reflect::get(&location, &"origin".into()));
    match origin.ok().and_then(|origin| origin.as_string()) {
        Some(origin) if !url.starts_with(&origin) => {
            format!(". If it runs, start it with --allow-origin {origin}")
        }
        _ => String::new(),
    }
}

/// Returns the definitions of a server's views, and a position that the server has reached.
async fn views(url: &str) -> Result<(String, Position), StreamError> {
    let definitions = text(&format!("{url}/definitions")).await?;
    // The views contain every event that the server has reported as written.
    let views = text(&format!("{url}/views")).await?;
    let views = Json::parse(&views).ok();
    let position = views.and_then(|views| views.get("position")?.as_i64()?.try_into().ok());
    Ok((definitions, Position::new(position.unwrap_or_default())))
}

/// Reads the addresses of the nodes that a server lists.
fn addresses(cluster: &str) -> Vec<String> {
    let nodes = Json::parse(cluster).ok().and_then(|cluster| cluster.get("nodes"));
    let nodes = nodes.into_iter().flat_map(Json::elements);
    nodes.filter_map(|node| Some(node.get("address")?.as_str()?.into_owned())).collect()
}

/// Reads the commands that a server lists.
fn known_commands(text: &str) -> Vec<KnownCommand> {
    let listed = Json::parse(text).ok().and_then(|listed| listed.get("commands"));
    let commands = listed.into_iter().flat_map(Json::elements).filter_map(|command| {
        let properties = command.get("schema")?.get("properties")?;
        let fields = properties.members().map(|(name, schema)| KnownField {
            name: name.into_owned(),
            is_number: schema.get("type").and_then(Json::as_str).as_deref() == Some("integer"),
        });
        let command_type = command.get("type")?.as_str()?.into_owned();
        Some(KnownCommand { command_type, fields: fields.collect() })
    });
    commands.collect()
}

async fn text(address: &str) -> Result<String, StreamError> {
    let mut stream = ByteStream::of_request(address, &request()).await?;
    let mut bytes = Vec::new();
    while let Some(more) = stream.next().await? {
        bytes.extend(more);
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn request() -> RequestInit {
    let request = RequestInit::new();
    request.set_cache(RequestCache::NoStore);
    request
}

#[expect(clippy::cast_possible_truncation, reason = "a whole number of milliseconds")]
fn now() -> Timestamp {
    Timestamp::from_millis(Date::now() as i64)
}

/// Passes an input to the session, and sends the request that it asks for.
pub(super) fn step(shell: &Rc<Shell>, input: LinkInput<'_>) {
    let mut session = shell.session.borrow_mut();
    if session.server().is_none() {
        drop(session);
        // Another log is open, so the events are not needed any more.
        drop(shell.feed.take());
        return;
    }
    let wanted = session.hear_server(now(), input);
    let doubts = session.doubts_definitions();
    drop(session);
    if doubts {
        read_definitions(shell);
    }
    if let Some(wanted) = wanted {
        ask(shell, wanted);
    }
}

/// Reads the definitions of the server again.
fn read_definitions(shell: &Rc<Shell>) {
    let shell = Rc::clone(shell);
    spawn_local(async move {
        let url = shell.session.borrow().server().unwrap_or_default().to_owned();
        let Ok(text) = text(&format!("{url}/definitions")).await else { return };
        with(&shell, |session| {
            if session.server() == Some(&url) {
                session.note_definitions(text);
            }
        });
        flush(&shell);
        work(&shell);
    });
}

/// Requests events, and aborts the previous request.
fn ask(shell: &Rc<Shell>, Request { number, address }: Request) {
    // Every browser that runs WebAssembly has abort controllers.
    let Ok(controller) = AbortController::new() else { return };
    let signal = controller.signal();
    drop(shell.feed.replace(Some(AbortOnDrop { controller })));
    let shell = Rc::clone(shell);
    spawn_local(async move {
        let request = request();
        request.set_signal(Some(&signal));
        if let Ok(headers) = Headers::new() {
            // This fails only for invalid names and values.
            let _ = headers.set("accept", "text/event-stream");
            request.set_headers(&headers);
        }
        let is_over = || signal.aborted();
        let ended = read(&shell, (number, &address), &request, &is_over).await;
        if !is_over() {
            with(&shell, |session| {
                session.note_problem(ended.err().map(|error| error.to_string()));
            });
            step(&shell, LinkInput::Closed { request: number });
        }
    });
}

/// Passes the bytes of an answer to the session, until the answer ends.
async fn read(
    shell: &Rc<Shell>,
    (number, address): (u64, &str),
    request: &RequestInit,
    is_over: &dyn Fn() -> bool,
) -> Result<(), StreamError> {
    let mut stream = ByteStream::of_request(address, request).await?;
    let mut slice = Date::now();
    while let Some(bytes) = stream.next().await? {
        if is_over() {
            break;
        }
        step(shell, LinkInput::Bytes { request: number, bytes: &bytes });
        if SLICE <= Date::now() - slice {
            // Messages are answered in between.
            TimeoutFuture::new(0).await;
            slice = Date::now();
        }
    }
    Ok(())
}

/// Sends a command to the server that is followed, and replies with the outcome.
pub(in crate::worker) fn dispatch(shell: &Rc<Shell>, id: u32, command: Command) {
    let shell = Rc::clone(shell);
    spawn_local(async move {
        let (nodes, head) = {
            let session = shell.session.borrow();
            (session.nodes(), session.head())
        };
        let mut answer = Ok(String::new());
        for node in nodes {
            answer = send(&node, &command).await;
            // The redirect of a standby has no text. Only a command with a key can be sent twice.
            if !answer.as_ref().map_or(command.idempotency_key.is_some(), String::is_empty) {
                break;
            }
        }
        let result = match answer {
            Ok(answer) => result(&answer, head),
            Err(error) => CommandResult::Unavailable {
                reason: format!("{error}. Send it again with the same key: it is done once"),
            },
        };
        let reply = Reply::Command(CommandOutcome { node: None, result });
        shell.port.tell(&Told::Reply { id, reply });
    });
}

async fn send(url: &str, command: &Command) -> Result<String, StreamError> {
    let part = |text: &str| String::from(js_sys::encode_uri_component(text));
    let (kind, stream) = (part(&command.command_type), part(&command.stream));
    let request = request();
    request.set_method("POST");
    // After a redirect between nodes, a browser would no longer name the origin of the page.
    request.set_redirect(RequestRedirect::Manual);
    request.set_body(&JsValue::from_str(&command.data));
    let headers = Headers::new()?;
    headers.set("content-type", "application/json")?;
    if let Some(key) = &command.idempotency_key {
        headers.set("idempotency-key", key)?;
    }
    request.set_headers(&headers);
    let address = format!("{url}/commands/{kind}?stream={stream}");
    ByteStream::answer(&address, &request).await
}

/// Reads the result of a command from a server's answer. `head` was the end of the log before.
fn result(answer: &str, head: u64) -> CommandResult {
    let unavailable = |reason: &str| CommandResult::Unavailable { reason: reason.to_owned() };
    let Ok(answer) = Json::parse(answer) else {
        return unavailable("the server answers something that is not JSON");
    };
    let text = |field| answer.get(field).and_then(Json::as_str).map(Cow::into_owned);
    match text("outcome").as_deref() {
        Some("accepted") => {
            let positions = answer.get("positions").into_iter().flat_map(Json::elements);
            let positions = positions.filter_map(|position| position.as_i64()?.try_into().ok());
            let positions: Vec<u64> = positions.collect();
            let first = positions.first().copied().unwrap_or_default();
            let last = positions.last().copied().unwrap_or_default();
            if last <= head {
                CommandResult::Repeated { first, last }
            } else {
                CommandResult::Accepted { first, last }
            }
        }
        Some(_) => CommandResult::Rejected { reason: text("reason").unwrap_or_default() },
        None => unavailable(&text("detail").unwrap_or_default()),
    }
}
