//! Posts to receivers that fail, hang or are not allowed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use everview_server::Server;
use serde_json::json;

use super::{Node, Receiver, TASKS, everview, until};

#[test]
fn what_keeps_failing_waits_for_an_operator_and_keeps_its_name() {
    let is_mended = Arc::new(AtomicBool::new(false));
    let mended = Arc::clone(&is_mended);
    let receiver = Receiver::start(move |_| {
        if mended.load(Ordering::SeqCst) { "200 OK" } else { "500 No" }.into()
    });
    let settings = |server: Server| server.allow_webhook(&receiver.host).reaction_attempts(2);
    let mut node = Node::without_definitions();
    node.restart_with(settings);
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'")]);

    node.record(&[("Opened", "a", "")]);
    node.reaction("notify", &[("failed", 1)]);
    node.restart_with(settings);

    let work = node.reaction("notify", &[("failed", 1)])["work"][0].clone();
    assert_eq!((&work["attempts"], &work["row"]["subject"]), (&json!(2), &json!("a")));
    assert!(work["reason"].as_str().unwrap().contains("500"), "{work}");
    node.wait_for_notice("waits for an operator: 1");
    let metric = "everview_reaction_work{reaction=\"notify\",state=\"failed\"} 1\n";
    assert!(node.text("/metrics").contains(metric), "{}", node.text("/metrics"));
    is_mended.store(true, Ordering::SeqCst);
    assert_eq!(node.post("/reactions/retry?reaction=other", "").0, 404);
    assert_eq!(node.post("/reactions/retry?work=other", "").1, json!({ "work": 0 }));
    assert_eq!(node.post("/reactions/retry", "").1, json!({ "work": 1 }));
    node.reaction("notify", &[("done", 1), ("failed", 0)]);
    assert_eq!(receiver.posts().len(), 3);
    assert!(receiver.posts().iter().all(|post| post.id == work["id"]));
}

#[test]
fn no_redirect_is_followed_and_a_receiver_may_ask_for_a_later_attempt() {
    let other = Receiver::accepting();
    let redirect = format!("307 Elsewhere\r\nlocation: http://{}/", other.host);
    let receiver = Receiver::start(move |_| format!("{redirect}\r\nretry-after: 3000"));
    let mut node = Node::without_definitions();
    node.restart_with(|server| server.allow_webhook(&receiver.host).allow_webhook(&other.host));
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'")]);

    node.record(&[("Opened", "moved", "")]);

    let moved = &node.reaction("notify", &[("retrying", 1)])["work"][0];
    assert!(moved["reason"].as_str().unwrap().contains("no redirect"), "{moved}");
    let time =
        |text: &serde_json::Value| text.as_str().unwrap().parse::<everview_core::Timestamp>();
    let sent = time(&receiver.posts()[0].body["timestamp"]).unwrap();
    assert!(2_900_000 < time(&moved["next_attempt"]).unwrap().millis_since(sent), "{moved}");
    assert!(other.posts().is_empty());
}

#[test]
fn a_receiver_that_hangs_delays_only_the_later_posts_of_its_keys() {
    let (release, released) = mpsc::channel::<()>();
    let released = Mutex::new(released);
    let slow = Receiver::start(move |_| {
        let _ = released.lock().unwrap().recv();
        "200 OK".into()
    });
    let quick = Receiver::accepting();
    let mut node = Node::without_definitions();
    node.restart_with(|server| {
        let server = server.webhook_timeout(Duration::from_mins(5));
        server.allow_webhook(&slow.host).allow_webhook(&quick.host)
    });
    let other = quick.reaction("view = 'tasks'").replace("notify", "other");
    node.define(&[TASKS, &slow.reaction("view = 'tasks'"), &other]);
    node.record(&[("Opened", "again", "")]);
    until("the first post hangs", || slow.posts().len() == 1 && quick.posts().len() == 1);

    node.record(&[("Closed", "again", "")]);
    node.record(&[("Opened", "again", "")]);
    let subjects: Vec<String> = (0..40).map(|number| number.to_string()).collect();
    node.record(&subjects.iter().map(|it| ("Opened", &**it, "")).collect::<Vec<_>>());

    node.reaction("other", &[("done", 42)]);
    until("the posts at a time hang", || slow.posts().len() == 16);
    assert_eq!(slow.subjects().iter().filter(|subject| *subject == "again").count(), 1);
    drop(release);
    node.reaction("notify", &[("done", 42), ("left", 0), ("waiting", 0)]);
}

#[test]
fn reactions_that_cannot_be_carried_out_are_refused_with_their_place() {
    let receiver = Receiver::accepting();
    let mut node = Node::start();
    let hint = format!("--allow-webhook {}", receiver.host);
    for (reaction, told) in [
        ("view = 'task'\ncommand = 'A'", "reactions.r.view: no view `task`; there are: tasks"),
        ("view = 'tasks'\ncommand = 'A'\nat = 'when'", "reactions.r.at: `tasks` has no column"),
        ("view = 'tasks'\ncommand = 'A'\nstream = 'id'", "reactions.r.stream: `tasks` has no"),
        ("view = 'tasks'\npost = '/hook'", "reactions.r.post: expected an address"),
        (&format!("view = 'tasks'\npost = 'http://{}/'", receiver.host), &hint),
    ] {
        let text = format!("{TASKS}[reactions.r]\n{reaction}");
        let (status, problem) = node.put("/definitions", &text);
        assert!(status == 422 && problem["detail"].as_str().unwrap().contains(told), "{problem}");
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("given.toml"), text).unwrap();
        let server = Server::new(folder.path()).listen(([127, 0, 0, 1], 0).into());
        let error = server.definitions(folder.path().join("given.toml")).start().unwrap_err();
        assert!(error.to_string().contains(told), "{error}");
    }

    node.restart_with(|server| server.allow_webhook(&receiver.host));
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'")]);
    node.restart();
    node.record(&[("Opened", "a", "")]);
    assert!(node.reaction("notify", &[("waiting", 1)])["problem"].to_string().contains(&hint));
    node.wait_for_notice("`notify` cannot go on; open work: 1");
    assert!(receiver.posts().is_empty());
    node.restart_with(|server| server.allow_webhook(&receiver.host));
    node.reaction("notify", &[("done", 1)]);
}

#[test]
fn only_operators_are_told_the_addresses_of_reactions() {
    let receiver = Receiver::accepting();
    let mut node = Node::without_definitions();
    let folder = node.folder.path().to_owned();
    std::fs::write(folder.join("access.toml"), "").unwrap();
    let keys = ["writer", "operator"].map(|role| everview(&folder, &["key", role, "--role", role]));
    let definitions = [TASKS, &receiver.reaction("view = 'tasks'")].concat();
    node.restart_with(|server| {
        server.first_definitions(definitions).access(folder.join("access.toml"))
    });
    let is_told = |path: &str, key: &String| {
        let request = node.agent.get(node.address(path));
        let mut answer = request.header("authorization", format!("Bearer {key}")).call().unwrap();
        answer.body_mut().read_to_string().unwrap().contains(&receiver.host)
    };

    for (path, told) in [
        ("/definitions", [false, false]),
        ("/views", [false, false]),
        ("/definitions?original=true", [false, true]),
        ("/definitions/versions", [false, false]),
        ("/definitions/versions/1", [false, true]),
    ] {
        assert_eq!(keys.each_ref().map(|key| is_told(path, key)), told, "{path}");
    }
}
