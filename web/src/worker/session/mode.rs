//! The state that a session has only for one kind of source.

use super::followed::FollowedServer;
use super::page::PageCopy;
use super::remote::RemoteLog;
use crate::worker::cluster::Cluster;

pub(super) enum SessionMode {
    /// A file, of which the rest is still read.
    Arriving,
    File {
        /// True if sorting has moved an event by more than clocks differ.
        was_sorted: bool,
    },
    Simulation(Box<Cluster>),
    Server(Box<FollowedServer>),
    Page(PageCopy),
}

impl SessionMode {
    pub(super) fn cluster(&self) -> Option<&Cluster> {
        if let Self::Simulation(cluster) = self { Some(cluster) } else { None }
    }

    pub(super) fn cluster_mut(&mut self) -> Option<&mut Cluster> {
        if let Self::Simulation(cluster) = self { Some(cluster) } else { None }
    }

    pub(super) fn page(&self) -> Option<&PageCopy> {
        if let Self::Page(copy) = self { Some(copy) } else { None }
    }

    pub(super) fn page_mut(&mut self) -> Option<&mut PageCopy> {
        if let Self::Page(copy) = self { Some(copy) } else { None }
    }

    pub(super) fn server(&self) -> Option<&FollowedServer> {
        if let Self::Server(server) = self { Some(server) } else { None }
    }

    pub(super) fn server_mut(&mut self) -> Option<&mut FollowedServer> {
        if let Self::Server(server) = self { Some(server) } else { None }
    }

    pub(super) fn remote(&self) -> Option<&RemoteLog> {
        self.server()?.remote.as_ref()
    }

    pub(super) fn remote_mut(&mut self) -> Option<&mut RemoteLog> {
        self.server_mut()?.remote.as_mut()
    }

    pub(super) fn take_remote(&mut self) -> Option<RemoteLog> {
        self.server_mut()?.remote.take()
    }
}
