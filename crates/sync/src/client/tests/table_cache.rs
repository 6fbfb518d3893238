//! A visit from cached tables, beside one that folds all its stored events. Both get the same responses.

use everview_core::Rng;

use super::chunks::{below, going_on, piece, two_terms};
use super::*;
use crate::wire::{COMPARE, SliceSum, write_left};

const VIEWS: &str = r#"
[views.sums]
key = "subject"
on.T.add.n = "data.n"
[views.latest]
key = "id"
retain = { rows = 9 }
on.T.set.n = "stream_version"
[views.total]
sql = "SELECT SUM(n) AS n FROM sums"
"#;

/// The position up to which the first visit has the log.
const STORED: u64 = 200;

fn stream(position: u64) -> String {
    format!("s-{}", position % 7)
}

/// Some of these events are quarantined.
fn json(position: u64) -> String {
    let n = if position % 90 == 89 { r#""x""#.into() } else { format!("{position}.5") };
    let subject = stream(position);
    format!(
        r#"{{"id":"{position}","source":"/s","type":"T","subject":"{subject}","data":{{"n":{n}}}}}"#
    )
}

#[derive(Clone, Copy, PartialEq)]
enum Followed {
    Log,
    Filter,
    Slice,
}

impl Followed {
    fn headers(self) -> String {
        let slice = "\neverview-user: ann\neverview-slice: tag";
        [STREAM, if self == Self::Slice { slice } else { "" }].concat()
    }

    fn positions(self, after: u64, last: u64) -> Vec<u64> {
        (after + 1..=last).filter(|it| self == Self::Log || it % 7 != 0).collect()
    }
}

/// Returns the messages with some events, and the heartbeat for a client that has `all` then.
fn messages(new: &[u64], all: &[u64], head: u64) -> String {
    let mut sum = SliceSum::default();
    for position in all {
        sum.add(&stream(*position), 1);
    }
    for position in new {
        sum.add_json(&json(*position));
    }
    let mut text = piece(new, head, &json);
    let head = Position::new(head);
    let heartbeat = NodeHeartbeat {
        node: "A".into(),
        role: Role::Leader,
        epoch: Epoch::new(2),
        lineage: Lineage::new(8),
        head,
        position: head,
        sent: Some(head),
        sum: Some(sum),
        ..NodeHeartbeat::default()
    };
    Frame::Heartbeat(heartbeat).write(&mut text);
    text
}

struct Storage {
    target: Target,
    head: String,
    blocks: Vec<Vec<u8>>,
    tables: Vec<u8>,
    covered: usize,
}

impl Storage {
    fn after_first_visit(followed: Followed, block_events: u64, covered: usize) -> Self {
        let address = if followed == Followed::Filter { "http://a?type=T" } else { "http://a" };
        let mut driver = Driver::new(&[address], 1);
        driver.client.keep();
        while driver.client.link().is_none() {
            driver.answer("", 200, &followed.headers(), VIEWS);
        }
        let all = followed.positions(0, STORED);
        let request = driver.begin("after=", 200, &followed.headers());
        let text = going_on(0) + &messages(&all, &all, STORED);
        driver.step(ClientInput::Bytes { request, bytes: text.as_bytes() });
        let Driver { client, engine, .. } = &mut driver;
        let digest = engine.digest();
        let tables = client.kept_tables(engine, block_events * covered as u64).unwrap();
        assert_eq!(engine.digest(), digest);
        let Kept { head, count, .. } = client.kept().unwrap();
        let starts = (0..count).filter(|start| start % block_events == 0);
        let block = |start| client.kept_block(engine, start..count.min(start + block_events));
        let blocks = starts.map(block).collect::<Option<_>>().unwrap();
        Self { target: client.target.clone(), head, blocks, tables, covered }
    }

    fn visit(&self, views: &str, has_tables: bool) -> Driver {
        let mut client = Client::new(self.target.clone(), 2, Timestamp::from_millis(0));
        let mut engine = Engine::default();
        client.keep();
        assert!(client.resume_head(&self.head) && client.next_output().is_some());
        engine.define(&definitions::parse(views).unwrap()).unwrap();
        let tables =
            has_tables.then_some(CachedTables { bytes: &self.tables, blocks: self.covered });
        assert!(client.resume_blocks(
            &mut engine,
            &self.head,
            &mut self.blocks.iter().cloned(),
            tables
        ));
        let mut driver =
            Driver { client, engine, now: 0, open: vec![], asked: vec![], told: vec![] };
        driver.step(ClientInput::Tick);
        driver
    }
}

/// Returns a node's response to the second visit, and the events that the client has after it.
fn second_response(followed: Followed, rng: &mut Rng) -> (String, Vec<u64>) {
    let mut text = going_on(STORED);
    let mut new = followed.positions(STORED, 300);
    let mut all = followed.positions(0, 300);
    match rng.below(if followed == Followed::Slice { 5 } else { 2 }) {
        0 => {}
        1 => {
            let last = rng.below(STORED);
            let position = Position::new(last);
            let rewind = Frame::Rewind { epoch: Epoch::new(2), history: two_terms(), position };
            return (written(&rewind), followed.positions(0, last));
        }
        2 => {
            write_left(["s-3"].into_iter(), &mut text);
            new.retain(|position| position % 7 != 3);
            all.retain(|position| position % 7 != 3);
        }
        3 => {
            all = (1..=300).collect();
            new = (1..=300).filter(|position| position % 7 == 0 || STORED < *position).collect();
        }
        _ => return (text + COMPARE, followed.positions(0, STORED)),
    }
    (text + &messages(&new, &all, 300), all)
}

#[test]
fn no_result_depends_on_how_much_of_the_past_is_loaded() {
    for seed in 0..150 {
        let mut rng = Rng::new(seed);
        let followed =
            [Followed::Log, Followed::Filter, Followed::Slice][below(&mut rng, 4).min(2)];
        let storage =
            Storage::after_first_visit(followed, 10 + rng.below(11), 1 + below(&mut rng, 8));
        let mut visits = [true, false].map(|has_tables| storage.visit(VIEWS, has_tables));
        assert!(visits[0].client.lacks_past() && Position::START < visits[0].engine.log().base());
        let (text, expected) = second_response(followed, &mut rng);
        let [request, _] = visits.each_mut().map(|it| it.begin("after=", 200, &followed.headers()));

        for bytes in text.as_bytes().chunks(200 + below(&mut rng, 2_000)) {
            let blocks = below(&mut rng, 3);
            let [cached, folded] = visits.each_mut().map(|visit| {
                visit.client.load_past(&mut visit.engine, blocks);
                visit.step(ClientInput::Bytes { request, bytes });
                let Driver { client, engine, asked, .. } = visit;
                (
                    engine.digest(),
                    engine.quarantined("sums"),
                    client.kept(),
                    client.status(),
                    asked.clone(),
                )
            });
            assert_eq!(cached, folded, "{seed}");
        }

        let [cached, folded] = &mut visits;
        cached.client.load_past(&mut cached.engine, usize::MAX);
        assert_eq!((cached.ids(), cached.client.reloads()), (expected, 0), "{seed}");
        let past = Position::new(rng.below(50));
        assert!(cached.engine.log().after(past).eq(folded.engine.log().after(past)), "{seed}");
        let [cached, folded] = visits.map(|mut visit| {
            visit.engine.seek(past);
            (visit.engine.digest(), visit.client.link().unwrap().server_position(past))
        });
        assert_eq!(cached, folded, "{seed}");
    }
}

#[test]
fn a_visit_is_behind_until_it_has_the_events_of_its_absence() {
    let mut visit = Storage::after_first_visit(Followed::Log, 20, 9).visit(VIEWS, true);
    visit.stream(&going_on(STORED));

    let states = [STORED + 1, STORED + 2].map(|position| {
        visit.more(&messages(&[position], &[], STORED + 2));
        visit.client.is_behind_since_resume()
    });

    assert_eq!(states, [true, false]);
}

#[test]
fn tables_serve_other_derived_views_but_no_other_clauses() {
    let storage = Storage::after_first_visit(Followed::Log, 20, 9);
    for (views, fits) in
        [(VIEWS.replace("SUM", "MAX"), true), (VIEWS.replace(".add.", ".set."), false)]
    {
        let visit = storage.visit(&views, true);

        assert_eq!(visit.client.lacks_past(), fits);
        assert_eq!(visit.engine.digest(), storage.visit(&views, false).engine.digest());
    }
}

#[test]
fn a_block_that_turns_out_to_be_damaged_is_fetched_again() {
    let mut storage = Storage::after_first_visit(Followed::Log, 20, 9);
    storage.blocks[3][40] ^= 1;
    let mut visit = storage.visit(VIEWS, true);

    visit.client.load_past(&mut visit.engine, usize::MAX);
    visit.step(ClientInput::Tick);

    assert_eq!(visit.engine.head(), Position::START);
    assert!(visit.asked.last().unwrap().1.address.ends_with("after=0"));
}
