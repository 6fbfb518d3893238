//! Tests of the npm package, installed from its tarball.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Result, bail};

use super::count::Runner;
use super::gate::Gate;
use super::rust;
use crate::packages::MissingProgram;
use crate::{api, chromium, cluster, node, npm, packages, programs, project, shell};

/// The arguments with which Node.js runs files of tests. These mostly wait, so two run at a time.
const TESTS: [&str; 4] =
    ["--test", "--test-reporter=spec", "--test-concurrency=2", "--test-timeout=900000"];

/// The newest release of Node.js with long-term support.
const NEWEST_NODE: &str = "26";

/// The files of the step `npm`, below `test` and without `.test.mjs`. They need no browser.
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
    "forms",
];

/// The files of the step `npm-slow`.
const SLOW_FILES: &[&str] = &[
    "package",
    "border",
    "live",
    "network",
    "types",
    "cell-types/commands",
    "first",
    "queue",
    "connections",
    "build",
    "same",
    "behind",
    "roads",
    "dev",
    "init",
    "starter/templates",
    "starter/recipes",
    "keep/folder",
    "keep/commands",
    "keep/chromium",
    "reactions/compaction",
    "reactions/history",
    "reactions/receivers",
    "reactions/requests",
    "reactions/services",
];

pub(super) fn run(gate: &mut Gate) -> Result<()> {
    api::check_package(&gate.package()?)?;
    let mut test = quick_tests(gate)?;
    gate.run(Runner::Node, &mut test)
}

pub(super) fn slow(gate: &mut Gate) -> Result<()> {
    let mut test = slow_tests(gate)?;
    gate.run(Runner::Node, &mut test)
}

fn quick_tests(gate: &mut Gate) -> Result<Command> {
    package_tests(gate, QUICK_FILES)
}

fn slow_tests(gate: &mut Gate) -> Result<Command> {
    let mut test = package_tests(gate, SLOW_FILES)?;
    test.env("CHROMIUM", chromium::browser()?);
    Ok(test)
}

fn package_tests(gate: &mut Gate, files: &[&str]) -> Result<Command> {
    let mut test = in_consumer(gate, npm::SOURCES)?;
    test.args(files.iter().map(|name| format!("test/{name}.test.mjs")));
    test.env("XTASK", project::target("debug/xtask")).env("EVERVIEW", rust::server()?);
    Ok(test)
}

/// Compiles and runs the programs of earlier releases, and installs the tarballs with each package manager.
pub(super) fn promises(gate: &mut Gate) -> Result<()> {
    let mut test = promise_tests(gate)?;
    gate.run(Runner::Node, &mut test)
}

fn promise_tests(gate: &mut Gate) -> Result<Command> {
    let server = rust::server()?;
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
    let mut test = in_consumer(gate, &format!("{}/test/promises", npm::SOURCES))?;
    test.args(["programs.test.mjs", "installers.test.mjs"]);
    test.env("EVERVIEW", server).env("TARBALLS", tarballs);
    Ok(test)
}

/// Repeats the tests of the package, which otherwise run on the Node.js of the machine.
pub(super) fn on_newest_node(gate: &mut Gate) -> Result<()> {
    let tools = project::target("tools");
    let Some(node) = packages::from_conda_into(&tools, "nodejs", "node", NEWEST_NODE)? else {
        bail!(MissingProgram(format!("install micromamba, which fetches Node.js {NEWEST_NODE}")));
    };
    for tests in [quick_tests, slow_tests, promise_tests] {
        let mut test = with_node(&node, &tests(gate)?)?;
        gate.run(Runner::Node, &mut test)?;
    }
    Ok(())
}

/// Returns a command of Node.js for another Node.js, which also comes first on its `PATH`.
fn with_node(node: &Path, command: &Command) -> Result<Command> {
    let mut other = Command::new(node);
    other.args(command.get_args());
    other.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
    if let Some(folder) = command.get_current_dir() {
        other.current_dir(folder);
    }
    let path = env::var_os("PATH").unwrap_or_default();
    let folders = node.parent().map(Path::to_owned).into_iter().chain(env::split_paths(&path));
    other.env("PATH", env::join_paths(folders)?);
    Ok(other)
}

pub(super) fn in_bundlers(gate: &mut Gate) -> Result<()> {
    let mut test = in_consumer(gate, &format!("{}/test/setups", npm::SOURCES))?;
    test.env("CHROMIUM", chromium::browser()?);
    gate.run(Runner::Node, test.arg("setups.test.mjs").env("EVERVIEW", rust::server()?))
}

pub(super) fn in_hosts(gate: &mut Gate) -> Result<()> {
    packages::require("firefox-esr", "firefox-esr")?;
    if ["WebKitWebDriver", "xvfb-run"].into_iter().any(|program| shell::find(program).is_none()) {
        packages::install(&["webkit2gtk-driver", "xvfb", "xauth", "dbus-x11"])?;
    }
    let mut test = in_consumer(gate, &format!("{}/test/hosts", npm::SOURCES))?;
    test.env("CHROMIUM", chromium::browser()?);
    gate.run(
        Runner::Node,
        test.args(["hosts.test.mjs", "libraries.test.mjs", "expo.test.mjs"])
            .env("EVERVIEW", rust::server()?),
    )
}

/// Kills a leader on each store that can be had.
pub(super) fn failover(gate: &mut Gate) -> Result<()> {
    let mut test = node::command(cluster::SCRIPTS, "node")?;
    test.env("POSTGRES", programs::postgres()?);
    if let Some(nats) = gate.available("the failover on NATS", programs::nats())? {
        test.env("NATS", nats);
    }
    test.env("PACKAGE", gate.package()?).env("EVERVIEW", rust::server()?);
    gate.run(Runner::Node, test.args(TESTS).arg("failover.test.mjs"))
}

/// Runs the tests of clusters, with the package as their client.
pub(super) fn in_cluster(gate: &mut Gate) -> Result<()> {
    if gate.is_full {
        packages::require("faketime", "faketime")?;
        packages::require("openssl", "openssl")?;
    }
    let mut test = cluster::script()?;
    // Without names, Node.js runs every `*.test.mjs`.
    let quick = [
        "network.test.mjs",
        "application.test.mjs",
        "commands.test.mjs",
        "compacted.test.mjs",
        "compaction.test.mjs",
        "damage.test.mjs",
        "erasure.test.mjs",
        "full.test.mjs",
        "import.test.mjs",
        "mounted.test.mjs",
        "new-logs.test.mjs",
        "releases.test.mjs",
        "operate.test.mjs",
        "operators.test.mjs",
        "pooler.test.mjs",
        "public-views.test.mjs",
        "reactions.test.mjs",
        "recipes.test.mjs",
        "released.test.mjs",
        "released-app.test.mjs",
        "released-transfers.test.mjs",
        "rights.test.mjs",
        "slices.test.mjs",
        "snapshots.test.mjs",
        "rules.test.mjs",
        "source.test.mjs",
        "source-events.test.mjs",
        "source-harm.test.mjs",
        "source-migrations.test.mjs",
        "source-pages.test.mjs",
        "source-reactions.test.mjs",
        "source-random.test.mjs",
        "source-stale.test.mjs",
        "source-types.test.mjs",
        "start.test.mjs",
        "static-site.test.mjs",
        "transactions.test.mjs",
        "update.test.mjs",
    ];
    let files: &[&str] = if gate.is_full { &[] } else { &quick };
    test.args(TESTS)
        .args(files)
        .env("REDIS", programs::redis()?)
        .env("PGBOUNCER", programs::pgbouncer()?)
        .env("POSTGRES", programs::postgres()?)
        .env("PACKAGE", gate.package()?)
        .env("EVERVIEW", rust::server()?);
    gate.run(Runner::Node, &mut test)
}

/// Runs the test of everything together. Its long form takes more time than [`TESTS`] allows.
pub(super) fn together(gate: &mut Gate) -> Result<()> {
    let mut test = cluster::script()?;
    test.args(["--test", "--test-reporter=spec", "--test-timeout=2400000", "together.mjs"])
        .env("POSTGRES", programs::postgres()?)
        .env("PACKAGE", gate.package()?)
        .env("EVERVIEW", rust::server()?);
    gate.run(Runner::Node, &mut test)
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
