//! The state that a session has only for one kind of source.

use super::followed::Followed;
use super::remote::Remote;
use crate::worker::cluster::Cluster;

pub(super) enum Mode {
    /// A file, of which the rest is still read.
    Arriving,
    File {
        was_sorted: bool,
    },
    Simulation(Box<Cluster>),
    Server(Box<Followed>),
}

impl Mode {
    pub(super) fn cluster(&self) -> Option<&Cluster> {
        if let Self::Simulation(cluster) = self { Some(cluster) } else { None }
    }

    pub(super) fn cluster_mut(&mut self) -> Option<&mut Cluster> {
        if let Self::Simulation(cluster) = self { Some(cluster) } else { None }
    }

    pub(super) fn server(&self) -> Option<&Followed> {
        if let Self::Server(server) = self { Some(server) } else { None }
    }

    pub(super) fn server_mut(&mut self) -> Option<&mut Followed> {
        if let Self::Server(server) = self { Some(server) } else { None }
    }

    pub(super) fn remote(&self) -> Option<&Remote> {
        self.server()?.remote.as_ref()
    }

    pub(super) fn remote_mut(&mut self) -> Option<&mut Remote> {
        self.server_mut()?.remote.as_mut()
    }

    pub(super) fn take_remote(&mut self) -> Option<Remote> {
        self.server_mut()?.remote.take()
    }
}
