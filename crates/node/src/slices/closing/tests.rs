use everview_core::{NewEvent, Rng, TableDumpReader};
use everview_sync::definitions;

use super::*;
use crate::log::{Draft, EventLog as _, MemoryLog};
use crate::views::{LogEngine, LogStreams};

const TEAMS: &str = r#"
[views.people]
key = ["data.user", "data.team"]
on.Joined = {}
on.Rated = { set = { score = "1 / data.stars" } }
on.Left = { delete = true }
[views.teams]
key = ["data.team", "data.project"]
on.Given = { set = { share = "data.share" } }
[views.bans]
key = "data.user"
on.Banned = { set = { days = "1 / data.days" } }
[views.issues]
key = "position"
on.Filed = { set = { issue = "data.issue", project = "data.project" } }
[views.other]
key = "data.missing"
on."*" = {}
[views."slices.members"]
sql = """SELECT p.user, t.project FROM people p
JOIN (SELECT team, project FROM teams WHERE 1 / share > 0) t ON p.team = t.team
LEFT JOIN bans b ON b.user = p.user WHERE b.user IS NULL"""
[views."slices.streams"]
sql = "SELECT issue, project FROM issues GROUP BY 1, 2"
"#;

struct Node {
    log: MemoryLog,
    views: LogEngine,
}

impl Node {
    fn new() -> Self {
        let mut log = MemoryLog::default();
        let mut engine = Engine::default();
        log.lead().unwrap();
        engine.define(&definitions::parse(TEAMS).unwrap()).unwrap();
        let mut node = Self { log, views: LogEngine::new(engine) };
        for (user, team, project) in [("ann", "a", "p"), ("bob", "b", "q")] {
            node.add(
                &format!("m-{user}"),
                "Joined",
                &format!(r#""user":"{user}","team":"{team}""#),
            );
            node.add(team, "Given", &format!(r#""team":"{team}","project":"{project}","share":1"#));
            let closed = node.add(
                &format!("f-{user}"),
                "Filed",
                &format!(r#""issue":"i-{user}","project":"{project}""#),
            );
            assert_eq!(closed, ClosedPermissions::default());
        }
        node
    }

    fn add(&mut self, stream: &str, event_type: &str, fields: &str) -> ClosedPermissions {
        let event = NewEvent {
            id: self.log.head().to_string(),
            source: "/test".into(),
            event_type: event_type.into(),
            subject: stream.into(),
            time: None,
            data: format!("{{{fields}}}"),
            attributes: Vec::new(),
        };
        let version = self.log.version(stream).unwrap() + 1;
        self.log.append(&[Draft { json: event.to_json(), event, version }], &[]).unwrap();
        self.views.read(&mut self.log, 1).unwrap();
        ClosedPermissions::of(&self.views.engine)
    }
}

/// Returns the rows of both relations that do not count.
fn shown(closed: &ClosedPermissions) -> String {
    assert!(!closed.is_all, "{closed:?}");
    let permissions = closed.permissions.iter().filter(|permission| !permission.is_missing);
    let shown = |it: &StalePermission| {
        [&it.name, &it.group].map(|it| it.as_deref().unwrap_or("*")).join(":")
    };
    permissions.map(shown).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_removal_without_a_key_closes_what_its_stream_grants_now_and_later() {
    let mut node = Node::new();

    assert_eq!(node.add("$erased-1", "Left", ""), ClosedPermissions::default());
    assert_eq!(node.add("q", "Left", ""), ClosedPermissions::default());
    let closed = node.add("m-ann", "Left", "");
    assert_eq!(shown(&closed), "ann:p");
    assert!(closed.notices[0].contains("`people` has quarantined event #9"), "{closed:?}");
    let closed = node.add("a", "Given", r#""team":"a","project":"r","share":1"#);
    assert_eq!(shown(&closed), "ann:p ann:r");
}

#[test]
fn a_malformed_removal_closes_what_it_names() {
    for (stream, fields) in [("x", r#""team":"b""#), ("x", r#""usr":"bob""#), ("bob", "")] {
        assert_eq!(shown(&Node::new().add(stream, "Left", fields)), "bob:q");
    }
}

#[test]
fn an_error_in_another_column_closes_nothing_until_a_removal_waits_behind_it() {
    let mut node = Node::new();

    assert_eq!(
        node.add("p", "Rated", r#""user":"ann","team":"a","stars":0"#),
        ClosedPermissions::default()
    );
    assert_eq!(node.add("p", "Joined", r#""user":"ann","team":"a""#), ClosedPermissions::default());
    assert_eq!(shown(&node.add("f-bob", "Left", r#""user":"ann","team":"a""#)), "ann:p");
}

#[test]
fn a_quarantined_exclusion_closes_what_it_would_exclude() {
    assert_eq!(shown(&Node::new().add("bob", "Banned", r#""user":"ann","days":0"#)), "ann:p");
}

#[test]
fn a_permission_that_cannot_be_computed_is_missing_until_it_is_mended() {
    let mut node = Node::new();

    let closed = node.add("a", "Given", r#""team":"a","project":"r","share":0"#);
    assert_eq!(shown(&closed), "");
    assert_eq!(closed.missing(MEMBERS, "ann").collect::<Vec<_>>(), [Some("r")]);
    assert_eq!(
        node.add("a", "Given", r#""team":"a","project":"r","share":1"#),
        ClosedPermissions::default()
    );
}

/// Returns a window with the same rows and no events.
fn window_of(engine: &Engine) -> Engine {
    let mut writer = engine.image().unwrap();
    let definitions = engine.definitions();
    let mut reader = TableDumpReader::new(engine.blank_tables(definitions).unwrap());
    while let Some(chunk) = writer.next_piece(engine) {
        reader.take(&chunk).unwrap();
    }
    let mut window = reader.finish().unwrap();
    window.begin_derive(definitions).unwrap();
    window.build(usize::MAX);
    window
}

#[test]
fn a_window_closes_the_same_also_when_a_removed_row_comes_back() {
    let mut node = Node::new();
    node.add("x", "Joined", r#""user":"cy","team":"a""#);
    node.add("x", "Left", r#""user":"cy","team":"a""#);
    node.add("x", "Left", "");
    let mut window = LogEngine::new(window_of(&node.views.engine));
    assert!(
        ClosedPermissions::of(&window.engine).has_member("bob", "q"),
        "it cannot read the stream yet"
    );

    let closed = node.add("y", "Joined", r#""user":"cy","team":"a""#);
    window.read(&mut node.log, 1).unwrap();
    window.engine.set_stream_reader(LogStreams(node.log.reader().unwrap().into()));
    assert_eq!(shown(&closed), "cy:p");
    assert_eq!(ClosedPermissions::of(&window.engine), closed);
}

#[test]
fn a_failed_view_closes_all() {
    let mut node = Node::new();
    node.views.engine.set_view_budget(1);

    assert!(node.add("m", "Joined", r#""user":"cy","team":"a""#).is_all);
}

#[test]
fn following_each_event_gives_the_same_as_starting_anew() {
    for seed in 0..4 {
        let mut node = Node::new();
        let mut rng = Rng::new(seed);
        for _ in 0..60 {
            let [user, team, project, stream] = [6, 4, 4, 30].map(|count| rng.below(count));
            let (kind, user) = match rng.below(12) {
                0 => ("Left", "null".into()),
                kind => (
                    ["Joined", "Joined", "Left", "Given", "Filed", "Banned"]
                        [usize::try_from(kind % 6).unwrap()],
                    user.to_string(),
                ),
            };
            let fields = format!(
                r#""user":{user},"team":{team},"project":{project},"issue":{stream},"share":1,"days":{team}"#
            );

            let closed = node.add(&format!("s-{stream}"), kind, &fields);

            let mut window = window_of(&node.views.engine);
            window.set_stream_reader(LogStreams(node.log.reader().unwrap().into()));
            let anew = ClosedPermissions::of(&window);
            assert_eq!(shown(&closed), shown(&anew), "seed {seed}");
        }
    }
}
