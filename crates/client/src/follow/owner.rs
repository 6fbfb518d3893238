//! The user to whom a stored command belongs.
//!
//! A node names the user of a token. Before one has, as after a reload without a network, users are
//! told apart by a fingerprint of their login. That grants nothing: the node checks each token.

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use everview_core::Digest;
use everview_core::json::Json;

/// The sender of a command, or the present user of a follower.
#[derive(Debug, Clone, Default)]
pub(super) struct CommandOwner {
    /// Their name, if a node has reported one.
    pub(super) user: Option<String>,
    /// The fingerprint of their login. It is empty without a token, and `None` until there is one.
    pub(super) login: Option<String>,
}

impl CommandOwner {
    /// Returns true if this sender is the present user. `has_node` says that a node has responded.
    pub(super) fn is(&self, present: &Self, has_node: bool) -> bool {
        // Without a token, a cookie may be anybody's.
        let is_tokenless = self.login.as_deref() == Some("");
        if is_tokenless || self.user.is_some() && has_node {
            self.user == present.user
        } else {
            self.login == present.login
        }
    }

    /// Fills in what was unknown when a command of this visit was dispatched. Returns true if there was something.
    pub(super) fn complete(&mut self, present: &Self) -> bool {
        let lacks_login = self.login.is_none() && present.login.is_some();
        let lacks_user =
            self.user.is_none() && present.user.is_some() && self.login == present.login;
        if lacks_login || lacks_user {
            self.clone_from(present);
        }
        lacks_login || lacks_user
    }
}

/// Returns a text that is the same for all tokens of one login, and too short to reveal a key.
pub(super) fn login_fingerprint(token: &str) -> String {
    let token = token.trim();
    if token.is_empty() {
        return String::new();
    }
    let login = issuer_and_subject(token);
    Digest::of(login.as_deref().unwrap_or(token).as_bytes()).to_string().split_off(16)
}

fn issuer_and_subject(token: &str) -> Option<String> {
    let claims = BASE64_URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?;
    let claims = Json::parse(str::from_utf8(&claims).ok()?).ok()?;
    Some([claims.get("iss").map_or("", Json::text), claims.get("sub")?.text()].concat())
}
