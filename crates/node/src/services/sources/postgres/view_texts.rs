//! Finds the views that may read a column of a table, from the words in their definitions.
//!
//! Names are not resolved. So a column of another table with the same name counts too, if a view reads both.

use std::collections::BTreeSet;

use everview_core::{Engine, TableDefinition, ViewDefinition, quote_name};
use everview_protocol::definitions::slices::is_about_rights;
use everview_protocol::definitions::{self, sources::SourceTable};

pub(super) struct ViewTexts {
    views: Vec<ViewText>,
    /// True if Rust code or upcasters may read columns that no view names.
    has_hidden_readers: bool,
}

pub(super) struct ViewText {
    pub(super) name: String,
    /// Those of its `SELECT`. The expressions of a table view are written as one.
    pub(super) tokens: Vec<String>,
    /// The types of events that a table view reads.
    event_types: Option<Vec<String>>,
}

/// Returns words and quoted names in lower case, signs one by one, and texts after a quote.
pub(super) fn tokens(mut sql: &str) -> Vec<String> {
    let is_in_word = |sign: char| sign.is_alphanumeric() || sign == '_';
    let mut all = Vec::new();
    let mut is_quote_doubled = false;
    while let Some(first) = sql.chars().next() {
        let rest = &sql[first.len_utf8()..];
        let until = |end: &str| rest.split_once(end).unwrap_or((rest, ""));
        let (token, after) = match first {
            '-' if rest.starts_with('-') => ("", until("\n").1),
            '/' if rest.starts_with('*') => ("", until("*/").1),
            '<' if rest.starts_with('>') => ("=", &rest[1..]),
            '-' if rest.starts_with('>') => ("->", rest.trim_start_matches('>')),
            '\'' | '"' | '`' => until(&sql[..1]),
            _ if is_in_word(first) => {
                sql.split_at(sql.find(|it| !is_in_word(it)).unwrap_or(sql.len()))
            }
            _ => (sql[..first.len_utf8()].trim(), rest),
        };
        if first == '\'' {
            match all.last_mut() {
                Some(text) if is_quote_doubled => *text = format!("{text}'{token}"),
                _ => all.push(format!("'{token}")),
            }
        } else if !token.is_empty() {
            all.push(token.to_lowercase());
        }
        is_quote_doubled = first == '\'';
        sql = after;
    }
    all
}

fn as_select(table: &TableDefinition) -> String {
    let mut parts: Vec<_> = table.key.iter().map(|key| format!("GROUP BY {key}")).collect();
    parts.extend(table.each.iter().map(|path| format!("SELECT {path}")));
    for (_, clause) in &table.on {
        parts.extend(clause.when.iter().map(|condition| format!("WHERE {condition}")));
        parts.extend(clause.append.iter().map(|(_, it)| format!("SELECT {}", it.value)));
        let changes =
            [("", &clause.set), ("0 +", &clause.add), ("max", &clause.max), ("min", &clause.min)];
        for (function, pairs) in changes {
            for (column, value) in pairs {
                parts.push(format!("SELECT {function} {value}\nAS {}", quote_name(column)));
            }
        }
    }
    parts.join("\n")
}

impl ViewText {
    pub(super) fn reads_view(&self, name: &str) -> bool {
        self.event_types.is_none() && self.tokens.contains(&name.to_lowercase())
    }

    fn reads_events_of(&self, table: &SourceTable) -> bool {
        self.event_types.iter().flatten().any(|it| {
            table.layout.is_some()
                || it == "*"
                || it.rsplit_once('.').is_some_and(|(name, _)| name == table.name)
        })
    }

    fn may_read(&self, column: &str) -> bool {
        let takes_all = |pair: &[String]| match [&*pair[0], &*pair[1]] {
            ["select" | "distinct" | "all" | "," | "." | ")", "*"] | ["natural", _] => true,
            ["data", next] => self.event_types.is_some() && next != ".",
            _ => false,
        };
        self.tokens.contains(&column.to_lowercase()) || self.tokens.windows(2).any(takes_all)
    }
}

impl ViewTexts {
    /// Reads definitions that a node has accepted.
    pub(super) fn of(text: &str) -> Self {
        let definitions = definitions::parse(text).unwrap_or_default();
        let view = |(name, view): &(String, ViewDefinition)| match view {
            ViewDefinition::Query(sql) => {
                ViewText { name: name.clone(), tokens: tokens(sql), event_types: None }
            }
            ViewDefinition::Table(table) => {
                let types = table.on.iter().flat_map(|(types, _)| types.split(','));
                let event_types = Some(types.map(|it| it.trim().into()).collect());
                ViewText { name: name.clone(), tokens: tokens(&as_select(table)), event_types }
            }
        };
        let is_of_row =
            |from: &str| matches!(from.rsplit('.').next(), Some("inserted" | "updated"));
        Self {
            views: definitions.views.iter().map(view).collect(),
            has_hidden_readers: definitions.upcasters.iter().any(|(from, _)| is_of_row(from))
                || Engine::default().define(&definitions).is_err(),
        }
    }

    /// Returns some views, and all to which links lead from them.
    fn closure(
        &self,
        is_first: impl Fn(&ViewText) -> bool,
        leads_to: impl Fn(&ViewText, &ViewText) -> bool,
    ) -> Vec<&ViewText> {
        let (mut found, mut others): (Vec<_>, Vec<_>) =
            self.views.iter().partition(|it| is_first(it));
        let mut visited = 0;
        while let Some(&from) = found.get(visited) {
            found.extend(others.extract_if(.., |to| leads_to(from, to)));
            visited += 1;
        }
        found
    }

    /// Returns the views that depend on a table, apart from its own.
    pub(super) fn readers_of(&self, table: &SourceTable) -> Vec<&ViewText> {
        let mut readers =
            self.closure(|view| view.reads_events_of(table), |from, to| to.reads_view(&from.name));
        readers.retain(|view| table.layout.is_some() || view.name != table.name);
        readers
    }

    /// Returns the views that depend on the events of a table through clauses without `enum(…)`.
    pub(super) fn event_readers_of(&self, table: &SourceTable) -> Vec<&ViewText> {
        self.closure(
            |view| view.reads_events_of(table) && view.tokens.iter().all(|it| it != "enum"),
            |from, to| to.reads_view(&from.name),
        )
    }

    /// Returns the views through which permissions may depend on a column.
    pub(super) fn permissions_reading(&self, table: &SourceTable, column: &str) -> Vec<&ViewText> {
        let mut basis =
            self.closure(|it| is_about_rights(&it.name), |from, to| from.reads_view(&to.name));
        let readers: BTreeSet<_> = self.readers_of(table).into_iter().map(|it| &it.name).collect();
        basis.retain(|it| {
            self.has_hidden_readers || readers.contains(&it.name) && it.may_read(column)
        });
        basis
    }
}
