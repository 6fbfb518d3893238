use everview_sync::wire::StoreServer;

use super::*;

#[test]
fn followers_that_have_not_come_back_are_counted() {
    let of = |followers, moved: &[(&str, u64)]| {
        let mut node = NodeStatus::default();
        node.followers = followers;
        node.moved = moved.iter().map(|(node, count)| ((*node).into(), *count)).collect();
        moved_text(&node)
    };

    assert_eq!(of(0, &[]), "It had no followers.");
    assert_eq!(of(1, &[]), "Its one follower has not come back.");
    assert_eq!(of(14, &[("A", 4), ("B", 10)]), "Its 14 followers moved to A and B.");
    assert_eq!(of(14, &[("B", 13)]), "13 of its 14 followers moved to B; 1 has not come back.");
}

#[test]
fn a_store_that_is_silent_has_no_servers_that_run() {
    let mut store = StoreStatus::default();
    let server = |state| StoreServer { name: String::new(), state };
    store.servers =
        [ServerState::Leads, ServerState::Down, ServerState::Current].map(server).into();
    store.name = "JetStream".into();
    store.needs_majority = true;
    assert_eq!(store_text(&store), "JetStream: 2 of 3 servers run, 2 are needed");

    store.silent_ms = Some(2_000);
    assert_eq!(store_text(&store), "JetStream: does not answer");
}
