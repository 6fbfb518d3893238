//! Widens a filter of event types by the types that upcasters convert to them.
//!
//! A node filters by the recorded type, while views read the upcast one. So a client that follows
//! `?type=Spent` also asks for `Expense` if an upcaster leads from there to `Spent`. When other upcasters
//! change these older types, the events up to the cursor are no longer the right ones, and the client
//! loads them anew.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Definitions, Engine};

use super::Client;
use super::outdated::type_of;
use super::url::{decoded, encoded};

/// The types that a client needs beside those of its filter.
#[derive(Debug, Default)]
pub(super) struct OlderTypes {
    /// The types that the engine's upcasters need.
    of_engine: Vec<String>,
    /// The types that the events here were requested with, as the end of the parameter `type`.
    pub(super) requested: Option<String>,
}

/// Returns the path of a filter up to the end of its parameter `type`, and the rest.
fn split_after_types(filter: &str) -> Option<(&str, &str)> {
    let start = filter.find("?type=").or_else(|| filter.find("&type="))? + 1;
    Some(filter.split_at(start + filter[start..].find('&')?))
}

/// Returns the types that a filter names.
fn types_in(filter: &str) -> Vec<String> {
    let list = split_after_types(filter).and_then(|(path, _)| path.rsplit_once("type="));
    let list = list.map(|(_, list)| decoded(&list.replace('+', " ")));
    list.iter().flat_map(|list| list.split(',')).map(Into::into).collect()
}

/// Returns the further types whose events may have one of the `wanted` types when they are upcast.
fn older_types(definitions: &Definitions, wanted: &[String]) -> Vec<String> {
    let upcasters = &definitions.upcasters;
    let is_latest = |name: &&String| upcasters.iter().all(|(from, _)| from != *name);
    let mut pending: Vec<&String> = wanted.iter().filter(is_latest).collect();
    let mut passed = Vec::new();
    let mut older = Vec::new();
    while let Some(version) = pending.pop() {
        for (from, upcaster) in upcasters {
            if upcaster.to == *version && !passed.contains(&from) {
                passed.push(from);
                pending.push(from);
                let plain = upcaster.version.as_ref().map(|_| String::from(type_of(from)));
                extend_sorted(
                    &mut older,
                    plain.into_iter().chain([from.clone()]).filter(|it| !wanted.contains(it)),
                );
            }
        }
    }
    older
}

/// Adds the types that a sorted list lacks. Equal sets of types have to give the same request.
fn extend_sorted(sorted: &mut Vec<String>, types: impl IntoIterator<Item = String>) {
    for name in types {
        if let Err(at) = sorted.binary_search(&name) {
            sorted.insert(at, name);
        }
    }
}

impl Client {
    pub(super) fn note_upcasters(&mut self, engine: &Engine) {
        if let Some(filter) = &self.filter {
            self.older_types.of_engine = older_types(engine.definitions(), &types_in(filter));
        }
    }

    /// Returns the older types that are needed now, as the end of the parameter `type`.
    pub(super) fn needed_older_types(&self) -> Option<String> {
        let wanted = types_in(self.filter.as_ref()?);
        let mut all = self.older_types.of_engine.clone();
        // The engine gets the definitions of the node only after the first request for events is made.
        if let Some(theirs) = self.agreement.theirs.as_ref().filter(|_| !self.target.has_views) {
            extend_sorted(&mut all, older_types(theirs, &wanted));
        }
        let mut list = String::new();
        for name in &all {
            list.push(',');
            list.push_str(&encoded(name));
        }
        (!list.is_empty()).then_some(list)
    }

    /// Returns the path of the events that pass the filter, with the older types.
    pub(super) fn widened_filter(&self) -> Option<String> {
        let filter = self.filter.as_ref()?;
        let parts = split_after_types(filter).zip(self.older_types.requested.as_deref());
        Some(
            parts
                .map_or_else(|| filter.clone(), |((path, rest), more)| [path, more, rest].concat()),
        )
    }

    /// Loads the events anew if they were requested with other types. Stored events stay while no
    /// node responds.
    pub(super) fn repair_filter(&mut self) {
        if self.is_followed() && self.needed_older_types() != self.older_types.requested {
            self.reload();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::definitions::parse;

    #[test]
    fn a_filter_needs_each_type_that_leads_to_one_of_its_own() {
        let upcasters = "views = {}
            [upcasters]
            'Cost.v1' = { to = 'Expense', version = 'data.version' }
            Expense.to = 'Was spent'
            Gift.to = 'Given'";
        let definitions = parse(upcasters).unwrap();
        for (filter, expected) in [
            ("/events?type=Was+spent&", "Cost Cost.v1 Expense"),
            ("/events?stream=type=Given&type=Cost%2CWas%20spent&", "Cost.v1 Expense"),
            ("/streams/a/events?type=Given&stream=a&", "Gift"),
            ("/events?type=Expense&", ""),
            ("/events?stream=Given&", ""),
        ] {
            let older = older_types(&definitions, &types_in(filter));
            assert_eq!(older.join(" "), expected, "{filter}");
        }
    }
}
