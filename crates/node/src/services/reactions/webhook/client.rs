//! Sends the requests of reactions, with the roots and the proxy of the system.

use std::time::Duration;

use reqwest::{Client, Request};

use super::NoResponse;
use crate::platform::http_client::{self, ProxyPolicy};

#[derive(Clone)]
pub(in crate::services::reactions) struct WebhookClient {
    proxied: Client,
    /// For loopback, which would be another machine's behind a proxy.
    direct: Client,
}

impl WebhookClient {
    pub(in crate::services::reactions) fn new(timeout: Duration) -> Result<Self, NoResponse> {
        let tls =
            http_client::tls(None, None).map_err(|it| NoResponse::NotReached(it.to_string()))?;
        let build = |route| http_client::builder(tls.clone(), route).timeout(timeout).build();
        Ok(Self { proxied: build(ProxyPolicy::Proxied)?, direct: build(ProxyPolicy::Direct)? })
    }

    pub(in crate::services::reactions) async fn send(
        &self,
        request: Request,
    ) -> Result<reqwest::Response, NoResponse> {
        let client = match ProxyPolicy::to(request.url().as_str()) {
            ProxyPolicy::Direct => &self.direct,
            ProxyPolicy::Proxied => &self.proxied,
        };
        Ok(client.execute(request).await?)
    }
}
