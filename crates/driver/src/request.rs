//! One request of a client, from its token to the last byte of its response.

use std::rc::Rc;
use std::time::UNIX_EPOCH;

use everview_sync::client::{AnswerHead, ClientInput, Fetch, check_token};
use everview_sync::wire::{EXPIRY_HEADER, RIGHTS_HEADER, SLICE_HEADER, USER_HEADER};

use crate::platform::{self, date, now};
use crate::{Driver, NetworkError, Response, Token, TokenError};

/// The time after which other tasks get a turn while a response is read, in milliseconds.
const TIME_SLICE_MS: i64 = 20;

/// The headers that a client reads as they are.
const HEADERS: [&str; 7] = [
    "content-type",
    USER_HEADER,
    SLICE_HEADER,
    RIGHTS_HEADER,
    EXPIRY_HEADER,
    "everview-cursor",
    "everview-digest",
];

/// The reason why a request has no whole response.
#[derive(Debug, thiserror::Error)]
enum RequestError {
    #[error("there is no token: {0}")]
    Token(TokenError),
    #[error("the request was aborted")]
    Aborted,
    #[error(transparent)]
    Network(#[from] NetworkError),
}

impl Driver {
    pub(crate) async fn make(self: Rc<Self>, fetch: Fetch) {
        let request = fetch.request;
        let error = self.read(fetch).await.err().map(|error| error.to_string());
        self.requests.borrow_mut().remove(&request);
        self.step(ClientInput::End { request, error: error.as_deref() });
    }

    /// Passes the response on to the client.
    async fn read(self: &Rc<Self>, fetch: Fetch) -> Result<(), RequestError> {
        let request = fetch.request;
        let token = match &self.token {
            Token::None => None,
            Token::Fixed(token) => Some(token.clone()),
            Token::Renewed(renew) => Some(renew().await.map_err(RequestError::Token)?),
        };
        self.last_token.replace(token.clone());
        let url = fetch.address.clone();
        self.step(ClientInput::Sent { request });
        if let Some(Err(error)) = token.as_deref().map(check_token) {
            let head = AnswerHead { status: self.refusal_status(), headers: "" };
            self.step(ClientInput::Head { request, head });
            self.step(ClientInput::Bytes { request, bytes: error.to_problem().as_bytes() });
            return Ok(());
        }
        let mut response = self.send(fetch, token.as_deref()).await?;
        let headers = self.read_headers(&response, token.as_deref());
        let status =
            if response.status() == 401 { self.refusal_status() } else { response.status() };
        self.step(ClientInput::Head { request, head: AnswerHead { status, headers: &headers } });
        let is_stream =
            response.header("content-type").is_some_and(|it| it.starts_with("text/event-stream"));
        let mut slice_start = now();
        while let Some(bytes) = response.next().await? {
            if is_stream && self.requests.borrow().contains_key(&request) {
                self.share_connections(&url);
            }
            self.step(ClientInput::Bytes { request, bytes: &bytes });
            if TIME_SLICE_MS <= now().millis_since(slice_start) {
                platform::sleep(0).await;
                slice_start = now();
            }
        }
        Ok(())
    }

    /// Returns the status that the client gets for a refused token.
    fn refusal_status(&self) -> u16 {
        // A function that has given a good token may do so again. So the client gets a status that is not final.
        let may_recover =
            matches!(self.token, Token::Renewed(_)) && self.known_user.borrow().is_some();
        if may_recover { 503 } else { 401 }
    }

    /// Returns the headers that the client reads, and remembers them if they name the user of a token.
    fn read_headers(&self, response: &Response, token: Option<&str>) -> String {
        let headers = header_lines(response);
        if let Some(token) = token.filter(|_| response.header(USER_HEADER).is_some()) {
            self.known_user.replace(Some((token.into(), headers.clone())));
        }
        headers
    }

    /// Returns the response. Before a command, it finds out whose the token or cookie is now.
    async fn send(
        self: &Rc<Self>,
        fetch: Fetch,
        token: Option<&str>,
    ) -> Result<Response, RequestError> {
        let Fetch { request, address, mut headers, body, check, .. } = fetch;
        let login = token.map(|token| ("authorization", format!("Bearer {}", token.trim())));
        if let Some(check) = check {
            let known =
                self.known_user.borrow().clone().filter(|(known, _)| Some(&**known) == token);
            let (status, headers) = if let Some((_, headers)) = known {
                (200, headers)
            } else {
                let response = self.network.send(&check, login.as_slice(), None).await?;
                // The command would get the same.
                if response.status() == 401 {
                    return Ok(response);
                }
                (response.status(), self.read_headers(&response, token))
            };
            self.step(ClientInput::Checked {
                request,
                head: AnswerHead { status, headers: &headers },
            });
        }
        // An aborted task runs on until it waits, and by then the command would have left.
        if !self.requests.borrow().contains_key(&request) {
            return Err(RequestError::Aborted);
        }
        headers.extend(login);
        Ok(self.network.send(&address, &headers, body).await?)
    }
}

/// Returns the headers that the client reads, as [`AnswerHead`] has them.
fn header_lines(response: &Response) -> String {
    let line = |name: &str| Some(format!("{name}: {}\n", response.header(name)?));
    let retry = response.header("retry-after").and_then(|value| retry_seconds(&value));
    let retry = retry.map(|seconds| format!("retry-after: {seconds}"));
    HEADERS.into_iter().filter_map(line).chain(retry).collect()
}

fn retry_seconds(value: &str) -> Option<u64> {
    value.parse().ok().or_else(|| {
        let until = httpdate::parse_http_date(value).ok()?.duration_since(UNIX_EPOCH).ok()?;
        until.as_secs().checked_sub(date().millis().unsigned_abs() / 1_000)
    })
}
