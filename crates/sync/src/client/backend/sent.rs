//! Pages and outcomes in JSON, in the shapes of the npm package.

use alloc::format;
use alloc::string::String;

use everview_core::command::RejectionReason;
use everview_core::embedded;
use everview_core::json::{Json, quote};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::page::excerpt;
use super::{EventPage, PulledEvent, PushOutcome};

impl PulledEvent {
    fn write(&self, json: &mut String) {
        let has_cursor = Json::parse(&self.json).is_ok_and(|it| it.get("cursor").is_some());
        match self.json.trim_end().strip_suffix('}') {
            Some(members) if !has_cursor && !self.cursor.is_empty() => {
                json.extend([members, ",\"cursor\":", &self.cursor, "}"]);
            }
            _ => json.push_str(&self.json),
        }
    }
}

impl Serialize for PulledEvent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut json = String::new();
        self.write(&mut json);
        embedded::serialize(&json, serializer)
    }
}

impl<'de> Deserialize<'de> for PulledEvent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        embedded::read(deserializer, |json| {
            let page = EventPage::from_json(&format!(r#"{{"events":[{json}],"hasMore":false}}"#));
            page.map(|mut page| page.events.remove(0))
        })
    }
}

impl Serialize for EventPage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.is_expired {
            return embedded::serialize(r#"{"expired":true}"#, serializer);
        }
        let mut json = String::from("{\"events\":[");
        for (at, event) in self.events.iter().enumerate() {
            json.push_str(if at == 0 { "" } else { "," });
            event.write(&mut json);
        }
        json.extend(["],\"hasMore\":", if self.has_more { "true" } else { "false" }]);
        if let Some(cursor) = &self.cursor {
            json.extend([",\"cursor\":", cursor]);
        }
        if let Some(generation) = &self.generation {
            json.push_str(",\"generation\":");
            quote(generation, &mut json);
        }
        embedded::serialize(&(json + "}"), serializer)
    }
}

impl<'de> Deserialize<'de> for EventPage {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        embedded::read(deserializer, Self::from_json)
    }
}

/// Writes `{}`, or `{ rejected }` with the message. A typed rejection also has its `type` and `data` as `rejection`,
/// and that data as `details`.
impl Serialize for PushOutcome {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut json = String::from("{");
        if let Self::Rejected(reason) = self {
            let RejectionReason { message, typed, .. } = RejectionReason::split(reason);
            json.push_str("\"rejected\":");
            quote(message, &mut json);
            if let Some((name, data)) = typed.and_then(|it| it.get("type").zip(it.get("data"))) {
                let (name, data) = (name.text(), data.text());
                json.extend([
                    ",\"details\":",
                    data,
                    ",\"rejection\":{\"type\":",
                    name,
                    ",\"data\":",
                    data,
                    "}",
                ]);
            }
        }
        embedded::serialize(&(json + "}"), serializer)
    }
}

impl<'de> Deserialize<'de> for PushOutcome {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        embedded::read(deserializer, |json| {
            let expected = "expected {} or { rejected } as the outcome of a command";
            outcome_in(json).ok_or_else(|| format!("{expected}, found `{}`", excerpt(json)))
        })
    }
}

/// Any other object may be the report of a failure, and accepting it would lose the command.
fn outcome_in(json: &str) -> Option<PushOutcome> {
    let outcome = Json::parse(json).ok().filter(|it| it.text().starts_with('{'))?;
    let Some(message) = outcome.get("rejected").filter(|it| !it.is_null()) else {
        let is_empty = outcome.members().all(|(_, value)| value.is_null());
        return is_empty.then_some(PushOutcome::Accepted);
    };
    let details =
        outcome.get("details").map(|it| format!(r#"{{"type":"details","data":{}}}"#, it.text()));
    let typed = outcome.get("rejection").or_else(|| Json::parse(details.as_ref()?).ok());
    Some(PushOutcome::Rejected(RejectionReason::join(&message.as_str()?, typed)))
}
