//! The rules of the house that no compiler knows.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};

use super::gate::Gate;
use super::{layers, manual};
use crate::{project, shell};

/// The crates on which each crate may depend: arrows point from the leaves to the core.
const ARROWS: &[(&str, &[&str])] = &[
    ("everview-core", &["everview-thread"]),
    ("everview-thread", &[]),
    ("everview-heap", &[]),
    ("everview-derive", &[]),
    ("everview-cluster", &["everview-core"]),
    ("everview-protocol", &["everview-core", "everview-cluster"]),
    ("everview-driver", &["everview-core", "everview-protocol"]),
    ("everview-client", &["everview-core", "everview-protocol", "everview-driver"]),
    ("everview-component", INSIDE),
    ("everview-wasm", INSIDE),
    ("everview-simulator", INSIDE),
    ("everview-server", INSIDE),
    ("everview-dashboard", INSIDE),
];

const INSIDE: &[&str] = &[
    "everview-core",
    "everview-cluster",
    "everview-protocol",
    "everview-heap",
    "everview-driver",
    "everview-client",
];

const MAX_LINES: usize = 600;

pub(super) fn run(_: &mut Gate) -> Result<()> {
    let mut problems = arrow_problems()?;
    problems.extend(version_problems()?);
    let files = project::files()?;
    let read = |file| Some((file, fs::read_to_string(project::path(file)).ok()?));
    let files: Vec<(&str, String)> = files.iter().map(String::as_str).filter_map(read).collect();
    for (file, text) in &files {
        problems.extend(file_problems(Path::new(file), text));
    }
    problems.extend(type_problems(&files));
    problems.extend(layers::problems(&files));
    ensure!(problems.is_empty(), "\n  {}", problems.join("\n  "));
    Ok(())
}

fn arrow_problems() -> Result<Vec<String>> {
    let metadata = shell::output(&mut shell::cargo("metadata --no-deps --format-version 1"))?;
    let metadata: serde_json::Value = serde_json::from_str(&metadata)?;
    let packages = metadata["packages"].as_array().context("cargo metadata lists no packages")?;
    let mut problems = Vec::new();
    for (from, allowed) in ARROWS {
        let package = packages.iter().find(|package| package["name"] == *from);
        let package = package.with_context(|| format!("there is no crate {from}"))?;
        let dependencies = package["dependencies"].as_array().into_iter().flatten();
        for to in dependencies.filter(|to| to["kind"] != "dev" && !to["path"].is_null()) {
            let to = to["name"].as_str().unwrap_or_default();
            if !allowed.contains(&to) {
                problems.push(format!("{from} must not depend on {to}"));
            }
        }
    }
    Ok(problems)
}

/// Compares the workspace's version with the two manifests that cannot inherit it.
fn version_problems() -> Result<Vec<String>> {
    const CRATE: &str = "crates/everview/Cargo.toml";
    let version = project::version()?;
    let package: serde_json::Value = serde_json::from_str(&project::read("package.json")?)?;
    let copies = [
        (CRATE, project::setting(CRATE, &["package", "version"])?),
        ("package.json", package["version"].as_str().unwrap_or("none").to_owned()),
    ];
    let others = copies.iter().filter(|(_, found)| *found != version);
    let mut problems: Vec<_> = others
        .map(|(file, found)| format!("{file}: expected version {version}, found {found}"))
        .collect();
    let rust = project::setting("Cargo.toml", &["workspace", "package", "rust-version"])?;
    let toolchain = format!("RUSTUP_TOOLCHAIN: \"{rust}\"");
    for file in [".github/workflows/ci.yml", ".github/workflows/release.yml"] {
        if !project::read(file)?.contains(&toolchain) {
            problems.push(format!("{file}: expected {toolchain}, as in Cargo.toml"));
        }
    }
    Ok(problems)
}

fn file_problems(path: &Path, text: &str) -> Vec<String> {
    let shown = path.display();
    let mut problems = Vec::new();
    let extension = path.extension().and_then(|extension| extension.to_str()).unwrap_or_default();
    let lines = text.lines().count();
    if matches!(extension, "rs" | "ts" | "js" | "mjs" | "css" | "html") && lines > MAX_LINES {
        problems.push(format!("{shown} has {lines} lines: split it, {MAX_LINES} are too many"));
    }
    if path.ends_with("mod.rs") {
        problems.push(format!("{shown}: name it after its folder, beside it"));
    }
    if extension == "md" && titles(text) != 1 {
        problems.push(format!("{shown} has {} titles (# …) instead of one", titles(text)));
    }
    problems
}

/// Returns the number of first-level headings in a Markdown text, outside code.
fn titles(text: &str) -> usize {
    manual::prose(text).filter(|line| line.starts_with("# ")).count()
}

/// Finds types of one crate that share a name. Whoever reads such a name has to look up which type
/// it means.
///
/// Types that are all `pub` may share a name: programs use them by their modules, and go on working
/// only if the names stay.
fn type_problems(files: &[(&str, String)]) -> Vec<String> {
    let test_modules: Vec<PathBuf> = files.iter().flat_map(test_modules).collect();
    let mut types: BTreeMap<(&str, &str), Vec<(&str, bool)>> = BTreeMap::new();
    for (file, text) in files {
        let Some((folder, module)) = file.split_once("/src/") else { continue };
        let Some(module) = module.strip_suffix(".rs") else { continue };
        let path = Path::new(file).with_extension("");
        if test_modules.iter().any(|tests| path.starts_with(tests)) {
            continue;
        }
        let code = text.split_once("\n#[cfg(test)]\nmod tests {").map_or(&**text, |(code, _)| code);
        for (name, is_public) in code.lines().filter_map(declared_type) {
            types.entry((folder, name)).or_default().push((module, is_public));
        }
    }
    types.retain(|_, found| found.len() > 1 && found.iter().any(|(_, is_public)| !is_public));
    let problem = |((folder, name), found): ((&str, &str), Vec<(&str, bool)>)| {
        let modules: Vec<&str> = found.into_iter().map(|(module, _)| module).collect();
        format!("{folder}/src has more than one type `{name}`: {}", modules.join(", "))
    };
    types.into_iter().map(problem).collect()
}

/// Returns the paths, without an extension, of the modules that a file declares for tests only.
fn test_modules((file, text): &(&str, String)) -> Vec<PathBuf> {
    let path = Path::new(file);
    let is_root = path.ends_with("src/lib.rs") || path.ends_with("src/main.rs");
    let folder = if is_root { path.with_file_name("") } else { path.with_extension("") };
    let declared = text.split("#[cfg(test)]\nmod ").skip(1);
    declared.filter_map(|rest| Some(folder.join(rest.lines().next()?.strip_suffix(';')?))).collect()
}

/// Returns the name of the type that a line declares, and whether it is `pub`. Associated types are
/// indented, so they are left out.
fn declared_type(line: &str) -> Option<(&str, bool)> {
    let declaration = match line.strip_prefix("pub(") {
        Some(restricted) => restricted.split_once(") ")?.1,
        None => line.strip_prefix("pub ").unwrap_or(line),
    };
    let (keyword, rest) = declaration.split_once(' ')?;
    let name = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next()?;
    let is_type = matches!(keyword, "struct" | "enum" | "trait" | "type");
    is_type.then_some((name, line.starts_with("pub ")))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{file_problems, type_problems};

    #[test]
    fn a_file_that_is_too_long_is_named_with_its_length() {
        let problems = file_problems(Path::new("a.rs"), &"\n".repeat(601));

        assert_eq!(problems, ["a.rs has 601 lines: split it, 600 are too many"]);
    }

    #[test]
    fn a_mod_file_is_refused() {
        let problems = file_problems(Path::new("a/mod.rs"), "");

        assert_eq!(problems, ["a/mod.rs: name it after its folder, beside it"]);
    }

    #[test]
    fn comments_in_code_are_not_titles() {
        assert!(file_problems(Path::new("a.md"), "# A\n```sh\n# not one\n```\n## B\n").is_empty());
        assert_eq!(file_problems(Path::new("a.md"), "# A\n# B\n").len(), 1);
    }

    #[test]
    fn types_of_one_crate_share_a_name_only_if_all_are_public() {
        let problems = |second: &str, text: &str| {
            let root = "mod b;\n#[cfg(test)]\nmod model;\n";
            let first = "pub struct Key<T>(T);\n\n#[cfg(test)]\nmod tests;\n";
            let files =
                [("crates/a/src/lib.rs", root), ("crates/a/src/b.rs", first), (second, text)];
            type_problems(&files.map(|(file, text)| (file, text.to_owned())))
        };

        assert_eq!(
            problems("crates/a/src/c/d.rs", "pub(in crate::c) type Key = u8;\n"),
            ["crates/a/src has more than one type `Key`: b, c/d"]
        );
        assert_eq!(problems("crates/a/src/c.rs", "enum Key {\n}\n").len(), 1);
        for (file, text) in [
            ("crates/a/src/c.rs", "pub enum Key {\n}\n"),
            ("crates/a/src/c.rs", "struct KeyOrder;\n"),
            ("crates/a/src/c.rs", "impl Map for A {\n    type Key = u8;\n}\n"),
            ("crates/a/src/c.rs", "fn f() {}\n\n#[cfg(test)]\nmod tests {\nstruct Key;\n}\n"),
            ("crates/a/src/model.rs", "struct Key;\n"),
            ("crates/a/src/b/tests/c.rs", "struct Key;\n"),
            ("crates/b/src/c.rs", "struct Key;\n"),
        ] {
            assert!(problems(file, text).is_empty(), "{file}: {text}");
        }
    }
}
