//! A node that has forgotten most events answers the dashboard as an engine with all of them would.

use everview_core::{Engine, Position, Timestamp};
use everview_protocol::inquiry::changes::changes;
use everview_protocol::inquiry::export::export;
use everview_protocol::inquiry::grid::Grid;
use everview_protocol::inquiry::list::{detail, later, row, search};
use everview_protocol::inquiry::moments::moments;
use everview_protocol::inquiry::playhead::playhead;
use everview_protocol::inquiry::question::{Finding, Question};
use everview_protocol::inquiry::row::{history, why};
use everview_protocol::inquiry::rows::definition;
use everview_protocol::session::{DiffQuery, Filter, HistoryQuery, Sort, ViewQuery, WhyQuery};
use everview_sync::definitions;
use everview_sync::wire::Merger;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use super::Node;

const VIEWS: &str = "
[views.streams]
key = 'subject'
on.T = { set = { kind = 'data.kind' }, add = { sum = 'data.n' } }
[views.kinds]
key = 'data.kind'
on.T.add.events = '1'
[views.sums]
sql = 'SELECT kind, SUM(sum) AS sum FROM streams GROUP BY kind'
";

/// There are more streams than the node sorts in one turn.
const EVENTS: u64 = 24_000;
const STREAMS: u64 = 21_000;

/// A node, and an engine with the same events.
struct Pair {
    node: Node,
    engine: Engine,
}

impl Pair {
    fn start() -> Self {
        let mut node = Node::without_definitions();
        assert_eq!(node.put("/definitions", VIEWS).0, 202);
        let event = |n: u64| {
            let time = Timestamp::from_millis((n * n / 1_000).cast_signed()).to_string();
            let data = json!({ "kind": (["Äpfel", "50%", "it's"][(n % 3) as usize]), "n": n * 7_919 % 30_011 });
            let subject = format!("s-{}", n % STREAMS);
            json!({ "id": n.to_string(), "source": "/", "type": "T", "subject": subject, "time": time, "data": data })
        };
        let events: Vec<Value> = (0..EVENTS).map(event).collect();
        for part in events.chunks(6_000) {
            assert_eq!(node.post("/events", &json!(part).to_string()).0, 201);
        }
        let mut engine = Engine::default();
        engine.define(&definitions::parse(VIEWS).unwrap()).unwrap();
        let epoch = node.get("/cluster").1["nodes"][0]["epoch"].as_u64().unwrap();
        let lines: Vec<String> = events.iter().map(|event| event.to_string() + "\n").collect();
        let epoch = everview_core::Epoch::new(epoch);
        Merger::new(engine.limits()).receive(&mut engine, epoch, &lines.concat());
        engine.seek(engine.head());
        // It starts from its snapshot, without any event.
        node.restart();
        Self { node, engine }
    }

    fn send(&self, question: &Question, at: &str) -> (u16, Value) {
        let json = serde_json::to_string(question).unwrap();
        self.node
            .get(&format!("/inquiry?question={}{at}", utf8_percent_encode(&json, NON_ALPHANUMERIC)))
    }

    fn ask(&self, question: &Question) -> Finding {
        let position = self.engine.position().get();
        let at = if position < EVENTS { format!("&at={position}") } else { String::new() };
        let (status, answer) = self.send(question, &at);
        assert_eq!(status, 200, "{question:?}: {answer}");
        serde_json::from_value(answer).unwrap()
    }

    fn check_rows(&mut self) {
        let sort = |is_descending| Some(Sort { column: "sum".into(), is_descending });
        for (view, sort, filter, first) in [
            ("streams", None, "", 0),
            ("streams", None, "", 15_000),
            ("streams", sort(true), "", 40),
            ("streams", sort(true), "", 15_000),
            ("streams", sort(false), "ÄPF", 3),
            ("streams", None, "0%", 0),
            ("streams", None, "'", 0),
            ("streams", None, "2999", 0),
            ("sums", sort(true), "", 0),
            ("missing", None, "", 0),
        ] {
            let query =
                ViewQuery { view: view.into(), sort, filter: filter.into(), first, count: 5 };
            let definition = definition(&self.engine, view);
            let own = Grid::default().page(&mut self.engine, &query, definition);
            let question = Question::View(query);
            assert_eq!(self.ask(&question), Finding::View(own), "{question:?}");
        }
    }

    fn check_causes(&mut self) {
        for (view, key) in [("streams", "s-7"), ("sums", "50%")] {
            let query = WhyQuery { view: view.into(), key: key.into(), column: Some("sum".into()) };
            let own = why(&mut self.engine, &query).unwrap();
            assert_eq!(self.ask(&Question::Why(query)), Finding::Why(own));
        }
        for (before, count) in [(None, 1), (None, 9), (Some(21_008), 9)] {
            let query = HistoryQuery { view: "streams".into(), key: "s-7".into(), before, count };
            let own = history(&mut self.engine, &query).unwrap();
            assert_eq!(self.ask(&Question::History(query)), Finding::History(own));
        }
    }

    fn check_events(&self) {
        let log = self.engine.log();
        let positions = vec![0, 1, 2, 3, 9_000, 22_000, EVENTS, EVENTS + 1, u64::MAX];
        let rows = positions.iter().filter_map(|position| row(log, *position)).collect();
        assert_eq!(self.ask(&Question::Events(positions)), Finding::Events(rows));
        for position in [0, 1, 22_000, u64::MAX] {
            assert_eq!(self.ask(&Question::Event(position)), Finding::Event(detail(log, position)));
        }
        for (from, milliseconds) in [(0, 1_000), (9_000, -1_000), (9_000, i64::MAX), (5, i64::MIN)]
        {
            let own = later(log, Position::new(from), milliseconds);
            assert_eq!(self.ask(&Question::Later { from, milliseconds }), Finding::Later(own));
        }
        assert_eq!(
            self.ask(&Question::Export { from: 5, to: 9 }),
            Finding::Export(export(log, 5, 9))
        );
        let Finding::Moments(found) = self.ask(&Question::Moments { closer: None }) else {
            panic!()
        };
        assert_eq!(found, moments(log, None));
        let stream = Filter { stream: Some("s-7".into()), ..Filter::default() };
        let text = |text: &str| Filter { text: text.into(), ..Filter::default() };
        for filter in [stream, text("S-299"), text("pos:20000..20003")] {
            let mut found = Vec::new();
            let mut after = 0;
            while after < EVENTS {
                let question = Question::Search { filter: filter.clone(), after };
                let Finding::Positions(part) = self.ask(&question) else { panic!() };
                found.extend(part.positions);
                after = part.reached;
            }
            assert!(!found.is_empty());
            assert_eq!(found, search(log, filter, 0, EVENTS).positions);
        }
    }
}

#[test]
fn a_node_without_its_events_in_memory_answers_as_a_tab_with_the_log() {
    let mut pair = Pair::start();
    let Finding::Head(head) = pair.ask(&Question::Head { after: None }) else { panic!() };
    assert_eq!(head.playhead, playhead(&pair.engine));
    assert_eq!((head.types[0].count, head.problem), (EVENTS, None));
    pair.check_rows();
    pair.check_causes();
    pair.check_events();

    let query = WhyQuery { view: "kinds".into(), key: "50%".into(), column: None };
    let Finding::Why(bounded) = pair.ask(&Question::Why(query)) else { panic!() };
    assert_eq!((&*bounded.value, bounded.since), ("8000", EVENTS));

    pair.engine.seek(Position::new(22_222));
    assert_eq!(pair.ask(&Question::Playhead), Finding::Playhead(playhead(&pair.engine)));
    let own = changes(&mut pair.engine, 22_222);
    assert!(own.iter().flat_map(|it| &it.views).all(|view| view.rows.is_some()) && own.is_some());
    assert_eq!(pair.ask(&Question::Changes(22_222)), Finding::Changes(own));
    pair.check_rows();
    pair.check_causes();
}

#[test]
fn a_question_that_is_unknown_or_too_large_is_refused() {
    let pair = Pair { node: Node::start(), engine: Engine::default() };
    let far = DiffQuery { view: "orders".into(), from: Some(0), to: u64::MAX, first: 0, count: 1 };
    for question in [Question::Times(vec![1; 1_001]), Question::Diff(far)] {
        assert_eq!(pair.send(&question, "").1["code"], "question-unanswerable");
    }
    assert_eq!(pair.send(&Question::Playhead, "&at=1").1["code"], "position-ahead");
    assert_eq!(pair.node.get("/inquiry?question=7").1["code"], "question-invalid");
}
