//! The HTTP request of a reaction: its templates, the checks of a node, and the request for a row.
//!
//! `template` and `body` fill in values without letting them become syntax. `secrets` limits each
//! secret to its hosts, `client` sends the request, `decoding` reads the body that comes back, and
//! `response` redacts secrets that the receiver repeats. Retries are up to the scheduler.

mod body;
mod client;
mod decoding;
mod response;
mod secrets;
mod template;
#[cfg(test)]
mod tests;

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use everview_sync::definitions::reactions::{Reaction, ReactionAction};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use reqwest::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use reqwest::{Method, Request};
use url::Url;

use super::function::function_name;
use super::settings::{InvalidReaction, ReactionSettings, key_of};
use crate::platform::clock;
use body::WebhookBody;
pub(super) use client::WebhookClient;
pub(super) use response::{MAX_BODY_KIB, MAX_RETRY_AFTER, NoResponse, WebhookResponse};
pub(super) use secrets::NamedSecrets;
pub(super) use template::{RowError, TemplateInputs};
use template::{Template, TemplatePart};

const METHODS: [Method; 5] =
    [Method::POST, Method::PUT, Method::PATCH, Method::DELETE, Method::GET];

/// The headers that say where a request goes or ends, and those of Standard Webhooks.
const OWN_HEADERS: [&str; 9] = [
    "host",
    "connection",
    "content-length",
    "transfer-encoding",
    "upgrade",
    "proxy-authorization",
    "webhook-id",
    "webhook-timestamp",
    "webhook-signature",
];

/// All but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

#[derive(Debug)]
pub(super) struct Webhook {
    method: Method,
    url: Template,
    headers: Vec<(HeaderName, Template)>,
    body: Option<WebhookBody>,
    signing_key: Option<String>,
}

impl Webhook {
    /// Reads the templates of a reaction. Returns none if it sends a command or calls a function.
    pub(super) fn of(reaction: &Reaction) -> Result<Option<Self>, InvalidReaction> {
        let ReactionAction::Post(url) = &reaction.action else { return Ok(None) };
        if function_name(reaction).is_some() {
            return Ok(None);
        }
        let options = &reaction.webhook;
        let name = options.method.as_deref().unwrap_or("POST");
        let method = METHODS.into_iter().find(|it| it.as_str().eq_ignore_ascii_case(name));
        let method = method.ok_or_else(|| {
            InvalidReaction::new(
                "method",
                format!("expected POST, PUT, PATCH, DELETE or GET, found `{name}`"),
            )
        })?;
        let mut headers = Vec::new();
        let mut content_type = "application/json";
        for (name, value) in &options.headers {
            let name = header_name(name, value)?;
            if name == CONTENT_TYPE {
                content_type = value;
            }
            headers.push((name, Template::parse("headers", value)?));
        }
        let body = match &options.body {
            Some(json) => Some(WebhookBody::parse(json, content_type)?),
            None if [Method::GET, Method::DELETE].contains(&method) => None,
            None => Some(WebhookBody::standard(&reaction.name, content_type)?),
        };
        let url = Template::parse("post", url)?;
        Ok(Some(Self { method, url, headers, body, signing_key: options.signing_key.clone() }))
    }

    /// Returns the columns that it names, each after the field of the reaction.
    pub(super) fn columns(&self) -> impl Iterator<Item = (&'static str, &str)> {
        self.templates().flat_map(|it| it.columns().map(|column| (it.field, column)))
    }

    fn templates(&self) -> impl Iterator<Item = &Template> {
        let headers = self.headers.iter().map(|(_, template)| template);
        headers.chain([&self.url]).chain(self.body.iter().flat_map(WebhookBody::templates))
    }

    /// Returns true if its rows go to different URLs.
    pub(super) fn has_url_for_each_row(&self) -> bool {
        self.url.parts.iter().any(TemplatePart::is_data)
    }

    /// Returns true if the template of a header has a secret.
    pub(super) fn names_secret(header: &str) -> bool {
        Template::parse("headers", header).is_ok_and(|it| it.secrets().next().is_some())
    }

    /// Returns the columns in its URL.
    pub(super) fn url_columns(&self) -> impl Iterator<Item = &str> {
        self.url.columns()
    }

    /// Returns the method, the URL and the body for a row.
    pub(super) fn content(
        &self,
        inputs: &TemplateInputs<'_>,
    ) -> Result<(Method, Url, Option<String>), RowError> {
        let body = self.body.as_ref().map(|body| body.render(inputs)).transpose()?;
        Ok((self.method.clone(), self.url_for(inputs)?, body))
    }

    /// Returns an error unless a node may call its host, and send its secrets there.
    pub(super) fn check(
        &self,
        settings: &ReactionSettings,
        secrets: &NamedSecrets,
    ) -> Result<(), InvalidReaction> {
        let mut fixed = String::new();
        for part in &self.url.parts {
            fixed += match part {
                TemplatePart::Text(text) => text,
                TemplatePart::Secret(name) => secrets.get("post", name)?.value(),
                TemplatePart::Data { .. } => break,
            };
        }
        let url = Url::parse(&fixed).ok();
        // A host that has not ended yet would go on with the value.
        let continued = Url::parse(&format!("{fixed}a")).ok();
        let keeps_host = url.as_ref().zip(continued).is_some_and(|(a, b)| a.origin() == b.origin());
        if self.has_url_for_each_row() && !keeps_host {
            let problem = "expected a scheme, a host and `/` before the first value of the row";
            return Err(InvalidReaction::new("post", problem));
        }
        // This comes before any message that quotes the host, which may be a misplaced secret.
        let named = self.templates().flat_map(|it| it.secrets().map(|name| (it.field, name)));
        for (field, name) in named.chain(self.signing_key.as_deref().map(|it| ("signing_key", it)))
        {
            secrets.check_bound(field, name, url.as_ref())?;
        }
        self.own_keys(secrets)?;
        settings
            .allowed(&fixed)
            .map(drop)
            .map_err(|error| InvalidReaction::new("post", error.to_string()))
    }

    /// Returns the keys of its receiver, if that has its own.
    fn own_keys(&self, secrets: &NamedSecrets) -> Result<Option<Vec<Vec<u8>>>, InvalidReaction> {
        let Some(name) = &self.signing_key else { return Ok(None) };
        let keys = secrets.get("signing_key", name)?.value().split(',').map(|it| key_of(it.trim()));
        let problem =
            format!("expected `whsec_` and 24 to 64 bytes in Base64 in the secret `{name}`");
        keys.collect::<Option<_>>().map(Some).ok_or(InvalidReaction::new("signing_key", problem))
    }

    /// Returns the request for a row. [`Webhook::check`] has to pass first.
    pub(super) fn request(
        &self,
        inputs: &TemplateInputs<'_>,
        shared_keys: &[Vec<u8>],
    ) -> Result<Request, RowError> {
        let (method, url, body) = self.content(inputs)?;
        let mut request = Request::new(method, url);
        let mut add = |name: HeaderName, text: String| {
            let mut value =
                HeaderValue::try_from(text).map_err(|_| RowError::Header(name.clone()))?;
            value.set_sensitive(true);
            request.headers_mut().insert(name, value);
            Ok::<_, RowError>(())
        };
        if body.is_some() {
            add(CONTENT_TYPE, "application/json".into())?;
        }
        for (name, template) in &self.headers {
            add(name.clone(), template.render(inputs, str::to_owned)?)?;
        }
        let seconds = clock::now().millis() / 1_000;
        let signed = format!("{}.{seconds}.{}", inputs.id, body.as_deref().unwrap_or_default());
        let sign = |key: &Vec<u8>| {
            let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), signed.as_bytes());
            format!("v1,{}", BASE64_STANDARD.encode(tag))
        };
        let own_keys = self.own_keys(inputs.secrets)?;
        let signatures: Vec<_> =
            own_keys.as_deref().unwrap_or(shared_keys).iter().map(sign).collect();
        add(HeaderName::from_static("webhook-id"), inputs.id.to_string())?;
        add(HeaderName::from_static("webhook-timestamp"), seconds.to_string())?;
        add(HeaderName::from_static("webhook-signature"), signatures.join(" "))?;
        *request.body_mut() = body.map(Into::into);
        Ok(request)
    }

    fn url_for(&self, inputs: &TemplateInputs<'_>) -> Result<Url, RowError> {
        let text = self.url.render(inputs, |it| utf8_percent_encode(it, RESERVED).to_string())?;
        // No encoding keeps such a segment from naming another resource.
        let moving_segments = |url: &str| {
            let segments = url.split(['?', '#']).next().unwrap_or_default().split(['/', '\\']);
            let decoded = segments.map(|it| percent_decode_str(it).decode_utf8_lossy());
            decoded.filter(|it| matches!(&**it, "" | "." | "..")).count()
        };
        if moving_segments(&text) != moving_segments(&self.url.render(inputs, |_| "a".into())?) {
            return Err(RowError::Segment);
        }
        Ok(Url::parse(&text)?)
    }
}

fn header_name(name: &str, value: &str) -> Result<HeaderName, InvalidReaction> {
    let problem = match HeaderName::try_from(name) {
        Err(_) => "is no name of a header",
        Ok(name) if OWN_HEADERS.contains(&name.as_str()) => "is set by the node",
        Ok(name) if name == CONTENT_TYPE && value.contains("{{") => "cannot have a placeholder",
        Ok(_) if HeaderValue::try_from(value).is_err() => "has a control character",
        Ok(name) => return Ok(name),
    };
    Err(InvalidReaction::new("headers", format!("`{name}` {problem}")))
}
