//! The live values of an `Everview`, which has a log of its own.

use everview_core::{Position, Selection};
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use super::list::TypedList;
use super::{Live, LiveRows};
use crate::Everview;
use crate::host::{Host as _, on_host};

impl Everview {
    /// Returns the rows of a selection at a position, or else always the latest ones.
    pub(crate) fn live_at<T: DeserializeOwned + Send + Sync + 'static>(
        &self,
        at: Option<Position>,
        selection: Selection,
    ) -> Live<LiveRows<T>> {
        let (sender, receiver) = watch::channel(LiveRows::default());
        on_host!(self.watch(at, Box::new(TypedList::new(selection, sender))));
        Live(receiver)
    }
}

#[cfg(feature = "leptos")]
mod connection {
    use everview_core::Engine;
    use tokio::sync::watch;

    use crate::follow::list::AnyList;
    use crate::follow::{Connection, Live, Status};
    use crate::host::{Host as _, on_host};
    use crate::{Everview, Result, notices};

    impl Everview {
        /// Returns the state of the log as that of a connection, which is live from the start.
        pub(crate) fn live_connection(&self) -> Live<Connection> {
            let (sender, receiver) = watch::channel(Connection::default());
            on_host!(self.watch(None, Box::new(ConnectionWatch(sender))));
            Live(receiver)
        }
    }

    struct ConnectionWatch(watch::Sender<Connection>);

    impl AnyList for ConnectionWatch {
        fn refresh(&mut self, engine: Result<&mut Engine>) {
            self.0.send_modify(|now| match engine {
                Ok(engine) => {
                    (now.status, now.is_ready) = (Status::Live, true);
                    (now.position, now.head) = (engine.head(), engine.head());
                    now.notices = notices::of_rows(engine).collect();
                }
                Err(error) => now.close(error),
            });
        }

        fn has_reader(&self) -> bool {
            !self.0.is_closed()
        }
    }
}
