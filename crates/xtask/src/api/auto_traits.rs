//! The auto traits of public types, and of the `impl Trait` that functions return.
//!
//! They depend on private fields, so only the compiler knows them. It gets a program with one claim
//! on each line, and the claims that it does not refuse are offered.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use super::DERIVED;
use super::lines::Offer;
use crate::{project, shell};

const TRAITS: [&str; 5] = ["RefUnwindSafe", "Send", "Sync", "Unpin", "UnwindSafe"];

/// The first line of the program.
const PRELUDE: &str = "use std::panic::*; fn any<T>() -> T { loop {} }";

/// The compiler's code for a trait that is not implemented.
const UNSATISFIED: &str = "E0277";

/// The modules that only builds for WebAssembly have.
const NOT_BUILT: [&str; 2] = ["everview_protocol::javascript::", "everview_client::leptos::"];

/// A line of the list, and the code that compiles if it is true.
struct Claim {
    line: String,
    code: String,
}

/// Returns the auto traits of the items in the lines of the crates.
pub(super) fn offer(items: &BTreeSet<String>) -> Result<Offer> {
    let lines = proven(claims(items), &libraries()?, &project::empty_target("auto-traits")?)?;
    Ok(Offer { lines, ..Offer::default() })
}

/// Returns the arguments with which the compiler finds the crates, as they were built for the tests.
fn libraries() -> Result<Vec<String>> {
    let messages = shell::output(&mut shell::cargo("test --no-run --quiet --message-format json"))?;
    let mut arguments = BTreeSet::new();
    for message in messages.lines() {
        let message: Value = serde_json::from_str(message)?;
        let name = message["target"]["name"].as_str().unwrap_or_default();
        let files = message["filenames"].as_array().into_iter().flatten();
        for file in files.filter_map(Value::as_str).map(Path::new) {
            arguments.extend(file.parent().map(|it| format!("-Ldependency={}", it.display())));
            if name.starts_with("everview_") && file.extension().is_some_and(|end| end == "rmeta") {
                arguments.insert(format!("--extern={name}={}", file.display()));
            }
        }
    }
    Ok(arguments.into_iter().collect())
}

fn claims(items: &BTreeSet<String>) -> Vec<Claim> {
    let mut claims = Vec::new();
    let built = items.iter().filter(|item| !NOT_BUILT.iter().any(|it| item.starts_with(it)));
    for (path, what) in built.filter_map(|item| item.split_once(": ")) {
        let value = type_of(path, what).map(|name| format!("any::<{name}>()"));
        let Some(value) = value.or_else(|| opaque_call(path, what, items)) else { continue };
        claims.extend(TRAITS.map(|name| Claim {
            line: format!("{path}{DERIVED}{name}"),
            code: format!("const _: fn() = || {{ fn is(_: impl {name}) {{}} is({value}) }};"),
        }));
    }
    claims
}

/// Returns an item as a type, if it is one. Its parameters get types that have all auto traits.
fn type_of(path: &str, what: &str) -> Option<String> {
    let generics =
        ["struct", "enum", "made by a macro"].iter().find_map(|it| what.strip_prefix(it))?;
    let parameters = generics.trim_matches(['<', '>']).split_terminator(", ");
    let arguments = parameters.map(|parameter| match parameter {
        _ if parameter.starts_with('\'') => "'static",
        _ if parameter.ends_with(": Decider") => "everview_core::orders::Orders",
        _ => "u8",
    });
    Some(format!("{path}<{}>", arguments.collect::<Vec<_>>().join(", ")))
}

/// Returns a call of a function that returns `impl Trait`, unless its caller chooses types.
fn opaque_call(path: &str, what: &str, items: &BTreeSet<String>) -> Option<String> {
    let (input, output) = what.strip_prefix("fn")?.split_once(" -> ")?;
    let (generics, parameters) = input.split_once('(')?;
    if !output.contains("impl ") || input.contains("impl ") || generics.contains(char::is_uppercase)
    {
        return None;
    }
    let count =
        syn::parse_str::<syn::TypeTuple>(&format!("((), {parameters}")).ok()?.elems.len() - 1;
    let (owner, name) = path.rsplit_once("::")?;
    let owner =
        items.iter().find_map(|it| type_of(owner, it.strip_prefix(owner)?.strip_prefix(": ")?));
    let function = owner.map_or_else(|| path.to_owned(), |owner| format!("<{owner}>::{name}"));
    Some(format!("{function}({})", "any(), ".repeat(count)))
}

/// Returns the lines of the claims that compile.
fn proven(claims: Vec<Claim>, libraries: &[String], folder: &Path) -> Result<BTreeSet<String>> {
    let file = folder.join("claims.rs");
    let code: Vec<&str> = claims.iter().map(|claim| claim.code.as_str()).collect();
    fs::write(&file, format!("{PRELUDE}\n{}\n", code.join("\n")))?;
    let mut rustc = shell::command("rustc");
    rustc.args(["--edition=2024", "--crate-type=lib", "--emit=metadata", "--error-format=json"]);
    rustc.args(["-Awarnings", "--out-dir"]).arg(folder).args(libraries).arg(&file);
    let output = rustc.output().context("cannot start `rustc`")?;
    let mut refused = BTreeSet::new();
    for line in String::from_utf8_lossy(&output.stderr).lines() {
        let error: Value = serde_json::from_str(line).with_context(|| line.to_owned())?;
        let mut spans = error["spans"].as_array().into_iter().flatten();
        let Some(span) = spans.find(|span| span["is_primary"] == true) else { continue };
        let said = error["rendered"].as_str().unwrap_or(line);
        ensure!(error["code"]["code"] == UNSATISFIED, "cannot check an auto trait:\n{said}");
        refused.extend(span["line_start"].as_u64());
    }
    let expected = i32::from(!refused.is_empty());
    ensure!(output.status.code() == Some(expected), "`{}` failed", shell::display(&rustc));
    let kept = (2..).zip(claims).filter(|(number, _)| !refused.contains(number));
    Ok(kept.map(|(_, claim)| claim.line).collect())
}

#[cfg(test)]
mod tests {
    use super::{claims, proven};
    use crate::api::written;

    fn list(items: &[&str]) -> anyhow::Result<String> {
        let items = items.iter().map(ToString::to_string).collect();
        Ok(written(&proven(claims(&items), &[], tempfile::tempdir()?.path())?))
    }

    #[test]
    fn the_compiler_tells_the_auto_traits_of_types_and_results() {
        let items = [
            "std::cell::Cell: struct<T>",
            "std::cell::Ref: struct<'a, T>",
            "std::env::args: fn() -> impl Iterator",
        ];
        assert_eq!(
            list(&items).unwrap(),
            "std::cell::Cell: impl Send, Unpin, UnwindSafe\n\
             std::cell::Ref: impl Unpin\n\
             std::env::args: impl RefUnwindSafe, Unpin, UnwindSafe\n"
        );
    }

    #[test]
    fn a_type_that_cannot_be_named_is_an_error() {
        assert!(list(&["std::Nothing: struct"]).unwrap_err().to_string().contains("Nothing"));
    }
}
