//! Turns what Kafka's console consumer prints before a message into fields of its record.
//!
//! Each part is optional, and ends with a tab:
//!
//! ```text
//! CreateTime:1767225600000  Partition:0  Offset:4  trace:7  order-1  {"type":"Placed"}
//! ```

use alloc::string::String;

use crate::encoding::json::{Json, quote};

/// The labels of the parts that are numbers, each with its field.
const NUMBERS: [(&str, &str); 4] = [
    ("CreateTime:", "timestamp"),
    ("LogAppendTime:", "timestamp"),
    ("Partition:", "partition"),
    ("Offset:", "offset"),
];

/// Returns an object with the parts that stand `before` it, or none if that is any other text. If the
/// object has a field such as `key` itself, the part is named `kafka_key`.
pub(super) fn record(before: &str, object: &str) -> Option<String> {
    let json = Json::from_checked(object);
    let mut record = String::from("{");
    let mut put = |name: &str, value: &str| {
        let prefix = if json.get(name).is_some() { "kafka_" } else { "" };
        record.extend(["\"", prefix, name, "\":", value, ","]);
    };
    let mut rest = before.strip_prefix("NO_TIMESTAMP\t").unwrap_or(before);
    for (label, name) in NUMBERS {
        if let Some((number, after)) = rest.strip_prefix(label).and_then(|it| it.split_once('\t')) {
            put(name, Json::parse(number).ok().filter(|_| number.parse::<i64>().is_ok())?.text());
            rest = after;
        }
    }
    let has_labels = rest.len() < before.len();
    if !rest.is_empty() {
        let rest = rest.strip_suffix('\t')?;
        let (headers, key) = rest.rsplit_once('\t').unwrap_or(("NO_HEADERS", rest));
        // Other logs have several parts with tabs between them too, or begin with a time.
        if !has_labels && (key.len() < rest.len() || key.parse::<crate::Timestamp>().is_ok()) {
            return None;
        }
        if headers != "NO_HEADERS" {
            put("headers", &quoted(headers));
        }
        put("key", &if key == "null" { key.into() } else { quoted(key) });
    }
    if json.members().next().is_none() && record.ends_with(',') {
        record.pop();
    }
    Some(record + object.strip_prefix('{')?)
}

fn quoted(text: &str) -> String {
    let mut out = String::new();
    quote(text, &mut out);
    out
}
