//! Brings the resolutions of both regions to one of them.
//!
//! If each region resolved conflicts by itself, both could pay a refund before either learns of the other.
//! So one region decides: the one that runs the reactions, which resolve conflicts too. The other one passes
//! requests on with their senders' credentials, since its own key may only read. While the regions are apart,
//! its conflicts stay open.

use std::time::Duration;

use reqwest::StatusCode;
use reqwest::header::{CONTENT_TYPE, VIA};
use tokio_rustls::rustls::ClientConfig;

use super::resolution::OpenConflicts;
use crate::platform::http_client::{self, ProxyPolicy};
use crate::services::Services;

/// The `Via` of a request that was passed on. With it, a standby brings the request to its leader instead of
/// redirecting, and regions with different settings do not send it in a circle.
pub(crate) const VIA_REGION: &str = "1.1 everview-region";

/// How long a peer may take for a request. A write waits for up to 10 seconds for its store.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The way to the other region.
pub(super) struct PeerAccess {
    pub(super) urls: Vec<String>,
    pub(super) tls: ClientConfig,
    pub(super) reactions_in: Option<u8>,
}

/// A `POST` that is passed on.
pub(crate) struct ForwardedRequest<'a> {
    /// With its query.
    pub(crate) path: &'a str,
    pub(crate) credential: Option<&'a str>,
    pub(crate) body: &'a str,
}

/// The response of the other region.
pub(crate) struct PeerResponse {
    pub(crate) status: StatusCode,
    pub(crate) body: String,
}

impl PeerAccess {
    async fn ask(
        &self,
        peer: &str,
        request: &ForwardedRequest<'_>,
    ) -> reqwest::Result<PeerResponse> {
        let url = format!("{}{}", peer.trim_end_matches('/'), request.path);
        let builder = http_client::builder(self.tls.clone(), ProxyPolicy::to(&url));
        let client = builder.connect_timeout(CONNECT_TIMEOUT).timeout(RESPONSE_TIMEOUT).build()?;
        let mut post = client.post(url).header(VIA, VIA_REGION);
        if let Some(credential) = request.credential {
            post = post.bearer_auth(credential);
        }
        let post = post.header(CONTENT_TYPE, "application/json").body(request.body.to_owned());
        let response = post.send().await?;
        Ok(PeerResponse { status: response.status(), body: response.text().await? })
    }
}

impl Services {
    /// Returns the number of the other region if that one decides how conflicts end.
    pub(crate) fn other_deciding_region(&self, open: &OpenConflicts) -> Option<u8> {
        let deciding = self.region.peer_access.get()?.reactions_in.or(open.first_region());
        deciding.filter(|_| deciding != self.node.region)
    }

    /// Passes a request on to the first peer that responds. One that has timed out may have decided it, and
    /// the next one then refuses it as resolved.
    ///
    /// Returns the reason of the last failure if none responds.
    pub(crate) async fn forward(
        &self,
        request: &ForwardedRequest<'_>,
    ) -> Result<PeerResponse, String> {
        let mut reason = "this node has no peer".to_owned();
        let Some(access) = self.region.peer_access.get() else { return Err(reason) };
        for peer in &access.urls {
            match access.ask(peer, request).await {
                Ok(response) => return Ok(response),
                Err(error) => reason = http_client::reason(&error),
            }
        }
        Err(reason)
    }
}
