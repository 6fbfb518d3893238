//! `#[derive(Message)]`.

use std::collections::BTreeMap;

use everview::json::Json;
use everview::prelude::*;

#[derive(Debug, PartialEq, Serialize, Deserialize, Message)]
#[serde(rename_all = "kebab-case", rename_all_fields = "camelCase")]
enum Any {
    Nothing,
    Pair(i64, bool),
    Wrapped(BTreeMap<String, f64>),
    #[message(name = "loan.fined", version = 2)]
    Fields {
        due_on: Date,
        at: Timestamp,
        fine: Decimal,
        note: Option<String>,
        tags: Vec<String>,
    },
}

#[test]
fn every_kind_of_json_is_read_and_written_back() {
    let fields = r#"{"dueOn":"2026-01-31","at":"2026-01-31T12:00:00.250Z","fine":12345678901234567.89,"note":null,"tags":["ä\""]}"#;
    assert_eq!(Any::TYPES, ["Nothing", "Pair", "Wrapped", "loan.fined.v2"]);

    for (name, data) in Any::TYPES.iter().zip(["{}", "[-1,true]", r#"{"a":0.5}"#, fields]) {
        let message = Any::read(name, Json::parse(data).unwrap()).unwrap();

        assert_eq!((message.type_name(), &*message.data()), (*name, data));
    }
}

#[test]
fn the_field_that_does_not_fit_is_named() {
    let read =
        |data| Any::read("loan.fined.v2", Json::parse(data).unwrap()).unwrap_err().to_string();

    assert_eq!(read(r#"{"tags":[]}"#), "missing field `dueOn`");
    assert_eq!(
        read("{\"tags\":[],\n\"dueOn\":\"soon\",\"note\":null}"),
        "field `dueOn`: expected a date such as 2026-01-31, found `soon`"
    );
}
