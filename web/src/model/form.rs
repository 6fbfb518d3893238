//! The fields of a command's form, from its JSON Schema, and the data that is entered into them.

use std::borrow::Cow;

use everview_core::json::{Json, quote};
use everview_protocol::session::KnownField;

mod draft;
pub(crate) mod shop;
#[cfg(test)]
mod tests;

pub(crate) use draft::{CommandDraft, FilledCommand, OfferedCommand, SendingKey};

/// The way in which a value is entered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum InputKind {
    /// A text.
    Text,
    /// A whole number.
    Integer,
    /// Any number.
    Number,
    /// `true` or `false`.
    Checkbox,
    /// One of these values, each as JSON.
    Choice(Vec<String>),
    /// Any value, as JSON.
    Json,
}

/// A field of the form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SchemaField {
    /// Its name; empty if it is the whole data.
    pub(crate) name: String,
    /// The words beside its control.
    pub(crate) label: String,
    /// The way in which it is entered.
    pub(crate) kind: InputKind,
    /// The text that it begins with.
    pub(crate) initial: String,
    /// The description in its schema.
    pub(crate) description: Option<String>,
    /// False if it is left out while it is empty.
    pub(crate) is_required: bool,
    /// True if it may be null.
    pub(crate) is_nullable: bool,
}

/// The reason why data is refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct InvalidInput {
    /// The name of the field that shows it; none if no field does.
    pub(crate) field: Option<String>,
    /// The reason.
    pub(crate) problem: String,
}

impl SchemaField {
    /// Reads the schema of a field. One that no other input fits is entered as JSON.
    pub(crate) fn of(known: &KnownField) -> Self {
        let schema = Json::parse(&known.schema).unwrap_or(Json::NULL);
        let mut types: Vec<Cow<'_, str>> = Vec::new();
        let mut choices = Vec::<&str>::new();
        let mut is_open = false;
        let union = schema.get("anyOf").or_else(|| schema.get("oneOf"));
        for part in union.map_or_else(|| vec![schema], |union| union.elements().collect()) {
            let listed = part.get("enum").into_iter().flat_map(Json::elements);
            let listed: Vec<_> = listed.chain(part.get("const")).map(Json::text).collect();
            match part.get("type") {
                _ if !listed.is_empty() => choices.extend(listed),
                Some(one) if one.as_str().is_some() => types.extend(one.as_str()),
                Some(several) => types.extend(several.elements().filter_map(Json::as_str)),
                None => is_open = true,
            }
        }
        let is_nullable = types.iter().any(|name| name == "null") || choices.contains(&"null");
        types.retain(|name| name != "null");
        choices.retain(|choice| *choice != "null");
        let default = schema.get("default").filter(|default| !default.is_null());
        let has_value = (known.is_required || default.is_some()) && !is_nullable;
        let types: Vec<&str> = types.iter().map(|name| &**name).collect();
        let choice =
            |all: &[&str]| InputKind::Choice(all.iter().map(|&one| one.to_owned()).collect());
        let kind = match (&*types, &*choices) {
            _ if is_open => InputKind::Json,
            ([], [_, ..]) => choice(&choices),
            (["string"], []) => InputKind::Text,
            (["integer"], []) => InputKind::Integer,
            (["number"], []) => InputKind::Number,
            (["boolean"], []) if has_value => InputKind::Checkbox,
            (["boolean"], []) => choice(&["true", "false"]),
            _ => InputKind::Json,
        };
        let text = |json: Json<'_>| Some(json.as_str()?.into_owned());
        let initial = match (&kind, default) {
            (InputKind::Text, Some(default)) => text(default).unwrap_or_default(),
            (_, Some(default)) => default.text().to_owned(),
            (InputKind::Checkbox, None) => "false".to_owned(),
            _ => String::new(),
        };
        let description = schema.get("description").and_then(text);
        let name = known.name.clone();
        let is_required = known.is_required;
        let label = if name.is_empty() { "Data".to_owned() } else { name.replace('_', " ") };
        Self { name, label, kind, initial, description, is_required, is_nullable }
    }

    /// Returns the JSON of an entered text, or none if the field is left out.
    fn value(&self, said: &str) -> Result<Option<String>, InvalidInput> {
        let said = said.trim();
        let label = self.name.replace('_', " ");
        let invalid = |problem| InvalidInput { field: Some(self.name.clone()), problem };
        let refused = |expected: &str| {
            let found =
                if said.is_empty() { "nothing".to_owned() } else { format!("“{said}”") };
            invalid(format!("The {label} must be {expected}, found {found}."))
        };
        let json = match &self.kind {
            _ if said.is_empty() && !self.is_required => return Ok(None),
            _ if said.is_empty() && self.is_nullable => "null".to_owned(),
            InputKind::Text => {
                let mut out = String::new();
                quote(said, &mut out);
                out
            }
            InputKind::Integer => {
                said.parse::<i64>().map_err(|_| refused("a whole number"))?.to_string()
            }
            InputKind::Number => match said.parse::<f64>() {
                // The digits stay as they were entered, unless JSON writes them otherwise.
                Ok(_) if Json::parse(said).is_ok() => said.to_owned(),
                Ok(number) if number.is_finite() => number.to_string(),
                _ => return Err(refused("a number")),
            },
            InputKind::Choice(_) if said.is_empty() => {
                return Err(invalid(format!("Choose the {label}.")));
            }
            _ => Json::parse(said)
                .map_err(|error| invalid(format!("This is not JSON: {error}.")))?
                .text()
                .to_owned(),
        };
        Ok(Some(json))
    }
}

/// Returns the data of a command as JSON. `said` returns the text of a field.
///
/// # Errors
///
/// Returns the first field whose text does not fit its kind.
fn data(
    fields: &[SchemaField],
    said: impl Fn(&SchemaField) -> String,
) -> Result<String, InvalidInput> {
    let mut members = Vec::new();
    for field in fields {
        let Some(value) = field.value(&said(field))? else { continue };
        if field.name.is_empty() && fields.len() == 1 {
            return Ok(value);
        }
        let mut name = String::new();
        quote(&field.name, &mut name);
        members.push(format!("{name}:{value}"));
    }
    Ok(format!("{{{}}}", members.join(",")))
}

/// Returns a server's refusal of the value at a path, with the field that has this value.
pub(crate) fn refusal(fields: &[SchemaField], path: &str, reason: &str) -> InvalidInput {
    let has = |field: &&SchemaField| {
        let rest = path.strip_prefix(&field.name);
        field.name.is_empty() || rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    let field = fields.iter().filter(has).map(|field| &field.name).max_by_key(|name| name.len());
    let problem = match reason.split_once(&format!("field `{path}`: ")) {
        Some((_, problem)) if field.is_some_and(|name| name == path) => problem.to_owned(),
        Some((_, problem)) => format!("{path}: {problem}"),
        None => reason.to_owned(),
    };
    InvalidInput { field: field.cloned(), problem }
}
