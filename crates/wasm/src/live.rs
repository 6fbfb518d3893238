//! Engines that follow a server.
//!
//! `live.js` has the network and the clock. A [`Follower`] decides what it requests, and what
//! happens to the answer.

use everview_cluster::Health;
use everview_protocol::javascript::moment;
use everview_protocol::wire::{LinkInput, Mirror};
use js_sys::{Math, Promise};
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::engine::{Engine, exact, number, place};
use crate::error::{Code, with_code};

#[wasm_bindgen(typescript_custom_section)]
const TYPES: &str = r#"
/** The options of `connect`. */
export interface ConnectOptions {
    /**
     * The views as the text of a definitions file, TOML or JSON. By default, the server's present
     * views.
     */
    views?: string;
    /** An API key or a signed token. A function is called before each request, so it can renew one. */
    token?: string | (() => string | Promise<string>) | undefined;
}

/** The state of a live engine. */
export interface LiveState {
    /**
     * `live` while the server sends, `stale` when it has been silent for two seconds,
     * `reconnecting` while there is no connection, `closed` when the connection has ended for good.
     */
    readonly status: "live" | "stale" | "reconnecting" | "closed";
    /**
     * The time at which the server was last heard, as from `Date.now()`; undefined while it sends.
     */
    readonly since: number | undefined;
    /** The position of the server's last event that the engine has. */
    readonly position: number;
    /**
     * The number of times that events were removed because the server's log no longer has them, as
     * after a restored backup, or were moved behind earlier ones of another region.
     * Rows that were read before may have changed then.
     */
    readonly rewinds: number;
    /** The address of the node that is followed, or was followed last. */
    readonly node: string;
    /** The error, while there is one. */
    readonly problem: string | undefined;
}

/** An engine that has every event of a server, and receives new ones as they happen. */
export interface Live extends Engine {
    /** The current state. It is a new object whenever a part of it has changed. */
    readonly state: LiveState;
    /**
     * Calls a function with each new state, also when events arrived. Returns a function that ends
     * this.
     */
    watch(listener: (state: LiveState) => void): () => void;
    /**
     * Sends a command, and returns the server's decision. With a decider for it
     * (`registerDecider`), the expected result shows at once. While the server does not answer, the
     * command is sent again with the same key, so that it is done only once.
     *
     * Throws `closed`, or the code of the server's answer if there is no decision.
     */
    send(command: Command): Promise<Outcome>;
    /**
     * Ends the connection. The engine stays usable until `free` is called, which also ends the
     * connection.
     */
    close(): void;
}

/**
 * Returns an engine that follows the server at an address such as `http://localhost:4300`, once it
 * has every event. It reconnects by itself, and goes on from its last event. Of a cluster, name any
 * of the nodes: it finds the others, and moves on when one is lost.
 *
 * Throws `server-unreachable`, `definitions-invalid`, `follow-failed` and `argument-invalid`, or
 * the code of the server's answer if it refuses.
 */
export function connect(url: string | readonly string[], options?: ConnectOptions): Promise<Live>;
"#;

#[wasm_bindgen(module = "/src/live.js")]
extern "C" {
    #[wasm_bindgen(catch)]
    fn target(url: &JsValue, options: &JsValue) -> Result<JsValue, JsValue>;

    // Without `catch` the module would import this file itself, which `load.ts` has no way to give it.
    #[wasm_bindgen(catch)]
    fn follow(engine: JsValue, follower: JsValue, target: JsValue) -> Result<Promise, JsValue>;
}

/// Returns an engine that follows a server. `TYPES` has its documentation.
#[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arguments over")]
#[wasm_bindgen(skip_typescript)]
pub fn connect(url: &JsValue, options: JsValue) -> Result<Promise, JsValue> {
    let target = target(url, &options)?;
    let (engine, follower) = (Engine::new(None)?, Follower::new());
    follow(engine.into(), follower.into(), target)
}

/// Decides what a connection does. Programs have no access to it.
#[wasm_bindgen(skip_typescript)]
#[derive(Debug)]
pub struct Follower {
    mirror: Mirror,
    /// The address of the next request.
    address: Option<String>,
    request: f64,
    until: f64,
    rewinds: u32,
}

#[wasm_bindgen]
impl Follower {
    /// Sets the addresses of the nodes, separated by spaces.
    pub fn begin(&mut self, addresses: &str) {
        self.mirror = mirror(addresses);
    }

    /// Handles the passing of time.
    pub fn tick(&mut self, engine: &mut Engine, now: f64) -> Result<(), JsValue> {
        self.step(engine, now, LinkInput::Tick)
    }

    /// Handles bytes of an answer.
    pub fn hear(
        &mut self,
        engine: &mut Engine,
        now: f64,
        request: f64,
        bytes: &[u8],
    ) -> Result<(), JsValue> {
        self.step(engine, now, LinkInput::Bytes { request: place(request).get(), bytes })
    }

    /// Handles the end of a request, which may have failed.
    pub fn lose(&mut self, engine: &mut Engine, now: f64, request: f64) -> Result<(), JsValue> {
        self.step(engine, now, LinkInput::Closed { request: place(request).get() })
    }

    /// Returns the address of the next request, if the current one is to be replaced.
    #[wasm_bindgen(js_name = takeAddress)]
    pub fn take_address(&mut self) -> Option<String> {
        self.address.take()
    }

    /// The number of the latest request.
    #[wasm_bindgen(getter)]
    pub fn request(&self) -> f64 {
        self.request
    }

    /// The time at which to call `tick`, unless another input comes before.
    #[wasm_bindgen(getter)]
    pub fn until(&self) -> f64 {
        self.until
    }

    /// The number of times that events were removed.
    #[wasm_bindgen(getter)]
    pub fn rewinds(&self) -> u32 {
        self.rewinds
    }

    /// The position of the server's last event that the engine has.
    #[wasm_bindgen(getter)]
    pub fn position(&self) -> f64 {
        number(self.mirror.link().position())
    }

    /// Returns the time since which the server is silent, or undefined if it is not.
    pub fn since(&self, now: f64) -> Option<f64> {
        match self.mirror.link().health(moment(now)) {
            Health::Live => None,
            Health::Stale { since }
            | Health::Reconnecting { since }
            | Health::Restoring { since } => Some(millis(since)),
        }
    }

    /// The address of the node that it follows.
    #[wasm_bindgen(getter)]
    pub fn node(&self) -> Option<String> {
        self.mirror.link().address().map(str::to_owned)
    }

    /// The error in the latest connection, if it was closed because of its content.
    #[wasm_bindgen(getter)]
    pub fn problem(&self) -> Option<String> {
        self.mirror.link().problem().map(str::to_owned)
    }
}

impl Follower {
    fn new() -> Self {
        Self { mirror: mirror(""), address: None, request: 0.0, until: 0.0, rewinds: 0 }
    }

    fn step(&mut self, engine: &mut Engine, now: f64, input: LinkInput<'_>) -> Result<(), JsValue> {
        let read = if let LinkInput::Bytes { bytes, .. } = input { bytes.len() } else { 0 };
        let wanted = self.mirror.step(moment(now), input);
        self.until = millis(wanted.until);
        if let Some(request) = wanted.open {
            (self.address, self.request) = (Some(request.address), exact(request.number));
        }
        if self.mirror.has_news() {
            let mirrored = engine.receive(read, |engine| self.mirror.apply(engine))?;
            let mirrored = mirrored.map_err(with_code(Code::FollowFailed))?;
            self.rewinds += u32::from(mirrored.rewound.is_some());
        }
        Ok(())
    }
}

fn mirror(addresses: &str) -> Mirror {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it fits")]
    let seed = (Math::random() * 1e15) as u64;
    Mirror::new(addresses.split(' ').map(String::from).collect(), seed, moment(js_sys::Date::now()))
}

#[expect(clippy::cast_precision_loss, reason = "times are far below 2^53")]
fn millis(time: everview_core::Timestamp) -> f64 {
    time.millis() as f64
}
