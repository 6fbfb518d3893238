//! Rules cannot hurt the node.

use std::thread;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use super::super::event;
use super::{Node, assert_told, module};

const TOO_LONG: &str = "the rules ran for more than";

#[test]
fn a_failure_costs_only_its_command_and_names_its_line() {
    let cases = [
        ("throw new Error('no')", "Error: no"),
        ("throw 'text'", "text"),
        ("for (;;);", TOO_LONG),
        ("for (;;) try { for (;;); } catch {}", TOO_LONG),
        ("for (;;) 'x'.repeat(1e7)", TOO_LONG),
        ("/(a+)+$/.test('a'.repeat(50) + '!')", TOO_LONG),
        ("new ArrayBuffer(1e9)", "the rules need more than 256 MiB"),
        ("for (globalThis.all = []; ; ) all.push(new ArrayBuffer(1e8))", "the rules need more"),
        ("const deep = () => deep() + 1; deep()", "RangeError"),
        ("return JSON.parse('['.repeat(1e6))", "RangeError"),
        ("return (async () => [])()", "TypeError: expected a list of events"),
        ("const on = () => { Promise.resolve().then(on) }; on(); return []", TOO_LONG),
        ("import('node:fs'); return []", "rules cannot wait for promises"),
        ("for (;;) row('names', 1)", "RangeError: expected a command to read at most"),
        ("new Intl.NumberFormat().format(1)", "Error: rules cannot use `Intl`"),
        ("Math.random()", "Error: rules cannot use `random`"),
        ("(1).toLocaleString()", "Error: rules cannot use `toLocaleString`"),
        ("performance.now()", "ReferenceError: performance"),
        ("fetch('/')", "ReferenceError: fetch"),
    ];
    let lines = cases.iter().enumerate();
    let lines =
        lines.map(|(at, (code, _))| format!("C{at}: (_, __, {{ row }}) => {{ {code} }},\n"));
    let node = Node::with_app(&module(&(lines.collect::<String>() + "Fine: () => []")));
    for (at, (_, words)) in cases.iter().enumerate() {
        assert_told(node.command(&format!("C{at}"), "{}"), 500, &format!("js:{}: {words}", at + 5));
        assert_eq!(node.command("Fine", "{}").0, 200, "after {words}");
    }
}

#[test]
fn an_endless_loop_is_named_by_its_own_line() {
    let node = Node::with_app(&module("Loop: () => {\n  let turns = 0;\n  while (true) {\n  }\n}"));
    assert_told(node.command("Loop", "{}"), 500, "app.js:7: ");
}

#[test]
fn garbage_with_cycles_does_not_pile_up() {
    let node = Node::with_app(&module(
        "Litter: () => { const it = { bytes: new Uint8Array(4e6).fill(1) }; it.own = it; return [] }",
    ));
    for _ in 0..100 {
        assert_eq!(node.command("Litter", "{}").0, 200);
    }
}

#[test]
fn a_huge_decision_is_refused() {
    let node = Node::with_app(&module(
        "Many: () => Array(10001).fill({ type: 'A' }),
         Deep: () => [{ type: 'A', data: JSON.parse('['.repeat(500) + ']'.repeat(500)) }]",
    ));
    assert_told(node.command("Many", "{}"), 500, "at most 10000 events");
    assert_told(node.command("Deep", "{}"), 500, "its events");
    assert_eq!(node.get("/views").1["position"], 0);
}

#[test]
fn rules_that_cannot_be_interrupted_are_left_behind() {
    // Between two questions of QuickJS lie some billion steps of `indexOf`.
    let node = Node::with_app(&module(
        "Search: (_, { ends }) => { for (const all = Array(5e5).fill(0); !ends; ) all.indexOf(1); return [] }",
    ));
    assert_told(node.command("Search", "{}"), 500, &format!("app.js:5: {TOO_LONG}"));
    assert_eq!(node.command("Search", r#"{"ends":true}"#).0, 200);
}

#[test]
fn others_write_between_endless_commands() {
    let node = Node::with_app(&module("Loop: () => { for (;;); }, Fine: () => []"));
    thread::scope(|scope| {
        let send = || assert_told(node.command("Loop", "{}"), 500, TOO_LONG);
        let loops: Vec<_> = (0..10).map(|_| scope.spawn(send)).collect();
        while !loops.iter().any(thread::ScopedJoinHandle::is_finished) {
            assert_eq!(node.command("Fine", "{}").0, 200);
        }
        assert_eq!(node.post("/events", &event("1", "A", "{}")).0, 201);
        assert!(!loops.iter().all(thread::ScopedJoinHandle::is_finished));
    });
}

#[test]
fn errors_name_the_source_and_no_library() {
    // Line 5 comes from line 1 of the library, and line 6 from line 42 of the application.
    let sources = ["node_modules/lib/index.js", "src/shop.ts"];
    let map =
        json!({ "version": 3, "sources": sources, "names": [], "mappings": ";;;;AAAA;ACyCA" });
    let node = Node::with_app(&format!(
        "{}\n//# sourceMappingURL=data:application/json;base64,{}\n",
        module("Fail: ((fail = () => { throw new Error('no') }) =>\n() => { fail() })()"),
        STANDARD.encode(map.to_string())
    ));
    assert_told(node.command("Fail", "{}"), 500, "src/shop.ts:42: Error: no");
}

#[test]
fn addresses_and_dates_are_read_alike_on_every_node() {
    let node = Node::with_app(&module(
        "Tell: () => (console.log('told', {}), { rejected: [new URL('../b?c', 'HTTP://ü.example:80/a/'),
           URL.canParse('no'), new Date('1970-01-01T00:01').getTime(), Date.parse('Jan 2 1970'),
           new Date('no').getTime(), new Date(0) instanceof Date, atob('YQ==')].join() })",
    ));
    assert_eq!(node.reason("Tell"), "http://xn--tda.example/b?c,false,60000,86400000,NaN,true,a");
}

#[test]
fn now_is_the_time_of_the_command_and_local_time_is_utc() {
    let node = Node::with_app(&module(
        "Tell: (_, __, { time }) => ({ rejected:
           [Date.now() - Date.parse(time), new Date() - Date.now(), new Date(1970, 0, 1, 5).getTime(), new Date(0).getHours()].join() })",
    ));
    assert_eq!(node.reason("Tell"), "0,0,18000000,0");
}
