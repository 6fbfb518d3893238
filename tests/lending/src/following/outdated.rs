//! Followers whose domain is not the node's.

use everview::Domain;

use super::*;

#[derive(Default, Serialize, Deserialize)]
struct Total {
    sum: i64,
}

#[derive(Default, Serialize, Deserialize)]
struct CountedTotal {
    sum: i64,
    count: i64,
}

#[derive(Serialize, Deserialize)]
struct Amount {
    cents: i64,
}

const VIEWS: &str = "views.owners = { key = 'subject', on.Paid = {} }
    views.all.sql = 'SELECT SUM(sum) AS sum FROM totals'
    slices.streams = 'SELECT subject, subject AS owner FROM owners'
    slices.members = 'SELECT subject AS user, subject FROM owners'";

const TYPES: [&str; 3] = ["Paid", "Paid.v2", "Tipped"];

fn totals(types: &[&'static str], factor: i64) -> Domain {
    let add = move |row: &mut Total, amount: Amount| row.sum += factor * amount.cents;
    let projection = types.iter().fold(Projection::new(), |all, name| all.on(name, add));
    let last = Projection::new().on("Tipped", |row: &mut Total, it: Amount| row.sum = it.cents);
    Domain::new().project("totals", projection).project("last_tip", last)
}

fn counted() -> Domain {
    let add = |row: &mut CountedTotal, amount: Amount| row.sum += amount.cents;
    Domain::new().project("totals", TYPES.iter().fold(Projection::new(), |all, it| all.on(it, add)))
}

fn append(node: &Running, event_type: &str) {
    let event = |user: &str| NewEvent {
        id: format!("{user}/{event_type}"),
        source: "/till".into(),
        event_type: event_type.into(),
        subject: user.into(),
        time: None,
        data: r#"{"cents":5}"#.into(),
        attributes: Vec::new(),
    };
    node.everview().append(["ann", "bob"].map(event)).unwrap();
}

fn outdated_views(follower: &Follower) -> Vec<String> {
    let now = wait(follower.connection().wait_for(|it| it.outdated.is_some())).unwrap();
    assert!(now.problem.is_some());
    now.outdated.unwrap().views
}

fn only_other_projectors_are_outdated(folder: &TempDir, settings: impl Fn(Server) -> Server) {
    let server = |domain| settings(server(folder).domain(domain).first_definitions(VIEWS));
    let node = server(totals(&TYPES, 1)).start().unwrap();
    append(&node, "Paid");
    let follow =
        |domain| Everview::follow(url(&node)).token(token("ann")).domain(domain).start().unwrap();
    let own = Projection::new().on("Paid", |row: &mut Total, _: Amount| row.sum += 1);
    let same = follow(totals(&TYPES, 1).project("own", own));
    let plain = follow(Domain::new());
    let lacks_type = follow(totals(&["Paid", "Paid.v2"], 1));
    let lacks_version = follow(totals(&["Paid", "Tipped"], 1));
    let doubles = follow(totals(&TYPES, 2));

    assert_eq!(outdated_views(&follow(counted())), ["totals", "all"]);
    assert_eq!(outdated_views(&doubles), ["totals", "all"]);
    assert_eq!(lacks_type.connection().get().outdated, None, "its rows are right so far");
    append(&node, "Tipped");
    append(&node, "Paid.v2");
    assert_eq!(outdated_views(&lacks_type), ["totals", "all"]);
    assert_eq!(outdated_views(&lacks_version), ["totals", "all"]);
    assert_eq!([&same, &plain].map(|it| it.connection().get().outdated), [None, None]);

    let address = node.address();
    node.stop();
    let _node = server(totals(&TYPES, 2)).listen(address).start().unwrap();
    assert_eq!(outdated_views(&same), ["totals", "all"]);
    wait(doubles.connection().wait_for(|it| it.outdated.is_none())).unwrap();
}

#[test]
fn a_follower_of_the_log_learns_which_of_its_projectors_differ() {
    only_other_projectors_are_outdated(&TempDir::new().unwrap(), |server| server);
}

#[test]
fn a_follower_of_a_slice_learns_which_of_its_projectors_differ() {
    let folder = TempDir::new().unwrap();
    only_other_projectors_are_outdated(&folder, |server| server.access(access_file(&folder)));
}

#[test]
fn a_column_that_sql_needs_and_a_command_that_the_node_lacks_are_outdated() {
    let folder = TempDir::new().unwrap();
    let views = "views.counts.sql = 'SELECT SUM(count) AS n FROM totals'";
    let node = server(&folder).domain(counted()).first_definitions(views).start().unwrap();
    let follow = |domain| Everview::follow(url(&node)).domain(domain).start().unwrap();
    assert_eq!(outdated_views(&follow(totals(&TYPES, 1))), ["totals"]);

    let ann = follow(seats::domain());
    wait(ann.dispatch(Command::named("A1", "Typo", &1))).unwrap_err();
    wait(ann.dispatch(book("A1", "ann"))).unwrap_err();
    assert_eq!(ann.connection().get().outdated.unwrap().commands, ["Book"]);
}
