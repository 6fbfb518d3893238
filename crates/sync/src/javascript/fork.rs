//! Forks, as JavaScript describes them.

use everview_core as core;
use everview_core::Position;
use serde::{Deserialize, Serialize};
use tsify::Tsify;

use super::ArgumentError;
use super::argument::read;
use crate::definitions::tree::{TreeNode, UnplacedError};

/// A change at one place of a log. Its positions are those before the change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase", default)]
pub struct Edit {
    /// The position of the last event before the place.
    pub after: u64,
    /// The number of events that are left out after that position. The default is 0.
    #[tsify(optional)]
    pub dropped: u64,
    /// The events that are inserted there. One may have the source and id of an event that is left
    /// out.
    #[tsify(optional)]
    pub events: Vec<NewEvent>,
}

/// An event without a position, or a recorded one that gets another position.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct NewEvent {
    /// Its id, unique within the source.
    pub id: String,
    /// Its source.
    pub source: String,
    /// Its type.
    pub r#type: String,
    /// Its stream.
    pub subject: String,
    /// Its time, in RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub time: Option<String>,
    /// Its data, as JSON text.
    pub data: String,
}

/// The outcome of inserting events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Inserted {
    /// The number of events that were inserted.
    pub accepted: u64,
    /// The number of events that were dropped, because they were in the log already or came twice.
    pub duplicates: u64,
}

impl Edit {
    /// Reads an edit of a fork.
    ///
    /// ```
    /// use everview_core::Position;
    /// use everview_sync::javascript::Edit;
    ///
    /// let edit = Edit::from_json(r#"{"after": 16, "dropped": 1}"#)?;
    /// assert_eq!(edit, everview_core::Edit::drop(Position::new(17)));
    /// # Ok::<(), everview_sync::javascript::ArgumentError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns [`ArgumentError`] if it has another shape.
    pub fn from_json(json: &str) -> Result<core::Edit, ArgumentError> {
        read(json, edit)
    }
}

fn edit(node: &TreeNode<'_>) -> Result<core::Edit, UnplacedError> {
    let fields = node.fields(&["after", "dropped", "events"])?;
    let events = fields.get("events").map_or(Ok(&[][..]), TreeNode::list)?;
    Ok(core::Edit {
        after: Position::new(fields.need("after")?.count("u64")?),
        dropped: fields.get("dropped").map_or(Ok(0), |dropped| dropped.count("u64"))?,
        events: events.iter().map(event).collect::<Result<_, _>>()?,
    })
}

fn event(node: &TreeNode<'_>) -> Result<core::NewEvent, UnplacedError> {
    // A recorded event comes with its old position, which is ignored.
    let known = ["id", "source", "type", "subject", "time", "data", "position", "epoch", "version"];
    let fields = node.fields(&known)?;
    let need = |field| fields.need(field)?.text();
    let time = match fields.get("time") {
        None => None,
        Some(time) => {
            let moment = time.text()?.parse().map_err(|_| time.unlike("a time in RFC 3339"))?;
            Some(moment)
        }
    };
    Ok(core::NewEvent {
        id: need("id")?,
        source: need("source")?,
        event_type: need("type")?,
        subject: need("subject")?,
        time,
        data: need("data")?,
        attributes: Vec::new(),
    })
}

impl From<core::Inserted> for Inserted {
    fn from(inserted: core::Inserted) -> Self {
        Self { accepted: inserted.accepted, duplicates: inserted.duplicates }
    }
}

#[cfg(test)]
mod tests {
    use super::Edit;

    #[test]
    fn an_edit_accepts_a_recorded_event_unchanged() {
        let json = r#"{"after": 2, "dropped": 1, "events": [{"position": 3, "epoch": 1,
            "version": 2, "id": "3", "source": "/s", "type": "T", "subject": "a",
            "time": "2026-01-02T03:04:05Z", "data": "{}"}]}"#;
        let edit = Edit::from_json(json).unwrap();
        assert_eq!((edit.dropped, &*edit.events[0].id), (1, "3"));
        assert!(edit.events[0].time.is_some());
    }

    #[test]
    fn an_edit_of_another_shape_is_refused() {
        let refused = |json| Edit::from_json(json).unwrap_err().to_string();
        assert_eq!(refused(r#"{"dropped": 1}"#), "missing field `after`");
        assert_eq!(refused(r#"{"after": -1}"#), "invalid value: integer `-1`, expected u64");
        assert_eq!(refused(r#"{"after": 1, "events": [{}]}"#), "missing field `id`");
        assert_eq!(
            refused(
                r#"{"after": 1, "events": [{"id": "", "source": "", "type": "", "subject": "",
                "data": "", "time": "then"}]}"#
            ),
            "invalid type: string \"then\", expected a time in RFC 3339"
        );
    }
}
