//! Cursors and numbers of stale rows tell limited users nothing about what is closed to them.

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
    shop.json(key, &format!("GET /views/{path}"), "", "").1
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
