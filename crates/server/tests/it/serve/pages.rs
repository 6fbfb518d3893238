//! Following `next` gives the rows that SQLite gives, in any order and with any values.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use everview_core::Rng;
use rusqlite::Connection;
use serde_json::{Value, json};

use super::Node;

const TABLE: &str = "[views.t]\nkey = 'data.k'\non.Gone.delete = true\n\
    on.Set.set = { id = 'data.id', n = 'data.n', x = 'data.x', b = 'data.b', d = 'data.d', \
    j = 'data.j', m = 'data.m', w = 'data.w' }\n";

const ROWS: u64 = 24;

/// SQLite has no `COLLATE unicode`, so it sorts by the index in this list instead.
const WORDS: [&str; 7] = ["Äpfel", "apple", "Apple", "Çelik", "éclair", "Zucker", "ёж"];

const NUMBERS: [&str; 10] = [
    "1",
    "1.0",
    "1.50",
    "-0.25",
    "0",
    "9007199254740992",
    "9007199254740993",
    "9223372036854775807",
    "-9223372036854775807",
    "123456789012.125",
];

const TEXTS: [&str; 9] =
    ["", " ", "a", "a\u{0}b", "e\u{301}", "\u{ffff}", "😀", "\u{202e}%&+=#", "line\r\nbreak"];

const TIMES: [&str; 3] = ["1969-12-31T23:59:59Z", "2026-01-31T12:00:00Z", "2026-02-01T00:00:00Z"];

const SORT_VALUES: [&str; 13] = [
    "n",
    "x",
    "b",
    "d",
    "j",
    "m",
    "k",
    "w COLLATE unicode",
    "id % 3",
    "n > 1",
    "coalesce(w, x)",
    "w || '!'",
    "CASE WHEN b THEN n END",
];

fn pick<'a>(rng: &mut Rng, choices: &[&'a str]) -> &'a str {
    choices[usize::try_from(rng.below(choices.len() as u64)).unwrap()]
}

/// Returns a text that no request could carry in hexadecimal digits, and that differs only at its end.
fn long(end: &str) -> String {
    "ß".repeat(9_000) + end
}

/// A node and SQLite with the same rows.
struct Twins {
    node: Node,
    sqlite: Connection,
    rng: Rng,
    events: u64,
}

impl Twins {
    fn start(seed: u64) -> Self {
        let sqlite = Connection::open_in_memory().unwrap();
        sqlite
            .execute("CREATE TABLE t (k PRIMARY KEY, id, n, x, b, d, j, m, w, word)", [])
            .unwrap();
        let twins =
            Self { node: Node::without_definitions(), sqlite, rng: Rng::new(seed), events: 0 };
        twins.define(TABLE);
        twins
    }

    fn define(&self, definitions: &str) {
        let (status, response) = self.node.put("/definitions", definitions);
        assert_eq!(status, 202, "{response} {definitions}");
        while self.node.text("/definitions") != definitions {}
    }

    fn key(id: u64) -> String {
        if id.is_multiple_of(8) { long(&id.to_string()) } else { format!("k{id}") }
    }

    fn append(&mut self, event_type: &str, data: &str) {
        self.events += 1;
        let event = super::event(&self.events.to_string(), event_type, data);
        assert_eq!(self.node.post("/events", &event).0, 201);
    }

    /// Gives a row new random values.
    fn set(&mut self, id: u64) {
        let rng = &mut self.rng;
        let text = |rng: &mut Rng| {
            let end = pick(rng, &TEXTS);
            json!(if rng.below(3) == 0 { long(end) } else { end.into() }).to_string()
        };
        let word = pick(rng, &WORDS);
        let fields = [
            ("n", pick(rng, &NUMBERS).to_owned()),
            ("x", text(rng)),
            ("b", pick(rng, &["true", "false"]).to_owned()),
            ("d", json!(pick(rng, &TIMES)).to_string()),
            ("j", pick(rng, &["[]", "[1,2]", r#"{"a":[null]}"#, r#"{"a":"b"}"#]).to_owned()),
            ("m", if rng.below(2) == 0 { text(rng) } else { pick(rng, &NUMBERS).to_owned() }),
            ("w", json!(word).to_string()),
        ];
        let mut data = format!(r#"{{"k":"{}","id":{id}"#, Self::key(id));
        for (name, value) in fields {
            write!(data, r#","{name}":{}"#, if rng.below(5) == 0 { "null" } else { &value })
                .unwrap();
        }
        data.push('}');
        self.append("Set", &data);
        let insert = "INSERT OR REPLACE INTO t SELECT ?1 ->> 'k', ?1 ->> 'id', ?1 ->> 'n', ?1 ->> 'x', \
            ?1 ->> 'b', ?1 ->> 'd', ?1 ->> 'j', ?1 ->> 'm', ?1 ->> 'w', iif(?1 ->> 'w' NOTNULL, ?2, NULL)";
        let index = WORDS.iter().position(|it| *it == word).map(|it| u32::try_from(it).unwrap());
        self.sqlite.execute(insert, (&data, index)).unwrap();
    }

    fn delete(&mut self, id: u64) {
        self.append("Gone", &json!({ "k": Self::key(id) }).to_string());
        self.sqlite.execute("DELETE FROM t WHERE k = ?1", [Self::key(id)]).unwrap();
    }

    /// Returns the terms of an `ORDER BY`. The parameter `order` takes only columns, without `NULLS`.
    fn order(&mut self, is_parameter: bool) -> String {
        let rng = &mut self.rng;
        let terms = (0..=rng.below(3)).map(|_| {
            let value = pick(rng, if is_parameter { &SORT_VALUES[..8] } else { &SORT_VALUES });
            let nulls = pick(rng, &["", "", " NULLS FIRST", " NULLS LAST"]);
            [value, pick(rng, &["", " DESC"]), if is_parameter { "" } else { nulls }].concat()
        });
        terms.collect::<Vec<_>>().join(", ")
    }

    /// Returns the ids that SQLite finds. Equal rows are in the order of their keys.
    fn expected(&self, order: &str, limit: &str) -> Vec<u64> {
        let order = order.replace("w COLLATE unicode", "word");
        let mut select =
            self.sqlite.prepare(&format!("SELECT id FROM t ORDER BY {order}, k {limit}")).unwrap();
        select
            .query_map([], |row| row.get::<_, u32>(0))
            .unwrap()
            .map(|id| id.unwrap().into())
            .collect()
    }

    /// Follows `next` from a URL with a query. Calls `between` with the last id of each page but the last.
    fn follow(&mut self, path: &str, mut between: impl FnMut(&mut Self, u64)) -> Vec<u64> {
        let mut ids = Vec::new();
        let mut cursor = String::new();
        loop {
            let limit = 1 + self.rng.below(7);
            let (status, page) =
                self.node.get(&format!("{path}&limit={limit}&after={}{cursor}", self.events));
            assert_eq!(status, 200, "{path}: {page}");
            ids.extend(
                page["rows"].as_array().unwrap().iter().map(|row| row["id"].as_u64().unwrap()),
            );
            let Some(next) = page["next"].as_str() else { return ids };
            assert!(next.len() <= 1_024 && ids.len() < 1_000, "{path}: {next:.100}");
            cursor = format!("&cursor={next}");
            between(self, ids[ids.len() - 1]);
        }
    }
}

fn seeds() -> std::ops::Range<u64> {
    0..if std::env::var_os("EVERVIEW_FULL").is_some() { 40 } else { 2 }
}

/// Returns twins with rows, their definitions, and for each query its URL, its order and the view's limit.
fn sorted_views(seed: u64) -> (Twins, String, Vec<(String, String, &'static str)>) {
    let mut twins = Twins::start(seed);
    (0..ROWS).for_each(|id| twins.set(id));
    let mut definitions = TABLE.to_owned();
    let mut queries = Vec::new();
    for number in 0..12 {
        let order = twins.order(false);
        let columns = pick(&mut twins.rng, &["id", "id, n, b, d, j", "id, x, m, k, w"]);
        let limit = pick(&mut twins.rng, &["", "", "", "LIMIT 15", "LIMIT 12 OFFSET 5"]);
        let sql = format!("SELECT {columns} FROM t ORDER BY {order} {limit}");
        writeln!(definitions, "[views.v{number}]\nsql = \"{sql}\"").unwrap();
        let filter = pick(&mut twins.rng, &["", "count=true", "where=id%3E%3D0&count=true"]);
        queries.push((format!("/views/v{number}?{filter}"), order, limit));
    }
    for _ in 0..4 {
        let order = twins.order(true);
        queries.push((format!("/views/t?order={}", order.replace(' ', "%20")), order, ""));
    }
    twins.define(&definitions);
    (twins, definitions, queries)
}

#[test]
fn following_next_gives_the_rows_of_sqlite() {
    for seed in seeds() {
        let (mut twins, _, queries) = sorted_views(seed);
        for (path, order, limit) in queries {
            let ids = twins.follow(&path, |_, _| {});
            assert_eq!(ids, twins.expected(&order, limit), "seed {seed}: {path}: {order} {limit}");
        }
    }
}

#[test]
fn rows_that_change_between_pages_neither_repeat_nor_hide_the_others() {
    for seed in seeds() {
        let (mut twins, definitions, queries) = sorted_views(seed);
        for (path, order, _) in queries.into_iter().filter(|(.., limit)| limit.is_empty()) {
            let mut changed = BTreeSet::new();
            let mut ids = twins.follow(&path, |twins, last| {
                let id = if twins.rng.below(3) == 0 { twins.rng.below(ROWS + 4) } else { last };
                changed.insert(id);
                if twins.rng.below(4) == 0 {
                    twins.delete(id);
                } else {
                    twins.set(id);
                }
                // New definitions empty the cache of rows, as if the next request went to another node.
                if twins.rng.below(3) == 0 {
                    let other = format!("[views.other]\nsql = 'SELECT {} AS n'\n", twins.events);
                    twins.define(&[definitions.as_str(), &other].concat());
                }
            });
            let mut expected = twins.expected(&order, "");
            ids.retain(|id| !changed.contains(id));
            expected.retain(|id| !changed.contains(id));
            assert_eq!(ids, expected, "seed {seed}: {path}: {order}");
        }
    }
}

#[test]
fn an_empty_page_tells_of_a_spelling_that_postgresql_reads_otherwise() {
    let node = Node::without_definitions();
    assert_eq!(node.put("/definitions", "[views.t]\nkey = 'id'\non.T.set.price = '2.5'").0, 202);
    let event = r#"{"specversion":"1.0","id":"1","source":"/s","type":"T","subject":"a"}"#;
    assert_eq!(node.post("/events", event).0, 201);
    let warnings = |literal| {
        node.get(&format!("/views/t?after=1&where=price%20IS%20{literal}")).1["warnings"].clone()
    };

    assert!(warnings("'2.50'")[0].as_str().unwrap().contains("without quotes"));
    assert!(warnings("3").is_null());
}

#[test]
fn groups_joins_unions_and_windows_are_read_in_pages_too() {
    let selects = [
        "SELECT MIN(id) AS id FROM t GROUP BY w ORDER BY COUNT(*) DESC, MAX(x) NULLS LAST, MIN(id)",
        "SELECT a.id FROM t a JOIN t c ON c.id = a.id + 1 ORDER BY c.x DESC NULLS FIRST, a.id",
        "SELECT id, n FROM t UNION ALL SELECT id + 100, n FROM t ORDER BY n NULLS LAST, id",
        "SELECT id, n FROM t UNION SELECT id + 100, n FROM t ORDER BY n DESC NULLS FIRST, id",
        "SELECT DISTINCT id, x FROM t ORDER BY x NULLS LAST, id DESC",
        "SELECT id, d, RANK() OVER (ORDER BY n) AS r FROM t ORDER BY d NULLS LAST, r, id",
    ];
    let mut twins = Twins::start(1);
    (0..ROWS).for_each(|id| twins.set(id));
    for sql in selects {
        twins.define(&format!("{TABLE}[views.v]\nsql = '{sql}'\n"));
        let ids = twins.follow("/views/v?", |_, _| {});
        let mut select = twins.sqlite.prepare(sql).unwrap();
        let expected = select.query_map([], |row| row.get::<_, u32>(0)).unwrap();
        assert_eq!(ids, expected.map(|id| id.unwrap().into()).collect::<Vec<u64>>(), "{sql}");
    }
}

const MAILS: &str = "[views.mails]\nkey = 'subject'\non.Received.set.n = 'data.n'\n\
    [views.newest]\nsql = 'SELECT subject FROM mails ORDER BY n DESC'\n";

/// Appends a mail for each number, to the streams `m-0` to `m-4` in turn.
fn receive(node: &Node, numbers: std::ops::Range<u64>) {
    let event = |n: u64| {
        let subject = format!("m-{}", n % 5);
        json!({ "id": n.to_string(), "source": "/", "type": "Received", "subject": subject, "data": { "n": n } })
    };
    assert_eq!(node.post("/events", &numbers.map(event).collect::<Value>().to_string()).0, 201);
}

fn mails() -> Node {
    let node = Node::without_definitions();
    assert_eq!(node.put("/definitions", MAILS).0, 202);
    receive(&node, 0..5);
    node
}

fn next_page(node: &Node, view: &str, page: &Value) -> (u16, Value) {
    node.get(&format!("/views/{view}?cursor={}", page["next"].as_str().unwrap()))
}

#[test]
fn a_cursor_outlasts_a_restart_and_the_events_that_a_node_keeps_in_memory() {
    let mut node = mails();
    let (_, first) = node.get("/views/newest?limit=2&after=5");
    node.restart_with(|server| server.memory(8 << 20));
    // Only `m-3` changes, which the page has ended with.
    let event = |n: u64| json!({ "id": format!("later-{n}"), "source": "/", "type": "Received", "subject": "m-3", "data": { "n": 100 + n } });
    for part in [0..10_000, 10_000..20_001] {
        assert_eq!(node.post("/events", &part.map(event).collect::<Value>().to_string()).0, 201);
    }
    node.get("/views/newest?after=20006");
    node.restart_with(|server| server.memory(8 << 20));

    let (_, second) = next_page(&node, "newest", &first);

    let rows = ["m-2", "m-1", "m-0"].map(|subject| json!({ "subject": subject }));
    assert_eq!(second["rows"], json!(rows), "{second}");
}

#[test]
fn a_cursor_is_refused_if_its_row_has_another_place_in_the_past() {
    let node = mails();
    let (_, first) = node.get("/views/newest?limit=2&after=5");
    let reversed = MAILS.replace("n DESC", "0 - n DESC");
    assert_eq!(node.put("/definitions", &reversed).0, 202);
    while node.text("/definitions") != reversed {}

    let (status, problem) = next_page(&node, "newest", &first);

    assert_eq!((status, &problem["code"]), (400, &json!("query-invalid")));
    assert!(problem["detail"].as_str().unwrap().contains("has lost its place at #5"), "{problem}");
}

#[test]
fn a_cursor_of_an_earlier_release_goes_on() {
    // The release c269da46 gave this for `/views/mails?limit=2`.
    let first = json!({ "next": "01d822893928fc4a320500000000000000a54b19094756dbae0cb5c984f740198a000000000100000004030000006d2d311da56f54ee3e22b8" });

    let (_, second) = next_page(&mails(), "mails", &first);

    assert_eq!(second["rows"][0], json!({ "subject": "m-2", "n": 2 }), "{second}");
}
