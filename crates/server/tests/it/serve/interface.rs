//! The `OpenAPI` document, the definitions and the dashboard.

use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant};

use everview_core::Engine;
use everview_core::typed::Projection;
use everview_server::Server;
use serde_json::Value;

use super::{Node, ORDERS, event, serve};

/// Returns an example as it is written in an address or a header.
fn text(example: &Value) -> String {
    example.as_str().map_or_else(|| example.to_string(), str::to_owned)
}

/// Sends the example of an operation, and returns the status of the response.
fn send_example(node: &Node, method: &str, path: &str, operation: &Value) -> u16 {
    let mut path = path.to_owned();
    let mut query = Vec::new();
    let mut headers = Vec::new();
    for parameter in operation["parameters"].as_array().into_iter().flatten() {
        let Some(example) = parameter.get("example").map(text) else { continue };
        let name = parameter["name"].as_str().unwrap();
        let encoded =
            percent_encoding::utf8_percent_encode(&example, percent_encoding::NON_ALPHANUMERIC);
        match parameter["in"].as_str().unwrap() {
            "path" => path = path.replace(&format!("{{{name}}}"), &example),
            "query" => query.push(format!("{name}={encoded}")),
            _ => headers.push((name.to_owned(), example)),
        }
    }
    assert!(!path.contains('{'), "{path} has no example");
    let address = node.address(&format!("{path}?{}", query.join("&")));
    if method == "get" {
        return node.agent.get(address).call().unwrap().status().as_u16();
    }
    let Some(bodies) = operation["requestBody"]["content"].as_object() else {
        return node.agent.post(address).send_empty().unwrap().status().as_u16();
    };
    let (kind, body) = bodies.iter().next().unwrap();
    let request = if method == "put" { node.agent.put(address) } else { node.agent.post(address) };
    let request = headers
        .into_iter()
        .fold(request.content_type(kind), |request, (name, value)| request.header(name, value));
    request.send(text(&body["example"]).as_str()).unwrap().status().as_u16()
}

#[test]
fn every_example_of_the_openapi_document_gets_a_documented_status() {
    let node = Node::start();
    let (status, document) = node.get("/openapi.json");
    assert_eq!(status, 200);
    let paths = document["paths"].as_object().unwrap();
    // In this order, because some examples read what others write.
    let mut paths: Vec<_> = paths.iter().collect();
    // Definitions do not replace a module unless they say so.
    paths.sort_by_key(|(path, _)| *path == "/app");
    for method in ["put", "post", "get"] {
        for (path, item) in &paths {
            let Some(operation) = item.get(method) else { continue };
            let status = send_example(&node, method, path, operation);
            let documented = operation["responses"].as_object().unwrap();
            assert!(documented.contains_key(&status.to_string()), "{method} {path}: {status}");
            let is_expected = match status {
                // This log is not encrypted.
                409 => path.starts_with("/erasures"),
                // Only regions have conflicts.
                404 => path.starts_with("/conflicts/"),
                _ => status < 400,
            };
            assert!(is_expected, "{method} {path}: {status}");
        }
    }
}

fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

#[test]
fn every_operation_has_a_name_of_its_own_and_a_shape_for_each_json_response() {
    let (_, document) = Node::start().get("/openapi.json");
    let has_shape = |content: &Value| {
        let reference = content["schema"]["$ref"].as_str();
        let schema = reference.and_then(|it| document.pointer(&it[1..]));
        schema.is_some_and(|it| {
            it["properties"].is_object() || it["oneOf"].is_array() || it["allOf"].is_array()
        })
    };
    let mut names = BTreeSet::new();

    for (_, operation) in members(&document["paths"]).flat_map(|(_, item)| members(item)) {
        let name = operation["operationId"].as_str().unwrap();
        assert!(names.insert(name), "two operations are called {name}");
        for (status, response) in members(&operation["responses"]) {
            let is_empty = matches!(status.as_str(), "204" | "304");
            assert_eq!(response["content"].is_null(), is_empty, "{name}: {status}");
            for (kind, content) in members(&response["content"]) {
                let is_json = kind.ends_with("/json") || kind.ends_with("+json");
                assert!(!is_json || has_shape(content), "{name}: {status} is {content}");
            }
        }
    }
    assert!(names.contains("append"));
}

#[test]
fn every_reference_of_the_openapi_document_resolves() {
    let (_, document) = Node::start().get("/openapi.json");
    let text = document.to_string();
    let references: Vec<_> = text.split("\"$ref\":\"#").skip(1).collect();

    assert!(!references.is_empty());
    for rest in references {
        let (pointer, _) = rest.split_once('"').unwrap();
        assert!(document.pointer(pointer).is_some(), "there is no {pointer}");
    }
}

#[test]
fn definitions_are_returned_as_they_were_sent() {
    let mut node = Node::start();
    let commented = format!("# Every order.\n{ORDERS}");
    assert_eq!(node.put("/definitions", &commented).0, 202);

    assert_eq!(node.text("/definitions"), commented);
    node.restart();
    assert_eq!(node.text("/definitions"), commented);
}

#[test]
fn definitions_from_a_file_are_stored_for_the_next_start() {
    let mut node = Node::start();
    let counts =
        "[views.counts]\nkey = \"type\"\n[views.counts.on.\"*\"]\nadd = { events = \"1\" }\n";
    let file = node.folder.path().join("counts.toml");
    std::fs::write(&file, counts).unwrap();
    node.running.take().unwrap().stop();
    let server = Server::new(node.folder.path()).listen(([127, 0, 0, 1], 0).into());
    server.definitions(&file).start().unwrap().stop();

    node.running = Some(serve(node.folder.path()));

    assert_eq!(node.text("/definitions"), counts);
}

/// Waits until a node has a view.
fn wait_for_view(node: &Node, view: &str) {
    let start = Instant::now();
    while node.get(&format!("/views/{view}")).0 != 200 {
        assert!(start.elapsed() < Duration::from_secs(20), "{}", node.text("/definitions"));
        thread::sleep(Duration::from_millis(5));
    }
}

#[test]
fn views_are_proposed_from_the_events_until_others_are_chosen() {
    let mut node = Node::without_definitions();
    let pay = |number: u32| {
        let data = format!(
            r#"{{"amount":{number},"region":"{}"}}"#,
            ["north", "south"][number as usize % 2]
        );
        event(&number.to_string(), "Paid", &data)
    };
    let events: Vec<String> = (1..=10).map(pay).collect();
    assert_eq!(node.post("/events", &format!("[{}]", events.join(","))).0, 201);
    wait_for_view(&node, "events_by_region");
    let proposed = node.text("/definitions");

    node.restart();
    assert_eq!(node.text("/definitions"), proposed);
    assert_eq!(node.put("/definitions", ORDERS).0, 202);
    let events: Vec<String> = (11..=100).map(pay).collect();
    assert_eq!(node.post("/events", &format!("[{}]", events.join(","))).0, 201);
    node.restart();

    assert_eq!(node.text("/definitions"), ORDERS);
}

fn orders_in_rust(engine: &mut Engine) {
    #[derive(Default, serde::Serialize, serde::Deserialize)]
    struct Order {
        items: u32,
    }
    let count = |order: &mut Order, _: serde::de::IgnoredAny| order.items += 1;
    engine.register_batched("orders", Projection::new().on("ItemAdded", count)).unwrap();
}

#[test]
fn a_node_does_not_start_if_its_definitions_do_not_fit_its_views_in_rust() {
    let folder = tempfile::tempdir().unwrap();
    let server = || {
        let server = Server::new(folder.path()).listen(([127, 0, 0, 1], 0).into());
        server.views(orders_in_rust)
    };

    let error = server().first_definitions(ORDERS).start().unwrap_err().to_string();

    assert!(error.contains("orders"), "{error}");
    server().start().unwrap().stop();
}

#[test]
fn a_program_can_change_its_first_definitions_between_starts() {
    let folder = tempfile::tempdir().unwrap();
    for (version, view) in [(1, "earlier"), (2, "later")] {
        let server = Server::new(folder.path()).listen(([127, 0, 0, 1], 0).into());
        let views = format!("views.{view} = {{ key = 'subject', on.Noted = {{}} }}");
        let running = server.first_definitions(views).start().unwrap();
        assert!(running.everview().view(view).is_ok(), "there is no view {view}");

        let url = format!("http://{}/definitions/versions", running.address());
        let recorded = || {
            let versions = ureq::get(&url).call().unwrap().body_mut().read_to_string().unwrap();
            versions.matches(r#""via":"start""#).count()
        };
        let deadline = Instant::now() + Duration::from_secs(30);
        while recorded() < version {
            assert!(Instant::now() < deadline, "version {version} is not recorded");
            thread::sleep(Duration::from_millis(10));
        }
        running.stop();
    }
}

#[test]
fn the_root_serves_the_dashboard_or_says_how_to_build_it() {
    let node = Node::start();
    let mut response = node.agent.get(node.address("/")).call().unwrap();
    let policy = response.headers().get("content-security-policy").cloned();
    let page = response.body_mut().read_to_string().unwrap();

    assert_eq!(response.status(), 200);
    if page.contains("built without its dashboard") {
        return;
    }
    assert!(page.contains(r#"<meta name="everview-server" content="./">"#), "{page}");
    assert!(!page.contains("=\"/"), "a proxy may have the page under a path: {page}");
    assert!(policy.unwrap().to_str().unwrap().starts_with("default-src 'none'"));
}

#[test]
fn events_are_compressed_for_clients_that_accept_gzip() {
    use std::io::Read as _;

    let node = Node::start();
    let events: Vec<String> =
        (0..200).map(|id| super::event(&id.to_string(), "ItemAdded", r#"{"price":7}"#)).collect();
    node.post("/events", &format!("[{}]", events.join(",")));
    let request = node.agent.get(node.address("/events")).header("accept-encoding", "gzip");
    let mut response = request.call().unwrap();
    assert_eq!(response.headers()["content-encoding"], "gzip");
    let packed = response.body_mut().read_to_vec().unwrap();
    let mut unpacked = String::new();
    flate2::read::GzDecoder::new(&*packed).read_to_string(&mut unpacked).unwrap();

    assert_eq!(unpacked, node.text("/events"));
    assert!(packed.len() * 4 < unpacked.len(), "{} of {}", packed.len(), unpacked.len());
    assert_eq!(unpacked.lines().count(), 200);
    assert_eq!(unpacked.lines().last(), Some(&*events[199]));
}

#[test]
fn definitions_may_read_a_view_that_is_written_in_rust() {
    let folder = tempfile::tempdir().unwrap();
    let server = || {
        Server::new(folder.path())
            .listen(([127, 0, 0, 1], 0).into())
            .first_definitions("views.all.sql = 'SELECT COUNT(*) AS orders FROM orders'")
    };
    assert!(server().start().is_err());

    let running = server().views(orders_in_rust).start().unwrap();

    assert!(running.everview().view("all").is_ok());
}
