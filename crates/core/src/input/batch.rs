//! Finds events in a list inside an object, such as a page of results from a web service.

use alloc::string::String;
use alloc::vec::Vec;

use super::Mapping;
use super::mapping::CompiledMapping;
use super::suggest_mapping::has_type;
use crate::encoding::json::Json;
use crate::log::EnvelopeRole;

/// The deepest level at which the list is looked for.
const MAX_LIST_DEPTH: usize = 3;

/// The kind of the objects before this one in an input. It decides whether an empty list is a last page.
#[derive(Debug, Clone, Copy)]
pub(super) enum EarlierObjects {
    None,
    /// Objects with a list of events.
    Pages,
    /// Objects that are events themselves.
    Records,
}

impl CompiledMapping {
    /// Returns true if an object has a list, and is not an event itself.
    pub(super) fn may_be_batch(&self, object: Json<'_>) -> bool {
        object.text().contains('[') && !self.is_event(object)
    }

    /// Returns the list of events in an object that may be a batch.
    pub(super) fn list_in<'a>(
        &self,
        object: Json<'a>,
        earlier: EarlierObjects,
    ) -> Option<Json<'a>> {
        let is_mapped = self.paths().iter().any(Option::is_some);
        let is_events = |list: Json<'a>| {
            list.elements().next().is_some_and(|first| {
                // The items of an order have a type, but only the order has a time.
                first.text().starts_with('{')
                    && self.is_event(first)
                    && (is_mapped || !has_time(object) || has_time(first))
            })
        };
        // The last page has no events. Among records, an empty list is just a value.
        let may_be_page = match earlier {
            EarlierObjects::None => {
                self.paths()[EnvelopeRole::Type as usize].is_some() || object.members().count() == 1
            }
            EarlierObjects::Pages => true,
            EarlierObjects::Records => false,
        };
        let is_last_page = |list: Json<'a>| {
            may_be_page
                && list.elements().next().is_none()
                && self.paths().iter().flatten().all(|path| object.get(&path[0]).is_none())
        };
        find(object, MAX_LIST_DEPTH, &is_events).or_else(|| find(object, 1, &is_last_page))
    }

    /// Returns true if an object has the fields that the mapping needs for an event. With an empty
    /// mapping, one of its fields has to look like an event's type.
    fn is_event(&self, object: Json<'_>) -> bool {
        let has = |path: &Option<Vec<String>>| {
            let Some(path) = path else { return false };
            path.iter().try_fold(object, |json, name| json.get(name)).is_some()
        };
        let needed = [EnvelopeRole::Id, EnvelopeRole::Source, EnvelopeRole::Type]
            .map(|role| &self.paths()[role as usize]);
        if needed.iter().any(|path| path.is_some()) {
            return needed.iter().all(|path| path.is_none() || has(path));
        }
        if self.paths().iter().any(Option::is_some) {
            // The time may be joined from several fields.
            let time = self.paths()[EnvelopeRole::Time as usize].iter().flatten().next();
            let date = time.and_then(|name| object.get(name.split_once('+')?.0));
            return date.is_some() || self.paths().iter().any(has);
        }
        has_type(object)
    }
}

/// Returns the list of rows with a time in an object that has no type.
pub(super) fn table_in(object: Json<'_>) -> Option<Json<'_>> {
    let is_table = |list: Json<'_>| list.elements().next().is_some_and(has_time);
    find(object, MAX_LIST_DEPTH, &is_table).filter(|_| !has_type(object))
}

fn has_time(object: Json<'_>) -> bool {
    Mapping::guess(object.text()).is_some_and(|mapping| mapping.time.is_some())
}

/// Returns the first list in an object that `is_wanted` accepts. Lists at a higher level come
/// first.
fn find<'a>(
    object: Json<'a>,
    deepest: usize,
    is_wanted: &dyn Fn(Json<'a>) -> bool,
) -> Option<Json<'a>> {
    let lists = || object.members().map(|(_, value)| value);
    lists().find(|value| value.text().starts_with('[') && is_wanted(*value)).or_else(|| {
        let deeper = lists().filter(|value| deepest > 1 && value.text().starts_with('{'));
        { deeper }.find_map(|value| find(value, deepest - 1, is_wanted))
    })
}
