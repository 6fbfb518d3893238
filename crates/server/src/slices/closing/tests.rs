use everview_core::{ImageReader, NewEvent, Rng};
use everview_protocol::definitions;

use super::*;
use crate::log::{Draft, EventLog as _, MemoryLog};
use crate::views::LogEngine;

const TEAMS: &str = r#"
[views.people]
key = ["data.user", "data.team"]
on.Joined = {}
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
    closing: Closing,
}

impl Node {
    fn new() -> Self {
        let (mut log, mut engine) = (MemoryLog::default(), Engine::default());
        log.lead().unwrap();
        engine.define(&definitions::parse(TEAMS).unwrap()).unwrap();
        let mut node = Self { log, views: LogEngine::new(engine), closing: Closing::default() };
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
            assert_eq!(closed, Closed::default());
        }
        node
    }

    fn add(&mut self, stream: &str, event_type: &str, fields: &str) -> Closed {
        let event = NewEvent {
            id: self.log.head().to_string(),
            source: "/test".into(),
            event_type: event_type.into(),
            subject: stream.into(),
            time: None,
            data: format!("{{{fields}}}"),
        };
        let version = self.log.version(stream).unwrap() + 1;
        self.log.append(&[Draft { json: event.to_json(), event, version }], &[]).unwrap();
        self.views.read(&mut self.log, 1).unwrap();
        self.closing.update(&mut self.views.engine, &mut self.log)
    }
}

/// Returns the names, the rows of streams and the rows of members.
fn shown(closed: &Closed) -> String {
    assert!(!closed.is_all, "{closed:?}");
    let rows = |rows: &BTreeSet<(String, String)>| {
        rows.iter().map(|(name, group)| format!("{name}:{group}")).collect::<Vec<_>>().join(" ")
    };
    let names: Vec<_> = closed.names.iter().cloned().collect();
    [names.join(" "), rows(&closed.streams), rows(&closed.members)].join("|")
}

#[test]
fn a_removal_without_a_key_closes_all_that_its_stream_grants_now_and_later() {
    let mut node = Node::new();

    assert_eq!(shown(&node.add("$erased-1", "Left", "")), "||");
    let closed = node.add("m-ann", "Left", "");
    assert_eq!(shown(&closed), "m-ann||ann:p");
    assert!(closed.notices[0].contains("`people` has set event"), "{closed:?}");
    let closed = node.add("a", "Given", r#""team":"a","project":"r","share":1"#);
    assert_eq!(shown(&closed), "m-ann||ann:p ann:r");
    assert_eq!(shown(&node.add("f-bob", "Left", "")), "f-bob m-ann|i-bob:q|ann:p ann:r");
}

#[test]
fn a_quarantined_exclusion_closes_what_it_would_exclude_and_so_does_an_event_behind_it() {
    let mut node = Node::new();

    assert_eq!(shown(&node.add("ban", "Banned", r#""user":"ann","days":0"#)), "ban||ann:p");
    let closed = node.add("f-bob", "Banned", r#""user":"ann","days":1"#);
    assert_eq!(shown(&closed), "ban f-bob|i-bob:q|ann:p");
}

#[test]
fn an_error_closes_the_streams_of_its_row_until_it_is_mended() {
    let mut node = Node::new();
    node.add("f-bob", "Left", "");

    let closed = node.add("a", "Given", r#""team":"a","project":"r","share":0"#);
    assert_eq!(shown(&closed), "a f-bob|i-bob:q|ann:p");
    let closed = node.add("a", "Given", r#""team":"a","project":"r","share":1"#);
    assert_eq!(shown(&closed), "f-bob|i-bob:q|");
}

#[test]
fn an_engine_from_a_snapshot_closes_the_same_and_all_without_its_log() {
    let mut node = Node::new();
    node.add("f-bob", "Left", "");
    let closed = node.add("m-ann", "Left", "");
    let whole = &mut node.views.engine;
    let snapshot = whole.snapshot_of_views();
    let mut resumed = Engine::restore(&snapshot, whole.definitions(), whole.limits()).unwrap();
    let mut closing = Closing::default();

    assert!(closing.update(&mut resumed, &mut MemoryLog::default()).is_all);
    assert_eq!(closing.update(&mut resumed, &mut node.log), closed);
    assert_eq!(closing.update(whole, &mut node.log), closed);
}

/// Returns a window with the same rows and no events.
fn window_of(engine: &Engine) -> Engine {
    let (mut writer, definitions) = (engine.image().unwrap(), engine.definitions());
    let mut reader = ImageReader::new(engine.blank_tables(definitions).unwrap());
    while let Some(piece) = writer.next_piece(engine) {
        reader.take(&piece).unwrap();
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
    let closed = node.add("x", "Left", "");
    let (mut window, mut closing) =
        (LogEngine::new(window_of(&node.views.engine)), Closing::default());
    assert_eq!(closing.update(&mut window.engine, &mut node.log), closed);

    let closed = node.add("y", "Joined", r#""user":"cy","team":"a""#);
    window.read(&mut node.log, 1).unwrap();
    assert_eq!(shown(&closed), "x||cy:p");
    assert_eq!(closing.update(&mut window.engine, &mut node.log), closed);

    node.add("a", "Given", r#""team":"a","project":"p","share":0"#);
    window.read(&mut node.log, 1).unwrap();
    assert!(closing.update(&mut window.engine, &mut node.log).is_all && needs_past(&window.engine));
}

#[test]
fn a_failed_view_closes_all() {
    let mut node = Node::new();
    node.views.engine.set_view_budget(1);

    assert!(node.add("m", "Joined", r#""user":"cy","team":"a""#).is_all);
}

#[test]
fn following_each_event_gives_the_same_as_starting_anew() {
    for seed in 0..10 {
        let (mut node, mut rng) = (Node::new(), Rng::new(seed));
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

            let anew = Closing::default().update(&mut node.views.engine, &mut node.log);
            assert_eq!(shown(&closed), shown(&anew), "seed {seed}");
        }
    }
}
