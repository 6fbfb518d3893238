//! The engine and the deciders that all clones of an `Everview` share.

use alloc::boxed::Box;
use alloc::rc::Rc;
use core::cell::RefCell;

use everview_core::{CommandBus, Engine, Timestamp};

use crate::{Error, Result};

pub(crate) type SharedState = Rc<RefCell<ClientState>>;

#[derive(Default)]
pub(crate) struct ClientState {
    pub(crate) engine: Engine,
    pub(crate) bus: CommandBus,
    pub(crate) clock: Option<Box<dyn Fn() -> Timestamp>>,
    /// The reason why the rows of a follower cannot be read.
    pub(crate) unready: Option<Error>,
    #[cfg(feature = "backend")]
    pub(crate) session: Option<crate::follow::FollowerSession>,
    /// The live lists of an `Everview` in memory.
    #[cfg(feature = "backend")]
    pub(crate) lists: Vec<crate::follow::BoxedList>,
}

impl ClientState {
    #[allow(clippy::unused_self, reason = "only a feature has followers")]
    pub(crate) const fn is_follower(&self) -> bool {
        core::cfg_select! {
            feature = "backend" => { self.session.is_some() }
            _ => { false }
        }
    }

    #[cfg(feature = "backend")]
    pub(crate) fn refresh_lists(&mut self) {
        self.lists.retain(|list| list.has_reader());
        for list in &mut self.lists {
            self.engine.seek(self.engine.head());
            list.refresh(Ok(&mut self.engine));
        }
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
