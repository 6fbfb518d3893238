//! Drives the client of a server over `fetch`. The client decides what is requested, and when.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use everview_core::{Command, Timestamp};
use everview_protocol::client::{
    AnswerHead, Client, ClientInput, ClientOutput, Fetch, Phase, Target,
};
use everview_protocol::session::{OpeningState, Told, Update};
use everview_protocol::wire::{SLICE_HEADER, USER_HEADER};
use gloo::timers::future::TimeoutFuture;
use js_sys::{Date, Math, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::spawn_local;
use web_sys::{
    AbortController, AbortSignal, DedicatedWorkerGlobalScope, Headers, RequestCache, RequestInit,
    RequestRedirect,
};

use super::stream::{self, ByteStream, StreamError};
use super::{SLICE, Shell, begin, fail, flush, with, work};

/// A client with its requests.
pub(super) struct Connection {
    url: String,
    client: RefCell<Client>,
    requests: RefCell<BTreeMap<u64, AbortController>>,
    /// The number of the opening that it belongs to.
    opening: u32,
    /// True once the session has its log.
    is_open: Cell<bool>,
}

/// The server cannot be followed.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Refused(String);

/// Opens the log of a server, and follows it. If nothing is open yet, this waits until the server
/// answers, however long that takes.
pub(in crate::worker) fn connect(shell: &Rc<Shell>, url: String) {
    let mut target = Target::nodes(vec![url.clone()]);
    target.lists_commands = true;
    let mut client = Client::new(target, Math::random().to_bits(), now());
    if !shell.session.borrow().is_open() {
        client.be_patient();
    }
    let (client, requests, is_open) = (client.into(), RefCell::default(), Cell::new(false));
    let connection = Connection { url, client, requests, opening: begin(shell), is_open };
    shell.connections.borrow_mut().push(Rc::new(connection));
    tick(shell);
}

/// Lets time pass for all clients.
pub(super) fn tick(shell: &Rc<Shell>) {
    step_all(shell, ClientInput::Tick);
}

/// Lets all clients try again at once.
pub(in crate::worker) fn wake(shell: &Rc<Shell>) {
    step_all(shell, ClientInput::Wake);
}

/// Queues a command for the server that is followed. Its outcome is the reply.
pub(in crate::worker) fn dispatch(shell: &Rc<Shell>, id: u32, command: &Command) {
    let all = shell.connections.borrow().clone();
    if let Some(followed) = all.iter().rfind(|it| it.is_open.get()) {
        step(shell, followed, ClientInput::Send { ticket: id.into(), command: Some(command) });
    }
}

fn step_all(shell: &Rc<Shell>, input: ClientInput<'_>) {
    let all = shell.connections.borrow().clone();
    for connection in &all {
        step(shell, connection, input);
    }
}

/// Passes an input to a client, and carries out its decisions.
fn step(shell: &Rc<Shell>, connection: &Rc<Connection>, input: ClientInput<'_>) {
    let Connection { url, opening, is_open, requests, .. } = &**connection;
    let client = &mut *connection.client.borrow_mut();
    let is_wanted = shell.session.borrow().is_following_server(*opening)
        || !is_open.get() && *opening == *shell.opening.borrow();
    client.step(now(), if is_wanted { input } else { ClientInput::Close { problem: None } });
    if is_wanted && is_open.get() {
        with(shell, |session| session.hear_server(client, now(), millis(Date::now())));
    } else if is_wanted {
        let name = client.problem().map_or(url.clone(), |problem| format!("{url} ({problem})"));
        let state = OpeningState { name, ..OpeningState::default() };
        shell.port.tell(&Told::Update(Update::Opening(Some(state))));
    }
    while let Some(output) = client.next_output() {
        match output {
            ClientOutput::Fetch(fetch) => {
                // Every browser that runs WebAssembly has abort controllers.
                let Ok(controller) = AbortController::new() else { continue };
                spawn_local(ask(
                    Rc::clone(shell),
                    Rc::clone(connection),
                    fetch.clone(),
                    controller.signal(),
                ));
                requests.borrow_mut().insert(fetch.request, controller);
            }
            ClientOutput::Abort(request) => {
                requests.borrow().get(&request).inspect(|controller| controller.abort());
            }
            ClientOutput::Opened { definitions, commands } => {
                let opened = shell.session.borrow_mut().follow_server(
                    url,
                    definitions,
                    (&commands, *opening),
                );
                client.be_patient();
                is_open.set(opened.is_ok());
                if let Err(error) = opened {
                    client.step(now(), ClientInput::Close { problem: None });
                    fail(shell, url, &error);
                }
                flush(shell);
                work(shell);
            }
            ClientOutput::Failed(error) if !is_open.get() => {
                fail(shell, url, &Refused(format!("{error}{}", hint(url))));
            }
            output => with(shell, |session| session.hear_output(output)),
        }
    }
    // A client that has stopped stays to refuse commands, as long as its log is open.
    if client.phase() == Phase::Closed && (!is_wanted || !is_open.get()) {
        shell.connections.borrow_mut().retain(|other| !Rc::ptr_eq(other, connection));
    }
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

/// Returns the time of a clock that is never set.
fn now() -> Timestamp {
    let scope: DedicatedWorkerGlobalScope = js_sys::global().unchecked_into();
    millis(scope.performance().map_or_else(Date::now, |clock| clock.now()))
}

#[expect(clippy::cast_possible_truncation, reason = "times fit")]
fn millis(time: f64) -> Timestamp {
    Timestamp::from_millis(time as i64)
}

/// Makes a request, and passes on what becomes of it.
async fn ask(shell: Rc<Shell>, connection: Rc<Connection>, fetch: Fetch, signal: AbortSignal) {
    let request = fetch.request;
    let error =
        read(&shell, &connection, fetch, &signal).await.err().map(|error| error.to_string());
    connection.requests.borrow_mut().remove(&request);
    step(&shell, &connection, ClientInput::End { request, error: error.as_deref() });
    flush(&shell);
}

async fn read(
    shell: &Rc<Shell>,
    connection: &Rc<Connection>,
    fetch: Fetch,
    signal: &AbortSignal,
) -> Result<(), StreamError> {
    let Fetch { request, address, headers, body, .. } = fetch;
    let (init, sent) = (RequestInit::new(), Headers::new()?);
    headers.iter().try_for_each(|(name, value)| sent.set(name, value))?;
    init.set_headers(&sent);
    init.set_cache(RequestCache::NoStore);
    init.set_signal(Some(signal));
    if let Some(body) = body {
        init.set_method("POST");
        init.set_redirect(RequestRedirect::Manual);
        init.set_body(&body.into());
    }
    step(shell, connection, ClientInput::Sent { request });
    let response = stream::fetch(&address, &init).await?;
    let header = |name| response.headers().get(name).ok().flatten().unwrap_or_default();
    let retry = header("retry-after");
    let seconds = retry.parse().unwrap_or(((Date::parse(&retry) - Date::now()) / 1e3).ceil());
    let mut headers = format!("content-type: {}\nretry-after: {seconds}", header("content-type"));
    for name in [USER_HEADER, SLICE_HEADER] {
        if let Ok(Some(value)) = response.headers().get(name) {
            headers.extend(["\n", name, ": ", &value]);
        }
    }
    let head = AnswerHead { status: response.status(), headers: &headers };
    step(shell, connection, ClientInput::Head { request, head });
    let Some(body) = response.body() else { return Ok(()) };
    let (mut stream, mut slice) = (ByteStream::of(&body)?, Date::now());
    while let Some(bytes) = stream.next().await? {
        step(shell, connection, ClientInput::Bytes { request, bytes: &bytes });
        if SLICE <= Date::now() - slice {
            // Messages are answered in between.
            TimeoutFuture::new(0).await;
            slice = Date::now();
        }
    }
    Ok(())
}
