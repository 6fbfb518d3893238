//! The conflicts between real regions, read from the text of `GET /conflicts`.
//!
//! Data stays JSON text throughout, since JavaScript's numbers would round 9007199254740993.

use everview_core::json::Json;

use super::difference::differing_fields;

#[cfg(test)]
mod tests;

/// The most fields of an event or a row that are shown, and the most characters of each.
const MAX_FIELDS: usize = 8;
const MAX_CHARACTERS: usize = 200;

/// Two events that were written without knowledge of each other.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Conflict {
    pub(crate) id: String,
    /// The row or the stream in which they met.
    pub(crate) row: String,
    pub(crate) earlier: ConflictEvent,
    pub(crate) later: ConflictEvent,
    /// A sentence on which of them counts.
    pub(crate) outcome: String,
    pub(crate) rows: Vec<ResultingRow>,
    /// How it has ended and by whom; none while it is open.
    pub(crate) resolution: Option<String>,
    open_in_stream: u64,
}

/// One of the two events of a conflict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ConflictEvent {
    pub(crate) event_type: String,
    pub(crate) stream: String,
    pub(crate) region: u64,
    /// None if the node is of a release that does not tell it.
    pub(crate) position: Option<u64>,
    /// The time of its stamp.
    pub(crate) time_ms: i64,
    /// Its fields that differ from the other event's, or all if none does.
    pub(crate) fields: Fields,
}

/// A row that both events wrote, as it is now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ResultingRow {
    pub(crate) view: String,
    pub(crate) key: String,
    /// None if it is deleted.
    pub(crate) cells: Option<Fields>,
}

/// The first few of some fields, each as `name: value`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Fields {
    pub(crate) shown: Vec<String>,
    pub(crate) left_out: u64,
}

/// A stream with several open conflicts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct StreamConflicts {
    pub(crate) stream: String,
    pub(crate) open: u64,
}

impl Fields {
    fn new(mut lines: impl Iterator<Item = String>) -> Self {
        Self { shown: lines.by_ref().take(MAX_FIELDS).collect(), left_out: lines.count() as u64 }
    }

    fn of(value: Json<'_>) -> Self {
        match value.text().as_bytes().first() {
            Some(b'{') => Self::new(value.members().map(|(name, it)| line(&name, it.text()))),
            _ => Self::new((!value.is_null()).then(|| line("", value.text())).into_iter()),
        }
    }
}

fn line(name: &str, value: &str) -> String {
    let colon = if name.is_empty() { "" } else { ": " };
    match value.char_indices().nth(MAX_CHARACTERS) {
        Some((end, _)) => format!("{name}{colon}{}…", &value[..end]),
        None => format!("{name}{colon}{value}"),
    }
}

fn member<'a>(of: Json<'a>, name: &str) -> Json<'a> {
    of.get(name).unwrap_or(Json::NULL)
}

fn text(of: Json<'_>, name: &str) -> Option<String> {
    Some(of.get(name)?.as_str()?.into_owned())
}

fn count(value: Json<'_>) -> Option<u64> {
    Some(value.as_i64()?.unsigned_abs())
}

/// Returns the conflicts of a response, or none if one of them cannot be read.
pub(crate) fn read(response: &str) -> Option<Vec<Conflict>> {
    Json::parse(response).ok()?.get("conflicts")?.elements().map(Conflict::read).collect()
}

/// Returns the streams of some conflicts that have several open ones, in the order of the conflicts.
pub(crate) fn streams_with_several(conflicts: &[Conflict]) -> Vec<StreamConflicts> {
    let mut streams = Vec::new();
    for conflict in conflicts.iter().filter(|it| 1 < it.open_in_stream) {
        let stream = conflict.later.stream.clone();
        let found = StreamConflicts { stream, open: conflict.open_in_stream };
        if !streams.contains(&found) {
            streams.push(found);
        }
    }
    streams
}

impl Conflict {
    fn read(json: Json<'_>) -> Option<Self> {
        let events = [json.get("earlier")?, json.get("later")?];
        let [earlier_fields, later_fields] = compared(events.map(|event| member(event, "data")));
        let event = |index: usize, fields| {
            let stamp = member(json, "versions").elements().nth(index)?;
            Some(ConflictEvent {
                event_type: text(events[index], "type")?,
                stream: text(events[index], "stream")?,
                region: count(member(events[index], "region"))?,
                position: member(json, "positions").elements().nth(index).and_then(count),
                time_ms: member(stamp, "number").as_i64()? / 1_000,
                fields,
            })
        };
        let row = |row: Json<'_>| {
            let cells = row.get("cells").filter(|cells| !cells.is_null()).map(Fields::of);
            Some(ResultingRow { view: text(row, "view")?, key: text(row, "key")?, cells })
        };
        Some(Self {
            id: text(json, "id")?,
            row: text(json, "row")?,
            earlier: event(0, earlier_fields)?,
            later: event(1, later_fields)?,
            outcome: outcome(json, events.map(|event| text(event, "value").unwrap_or_default()))?,
            rows: member(json, "rows").elements().map(row).collect::<Option<_>>()?,
            resolution: resolution(member(json, "resolved")),
            open_in_stream: count(member(json, "open_in_stream")).unwrap_or_default(),
        })
    }
}

/// Returns the fields to show of the earlier and the later event.
fn compared([earlier, later]: [Json<'_>; 2]) -> [Fields; 2] {
    let differences = differing_fields(earlier.text(), later.text());
    if differences.is_empty() {
        return [earlier, later].map(Fields::of);
    }
    let before = differences.iter().filter_map(|it| Some(line(&it.path, it.before.as_ref()?)));
    let after = differences.iter().filter_map(|it| Some(line(&it.path, it.after.as_ref()?)));
    [Fields::new(before), Fields::new(after)]
}

fn outcome(conflict: Json<'_>, [earlier, later]: [String; 2]) -> Option<String> {
    Some(match (&*text(conflict, "outcome")?, text(conflict, "column")) {
        (_, Some(column)) => format!("In {column}, {later} has overwritten {earlier}."),
        ("deleted", _) => "The later event has deleted the row.".into(),
        ("recreated", _) => "The later event has brought back the deleted row.".into(),
        ("superseded", _) => "Both have one id or key, so only the earlier event counts.".into(),
        ("both-count", _) => "Both events count.".into(),
        (other, _) => other.into(),
    })
}

fn resolution(resolved: Json<'_>) -> Option<String> {
    let kind = text(resolved, "resolution")?;
    let with = text(resolved, "command").map_or_default(|it| format!(" with {it}"));
    let by = text(resolved, "by").map_or_default(|it| format!(" by {it}"));
    Some(format!("{kind}{with}{by}"))
}
