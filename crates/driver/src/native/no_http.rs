//! The network of a program that follows only a backend, which makes its own requests.

use std::future::{Ready, ready};

pub(crate) struct NoNetwork;

pub(crate) enum NoResponse {}

#[derive(Debug, thiserror::Error)]
#[error("a node can be followed only with the feature `follow`")]
pub(crate) struct NoHttp;

#[expect(clippy::unused_self, reason = "the others have a state")]
impl NoNetwork {
    pub(crate) const fn new() -> Self {
        Self
    }

    pub(crate) fn send(
        &self,
        _: &str,
        _: &[(&str, String)],
        _: Option<String>,
    ) -> Ready<Result<NoResponse, NoHttp>> {
        ready(Err(NoHttp))
    }
}

#[expect(clippy::uninhabited_references, reason = "nothing can call these")]
impl NoResponse {
    pub(crate) const fn status(&self) -> u16 {
        match *self {}
    }

    pub(crate) const fn header(&self, _: &str) -> Option<String> {
        match *self {}
    }

    pub(crate) const fn next(&mut self) -> Ready<Result<Option<Vec<u8>>, NoHttp>> {
        match *self {}
    }
}
