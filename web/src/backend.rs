//! The page's end of the connection to the worker.
//!
//! Messages cross as bytes: both ends are of one build, and reading objects takes far more code. Questions
//! about tiles cross as the objects that a node takes too. A boolean says whether the page runs.
//! The messages of an inspected page cross as they are, in an array after its origin, and the reports about
//! them as bytes in an array.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::{Rc, Weak};

use everview_driver::{PageChange, PageWatch};
use everview_protocol::board::{TileAnswer, TileQuestion};
use everview_protocol::session::{Asked, Reply, Request, Update, WorkerMessage};
use gloo::events::EventListener;
use js_sys::{Array, ArrayBuffer, JsString, Uint8Array};
use wasm_bindgen::prelude::*;
use web_sys::{ErrorEvent, MessageEvent, Worker, WorkerOptions, WorkerType};

use crate::dom::{keep_page, worker_script};
use crate::model::inspected::PageReport;
use crate::replay::{ReplayReply, ReplayRequest};

type PendingRequests<R> = BTreeMap<u32, Box<dyn FnOnce(R)>>;

pub(crate) type ResponseHandler = Box<dyn FnOnce(TileAnswer)>;

/// A request that the worker answers with one reply.
pub(crate) trait WorkerRequest: 'static {
    type Reply: 'static;

    fn send(self, backend: &Backend, on_reply: Box<dyn FnOnce(Self::Reply)>);
}

impl WorkerRequest for Request {
    type Reply = Reply;

    fn send(self, backend: &Backend, on_reply: Box<dyn FnOnce(Reply)>) {
        backend.ask(self, None, on_reply);
    }
}

impl WorkerRequest for ReplayRequest {
    type Reply = ReplayReply;

    fn send(self, backend: &Backend, on_reply: Box<dyn FnOnce(ReplayReply)>) {
        let id = backend.asked.get() + 1;
        backend.asked.set(id);
        backend.waiting_replay.borrow_mut().insert(id, on_reply);
        if let Ok(bytes) = postcard::to_allocvec(&(id, self)) {
            backend.post(Uint8Array::from(&*bytes).buffer().into());
        }
    }
}

/// What a request cannot hold itself.
pub(crate) enum Attachment {
    /// The files to open as one log.
    Files(Vec<web_sys::File>),
    /// A mapping is only tried. The reply has the first events.
    DryRun,
}

/// A worker, and the requests that it has not answered yet.
pub(crate) struct Backend {
    worker: Worker,
    asked: Cell<u32>,
    /// True if files are not sorted by time.
    pub(crate) keeps_order: Cell<bool>,
    waiting: RefCell<PendingRequests<Reply>>,
    waiting_replay: RefCell<PendingRequests<ReplayReply>>,
    /// The worker answers questions about tiles in their order.
    waiting_tiles: RefCell<VecDeque<ResponseHandler>>,
    /// The messages that wait until the worker listens; `None` once it does.
    unsent: RefCell<Option<Vec<JsValue>>>,
    listeners: RefCell<Vec<EventListener>>,
    on_report: Box<dyn Fn(PageReport)>,
    _page: PageWatch,
}

impl Backend {
    /// Starts the worker. `react` is called with each of its updates, and `on_report` with its
    /// reports about an inspected page.
    ///
    /// # Errors
    ///
    /// Returns the browser's error if it cannot start a worker.
    pub(crate) fn start(
        react: impl Fn(Update) + 'static,
        on_report: impl Fn(PageReport) + 'static,
    ) -> Result<Rc<Self>, JsValue> {
        let options = WorkerOptions::new();
        options.set_type(WorkerType::Module);
        let worker = Worker::new_with_options(&worker_script(), &options)?;
        let backend = Rc::new_cyclic(|backend| Self {
            worker,
            asked: Cell::new(0),
            keeps_order: Cell::new(false),
            waiting: RefCell::default(),
            waiting_replay: RefCell::default(),
            waiting_tiles: RefCell::default(),
            unsent: RefCell::new(Some(Vec::new())),
            listeners: RefCell::default(),
            on_report: Box::new(on_report),
            _page: watch_page(Weak::clone(backend)),
        });
        listen(&backend, Rc::new(react));
        Ok(backend)
    }

    /// Sends a request, with an attachment if it needs one, and calls `on_reply` with its reply.
    pub(crate) fn ask(
        &self,
        request: Request,
        attachment: Option<Attachment>,
        on_reply: impl FnOnce(Reply) + 'static,
    ) {
        let id = self.asked.get() + 1;
        self.asked.set(id);
        self.waiting.borrow_mut().insert(id, Box::new(on_reply));
        if let Ok(bytes) = postcard::to_allocvec(&Asked { id, request }) {
            let message = Uint8Array::from(&*bytes);
            let attachment = attachment.map(|attachment| match attachment {
                Attachment::Files(files) => files.iter().collect::<Array>().into(),
                Attachment::DryRun => JsValue::TRUE,
            });
            let keeps_order = self.keeps_order.get().into();
            self.post(Array::of3(&message, &attachment.unwrap_or_default(), &keeps_order).into());
        }
    }

    fn receive_replay(&self, (id, reply): (u32, ReplayReply)) {
        let on_reply = self.waiting_replay.borrow_mut().remove(&id);
        if let Some(on_reply) = on_reply {
            on_reply(reply);
        }
    }

    pub(crate) fn ask_tiles(&self, question: &TileQuestion, on_reply: ResponseHandler) {
        self.waiting_tiles.borrow_mut().push_back(on_reply);
        self.post(serde_wasm_bindgen::to_value(question).unwrap_or_default());
    }

    /// Passes on a message of the inspected page at an origin.
    pub(crate) fn forward(&self, origin: &str, message: &JsString) {
        self.post(Array::of2(&origin.into(), message).into());
    }

    fn post(&self, message: JsValue) {
        match &mut *self.unsent.borrow_mut() {
            Some(unsent) => unsent.push(message),
            // This fails only for data that cannot be copied, which messages never contain.
            None => drop(self.worker.post_message(&message)),
        }
    }

    fn receive(&self, incoming: WorkerMessage, react: &dyn Fn(Update)) {
        match incoming {
            WorkerMessage::Reply { id, reply } => {
                let on_reply = self.waiting.borrow_mut().remove(&id);
                if let Some(on_reply) = on_reply {
                    on_reply(reply);
                }
            }
            WorkerMessage::Update(Update::Ready) => {
                let unsent = self.unsent.borrow_mut().take();
                unsent.into_iter().flatten().for_each(|message| self.post(message));
                // Any sooner, and the files that are on their way would be downloaded a second time.
                keep_page();
            }
            WorkerMessage::Update(update) => react(update),
        }
    }
}

/// Passes the page's changes on to the worker, which has the connections.
fn watch_page(backend: Weak<Backend>) -> PageWatch {
    PageWatch::new(move |change| {
        let Some(backend) = backend.upgrade() else { return };
        match change {
            PageChange::Leave => backend.post(JsValue::FALSE),
            PageChange::Return => backend.post(JsValue::TRUE),
            _ => backend.ask(Request::Wake, None, drop),
        }
    })
}

fn listen(backend: &Rc<Backend>, react: Rc<dyn Fn(Update)>) {
    let receiver = Rc::downgrade(backend);
    let reaction = Rc::clone(&react);
    let message = EventListener::new(&backend.worker, "message", move |event| {
        let data = event.unchecked_ref::<MessageEvent>().data();
        let Some(backend) = receiver.upgrade() else { return };
        if let Some(bytes) = data.dyn_ref::<Uint8Array>() {
            return postcard::from_bytes(&bytes.to_vec())
                .map_or((), |it| backend.receive(it, &*reaction));
        }
        if data.is_instance_of::<ArrayBuffer>() {
            return postcard::from_bytes(&Uint8Array::new(&data).to_vec())
                .map_or((), |it| backend.receive_replay(it));
        }
        if let Some(parts) = data.dyn_ref::<Array>() {
            let bytes = parts.get(0).unchecked_into::<Uint8Array>().to_vec();
            return postcard::from_bytes(&bytes).map_or((), &backend.on_report);
        }
        let Some(on_reply) = backend.waiting_tiles.borrow_mut().pop_front() else { return };
        let found = serde_wasm_bindgen::from_value(data);
        on_reply(found.unwrap_or_else(|error| TileAnswer::Problem(error.to_string())));
    });
    let error = EventListener::new(&backend.worker, "error", move |event| {
        let message = event.dyn_ref::<ErrorEvent>().map(ErrorEvent::message).unwrap_or_default();
        let message =
            if message.is_empty() { "its script could not be loaded".into() } else { message };
        react(Update::Crashed { message });
    });
    backend.listeners.borrow_mut().extend([message, error]);
}
