//! The place: everything that decides what a person sees.
//!
//! The address bar, a copied link and a capsule all hold the text of a [`Place`]. Its route names
//! the source, the screen, the playhead and the selection. Its setup has the mapping, the
//! definitions, the boards and the what-if. A capsule has these beside the place, with the events.
//! Links within the page hold only a route, since they stay in the open setup.

use core::fmt;

use everview_core::Digest;
use everview_protocol::session::{ExpectedLink, SeenDigest, SessionState, place_field};

use super::route::Route;

#[cfg(test)]
mod tests;

/// The number of characters of a signature.
const SIGNATURE_LENGTH: usize = 8;

/// Where a person is.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) route: Route,
    /// The setup as the worker encodes it; empty if the source brings all of it.
    pub(crate) setup: String,
    /// The digest that was shown; none at the head of a source that goes on.
    pub(crate) seen: Option<SeenDigest>,
    /// The mark by which a browser recognises a URL from its own address bar.
    pub(crate) signature: Option<String>,
}

impl Place {
    /// Returns the place of a route in an open session.
    pub(crate) fn of(route: Route, setup: String, session: &SessionState) -> Self {
        let is_live = session.is_following && session.source.goes_on() && session.fork.is_none();
        let is_fixed = !is_live && session.source.page().is_none();
        let seen = is_fixed.then(|| SeenDigest::of(session));
        Self { route, setup, seen, signature: None }
    }

    /// Marks the place as one of the browser that has this secret.
    pub(crate) fn signed(self, secret: &str) -> Self {
        let signature = self.is_more_than_route().then(|| self.signature_by(secret));
        Self { signature, ..self }
    }

    /// Returns what the browser with this secret opens for the place.
    ///
    /// A reload or a browser's bookmark leads to the person's workspace as it is now, and not as it
    /// was when the URL was written. Only the what-if is taken from such a URL.
    pub(crate) fn received_by(self, secret: &str) -> Self {
        if self.signature != Some(self.signature_by(secret)) {
            Self { signature: None, ..self }
        } else if self.route.fork.is_some() {
            Self { seen: None, ..self }
        } else {
            self.route.into()
        }
    }

    /// Returns true if there is a setup to apply, or a digest to compare.
    pub(crate) const fn is_more_than_route(&self) -> bool {
        !self.setup.is_empty() || self.seen.is_some()
    }

    /// Returns the position to show. A source may have grown since the sender saw its end.
    pub(crate) fn position(&self) -> Option<u64> {
        self.route.at.or(self.seen.as_ref().map(|seen| seen.position))
    }

    /// Returns the digest to compare, unless somebody has typed another position into the URL.
    pub(crate) fn expected(&self) -> Option<&SeenDigest> {
        self.seen.as_ref().filter(|seen| self.position() == Some(seen.position))
    }

    /// Returns the worker's part in opening a place that was received.
    pub(crate) fn to_link(&self) -> ExpectedLink {
        ExpectedLink {
            setup: self.setup.clone(),
            position: self.position(),
            is_own: self.signature.is_some(),
            is_open: false,
        }
    }

    fn signature_by(&self, secret: &str) -> String {
        let digest = Digest::of([secret, &self.setup].concat().as_bytes()).to_string();
        digest.chars().take(SIGNATURE_LENGTH).collect()
    }
}

impl From<Route> for Place {
    fn from(route: Route) -> Self {
        Self { route, ..Self::default() }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let route = self.route.to_string();
        f.write_str(&route)?;
        let mut separator = if route.contains('?') { '&' } else { '?' };
        let mut field = |name: &str, value: &dyn fmt::Display| {
            write!(f, "{}{name}={value}", core::mem::replace(&mut separator, '&'))
        };
        if let Some(seen) = &self.seen {
            field("seen", seen)?;
        }
        if let Some(signature) = &self.signature {
            field("own", signature)?;
        }
        // It comes last, so that a link that is cut short still has the digest to notice that.
        if self.setup.is_empty() { Ok(()) } else { field("with", &self.setup) }
    }
}

/// Ignores everything that is unknown, as a route does.
impl From<&str> for Place {
    fn from(text: &str) -> Self {
        let field = |name| place_field(text, name);
        Self {
            route: Route::from(text),
            setup: field("with").unwrap_or_default().into(),
            seen: SeenDigest::in_place(text),
            signature: field("own").map(Into::into),
        }
    }
}
