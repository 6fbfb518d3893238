//! The paths of this checkout.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use anyhow::{Context as _, Result};

use crate::shell;

/// Returns the folder of the workspace's `Cargo.toml`. Cargo says where it is at run time, since
/// the program may have been built for another checkout with the same target folder.
pub(crate) fn root() -> &'static Path {
    static ROOT: LazyLock<PathBuf> = LazyLock::new(|| {
        let here = env::var_os("CARGO_MANIFEST_DIR").unwrap_or(env!("CARGO_MANIFEST_DIR").into());
        let root = Path::new(&here).ancestors().nth(2);
        root.expect("crates/xtask is two folders below the root").to_owned()
    });
    &ROOT
}

/// Returns a path inside the checkout.
pub(crate) fn path(relative: &str) -> PathBuf {
    root().join(relative)
}

/// Returns a path inside cargo's target folder.
pub(crate) fn target(relative: &str) -> PathBuf {
    let target = env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    root().join(target).join(relative)
}

/// Returns the text of a file of the project.
pub(crate) fn read(relative: &str) -> Result<String> {
    fs::read_to_string(path(relative)).with_context(|| format!("cannot read {relative}"))
}

/// Returns the string at a path of keys in a TOML file of the project.
pub(crate) fn setting(file: &str, keys: &[&str]) -> Result<String> {
    let table: toml::Value =
        toml::from_str(&read(file)?).with_context(|| format!("{file} is not valid TOML"))?;
    keys.iter()
        .try_fold(&table, |value, key| value.get(key))
        .and_then(toml::Value::as_str)
        .map(str::to_owned)
        .with_context(|| format!("{file} has no string at {}", keys.join(".")))
}

/// Returns the version of all crates and of the npm package.
pub(crate) fn version() -> Result<String> {
    setting("Cargo.toml", &["workspace", "package", "version"])
}

/// Returns the files of the project, also those that are not committed yet.
pub(crate) fn files() -> Result<Vec<String>> {
    let mut git = shell::command("git");
    let files =
        shell::output(git.args(["ls-files", "--cached", "--others", "--exclude-standard"]))?;
    // A file that was deleted but not yet committed is listed too.
    Ok(files.lines().filter(|file| path(file).exists()).map(str::to_owned).collect())
}

/// Returns a folder for built files, without what an earlier run left in it.
pub(crate) fn empty_target(relative: &str) -> Result<PathBuf> {
    let folder = target(relative);
    if folder.exists() {
        fs::remove_dir_all(&folder)?;
    }
    fs::create_dir_all(&folder)?;
    Ok(folder)
}

/// Returns the target of a link in a page as a path from the root of the project.
pub(crate) fn linked_file(page: &str, path: &str) -> String {
    let mut parts: Vec<&str> = page.split('/').collect();
    if !path.is_empty() {
        parts.pop();
    }
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            name => parts.push(name),
        }
    }
    parts.join("/")
}
