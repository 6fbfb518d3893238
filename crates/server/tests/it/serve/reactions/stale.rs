//! Work waits for stale rows, and goes on or ends after the repair.

use super::{Node, PAST, Receiver, TASKS};

#[test]
fn posts_wait_for_stale_and_missing_rows_also_across_a_restart() {
    let receiver = Receiver::accepting();
    let mut node = receiver.node();
    let reaction = receiver.reaction("view = 'tasks'");
    node.define(&[TASKS, "on.Dated.set.day = 'date(data.due)'", &reaction]);
    let opened = ["paid", "open", "sound"].map(|name| ("Opened", name, ""));
    let dated = ["paid", "open", "new", "brief"].map(|name| ("Dated", name, "soon"));
    node.record(
        &[&opened[..], &dated, &[("Closed", "paid", ""), ("Closed", "brief", "")]].concat(),
    );

    let report = node.reaction("notify", &[("held", 4), ("done", 1)]);
    assert!(report["work"].to_string().contains("`tasks` has quarantined event #4"), "{report}");
    node.restart_with(|server| server.allow_webhook(&receiver.host));
    node.record(&[("Opened", "later", "")]);
    node.reaction("notify", &[("held", 4), ("done", 2)]);
    assert_eq!(receiver.subjects(), ["later", "sound"]);

    node.define(&[TASKS, "on.Dated.set.day = 'data.due'", &reaction]);
    node.reaction("notify", &[("held", 0), ("done", 4), ("left", 2), ("failed", 0)]);
    assert_eq!(receiver.subjects(), ["later", "new", "open", "sound"]);
}

#[test]
fn a_row_that_cannot_be_computed_for_a_while_is_posted_once() {
    let receiver = Receiver::accepting();
    let node = receiver.node();
    let reaction = receiver.reaction("view = 'days'");
    node.define(&[
        TASKS,
        "[views.days]\nsql = 'SELECT subject, date(due) AS day FROM tasks'",
        &reaction,
    ]);
    node.record(&[("Opened", "done", PAST)]);
    node.reaction("notify", &[("done", 1)]);

    node.record(&[("Opened", "done", "soon"), ("Opened", "new", "soon")]);
    assert!(!node.reaction("notify", &[("held", 1)]).to_string().contains("soon"));

    node.define(&[TASKS, "[views.days]\nsql = 'SELECT subject, due AS day FROM tasks'", &reaction]);
    node.reaction("notify", &[("held", 0), ("done", 2)]);
    assert_eq!(receiver.subjects(), ["done", "new"]);
}

#[test]
fn a_command_whose_rules_read_a_stale_row_is_held_and_not_failed() {
    let app = "export default {
      views: { tasks: { key: 'subject', on: { Opened: {} } },
        days: { key: 'subject', on: { Dated: { set: { day: 'date(data.due)' } } } } },
      reactions: { plan: { view: 'tasks', command: 'Plan', stream: 'subject' } },
      deciders: [{ source: '/app', initial: () => 0, evolve: () => 0, decide: {
        Plan: (_, __, { row, stream }) => row('days', stream) ? [] : { rejected: 'no day' } } }] }";
    let node = Node::without_definitions();
    assert_eq!(node.put("/app", app).0, 202);

    node.record(&[("Dated", "a", "soon"), ("Opened", "a", ""), ("Opened", "b", "")]);
    node.reaction("plan", &[("held", 1), ("rejected", 1)]);

    assert_eq!(node.put("/app", &app.replace("date(data.due)", "data.due")).0, 202);
    node.reaction("plan", &[("held", 0), ("rejected", 1), ("done", 1)]);
}
