//! Rows as work: when a node acts on them, and when it does not.

mod commands;
mod posts;
mod removal;
mod stale;

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use everview_node::Region;
use everview_server::Server;
use serde_json::{Value, json};

use super::Node;
use super::guard::everview;

const TASKS: &str = r#"
[views.tasks]
key = "subject"
on.Opened.set = { due = "data.due", owner = "data.owner" }
on.Closed.delete = true
"#;

const PAST: &str = "2020-01-01T00:00:00Z";
const FUTURE: &str = "2999-01-01T00:00:00Z";

fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_so() {
        assert!(start.elapsed() < Duration::from_mins(1), "waited in vain until {what}");
        thread::sleep(Duration::from_millis(10));
    }
}

/// A request that a receiver got.
#[derive(Debug, Clone)]
struct Post {
    id: String,
    body: Value,
}

/// A server on loopback. It answers with the status line and headers that a function returns.
struct Receiver {
    host: String,
    posts: Arc<Mutex<Vec<Post>>>,
}

impl Receiver {
    fn start(answer: impl Fn(&Post) -> String + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let host = listener.local_addr().unwrap().to_string();
        let posts = Arc::default();
        let shared: Arc<(Arc<Mutex<Vec<Post>>>, _)> = Arc::new((Arc::clone(&posts), answer));
        thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let shared = Arc::clone(&shared);
                thread::spawn(move || {
                    let post = Self::read(&stream);
                    shared.0.lock().unwrap().push(post.clone());
                    let answer = shared.1(&post);
                    let _ = write!(stream, "HTTP/1.1 {answer}\r\nconnection: close\r\n\r\n");
                });
            }
        });
        Self { host, posts }
    }

    fn accepting() -> Self {
        Self::start(|_| "204 No Content".into())
    }

    fn read(stream: &TcpStream) -> Post {
        let mut reader = BufReader::new(stream);
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") && reader.read_line(&mut head).unwrap() != 0 {}
        let header = |name| head.lines().find_map(|line| line.strip_prefix(name)).unwrap();
        let mut body = vec![0; header("content-length: ").parse().unwrap()];
        reader.read_exact(&mut body).unwrap();
        Post { id: header("webhook-id: ").into(), body: serde_json::from_slice(&body).unwrap() }
    }

    fn posts(&self) -> Vec<Post> {
        self.posts.lock().unwrap().clone()
    }

    /// Returns the subjects of the rows that it got, sorted.
    fn subjects(&self) -> Vec<String> {
        let subject = |post: Post| post.body["data"]["subject"].as_str().unwrap().to_owned();
        let mut subjects: Vec<_> = self.posts().into_iter().map(subject).collect();
        subjects.sort();
        subjects
    }

    /// Returns the reaction `notify`, which posts here.
    fn reaction(&self, fields: &str) -> String {
        format!("[reactions.notify]\npost = 'http://{}/hook'\n{fields}\n", self.host)
    }

    fn node(&self) -> Node {
        let mut node = Node::without_definitions();
        node.restart_with(|server| server.allow_webhook(&self.host));
        node
    }
}

impl Node {
    fn define(&self, parts: &[&str]) {
        let (status, answer) = self.put("/definitions", &parts.join("\n"));
        assert_eq!(status, 202, "{answer}");
    }

    /// Appends events in one commit. Each has a type, a subject and a time for the column `due`.
    fn record(&self, events: &[(&str, &str, &str)]) {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let event = |(event_type, subject, due): &(&str, &str, &str)| {
            let id = NEXT.fetch_add(1, Ordering::Relaxed).to_string();
            let data = json!({ "due": (!due.is_empty()).then_some(due), "owner": "ann" });
            json!({ "id": id, "source": "/t", "type": event_type, "subject": subject, "data": data })
        };
        let events: Value = events.iter().map(event).collect();
        assert_eq!(self.post("/events", &events.to_string()).0, 201);
    }

    /// Waits until a reaction has these numbers, and returns it.
    fn reaction(&self, name: &str, numbers: &[(&str, u64)]) -> Value {
        let start = Instant::now();
        loop {
            let report = self.get("/reactions").1;
            let found =
                report["reactions"].as_array().unwrap().iter().find(|it| it["name"] == name);
            if let Some(found) = found.filter(|it| numbers.iter().all(|(key, n)| it[key] == *n)) {
                return found.clone();
            }
            assert!(start.elapsed() < Duration::from_mins(1), "expected {numbers:?} in {report}");
            thread::sleep(Duration::from_millis(10));
        }
    }

    fn wait_for_notice(&self, notice: &str) {
        until(notice, || self.get("/views").1["notices"].to_string().contains(notice));
    }
}

#[test]
fn a_row_is_work_each_time_it_appears_and_not_when_it_changes_or_leaves_first() {
    let receiver = Receiver::accepting();
    let node = receiver.node();
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'")]);

    node.record(&[("Opened", "a", ""), ("Opened", "brief", ""), ("Closed", "brief", "")]);
    node.reaction("notify", &[("done", 1), ("left", 0)]);
    node.record(&[("Opened", "a", PAST)]);
    node.record(&[("Closed", "a", "")]);
    node.record(&[("Opened", "a", ""), ("Opened", "a", FUTURE)]);

    node.reaction("notify", &[("done", 2), ("left", 0), ("waiting", 0)]);
    let [first, second] = &receiver.posts()[..] else { panic!("{:?}", receiver.posts()) };
    assert_ne!(first.id, second.id);
    assert_eq!(second.body["type"], "notify");
    assert_eq!(second.body["data"], json!({ "subject": "a", "due": FUTURE, "owner": "ann" }));
}

#[test]
fn states_within_a_transaction_make_no_work_however_many_turns_it_takes() {
    let receiver = Receiver::accepting();
    let node = receiver.node();
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'\nat = 'due'")]);
    node.record(&[("Opened", "back", PAST), ("Opened", "schedule", PAST)]);
    node.reaction("notify", &[("done", 2)]);

    let mut events =
        vec![("Closed", "back", ""), ("Closed", "schedule", ""), ("Opened", "new", PAST)];
    events.extend([("Opened", "brief", PAST), ("Closed", "brief", "")].repeat(3_000));
    events.extend([("Opened", "back", PAST), ("Opened", "schedule", FUTURE)]);
    node.record(&events);

    node.reaction("notify", &[("done", 3), ("left", 0), ("waiting", 1)]);
    assert_eq!(receiver.subjects(), ["back", "new", "schedule"]);
}

#[test]
fn work_waits_for_the_time_that_its_row_has_now() {
    let receiver = Receiver::accepting();
    let node = receiver.node();
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'\nat = 'due'")]);

    let times = [("past", PAST), ("moved", FUTURE), ("paid", FUTURE), ("no", ""), ("odd", "soon")];
    node.record(&times.map(|(subject, due)| ("Opened", subject, due)));

    let report = node.reaction("notify", &[("done", 1), ("waiting", 2), ("held", 2)]);
    assert!(report["work"][0]["reason"].as_str().unwrap().ends_with("`due`, found NULL"));
    assert_eq!(report["work"][2]["due"], "2999-01-01T00:00:00.000Z");
    node.wait_for_notice("`notify` has rows without a time or a stream, or stale ones: 2");
    node.record(&[("Opened", "moved", PAST), ("Closed", "paid", ""), ("Opened", "no", PAST)]);
    node.reaction("notify", &[("done", 3), ("waiting", 0), ("held", 1), ("left", 1)]);
    assert_eq!(receiver.subjects(), ["moved", "no", "past"]);
}

#[test]
fn old_rows_are_work_only_if_asked_and_only_once() {
    for (old, expected) in [(false, &["new"][..]), (true, &["new", "old"])] {
        let receiver = Receiver::accepting();
        let mut node = receiver.node();
        node.record(&[("Opened", "old", ""), ("Opened", "gone", ""), ("Closed", "gone", "")]);
        let reaction = receiver.reaction(&format!("view = 'tasks'\nold = {old}"));

        node.define(&[TASKS, &reaction]);
        node.restart_with(|server| server.allow_webhook(&receiver.host));
        node.define(&[TASKS, "on.Noted.set.note = '1'", &reaction]);
        node.record(&[("Opened", "new", "")]);

        node.reaction("notify", &[("done", expected.len() as u64), ("waiting", 0)]);
        assert_eq!(receiver.subjects(), expected);
    }
}

#[test]
fn rows_that_only_new_definitions_have_are_no_work() {
    let receiver = Receiver::accepting();
    let node = receiver.node();
    let reaction = receiver.reaction("view = 'tasks'");
    node.define(&[TASKS, "on.Opened.when = \"subject = 'new'\"", &reaction]);
    let subjects: Vec<String> = (0..5_000).map(|number| number.to_string()).collect();

    node.record(&subjects.iter().map(|it| ("Opened", &**it, "")).collect::<Vec<_>>());
    node.define(&[TASKS, &reaction]);
    node.record(&[("Opened", "new", "")]);

    node.reaction("notify", &[("done", 1), ("waiting", 0)]);
    assert_eq!(receiver.subjects(), ["new"]);
}

#[test]
fn writes_that_make_no_work_cause_hardly_any_records() {
    let receiver = Receiver::accepting();
    let node = receiver.node();
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'")]);
    node.record(&[("Opened", "a", "")]);
    node.reaction("notify", &[("done", 1)]);
    let commits = || -> u64 {
        let text = node.text("/metrics");
        let count = text.lines().find_map(|it| it.strip_prefix("everview_commit_seconds_count "));
        count.unwrap().parse().unwrap()
    };
    let before = commits();
    let start = Instant::now();

    for due in [PAST, FUTURE].repeat(25) {
        node.record(&[("Opened", "a", due)]);
    }

    assert!(commits() - before <= 51 + start.elapsed().as_secs() / 10);
}

#[test]
fn a_reaction_that_comes_back_has_its_open_work_and_not_the_rows_in_between() {
    let receiver = Receiver::accepting();
    let node = receiver.node();
    let reaction = receiver.reaction("view = 'tasks'\nat = 'due'");
    node.define(&[TASKS, &reaction]);
    node.record(&[("Opened", "open", FUTURE)]);
    node.reaction("notify", &[("waiting", 1)]);

    node.define(&[TASKS]);
    node.wait_for_notice("`notify` cannot go on");
    node.record(&[("Opened", "between", PAST), ("Opened", "open", PAST)]);
    node.define(&[TASKS, &reaction]);

    node.reaction("notify", &[("done", 1), ("waiting", 0)]);
    assert_eq!(receiver.subjects(), ["open"]);
}

#[test]
fn waiting_work_outlives_a_new_name_and_a_new_key_of_its_view() {
    let receiver = Receiver::accepting();
    let mut node = receiver.node();
    let reaction = |view| receiver.reaction(&format!("view = '{view}'\nat = 'due'"));
    node.define(&[TASKS, &reaction("tasks")]);
    node.record(&[("Opened", "done", PAST), ("Opened", "a", FUTURE), ("Opened", "b", FUTURE)]);
    let before = node.reaction("notify", &[("done", 1), ("waiting", 2)]);

    node.define(&[&TASKS.replace("tasks", "jobs"), &reaction("jobs")]);
    node.restart_with(|server| server.allow_webhook(&receiver.host));
    let by_owner =
        "SELECT owner, subject, MIN(due) AS due FROM tasks WHERE subject <> 'b' GROUP BY 1, 2";
    node.define(&[TASKS, &format!("[views.owned]\nsql = \"{by_owner}\""), &reaction("owned")]);
    let lost = node.reaction("notify", &[("failed", 1), ("waiting", 1)]);
    node.record(&[("Opened", "a", PAST)]);

    node.reaction("notify", &[("done", 2), ("waiting", 0), ("left", 0)]);
    assert_eq!(receiver.subjects(), ["a", "done"]);
    assert_eq!(receiver.posts()[1].id, before["work"][0]["id"]);
    assert!(lost["work"][0]["reason"].as_str().unwrap().contains("definitions changed"));
    assert_eq!(node.post("/reactions/discard?reaction=notify", "").1, json!({ "work": 1 }));
}

#[test]
fn rows_that_came_and_went_while_no_node_worked_are_seen() {
    let receiver = Receiver::accepting();
    let mut node = receiver.node();
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'")]);
    node.record(&[("Opened", "again", ""), ("Opened", "once", "")]);
    node.reaction("notify", &[("done", 2)]);

    node.running.take().unwrap().stop();
    let embedded = everview_client::Everview::open(node.folder.path()).unwrap();
    for (id, event_type) in [("x", "Closed"), ("y", "Opened")] {
        let event = json!({ "id": id, "source": "/t", "type": event_type, "subject": "again" });
        embedded.append([everview_core::NewEvent::from_json(&event.to_string()).unwrap()]).unwrap();
    }
    drop(embedded);
    node.running = Some(super::serve(node.folder.path()));
    node.restart_with(|server| server.allow_webhook(&receiver.host));

    node.reaction("notify", &[("done", 3), ("waiting", 0)]);
    assert_eq!(receiver.subjects(), ["again", "again", "once"]);
}

#[test]
fn much_work_is_the_same_after_a_checkpoint_and_a_restart() {
    let receiver = Receiver::accepting();
    let mut node = receiver.node();
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'\nat = 'due'")]);
    let subjects: Vec<String> = (0..2_500).map(|number| number.to_string()).collect();
    node.record(&subjects.iter().map(|it| ("Opened", &**it, FUTURE)).collect::<Vec<_>>());
    node.record(&subjects[450..].iter().map(|it| ("Closed", &**it, "")).collect::<Vec<_>>());
    let before = node.reaction("notify", &[("waiting", 450), ("left", 2_050)]);

    node.restart_with(|server| server.allow_webhook(&receiver.host));

    assert_eq!(node.reaction("notify", &[]), before);
    node.record(&[("Opened", "449", PAST)]);
    node.reaction("notify", &[("waiting", 449), ("done", 1)]);
}

#[test]
fn an_erasure_makes_no_work_and_ends_that_of_its_stream() {
    let receiver = Receiver::accepting();
    let keys = tempfile::tempdir().unwrap();
    everview(keys.path(), &["log-key", "log.keys"]);
    let mut node = Node::without_definitions();
    let server = Server::new(node.folder.path().join("data")).listen(([127, 0, 0, 1], 0).into());
    let server = server.log_keys(keys.path().join("log.keys")).allow_webhook(&receiver.host);
    node.running.replace(server.start().unwrap()).unwrap().stop();
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'\nat = 'due'")]);
    node.record(&[("Opened", "done", PAST), ("Opened", "open", FUTURE), ("Opened", "z", FUTURE)]);
    node.reaction("notify", &[("done", 1), ("waiting", 2)]);

    for stream in ["/streams/done", "/streams/open"] {
        assert_eq!(node.agent.delete(node.address(stream)).call().unwrap().status(), 200);
    }
    node.record(&[("Opened", "z", PAST)]);

    node.reaction("notify", &[("done", 2), ("left", 1), ("waiting", 0), ("held", 0)]);
    assert_eq!(receiver.subjects(), ["done", "z"]);
}

#[test]
fn the_rows_of_a_view_that_has_failed_have_not_left() {
    let receiver = Receiver::accepting();
    let mut node = receiver.node();
    node.restart_with(|server| server.allow_webhook(&receiver.host).view_budget(100_000));
    let pairs = "[views.pairs]\nsql = 'SELECT a.subject, a.due FROM tasks a JOIN tasks b \
                 ON a.owner = b.owner WHERE b.due IS NULL OR a.subject = b.subject'";
    node.define(&[TASKS, pairs, &receiver.reaction("view = 'pairs'\nat = 'due'")]);
    node.record(&[("Opened", "a", FUTURE)]);
    node.reaction("notify", &[("waiting", 1)]);

    let subjects: Vec<String> = (0..150).map(|number| number.to_string()).collect();
    node.record(&subjects.iter().map(|it| ("Opened", &**it, "")).collect::<Vec<_>>());

    node.wait_for_notice("`notify` cannot go on");
    let report = node.reaction("notify", &[("waiting", 1), ("left", 0)]);
    assert!(report["problem"].as_str().unwrap().contains("budget"), "{report}");
}

#[test]
fn one_of_two_regions_works_and_late_events_repeat_nothing() {
    let receiver = Receiver::accepting();
    let mut one = Node::without_definitions();
    let mut two = Node::without_definitions();
    // Each has events before it hears of the other's, and those of the second are earlier.
    let peer = |node: &Node, number| Region::new(number, node.address("")).reactions_in(1);
    let lonely = Node::start();
    let definitions = [TASKS, &receiver.reaction("view = 'tasks'")];
    one.restart_with(|server| server.region(Region::new(1, lonely.address(""))));
    let refused = one.put("/definitions", &definitions.join("\n")).1;
    assert!(refused["detail"].as_str().unwrap().contains("--reactions-in"), "{refused}");
    for (node, number, subject) in [(&mut two, 2, "early"), (&mut one, 1, "late")] {
        node.restart_with(|it| it.allow_webhook(&receiver.host).region(peer(&lonely, number)));
        node.define(&definitions);
        node.record(&[("Opened", subject, ""), ("Opened", "both", "")]);
    }
    one.reaction("notify", &[("done", 2)]);

    one.restart_with(|server| server.allow_webhook(&receiver.host).region(peer(&two, 1)));

    one.reaction("notify", &[("done", 3), ("waiting", 0)]);
    assert_eq!(receiver.subjects(), ["both", "early", "late"]);
    assert_eq!(two.get("/reactions").1["worker"], Value::Null);
    assert_eq!(one.get("/views/tasks").1["rows"].as_array().unwrap().len(), 3);
}

#[test]
fn a_node_that_forgets_its_events_misses_no_row() {
    let receiver = Receiver::accepting();
    let mut node = Node::without_definitions();
    node.restart_with(|server| server.allow_webhook(&receiver.host).memory(4 << 20));
    node.define(&[TASKS, &receiver.reaction("view = 'tasks'\nat = 'due'")]);
    let others: Vec<_> = (0..5_000).map(|number| format!("other-{number}")).collect();
    for subject in ["a", "b"] {
        let mut events = vec![("Opened", subject, PAST), ("Opened", "later", FUTURE)];
        events.extend(others.iter().map(|other| ("Noted", &**other, "")));
        node.record(&events);
        until("the row is posted", || receiver.subjects().iter().any(|it| it == subject));
        node.restart_with(|server| server.allow_webhook(&receiver.host).memory(4 << 20));
    }

    node.record(&[("Opened", "later", PAST)]);
    until("the timer is due", || receiver.subjects().len() == 3);
    assert_eq!(receiver.subjects(), ["a", "b", "later"]);
}
