//! The module of an application: how it comes to a node, and what its deciders get.

mod limits;
mod ranges;
mod states;

use std::time::{Duration, Instant};
use std::{fs, thread};

use everview_core::orders::Orders;
use everview_server::Server;
use serde_json::{Value, json};

use super::{Node, ORDERS};

/// Returns a module whose decide functions begin in line 5. Its state is the list of all events.
fn module(decide: &str) -> String {
    format!(
        "export default {{
  views: {{ names: {{ key: 'data.name', on: {{ Named: {{ set: {{ n: 'data.n' }} }} }} }} }},
  deciders: [{{ source: '/app', initial: () => [], evolve: (all, event) => (all.push(event), all),
    decide: {{
{decide}
  }} }}] }};"
    )
}

/// Returns a module whose command `Tell` is rejected with a text.
fn telling(text: &str) -> String {
    module(&format!("Tell: () => ({{ rejected: '{text}' }})"))
}

impl Node {
    fn with_app(module: &str) -> Self {
        let node = Self::without_definitions();
        node.take_app(module);
        node
    }

    fn take_app(&self, module: &str) {
        let (status, answer) = self.put("/app", module);
        assert_eq!(status, 202, "{answer}");
    }

    fn command(&self, name: &str, data: &str) -> (u16, Value) {
        self.post(&format!("/commands/{name}?stream=o-1"), data)
    }

    /// Returns the reason for which a command is rejected.
    fn reason(&self, name: &str) -> String {
        let (_, answer) = self.command(name, "{}");
        answer["reason"].as_str().unwrap_or_else(|| panic!("{answer}")).into()
    }
}

fn wait_until(holds: impl Fn() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < Duration::from_secs(30));
        thread::sleep(Duration::from_millis(10));
    }
}

fn assert_told((status, answer): (u16, Value), expected: u16, words: &str) {
    let detail = answer["detail"].as_str().unwrap_or_default();
    assert!(status == expected && detail.contains(words), "expected {words}, found {answer}");
}

#[test]
fn a_decider_knows_its_circumstances_and_reads_rows() {
    let node = Node::with_app(&module(
        "Name: (_, data, { row }) => row('names', data.name) ? { rejected: 'taken' } : [{ type: 'Named', data }],
         Big: () => [{ type: 'Named', data: { name: 'big', n: 2n ** 60n } }],
         Tell: (all, _, { user, time, stream, reaction, row }) => ({ rejected: JSON.stringify([
           user, stream, reaction, all[0].time <= time, all.map((it) => it.version), row('names', ['kim']),
           String(row('names', 'big').n + 1n)]) }),
         Stray: (_, __, { row }) => { try { row('nmes', 1) } catch {} return [] }",
    ));
    assert_eq!(node.command("Name", r#"{"name":"kim","n":1.5}"#).0, 200);
    assert_eq!(node.command("Name", r#"{"name":"kim"}"#).1["reason"], "taken");
    assert_eq!(node.command("Big", "{}").0, 200);

    let told: Value = serde_json::from_str(&node.reason("Tell")).unwrap();
    let user = json!({ "id": "$anonymous" });
    let row = json!({ "name": "kim", "n": 1.5 });
    assert_eq!(told, json!([user, "o-1", null, true, [1, 2], row, "1152921504606846977"]));
    assert_told(node.command("Stray", "{}"), 500, "`nmes`");
}

#[test]
fn a_reaction_of_the_module_sends_a_command_to_its_rules() {
    let app = module(
        "Name: (_, data) => [{ type: 'Named', data }],
         Greet: (_, { name }, { user, reaction }) => [{ type: 'Greeted', data: [name, user.id, reaction].join() }]",
    );
    let reactions =
        "reactions: { hello: { view: 'names', command: 'Greet', stream: 'name' } }, views:";
    let mut node = Node::without_definitions();
    let file = node.folder.path().join("app.js");
    fs::write(&file, app.replace("views:", reactions)).unwrap();
    node.restart_with(|server| server.app(&file));

    assert_eq!(node.command("Name", r#"{"name":"kim"}"#).0, 200);
    wait_until(|| node.text("/events").contains("kim,$reaction,hello"));
    let stray = app.replace("views:", &reactions.replace("'names'", "'nmes'"));
    assert_told(node.put("/app", &stray), 422, "nmes");
}

#[test]
fn a_schema_checks_the_data_and_describes_it() {
    let schema = "{ '~standard': {
        validate: (it) => it.n ? { value: it.n + 1 } : { issues: [{ message: 'no', path: [{ key: 'n' }] }] },
        jsonSchema: { input: () => ({ required: ['n'] }) } } }";
    let decide = module("Add: (_, n) => ({ rejected: `${n}` })");
    let node = Node::with_app(
        &decide.replace("views:", &format!("commands: {{ Add: {schema} }}, views:")),
    );

    assert_eq!(node.command("Add", r#"{"n":1}"#).1["reason"], "2");
    let (status, answer) = node.command("Add", "{}");
    assert_eq!((status, &answer["field"]), (422, &json!("n")));
    let commands = node.get("/commands").1;
    assert_eq!(commands["commands"][0], json!({ "type": "Add", "schema": { "required": ["n"] } }));
}

#[test]
fn a_module_with_an_error_leaves_the_old_one_running() {
    let node = Node::with_app(&telling("old"));
    let good = telling("new");
    for (bad, words) in [
        (module("Tell: () => ) "), "app.js:5: SyntaxError"),
        (format!("\nnothing();{good}"), "app.js:2: ReferenceError"),
        (format!("\n[1].toLocaleString();{good}"), "app.js:2: Error: rules cannot use"),
        (format!("import 'node:fs';{good}"), "npx everview build"),
        (format!("await new Promise(() => {{}});{good}"), "never comes"),
        (String::new(), "default export"),
        (good.replace("views:", "veiws:"), "`veiws`"),
        (good.replace("set:", "sett:"), "views.names.on.Named.sett: unknown field"),
        (good.replace("'data.n'", "'data.n +'"), "names"),
        (good.replace("views:", "commands: {}, views:"), "no schema for `Tell`"),
        (good.replace("/app", "$everview"), "only the node itself"),
        (module("PayOrder: () => []"), "app.js:5: the node decides `PayOrder` in Rust"),
        (format!("\nwhile (Math.abs(1));{good}"), "app.js:2: the rules ran for more than"),
    ] {
        assert_told(node.put("/app", &bad), 422, words);
        assert_eq!(node.reason("Tell"), "old");
    }
    node.take_app(&module("Other: () => []"));
    assert_eq!([node.command("Tell", "{}").0, node.command("Other", "{}").0], [404, 200]);
}

#[test]
fn definitions_end_the_rules_only_if_they_say_so() {
    let mut node = Node::without_definitions();
    let long = format!("{}// {}", telling("kept"), "ü".repeat(100_000));
    let hash = node.put("/app", &long).1["app"].clone();
    assert!(!node.text("/definitions").contains("app"));
    assert_told(node.put("/definitions", ORDERS), 422, "app = \"none\"");
    assert_told(node.put("/definitions", &format!("app = 'f00'{ORDERS}")), 422, "no module f00");
    assert_eq!(node.put("/definitions", &format!("app = {hash}{ORDERS}")).0, 202);

    node.restart();
    assert_eq!((node.reason("Tell").as_str(), node.get("/views/orders").0), ("kept", 200));
    assert_eq!(node.put("/definitions", &format!("app = 'none'{ORDERS}")).0, 202);
    assert_eq!(node.command("Tell", "{}").0, 404);
}

#[test]
fn a_change_to_the_views_of_a_module_warns_that_it_will_not_last() {
    let node = Node::without_definitions();
    let hash = node.put("/app", &telling("kept")).1["app"].clone();
    let draft = format!("app = {hash}{ORDERS}");
    let warns = |(status, body): (u16, serde_json::Value)| {
        assert!(status < 300, "{body}");
        body["warnings"].to_string().contains("next build undoes this change")
    };

    assert!(warns(node.post("/definitions/dry-run", &draft)));
    assert!(warns(node.put("/definitions", &draft)));
    assert!(!warns(node.put("/app", &telling("kept"))));
}

#[test]
fn a_file_is_taken_whenever_it_has_changed() {
    let mut node = Node::start();
    let file = node.folder.path().join("shop.js");
    fs::write(&file, telling("first")).unwrap();
    node.restart_with(|server| server.app(&file));
    assert_eq!(node.reason("Tell"), "first");

    fs::write(&file, telling("second")).unwrap();
    wait_until(|| node.reason("Tell") == "second");
    node.take_app(&telling("sent"));
    node.restart_with(|server| server.app(&file));
    assert_eq!(node.reason("Tell"), "sent");
}

#[test]
fn a_node_does_not_start_with_files_that_do_not_fit() {
    let mut node = Node::with_app(&module("Ship: () => []"));
    node.running.take().unwrap().stop();
    let file = node.folder.path().join("given");
    let refusal = |text: &str, with: &dyn Fn(Server) -> Server| {
        fs::write(&file, text).unwrap();
        let server = Server::new(node.folder.path()).listen(([127, 0, 0, 1], 0).into());
        with(server.commands(|bus| bus.register(Orders).unwrap())).start().unwrap_err().to_string()
    };
    assert!(refusal(&module("1 1"), &|it| it.app(&file)).starts_with("given:5: SyntaxError"));
    assert!(refusal(&module("PayOrder: () => []"), &|it| it.app(&file)).contains("in Rust"));
    assert!(refusal(ORDERS, &|it| it.definitions(&file)).contains("app = \"none\""));
}

#[test]
fn a_node_whose_rust_has_a_command_of_the_stored_module_is_not_ready() {
    let mut node = Node::without_definitions();
    node.restart_with(|server| server);
    node.take_app(&module("PayOrder: () => []"));
    node.restart();
    node.get("/commands");
    assert_told(node.command("PayOrder", "{}"), 503, "in Rust already");
    assert_eq!(node.get("/readyz").0, 503);

    node.take_app(&telling("mended"));
    assert_eq!((node.reason("Tell").as_str(), node.get("/readyz").0), ("mended", 200));
}
