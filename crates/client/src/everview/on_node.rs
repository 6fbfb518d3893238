//! The constructors and calls that the feature `node` adds to an [`Everview`].

use std::io;
use std::net::ToSocketAddrs;
use std::path::Path;

use everview_core::typed::Rejection;
use everview_core::{Command, Outcome, Position, Read};
use everview_node::log::EventLog;
use everview_node::server::EmbeddedNode;
use serde::de::DeserializeOwned;

use super::{Everview, positions, typed_outcome};
use crate::host::{AnyHost, NodeHost};
use crate::server::{Running, in_blocking_pool};
use crate::{Error, Result};

impl Everview {
    /// Opens the log in a folder, or creates it. `everview serve --data` opens the same folder.
    ///
    /// The log closes with the last clone. It has the last definitions.
    /// Those views that read a view in Rust wait until it is added.
    ///
    /// One process at a time can write it. It stays open and writable after a server on it has stopped.
    ///
    /// # Errors
    ///
    /// When the log cannot be opened, or another process has it open.
    pub fn open(folder: impl AsRef<Path>) -> Result<Self> {
        Ok(Self::of_node(EmbeddedNode::open(folder.as_ref())?))
    }

    /// Uses a log of the program's own, or a [`MemoryLog`](everview_node::log::MemoryLog).
    ///
    /// # Errors
    ///
    /// When the log cannot begin a term.
    pub fn with_log(log: impl EventLog + 'static) -> Result<Self> {
        Ok(Self::of_node(EmbeddedNode::with_log(log)?))
    }

    pub(crate) fn of_node(node: EmbeddedNode) -> Self {
        Self::of_host(AnyHost::Node(NodeHost::new(node)))
    }

    /// Serves commands, views and the dashboard at an address of this machine, until the result is
    /// dropped. To let other machines in, start a [`Server`](crate::Server) and take [`Running::everview`].
    ///
    /// # Errors
    ///
    /// When the address cannot be used, or this is [`Everview::in_memory`], which has no node.
    pub fn serve(&self, address: impl ToSocketAddrs) -> Result<Running> {
        let AnyHost::Node(host) = &self.host else { return Err(Error::NoNode) };
        let address = address.to_socket_addrs()?.next();
        let address = address.ok_or(io::Error::from(io::ErrorKind::AddrNotAvailable))?;
        Ok(Running { node: host.node.serve(address)?, everview: Self::of_host(self.host.clone()) })
    }

    /// Decides a command like [`Everview::dispatch`], without blocking on a disk or a network. If
    /// the future is dropped, the command may still be decided.
    ///
    /// # Errors
    ///
    /// Those of [`Everview::dispatch`].
    pub async fn dispatch_async(&self, command: Command) -> Result<Vec<Position>> {
        positions(self.decide_async(command).await?)
    }

    /// Decides a command like [`Everview::try_dispatch`], without blocking on a disk or a network.
    ///
    /// # Errors
    ///
    /// Those of [`Everview::try_dispatch`].
    pub async fn try_dispatch_async<E: Rejection>(
        &self,
        command: Command,
    ) -> Result<Result<Vec<Position>, E>> {
        typed_outcome(self.decide_async(command).await?)
    }

    async fn decide_async(&self, command: Command) -> Result<Outcome> {
        match &self.host {
            AnyHost::Node(host) => Ok(host.node.dispatch_async(command).await?),
            AnyHost::Memory(_) => self.outcome_of(command),
        }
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
