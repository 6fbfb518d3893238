//! Determines from JSON Schemas whether a new module takes the commands of pages that have the
//! running one.

use serde::Serialize;
use serde_json::{Value, json};
use utoipa::ToSchema;

use super::AppDescription;

/// The keywords of bounds, each with true for a lower one.
const BOUNDS: [(&str, bool); 8] = [
    ("minimum", true),
    ("exclusiveMinimum", true),
    ("minLength", true),
    ("minItems", true),
    ("maximum", false),
    ("exclusiveMaximum", false),
    ("maxLength", false),
    ("maxItems", false),
];

/// The keywords that count as stricter whenever they differ.
const OPAQUE: [&str; 7] =
    ["format", "pattern", "multipleOf", "allOf", "not", "prefixItems", "$defs"];

/// A command of the running module that a new one would take otherwise.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CommandChange {
    r#type: String,
    change: CommandFate,
    reason: String,
}

/// The effect of a new module on a command.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum CommandFate {
    /// Some or all of its data would be refused: it is removed, or its schema is stricter or lacks a field.
    Refused,
    /// A function converts it, whose result is not known.
    Converted,
    /// Its schema cannot be described.
    Unknown,
}

impl AppDescription {
    /// Returns the effect on a command that has a schema so far, unless all its data stays valid.
    pub(crate) fn change_of(&self, name: String, old: &Value) -> Option<CommandChange> {
        let (change, reason) = match self.commands().find(|it| it.name == name).map(|it| &it.schema)
        {
            None => (CommandFate::Refused, "the module has no decider or conversion for it".into()),
            Some(new) if old["deprecated"] == true && new == old => return None,
            Some(new) if new["deprecated"] == true => {
                (CommandFate::Converted, "a function of `conversions` takes it".into())
            }
            Some(new) if *new == json!({}) || old["deprecated"] == true => {
                (CommandFate::Unknown, "it has no schema that can be compared".into())
            }
            Some(new) => (CommandFate::Refused, refusal(old, new, "data")?),
        };
        Some(CommandChange { r#type: name, change, reason })
    }
}

/// Returns the first reason why data that fits the old schema may not fit the new one.
fn refusal(old: &Value, new: &Value, path: &str) -> Option<String> {
    if old == new {
        return None;
    }
    if let Some(options) = options(old) {
        return options.iter().find_map(|option| refusal(option, new, path));
    }
    if let Some(options) = options(new) {
        let reasons: Option<Vec<_>> = options.iter().map(|it| refusal(old, it, path)).collect();
        return reasons?.into_iter().next();
    }
    if let Some(keyword) = stricter(old, new) {
        return Some(format!("`{path}` must now have the {keyword} {}", new[keyword]));
    }
    let field = |name: &str| format!("{path}.{name}");
    let was_required =
        |name: &Value| old["required"].as_array().is_some_and(|it| it.contains(name));
    if let Some(name) =
        new["required"].as_array().into_iter().flatten().find(|it| !was_required(it))
    {
        return Some(format!("`{}` is required now", field(name.as_str()?)));
    }
    let mut fields = old["properties"].as_object().into_iter().flatten();
    let of_field = fields.find_map(|(name, old)| match new.get("properties")?.get(name) {
        Some(new) => refusal(old, new, &field(name)),
        // A field that a schema neither lists nor allows makes a command invalid.
        None => new
            .get("additionalProperties")
            .is_none_or(|others| *others == false)
            .then(|| format!("`{}` is unknown now", field(name))),
    });
    of_field.or_else(|| refusal(&old["items"], &new["items"], &format!("{path}[]")))
}

fn options(schema: &Value) -> Option<&Vec<Value>> {
    schema.get("anyOf").or(schema.get("oneOf"))?.as_array()
}

/// Returns the only values that a schema allows, if it lists them.
fn values(schema: &Value) -> Option<&[Value]> {
    schema.get("const").map(std::slice::from_ref).or(schema["enum"].as_array().map(Vec::as_slice))
}

/// Returns a keyword with which the new schema allows less.
fn stricter(old: &Value, new: &Value) -> Option<&'static str> {
    if let Some(allowed) = values(new) {
        let are_kept = values(old).is_some_and(|all| all.iter().all(|it| allowed.contains(it)));
        return ["const", "enum"].into_iter().find(|it| !are_kept && new.get(it).is_some());
    }
    let is_wider = old["type"] == "integer" && new["type"] == "number"
        || new["type"] == "string"
            && values(old).is_some_and(|all| all.iter().all(Value::is_string));
    let differs = |keyword: &&str| new.get(keyword).is_some_and(|it| *it != old[keyword]);
    let bound = BOUNDS.into_iter().find(|(keyword, is_lower)| {
        let Some(new) = new[keyword].as_f64() else { return false };
        old[keyword].as_f64().is_none_or(|old| if *is_lower { old < new } else { new < old })
    });
    let mut others = (!is_wider).then_some("type").into_iter().chain(OPAQUE);
    others.find(differs).or(bound.map(|(keyword, _)| keyword))
}
