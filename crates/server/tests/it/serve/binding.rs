//! The forms in which HTTP carries a `CloudEvent`.

use serde_json::{Value, json};

use super::{Node, event};

/// Sends a body with the attributes of an event in the headers. Returns the event as it is stored,
/// or the code of the refusal.
fn stored(node: &Node, id: &str, kind: &str, body: &[u8]) -> Value {
    let mut request = node.agent.post(node.address("/events")).content_type(kind);
    let attributes = [("id", id), ("source", "/shop"), ("type", "Noted"), ("subject", "o-1")];
    for (name, value) in attributes {
        request = request.header(format!("ce-{name}"), value);
    }
    match super::read(request.send(body).unwrap()) {
        (201, _) => serde_json::from_str(node.text("/events").lines().last().unwrap()).unwrap(),
        (_, problem) => problem["code"].clone(),
    }
}

#[test]
fn a_whole_event_may_have_copies_of_its_attributes_in_the_headers() {
    let node = Node::start();
    let whole = |id: &str| event(id, "Noted", r#"{"n":7}"#);
    for (id, kind, body) in [
        ("1", "application/cloudevents+json", whole("1")),
        ("2", "Application/CloudEvents+JSON; charset=UTF-8", whole("2")),
        ("3", "application/cloudevents-batch+json", format!("[{}]", whole("3"))),
        ("4", "application/json", whole("4")),
    ] {
        assert_eq!(stored(&node, id, kind, body.as_bytes())["data"], json!({ "n": 7 }), "{kind}");
    }
    let wrapped = stored(&node, "5", "application/json", whole("inner").as_bytes());
    assert_eq!(wrapped["data"]["id"], "inner", "another event may be the data");
    assert_eq!(stored(&node, "6", "application/cloudevents+avro", b"x"), "media-type-unknown");
}

#[test]
fn the_media_type_decides_whether_data_is_json_text_or_bytes() {
    let node = Node::start();
    let cases: [(&str, &[u8], &str, Value); 8] = [
        ("Application/JSON", b"[7]", "data", json!([7])),
        ("application/vnd.shop+json; v=2", b"[7]", "data", json!([7])),
        ("text/plain", b"[7]", "data", json!("[7]")),
        ("application/xml", b"<a/>", "data", json!("<a/>")),
        ("text/plain; charset=ISO-8859-1", b"tea", "data", json!("tea")),
        ("text/plain; charset=ISO-8859-1", b"\xc3\xbc", "data_base64", json!("w7w=")),
        ("application/protobuf", b"\x08\x01", "data_base64", json!("CAE=")),
        ("image/png", b"\x89PNG", "data_base64", json!("iVBORw==")),
    ];
    for (id, (kind, body, field, expected)) in cases.into_iter().enumerate() {
        assert_eq!(stored(&node, &id.to_string(), kind, body)[field], expected, "{kind}");
    }
    assert_eq!(stored(&node, "a", "application/json", b"\xff"), "json-invalid");
}

#[test]
fn attributes_in_headers_are_unquoted_and_decoded() {
    let node = Node::start();
    let sent = |id| stored(&node, id, "text/plain", b"");

    assert_eq!(sent(r#""a \"b\" %C3%BC""#)["id"], "a \"b\" ü");
    assert_eq!(sent("%C0%A0"), "header-invalid");
    assert_eq!(sent("\"\""), "event-invalid");
}

#[test]
fn other_bytes_with_the_same_id_are_refused() {
    let node = Node::start();
    let with = |id, bytes: &str| {
        event(id, "Noted", "0").replace("\"data\":0", &format!("\"data_base64\":\"{bytes}\""))
    };
    let status = |body: &str| node.post("/events", body).0;

    assert_eq!(["AAAA", "AAAA", "BBBB"].map(|bytes| status(&with("1", bytes))), [201, 200, 409]);
    assert_eq!(status(&format!("[{},{}]", with("2", "AAAA"), with("2", "BBBB"))), 409);
}

#[test]
fn an_event_has_one_name_and_one_stream() {
    let node = Node::start();
    let usual = event("1", "Noted", "{}");
    for value in ["\"1\"", "\"/shop\"", "\"Noted\"", "\"o-1\""] {
        assert_eq!(node.post("/events", &usual.replace(value, "\"\"")).0, 422, "{value}");
    }
    let twice = usual.replace("\"o-1\"", "\"o-2\",\"subject\":\"o-1\"");
    assert_eq!(node.post("/streams/o-1/events", &twice).0, 422);
    let numbered = usual.replace("\"o-1\"", "7");
    assert_eq!(node.post("/streams/8/events", &numbered).1["code"], "stream-differs");
    assert_eq!(node.post("/streams/7/events", &numbered).0, 201);
}

#[test]
fn the_handshake_of_webhooks_is_refused_with_a_way_out() {
    let node = Node::start();
    let request = node.agent.options(node.address("/events"));

    let answer = request.header("webhook-request-origin", "events.example").call().unwrap();

    let (status, problem) = super::read(answer);
    assert_eq!((status, problem["code"].as_str()), (405, Some("handshake-unknown")));
}
