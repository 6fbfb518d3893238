//! The engine and the deciders that all clones of an `Everview` share.

use alloc::boxed::Box;
use alloc::rc::Rc;
use core::cell::RefCell;

use everview_core::{Command, CommandBus, Engine, Outcome, Timestamp};

use crate::host::EPOCH;
use crate::{Error, Result};

pub(crate) type SharedState = Rc<RefCell<ClientState>>;

#[derive(Default)]
pub(crate) struct ClientState {
    pub(crate) engine: Engine,
    pub(crate) bus: CommandBus,
    pub(crate) clock: Option<Box<dyn Fn() -> Timestamp>>,
    /// The reason why the rows of a follower cannot be read.
    pub(crate) unready: Option<Error>,
    /// Publishes a change of an `Everview` to its follower, if it has one. Other programs link no session.
    pub(crate) on_change: Option<fn(&SharedState)>,
    #[cfg(feature = "backend")]
    pub(crate) session: Option<crate::follow::FollowerSession>,
    /// The live lists of an `Everview` in memory.
    #[cfg(feature = "backend")]
    pub(crate) lists: Vec<crate::follow::BoxedList>,
}

impl ClientState {
    /// Runs a task. A follower's engine then shows its rows again. Any other stays where it is, for the next read.
    pub(crate) fn keeping_playhead<T>(&mut self, task: impl FnOnce(&mut Self) -> T) -> T {
        #[cfg(feature = "backend")]
        let before = self.engine.position();
        let result = task(self);
        #[cfg(feature = "backend")]
        if let Some(session) = &self.session {
            session.playhead.restore(&mut self.engine, before);
        }
        result
    }

    #[cfg(feature = "backend")]
    pub(crate) fn refresh_lists(&mut self) {
        self.lists.retain(|list| list.has_reader());
        for list in &mut self.lists {
            self.engine.seek(self.engine.head());
            list.refresh(Ok(&mut self.engine));
        }
    }

    /// Decides a command of a log in memory, and appends its events.
    pub(crate) fn dispatch(&mut self, command: &Command) -> Result<Outcome> {
        let now = self.now()?;
        Ok(self.bus.dispatch_checked(&mut self.engine, EPOCH, now, command)?)
    }

    pub(crate) fn now(&self) -> Result<Timestamp> {
        if let Some(clock) = &self.clock {
            return Ok(clock());
        }
        system_time().ok_or(Error::NoClock)
    }
}

/// Returns the time without linking std, which would clash with the panic handler of a `no_std` program.
#[allow(clippy::unnecessary_wraps, reason = "some targets have no clock")]
fn system_time() -> Option<Timestamp> {
    core::cfg_select! {
        feature = "backend" => { Some(everview_driver::date()) }
        unix => {
            let time = rustix::time::clock_gettime(rustix::time::ClockId::Realtime);
            let millis = core::time::Duration::try_from(time).ok()?.as_millis();
            Some(Timestamp::from_millis(millis.try_into().ok()?))
        }
        _ => { None }
    }
}
