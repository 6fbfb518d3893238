//! The schemas that `GET /commands` has for commands in Rust.

use std::collections::BTreeMap;

use everview::prelude::*;
use serde_json::json;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Part {
    price: Decimal,
    #[serde(default)]
    parts: Vec<Part>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Delivery {
    Pickup,
    Post { on: Date },
}

#[derive(Serialize, Deserialize, Message)]
#[serde(rename_all_fields = "camelCase")]
enum ShopCommand {
    Close,
    Order {
        ordered_at: Timestamp,
        delivery: Delivery,
        part: Part,
        note: Option<String>,
        counts: BTreeMap<String, u8>,
        size: (bool, f64),
        extra: Box<serde_json::Value>,
        labels: Vec<String>,
    },
}

#[derive(Default)]
struct Shop;

impl Aggregate for Shop {
    type Event = ShopCommand;
    type Command = ShopCommand;

    fn evolve(&mut self, _: ShopCommand) {}

    fn decide(&self, command: ShopCommand, _: &Context<'_>) -> Decided<ShopCommand> {
        Ok(vec![command])
    }
}

#[test]
fn each_field_has_the_type_that_serde_reads() {
    let mut shop = crate::with_node();
    shop.register(Shop::cached_decider()).unwrap();
    shop.on("Tip", |_, _: i64| Ok(Vec::new())).unwrap();
    let node = shop.serve("127.0.0.1:0").unwrap();
    let mut response = ureq::get(format!("http://{}/commands", node.address())).call().unwrap();
    let listed: serde_json::Value = response.body_mut().read_to_string().unwrap().parse().unwrap();

    let object = |properties, required| json!({ "type": "object", "properties": properties, "required": required });
    let post = object(json!({ "on": { "type": "string", "format": "date" } }), json!(["on"]));
    let mut part = object(
        json!({ "price": { "type": "number" }, "parts": { "type": "array", "items": {} } }),
        json!(["price"]),
    );
    part["additionalProperties"] = json!(false);
    let mut counts = object(json!({}), json!([]));
    counts["additionalProperties"] = json!({ "type": "integer", "minimum": 0, "maximum": 255 });
    let fields = json!({
        "orderedAt": { "type": "string", "format": "date-time" },
        "delivery": { "anyOf": [{ "type": "string", "enum": ["pickup"] }, object(json!({ "post": post }), json!(["post"]))] },
        "part": part,
        "note": { "anyOf": [{ "type": "string" }, { "type": "null" }] },
        "counts": counts,
        "size": { "type": "array", "prefixItems": [{ "type": "boolean" }, { "type": "number" }], "minItems": 2, "maxItems": 2 },
        "extra": {},
        "labels": { "type": "array", "items": { "type": "string" } },
    });
    let required = json!(["orderedAt", "delivery", "part", "counts", "size", "extra", "labels"]);
    let expected = json!([
        { "type": "Close", "schema": object(json!({}), json!([])) },
        { "type": "Order", "schema": object(fields, required) },
        { "type": "Tip", "schema": { "type": "integer" } },
    ]);
    assert_eq!(listed["commands"], expected);
}
