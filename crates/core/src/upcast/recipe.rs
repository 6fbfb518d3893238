//! Converts the data of an event with a declared upcaster.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{EventLookup, InvalidPart, UpcastProblem, UpcastScope, compile, part, wrong};
use crate::encoding::json::{Json, quote};
use crate::sql::{EvaluateError, Expr, Function};
use crate::value::cell::Dictionary;
use crate::{Event, Split, Upcaster, UpcasterProblem};

/// A compiled declared upcaster. All its expressions see the event as it was before.
#[derive(Debug, Clone)]
pub(super) struct UpcastRecipe {
    rename: Vec<(String, String)>,
    split: Vec<(String, Split)>,
    default: Vec<(String, Expr<EventLookup>)>,
    compute: Vec<(String, Expr<EventLookup>)>,
    remove: Vec<String>,
}

impl UpcastRecipe {
    pub(super) fn compile(definition: &Upcaster) -> Result<Self, InvalidPart> {
        let Upcaster { rename, split, default, compute, remove, .. } = definition;
        let renamed = rename.iter().map(|(_, to)| to);
        let parts = split.iter().flat_map(|(_, split)| &split.into);
        let computed = default.iter().chain(compute).map(|(field, _)| field);
        let mut made = Vec::new();
        for field in renamed.chain(parts).chain(computed) {
            if made.contains(&field) {
                return Err(wrong(UpcasterProblem::SameField { field: field.clone() }));
            }
            made.push(field);
        }
        let exprs = |part: &str, fields: &[(String, String)]| {
            let expr = |(field, text): &(String, String)| {
                Ok((field.clone(), compile(&format!(".{part}.{field}"), text)?))
            };
            fields.iter().map(expr).collect::<Result<_, InvalidPart>>()
        };
        Ok(Self {
            rename: rename.clone(),
            split: split.clone(),
            default: exprs("default", default)?,
            compute: exprs("compute", compute)?,
            remove: remove.clone(),
        })
    }

    /// Returns the data in the next version.
    pub(super) fn apply(
        &self,
        event: &Event<'_>,
        dictionary: &mut Dictionary,
    ) -> Result<String, UpcastProblem> {
        let data = Json::from_checked(event.data.trim_ascii());
        if !data.is_null() && !data.text().starts_with('{') {
            return Err(UpcastProblem::NotObject);
        }
        let mut scope = UpcastScope { event, dictionary };
        let mut fields = ObjectFields::default();
        for (name, value) in data.members() {
            fields.put(&name, value.text().into());
        }
        // All renamed fields are taken out first, so that one may get the former name of another.
        let renamed: Vec<_> =
            self.rename.iter().filter_map(|(from, to)| Some((to, fields.take(from)?))).collect();
        for (name, value) in renamed {
            fields.put(name, value);
        }
        for (field, split) in &self.split {
            let taken = fields.take(field);
            // A field that was renamed may still be split under its former name.
            let value = taken.as_deref().map(Json::from_checked).or_else(|| data.get(field));
            split_text(value, field, split, &mut fields)?;
        }
        for (field, expr) in &self.default {
            if fields.get(field).is_none_or(|value| *value == "null") {
                fields.put(field, json("default", field, expr, &mut scope)?);
            }
        }
        for (field, expr) in &self.compute {
            fields.put(field, json("compute", field, expr, &mut scope)?);
        }
        for field in &self.remove {
            fields.take(field);
        }
        Ok(fields.write())
    }
}

fn split_text(
    value: Option<Json<'_>>,
    field: &str,
    split: &Split,
    fields: &mut ObjectFields<'_>,
) -> Result<(), UpcastProblem> {
    let text = match value.filter(|value| !value.is_null()) {
        None => None,
        Some(value) => Some(value.as_str().ok_or_else(|| UpcastProblem::NotText {
            field: field.into(),
            found: value.text().chars().take(60).collect(),
        })?),
    };
    let mut parts = text.iter().flat_map(|text| text.splitn(split.into.len(), &*split.by));
    for name in &split.into {
        let mut written = String::new();
        match parts.next() {
            Some(part) => quote(part, &mut written),
            None => written.push_str("null"),
        }
        fields.put(name, written.into());
    }
    Ok(())
}

/// Returns the value of a computed field as JSON.
fn json<'e>(
    verb: &str,
    field: &str,
    expr: &Expr<EventLookup>,
    scope: &mut UpcastScope<'e>,
) -> Result<Cow<'e, str>, UpcastProblem> {
    evaluate_json(expr, scope)
        .map_err(|error| UpcastProblem::Evaluate { place: format!("{verb}.{field}"), error })
}

/// Returns the value of an expression as JSON. A part of the event that is only copied stays as it
/// is, whatever it holds.
///
/// SQL holds objects and lists as texts, and only the expression that gave a text tells whether the
/// text is JSON. So this function follows the branch that a choice takes for the event.
fn evaluate_json<'e>(
    expr: &Expr<EventLookup>,
    scope: &mut UpcastScope<'e>,
) -> Result<Cow<'e, str>, EvaluateError> {
    match expr {
        Expr::Leaf(EventLookup::Data(name)) => {
            Ok(part(scope.event, name).map_or("null", Json::text).into())
        }
        Expr::Case(arms, otherwise) => {
            for (when, then) in arms {
                if when.is_true("WHEN", scope)? {
                    return evaluate_json(then, scope);
                }
            }
            evaluate_json(otherwise, scope)
        }
        Expr::Call(Function::Coalesce, arguments) => {
            for argument in arguments {
                if !argument.evaluate(scope)?.is_null() {
                    return evaluate_json(argument, scope);
                }
            }
            Ok("null".into())
        }
        Expr::Call(Function::NullIf, arguments) if !expr.evaluate(scope)?.is_null() => {
            evaluate_json(&arguments[0], scope)
        }
        _ => {
            let cell = expr.evaluate(scope)?;
            let mut json = String::new();
            scope.dictionary.value(cell).write_json(makes_json(expr), &mut json);
            Ok(json.into())
        }
    }
}

const fn makes_json(expr: &Expr<EventLookup>) -> bool {
    matches!(expr, Expr::Call(Function::Part | Function::Json(..), _))
}

/// Returns true if an expression may give an object or a list in another way than by one copied field.
fn may_compute_json(expr: &Expr<EventLookup>) -> bool {
    let may_be_json = |branch: &Expr<EventLookup>| {
        matches!(branch, Expr::Leaf(EventLookup::Data(_))) || may_compute_json(branch)
    };
    match expr {
        Expr::Case(arms, otherwise) => {
            arms.iter().any(|(_, then)| may_be_json(then)) || may_be_json(otherwise)
        }
        Expr::Call(Function::Coalesce | Function::NullIf, arguments) => {
            arguments.iter().any(may_be_json)
        }
        _ => makes_json(expr),
    }
}

/// Returns true if an earlier release may have made other data with an upcaster. Those releases wrote
/// computed objects and lists as texts, and lost a field that was renamed to one that is renamed or split.
pub(crate) fn is_corrected(upcaster: &Upcaster) -> bool {
    let Ok(UpcastRecipe { rename, split, default, compute, .. }) = UpcastRecipe::compile(upcaster)
    else {
        return false;
    };
    let is_moved_on = |name: &String| {
        rename.iter().any(|(from, _)| from == name) || split.iter().any(|(field, _)| field == name)
    };
    rename.iter().any(|(_, to)| is_moved_on(to))
        || default.iter().chain(&compute).any(|(_, expr)| may_compute_json(expr))
}

/// The fields of an object in their order, with their values as JSON.
#[derive(Default)]
struct ObjectFields<'e> {
    all: Vec<(String, Cow<'e, str>)>,
}

impl<'e> ObjectFields<'e> {
    fn get(&self, name: &str) -> Option<&Cow<'e, str>> {
        self.all.iter().find(|(known, _)| known == name).map(|(_, value)| value)
    }

    fn put(&mut self, name: &str, value: Cow<'e, str>) {
        match self.all.iter_mut().find(|(known, _)| known == name) {
            Some((_, known)) => *known = value,
            None => self.all.push((name.into(), value)),
        }
    }

    fn take(&mut self, name: &str) -> Option<Cow<'e, str>> {
        let index = self.all.iter().position(|(known, _)| known == name)?;
        Some(self.all.remove(index).1)
    }

    fn write(&self) -> String {
        let mut out = String::from("{");
        for (index, (name, value)) in self.all.iter().enumerate() {
            if index > 0 {
                out.push(',');
            }
            quote(name, &mut out);
            out.push(':');
            out.push_str(value);
        }
        out.push('}');
        out
    }
}
