//! The index of a node, with its engine, log and event index, against an index that never drops a stream.
//!
//! Both get the same events, and their followers take changes at the same random moments. Meanwhile
//! streams close and return, patterns are loaded in steps and unloaded, and the node restarts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_core::{Engine, NewEvent, Position, Rng, TableDumpReader};
use everview_sync::definitions;
use everview_sync::wire::SliceSum;
use tempfile::TempDir;

use super::whole::WholeIndex;
use super::{Events, GROUPS, USERS, pick, scope};
use crate::log::{Draft, EventLog as _, LogReader as _, MemoryLog};
use crate::slices::closing::ClosedPermissions;
use crate::slices::{
    ALL_USERS, AccessScope, ClaimedEvents, PatternLease, SliceChange, SliceSubscription, Slices,
    matches,
};
use crate::views::slice_relations::SliceRelations;
use crate::views::{LogEngine, MemoryBudget, ViewArchive};

/// An event gives or takes a permission, which may be that of another stream than its own.
const VIEWS: &str = r#"
[views.rights]
key = ["data.kind", "data.name", "data.team"]
on.Given = {}
on.Taken.delete = true
[slices]
streams = "SELECT name, team FROM rights WHERE kind = 'stream'"
members = "SELECT name, team FROM rights WHERE kind = 'member'"
readers = "SELECT name, team FROM rights WHERE kind = 'reader'"
everyone = "SELECT name FROM rights WHERE kind = 'everyone'"
"#;

const STREAMS: u64 = 40;

/// The kind of a permission, its stream or user, and its group.
type Permission = (&'static str, String, &'static str);

/// The streams that a follower has to drop, and those of which it lacks events, with the number it has.
type Difference = (BTreeSet<Arc<str>>, BTreeMap<Arc<str>, u64>);

struct Node {
    log: MemoryLog,
    folder: TempDir,
    views: LogEngine,
    archive: ViewArchive,
    slices: Arc<Slices>,
    relations: SliceRelations,
    permissions: BTreeSet<Permission>,
    oracle: WholeIndex,
}

#[derive(Default)]
struct Client {
    scope: Arc<AccessScope>,
    lease: Option<PatternLease>,
    following: Option<SliceSubscription>,
    position: Position,
    versions: BTreeMap<String, u64>,
}

fn archive(log: &MemoryLog, folder: &TempDir) -> ViewArchive {
    ViewArchive::new(
        log.reader().unwrap(),
        log.history(),
        log.head(),
        Some(folder.path()),
        None,
        MemoryBudget::new(None),
    )
}

fn random_stream(rng: &mut Rng) -> String {
    format!("s-{}", rng.below(STREAMS))
}

impl Node {
    fn new(views: &str) -> Self {
        let mut log = MemoryLog::default();
        log.lead().unwrap();
        let folder = tempfile::tempdir().unwrap();
        let mut engine = Engine::default();
        engine.define(&definitions::parse(views).unwrap()).unwrap();
        let slices = Arc::<Slices>::default();
        Self {
            archive: archive(&log, &folder),
            views: LogEngine::new(engine),
            relations: SliceRelations::new(Arc::clone(&slices)),
            permissions: BTreeSet::new(),
            oracle: WholeIndex::default(),
            log,
            folder,
            slices,
        }
    }

    fn append(&mut self, subject: String, event_type: &str, data: String) {
        let version = self.log.version(&subject).unwrap() + 1;
        let id = self.log.head().to_string();
        let event = NewEvent {
            id,
            source: "/test".into(),
            event_type: event_type.into(),
            subject,
            time: None,
            data,
            attributes: Vec::new(),
        };
        self.log.append(&[Draft { json: event.to_json(), event, version }], &[]).unwrap();
    }

    /// Appends an event that gives or takes a permission. Most streams have none at a time.
    fn change_permission(&mut self, rng: &mut Rng) {
        let kind = pick(rng, &["stream", "stream", "member", "reader", "everyone"]);
        let name = if kind == "member" { pick(rng, &USERS).into() } else { random_stream(rng) };
        let group = if kind == "everyone" { ALL_USERS } else { pick(rng, &GROUPS) };
        let existing = self.permissions.iter().nth(rng.below(30).try_into().unwrap()).cloned();
        let permission = existing.unwrap_or((kind, name, group));
        let is_given =
            !self.permissions.remove(&permission) && self.permissions.insert(permission.clone());
        let (kind, name, group) = permission;
        let data = format!(r#"{{"kind":"{kind}","name":"{name}","team":"{group}"}}"#);
        match kind {
            "stream" => self.oracle.count_stream(&name, group, is_given),
            "member" => self.oracle.count_member(&name, group, is_given),
            _ => self.oracle.count_reader(&name, group, is_given),
        }
        let subject = if kind == "member" || rng.below(2) == 0 { random_stream(rng) } else { name };
        self.append(subject, if is_given { "Given" } else { "Taken" }, data);
    }

    /// Appends some events, and folds them. The log may then get one more, which the views still lack.
    fn commit(&mut self, rng: &mut Rng, other_events: u64) {
        for _ in 0..rng.below(4) {
            self.change_permission(rng);
        }
        for _ in 0..other_events {
            self.append(random_stream(rng), "Noted", "{}".into());
        }
        let before = self.views.engine.head();
        while self.views.read(&mut self.log, usize::MAX).unwrap() {}
        self.oracle.settle(ClosedPermissions::default());
        for event in self.views.engine.log().after(before) {
            self.oracle.add_events(event.subject, 1, event.position);
        }
        self.oracle.position = self.views.engine.head();
        self.oracle.announce();
        if rng.below(2) == 0 {
            self.append(random_stream(rng), "Noted", "{}".into());
        }
        self.update();
    }

    fn update(&mut self) {
        self.relations.update(&mut self.views.engine, &mut self.archive).unwrap();
    }

    /// Replaces the engine by one with the same rows and no events, as a garbage collection does.
    fn forget_events(&mut self) {
        let engine = &mut self.views.engine;
        let definitions = engine.definitions().clone();
        let mut reader = TableDumpReader::new(engine.blank_tables(&definitions).unwrap());
        let mut writer = engine.image().unwrap();
        while let Some(chunk) = writer.next_piece(engine) {
            reader.take(&chunk).unwrap();
        }
        let mut collected = reader.finish().unwrap();
        collected.begin_derive(&definitions).unwrap();
        collected.build(usize::MAX);
        engine.hand_over(collected);
    }

    fn restart(&mut self) {
        self.forget_events();
        self.relations.forget(&mut self.views.engine);
        self.archive = archive(&self.log, &self.folder);
        self.update();
    }

    /// Returns the difference that a change tells, after checking its positions against the log.
    fn difference(&mut self, change: SliceChange, cursor: Option<Position>) -> Difference {
        let mut missing = BTreeMap::new();
        for it in change.missing {
            let all = self.log.positions(&it.stream, (Position::START, change.position)).unwrap();
            // A follower with a cursor is sent the events after it, whatever `had` says.
            let had = cursor.map_or(usize::try_from(it.had).unwrap(), |cursor| {
                all.partition_point(|position| *position <= cursor)
            });
            if let Some(mut positions) = it.positions {
                positions.sort();
                assert_eq!(positions, all[had..]);
            }
            if had < all.len() {
                missing.insert(it.stream, had as u64);
            }
        }
        (change.left.into_iter().collect(), missing)
    }

    /// Lets a client connect or take its change in both indexes. Returns false while it has to wait.
    fn compare(&mut self, number: usize, client: &mut Client, rng: &mut Rng) -> bool {
        let mut cursor = None;
        let (found, expected) = if let Some(following) = &client.following {
            (following.next().unwrap(), self.oracle.take_change(number).unwrap())
        } else {
            let scope = Arc::clone(&client.scope);
            client.lease = self.slices.state().index.as_mut().map(|it| it.lease(&scope.streams));
            cursor = (rng.below(2) == 0).then_some(client.position);
            let held = cursor.map_or_else(
                || ClaimedEvents::Listed(client.versions.clone().into_iter().collect()),
                ClaimedEvents::UpTo,
            );
            let slice = self.slices.of((*scope).clone());
            let Some((following, found)) = slice.follow(&held) else { return false };
            client.following = Some(following);
            (found, self.oracle.follow(number, scope, Arc::default(), &held))
        };
        assert_eq!((found.position, found.sum), (expected.position, expected.sum));
        client.position = found.position;
        let (left, missing) = self.difference(found, cursor);
        assert_eq!((left.clone(), missing.clone()), self.difference(expected, cursor));
        client.versions.retain(|stream, _| !left.contains(stream.as_str()));
        for stream in missing.keys() {
            let all = self.log.positions(stream, (Position::START, client.position)).unwrap();
            client.versions.insert(stream.to_string(), all.len() as u64);
        }
        true
    }

    fn disconnect(&mut self, number: usize, client: &mut Client) {
        client.following = None;
        client.lease = None;
        self.oracle.unfollow(number);
    }

    /// Lets the time pass after which patterns without users are unloaded.
    fn unload_unused(&self) {
        for later in [Duration::ZERO, Duration::from_mins(1)] {
            self.slices.state().index.as_mut().unwrap().unload_unused(Instant::now() + later);
        }
    }
}

/// Returns the number of changes that were compared.
fn run_seed(seed: u64) -> usize {
    let mut rng = Rng::new(seed);
    let mut node = Node::new(VIEWS);
    let mut clients = [
        scope(Some("ann"), "-"),
        scope(Some("bob"), "s-7"),
        scope(Some("cy"), "s-1*"),
        scope(None, "s-1*"),
        scope(None, "s-12*"),
        scope(None, "s-*"),
    ]
    .map(|scope| Client { scope, ..Client::default() });
    let mut compared = 0;
    for step in 0..400 {
        // The event index then has several blocks, so that a scan takes several steps.
        let other_events = if step % 100 == 0 { 900 } else { rng.below(3) };
        node.commit(&mut rng, other_events);
        let number = usize::try_from(rng.below(clients.len() as u64)).unwrap();
        let client = &mut clients[number];
        match rng.below(60) {
            0 => {
                for (number, client) in clients.iter_mut().enumerate() {
                    node.disconnect(number, client);
                }
                node.restart();
            }
            1..10 => node.forget_events(),
            10..20 => {
                node.disconnect(number, client);
                node.unload_unused();
            }
            20..35 => node.relations.load_patterns(node.views.engine.log(), &mut node.archive),
            _ => compared += usize::from(node.compare(number, client, &mut rng)),
        }
    }

    for (number, client) in clients.iter_mut().enumerate() {
        node.disconnect(number, client);
    }
    node.unload_unused();
    let with_rows = node.permissions.iter().filter(|it| it.0 != "member").map(|it| it.1.as_str());
    let state = node.slices.state();
    let index = state.index.as_ref().unwrap();
    let names: BTreeSet<&str> = index.numbers.keys().map(|name| &**name).collect();
    assert_eq!(names, with_rows.collect::<BTreeSet<_>>(), "seed {seed}");
    assert_eq!((index.streams_with_rows, index.pattern_bytes), (names.len(), 0), "seed {seed}");
    compared
}

#[test]
fn an_index_that_drops_streams_gives_the_changes_of_one_that_has_all() {
    for seed in 0..if std::env::var_os("EVERVIEW_FULL").is_some() { 500 } else { 12 } {
        println!("seed {seed}");
        assert!(30 < run_seed(seed));
    }
}

/// A page is in the slices of the north, of everyone or of nobody. A pattern may open it too.
const PAGES: &str = r#"
tables.pages = { key = "id", columns = ["team"], stream = "stream" }
[slices]
streams = "SELECT stream, team FROM pages WHERE team = 'north'"
everyone = "SELECT stream FROM pages WHERE team = 'all'"
"#;

/// The team of each page that exists, and the positions of each stream from its last insert on.
#[derive(Default)]
struct Pages {
    teams: BTreeMap<String, &'static str>,
    events: Events,
}

impl Pages {
    fn change(&mut self, node: &mut Node, rng: &mut Rng) {
        // The pages with high numbers seldom change, so their events get old.
        let count = pick(rng, &[3, 3, 12]);
        let id = rng.below(count);
        let stream = format!("pages/{id}");
        let team = pick(rng, &["north", "north", "all", "south"]);
        let action = match self.teams.insert(stream.clone(), team) {
            None => "inserted",
            Some(_) => pick(rng, &["updated", "deleted"]),
        };
        let data = format!(r#"{{"id":{id},"team":"{team}"}}"#);
        node.append(stream.clone(), &format!("pages.{action}"), data);
        match action {
            "inserted" => drop(self.events.remove(&stream)),
            "deleted" => drop(self.teams.remove(&stream)),
            _ => {}
        }
        self.events.entry(stream).or_default().push(node.log.head());
    }

    fn slice(&self, scope: &AccessScope) -> Events {
        let mut events = self.events.clone();
        events.retain(|stream, _| {
            matches(&scope.streams, stream)
                || scope.user.is_some() && self.teams.get(stream).is_some_and(|it| *it != "south")
        });
        events
    }
}

/// Applies a change to the events of a follower, as its connection does.
fn apply(change: SliceChange, log: &mut MemoryLog, held: &mut Events) {
    for stream in &change.left {
        held.remove(&**stream);
    }
    for missing in change.missing {
        let mut all = log.positions(&missing.stream, (Position::START, change.position)).unwrap();
        missing.retain_in_slice(&mut all);
        let lacking = all.split_off(missing.had.try_into().unwrap());
        let own = held.entry(missing.stream.to_string()).or_default();
        own.extend(missing.positions.unwrap_or(lacking));
        own.sort();
    }
    let mut sum = SliceSum::default();
    for (stream, events) in held {
        sum.add(stream, events.len() as u64);
    }
    assert_eq!(change.sum, sum);
}

#[test]
fn a_slice_has_the_stream_of_a_row_from_its_last_insert_on() {
    let user = |pattern| AccessScope {
        groups: vec!["north".into()],
        ..(*scope(Some("ann"), pattern)).clone()
    };
    let scopes = [user("-").into(), user("pages/1*").into(), scope(None, "pages/2")];
    for seed in 0..6 {
        let mut rng = Rng::new(seed);
        let mut node = Node::new(PAGES);
        let mut pages = Pages::default();
        let mut clients =
            scopes.clone().map(|scope| (Client { scope, ..Client::default() }, Events::new()));
        for step in 0..300 {
            for _ in 0..=rng.below(4) {
                pages.change(&mut node, &mut rng);
            }
            // The event index then has several blocks, and a short stream is looked up in the log.
            for _ in 0..if step % 100 == 50 { 1_100 } else { 0 } {
                node.append("other".into(), "Noted", "{}".into());
            }
            while node.views.read(&mut node.log, usize::MAX).unwrap() {}
            node.update();
            match rng.below(20) {
                0 => {
                    for (client, _) in &mut clients {
                        client.following = None;
                    }
                    node.restart();
                }
                1..4 => node.forget_events(),
                _ => node.relations.load_patterns(node.views.engine.log(), &mut node.archive),
            }

            let (client, held) = &mut clients[pick(&mut rng, &[0, 0, 1, 2])];
            let change = if let Some(following) = &client.following {
                following.next().unwrap()
            } else {
                let patterns = &client.scope.streams;
                client.lease = node.slices.state().index.as_mut().map(|it| it.lease(patterns));
                let slice = node.slices.of((*client.scope).clone());
                let followed = slice.follow(&ClaimedEvents::UpTo(Position::START));
                let Some((following, change)) = followed else { continue };
                client.following = Some(following);
                held.clear();
                change
            };
            apply(change, &mut node.log, held);
            assert_eq!(*held, pages.slice(&client.scope), "seed {seed}, step {step}");
        }
    }
}
