//! All choices of the dashboard's builder: a [`ViewDraft`] with filters, a second grouping, a
//! duration and a name of its own.

use alloc::borrow::ToOwned as _;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::draft::{plain, toml, unit_fields, works};
use super::{EVERY, Group, ViewDraft, Work, field_name, fields_of, groups};
use crate::session::{FieldFacts, TypeFields};

#[cfg(test)]
mod tests;

/// The choices of a view.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Recipe {
    /// The events, the first grouping and the number.
    pub draft: ViewDraft,
    /// SQL conditions, all of which an event has to meet.
    pub filters: Vec<String>,
    /// The second grouping.
    pub second: Option<Group>,
    /// The duration that is worked out in place of the draft's number.
    pub duration: Option<Duration>,
    /// The name as the user wrote it; empty for one that follows from the choices.
    pub name: String,
}

/// The time in each stream from the first chosen event until the next one of a type. Streams that
/// have not got there yet do not count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Duration {
    /// The type that ends it.
    pub until: String,
    /// The way in which the durations of a row become one number.
    pub way: Way,
    /// The unit of that number.
    pub unit: Unit,
}

/// A way to make one number of many.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    /// Their sum.
    Sum,
    /// Their average.
    Average,
    /// The largest one.
    Largest,
    /// The smallest one.
    Smallest,
}

impl Way {
    /// All ways.
    pub const ALL: [Self; 4] = [Self::Sum, Self::Average, Self::Largest, Self::Smallest];

    /// Returns its name.
    pub const fn name(self) -> &'static str {
        ["sum", "average", "largest", "smallest"][self as usize]
    }

    /// Returns the work that does this with a field.
    pub fn work(self, path: String) -> Work {
        [Work::Sum, Work::Average, Work::Largest, Work::Smallest][self as usize](path)
    }
}

/// A unit of durations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// Seconds.
    Seconds,
    /// Minutes.
    Minutes,
    /// Hours.
    Hours,
    /// Days.
    Days,
}

impl Unit {
    /// All units, the shortest first.
    pub const ALL: [Self; 4] = [Self::Seconds, Self::Minutes, Self::Hours, Self::Days];

    /// Returns its name.
    pub const fn name(self) -> &'static str {
        ["seconds", "minutes", "hours", "days"][self as usize]
    }

    /// Returns a unit for the durations in a log that spans this time.
    pub const fn of_span(span_ms: i64) -> Self {
        match span_ms / 60_000 {
            ..30 => Self::Seconds,
            30..2_880 => Self::Minutes,
            2_880..86_400 => Self::Hours,
            _ => Self::Days,
        }
    }
}

/// A way to compare a field with a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Comparison {
    /// Its words, such as `is more than`.
    pub words: &'static str,
    sign: &'static str,
}

impl Comparison {
    /// All comparisons.
    pub const ALL: [Self; 7] = [
        Self { words: "is", sign: "=" },
        Self { words: "is not", sign: "<>" },
        Self { words: "is more than", sign: ">" },
        Self { words: "is at least", sign: ">=" },
        Self { words: "is less than", sign: "<" },
        Self { words: "is at most", sign: "<=" },
        Self { words: "is like", sign: "LIKE" },
    ];

    /// Returns the filter that compares a field with a value as the user typed it. Returns nothing
    /// if the field has numbers and the value is none.
    pub fn filter(self, field: &FieldFacts, value: &str) -> Option<String> {
        let path = &field.path;
        let sign = self.sign;
        let value = value.trim();
        let digits = value.strip_prefix('-').unwrap_or(value).replacen('.', "", 1);
        let is_number = !digits.is_empty() && digits.bytes().all(|sign| sign.is_ascii_digit());
        let is_truth = |text: &str| matches!(text, "true" | "false");
        let text = value.replace('\'', "''");
        match sign {
            "LIKE" if !text.contains('%') => Some(format!("{path} LIKE '%{text}%'")),
            "LIKE" => Some(format!("{path} LIKE '{text}'")),
            _ if field.is_number => is_number.then(|| format!("{path} {sign} {value}")),
            // Amounts in texts are ordered as numbers only beside a number.
            ">" | ">=" | "<" | "<=" if is_number => Some(format!("{path} {sign} {value}")),
            _ if is_truth(value) && field.examples.iter().all(|it| is_truth(it)) => {
                Some(format!("{path} {sign} {value}"))
            }
            _ => Some(format!("{path} {sign} '{text}'")),
        }
    }

    /// Returns a filter in words, as far as it is one of these comparisons.
    pub fn in_words(filter: &str) -> String {
        let words = |comparison: Self| {
            let (path, value) = filter.split_once(&format!(" {} ", comparison.sign))?;
            let text = value.strip_prefix('\'').and_then(|value| value.strip_suffix('\''));
            let is_plain = !path.contains([' ', '(']) || path.ends_with('"');
            let is_one =
                text.map_or(!value.contains(' '), |it| !it.replace("''", "").contains('\''));
            let value = text.map_or_else(|| value.to_owned(), |text| text.replace("''", "'"));
            (is_plain && is_one)
                .then(|| format!("{} {} {value}", field_name(path), comparison.words))
        };
        Self::ALL.into_iter().find_map(words).unwrap_or_else(|| filter.to_owned())
    }
}

impl From<ViewDraft> for Recipe {
    fn from(draft: ViewDraft) -> Self {
        Self { draft, filters: Vec::new(), second: None, duration: None, name: String::new() }
    }
}

impl Recipe {
    /// Returns the name of the view: its own in lower case with `_` between the words, or else one
    /// that says what it shows.
    pub fn view_name(&self) -> String {
        let words = self.name.split(|sign: char| !sign.is_alphanumeric());
        let own = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("_");
        if !own.is_empty() {
            return own.to_lowercase();
        }
        let first = match (&self.duration, &self.draft.group) {
            (None, _) => self.draft.name(),
            (Some(it), Group::All) => format!("{}_until_{}", it.unit.name(), plain(&it.until)),
            (Some(it), group) => {
                format!("{}_until_{}_by_{}", it.unit.name(), plain(&it.until), plain(&group.name()))
            }
        };
        match &self.second {
            Some(second) => format!("{first}_and_{}", plain(&second.name())),
            None => first,
        }
    }

    /// Returns the name of the column with the number.
    pub fn column(&self) -> String {
        match &self.duration {
            Some(it) => format!("{}_{}", it.way.name(), it.unit.name()),
            None => self.draft.work.column(),
        }
    }

    /// Returns the way in which numbers are combined, unless events are counted.
    pub fn way(&self) -> Option<Way> {
        if let Some(duration) = &self.duration {
            return Some(duration.way);
        }
        let path = self.draft.work.field()?;
        Way::ALL.into_iter().find(|way| way.work(path.to_owned()) == self.draft.work)
    }

    /// Returns true if a grouping can be the second one.
    pub fn takes_second(&self, second: &Group) -> bool {
        let first = &self.draft.group;
        let are_times = Group::TIMES.contains(first) && Group::TIMES.contains(second);
        !are_times && first.name() != second.name() && ![first, second].contains(&&Group::All)
    }

    /// Returns the name of the field with the currency or unit of its number, if one row mixes several.
    pub fn mixed_unit(&self, of: &TypeFields) -> Option<String> {
        let path = self.draft.work.field()?;
        let number = of.fields.iter().find(|field| field.path == path)?;
        let is_apart = |unit: &FieldFacts| {
            let equals = format!("{} = ", unit.path);
            self.groups().any(|group| group.key() == unit.path)
                || self.filters.iter().any(|filter| filter.starts_with(&equals))
        };
        let mixed = unit_fields(number, of).into_iter().find(|unit| !is_apart(unit));
        mixed.map(|unit| field_name(&unit.path))
    }

    fn groups(&self) -> impl Iterator<Item = &Group> {
        [&self.draft.group].into_iter().chain(&self.second)
    }

    /// Returns the definition, as in a definitions file. Events that lack a field by which they are
    /// grouped get a row of their own, if `types` has such events.
    pub fn text(&self, types: &[TypeFields]) -> String {
        self.text_for(&fields_of(types, &self.draft.event_type).unwrap_or_default())
    }

    fn text_for(&self, known: &TypeFields) -> String {
        let key = |group: &Group| {
            let path = group.key();
            let is_lacking = |it: &FieldFacts| it.path == path && it.present < it.sampled;
            if known.fields.iter().any(is_lacking) {
                toml(&format!("coalesce({path}, '(none)')"))
            } else {
                toml(path)
            }
        };
        let keys: Vec<String> = self.groups().map(key).collect();
        if let Some(duration) = &self.duration {
            return self.timed(duration, &keys);
        }
        let key = if keys.len() == 1 { keys.concat() } else { format!("[{}]", keys.join(", ")) };
        format!(
            "[views.{name}]\nkey = {key}\n\n[views.{name}.on.{}]\n{}{}\n",
            toml(&self.draft.event_type),
            self.when(self.draft.work.guard()),
            self.draft.work.changes(),
            name = table(&self.view_name()),
        )
    }

    /// Returns a query over a second view, which has the beginning and the end of each stream.
    fn timed(&self, Duration { until, way, unit }: &Duration, keys: &[String]) -> String {
        let name = self.view_name();
        let streams = format!("{name}_streams");
        let column = |group: &Group| match group {
            Group::All => "everything".to_owned(),
            group => format!("by_{}", plain(&group.name())),
        };
        let columns: Vec<String> = self.groups().map(column).collect();
        let set = columns.iter().zip(keys).map(|(column, key)| format!("{column} = {key}"));
        let named =
            |column: &String| format!("{column} AS \"{}\"", column.trim_start_matches("by_"));
        format!(
            r#"[views.{name}]
sql = """
SELECT {named},
  ROUND({function}(unixepoch(ended) - unixepoch(began)) / {seconds}.0, 2) AS {number},
  COUNT(*) AS streams
FROM "{streams}" WHERE ended IS NOT NULL
GROUP BY {columns}"""

[views.{table}]
key = "subject"

[[views.{table}.on.{begin}]]
{when}set = {{ began = "time", {set} }}

[[views.{table}.on.{end}]]
when = "previous.began IS NOT NULL AND ended IS NULL"
set = {{ ended = "time" }}
"#,
            name = table(&name),
            named = columns.iter().map(named).collect::<Vec<_>>().join(", "),
            function = ["SUM", "AVG", "MAX", "MIN"][*way as usize],
            seconds = [1, 60, 3_600, 86_400][*unit as usize],
            number = self.column(),
            columns = columns.join(", "),
            table = table(&streams),
            begin = toml(&self.draft.event_type),
            when = self.when(Some(NOT_BEGUN.into())),
            set = set.collect::<Vec<_>>().join(", "),
            end = toml(until),
        )
    }

    /// Returns the line with the conditions, if there are any.
    fn when(&self, guard: Option<String>) -> String {
        let all: Vec<String> = guard.into_iter().chain(self.filters.clone()).collect();
        match all.as_slice() {
            [] => String::new(),
            [only] => format!("when = {}\n", toml(only)),
            all => format!("when = {}\n", toml(&format!("({})", all.join(AND)))),
        }
    }

    /// Returns the choices in a sentence. Chosen words are marked with true.
    pub fn sentence(&self) -> Vec<(String, bool)> {
        let said = |it: &str| (it.to_owned(), false);
        let chosen = |it: &str| (it.to_owned(), true);
        let mut words = self.draft.sentence();
        if let Some(Duration { until, way, unit }) = &self.duration {
            let verb = match way {
                Way::Sum => "Add up the".to_owned(),
                way => format!("Take the {}", way.name()),
            };
            let begin = match &*self.draft.event_type {
                EVERY => "the first event",
                begin => begin,
            };
            let grouping =
                words.split_off(words.len() - if self.draft.group == Group::All { 1 } else { 2 });
            words =
                vec![said(&verb), chosen(unit.name()), said("from"), chosen(begin), said("until")];
            words.extend([chosen(until), said(",")].into_iter().chain(grouping));
        }
        if let Some(second) = &self.second {
            words.extend([said("and"), chosen(&second.name())]);
        }
        for (place, filter) in self.filters.iter().enumerate() {
            let before = if place == 0 { ", where" } else { "and" };
            words.extend([said(before), chosen(&Comparison::in_words(filter))]);
        }
        words
    }

    /// Returns the choices whose definition is this text, if there are such.
    pub fn find(text: &str, types: &[TypeFields]) -> Option<Self> {
        let name = text.split_once("[views.")?.1.split_once(']')?.0.trim_matches('"');
        let mut clauses = text.lines().filter_map(|line| line.split_once(".on."));
        let mut event_type = || Some(unquoted(clauses.next()?.1.trim_end_matches(']')));
        let known = fields_of(types, &event_type()?)?;
        let until = event_type();
        let when = text.lines().find_map(|line| line.strip_prefix("when = ")).map(unquoted);
        let conditions: Vec<String> = when.map_or_else(Vec::new, |when| {
            let several = when.strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
            let several = several.filter(|inner| inner.contains(AND));
            several.unwrap_or(&when).split(AND).map(String::from).collect()
        });
        let numbers: Vec<(Work, Option<Duration>)> = match until {
            None => works(&known).into_iter().map(|work| (work, None)).collect(),
            Some(until) => {
                let all = Way::ALL.into_iter().flat_map(|way| Unit::ALL.map(|unit| (way, unit)));
                let duration = |(way, unit)| Duration { until: until.clone(), way, unit };
                all.map(|it| (Work::Count, Some(duration(it)))).collect()
            }
        };
        let is_named = |group: &Group| text.contains(toml(group.key()).trim_matches('"'));
        let named: Vec<Group> = groups(&known).filter(is_named).collect();
        let seconds = || [None].into_iter().chain(named.iter().cloned().map(Some));
        let groupings = named.iter().flat_map(|first| seconds().map(move |second| (first, second)));
        let mut all = groupings.flat_map(|both| numbers.iter().map(move |it| (both.clone(), it)));
        all.find_map(|((group, second), (work, duration))| {
            let guards = usize::from(duration.is_some() || work.guard().is_some());
            let event_type = known.event_type.clone();
            let group = group.clone();
            let mut recipe = Self {
                draft: ViewDraft { event_type, group, work: work.clone() },
                filters: conditions.iter().skip(guards).cloned().collect(),
                second,
                duration: duration.clone(),
                name: String::new(),
            };
            if recipe.view_name() != name {
                recipe.name = name.replace('_', " ");
            }
            (recipe.text_for(&known).trim() == text.trim()).then_some(recipe)
        })
    }
}

/// The text between two conditions.
const AND: &str = ") AND (";

/// The condition for the first event of a duration.
const NOT_BEGUN: &str = "began IS NULL";

/// Returns the name of a view as a key of TOML.
pub(super) fn table(name: &str) -> String {
    if name.is_ascii() { name.to_owned() } else { toml(name) }
}

/// Reverses [`toml`].
fn unquoted(text: &str) -> String {
    let inner = text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(text);
    inner.split("\\\\").map(|part| part.replace("\\\"", "\"")).collect::<Vec<_>>().join("\\")
}
