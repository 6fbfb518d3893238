//! The one view that the builder edits: a `SELECT` with a name, or a declaration.
//!
//! [`TypedView`] is the content of the builder's two fields. [`declaration`] and [`applied`] turn it
//! into definitions, and [`located`] places the engine's error in the text that was typed.

#[cfg(test)]
mod tests;

use everview_core::{DefineError, DefineProblem, Log};
use everview_protocol::release::Mistake;
use everview_protocol::session::{ViewEdit, ViewProblem};
use everview_sync::definitions::{self, ViewRole};
use serde::{Deserialize, Serialize};
use toml_writer::{ToTomlKey as _, ToTomlValue as _};

use super::view_text::statement::{Statement, statements};
use super::view_text::{declaration_of, names_in, view_names, with_view};

/// The name and the text of a view, as a person typed them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TypedView {
    /// The content of the field for the name.
    pub(crate) words: String,
    /// A `SELECT` or a declaration.
    pub(crate) text: String,
    /// The name of the view while it is given none.
    pub(crate) default_name: String,
}

impl TypedView {
    /// Returns the name of the view. A declaration has it in its header.
    pub(crate) fn name(&self) -> String {
        declared_name(&self.text).unwrap_or_else(|| self.given_name())
    }

    /// Returns the name in the field, in lower case with `_` between its words.
    fn given_name(&self) -> String {
        let words = self.words.split(|sign: char| !sign.is_alphanumeric());
        let name = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("_");
        if name.is_empty() || self.words == self.default_name {
            self.default_name.clone()
        } else {
            name.to_lowercase()
        }
    }

    /// Takes another text. If its header has another name, the field follows.
    pub(crate) fn write(&mut self, text: String) {
        if let Some(name) = declared_name(&text).filter(|name| *name != self.name()) {
            self.words = name;
        }
        self.text = text;
    }

    /// Takes another name. The headers of a declaration follow.
    pub(crate) fn rename(&mut self, words: String) {
        self.words = words;
        let Some(old) = declared_name(&self.text) else { return };
        let key = self.given_name().to_toml_key();
        let is_own = |it: &Statement| it.is_header && it.view() == Some(&old);
        for header in statements(&self.text).into_iter().rev().filter(is_own) {
            self.text.replace_range(header.keys[1].clone(), &key);
        }
    }
}

/// The place where a view is written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ViewOrigin {
    /// It has a declaration, and the builder opens this text.
    Declared(String),
    /// Another part of the definitions becomes this view, such as a table or a slice.
    OtherPart,
    /// The definitions lack it, as they do a reducer or a view in Rust.
    Code,
}

/// Returns the place where a view is written. A query with no other setting and no comment opens as SQL.
pub(crate) fn origin(definitions: &str, name: &str) -> ViewOrigin {
    let Some(declaration) = declaration_of(definitions, name) else {
        let is_table = names_in(definitions, "tables").iter().any(|it| it == name);
        let is_part = is_table || ViewRole::of(name) != ViewRole::Declared;
        return if is_part { ViewOrigin::OtherPart } else { ViewOrigin::Code };
    };
    let sql = match statements(&declaration).as_slice() {
        [_, only] if only.path == ["views", name, "sql"] => {
            definitions::text_at(&declaration, &only.path.join("."))
        }
        _ => None,
    };
    let hashes = |text: &str| text.matches('#').count();
    let sql = sql.filter(|sql| is_sql(sql) && hashes(sql) == hashes(&declaration));
    ViewOrigin::Declared(sql.unwrap_or(declaration))
}

/// Returns the first of `name`, `name_2` and so on that is free.
pub(crate) fn free_name(name: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let numbered = (2..u32::MAX).map(|number| format!("{name}_{number}"));
    [name.to_owned()].into_iter().chain(numbered).find(|it| !is_taken(it)).unwrap_or_default()
}

/// Returns true unless a text begins like TOML or JSON.
fn is_sql(text: &str) -> bool {
    let text = text.trim_start();
    let key = text.split_once('=').map(|(key, _)| key.trim_end());
    !text.starts_with(['[', '{', '#']) && key.is_none_or(|key| key.contains(char::is_whitespace))
}

fn declared_name(text: &str) -> Option<String> {
    let first = (!is_sql(text)).then(|| statements(text))?.into_iter().next()?;
    first.view().filter(|name| first.is_header && !name.is_empty()).map(Into::into)
}

/// Returns the declaration of an edited view.
pub(crate) fn declaration(ViewEdit { name, text, .. }: &ViewEdit) -> String {
    if is_sql(text) {
        format!("[views.{}]\nsql = {}\n", name.to_toml_key(), text.to_toml_value())
    } else {
        text.clone()
    }
}

/// Returns the definitions with an edited view. `shown` names the views there are, since those in
/// code are not in the definitions.
///
/// # Errors
///
/// Returns the problem if the text is not one view, or if another view has its name.
pub(crate) fn applied(
    edit: &ViewEdit,
    definitions: &str,
    shown: &[String],
) -> Result<String, ViewProblem> {
    let declaration = declaration(edit);
    check_one_view(&edit.name, &declaration).map_err(ViewProblem::InText)?;
    let mut others = view_names(definitions);
    others.extend_from_slice(shown);
    let mut names = view_names(&declaration);
    names.retain(|name| Some(name) != edit.replaces.as_ref());
    // Keeping a view that is there already changes nothing.
    let is_there =
        |name: &String| declaration_of(definitions, name) == declaration_of(&declaration, name);
    if edit.replaces.is_none() && names.iter().all(is_there) {
        return Ok(definitions.into());
    }
    if let Some(taken) = names.into_iter().find(|name| others.contains(name)) {
        return Err(ViewProblem::NameTaken(taken));
    }
    Ok(with_view(definitions, edit.replaces.as_ref().unwrap_or(&edit.name), Some(&declaration)))
}

/// Checks that a declaration has one view, and beside it only views that this one reads.
fn check_one_view(name: &str, declaration: &str) -> Result<(), Mistake> {
    let all = statements(declaration);
    if declaration.trim_start().starts_with('{') || !all.first().is_some_and(|it| it.is_header) {
        let header = format!("[views.{}]", name.to_toml_key());
        let message = format!("expected a SELECT, or a declaration that begins with {header}");
        return Err(mistake_at(declaration, all.first().map_or(0, |it| it.start), message));
    }
    let parsed = definitions::parse(declaration)
        .map_err(|error| Mistake::of_reading(declaration, &error))?;
    let is_needed = |view: &str| parsed.with_readers(vec![view.into()]).iter().any(|it| it == name);
    all.iter().find(|it| !it.view().is_some_and(is_needed)).map_or(Ok(()), |other| {
        let found = other.path.iter().take(2).cloned().collect::<Vec<_>>().join(".");
        let message = format!("expected only the view `{name}`, found `{found}`");
        Err(mistake_at(declaration, other.start, message))
    })
}

/// Places an error of the engine in the text of an edited view, unless it is in another view.
pub(crate) fn located(edit: &ViewEdit, error: &DefineError, log: &Log) -> ViewProblem {
    let declaration = declaration(edit);
    let mut mistake = Mistake::of_defining(&declaration, error, Some(log));
    if !view_names(&declaration).contains(&error.view) {
        return ViewProblem::Elsewhere(mistake.message);
    }
    if is_sql(&edit.text) {
        return ViewProblem::InText(match &error.problem {
            DefineProblem::Sql(sql) => mistake_at(&edit.text, sql.offset, sql.problem.to_string()),
            other => mistake_at(&edit.text, 0, other.to_string()),
        });
    }
    if let Some(rest) = mistake.message.strip_prefix(&format!("view `{}`, ", edit.name)) {
        mistake.message = rest.into();
    }
    ViewProblem::InText(mistake)
}

fn mistake_at(text: &str, offset: usize, message: String) -> Mistake {
    let before = text.get(..offset).unwrap_or(text);
    let mut mistake = Mistake::default();
    mistake.line = before.matches('\n').count() + 1;
    mistake.column = before.chars().rev().take_while(|sign| *sign != '\n').count() + 1;
    mistake.message = message;
    mistake
}

/// Returns a problem as a sentence.
pub(crate) fn sentence(problem: &ViewProblem) -> String {
    match problem {
        ViewProblem::NameTaken(name) => {
            format!("The name “{name}” is taken by another view. Choose another name.")
        }
        ViewProblem::InText(Mistake { line, column, message, .. }) => {
            format!("Line {line}, column {column}: {message}")
        }
        ViewProblem::Elsewhere(reason) => format!("Another view would no longer work: {reason}"),
    }
}
