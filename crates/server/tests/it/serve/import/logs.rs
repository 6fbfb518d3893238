//! Importing and restoring whole logs.

use std::fs;

use serde_json::json;

use super::{ORDERS, Site, add, assert_filled, fill, place};

#[test]
fn a_backup_and_a_folder_move_with_positions_keys_definitions_and_cursors() {
    let site = Site::new();
    let answers = fill(&site.start("data"));
    let node = site.start("data");
    add(&node, "o-4", "3");
    let events = node.text("/events");
    let views = node.get("/views/orders?after=4").1;
    let cursor = node.follow("/events").filter(|(name, ..)| name == "message").nth(3).unwrap().1;
    site.run("backup backup --data data");
    // A node that has only run changes nothing.
    drop(site.start("used"));

    site.expect("import backup --data of-backup", 0, "imported 4 events");
    site.expect("import data --data used", 0, "imported 4 events");
    site.run("restore backup --data restored");

    for data in ["of-backup", "used", "restored"] {
        site.expect(&format!("import backup --data {data}"), 0, "0 events, 4 events were there");
        site.expect(&format!("verify {data}"), 0, "is whole: 4 events");
        let moved = site.start(data);
        assert_filled(&moved, &events, &answers);
        assert_eq!(moved.get("/views/orders?after=4").1, views);
        assert_eq!(moved.follow(&format!("/events?after={cursor}")).next().unwrap().0, "continue");
        let epoch = |node: &super::Node| node.get("/cluster").1["nodes"][0]["epoch"].as_u64();
        assert!(epoch(&node) < epoch(&moved));
    }
}

#[test]
fn a_repeated_import_adds_what_the_source_has_got_since() {
    let site = Site::new();
    let node = site.start("data");
    let answers = fill(&node);

    site.expect("import data --data new --until 1", 0, "imported 1 event");
    site.expect("import data --data new", 0, "imported 2 events");
    add(&node, "o-1", "later");
    site.expect("import data --data new", 0, "imported 1 event, 3 events were there already");

    let moved = site.start("new");
    assert_filled(&moved, &node.text("/events"), &answers);
    assert_eq!(moved.text("/streams/o-1/events").lines().count(), 2);
}

#[test]
fn the_end_of_a_log_that_has_parted_is_appended_with_its_keys() {
    let site = Site::new();
    let lost = site.start("lost");
    fill(&lost);
    site.run("import lost --data data");
    assert_eq!(place(&lost, "o-5", "lost").1["positions"], json!([4]));
    add(&lost, "o-1", "lost");
    add(&site.start("data"), "o-1", "meanwhile");

    site.expect("import lost --data data", 0, "from position 4 on");
    site.expect("import lost --data data", 0, "imported 0 events, 5 events were there already");

    let node = site.start("data");
    assert_eq!(place(&node, "o-5", "lost").1["positions"], json!([5]));
    assert_eq!(node.text("/streams/o-1/events").lines().count(), 3);
    drop(node);
    site.expect("verify data", 0, "6 events");
}

#[test]
fn positions_are_given_up_for_another_log_or_a_running_node_only_on_request() {
    let site = Site::new();
    fill(&site.start("data"));
    add(&site.start("other"), "x", "other");
    let running = site.start("running");

    for target in ["--data other".into(), format!("--node {}", running.address(""))] {
        site.expect(&format!("import data {target}"), 2, "--append");
        site.expect(&format!("import data {target} --append"), 0, "imported 3 events");
    }

    // A request is one transaction.
    let unmarked = running.text("/events").replace(r#","everviewmore":true"#, "");
    assert_eq!(unmarked, site.start("data").text("/events"));
    assert_eq!(place(&site.start("other"), "o-2", "accepted").1["positions"], json!([3]));
}

#[test]
fn a_restore_keeps_the_definitions_that_it_replaces() {
    let site = Site::new();
    let newer = ORDERS.replace("orders", "newer");
    site.write("newer.toml", &newer);
    let with_file =
        || site.start_with("data", |server| server.definitions(site.path("newer.toml")));
    fill(&site.start("data"));
    site.run("backup backup --data data");
    let node = with_file();
    while fs::read_to_string(site.path("data/views.toml")).unwrap() != newer {
        assert_eq!(node.get("/healthz").0, 200);
    }
    drop(node);

    site.expect("restore backup --data data --replace", 0, "views.replaced.toml");

    assert_eq!(fs::read_to_string(site.path("data/views.replaced.toml")).unwrap(), newer);
    assert_eq!(site.start("data").text("/definitions"), ORDERS);
    assert_eq!(with_file().text("/definitions"), newer);
}
