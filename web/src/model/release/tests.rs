use everview_protocol::release::{DryRun, ViewChange, ViewFate};

use super::{headline, line_of_view, mistake_in, names_field, suggested_reason, summary};

fn run(refusals: [u64; 3], views: &[(ViewFate, [u64; 3])]) -> DryRun {
    let mut run = DryRun::default();
    run.position = 1_200;
    [run.repaired, run.newly_refused, run.still_refused] = refusals;
    for (change, rows) in views {
        let mut view = ViewChange::default();
        view.name = "top_orders".into();
        view.change = *change;
        view.cells = 2 * rows[2];
        [view.added, view.removed, view.changed] = *rows;
        run.views.push(view);
    }
    run
}

fn words(run: &DryRun) -> [String; 3] {
    let answer: Vec<String> = headline(run).into_iter().map(|(key, rest)| key + &rest).collect();
    [
        answer.join(" "),
        summary(run).replace("All 1,200 events were replayed with the draft. ", ""),
        suggested_reason(run),
    ]
}

#[test]
fn a_dry_run_is_told_in_the_right_number() {
    assert_eq!(
        words(&run([1, 0, 0], &[(ViewFate::Edited, [0, 0, 1]), (ViewFate::Rebuilt, [0, 0, 2])])),
        [
            "1 refused event is repaired. 3 rows differ.",
            "It refuses none; 6 cells change; no row comes or goes.",
            "Repair 1 refused event. Change top orders"
        ]
    );
    assert_eq!(
        words(&run([0, 2, 1], &[(ViewFate::Edited, [0, 1, 0])])),
        [
            "2 events are newly refused. 1 row differs.",
            "It refuses 3; 1 row goes.",
            "Change top orders"
        ]
    );
    assert_eq!(
        words(&run([0; 3], &[(ViewFate::Added, [9, 0, 0])])),
        ["1 view is added.", "It refuses none.", "Add top orders"]
    );
    assert_eq!(words(&run([0; 3], &[]))[0], "No row differs.");
}

#[test]
fn a_name_is_not_found_in_a_longer_one() {
    assert_eq!(line_of_view("[views.orders_late]\n\n[views.orders]", "orders"), Some(3));
    assert!(names_field("data.price * 2", "price") && !names_field("data.price_cents", "price"));
}

#[test]
fn a_mistake_of_a_node_keeps_its_place() {
    let words = "line 4, column 18: view `a`, sql: expected a name";
    assert_eq!(mistake_in(words).to_string(), words);
    assert_eq!(mistake_in("no place").to_string(), "line 1, column 1: no place");
}

#[test]
fn parts_that_go_are_named_although_no_row_differs() {
    let mut run = run([0; 3], &[]);
    run.removed = ["app", "reactions.late", "reactions.notify"].map(String::from).into();

    let [answer, _, reason] = words(&run);
    assert_eq!(
        answer,
        "The reactions late, notify are removed. The module of rules is removed. No row differs."
    );
    assert_eq!(reason, "Remove the reactions late, notify. Remove the module of rules");
}
