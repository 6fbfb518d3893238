//! Keys, cursors, orders and numbers of stale rows tell limited users nothing about what is closed to them.

use std::io::{BufRead as _, BufReader};

use serde_json::{Value, json};

use super::{Shop, admin, token};

const VIEWS: &str = r#"
[views.staff]
key = "subject"
group = "team"
on.Hired.set = { team = "data.team", pay = "data.pay" }
on.Raised.add.pay = "data.pay"
[views.ranking]
sql = "SELECT subject, team FROM staff ORDER BY pay DESC"
group = "team"
[views.costs]
sql = "SELECT team, SUM(pay) AS pay FROM staff GROUP BY team"
group = "team"
[views.north]
sql = "SELECT SUM(pay) AS pay FROM staff WHERE team = 'north'"
[slices]
streams = "SELECT subject, team FROM staff"
"#;

fn member_of(team: &str) -> String {
    token(json!({ "sub": team, "role": "user", "teams": [team] }))
}

fn append(shop: &Shop, event_type: &str, stream: &str, data: &Value) {
    let id = format!("{stream}/{event_type}/{data}");
    let event =
        json!({ "id": id, "source": "/t", "type": event_type, "subject": stream, "data": data });
    let (status, response) = shop.json(&admin(), "POST /events", "", &event.to_string());
    assert_eq!(status, 201, "{response}");
}

/// Starts a node with two people in the north and two in the south. The pay of each is a multiple of `unit`.
fn company(unit: u64) -> Shop {
    let shop = Shop::start("", VIEWS);
    for (rank, (name, team)) in
        (1..).zip([("a", "north"), ("b", "south"), ("c", "north"), ("d", "south")])
    {
        append(&shop, "Hired", name, &json!({ "team": team, "pay": rank * unit }));
    }
    shop
}

fn get(shop: &Shop, key: &str, path: &str) -> Value {
    let response = shop.ask(key, &format!("GET /views/{path}"), "", "");
    // The rows of a paced query come as a chunk, between its length and the end.
    let json = &response[response.find('{').unwrap()..=response.rfind('}').unwrap()];
    serde_json::from_str(json).unwrap()
}

#[test]
fn a_cursor_is_the_same_whatever_the_hidden_values_are_and_opens_no_row_of_another_group() {
    let shops = [1_000, 777].map(company);
    let [north, south] = ["north", "south"].map(member_of);

    let pages = shops.each_ref().map(|shop| get(shop, &north, "ranking?limit=1&after=4"));

    assert_eq!(pages[0], pages[1]);
    let next = format!("ranking?cursor={}", pages[0]["next"].as_str().unwrap());
    assert_eq!(get(&shops[0], &north, &next)["rows"], json!([{ "subject": "a", "team": "north" }]));
    assert_eq!(get(&shops[0], &south, &next)["code"], "query-invalid");
    for shop in shops {
        shop.stop();
    }
}

#[test]
fn a_limited_user_is_told_only_of_their_own_stale_rows() {
    let shop = company(1);
    let granted = token(json!({ "sub": "guest", "role": "user", "views": ["north"] }));
    let stale = |key: &str, view: &str| get(&shop, key, view)["stale"].as_u64();
    let of_all = |key: &str| ["staff", "costs"].map(|view| stale(key, view));
    let [north, south] = ["north", "south"].map(member_of);

    append(&shop, "Raised", "b", &json!({ "pay": "much" }));
    append(&shop, "Raised", "d", &json!({ "pay": "much" }));
    get(&shop, &admin(), "staff?after=6");
    assert_eq!([of_all(&north), of_all(&south)], [[None; 2], [Some(2), Some(1)]]);
    assert_eq!((of_all(&admin()), stale(&granted, "north")), ([Some(2); 2], None));

    append(&shop, "Raised", "a", &json!({ "pay": "much" }));
    get(&shop, &admin(), "staff?after=7");
    assert_eq!([of_all(&north), of_all(&admin())], [[Some(1); 2], [Some(3); 2]]);
    assert_eq!([stale(&granted, "north"), stale(&north, "staff?at=6")], [Some(1), None]);
    shop.stop();
}

/// The keys of the three derived views name the voters.
const BALLOTS: &str = r#"
[views.votes]
key = "subject"
on.Voted.set = { team = "data.team", choice = "data.choice" }
[views.ballots]
sql = "SELECT team, choice FROM votes"
group = "team"
[views.sorted]
sql = "SELECT team, choice FROM votes ORDER BY team"
public = true
[views.granted]
sql = "SELECT v.team, w.choice FROM votes v JOIN votes w ON w.subject = v.subject"
"#;

fn vote(shop: &Shop, voter: &str, choice: &str) {
    append(shop, "Voted", voter, &json!({ "team": "crew", "choice": choice }));
}

/// Starts two nodes with the same ballots, which other voters have cast.
fn elections() -> [Shop; 2] {
    [["no", "yes", "yes"], ["yes", "yes", "no"]].map(|choices| {
        let shop = Shop::start("", BALLOTS);
        for (voter, choice) in ["voter-b", "voter-d", "voter-f"].into_iter().zip(choices) {
            vote(&shop, voter, choice);
        }
        get(&shop, &admin(), "votes?after=3");
        shop
    })
}

fn crew() -> String {
    token(json!({ "sub": "ann", "role": "user", "teams": ["crew"], "views": ["granted"] }))
}

fn messages(shop: &Shop, path: &str) -> impl Iterator<Item = Value> + use<> {
    let lines = BufReader::new(shop.begin(&crew(), &format!("GET /views/{path}"), "", "")).lines();
    lines.filter_map(|line| serde_json::from_str(line.unwrap().strip_prefix("data: ")?).ok())
}

#[test]
fn pages_errors_and_subqueries_are_the_same_whichever_keys_a_view_leaves_out() {
    let shops = elections();
    let viewer = token(json!({ "role": "viewer", "views": ["granted"] }));

    for view in ["ballots", "sorted", "granted"] {
        let first = format!("where=choice=(SELECT%20choice%20FROM%20{view})");
        let queries = ["limit=2", "order=team&limit=1", "where=choice*2=4", &first, "cursor=row-2"];
        let [page, _, failed, _, last] = queries.map(|query| {
            let [one, other] =
                shops.each_ref().map(|it| get(it, &crew(), &format!("{view}?{query}")));
            assert_eq!(one, other, "{view}?{query}");
            assert!(one["rows"].is_array(), "{one}");
            one
        });
        assert_eq!((&page["next"], &failed["errors"]), (&json!("row-2"), &json!(3)));
        assert_eq!(last["rows"], json!([{ "team": "crew", "choice": "yes" }]));

        let of_admin = get(&shops[0], &admin(), &format!("{view}?limit=1"));
        let probe = format!("{view}?cursor={}", of_admin["next"].as_str().unwrap());
        assert_eq!(get(&shops[0], &crew(), &probe)["code"], "query-invalid");
    }
    let question = json!({ "view": { "view": "granted", "first": 0, "count": 9, "filter": "" } });
    let question = question.to_string().replace('"', "%22").replace('{', "%7B").replace('}', "%7D");
    let [one, other] = shops
        .each_ref()
        .map(|shop| shop.json(&viewer, &format!("GET /inquiry?question={question}"), "", "").1);
    assert_eq!(one, other);
    assert_eq!(one["view"]["keys"].as_array().map(Vec::len), Some(3), "{one}");
    assert!(!one.to_string().contains("voter"), "{one}");
    for shop in shops {
        shop.stop();
    }
}

#[test]
fn changes_name_no_key_that_a_view_leaves_out() {
    let shops = elections();
    let mut lists = shops.each_ref().map(|shop| messages(shop, "ballots/changes?list=true"));
    let mut keyed = shops.each_ref().map(|shop| messages(shop, "ballots/changes"));
    let mut next_lists = || lists.each_mut().map(|list| list.next().unwrap());
    let [one, other] = next_lists();
    assert_eq!(one, other);
    let [all, of_other] = keyed.each_mut().map(|changes| changes.next().unwrap());

    // Among the equal ballots, the new one is the first on one node and the last on the other.
    shops.iter().zip(["voter-a", "voter-z"]).for_each(|(shop, voter)| vote(shop, voter, "yes"));
    let [one, other] = next_lists();
    assert_eq!(one, other);
    assert_eq!(one["rows"], json!([{ "from": 0, "to": 3 }, ["crew", "yes"]]));
    let added = keyed[0].next().unwrap();
    vote(&shops[0], "voter-a", "no");
    let changed = keyed[0].next().unwrap();

    assert_eq!(changed["changes"][0]["key"], added["changes"][0]["key"]);
    let keys = |message: &Value| -> Vec<String> {
        message["changes"].as_array().unwrap().iter().map(|it| it["key"].to_string()).collect()
    };
    assert!(keys(&all).is_sorted() && keys(&all).len() == 3, "{all}");
    assert!(keys(&all).iter().all(|key| !keys(&of_other).contains(key)));
    assert!(!json!([all, added, changed]).to_string().contains("voter"));
    for shop in shops {
        shop.stop();
    }
}
