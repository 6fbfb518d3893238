//! A client of a backend, with its predictions. The tests return the results of its calls.

mod simulation;

use everview_core::CommandBus;
use everview_core::command::Outbox;

use super::*;

/// Drives a client as a page does. The key of a command is `k` with its ticket.
struct Tab {
    client: Client,
    engine: Engine,
    bus: CommandBus,
    outbox: Outbox,
    predictions: Predictions,
    now: i64,
    /// The calls that the test has not taken, the aborted requests, and the other outputs.
    calls: Vec<BackendCall>,
    aborted: Vec<u64>,
    decided: Vec<(u64, Outcome)>,
    failure: Option<ClientError>,
}

impl Tab {
    fn new(seed: u64) -> Self {
        let engine = Engine::default();
        Self {
            client: Client::of_backend("shop", None, seed, Timestamp::from_millis(0)),
            outbox: Outbox::new(&engine),
            engine,
            bus: CommandBus::new(),
            predictions: Predictions::default(),
            now: 0,
            calls: Vec::new(),
            aborted: Vec::new(),
            decided: Vec::new(),
            failure: None,
        }
    }

    /// Returns a tab that has the events 1 and 2, and listens.
    fn live() -> Self {
        let mut tab = Self::new(0);
        tab.pull(&page(&[event(1), event(2)], false));
        tab.pull(&page(&[event(2)], false));
        tab
    }

    fn predict<T>(&mut self, change: impl FnOnce(&mut Predictions, &mut Ahead<'_>) -> T) -> T {
        let Self { predictions, engine, bus, outbox, .. } = self;
        change(predictions, &mut Ahead { engine, bus, outbox })
    }

    fn step(&mut self, input: ClientInput<'_>) {
        self.client.step(Timestamp::from_millis(self.now), input);
        while self.client.has_news() {
            let apply = |engine: &mut Engine| self.client.apply(engine).unwrap();
            self.outbox.confirmed(&mut self.engine, &mut self.bus, apply);
            self.predict(Predictions::settle);
        }
        self.client.compare(&self.engine);
        while let Some(output) = self.client.next_output() {
            match output {
                ClientOutput::Abort(request) => {
                    self.calls.retain(|call| call.request() != request);
                    self.aborted.push(request);
                }
                ClientOutput::Decided { ticket, outcome } => {
                    let key = format!("k{ticket}");
                    self.predict(|all, ahead| all.note(ahead, &key, CommandStage::Done));
                    self.decided.push((ticket, outcome.unwrap()));
                }
                ClientOutput::Failed(error) => self.failure = Some(error),
                _ => {}
            }
        }
        while let Some(call) = self.client.next_call() {
            let request = call.request();
            self.client.step(Timestamp::from_millis(self.now), ClientInput::Sent { request });
            self.calls.push(call);
        }
    }

    fn receive(&mut self, input: BackendInput) {
        self.client.step_backend(Timestamp::from_millis(self.now), input);
        self.step(ClientInput::Tick);
    }

    /// Sends a command that expects two events, whose data is its ticket.
    fn send(&mut self, ticket: u64) {
        let command = Command {
            command_type: "Add".into(),
            stream: "a".into(),
            data: "{}".into(),
            idempotency_key: Some(format!("k{ticket}")),
            expected_version: None,
            metadata: Vec::new(),
        };
        let event = format!(r#"{{"type":"Added","data":{ticket}}}"#);
        let shown = (command.clone(), Some(format!("[{event},{event}]")));
        let now = Timestamp::from_millis(self.now);
        if !self.client.is_key_logged(&command, self.engine.log()) {
            self.predict(|all, ahead| all.show(ahead, shown, CommandStage::Queued, now));
        }
        self.step(ClientInput::Send { ticket, command: Some(&command) });
    }

    /// Lets time pass until there is a certain call, and takes it.
    fn next(&mut self, is_meant: fn(&BackendCall) -> bool) -> BackendCall {
        for _ in 0..200 {
            if let Some(at) = self.calls.iter().position(is_meant) {
                return self.calls.remove(at);
            }
            self.now = self.client.until().millis();
            self.step(ClientInput::Tick);
        }
        panic!("there is no such call");
    }

    /// Gives the next pull its result, and returns its cursor.
    fn pull(&mut self, page: &str) -> Option<String> {
        let BackendCall::Pull { request, after } = self.next(is_pull) else { unreachable!() };
        self.receive(BackendInput::Pulled { request, page: EventPage::from_json(page) });
        after
    }

    fn ids(&self) -> Vec<String> {
        self.engine.log().after(Position::START).map(|event| event.id.into()).collect()
    }

    fn assert_problem(&self, part: &str) {
        let problem = self.client.problem().unwrap_or_default();
        assert!(problem.contains(part), "expected `{part}` in `{problem}`");
    }
}

const fn is_pull(call: &BackendCall) -> bool {
    matches!(call, BackendCall::Pull { .. })
}

const fn is_push(call: &BackendCall) -> bool {
    matches!(call, BackendCall::Push { .. })
}

const fn is_listen(call: &BackendCall) -> bool {
    matches!(call, BackendCall::Listen { .. })
}

fn event(number: u64) -> String {
    format!(r#"{{"id":"e{number}","cursor":{number},"type":"Added","data":{{"a":1,"b":[2,3]}}}}"#)
}

fn with(json: &str, members: &str) -> String {
    format!("{},{members}}}", &json[..json.len() - 1])
}

fn page(events: &[String], has_more: bool) -> String {
    format!(r#"{{"events":[{}],"hasMore":{has_more}}}"#, events.join(","))
}

#[test]
fn a_faulty_page_is_explained_and_changes_nothing() {
    let ending =
        |last: String| page(&[event(2), with(&event(3), r#""commandKey":"k1""#), last], false);
    for (faulty, problem) in [
        ("<html>Bad gateway".into(), "expected events or rows in JSON, found `<html>Bad gateway`"),
        (r#"{"error":"down"}"#.into(), r#"the list `events`, found `{"error":"down"}`"#),
        (r#"{"events":[]}"#.into(), "`hasMore`"),
        (ending("7".into()), "a `cursor`, found `7`"),
        (ending(event(4).replace("cursor", "offset")), "a `cursor`"),
        (ending(event(4).replace("\"id", "\"uuid")), "cursor `4` cannot be read: no `id`"),
        (ending(with(&event(4), r#""time":"soon""#)), "cursor `4` cannot be read: `time`"),
        (ending(event(4).replace("e4", "e1")), "`e1` repeats an earlier id"),
        (ending(event(3).replace("e3", "e4")), "beyond the cursor `3`"),
        (page(&[event(1), event(2)], true), "beyond the cursor `1`"),
        (page(&[event(2)], true), "room for two events"),
    ] {
        let mut tab = Tab::live();
        tab.send(1);
        let before = tab.ids();

        tab.pull(&faulty);

        tab.assert_problem(problem);
        assert_eq!((tab.ids(), tab.client.status()), (before, Status::Reconnecting));
        assert_eq!(tab.decided, []);
        let nulls = r#""commandKey":null,"source":null,"subject":null,"time":null"#;
        assert_eq!(tab.pull(&ending(with(&event(4), nulls))).as_deref(), Some("1"));
        assert_eq!(tab.ids(), ["e1", "e2", "e3", "e4"]);
        assert_eq!((tab.client.problem(), tab.client.reloads()), (None, 0));
    }
}

#[test]
fn a_first_load_that_never_advances_ends_with_an_error() {
    let mut tab = Tab::new(0);
    for _ in 0..2 {
        tab.pull(&page(&[event(1), event(2)], true));
    }
    assert_eq!(tab.failure.unwrap().code, "follow-failed");

    // This backend makes up new ids for each page.
    let mut tab = Tab::new(0);
    let failure = (0..40).find_map(|number| {
        tab.pull(&page(&[event(2 * number), event(2 * number + 1)], true));
        tab.failure.take()
    });
    assert!(failure.unwrap().message.contains("the same id"));
}

#[test]
fn only_other_content_of_the_last_event_or_a_new_generation_causes_a_reload() {
    let changed = |from, to| page(&[event(2).replace(from, to)], false);
    for (overlap, reloads) in [
        (changed(r#""a":1,"b":[2,3]"#, "\"b\": [2,\n3], \"a\": 1"), 0),
        (changed("\"type", "\"readAt\":5,\"type"), 0),
        (changed("[2,3]", "[3,2]"), 1),
        (changed("e2", "f2"), 1),
        (changed("Added", "Paid"), 1),
        (changed("\"type", "\"subject\":\"b\",\"type"), 1),
        (with(&page(&[event(2)], false), r#""generation":2"#), 1),
    ] {
        let mut tab = Tab::live();
        tab.pull(&overlap);
        assert_eq!(tab.client.reloads(), reloads, "{overlap}");
    }
}

#[test]
fn a_replica_may_lag_for_five_seconds_and_then_accepted_commands_are_pushed_again() {
    let mut tab = Tab::live();
    tab.pull(&page(&[], false));
    tab.pull(&page(&[event(2)], false));
    assert_eq!(tab.client.status(), Status::Live);
    tab.pull(&page(&[event(2)], false));
    tab.send(1);
    let request = tab.next(is_push).request();
    tab.receive(BackendInput::Pushed { request, outcome: PushOutcome::Accepted });
    let since = tab.now;

    tab.pull(&page(&[], false));
    while tab.client.status() == Status::Stale {
        tab.pull(&page(&[], false));
    }

    assert_eq!((tab.now - since, tab.client.reloads()), (5_000, 1));
    assert_eq!(tab.ids(), ["command/k1/1", "command/k1/2"]);
    tab.next(is_push);
}

#[test]
fn a_push_that_never_returns_is_repeated_and_delays_events_by_two_seconds() {
    let mut tab = Tab::live();
    tab.send(1);
    tab.send(2);
    let first = tab.next(is_push).request();
    tab.receive(BackendInput::Changed);

    // An id that equals a key by chance must not end its command.
    tab.pull(&page(&[event(2), event(3).replace("e3", "k1")], false));
    assert_eq!(tab.now, 2_000);
    tab.assert_problem("`push` has not returned");

    assert!(matches!(tab.next(is_push), BackendCall::Push { ticket: 1, .. }));
    assert_eq!(tab.aborted, [first]);
    tab.assert_problem("`push` of `shop` has failed: it has been silent");
}

#[test]
fn the_backend_decides_a_command_whose_key_is_in_the_log() {
    let keyed = |number, key: &str| with(&event(number), &format!(r#""commandKey":"{key}""#));
    let mut tab = Tab::live();
    tab.pull(&page(&[event(2), keyed(3, "k1"), keyed(4, "k2")], false));
    tab.send(1);
    tab.send(2);
    assert_eq!(tab.ids(), ["e1", "e2", "e3", "e4"]);

    // A catch-up after a failed push finds the key again, which proves nothing.
    let request = tab.next(is_push).request();
    tab.step(ClientInput::End { request, error: Some("reset") });
    tab.pull(&page(&[keyed(4, "k2")], false));
    assert_eq!(tab.decided, []);
    for outcome in [PushOutcome::Rejected("taken".into()), PushOutcome::Accepted] {
        let request = tab.next(is_push).request();
        tab.receive(BackendInput::Pushed { request, outcome });
    }
    while tab.decided.len() < 2 {
        tab.pull(&page(&[keyed(4, "k2")], false));
    }

    let repeated = Outcome::Accepted { positions: vec![Position::new(4)], version: 0 };
    assert_eq!(tab.decided, [(1, Outcome::Rejected("taken".into())), (2, repeated)]);
}

#[test]
fn a_long_queue_is_pushed_in_runs_with_one_catch_up_after_each() {
    let mut tab = Tab::live();
    (1..=20).for_each(|ticket| tab.send(ticket));
    for confirmed in [5, 10, 15, 20] {
        while !tab.calls.iter().any(is_pull) {
            let request = tab.next(is_push).request();
            tab.now += 100;
            tab.receive(BackendInput::Pushed { request, outcome: PushOutcome::Accepted });
        }
        tab.pull(&page(&[event(2)], false));
        assert_eq!(tab.decided.len(), confirmed);
    }
}

#[test]
fn a_push_to_a_dead_backend_is_repeated_with_backoff_and_at_once_when_it_is_back() {
    let mut tab = Tab::live();
    tab.send(1);
    let mut pushes = 0;
    // The last failure leaves a long backoff.
    while pushes < 9 {
        let call = tab.next(|call| !is_listen(call));
        pushes += usize::from(is_push(&call));
        tab.step(ClientInput::End { request: call.request(), error: Some("down") });
    }
    assert!(tab.now > 20_000, "{}", tab.now);

    tab.pull(&page(&[event(2)], false));
    assert!(tab.calls.iter().any(is_push));
}

/// Gives the next pull a full page after 100 ms, from a backend that has always more.
fn pull_endless(tab: &mut Tab, size: u64, event: impl Fn(u64) -> String) {
    let BackendCall::Pull { request, after } = tab.next(is_pull) else { unreachable!() };
    let after: u64 = after.unwrap().parse().unwrap();
    let events: Vec<_> = (after + 1..=after + size).map(event).collect();
    tab.now += 100;
    tab.receive(BackendInput::Pulled { request, page: EventPage::from_json(&page(&events, true)) });
}

#[test]
fn a_backend_that_grows_as_fast_as_it_is_pulled_shows_whole_commands_and_is_stale() {
    // From event 3 on, each command has three events.
    let keyed = |number| with(&event(number), &format!(r#""commandKey":"c{}""#, number / 3));
    for size in [2, 3, 4, 10] {
        let mut tab = Tab::live();
        for _ in 0..25 {
            pull_endless(&mut tab, size, keyed);
        }
        for _ in 0..5 {
            let before = tab.ids().len();
            for _ in 0..10 {
                pull_endless(&mut tab, size, keyed);
                assert_eq!((tab.ids().len() % 3, tab.client.status()), (2, Status::Stale));
            }
            assert!(before < tab.ids().len(), "pages of {size}");
        }
        tab.assert_problem("still has more events");

        let BackendCall::Pull { request, after } = tab.next(is_pull) else { unreachable!() };
        let last = keyed(after.unwrap().parse::<u64>().unwrap() + 1);
        let page = EventPage::from_json(&page(&[last], false));
        tab.receive(BackendInput::Pulled { request, page });
        let client = &tab.client;
        assert_eq!((client.status(), client.problem(), client.reloads()), (Status::Live, None, 0));
    }
}

#[test]
fn while_a_backend_stays_ahead_only_its_key_confirms_a_command() {
    let keyed = |number| match number {
        400 | 401 => with(&event(number), r#""commandKey":"k1""#),
        _ => event(number),
    };
    let mut tab = Tab::live();
    for _ in 0..25 {
        pull_endless(&mut tab, 10, keyed);
    }
    for ticket in [1, 2] {
        tab.send(ticket);
        let request = tab.next(is_push).request();
        tab.receive(BackendInput::Pushed { request, outcome: PushOutcome::Accepted });
    }

    for _ in 0..40 {
        pull_endless(&mut tab, 10, keyed);
        let has = |id: &str| tab.ids().iter().any(|it| it == id);
        assert!(has("e401") != has("command/k1/2") && has("command/k2/2"));
    }
    let positions = vec![Position::new(400), Position::new(401)];
    assert_eq!(tab.decided, [(1, Outcome::Accepted { positions, version: 0 })]);
}

#[test]
fn a_pull_that_never_returns_is_repeated_with_more_time() {
    let mut tab = Tab::live();
    tab.next(is_pull);
    for seconds in [15, 30, 60] {
        let since = tab.now;
        tab.next(is_pull);
        assert_eq!((tab.now - since - 1) / 1_000, seconds);
        tab.assert_problem("`pull` of `shop` has failed: it has been silent");
    }
}

#[test]
fn listening_restarts_after_a_failure_and_when_a_poll_finds_unannounced_events() {
    let mut tab = Tab::live();
    let first = tab.next(is_listen).request();
    tab.receive(BackendInput::Changed);
    tab.pull(&page(&[event(2), event(3)], false));
    assert_eq!((tab.now, tab.aborted.len()), (0, 0));

    tab.pull(&page(&[event(3), event(4)], false));
    assert_eq!((tab.now, &*tab.aborted), (10_000, &[first][..]));
    let BackendCall::Listen { request, after } = tab.next(is_listen) else { unreachable!() };
    assert_eq!(after.as_deref(), Some("4"));

    tab.step(ClientInput::End { request, error: Some("no socket") });
    tab.pull(&page(&[event(4)], false));
    tab.assert_problem("`listen` of `shop` has failed: no socket");
    tab.next(is_listen);
    tab.pull(&page(&[event(4)], false));
    assert_eq!(tab.client.problem(), None);
}

#[test]
fn a_stored_head_of_version_1_resumes_with_an_overlap() {
    const HEAD: &str = concat!(
        r#"{"position":2,"history":[{"lineage":"00000000000000000000000000000000","epoch":1,"first":1}],"#,
        r#""backend":{"version":1,"before":"1","cursor":"2","digest":"0f366b8863ca1d21a5181cd2e413f361"}}"#
    );
    let mut first = Tab::live();
    assert_eq!(first.client.kept().unwrap().head, HEAD.replace("}}", r#","integers":"exact"}}"#));
    let events = [first.client.kept_events(&first.engine, 0..2).unwrap()];
    assert!(!Tab::new(0).client.resume(&HEAD.replace("version\":1", "version\":3"), &events));

    let mut tab = Tab::new(0);
    assert!(tab.client.resume(HEAD, &events));
    tab.step(ClientInput::Tick);
    assert_eq!((tab.ids(), tab.client.status()), (first.ids(), Status::Reconnecting));

    assert_eq!(tab.pull(&page(&[event(2), event(3)], false)).as_deref(), Some("1"));
    assert_eq!((tab.ids().len(), tab.client.status()), (3, Status::Live));
}

/// Returns a tab that resumes from a head that says nothing about integers, and the last of its two events. Their
/// `a` is a text.
fn resumed_with_text(text: &str) -> (Tab, String) {
    let events = [1, 2].map(|it| event(it).replace(r#""a":1"#, &format!(r#""a":"{text}""#)));
    let mut first = Tab::new(0);
    first.pull(&page(&events, false));
    let head = first.client.kept().unwrap().head.replace(r#","integers":"exact""#, "");
    let mut tab = Tab::new(0);
    assert!(tab.client.resume(&head, &[first.client.kept_events(&first.engine, 0..2).unwrap()]));
    tab.step(ClientInput::Tick);
    (tab, events[1].clone())
}

#[test]
fn stored_events_with_long_integers_as_texts_stay_until_a_new_download_is_complete() {
    let (mut tab, last) = resumed_with_text("1234567890123456789");
    let data = |tab: &Tab| tab.engine.log().get(Position::new(1)).unwrap().data.into_owned();
    let stored = data(&tab);

    tab.pull(&page(&[last], false));
    assert_eq!(tab.pull(&page(&[event(1), event(2)], true)), None);
    let request = tab.next(is_pull).request();
    tab.step(ClientInput::End { request, error: Some("offline") });
    tab.send(1);
    assert_eq!((data(&tab), tab.client.is_behind_since_resume()), (stored, true));
    assert!(!tab.client.kept().unwrap().head.contains("integers"));

    assert_eq!(tab.pull(&page(&[event(2), event(3)], false)).as_deref(), Some("1"));
    assert_eq!(data(&tab), r#"{"a":1,"b":[2,3]}"#);
    assert_eq!(tab.ids(), ["e1", "e2", "e3", "command/k1/1", "command/k1/2"]);
    assert!(tab.client.kept().unwrap().head.contains(r#""integers":"exact""#));
}

#[test]
fn short_texts_of_digits_are_downloaded_again_only_from_a_backend_with_bigints() {
    for (text, has_bigints, after) in
        [("500", false, Some("1")), ("500", true, None), ("five", true, Some("1"))]
    {
        let (mut tab, last) = resumed_with_text(text);
        let plain = page(&[last], false);
        tab.pull(&if has_bigints { with(&plain, r#""~bigints":true"#) } else { plain.clone() });
        assert_eq!(tab.pull(&plain).as_deref(), after, "{text}");
    }
}
