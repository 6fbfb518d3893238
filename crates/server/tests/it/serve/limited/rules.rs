//! Only operators replace the module, and limited keys learn nothing from its failures.

use serde_json::json;

use super::{Shop, admin, token};

const APP: &str = "export default { deciders: [{ source: '/app', initial: () => [],
  evolve: (users, { user }) => [...users, user.id],
  decide: {
    Add: () => [{ type: 'Added' }],
    Tell: (users, _, { user }) => ({ rejected: [...users, user.id].join() }),
    Fail: () => { throw new Error('private') },
  } }] }";

#[test]
fn rules_know_users_and_keep_their_failures_from_limited_ones() {
    let shop = Shop::start("", "[views]");
    let bob = token(json!({ "sub": "bob", "role": "writer" }));
    let eve = token(json!({ "sub": "eve", "role": "writer", "streams": ["s"] }));
    assert_eq!(shop.json(&bob, "PUT /app", "", APP).0, 403);
    let hash = shop.json(&admin(), "PUT /app", "", APP).1["app"].to_string();
    assert!(shop.ask(&admin(), "GET /streams/$audit/events", "", "").contains(&hash));

    assert_eq!(shop.command(&bob, "Add?stream=s", "", "{}").0, 200);
    assert_eq!(shop.command(&eve, "Tell?stream=s", "", "{}").1["reason"], "bob,eve");
    for (key, is_told) in [(&bob, true), (&eve, false)] {
        let answer = shop.command(key, "Fail?stream=s", "", "{}").1;
        assert_eq!(answer["code"], "command-undecided");
        assert_eq!(answer.to_string().contains("app.js:6: Error: private"), is_told, "{answer}");
    }
}
