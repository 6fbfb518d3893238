//! TLS, API keys and rates.

use std::fs;
use std::io::{BufRead as _, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_node::ServeError;
use everview_server::Server;
use serde_json::Value;
use tokio_rustls::rustls::client::WantsClientCert;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::{
    ClientConfig, ClientConnection, ConfigBuilder, RootCertStore, StreamOwned,
};

use super::{Node, event};

/// Runs the command in a folder. Returns its standard output.
pub(super) fn everview(folder: &Path, arguments: &[&str]) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_everview"));
    let output = command.current_dir(folder).args(arguments).output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

/// A node with an access file, which is in its folder.
struct GuardedNode(Node);

impl GuardedNode {
    fn start(rules: &str) -> Self {
        let mut node = Node::without_definitions();
        node.running.take().unwrap().stop();
        let file = node.folder.path().join("access.toml");
        fs::write(&file, rules).unwrap();
        let server = Server::new(node.folder.path()).listen(([127, 0, 0, 1], 0).into());
        node.running = Some(server.access(&file).start().unwrap());
        Self(node)
    }

    /// Makes a key, and waits until the node knows it.
    fn key(&self, arguments: &[&str]) -> String {
        let key = everview(self.0.folder.path(), &[&["key"], arguments].concat());
        let start = Instant::now();
        while self.send("GET", "/healthz?", &key).0 != 200
            || self.send("GET", "/events", &key).1["code"] == "identity-unknown"
        {
            assert!(start.elapsed() < Duration::from_secs(10));
            std::thread::sleep(Duration::from_millis(50));
        }
        key
    }

    /// Sends a request with a key, and an event as its body. Returns the status and the body.
    fn send(&self, method: &str, path: &str, key: &str) -> (u16, Value) {
        let address = self.0.address(path);
        let bearer = format!("Bearer {key}");
        let agent = &self.0.agent;
        let response = if method == "GET" {
            agent.get(address).header("authorization", bearer).call()
        } else if method == "DELETE" {
            agent.delete(address).header("authorization", bearer).call()
        } else {
            let request = if method == "PUT" { agent.put(address) } else { agent.post(address) };
            let request = request.header("authorization", bearer).content_type("application/json");
            request.send(event("1", "Noted", "{}").as_str())
        };
        let mut response = response.unwrap();
        let body = response.body_mut().read_to_vec().unwrap();
        (response.status().as_u16(), serde_json::from_slice(&body).unwrap_or_default())
    }
}

#[test]
fn every_address_needs_a_key_with_the_right_role() {
    let node = GuardedNode::start("");
    let [viewer, writer, operator, admin] =
        ["viewer", "writer", "operator", "admin"].map(|role| node.key(&[role, "--role", role]));
    let (status, document) = node.send("GET", "/openapi.json", &viewer);
    assert_eq!(status, 200);
    for (path, item) in document["paths"].as_object().unwrap() {
        let address =
            path.replace("{stream}", "o-1").replace("{view}", "none").replace("{type}", "None");
        let address = address.replace("{version}", "1");
        // With a valid cursor, the answer would not end.
        let address = if path == "/slice" { "/slice?after=none".into() } else { address };
        for method in ["GET", "POST", "PUT", "DELETE"] {
            if item.get(method.to_lowercase()).is_none() {
                continue;
            }
            let status = |key: &str| node.send(method, &address, key).0;
            if matches!(&**path, "/healthz" | "/readyz" | "/trafficz") {
                assert_eq!(status("none"), 200, "{path}");
                continue;
            }
            assert_eq!(status("none"), 401, "{method} {path}");
            let erases =
                method == "DELETE" || path.starts_with("/erasures") || path == "/compactions";
            let operates = erases
                || method == "PUT"
                || method == "POST" && path == "/boards"
                || path.starts_with("/reactions")
                || path.starts_with("/conflicts/")
                || path == "/compactions/dry-run"
                || matches!(&**path, "/metrics" | "/cluster/leader" | "/cluster/remove")
                || path.starts_with("/app");
            // The commands of a batch are refused one by one.
            let reads = method == "GET"
                || matches!(
                    &**path,
                    "/slice"
                        | "/slice/check"
                        | "/commands"
                        | "/boards/tiles"
                        | "/definitions/dry-run"
                );
            let expected = [!reads || operates, operates, erases, false];
            let refused = [&viewer, &writer, &operator, &admin].map(|key| status(key) == 403);
            assert_eq!(refused, expected, "{method} {path}");
        }
    }
}

#[test]
fn a_key_for_some_streams_and_views_opens_nothing_else() {
    let node = GuardedNode::start("");
    let key = node.key(&["ann", "--role", "writer", "--stream", "o-*", "--view", "streams"]);
    let status = |method, path| node.send(method, path, &key).0;
    assert_eq!(status("POST", "/streams/o-1/events"), 201);
    assert_eq!(status("GET", "/streams/o-1/events"), 200);
    assert_eq!(status("GET", "/views/streams"), 200);
    assert_eq!(node.send("GET", "/views", &key).1["views"].as_array().map(Vec::len), Some(1));
    assert_eq!(status("POST", "/commands/None?stream=o-1"), 404);
    assert_eq!(status("POST", "/commands/None?stream=stock"), 403);
    for path in ["/streams/stock/events", "/views/events_by_type", "/events", "/snapshot"] {
        let (status, problem) = node.send("GET", path, &key);
        assert_eq!(status, 403, "{path}");
        let detail = problem["detail"].as_str().unwrap();
        let allowed = "/streams/o-*/events, /views/streams";
        assert_eq!(
            detail,
            format!("`ann` may use only {allowed}, by its lists `streams` and `views`")
        );
    }
}

#[test]
fn a_stream_of_events_ends_soon_after_its_key_is_deleted() {
    let node = GuardedNode::start("");
    let key = node.key(&["ann", "--role", "viewer"]);
    let request = node.0.agent.get(node.0.address("/events")).header("accept", "text/event-stream");
    let request = request.header("authorization", format!("Bearer {key}"));
    let mut events = request.call().unwrap().into_body().into_reader();
    events.read_exact(&mut [0; 10]).unwrap();

    let deleted = Instant::now();
    fs::write(node.0.folder.path().join("access.toml"), "# nobody").unwrap();
    std::io::copy(&mut events, &mut std::io::sink()).unwrap();

    assert!(deleted.elapsed() < Duration::from_secs(5), "{:?}", deleted.elapsed());
    assert_eq!(node.send("GET", "/views", &key).0, 401);
}

#[test]
fn too_many_requests_are_told_when_to_come_back() {
    let node = GuardedNode::start("[rates]\nread = 1\n");
    let key = node.key(&["ann", "--role", "viewer"]);
    let get = || {
        let request = node.0.agent.get(node.0.address("/views"));
        request.header("authorization", format!("Bearer {key}")).call().unwrap()
    };
    let refused = (0..30).map(|_| get()).find(|response| response.status() == 429).unwrap();
    assert_eq!(refused.headers()["retry-after"], "1");
    assert_eq!(refused.headers()["ratelimit"], "\"requests\";r=0;t=1");

    // An `EventSource` would give up for good after 429.
    let follow = |path: &str| {
        let request = node.0.agent.get(node.0.address(path)).header("accept", "text/event-stream");
        request.header("authorization", format!("Bearer {key}")).call().unwrap()
    };
    let mut followed = (0..30).map(|_| follow("/events"));
    let mut told = followed.find(|told| told.headers().contains_key("retry-after")).unwrap();
    let text = told.body_mut().read_to_string().unwrap();
    assert_eq!((told.status().as_u16(), &text[..7]), (200, "retry: "));
    assert!(
        text.contains("\nevent: problem\ndata: {") && text.contains("too-many-requests"),
        "{text}"
    );
    assert!((0..30).any(|_| follow("/events?after=0").status() == 429), "the package is refused");
}

#[cfg(feature = "redis")]
#[test]
fn nodes_count_requests_together_in_redis_and_alone_without_it() {
    let folder = tempfile::tempdir().unwrap();
    let socket = folder.path().join("redis.sock");
    let mut redis = Command::new(std::env::var_os("REDIS").unwrap_or("redis-server".into()));
    let redis = redis.args(["--port", "0", "--save", "", "--unixsocket"]).arg(&socket);
    let Ok(mut redis) = redis.stdout(std::process::Stdio::null()).spawn() else {
        // Not by `eprintln!`, whose text is hidden for a test that passes.
        let said = b"skipped: the test of shared rates needs redis-server on the PATH\n";
        return std::io::Write::write_all(&mut std::io::stderr(), said).unwrap();
    };
    while !socket.exists() {
        std::thread::sleep(Duration::from_millis(10));
    }
    let rules = format!("[rates]\nread = 4\nnodes = 2\nredis = \"unix://{}\"\n", socket.display());
    let nodes = [GuardedNode::start(&rules), GuardedNode::start(&rules)];
    let key = nodes[0].key(&["ann", "--role", "viewer"]);
    let file = |node: &GuardedNode| node.0.folder.path().join("access.toml");
    fs::copy(file(&nodes[0]), file(&nodes[1])).unwrap();
    while nodes[1].send("GET", "/views", &key).0 == 401 {
        std::thread::sleep(Duration::from_millis(50));
    }
    let left = |node: &GuardedNode| {
        let request = node.0.agent.get(node.0.address("/views"));
        let response = request.header("authorization", format!("Bearer {key}")).call().unwrap();
        let text = response.headers()["ratelimit"].to_str().unwrap().to_owned();
        let left = text.split(['=', ';']).nth(2).unwrap().parse::<u64>().unwrap();
        (response.headers()["ratelimit-policy"].to_str().unwrap().to_owned(), left)
    };

    while left(&nodes[0]).1 > 0 {}
    let (policy, second) = left(&nodes[1]);
    assert!(policy.contains("q=4") && second < 4, "{policy}, {second}");

    redis.kill().unwrap();
    redis.wait().unwrap();
    assert_eq!(left(&nodes[1]), ("\"requests\";q=2;w=1".into(), 19));
}

#[test]
fn a_browser_logs_in_with_a_key_and_keeps_it_in_a_cookie() {
    let node = GuardedNode::start("");
    let key = node.key(&["ann", "--role", "viewer"]);
    let agent: ureq::Agent =
        ureq::Agent::config_builder().http_status_as_error(false).max_redirects(0).build().into();
    let start = |cookie: &str| {
        let request = agent.get(node.0.address("/")).header("cookie", cookie);
        request.call().unwrap().body_mut().read_to_string().unwrap()
    };
    assert!(start("").contains("API key"));
    let page = agent.get(node.0.address("/")).call().unwrap();
    // With `no-referrer`, browsers send the form without its origin, and it is refused.
    assert_eq!(page.headers()["referrer-policy"], "same-origin");
    let login = |key: &str| agent.post(node.0.address("/login")).send_form([("key", key)]).unwrap();
    assert_eq!(login("everview_no").status(), 401);
    assert!(login("ab€").body_mut().read_to_string().unwrap().contains("character at place 3"));

    let response = login(&key);

    assert_eq!(
        (response.status().as_u16(), &response.headers()["location"]),
        (303, &"./".parse().unwrap())
    );
    let cookie = response.headers()["set-cookie"].to_str().unwrap().to_owned();
    assert!(cookie.contains("HttpOnly; SameSite=Strict"), "{cookie}");
    assert!(!cookie.contains("Path"), "a proxy may have other applications beside the node");
    assert!(!start(cookie.split(';').next().unwrap()).contains("API key"));
    assert!(!cookie.contains("Secure"), "a browser would not send it without TLS");
    for (name, value) in [
        ("origin", node.0.address("").replace("http", "https")),
        ("x-forwarded-proto", "https".into()),
        ("forwarded", "for=192.0.2.1;Proto=\"https\"".into()),
    ] {
        let login = agent.post(node.0.address("/login")).header(name, value);
        let response = login.send_form([("key", &*key)]).unwrap();
        assert!(response.headers()["set-cookie"].to_str().unwrap().ends_with("; Secure"), "{name}");
    }
    let views = agent.get(node.0.address("/views")).header("cookie", cookie).call().unwrap();
    assert_eq!(views.headers()["cache-control"], "no-store");

    // Also without a valid key, which may have been revoked meanwhile.
    let logout = agent.delete(node.0.address("/login")).call().unwrap();
    assert_eq!(logout.status(), 204);
    assert_eq!(logout.headers()["set-cookie"], "everview=; HttpOnly; SameSite=Strict; Max-Age=0");
}

#[cfg(unix)]
#[test]
fn other_users_cannot_read_the_files_of_a_node() {
    use std::os::unix::fs::PermissionsExt as _;

    fn below(folder: &Path) -> Vec<PathBuf> {
        let entries = fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path());
        entries.flat_map(|entry| [below(&entry), vec![entry]].concat()).collect()
    }
    let mut node = Node::start();
    let folder = node.folder.path().to_owned();
    let open = || {
        let is_open = |file: &PathBuf| {
            fs::metadata(file).is_ok_and(|about| about.permissions().mode() & 0o077 != 0)
        };
        below(&folder).into_iter().filter(is_open).collect::<Vec<_>>()
    };
    node.post("/events", &event("1", "Noted", "{}"));
    everview(&folder, &["backup", "backup", "--data", "."]);
    everview(&folder, &["restore", "backup", "--data", "new/data"]);
    assert_eq!(open(), [""; 0].map(PathBuf::from));
    node.running.take().unwrap().stop();
    assert_eq!(open(), [""; 0].map(PathBuf::from));

    // As earlier releases left them.
    fs::remove_dir_all(folder.join("new")).unwrap();
    for file in below(&folder) {
        fs::set_permissions(file, fs::Permissions::from_mode(0o755)).unwrap();
    }
    node.running = Some(super::serve(&folder));

    assert_eq!(open(), [folder.join("backup")], "only the node's own files are changed");
}

#[test]
fn nothing_in_the_folder_of_an_encrypted_node_shows_an_event() {
    let folder = tempfile::tempdir().unwrap();
    everview(folder.path(), &["log-key", "log.keys"]);
    let data = folder.path().join("data");
    let server = || {
        let server = Server::new(&data).listen(([127, 0, 0, 1], 0).into());
        server.log_keys(folder.path().join("log.keys")).start().unwrap()
    };
    let running = server();
    let address = format!("http://{}/events", running.address());
    let sent = event("marker", "marker", r#"{"marker":1,"text":"marker"}"#);
    ureq::post(&address).content_type("application/json").send(&*sent).unwrap();
    let views = super::ORDERS.replace("orders", "marker");
    ureq::put(address.replace("events", "definitions")).send(views).unwrap();
    running.stop();

    let mut folders = vec![data.clone()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
            if entry.is_dir() {
                folders.push(entry);
                continue;
            }
            let bytes = fs::read(&entry).unwrap();
            assert!(!bytes.windows(6).any(|part| part == b"marker"), "{}", entry.display());
        }
    }
    let running = server();
    ureq::get(format!("http://{}/views/marker", running.address())).call().unwrap();
    let events =
        ureq::get(format!("http://{}/streams/o-1/events", running.address())).call().unwrap();
    assert_eq!(events.into_body().read_to_string().unwrap().trim(), sent);
    running.stop();
}

#[test]
fn a_node_is_not_exposed_without_tls_and_keys() {
    let folder = tempfile::tempdir().unwrap();
    let server = || Server::new(folder.path()).listen(([0, 0, 0, 0], 0).into());
    assert!(matches!(server().start(), Err(ServeError::Exposed { .. })));
    server().unguarded().start().unwrap().stop();
}

#[test]
fn the_audit_has_changes_and_refusals_and_only_the_node_writes_it() {
    let mut node = GuardedNode::start("");
    let key = node.key(&["ann", "--role", "admin"]);
    let define = node.0.agent.put(node.0.address("/definitions"));
    define.header("authorization", format!("Bearer {key}")).send(super::ORDERS).unwrap();
    for _ in 0..50 {
        assert_eq!(node.send("GET", "/streams/marker/events", "everview_marker").0, 401);
    }
    assert_eq!(node.send("DELETE", "/streams/$audit", &key).1["code"], "name-reserved");
    node.0.restart();

    let forged = event("1", "Forged", "{}").replace("o-1", "$audit");
    assert_eq!(node.0.post("/events", &forged).1["code"], "name-reserved");
    assert_eq!(node.0.post("/commands/PlaceOrder?stream=$audit", "{}").1["code"], "name-reserved");
    // Its events would replace any row.
    let row =
        event("2", "everview.rows.orders", r#"{"key":["o-1"]}"#).replace("\"o-1\",", "\"$rows\",");
    assert_eq!(node.0.post("/events", &row).1["code"], "name-reserved");
    let audit = node.0.text("/streams/$audit/events");
    for expected in [
        "everview.LogTakenOver",
        "the key of ann has the role admin",
        r#"{"by":"ann","definitions""#,
        r#"{"by":"ann","route":"DELETE /streams/{stream}","status":403"#,
    ] {
        assert!(audit.contains(expected), "{expected} in {audit}");
    }
    assert!(!audit.contains("marker") && !audit.contains(&key), "{audit}");
    let refusals = audit.lines().filter(|line| line.contains("GET /streams/{stream}/events"));
    let count = |line| serde_json::from_str::<Value>(line).unwrap()["data"]["count"].as_u64();
    let counts: Vec<u64> = refusals.filter_map(count).collect();
    assert!(counts.len() <= 2 && counts.iter().sum::<u64>() == 50, "{counts:?}");
}

#[test]
fn mutual_tls_lets_in_only_clients_with_a_known_certificate() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    for name in ["node.crt", "known.crt", "other.crt"] {
        everview(folder.path(), &["certificate", "--out", name]);
    }
    let server = Server::new(file("data")).listen(([127, 0, 0, 1], 0).into());
    let running =
        server.mutual_tls(file("node.crt"), file("node.key"), file("known.crt")).start().unwrap();
    let is_answered = |own: &[&str]| {
        let mut erase = Command::new(env!("CARGO_BIN_EXE_everview"));
        erase.current_dir(folder.path()).args(["erase", "o-1", "--trust", "node.crt", "--node"]);
        let output = erase.arg(format!("https://{}", running.address())).args(own).output();
        String::from_utf8(output.unwrap().stderr).unwrap().contains("only an encrypted log")
    };

    assert!(is_answered(&["--tls", "known.crt", "known.key"]));
    assert!(!is_answered(&["--tls", "other.crt", "other.key"]));
    assert!(!is_answered(&[]));
    running.stop();
}

#[test]
fn a_client_that_is_taken_out_of_the_file_loses_its_connections_and_sessions() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    for name in ["node.crt", "old.crt", "new.crt", "kept.crt"] {
        everview(folder.path(), &["certificate", "--out", name]);
    }
    let trust = |names: &[&str]| {
        let pem = names.iter().flat_map(|name| fs::read(file(name)).unwrap());
        fs::write(file("next"), pem.collect::<Vec<u8>>()).unwrap();
        fs::rename(file("next"), file("clients")).unwrap();
    };
    trust(&["old.crt", "kept.crt"]);
    let server = Server::new(file("data")).listen(([127, 0, 0, 1], 0).into());
    let running =
        server.mutual_tls(file("node.crt"), file("node.key"), file("clients")).start().unwrap();
    // Each keeps its sessions.
    let [old, new, kept] = ["old", "new", "kept"].map(|name| {
        let own = CertificateDer::from_pem_file(file(&format!("{name}.crt"))).unwrap();
        let key = PrivateKeyDer::from_pem_file(file(&format!("{name}.key"))).unwrap();
        Arc::new(trusting(&file("node.crt")).with_client_auth_cert(vec![own], key).unwrap())
    });
    let follow = |client: &Arc<ClientConfig>| {
        let mut stream = connect(running.address(), Arc::clone(client))?;
        stream.write_all(
            b"GET /events HTTP/1.1\r\nhost: localhost\r\naccept: text/event-stream\r\n\r\n",
        )?;
        stream.read_exact(&mut [0; 10]).map(|()| stream)
    };
    let wait_for_end = |mut stream: StreamOwned<_, _>| {
        let start = Instant::now();
        while stream.read_exact(&mut [0; 100]).is_ok() {
            assert!(start.elapsed() < Duration::from_secs(10));
        }
    };
    let withdrawn = follow(&old).unwrap();
    let mut going_on = follow(&kept).unwrap();
    assert!(follow(&new).is_err());

    trust(&["new.crt", "kept.crt"]);

    wait_for_end(withdrawn);
    assert!(follow(&old).is_err() && follow(&new).is_ok());
    let noted = everview_core::NewEvent::from_json(&event("later", "Noted", "{}")).unwrap();
    running.everview().append([noted]).unwrap();
    let mut lines = std::io::BufReader::new(&mut going_on).lines();
    assert!(lines.any(|line| line.unwrap().contains("later")));
    trust(&[]);
    wait_for_end(going_on);
    assert!(follow(&kept).is_err());
    running.stop();
}

pub(super) fn trusting(file: &Path) -> ConfigBuilder<ClientConfig, WantsClientCert> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(file).unwrap()).unwrap();
    let provider = Arc::new(tokio_rustls::rustls::crypto::aws_lc_rs::default_provider());
    let config =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    config.unwrap().with_root_certificates(roots)
}

fn connect(
    address: SocketAddr,
    config: Arc<ClientConfig>,
) -> Result<StreamOwned<ClientConnection, TcpStream>, std::io::Error> {
    let client = ClientConnection::new(config, ServerName::try_from("localhost").unwrap()).unwrap();
    Ok(StreamOwned::new(client, TcpStream::connect(address)?))
}

/// Returns the certificate of a server, and its answer to a request over TLS.
fn answer(address: SocketAddr, trusted: &Path) -> Result<(Vec<u8>, String), std::io::Error> {
    let mut stream = connect(address, trusting(trusted).with_no_client_auth().into())?;
    stream.write_all(b"GET /healthz HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")?;
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    Ok((stream.conn.peer_certificates().unwrap()[0].to_vec(), text))
}

#[test]
fn connections_are_encrypted_and_the_certificate_changes_without_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    everview(folder.path(), &["certificate"]);
    everview(folder.path(), &["certificate", "localhost", "--out", "new.crt"]);
    let file = |name: &str| -> PathBuf { folder.path().join(name) };
    let server = Server::new(file("data")).listen(([127, 0, 0, 1], 0).into());
    let running = server.tls(file("everview.crt"), file("everview.key")).start().unwrap();
    let old = file("old.crt");
    fs::copy(file("everview.crt"), &old).unwrap();

    let (first, text) = answer(running.address(), &old).unwrap();
    assert!(text.starts_with("HTTP/1.1 200 OK") && text.ends_with("ok\n"), "{text}");
    let mut plain = TcpStream::connect(running.address()).unwrap();
    plain.write_all(b"GET /healthz HTTP/1.1\r\nhost: localhost\r\n\r\n").unwrap();
    let mut found = Vec::new();
    let _ = plain.read_to_end(&mut found);
    assert!(!found.starts_with(b"HTTP"), "{found:?}");

    fs::copy(file("new.key"), file("everview.key")).unwrap();
    fs::copy(file("new.crt"), file("everview.crt")).unwrap();
    let start = Instant::now();
    let second = loop {
        match answer(running.address(), &file("new.crt")) {
            Ok((certificate, _)) => break certificate,
            Err(error) => assert!(start.elapsed() < Duration::from_secs(10), "{error}"),
        }
    };
    assert_ne!(first, second);
    running.stop();
}
