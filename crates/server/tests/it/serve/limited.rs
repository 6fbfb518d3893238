//! Keys and tokens that open only some streams and views.

mod caused;
mod effects;
mod leaks;
mod memory;
mod reading;
mod rules;
mod slices;
mod stale;
mod widening;

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use everview_client::Running;
use everview_core::orders::Orders;
use everview_node::log::LogKeys;
use everview_server::Server;
use jsonwebtoken::{EncodingKey, Header, encode};
use serde_json::{Value, json};
use tempfile::TempDir;

const SECRET: &str = "a secret of the issuer and of the node";
const TOKENS: &str = "[tokens]\nissuer = 'login'\naudience = 'shop'\nalgorithm = 'HS256'\nkeys = 'secret'\n\
     roles = { user = 'user', viewer = 'viewer', writer = 'writer', operator = 'operator', admin = 'admin' }\n\
     claims.groups = 'teams'\n";
const PLACE: &str = r#"{"customer":"Ada","region":"north"}"#;

/// An encrypted node that decides the commands of the shop, and asks for keys or tokens.
struct Shop {
    running: Running,
    folder: TempDir,
}

impl Shop {
    /// Starts a node. `keys` are the keys of its access file.
    fn start(keys: &str, views: &str) -> Self {
        Self::open(Self::folder(keys), views)
    }

    /// Returns a folder with the files that a node needs.
    fn folder(keys: &str) -> TempDir {
        let folder = tempfile::Builder::new().prefix("MARK-folder").tempdir().unwrap();
        fs::write(folder.path().join("secret"), SECRET).unwrap();
        fs::write(folder.path().join("access.toml"), [keys, TOKENS].concat()).unwrap();
        LogKeys::add(&folder.path().join("log.keys")).unwrap();
        folder
    }

    fn open(folder: TempDir, views: &str) -> Self {
        Self::open_with(folder, views, |server| server)
    }

    fn open_with(folder: TempDir, views: &str, settings: fn(Server) -> Server) -> Self {
        let file = |name| folder.path().join(name);
        let server = Server::new(file("data")).listen(([127, 0, 0, 1], 0).into());
        let server = server.access(file("access.toml")).log_keys(file("log.keys"));
        let server = server.commands(|bus| bus.register(Orders).unwrap());
        Self { running: settings(server).first_definitions(views).start().unwrap(), folder }
    }

    /// Stops the node, which ends all answers.
    fn stop(self) -> TempDir {
        self.running.stop();
        self.folder
    }

    /// Sends a request such as `GET /views`. `headers` are whole lines.
    fn begin(&self, key: &str, request: &str, headers: &str, body: &str) -> TcpStream {
        let mut stream = TcpStream::connect(self.running.address()).unwrap();
        stream.set_read_timeout(Some(Duration::from_mins(1))).unwrap();
        let text = format!(
            "{request} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n{headers}\
             authorization: Bearer {key}\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(text.as_bytes()).unwrap();
        stream
    }

    /// Returns all bytes of the answer to a request.
    fn ask(&self, key: &str, request: &str, headers: &str, body: &str) -> String {
        rest_of(self.begin(key, request, headers, body))
    }

    /// Returns the status and the JSON of the answer to a request.
    fn json(&self, key: &str, request: &str, headers: &str, body: &str) -> (u16, Value) {
        let answer = self.ask(key, request, headers, body);
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        (head[9..12].parse().unwrap(), serde_json::from_str(body).unwrap())
    }

    /// Sends a command such as `PlaceOrder?stream=o-1`, with an idempotency key unless it is empty.
    fn command(&self, by: &str, command: &str, key: &str, data: &str) -> (u16, Value) {
        let key =
            if key.is_empty() { String::new() } else { format!("idempotency-key: {key}\r\n") };
        self.json(by, &format!("POST /commands/{command}"), &key, data)
    }

    fn first_id(&self, stream: &str) -> String {
        let answer = self.ask(&admin(), &format!("GET /streams/{stream}/events"), "", "");
        answer.split("\"id\":\"").nth(1).unwrap().split('"').next().unwrap().into()
    }
}

fn rest_of(mut stream: TcpStream) -> String {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).unwrap();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Returns an admin's token with some more claims.
fn token(mut claims: Value) -> String {
    let usual = json!({
        "iss": "login", "aud": "shop", "sub": "ann", "role": "admin", "exp": u32::MAX,
    });
    for (name, value) in usual.as_object().unwrap() {
        claims.as_object_mut().unwrap().entry(name).or_insert_with(|| value.clone());
    }
    let secret = EncodingKey::from_secret(SECRET.as_bytes()).unwrap();
    encode(&Header::default(), &claims, &secret).unwrap()
}

fn admin() -> String {
    token(json!({}))
}

#[test]
fn a_limited_key_cannot_take_idempotency_keys_from_other_streams() {
    let shop = Shop::start("", super::ORDERS);
    let [ann, bob] = ["ann-*", "bob-*"].map(|streams| token(json!({ "streams": [streams] })));
    let pay = r#"{"method":"card"}"#;
    let sent = [
        (&ann, "PlaceOrder?stream=ann-1", "k-1", PLACE, 200),
        (&ann, "PayOrder?stream=ann-1", "k-2", pay, 422),
        (&admin(), "PlaceOrder?stream=order-1", "k-1", PLACE, 200),
        (&admin(), "PlaceOrder?stream=order-2", "k-2", PLACE, 200),
        (&bob, "PlaceOrder?stream=bob-1", "k-1", PLACE, 200),
        (&bob, "PlaceOrder?stream=bob-2", "k-2", PLACE, 200),
    ];

    let first = sent.map(|(by, command, key, data, _)| shop.command(by, command, key, data));

    assert_eq!(
        first.clone().map(|(status, _)| status),
        sent.map(|(.., status)| status),
        "{first:?}"
    );
    assert_eq!(
        ["ann-1", "order-2"].map(|name| shop.first_id(name)),
        ["command/k-1/1", "command/k-2/1"]
    );
    for id in ["order-1", "bob-1"].map(|name| shop.first_id(name)) {
        assert!(everview_core::command::is_event_of("k-1", &id), "{id}");
    }
    let item = r#"{"sku":"tea","quantity":1,"price_cents":450}"#;
    assert_eq!(shop.command(&ann, "AddItem?stream=ann-1", "", item).0, 200);
    let shop = Shop::open(shop.stop(), super::ORDERS);
    assert_eq!(sent.map(|(by, command, key, data, _)| shop.command(by, command, key, data)), first);
    for (by, command) in [(&ann, "AddItem?stream=ann-1"), (&admin(), "AddItem?stream=order-2")] {
        assert_eq!(shop.command(by, command, "k-1", item).1["code"], "key-reused");
    }
    shop.stop();
}

#[test]
fn a_rejection_holds_when_its_sender_has_become_limited() {
    let shop = Shop::start("", super::ORDERS);
    let pay = |by: &str| shop.command(by, "PayOrder?stream=o-1", "k-1", r#"{"method":"card"}"#);
    let rejected = pay(&admin());
    assert_eq!(shop.command(&admin(), "PlaceOrder?stream=o-1", "", PLACE).0, 200);

    assert_eq!(pay(&token(json!({ "streams": ["o-1"] }))), rejected);
    shop.stop();
}

#[test]
fn an_event_cannot_take_the_id_of_a_command_on_another_stream() {
    let shop = Shop::start("", super::ORDERS);
    let ann = token(json!({ "streams": ["mine"] }));
    let post = |by: &str, source: &str, id: &str| {
        let event = json!({ "id": id, "source": source, "type": "Noted" }).to_string();
        shop.json(by, "POST /streams/mine/events", "", &event)
    };

    for (stream, key, id) in [("o-1", "", "stream/o-1/1"), ("o-2", "k-1", "command/k-1/1")] {
        assert_eq!(post(&ann, "/shop", id).1["code"], "name-reserved");
        assert_eq!(post(&ann, "/notes", id).0, 201, "no decider has this source");
        assert_eq!(post(&admin(), "/shop", id).0, 201);
        let placed = shop.command(&admin(), &format!("PlaceOrder?stream={stream}"), key, PLACE);
        assert_eq!(placed.0, 200, "{placed:?}");
    }
    shop.stop();
}

#[test]
fn a_limited_key_is_not_told_where_an_id_is_taken() {
    let shop = Shop::start("", super::ORDERS);
    let post = |by: &str, stream: &str| {
        let event = r#"{"id":"1","source":"/notes","type":"Noted"}"#;
        shop.json(by, &format!("POST /streams/{stream}/events"), "", event)
    };
    let position = post(&admin(), "other").1["positions"][0].clone();

    let (status, problem) = post(&token(json!({ "streams": ["mine"] })), "mine");

    assert_eq!((status, problem.get("position")), (409, None));
    assert!(!problem["detail"].as_str().unwrap().contains(&position.to_string()), "{problem}");
    assert_eq!(post(&admin(), "mine").1["position"], position);
    shop.stop();
}

#[test]
fn only_a_key_that_is_not_limited_is_told_why_a_node_fails() {
    let folder = Shop::start("", super::ORDERS).stop();
    let log = rusqlite::Connection::open(folder.path().join("data/log/log.sqlite")).unwrap();
    log.execute("UPDATE events SET version = 9", []).unwrap();
    drop(log);
    let shop = Shop::open(folder, super::ORDERS);
    let ann = token(json!({ "streams": ["mine"] }));

    for (request, headers, body) in [
        ("GET /readyz", "", ""),
        ("GET /trafficz", "", ""),
        ("GET /streams/mine/events", "accept: text/event-stream\r\n", ""),
        ("POST /streams/mine/events", "", r#"{"id":"1","source":"/notes","type":"Noted"}"#),
    ] {
        assert!(shop.ask(&admin(), request, headers, body).contains("#1 "), "{request}");
        let answer = shop.ask(&ann, request, headers, body);
        assert!(answer.contains("not limited") && !answer.contains("#1 "), "{answer}");
    }
    let (status, problem) = shop.json("", "GET /readyz", "", "");
    assert!(status == 503 && !problem.to_string().contains("damaged"), "{problem}");
    shop.stop();
}
