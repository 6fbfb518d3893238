//! Live values and commands of an `Everview` that has a log of its own.
//!
//! There are two such types, with and without a node. Both implement [`OwnLog`], so that `live` and the Leptos
//! hooks are written once.

use everview_core::{Command, Outcome, Position, Selection};
use serde::de::DeserializeOwned;
use tokio::sync::watch;

pub use super::list::AnyList;
use super::list::TypedList;
use super::{Live, LiveRows};
use crate::{Everview, Result};

/// An `Everview`, with or without the feature `node`.
pub trait OwnLog: 'static {
    /// Returns the position of the last event.
    fn last_position(&self) -> Position;

    /// Fills a list with the rows at a position. Without one, it keeps the list current while that has a reader.
    fn watch(&self, at: Option<Position>, list: Box<dyn AnyList + Send>);

    /// Decides a command.
    fn outcome(&self, command: Command) -> Result<Outcome>;
}

/// Returns the rows of a selection at a position, or else always the latest ones.
pub fn live_rows<T: DeserializeOwned + Send + Sync + 'static>(
    log: &dyn OwnLog,
    at: Option<Position>,
    selection: Selection,
) -> Live<LiveRows<T>> {
    let (sender, receiver) = watch::channel(LiveRows::default());
    log.watch(at, Box::new(TypedList::new(selection, sender)));
    Live(receiver)
}

impl OwnLog for Everview {
    fn last_position(&self) -> Position {
        self.head()
    }

    fn watch(&self, at: Option<Position>, mut list: Box<dyn AnyList + Send>) {
        // A list that the engine cannot take gets the error in place of rows.
        if let Err(error) = self.with(|_| Ok(())) {
            return list.refresh(Err(error));
        }
        let _ = self.with(move |state| {
            state.engine.seek(at.unwrap_or(state.engine.head()));
            list.refresh(Ok(&mut state.engine));
            state.lists.retain(|list| list.has_reader());
            state.lists.extend(at.is_none().then_some(list));
            Ok(())
        });
    }

    fn outcome(&self, command: Command) -> Result<Outcome> {
        self.decide(command.into())
    }
}

#[cfg(feature = "leptos")]
pub(crate) use connection::live_connection;

#[cfg(feature = "leptos")]
mod connection {
    use everview_core::Engine;
    use tokio::sync::watch;

    use super::{AnyList, OwnLog};
    use crate::follow::{Connection, Live, Status};
    use crate::{Result, notices};

    /// Returns the state of a log as that of a connection, which is live from the start.
    pub(crate) fn live_connection(log: &dyn OwnLog) -> Live<Connection> {
        let (sender, receiver) = watch::channel(Connection::default());
        log.watch(None, Box::new(ConnectionWatch(sender)));
        Live(receiver)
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
