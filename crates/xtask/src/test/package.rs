//! Tests of the npm package, installed from its tarball.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, anyhow};

use super::count::Runner;
use super::gate::Gate;
use crate::{chromium, cluster, last_release, node, npm, programs, project, shell};

/// The arguments with which Node.js runs files of tests. These mostly wait, so two run at a time.
const TESTS: [&str; 4] =
    ["--test", "--test-reporter=spec", "--test-concurrency=2", "--test-timeout=900000"];

const TEST_SUFFIX: &str = ".test.mjs";

/// The files of the step `npm`, below `test` and without `.test.mjs`. They need no browser.
/// The step `npm-slow` runs all others.
const QUICK_FILES: &[&str] = &[
    "everview",
    "sources",
    "predictions",
    "tokens",
    "app",
    "deciders",
    "rows",
    "versions",
    "upcasters",
    "testing",
    "frameworks",
    "stale",
    "rules",
    "zones",
    "nested",
    "cell-types/oracle",
    "cell-types/rules",
    "options",
    "owned",
    "files",
    "forms",
    "loads",
    "devtools/link",
];

/// The folders below `test` that have npm packages and steps of their own.
const PROJECT_FOLDERS: [&str; 3] = ["hosts", "promises", "setups"];

/// The files of `tests/cluster` that only `--full` runs.
const FULL_CLUSTER_FILES: &[&str] =
    &["cluster", "entrance", "memory", "slips", "source-django", "stores", "traces", "upgrade"];

pub(super) fn run(gate: &mut Gate) -> Result<()> {
    let mut test = quick_tests(gate)?;
    gate.run(Runner::Node, &mut test)
}

pub(super) fn slow(gate: &mut Gate) -> Result<()> {
    let mut test = slow_tests(gate)?;
    gate.run(Runner::Node, &mut test)
}

fn quick_tests(gate: &mut Gate) -> Result<Command> {
    package_tests(gate, QUICK_FILES.iter().map(|name| format!("{name}{TEST_SUFFIX}")))
}

fn slow_tests(gate: &mut Gate) -> Result<Command> {
    let mut files = test_files(&project::path(npm::SOURCES).join("test"), QUICK_FILES)?;
    files.retain(|file| !PROJECT_FOLDERS.iter().any(|folder| Path::new(file).starts_with(folder)));
    let mut test = package_tests(gate, files)?;
    test.env("CHROMIUM", chromium::browser()?);
    Ok(test)
}

fn package_tests(gate: &mut Gate, files: impl IntoIterator<Item = String>) -> Result<Command> {
    let mut test = in_consumer(gate, npm::SOURCES)?;
    test.args(files.into_iter().map(|file| format!("test/{file}")));
    test.env("XTASK", project::target("debug/xtask")).env("EVERVIEW", gate.server()?);
    Ok(test)
}

/// Compiles and runs the programs of the last release, and installs the tarballs with each package manager.
pub(super) fn promises(gate: &mut Gate) -> Result<()> {
    let mut test = promise_tests(gate)?;
    gate.run(Runner::Node, &mut test)
}

fn promise_tests(gate: &mut Gate) -> Result<Command> {
    let server = gate.server()?;
    let tarballs = project::empty_target("npm/tarballs")?;
    if gate.is_full {
        // Bun is among the hosts.
        node::install(&format!("{}/test/hosts", npm::SOURCES))?;
        npm::pack_with_reference(&gate.package()?, &tarballs)?;
        npm::pack_program(&server, &tarballs)?;
    } else {
        npm::pack(&gate.package()?, &tarballs)?;
        // The program of the tests is so large that packing and unpacking it would take minutes.
        let launcher = project::path(&format!("{}/test/promises/everview", npm::SOURCES));
        npm::pack_program(&launcher, &tarballs)?;
    }
    let mut test = project_tests(gate, "promises")?;
    test.env("EVERVIEW", server).env("TARBALLS", tarballs);
    Ok(test)
}

pub(super) fn in_bundlers(gate: &mut Gate) -> Result<()> {
    let mut test = project_tests(gate, "setups")?;
    test.env("CHROMIUM", chromium::browser()?);
    test.env("EVERVIEW", gate.server()?);
    gate.run(Runner::Node, &mut test)
}

pub(super) fn in_hosts(gate: &mut Gate) -> Result<()> {
    for program in [programs::FIREFOX, programs::WEBKIT, programs::XVFB] {
        program.require()?;
    }
    let mut test = project_tests(gate, "hosts")?;
    test.env("CHROMIUM", chromium::browser()?);
    test.env("EVERVIEW", gate.server()?);
    gate.run(Runner::Node, &mut test)
}

/// Kills a leader on each store that can be had.
pub(super) fn failover(gate: &mut Gate) -> Result<()> {
    let mut test = node::command(cluster::SCRIPTS, "node")?;
    test.env("POSTGRES", programs::postgres()?);
    if let Some(nats) = gate.available("the failover on NATS", programs::nats())? {
        test.env("NATS", nats);
    }
    test.env("PACKAGE", gate.package()?).env("EVERVIEW", gate.server()?);
    gate.run(Runner::Node, test.args(TESTS).arg("failover.test.mjs"))
}

/// Runs the tests of clusters, with the package as their client.
pub(super) fn in_cluster(gate: &mut Gate) -> Result<()> {
    programs::PGREP.require()?;
    // That file has a step of its own.
    let mut excluded = vec!["failover"];
    if gate.is_full {
        programs::FAKETIME.require()?;
        programs::OPENSSL.require()?;
    } else {
        excluded.extend(FULL_CLUSTER_FILES);
    }
    let mut test = cluster::script()?;
    test.args(TESTS)
        .args(test_files(&project::path(cluster::SCRIPTS), &excluded)?)
        .env("NGINX", programs::NGINX.require()?)
        .env("HAPROXY", programs::HAPROXY.require()?)
        .env("REDIS", programs::REDIS.require()?)
        .env("PGBOUNCER", programs::pgbouncer()?)
        .env("POSTGRES", programs::postgres()?)
        .env("PACKAGE", gate.package()?)
        .env("EVERVIEW", gate.server()?);
    run_with_last_release(gate, &mut test)
}

/// Runs the test of everything together. Its long form takes more time than [`TESTS`] allows.
pub(super) fn together(gate: &mut Gate) -> Result<()> {
    programs::PGREP.require()?;
    let mut test = cluster::script()?;
    test.args(["--test", "--test-reporter=spec", "--test-timeout=2400000", "together.mjs"])
        .env("HAPROXY", programs::HAPROXY.require()?)
        .env("POSTGRES", programs::postgres()?)
        .env("PACKAGE", gate.package()?)
        .env("EVERVIEW", gate.server()?);
    run_with_last_release(gate, &mut test)
}

/// Runs tests, which with `--full` also get the package and the command of the last release.
fn run_with_last_release(gate: &mut Gate, test: &mut Command) -> Result<()> {
    if gate.is_full {
        if let Some(variables) = last_release::variables()? {
            test.envs(variables);
        } else {
            gate.skip("the tests that mix releases", &anyhow!(last_release::MISSING));
        }
    }
    gate.run(Runner::Node, test)
}

/// Returns the test files below a folder, as paths from there. `excluded` has such paths without
/// their suffix.
fn test_files(root: &Path, excluded: &[&str]) -> Result<Vec<String>> {
    let mut files = Vec::new();
    let mut folders = vec![String::new()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root.join(&folder))? {
            let entry = entry?;
            let path = format!("{folder}{}", entry.file_name().display());
            if path.strip_suffix(TEST_SUFFIX).is_some_and(|name| !excluded.contains(&name)) {
                files.push(path);
            } else if entry.file_type()?.is_dir() && entry.file_name() != "node_modules" {
                folders.push(path + "/");
            }
        }
    }
    files.sort();
    Ok(files)
}

/// Returns the tests of one of [`PROJECT_FOLDERS`].
fn project_tests(gate: &mut Gate, name: &str) -> Result<Command> {
    let folder = format!("{}/test/{name}", npm::SOURCES);
    let mut test = in_consumer(gate, &folder)?;
    test.args(test_files(&project::path(&folder), &[])?);
    Ok(test)
}

/// Returns the test runner of Node.js in a folder, with a project that has installed the package.
fn in_consumer(gate: &mut Gate, folder: &str) -> Result<Command> {
    let mut test = node::command(folder, "node")?;
    test.args(TESTS).env("CONSUMER", install(gate)?);
    Ok(test)
}

/// Installs the package into an empty project, and returns the project's folder.
fn install(gate: &mut Gate) -> Result<PathBuf> {
    let consumer = project::empty_target("npm/consumer")?;
    let tarball = npm::pack(&gate.package()?, &consumer)?;
    fs::write(consumer.join("package.json"), r#"{ "private": true, "type": "module" }"#)?;
    let mut install = shell::command("npm");
    install.current_dir(&consumer);
    install.args(["install", "--offline", "--ignore-scripts", "--no-audit", "--no-fund"]);
    // Links to the locked copies spare the registry. The package needs the first, and tests the others.
    node::install(npm::SOURCES)?;
    let locked = |name| project::path(&format!("{}/node_modules/{name}", npm::SOURCES));
    install.arg(tarball).args(["esbuild", "valibot", "zod"].map(locked));
    shell::run(&mut install)?;
    Ok(consumer)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::test_files;

    #[test]
    fn every_test_file_is_found_unless_it_is_excluded_or_a_dependency() {
        let root = tempfile::tempdir().unwrap();
        for file in ["a.test.mjs", "a/a.test.mjs", "b.test.mjs", "c.mjs", "node_modules/d.test.mjs"]
        {
            let path = root.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }

        assert_eq!(test_files(root.path(), &["a"]).unwrap(), ["a/a.test.mjs", "b.test.mjs"]);
    }
}
