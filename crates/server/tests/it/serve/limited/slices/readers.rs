//! Streams that several groups or all users read.

use serde_json::{Value, json};

use super::{ITEM, PLACE, Shop, VIEWS, admin, token, user};

const READERS: &str = "readers = 'SELECT stream, team FROM shares'\n";
const EVERYONE: &str = "everyone = 'SELECT stream FROM listed'\n";
const SOURCES: &str = r#"
[views.shares]
key = ["data.stream", "data.team"]
on.Shared = {}
on.Unshared.delete = true
[views.listed]
key = "data.stream"
on.Listed = {}
on.Unlisted.delete = true
"#;

/// Returns a node on which Ann has the north, and Bob the south with an order. `tea` has no group.
fn start() -> Shop {
    let shop = Shop::start("", &[VIEWS, READERS, EVERYONE, SOURCES].concat());
    shop.add(&["n Joined north ann", "s Joined south bob", "t Noted tea x"]);
    assert_eq!(
        shop.command(&admin(), "PlaceOrder?stream=o", "o", &PLACE.replace("north", "south")).0,
        200
    );
    shop
}

const ORDER: &str = "command/o/1";

impl Shop {
    /// Appends an event such as `grants Shared o`: its own stream, its type and the stream in its data.
    fn grant(&self, words: &str, team: impl Into<Value>) {
        let mut parts = words.split(' ');
        let team = team.into();
        let event = json!({ "id": format!("{words} {team}"), "source": "/test", "subject": parts.next(),
            "type": parts.next(), "data": { "stream": parts.next(), "team": team } });
        assert_eq!(self.json(&admin(), "POST /events", "", &event.to_string()).0, 201);
    }

    fn reads(&self, name: &str, stream: &str) -> bool {
        self.status(&user(name), &format!("GET /streams/{stream}/events")) == 200
    }
}

#[test]
fn shared_streams_enter_and_leave_whether_the_follower_is_there_or_away() {
    for is_away in [false, true] {
        let shop = start();
        let mut ann = shop.follow("", user("ann"));
        let mut reach = |ids: &[&str]| {
            ann.reach(ids);
            if is_away {
                ann.go_away();
            }
        };
        reach(&["n"]);
        shop.grant("g Shared o", "north");
        shop.grant("g Listed tea", ());
        reach(&["n", "t", ORDER]);
        shop.add(&["t2 Noted tea x", "o2 Noted o x"]);
        reach(&["n", "t", ORDER, "t2", "o2"]);
        shop.add(&["l Left north ann", "secret-1 Noted o x"]);
        reach(&["t", "t2"]);
        shop.grant("g Unlisted tea", ());
        shop.add(&["secret-2 Noted tea x"]);
        shop.add(&["w Joined west ann"]);
        reach(&["w"]);
        assert!(!ann.bytes.contains("secret") && !ann.bytes.contains("slices."), "{}", ann.bytes);
        assert_eq!(ann.client.reloads(), 0);
    }
}

#[test]
fn a_reader_sends_no_command_and_begins_no_shared_stream() {
    let shop = start();
    for words in ["g Shared o", "g Shared new-1", "g Listed new-2"] {
        shop.grant(words, "north");
    }
    for (command, data) in [
        ("AddItem?stream=o", ITEM),
        ("PlaceOrder?stream=new-1", PLACE),
        ("PlaceOrder?stream=new-2", PLACE),
    ] {
        let (status, problem) = shop.command(&user("ann"), command, command, data);
        assert_eq!((status, &problem["code"]), (403, &json!("not-allowed")));
        assert!(problem["detail"].as_str().unwrap().contains("read-only"), "{problem}");
        assert_eq!(shop.command(&user("ann"), command, command, data).0, 403);
    }
    assert_eq!(shop.command(&user("bob"), "PlaceOrder?stream=new-1", "", PLACE).0, 403);
    shop.grant("g Listed o", ());
    assert_eq!(shop.command(&user("bob"), "AddItem?stream=o", "", ITEM).0, 200);
    assert_eq!(shop.orders(&user("ann"), ""), [""; 0], "rows keep their group");
}

#[test]
fn no_value_in_the_column_of_groups_means_all_users() {
    let readers = "readers = \"SELECT stream, NULLIF(team, 'none') AS team FROM shares\"\n";
    let shop = Shop::start("", &[VIEWS, readers, EVERYONE, SOURCES].concat());
    shop.add(&["t Noted tea x", "m Noted mug x", "j Joined * bob"]);
    shop.grant("g Listed mug", ());
    for team in ["*", "", "none", "everyone"] {
        shop.grant("g Shared tea", team);
    }
    assert!(!shop.reads("ann", "tea") && shop.reads("bob", "tea"));
    shop.follow("", token(json!({ "role": "user", "teams": [""] }))).reach(&["m"]);
    shop.follow("", token(json!({ "role": "viewer", "streams": "tea" }))).reach(&["t"]);
    for (line, told) in [
        ("readers = 'SELECT stream FROM shares'", "slices.readers: expected two"),
        ("everyone = 'SELECT stream, team FROM shares'", "slices.everyone: expected one"),
    ] {
        let answer = shop.ask(&admin(), "PUT /definitions", "", &[VIEWS, line, SOURCES].concat());
        assert!(answer.contains(told), "{answer}");
    }
}

#[test]
fn each_relation_comes_and_goes_with_the_definitions_and_outlasts_a_restart() {
    let shop = start();
    shop.grant("g Shared o", "north");
    shop.grant("g Listed tea", ());
    let shop = Shop::open(shop.stop(), &[VIEWS, READERS, EVERYONE, SOURCES].concat());
    let mut ann = shop.follow("", user("ann"));
    ann.reach(&["n", "t", ORDER]);
    for (kept, removed, id) in
        [(READERS, "slices.everyone", ORDER), (EVERYONE, "slices.readers", "t")]
    {
        let (_, answer) =
            shop.json(&admin(), "PUT /definitions", "", &[VIEWS, kept, SOURCES].concat());
        assert_eq!(answer["removed"], json!([removed]), "{answer}");
        ann.reach(&["n", id]);
    }
}

#[test]
fn a_withdrawal_that_cannot_be_folded_closes_what_it_may_mean() {
    // The first names its group, and so may mean all that this reads.
    for (grant, withdrawal, rest) in
        [("Shared", "Unshared", &["n"][..]), ("Listed", "Unlisted", &["n", "t"])]
    {
        let shop = start();
        shop.grant(&format!("g {grant} o"), "north");
        shop.grant(&format!("h {grant} tea"), "north");
        let mut ann = shop.follow("", user("ann"));
        ann.reach(&["n", "t", ORDER]);

        shop.grant(&format!("g {withdrawal}"), "north");

        ann.reach(rest);
        assert!(!shop.reads("ann", "o") && shop.reads("bob", "o"));
    }
}

#[test]
fn an_erasure_takes_a_stream_from_its_readers_and_adds_none() {
    for (grant, withdrawal, told) in [
        ("Shared", "Unshared", "the group `north` would"),
        ("Listed", "Unlisted", "all users would"),
    ] {
        let shop = start();
        shop.grant(&format!("g {grant} o"), "north");
        shop.grant(&format!("g {grant} tea"), "north");
        shop.grant(&format!("h {withdrawal} o"), "north");
        let mut ann = shop.follow("", user("ann"));
        ann.reach(&["n", "t"]);

        let answer = shop.ask(&admin(), "DELETE /streams/h", "", "");
        assert!(answer.contains("erasure-widens") && answer.contains(told), "{answer}");
        assert_eq!(shop.status(&admin(), "DELETE /streams/tea"), 200);

        ann.reach(&["n"]);
        shop.follow("", user("ann")).reach(&["n"]);
        assert_eq!(ann.client.reloads(), 0);
    }
}
