//! Sharing a place: what a link can carry, capsules as links, and the comparison at the receiver.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use everview_protocol::session::{SeenDigest, Source, Verdict};

use super::format::{counted, position};
use super::place::Place;

#[cfg(test)]
mod tests;

/// The longest link that other programs pass on whole.
const MAX_LINK_LENGTH: usize = 6_000;

/// The result of **Copy link**.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LinkOffer {
    /// A link carries the place.
    Link {
        url: String,
        /// Says for whom it opens, and what it holds.
        words: &'static str,
    },
    /// Only a capsule carries the place, for this reason.
    CapsuleOnly(&'static str),
}

impl LinkOffer {
    /// Returns the offer for the URL of a place. `has_commands` is true if this tab has sent any to the source.
    pub(crate) fn of(url: String, source: &Source, has_commands: bool) -> Self {
        let words = match source {
            _ if source.page().is_some() => {
                return Self::CapsuleOnly("No link can carry this: only your page has its events.");
            }
            _ if source.is_simulated() && has_commands => {
                return Self::CapsuleOnly(
                    "No link can carry this: you have sent commands to the simulation.",
                );
            }
            _ if MAX_LINK_LENGTH < url.len() => {
                return Self::CapsuleOnly(
                    "No link can carry this: with your views and what-if, it would be too long.",
                );
            }
            Source::File { url: None, .. } => {
                "The link shows what you see to someone who has the same file. It holds your views and what-if, but not the file."
            }
            Source::File { url: Some(_), .. } => {
                "The link shows what you see to everyone who can reach the file’s address. It holds your views and what-if."
            }
            Source::Server { .. } => {
                "The link shows what you see to everyone who may read this server. It holds your views and what-if, but no key."
            }
            Source::Simulation { .. } | Source::Scenario { .. } => {
                "The link plays the same simulation for everyone, and shows what you see."
            }
        };
        Self::Link { url, words }
    }
}

/// The comparison of what a receiver sees with what the sender saw.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Comparison {
    pub(crate) is_reproduced: bool,
    /// The verdict in a few words.
    pub(crate) label: String,
    pub(crate) sentence: String,
}

impl Comparison {
    /// Compares the digest that is shown with that of a place. A capsule adds its verdict on the
    /// whole log. Returns nothing if the sender left no digest.
    pub(crate) fn of(place: &Place, found: &SeenDigest, capsule: Option<Verdict>) -> Option<Self> {
        let seen = place.expected();
        let views = if place.route.fork.is_some() { "The what-if’s views" } else { "The views" };
        let at = position(found.position);
        Some(match (capsule, seen) {
            (Some(Verdict::Diverged { after, at, reason }), _) => {
                let label = if after + 1 == at {
                    format!("diverged at event {}", position(at))
                } else {
                    format!("diverged between events {} and {}", position(after + 1), position(at))
                };
                Self::diverged(
                    label,
                    format!("The events or views are not the sender’s: {reason}."),
                )
            }
            (_, Some(seen)) if seen.position != found.position => {
                let wanted = position(seen.position);
                let sentence = format!("The sender was at {wanted}, but these events end at {at}.");
                Self::diverged("diverged".into(), sentence)
            }
            (_, Some(seen)) if seen != found => {
                let sentence = format!("{views} at {at} are not those that the sender saw.");
                Self::diverged("diverged".into(), sentence)
            }
            (Some(Verdict::Reproduced { positions, .. }), seen) => {
                let shown =
                    seen.map(|_| format!("{views} at {at} are those that the sender saw. "));
                let positions = counted(positions, "position");
                let shown = shown.unwrap_or_default();
                Self::reproduced(format!("{shown}The log’s views are the same at {positions}."))
            }
            (None, Some(_)) => {
                Self::reproduced(format!("{views} at {at} are those that the sender saw."))
            }
            (None, None) => return None,
        })
    }

    fn reproduced(sentence: String) -> Self {
        Self { is_reproduced: true, label: "reproduced".into(), sentence }
    }

    const fn diverged(label: String, sentence: String) -> Self {
        Self { is_reproduced: false, label, sentence }
    }
}

/// Returns a link to a capsule from this page's URL, unless it would be too long.
pub(crate) fn link(base: &str, capsule: &[u8]) -> Option<String> {
    let page = base.split('#').next().unwrap_or_default();
    let link = || format!("{page}#/?src=capsule:{}", text_from_bytes(capsule));
    (capsule.len() < MAX_LINK_LENGTH).then(link).filter(|link| link.len() <= MAX_LINK_LENGTH)
}

/// Encodes bytes for a URL.
pub(crate) fn text_from_bytes(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

/// Decodes bytes, unless the text is malformed.
pub(crate) fn bytes_from_text(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text).ok()
}
