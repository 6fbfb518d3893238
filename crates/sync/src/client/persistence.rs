//! A client whose events and commands outlive its program. The driver has the storage.
//!
//! The stored events and commands belong to one user. So the client ends when a node names another
//! one, and a command leaves only with a token that a node has confirmed.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;
use core::ops::Range;
use core::panic::AssertUnwindSafe;

use everview_core::json::{Json, quote};
use everview_core::{Engine, Position, Timestamp};

use super::backend::LogTail;
use super::command_queue::is_command;
use super::handshake::{add, add_members};
use super::pending_request::{RequestPurpose, text_at};
use super::url::decoded;
use super::{
    AnswerHead, CachedTables, Client, ClientError, ClientOutput, Identity, Phase, Signal, Status,
};
use crate::event_line::write_line;
use crate::wire::USER_HEADER;

/// The longest time for which the stored events of a user wait until a node names the user of the
/// token, in milliseconds. Without a network, the request fails sooner.
const HIDDEN_MS: i64 = 500;

/// The state of a client whose events and commands are stored.
#[derive(Debug, Default)]
pub(super) struct KeepState {
    pub(super) is_on: bool,
    /// The time at which the stored events show, until they do.
    hidden: Option<i64>,
    /// True until a client that has resumed asks for the nodes.
    must_ask: bool,
    /// True until it has all events that the node had then.
    pub(super) is_behind: bool,
    /// The date at which a backend's latest catch-up began, in milliseconds, once the driver has given it.
    pub(super) catch_up_date: Option<u64>,
    /// The date up to which the engine has all changes of the backend.
    pub(super) complete_date: u64,
    /// The nodes for the next start, if they were reported after this one.
    nodes: Vec<String>,
    /// The second engine of a client that has started from cached tables, until it has all events. No caller can reach
    /// it, so it takes no unwind safety from the client.
    pub(super) past: Option<AssertUnwindSafe<Box<Engine>>>,
}

/// The state from which a client can resume, apart from its events.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Kept {
    /// The cursor, the nodes, the user and the definitions, in JSON.
    pub head: String,
    /// The number of events.
    pub count: u64,
    /// If events were removed or moved since the last call, the number of those before them.
    pub unchanged: Option<u64>,
    /// A text that sorts after the rank of earlier events, so that a tab which lags can spare what another has stored.
    /// It has a scope, a time and a position, joined by `-`. Only ranks of one scope can be compared. The time is an
    /// epoch of a server, or the date of a backend's last complete catch-up, since its cursors have no order.
    #[doc(hidden)]
    pub rank: String,
    /// True if stored events must go whatever their rank, since a server may have taken them from this user.
    #[doc(hidden)]
    pub replaces_all: bool,
}

impl Client {
    /// Binds a new client to the first user that a node names. Each command then outlasts an expired
    /// token.
    pub const fn keep(&mut self) {
        self.keeping.is_on = true;
        self.outlast_login();
    }

    /// Lets a new client go on from [`Kept::head`] and the texts of [`Client::kept_events`]. It becomes
    /// ready without a network. Returns false if they do not fit together: use a new client then.
    pub fn resume(&mut self, head: &str, events: &[String]) -> bool {
        let mut parts = events.iter().map(|text| text.as_bytes().into());
        self.read_head(head)
            .and_then(|head| self.mirror.as_mut()?.resume(head, &mut parts))
            .is_some()
    }

    /// Does the first half of [`Client::resume`], after which the only output has a node's definitions. Give the engine its
    /// views, and call [`Client::resume_blocks`].
    #[doc(hidden)]
    pub fn resume_head(&mut self, head: &str) -> bool {
        self.read_head(head).is_some()
    }

    /// Does the second half with the results of [`Client::kept_block`], among which may be texts. If `tables` fit the
    /// engine, it gets their rows, and the blocks that they cover wait for [`Client::load_past`].
    #[doc(hidden)]
    pub fn resume_blocks(
        &mut self,
        engine: &mut Engine,
        head: &str,
        blocks: &mut dyn Iterator<Item = Vec<u8>>,
        tables: Option<CachedTables<'_>>,
    ) -> bool {
        let Ok(head) = Json::parse(head) else { return false };
        if let Some(tables) = tables.filter(|_| !self.backend.tail.needs_search()) {
            self.start_from_tables(engine, head, blocks, tables);
        }
        self.mirror.as_mut().and_then(|it| it.resume(head, &mut blocks.map(Cow::Owned))).is_some()
    }

    fn read_head<'h>(&mut self, head: &'h str) -> Option<Json<'h>> {
        let head = Json::parse(head).ok().filter(|_| self.phase != Phase::Closed)?;
        if self.has_backend() {
            self.backend.tail = LogTail::from_json(head.get("backend")?)?;
            self.keeping.hidden = Some(self.now);
            self.keeping.is_behind = true;
            return Some(head);
        }
        for node in head.get("nodes")?.elements() {
            add(&mut self.nodes, &node.as_str()?);
        }
        self.nodes.first()?;
        self.filter = text_at(head, "filter");
        self.older_types.requested = text_at(head, "older_types");
        let has_slice = head.get("slice").is_some();
        self.identity =
            Identity { name: text_at(head, "user"), has_slice, tag: text_at(head, "tag") };
        let definitions = text_at(head, "definitions")?;
        self.begin_subscription();
        self.agreement.begin(&definitions, self.node_code);
        self.agreement.is_unconfirmed = true;
        self.agreement.is_of_other_page = text_at(head, "app") != self.target.app;
        self.outputs.push_back(ClientOutput::Opened { definitions, commands: String::new() });
        // The stored head stands for the responses of a node.
        for signal in [Signal::Node, Signal::Answer, Signal::Answer] {
            self.signal(signal);
        }
        let hidden = self.now + if self.identity.name.is_some() { HIDDEN_MS } else { 0 };
        self.keeping.hidden = Some(hidden);
        self.keeping.must_ask = true;
        self.keeping.is_behind = true;
        Some(head)
    }

    /// Returns true from a start with stored events until those have arrived that the node got meanwhile, however few.
    #[doc(hidden)]
    pub const fn is_behind_since_resume(&self) -> bool {
        self.keeping.is_behind
    }

    /// Gives the date for [`Kept::rank`], before each call of a backend is made. The monotonic clock of the steps
    /// differs between tabs, and may stop while the device sleeps.
    #[doc(hidden)]
    pub fn note_date(&mut self, date: Timestamp) {
        self.keeping.catch_up_date.get_or_insert(date.millis().try_into().unwrap_or(0));
    }

    /// Notes that the engine has what a backend had when the latest catch-up began, or has dropped what it lacked.
    pub(super) fn note_complete(&mut self) {
        self.keeping.complete_date = self.keeping.catch_up_date.unwrap_or(0);
    }

    /// Returns the state to keep, if a node is followed and the engine has all changes.
    pub fn kept(&mut self) -> Option<Kept> {
        let is_slice = self.needs_slice();
        let tail = self.has_backend().then(|| self.backend.tail.to_json());
        let mirror = self.mirror.as_mut().filter(|mirror| {
            self.phase != Phase::Closed
                && !mirror.has_news()
                && mirror.link().proof().is_some() == is_slice
        })?;
        let mut head = String::from("{");
        mirror.link().write_cursor(&mut head);
        let count = mirror.link().count();
        let unchanged = mirror.unchanged.take().map(Position::get);
        if let Some(tail) = tail {
            head.extend([",\"backend\":", &tail, "}"]);
            let rank = format!("backend-{:016}-{count:016}", self.keeping.complete_date);
            return Some(Kept { head, count, unchanged, rank, replaces_all: false });
        }
        let rank = mirror.link().rank();
        let Identity { name, has_slice, tag } = &self.identity;
        for (member, text) in [
            (",\"definitions\":", Some(&self.agreement.text)),
            (",\"filter\":", self.filter.as_ref()),
            (",\"older_types\":", self.older_types.requested.as_ref()),
            (",\"user\":", name.as_ref()),
            (",\"tag\":", tag.as_ref()),
            (",\"app\":", self.target.app.as_ref().filter(|_| !self.agreement.is_of_other_page)),
        ] {
            if let Some(text) = text {
                head.push_str(member);
                quote(text, &mut head);
            }
        }
        head.push_str(if *has_slice { ",\"slice\":true,\"nodes\":[" } else { ",\"nodes\":[" });
        let reported = &self.keeping.nodes;
        for node in if reported.is_empty() { &self.nodes } else { reported } {
            quote(node, &mut head);
            head.push(',');
        }
        head.pop();
        head.push_str("]}");
        Some(Kept { head, count, unchanged, rank, replaces_all: unchanged.is_some() })
    }

    /// Returns [`Kept::head`] for a driver that keeps [`Engine::store`] instead of texts. Returns none
    /// unless the engine has the whole log in the node's order.
    pub fn cursor(&mut self) -> Option<String> {
        let is_plain = !self.is_partial() && !self.mirror.as_ref()?.has_stamps();
        self.kept().filter(|_| is_plain).map(|kept| kept.head)
    }

    /// Lets a client that has [held](Client::hold_events) its events so far go on from
    /// [`Client::cursor`], with an engine that ends at `head`. Returns false if the cursor is of another
    /// user or position. The node decides later whether these events are its own.
    pub fn go_on_from(&mut self, cursor: &str, head: Position) -> bool {
        let is_own = |cursor: &Json<'_>| text_at(*cursor, "user") == self.identity.name;
        let cursor = Json::parse(cursor).ok().filter(is_own).filter(|_| !self.is_partial());
        let (Some(cursor), Some(mirror)) = (cursor, &mut self.mirror) else { return false };
        mirror.link_mut().go_on_from(cursor, head)
    }

    /// Returns some of the events that [`Kept::count`] counts, from 0 and in the order of the node's
    /// log. Each is a line with its position there, a space and its JSON. Returns none if the engine
    /// lacks one.
    pub fn kept_events(&self, engine: &Engine, range: Range<u64>) -> Option<String> {
        let mut text = String::new();
        for (place, position) in self.kept_positions(range)? {
            let event = engine.log().get(place)?;
            // Writing to a String cannot fail.
            let _ = write!(text, "{} ", position.get());
            // JSON that the engine has unpacked from a string may have line ends.
            write_line(&event.raw, &mut text);
        }
        Some(text)
    }

    /// Returns the same events in a binary form, which has a third of the bytes and is read much faster. Events
    /// of two regions, and more than 4,096 or very large ones, are returned as that text.
    pub fn kept_block(&self, engine: &Engine, range: Range<u64>) -> Option<Vec<u8>> {
        let is_plain = !self.mirror.as_ref()?.has_stamps();
        let positions = self.kept_positions(range.clone()).filter(|_| is_plain);
        let block = positions.and_then(|positions| engine.log().store_block(&positions));
        block.or_else(|| self.kept_events(engine, range).map(String::into_bytes))
    }

    /// Returns the positions of some kept events, each in the engine and in the node's log.
    fn kept_positions(&self, range: Range<u64>) -> Option<Vec<(Position, Position)>> {
        let mirror = self.mirror.as_ref()?;
        let mut positions = Vec::new();
        for (arrival, place) in (range.start + 1..).zip(mirror.places(range)) {
            let in_log = mirror.link().server_position(Position::new(arrival))?;
            positions.push((Position::new(place), in_log));
        }
        Some(positions)
    }

    /// Shows the stored events when their time has come, and asks once which nodes there are now.
    pub(super) fn continue_from_stored(&mut self) {
        if self.keeping.hidden.is_some_and(|until| self.is_due(until)) {
            self.show_stored();
        }
        if self.keeping.must_ask && self.status() == Status::Live {
            self.keeping.must_ask = false;
            self.get(RequestPurpose::Cluster, self.subscription.node, "/cluster");
        }
    }

    pub(super) fn show_stored(&mut self) {
        if self.keeping.hidden.take().is_some() && self.phase == Phase::Loading {
            self.outputs.push_back(ClientOutput::Ready { is_node: true });
            self.signal(Signal::CaughtUp);
        }
    }

    /// Notes the nodes of a cluster's report for the next start.
    pub(super) fn receive_nodes(&mut self, node: usize, report: Json<'_>) {
        let mut nodes = Vec::new();
        add(&mut nodes, &self.nodes[node]);
        add_members(&mut nodes, report);
        // The nodes that the program names stay, also if the cluster has lost them for a while.
        for known in &self.nodes {
            if self.target.addresses.iter().any(|given| given.starts_with(known)) {
                add(&mut nodes, known);
            }
        }
        self.keeping.nodes = nodes;
    }

    /// Ends the client and removes its events if a response is to another user. `is_of_node` says
    /// that a response without a name is that of a node which asks for no key.
    pub(super) fn check_user(&mut self, head: AnswerHead<'_>, is_of_node: bool) {
        let name = head.get(USER_HEADER).map(decoded);
        if !self.keeping.is_on || name.is_none() && !is_of_node {
            return;
        }
        if self.identity.name.is_none() || name == self.identity.name {
            return self.show_stored();
        }
        if self.mirror.is_some() {
            self.reload();
        }
        let message = "expected the token of the user whose events are kept, found another: \
                       give each user their own `keep`, or forget what is kept";
        self.fail(ClientError::new("user-changed", message.into()));
        // No refusal ends a client that follows.
        self.signal(Signal::Close);
    }

    /// Returns the URL at which a node names the user of a token, if commands need that.
    pub(super) fn user_check_url(&self, purpose: RequestPurpose, node: usize) -> Option<String> {
        (self.identity.name.is_some() && is_command(purpose))
            .then(|| [&self.nodes[node], "/cluster"].concat())
    }
}
