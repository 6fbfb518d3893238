//! Finds where a view's SQL means something else than in `PostgreSQL`, because of a column's type.
//!
//! Views have most values as texts. A type counts as different unless it is known to behave like its text.

use std::collections::BTreeSet;

use everview_protocol::definitions::sources::SourceTable;

use super::table::FollowedTable;
use super::values::{CatalogColumn, TextCollation};
use super::view_texts::{ViewText, ViewTexts};

const CLAUSES: &str = "select from join on using where group having window qualify partition order limit union except intersect";
const ORDERING: &str = "< > between min max greatest least";
const COUNTING: &str = "count rank dense_rank row_number";
const COMPARING: &str = "= in distinct nullif case";

/// The way in which a type differs from its values in a view.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TypeDifference {
    /// A constant has several spellings, and only that of `PostgreSQL`'s output is equal to a value.
    Spelling,
    Order,
    /// Its order differs too.
    Equality,
}

/// An item of a clause's list, or one of the conditions that `AND` and `OR` join.
struct ClauseItem<'a> {
    clause: &'a str,
    tokens: Vec<&'a str>,
    /// The number of parentheses around its clause.
    depth: usize,
}

fn is_one_of(words: &str, token: &str) -> bool {
    words.split(' ').any(|word| word == token)
}

/// Returns the items of all clauses. An item also has the tokens of the subqueries within it.
fn items(tokens: &[String]) -> Vec<ClauseItem<'_>> {
    let mut all = Vec::new();
    let mut open: Vec<ClauseItem<'_>> = Vec::new();
    let mut depth = 0_usize;
    let mut previous = "";
    for token in tokens.iter().map(String::as_str).filter(|token| *token != "by") {
        let current = open.last().filter(|item| item.depth == depth).map(|item| item.clause);
        let next = match token {
            _ if previous == "." || previous == "distinct" => None,
            _ if is_one_of(CLAUSES, token) => Some(token),
            "," => current,
            "and" | "or" => current.filter(|clause| *clause != "select"),
            _ => None,
        };
        if next.is_some() || token == ")" {
            all.extend(open.pop_if(|item| item.depth == depth));
        }
        for item in &mut open {
            item.tokens.push(token);
        }
        open.extend(next.map(|clause| ClauseItem { clause, tokens: Vec::new(), depth }));
        depth = (depth + usize::from(token == "(")).saturating_sub(usize::from(token == ")"));
        previous = token;
    }
    all.extend(open);
    all.retain(|item| !is_one_of("from join", item.clause));
    all
}

impl ClauseItem<'_> {
    /// Returns true if it uses the value behind one of these names, beyond telling labels or NULL apart.
    fn uses(&self, names: &BTreeSet<String>, difference: TypeDifference) -> bool {
        self.tokens.iter().enumerate().any(|(at, token)| {
            let before = &self.tokens[..at];
            let before = if let [start @ .., _, "."] = before { start } else { before };
            let is_harmless = match (before, &self.tokens[at + 1..]) {
                (_, ["is", "null", ..] | ["is", "not", "null", ..] | ["->" | ".", ..])
                | ([.., "as"] | [.., "count" | "json_array_length", "("], _) => true,
                ([.., "case"], _) | (_, ["=" | "in" | "!", ..]) => {
                    difference == TypeDifference::Order
                }
                _ => false,
            };
            names.contains(*token) && !is_harmless
        })
    }

    fn has(&self, words: &str) -> bool {
        self.tokens.iter().any(|token| is_one_of(words, token))
    }
}

impl TypeDifference {
    /// `declared` has the labels that the SQL knows for the column.
    fn of(column: &CatalogColumn, declared: &[String]) -> Option<Self> {
        let rank = |label| declared.iter().position(|it| it == label).unwrap_or(usize::MAX);
        match &*column.type_name {
            _ if column.is_dropped() => None,
            _ if column.is_nested() || column.collation == Some(TextCollation::Loose) => {
                Some(Self::Equality)
            }
            _ if !column.labels.is_empty() => {
                (!column.labels.iter().is_sorted_by_key(|it| (rank(it), it))).then_some(Self::Order)
            }
            "text" | "character varying" | "name" => column.collation.map(|_| Self::Order),
            "boolean"
            | "smallint"
            | "integer"
            | "bigint"
            | "oid"
            | "numeric"
            | "double precision"
            | "date"
            | "timestamp with time zone"
            | "timestamp without time zone" => None,
            "uuid" => Some(Self::Spelling),
            _ => Some(Self::Equality),
        }
    }

    /// Returns true if it may change the result of a query. Names that the query gives to the values are
    /// added.
    fn matters_in(self, tokens: &[String], names: &mut BTreeSet<String>) -> bool {
        let items = items(tokens);
        let selected: Vec<_> = items.iter().filter(|item| item.clause == "select").collect();
        let has_star = selected.iter().any(|item| item.tokens.last() == Some(&"*"));
        for item in &selected {
            let alias = item.tokens.last().filter(|it| it.starts_with(char::is_alphabetic));
            if item.uses(names, self) && !is_one_of(COUNTING, item.tokens[0]) {
                names.extend(alias.map(|alias| (*alias).to_owned()));
            }
        }
        let is_selected = has_star || selected.iter().any(|item| item.uses(names, self));
        let is_simple = !has_star && tokens.iter().filter(|it| *it == "select").count() == 1;
        let matters = |item: &ClauseItem<'_>| {
            let ordinal = item.tokens.first().filter(|_| is_one_of("order group", item.clause));
            let is_used = match ordinal.and_then(|it| it.parse::<usize>().ok()?.checked_sub(1)) {
                Some(index) if is_simple => {
                    selected.get(index).is_some_and(|it| it.uses(names, self))
                }
                Some(_) => is_selected,
                None => item.uses(names, self),
            };
            let orders = item.clause == "order" || item.has(ORDERING);
            is_used
                && match self {
                    Self::Spelling => item.tokens.iter().any(|it| is_odd_uuid(it)),
                    Self::Order => orders,
                    Self::Equality => {
                        orders
                            || item.clause != "select"
                            || item.has(COMPARING)
                            || item.has("+ - sum avg")
                    }
                }
        };
        let merges_rows = tokens.windows(2).any(|pair| {
            pair == ["select", "distinct"]
                || is_one_of("except intersect natural", &pair[0])
                || pair[0] == "union" && pair[1] != "all"
        });
        items.iter().any(matters) || self == Self::Equality && is_selected && merges_rows
    }

    /// Returns the views whose results it may change. A view knows the names that its sources have given.
    fn views_among<'a>(self, readers: &[&'a ViewText], column: &str) -> Vec<&'a ViewText> {
        let mut names = vec![BTreeSet::from([column.to_lowercase()]); readers.len()];
        loop {
            let before = names.clone();
            let mut differing = Vec::new();
            for (view, names) in readers.iter().zip(&mut names) {
                let sources =
                    readers.iter().zip(&before).filter(|(it, _)| view.reads_view(&it.name));
                names.extend(sources.flat_map(|(_, given)| given).cloned());
                differing.extend(self.matters_in(&view.tokens, names).then_some(*view));
            }
            if names == before {
                return differing;
            }
        }
    }

    fn describe(self, column: &CatalogColumn) -> String {
        let CatalogColumn { name, type_name, labels, .. } = column;
        let hint = match self {
            Self::Spelling => "write constants in lower case, with hyphens".into(),
            Self::Order if labels.is_empty() => {
                "texts are ordered as with COLLATE \"C\", not by the column's collation. COLLATE unicode comes closer".into()
            }
            Self::Order => format!(
                "give the table {}. Clauses that read its events need enum(…)",
                column.enum_line()
            ),
            Self::Equality => {
                "values are compared as they are written. Compare a part of them, or a \
                               column of a plain type"
                    .into()
            }
        };
        let list = if column.is_array() { "[]" } else { "" };
        format!("compares `{name}` ({type_name}{list}) otherwise than PostgreSQL: {hint}")
    }
}

fn declared_labels<'a>(table: &'a SourceTable, column: &CatalogColumn) -> &'a [String] {
    table.enums.iter().find(|(name, _)| *name == column.name).map_or(&[], |(_, labels)| labels)
}

fn is_odd_uuid(token: &str) -> bool {
    token.strip_prefix('\'').is_some_and(|text| {
        text.chars().filter(char::is_ascii_hexdigit).count() == 32
            && (text.contains(char::is_uppercase)
                || text.split('-').map(str::len).ne([8, 4, 4, 4, 12]))
    })
}

/// Returns the constants with which some SQL compares an enum column, although they are not its labels.
pub(super) fn unknown_labels<'a>(tokens: &'a [String], column: &CatalogColumn) -> Vec<&'a str> {
    if column.labels.is_empty() || column.is_nested() {
        return Vec::new();
    }
    let name = column.name.to_lowercase();
    let is_comparing = |token: &str| is_one_of("= ! < > in not is distinct from when", token);
    let mut constants = Vec::new();
    for at in (0..tokens.len()).filter(|at| tokens[*at] == name) {
        let mut is_list = false;
        for token in &tokens[at + 1..] {
            is_list |= token == "(";
            constants.extend(token.strip_prefix('\''));
            let is_listed = is_list && (is_one_of("( ,", token) || token.starts_with('\''));
            if !is_listed && !is_comparing(token) {
                break;
            }
        }
        let before = match &tokens[..at] {
            [start @ .., _, dot] if dot == "." => start,
            before => before,
        };
        let left = before.iter().rfind(|it| !is_one_of("= ! < >", it));
        constants.extend(left.and_then(|it| it.strip_prefix('\'')));
    }
    constants.retain(|constant| column.labels.iter().all(|label| label != constant));
    constants
}

/// Returns the end of a sentence about one of the [`unknown_labels`].
pub(super) fn describe_label(label: &str, column: &CatalogColumn) -> String {
    let CatalogColumn { name, labels, .. } = column;
    format!(
        "compares `{name}` with '{label}', which its enum lacks: write one of {}",
        labels.join(", ")
    )
}

/// Returns how some SQL treats a column otherwise than `PostgreSQL`, if it may.
pub(super) fn difference_in(
    tokens: &[String],
    table: &SourceTable,
    column: &CatalogColumn,
) -> Option<String> {
    if let Some(label) = unknown_labels(tokens, column).first() {
        return Some(describe_label(label, column));
    }
    let difference = TypeDifference::of(column, declared_labels(table, column))?;
    let mut names = BTreeSet::from([column.name.to_lowercase()]);
    difference.matters_in(tokens, &mut names).then(|| difference.describe(column))
}

/// Returns a sentence for each view and column with which `PostgreSQL` may give other rows.
pub(super) fn notices(views: &ViewTexts, tables: &[FollowedTable]) -> Vec<String> {
    let mut all = Vec::new();
    for table in tables {
        all.extend(table.closed_flags.iter().map(|flag| {
            let place = table.definition.place();
            format!("{place}: rows with `{flag}` count as events, until the role is granted SELECT on that column")
        }));
    }
    for table in tables.iter().filter(|table| !table.has_events()) {
        let place = table.definition.place();
        let readers = views.readers_of(&table.definition);
        let event_readers = views.event_readers_of(&table.definition);
        for column in &table.columns {
            for view in &readers {
                all.extend(unknown_labels(&view.tokens, column).first().map(|label| {
                    format!("{place}: the view `{}` {}", view.name, describe_label(label, column))
                }));
            }
            let declared = declared_labels(&table.definition, column);
            let differs_in_rows = TypeDifference::of(column, declared).is_some();
            if differs_in_rows && !declared.is_empty() && !column.labels.is_empty() {
                all.push(format!(
                    "{place}: the enum has another order in PostgreSQL: write {}",
                    column.enum_line()
                ));
            }
            let Some(difference) = TypeDifference::of(column, &[]) else { continue };
            // Events have only the labels, so the views that read them do not know the order.
            let unaware = if declared.is_empty() { &readers } else { &event_readers };
            let differing = difference.views_among(unaware, &column.name);
            all.extend(differing.into_iter().map(|view| {
                format!("{place}: the view `{}` {}", view.name, difference.describe(column))
            }));
        }
    }
    all
}
