//! Sends the requests of reactions, with the roots and the proxy of the system.

use std::time::Duration;

use reqwest::{Client, Request};
use url::{Host, Url};

use super::NoResponse;
use crate::client;

#[derive(Clone)]
pub(in crate::reactions) struct WebhookClient {
    proxied: Client,
    /// For loopback, which would be another machine's behind a proxy.
    direct: Client,
}

impl WebhookClient {
    pub(in crate::reactions) fn new(timeout: Duration) -> Result<Self, NoResponse> {
        let tls = client::tls(None, None).map_err(|it| NoResponse::NotReached(it.to_string()))?;
        let builder = || client::builder(tls.clone()).timeout(timeout);
        Ok(Self { proxied: builder().build()?, direct: builder().no_proxy().build()? })
    }

    pub(in crate::reactions) async fn send(
        &self,
        request: Request,
    ) -> Result<reqwest::Response, NoResponse> {
        let client = if is_loopback(request.url()) { &self.direct } else { &self.proxied };
        Ok(client.execute(request).await?)
    }
}

pub(super) fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}
