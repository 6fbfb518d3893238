//! The calls of an [`Everview`] that do not block an executor.

use everview_client::{positions, typed_outcome};
use everview_core::command::Envelope;
use everview_core::typed::Rejection;
use everview_core::{Position, Read};
use serde::de::DeserializeOwned;

use super::{Everview, Result};
use crate::server::in_blocking_pool;

impl Everview {
    /// Decides a command like [`Everview::dispatch`], without blocking. If the future is dropped, the
    /// command may still be decided.
    ///
    /// # Errors
    ///
    /// Those of [`Everview::dispatch`].
    pub async fn dispatch_async(&self, command: impl Into<Envelope>) -> Result<Vec<Position>> {
        Ok(positions(self.node().writer.dispatch(command).await?)?)
    }

    /// Decides a command like [`Everview::try_dispatch`], without blocking.
    ///
    /// # Errors
    ///
    /// Those of [`Everview::try_dispatch`].
    pub async fn try_dispatch_async<E: Rejection>(
        &self,
        command: impl Into<Envelope>,
    ) -> Result<Result<Vec<Position>, E>> {
        Ok(typed_outcome(self.node().writer.dispatch(command).await?)?)
    }

    /// Returns rows like [`Everview::query`], without blocking. It needs a Tokio runtime.
    ///
    /// # Errors
    ///
    /// When the read is invalid, or a row is no `T`.
    pub async fn query_async<T: DeserializeOwned + Send + 'static>(
        &self,
        read: Read,
    ) -> Result<Vec<T>> {
        self.run_async(|everview| everview.query(read)).await
    }

    /// Makes any blocking calls on a clone of this handle, in the blocking pool of the caller's Tokio
    /// runtime.
    ///
    /// # Errors
    ///
    /// Those of `calls`.
    pub async fn run_async<T: Send + 'static>(
        &self,
        calls: impl FnOnce(&mut Self) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let mut everview = self.clone();
        in_blocking_pool(move || calls(&mut everview)).await
    }
}
