//! Sends events to a running node.

use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use everview_core::{NewEvent, Position};
use everview_node::log::transaction::halves;
use everview_node::log::{ImportOutcome, MovedEvent};
use everview_node::platform::http_client::{self, ProxyPolicy};
use everview_node::platform::logging::printable;
use everview_node::services::reactions::{ImportReceipt, ImportStep};
use everview_sync::definitions;
use everview_sync::wire::USER_HEADER;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use reqwest::blocking::Client;
use reqwest::header::HeaderMap;
use serde::Deserialize as _;
use serde_json::{Value, json};
use tokio_rustls::rustls::ClientConfig;

use super::senders::{LostRow, SenderCheck};
use super::{EventTarget, ImportError};

/// How long a request may take, and for how long one that fails is repeated.
const TIMEOUT: Duration = Duration::from_mins(1);

/// The backoff before a request is repeated, unless the node asks for a longer one.
const RETRY_BACKOFF: Duration = Duration::from_millis(250);

pub(super) struct RunningNode {
    tls: ClientConfig,
    /// It has the route to `leader`.
    client: Client,
    /// The address that was given, and that of the node that takes writes.
    name: String,
    leader: String,
    /// The last event before the import.
    head: u64,
    senders: Option<SenderCheck>,
}

impl RunningNode {
    pub(super) fn open(
        address: &str,
        trust: Option<&Path>,
        own: Option<&[PathBuf]>,
    ) -> Result<Self, ImportError> {
        let name = address.trim_end_matches('/').to_owned();
        let tls = http_client::tls(trust, own)?;
        let client = client_for(&name, &tls)?;
        let mut node = Self { tls, client, leader: name.clone(), name, head: 0, senders: None };
        let response =
            node.client.head(format!("{}/events", node.name)).headers(http_client::key()).send();
        let response = response.map_err(|error| unreachable(&node.name, &error))?;
        let cursor =
            header(response.headers(), "everview-cursor").and_then(|it| it.split_once('.'));
        let head = cursor.and_then(|(_, position)| position.parse().ok());
        node.head = head.ok_or_else(|| node.refused(response.status().as_u16(), &Value::Null))?;
        let importer = header(response.headers(), USER_HEADER)
            .map(|name| percent_decode_str(name).decode_utf8_lossy().into_owned());
        node.senders = SenderCheck::new(definitions::parse(&node.get("/definitions")?)?, importer);
        Ok(node)
    }

    fn set_leader(&mut self, leader: String) -> Result<(), ImportError> {
        if ProxyPolicy::to(&leader) != ProxyPolicy::to(&self.leader) {
            self.client = client_for(&leader, &self.tls)?;
        }
        self.leader = leader;
        Ok(())
    }

    fn get(&self, route: &str) -> Result<String, ImportError> {
        let client = client_for(&self.name, &self.tls)?;
        let request = client.get(format!("{}{route}", self.name)).headers(http_client::key());
        let response = request.send().and_then(|it| Ok((it.status(), it.bytes()?)));
        let (status, body) = response.map_err(|it| unreachable(&self.name, &it))?;
        if !status.is_success() {
            let problem = serde_json::from_slice(&body).unwrap_or_default();
            return Err(self.refused(status.as_u16(), &problem));
        }
        Ok(String::from_utf8_lossy(&body).into())
    }

    fn failed(&self, problem: String) -> ImportError {
        ImportError::Node { node: self.name.clone(), problem }
    }

    fn refused(&self, status: u16, problem: &Value) -> ImportError {
        let detail = match status {
            401 | 403 => {
                "put the key of a writer that is not limited into the variable EVERVIEW_KEY"
            }
            _ => problem["detail"].as_str().unwrap_or("expected an Everview node that is ready"),
        };
        self.failed(format!("answers {status}: {}", printable(detail)))
    }

    /// Posts lines of JSON until there is a response that would not change. Returns its status and
    /// its JSON.
    fn post(&mut self, route: &str, lines: &str) -> Result<(u16, Value), ImportError> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let key = http_client::key();
            let has_key = !key.is_empty();
            let request = self
                .client
                .post(format!("{}{route}", self.leader))
                .headers(key)
                .body(lines.to_owned());
            let response = request.header("content-type", "application/x-ndjson").send();
            let response =
                response.and_then(|it| Ok((it.status(), it.headers().clone(), it.bytes()?)));
            let may_repeat = Instant::now() < deadline;
            let (status, headers, body) = match response {
                Ok(response) => response,
                Err(error) if !may_repeat => return Err(unreachable(&self.name, &error)),
                Err(_) => {
                    self.set_leader(self.name.clone())?;
                    thread::sleep(RETRY_BACKOFF);
                    continue;
                }
            };
            let asked = header(&headers, "retry-after").and_then(|seconds| seconds.parse().ok());
            match (status.as_u16(), header(&headers, "location")) {
                // A node passes a write with a key on itself, so the key goes to no other address.
                (307, Some(leader)) if may_repeat && !has_key => {
                    self.set_leader(leader.trim_end_matches(route).into())?;
                }
                (429 | 502..=504, _) if may_repeat => {}
                (status, _) => {
                    return Ok((status, serde_json::from_slice(&body).unwrap_or_default()));
                }
            }
            thread::sleep(
                asked.map_or(RETRY_BACKOFF, Duration::from_secs).clamp(RETRY_BACKOFF, TIMEOUT),
            );
        }
    }
}

impl EventTarget for RunningNode {
    fn needs_check(&self) -> bool {
        self.senders.is_some()
    }

    fn check(&self, events: &mut dyn Iterator<Item = NewEvent>) -> Result<(), ImportError> {
        let Some(senders) = &self.senders else { return Ok(()) };
        let rows_of = |view: &str| {
            self.get(&format!(
                "/views/{}?format=ndjson",
                utf8_percent_encode(view, NON_ALPHANUMERIC)
            ))
        };
        match senders.lost_row(events, rows_of)? {
            Some(LostRow { view, row }) => {
                Err(ImportError::LosesSenders { view, row: printable(&row) })
            }
            None => Ok(()),
        }
    }

    fn announce(&mut self, step: &ImportStep) -> Result<ImportReceipt, ImportError> {
        let (status, response) = self.post("/imports", &json!(step).to_string())?;
        match status {
            200 => {
                ImportReceipt::deserialize(&response).map_err(|_| self.refused(status, &response))
            }
            403 => Err(self.failed(
                "answers 403 to POST /imports: EVERVIEW_KEY needs the key of a writer, or for \
                 --overdue of an operator"
                    .into(),
            )),
            _ => Err(self.refused(status, &response)),
        }
    }

    fn append(&mut self, events: &[MovedEvent]) -> Result<Vec<ImportOutcome>, ImportError> {
        let lines: Vec<&str> = events.iter().map(|moved| moved.json.as_str()).collect();
        let (status, response) = self.post("/events", &lines.join("\n"))?;
        let detail = response["detail"].as_str().unwrap_or("the answer is 413").to_owned();
        let positions = response["positions"].as_array().filter(|all| all.len() == events.len());
        match (status, positions, events) {
            (200 | 201, Some(positions), _) => {
                let stored = |position: &Value| {
                    let position = position.as_u64().unwrap_or_default();
                    let is_new = self.head < position;
                    ImportOutcome::Stored { position: Position::new(position), version: 0, is_new }
                };
                Ok(positions.iter().map(stored).collect())
            }
            (409 | 410 | 413 | 422, _, [_, _, ..]) => {
                let (first, second) = halves(events, |moved| &moved.json);
                Ok([self.append(first)?, self.append(second)?].concat())
            }
            (410, ..) => Ok(vec![ImportOutcome::Erased]),
            (409 | 422, ..) if response["code"].is_string() => {
                Ok(vec![ImportOutcome::Refused(detail)])
            }
            (413, _, [moved]) => Err(ImportError::too_large(moved, &detail)),
            _ => Err(self.refused(status, &response)),
        }
    }
}

fn client_for(node: &str, tls: &ClientConfig) -> Result<Client, ImportError> {
    let builder = http_client::builder(tls.clone(), ProxyPolicy::to(node));
    http_client::blocking(builder, Some(TIMEOUT)).map_err(|error| unreachable(node, &error))
}

fn unreachable(node: &str, error: &reqwest::Error) -> ImportError {
    let problem = format!(
        "did not answer: {}. Name the running node with --node, and its certificate with --trust",
        http_client::reason(error)
    );
    ImportError::Node { node: node.to_owned(), problem }
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}
