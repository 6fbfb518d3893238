//! The rules of the house that no compiler knows.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};

use super::gate::Gate;
use super::{layers, manual, package_layers};
use crate::{project, shell};

/// The crates on which each crate may depend: arrows point from the leaves to the core.
const ARROWS: &[(&str, &[&str])] = &[
    ("everview-core", &[]),
    ("everview-heap", &[]),
    ("everview-derive", &[]),
    ("everview-cluster", &["everview-core"]),
    ("everview-sync", &["everview-core", "everview-cluster"]),
    ("everview-protocol", &["everview-core", "everview-cluster", "everview-sync"]),
    ("everview-driver", &["everview-core", "everview-sync"]),
    ("everview-client", &["everview-core", "everview-sync", "everview-driver", "everview-node"]),
    ("everview-component", INSIDE),
    ("everview-wasm", INSIDE),
    ("everview-simulator", INSIDE),
    ("everview-node", &["everview-core", "everview-cluster", "everview-sync", "everview-protocol"]),
    (
        "everview-server",
        &[
            "everview-core",
            "everview-cluster",
            "everview-sync",
            "everview-protocol",
            "everview-node",
            "everview-client",
        ],
    ),
    ("everview-dashboard", INSIDE),
];

const INSIDE: &[&str] = &[
    "everview-core",
    "everview-cluster",
    "everview-sync",
    "everview-protocol",
    "everview-heap",
    "everview-driver",
    "everview-client",
];

/// The limit for a node without features. With `everview`, its derives and the program, that makes 200.
const MAX_NODE_CRATES: usize = 197;

/// The crates that only features of the node may bring.
const OPTIONAL_CRATES: [&str; 6] =
    ["async-nats", "clap", "opentelemetry-otlp", "redis", "rquickjs", "tokio-postgres"];

const MAX_LINES: usize = 600;

pub(super) fn run(_: &mut Gate) -> Result<()> {
    let mut problems = arrow_problems()?;
    problems.extend(version_problems()?);
    problems.extend(plain_node_problems()?);
    let files = project::files()?;
    let read = |file| Some((file, fs::read_to_string(project::path(file)).ok()?));
    let files: Vec<(&str, String)> = files.iter().map(String::as_str).filter_map(read).collect();
    for (file, text) in &files {
        problems.extend(file_problems(Path::new(file), text));
    }
    problems.extend(layers::problems(&files));
    problems.extend(package_layers::problems(&files));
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

/// Checks the dependencies of a node without features.
fn plain_node_problems() -> Result<Vec<String>> {
    let tree = shell::output(&mut shell::cargo(
        "tree --package everview-node --edges no-dev --prefix none",
    ))?;
    let crates: BTreeSet<&str> = tree.lines().filter_map(|line| line.split(" (").next()).collect();
    let names = crates.iter().filter_map(|line| line.split(' ').next());
    let mut problems: Vec<String> = names
        .filter(|name| OPTIONAL_CRATES.contains(name))
        .map(|name| format!("everview-node must depend on {name} only with a feature"))
        .collect();
    if MAX_NODE_CRATES < crates.len() {
        problems.push(format!(
            "everview-node: expected at most {MAX_NODE_CRATES} crates, found {}",
            crates.len()
        ));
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
    // Files in a crate's `docs` are parts of doc comments, so they have no title.
    let is_comment =
        path.starts_with("crates") && path.iter().nth(2).is_some_and(|name| name == "docs");
    if extension == "md" && !is_comment && titles(text) != 1 {
        problems.push(format!("{shown} has {} titles (# …) instead of one", titles(text)));
    }
    problems
}

/// Returns the number of first-level headings in a Markdown text, outside code.
fn titles(text: &str) -> usize {
    manual::prose(text).filter(|line| line.starts_with("# ")).count()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::file_problems;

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
}
