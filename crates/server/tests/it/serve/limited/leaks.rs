//! Sends every request that the `OpenAPI` document describes with each kind of limited key, and
//! searches the answers for data of others. All such data has `MARK` in it.
//!
//! The stream `other` and the view `others` have no mark in their names, so requests can ask for them.

use std::io::{BufRead as _, BufReader, Read as _};

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use super::{PLACE, Shop, admin, token};

const VIEWS: &str = r#"
# MARK-comment
[views.others]
key = "subject"
on."*".set = { MARK_column = "data.text", kind = "type" }
[views.MARK_view]
sql = "SELECT kind, COUNT(*) AS events FROM others GROUP BY kind"
[views.open]
sql = "SELECT subject, kind FROM others WHERE subject = 'mine'"
[views.grouped]
sql = "SELECT subject, kind FROM others"
group = "subject"
[slices]
streams = "SELECT subject, subject AS MARK_group FROM others"
[reactions.MARK_reaction]
view = "others"
command = "MARK_command"
"#;

/// The limits of each kind of API key. Its name is the key.
const KEYS: [(&str, &str); 5] = [
    ("everview_stream", "streams = ['mine']"),
    ("everview_views", "views = ['open*']"),
    ("everview_both", "streams = ['mine*']\nviews = ['open']"),
    ("everview_no_streams", "streams = []"),
    ("everview_nothing", "streams = []\nviews = []"),
];

/// A request: its method and address, lines of headers, and a body.
type Request = (String, String, String);

fn foreign(id: &str, stream: &str, time: &str) -> Value {
    json!({
        "id": format!("MARK-id-{id}"), "source": "/MARK-source", "type": "MARK-type",
        "subject": stream, "time": time, "extension": "MARK-extension", "data": { "text": "MARK-data" },
    })
}

fn own(id: &str) -> Value {
    let time = "2026-01-02T00:00:00Z";
    json!({ "id": id, "source": "/notes", "type": "Noted", "subject": "mine", "time": time })
}

fn start() -> Shop {
    let entry = |(key, limits): &(&str, &str)| {
        let digest = blake3::hash(key.as_bytes());
        format!("[keys.{key}]\ndigest = '{digest}'\nrole = 'admin'\n{limits}\n")
    };
    let keys: String = KEYS.iter().chain(&[("MARK-name", "")]).map(entry).collect();
    let shop = Shop::start(&keys, VIEWS);
    let events = json!([
        foreign("1", "other", "2026-01-01T00:00:00Z"),
        own("own-1"),
        foreign("2", "MARK-stream", "2036-01-01T00:00:00Z"),
        own("own-2"),
        { "id": "taken", "source": "/notes", "type": "MARK-type", "subject": "MARK-stream" },
    ]);
    assert_eq!(shop.json(&admin(), "POST /events", "", &events.to_string()).0, 201);
    for (stream, key) in [("MARK-order", ""), ("other", "MARK-key"), ("MARK-taken", "taken")] {
        assert_eq!(
            shop.command(&admin(), &format!("PlaceOrder?stream={stream}"), key, PLACE).0,
            200
        );
    }
    shop
}

/// Returns the values to try for a parameter.
fn values(parameter: &Value) -> Vec<String> {
    let known: &[&str] = match parameter["name"].as_str().unwrap() {
        "stream" => &["mine", "other", "mine-new", "$audit"],
        "view" => &["open", "others", "open_missing", "grouped"],
        "type" => &["PlaceOrder", "Missing"],
        "after" => &["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"],
        "at" => &["4", "999999", "2026-01-03T00:00:00Z", "2030-01-01T00:00:00Z"],
        "where" | "order" => &[
            "missing",
            "subject IN (SELECT kind FROM others)",
            "others.kind",
            "TRUE) OR (TRUE",
            "FALSE OR TRUE --",
            "kind + 1 > 0",
        ],
        "question" => &[
            r#"{"head":{}}"#,
            r#""playhead""#,
            r#""definitions""#,
            r#""fields""#,
            r#"{"view":{"view":"open","filter":"","first":0,"count":9}}"#,
            r#"{"view":{"view":"others","filter":"","first":0,"count":9}}"#,
            r#"{"chart":{"view":"MARK_view"}}"#,
            r#"{"why":{"view":"open","key":"mine"}}"#,
            r#"{"events":[1,2,3,4]}"#,
        ],
        "format" => &["csv", "ndjson"],
        "Idempotency-Key" => &["taken"],
        "If-Match" | "If-None-Match" => &["\"77\"", "*"],
        _ => &["1", "x"],
    };
    let example = parameter.get("example").filter(|_| parameter["required"] != true);
    let example = example.map(|value| value.as_str().map_or_else(|| value.to_string(), Into::into));
    known.iter().map(|&value| value.to_owned()).chain(example).collect()
}

/// Returns a request with each value of a parameter.
fn with_each((line, headers, body): &Request, parameter: &Value) -> Vec<Request> {
    let name = parameter["name"].as_str().unwrap();
    let with = |value: String| {
        let encoded = utf8_percent_encode(&value, NON_ALPHANUMERIC).to_string();
        let (line, headers) = match parameter["in"].as_str().unwrap() {
            "path" => (line.replace(&format!("{{{name}}}"), &encoded), headers.clone()),
            "query" => (format!("{line}&{name}={encoded}"), headers.clone()),
            _ => (line.clone(), format!("{headers}{name}: {value}\r\n")),
        };
        (line, headers, body.clone())
    };
    values(parameter).into_iter().map(with).collect()
}

/// Returns the requests for all operations with a method: with every combination of the required
/// parameters, and with each of the others by itself.
fn requests(document: &Value, method: &str) -> Vec<Request> {
    let taken = r#"{"id":"taken","source":"/notes","type":"Noted"}"#;
    let mut all = Vec::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        let Some(operation) = item.get(method.to_lowercase()) else { continue };
        let content = operation["requestBody"]["content"].as_object().into_iter().flatten();
        let examples = content.map(|(_, body)| body["example"].to_string());
        let forms: Vec<(&str, String)> = match method {
            "GET" => vec![("", String::new()), ("accept: text/event-stream\r\n", String::new())],
            _ => examples.chain([taken.into(), "[]".into()]).map(|body| ("", body)).collect(),
        };
        let line = format!("{method} {path}?");
        let mut plain: Vec<Request> =
            forms.into_iter().map(|(headers, body)| (line.clone(), headers.into(), body)).collect();
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        let (required, optional): (Vec<_>, Vec<_>) =
            parameters.partition(|parameter| parameter["required"] == true);
        for parameter in required {
            plain = plain.iter().flat_map(|request| with_each(request, parameter)).collect();
        }
        for request in plain {
            all.extend(optional.iter().flat_map(|parameter| with_each(&request, parameter)));
            all.push(request);
        }
    }
    all
}

/// An answer, and its connection if more is to come.
struct Answer {
    request: String,
    text: String,
    open: Option<BufReader<std::net::TcpStream>>,
}

fn ask(shop: &Shop, key: &str, (line, headers, body): &Request) -> Answer {
    let mut stream = BufReader::new(shop.begin(key, line, headers, body));
    let mut text = String::new();
    while !text.ends_with("\r\n\r\n") {
        assert_ne!(stream.read_line(&mut text).unwrap(), 0, "{line}: {text}");
    }
    let is_live = text.contains("content-type: text/event-stream");
    let request = format!("{line} {headers} with {key}");
    let answer = Answer { request, text, open: Some(stream) };
    if is_live { answer } else { answer.ended() }
}

impl Answer {
    fn ended(mut self) -> Self {
        let mut bytes = Vec::new();
        if let Some(mut stream) = self.open.take() {
            stream.read_to_end(&mut bytes).unwrap();
        }
        self.text.push_str(&String::from_utf8_lossy(&bytes));
        self
    }
}

#[test]
fn no_answer_to_a_limited_key_has_data_of_others() {
    let shop = start();
    let document = shop.json(&admin(), "GET /openapi.json", "", "").1;
    let tokens = [
        json!({ "streams": ["mine"], "views": ["open"] }),
        json!({ "views": null }),
        json!({ "role": "user", "teams": ["mine"] }),
    ];
    let keys = KEYS.map(|(key, _)| key.to_owned()).into_iter().chain(tokens.map(token));
    let keys: Vec<String> = keys.chain(["none".into()]).collect();
    let ask_all = |requests: &[Request]| -> Vec<Answer> {
        let shop = &shop;
        keys.iter().flat_map(|key| requests.iter().map(move |one| ask(shop, key, one))).collect()
    };
    let unlisted =
        ["GET /", "GET /missing", "POST /login", "DELETE /login", "HEAD /events", "OPTIONS /views"];

    let mut answers = ask_all(&unlisted.map(|line| (line.into(), String::new(), String::new())));
    for method in ["PUT", "PATCH", "POST", "GET"] {
        answers.extend(ask_all(&requests(&document, method)));
    }
    let live = json!([foreign("3", "other", "2026-01-03T00:00:00Z"), own("own-live")]);
    assert_eq!(shop.json(&admin(), "POST /events", "", &live.to_string()).0, 201);
    let followed = answers.iter_mut().filter(|answer| answer.request.contains("/mine/events?"));
    for answer in followed.filter(|answer| !answer.request.contains("type=")) {
        while let Some(stream) = answer.open.as_mut().filter(|_| !answer.text.contains("own-live"))
        {
            assert_ne!(stream.read_line(&mut answer.text).unwrap(), 0, "{}", answer.request);
        }
    }
    let whole = ["GET /events", "GET /views", "GET /reactions"]
        .map(|line| shop.ask(&admin(), line, "", ""))
        .concat();
    answers.extend(ask_all(&requests(&document, "DELETE")));
    shop.stop();

    let answers: Vec<Answer> = answers.into_iter().map(Answer::ended).collect();
    for Answer { request, text, .. } in &answers {
        // A follower of a slice folds the views itself, so it gets their names and columns.
        let is_folded =
            ["GET /definitions", "GET /slice/snapshot"].iter().any(|it| request.starts_with(it));
        let names = ["MARK_view", "MARK_column"].into_iter().filter(|_| is_folded);
        let rest = names.fold(text.clone(), |text, name| text.replace(name, ""));
        assert!(!rest.to_ascii_uppercase().contains("MARK"), "{request}: {text}");
        assert!(!text.contains("everview.LogTakenOver"), "{request}: {text}");
        let mut heartbeats = text.lines().filter(|line| line.contains("\"views\":{"));
        assert!(heartbeats.all(|line| line.contains(&"0".repeat(32))), "{request}: {text}");
        if ["everview_no", "with none"].iter().any(|key| request.contains(key)) {
            assert!(
                !text.contains("own-") && !text.starts_with("HTTP/1.1 201"),
                "{request}: {text}"
            );
        }
    }
    for mark in [
        "MARK-id",
        "MARK-key",
        "MARK-stream",
        "MARK-data",
        "MARK_view",
        "MARK_column",
        "MARK_command",
    ] {
        assert!(whole.contains(mark), "an admin is told {mark}");
    }
    for own in
        ["own-live", "\"event_id\":\"own-1\"", "event: heartbeat", "event: changes", "id-taken"]
    {
        assert!(answers.iter().any(|answer| answer.text.contains(own)), "some key is told {own}");
    }
}
