//! Following a server, without a network.

use everview_cluster::{History, Lineage, Role, Term};
use everview_core::{Digest, Epoch, Position, Timestamp};
use everview_protocol::session::{CaughtUp, Condition, ConnectionState, Source};
use everview_sync::client::{AnswerHead, Client, ClientInput, ClientOutput, Fetch, Target};
use everview_sync::definitions::ANY_STREAM;
use everview_sync::wire::{Frame, NodeHeartbeat};

use super::*;

const URL: &str = "http://127.0.0.1:4300";

fn at(millis: i64) -> Timestamp {
    Timestamp::from_millis(millis)
}

fn lineage() -> Lineage {
    Lineage::new(7)
}

/// Returns a server's answer to a request for the events after a position. `head` is the end of its
/// log.
fn answer(after: u32, head: u32) -> String {
    let epoch = Epoch::new(1);
    let term = Term { lineage: lineage(), epoch, first: Position::new(1) };
    let history: History = [term].into_iter().collect();
    let event_id = after.checked_sub(1).map(|number| number.to_string());
    let mut text = String::new();
    Frame::Continue { epoch, history, event_id }.write(&mut text);
    for number in after..head {
        let position = Position::new(u64::from(number) + 1);
        Frame::Event { lineage: lineage(), position, json: order_event(number) }.write(&mut text);
    }
    let head = Position::new(u64::from(head));
    Frame::Heartbeat(NodeHeartbeat {
        node: "shop".into(),
        role: Role::Leader,
        epoch,
        lineage: lineage(),
        head,
        position: head,
        digest: Digest::of(b"other views"),
        ..NodeHeartbeat::default()
    })
    .write(&mut text);
    text
}

/// Returns the last state of the connection that was sent.
fn connection(session: &mut Session) -> Option<ConnectionState> {
    let mut told = session.drain().into_iter().filter_map(|told| match told {
        WorkerMessage::Update(Update::Connection(connection)) => Some(*connection),
        _ => None,
    });
    told.next_back()
}

/// A session with a client, driven as the shell drives them.
struct Page {
    session: Session,
    client: Client,
    requests: Vec<Fetch>,
}

impl Page {
    /// Follows a server that has four events.
    fn following() -> Self {
        let client = Client::new(Target::nodes(vec![URL.into()]), 7, at(0));
        let mut page = Self { session: simulated(1), client, requests: Vec::new() };
        page.step(0, ClientInput::Tick);
        page.answer(0, "/cluster", "{}");
        page.answer(0, "/definitions", ANY_STREAM);
        page.answer(0, "/views", r#"{"position":4}"#);
        page
    }

    fn step(&mut self, now: i64, input: ClientInput<'_>) {
        self.client.step(at(now), input);
        if matches!(self.session.state().source, Source::Server { .. }) {
            self.session.apply_server_updates(&mut self.client, at(now), at(now));
        }
        while let Some(output) = self.client.next_output() {
            match output {
                ClientOutput::Fetch(fetch) => self.requests.push(fetch),
                ClientOutput::Opened { definitions, commands } => {
                    self.session
                        .follow_server(URL, definitions, &commands, 1, None, at(now))
                        .unwrap();
                }
                output => self.session.receive_output(output),
            }
        }
    }

    /// Begins the answer to the last request for a path, and returns the number of that request.
    fn begin(&mut self, now: i64, path: &str, text: &str) -> u64 {
        let asked = self.requests.iter().rfind(|fetch| fetch.address.contains(path));
        let request = asked.unwrap().request;
        let head = AnswerHead { status: 200, headers: "content-type: text/event-stream" };
        self.step(now, ClientInput::Sent { request });
        self.step(now, ClientInput::Head { request, head });
        self.step(now, ClientInput::Bytes { request, bytes: text.as_bytes() });
        request
    }

    fn answer(&mut self, now: i64, path: &str, text: &str) {
        let request = self.begin(now, path, text);
        self.step(now, ClientInput::End { request, error: None });
    }

    fn rows(&mut self, view: &str) -> u64 {
        page(&mut self.session, view, None, "").total
    }
}

#[test]
fn events_come_as_they_happen_and_an_interruption_changes_nothing_but_the_age() {
    let mut page = Page::following();
    assert_eq!(page.requests.last().unwrap().address, format!("{URL}/events?after=0"));
    page.step(5, ClientInput::Tick);
    let known = connection(&mut page.session).unwrap();
    assert_eq!((known.is_complete, known.progress), (false, Some((0, 4))));

    let request = page.begin(10, "/events", &answer(0, 4));
    let known = connection(&mut page.session).unwrap();
    assert_eq!((known.condition, known.is_complete), (Condition::Live, true));
    assert_eq!(known.check.map(|check| check.is_equal()), Some(false), "it told of other views");
    assert_eq!(page.rows("streams"), 2);

    page.step(20, ClientInput::End { request, error: None });
    page.step(5_020, ClientInput::Tick);
    let asked = &page.requests.last().unwrap().address;
    assert!(asked.ends_with(".4"), "{asked}");
    let known = connection(&mut page.session).unwrap();
    assert_eq!((known.condition, known.silent_s), (Condition::Reconnecting, 5));
    assert_eq!(page.rows("streams"), 2);

    page.begin(5_030, "/events", &answer(4, 6));
    let known = connection(&mut page.session).unwrap();
    assert_eq!((known.condition, known.caught_up), (Condition::Live, None), "more may come");
    page.step(6_030, ClientInput::Tick);
    let known = connection(&mut page.session).unwrap();
    let late = CaughtUp { events: 2, after_ms: 5_020, rewound: None };
    assert_eq!((known.condition, known.caught_up), (Condition::Live, Some(late)));
    assert_eq!(page.rows("streams"), 3);
    page.step(6_040, ClientInput::Tick);
    assert_eq!(connection(&mut page.session), None, "nothing changed");
}

#[test]
fn the_definitions_of_a_server_are_taken_over_unless_the_user_has_own_ones() {
    let others = ANY_STREAM.replace("streams", "things");
    for has_own in [false, true] {
        let mut page = Page::following();
        page.begin(10, "/events", &answer(0, 4));
        page.step(20, ClientInput::Tick);
        if has_own {
            reply(
                &mut page.session,
                Request::Define { text: ANY_STREAM.replace("streams", "own") },
            );
        }

        page.answer(30, "/definitions", &others);

        assert!(page.session.is_following_server(1));
        assert_eq!(page.rows(if has_own { "own" } else { "things" }), 2);
    }
}

#[test]
fn who_looks_at_the_past_of_a_server_stays_there() {
    let mut page = Page::following();
    let request = page.begin(10, "/events", &answer(0, 4));
    reply(&mut page.session, Request::Seek { position: 4 });
    let more = answer(4, 6);
    let (_, more) = more.split_once("\n\n").unwrap();
    page.step(20, ClientInput::Bytes { request, bytes: more.as_bytes() });

    let state = page.session.state();
    assert_eq!((state.head, state.position, state.is_following), (6, 4, false));
    reply(&mut page.session, Request::Follow);
    assert_eq!(page.session.state().position, 6);
}

#[test]
fn definitions_that_are_not_understood_leave_what_is_open() {
    let mut session = simulated(1);
    let error = session.follow_server(URL, "views = 1".into(), "", 1, None, at(0)).unwrap_err();
    assert!(error.to_string().starts_with("its definitions are not understood: "), "{error}");
    assert_eq!(session.state().source, Source::Simulation { seed: 1 });
}
