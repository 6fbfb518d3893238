//! The events that keep a client's list of rows in the order of its query.

use std::collections::HashMap;
use std::ops::Range;

use everview_core::{Answer, Value};
use serde_json::json;

use crate::output::json::push_exact;

/// The rows that a client has, as JSON. None before its first event.
#[derive(Debug, Default)]
pub(super) struct List(Option<Vec<String>>);

/// A part of a new list.
enum Part<'r> {
    Row(&'r str),
    /// These places of the previous list.
    Same(Range<usize>),
}

impl List {
    /// Returns the event that gives the client these rows, unless it has them.
    pub(super) fn event(&mut self, answer: &Answer, nested: &[usize]) -> Option<String> {
        let rows: Vec<String> = answer.rows.iter().map(|row| written(row, nested)).collect();
        let (reset, before) = match &self.0 {
            Some(before) if *before == rows => return None,
            Some(before) => (String::new(), &before[..]),
            None => (format!("\"reset\":true,\"columns\":{},", json!(*answer.columns)), &[][..]),
        };
        let part = |part| match part {
            Part::Row(row) => row.to_owned(),
            Part::Same(places) => format!("{{\"from\":{},\"to\":{}}}", places.start, places.end),
        };
        let list = parts(before, &rows).into_iter().map(part).collect::<Vec<_>>().join(",");
        self.0 = Some(rows);
        let position = answer.as_of.position.get();
        Some(format!(
            "event: rows\nid: {position}\ndata: {{\"position\":{position},{reset}\"rows\":[{list}]}}\n\n"
        ))
    }
}

fn parts<'r>(before: &[String], rows: &'r [String]) -> Vec<Part<'r>> {
    // Of equal rows, the first one counts.
    let places: HashMap<&String, usize> =
        before.iter().enumerate().rev().map(|(at, row)| (row, at)).collect();
    let mut parts = Vec::new();
    for row in rows {
        match parts.last_mut() {
            Some(Part::Same(same)) if before.get(same.end) == Some(row) => same.end += 1,
            _ => parts.push(places.get(row).map_or(Part::Row(row), |&at| Part::Same(at..at + 1))),
        }
    }
    parts
}

/// Returns a row as JSON in which no reader rounds a number.
fn written(row: &[Value], nested: &[usize]) -> String {
    let mut out = String::from("[");
    for (index, value) in row.iter().enumerate() {
        out.push_str(if index == 0 { "" } else { "," });
        push_exact(value, nested.contains(&index), &mut out);
    }
    out + "]"
}
