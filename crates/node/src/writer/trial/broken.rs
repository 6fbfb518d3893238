//! Finds the column and the value with which a command would break a view.

use std::fmt;

use everview_core::{
    Breakage, Definitions, EvaluateError, NewEvent, ProjectError, SqlPath, TableDefinition,
    ViewDefinition, sql_paths,
};
use serde_json::{Map, Value};

/// The maximum size of a value in a message.
const MAX_SHOWN_BYTES: usize = 200;

/// A view that could not take the events of a command.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct BrokenView {
    /// The name of the view.
    pub view: String,
    /// The column of a declared table view, or `key`, `when` or `each`. For a duplicate, the unique columns.
    pub column: Option<String>,
    /// The value as JSON, if it is known: the field of the event that the column reads, or an object
    /// with several.
    pub value: Option<String>,
    /// The reason in words.
    pub problem: String,
    /// True if the reason may quote a value that is not the command's own.
    pub(crate) quotes_others: bool,
    is_duplicate: bool,
}

impl BrokenView {
    pub(super) fn new(
        breakage: Breakage,
        events: &[(NewEvent, u64)],
        definitions: &Definitions,
    ) -> Self {
        let Breakage { view, event, error, .. } = breakage;
        let is_foreign = |text: &Value| {
            !events.iter().any(|(it, _)| it.data.contains(text.to_string().trim_matches('"')))
        };
        if let ProjectError::Duplicate { columns, values } = &error {
            let values: Vec<_> = values.iter().map(json_of).collect();
            let quotes_others = values.iter().any(is_foreign);
            let value = if let [only] = &*values { only.clone() } else { values.into() };
            return Self {
                view,
                column: Some(columns.clone()),
                value: Some(value.to_string()),
                problem: error.to_string(),
                quotes_others,
                is_duplicate: true,
            };
        }
        let table = match definitions.view(&view) {
            Some(ViewDefinition::Table(table)) => Some(table),
            _ => None,
        };
        let (element, cause) = match &error {
            ProjectError::Element { index, error } => (Some(*index), &**error),
            other => (None, other),
        };
        let place = match cause {
            ProjectError::Evaluate { place, .. } => place,
            ProjectError::NullKey => "key",
            _ => "",
        };
        let text = match cause {
            ProjectError::Evaluate { error: EvaluateError::Text { text, .. }, .. } => {
                Some(Value::from(text.as_str()))
            }
            _ => None,
        };
        // A projector's own words may be about any row.
        let quotes_others = text.as_ref().is_some_and(is_foreign)
            || matches!(cause, ProjectError::Refused(_) | ProjectError::Panicked(_));
        let column = table.and_then(|table| column_at(table, place));
        let value = text.or_else(|| {
            let data = serde_json::from_str(&events.get(event?)?.0.data).ok()?;
            fields_in(&column.as_ref()?.expression, &scope_of(data, table?, element))
        });
        Self {
            view,
            column: column.map(|column| column.name),
            value: value.map(|value| value.to_string()),
            problem: error.to_string(),
            quotes_others,
            is_duplicate: false,
        }
    }
}

fn json_of(cell: &everview_core::Value) -> Value {
    match cell {
        everview_core::Value::Int(number) => (*number).into(),
        other => other.to_string().into(),
    }
}

impl fmt::Display for BrokenView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_duplicate {
            return write!(f, "the view `{}` {}", self.view, self.problem);
        }
        write!(f, "the view `{}` cannot compute ", self.view)?;
        match &self.column {
            Some(column) => write!(f, "`{column}`")?,
            None => f.write_str("a row")?,
        }
        if let Some(value) = &self.value {
            write!(f, " from {}", &value[..value.floor_char_boundary(MAX_SHOWN_BYTES)])?;
        }
        write!(f, " ({})", self.problem)
    }
}

/// A column with the SQL that computes it.
struct ComputedColumn {
    name: String,
    expression: String,
}

/// Returns the column at a place such as `on.Planned.set.due`.
fn column_at(table: &TableDefinition, place: &str) -> Option<ComputedColumn> {
    let column = |name: &str, expression: &str| ComputedColumn {
        name: name.into(),
        expression: expression.into(),
    };
    match place {
        "key" => return Some(column(place, &table.key.join(", "))),
        "each" => return Some(column(place, table.each.as_ref()?)),
        _ => {}
    }
    table.on.iter().enumerate().find_map(|(index, (types, clause))| {
        let rest = place.strip_prefix("on.")?.strip_prefix(types)?;
        // Clauses for the same types are numbered.
        let number = table.on[..index].iter().filter(|(other, _)| other == types).count();
        let rest = rest.strip_prefix(&format!("[{number}]")).unwrap_or(rest).strip_prefix('.')?;
        let name = rest.split_once('.').map_or(rest, |(_verb, name)| name);
        let computed = [&clause.set, &clause.add, &clause.max, &clause.min].into_iter().flatten();
        let appended = clause.append.iter().map(|(name, it)| column(name, &it.value));
        let condition = clause.when.iter().map(|when| column("when", when));
        let mut all =
            computed.map(|(name, sql)| column(name, sql)).chain(appended).chain(condition);
        all.find(|it| it.name == name)
    })
}

/// Returns an object with `data`, and with the `item` at an index of the view's `each`.
fn scope_of(data: Value, table: &TableDefinition, element: Option<usize>) -> Value {
    let mut scope = Value::from_iter([("data", data)]);
    let each = table.each.as_deref().map(sql_paths).and_then(|mut paths| paths.pop());
    if let Some((each, index)) = each.zip(element) {
        scope["item"] = at_path(&scope, &each)[index].clone();
    }
    scope
}

fn at_path<'a>(scope: &'a Value, path: &SqlPath) -> &'a Value {
    let root = &scope[path.steps[0].to_lowercase()];
    path.steps[1..].iter().fold(root, |value, step| match step.parse::<usize>() {
        Ok(index) if value.is_array() => &value[index],
        _ => &value[step],
    })
}

/// Returns the field of an event that an expression reads, or an object with several by their paths.
fn fields_in(expression: &str, scope: &Value) -> Option<Value> {
    let paths =
        sql_paths(expression).into_iter().filter(|it| it.has_root("data") || it.has_root("item"));
    let field =
        |path: SqlPath| (expression[path.place.clone()].into(), at_path(scope, &path).clone());
    let fields: Map<_, _> = paths.map(field).collect();
    if 1 < fields.len() { Some(fields.into()) } else { fields.into_values().next() }
}
