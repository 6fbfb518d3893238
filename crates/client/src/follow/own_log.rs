//! The follower of an `Everview`, through which a page reads that log.

use super::{Follower, FollowerSession};
use crate::handle::Handle;
use crate::host::AnyHost;
use crate::{Everview, Result};

impl Everview {
    /// Returns a follower with a playhead of its own. The clones of the log go on reading and writing.
    pub(crate) fn into_follower(self) -> Result<Follower> {
        let handle: Handle = match self.host {
            AnyHost::Memory(host) => host.handle,
            #[cfg(all(feature = "node", not(target_family = "wasm")))]
            AnyHost::Node(_) => {
                return Err(super::settings::invalid(
                    "expected `Everview::in_memory()`, found a log with a node",
                ));
            }
        };
        let connection = handle.run(FollowerSession::start_in_memory)?;
        Ok(Follower::new(handle, connection))
    }
}
