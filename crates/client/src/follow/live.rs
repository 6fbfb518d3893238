//! Values that a follower keeps current.

use everview_core::Position;
use everview_sync::client::{Progress, Status};
use tokio::sync::watch;

use crate::{Error, Result};

/// A value that a follower keeps current. A slow reader skips to the latest one.
#[derive(Debug, Clone)]
pub struct Live<T>(pub(super) watch::Receiver<T>);

impl<T: Clone> Live<T> {
    /// Returns the value as it is now.
    pub fn get(&self) -> T {
        self.0.borrow().clone()
    }

    /// Waits for a value that this has not waited for before. Returns none when the follower has been dropped.
    pub async fn changed(&mut self) -> Option<T> {
        self.0.changed().await.ok()?;
        Some(self.0.borrow_and_update().clone())
    }

    /// Waits until the value meets a condition, and returns it.
    ///
    /// # Errors
    ///
    /// When the follower has been dropped.
    pub async fn wait_for(&mut self, mut condition: impl FnMut(&T) -> bool) -> Result<T> {
        // The condition gets a copy: it may use the follower, which would wait for a borrowed value.
        let mut value = self.0.borrow_and_update().clone();
        while !condition(&value) {
            value = self.changed().await.ok_or_else(Error::stopped)?;
        }
        Ok(value)
    }
}

/// The state of a follower.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub struct Connection {
    /// How current its events are.
    pub status: Status,
    /// True if its rows can be read. They stay so while it reconnects, but not while it loads all events anew.
    pub is_ready: bool,
    /// The URL of the node that it follows, or followed last.
    pub node: Option<String>,
    /// The name of the user, if the node asks for a key or token.
    pub user: Option<String>,
    /// How far it has got, while it loads or is far behind.
    pub progress: Option<Progress>,
    /// The cause of a wait, or what else is wrong.
    pub problem: Option<String>,
    /// The error that has closed it for good.
    pub error: Option<Error>,
    /// Present if the node has another version of the domain. The rows of these views are wrong.
    pub outdated: Option<Outdated>,
    /// Sentences about views that are missing here, have quarantined events, or whose rows differ from the node's,
    /// and about failures of the storage.
    pub notices: Vec<String>,
    /// The number of commands that no node has decided yet.
    pub pending: usize,
    /// True if a local log has a step to [undo](super::Follower::undo).
    pub can_undo: bool,
    /// True if it has one to redo.
    pub can_redo: bool,
    /// The position that the rows show.
    pub position: Position,
    /// The position of the last event here, with the predicted ones.
    pub head: Position,
    /// True if it is not ready, and has had a problem for long.
    pub(super) is_overdue: bool,
}

/// The parts of a follower's domain that the node has in another version.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outdated {
    /// The views whose projectors differ from the node's, and the views that read them.
    pub views: Vec<String>,
    /// The types of commands that a decider here has read, and that the node does not take in this form.
    pub commands: Vec<String>,
}

impl Outdated {
    /// Returns a sentence, unless nothing is outdated.
    pub(super) fn problem(&self) -> Option<String> {
        let names = [&*self.views, &*self.commands].concat().join(", ");
        let advice =
            if cfg!(target_family = "wasm") { "reload the page" } else { "update the program" };
        (!names.is_empty()).then(|| format!("the server has another version of {names}: {advice}"))
    }
}

impl Connection {
    /// Closes it for good. An earlier error stays.
    pub(super) fn close(&mut self, error: Error) {
        self.status = Status::Closed;
        self.problem = Some(self.error.get_or_insert(error).to_string());
    }
}

impl Default for Connection {
    fn default() -> Self {
        Self {
            status: Status::Reconnecting,
            is_ready: false,
            node: None,
            user: None,
            progress: None,
            problem: None,
            error: None,
            outdated: None,
            notices: Vec::new(),
            pending: 0,
            can_undo: false,
            can_redo: false,
            position: Position::START,
            head: Position::START,
            is_overdue: false,
        }
    }
}
