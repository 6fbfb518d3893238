//! The states of long streams are kept, but never wrong.

use std::ops::RangeInclusive;

use super::super::event;
use super::Node;

/// Counts its work in variables of the module, which real rules must not do.
const COUNTING: &str = "
let folded = 0;
const OPEN = { name: 'open' };
const told = (state) => ({ rejected: `${folded} ${state.ids.size} ${state.items.at(-1).n} ${state.status === OPEN}` });
export default { deciders: [{
  source: '/app',
  initial: () => ({ status: OPEN, ids: new Set(), items: [], last: {} }),
  evolve(state, { data }) {
    folded += 1;
    state.ids.add(data.n);
    state.items.push(data);
    return state;
  },
  decide: {
    Tell: told,
    Add: (state) => state.ids.has(0) ? { rejected: 'it is there' } : [{ type: 'Added', data: { n: 0 } }],
    Pop: (state) => (state.items.pop(), []),
    Clear: (state) => (state.ids.clear(), []),
    Change: (state) => (state.items.at(-1).n = -1, []),
    ChangeAll: (state) => (state.items.forEach((item) => { item.n = -1 }), []),
    Replace: (state) => (state.status = {}, []),
    Fail: (state) => { state.items.pop(); throw new Error('no') },
  } }] };";

fn append(node: &Node, numbers: RangeInclusive<u32>) {
    let events = numbers.map(|n| event(&n.to_string(), "Added", &format!(r#"{{"n":{n}}}"#)));
    let body = format!("[{}]", events.collect::<Vec<_>>().join(","));
    assert_eq!(node.post("/events", &body).0, 201);
}

#[test]
fn each_event_of_a_long_stream_is_folded_once() {
    let node = Node::with_app(COUNTING);
    let length = if std::env::var_os("EVERVIEW_FULL").is_some() { 200_000 } else { 10_000 };
    for first in (1..length).step_by(10_000) {
        append(&node, first..=first + 9_999);
    }
    assert_eq!(node.reason("Tell"), format!("{length} {length} {length} true"));
    assert_eq!(node.command("Add", "{}").0, 200);
    assert_eq!(node.reason("Add"), "it is there");
    assert_eq!(node.reason("Tell"), format!("{0} {0} 0 true", length + 1));
}

#[test]
fn a_state_that_a_command_has_changed_is_not_used_again() {
    for length in [10, 400] {
        let node = Node::with_app(COUNTING);
        append(&node, 1..=length);
        for command in ["Pop", "Clear", "Change", "ChangeAll", "Replace", "Fail"] {
            assert_eq!(node.command(command, "{}").0, if command == "Fail" { 500 } else { 200 });
            let told = node.reason("Tell");
            assert!(told.ends_with(&format!(" {length} {length} true")), "{command}: {told}");
        }
    }
}

#[test]
fn other_upcasters_make_other_states() {
    let node = Node::without_definitions();
    let hash = node.put("/app", COUNTING).1["app"].clone();
    append(&node, 1..=50);
    assert_eq!(node.reason("Tell"), "50 50 50 true");
    let doubling = "views = {}\nupcasters.Added = { to = 'Doubled', compute.n = 'data.n * 2' }";
    assert_eq!(node.put("/definitions", &format!("app = {hash}\n{doubling}")).0, 202);
    assert_eq!(node.reason("Tell"), "100 50 100 true");
}

#[test]
fn a_repeated_command_folds_nothing_also_after_a_restart() {
    let mut node = Node::with_app(COUNTING);
    append(&node, 1..=500);
    let add = |node: &Node| {
        node.post_with("/commands/Add?stream=o-1", "{}", |it| it.header("idempotency-key", "k"))
    };
    let first = add(&node);
    node.restart();

    assert_eq!(add(&node), first);

    let other = event("other", "Added", r#"{"n":1}"#).replace("o-1", "o-2");
    assert_eq!(node.post("/events", &other).0, 201);
    assert_eq!(node.post("/commands/Tell?stream=o-2", "{}").1["reason"], "1 1 1 true");
}
