//! Drives the client of a server over `fetch`. The client decides what is requested, and when.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use everview_core::{Command, Timestamp};
use everview_protocol::client::{
    AnswerHead, Client, ClientInput, ClientOutput, Fetch, Phase, Target,
};
use everview_protocol::inquiry::question::{Finding, Question};
use everview_protocol::session::{OpeningState, Told, Update, Waiting};
use everview_protocol::wire::{SLICE_HEADER, USER_HEADER};
use gloo::timers::future::TimeoutFuture;
use js_sys::{Date, Math, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::spawn_local;
use web_sys::{
    AbortController, AbortSignal, DedicatedWorkerGlobalScope, Headers, RequestCache, RequestInit,
    RequestRedirect, Response,
};

use super::inquiry::inquire;
use super::stream::{self, ByteStream, StreamError};
use super::{SLICE, Shell, begin, fail, flush, shelf, with};
use crate::worker::session::InquiryError;

/// The pause before a node is asked again for its head, in milliseconds.
const RETRY_MS: u32 = 1_000;

/// A client with its requests.
pub(super) struct Connection {
    url: String,
    /// The other nodes of an earlier visit, each with true if it asks for a login of its own.
    others: RefCell<Vec<(String, bool)>>,
    client: RefCell<Client>,
    requests: RefCell<BTreeMap<u64, AbortController>>,
    /// The number of the opening that it belongs to.
    opening: u32,
    /// True once the session has its log.
    is_open: Cell<bool>,
    /// True once the other nodes are asked.
    is_probing: Cell<bool>,
}

/// The server cannot be followed.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Refused(String);

/// Opens the log of a server, and follows it. If nothing is open yet, this waits until the server
/// or one of its other nodes answers, however long that takes.
pub(in crate::worker) fn connect(shell: &Rc<Shell>, url: String, others: Vec<String>) {
    connect_at(shell, url.clone(), url, others);
}

fn connect_at(shell: &Rc<Shell>, node: String, url: String, others: Vec<String>) {
    let mut target = Target::nodes(vec![node]);
    target.lists_commands = true;
    let mut client = Client::new(target, Math::random().to_bits(), now());
    client.hold_events(true);
    if !shell.session.borrow().is_open() {
        client.be_patient();
    }
    let others = others.into_iter().filter(|other| *other != url);
    let others = RefCell::new(others.map(|other| (other, false)).collect());
    let (client, requests, opening) = (client.into(), RefCell::default(), begin(shell));
    let (is_open, is_probing) = Default::default();
    let connection = Connection { url, others, client, requests, opening, is_open, is_probing };
    shell.connections.borrow_mut().push(Rc::new(connection));
    tick(shell);
}

impl Connection {
    fn is_opening(&self, shell: &Shell) -> bool {
        !self.is_open.get() && self.opening == *shell.opening.borrow()
    }

    /// Begins anew at a node.
    fn start_again(&self, shell: &Rc<Shell>, node: String) {
        let others = self.others.borrow().iter().map(|(other, _)| other.clone()).collect();
        connect_at(shell, node, self.url.clone(), others);
    }
}

/// Asks one of the other nodes until it answers or the wait is over, and goes on there.
async fn probe(shell: Rc<Shell>, connection: Rc<Connection>, index: usize) {
    let node = connection.others.borrow()[index].0.clone();
    loop {
        let found = inquire(&node, &Question::Head { after: None }, None).await;
        if !connection.is_opening(&shell) || connection.client.borrow().phase() != Phase::Finding {
            return;
        }
        if found.is_ok() {
            return connection.start_again(&shell, node);
        }
        connection.others.borrow_mut()[index].1 = matches!(found, Err(InquiryError::Locked(_)));
        TimeoutFuture::new(RETRY_MS).await;
    }
}

/// Asks the node for its head, and opens the session. `opened` has the definitions and the commands,
/// or the refusal that a key for some views gets.
async fn open(
    shell: Rc<Shell>,
    connection: Rc<Connection>,
    opened: Result<(String, String), Refused>,
) {
    let url = &connection.url;
    let node = connection.client.borrow().node().unwrap_or(url).to_owned();
    // The node would refuse a slice, and note that in its audit.
    let has_slice = connection.client.borrow().identity().has_slice;
    let question = Question::Head { after: None };
    let found = if has_slice { None } else { Some(inquire(&node, &question, None).await) };
    let is_lost = matches!(found, Some(Err(InquiryError::Lost(_))));
    if is_lost {
        TimeoutFuture::new(RETRY_MS).await;
    }
    if !connection.is_opening(&shell) {
        return;
    }
    // A slice has no head, nor has a node of the first release.
    let head = if let Some(Ok(Finding::Head(head))) = found { Some(*head) } else { None };
    let (definitions, commands) = match opened {
        _ if is_lost => return connection.start_again(&shell, url.clone()),
        Ok(opened) => opened,
        Err(_) if head.is_some() => Default::default(),
        Err(refused) => return fail(&shell, url, &refused),
    };
    let facts = (&*commands, connection.opening);
    let head = head.map(|head| (node, head));
    let followed = shell.session.borrow_mut().follow_server(url, definitions, facts, (head, now()));
    let mut connections = shell.connections.borrow_mut();
    connections.retain(|other| !Rc::ptr_eq(other, &connection));
    if let Err(error) = followed {
        return fail(&shell, url, &error);
    }
    connections.push(Rc::clone(&connection));
    drop(connections);
    connection.is_open.set(true);
    connection.client.borrow_mut().be_patient();
    super::tick(&shell);
}

/// Gives the session the log that the browser keeps of its server, if there is one.
pub(in crate::worker) fn restore(shell: &Rc<Shell>, opening: u32) {
    let found = shell.connections.borrow().iter().find(|it| it.opening == opening).cloned();
    let (shell, Some(connection)) = (Rc::clone(shell), found) else { return };
    spawn_local(async move {
        let kept = shelf::read_log(&connection.url).await.ok();
        if shell.session.borrow().is_following_server(opening) {
            with(&shell, |session| session.restore_log(&mut connection.client.borrow_mut(), kept));
            super::tick(&shell);
        }
    });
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
    let is_wanted =
        shell.session.borrow().is_following_server(*opening) || connection.is_opening(shell);
    client.step(now(), if is_wanted { input } else { ClientInput::Close { problem: None } });
    if is_wanted && is_open.get() {
        with(shell, |session| session.hear_server(client, now(), millis(Date::now())));
    } else if is_wanted {
        let others = connection.others.borrow().clone();
        let problem = client.problem().filter(|_| client.phase() != Phase::Closed);
        if problem.is_some() && !connection.is_probing.replace(true) {
            for index in 0..others.len() {
                spawn_local(probe(Rc::clone(shell), Rc::clone(connection), index));
            }
        }
        let waiting = problem.map(|it| Waiting { problem: format!("{it}{}", hint(url)), others });
        let state = OpeningState { name: url.clone(), waiting, ..OpeningState::default() };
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
                let opened = Ok((definitions, commands));
                spawn_local(open(Rc::clone(shell), Rc::clone(connection), opened));
            }
            ClientOutput::Failed(error) if !is_open.get() => {
                let refused = Refused(format!("{error}{}", hint(url)));
                if error.code == "not-allowed" {
                    spawn_local(open(Rc::clone(shell), Rc::clone(connection), Err(refused)));
                } else {
                    fail(shell, url, &refused);
                }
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
pub(super) fn now() -> Timestamp {
    let scope: DedicatedWorkerGlobalScope = js_sys::global().unchecked_into();
    millis(scope.performance().map_or_else(Date::now, |clock| clock.now()))
}

#[expect(clippy::cast_possible_truncation, reason = "times fit")]
pub(super) fn millis(time: f64) -> Timestamp {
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

/// Returns the answer to a request. Before a command, it asks whose the cookie is now.
async fn send(
    shell: &Rc<Shell>,
    connection: &Rc<Connection>,
    fetch: Fetch,
    signal: &AbortSignal,
) -> Result<Response, JsValue> {
    let Fetch { request, address, headers, body, check, .. } = fetch;
    let init = RequestInit::new();
    init.set_cache(RequestCache::NoStore);
    init.set_signal(Some(signal));
    if let Some(check) = check {
        let response = stream::fetch(&check, &init).await?;
        // The command would get the same.
        if response.status() == 401 {
            return Ok(response);
        }
        let head = AnswerHead { status: response.status(), headers: &header_lines(&response) };
        // If the command must not leave, this aborts the signal.
        step(shell, connection, ClientInput::Checked { request, head });
    }
    let sent = Headers::new()?;
    headers.iter().try_for_each(|(name, value)| sent.set(name, value))?;
    init.set_headers(&sent);
    if let Some(body) = body {
        init.set_method("POST");
        init.set_redirect(RequestRedirect::Manual);
        init.set_body(&body.into());
    }
    stream::fetch(&address, &init).await
}

/// Returns the headers that the client reads, as [`AnswerHead`] has them.
fn header_lines(response: &Response) -> String {
    let header = |name| response.headers().get(name).ok().flatten().unwrap_or_default();
    let retry = header("retry-after");
    let seconds = retry.parse().unwrap_or(((Date::parse(&retry) - Date::now()) / 1e3).ceil());
    let mut headers = format!("content-type: {}\nretry-after: {seconds}", header("content-type"));
    for name in [USER_HEADER, SLICE_HEADER] {
        if let Ok(Some(value)) = response.headers().get(name) {
            headers.extend(["\n", name, ": ", &value]);
        }
    }
    headers
}

async fn read(
    shell: &Rc<Shell>,
    connection: &Rc<Connection>,
    fetch: Fetch,
    signal: &AbortSignal,
) -> Result<(), StreamError> {
    let request = fetch.request;
    step(shell, connection, ClientInput::Sent { request });
    let response = send(shell, connection, fetch, signal).await?;
    let headers = header_lines(&response);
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
