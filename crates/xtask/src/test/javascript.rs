//! Checks JavaScript and TypeScript, except for the files that `biome.jsonc` exempts.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};

use super::e2e;
use super::gate::Gate;
use crate::{bench, dashboard, node, npm, project, shell, tracker};

/// The folder whose `package.json` has the versions of Biome and TypeScript.
const TOOLS: &str = "tests/analysis";

pub(super) fn run(_: &mut Gate) -> Result<()> {
    node::install(TOOLS)?;
    let tool = |script: &str| {
        let mut node = shell::command("node");
        node.arg(format!("{TOOLS}/node_modules/{script}"));
        node
    };
    shell::run(tool("@biomejs/biome/bin/biome").args(["ci", "--error-on-warnings"]))?;

    let files = project::files()?;
    let settings = project::read("biome.jsonc")?;
    let sources = |extensions| new_sources(&files, &settings, extensions);
    let untyped = sources(&["js", "mjs", "cjs", "jsx"]);
    ensure!(untyped.is_empty(), "new source is TypeScript, but found {}", untyped.join(", "));
    let mut typed = sources(&["ts", "mts", "cts", "tsx"]);
    // The package imports the types of its WebAssembly, so its build checks it, also strictly.
    typed.retain(|file| !Path::new(file).starts_with(format!("{}/src", npm::SOURCES)));
    // The examples import the package, so the steps `tracker` and `orders` check them.
    typed.retain(|file| !Path::new(file).starts_with(tracker::FOLDER));
    typed.retain(|file| !Path::new(file).starts_with(e2e::ORDERS));
    // So does the template, which `init.test.mjs` of the package checks.
    typed.retain(|file| !Path::new(file).starts_with(format!("{}/template", npm::SOURCES)));
    if typed.is_empty() {
        return Ok(());
    }
    node::install(bench::visit::FOLDER)?;
    node::install(dashboard::EDITOR)?;
    check_host()?;
    let mut compiler = tool("typescript/bin/tsc");
    compiler.args(["--strict", "--noEmit", "--target", "es2022", "--module", "preserve"]);
    compiler.args(["--types", "node", "--typeRoots", &format!("{TOOLS}/node_modules/@types")]);
    shell::run(compiler.args(typed))
}

/// Checks that the server has the current bundle of its host for rules. Cargo cannot make it.
fn check_host() -> Result<()> {
    const BUNDLE: &str = "crates/node/src/rules/host.bundle";
    let current = project::target("host.bundle");
    let out = format!("--outfile={}", current.display());
    shell::run(node::esbuild()?.args(["crates/node/src/rules/host/main.ts", &out]))?;
    let is_current = fs::read_to_string(&current)? == project::read(BUNDLE)?;
    ensure!(is_current, "{BUNDLE} is older than its sources: copy {} there", current.display());
    Ok(())
}

/// Returns the files with one of these extensions that are neither tests nor exempt.
fn new_sources<'a>(files: &'a [String], settings: &str, extensions: &[&str]) -> Vec<&'a str> {
    let is_new_source = |file: &&str| {
        file.rsplit_once('.').is_some_and(|(_, extension)| extensions.contains(&extension))
            && !file.split('/').any(|folder| matches!(folder, "test" | "tests"))
            && !settings.contains(&format!("\"!{file}\""))
    };
    files.iter().map(String::as_str).filter(is_new_source).collect()
}

#[cfg(test)]
mod tests {
    use super::new_sources;

    #[test]
    fn tests_and_exempt_files_are_no_new_sources() {
        let files =
            ["web/old.js", "web/new.js", "old.js", "web/new.ts", "tests/a.js", "a/test/b.js"];
        let files = files.map(str::to_owned);

        assert_eq!(new_sources(&files, r#"["!web/old.js"]"#, &["js"]), ["web/new.js", "old.js"]);
    }
}
