//! Pages of other origins, and the node's own pages behind a proxy.

use everview_node::ServeError;
use everview_server::Server;
use ureq::http::{Request, Response};

use super::{Node, event};

/// Sends a request such as `GET /views` with headers such as `origin: null`.
fn ask(node: &Node, request: &str, headers: &[&str]) -> Response<ureq::Body> {
    let (method, path) = request.split_once(' ').unwrap();
    let request = Request::builder().method(method).uri(node.address(path));
    let headers = headers.iter().map(|header| header.split_once(": ").unwrap());
    let request = headers.fold(request, |request, (name, value)| request.header(name, value));
    let body = if method == "POST" { event("1", "Noted", "{}") } else { String::new() };
    node.agent.run(request.body(body).unwrap()).unwrap()
}

#[test]
fn own_pages_behind_a_proxy_are_let_in_and_foreign_ones_are_not() {
    const JSON: &str = "content-type: application/json";
    const NAMED: &str = "origin: http://shop.example:8000";
    const FOREIGN: &str = "origin: http://foreign.example";
    let mut node = Node::start();
    node.restart_with(|server| server.allow_host("shop.example:8000"));

    let cases: [(&str, &[&str], bool); 19] = [
        ("POST /events", &[FOREIGN, JSON, "sec-fetch-site: same-origin"], true),
        ("POST /events", &[NAMED, JSON, "sec-fetch-site: same-site"], false),
        ("POST /events", &[NAMED, JSON, "sec-fetch-site: cross-site"], false),
        ("GET /", &[FOREIGN, "sec-fetch-site: cross-site"], false),
        // Without TLS, browsers do not say whose page it is.
        ("GET /", &[FOREIGN], true),
        ("POST /events", &[NAMED, JSON], true),
        ("POST /events", &[NAMED, JSON, "host: shop.example"], true),
        ("POST /login", &[NAMED], true),
        ("POST /events", &[NAMED, JSON, "host: shop.example:4300"], false),
        ("POST /events", &[FOREIGN, JSON], false),
        ("POST /events", &[FOREIGN, JSON, "x-forwarded-host: foreign.example"], false),
        ("POST /events", &["origin: null", JSON], false),
        ("POST /login", &[FOREIGN], false),
        ("DELETE /login", &[NAMED], true),
        ("DELETE /login", &[FOREIGN], false),
        // A page at another port of the name could send these.
        ("OPTIONS /events", &[NAMED], false),
        ("GET /events", &[NAMED], false),
        ("POST /commands/Pay?stream=o-1", &[NAMED, "content-type: text/plain; a=json"], false),
        ("POST /cluster/leader", &[NAMED, "authorization: Basic YTpi"], false),
    ];

    for (request, headers, is_let_in) in cases {
        let answer = ask(&node, request, headers);
        assert_eq!(answer.status() != 403, is_let_in, "{request} {headers:?}");
        assert!(!answer.headers().contains_key("access-control-allow-origin"), "{headers:?}");
    }
}

#[test]
fn an_allowed_page_may_send_any_header_however_its_origin_was_written() {
    let mut node = Node::start();
    node.restart_with(|server| {
        server.allow_origin("https://Shop.example:443/").allow_origin("capacitor://localhost")
    });
    let names = "cache-control,ce-id,ce-region,traceparent";
    let asked = format!("access-control-request-headers: {names}");

    for origin in ["https://shop.example", "capacitor://localhost"] {
        let answer = ask(&node, "OPTIONS /events", &[&format!("origin: {origin}"), &asked]);
        assert_eq!(answer.headers()["access-control-allow-origin"], origin);
        assert_eq!(answer.headers()["access-control-allow-headers"], names);
    }
    assert_eq!(ask(&node, "OPTIONS /events", &["origin: http://shop.example"]).status(), 403);
}

#[test]
fn a_node_does_not_start_with_an_origin_or_a_name_that_nothing_can_match() {
    let folder = tempfile::tempdir().unwrap();
    let server = || Server::new(folder.path()).listen(([127, 0, 0, 1], 0).into());
    let origins = ["*", "", "shop.example", "https://*.shop.example", "https://shop.example/app"];
    let hosts = ["*", ":80", "https://shop.example"].map(|host| server().allow_host(host));

    for server in origins.map(|origin| server().allow_origin(origin)).into_iter().chain(hosts) {
        assert!(matches!(server.start(), Err(ServeError::Allowed { .. })));
    }
}

#[test]
fn no_cache_keeps_rows() {
    assert_eq!(
        ask(&Node::start(), "GET /views/orders", &[]).headers()["cache-control"],
        "no-store"
    );
}
