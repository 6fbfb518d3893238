//! The messages between the writer's thread and the thread that runs the rules.

#![cfg_attr(not(feature = "quickjs"), expect(dead_code, reason = "the other end is missing"))]

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{Receiver, Sender};

/// Events to fold into the state of a stream, and a command to decide then.
pub(super) struct HostCall {
    pub(super) decider: usize,
    /// The name of the state.
    pub(super) key: String,
    /// True to begin with the initial state.
    pub(super) is_new: bool,
    pub(super) events: String,
    /// The JSON of the command, and true if the state may be kept after it.
    pub(super) command: Option<(String, bool)>,
}

pub(super) enum HostRequest {
    Call(HostCall),
    Forget(Vec<String>),
}

pub(super) enum HostReply {
    /// The rules wait for the row of this view and key.
    Row(String, String),
    /// The rules have ended, and the thread collects garbage before it answers.
    Tidying,
    /// A call has ended, and has left so little memory that kept states should go.
    Done { result: Result<String, ScriptException>, is_full: bool },
}

/// An exception.
#[derive(Debug, Default)]
pub(super) struct ScriptException {
    pub(super) message: String,
    pub(super) stack: String,
    /// True if the runtime is not fit for further calls.
    pub(super) is_fatal: bool,
}

/// The thread's ends of its channels.
pub(super) struct HostLine {
    pub(super) requests: Receiver<HostRequest>,
    pub(super) rows: Receiver<Option<String>>,
    pub(super) replies: Sender<HostReply>,
    pub(super) is_stopped: Arc<AtomicBool>,
}
