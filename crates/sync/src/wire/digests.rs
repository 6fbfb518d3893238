//! The digests by which a node with views in Rust and its followers compare single views.
//!
//! A follower may lack such a view, or have another version of its projector, so one digest of all
//! views says nothing.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use everview_core::json::{Json, quote};
use everview_core::{Digest, Engine, View};

use super::{NodeHeartbeat, bits};

/// The digest of each view by its name: the member `digests` of a heartbeat.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ViewDigests(Vec<(String, Digest)>);

impl ViewDigests {
    /// Returns the digests that can be compared, or `None` if the engine has no projector.
    pub fn of(engine: &Engine) -> Option<Self> {
        projected_views(engine).next()?;
        let is_comparable = |view: &View<'_>| {
            engine.building().is_none() && engine.basis(&[view.name()]).failed().is_none()
        };
        let views = engine.views().filter(is_comparable);
        Some(Self(views.map(|view| (view.name().into(), view.digest())).collect()))
    }

    pub(super) fn from_json(json: Json<'_>) -> Self {
        let digests = json.members().filter_map(|(name, digest)| {
            Some((name.into(), Digest::from_u128(bits(&digest.as_str()?)?)))
        });
        Self(digests.collect())
    }

    pub(crate) fn get(&self, view: &str) -> Option<Digest> {
        self.0.iter().find(|(name, _)| name == view).map(|(_, digest)| *digest)
    }
}

/// Appends a heartbeat to `out` in the format of server-sent events.
pub fn write_heartbeat(pulse: &NodeHeartbeat, digests: Option<&ViewDigests>, out: &mut String) {
    out.push_str("event: heartbeat\ndata: {");
    pulse.write_members(out);
    if let Some(ViewDigests(digests)) = digests {
        out.push_str(",\"digests\":{");
        for (index, (name, digest)) in digests.iter().enumerate() {
            out.push_str(if index == 0 { "" } else { "," });
            quote(name, out);
            // Writing to a String cannot fail.
            let _ = write!(out, ":\"{digest}\"");
        }
        out.push('}');
    }
    out.push_str("}\n\n");
}

/// Returns the views that a projector computes, and no definition.
pub fn projected_views(engine: &Engine) -> impl Iterator<Item = View<'_>> {
    engine.views().filter(|view| engine.definitions().view(view.name()).is_none())
}

/// Returns a digest of a view's columns, and of those among some event types that it reads.
pub fn view_signature(engine: &Engine, view: View<'_>, types: &[String]) -> Digest {
    let basis = engine.basis(&[view.name()]);
    let mut text = String::new();
    for name in view.columns().iter().chain(types.iter().filter(|name| basis.reads(name))) {
        quote(name, &mut text);
    }
    Digest::of(text.as_bytes())
}
