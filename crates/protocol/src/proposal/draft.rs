//! A view that is built by choosing: which events, one row for each what, and what to work out.

use alloc::borrow::ToOwned as _;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::{NumberMeaning, Recipe};
use crate::session::{FieldFacts, TypeFields};

#[cfg(test)]
mod tests;

/// All types of events.
pub const EVERY: &str = "*";

/// The names that mean something else in a definition, so that no column can have them.
const TAKEN: [&str; 11] = [
    "id", "source", "type", "subject", "time", "position", "epoch", "data", "previous", "item",
    "key",
];

/// The choices of a view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ViewDraft {
    /// The type of the events, or [`EVERY`].
    pub event_type: String,
    /// The things that have a row each.
    pub group: Group,
    /// The number in each row.
    pub work: Work,
}

/// The things that have a row each.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Group {
    /// Each minute.
    Minute,
    /// Each hour.
    Hour,
    /// Each day.
    Day,
    /// Each week, from Monday.
    Week,
    /// Each month.
    Month,
    /// Each stream.
    Stream,
    /// Each value of a field.
    Field(String),
    /// One row for everything.
    All,
}

/// The number to work out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Work {
    /// The number of events.
    Count,
    /// The sum of a field.
    Sum(String),
    /// The average of a field.
    Average(String),
    /// The largest value of a field.
    Largest(String),
    /// The smallest value of a field.
    Smallest(String),
}

impl Group {
    /// The units of time, from the shortest.
    pub const TIMES: [Self; 5] = [Self::Minute, Self::Hour, Self::Day, Self::Week, Self::Month];

    /// Returns a unit of time that divides a span into not too many rows.
    pub const fn of_span(span_ms: i64) -> Self {
        const HOUR_MS: i64 = 3_600_000;
        match span_ms / HOUR_MS {
            ..6 => Self::Minute,
            6..96 => Self::Hour,
            96..12_000 => Self::Day,
            _ => Self::Month,
        }
    }

    /// Returns its name: `day`, or that of the field.
    pub fn name(&self) -> String {
        match self {
            Self::Minute => "minute".into(),
            Self::Hour => "hour".into(),
            Self::Day => "day".into(),
            Self::Week => "week".into(),
            Self::Month => "month".into(),
            Self::Stream => "stream".into(),
            Self::Field(path) => field_name(path),
            Self::All => "everything together".into(),
        }
    }

    pub(super) fn key(&self) -> &str {
        match self {
            Self::Minute => "strftime('%Y-%m-%d %H:%M', time)",
            Self::Hour => "strftime('%Y-%m-%d %H:00', time)",
            Self::Day => "date(time)",
            Self::Week => "date(time, 'weekday 0', '-6 days')",
            Self::Month => "strftime('%Y-%m', time)",
            Self::Stream => "subject",
            Self::Field(path) => path,
            Self::All => "'all'",
        }
    }
}

impl Work {
    /// Returns the field that it reads, if it reads one.
    pub fn field(&self) -> Option<&str> {
        match self {
            Self::Count => None,
            Self::Sum(path) | Self::Average(path) | Self::Largest(path) | Self::Smallest(path) => {
                Some(path)
            }
        }
    }

    /// Returns the column with the number.
    pub(super) fn column(&self) -> String {
        match self {
            Self::Count => "events".into(),
            Self::Sum(path) => column_of(path),
            Self::Average(path) => format!("average_{}", plain(&field_name(path))),
            Self::Largest(path) => format!("largest_{}", plain(&field_name(path))),
            Self::Smallest(path) => format!("smallest_{}", plain(&field_name(path))),
        }
    }

    /// Returns the condition that an event has to meet for it.
    pub(super) fn guard(&self) -> Option<String> {
        matches!(self, Self::Average(_))
            .then(|| format!("{} IS NOT NULL", self.field().unwrap_or_default()))
    }

    /// Returns the lines of its clause, without the guard.
    pub(super) fn changes(&self) -> String {
        let column = self.column();
        match self {
            Self::Count => format!("add = {{ {column} = \"1\" }}"),
            Self::Sum(path) => format!("add = {{ {column} = {} }}", toml(path)),
            Self::Largest(path) => format!("max = {{ {column} = {} }}", toml(path)),
            Self::Smallest(path) => format!("min = {{ {column} = {} }}", toml(path)),
            Self::Average(path) => {
                let sum = column_of(path);
                let mean =
                    format!("(coalesce({sum}, 0) + {path}) * 1.0 / (coalesce(events, 0) + 1)");
                format!(
                    "set = {{ {column} = {} }}\nadd = {{ {sum} = {}, events = \"1\" }}",
                    toml(&mean),
                    toml(path),
                )
            }
        }
    }
}

impl ViewDraft {
    /// Returns the name of the view: `price_by_day`.
    pub fn name(&self) -> String {
        let what = match &self.work {
            Work::Count if self.event_type == EVERY => "events".to_owned(),
            Work::Count => plain(&self.event_type),
            work => work.column(),
        };
        match &self.group {
            Group::All => format!("all_{what}"),
            group => format!("{what}_by_{}", plain(&group.name())),
        }
    }

    /// Returns the definition of the view, as in a definitions file.
    pub fn text(&self) -> String {
        Recipe::from(self.clone()).text(&[])
    }

    /// Returns the choices in a sentence, the chosen words between stars.
    pub fn sentence(&self) -> Vec<(String, bool)> {
        let (before, field) = match &self.work {
            Work::Count => ("Count", None),
            Work::Sum(path) => ("Add up the", Some(path)),
            Work::Average(path) => ("Take the average", Some(path)),
            Work::Largest(path) => ("Take the largest", Some(path)),
            Work::Smallest(path) => ("Take the smallest", Some(path)),
        };
        let mut words = vec![(before.to_owned(), false)];
        if let Some(field) = field {
            words.extend([(field_name(field), true), ("of".to_owned(), false)]);
        }
        words.push(("every".to_owned(), false));
        if self.event_type != EVERY {
            words.push((self.event_type.clone(), true));
        }
        words.push(("event,".to_owned(), false));
        match &self.group {
            Group::All => words.push(("everything together".to_owned(), true)),
            group => words.extend([("for each".to_owned(), false), (group.name(), true)]),
        }
        words
    }

    /// Returns the choices whose definition is this text, if there are such.
    pub fn find(text: &str, types: &[TypeFields]) -> Option<Self> {
        let text = text.trim();
        types.iter().flat_map(Self::all).find(|draft| draft.text().trim() == text)
    }

    /// Returns every view that can be chosen for a type.
    fn all(of: &TypeFields) -> impl Iterator<Item = Self> {
        let event_type = of.event_type.clone();
        let groups: Vec<Group> = groups(of).collect();
        let works = works(of);
        works.into_iter().flat_map(move |work| {
            let event_type = event_type.clone();
            groups.clone().into_iter().map(move |group| Self {
                event_type: event_type.clone(),
                group,
                work: work.clone(),
            })
        })
    }

    /// Returns up to three views that are worth a look. `span_ms` is the time from the first event
    /// to the last, if they have times.
    pub fn proposed(types: &[TypeFields], span_ms: Option<i64>) -> Vec<Self> {
        let time = span_ms.map(Group::of_span);
        let nameable = || types.iter().filter(|known| !known.event_type.contains(','));
        let amount = nameable()
            .flat_map(|known| known.fields.iter().map(move |field| (known, field)))
            .filter(|(_, field)| field.is_number && field.sampled <= 2 * field.present)
            .filter(|(_, field)| meaning(field) != NumberMeaning::Label)
            .filter(|(known, field)| unit_fields(field, known).is_empty())
            .min_by_key(|(_, field)| (meaning(field), u64::MAX - field.different));
        let work = |field: &FieldFacts| {
            let path = field.path.clone();
            if meaning(field).has_total() { Work::Sum(path) } else { Work::Average(path) }
        };
        let category = |known: &TypeFields| {
            let is_it = |field: &&FieldFacts| {
                !field.is_number
                    && (2..=50).contains(&field.different)
                    && field.different * 2 <= field.present
            };
            known.fields.iter().find(is_it).map(|field| Group::Field(field.path.clone()))
        };
        let mut found = Vec::new();
        let draft = |event_type: &str, group: Group, work: Work| Self {
            event_type: event_type.to_owned(),
            group,
            work,
        };
        if let (Some((known, field)), Some(time)) = (amount, &time) {
            found.push(draft(&known.event_type, time.clone(), work(field)));
        }
        found.extend(time.map(|time| draft(EVERY, time, Work::Count)));
        let by_kind = nameable().find_map(|known| Some((known, category(known)?)));
        found.extend(by_kind.map(|(known, group)| {
            let summed = amount.filter(|(of, _)| of.event_type == known.event_type);
            let work = summed.map_or(Work::Count, |(_, field)| work(field));
            draft(&known.event_type, group, work)
        }));
        found
    }
}

/// Returns what can have a row each.
pub fn groups(of: &TypeFields) -> impl Iterator<Item = Group> {
    let fields = of.fields.iter().filter(|field| !field.is_number || field.different <= 50);
    let fields: Vec<Group> = fields.map(|field| Group::Field(field.path.clone())).collect();
    Group::TIMES.into_iter().chain([Group::Stream, Group::All]).chain(fields)
}

pub(super) fn works(of: &TypeFields) -> Vec<Work> {
    let numbers = of.fields.iter().filter(|field| field.is_number);
    let of_field = |field: &FieldFacts| {
        [Work::Sum, Work::Average, Work::Largest, Work::Smallest]
            .map(|work: fn(String) -> Work| work(field.path.clone()))
    };
    [Work::Count].into_iter().chain(numbers.flat_map(of_field)).collect()
}

/// Returns the fields that give a number several currencies or units.
pub(super) fn unit_fields<'t>(field: &FieldFacts, of: &'t TypeFields) -> Vec<&'t FieldFacts> {
    let is_unit = |it: &&FieldFacts| {
        let dimension = super::Dimension::of(&field_name(&it.path), &it.examples);
        dimension.is_some_and(|dimension| dimension.may_measure(&field_name(&field.path)))
    };
    of.fields.iter().filter(|it| 1 < it.different).filter(is_unit).collect()
}

fn meaning(field: &FieldFacts) -> NumberMeaning {
    NumberMeaning::of(&field_name(&field.path))
}

/// Returns the last name of a path: `price` for `data.item.price`.
pub fn field_name(path: &str) -> String {
    let name = path.rsplit('.').next().unwrap_or(path);
    name.trim_matches('"').to_owned()
}

fn column_of(path: &str) -> String {
    let name = plain(&field_name(path));
    if TAKEN.contains(&name.as_str()) || name == "events" { format!("{name}_sum") } else { name }
}

/// Returns a text as the name of a view or column: `pay_order` for `PayOrder`.
pub(super) fn plain(text: &str) -> String {
    let mut name = String::new();
    let mut is_after_lower = false;
    for sign in text.chars() {
        if sign.is_ascii_uppercase() && is_after_lower {
            name.push('_');
        }
        is_after_lower = sign.is_ascii_lowercase();
        name.push(if sign.is_ascii_alphanumeric() { sign.to_ascii_lowercase() } else { '_' });
    }
    let name = name.split('_').filter(|part| !part.is_empty()).collect::<Vec<_>>().join("_");
    if name.starts_with(|sign: char| sign.is_ascii_alphabetic()) {
        name
    } else {
        format!("x_{name}")
    }
}

/// Writes a text as a string in TOML.
pub(super) fn toml(text: &str) -> String {
    // The escapes of JSON are also those of TOML. A name in a header may have a line break.
    let mut quoted = String::new();
    everview_core::json::quote(text, &mut quoted);
    quoted
}
