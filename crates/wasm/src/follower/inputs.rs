//! The inputs of a follower. Each takes the time of a monotonic clock, and returns what follows from it.

use everview_core::json::Json;
use everview_sync::client::{
    AnswerHead, BackendInput, ClientInput, CommandStage, EventPage, PushOutcome,
};
use everview_sync::javascript::{Command, FeedPace, FollowerStep, moment};
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use super::Follower;
use crate::argument;
use crate::engine::Engine;
use crate::error::Code;

type Stepped = Result<Ts<FollowerStep>, JsValue>;

#[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands optional texts over")]
#[wasm_bindgen]
impl Follower {
    /// Lets time pass.
    pub fn tick(&mut self, engine: &mut Engine, now: f64) -> Stepped {
        self.step(engine, now, ClientInput::Tick)
    }

    /// Notes that the network may be back.
    pub fn wake(&mut self, engine: &mut Engine, now: f64) -> Stepped {
        self.step(engine, now, ClientInput::Wake)
    }

    /// Notes that there is a new token.
    pub fn renew(&mut self, engine: &mut Engine, now: f64) -> Stepped {
        self.step(engine, now, ClientInput::Renew)
    }

    /// Sets how it gets new events.
    #[wasm_bindgen(js_name = setPace)]
    pub fn set_pace(
        &mut self,
        engine: &mut Engine,
        now: f64,
        #[wasm_bindgen(unchecked_param_type = "FeedPace")] pace: &str,
    ) -> Stepped {
        let unknown = || Code::ArgumentInvalid.error(format_args!("expected a pace, found {pace}"));
        self.step(engine, now, ClientInput::Pace(FeedPace::parse(pace).ok_or_else(unknown)?))
    }

    /// Notes that a request has its token and leaves, or that a push has its lock.
    #[wasm_bindgen(js_name = noteSent)]
    pub fn note_sent(&mut self, engine: &mut Engine, now: f64, request: u32) -> Stepped {
        self.step(engine, now, ClientInput::Sent { request: request.into() })
    }

    /// Takes the head of the response from a request's `userUrl`.
    #[wasm_bindgen(js_name = receiveUser)]
    pub fn receive_user(
        &mut self,
        engine: &mut Engine,
        now: f64,
        request: u32,
        status: u16,
        headers: &str,
    ) -> Stepped {
        let head = AnswerHead { status, headers };
        self.step(engine, now, ClientInput::Checked { request: request.into(), head })
    }

    /// Takes the head of a response. The headers are lines of `name: value`.
    #[wasm_bindgen(js_name = receiveHead)]
    pub fn receive_head(
        &mut self,
        engine: &mut Engine,
        now: f64,
        request: u32,
        status: u16,
        headers: &str,
    ) -> Stepped {
        let head = AnswerHead { status, headers };
        self.step(engine, now, ClientInput::Head { request: request.into(), head })
    }

    /// Takes a chunk of a response's body.
    #[wasm_bindgen(js_name = receiveBytes)]
    pub fn receive_bytes(
        &mut self,
        engine: &mut Engine,
        now: f64,
        request: u32,
        bytes: &[u8],
    ) -> Stepped {
        self.client.step(moment(now), ClientInput::Bytes { request: request.into(), bytes });
        self.report(engine, moment(now), bytes.len())
    }

    /// Notes that a response has ended, or that a request or a call of the backend has failed.
    #[wasm_bindgen(js_name = endRequest)]
    pub fn end_request(
        &mut self,
        engine: &mut Engine,
        now: f64,
        request: u32,
        error: Option<String>,
    ) -> Stepped {
        self.step(
            engine,
            now,
            ClientInput::End { request: request.into(), error: error.as_deref() },
        )
    }

    /// Notes how the messages of another server say to resume.
    #[wasm_bindgen(js_name = noteResume)]
    pub fn note_resume(
        &mut self,
        engine: &mut Engine,
        now: f64,
        id: Option<String>,
        retry_ms: Option<f64>,
    ) -> Stepped {
        let retry_ms = retry_ms.map(|it| moment(it).millis());
        self.step(engine, now, ClientInput::Resume { id: id.as_deref(), retry_ms })
    }

    /// Takes the JSON of what the backend's `pull` has returned, and that of the backend's `mapping`.
    #[wasm_bindgen(js_name = receivePage)]
    pub fn receive_page(
        &mut self,
        engine: &mut Engine,
        now: f64,
        request: u32,
        bytes: &[u8],
        mapping: Option<String>,
    ) -> Stepped {
        let mapping = mapping.as_deref().and_then(|it| Json::parse(it).ok());
        let page = EventPage::from_response(bytes, mapping);
        self.step_backend(
            engine,
            now,
            BackendInput::Pulled { request: request.into(), page },
            bytes.len(),
        )
    }

    /// Takes the JSON of what the backend's `start` or the function of a table has returned.
    #[wasm_bindgen(js_name = receiveRows)]
    pub fn receive_rows(
        &mut self,
        engine: &mut Engine,
        now: f64,
        request: u32,
        bytes: Vec<u8>,
    ) -> Stepped {
        self.step_backend(engine, now, BackendInput::Listed { request: request.into(), bytes }, 0)
    }

    /// Notes that the backend's `push` has accepted a command, or has rejected it for a reason.
    #[wasm_bindgen(js_name = notePushed)]
    pub fn note_pushed(
        &mut self,
        engine: &mut Engine,
        now: f64,
        request: u32,
        rejection: Option<String>,
    ) -> Stepped {
        let outcome = rejection.map_or(PushOutcome::Accepted, PushOutcome::Rejected);
        self.step_backend(engine, now, BackendInput::Pushed { request: request.into(), outcome }, 0)
    }

    /// Notes that the backend may have new events.
    #[wasm_bindgen(js_name = noteChanged)]
    pub fn note_changed(&mut self, engine: &mut Engine, now: f64) -> Stepped {
        self.step_backend(engine, now, BackendInput::Changed, 0)
    }

    /// Queues a command, and shows the `expected` events or those of its decider, at the time of its dispatch.
    /// Throws `argument-invalid`.
    pub fn send(
        &mut self,
        engine: &mut Engine,
        now: f64,
        ticket: u32,
        #[wasm_bindgen(unchecked_param_type = "Command")] command: &JsValue,
        expected: Option<String>,
        time: f64,
    ) -> Stepped {
        let command = argument::read(command, Command::from_json)?;
        let input = self.show(engine, ticket.into(), &command, expected.as_deref(), moment(time));
        self.step(engine, now, input)
    }

    /// Queues a wait for the server's present events, among which should be those of the command with a key.
    pub fn sync(&mut self, engine: &mut Engine, now: f64, ticket: u32, key: String) -> Stepped {
        // A backend, or a node with a source, responds with all that its database had, so no event comes later.
        let is_final = self.client.has_backend() || self.client.is_source_current().is_some();
        let stage = if is_final { CommandStage::Done } else { CommandStage::Overdue };
        self.keys.push((ticket.into(), key, stage));
        self.step(engine, now, ClientInput::Send { ticket: ticket.into(), command: None })
    }

    /// Takes a ticket out of the queue.
    pub fn cancel(&mut self, engine: &mut Engine, now: f64, ticket: u32) -> Stepped {
        self.finish(engine, ticket.into());
        self.step(engine, now, ClientInput::Cancel { ticket: ticket.into() })
    }

    /// Folds so many blocks of the events that cached tables stand for, or all.
    #[wasm_bindgen(js_name = loadPast)]
    pub fn load_blocks(&mut self, engine: &mut Engine, now: f64, blocks: Option<f64>) -> Stepped {
        self.load_past(engine, blocks.map_or(usize::MAX, argument::count));
        self.step(engine, now, ClientInput::Tick)
    }

    /// Ends the connection for good.
    pub fn close(&mut self, engine: &mut Engine, now: f64, problem: Option<String>) -> Stepped {
        self.step(engine, now, ClientInput::Close { problem: problem.as_deref() })
    }
}

impl Follower {
    // One copy for all inputs keeps the download small.
    #[inline(never)]
    fn step(&mut self, engine: &mut Engine, now: f64, input: ClientInput<'_>) -> Stepped {
        self.client.step(moment(now), input);
        self.report(engine, moment(now), 0)
    }

    fn step_backend(
        &mut self,
        engine: &mut Engine,
        now: f64,
        input: BackendInput,
        bytes: usize,
    ) -> Stepped {
        self.client.step_backend(moment(now), input);
        self.report(engine, moment(now), bytes)
    }
}
