//! Dry runs, conditions and versions of definitions.

use std::thread;

use everview_server::Server;
use serde_json::{Value, json};

use super::{Node, ORDERS, event, read};

impl Node {
    fn publish(&self, text: &str, expected: &str, reason: &str) -> (u16, Value) {
        let request = self.agent.put(self.address("/definitions")).query("reason", reason);
        read(request.header("if-match", expected).send(text).unwrap())
    }

    fn tag(&self) -> String {
        let answer = self.agent.get(self.address("/definitions")).call().unwrap();
        answer.headers()["etag"].to_str().unwrap().into()
    }

    /// Returns a field of each version, the latest first.
    fn versions(&self, field: &str) -> Value {
        let all = self.get("/definitions/versions").1;
        all["versions"].as_array().unwrap().iter().map(|it| it[field].clone()).collect()
    }
}

fn commented(comment: impl std::fmt::Display) -> String {
    format!("# {comment}{ORDERS}")
}

#[test]
fn versions_say_how_when_and_why_they_came_and_outlast_a_restart() {
    let mut node = Node::without_definitions();
    assert_eq!(node.post("/events", &event("1", "OrderPlaced", "{}")).0, 201);
    assert_eq!(node.tag(), "\"0\"");
    assert_eq!(node.publish(ORDERS, "\"0\"", "Zähle “orders”").1["version"], 1);
    assert_eq!(node.put("/definitions", ORDERS).1["version"], 1, "the same text is no new version");
    let file = node.folder.path().join("given.toml");
    std::fs::write(&file, commented("file")).unwrap();
    node.restart_with(|server| server.definitions(&file));
    node.restart_with(|server| server.definitions(&file));
    let module = "export default { views: { n: { key: 'id', on: { A: { set: { a: '1' } } } } } };";
    assert_eq!(node.put("/app?reason=rules", module).1["version"], 3);
    node.restart();

    assert_eq!(node.versions("via"), json!(["module", "file", "http", "proposal"]));
    let reasons = json!(["rules", "Read from given.toml", "Zähle “orders”", ""]);
    assert_eq!(node.versions("reason"), reasons);
    assert_eq!(node.versions("by"), json!([null, "--views", null, null]));
    assert!(node.versions("time")[0].is_string() && node.versions("position")[0] == 1);
    assert_eq!(node.get("/definitions/versions?before=2").1["versions"][0]["version"], 1);
    assert_eq!(node.get("/definitions/versions/4").0, 404);

    let first = node.text("/definitions/versions/1");
    for (status, problem) in
        [node.post("/definitions/dry-run", &first), node.publish(&first, "\"3\"", "")]
    {
        assert!(status == 422 && problem["detail"].as_str().unwrap().contains("app = \"none\""));
    }
    assert_eq!(node.publish(&format!("app = 'none'{first}"), "\"3\"", "").1["version"], 4);
    assert_eq!(node.publish(&node.text("/definitions/versions/3"), "*", "").1["version"], 5);
    assert_eq!(node.tag(), "\"5\"");
}

#[test]
fn definitions_that_came_without_a_record_are_a_version_too() {
    let mut node = Node::start();
    node.running.take().unwrap().stop();
    std::fs::write(node.folder.path().join("views.toml"), commented("by hand")).unwrap();
    let file = node.folder.path().join("given.toml");
    std::fs::write(&file, commented("file")).unwrap();
    let server = Server::new(node.folder.path()).listen(([127, 0, 0, 1], 0).into());
    node.running = Some(server.definitions(file).start().unwrap());

    assert_eq!(node.versions("via"), json!(["file", "unknown", "http"]));
    assert_eq!(node.text("/definitions/versions/2"), commented("by hand"));
}

#[test]
fn of_several_drafts_of_one_version_exactly_one_is_published() {
    let node = Node::start();
    let draft = |number| format!("{ORDERS}[views.v{number}]\nsql = 'SELECT * FROM orders'\n");
    let address = node.address("/definitions?reason=mine");
    let agent = &node.agent;
    let statuses: Vec<u16> = thread::scope(|scope| {
        let put = |number| {
            let request = agent.put(&address).header("if-match", "\"1\"");
            scope.spawn(move || request.send(draft(number)).unwrap().status().as_u16())
        };
        [0, 1, 2, 3].map(put).map(|putting| putting.join().unwrap()).into()
    });

    let winner = statuses.iter().position(|status| *status == 202).unwrap();
    assert_eq!(statuses.iter().filter(|status| **status == 412).count(), 3, "{statuses:?}");
    assert_eq!(node.text("/definitions"), draft(winner));
    assert_eq!(node.get(&format!("/views/v{winner}")).0, 200);
    let (status, problem) = node.publish(ORDERS, "\"1\"", "");
    assert_eq!((status, &problem["found"]), (412, &json!(2)));
    assert!(problem["detail"].as_str().unwrap().contains("version 2 (\"mine\")"), "{problem}");
    assert_eq!(node.publish(ORDERS, "two", "").1["code"], "version-invalid");
    assert_eq!(node.publish(ORDERS, "\"2\"", &"x".repeat(501)).1["code"], "reason-too-long");
}

#[test]
fn a_dry_run_reaches_forgotten_events_and_changes_nothing() {
    let mut node = Node::start();
    node.restart_with(|server| server.memory(8 << 20));
    assert_eq!(node.post("/events", &event("0", "ItemAdded", r#"{"price":"two"}"#)).0, 201);
    for batch in 0..5 {
        let placed = |number: u32| {
            let id = format!("{batch}-{number}");
            let subject = format!("p-{}", number % 50);
            json!({ "id": id, "source": "/", "type": "OrderPlaced", "subject": subject, "data": { "region": id } })
        };
        assert_eq!(
            node.post("/events", &(0..5_000).map(placed).collect::<Value>().to_string()).0,
            201
        );
    }
    let views = node.get("/views?after=25001").1;
    let mended = "CASE data.price WHEN 'two' THEN 2 END";

    let (status, run) = node.post("/definitions/dry-run", &ORDERS.replace("data.price", mended));

    assert_eq!(
        (status, &run["position"], &run["repaired"]),
        (200, &json!(25_001), &json!(1)),
        "{run}"
    );
    let cells = json!([{ "column": "total", "before": null, "after": "2" }]);
    assert_eq!(
        (&run["views"][0]["added"], &run["views"][0]["rows"][0]["cells"]),
        (&json!(1), &cells)
    );
    assert_eq!((node.get("/views").1, node.tag()), (views, "\"1\"".into()));
    assert_eq!(node.post("/definitions/dry-run", ORDERS).1["still_refused"], 1);
}

#[test]
fn a_mistake_has_its_line_and_column() {
    let node = Node::start();
    let draft = ORDERS.replace("data.price", "1 + )");
    for (status, problem) in
        [node.post("/definitions/dry-run", &draft), node.put("/definitions", &draft)]
    {
        assert_eq!((status, &problem["line"], &problem["column"]), (422, &json!(7), &json!(22)));
        assert!(
            problem["detail"].as_str().unwrap().starts_with("line 7, column 22: view `orders`")
        );
    }
    assert_eq!(node.post("/definitions/dry-run", &" ".repeat(1 << 20 | 1)).0, 413);
}

#[test]
fn a_long_dry_run_holds_up_only_other_dry_runs_and_ends_with_its_connection() {
    use std::io::Write as _;

    let node = Node::start();
    let events: Vec<String> = (0..4_000).map(|id| event(&id.to_string(), "Noted", "{}")).collect();
    assert_eq!(node.post("/events", &format!("[{}]", events.join(","))).0, 201);
    let value = (0..10)
        .fold("subject || id".into(), |text: String, _| format!("replace({text}, 'o', 'oo')"));
    let columns: Vec<String> = (0..400).map(|at| format!("c{at} = \"length({value})\"")).collect();
    let slow =
        format!("views.slow = {{ key = 'id', on.Noted.set = {{ {} }} }}", columns.join(", "));
    let begin = || {
        let mut stream =
            std::net::TcpStream::connect(node.running.as_ref().unwrap().address()).unwrap();
        let length = slow.len();
        write!(stream, "POST /definitions/dry-run HTTP/1.1\r\nhost: localhost\r\ncontent-length: {length}\r\n\r\n{slow}").unwrap();
        stream.set_nonblocking(true).unwrap();
        stream
    };
    let quick = || node.post("/definitions/dry-run", &ORDERS.replace("total", "sum"));
    // When one of two is answered as busy, the other is under way.
    let waiting = [begin(), begin()];
    while waiting.iter().all(|stream| stream.peek(&mut [0]).is_err()) {
        thread::yield_now();
    }

    assert_eq!(node.post("/events", &event("new", "OrderPlaced", "{}")).0, 201);
    assert_eq!(node.get("/views/orders?after=4001").0, 200);
    assert_eq!(quick().1["code"], "dry-run-busy");
    drop(waiting);
    while quick().0 != 200 {}
}
