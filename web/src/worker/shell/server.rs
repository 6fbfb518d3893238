//! Opens the log of a server, and connects its driver with the session.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};

use everview_core::Command;
use everview_driver::{Driver, Listener, PageChange, Token, date, now};
use everview_protocol::inquiry::question::{Finding, Question};
use everview_protocol::session::{OpeningState, Update, Waiting, WorkerMessage};
use everview_sync::client::{Client, ClientInput, ClientOutput, Phase, Target};
use gloo::timers::future::TimeoutFuture;
use js_sys::{Math, Reflect};
use wasm_bindgen_futures::spawn_local;

use super::inquiry::inquire;
use super::{Shell, begin, fail, flush, record_store, with};
use crate::worker::session::InquiryError;

/// The backoff before a node is asked again for its head, in milliseconds.
const RETRY_MS: u32 = 1_000;

/// The connection to a server.
pub(super) struct Connection {
    url: String,
    /// The other nodes of an earlier visit, each with true if it asks for a login of its own.
    others: RefCell<Vec<(String, bool)>>,
    driver: Rc<Driver>,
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
struct ConnectionRefused(String);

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
    let opening = begin(shell);
    let connection = Rc::new_cyclic(|connection| {
        let listener =
            ShellListener { shell: Rc::clone(shell), connection: Weak::clone(connection) };
        let driver = Driver::new(client, Token::None, listener);
        Connection { url, others, driver, opening, is_open: false.into(), is_probing: false.into() }
    });
    shell.connections.borrow_mut().push(connection);
    tick(shell);
}

impl Connection {
    fn is_opening(&self, shell: &Shell) -> bool {
        !self.is_open.get() && self.opening == *shell.opening.borrow()
    }

    fn is_wanted(&self, shell: &Shell) -> bool {
        shell.session.borrow().is_following_server(self.opening) || self.is_opening(shell)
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
        if !connection.is_opening(&shell) || connection.driver.client().phase() != Phase::Finding {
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
    opened: Result<(String, String), ConnectionRefused>,
) {
    let url = &connection.url;
    let node = connection.driver.client().node().unwrap_or(url).to_owned();
    // The node would refuse a slice, and note that in its audit.
    let has_slice = connection.driver.client().identity().has_slice;
    let question = Question::Head { after: None };
    let found = if has_slice { None } else { Some(inquire(&node, &question, None).await) };
    let is_lost = matches!(found, Some(Err(InquiryError::Lost(_))));
    if is_lost {
        TimeoutFuture::new(RETRY_MS).await;
    }
    if !connection.is_opening(&shell) {
        return;
    }
    // A slice has no head.
    let head = if let Some(Ok(Finding::Head(head))) = found { Some(*head) } else { None };
    let (definitions, commands) = match opened {
        _ if is_lost => return connection.start_again(&shell, url.clone()),
        Ok(opened) => opened,
        Err(_) if head.is_some() => Default::default(),
        Err(refused) => return fail(&shell, url, &refused),
    };
    let opening = connection.opening;
    let head = head.map(|head| (node, head));
    let followed =
        shell.session.borrow_mut().follow_server(url, definitions, &commands, opening, head, now());
    let mut connections = shell.connections.borrow_mut();
    connections.retain(|other| !Rc::ptr_eq(other, &connection));
    if let Err(error) = followed {
        return fail(&shell, url, &error);
    }
    connections.push(Rc::clone(&connection));
    drop(connections);
    connection.is_open.set(true);
    connection.driver.client().be_patient();
    super::tick(&shell);
}

/// Gives the session the log that the browser keeps of its server, if there is one.
pub(in crate::worker) fn restore(shell: &Rc<Shell>, opening: u32) {
    let found = shell.connections.borrow().iter().find(|it| it.opening == opening).cloned();
    let (shell, Some(connection)) = (Rc::clone(shell), found) else { return };
    spawn_local(async move {
        let kept = record_store::read_log(&connection.url).await.ok();
        if shell.session.borrow().is_following_server(opening) {
            with(&shell, |session| session.restore_log(&mut connection.driver.client(), kept));
            super::tick(&shell);
        }
    });
}

/// Lets time pass for all clients.
pub(super) fn tick(shell: &Rc<Shell>) {
    for_each_driver(shell, |driver| driver.step(ClientInput::Tick));
}

/// Lets all clients try again at once.
pub(in crate::worker) fn wake(shell: &Rc<Shell>) {
    note_page(shell, PageChange::Wake);
}

pub(in crate::worker) fn note_page(shell: &Shell, change: PageChange) {
    for_each_driver(shell, |driver| driver.note_page(change));
}

/// Queues a command for the server that is followed. Its outcome is the reply.
pub(in crate::worker) fn dispatch(shell: &Rc<Shell>, id: u32, command: &Command) {
    let all = shell.connections.borrow().clone();
    if let Some(followed) = all.iter().rfind(|it| it.is_open.get()) {
        followed.driver.note_use();
        followed.driver.step(ClientInput::Send { ticket: id.into(), command: Some(command) });
    }
}

fn for_each_driver(shell: &Shell, run: impl Fn(&Rc<Driver>)) {
    let all = shell.connections.borrow().clone();
    for connection in &all {
        run(&connection.driver);
    }
}

struct ShellListener {
    shell: Rc<Shell>,
    connection: Weak<Connection>,
}

impl Listener for ShellListener {
    fn take_news(&self, client: &mut Client) {
        let shell = &self.shell;
        let Some(connection) = self.connection.upgrade().filter(|it| it.is_wanted(shell)) else {
            return client.step(now(), ClientInput::Close { problem: None });
        };
        if connection.is_open.get() {
            return with(shell, |session| session.apply_server_updates(client, now(), date()));
        }
        let url = &connection.url;
        let others = connection.others.borrow().clone();
        let problem = client.problem().filter(|_| client.phase() != Phase::Closed);
        if problem.is_some() && !connection.is_probing.replace(true) {
            for index in 0..others.len() {
                spawn_local(probe(Rc::clone(shell), Rc::clone(&connection), index));
            }
        }
        let waiting = problem.map(|it| Waiting { problem: format!("{it}{}", hint(url)), others });
        let state = OpeningState { name: url.clone(), waiting, ..OpeningState::default() };
        shell.port.send(WorkerMessage::Update(Update::Opening(Some(state))));
    }

    fn carry_out(&self, _: &mut Client, output: ClientOutput) {
        let shell = &self.shell;
        match (output, self.connection.upgrade().filter(|it| it.is_wanted(shell))) {
            (ClientOutput::Opened { definitions, commands }, Some(connection)) => {
                spawn_local(open(Rc::clone(shell), connection, Ok((definitions, commands))));
            }
            (ClientOutput::Failed(error), Some(connection)) if !connection.is_open.get() => {
                let refused = ConnectionRefused(format!("{error}{}", hint(&connection.url)));
                if error.code == "not-allowed" {
                    spawn_local(open(Rc::clone(shell), connection, Err(refused)));
                } else {
                    fail(shell, &connection.url, &refused);
                }
            }
            // The page waits for the outcome of a command also when it has left the server.
            (output @ ClientOutput::Decided { .. }, None) | (output, Some(_)) => {
                with(shell, |session| session.receive_output(output));
            }
            (_, None) => {}
        }
    }

    fn end_step(&self, client: &Client, input: ClientInput<'_>) {
        let shell = Rc::clone(&self.shell);
        // A client that has stopped stays to refuse commands, as long as its log is open.
        if client.phase() == Phase::Closed
            && let Some(connection) = self.connection.upgrade()
            && !(connection.is_wanted(&shell) && connection.is_open.get())
        {
            shell.connections.borrow_mut().retain(|other| !Rc::ptr_eq(other, &connection));
        }
        if matches!(input, ClientInput::End { .. }) {
            // A flush may start jobs that need the client.
            spawn_local(async move { flush(&shell) });
        }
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
